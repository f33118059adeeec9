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

-- A table with a unique index gets a change for each item. So the reference has one, in which no item has an entry.
describe("db:load, which joins the puts of a batch", function()
  after_each(scratch.clean)

  local seed = tonumber(os.getenv "PL_SEED") or os.time()
  local LONG = ("k"):rep(600)

  local function random_definition()
    local function maybe(value) return math.random(3) > 1 and value or nil end
    return { table = "Things", partition_key = "P:S", sort_key = "S:S", stream = "new_and_old_images",
      ttl = maybe "Until", attributes = maybe { Text = "S" },
      indexes = maybe { ByAge = { sort_key = "Age:N" }, ByTag = maybe { partition_key = "Tag:S" } } }
  end

  -- Few keys, so that a batch writes some twice. The long ones share a record. Few items are wrong.
  local function random_item(wrong_one_in)
    local item = { P = (math.random(20) == 1 and LONG or "p") .. math.random(40),
      S = (math.random(10) == 1 and LONG or "s") .. math.random(4), Age = math.random(3),
      Tag = math.random(2) == 1 and "t" .. math.random(3) or nil, Until = 4000000000 + math.random(2),
      Text = ("x"):rep(math.random(100) == 1 and 200000 or math.random(2)) }
    if math.random(wrong_one_in) == 1 then
      local name, value = table.unpack(({ { "S", 1 }, { "Age", "old" }, { "Text", 1 }, { "Tag", "" },
        { "Text", ("x"):rep(410000) }, { "Text", ("x"):rep(300000) } })[math.random(6)])
      item[name] = value
    end
    return item
  end

  local function text_of(value)
    if type(value) ~= "table" then return #tostring(value) > 300 and #value .. value:sub(-2) or tostring(value) end
    local fields = {}
    for name, field in pairs(value) do table.insert(fields, name .. "=" .. text_of(field)) end
    table.sort(fields)
    return "{" .. table.concat(fields, " ") .. "}"
  end

  --- A line for each reply, row and stream record, and the number of changes.
  local function outcome(definition, loads)
    local db, lines = scratch.open { memory = true, clock = function() return 1800000000 end }, {}
    local function note(...) table.insert(lines, text_of { ... }) end
    assert(db:define(definition))
    local before = db:stats()
    for _, items in ipairs(loads) do note(db:load("Things", items)) end
    local after = db:stats()
    local sources = { "Things" }
    for name in pairs(definition.indexes or {}) do table.insert(sources, "Things/" .. name) end
    table.sort(sources)
    for _, source in ipairs(sources) do
      for row in db:scan(source) do note(source, row) end
    end
    local rows = #lines
    for record in db:tail "Things" do note(record.sequence, record.event, record.old, record.new) end
    note(after.writes - before.writes, assert(db:stats("Things").items), assert(db:stats("Things").size_bytes))
    assert.is_true(db:check().ok and #lines > rows)
    return lines, after.changes - before.changes
  end

  it("gives the same errors, items, indexes and stream records as single puts", function()
    for round = 1, os.getenv "PL_QUICK" and 5 or 100 do
      math.randomseed(seed + round)
      local definition, loads = random_definition(), { {}, {}, {} }
      for i, items in ipairs(loads) do
        for n = 1, math.random(130, 300) do items[n] = random_item(i == 1 and math.maxinteger or 100) end
      end
      local joined, joined_changes = outcome(definition, loads)
      definition.indexes = definition.indexes or {}
      definition.indexes.Unused = { sort_key = "Unused:S", unique = true }
      local single, single_changes = outcome(definition, loads)
      for i = 1, math.max(#single, #joined) do
        if single[i] ~= joined[i] then assert.are.equal(single[i], joined[i], "PL_SEED=" .. seed) end
      end
      assert.is_true(joined_changes < single_changes / 4, "PL_SEED=" .. seed)
      scratch.clean()
    end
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
