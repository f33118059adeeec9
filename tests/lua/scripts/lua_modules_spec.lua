--- How modules find the libraries that LuaRocks has installed, and what those get. ring/ring_rocks_spec has real ones.
local lfs = require "lfs"
local perilune = require "perilune"
local scratch = require "scratch"

local ROCKS = "lua_modules/share/lua/5.4/"

--- A folder whose procedure `run` returns `expression`. A name that begins with @ is a file of a rock.
local function folder(expression, files)
  local texts = { ["main.lua"] = ("return { procedures = { run = function() return %s end } }"):format(expression) }
  for name, text in pairs(files) do texts[name:gsub("^@", ROCKS)] = text end
  return scratch.scripts(texts)
end

local function run(expression, files) return scratch.open { scripts = folder(expression, files) }:call "run" end

local function fails(part, result, why)
  assert.is_nil(result)
  assert.matches(part, why, 1, true)
end

local function open(scripts) return perilune.open { memory = true, scripts = scripts, log = "off" } end

describe("lua_modules", function()
  after_each(scratch.clean)

  it("is searched after own files and the standard libraries", function()
    scratch.same({ "own", "b.c", "d", true, "caf" },
      run("{ require 'a', require 'b.c', require 'd', require 'utf8' == utf8, require 'latin' }", {
        ["a/init.lua"] = "return 'own'", ["@a.lua"] = "return 'rock'", ["@b/c.lua"] = "return (...)",
        ["@d/init.lua"] = "package.loaded[...] = 'd'", ["@utf8.lua"] = "return {}",
        ["@latin.lua"] = "return 'caf' -- \233",
      }))
  end)

  it("lets a library reach an own file only by a literal name", function()
    local files = { ["lib/x.lua"] = "return 'x'", ["lib/y.lua"] = "return 'y'", ["@z.lua"] = "return 'z'",
      ["@a.lua"] = "return function(name) return require 'lib.x' .. require(name) end" }
    assert.are.equal("xz", run("require 'a' 'z'", files))
    fails("a name that a library computes must be in lua_modules", run("require 'a' 'lib.y'", files))
    files["forgetful.lua"] = "local _ = { procedures = {} }"
    fails("forgetful.lua:1: expected the file to return", open(folder("require 'a'", files)))
  end)

  it("gives each file of a library its own stand-ins, and other files none", function()
    scratch.same({ true, true, true }, run("{ require 'a', require 'b', require 'lib.own' }", {
      ["lib/own.lua"] = "return not (io or debug or package or os.getenv)",
      ["debug.lua"] = "return { procedures = {} }",
      ["@a.lua"] = [[
        assert(require "io" == io and require "debug" == debug and require "os" == os and require "_G" == _G)
        assert(package.config:sub(1, 1) == "/" and os.getenv "PATH" == nil and os.time() > 0)
        assert(debug.traceback "why" == "why" and not (debug.getmetatable or io.open or coroutine.wrap or load))
        assert(collectgarbage() == 0 and collectgarbage "count" > 0 and not pcall(collectgarbage, "all"))
        assert(io.type {} == nil and getmetatable(io.stdout))
        io.mine = true]],
      ["@b.lua"] = "return io.mine == nil",
    }))
  end)

  it("keeps a library's globals between calls, but not what an interrupted run has left in them", function()
    local db = scratch.open { scripts = folder("require 'a' ()", {
      ["@a.lua"] = [[Count = 0 return function()
        Count, io.count = Count + 1, (io.count or 0) + 1
        if Count == 3 then Broken = true while true do end end
        return not Broken and Count == io.count and Count
      end]] }), trigger_time_ms = 300 }
    for _ = 1, 2 do
      assert.are.same({ 1, 2 }, { db:call "run", (db:call "run") })
      fails("ran longer", db:call "run")
    end
  end)

  it("says why a function is missing", function()
    for text, hint in pairs {
      ["io.open 'x'"] = "(field 'open'): the sandbox has no files",
      ["io.stderr:write 'x'"] = "the sandbox has no files",
      ["local getinfo = debug.getinfo getinfo(1)"] = "debug is only a stand-in",
      ["coroutine.wrap(print)"] = "the sandbox has no coroutines",
      ["load 'return 1'"] = "the sandbox cannot load code",
      ["return (loadstring or load) [[\nreturn 1]]"] = "the sandbox cannot load code",
      ["local compile = _G.loadstring or load\ncompile 'return 1'"] = "the sandbox cannot load code",
    } do
      fails(hint, run("require 'a'", { ["@a.lua"] = text }))
    end
    for _, text in ipairs { "io.write()", "os.getenv 'A'", "return _G.package.config", "require 'debug'" } do
      fails("a library in lua_modules/share/lua/5.4 gets a stand-in", run("require 'lib.a'", { ["lib/a.lua"] = text }))
    end
  end)

  it("does not blame the sandbox for missing data", function()
    assert.matches("%(field 'package'%)$", (select(2, run("({}).package.weight", {}))))
    assert.matches("%(field 'status'%)$", (select(2, run("require 'a'", { ["@a.lua"] = "return ({}).status.code" }))))
    assert.matches("Lost is not defined: check", (select(2, run("require 'a', Lost()", { ["@a.lua"] = "List = {}" }))))
  end)

  it("names load once, even if a library catches the error", function()
    local function message(text) return (run("require 'a'", { ["@a.lua"] = text })) end
    for _, call in ipairs { "pcall(load, '')", "pcall(loadstring or load, '')", "xpcall(load, tostring, '')",
      "pcall(function() return ({ load = load }).load '' end)" } do
      assert.matches("^[^,]*: the sandbox cannot load code, except with require$", message("return (select(2, " ..
        call .. "))"))
    end
    assert.are.equal("attempt to call a nil value", message "return (select(2, pcall(lost)))")
    local _, why = run("require 'a'", { ["@a.lua"] = "assert(pcall(load, ''))" })
    assert.are.equal(1, select(2, why:gsub("cannot load code", "")), why)
  end)

  it("does not blame load for another missing function", function()
    for _, text in ipairs { "local compile, lost = load\nlost()", "local compile = load\nreturn (a or b)()" } do
      assert.is_nil(select(2, run("require 'a'", { ["@a.lua"] = text })):find "sandbox")
    end
  end)

  it("explains a library's globals and the metatable of strings", function()
    for _, text in ipairs { "List = print", "setmetatable(_G, { __index = { List = print } })" } do
      fails("variables of " .. ROCKS .. "a.lua are not visible", run("require 'a', List()", { ["@a.lua"] = text }))
    end
    local long = ("a"):rep(60)
    fails("the metatable of strings is protected",
      run(("require %q"):format(long), { ["@" .. long .. ".lua"] = "\ngetmetatable('').__mod = function()\nend" }))
  end)

  it("names the module's line if a library fails while that loads", function()
    fails("(called from main.lua:2): in the sandbox, debug is only a stand-in", open(scratch.scripts {
      ["main.lua"] = "local a = require 'a'\na()", [ROCKS .. "a.lua"] = "return function() debug.getinfo(2) end" }))
  end)

  it("honours a library's random seed, but only in libraries and until the load or call ends", function()
    math.randomseed(7)
    local first, second = math.random(1 << 50), math.random(1 << 50)
    local db = scratch.open { scripts = scratch.scripts {
      [ROCKS .. "draw.lua"] = "math.added = 1 return function() return math.random(1 << 50) end",
      [ROCKS .. "a.lua"] = "math.randomseed(7) return { drawn = require 'draw' (), seed = math.randomseed }",
      ["main.lua"] = [[local a, draw = require "a", require "draw"
        local after_load = draw()
        return { procedures = {
          load = function() return { a.drawn, after_load } end,
          call = function() a.seed(7) return { draw(), math.random(math.added << 50) } end,
          later = function() pcall(a.seed, {}) return draw() end } }]] } }
    for _, name in ipairs { "load", "call" } do
      local drawn = assert(db:call(name))
      assert.are.equal(first, drawn[1])
      assert.are_not.equal(second, drawn[2])
    end
    assert.are_not.equal(second, assert(db:call "later"))
    fails("the server seeds the generator", run("math.randomseed(1)", {}))
  end)

  it("names a C library, a rock for another Lua, and a link that is not followed", function()
    local function with(name) return scratch.scripts { ["main.lua"] = "require 'a.core'", [name] = "" } end
    fails("lua_modules/lib/lua/5.4/a/core.so is a C library", open(with "lua_modules/lib/lua/5.4/a/core.so"))
    fails("luarocks --lua-version 5.4", open(with "lua_modules/share/lua/5.1/a/core.lua"))
    local scripts = with(ROCKS .. "other.lua")
    fails("no file a/core.lua inside the scripts directory or its lua_modules/share/lua/5.4", open(scripts))
    assert(lfs.link(scratch.scripts { ["core.lua"] = "" }, scripts .. "/" .. ROCKS .. "a", true))
    fails(ROCKS .. "a is a link that does not lead into the directory", open(scripts))
  end)
end)
