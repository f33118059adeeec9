--- Backup, export and CHECK of a ring with several groups: they show one moment of all partitions, or fail.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"

local must, says = ring.must, cluster.says
local folder, nodes, writer

local ITEMS, PARTITIONS = 24, 8
local ROUNDS = os.getenv "PL_QUICK" and 3 or 8

---@param ... string
---@return string said
local function run(...)
  local said, code = server.run(...)
  assert.are.equal(0, code, said)
  return said
end

---@param first integer
---@param last integer
---@param format string of an item, which gets its number twice
local function put_all(first, last, format)
  local client <close> = line_client.connect(nodes.n1.address)
  for i = first, last do
    cluster.wait_until("an item is put", function() return client:ask("PUT Things " .. format, i, i):find "^OK" end)
  end
end

--- Start n1 to n<count>, and fill Things with the numbers from 0 on.
---@param count integer
---@param voters? string by default one, so that a busy machine causes no election
local function found(count, voters)
  folder, nodes = ring.open("--voters", voters or "1", "--partitions", tostring(PARTITIONS))
  ring.start("n1", "--ring", "--bootstrap-expect", "1")
  for i = 2, count do ring.start("n" .. i) end
  ring.wait_for_balance("n1", count)
  must("n1", 'CREATE Things {"partition_key":"P:S","stream":"new_image"}')
  put_all(0, ITEMS - 1, '{"P":"k%d","N":%d}')
end

---@param count integer
---@return table ring the reply to RING
local function spread_over(count)
  local now
  must("n1", "RING GROUPS " .. count)
  cluster.wait_until(count .. " groups are in balance", function()
    now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == count, now.step
  end)
  return now
end

--- Begin to move a partition to another group, unless the ring is busy.
local function move_any()
  local groups = cluster.ask("n1", "RING").groups
  local partition, group = math.random(PARTITIONS - 1), groups[math.random(#groups)].group
  nodes.n1:shell("-c", ("RING MOVE %d %s"):format(partition, group))
end

---@param at string
local function start_writer(at)
  assert(io.open(folder .. "/counting", "w")):close()
  writer = assert(io.popen(('exec "$PL_LUA" tests/lua/support/ring_counter_writer.lua %s %s/counting %d')
    :format(nodes[at].address, folder, ITEMS)))
end

local function stop_writer()
  os.remove(folder .. "/counting")
  if writer then writer:close() end
  writer = nil
end

--- The exported items must hold consecutive numbers.
---@param text string
---@return integer highest
local function expect_one_moment(text)
  local numbers = {}
  for number in text:gmatch '"N":(%d+)' do numbers[#numbers + 1] = tonumber(number) end
  table.sort(numbers)
  assert.are.equal(ITEMS, #numbers, text:sub(1, 2000))
  for i = 2, ITEMS do assert.are.equal(numbers[1] + i - 1, numbers[i], table.concat(numbers, " ")) end
  return numbers[ITEMS]
end

--- Back up, restore and verify.
---@param ... string which database
---@return integer highest number
local function back_up(...)
  local backup, data = folder .. "/backup", folder .. "/restored"
  server.remove(backup)
  server.remove(data)
  run("backup", backup, ...)
  run("restore", backup, data)
  local report, highest = run("check", data), expect_one_moment(run("export", "--data", data, "Things", "-"))
  assert.is_true(tonumber(report:match '"stream_records":(%d+)') > highest, report)
  assert.is_nil(report:find '"ring"', report)
  return highest
end

---@param at string
local function expect_check(at)
  local report = cluster.ask(at, "CHECK")
  assert.are.same({ true, 1, ITEMS, 0 }, { report.ok, report.tables, report.items, report.fault_count })
end

describe("a ring with several groups", function()
  after_each(function()
    stop_writer()
    ring.close()
  end)

  it("is backed up and checked beside eight exports, and refuses a ninth", function()
    found(3)
    spread_over(3)
    must("n1", 'CREATE Large {"partition_key":"Id:N"}')
    local loader <close> = line_client.connect(nodes.n1.address)
    for id = 1, 40 do
      cluster.wait_until("an item is put", function()
        return loader:ask('PUT Large {"Id":%d,"Text":"%s"}', id, ("x"):rep(300000)):find "^OK"
      end)
    end
    local exports = {}
    finally(function() for _, export in ipairs(exports) do export:close() end end)
    for i = 1, 8 do
      exports[i] = assert(require("socket").connect(nodes.n1.address:match "(.*):(.*)"))
      exports[i]:send "BACKUP Large\n"
      assert.matches("^ROW", (exports[i]:receive()))
    end
    local said, code = server.run("export", "--connect", nodes.n2.address, "Things", "-")
    assert.are.equal(1, code, said)
    says(said, "eight other exports or backups are running")
    run("backup", folder .. "/backup", "--connect", nodes.n2.address)
    assert.is_true(cluster.ask("n3", "CHECK").ok)
  end)

  it("is backed up, exported and checked under load while partitions move #threads", function()
    found(3)
    spread_over(3)
    start_writer "n2"
    local seen, rounds, first_version = 0, 0, cluster.ask("n1", "RING").version
    cluster.wait_until("partitions have moved under the backups", function()
      local at = "n" .. rounds % 3 + 1
      move_any()
      expect_check(at)
      local exported
      for _ = 1, ROUNDS do -- snapshots that are taken without a barrier seldom differ
        exported = expect_one_moment(run("export", "--connect", nodes[at].address, "Things", "-"))
      end
      local restored = back_up("--connect", nodes[at].address)
      assert.is_true(seen <= exported and exported <= restored)
      seen, rounds = restored, rounds + 1
      return rounds >= ROUNDS and seen > 2 * ITEMS and
        cluster.ask("n1", "RING").version >= first_version + 6
    end)
    stop_writer()

    run("restore", "--connect", nodes.n3.address, "--table", "Things", "--as", "Copy", folder .. "/backup")
    assert.are.equal(seen, expect_one_moment(run("export", "--connect", nodes.n2.address, "Copy", "-")))
    says(server.run("export", "--connect", nodes.n2.address, "Nothing", "-"), "there is no table Nothing")
  end)

  it("is read from a directory only if that holds every partition", function()
    found(1)
    local data = folder .. "/n1"
    server.execute(("cp %s/ring %s/old_ring"):format(data, folder))
    spread_over(3)
    cluster.stop "n1"
    assert.are.equal(ITEMS - 1, back_up("--data", data))
    expect_one_moment(run("export", "--data", data, "Things", "-"))
    local report = run("check", data)
    says(report, '"group":2')
    says(report, ('"items":%d,'):format(ITEMS))

    -- Like a node that has not heard yet that the data has spread.
    server.execute(("cp %s/ring %s/new_ring; cp %s/old_ring %s/ring"):format(data, folder, folder, data))
    for _, command in ipairs { { "backup", folder .. "/none" }, { "export", "Things", "-" } } do
      local said, code = server.run(command[1], "--data", data, table.unpack(command, 2))
      assert.are.equal(1, code)
      says(said, "this directory does not hold every partition")
      says(said, "use --connect")
    end
    server.execute(("cp -a %s %s/same"):format(data, folder))
    assert.matches("these directories do not hold every partition of the ring: no copy of %d%-7 was found",
      (server.run("backup", folder .. "/none", "--data", data, "--data", folder .. "/same")))

    server.execute(("cp %s/new_ring %s/ring; rm %s/data/2.mdb"):format(folder, data, data))
    local said, code = server.run("check", data)
    assert.are.equal(1, code)
    says(said, "2.mdb is missing")
  end)

  it("keeps a snapshot while its groups change their leaders and are dissolved #long", function()
    found(3, "3")
    put_all(1, 60, '{"P":"large%d","F":"%d' .. ("x"):rep(390000) .. '"}') -- more than all buffers on the way hold
    spread_over(3)
    local command = ("%s export --connect %s Things - 2>/dev/null"):format(server.program, nodes.n2.address)
    local export = assert(io.popen(command))
    local text = export:read(1)
    start_writer "n3"
    cluster.lead "n3"
    must("n1", "RING GROUPS 1")
    cluster.wait_until("one group is left", function() return #cluster.ask("n1", "RING").groups == 1 end)
    text = text .. export:read "a"
    assert.is_true(export:close())
    assert.are.equal(ITEMS - 1, expect_one_moment(text))
    assert.are.equal(60, select(2, text:gsub('"large', "")))
  end)

  it("names a group without a leader, and goes on once it has one #long", function()
    found(2)
    local groups = spread_over(2).groups
    local asked, absent = groups[1].leader, groups[2].leader
    assert.are_not.equal(asked, absent)
    cluster.kill(absent)
    local client <close> = line_client.connect(nodes[asked].address):send "CHECK"
    local said, code = server.run("backup", "--connect", nodes[asked].address, folder .. "/none")
    assert.are.equal(1, code)
    says(said, groups[2].group .. " has no leader")
    says(client:reply(), "ERR ServiceUnavailable no consistent snapshot could be taken in 30 s: " .. groups[2].group)

    client:send "CHECK"
    ring.start(absent)
    says(client:reply(), ('"items":%d,'):format(ITEMS))
  end)
end)
