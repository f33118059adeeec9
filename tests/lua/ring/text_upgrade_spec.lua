--- Text indexes in databases that 0.6.0 has begun. PL_PREVIOUS is the path of its program.
local cluster = require "cluster"
local line_client = require "line_client"
local regions = require "regions"
local ring = require "ring"
local server = require "server"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local INDEX = 'ALTER Notes {"indexes":{"ByText":{"text":["Body"]}}}'
local SEARCH = 'SEARCH Notes/ByText "tea"'

local function ask(node, request)
  local client <close> = line_client.connect(node.address)
  return client:ask("%s", request)
end

describe("a text index in a database from 0.6.0 #direct #upgrade", function()
  it("waits for `perilune upgrade`, and no older node gets its searches", function()
    if not PREVIOUS then return pending "it needs PL_PREVIOUS" end
    local _, nodes = ring.open("--voters", "3", "--partitions", "8")
    finally(ring.close)
    local function renew(name)
      cluster.stop(name)
      ring.programs[name] = nil
      ring.start(name)
      cluster.wait_until_safe(name)
    end
    for _, name in ipairs { "n1", "n2", "n3" } do ring.programs[name] = PREVIOUS end
    ring.start_in_zones(3)
    ring.wait_for_balance("n1", 3)
    ring.must("n1", "RING GROUPS 3")
    ring.wait_for_spread_leaders "n1"
    ring.must("n1", 'CREATE Notes {"partition_key":"Id:N"}')
    for id = 1, 8 do ring.must("n1", ('PUT Notes {"Id":%d,"Body":"tea"}'):format(id)) end
    renew "n2"
    assert.matches("^ERR ValidationException .*specified index: ByText", ask(nodes.n2, SEARCH))
    renew "n1"
    renew "n3"
    assert.matches("perilune upgrade", ask(nodes.n2, INDEX))
    ring.wait_for_answer("n1", "upgrade", "")
    ring.must("n1", INDEX)
    assert.equal(8, select(2, ring.must("n2", SEARCH):gsub("tea", "")))
  end)

  it("reaches another region when that is upgraded, and holds up none of its items", function()
    if not PREVIOUS then return pending "it needs PL_PREVIOUS" end
    local _, nodes = regions.open { us = { "--partitions", "2" }, eu = { "--partitions", "2" } }
    finally(regions.close)
    regions.programs.eu = PREVIOUS
    regions.start()
    regions.ask("us", 'CREATE Notes {"partition_key":"Id:N"}')
    regions.ask("us", "REGION ADD Notes eu")
    for name in pairs(nodes) do regions.wait_for(name, "DESCRIBE Notes", '"global":{"state":"active"') end
    assert.matches("^OK", ask(nodes.us, INDEX))
    for id = 1, 2 do
      assert.equal("OK", ask(nodes.us, ('PUT Notes {"Id":%d,"Body":"tea"}'):format(id)))
      regions.wait_for("eu", ('GET Notes {"Id":%d}'):format(id), "tea")
      nodes.eu:stop()
      regions.programs.eu = nil
      regions.start_node "eu"
    end
    assert.matches("^ERR ValidationException", ask(nodes.eu, SEARCH))
    assert.are.equal(0, select(2, server.run("upgrade", "--connect", nodes.eu.address)))
    regions.wait_for("eu", SEARCH, '"count":2')
    assert.matches('"count":2', ask(nodes.us, SEARCH))
  end)
end)
