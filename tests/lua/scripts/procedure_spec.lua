--- Procedures and db:transact(function) without concurrency: results, errors, limits and tokens.
local perilune = require "perilune"
local scratch = require "scratch"

local TABLES = {
  ["things.lua"] = [[
    return { table = "Things", partition_key = "id:S", stream = "new_image",
      indexes = { ByColour = { partition_key = "colour:S" } } }]],
  ["lines.lua"] = [[
    return { table = "Lines", partition_key = "id:S", sort_key = "n:S",
      indexes = { ByRank = { sort_key = "r:N", project = "keys_only" } } }]],
  ["stamped.lua"] = [[
    return { table = "Stamped", partition_key = "id:S", before_write = function(_, new)
      if new.bad then return nil, "it is bad" end
      new = perilune.copy(new)
      new.stamps = (new.stamps or 0) + 1
      return new
    end }]],
}

local db, path, scripts

--- Open a database with the procedure `p`, whose body begins on line 1 of p.lua.
local function open(body)
  scripts = scratch.scripts(TABLES)
  scratch.write_scripts(scripts,
    { ["p.lua"] = "return { procedures = { p = function(db, args) " .. body .. " end } }" })
  db, path = scratch.open { scripts = scripts }
end

local function call(body, args)
  open(body)
  return db:call("p", args)
end

local function assert_fails(code, text, result, message, got)
  assert.is_nil(result)
  assert.matches(text, message, 1, true)
  assert.are.equal(code, got)
end

describe("a procedure", function()
  after_each(scratch.clean)

  it("returns any value, and true for none", function()
    open "return args.v"
    local digits = perilune.decimal "1.2345678901234567890123456789"
    for _, value in ipairs { 5, "text", { 1, 2 }, { result = digits }, {}, perilune.set { "a" } } do
      scratch.same(value, db:call("p", { v = value }))
    end
    assert.are.same({ n = 1 }, table.pack(db:call "p"))
    assert.is_true(call "")
  end)

  it("returns empty results of reads as lists, and formats a time with milliseconds", function()
    assert.are.equal('[[],[],"00:01"]', perilune.json.encode(call [[return { db:scan_page("Things").items,
      db:batch_get({ Things = { { id = "a" } } }).Things, os.date("!%M:%S", 1.75) }]]))
  end)

  it("reads its own writes, and makes a stream record for each", function()
    local seen = assert(call [[
      local key = { id = "a" }
      db:put("Things", { id = "a", n = 1 })
      db:update("Things", key, "ADD n 1")
      local seen = { db:get("Things", key).n, db:update("Things", key, "ADD n 1", { returns = "ALL_NEW" }).n }
      db:update("Things", key, "ADD n 1")
      seen[3] = db:batch_get({ Things = { key, { id = "absent" } } }).Things[1].n
      seen[4] = db:transact({ { get = "Things", key = key, project = "n" } })[1]
      db:delete("Things", key)
      seen[5] = db:get("Things", key) == nil
      return seen]])
    scratch.same({ 2, 3, 4, { n = 4 }, true }, seen)
    assert.are.same({ "insert", "modify", "modify", "modify", "remove" },
      scratch.list(db:tail("Things", { from = "oldest" }), "event"))
    assert.are.equal(0, db:count "Things")
  end)

  it("runs before_write once for each write", function()
    assert(call [[
      db:put("Stamped", { id = "a" })
      db:get("Stamped", { id = "a" })
      db:update("Stamped", { id = "a" }, "SET x = 1", { condition = "stamps = 1" })
      db:get("Stamped", { id = "a" })]])
    assert.are.same({ id = "a", x = 1, stamps = 2 }, db:get("Stamped", { id = "a" }))
  end)

  it("goes on after a failed condition or a cancelled inner transaction", function()
    local codes = assert(call [[
      db:put("Things", { id = "a" })
      local _, _, first = db:put("Things", { id = "a", n = 2 },
        { condition = "attribute_not_exists(id)", on_failure = "RETURN" })
      local _, _, second, reasons = db:transact { { put = "Things", item = { id = "b" } },
        { check = "Things", key = { id = "a" }, condition = "n = 2", on_failure = "RETURN" } }
      local _, _, third = db:put("Stamped", { id = "x", bad = true }, { capacity = {}, on_failure = "RETURN" })
      assert(db:transact { { put = "Things", item = { id = "c" } }, { delete = "Things", key = { id = "a" } } })
      return { first, second, reasons[2].code, third }]])
    scratch.same({ "ConditionalCheckFailedException", "TransactionCanceledException", "ConditionalCheckFailed",
      "WriteRejectedException" }, codes)
    assert.are.same({ "c" }, scratch.list(db:scan "Things", "id"))
  end)

  local LIMIT, REJECTED = "LimitExceededException", "WriteRejectedException"
  local OWN_WRITES = "cannot see the transaction's own writes"
  for _, case in ipairs {
    { 'error "boom"', "ScriptErrorException", "p.lua:2: boom" },
    { "error {}", "ScriptErrorException", "p.lua:2: the function raised an error that is a table" },
    { 'perilune.random(1 << 30)', "ScriptErrorException", "p.lua:1: the function used more than" },
    { 'return nil, "no"', REJECTED, "no" },
    { "return false", REJECTED, "p returned false" },
    { "return nil, {}", "ScriptErrorException", "must be a string" },
    { 'db:get("Things", { Id = "a" })', "ValidationException", "p.lua:2: get from Things" },
    { 'db:get("Things", { id = print })', "ValidationException", "p.lua:2: get from Things" },
    { 'db:put("Thingz", { id = "a" }, { returns = "ALL_OLD" })', "ResourceNotFoundException", "p.lua:2: put to" },
    { "return print", "ScriptErrorException", "p.lua:1: the result of p" },
    { 'return ("x"):rep(500000)', LIMIT, "p.lua:1: the result of p: it exceeds the limit of 400 KB" },
    { 'db:put("Nothing", { id = "a" })', "ResourceNotFoundException", "p.lua:2: put to Nothing" },
    { 'db:put("Stamped", { id = "a", bad = true })', REJECTED, "p.lua:2: put to Stamped: it is bad" },
    { 'db:put("Stamped", { id = "a", bad = true })\ndb:get("Stamped", { id = "a" })', REJECTED, "p.lua:2: put to" },
    { 'while true do pcall(db.put, db, "Things", { id = "b" }) end', LIMIT, "p.lua:2: put to Things: a transaction" },
    { 'for i = 1, 12 do db:put("Things", { id = "k" .. i, s = ("x"):rep(390000) }) end', LIMIT, "at most 4 MB" },
    { 'for i = 1, 10000 do db:get("Things", { id = "k" .. i }) end', LIMIT, "at most 10000 items" },
    { 'db:transact({ { put = "Things", item = { id = "b" } } }, { token = "t" })', LIMIT, "cannot have a token" },
    { 'db:count("Things/ByColour", { colour = "red" }, { unvalidated = true })', LIMIT, OWN_WRITES },
    { 'db:count "Lines"', "ValidationException", "p.lua:2: scan of Lines: a procedure that writes" },
    { 'db:call "p"', "ValidationException", "p.lua:2: db:call is not allowed" },
    { "db:transact(print)", "ScriptErrorException", "only an embedding program" },
  } do
    it("writes nothing after " .. case[1]:gsub("\n", " "), function()
      assert_fails(case[2], case[3], call('db:put("Things", { id = "a" }, { returns = "ALL_OLD" })\n' .. case[1]))
      assert.are.equal(0, db:count "Things")
    end)
  end

  it("may make 100 writes and read 1000 items, but not read over 4 MB", function()
    assert(call [[
      for i = 1, 2000 do db:get("Things", { id = "k" .. i % 1000 }) end
      for i = 1, 100 do db:put("Things", { id = "k" .. i }) end]])
    assert.are.equal(100, db:count "Things")
    for i = 1, 11 do assert(db:put("Things", { id = "k" .. i, s = ("x"):rep(390000) })) end
    assert_fails(LIMIT, "can read at most 4 MB", db:call "p")
  end)

  it("counts the items that a local index fetches once", function()
    open 'return #db:query_page("Lines/ByRank", { id = "a" }, { select = "ALL_ATTRIBUTES", limit = args.n }).items'
    local lines = {}
    for i = 1, 10100 do lines[i] = { id = "a", n = "k" .. i, r = i } end
    assert(db:load("Lines", lines))
    assert.are.equal(9900, db:call("p", { n = 9900 }))
    assert_fails(LIMIT, "at most 10000 items", db:call "p")
  end)

  it("does not take the throttled part of a batch for absent", function()
    open 'db:batch_get { Slow = { { id = "a" } }, Things = { { id = "a" } } }'
    assert(db:create_table { table = "Slow", partition_key = "id:S", throughput = { read = 1, write = 1 } })
    assert(db:put("Slow", { id = "a", s = ("x"):rep(290 * 1024) }))
    for _ = 1, 5 do assert(db:get("Slow", { id = "a" }, { consistent = true })) end
    assert_fails("ProvisionedThroughputExceededException", "p.lua:1", db:call "p")
  end)

  it("may scan if it writes nothing or says so", function()
    assert.are.equal(0, call 'return db:count "Things"')
    assert(call 'db:put("Things", { id = "a", n = db:count("Things", nil, { unvalidated = true }) })')
  end)

  it("fails the job that calls it, unless it only refuses", function()
    open 'return nil, "no"'
    scratch.write_scripts(scripts, { ["j.lua"] = [[return { jobs = {
      j = { cron = "@yearly", run = function(db) db:call("p", {}, { on_failure = "RETURN" })
        db:call "typo" end } } }]] })
    assert(db:reload())
    assert_fails("ScriptErrorException", "j.lua:3: no module defines a procedure named typo", db:run_job "j")
  end)

  it("that does not exist is named in the error", function()
    assert_fails("ResourceNotFoundException", "procedure named q", scratch.open():call "q")
  end)

  it("gives the first result for a repeated token, also after a restart", function()
    open [[
      if db:get("Things", { id = args.id }) then return nil, "taken" end
      db:put("Things", { id = args.id })
      return { made = args.id }]]
    for _ = 1, 2 do
      assert.are.same({ made = "a" }, db:call("p", { id = "a" }, { token = "t" }))
      db = scratch.reopen(db, path, { scripts = scripts })
    end
    assert_fails("IdempotentParameterMismatchException", "token", db:call("p", { id = "b" }, { token = "t" }))
    assert_fails("ValidationException", "36", db:call("p", { id = "b" }, { token = ("t"):rep(37) }))
    assert_fails(REJECTED, "taken", db:call("p", { id = "a" }, { token = "refused" }))
    assert(db:delete("Things", { id = "a" }))
    assert.are.same({ made = "a" }, db:call("p", { id = "a" }, { token = "refused" }))
    assert.is_true(db:check().ok)
  end)

  it("is checked when its module loads", function()
    open ""
    for text, message in pairs {
      ["{\np = print }"] = "q.lua:2: procedures.p is already defined in p.lua",
      ["{\nq = 1 }"] = "q.lua:2: procedures.q: expected a function",
      ['{ ["a-b"] = print }'] = "letters, digits and underscores",
      ["nil, procedure = {}"] = "procedures, jobs. If this is shared code",
      ["{ print }"] = "q.lua:1: procedures: expected a table of procedures by name",
    } do
      scratch.write_scripts(scripts, { ["q.lua"] = "return { procedures = " .. text .. " }" })
      assert_fails("ValidationException", message, db:reload())
    end
  end)
end)

describe("db:transact with a function", function()
  before_each(function() open "" end)
  after_each(scratch.clean)

  local function put_then(finish)
    return db:transact(function(tx)
      tx:put("Things", { id = "a" })
      db:put("Things", { id = "b" })
      return finish()
    end)
  end

  it("commits, and returns the function's results", function()
    assert.are.same({ 1, print }, { put_then(function() return 1, print end) })
    assert.is_nil(put_then(function() return nil end))
    assert.are.equal(2, db:count "Things")
  end)

  it("writes nothing after a refusal or an error", function()
    local problem = {}
    assert_fails("WriteRejectedException", "no", put_then(function() return nil, "no" end))
    assert.are.equal(problem, select(2, pcall(put_then, function() error(problem) end)))
    assert_fails("ValidationException", "procedure_spec.lua", put_then(function() db:put("Things", {}) end))
    assert_fails("ValidationException", "only items", put_then(function() db:drop_table "Lines" end))
    assert_fails("LimitExceededException", "10000 writes", put_then(function()
      while true do db:put("Things", { id = "c" }) end
    end))
    assert.error_matches(function() put_then(put_then) end, "already open")
    assert.error_matches(function() put_then(function() db:close() end) end, "closed")
    assert.are.equal(0, scratch.reopen(db, path, { scripts = scripts }):count "Things")
  end)

  it("runs again if the hook of a write has changed since its dry run", function()
    assert(db:transact(function()
      db:put("Stamped", { id = "a" }, { returns = "ALL_OLD" })
      scratch.write_scripts(scripts, { ["stamped.lua"] = TABLES["stamped.lua"]:gsub("%+ 1", "+ 7") })
      assert(db:reload())
    end))
    assert.are.equal(7, db:get("Stamped", { id = "a" }).stamps)
  end)

  -- The range that refuses a query after an own write is the one that is validated against other writers.
  it("knows the range of keys that a page of a query depends on", function()
    local seed, accepted = tonumber(os.getenv "PL_SEED") or 1, 0
    math.randomseed(seed)
    for _, id in ipairs { "short", ("long"):rep(50) } do
      local function key()
        return { id = id, n = math.random(10, 25) .. (math.random(3) == 1 and ("x"):rep(600) .. math.random(3) or "") }
      end
      for round = 1, 300 do
        local where = "id = :id" .. (round % 3 > 0 and (" AND n %s %q"):format(
          ({ "<", "<=", "=", ">", ">=" })[math.random(5)], key().n) or "")
        local options = { values = { id = id }, limit = math.random(8), descending = math.random(2) == 1,
          after = round % 6 == 0 and key() or nil }
        local page, message = db:transact(function()
          if round % 4 == 1 then db:delete("Lines", key()) else db:update("Lines", key(), "ADD changes 1") end
          return db:query_page("Lines", where, options)
        end)
        if page then
          accepted = accepted + 1
          assert.are.same(db:query_page("Lines", where, options), page, "seed " .. seed)
        else
          assert.matches("own writes", message)
        end
      end
    end
    assert.is_true(accepted > 300)
  end)
end)
