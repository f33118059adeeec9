--- Members and groups change while the archiver is away.
local archive = require "archive"
local cluster = require "cluster"
local ring = require "ring"
local server = require "server"

local folder, nodes, store, count

local function once(name) return store:run("archive run", "--once --connect " .. nodes[name or "n1"].address) end

local function put_some()
  for _ = 1, 12 do
    count = count + 1
    ring.must("n1", ('PUT Kept {"Id":%d}'):format(count))
  end
end

local function restores(more, expected)
  store:run("restore", "new " .. more, expected and ("restored %d items"):format(expected))
  server.remove(folder .. "/new")
end

local function set_groups(wanted, meanwhile)
  ring.must("n1", "RING GROUPS " .. wanted)
  cluster.wait_until(("there are %d groups"):format(wanted), function()
    local now = cluster.ask("n1", "RING")
    if meanwhile then meanwhile(now.step) end
    return now.balanced and #now.groups == wanted, now.step
  end)
end

local function open(voters, node_count)
  folder, nodes = ring.open("--voters", voters, "--partitions", "4")
  store, count = archive.open(folder), 0
  ring.start("n1", "--ring", "--bootstrap-expect", "1")
  for i = 2, node_count do ring.start("n" .. i) end
  ring.wait_for_balance("n1", node_count)
  set_groups(2)
  ring.must("n1", 'CREATE Kept {"partition_key":"Id:N"}')
  once()
end

--- Report in the archiver's name, so that the ring does not wait ten minutes for it.
local function end_wait(step)
  local group = tostring(step):match "has the log of g(%d+)"
  if not group then return end
  local info = cluster.ask("n1", "ARCHIVE INFO")
  ring.must("n1", ("ARCHIVE DONE %s %s %d new %d"):format(group, info.destination, info.number, archive.now_ms()))
end

describe("the archive of a ring #long", function()
  after_each(ring.close)

  it("lists the missing log of a dissolved group as a gap, also if it never knew the group", function()
    open("1", 2)
    for round = 1, 2 do
      set_groups(2)
      put_some()
      local during = archive.format_time(archive.now_ms())
      set_groups(1, end_wait)
      assert.matches("the archive has a gap", once())
      store:run("archive verify", "", "  gap ")
      store:fails("restore", "new --at " .. during, "cannot be restored")
      local windows = store:timelines()[1].windows
      assert.are.equal(round + 1, #windows)
      assert.is_true(windows[round][2] < during and during < windows[round + 1][1])
      restores("--at " .. windows[round][2])
      restores("--at " .. windows[round + 1][1], count)
    end
    set_groups(2)
    set_groups(1, function() once() end)
    once()
    assert.are.equal(3, #store:timelines()[1].windows)
  end)

  it("reads the log from another replica if a replaced node leads, and keeps its timeline", function()
    open("3", 3)
    put_some()
    local early = archive.format_time(archive.now_ms())
    cluster.kill "n3"
    server.remove(folder .. "/n3")
    ring.start "n3"
    ring.wait_for_balance("n1", 3)
    cluster.lead "n3"
    put_some()
    cluster.kill "n2"
    assert.not_matches("gap", once "n3")
    restores("--at " .. early, 12)
    restores("", 24)
  end)
end)
