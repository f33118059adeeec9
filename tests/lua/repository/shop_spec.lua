--- The part of examples/shop that its transcript cannot show.
local receiver = require "receiver"
local scratch = require "scratch"
local server = require "server"

describe("the shop's webhook", function()
  after_each(scratch.clean)

  it("sends a paid order with a signature that OpenSSL confirms", function()
    local warehouse <close> = receiver.start "http"
    local folder = scratch.scripts { settings = ("webhook_url = %s/ok\nwebhook_key = s3cret\n"):format(warehouse.url) }
    assert(os.execute("chmod 600 " .. folder .. "/settings"))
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

describe("the shop's checkout", function()
  after_each(scratch.clean)

  it("takes no stock for an order that exists, and names the product that is out of stock", function()
    local db = scratch.open { memory = true, scripts = "examples/shop" }
    local function checkout(quantity)
      assert(db:put("Carts", { CustomerID = "ada", ProductID = "mug", Quantity = quantity }))
      return db:call("checkout", { customer = "ada", order = "1" })
    end
    assert(db:put("Products", { ProductID = "mug", Price = 4, Stock = 3 }))
    assert(db:call("register", { customer = "ada", mail = "ada@example.org" }))
    assert(checkout(1))
    scratch.refused("WriteRejectedException", "this order exists", checkout(1))
    assert.are.equal(2, db:get("Products", { ProductID = "mug" }).Stock)
    assert.are.same({ code = "out_of_stock", message = "mug is out of stock", data = { product = "mug" } },
      select(5, checkout(3)))
  end)
end)
