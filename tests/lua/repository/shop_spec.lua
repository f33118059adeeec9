--- The part of examples/shop that its transcript cannot show.
local receiver = require "receiver"
local scratch = require "scratch"
local server = require "server"

describe("the shop's webhook", function()
  after_each(scratch.clean)

  it("sends a paid order with a signature that OpenSSL confirms", function()
    local warehouse <close> = receiver.start "http"
    local folder = scratch.scripts { settings = ("webhook_url = %s/ok\nwebhook_key = s3cret\n"):format(warehouse.url) }
    local running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", "examples/shop",
      "--script-settings", folder .. "/settings", "--script-hosts", warehouse.host))
    finally(function() running:stop() end)
    running:shell("--file", "examples/shop/seed.txt")
    local request = warehouse:await("/ok", 1)[1]
    assert.are.equal("cat", request.json.order.CustomerID)
    local digest = server.execute(("printf %%s %s | openssl sha256 -hmac s3cret"):format(server.quote(request.body)))
    assert.are.equal(assert(digest:match "= (%x+)"), request.headers["X-Signature"])
  end)
end)
