--- The deadlines of the Lua client's tokens, and its choice of nodes. dynamo/packages/held tests them with real delays.
local check = require "client.check"
local mock = require "client.mock"
local perilune = require "perilune"
local server = require "server"

local CLOSE, NOW_MS = mock.CLOSE, 1000000000000
local REFUSED = "ERR WriteRejectedException no\n"

local function missed(time_ms)
  return ("ERR DeadlineExceededException the deadline has passed: the database's time is %d\n"):format(time_ms)
end

local function connect(...)
  local options = { timeout_ms = 120000, silence_ms = 120000 }
  for i, node in ipairs { ... } do options[i] = node.address end
  return assert(perilune.connect(options))
end

local function deadline_of(line) return tonumber(line:match " DEADLINE (%d+)$") end

describe("a request with a token", function()
  it("first learns the database's time, and then has deadlines in that time", function()
    local node <close> = mock { { missed(NOW_MS), "OK 1\n", "OK 2\n" } }
    local db = connect(node)
    assert.are.equal(1, db:call("f", nil, { token = "a" }))
    assert.are.equal(2, db:call("f", nil, { token = "b", wait_ms = 600000 }))
    local lines = node:requests()[1]
    assert.are.equal(1, deadline_of(lines[1]))
    assert.is_near(NOW_MS + 108000, deadline_of(lines[2]), 30000)
    assert.is_near(NOW_MS + 708000, deadline_of(lines[3]), 30000)
  end)

  it("runs its procedure only once, though it first asks for the time #direct", function()
    local folder = server.new_folder()
    local scripts = require("scratch").scripts { ["f.lua"] = [[return { table = "Things", partition_key = "Id:N",
      procedures = { f = function() print "it has run" return 5 end } }]] }
    local node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts))
    finally(function()
      if not node.stopped then node:stop() end
      server.remove(folder)
      require("scratch").clean()
    end)
    assert.are.equal(5, connect(node):call("f", nil, { token = "once" }))
    node:stop()
    local log <close> = assert(io.open(folder .. "/log"))
    assert.are.equal(1, select(2, log:read("a"):gsub("it has run", "")))
  end)

  it("has nothing behind it in a pipeline until that time is known", function()
    local node <close> = mock { { missed(NOW_MS), "OK\n", "OK\n", "OK\n" } }
    connect(node):pipeline(function(p)
      p:call("f", nil, { token = "c" })
      p:call("g", nil, { token = "d" })
      p:put("T", { Id = 1 })
    end)
    local words = {}
    for i, line in ipairs(node:requests()[1]) do words[i] = line:match "^%u+ %a" end
    assert.are.same({ "CALL f", "CALL f", "CALL g", "PUT T" }, words)
  end)

  it("is not repeated after it has missed its deadline and a later write has taken effect", function()
    local node <close> = mock { { missed(NOW_MS), "OK\n", missed(NOW_MS + 3600000), "OK\n" } }
    local db = connect(node)
    assert.is_true(db:call("f", nil, { token = "e" }))
    local results = db:pipeline(function(p)
      p:call("f", nil, { token = "f" })
      p:call("g", nil, { token = "g" })
    end)
    assert.are.same({ "DeadlineExceededException", true }, { results[1][3], results[2][1] })
  end)

  for code, case in pairs {
    WriteRejectedException = { time_ms = NOW_MS + 200000, timeout_ms = 120000 },
    UnknownOutcomeException = { time_ms = NOW_MS, timeout_ms = 5000 },
  } do
    it("ends with " .. code .. " after a lost attempt and a refusal, depending on the database's time", function()
      local node <close> = mock { { missed(NOW_MS), CLOSE }, { REFUSED, missed(case.time_ms) } }
      local db = connect(node)
      db.session.timeout_ms = case.timeout_ms
      db.session.outwait = function() end -- the mock's time jumps instead
      check.fails(code, "no", db:call("f", nil, { token = code }))
    end)
  end
end)

describe("the choice of a node", function()
  it("is not changed by throttling or a conflict", function()
    local first <close> = mock { { CLOSE } }
    local second <close> = mock { { "ERR ProvisionedThroughputExceededException -\n" },
      { "ERR TransactionConflictException -\n" }, { "OK 5\n" } }
    assert.are.equal(5, connect(first, second):call("f", nil, { token = "i" }))
    assert.are.equal(1, #first:requests())
  end)

  it("passes over a node without a free connection, and a subscription outlasts that at all nodes #direct", function()
    local folder = server.new_folder()
    local full = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--max-connections", "1"))
    finally(function()
      full:stop()
      server.remove(folder)
    end)
    local db = connect(full)
    local free <close> = mock { { "OK 5\n" } }
    assert.are.equal(5, connect(full, free):call "f")

    local other = require("perilune.client.session").new(db.session.connector.settings)
    local subscription = require("perilune.client.live_read").subscribe("f", nil, { wait_ms = 700 })
    local began_s = require("socket").gettime()
    check.fails("LimitExceededException", "connections", subscription:next(other))
    assert.is_true(require("socket").gettime() - began_s >= 0.6)
  end)
end)
