--- The Lua module in the surroundings of a host program.
local check = require "client.check"
local lfs = require "lfs"
local perilune = require "perilune"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"

local THINGS = { table = "Things", partition_key = "P:N", stream = "keys_only" }

describe("an embedded database", function()
  after_each(scratch.clean)

  it("keeps its files when the program changes its directory", function()
    local before = lfs.currentdir()
    finally(function() lfs.chdir(before) end)
    assert(lfs.chdir(scratch.scripts { settings = "", ["lua/a.lua"] = "return { procedures = {} }" }))
    local db = scratch.open { path = "db", scripts = "lua", script_settings = "settings" }
    assert(lfs.chdir(scratch.directory()))
    assert(db:create_table(THINGS))
    for i = 1, 30 do assert(db:put("Things", { P = i, Text = ("x"):rep(350000) })) end -- several journal segments
    assert(db:reload())
    assert.are.equal(30, db:count "Things")
  end)

  it("allows reserved words in a query whose key is a table", function()
    local db = scratch.with_table { table = "Things", partition_key = "Name:S", sort_key = "Order:N" }
    local key = { Name = "a", Order = perilune.gt(0) }
    assert(db:put("Things", { Name = "a", Order = 1, Status = "open" }))
    assert(db:put("Things", { Name = "a", Order = 2, Status = "paid" }))
    assert.are.same({ { Order = 1 } },
      scratch.list(db:query("Things", key, { filter = 'Status = "open"', project = "Order" })))
    assert.are.equal(1, db:count("Things", key, { filter = "Status = :s", values = { s = "open" } }))
  end)

  it("keeps its sync interval while the program only reads", function()
    local db, path = scratch.open { sync = "interval:50" }
    local function journal() return (server.execute("cksum " .. path .. "/journal/0/*")) end
    assert(db:create_table(THINGS))
    assert(db:put("Things", { P = 1 }))
    -- After syncing, an idle database appends a record of how far its journal is durable.
    local written = journal()
    for _ in polling() do
      db:get("Things", { P = 1 })
      if journal() ~= written then break end
    end
    assert.are_not.equal(written, journal())
  end)

  it("opens no tail if reading the options closes the database", function()
    local db = scratch.with_table(THINGS)
    local options = setmetatable({}, { __index = function() db:close() end })
    check.raises("the database is closed", function() db:tail("Things", options) end)
  end)

  -- In a new process, converting this record is enough to make Lua collect its garbage.
  it("returns a tail's record although a finalizer closes the tail meanwhile", function()
    local program = [[
      local db, maps = assert(require("perilune").open { memory = true }), {}
      for i = 1, 30000 do maps[i] = { N = i } end
      assert(db:create_table { table = "Things", partition_key = "P:N", stream = "new_image" })
      assert(db:put("Things", { P = 1, Maps = maps }))
      local tail, is_closed = assert(db:tail "Things"), false
      maps = nil
      collectgarbage()
      setmetatable({}, { __gc = function() is_closed = tail:close() end })
      io.write(tail().new.Maps[30000].N, " ", tostring(is_closed))]]
    local line = ("MALLOC_PERTURB_=165 %s -e %s"):format(os.getenv "PL_LUA", server.quote(program))
    assert.are.equal("30000 true", (server.execute(line)))
  end)

  it("raises an error when LuaJIT loads it", function()
    local module = assert(package.searchpath("perilune", package.cpath))
    local runtime = server.execute("ldd " .. server.quote(module)):match("/%S*libasan%S*")
    if not runtime and server.execute("nm -D " .. server.quote(module)):find("__[at]san_init") then
      return pending "LuaJIT cannot load a module without its sanitizer's library"
    end
    local program = ("package.path, package.cpath = '', %q print(pcall(require, 'perilune'))"):format(module)
    local said = server.execute(("LD_PRELOAD=%s luajit -e %s"):format(runtime or "", server.quote(program)))
    assert.matches("^false\t.*needs Lua 5%.4", said)
  end)
end)
