--- db:define: tables, procedures and jobs whose functions are the program's own closures.
local check = require "client.check"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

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

  it("gives triggers ordinary tables, which they may keep", function()
    local kept
    assert(define { stream = "new_and_old_images",
      triggers = { keep = { run = function(records) kept = records[1] end } } })
    assert(db:put("Notes", { Id = "a", Text = "one" }))
    assert(db:put("Notes", { Id = "a", Text = "two" }))
    db:close()
    assert.are.same({ { Id = "a" }, { Id = "a", Text = "one" }, { Id = "a", Text = "two" } },
      { kept.keys, kept.old, kept.new })
  end)

  it("replaces tables and routines one by one", function()
    local function returning(value) return function() return value end end
    assert(define { before_write = returning(false), procedures = { a = returning(1), b = returning(2) } })
    assert(db:define { procedures = { a = returning(3) } })
    assert.is_nil((db:put("Notes", { Id = "a" })))
    assert(define {})
    assert(db:define { procedures = {} })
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

  -- The function counts its calls in a global variable, because a change of an upvalue would rebuild the index.
  local function define_computed(expression, value, version)
    local source = "local value = ... return function(item) calls = calls + 1 return { Key = tostring(%s) } end"
    local globals = debug.getregistry()[2]
    local project = assert(load(source:format(expression), "=project", "t", globals))(value)
    rawset(globals, "calls", 0)
    assert(define { indexes = { ByKey = { partition_key = "Key:S", project = project, version = version } } })
    local calls = rawget(globals, "calls")
    rawset(globals, "calls", nil)
    local entry = db:scan "Notes/ByKey"()
    return { calls, entry and entry.Key }
  end

  local function put_item()
    assert(define {})
    assert(db:put("Notes", { Id = "Ab" }))
  end

  local function nested(depth, value)
    return depth == 0 and value or { nested(depth - 1, value) }
  end

  local function cyclic(factor)
    local settings = { factor = factor, math = math, string = string, null = perilune.null, db = db }
    settings.self = settings
    return settings
  end

  for name, case in pairs {
    ["a table with a cycle"] = { "value.factor", cyclic, 1, 2, "1", "2" },
    ["a function of Lua"] = { "value(item.Id)", function(f) return string[f] end, "lower", "upper", "ab", "AB" },
    ["a function of ours"] = { "value(item.Id)", function(f) return perilune[f] end, "hex", "base64", "4162", "QWI=" },
    ["a value behind __index"] = { "value.x", function(x) return setmetatable({}, { __index = { x = x } }) end,
      "a", "b", "a", "b" },
    ["an integer that becomes a float"] = { "value", tonumber, "1", "1.0", "1", "1.0" },
  } do
    it("rebuilds a computed index only when its upvalue has changed: " .. name, function()
      local expression, make, first, second, first_key, second_key = table.unpack(case)
      local path
      db, path = scratch.open()
      put_item()
      assert.are.same({ 1, first_key }, define_computed(expression, make(first)))
      db = scratch.reopen(db, path)
      check.fails(SCRIPT, "not loaded: call db:define for the table Notes", db:put("Notes", { Id = "x" }))
      assert.are.same({ 0, first_key }, define_computed(expression, make(first)))
      assert.are.same({ 1, second_key }, define_computed(expression, make(second)))
    end)
  end

  it("recognizes C functions in another process", function()
    local program = [[
      local perilune = require "perilune"
      local db, f = assert(perilune.open(%q)), string.%s
      assert(db:define { table = "Notes", partition_key = "Id:S", indexes = { ByKey = { partition_key = "Key:S",
        project = function(item) io.write "call " return { Key = f(item.Id) .. perilune.hex "a" } end } } })
      if not db:get("Notes", { Id = "Ab" }) then assert(db:put("Notes", { Id = "Ab" })) end
      io.write(db:scan "Notes/ByKey"().Key)
      db:close()]]
    local path, said = scratch.directory() .. "/db", {}
    for i, name in ipairs { "lower", "lower", "upper" } do
      said[i] = server.execute(("%s -e %s"):format(os.getenv "PL_LUA", server.quote(program:format(path, name))))
    end
    assert.are.same({ "call ab61", "ab61", "call AB61" }, said)
  end)

  it("always rebuilds a computed index without a version whose upvalues cannot be compared", function()
    put_item()
    for _, value in ipairs { io.stdout, coroutine.create(print), nested(30, "deep") } do
      for _ = 1, 2 do assert.are.same({ 1, "true" }, define_computed("value ~= nil", value)) end
    end
    assert.are.same({ 1, "true" }, define_computed("value ~= nil", io.stdout, 1))
    assert.are.same({ 0, "true" }, define_computed("value ~= nil", io.stdout, 1))
  end)

  it("explains a changed key, and a function in place of a table", function()
    assert.matches("^partition_key, sort_key: ", (select(2, db:define { table = "Log", partition_key = "Id:N" })))
    check.fails(INVALID, "triggers.t: expected a table such as { run = ... }, found a function",
      define { stream = "keys_only", triggers = { t = print } })
    check.fails(INVALID, "indexes.ByKey: expected a table, found a function", define { indexes = { ByKey = print } })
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
