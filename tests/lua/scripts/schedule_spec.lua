--- Scheduled calls in an embedded database, whose clock the tests move.
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local START = 1800000000

local MODULES = {
  ["done.lua"] = [[return { table = "Done", partition_key = "Id:S", stream = "keys_only", triggers = {
    follow = { run = function(records, db)
      for _, record in ipairs(records) do
        if record.keys.Id == "seen" then db:schedule("note", { id = "followed" }, { owner = "ann" }) end
      end
    end } } }]],
  ["numbered.lua"] = 'return { table = "Numbered", partition_key = "User:N", schedule = true }',
  ["calls.lua"] = [[
    return { table = "Calls", partition_key = "Owner:S", schedule = true, procedures = {
      set = function(db, asked)
        local key = db:schedule(asked.name or "note", asked.args, asked.options)
        if asked.refuses then return nil, "no" end
        return key
      end,
      unset = function(db, options) db:unschedule("note", options) end,
      note = { args = { id = "S" }, run = function(db, args)
        db:update("Done", { Id = args.id }, { add = { Runs = 1 } })
      end },
      again = function(db)
        db:update("Done", { Id = "again" }, { add = { Runs = 1 } })
        if db:get("Done", { Id = "again" }).Runs < 5 then db:schedule("again", {}, { owner = "ann", key = "k" }) end
      end,
      fails = function(db)
        db:put("Done", { Id = "failed" })
        assert(db:get("Done", { Id = "repaired" }), "it is broken")
      end,
      refuses = function() return nil, "not today" end,
      own = { callers = "signed_in", args = {}, run = function() end },
    } }]],
}

describe("a scheduled call", function()
  local db, now, scripts, path

  local function open(at) return scratch.open { path = at, scripts = scripts, clock = function() return now end } end

  before_each(function()
    now, scripts, path = START, scratch.scripts(MODULES), scratch.directory() .. "/data"
    db = open(path)
  end)

  after_each(scratch.clean)

  local function set(name, args, options)
    options.owner = options.owner or "ann"
    return assert(db:call("set", { name = name, args = args, options = options }))
  end

  local function pass(seconds)
    now = now + seconds
    return db:run_due()
  end

  local function runs(id) return (db:get("Done", { Id = id }) or { Runs = 0 }).Runs end

  local function item(call) return db:get("Calls", { Owner = "ann", Call = call }) end

  it("runs once, and not a millisecond early", function()
    set("note", { id = "a" }, { at = START + 10.0005 })
    set("note", { id = "b" }, { at = START + 10.25, owner = 7 })
    assert(pass(10) <= 1)
    assert.are.equal(0, runs "a")
    pass(0.125)
    assert.are.same({ 1, 0 }, { runs "a", runs "b" })
    pass(10 * 365 * 86400)
    assert.are.same({ 1, 1, 0, 0 }, { runs "a", runs "b", db:count "Calls", db:count "Numbered" })
    assert.are.equal(1, db:stats("Calls").schedule.runs)
  end)

  it("is undone, replaced and cancelled like an item", function()
    assert.is_nil((db:call("set", { args = { id = "undone" }, options = { owner = "ann" }, refuses = true })))
    assert.are.equal("k", set("note", { id = "replaced" }, { key = "k", at = START + 5 }))
    set("note", { id = "kept" }, { key = "k", at = START + 9 })
    assert(db:call("unset", { owner = "ann", key = set("note", { id = "cancelled" }, { at = START + 5 }) }))
    pass(8)
    assert.are.equal(0, db:count "Done")
    pass(1)
    assert.are.same({ 1, 1 }, { db:count "Done", runs "kept" })
  end)

  it("can come from itself for the same moment, from a trigger, an EVAL and the program", function()
    set("again", nil, { key = "k" })
    assert(db:put("Done", { Id = "seen" }))
    assert(db:eval "return db:schedule('note', { id = 'eval' }, { owner = 'ann' })")
    assert(db:schedule("note", { id = "program" }, { owner = "ann" }))
    pass(0)
    assert.are.same({ 5, 1, 1, 1 }, { runs "again", runs "followed", runs "eval", runs "program" })
  end)

  it("is refused for a mistake", function()
    for words, asked in pairs {
      ["no module defines a procedure named other"] = { name = "other" },
      ["needs a request or a caller"] = { name = "own", args = {} },
      ["has no argument di"] = { args = { id = "a", di = 1 } },
      ["the option owner is missing"] = { options = { key = "k" } },
      ["owner: expected a string"] = { options = { owner = true } },
      ["the owner's type, B"] = { options = { owner = perilune.binary "a" } },
      ["there is no option when"] = { options = { owner = "a", when = 1 } },
      ["this is a duration"] = { options = { owner = "a", at = 60 } },
      ["below 10^11"] = { options = { owner = "a", at = START * 1000 } },
      ["retries: expected"] = { options = { owner = "a", retries = 0.5 } },
      ["cannot exceed 396 KB"] = { args = { id = ("x"):rep(407000) } },
    } do
      asked.args, asked.options = asked.args or { id = "a" }, asked.options or { owner = "a" }
      assert.matches(words, select(2, db:call("set", asked)), 1, true)
    end
    assert.matches("procedure named other", select(2, db:eval "db:schedule('other', {}, { owner = 'a' })"))
    assert.error_matches(function() db:schedule("other", {}, { owner = "a" }) end, "procedure named other")
    assert.error_matches(function() db:schedule("note", { id = 1 }, { owner = "a" }) end, "must be a string")
  end)

  it("is retried after pauses that double, and then waits as a dead letter", function()
    set("fails", {}, { key = "k", retries = 2 })
    for attempts, pause in ipairs { 0, 1, 2 } do
      pass(pause)
      assert.are.equal(attempts, item("fails/k").Attempts)
      assert.are.equal(attempts < 3 and now + attempts or nil, item("fails/k").At)
    end
    assert.matches("it is broken", item("fails/k").Error)
    pass(86400)
    scratch.same({ runs = 0, failures = 3, lag_ms = 0, dead_letters = 1 }, db:stats("Calls").schedule)
    assert.are.equal(0, db:count "Done")
    assert(db:put("Done", { Id = "repaired" }))
    assert(db:update("Calls", { Owner = "ann", Call = "fails/k" }, "SET At = 0 REMOVE DeadAt"))
    pass(0)
    assert.are.same({ 0, 2 }, { db:count "Calls", db:count "Done" })
  end)

  it("has only one attempt without retries, and takes a decimal as its time", function()
    db:schedule("fails", {}, { owner = "ann", key = "k", retries = 0, at = perilune.decimal(START) + 1 })
    pass(0)
    assert.is_nil(item("fails/k").Attempts)
    pass(1)
    assert.are.same({ 1, START + 1 }, { item("fails/k").Attempts, item("fails/k").DeadAt })
  end)

  it("is a dead letter at once if it refuses or is malformed, but not if its procedure is missing", function()
    set("refuses", {}, { key = "k" })
    for call, more in pairs { plain = { At = 1 }, ["note/time"] = { At = "now" }, ["note/args"] = { At = 1, Args = 1 },
      ["later/k"] = { At = 1 } } do
      assert(db:put("Calls", { Owner = "ann", Call = call, At = more.At, Args = more.Args }))
    end
    pass(0)
    assert.are.same({ 4, START + 1 }, { db:count "Calls/Dead", item("later/k").At })
    assert.matches("not today", item("refuses/k").Error)
  end)

  it("outlasts a restart, a reload and a restore", function()
    local backup = scratch.directory() .. "/backup"
    set("note", { id = "a" }, { at = START + 10 })
    assert(db:backup(backup))
    db:close()
    assert.are.equal(0, select(2, server.run("restore", backup, backup .. ".data")))
    for _, folder in ipairs { path, backup .. ".data" } do
      now = START
      db = open(folder)
      assert(db:reload())
      pass(10)
      assert.are.same({ 1, 0 }, { runs "a", db:count "Calls" })
      db:close()
      assert.are.equal(0, select(2, server.run("check", folder)))
    end
  end)

  it("has one table for each type of owner, which nothing else may change", function()
    for words, more in pairs { ["cannot have ttl"] = { ttl = "At" }, ['it is "Call:S"'] = { sort_key = "No:N" },
      ["of one type of owner"] = {} } do
      more.table, more.partition_key, more.schedule = "Other", "Owner:S", true
      assert.matches(words, select(2, db:define(more)), 1, true)
    end
    for _, name in ipairs { "At", "Args", "Retries", "Attempts", "Error" } do
      local _, problem = db:define { table = "Other", partition_key = name .. ":B", schedule = true }
      assert.matches("choose another name", problem)
    end
    assert.matches("only a table that a Lua module defines",
      select(2, db:create_table { table = "Other", partition_key = "Owner:B", schedule = true }))
  end)
end)
