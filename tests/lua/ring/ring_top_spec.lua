--- The disk space of a ring, and `perilune top` for all its nodes.
local cluster = require "cluster"
local ring = require "ring"
local server = require "server"
local space = require "space"

describe("a ring of four nodes with several groups", function()
  local folder, nodes

  local function top() return server.run("top", "--connect", nodes.n2.address, "--interval", "0.2") end

  setup(function()
    folder, nodes = ring.open("--partitions", "16")
    ring.start_in_zones(4)
    ring.wait_for_balance("n4", 4)
    ring.must("n1", 'CREATE Orders {"partition_key":"Id:N","stream":"new_image"}')
    for id = 1, 20 do
      ring.must("n" .. id % 4 + 1, ('PUT Orders {"Id":%d,"Text":"%s"}'):format(id, ("x"):rep(100000)))
    end
  end)

  teardown(ring.close)

  it("explains each node's directory, and counts one copy in STATS of a table", function()
    for name, node in pairs(nodes) do space.expect_explained(node, folder .. "/" .. name) end
    cluster.wait_until("each group counts once", function()
      local parts = cluster.ask("n3", "STATS Orders").space_bytes or { items_bytes = 0, stream_bytes = 0 }
      return math.abs(parts.items_bytes - 2e6) < 2e5 and math.abs(parts.stream_bytes - 2e6) < 2e5, parts.items_bytes
    end)
  end)

  it("adds up all nodes in perilune top", function()
    cluster.wait_until("the requests of all nodes and all three copies are counted", function()
      local said, code = top()
      return code == 0 and said:find "\nOrders +0 +0 +[%d.]+ m?s +0 +2%d " and said:find "\nOrders +12 MB +6%.%d MB"
        and select(2, said:gsub("\nn%d +%d", "")) == 4, said
    end)
  end)

  it("shows the others, and fails, if a node does not answer", function()
    cluster.kill "n4"
    local said, code = top()
    assert.are.equal(1, code, said)
    assert.matches("^PROBLEM [^\n]*\n%(incomplete%) +n4 has not answered", said)
    assert.matches("\nNODE [^\n]* PROBLEM\nn4 +%a[^\n]*\nn%d +%d", said)
    assert.matches("\nperilune top: n4 has not answered, so the numbers are incomplete\n$", said)
  end)
end)
