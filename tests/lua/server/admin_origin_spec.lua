--- Web pages at the admin port.
local admin = require "admin"
local server = require "server"

describe("the admin port #direct", function()
  it("refuses a web page that is neither on loopback nor listed, in a server and in a cache", function()
    local folder = server.new_folder()
    local flags = { "--admin", "127.0.0.1:0", "--http-origins", "https://board.example" }
    local node = assert(server.start(folder .. "/log", "--data", folder .. "/data", table.unpack(flags)))
    local cache = assert(server.start_cache(folder .. "/cache.log", node, table.unpack(flags)))
    finally(function()
      cache:stop()
      node:stop()
      server.remove(folder)
    end)
    for _, each in ipairs { node, cache } do
      for field, expected in pairs {
        [""] = 200,
        ["Origin: http://localhost:3000\r\n"] = 200,
        ["Origin: https://board.example\r\n"] = 200,
        ["Origin: http://other.example\r\n"] = 403,
        ["Origin: null\r\n"] = 403,
      } do
        local status, body = admin.send(admin.address(each), "GET /metrics HTTP/1.1\r\nHost: a\r\n" .. field .. "\r\n")
        assert.are.equal(expected, status, field)
        assert.matches(expected == 200 and "perilune_" or "^only web pages .* %-%-http%-origins\n$", body)
      end
    end
  end)
end)
