--- A ring of real nodes answers a hot partition, and the loss of a zone.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"

local WINDOW_S = 2

describe("a ring #long", function()
  after_each(ring.close)

  it("gives a hot partition a group of its own, and then rests", function()
    local _, nodes = ring.open("--partitions", "16", "--election-timeout-ms", "4000",
      "--balance-window-s", tostring(WINDOW_S), "--balance-min-writes", "3")
    ring.start_in_zones(4)
    ring.must("n1", 'CREATE Things {"partition_key":"P:S"}')
    ring.wait_for_balance("n1", 4)
    local key, hot = 0
    repeat
      key = key + 1
      hot = cluster.ask("n1", ('RING WHERE Things {"P":"k%d"}'):format(key))
    until hot.group ~= "g0"

    local client <close> = line_client.connect(nodes.n2.address)
    local function write_and_look()
      for i = 1, 20 do assert.matches("^OK", client:ask('PUT Things {"P":"k%d","V":%d}', key, i)) end
      return cluster.ask("n2", "RING")
    end
    local now
    cluster.wait_until("the hot partition is alone", function()
      now = write_and_look()
      return now.balanced and #now.hot > 0, now.step
    end)
    for _, group in ipairs(now.groups) do
      if group.group == hot.group then
        assert.are.same({ hot.partition }, group.partitions)
      else
        assert.are.equal(5, #group.partitions)
      end
    end

    local rested_s = os.time() + 2 * WINDOW_S + 1
    repeat assert.are.equal(now.version, write_and_look().version) until os.time() > rested_s
    local drawing = server.run("ring", "--connect", nodes.n3.address)
    assert.matches(("Partition %d is hot .*so %s is reserved .*hot keys"):format(hot.partition, hot.group), drawing)
    assert.matches('"k' .. key .. '"', ring.must("n2", "STATS Things"))
  end)

  it("does not take the changes of its own placement for load", function()
    local _, nodes = ring.open("--partitions", "16", "--balance-window-s", "1", "--balance-min-writes", "3")
    ring.start_in_zones(4)
    local began = ring.wait_for_balance("n1", 4)
    local client <close> = line_client.connect(nodes.n1.address)
    local measured_s = os.time() + 3
    repeat
      client:ask "RING PAUSE"
      client:ask "RING RESUME"
    until os.time() > measured_s
    ring.must("n1", "RING RESUME")
    local now = ring.wait_for_balance("n1", 4)
    assert.is_true(now.version > began.version)
    assert.are.same({}, now.hot)
    for i, group in ipairs(now.groups) do assert.are.same(began.groups[i].partitions, group.partitions) end
  end)

  it("of six nodes loses a zone under writes, and gets it back without loss", function()
    ring.open("--partitions", "16", "--replace-after-s", "4")
    ring.start_in_zones(6)
    ring.must("n1", 'CREATE Things {"partition_key":"P:S"}')
    ring.wait_for_balance("n2", 6)
    ring.start_writers("n2", "n6")
    for _, name in ipairs { "n1", "n4" } do cluster.kill(name) end

    ring.start_writers "n3"
    local function count_items() return tonumber(ring.must("n5", "COUNT Things CONSISTENT"):match '"count":(%d+)') end
    local before = count_items()
    cluster.wait_until("the others write on, and copy nothing", function()
      local now = cluster.ask("n2", "RING")
      return (now.step or ""):find "repair is paused while 2 of 6 nodes are down" and
        count_items() > before + 200, now.step
    end)

    for _, name in ipairs { "n1", "n4" } do ring.start(name) end
    ring.wait_for_balance("n2", 6)
    ring.stop_writers(true)
    cluster.wait_until_safe "n1"
    for _, name in ipairs { "n2", "n5" } do cluster.kill(name) end -- now every majority needs the zone that was away
    ring.expect_items(function(request) return ring.must("n4", request) end)
  end)
end)
