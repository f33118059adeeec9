--- A node that has lost the lead waits before it gets it back. tests/unit/storage/lead_record_test.c has the times.
local cluster = require "cluster"
local ring = require "ring"
local server = require "server"

describe("A node of a ring that loses the lead", function()
  local nodes, home, other

  local function leader() return cluster.ask(other, "RING").groups[2].leader end

  local function row_at(name)
    for _, row in ipairs(cluster.ask(name, "NODE LIST")) do
      if row.node == home then return row end
    end
  end

  local function wait_for_successor()
    cluster.wait_until("another node leads", function() return (leader() or home) ~= home end)
  end

  local function start_ring()
    ring.start_in_zones(3)
    ring.wait_for_balance("n1", 3)
    ring.must("n1", "RING GROUPS 2")
    cluster.wait_until("the groups have different leaders", function()
      local now = cluster.ask("n1", "RING")
      other, home = now.groups[1].leader, now.groups[2] and now.groups[2].leader
      return now.balanced and home and home ~= other, now.step
    end)
  end

  local function stall_home(losses)
    server.pause(nodes[home].pid)
    wait_for_successor()
    server.execute("kill -CONT " .. nodes[home].pid)
    for name in pairs(nodes) do
      cluster.wait_until(name .. " knows of the wait", function() return row_at(name).lead_losses == losses end)
    end
  end

  before_each(function() nodes = select(2, ring.open("--partitions", "4", "--election-timeout-ms", "1000")) end)
  after_each(ring.close)

  it("waits, as every node says, until node lead ends that", function()
    start_ring()
    stall_home(1)
    assert.is_true(row_at(other).lead_wait_ms <= 30000)
    ring.wait_for_answer(other, "node list", "lost the lead, waits ")
    ring.must(other, "NODE LEAD " .. home)
    assert.is_nil(row_at(home).lead_wait_ms)
  end)

  local function restart(name)
    cluster.stop(name)
    ring.start(name)
    cluster.wait_until_safe(name)
  end

  it("is passed over by each leader that stops meanwhile", function()
    start_ring()
    stall_home(1)
    for _ = 1, 2 do
      restart(leader())
      assert.are_not.equal(home, cluster.wait_until("a node leads", leader))
    end
  end)

  it("keeps its losses while it leads again and the others restart #long", function()
    start_ring()
    stall_home(1)
    server.execute "sleep 25"
    cluster.wait_until("it leads again", function() return leader() == home end)
    for name in pairs(nodes) do
      if name ~= home then restart(name) end
    end
    stall_home(2)
  end)

  local function restart_in_order()
    cluster.stop(home)
    wait_for_successor()
    ring.start(home)
    cluster.wait_until_safe(other)
    for name in pairs(nodes) do assert.is_nil(row_at(name).lead_losses) end
  end

  it("is not blamed for an orderly restart", function()
    start_ring()
    restart_in_order()
  end)

  it("is not blamed for it either if it runs an older release #long #upgrade", function()
    local previous = os.getenv "PL_PREVIOUS"
    if not previous then return pending "it needs PL_PREVIOUS" end
    ring.programs = { n1 = previous, n2 = previous, n3 = previous }
    start_ring()
    for _, name in ipairs { "n1", "n2", "n3" } do
      if name ~= home then
        cluster.wait_until_safe(name)
        cluster.stop(name)
        ring.programs[name] = nil
        ring.start(name)
      end
    end
    cluster.wait_until_safe(home)
    cluster.wait_until("the older release leads", function() return leader() == home end)
    restart_in_order()
  end)
end)
