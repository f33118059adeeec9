--- Web pages at the admin port.
local admin = require "admin"
local server = require "server"

describe("the admin port #direct", function()
  it("refuses a web page that is neither on loopback nor listed, in a server and in a cache", function()
    local folder = server.new_folder()
    local flags = { "--admin", "127.0.0.1:0", "--http-origins", "https://board.example,http://db1:9890" }
    local node = assert(server.start(folder .. "/log", "--data", folder .. "/data", table.unpack(flags)))
    local cache = assert(server.start_cache(folder .. "/cache.log", node, table.unpack(flags)))
    finally(function()
      cache:stop()
      node:stop()
      server.remove(folder)
    end)
    for _, each in ipairs { node, cache } do
      for field, expected in pairs {
        ["Host: a"] = 200,
        ["Host: a\r\nOrigin: http://localhost:3000"] = 200,
        ["Host: a\r\nOrigin: https://board.example"] = 200,
        ["Host: a\r\nOrigin: http://other.example"] = 403,
        ["Host: a\r\nOrigin: null"] = 403,
        -- A page sends no Origin to its own host.
        ["Host: other.example:9890\r\nAccept-Language: en"] = 403,
        ["Host: other.example:9890\r\nAccept-Language:"] = 403,
        ["Host: db1:9890\r\nAccept-Language: en"] = 200,
        ["Host: localhost:9890\r\nAccept-Language: en"] = 200,
        ["Host: 10.0.0.5:9890\r\nAccept-Language: en"] = 200,
        ["Host: [fd00::5]:9890\r\nAccept-Language: en"] = 200,
        ["Host: other.example:9890\r\naccept-language: *\r\nsec-fetch-mode: cors"] = 200, -- Node's fetch()
      } do
        local status, body = admin.send(admin.address(each), "GET /metrics HTTP/1.1\r\n" .. field .. "\r\n\r\n")
        assert.are.equal(expected, status, field)
        assert.matches(expected == 200 and "perilune_" or "^only web pages .* %-%-http%-origins\n$", body)
      end
    end
  end)
end)
