--- A salvage of the directories of several nodes.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"
local store = require "store"

local ITEMS = 60
local folder, nodes

local function put(id)
  return ('PUT Logs {"Id":%d,"Level":%d,"Text":"text-%d-"}'):format(id, id, id)
end

--- Leaves the directories of a ring with two groups.
local function fill_and_stop()
  folder, nodes = ring.open("--voters", "1", "--partitions", "8")
  ring.start("n1", "--ring", "--bootstrap-expect", "1")
  ring.start "n2"
  ring.wait_for_balance("n1", 2)
  ring.must("n1", "RING GROUPS 2")
  cluster.wait_until("two groups are in balance", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == 2, now.step
  end)
  ring.must("n1", 'CREATE Logs {"partition_key":"Id:N","indexes":{"Levels":' ..
    '{"partition_key":"Level:N","project":"keys_only"}}}')
  local client <close> = line_client.connect(nodes.n1.address)
  store.await(client, "the items are put", function() return not store.each(client, 1, ITEMS, put) end)
  cluster.stop "n2"
  cluster.stop "n1"
end

local function salvage(expected_code, to, ...)
  local words = { "backup", "--salvage", folder .. to }
  for _, name in ipairs { ... } do words[#words + 1] = ("--data=%s/%s"):format(folder, name) end
  local said, code = server.run(table.unpack(words))
  assert.are.equal(expected_code, code, said)
  return said
end

describe("the salvage of a ring #direct", function()
  after_each(ring.close)

  it("reads all directories, and prefers an intact copy", function()
    fill_and_stop()
    server.execute(("cd %s && cp -a n1 intact1 && cp -a n2 intact2"):format(folder))
    store.spoil(folder .. "/n?", "text-7-")
    cluster.says(salvage(0, "/first", "intact1", "intact2", "n1", "n2"), "Nothing is lost")
    cluster.says(salvage(0, "/last", "n1", "n2", "intact1", "intact2"), "Nothing is lost")
    cluster.says(salvage(3, "/saved", "n1", "n2"), "Logs: lost 1 item in partition")

    local said, code = server.run("restore", folder .. "/saved", folder .. "/restored")
    assert.are.equal(0, code, said)
    local running = assert(server.start(folder .. "/log", "--data", folder .. "/restored"))
    finally(function() running:kill() end)
    local client <close> = line_client.connect(running.address)
    assert.are.equal(ITEMS - 1, store.count(client, "Logs"))
    store.await(client, "the index is filled", function() return store.count(client, "Logs/Levels") == ITEMS - 1 end)
    assert(store.is_sound(client))
  end)
end)
