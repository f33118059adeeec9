--- COUNTs that run together take turns.
local client = require "line_client"
local server = require "server"

describe("many COUNTs of several pages", function()
  it("all end with the right number", function()
    local folder = server.new_folder()
    local node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--sync", "never"))
    local connection = client.connect(node.address)
    finally(function()
      connection:close()
      node:stop()
      server.remove(folder)
    end)
    assert.matches("^OK", connection:ask 'CREATE Files {"partition_key":"Id:N"}')
    for id = 1, 8 do
      assert.are.equal("OK", connection:ask('PUT Files {"Id":%d,"Text":"%s"}', id, ("x"):rep(350000)))
    end
    local tags = {}
    for tag = 1, 20 do connection:send("#%d COUNT Files FILTER size(Text) > 0 CONSISTENT", tag) end
    for _ = 1, 20 do
      local reply = connection:reply()
      tags[tonumber((assert(reply:match '^#(%d+) %u+ {"count":8,"scanned":8}$', reply)))] = true
    end
    assert.are.equal(20, #tags)
  end)
end)
