--- What an interrupted run leaves in its Lua state. generated_programs_spec has the ordinary caches.
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local db

local function open(files, options)
  options = options or {}
  options.scripts, options.memory, options.trigger_time_ms = scratch.scripts(files), true, 120000
  db = scratch.open(options)
end

--- The procedure `spoil` runs that code and is interrupted, and `look` runs the other.
local function module(declarations, spoil, look)
  return ([[%s
    return { procedures = { look = function() %s end,
      spoil = function(db) %s pcall(db.get, db, "Missing", { N = 1 }) end } }]]):format(declarations, look, spoil)
end

local function interrupt()
  assert.are.equal("ResourceNotFoundException", select(3, db:call "spoil"))
end

describe("an interrupted run", function()
  after_each(scratch.clean)

  for what, case in pairs {
    ["a cache that it has emptied, whose flag only another function has"] = { "local cache, is_full = {}",
      "cache.a = nil", "if not is_full then is_full, cache.a = true, 'full' end return cache.a", "full" },
    ["a number of another type"] = { "local t = { 1, 0.0 }", "t[1] = 1.0", "return tostring(t[1])", "1" },
    ["a zero of another sign"] = { "local t = { 0.0 }", "t[1] = -t[1]", "return tostring(t[1])", "0.0" },
    ["a table that is a key"] = { "local t = { [{ 1 }] = true }", "next(t)[1] = 2", "return next(t)[1]", 1 },
    ["a cycle"] = { "local t = { n = 1 } t.t = t", "t.t.t.n = 2", "return t.n", 1 },
    ["a sorted list"] = { "local t = { 3, 1, 2 }", "table.sort(t)", "return table.concat(t)", "312" },
    ["a set"] = { "local s = perilune.set { 'a' }", "s:add 'b'", "return #s", 1 },
    ["an iterator of words"] = { "local word = ('a b c'):gmatch '%a'", "word()", "return word()", "a" },
    ["a deep chain"] = { "local t = { n = 1 } for _ = 1, 20000 do t = { t } end",
      "local u = t while u[1] do u = u[1] end u.n = 2", "local u = t while u[1] do u = u[1] end return u.n", 1 },
    ["globals that it has walked"] = { "count = 1", "for _ in pairs(_G) do end count = 5",
      "for _ in pairs(_G) do end count = count + 1 return count", 2 },
    ["a file that another module has required"] = { "", "require('lib.box').n = 2", "return require('lib.box').n", 1 },
  } do
    it("leaves nothing in " .. what, function()
      open { ["m.lua"] = module(table.unpack(case)), ["lib/box.lua"] = "return { n = 1 }",
        ["other.lua"] = 'local box = require "lib.box" return { procedures = { n = function() return box.n end } }' }
      for _ = 1, 4 do
        assert.are.equal(case[4], db:call "look")
        interrupt()
      end
    end)
  end

  it("loads the modules again only the first time, and then keeps the caches of unrelated ones", function()
    open { ["m.lua"] = module("local n = math.random(1 << 50)", "n = 0", "return n"),
      ["other.lua"] = "local n = 0 return { procedures = { count = function() n = n + 1 return n end } }" }
    interrupt()
    local drawn = db:call "look"
    for i = 1, 3 do
      interrupt()
      assert.are.same({ drawn, i }, { db:call "look", (db:call "count") })
    end
  end)

  for what, prefix in pairs { ["random bytes"] = "perilune.hex(perilune.random(8))", ["an id"] = "perilune.id()",
    ["a random number"] = "math.random(1 << 62)", ["a library's random number"] = "require('lib.draw')()",
    ["a file that has failed"] = "select(2, pcall(require, 'lib.failing')):match '%d+$'" } do
    it("repeats no id whose prefix is " .. what, function()
      open { ["lib/draw.lua"] = "return function() return math.random(1 << 62) end",
        ["lib/failing.lua"] = "error(tostring(math.random(1 << 62)))",
        ["m.lua"] = module("local prefix, count = " .. prefix .. ", 0", "count = count + 1",
          "count = count + 1 return prefix .. '-' .. count"),
        ["other.lua"] = "local n = 0 return { procedures = { count = function() n = n + 1 return n end } }" }
      local seen = {}
      for round = 1, 40 do
        local id = assert(db:call "look")
        assert.is_nil(seen[id])
        seen[id] = true
        interrupt()
        assert.are.equal(round, db:call "count")
      end
    end)
  end

  -- So many calls lie between the interruptions that none of these is undone.
  for what, case in pairs {
    ["its counter in the module"] = { "local prefix, t = perilune.id(), { n = 0 }", "" },
    ["its counter in a file that a function requires"] =
      { "local prefix = perilune.id()", "local t = require 'lib.t'" },
    ["its prefix in a file that a function requires"] = { "local t = { n = 0 }", "local prefix = require 'lib.id'" },
  } do
    it("that is rare repeats no id with " .. what, function()
      open { ["lib/t.lua"] = "return { n = 0 }", ["lib/id.lua"] = "return perilune.id()",
        ["m.lua"] = module(case[1], "", case[2] .. " t.n = t.n + 1 return prefix .. t.n")
          :gsub("look = function%(%)", "look = function(db, args) if args.fails then pcall(db.get, db, 'No', {}) end") }
      local seen = {}
      for _ = 1, 5 do
        for _ = 1, 200 do
          local id = assert(db:call "look")
          assert.is_nil(seen[id])
          seen[id] = true
        end
        for _ = 1, 3 do assert.is_nil((db:call("look", { fails = true }))) end
      end
    end)
  end

  it("is undone beside a large table, also in the files that it has required", function()
    local spoil = "n = n + 100 require('lib.box').n = 2 require('lib.late').n = 2"
    local look = "n = n + 1 return { n, require('lib.box').n, require('lib.box').loads }"
    open { ["m.lua"] = module("local n = 0 local box = require 'lib.box' require 'lib.large'", spoil, look),
      ["lib/large.lua"] = "local t = {} for i = 1, 20000 do t[i] = i end return t",
      ["lib/box.lua"] = "return { n = 1, loads = 0 }",
      ["lib/late.lua"] = "local box = require 'lib.box' box.loads = box.loads + 1 return { n = 1 }" }
    for _ = 1, 2 do interrupt() end
    for n = 1, 4 do
      assert.are.same({ n, 1, 0 }, db:call "look")
      interrupt()
    end
  end)

  it("leaves nothing in a function that a later module has replaced in its table", function()
    open { ["m.lua"] = module("local t = { 1 }", "t[1] = 2", "return t[1]"),
      ["n.lua"] = "require('m').procedures = nil return { procedures = {} }" }
    for _ = 1, 3 do
      interrupt()
      assert.are.equal(1, db:call "look")
    end
  end)

  it("needs no more memory after each load", function()
    open({ ["m.lua"] = module("local n, t = perilune.id(), {} for i = 1, 5000 do t[i] = { i } end count = 1",
      "n = t for _ in pairs(_G) do end", "return type(n)") }, { script_memory_bytes = 4 << 20 })
    for _ = 1, 60 do interrupt() end
    assert.are.equal("string", db:call "look")
  end)

  it("gets one warning for a module that has read the clock while it loaded #direct", function()
    for _, reading in ipairs { "os.time()", "perilune.now()", "os.date()", "perilune.id()" } do
      local warnings = reading == "perilune.id()" and 0 or 1
      local folder = scratch.scripts { ["orders.lua"] = module("local at = " .. reading, "at = 0", "return at") }
      local node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder))
      for _ = 1, 6 do node:shell("-c", "CALL spoil") end
      node:shell("-c", "CALL look")
      assert.are.equal(0, node:stop())
      assert.are.equal(warnings, (select(2, node:read_log():gsub("orders.lua:1: this file reads the clock", ""))))
    end
  end)

  it("sets a counter back only together with the second of loading", function()
    local now = 1800000000
    open({ ["m.lua"] = module("local at, t = os.time(), {} for i = 1, 20000 do t[i] = 0 end", "t[1] = 100",
      "t[1] = t[1] + 1 return { at, t[1], tostring(t) }") }, { clock = function() return now end })
    local tables = {}
    for _ = 1, 3 do
      now = now + 1
      for _ = 1, 4 do
        interrupt()
        local seen = assert(db:call "look")
        tables[now] = tables[now] or seen[3] -- a load would make another table
        assert.are.same({ now, 1, tables[now] }, seen)
      end
    end
  end)

  it("gets one warning if a draw makes a large module load again and again", function()
    for value, warnings in pairs { ["perilune.now()"] = 1, ["tostring {}"] = 1, ["tostring(assert)"] = 0 } do
      local folder = scratch.scripts { ["lua/m.lua"] = module("local at, t = " .. value ..
        ", {} for i = 1, 10000 do t[i] = 0 end", "t[1] = at", "return 1"), ["program.lua"] = [[
        local db <close> = assert(require("perilune").open { memory = true, scripts = arg[1] })
        for _ = 1, 30 do db:call "spoil" end]] }
      local said, code = server.execute(("$PL_LUA %s/program.lua %s/lua 2>&1"):format(folder, folder))
      assert.are.same({ 0, warnings }, { code, (select(2, said:gsub("m.lua:1: interrupted runs are slow", ""))) }, said)
    end
  end)

  it("is rolled back in a module that fills most of its memory", function()
    open({ ["m.lua"] = module("local t = {} for i = 1, 30000 do t[i] = { i } end", "t[9][1] = 0",
      "return t[9][1] + #('x'):rep(100000)") }, { script_memory_bytes = 4 << 20 })
    for _ = 1, 3 do
      interrupt()
      assert.are.equal(100009, db:call "look")
    end
  end)

  it("of before_write that has run out of time leaves nothing", function()
    open { ["t.lua"] = [[local rates = {}
      return { table = "Things", partition_key = "N:N", before_write = function(_, new)
        if not rates[new.N] then
          rates[new.N] = 0
          while new.Slow do end
          rates[new.N] = 19
        end
        return { N = new.N, Rate = rates[new.N] }
      end }]] }
    for n = 1, 2 do
      assert.matches("ran longer", (select(2, db:put("Things", { N = n, Slow = true }))))
      assert(db:put("Things", { N = n }))
      assert.are.equal(19, db:get("Things", { N = n }).Rate)
    end
  end)

  it("of a trigger that has too many writes for a transaction leaves nothing", function()
    open { ["copies.lua"] = 'return { table = "Copies", partition_key = "N:N" }', ["t.lua"] = [[local done = {}
      return { table = "Things", partition_key = "N:N", stream = "new_image", triggers = { copy = {
        run = function(records, db)
          for n = 1, records[#records].new.N do
            if not done[n] then done[n] = db:put("Copies", { N = n }) end
          end
        end } } }]] }
    for n = 150, 450, 150 do
      assert(db:put("Things", { N = n }))
      db:run_due()
      assert.are.equal(n, db:count "Copies")
    end
  end)

  it("of a closure cannot be rolled back, and gets one warning", function()
    local folder = scratch.scripts { ["program.lua"] = [[
      local db <close> = assert(require("perilune").open { memory = true })
      assert(db:create_table { table = "Copies", partition_key = "N:N" })
      assert(db:define { table = "Things", partition_key = "N:N", stream = "new_image", triggers = { copy = {
        retries = 0, run = function(records) for n = 1, records[1].new.N do db:put("Copies", { N = n }) end end } } })
      for _, n in ipairs(arg) do assert(db:put("Things", { N = tonumber(n) })) db:run_due() end]] }
    for writes, warnings in pairs { ["50"] = 0, ["10001 10002"] = 1 } do
      local said, code = server.execute(("$PL_LUA %s/program.lua %s 2>&1"):format(folder, writes))
      assert.are.same({ 0, warnings }, { code, (select(2, said:gsub("a closure was interrupted", ""))) }, said)
    end
  end)
end)

describe("an iterator", function()
  after_each(scratch.clean)

  it("keeps its names and nested values, and still adds to the program's table of capacity", function()
    db = scratch.with_table { table = "Rows", partition_key = "N:N" }
    for n = 1, 6 do assert(db:put("Rows", { N = n, Tags = { perilune.set { "a" } } })) end
    local count, capacity, names, tags = 0, {}, { t = "Tags" }, { perilune.set { "a" } }
    local options = { filter = "#t = :t", names = names, values = { t = tags }, page_size = 2, capacity = capacity }
    for _ in db:scan("Rows", options) do
      count, names.t = count + 1, "Other"
      tags[1]:add "b"
    end
    assert.are.equal(6, count)
    assert.is_true(capacity.total >= 1.5)
  end)
end)
