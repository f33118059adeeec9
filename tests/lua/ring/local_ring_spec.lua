--- `./dev cluster N`, without the build in front of it.
local server = require "server"

local network = ("127.%d.%d"):format(math.random(1, 254), math.random(1, 254))
local script = ("env PL_NETWORK=%s examples/local-ring %s "):format(network, server.quote(server.program))

describe("examples/local-ring", function()
  it("starts nodes in three zones with the chat example, and leaves nothing behind", function()
    local pipe = assert(io.popen("echo $$; exec " .. script .. "4 2>&1"))
    local pid, said = pipe:read "l", ""
    for line in pipe:lines() do
      said = said .. line .. "\n"
      if line:find "Ctrl%-C" then break end
    end
    local function ask(...) return (server.run("shell", "--connect", network .. ".4:7890", ...)) end
    local ring, put = ask("-c", "RING"), ask("-c", 'PUT Messages {"ChatID":"c","MsgID":"1","UserID":"u","Text":"Hi"}')
    local _, second_code = server.execute(script .. "1")
    server.execute("kill -TERM " .. pid)
    assert.is_true(pipe:close(), said)

    assert.matches('"holders":', ring, 1, true)
    assert.are.equal("OK\n", put)
    assert.are.equal(1, second_code)
    local zones = ""
    for zone, process in said:gmatch "\nn%d +(%l) +%S+:7890 +http://%S+:8000 +(%d+)" do
      zones = zones .. zone
      assert.is_nil(io.open("/proc/" .. process))
    end
    assert.are.equal("abca", zones)
    assert.is_nil(io.open(said:match "The logs are in (%S+)%."))
  end)

  it("is tested in another network than specs that start in the same second", function()
    local draw = "\"$PL_LUA\" -e 'print(math.random(0))'"
    assert.are_not.equal(server.execute(draw), (server.execute(draw)))
  end)

  it("refuses a count that is none", function()
    for _, count in ipairs { "", "0", "129", "three" } do
      assert.are.same({ "expected the number of nodes, from 1 to 128\n", 2 }, { server.execute(script .. count) })
    end
  end)
end)
