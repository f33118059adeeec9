--- ADDs that share their locks across the groups of a ring, and the triggers that rely on them.
local cluster = require "cluster"
local line_client = require "line_client"
local recovery = require "recovery"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local must, says = ring.must, cluster.says
local folder, nodes, scripts, writer

local ACCOUNTS = 6

local BANK = [[return { table = "Accounts", partition_key = "Id:S", stream = "new_image", procedures = {
  pay_all = function(db, args)
    for i = 1, args.count do db:update("Accounts", { Id = "a" .. i }, "ADD Balance 0.25, Payments 1") end
  end,
} }]]

---@param triggers string
---@return table<string, string> modules
local function things_with(triggers)
  return {
    ["things.lua"] = ([[return { table = "Things", partition_key = "P:S", stream = "new_image", triggers = { %s } }]])
      :format(triggers),
    ["totals.lua"] = [[return { table = "Totals", partition_key = "P:S" }]],
    ["steps.lua"] = [[return { table = "Steps", partition_key = "P:S", stream = "new_image" }]],
  }
end

--- Start nodes with one voter in each group.
---@param modules table<string, string>
---@param count integer of nodes
---@param groups integer
---@param programs? table<string, string>
local function found(modules, count, groups, programs)
  scripts = scratch.scripts(modules)
  folder, nodes = ring.open("--groups", "0", "--voters", "1", "--partitions", "8", "--trigger-threads", "1",
    "--scripts", scripts)
  ring.programs = programs or {}
  ring.start("n1", "--ring", "--bootstrap-expect", "1")
  for i = 2, count do ring.start("n" .. i) end
  ring.wait_for_balance("n1", count)
  must("n1", "RING GROUPS " .. groups)
  cluster.wait_until(groups .. " groups are in balance", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == groups, now.step
  end)
end

--- Send the requests at once. Each must succeed.
---@param count integer
---@param request fun(i: integer): string
local function send_all(count, request)
  local client <close> = line_client.connect(nodes.n1.address)
  for i = 1, count do client:send("#%d %s", i, request(i)) end
  for _ = 1, count do assert.matches("^#%d+ OK", (client:reply())) end
end

---@param name string of a node
---@return integer
local function shared_adds(name) return cluster.ask(name, "STATS").shared_adds end

---@param name string of a table
---@param key string
---@return table
local function get(name, key) return cluster.ask("n1", ("GET %s %s CONSISTENT"):format(name, key)) end

---@param ... string
---@return string said
local function run(...)
  local said, code = server.run(...)
  assert.are.equal(0, code, said)
  return said
end

local function stop_transfers()
  os.remove(folder .. "/paying")
  if writer then writer:close() end
  writer = nil
end

local function close()
  if folder then stop_transfers() end
  ring.close()
  scratch.clean()
end

describe("shared locks in a ring", function()
  after_each(close)

  local paid

  local function pay_all()
    send_all(40, function() return ('CALL pay_all {"count":%d}'):format(ACCOUNTS) end)
    paid = paid + 40
  end

  local function pay_until_shared()
    cluster.wait_until("locks are shared", function()
      pay_all()
      return shared_adds "n1" > 0
    end)
  end

  local function expect_payments()
    for i = 1, ACCOUNTS do
      assert.are.same({ Id = "a" .. i, Balance = paid / 4, Payments = paid },
        get("Accounts", ('{"Id":"a%d"}'):format(i)))
    end
  end

  local function start_transfers()
    local before = shared_adds "n1"
    assert(io.open(folder .. "/paying", "w")):close()
    writer = assert(io.popen(('exec "$PL_LUA" tests/lua/support/ring_transfer_writer.lua %s %s/paying %d 2>/dev/null')
      :format(nodes.n1.address, folder, ACCOUNTS)))
    cluster.wait_until("transfers share locks", function() return shared_adds "n1" > before + 20 end)
  end

  --- Transfers do not change the sum of the balances.
  ---@param items string
  local function expect_total(items)
    local total = 0
    for balance in items:gmatch '"Balance":([-.%d]+)' do total = total + tonumber(balance) end
    assert.are.equal(ACCOUNTS * paid / 4, total)
  end

  --- Back up and restore.
  ---@param ... string which database
  ---@return string report of the restored directory
  local function expect_total_in_backup(...)
    server.remove(folder .. "/backup")
    server.remove(folder .. "/restored")
    run("backup", folder .. "/backup", ...)
    run("restore", folder .. "/backup", folder .. "/restored")
    expect_total(run("export", "--data", folder .. "/restored", "Accounts", "-"))
    return run("check", folder .. "/restored")
  end

  before_each(function() paid = 0 end)

  it("add each amount once through moves and backups #threads", function()
    found({ ["accounts.lua"] = BANK }, 1, 4)
    must("n1", ('CALL pay_all {"count":%d}'):format(ACCOUNTS))
    paid = 1
    pay_until_shared()
    expect_payments()
    start_transfers()
    for i = 1, 3 do
      local at = cluster.ask("n1", ('RING WHERE Accounts {"Id":"a%d"}'):format(i))
      nodes.n1:shell("-c", ("RING MOVE %d %s"):format(at.partition, at.group == "g1" and "g2" or "g1"))
      expect_total_in_backup("--connect", nodes.n1.address)
      -- A reader and a writer that cannot share get their turns.
      assert.are.equal(paid, get("Accounts", ('{"Id":"a%d"}'):format(i)).Payments)
      must("n1", ('UPDATE Accounts {"Id":"a%d"} SET Seen = true'):format(i))
    end
    local at = recovery.connect(nodes.n1)
    at:restore("Accounts", "Saved", "BACKUP " .. at:back_up "Accounts")
    expect_total(table.concat(at:rows "Saved"))
    at.client:close()
    says(must("n1", "CHECK"), '"ok":true')
  end)

  it("let consistent reads of a hot counter through, which never go backwards #threads", function()
    found({ ["accounts.lua"] = BANK }, 1, 4)
    pay_until_shared()
    local client <close> = line_client.connect(nodes.n1.address)
    local READS = { 'GET Accounts {"Id":"a1"} CONSISTENT', 'QUERY Accounts WHERE Id = "a1" CONSISTENT',
      'BATCH GET {"Accounts":[{"Id":"a1"}]} CONSISTENT' }
    local before, reads, calls, least, seen = shared_adds "n1", 0, 0, paid, nil
    local function pay()
      calls = calls + 1
      client:send('#1 CALL pay_all {"count":%d}', ACCOUNTS)
    end
    local function read()
      least, seen = math.max(least, paid), nil
      client:send("#2 %s", READS[reads % #READS + 1])
    end
    for _ = 1, 16 do pay() end
    read()
    while calls > 0 or reads < 60 do
      local reply = assert(client.from:read "l")
      if reply:find "^#1 " then
        assert.matches("^#1 OK", reply)
        paid, calls = paid + 1, calls - 1
        if reads < 60 then pay() end
      else
        seen = seen or tonumber(reply:match '"Payments":(%d+)')
        if not reply:find "^#2 ROW" then
          assert.is_truthy(reply:find "^#2 OK" or reply:find "^#2 END", reply)
          assert.is_true(seen >= least, reply)
          least, reads = seen, reads + 1
          if reads < 60 then read() end
        end
      end
    end
    assert.is_true(shared_adds "n1" > before)
    expect_payments()
  end)

  it("are resolved once in the backup of a node that was killed, and once at its start #long", function()
    found({ ["accounts.lua"] = BANK }, 1, 4)
    pay_until_shared()
    cluster.wait_until("the backup has completed a transaction", function()
      if nodes.n1.down then ring.start "n1" end
      start_transfers()
      cluster.kill "n1"
      stop_transfers()
      local before, writes = run("check", folder .. "/n1"), '"stream_records":(%d+)'
      local after = expect_total_in_backup("--data", folder .. "/n1")
      return tonumber(after:match(writes)) > tonumber(before:match(writes))
    end)
    ring.start "n1"
    local items = {}
    for i = 1, ACCOUNTS do items[i] = must("n1", ('GET Accounts {"Id":"a%d"} CONSISTENT'):format(i)) end
    expect_total(table.concat(items))
  end)

  it("go on during an upgrade, without any error #long #direct #upgrade", function()
    local previous = os.getenv "PL_PREVIOUS"
    if not previous then pending "it needs PL_PREVIOUS" end
    found({ ["accounts.lua"] = BANK }, 2, 2, { n1 = previous, n2 = previous })
    cluster.stop "n1"
    ring.programs.n1 = nil
    ring.start "n1"
    ring.wait_for_balance("n1", 2)
    pay_until_shared()
    expect_payments()
    cluster.stop "n2"
    ring.programs.n2 = nil
    ring.start "n2"
    ring.wait_for_balance("n1", 2)
    expect_payments()
    pay_until_shared()
    expect_payments()
  end)
end)

describe("triggers that are behind in a ring", function()
  after_each(close)

  ---@return table metrics of the trigger `count`, once it has handled all records
  local function settle()
    local stats
    cluster.wait_until("the trigger is done", function()
      stats = cluster.ask("n1", "STATS Things")
      return not stats.counts_incomplete and stats.triggers.count.lag_records == 0
    end)
    return stats.triggers.count
  end

  ---@param trigger string with a %s for `paused`
  ---@param count integer of records
  ---@param item fun(i: integer): string
  local function resume_with_backlog(trigger, count, item)
    found(things_with(trigger:format(true)), 1, 3)
    local client <close> = line_client.connect(nodes.n1.address)
    for i = 1, count do assert.are.equal("OK", (client:ask("PUT Things %s", item(i)))) end
    scratch.write_scripts(scripts, things_with(trigger:format(false)))
    must("n1", "RELOAD")
  end

  it("keep the order, the totals and each step of a stream, also through a restart #threads", function()
    resume_with_backlog([[count = { paused = %s, batch = 4, parallel = 2, run = function(records, db)
      for _, r in ipairs(records) do
        db:update("Totals", { P = "sum" }, { add = { N = r.new.N } })
        db:update("Steps", { P = "all" }, "ADD N 1")
        db:update("Totals", r.keys, "SET Seen = list_append(if_not_exists(Seen, []), :n)",
          { values = { n = { r.new.N } } })
      end
    end }]], 400, function(i) return ('{"P":"k%d","N":%d}'):format(i % 20, i) end)
    cluster.wait_until("the trigger has begun", function() return must("n1", 'GET Totals {"P":"sum"}'):find '"N"' end)
    cluster.stop "n1"
    ring.start "n1"
    assert.are.equal(0, settle().failures)
    assert.are.equal(400 * 401 // 2, get("Totals", '{"P":"sum"}').N)
    for key = 1, 20 do
      local expected = {}
      for n = key, 400, 20 do expected[#expected + 1] = n end
      assert.are.same(expected, get("Totals", ('{"P":"k%d"}'):format(key % 20)).Seen)
    end
    local tail <close> = line_client.connect(nodes.n1.address):send "TAIL Steps FROM oldest"
    local step = 0
    while step < 400 do
      local n = assert(tail.from:read "l"):match '"new":{"N":(%d+)'
      if n then
        step = step + 1
        assert.are.equal(step, tonumber(n))
      end
    end
  end)

  it("write a total once for each run", function()
    resume_with_backlog([[count = { paused = %s, batch = 50, run = function(records, db)
      for _, r in ipairs(records) do db:update("Totals", { P = "sum" }, { add = { N = r.new.N, Count = 1 } }) end
    end }]], 100, function(i) return ('{"P":"k","N":%d}'):format(i) end)
    settle()
    assert.is_true(cluster.ask("n1", "STATS Totals").hot_keys.capacity[1].capacity < 10)
    assert.are.same({ P = "sum", N = 5050, Count = 100 }, get("Totals", '{"P":"sum"}'))
  end)

  it("make dead letters of just the records whose writes are refused at the commit #threads", function()
    resume_with_backlog([[count = { paused = %s, retries = 0, batch = 8, run = function(records, db)
      for _, r in ipairs(records) do
        db:update("Totals", { P = "sum" }, "ADD N 1")
        if r.new.Bad then db:update("Totals", r.keys, "SET N = Missing + 1") end
      end
    end }]], 100, function(i) return ('{"P":"k%d","Bad":%s}'):format(i, i % 10 == 0) end)
    assert.are.equal(10, settle().dead_letters)
    assert.are.equal(90, get("Totals", '{"P":"sum"}').N)
  end)

  it("have several commits under way on one thread #long", function()
    found(things_with [[count = { run = function(records, db)
      for _, r in ipairs(records) do
        db:update("Totals", r.keys, "ADD N 1")
        db:update("Totals", { P = r.new.For }, "ADD N 1")
      end
    end }]], 2, 2)
    local near, far = {}, nil
    for i = 1, 30 do
      if cluster.ask("n1", ('RING WHERE Things {"P":"k%d"}'):format(i)).leader == "n1" then
        near[#near + 1] = "k" .. i
      else
        far = "k" .. i
      end
    end
    cluster.kill "n2"
    send_all(#near, function(i) return ('PUT Things {"P":"%s","For":"%s"}'):format(near[i], far) end)
    -- Each commit locks only the partition of its records, and then waits for the other group.
    cluster.wait_until("three commits wait", function() return cluster.ask("n1", "STATS").locks >= 3 end)
    ring.start "n2"
    assert.are.equal(0, settle().failures)
    assert.are.equal(#near, get("Totals", ('{"P":"%s"}'):format(far)).N)
  end)
end)
