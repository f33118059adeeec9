--- One contract for the embedded database, on a disk and in memory, and for perilune.connect,
-- and what only a connection can do.
local check = require "client.check"
local contract = require "client.contract"
local perilune = require "perilune"
local rig = require "client.rig"
local scratch = require "scratch"
local server = require "server"
local socket = require "socket"

local world = { seed = rig.seed, rounds = rig.rounds, sleep = socket.sleep }
local db

local function keeps_the_contract()
  for _, case in ipairs(contract) do
    it(("%s (seed %d)"):format(case[1], rig.seed), function() case[2](db, world) end)
  end
end

describe("an embedded database", function()
  setup(function() db = scratch.open { scripts = rig.TABLES } end)
  teardown(scratch.clean)

  keeps_the_contract()

  it("needs nothing but perilune.so", function()
    local program = "print(require('perilune').open(%q):close())"
    assert.are.equal("true\n", (server.execute(("LUA_PATH= %s -e %s"):format(os.getenv "PL_LUA",
      server.quote(program:format(scratch.directory() .. "/db"))))))
  end)
end)

describe("a database in memory", function()
  setup(function() db = scratch.open { memory = true, scripts = rig.TABLES } end)
  teardown(scratch.clean)

  keeps_the_contract()
end)

describe("a connected database", function()
  local served
  setup(function()
    served = rig.serve()
    db = assert(perilune.connect(served.options))
  end)
  teardown(function() served.close() end)

  keeps_the_contract()

  it("has the methods of an embedded database, also in a pipeline", function()
    local function methods(object)
      local names = {}
      for name in pairs(debug.getmetatable(object).__index) do names[name] = not name:find "^__" or nil end
      return names
    end
    local embedded <close> = assert(perilune.open { memory = true })
    assert.are.same(methods(embedded), methods(db))
    db:pipeline(function(p) embedded:pipeline(function(q) assert.are.same(methods(q), methods(p)) end) end)
  end)

  it("answers a pipeline in order", function()
    local results = db:pipeline(function(p)
      p:put("Notes", { Id = "p", N = 1 })
      p:put("Notes", { Id = "p", N = print })
      p:update("Notes", { Id = "p" }, "ADD N 1", { condition = "N = 0", on_failure = "ALL_OLD" })
      p:get("Notes", { Id = "none" })
      p:get("Notes", { Id = "p" })
    end)
    assert.are.same({
      { true, n = 1 },
      { nil, "N: a function cannot be stored", "ValidationException", n = 3 },
      { nil, "The conditional request failed", "ConditionalCheckFailedException", { Id = "p", N = 1 }, n = 4 },
      { n = 1 },
      { { Id = "p", N = 1 }, n = 1 },
    }, results)
    assert.are.same({}, db:pipeline(function() end))
  end)

  it("sends a pipeline that is larger than all buffers #long", function()
    local text = ("x"):rep(100000)
    local results = db:pipeline(function(p)
      for n = 1, 200 do p:put("Notes", { Id = "large", Text = text, N = n }, { returns = "ALL_OLD" }) end
      for _ = 1, 3000 do p:update("Notes", { Id = "many" }, "ADD N 1", { returns = "ALL_NEW" }) end
    end)
    assert.are.same({ 199, 3000 }, { results[200][1].N, results[3200][1].N })
  end)

  it("sends a load's items together, even if all of them fail", function()
    local items, sizes, deliver = {}, {}, db.session.deliver
    for n = 1, 900 do items[n] = { Id = "load" .. n, Text = ("x"):rep(1000) } end
    function db.session.deliver(session, requests)
      sizes[#sizes + 1] = #requests
      return deliver(session, requests)
    end
    finally(function() db.session.deliver = nil end)
    assert.are.equal(900, db:load("Notes", items))
    check.fails("ResourceNotFoundException", "item 1: ", db:load("Nothing", items))
    assert.are.same({ 900, 900 }, sizes)
  end)

  it("sends nothing of a pipeline whose function raises", function()
    local kept
    assert.has_error(function()
      db:pipeline(function(p)
        kept = p
        p:put("Notes", { Id = "unsent" })
        check.raises("there is no option 'x'", function() p:get("Notes", { Id = "p" }, { x = 1 }) end)
        error("stop", 0)
      end)
    end, "stop")
    assert.is_nil(db:get("Notes", { Id = "unsent" }))
    db:pipeline(function(p) kept = p end)
    check.raises("inside the function of db:pipeline", function() kept:tables() end)
  end)

  -- A cache refuses TAIL.
  it("waits for a record if it is asked to #uncached", function()
    local tail = assert(db:tail("Notes", { from = "latest", wait_ms = 120000 }))
    local line = [[sleep 0.2; PERILUNE_ACCESS_KEYS=%s:%s %s shell --user %s --connect %s -c 'PUT Notes {"Id":"late"}']]
    local writer <close> = assert(io.popen(line:format(rig.USER, rig.SECRET, server.program, rig.USER, served.address)))
    assert.are.same({ Id = "late" }, tail().keys)
    assert.are.equal("OK\n", writer:read "a")
    assert.is_nil(db:tail("Notes", { from = tail:position(), wait_ms = 20 })())
  end)

  it("needs the right key", function()
    check.fails("UnrecognizedClientException", served.address,
      perilune.connect { served.address, user = rig.USER, secret = "wrong", timeout_ms = 120000 })
    check.fails("MissingAuthenticationTokenException", "",
      assert(perilune.connect { served.address, timeout_ms = 120000 }):tables())
  end)

  it("raises mistakes in its options at the caller's line", function()
    check.raises("there is no option 'timeout'", function() perilune.connect { served.address, timeout = 1 } end)
    check.raises("at least one address", function() perilune.connect {} end)
    check.raises("expected an address such as", function() perilune.connect "db1:port" end)
    check.raises("go together", function() perilune.connect { served.address, user = "app" } end)
    check.raises("one word", function() perilune.connect { served.address, user = "a\nQUIT", secret = "s" } end)
    check.raises("use a procedure", function() db:transact(print) end)
    check.raises("put a module into its scripts directory", function() db:define {} end)
    check.raises("run perilune backup", function() db:backup "monday" end)
  end)

  it("can be closed twice, and not be used afterwards", function()
    local other <close> = assert(perilune.connect(served.options))
    assert.are.equal(db:identity(), other:identity())
    assert.is_true(other:close())
    check.raises("the database is closed", function() other:tables() end)
  end)
end)

describe("the client without the engine", function()
  for _, interpreter in ipairs { "lua5.4", "lua5.1 #long", "lua5.2 #long", "lua5.3 #long", "luajit #long" } do
    it("keeps the contract in " .. interpreter, function()
      local served <close> = rig.serve()
      local program = ("io.write(%s)"):format(rig.contract(served, "require('socket').sleep"))
      assert.are.equal("ok", rig.without_engine(interpreter:match "%S+", program))
    end)
  end

  -- What LuaJIT compiles differs between processes, and only some of them meet its bugs.
  it("loses no attribute in code that LuaJIT has compiled", function()
    for seed = rig.seed, rig.seed + 29 do
      assert.are.equal("ok", rig.without_engine("luajit", ("io.write(require 'client.hot_loops'(%d))"):format(seed)))
    end
  end)

  it("says what perilune.open needs", function()
    assert.matches("needs Lua 5.4 and perilune.so", rig.without_engine("luajit", "require('perilune').open 'db'"))
  end)
end)
