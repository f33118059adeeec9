--- Large amounts of data in an embedded database: db:load, db:backup, and the space that is left on the disk.
-- client/contract.lua has what db:load does in every kind of database.
local check = require "client.check"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local THINGS = { table = "Things", partition_key = "Id:N" }

local function numbered(count, text)
  local id = 0
  return function()
    id = id + 1
    return id <= count and { Id = id, Text = text } or nil
  end
end

local function bytes_in(path)
  return tonumber(server.execute("du -sb " .. server.quote(path)):match "^%d+")
end

local function run(...)
  return server.execute(server.program .. " " .. table.concat({ ... }, " ") .. " 2>&1")
end

describe("db:load", function()
  after_each(scratch.clean)

  it("is durable when it returns", function()
    local path = scratch.directory() .. "/db"
    local program = [[
      local db, items = assert(require("perilune").open(%q)), {}
      for id = 1, 5000 do items[id] = { Id = id } end
      assert(db:create_table { table = "Things", partition_key = "Id:N" })
      assert(db:load("Things", items))
      local stats = db:stats()
      io.write(stats.journal_durable == stats.journal_end and "ok" or "not synced"):flush()
      os.execute "kill -9 $PPID"]]
    local line = ("exec %s -e %s"):format(os.getenv "PL_LUA", server.quote(program:format(path)))
    assert.are.equal("ok", (server.execute(line)))
    assert.are.equal(5000, scratch.open { path = path }:count "Things")
  end)

  it("skips before_write and triggers if it is raw", function()
    local db, seen = scratch.open { memory = true }, 0
    assert(db:define { table = "Things", partition_key = "Id:N", stream = "keys_only",
      before_write = function(_, new) return { Id = new.Id } end,
      triggers = { count = { deliver = function() seen = seen + 1 end } } })
    assert(db:load("Things", numbered(3, "raw"), { raw = true }))
    assert(db:load("Things", numbered(2, "changed")))
    db:run_due()
    assert.are.same({ 2, { Id = 2 }, { Id = 3, Text = "raw" } },
      { seen, db:get("Things", { Id = 2 }), db:get("Things", { Id = 3 }) })
  end)

  it("raises when its iterator yields, or within a transaction", function()
    local db = scratch.with_table(THINGS)
    assert.error_matches(coroutine.wrap(function() db:load("Things", coroutine.yield) end), "yield")
    check.raises("cannot be part of a transaction", function() db:transact(function() db:load("Things", {}) end) end)
  end)

  it("raises when its iterator closes the database", function()
    local db, path = scratch.with_table(THINGS)
    local items = numbered(3000)
    local function closing() return items() or db:close() and nil end
    check.raises("the database is closed", function() db:load("Things", closing) end)
    assert.is_true(scratch.open { path = path }:check().ok)
  end)
end)

describe("db:backup", function()
  after_each(scratch.clean)

  for _, memory in ipairs { false, true } do
    it("writes what perilune restore reads, from " .. (memory and "memory" or "a disk"), function()
      local folder, module = scratch.directory(), 'return { procedures = { one = function() return 1 end } }'
      local db = scratch.open { memory = memory, scripts = scratch.scripts { ["one.lua"] = module } }
      assert(db:create_table(THINGS))
      assert(db:load("Things", numbered(3000, ("x"):rep(1000))))
      assert.is_true(db:backup(folder .. "/backup"))
      assert(db:put("Things", { Id = 0 }))
      assert.matches("the Lua modules are in", run("restore", folder .. "/backup", folder .. "/db"))
      local restored = scratch.open { path = folder .. "/db", scripts = folder .. "/db/scripts" }
      assert.are.same({ 3000, 1, true }, { restored:count "Things", restored:call "one", restored:check().ok })
    end)
  end

  it("keeps a defined table, which is defined again after a restore", function()
    local folder, db = scratch.directory(), scratch.open { memory = true }
    local definition = { table = "Things", partition_key = "Id:N", before_write = function() return true end }
    assert(db:define(definition))
    assert(db:put("Things", { Id = 1 }))
    assert(db:backup(folder .. "/backup"))
    assert.does_not.match("the Lua modules are in", run("restore", folder .. "/backup", folder .. "/db"))
    assert.matches("perilune restore", (select(2, perilune.open(folder .. "/backup"))))
    db = assert(perilune.open(folder .. "/db"))
    check.fails("ScriptErrorException", "call db:define for the table Things", db:put("Things", { Id = 2 }))
    assert(db:define(definition) and db:put("Things", { Id = 2 }))
    assert.are.equal(2, db:count "Things")
    db:close()
  end)

  it("overwrites nothing", function()
    local db, path = scratch.with_table(THINGS)
    check.fails("ResourceInUseException", "is not empty", db:backup(path))
    check.fails("ResourceNotFoundException", "cannot create", db:backup(path .. "/no/such"))
    check.fails("ResourceInUseException", "is a file", db:backup(path .. "/format"))
    check.fails("ResourceInUseException", "is a file", db:backup(path .. "/format/inner"))
    check.raises("expected the path", function() db:backup "" end)
    check.raises("string expected", function() db:backup() end)
  end)
end)

describe("a closed database", function()
  after_each(scratch.clean)

  it("of 100 items takes under 2 MB, however much was written", function()
    local db, path = scratch.with_table(THINGS)
    for _ = 1, 2 do
      for size = 401, 550 do assert(db:load("Things", numbered(100, ("x"):rep(size)))) end
      assert.is_true(bytes_in(path) > 5e6)
      db:close()
      assert.is_true(bytes_in(path) < 2e6)
      db = scratch.open { path = path }
      assert.are.same({ 550, true }, { #db:get("Things", { Id = 100 }).Text, db:check().ok })
    end
  end)
end)
