--- Modules share the files of their scripts directory, and no others.
local lfs = require "lfs"
local perilune = require "perilune"
local scratch = require "scratch"

-- A module that begins with `prologue`, and stores the value of `expression`.
local function module(prologue, expression)
  return ([[%s
    return { table = "Things", partition_key = "P:N",
      before_write = function(_, new) return { P = new.P, V = %s } end }]]):format(prologue, expression or "1")
end

local function open(scripts)
  return (scratch.open { scripts = scripts, script_time_ms = 60000, partitions = 1 })
end

local function stored(db)
  assert(db:put("Things", { P = 1 }))
  return db:get("Things", { P = 1 }).V
end

local function refusal(scripts)
  local db, why = perilune.open { path = scratch.directory() .. "/db", scripts = scripts, log = "off" }
  assert.is_nil(db)
  return why
end

describe("require", function()
  after_each(scratch.clean)

  it("runs a file once, with its own globals and its name", function()
    local db = open(scratch.scripts {
      ["things.lua"] = module("local a = require 'lib.a' local leak = Leak",
        "{ a.name, a == require('lib').a, a == require 'lib/a', leak == nil, require 'lib.deep.empty', require 'z' }"),
      ["lib/a.lua"] = "Leak = 1 return { name = ... }",
      ["lib/init.lua"] = "return { a = require 'lib.a' }",
      ["lib/deep/empty.lua"] = "",
      ["z.lua"] = "return { beside = true }",
      ["old/broken.lua"] = "return { \255",
    })
    scratch.same({ "lib.a", true, true, true, true, { beside = true } }, stored(db))
  end)

  it("sees the files as of the last successful reload", function()
    local scripts = scratch.scripts {
      ["things.lua"] = module("require 'lib.a'", "require('lib.v' .. new.P)"),
      ["lib/a.lua"] = "", ["lib/v1.lua"] = "return 'first'",
    }
    local db = open(scripts)
    scratch.write_scripts(scripts, { ["lib/v1.lua"] = "return 'second'", ["lib/a.lua"] = "return {" })
    assert.is_nil(db:reload())
    assert.are.equal("first", stored(db))
    scratch.write_scripts(scripts, { ["lib/a.lua"] = "" })
    assert(db:reload())
    assert.are.equal("second", stored(db))
  end)

  it("runs a file again after it has failed", function()
    local db = open(scratch.scripts {
      ["things.lua"] = module("pcall(require, 'lib.a')", "select(2, pcall(require, 'lib.a'))"),
      ["lib/a.lua"] = "error 'no'",
    })
    assert.are.equal("lib/a.lua:1: no", stored(db))
  end)

  for _, case in ipairs {
    { "\nrequire 'lib.none'", "lib/a.lua:2: module 'lib.none' not found: there is no file lib/none.lua" },
    { "require 'things'", "lib/a.lua:1: require cycle: things.lua -> lib/a.lua -> things.lua" },
    { "require 'lib.a'", "lib/a.lua:1: require cycle: lib/a.lua -> lib/a.lua" },
    { "require '../other'", "lib/a.lua:1: cannot require '../other': only files inside" },
    { "require '/other'", "lib/a.lua:1: cannot require '/other': only files inside" },
    { "require 'lib.a\\0'", "lib/a.lua:1: bad argument #1 to 'require'" },
    { "\n\nreturn {", "lib/a.lua:3: unexpected symbol" },
    { "local _ENV <const> = 1", "lib/a.lua:1: a module may not name _ENV" },
    { "return io.stdin", "lib/a.lua:1: attempt to index a nil value (global 'io')" },
    { "return “a”", "lib/a.lua:1: Lua reads only ASCII" },
    { "while true do end", "lib/a.lua:1: the function ran longer" },
  } do
    it("reports " .. case[2], function()
      local why = refusal(scratch.scripts { ["things.lua"] = module "require 'lib.a'", ["lib/a.lua"] = case[1] })
      assert.are.equal(case[2], why:sub(1, #case[2]))
    end)
  end

  it("follows symbolic links only inside the directory", function()
    local outside = scratch.scripts { ["a.lua"] = "return 'outside'" }
    local scripts = scratch.scripts {
      ["things.lua"] = module("", "{ require 'lib.a', (pcall(require, 'out.a')), (pcall(require, 'lib.out')) }"),
      [".data/a.lua"] = "return 'inside'",
    }
    for link, target in pairs {
      lib = ".data", out = outside, [".data/out.lua"] = outside .. "/a.lua", [".data/loop"] = ".", gone = "nowhere",
    } do
      assert(lfs.link(target, scripts .. "/" .. link, true))
    end
    scratch.same({ "inside", false, false }, stored(open(scripts)))
  end)

  for _, call in ipairs { "require 'lib.a'", "require('lib.' .. 'a')" } do
    it("rebuilds a computed index when a file behind " .. call .. " changes", function()
      local scripts = scratch.scripts {
        ["things.lua"] = ([[return { table = "Things", partition_key = "P:N", indexes = { ByV = {
          partition_key = "V:S", project = function() return { V = %s } end } } }]]):format(call),
        ["lib/a.lua"] = "return require 'lib.b'", ["lib/b.lua"] = "return 'first'",
      }
      local db = open(scripts)
      assert(db:put("Things", { P = 1 }))
      scratch.write_scripts(scripts, { ["lib/b.lua"] = "return 'second'" })
      assert(db:reload())
      assert.are.same({ "second" }, scratch.list(db:scan "Things/ByV", "V"))
    end)
  end
end)
