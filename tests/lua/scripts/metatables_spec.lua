--- Metatables and additions to the standard libraries: they work as in Lua, stay within the modules that share a file,
--- and are reset after an interrupted run.
local scratch = require "scratch"
local server = require "server"

local db

local function open(files, memory_bytes)
  db = scratch.open { scripts = scratch.scripts(files), memory = true, trigger_time_ms = 120000,
    script_memory_bytes = memory_bytes }
end

--- The procedure NAME runs `look`, and NAME_spoil runs `spoil` and is interrupted.
local function module(name, declarations, look, spoil)
  return ([[%s
    local pcall = pcall
    return { procedures = { %s = function(db, args) %s end, %s_keep = function() return big end,
      %s_spoil = function(db) %s pcall(db.get, db, "Missing", { N = 1 }) end } }]])
    :format(declarations, name, look, name, name, spoil or "")
end

local function run(declarations, code, args)
  open { ["m.lua"] = module("m", declarations, code), ["t.lua"] = 'return { table = "Things", partition_key = "N:N" }' }
  return db:call("m", args)
end

describe("a metatable", function()
  after_each(scratch.clean)

  it("may be the globals of a file", function()
    assert.are.equal(5, (run("fee = 5 __index = _ENV local order = setmetatable({}, _ENV)", "return order.fee")))
    assert.are.equal(5, (run("fee = 5", "local t = setmetatable({}, _ENV) __index = _ENV return t.fee")))
  end)

  it("of the server is never handed out, and may be replaced on data", function()
    assert.are.same({ 1, 2, 3, 4, 5, 6 }, assert(run("", [[
      local page = db:scan_page("Things", { unvalidated = true })
      db:put("Things", { N = 1, Tags = { "a" } })
      local item, found = db:get("Things", { N = 1 }), {}
      for i, data in ipairs { args, args.list, item, item.Tags, perilune.map(), page } do
        found[i] = getmetatable(data) == nil and setmetatable(data, { __index = { x = i } }).x
      end
      return found]], { list = { 1 } })))
  end)

  it("with __mode is named when memory runs out", function()
    open({ ["m.lua"] = module("m", "local t = setmetatable({}, { __mode = 'k' })", "while true do t[{}] = 1 end") },
      2 << 20)
    assert.matches("KiB of memory: a weak table (__mode) keeps its entries", select(2, db:call "m"), 1, true)
  end)

  it("gets a warning for a __gc or __mode that is set later #direct", function()
    local folder = scratch.scripts {
      ["a.lua"] = module("a", "local m = {} m.__gc = nil m.x = m.__mode == 'k' -- m.__mode = 'k'", ""),
      ["b.lua"] = module("b", "local m = {} setmetatable({}, m)\nfunction m:__gc() end\nm['__mode'] = 'k'", ""),
      ["c.lua"] = module("c", "local m = {} setmetatable({}, m) m.__gc = print", "") }
    local node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder))
    assert.are.equal(0, node:stop())
    local warned = {}
    for place in node:read_log():gmatch "(%S+ %S+) has no effect" do warned[#warned + 1] = place end
    assert.are.same({ "b.lua:2: __gc", "b.lua:3: __mode", "c.lua:1: __gc" }, warned)
  end)

  it("with __gc or __mode gets one warning #direct", function()
    local folder = scratch.scripts { ["m.lua"] = module("m",
      "for _ = 1, 3 do setmetatable({}, { __gc = print })\nsetmetatable({}, { __mode = 'k' }) end",
      "setmetatable({}, { __mode = 'v' })") }
    local node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder))
    node:shell("-c", "CALL m")
    assert.are.equal(0, node:stop())
    for _, warning in ipairs { "m.lua:1: __gc has no effect", "__mode has no effect" } do
      assert.are.equal(1, (select(2, node:read_log():gsub(warning, ""))), warning)
    end
  end)
end)

describe("an addition to a library", function()
  after_each(scratch.clean)

  local who = "return string.who and ('x'):who() or 'nobody'"

  it("is seen only by the modules that share a file", function()
    open { ["a.lua"] = module("a", "function string.who() return 'a' end", who), ["b.lua"] = module("b", "", who),
      ["c.lua"] = module("c", "require 'lib.who'", who), ["d.lua"] = module("d", "require 'lib.who'", who),
      ["lib/who.lua"] = "function string.who() return 'lib' end" }
    for _, interrupted in ipairs { "a", "b", "c", "d", "a", "d" } do
      assert.are.same({ "a", "nobody", "lib", "lib" }, { db:call "a", db:call "b", db:call "c", (db:call "d") })
      db:call(interrupted .. "_spoil")
    end
  end)

  it("is found by pairs, next and rawget, and can be removed meanwhile", function()
    assert.are.equal("a b | 2", (run("local own = {} for k in next, os do own[k] = true end", [[
      local added = {}
      os.a, os.b = 1, 2
      local b = rawget(os, "b")
      for name in pairs(os) do if not own[name] then added[#added + 1], os[name] = name, nil end end
      table.sort(added)
      return own.time and not os.a and table.concat(added, " ") .. " | " .. b]])))
  end)

  it("gets no other value from another file", function()
    open { ["lib/x.lua"] = "math.e = 2", ["m.lua"] = module("m", "require 'lib.x' math.e = 2", "math.e = args.e") }
    for _, args in ipairs { { e = 3 }, {} } do
      assert.matches("math.e gets different values from lib/x.lua and m.lua", (select(2, db:call("m", args))))
    end
  end)

  it("keeps two modules that disagree from sharing a file", function()
    open { ["a.lua"] = module("a", "function string.who() return 'a' end require 'lib.x'", who), ["lib/x.lua"] = "",
      ["b.lua"] = module("b", "function string.who() return 'b' end", who, "require 'lib.x'") }
    assert.matches("string.who gets different values from b.lua and a.lua", (select(2, db:call "b_spoil")))
    assert.are.same({ "a", "b" }, { db:call "a", (db:call "b") })
  end)

  for _, fallback in ipairs { "string.who = string.who or f", "if not string.who then string.who = f end",
    "if string.who == nil then string.who = f end" } do
    it("keeps its first value after: " .. fallback, function()
      local function rock(name) return ("local function f() return %q end %s"):format(name, fallback) end
      for _, both in ipairs { "require 'x' require 'y'", "require 'y' require 'x'" } do
        open { ["a.lua"] = module("a", "require 'x'", who), ["b.lua"] = module("b", "require 'y'", who),
          ["c.lua"] = module("c", both, who), ["lua_modules/share/lua/5.4/x.lua"] = rock "x",
          ["lua_modules/share/lua/5.4/y.lua"] = rock "y" }
        for _ = 1, 2 do
          assert.are.same({ "x", "x", "x" }, { db:call "a", db:call "b", (db:call "c") })
          db:call "b_spoil"
        end
      end
    end)
  end

  it("may not replace the value of an earlier fallback", function()
    local files = { ["a.lua"] = module("a", "string.who = string.who or print require 'lib.x'", who),
      ["b.lua"] = module("b", "function string.who() end", "require 'lib.x'"), ["lib/x.lua"] = "" }
    open(files)
    assert.matches("string.who gets different values", (select(2, db:call "b")))
  end)

  for _, capacity in ipairs { "string", "perilune", "{ indexes = math }",
    "setmetatable({}, { __index = { indexes = string } })" } do
    it("is not made by capacity = " .. capacity, function()
      open { ["m.lua"] = module("m", "", ('db:put("Files", { N = 1, F = "a" }, { capacity = %s })'):format(capacity)),
        ["n.lua"] = module("n", "", "return ('%d'):format(math.floor(1)) .. tostring(string.total or perilune.total)"),
        ["t.lua"] = [[return { table = "Files", partition_key = "N:N",
          indexes = { format = { partition_key = "F:S" }, floor = { partition_key = "F:S" } } }]] }
      assert.matches("capacity: a library cannot be changed", (select(2, db:call "m")))
      assert.are.same({ "1nil", 0 }, { db:call "n", (db:count "Files") })
    end)
  end

  for _, code in ipairs { "table.__index = table", "perilune.x = 1", "log.x = 1", "math.pi = 3", "os[1] = 1" } do
    it("is refused: " .. code, function() assert.matches("a library cannot be changed", (select(2, run("", code)))) end)
  end
end)

describe("the text of a table", function()
  after_each(scratch.clean)

  it("stays the same, is never used again, and does not keep the table alive", function()
    open({ ["m.lua"] = module("m", "local kept = {} local text = tostring(kept)", [[
      local seen = {}
      for _ = 1, 2000 do
        local name = tostring { ("x"):rep(5000) }
        assert(not seen[name] and name:find "^table: 0x%x+$")
        seen[name] = true
      end
      return text == ("%s"):format(kept) and tostring(setmetatable({}, { __name = "Order" })):sub(1, 9)]]) }, 2 << 20)
    assert.are.equal("Order: 0x", assert(db:call "m"))
  end)

  it("tells the parts of a view apart", function()
    open { ["t.lua"] = [[return { table = "Things", partition_key = "N:N", before_write = function(_, new)
      assert(tostring(new.A) == tostring(new.A) and tostring(new.A) ~= tostring(new.B))
      return new
    end }]] }
    assert(db:put("Things", { N = 1, A = { x = 1 }, B = { x = 1 } }))
  end)

  it("repeats no id as its prefix", function()
    open { ["m.lua"] = module("m", "local prefix, n = tostring {}, 0", "n = n + 1 return prefix .. n",
      "n = n + 1 for _ in pairs(_G) do end") }
    local seen = {}
    for _ = 1, 50 do
      local id = db:call "m"
      assert.is_nil(seen[id])
      seen[id] = true
      db:call "m_spoil"
    end
  end)
end)

describe("an interrupted run", function()
  after_each(scratch.clean)

  -- A large constant makes the server undo a run. Without one it restores a baseline.
  for way, ballast in pairs { restored = "", undone = "local big = {} for i = 1, 10000 do big[i] = i end " } do
    for what, case in pairs {
      ["a metamethod"] = { "local m = {} local t = setmetatable({}, m)", "return t.x or 1", "m.__index = { x = 2 }" },
      ["a removed metamethod"] = { "local t = setmetatable({}, { __len = function() return 1 end })",
        "return #t", "getmetatable(t).__len = nil assert(#t == 0)" },
      ["a table with a late finalizer"] = { "local t = setmetatable({ 1 }, {})" ..
        " getmetatable(t).__gc = function() while true do end end", "return t[1]", "t[1] = 2" },
      ["a weak table"] = { "local t = setmetatable({ {} }, { __mode = 'v' })",
        "for _ = 1, 20000 do local _ = {} end return #t", "t[2] = {}" },
      ["a new addition"] = { "", "return string.x or 1", "string.x = 2" },
      ["a changed addition"] = { "math.x = 1", "return math.x", "math.x = 2" },
      ["a removed addition"] = { "math.x = 1", "return math.x", "math.x = nil" },
      ["an addition's cache"] = { "do local n = 1 function string.n(_, by) n = n + by return n end end",
        "return ('x'):n(0)", "local _ = (''):n(1)" },
      ["a late file's addition"] = { "", "return string.late or 1", "require 'lib.late'" },
      ["another module's addition"] =
        { "", "require 'lib.box' return table.box.n", "require 'lib.box' table.box.n = 2" },
    } do
      it(("leaves nothing in %s, when %s"):format(what, way), function()
        open { ["m.lua"] = module("m", ballast .. case[1], case[2], case[3]), ["lib/late.lua"] = "string.late = 2",
          ["lib/box.lua"] = "table.box = { n = 1 }", ["other.lua"] = module("other", "require 'lib.box'", "") }
        for _ = 1, 6 do
          assert.are.equal("ResourceNotFoundException", select(3, db:call "m_spoil"))
          assert.are.equal(1, db:call "m")
        end
      end)
    end
  end
end)
