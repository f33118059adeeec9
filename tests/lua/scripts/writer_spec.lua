--- perilune.writer and perilune.refuse, in a module and in closures.
local perilune = require "perilune"
local scratch = require "scratch"

local MODULE = [[
local perilune = require "perilune"
local function deep(message) ("x"):gsub(".", function() perilune.refuse(message) end) end
local function put(db, id) -- the second write is evaluated at once, and the first at the commit
  db:put("Notes", { Id = id })
  assert(db:put("Notes", { Id = id .. " if" }, { condition = "attribute_not_exists(Id)" }))
end
return { table = "Notes", partition_key = "Id:S", stream = "keys_only", %s
  before_write = function(_, new)
    if new.Refuse then deep(new.Refuse) end
    if new.Return then return nil, new.Return end
    return { Id = new.Id, Writer = perilune.writer() }
  end,
  conditions = { never = function() deep "not now" end },
  triggers = { echo = { run = function(records, db)
    for _, record in ipairs(records) do
      db:put("Seen", { Id = record.keys.Id, By = record.by })
      if record.keys.Id == "plain" then put(db, "trigger") end
    end
  end } },
  jobs = { nightly = { cron = "0 0 1 1 *", run = function(db)
    put(db, "job")
    db:call("put", { id = "job's call" })
  end } },
  procedures = {
    put = function(db, args) put(db, args.id) end,
    store = function(db, args) db:put("Notes", args) end,
    refuse = function(db) put(db, "lost") deep "100%% no" end,
    catch = function(_, args)
      local _, refusal = pcall(deep, "caught")
      assert("<" .. refusal == "<caught" and refusal .. 1 == "caught1")
      return args.again and error(refusal) or tostring(refusal)
    end,
    ask = function(db) put(db, "asked") return perilune.writer() end,
  },
}]]

local function rejected(...) scratch.refused("WriteRejectedException", ...) end

for _, kind in ipairs { "a module", "closures" } do
  describe("in " .. kind, function()
    local db, scripts

    local function define(fields)
      if kind == "closures" then return assert(db:define(assert(load(MODULE:format(fields), "@notes.lua"))())) end
      scratch.write_scripts(scripts, { ["notes.lua"] = MODULE:format(fields) })
      assert(db:reload())
    end

    before_each(function()
      scripts = scratch.scripts { ["seen.lua"] = 'return { table = "Seen", partition_key = "Id:S" }' }
      db = scratch.open { memory = true, scripts = scripts }
      define ""
    end)

    after_each(scratch.clean)

    it("perilune.writer names who writes, and a stream record names the caller as before", function()
      assert(db:put("Notes", { Id = "plain" }))
      assert(db:call("put", { id = "call" }))
      assert(db:eval 'db:put("Notes", { Id = "eval" })')
      assert(db:transact(function(tx) tx:put("Notes", { Id = "transact" }) end))
      assert(db:run_job "nightly")
      db:run_due()
      local found = {}
      for note in db:scan "Notes" do found[note.Id] = note.Writer .. " " .. db:get("Seen", { Id = note.Id }).By end
      assert.are.same({
        plain = "client client", eval = "client client", transact = "client client",
        call = "procedure client", ["call if"] = "procedure client",
        trigger = "trigger trigger", ["trigger if"] = "trigger trigger",
        job = "trigger trigger", ["job if"] = "trigger trigger",
        ["job's call"] = "procedure trigger", ["job's call if"] = "procedure trigger",
      }, found)
      define 'migrations = { { name = "strip", run = function(note) return { Id = note.Id } end } },'
      db:run_due()
      assert.are.equal("migration", db:get("Notes", { Id = "call" }).Writer)
    end)

    it("perilune.writer is an error outside before_write", function()
      assert.matches("only be called while before_write runs", (select(2, db:call "ask")))
      assert.has_error(perilune.writer)
    end)

    it("perilune.refuse refuses a write or a call with exactly its text", function()
      rejected("größer", db:put("Notes", { Id = "a", Refuse = "größer" }))
      rejected("not now", db:put("Notes", { Id = "a" }, { condition = "@never" }))
      rejected("100% no", db:call "refuse")
      rejected("inner", db:call("store", { Id = "a", Refuse = "inner" }))
      assert.matches("put to Notes: inner$", (select(2, db:call("store", { Id = "a", Return = "inner" }))))
      rejected("no", db:eval 'perilune.refuse "no"')
      rejected("no", db:transact(function(tx)
        tx:put("Notes", { Id = "a" })
        perilune.refuse "no"
      end))
      assert.are.same({ 0, 0 }, { db:count "Notes", db:stats().procedures.failures })
    end)

    it("a refusal can be caught and raised again", function()
      assert.are.equal("caught", db:call "catch")
      rejected("caught", db:call("catch", { again = true }))
    end)

    it("a refusal stops a migration, which names the item", function()
      assert(db:put("Notes", { Id = "a" }))
      define 'migrations = { { name = "never", run = function() deep "too old" end } },'
      db:run_due()
      assert.matches('{"Id":"a"}: too old', db:describe("Notes").migration_state.never.error)
    end)
  end)
end
