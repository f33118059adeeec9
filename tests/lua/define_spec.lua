--- db:define: tables, procedures and jobs whose functions are the program's own closures.
local check = require "client.check"
local perilune = require "perilune"
local scratch = require "scratch"

local INVALID, SCRIPT = "ValidationException", "ScriptErrorException"

describe("db:define", function()
  local db, now

  local function define(fields)
    fields.table, fields.partition_key = "Notes", "Id:S"
    return db:define(fields)
  end

  local function by_size(project)
    return { BySize = { partition_key = "Size:N", project = project } }
  end

  before_each(function()
    now = 1000
    db = scratch.open { memory = true, clock = function() return now end,
      http = function() return { status = 204 } end }
    assert(db:define { table = "Log", partition_key = "Id:S" })
  end)
  after_each(scratch.clean)

  it("makes an ordinary table of a definition without functions, and updates it", function()
    assert(db:put("Log", { Id = "a", Size = 1 }))
    assert(db:define { table = "Log", partition_key = "Id:S", indexes = by_size "all" })
    assert.are.equal(1, db:count("Log/BySize", { Size = 1 }))
    assert(db:alter_table("Log", { ttl = "Until" }))
    assert(define {})
    assert.are.equal("Until", db:describe("Log").ttl)
    assert.is_true(db:drop_table "Log")
  end)

  it("gives hooks ordinary tables, which they may change and keep", function()
    local kept
    assert(define {
      before_write = function(old, new)
        if not new then return not old.Keep, "kept" end
        kept, new.At = new, perilune.now()
        return true
      end,
      conditions = { owner = function(old, _, args) return type(args) == "table" and old.Owner == args.name end },
    })
    local item = { Id = "a", Owner = "ada", Keep = true, L = perilune.list {},
      D = perilune.decimal "0.1000000000000000001" }
    assert(db:put("Notes", item))
    item.At = 1000
    scratch.same(item, db:get("Notes", { Id = "a" }))
    check.fails("WriteRejectedException", "kept", db:delete("Notes", { Id = "a" }))
    assert(db:put("Notes", item, { condition = "@owner", args = { name = "ada" } }))
    assert.is_nil((db:put("Notes", item, { condition = "@owner", args = { name = "bob" } })))
    db:close()
    assert.are.equal("ada", kept.Owner)
  end)

  it("runs a trigger as a transaction, through either name of the database", function()
    assert(define { stream = "new_image", triggers = { copy = { retries = 0, batch = 1, run = function(records, tx)
      local id = records[1].keys.Id
      tx:put("Log", { Id = id })
      db:update("Log", { Id = "count" }, { add = { N = 1 } })
      assert(id ~= "bad", "refused")
    end } } })
    for _, id in ipairs { "a", "bad", "b" } do assert(db:put("Notes", { Id = id })) end
    db:run_due()
    assert.are.same({ 2, 3 }, { db:get("Log", { Id = "count" }).N, db:count "Log" })
    assert.matches("define_spec.lua:%d+: refused", db:dead_letters("Notes/copy").items[1].error)
  end)

  it("runs deliveries and jobs, whose http ends with their call", function()
    local seen, kept = {}
    assert(define { stream = "new_image",
      triggers = { show = { filter = function(record) return record.keys.Id ~= "b" end,
        deliver = function(record, _, http)
          kept, seen[#seen + 1] = http, record.keys.Id .. http.request { url = "http://a.example/" }.status
        end } },
      jobs = { hourly = { cron = "0 * * * *", run = function(tx, _, due) tx:call("note", { due = due }) end } },
      procedures = { note = function(tx, args) tx:put("Log", { Id = "job", Due = args.due }) end },
    })
    for _, id in ipairs { "a", "b" } do assert(db:put("Notes", { Id = id })) end
    now = 3600
    assert.are.equal(3600000, db:run_due())
    assert.are.same({ { "a204" }, 3600 }, { seen, db:get("Log", { Id = "job" }).Due })
    db:close()
    check.raises("http used after its function returned", function() kept.request { url = "http://a.example/" } end)
  end)

  it("replaces tables and routines one by one", function()
    local function returning(value) return function() return value end end
    assert(define { before_write = returning(false), procedures = { a = returning(1), b = returning(2) } })
    assert(db:define { procedures = { a = returning(3) } })
    assert.is_nil((db:put("Notes", { Id = "a" })))
    assert(define {})
    assert.are.same({ true, 3, 2 }, { db:put("Notes", { Id = "a" }), db:call "a", db:call "b" })
  end)

  it("keeps the old definition when it refuses a new one", function()
    assert(define { before_write = function() return nil, "old" end })
    local result, message, code = define { indexes = { X = { partition_key = 5 } } }
    assert.are.same({ nil, "indexes.X", INVALID }, { result, message:match "^indexes%.X", code })
    result, message = db:define { table = "Notes", partition_key = "Other:S", before_write = print }
    assert.are.same({ nil, "partition_key" }, { result, message:match "^partition_key" })
    check.fails(INVALID, "expected data or a function", define { ttl = io.stdout })
    check.fails("WriteRejectedException", "old", db:put("Notes", { Id = "a" }))
    check.raises("table expected", function() db:define "Notes" end)
    check.raises("cannot be part of a transaction", function() db:transact(function() db:define {} end) end)
  end)

  it("drops a defined table for good, unless it is protected", function()
    assert(define { before_write = print, deletion_protection = true })
    check.fails(INVALID, "protected", db:drop_table "Notes")
    assert(define { before_write = print })
    assert(db:drop_table "Notes")
    assert(db:define { procedures = { a = print } })
    assert.are.same({ "Log" }, db:tables())
  end)

  it("lives beside modules, and survives their reload", function()
    db = scratch.open { scripts = scratch.scripts { ["log.lua"] = [[return { table = "Log", partition_key = "Id:S",
      procedures = { add = function(db) db:put("Notes", { Id = "a" }) return db:get("Notes", { Id = "a" }) end } }]] } }
    assert(define { before_write = function(_, new) return { Id = new.Id, By = "closure" } end })
    assert(db:reload())
    assert.are.equal("closure", db:call("add").By)
    check.fails(INVALID, "Log is defined by log.lua already", db:define { table = "Log", partition_key = "Id:S" })
    check.fails(INVALID, "already defined in log.lua", db:define { procedures = { add = print } })
  end)

  it("rebuilds a computed index only when its function or upvalues have changed", function()
    local path, calls
    local function define_scaled(factor)
      local settings = { factor = factor }
      settings.self = settings
      calls = setmetatable({}, { __index = { count = 0 } })
      assert(define { indexes = by_size(function(item)
        getmetatable(calls).__index.count = calls.count + 1
        return { Size = #item.Id * settings.factor }
      end) })
    end
    db, path = scratch.open()
    define_scaled(1)
    assert(db:put("Notes", { Id = "abc" }))
    db = scratch.reopen(db, path)
    check.fails(SCRIPT, "not loaded", db:put("Notes", { Id = "x" }))
    define_scaled(1)
    assert.are.same({ 0, 1 }, { calls.count, db:count("Notes/BySize", { Size = 3 }) })
    define_scaled(2)
    assert.are.same({ 1, 1 }, { calls.count, db:count("Notes/BySize", { Size = 6 }) })
  end)

  it("lets a trigger catch up on what was written before it was defined again", function()
    local seen, path = {}
    local function define_trigger()
      assert(define { stream = "keys_only", triggers = { show = { deliver = function(record)
        seen[#seen + 1] = record.keys.Id
      end } } })
    end
    db, path = scratch.open()
    define_trigger()
    db = scratch.reopen(db, path)
    assert(db:put("Notes", { Id = "a" }))
    define_trigger()
    assert.are.same({ "a" }, seen)
  end)

  it("lets a database be collected whose closures use it", function()
    local path = scratch.directory() .. "/db"
    do
      local own = assert(perilune.open(path))
      assert(own:define { procedures = { tables = function() return own end } })
    end
    collectgarbage()
    assert(perilune.open(path)):close()
  end)

  describe("survives a closure that", function()
    local tail
    local MISDEEDS = {
      { "raises", "boom", function() error "boom" end },
      { "raises an object", "told",
        function() error(setmetatable({}, { __tostring = function() return "told" end })) end },
      { "raises a table", "not a string", function() error {} end },
      { "yields", "yield", function() coroutine.yield() end },
      { "closes its database", "database", function() db:close() end },
      { "defines", "database", function() db:define { procedures = {} } end },
      { "drops a table", "database", function() db:drop_table "Log" end },
      { "runs what is due", "database", function() db:run_due() end },
      { "loads", "database", function() db:load("Log", { { Id = "x" } }) end },
      { "begins a transaction", "database", function() db:transact(print) end },
      { "reads a tail", "database", function() tail() end },
      { "overflows the stack", "stack overflow", function()
        local function deeper() return (("a"):gsub(".", deeper)) end
        deeper()
      end },
    }

    for _, misdeed in ipairs(MISDEEDS) do
      local name, message, act = table.unpack(misdeed)
      local function try()
        local function write_and_act(tx)
          tx:put("Log", { Id = "undone" })
          act()
        end
        assert(define { stream = "new_image",
          before_write = function(_, new) return new.Id ~= "hook" or act() end,
          indexes = by_size(function(item) return item.Id == "index" and act() end),
          triggers = { act = { retries = 0, run = function(_, tx) write_and_act(tx) end } },
          procedures = { act = write_and_act },
        })
        tail = assert(db:tail "Notes")
        check.fails(SCRIPT, message, db:put("Notes", { Id = "hook" }))
        check.fails(SCRIPT, message, db:put("Notes", { Id = "index" }))
        check.fails(SCRIPT, message, db:call "act")
        assert(db:put("Notes", { Id = "trigger" }))
        db:run_due()
        assert.matches(message, db:dead_letters("Notes/act").items[1].error, 1, true)
        assert.are.same({ 1, 0, true }, { db:count "Notes", db:count "Log", db:check().ok })
        return "finished"
      end
      it(name, function() assert.are.equal("finished", coroutine.wrap(try)()) end)
    end

    it("reads its database in a hook, also within a trigger's write", function()
      assert(db:define { table = "Log", partition_key = "Id:S",
        before_write = function() return db:get("Log", { Id = "a" }) end })
      assert(define { stream = "keys_only", triggers = { copy = { retries = 0,
        deliver = function(record, tx) tx:put("Log", record.keys) end } } })
      assert(db:put("Notes", { Id = "a" }))
      assert.matches("cannot be used within its before_write", db:dead_letters("Notes/copy").items[1].error, 1, true)
    end)
  end)
end)
