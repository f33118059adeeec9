--- `./dev campaign many-nodes COUNT`: so many real nodes form a balanced ring. It needs the whole machine.
local cluster = require "cluster"
local ring = require "ring"
local server = require "server"

local COUNT, PARTITIONS, ITEMS = tonumber(os.getenv "PL_NODES") or 32, 128, 500

describe(("a ring of %d nodes"):format(COUNT), function()
  after_each(ring.close)

  it("becomes balanced, and keeps its items", function()
    local _, nodes = ring.open("--partitions", tostring(PARTITIONS), "--election-timeout-ms", "10000")
    local began_s = os.time()
    ring.start_in_zones(3)
    ring.must("n1", 'CREATE Things {"partition_key":"P:S"}')
    for i = 1, ITEMS do ring.must("n1", ('PUT Things {"P":"k%d"}'):format(i)) end
    ring.start_in_zones(COUNT)
    local started_s = os.time()
    local now
    repeat
      server.execute "sleep 2"
      now = cluster.ask("n1", "RING")
      assert(os.time() < started_s + 900, now.step)
    until now.balanced and #now.nodes == COUNT
    print((server.run("ring", "--connect", nodes.n1.address)))
    print(("started in %d s, and balanced %d s later"):format(started_s - began_s, os.time() - started_s))

    local held, leaders = {}, {}
    assert.are.equal(COUNT, #now.groups)
    for _, group in ipairs(now.groups) do
      local zones = {}
      assert.is_true(math.abs(#group.partitions - PARTITIONS / COUNT) < 1, group.group .. " has not its share")
      assert.is_nil(leaders[group.leader], "a node leads two groups")
      leaders[group.leader] = true
      for _, name in ipairs { group.leader, table.unpack(group.followers) } do
        held[name] = (held[name] or 0) + 1
        zones[#zones + 1] = tonumber(name:sub(2)) % 3
      end
      table.sort(zones)
      assert.are.same({ 0, 1, 2 }, zones)
    end
    for name, count in pairs(held) do assert.is_true(math.abs(count - 3) <= 1, name .. " holds " .. count) end
    assert.matches('"count":' .. ITEMS, ring.must("n" .. COUNT, "COUNT Things CONSISTENT"))
  end)
end)
