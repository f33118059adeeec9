--- Ordinary mistakes in a script: each does no harm, or the log or an error names its line.
local markdown = require "markdown"
local perilune = require "perilune"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"

---@param procedures string
---@param top? string the file's own code
local function module(procedures, top)
  return ("%s return { procedures = { %s } }"):format(top or "", procedures)
end

---@param texts table<string, string>
---@return perilune.database
local function open(texts)
  return (scratch.open { memory = true, log = "off", scripts = scratch.scripts(texts) })
end

describe("a global variable of shared code", function()
  after_each(scratch.clean)

  for name, case in pairs {
    ["that is new"] = { "", "local was = x; x = 1; assert(x == 1)" },
    ["that has a value"] = { "x = 5", "local was = x; x = x + 1; assert(x == 6)", 5 },
    ["that is removed"] = { "x = 5", "local was = x; x = nil; assert(x == nil)", 5 },
    ["of the library"] = { "", "local was = type(1); type, y = 1, 2", "number" },
    ["that is a function"] = { "function f() return 1 end", "local was = f(); function f() end", 1 },
    ["set through _G"] = { "x = 5", "local was = x; _G['x'] = nil", 5 },
    ["set as a field of _G"] = { "x = 5", "local was = _G.x; _G.x = 1; assert(x == 1)", 5 },
    ["defined as a field of _G"] = { "function f() return 1 end", "local was = f(); function _G.f() end", 1 },
    ["set through _G._G"] = { "x = 5", "local was = x; rawset(_G._G, 'x', 1)", 5 },
    ["beside a test for a feature"] = { "x = rawget(_G, 'jit') or 5", "local was = x; x = 1", 5 },
    ["set through a raw alias"] = { "local G = rawget(_G, '_G')", "local was = x; rawset(G, 'x', 1)" },
    ["that becomes an equal float"] = { "local G = _G; x = 5", "local was = tostring(x); x = 5.0", "5" },
    ["set through an alias"] = { "local G = _G", "local was = x; rawset(G, 'x', 1)" },
    ["first set through _G"] = { "_G['x'] = 5", "local was = x; x = 1", 5 },
    ["set through a computed alias"] = { "local G = _G['_G']", "local was = x; rawset(G, 'x', 1)" },
    ["of the library, set through an alias"] = { "local G = _G", "local was = type(1); G['ty' .. 'pe'] = 1", "number" },
    ["read raw through an alias"] = { "local G = _G; x = 5", "local was = rawget(G, 'x'); x = 1", 5 },
    ["found by pairs"] = { "local G = _G; x = 5",
      "local was; x = x + 1; for k, v in pairs(G) do was = k == 'x' and v or was end", 6 },
    ["found by next"] = { "local G = _G; x = 5", "local was = next(G) and x; x = 1", 5 },
    ["in a copy"] = { "local G = _G; x = 5", "local copy = perilune.copy(G); x = 1; local was = copy.x", 5 },
    ["in a list"] = { "local G = _G; G[1] = 1", "G[2] = 2; local was = #G; G[3] = 3", 2 },
    ["behind a later metatable"] = { "local G = _G; x = 5", "setmetatable(G, {}); local was = x; x = 1", 5 },
    ["beside a metatable"] = { "x = 5; setmetatable(_G, {})", "local was = x; x = 5.0", 5 },
    ["set through _ENV"] = { "x = 5", "local was = x; _ENV.x = 1", 5 },
    ["of another file"] = { "local lib = require 'lib.a'; lib(7)", "local was = lib(8)", 7 },
    ["of code that a function requires"] = { "", "local was = require 'lib.a'(8)", 3 },
    ["of code that a broken file requires"] = { "", "pcall(require, 'lib.broken'); local was = require 'lib.a'(8)", 3 },
  } do
    it(name .. " is reset after each call, also after an error", function()
      local db = open { ["lib/a.lua"] = "x = 3 return function(new) local was = x; x = new; return was end",
        ["lib/broken.lua"] = "require 'lib.a'; error 'broken'",
        ["lib/p.lua"] = ("%s; return function(_, args) %s; assert(not args.fail); return was end")
          :format(case[1], case[2]),
        ["a.lua"] = module "p = require 'lib.p'" }
      for _ = 1, 2 do
        assert.are.same({ case[3] }, { db:call "p" })
        assert.are.equal("ScriptErrorException", (select(3, db:call("p", { fail = true }))))
      end
    end)
  end

  it("differs from a file's locals and the contents of tables, which stay", function()
    local db = open { ["a.lua"] = module("p = function() n = n + 1; t.n = t.n + 1; return n + t.n end",
      "local n = 0; t = { n = 0 }") }
    assert.are.same({ 2, 4 }, { db:call "p", (db:call "p") })
  end)

  it("does not pass from a filter to the next record", function()
    local db = open { ["a.lua"] = [[return { table = "Things", partition_key = "P:N", sort_key = "N:N",
      stream = "keys_only", triggers = { t = require "lib.t" } }]],
      ["lib/t.lua"] = [[return { filter = function() local was = x; x = 1; return not was end,
        run = function() assert(not x) end }]] }
    assert(db:load("Things", { { P = 1, N = 1 }, { P = 1, N = 2 } }))
    local metrics = db:stats("Things").triggers.t
    assert.are.same({ 2, 0 }, { metrics.records, metrics.failures })
  end)
end)

describe("a script", function()
  after_each(scratch.clean)

  for code, message in pairs {
    ["for _ in ipairs(nil) do end"] = "a.lua:2: ",
    ["table.sort { 1, 'a' }"] = "a.lua:2: attempt to compare",
    ["assert(nil, 'no')"] = "a.lua:2: no",
    ["error { code = 7 }"] = 'a.lua:2: the function raised an error that is a table, not a string: {"code":7}',
    ["for _ in ipairs(db) do end"] = "a.lua:2: db is not a list",
  } do
    it("gets the line of " .. code, function()
      local _, why = open { ["a.lua"] = module(("p = function(db)\n%s end"):format(code)) }:call "p"
      assert.are.equal(message, why:sub(1, #message))
    end)
  end

  it("copies the views inside a table", function()
    local db = open { ["a.lua"] = [[return { table = "Things", partition_key = "P:N", before_write = function(_, new)
      local both = perilune.copy { new }
      both[1].List[2] = 2
      return both[1]
    end }]] }
    assert(db:put("Things", { P = 1, List = { 1 } }))
    scratch.same({ P = 1, List = { 1, 2 } }, db:get("Things", { P = 1 }))
  end)

  it("computes with a stored sum of floats, but a decimal of its own stays exact", function()
    local db = open { ["a.lua"] = module [[p = function(_, args)
      local sum = args.sum
      assert(table.concat({ sum, 1 }, " ") == "8.83333333333333333 1")
      assert(not pcall(function() return perilune.decimal(sum) / 7 end))
      return { math.floor(sum), math.floor(sum / 7 * 100), math.floor(sum ^ 2), math.type(tonumber(-sum)), sum + 1 }
    end]] }
    scratch.same({ 8, 126, 78, "float", perilune.decimal "9.83333333333333333" },
      db:call("p", { sum = perilune.decimal "8.83333333333333333" }))
  end)

  it("converts a decimal of its own with tonumber", function()
    local db = open { ["a.lua"] = module [[p = function(_, args)
      local decimal = perilune.decimal
      assert(tonumber(perilune.binary "1") == nil and math.type(tonumber(decimal "2")) == "integer")
      return { tonumber(decimal "2.5"), tonumber(decimal "9007199254740993"), tonumber(args.sum + decimal(1)) }
    end]] }
    scratch.same({ 2.5, 9007199254740993, 1.5 }, db:call("p", { sum = perilune.decimal "0.50000000000000000001" }))
  end)

  it("may use libraries that name _ENV and require standard libraries, and gains no access by that", function()
    local db = open { ["lib/a.lua"] = "local rep = require 'string'.rep; local _ENV = nil; return rep",
      ["a.lua"] = module [[p = function()
        for _, name in ipairs { "io", "debug", "package", "coroutine", "_G" } do assert(not pcall(require, name)) end
        assert(require "os" == os and require "table" == table and _ENV == _G)
        return require "lib.a"("a", 2)
      end]] }
    assert.are.equal("aa", db:call "p")
  end)

  it("cannot reach the metatable that watches its globals", function()
    local db = open { ["a.lua"] = module("p = function() return not getmetatable(G) end", "local G = _G['_G']") }
    assert.is_true(db:call "p")
  end)

  it("may treat its records as plain tables, in a module and in a program", function()
    local text = [[local perilune = require "perilune"
      return { table = "Things", partition_key = "P:N", stream = "keys_only", triggers = { t = {
        run = function(records)
          for _, plain in ipairs { records, records[1] } do
            setmetatable({}, getmetatable(plain))
            setmetatable(perilune.copy(plain), {})
          end
          assert(perilune.type(perilune.map(records[1])) == "M" and perilune.type(perilune.list(records)) == "L")
        end } } }]]
    local program = scratch.open { memory = true }
    assert(program:define(assert(load(text))()))
    for _, db in ipairs { open { ["a.lua"] = text }, program } do
      assert(db:put("Things", { P = 1 }))
      local stats = db:stats "Things"
      assert.are.same({ 1, 0 }, { stats.triggers.t.records, stats.triggers.t.failures }, perilune.json.encode(stats))
    end
  end)

  it("sees the same id of a record in run and in deliver", function()
    local db, ids = scratch.open { memory = true }, {}
    assert(db:define { table = "Things", partition_key = "P:N", stream = "keys_only", triggers = {
      a = { run = function(records) ids.run = records[1].id end },
      b = { deliver = function(record) ids.deliver = record.id end },
    } })
    assert(db:put("Things", { P = 1 }))
    assert.is_string(ids.run)
    assert.are.equal(ids.deliver, ids.run)
  end)
end)

describe("an error names its cause:", function()
  after_each(scratch.clean)

  local KEY, WRONG = { Shop = "a", No = 1 }, { Shop = "a", No = "1" }
  for name, case in pairs {
    ["a table"] = { "(table Order)", "get", "Order", KEY, { on_failure = "RETURN" } },
    ["a table in a batch"] = { "(table Order)", "batch_get", { Orders = { KEY }, Order = { KEY } } },
    ["a key"] = { "(table Orders has the key Shop:S, No:N)", "delete", "Orders", WRONG },
    ["an index's key"] = { "(table Orders, index ByText has the key Text:S)", "query_page", "Orders/ByText",
      { Text = 1 } },
    ["a missing operand"] = { "(attribute Gone)", "update", "Orders", KEY, "SET A = 1, B = Gone + 1" },
    ["a left operand"] = { "(attribute Text)", "update", "Orders", KEY, "SET A = Text + No" },
    ["a right operand"] = { "(attribute Text)", "update", "Orders", KEY, "SET A = No + Text" },
    ["a target"] = { "(attribute Text)", "update", "Orders", KEY, "SET Z = 1 ADD Text 1" },
    ["a path"] = { "(attribute Map)", "update", "Orders", KEY, "SET Map.a = 1, Z = 1" },
  } do
    it(name, function()
      local db = scratch.open { memory = true }
      assert(db:create_table { table = "Orders", partition_key = "Shop:S", sort_key = "No:N",
        indexes = { ByText = { partition_key = "Text:S" } } })
      assert(db:put("Orders", { Shop = "a", No = 1, Text = "x" }))
      local _, why = db[case[2]](db, table.unpack(case, 3))
      assert.are.equal(case[1], why:sub(-#case[1]))
    end)
  end
end)

describe("the log", function()
  it("names likely mistakes, a traceback and the record that fails", function()
    local folder = scratch.scripts { ["a.lua"] = [[
      local function total(r) return r.new.Price * 2 end
      return { table = "Things", partition_key = "P:S", stream = "new_image", triggers = {
        old = { run = function(records) return records[#records].old or true end },
        field = { run = function(records) return records[1].Price or true end },
        list = { run = function(record) return record.new or true end },
        global = { run = function() count = 1 end },
        read = { run = function(_, db) db:get("Things", { p = "a" }) end },
        swapped = { run = function(_, changes) for _ in ipairs(changes) do end end },
        method = { run = function(_, db) return db.Price or true end },
        fails = { run = function(records) total(records[1]) end },
      } }]] }
    local running = assert(server.start(folder .. "/log", "--data", scratch.directory() .. "/db", "--scripts", folder))
    finally(function()
      running:stop()
      scratch.clean()
    end)
    running:shell("-c", 'PUT Things {"P":"first"}')
    running:shell("-c", 'PUT Things {"P":"first","V":2}')
    for _, part in ipairs {
      "a.lua:3: the record's field old is nil",
      "a.lua:4: a record has no field Price",
      "a.lua:5: the list of records has no field new",
      "a.lua:6: a call cannot assign the global variable count",
      "a.lua:7: get from Things: ",
      "a.lua:8: db is not a list",
      "a.lua:9: db has no method or field Price",
      "a.lua:1: called from a.lua:10",
      'key {"P":"first"}',
    } do
      for _ in polling() do
        if markdown.read(folder .. "/log"):find(part, 1, true) then break end
      end
      assert.matches(part, markdown.read(folder .. "/log"), 1, true)
    end
  end)
end)

describe("an embedded database that only reads", function()
  after_each(scratch.clean)

  it("returns no item that has expired long ago", function()
    local now, rows = 1800000000, {}
    local db = scratch.open { memory = true, clock = function() return now end }
    assert(db:create_table { table = "Things", partition_key = "P:N", ttl = "Until" })
    for i = 1, 3000 do rows[i] = { P = i, Until = now + i % 2 * 7200 + 60 } end
    assert(db:load("Things", rows))
    now = now + 3600
    assert.are.equal(1500, #scratch.list(db:scan "Things"))
  end)
end)
