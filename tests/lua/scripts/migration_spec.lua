--- Migrations: what passes through them, what stops them, and restores. ring_migration_spec has kills and moves.
local line_client = require "line_client"
local polling = require "polling"
local recovery = require "recovery"
local scratch = require "scratch"
local server = require "server"

local MODULE = [[
  local function times(name, factor)
    return { name = name, run = function(item)
      if item.Bad then error "it is bad" end
      if item.Keep then return end
      local new = perilune.copy(item)
      new.N = item.N * factor
      if item.Moves then new.K = -1 end
      return new
    end }
  end
  local plus = { name = "plus", run = function(item) return { P = item.P, K = item.K, N = item.N + 1 } end }
  return { table = %q, partition_key = "P:S", sort_key = "K:N", recovery_days = 1, stream = "new_and_old_images",
    indexes = { ByN = { partition_key = "N:N" }, Near = { sort_key = "N:N" } }, migrations = { %s },
    before_write = function(_, new) return not (new and new.N == 666) or nil, "not that number" end,
    %s }]]
local FUNCTIONS = [[
  triggers = { note = { run = function(records, db)
    for _, record in ipairs(records) do db:update("Seen", { By = record.by }, { add = { Count = 1 } }) end
  end } },
  procedures = {
    get = function(db, key) return db:get("Things", key).N end,
    sum = function(db, args)
      local sum = 0
      for item in db:query("Things", { P = args.P }) do sum = sum + item.N end
      return sum
    end,
    by_index = function(db) return db:count("Things/ByN", { N = 1 }) end,
  }]]
local DOUBLE = 'times("double", 2)'

describe("a migration #direct", function()
  local folder, scripts, db

  ---@param migrations string
  ---@param more? string
  ---@return string reply
  local function reload(migrations, more)
    scratch.write_scripts(scripts, { ["things.lua"] = MODULE:format("Things", migrations, more or FUNCTIONS) })
    return db:ask "RELOAD"
  end

  ---@param flags? string
  local function start(flags)
    db = recovery.serve(folder, "data", ("--partitions 1 --scripts %s %s"):format(scripts, flags or ""))
  end

  ---@param pattern string
  local function await_log(pattern)
    for _ in polling() do
      if server.execute(("cat %s/log"):format(folder)):find(pattern) then return end
    end
    error("the log lacks " .. pattern, 2)
  end

  local function await(state) return db:wait_for("DESCRIBE Things", '"double":{"state":"' .. state) end
  local function put(k, rest) db:must('PUT Things {"P":"a","K":%d,%s}', k, rest) end
  local function get(k, name) return db:number(('GET %s {"P":"a","K":%d}'):format(name or "Things", k), "N") end

  --- The walk goes in the order of K, so it stops before the items 1 to 9.
  local function stop_at_first()
    put(0, '"N":0,"Bad":true')
    for k = 1, 9 do put(k, '"N":' .. k) end
    assert.matches("^OK", reload(DOUBLE))
    return await "stopped"
  end

  before_each(function()
    folder = scratch.directory()
    scripts = scratch.scripts { ["things.lua"] = MODULE:format("Things", "", FUNCTIONS),
      ["seen.lua"] = 'return { table = "Seen", partition_key = "By:S" }' }
    start()
  end)

  after_each(function()
    db:stop()
    scratch.clean()
  end)

  it("changes each item once and in order, with ordinary writes, and never runs again", function()
    local long = ("x"):rep(500)
    put(1, '"N":10')
    db:must('PUT Things {"P":"%s","K":1,"N":20}', long)
    assert.matches("^OK", reload(DOUBLE .. ", plus"))
    await "finished"
    assert.are.equal(21, get(1))
    assert.are.equal(41, db:number(('GET Things {"P":"%s","K":1}'):format(long), "N"))
    assert.matches('"N":21', table.concat(db:rows "Things/ByN"))
    db:wait_for('GET Seen {"By":"migration"}', '"Count":2')
    local tail = line_client.connect(db.node.address):send "TAIL Things FROM oldest"
    for i, by in ipairs { false, false, true, true } do
      assert.are.equal(by, tail.from:read "l":find '"by":"migration"' ~= nil, "record " .. i)
    end
    tail:close()
    for _, older in ipairs { "", DOUBLE } do assert.matches('^ERR .*list { name = "plus" }', reload(older)) end
    assert.matches("^OK", reload '{ name = "plus" }')
    db:stop()
    start()
    assert.matches("^OK", reload(DOUBLE .. ", plus"))
    await "finished"
    db:must 'UPDATE Things {"P":"a","K":1} ADD N 1'
    assert.are.equal(22, get(1))
    assert.matches('"ok":true', db:must "CHECK")
  end)

  it("that is finished cannot be renamed, and warns of an edit, also after a restart", function()
    local function warnings()
      return select(2, server.execute(("cat %s/log"):format(folder)):gsub("likely mistake", ""))
    end
    put(1, '"N":1')
    assert.matches("^OK", reload(DOUBLE))
    await "finished"
    db:stop()
    scratch.write_scripts(scripts, { ["things.lua"] = "local a, b\n\n" .. MODULE:format("Things", DOUBLE, "") })
    start()
    assert.matches("things.lua:13: migrations: twice has the function of the finished migration double",
      reload 'times("twice", 2)', 1, true)
    assert.are.same({ 2, 0 }, { get(1), warnings() })
    assert.matches("^OK", reload 'times("double", 3)')
    await_log "things.lua:13: the migration double was edited, but it is finished"
    assert.matches("things.lua:13: migrations: the new migration twice would run after double",
      reload('times("twice", 2), ' .. DOUBLE), 1, true)
    assert.matches("triple takes the place of the finished migration double", reload 'times("triple", 3)')
    assert.matches("^OK", reload '{ name = "double" }, plus')
    db:wait_for("DESCRIBE Things", '"plus":{"state":"finished"')
    assert.are.same({ 3, 1 }, { get(1), warnings() })
  end)

  it("is finished in a new table", function()
    scratch.write_scripts(scripts, { ["new.lua"] = MODULE:format("Fresh", DOUBLE, "") })
    db:must "RELOAD"
    assert.matches('"double":{"state":"finished"}', db:must "DESCRIBE Fresh", 1, true)
  end)

  it("comes before writes and the reads of procedures, and leaves later items alone", function()
    stop_at_first()
    assert.are.equal(1, get(1))
    db:must 'UPDATE Things {"P":"a","K":1} ADD N 1 IF N = 2'
    db:must('TRANSACT [{"update":"Things","key":{"P":"a","K":2},"set":"ADD N 1"},' ..
      '{"put":"Things","item":{"P":"a","K":20,"N":20}}]')
    put(3, '"N":3')
    put(21, '"N":21')
    assert.are.equal("8", db:must 'CALL get {"P":"a","K":4}')
    assert.matches("^ERR ScriptError.*it is bad", db:ask 'CALL sum {"P":"a"}')
    assert.matches("cannot read this index", db:ask "CALL by_index {}")
    db:must 'DEL Things {"P":"a","K":0}'
    local expected = 3 + 5 + 3 + 2 * (4 + 5 + 6 + 7 + 8 + 9) + 20 + 21
    assert.are.equal(expected, tonumber(db:must 'CALL sum {"P":"a"}'))
    await "finished"
    assert.are.equal(expected, tonumber(db:must 'CALL sum {"P":"a"}'))
    db:must "CALL by_index {}"
  end)

  it("comes before a procedure's query of a local index, also for items that enter its range", function()
    local functions = [[procedures = {
      fill = function(db, args)
        for k = args.from, args.from + 99 do db:put("Things", { P = "big", K = k, N = 1 }) end
      end,
      keys = function(db, args)
        local keys = perilune.list()
        for item in db:query("Things/Near", { P = args.P, N = perilune.between(6, 9) }) do keys[#keys + 1] = item.K end
        return keys
      end }]]
    assert.matches("^OK", reload("", functions))
    for from = 1, 1001, 100 do db:must('CALL fill {"from":%d}', from) end
    -- Wherever the walk begins, it stops at a first item.
    for _, p in ipairs { "a", "big" } do db:must('PUT Things {"P":"%s","K":0,"N":0,"Bad":true}', p) end
    for k = 1, 9 do put(k, '"N":' .. k) end
    assert.matches("^OK", reload(DOUBLE, functions))
    await "stopped"
    assert.matches("^ERR ScriptError.*it is bad", db:ask 'CALL keys {"P":"a"}')
    assert.matches("^ERR RequestLimitExceeded.*cannot read this index", db:ask 'CALL keys {"P":"big"}')
    assert.are.equal("[]", db:must 'CALL keys {"P":"none"}')
    db:must 'DEL Things {"P":"a","K":0}'
    assert.are.equal("[3,4]", db:must 'CALL keys {"P":"a"}')
    assert.matches('"double":{"state":"[rs]', db:must "DESCRIBE Things")
  end)

  it("comes before the scans of procedures", function()
    stop_at_first()
    assert.matches("^OK", reload(DOUBLE .. ", plus", [[procedures = { sum = function(db)
      local sum, after = 0, { P = "a", K = 0 }
      repeat
        local page = db:scan_page("Things", { after = after, limit = 2 })
        for _, item in ipairs(page.items) do sum = sum + item.N end
        after = page.last_key
      until not after
      return sum
    end }]]))
    assert.are.equal("99", db:must "CALL sum {}")
  end)

  it("makes a procedure and a trigger that began before it run again with the new code", function()
    local functions = [[
      procedures = { late = function(db) return put_late(db, 1) end },
      triggers = { late = { filter = function(record) return record.keys.P == "start" end,
        run = function(_, db) put_late(db, 2) end } }]]
    local function load(migrations, n)
      scratch.write_scripts(scripts, { ["things.lua"] = ([[
        local function put_late(db, k)
          print("began " .. k)
          repeat until db:count("Seen", { By = "go" }, { unvalidated = true }) > 0
          db:put("Things", { P = "a", K = k, N = %d })
        end]]):format(n) .. MODULE:format("Things", migrations, functions) })
      db:must "RELOAD"
    end
    db:stop()
    start "--trigger-time-ms 60000"
    load("", 1)
    local caller = line_client.connect(db.node.address):send "CALL late {}"
    db:must 'PUT Things {"P":"start","K":0,"N":0}'
    await_log "began 1"
    await_log "began 2"
    load(DOUBLE, 2)
    await "finished"
    db:must 'PUT Seen {"By":"go"}'
    assert.are.equal("OK", caller.from:read "l")
    caller:close()
    db:wait_for('GET Things {"P":"a","K":2}', '"N"')
    assert.are.same({ 2, 2 }, { get(1), get(2) })
  end)

  it("interrupts a job and a delivery that began before it, and repeats the delivery with the new code", function()
    local functions = [[
      jobs = { late = { cron = "@yearly", run = function(db) put_late(db, 1) end } },
      triggers = { late = { retries = 0, filter = function(record) return record.keys.P == "start" end,
        deliver = function(_, db) put_late(db, 2) end } }]]
    local function load(migrations, n)
      scratch.write_scripts(scripts, { ["things.lua"] = ([[
        local function put_late(db, k)
          print("began " .. k)
          repeat until db:get("Seen", { By = "go" })
          db:put("Things", { P = "a", K = k, N = %d })
        end]]):format(n) .. MODULE:format("Things", migrations, functions) })
      db:must "RELOAD"
    end
    load("", 1)
    local caller <close> = line_client.connect(db.node.address):send "JOB late"
    db:must 'PUT Things {"P":"start","K":0,"N":0}'
    await_log "began 1"
    await_log "began 2"
    load(DOUBLE, 2)
    await "finished"
    db:must 'PUT Seen {"By":"go"}'
    assert.matches("^ERR ServiceUnavailable.*a new migration interrupted the job", caller.from:read "l")
    db:wait_for('GET Things {"P":"a","K":2}', '"N"')
    assert.are.equal(2, get(2))
    assert.are.equal("OK", db:ask 'GET Things {"P":"a","K":1}')
    db:must "JOB late"
    assert.are.equal(2, get(1))
  end)

  it("is listed by RELOAD CHECK, and logs each new error and a forgotten return", function()
    stop_at_first()
    assert.matches("^OK", reload '{ name = "double", run = function() return {} end }')
    await_log "a migration has stopped: [^\n]*must return the whole item"
    assert.matches("^OK", reload '{ name = "double", run = function() end }')
    await_log "left its items unchanged: table Things, migration double, items=10"
    scratch.write_scripts(scripts, { ["things.lua"] = MODULE:format("Things", DOUBLE .. ", plus", FUNCTIONS) })
    assert.matches('"table":"Things"},{"action":"create","kind":"migration","table":"Things","name":"plus"}]',
      db:must "RELOAD CHECK", 1, true)
  end)

  it("that is added to an unfinished one runs after it", function()
    stop_at_first()
    db:must 'UPDATE Things {"P":"a","K":1} ADD N 100'
    put(20, '"N":20')
    assert.matches("^OK", reload(DOUBLE .. ', times("triple", 3)'))
    put(0, '"N":5')
    await "finished"
    assert.are.same({ 5, 306, 12, 60 }, { get(0), get(1), get(2), get(20) })
  end)

  it("stops at an item that fails, names it, and continues after a reload", function()
    local message = 'the migration double of Things fails for the item {"K":0,"P":"a"}: things.lua:3: it is bad'
    assert.matches(message:gsub('"', '\\"'), stop_at_first(), 1, true)
    assert.matches(message:gsub('"', '\\"'), db:must "STATS Things", 1, true)
    assert.matches("a migration has stopped", server.execute(("cat %s/log"):format(folder)))
    assert.matches(message, db:ask 'UPDATE Things {"P":"a","K":0} REMOVE Bad', 1, true)
    assert.matches("^ERR Conditional", db:ask 'PUT Things {"P":"a","K":0,"N":1} IF N = 7')
    assert.matches("double of the table Things is not finished", reload "")
    assert.matches("^OK", reload '{ name = "double", run = function(i) return { P = i.P, K = i.K, N = i.N + 7 } end }')
    await "finished"
    assert.are.same({ 7, 8 }, { get(0), get(1) })
  end)

  it("stops at a changed key, and at a write that before_write refuses", function()
    put(1, '"N":1,"Keep":true')
    put(2, '"N":1,"Moves":true')
    put(3, '"N":333')
    assert.matches("^OK", reload(DOUBLE))
    assert.matches('"items_done":1,.*must not change its key', await "stopped")
    put(2, '"N":1')
    db:wait_for("DESCRIBE Things", "not that number")
    put(3, '"N":3')
    await "finished"
    assert.are.same({ 1, 1, 3 }, { get(1), get(2), get(3) })
  end)

  it("is restored as it was at that time, or the restore is refused", function()
    put(1, '"N":1')
    local before = db:moment "Things"
    db:moment "Things"
    stop_at_first()
    local during = db:moment "Things"
    assert.matches("is not finished", db:ask "RECOVERY BACKUP Things nightly")
    assert.matches("^ERR InvalidRestoreTime.*migration double", db:ask "RECOVERY RESTORE Things AS Now")
    db:must 'DEL Things {"P":"a","K":0}'
    await "finished"
    assert.matches("^ERR InvalidRestoreTime", db:ask("RECOVERY RESTORE Things AS During AT %d", during))
    db:restore("Things", "Early", "AT " .. before)
    db:restore("Things", "Late", "BACKUP " .. db:back_up "Things")
    assert.are.same({ 1, 2 }, { get(1, "Early"), get(1, "Late") })
    scratch.write_scripts(scripts,
      { ["early.lua"] = MODULE:format("Early", DOUBLE, ""), ["late.lua"] = MODULE:format("Late", DOUBLE, "") })
    db:must "RELOAD"
    for _, name in ipairs { "Early", "Late" } do
      db:wait_for("DESCRIBE " .. name, '"double":{"state":"finished"')
      assert.are.equal(2, get(1, name))
    end
  end)

  it("keeps its state when one table is restored from a backup's files, or that is refused", function()
    local function restore(name)
      local path = folder .. "/" .. name
      local said, code = server.run("backup", "--connect", db.node.address, path)
      assert.are.equal(0, code, said)
      return server.run("restore", "--connect", db.node.address, "--table", "Things", "--as", name, path)
    end
    stop_at_first()
    assert.matches("made during a migration", (restore "During"))
    db:must 'DEL Things {"P":"a","K":0}'
    await "finished"
    assert.are.equal(0, select(2, restore "After"))
    assert.matches('"double":{"state":"finished"}', db:must "DESCRIBE After", 1, true)
  end)

  it("is refused for a global table, and for mistakes in the list", function()
    assert.matches("is a global table.*let a job", reload(DOUBLE, 'regions = { "us-east-1" }'))
    assert.matches("is given twice", reload(DOUBLE .. "," .. DOUBLE))
    assert.matches("migrations: a needs the function run", reload '{ name = "a" }')
    assert.matches("migrations%[%d%].name", reload "{ run = print }")
    assert.matches("migrations%[%d%]: expected an object", reload "function() end")
    assert.matches("migrations: expected a list", reload 'name = "a", run = print')
  end)
end)

describe("a migration of an embedding program", function()
  after_each(scratch.clean)

  it("may be a closure", function()
    local db, calls = scratch.open(), 0
    local definition = { table = "Things", partition_key = "Id:N" }
    assert(db:define(definition))
    for id = 1, 3000 do assert(db:put("Things", { Id = id, N = id })) end
    definition.migrations = { { name = "double", run = function(item)
      calls, item.N = calls + 1, item.N * 2
      return item
    end } }
    assert(db:define(definition))
    assert.are.same({ 3000, 6000 }, { calls, db:get("Things", { Id = 3000 }).N })
  end)
end)
