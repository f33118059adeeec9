--- Debian's libraries, installed by LuaRocks, give the same results in a procedure as in plain Lua.
local lfs = require "lfs"
local perilune = require "perilune"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local USES = [[
local class, List, Map, Set = require "pl.class", require "pl.List", require "pl.Map", require "pl.Set"
local pretty, stringx, tablex = require "pl.pretty", require "pl.stringx", require "pl.tablex"
local json, inspect, msgpack = require "dkjson", require "inspect", require "MessagePack"
stringx.import()

local Order = class()
function Order:_init(cents) self.cents = cents end
function Order:total() return self.cents end
local Express = class(Order)
function Express:_init(cents) self:super(cents + 1) end
function Express:__tostring() return "express " .. self:total() end

local uses = {}

function uses.results()
  local value = { name = "é", list = { 1, 2.5, -300, 1 << 40 }, deep = { yes = true } }
  local cycle = { 1 }
  cycle.self = cycle
  return table.concat({
    tostring(Express(5)), tostring(Express(5):is_a(Order)), (" a b "):strip():title(), stringx.center("x", 5, "*"),
    tostring(("c,a,b"):split(","):sort():map(string.upper)), tostring(List.range(1, 5):slice(2, -2)),
    tostring(Map { a = 1 }:keys()), #(Set { 1, 2 } + Set { 2, 3 }), tostring(require "pl.OrderedMap" { { z = 1 } }),
    tostring(tablex.deepcompare(value, tablex.deepcopy(value))), tablex.reduce("+", { 1, 2, 3 }),
    pretty.write(value), pretty.write(cycle, ""), pretty.number(1234567), require "pl.types".type(List()),
    inspect(cycle), inspect(msgpack.unpack(msgpack.pack(value))), table.concat({ msgpack.pack "s":byte(1, -1) }, " "),
    json.encode(value, { keyorder = { "name", "list", "deep" } }), json.encode((json.decode '[{},[],"\\u20ac"]')),
  }, "\n")
end

function uses.spoil_during(f, ...)
  local show, new, sort = Express.__tostring, getmetatable(Express).__call, List.sort
  msgpack.set_string "binary"
  Express.__tostring, getmetatable(Express).__call, List.sort = nil, nil, nil
  f(...)
  Express.__tostring, getmetatable(Express).__call, List.sort = show, new, sort
  msgpack.set_string "string"
end
msgpack.set_string "string"

return uses]]

local MODULE = [[
local uses, json, msgpack = require "lib.uses", require "dkjson", require "MessagePack"
return { table = "Things", partition_key = "id:N", procedures = {
  results = uses.results,
  stored = function(db, args)
    db:put("Things", { id = args.id, v = json.decode '{"list":[1,{"a":"b"}]}' })
    local v = db:get("Things", { id = args.id }).v
    return { json.encode(msgpack.unpack(msgpack.pack(v))), require "pl.pretty".write(v, ""),
      require "inspect" (require "pl.tablex".deepcopy(v), { newline = "", indent = "" }) }
  end,
  wait = function(db) uses.spoil_during(db.wait, db) end,
  loop = function() uses.spoil_during(function() while true do end end) end,
} }]]

describe("libraries from LuaRocks #long #direct", function()
  local folder, scripts, expected

  local function run(line)
    local said, code = server.execute(("cd %s && unset LUA_PATH LUA_CPATH && HOME=$PWD && %s"):format(folder, line))
    assert.are.equal(0, code, said)
    return said
  end

  setup(function()
    folder = server.new_folder()
    scripts = folder .. "/tables"
    scratch.write_scripts(folder, {
      ["tables/things.lua"] = MODULE,
      ["tables/lib/uses.lua"] = USES,
      ["rock/debian-1-1.rockspec"] = 'rockspec_format = "3.0" package = "debian" version = "1-1" ' ..
        'source = { url = "." } build = { type = "builtin" }',
    })
    for _, name in ipairs { "pl", "dkjson.lua", "inspect.lua", "MessagePack.lua" } do
      local version = lfs.attributes("/usr/share/lua/5.4/" .. name) and "5.4" or "5.3"
      run(("mkdir -p rock/src && cp -rL /usr/share/lua/%s/%s rock/src"):format(version, name))
    end
    run "cd rock && luarocks --lua-version 5.4 --tree ../tables/lua_modules make"
    expected = run [[cd tables && LUA_PATH='./?.lua;lua_modules/share/lua/5.4/?.lua' \
      lua5.4 -e 'io.write(require "lib.uses".results())']]
  end)
  teardown(function() server.remove(folder) end)
  after_each(scratch.clean)

  it("have no mistake for perilune check --scripts", function()
    local said, code = server.run("check", "--scripts", scripts)
    assert.are.equal(0, code, said)
    assert.is_nil(said:find "lua_modules")
  end)

  -- The first interruption loads the files again, and later ones restore or undo.
  local function check(db)
    for id = 1, 6 do
      assert.are.equal(expected, assert(db:call "results"))
      assert.are.same({ '{"list":[1,{"a":"b"}]}', '{list={1,{a="b"}}}', '{list = { 1, {a = "b"} }}' },
        assert(db:call("stored", { id = id })))
      assert(db:call("wait", {}, { wait_ms = 100 }))
      if id == 3 then assert.matches("the function ran", (select(2, db:call "loop"))) end
    end
  end

  it("run in an embedded database", function()
    check(scratch.open { scripts = scripts, trigger_time_ms = 1000 })
  end)

  it("run on a server, without warnings", function()
    local served = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts,
      "--trigger-time-ms", "1000"))
    finally(function() served:stop() end)
    local db <close> = assert(perilune.connect(served.address))
    check(db)
    assert.are.equal("", run "grep 'likely mistake' log | grep -v __mode || true")
  end)

  it("run in a ring, whose other nodes have no files", function()
    local _, nodes = ring.open("--trigger-time-ms", "1000", "--partitions", "8")
    finally(ring.close)
    ring.start("n1", "--zone", "a", "--ring", "--bootstrap-expect", "1", "--scripts", scripts)
    ring.start_in_zones(4)
    ring.wait_for_balance("n1", 4)
    for _, name in ipairs { "n2", "n4" } do
      local db <close> = assert(perilune.connect(nodes[name].address))
      check(db)
    end
  end)
end)
