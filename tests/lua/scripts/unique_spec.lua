--- Unique indexes, in an embedded database. ring/ring_unique_spec.lua has concurrent clients.
local eventually = require "eventually"
local perilune = require "perilune"
local scratch = require "scratch"

local TAKEN = "the unique index ByMail already has an item with this Org and Mail"
local UNIQUE = { ByMail = { sort_key = "Mail:S", unique = true } }
local db, path

local function users(fields)
  fields.table, fields.partition_key, fields.sort_key = "Users", "Org:S", "Id:N"
  return fields
end
local function user(id, mail, org) return { Org = org or "o", Id = id, Mail = mail } end
local function put(...) return db:put("Users", user(...)) end
local function mails() return scratch.list(db:query("Users", { Org = "o" }), "Mail") end

local function is_taken(result, message, code)
  assert.is_nil(result)
  assert.matches(TAKEN, message, 1, true)
  assert.are.equal("WriteRejectedException", code)
end

local function final_state()
  return eventually("the backfill ends", function()
    db:run_due()
    local state = db:describe("Users").index_state.ByMail.state
    return state ~= "backfilling" and state
  end)
end

describe("a unique index", function()
  before_each(function() db, path = scratch.open { partitions = 2 } end)
  after_each(function()
    local report = assert(db:check())
    scratch.clean()
    assert.are.equal(0, report.fault_count, scratch.dump(report))
  end)

  it("refuses a second item with a value, until the first gives it up", function()
    assert(db:create_table(users { indexes = UNIQUE }))
    assert(put(1, "a") and put(1, "a") and put(2, "b") and put(1, "a", "other") and put(3) and put(4))
    db = scratch.reopen(db, path)
    is_taken(put(5, "a"))
    is_taken(db:update("Users", user(2), { set = { Mail = "a" } }))
    is_taken(db:load("Users", { user(5, "c"), user(6, "c") }, { raw = true }))
    is_taken(db:batch_write { Users = { put = { user(7, "a") } } })
    assert.are.equal(6, (db:count "Users"))
    assert(db:update("Users", user(1), "ADD Visits 1"))
    assert(db:update("Users", user(1), "REMOVE Mail") and put(3, "a"))
    assert(db:delete("Users", user(2)) and put(4, "b"))
  end)

  it("tells long values apart, also under a long partition key", function()
    assert(db:create_table(users { indexes = UNIQUE }))
    local long = ("x"):rep(1000)
    for _, org in ipairs { "o", long } do
      assert(put(1, long .. "a", org) and put(2, long .. "b", org) and put(3, long, org))
      is_taken(put(2, long .. "a", org))
      assert(put(1, long .. "c", org) and put(2, long .. "a", org))
    end
  end)

  it("checks a function's writes when it commits, so that it can swap values", function()
    assert(db:create_table(users { indexes = UNIQUE }))
    assert(put(1, "a") and put(2, "b"))
    local function assign(first, second, options)
      return db:transact(function(tx)
        assert(tx:update("Users", user(1), { set = { Mail = first } }, options))
        assert(tx:update("Users", user(2), { set = { Mail = second } }, options))
        return true
      end)
    end
    for _, options in ipairs { {}, { returns = "ALL_NEW" } } do
      assert(assign("b", "a", options))
      is_taken(assign("c", "c", options))
      is_taken(assign("a", "a", options))
      assert.are.same({ "b", "a" }, mails())
      assert(assign("a", "b", options))
    end
  end)

  it("counts the shared values that its backfill finds, and becomes active with the last correction", function()
    local long = ("x"):rep(1000)
    local function shared() return db:describe("Users").index_state.ByMail.duplicate_values end
    assert(db:create_table(users { indexes = { ByMail = { sort_key = "Mail:S" } } }))
    assert(put(1, "a") and put(2, "a") and put(3, "a") and put(4, "b") and put(6, long) and put(7, long))
    assert(db:alter_table("Users", { indexes = UNIQUE }))
    assert.are.equal("duplicates", final_state())
    db = scratch.reopen(db, path)
    assert.are.equal(2, shared())
    assert.are.same({ 1, 2, 3, 4, 6, 7 }, scratch.list(db:scan "Users/ByMail", "Id"))
    is_taken(put(5, "a"))
    is_taken(put(5, "b"))
    assert(db:transact { { delete = "Users", key = user(6) }, { delete = "Users", key = user(7) },
      { put = "Users", item = user(8, long) }, { put = "Users", item = user(9, long) } })
    assert.are.equal(2, shared())
    assert.is_true(db:check().ok)
    assert(db:delete("Users", user(8)) and db:delete("Users", user(9)))
    assert.are.equal(1, shared())
    assert(db:update("Users", user(1), "ADD Visits 1") and put(2, "c") and db:delete("Users", user(3)))
    assert.are.equal("active", db:describe("Users").index_state.ByMail.state)
    is_taken(put(5, "c"))
    assert(db:alter_table("Users", { indexes = { ByMail = { unique = false } } }))
    assert(put(5, "c"))
  end)

  it("compares computed keys, and reports the duplicates that a rebuild makes", function()
    local function define(version, convert)
      assert(db:define(users { indexes = { ByMail = { sort_key = "Mail:S", unique = true, version = version,
        project = function(item) return { Mail = convert(item.Mail) } end } } }))
      return final_state()
    end
    define(1, tostring)
    assert(put(1, "a") and put(2, "A"))
    assert.are.equal("duplicates", define(2, perilune.lower))
    assert(db:query_page("Users/ByMail", { Org = "o" }) and put(2, "b"))
    assert.are.equal("active", define(2, perilune.lower))
    is_taken(put(3, "B"))
  end)

  it("gives the refused value as a fourth result, and in the reasons of a transaction", function()
    local long = ("x"):rep(1000)
    assert(db:create_table(users { indexes = UNIQUE }))
    for _, mail in ipairs { "a", long } do
      local expected = { table = "Users", index = "ByMail", key = { Org = "o", Mail = mail } }
      assert(put(1, mail))
      assert.are.same(expected, select(4, put(2, mail)))
      assert.are.same(expected, select(4, db:update("Users", user(2), { set = { Mail = mail } })))
      assert.are.same(expected, select(4, db:batch_write { Users = { put = { user(2, mail) } } }))
      assert.are.same(expected, select(4, db:transact(function(tx) tx:put("Users", user(2, mail)) end)))
      assert.are.same(expected, select(4, db:transact { { put = "Users", item = user(2, mail) } })[1].duplicate)
      assert.are.equal(3, select("#", db:put("Users", user(2, mail), { on_failure = "ALL_OLD" })))
    end
  end)

  it("refuses duplicates through every change that keeps its keys", function()
    local COUNT, name = 600, "ByMail"
    local function shout(item) return { Loud = item.Name and item.Name:upper() } end
    local function define(project, from)
      assert(db:define(users { indexes = { [name] = { sort_key = "Mail:S", unique = true, project = project,
        from = from } } }))
    end
    define "keys_only"
    for id = 1, COUNT do assert(db:put("Users", { Org = "o", Id = id, Mail = "m" .. id, Name = "n" })) end
    for step, change in ipairs {
      { { "Name" }, "Name" }, { shout, "Loud" }, { "all", "Name" }, { shout, "Loud", { "Name" } }, { "keys_only" },
    } do
      name = step == 4 and "ByAddress" or name
      define(change[1], change[3])
      local id = COUNT - step
      assert.matches("unique index", (select(2, put(-1, "m" .. id))))
      assert(db:update("Users", user(id), { set = { Mail = "moved" .. id } }) and put(-1, "m" .. id))
      assert(db:delete("Users", user(-1)))
      assert.are.equal(0, db:check().fault_count)
      eventually("it is active", function()
        db:run_due()
        return db:describe("Users").index_state[name].state == "active"
      end)
      local entries = scratch.list(db:scan("Users/" .. name))
      assert.are.equal(COUNT, #entries)
      for _, entry in ipairs(entries) do
        assert.are.same({ change[2] == "Name", change[2] == "Loud" }, { entry.Name ~= nil, entry.Loud ~= nil })
      end
    end
  end)

  it("stops a migration that would make a duplicate", function()
    assert(db:define(users { indexes = UNIQUE }))
    assert(put(1, "a") and put(2, "b"))
    local function run(item) return user(item.Id, "c") end
    assert(db:define(users { indexes = UNIQUE, migrations = { { name = "same", raw = true, run = run } } }))
    assert.matches(TAKEN, eventually("it stops", function()
      db:run_due()
      return db:describe("Users").migration_state.same.error
    end), 1, true)
  end)

  it("needs a version if it is global and has a function", function()
    local index = { partition_key = "Mail:S", unique = true, project = function(item) return item end }
    assert.matches("a unique global index with a function needs a `version`",
      select(2, db:define(users { indexes = { ByMail = index } })), 1, true)
    index.version = 1
    assert(db:define(users { indexes = { ByMail = index } }))
  end)

  it("cannot be in a global table", function()
    for message, fields in pairs {
      ["expected true or false"] = { indexes = { ByMail = { sort_key = "Mail:S", unique = 1 } } },
      ["Users cannot have both"] = { indexes = UNIQUE, regions = { "us-east-1", "eu-west-1" } },
    } do
      assert.matches("indexes.ByMail.unique: " .. message, select(2, db:create_table(users(fields))), 1, true)
    end
  end)
end)
