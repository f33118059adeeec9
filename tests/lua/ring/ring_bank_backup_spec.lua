--- Backup and CHECK of a ring while transactions and global indexes cross its groups.
local cluster = require "cluster"
local line_client = require "line_client"
local mount = require "mount"
local ring = require "ring"
local server = require "server"

local must, says = ring.must, cluster.says
local folder, nodes, scripts, writer, restored

local ACCOUNTS, PARTITIONS = 40, 8
local ROUNDS = os.getenv "PL_QUICK" and 2 or 4
local MODULE = [[
return {
  table = "Accounts", partition_key = "Id:S", stream = "new_image",
  indexes = {
    ByBalance = { partition_key = "Balance:N" },
    ByTens = { partition_key = "Tens:N", project = function(a) return { Tens = a.Balance // 10, Of = a.Balance } end },
  },
}]]

---@param ... string
---@return string said
local function run(...)
  local said, code = server.run(...)
  assert.are.equal(0, code, said)
  return said
end

---@param balance integer
local function fill(balance)
  local client <close> = line_client.connect(nodes.n1.address)
  for i = 1, ACCOUNTS do
    cluster.wait_until("an account is put", function()
      local said = client:ask('PUT Accounts {"Id":"a%d","Balance":%d}', i, balance + (i % 2 * 2 - 1) * i)
      return said:find "^OK", said
    end)
  end
end

--- The sum of the balances after fill(balance).
local function total_of(balance) return ACCOUNTS * balance - ACCOUNTS // 2 end

---@param count integer
local function wait_for_groups(count)
  cluster.wait_until(count .. " groups are in balance", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == count, now.step
  end)
end

---@param count integer of nodes
---@param voters integer
local function found(count, voters, founder)
  scripts = server.new_folder()
  assert(io.open(scripts .. "/accounts.lua", "w")):write(MODULE):close()
  folder, nodes = ring.open("--voters", tostring(voters), "--partitions", tostring(PARTITIONS), "--scripts", scripts)
  ring.programs.n1 = founder
  ring.start("n1", "--ring", "--bootstrap-expect", "1")
  ring.programs.n1 = nil
  for i = 2, count do ring.start("n" .. i) end
  ring.wait_for_balance("n1", count)
  must("n1", "RING GROUPS 4")
  wait_for_groups(4)
  fill(1000)
end

--- Begin to move a partition to another group, unless the ring is busy.
local function move_any()
  local groups = cluster.ask("n1", "RING").groups
  nodes.n1:shell("-c", ("RING MOVE %d %s"):format(math.random(PARTITIONS - 1), groups[math.random(#groups)].group))
end

local function start_transfers()
  assert(io.open(folder .. "/paying", "w")):close()
  writer = assert(io.popen(('exec "$PL_LUA" tests/lua/support/ring_transfer_writer.lua %s %s/paying %d 2>/dev/null')
    :format(nodes.n1.address, folder, ACCOUNTS)))
  local before = must("n1", "SCAN Accounts")
  cluster.wait_until("money is transferred", function() return must("n1", "SCAN Accounts") ~= before end)
end

local function stop_transfers()
  os.remove(folder .. "/paying")
  if writer then writer:close() end
  writer = nil
end

---@param text string items or entries
---@param attribute? string
---@return integer
local function sum(text, attribute)
  local total, count = 0, 0
  for balance in text:gmatch('"' .. (attribute or "Balance") .. '":(%-?%d+)') do
    total, count = total + tonumber(balance), count + 1
  end
  assert.are.equal(ACCOUNTS, count, text)
  return total
end

--- Back up and restore.
---@param ... string which database
---@return integer total
---@return string said by the backup
local function back_up(...)
  server.remove(folder .. "/backup")
  server.remove(folder .. "/restored")
  local said = run("backup", folder .. "/backup", ...)
  local result = run("restore", folder .. "/backup", folder .. "/restored")
  assert.is_nil(result:find "faults" or result:find "as of", result)
  says(result, "the backup was made at")
  says(run("check", folder .. "/backup"), '"format":4')
  return sum(run("export", "--data", folder .. "/restored", "Accounts", "-")), said
end

--- Serve what was restored, until both indexes are complete.
---@param total integer
---@param program? string another release
local function expect_rebuilt_indexes(total, program)
  restored = assert(server.start_by(("echo $$; exec %s serve --listen 127.0.0.1:0 --http 127.0.0.1:0 " ..
    "--data %s/restored --scripts %s/restored/scripts 2>>%s/restored.log")
    :format(server.quote(program or server.program), folder, folder, folder)))
  for index, attribute in pairs { ByBalance = "Balance", ByTens = "Of" } do
    local said, code
    cluster.wait_until(index .. " is filled", function()
      said, code = restored:shell("-c", "SCAN Accounts/" .. index)
      return not said:find "backfill", said
    end)
    assert.are.equal(0, code, said)
    assert.are.equal(total, sum(said, attribute))
  end
  says(restored:shell("-c", "CHECK"), '"ok":true')
  restored:stop()
  restored = nil
end

---@return table report
local function expect_check()
  local report = cluster.ask("n1", "CHECK")
  assert.are.same({ true, ACCOUNTS, 2 * ACCOUNTS, {} },
    { report.ok, report.items, report.index_entries, report.faults })
  assert.is_nil(report.skipped)
  return report
end

local function expect_one_moment()
  expect_check()
  for _ = 1, ROUNDS do
    assert.are.equal(total_of(1000), sum(run("export", "--connect", nodes.n1.address, "Accounts", "-")))
  end
  assert.are.equal(total_of(1000), (back_up("--connect", nodes.n1.address)))
  local report = run("check", folder .. "/restored")
  says(report, ('"index_entries":%d,'):format(2 * ACCOUNTS))
  assert.is_nil(report:find '"locks"', report)
end

--- Stop n1, and copy the files of one group.
---@param group string
---@return fun() put_back stops n1 again, and replaces those files with the copy
local function save_group(group)
  local files = ("data/%s.mdb journal/%s"):format(group:sub(2), group:sub(2))
  cluster.stop "n1"
  server.execute(("cd %s/n1 && tar cSf ../old.tar %s"):format(folder, files))
  return function()
    cluster.stop "n1"
    server.execute(("cd %s/n1 && rm -r %s && tar xf ../old.tar"):format(folder, files))
  end
end

describe("a bank in a ring", function()
  after_each(function()
    if not scripts then return end
    if restored then restored:kill() end
    restored = nil
    stop_transfers()
    ring.close()
    server.remove(scripts)
    scripts = nil
  end)

  it("has its total and whole indexes in every backup, while partitions move and gather #threads", function()
    found(1, 1)
    start_transfers()
    for _ = 1, ROUNDS do
      move_any()
      expect_one_moment()
    end
    must("n1", "RING GROUPS 1")
    cluster.wait_until("one group is left", function()
      expect_one_moment()
      return #cluster.ask("n1", "RING").groups == 1
    end)
    expect_one_moment()
    stop_transfers()
    cluster.wait_until("no lock, commit or queued entry is left", function()
      local report = expect_check()
      return (report.locks or 0) + (report.commits or 0) + (report.queued_entries or 0) == 0
    end)
  end)

  it("names the indexes and partitions whose entries differ from their items", function()
    found(1, 1)
    expect_check()
    local put_back = save_group(cluster.ask("n1", "RING").groups[3].group)
    says(run("check", folder .. "/n1"), '"skipped":"global indexes"')
    ring.start "n1"
    fill(2000)
    cluster.wait_until("the queues are empty", function() return expect_check().queued_entries == 0 end)
    put_back()
    ring.start "n1"

    local said = nodes.n1:shell("-c", "CHECK")
    says(said, '"ok":false')
    for _, index in ipairs { "ByBalance", "ByTens" } do
      assert.matches("Accounts/" .. index .. ": the entries in partition %d differ from their items", said)
    end
  end)

  it("is backed up and checked while a full disk makes its indexes lag #long", function()
    local disk, why = mount.new("tmpfs", 1024)
    if not disk then pending(why) end
    ring.disks.n2 = disk
    found(2, 1)
    disk:fill()
    local i = 0
    cluster.wait_until("CHECK skips the indexes", function()
      i = i % ACCOUNTS + 1
      nodes.n1:shell("-c", ('UPDATE Accounts {"Id":"a%d"} ADD Changes 1'):format(i))
      local said = nodes.n1:shell("-c", "CHECK")
      says(said, '"ok":true')
      return said:find '"skipped":"global indexes"', said
    end)
    local total, said = back_up("--connect", nodes.n1.address)
    assert.are.equal(total_of(1000), total)
    says(said, "global indexes are rebuilt")
    assert.is_nil(said:find "one moment", said)
    expect_rebuilt_indexes(total)
  end)

  it("has its total in a backup of a node that was killed within transactions #long", function()
    found(1, 1)
    cluster.wait_until("the backup has completed a transaction", function()
      if nodes.n1.down then ring.start "n1" end
      start_transfers()
      move_any()
      cluster.kill "n1"
      stop_transfers()
      local before = run("check", folder .. "/n1")
      if not before:find '"locks":[1-9]%d*,"commits":[1-9]' then return false end
      local total, said = back_up("--data", folder .. "/n1")
      assert.are.equal(total_of(1000), total)
      assert.are.equal(total, sum(run("export", "--data", folder .. "/n1", "Accounts", "-")))
      says(said, "global indexes are rebuilt")
      local writes = '"stream_records":(%d+)'
      return tonumber(run("check", folder .. "/restored"):match(writes)) > tonumber(before:match(writes))
    end)
    expect_rebuilt_indexes(total_of(1000))
  end)

  it("is backed up from the newest copies after a majority is lost #long", function()
    found(4, 3)
    cluster.wait_until_safe "n1"
    cluster.stop "n4"
    fill(2000)
    expect_check()
    must("n1", 'CREATE Later {"partition_key":"P:S"}')
    must("n1", 'PUT Later {"P":"only in newer copies"}')
    for _, name in ipairs { "n1", "n2", "n3" } do cluster.stop(name) end

    for _, names in ipairs { { "n4", "n1", "n2" }, { "n1", "n2", "n4" } } do
      local words = {}
      for i, name in ipairs(names) do words[i] = ("--data=%s/%s"):format(folder, name) end
      local total, said = back_up(table.unpack(words))
      assert.are.equal(total_of(2000), total)
      says(said, "not of one moment")
      says(run("export", "--data", folder .. "/restored", "Later", "-"), "only in newer copies")
    end
    expect_rebuilt_indexes(total_of(2000))
  end)

  it("is backed up with the newest tables if the copy of g0 is outdated #long #upgrade", function()
    local previous = os.getenv "PL_PREVIOUS"
    found(1, 1, previous)
    local put_back = save_group "g0"
    ring.start "n1"
    must("n1", 'CREATE Later {"partition_key":"P:S"}')
    for i = 1, 8 do must("n1", ('PUT Later {"P":"later%d"}'):format(i)) end
    put_back()

    assert.are.equal(total_of(1000), (back_up("--data", folder .. "/n1")))
    says(run("export", "--data", folder .. "/restored", "Later", "-"), '"later')
    expect_rebuilt_indexes(total_of(1000))
    says(server.run("backup", folder .. "/none", "--data", folder .. "/n1", "--data", folder .. "/restored"),
      "do not belong to the same cluster")

    if not previous then return end
    server.remove(folder .. "/restored")
    says(server.execute(("%s restore %s/backup %s/restored"):format(server.quote(previous), folder, folder)),
      "the backup is not of one moment")
    expect_rebuilt_indexes(total_of(1000), previous)
  end)
end)
