--- A browser sends a POST to any port for any page, without asking first.
local client = require "line_client"
local server = require "server"

describe("the line protocol's port", function()
  local folder, node

  setup(function()
    folder = server.new_folder()
    node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--max-line-bytes", "1024"))
    assert.matches("Notes", (node:shell("-c", 'CREATE Notes {"partition_key":"Id:N"}', "-c", "TABLES")))
  end)

  teardown(function()
    assert.are.equal(0, node:stop())
    server.remove(folder)
  end)

  for what, start in pairs { ["a POST"] = "POST /", ["a GET"] = "GET /Notes", ["a preflight"] = "OPTIONS *",
    ["a POST with too long a path"] = "POST /" .. ("a"):rep(100000) } do
    it("runs nothing of " .. what, function()
      local page <close> = client.connect(node.address)
      assert.matches("^ERR .*does not speak HTTP", page:ask("%s HTTP/1.1\r\nHost: a\r\n\r\nDROP Notes", start))
      assert.is_nil((page:reply()))
      assert.matches("Notes", (node:shell("-c", "TABLES")))
    end)
  end

  it("treats such a line as any other mistake when it is not the first", function()
    local program <close> = client.connect(node.address)
    assert.matches("^ERR ", program:ask "GOT Notes")
    assert.matches("^ERR ", program:ask "GET /Notes")
    assert.are.equal("OK", program:ask "PING")
  end)
end)
