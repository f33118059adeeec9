--- All processes are killed under load and all data directories are deleted. The archive must bring the database back.
local archive = require "archive"
local cluster = require "cluster"
local eventually = require "eventually"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"
local stores = require "store"
local workbench = require "workbench"

local ACCOUNTS = 20
local MODULES = {
  accounts = [[return { table = "Accounts", partition_key = "Id:N" }]],
  counts = [[return { table = "Counts", partition_key = "Id:N" }]],
  transfers = [[return {
    table = "Transfers", partition_key = "Id:S", stream = "new_image",
    indexes = { ByFrom = { partition_key = "From:N" } },
    triggers = { count = { on = { "insert" }, run = function(records, db)
      for _, record in ipairs(records) do db:update("Counts", { Id = record.new.From }, "ADD N 1") end
    end } },
  }]],
}
local folder, nodes, store, writers, restored

local function open()
  local scripts = server.new_folder()
  for name, text in pairs(MODULES) do assert(io.open(("%s/%s.lua"):format(scripts, name), "w")):write(text):close() end
  folder, nodes = ring.open("--scripts", scripts, "--partitions", "8")
  store, writers, restored = archive.open(folder), {}, nil
  return scripts
end

local function start_writer(name)
  local line = 'echo $$; exec "$PL_LUA" tests/lua/support/archive_writer.lua %s w%d %d >>%s/acknowledged'
  local pipe = assert(io.popen(line:format(nodes[name].address, #writers + 1, ACCOUNTS, folder)))
  writers[#writers + 1] = { pipe = pipe, pid = pipe:read "l" }
end

local function stop_writers()
  while #writers > 0 do
    local writer = table.remove(writers)
    server.execute("kill -KILL " .. writer.pid)
    writer.pipe:close()
  end
end

--- The transfers that were acknowledged, as soon as there are `count` more than in `earlier`.
local function acknowledged(earlier, count)
  return cluster.wait_until("transfers are acknowledged", function()
    local ids = {}
    for id in server.execute(("cat %s/acknowledged"):format(folder)):gmatch "(w%d+%-%d+)\n" do ids[#ids + 1] = id end
    return #ids >= #earlier + count and ids
  end)
end

--- Restore into a new directory, and serve that. It must have these transfers, and totals that agree with its own.
local function expect_bank(directory, ids, flags)
  if restored then restored:stop() end
  store:run("restore", directory .. " " .. (flags or ""))
  restored = setmetatable({ folder = folder }, workbench)
  restored:serve(directory, "--scripts", ("%s/%s/scripts"):format(folder, directory))
  local balances, has, count = {}, {}, 0
  for row in restored:items "Transfers":gmatch "[^\n]+" do
    local from, to, amount = row:match '"From":(%d+)', row:match '"To":(%d+)', row:match '"Amount":(%d+)'
    balances[from], balances[to] = (balances[from] or 0) - amount, (balances[to] or 0) + amount
    has[row:match '"Id":"(.-)"'], count = true, count + 1
  end
  for _, id in ipairs(ids) do assert(has[id], id .. " is lost") end
  local found = {}
  for row in restored:items "Accounts":gmatch "[^\n]+" do
    found[row:match '"Id":(%d+)'] = tonumber(row:match '"Balance":(-?%d+)')
  end
  assert.are.same(balances, found)
  restored.server:wait_for_triggers "Transfers"
  for n in restored:items "Counts":gmatch '"N":(%d+)' do count = count - n end
  assert.are.equal(0, count, "the trigger has missed so many transfers")
  eventually("the index is built", function() return not restored:ask "DESCRIBE Transfers":find "backfilling" end)
  cluster.says(restored:ask "CHECK", '"ok":true')
end

--- Put enough text for a dictionary in each group's store. Returns the items as `workbench:items` does.
local function put_documents()
  local items = {}
  for k = 1, 4000 do items[k] = ('{"K":%d,"Text":"%s"}'):format(k, ("word %d "):format(k):rep(k % 100)) end
  ring.must("n1", 'CREATE Docs {"partition_key":"K:N"}')
  local client <close> = line_client.connect(nodes.n1.address)
  assert.is_nil(stores.each(client, 1, #items, function(k) return "PUT Docs " .. items[k] end))
  table.sort(items)
  return table.concat(items, "\n")
end

--- The ratio covers only what a node has stored since its start.
local function expect_compressed()
  for name, node in pairs(nodes) do
    local client <close> = line_client.connect(node.address)
    assert(stores.is_sound(client))
    eventually(name .. " has compressed", function() -- A follower makes its checkpoint in its own time.
      local ratio = stores.stat(client, "compression_ratio")
      return ratio >= 2, ratio
    end)
  end
end

---@param disturb? fun()
local function lose_everything(disturb)
  local addresses = {}
  for _, node in pairs(nodes) do addresses[#addresses + 1] = node.address end
  start_writer "n1"
  start_writer(nodes.n2 and "n2" or "n1")
  local ids = acknowledged({}, 20)
  store:start(table.concat(addresses, ","))
  store:wait_for_log "archived a base"
  if disturb then disturb() end
  ids = acknowledged(acknowledged(ids, 0), 100)
  store:wait_for_time(archive.now_ms() + 2)

  store:close()
  for name, node in pairs(nodes) do
    if not node.down then cluster.kill(name) end
    server.remove(folder .. "/" .. name)
  end
  stop_writers()
  expect_bank("new", ids)
end

describe("the archive #long", function()
  local scripts
  before_each(function() scripts = open() end)

  after_each(function()
    stop_writers()
    if restored then restored:stop() end
    store:close()
    ring.close()
    server.remove(scripts)
  end)

  it("restores a bank and its counting trigger after the loss of one server", function()
    nodes.n1 = assert(server.start(folder .. "/n1.log", "--data", folder .. "/n1", "--scripts", scripts))
    lose_everything()
  end)

  it("does so for three nodes, whose leader has died before", function()
    ring.start("n1", "--bootstrap-expect", "1")
    ring.start "n2"
    ring.start "n3"
    cluster.wait_for_list(cluster.ALL_VOTE)
    cluster.lead "n3"
    lose_everything(function() cluster.kill "n3" end)
  end)

  it("does so for six nodes, whose groups have changed before", function()
    ring.start_in_zones(6)
    assert.is_true(#ring.wait_for_balance("n1", 6).groups > 1)
    lose_everything(function()
      for _, count in ipairs { 4, 2 } do
        ring.must("n1", "RING GROUPS " .. count)
        cluster.wait_until(("there are %d groups"):format(count), function()
          local now = cluster.ask("n1", "RING")
          return now.balanced and #now.groups == count, now.step
        end)
      end
    end)
  end)

  local previous = os.getenv "PL_PREVIOUS"
  if previous then
    it("restores the times before, during and after the upgrade of six nodes and their archiver #upgrade", function()
      local addresses, moments = {}, {}
      for i = 1, 6 do
        addresses[i], ring.programs["n" .. i] = cluster.free_address(), previous
        local flags = i == 1 and { "--ring", "--bootstrap-expect", "1" } or {}
        ring.start("n" .. i, "--listen", addresses[i], "--compress", "on", table.unpack(flags))
      end
      assert.is_true(#ring.wait_for_balance("n1", 6).groups > 1)
      local documents = put_documents()
      expect_compressed()
      store.archiver = previous
      local archiver = store:start(table.concat(addresses, ","))
      store:wait_for_log "archived a base"

      -- A restore to this moment must have nothing of the writer that starts after it.
      local function mark_moment(writes_at)
        local ids = acknowledged(acknowledged({}, 0), 50)
        moments[#moments + 1] = { ids = ids, ms = archive.now_ms() + 2, later = ('"w%d-'):format(#writers + 1) }
        store:wait_for_time(moments[#moments].ms)
        start_writer(writes_at)
      end
      start_writer "n6"
      mark_moment "n3"
      for i = 1, 6 do
        local name = "n" .. i
        acknowledged(acknowledged({}, 0), 20)
        if i % 2 == 0 then cluster.kill(name) else cluster.stop(name) end
        ring.programs[name] = nil
        ring.start(name)
        cluster.wait_until_safe(name)
        if i == 3 then mark_moment "n1" end
      end
      mark_moment "n2"
      store:stop(archiver)
      store.archiver = nil
      store:start(table.concat(addresses, ","))
      mark_moment "n4"
      stop_writers()

      assert.are.equal(1, #store:timelines())
      for i, moment in ipairs(moments) do
        expect_bank("moment" .. i, moment.ids, "--at " .. archive.format_time(moment.ms))
        assert.is_nil(restored:items "Transfers":find(moment.later, 1, true))
        assert.are.equal(documents, restored:items "Docs")
      end
    end)
  end

  it("takes the other groups while one has no leader, but its restorable time stands still", function()
    ring.start_in_zones(6)
    local groups, in_meta = ring.wait_for_balance("n1", 6).groups, {}
    for _, name in ipairs { groups[1].leader, table.unpack(groups[1].followers) } do in_meta[name] = true end
    local victims
    for _, group in ipairs(groups) do
      local members = { group.leader, table.unpack(group.followers) }
      table.sort(members, function(a, b) return not in_meta[a] and in_meta[b] or false end)
      if not in_meta[members[1]] then victims = { members[1], members[2] } end
    end
    for _, name in ipairs(victims) do in_meta[name] = nil end
    local at, id = next(in_meta), 0
    repeat id = id + 1 until cluster.ask(at, ('RING WHERE Counts {"Id":%d}'):format(id)).group == "g0"
    store:start(nodes[at].address)
    store:wait_for_log "archived a base"

    for _, name in ipairs(victims) do cluster.kill(name) end
    local killed_ms, before = archive.now_ms(), store:timelines()[1].last
    local written
    cluster.wait_until("more commits are made", function()
      written = ('{"Id":%d,"N":%d}'):format(id, archive.now_ms())
      ring.must(at, "PUT Counts " .. written)
      return store:timelines()[1].last > before + 1
    end)
    assert.is_true(store:timelines()[1].windows[1][2] <= archive.format_time(killed_ms))
    for _, name in ipairs(victims) do ring.start(name) end
    store:run("archive run", "--once --connect " .. nodes[at].address)
    assert.are.equal(written, store:restored "Counts")
  end)
end)
