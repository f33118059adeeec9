--- What perilune.connect does when a server misbehaves, restarts or fails over.
local check = require "client.check"
local cluster = require "cluster"
local lfs = require "lfs"
local mock = require "client.mock"
local perilune = require "perilune"
local rig = require "client.rig"
local server = require "server"
local transport = require "perilune.client.transport"

local CLOSE, UNKNOWN = mock.CLOSE, "UnknownOutcomeException"
local NOT_LEADER = "ERR NotLeaderException - nobody leads\n"
local UNSURE = "ERR InternalServerError the write may or may not have happened\n"
local RETURN = { on_failure = "RETURN" }
local KEY, GET, PUT = { Id = 1 }, 'GET T {"Id":1}', 'PUT T {"Id":1} ELSE DUPLICATE'
local CALL = 'CALL f TOKEN "t" ELSE DUPLICATE DEADLINE 1'

local function connect(...)
  local options = { timeout_ms = 120000, silence_ms = 120000 }
  for i, node in ipairs { ... } do options[i] = node.address end
  return assert(perilune.connect(options))
end

--- Connecting may take long on a busy machine, so the short time-out begins afterwards.
local function impatient(db, timeout_ms)
  db.session.timeout_ms = timeout_ms
  return db
end

describe("a client whose server misbehaves", function()
  it("repeats a read after a broken connection, also in the middle of a reply", function()
    local node <close> = mock { { CLOSE }, { 'OK {"Id":' .. CLOSE }, { '\n\nOK {"Id":1}\n' } }
    assert.are.same(KEY, connect(node):get("T", KEY))
    assert.are.same({ { GET }, { GET }, { GET } }, node:requests())
  end)

  for what, bytes in pairs { ["no reply"] = CLOSE, ["half a reply"] = "OK" .. CLOSE, ["a malformed reply"] = "YES\n",
    ["another request's reply"] = 'OK {"Id":1}\n', ["the server's doubt"] = UNSURE } do
    it("does not repeat a write after " .. what, function()
      local node <close> = mock { { bytes }, { "OK\n" } }
      local db = connect(node)
      check.fails(UNKNOWN, "may or may not have happened", db:put("T", KEY))
      assert.is_nil(db:get("T", KEY))
      assert.are.same({ { PUT }, { GET } }, node:requests())
    end)
  end

  it("repeats a write at the next node only if it had no effect", function()
    local first <close> = mock { { NOT_LEADER } }
    local second <close> = mock { { "OK\n", "ERR ServiceUnavailable stopping\n" } }
    local db = connect(first, second)
    assert.is_true(db:put("T", KEY))
    check.fails("ServiceUnavailable", "stopping", db:put("T", KEY))
    assert.are.same({ { { PUT } }, { { PUT, PUT } } }, { first:requests(), second:requests() })
  end)

  it("repeats a write with a token until its outcome is known", function()
    local node <close> = mock { { CLOSE }, { UNSURE }, { "ERR TransactionInProgressException wait\n" }, { "OK 5\n" } }
    assert.are.equal(5, connect(node):call("f", nil, { token = "t" }))
    assert.are.same({ { CALL }, { CALL }, { CALL }, { CALL } }, node:requests())
  end)

  it("does not let a later refusal hide that a write may have been applied", function()
    local scripts = { { CLOSE } }
    for i = 2, 20 do scripts[i] = { NOT_LEADER } end
    local node <close> = mock(scripts)
    check.fails(UNKNOWN, "", impatient(connect(node), 300):call("f", nil, { token = "t" }))
  end)

  for _, code in ipairs { "AccessDeniedException", "MissingAuthenticationTokenException" } do
    it("does not take " .. code .. " for the outcome of an earlier attempt", function()
      local node <close> = mock { { CLOSE }, { "ERR " .. code .. " no\n" }, { "OK 5\n" } }
      assert.are.equal(5, connect(node):call("f", nil, { token = "t" }))
    end)
  end

  it("sends no pipeline whose function has closed the database", function()
    local node <close> = mock { {}, { "OK\n" } }
    local db = connect(node)
    local function fill(p)
      p:put("T", KEY)
      db:close()
    end
    check.raises("the database is closed", function() db:pipeline(fill) end)
    assert.are.same({ {} }, node:requests())
  end)

  it("times out, and does not take the late reply for the next request's", function()
    local node <close> = mock { { "", 'OK {"late":true}\n' }, { "OK\n" } }
    local db = connect(node)
    check.fails("TimeoutException", node.address, impatient(db, 100):get("T", KEY, RETURN))
    assert.is_nil(impatient(db, 120000):get("T", KEY))
    check.fails(UNKNOWN, "timed out", impatient(db, 100):put("T", KEY))
  end)

  it("reports a malformed reply, and leaves that connection", function()
    local replies = { "NO\n", "OK \n", "OK 5\n", "OK {\n", 'OK {"a":1}x\n', 'OK {"a":01}\n', 'OK {"a":1e999}\n',
      'OK {"a":"\\ud800"}\n', 'OK {"a":{"$binary":"?"}}\n', 'OK {"a":{"$set":[]}}\n', "ROW {}\nOK\n", "END {}\n",
      "ERR\n", "ERR X\n", "OK " .. ('{"a":'):rep(500) .. "\n", "HTTP/1.1 400 Bad Request\r\n" }
    local scripts = {}
    for i, bytes in ipairs(replies) do scripts[i] = { bytes } end
    local node <close> = mock(scripts)
    local db = connect(node)
    for _ in ipairs(replies) do check.fails("ProtocolException", "malformed reply", db:get("T", KEY, RETURN)) end
    assert.are.equal(#replies, #node:requests())
  end)

  it("leaves a connection on which more arrived than it asked for", function()
    local node <close> = mock { { 'OK\nOK {"stray":true}\n' }, { "OK\n" } }
    local db = connect(node)
    assert.are.same({}, { db:get("T", KEY), db:get("T", KEY) })
  end)

  it("repeats the rest of a pipeline only if all of it may be repeated", function()
    local function two_puts(p)
      p:put("T", KEY)
      p:put("T", KEY)
    end
    local node <close> = mock { { "OK\n", NOT_LEADER }, { "OK\n", NOT_LEADER, "OK\n" }, { "OK\n", CLOSE } }
    local db = connect(node)
    assert.are.same({ { true, n = 1 }, { true, n = 1 } }, db:pipeline(two_puts))
    local overtaken, broken = db:pipeline(two_puts), db:pipeline(two_puts)
    assert.are.same({ "NotLeaderException", true }, { overtaken[1][3], overtaken[2][1] })
    assert.are.same({ true, UNKNOWN }, { broken[1][1], broken[2][3] })
    assert.are.same({ { PUT, PUT }, { PUT, PUT, PUT }, { PUT, PUT } }, node:requests())
  end)

  it("sends no more of a pipeline after an unknown outcome", function()
    local node <close> = mock { { CLOSE } }
    local results = connect(node):pipeline(function(p)
      for _ = 1, 2 do p:put("T", { Id = ("x"):rep(20000) }) end
    end)
    assert.are.same({ UNKNOWN, "ConnectionException" }, { results[1][3], results[2][3] })
    assert.are.equal(1, #node:requests())
  end)

  it("stays with its database", function()
    local first <close> = mock { { CLOSE }, { "OK\n" } }
    local stranger <close> = mock { identity = "other" }
    local db = connect(first, stranger)
    assert.is_nil(db:get("T", KEY))
    first:requests()
    check.fails("WrongDatabaseException", "(other)", db:put("T", KEY))
    check.fails("WrongDatabaseException", "(one)",
      perilune.connect { stranger.address, database = "one", timeout_ms = 120000 })
    assert.are.same({ {}, {}, {} }, stranger:requests())
  end)

  it("goes on waiting for a record at another node when a stopping node ends the TAIL", function()
    local ended = 'END {"count":0,"position":"p"}\n'
    local record = 'ROW {"event":"insert","shard":0,"sequence":"1","at":1,"keys":{"Id":7}}\n'
    local stopping <close> = mock { { ended, ended .. CLOSE }, { CLOSE } }
    local other <close> = mock { { record .. 'END {"count":1,"position":"q"}\n' } }
    local tail = assert(connect(stopping, other):tail("Notes", { wait_ms = 120000 }))
    assert.are.same({ Id = 7 }, tail().keys)
    assert.are.same({ { "TAIL Notes FROM p" } }, other:requests())
  end)

  it("names every node that it could not reach", function()
    local gone, also_gone = mock {}, mock {}
    gone:requests()
    also_gone:requests()
    local db, message, code = perilune.connect { gone.address, also_gone.address }
    check.fails("ConnectionException", gone.address, db, message, code)
    check.fails("ConnectionException", also_gone.address, db, message, code)
  end)
end)

describe("a client in an outage", function()
  local NOW_MS, REFUSED, DOWN = 1000000000000, "ERR WriteRejectedException refused\n", "ERR ServiceUnavailable down\n"

  local function missed(time_ms)
    return ("ERR DeadlineExceededException the deadline has passed: the database's time is %d\n"):format(time_ms)
  end

  local function then_always(scripts, bytes)
    for _ = 1, 100 do scripts[#scripts + 1] = { bytes } end
    return mock(scripts)
  end

  it("does not say that a token is unused, because another process may have used it", function()
    local node <close> = then_always({}, DOWN)
    local db = connect(node)
    check.fails(UNKNOWN, "", impatient(db, 300):call("f", nil, { token = "outage" }))
    node:requests()
    check.fails(UNKNOWN, node.address, impatient(db, 120000):call("f", nil, { token = "no node" }))
    check.fails("ConnectionException", node.address, db:call "f")
    local results = db:pipeline(function(p)
      p:put("T", { Id = ("x"):rep(40000) })
      p:call("f", nil, { token = "unsent" })
    end)
    assert.are.same({ "ConnectionException", UNKNOWN }, { results[1][3], results[2][3] })
  end)

  it("keeps asking whether a lost attempt has committed before it reports a refusal", function()
    local node <close> = mock {
      { missed(NOW_MS), CLOSE }, { missed(NOW_MS), REFUSED, DOWN }, { CLOSE }, { missed(NOW_MS + 200000) } }
    local db = connect(node)
    db.session.outwait = function() end -- the mock's time jumps instead
    check.fails("WriteRejectedException", "refused", db:call("f", nil, { token = "asks again" }))
  end)

  it("names what has kept it from finding that out", function()
    local node <close> = mock { { missed(NOW_MS), CLOSE }, { REFUSED, "YES\n" } }
    local db = connect(node)
    db.session.outwait = function() end
    check.fails(UNKNOWN, "malformed reply", db:call("f", nil, { token = "cannot ask" }))
  end)

  it("reports a time-out when its attempts have missed their deadlines", function()
    local node <close> = mock { { missed(NOW_MS), missed(NOW_MS + 200000) } }
    local db, now_ms, attempts = connect(node), transport.now_ms, 0
    local attempt = db.session.attempt
    finally(function() transport.now_ms = now_ms end)
    -- The time runs out between two attempts. During one, that would leave its outcome unknown.
    db.session.attempt = function(...)
      attempt(...)
      attempts = attempts + 1
      if attempts == 2 then transport.now_ms = function() return now_ms() + db.session.timeout_ms end end
    end
    check.fails("TimeoutException", "timed out", db:call("f", nil, { token = "late" }))
  end)

  it("repeats reads and writes with a token while a balancer closes new connections", function()
    local shut = { closes_at_once = true }
    local node <close> = mock { { CLOSE }, shut, shut, { 'OK {"Id":1}\n', DOWN }, shut,
      { "OK 5\n", NOT_LEADER }, shut }
    local db = connect(node)
    assert.are.same(KEY, db:get("T", KEY))
    assert.are.equal(5, db:call("f", nil, { token = "balanced" }))
    check.fails("ConnectionException", node.address, db:put("T", KEY))
  end)
end)

describe("a client of a server that restarts", function()
  -- A cache refuses TAIL.
  it("writes and tails on, without a failure #uncached", function()
    local folder, address = server.new_folder(), cluster.free_address()
    local function start()
      return assert(server.start(folder .. "/log", "--listen", address, "--data", folder .. "/data",
        "--scripts", rig.TABLES))
    end
    local running = start()
    finally(function()
      running:stop()
      server.remove(folder)
    end)
    local db = connect(running)
    local tail = assert(db:tail "Notes")
    assert(db:put("Notes", { Id = "before" }))
    assert.are.equal("before", tail().keys.Id)
    running:stop()
    running = start()
    assert(db:put("Notes", { Id = "after" }))
    assert.are.equal("after", tail().keys.Id)
  end)
end)

describe("a client of a cluster #long #direct", function()
  local NAMES = { "n1", "n2", "n3" }

  it("applies nothing twice, and tails each record once, through ten failovers", function()
    local addresses = {}
    for i, name in ipairs(NAMES) do
      addresses[i] = cluster.free_address()
      addresses[name] = addresses[i]
    end
    local folder, nodes = cluster.open(function(name, line)
      return "exec " .. line:gsub("127%.0%.0%.1:0", addresses[name], 1)
    end)
    local writer
    local function stop_writer()
      server.execute("touch " .. folder .. "/stop")
      return writer and writer:read "a"
    end
    finally(function()
      stop_writer()
      cluster.close()
    end)
    cluster.start("n1", { "--bootstrap-expect", "1", "--name", "n1", "--partitions", "4" })
    cluster.must 'CREATE Counters {"partition_key":"Id:N","stream":"keys_only"}'
    for i = 2, 3 do cluster.start(NAMES[i], { "--join", nodes.n1.peer }) end
    cluster.wait_for_list(cluster.ALL_VOTE)

    writer = assert(io.popen(("env -u LUA_CPATH lua5.4 tests/lua/client/writer.lua %s %s 2>&1; touch %s/ended")
      :format(folder, table.concat(addresses, " "), folder)))
    local function wait_for_writes()
      local before = lfs.attributes(folder .. "/progress", "size") or 0
      cluster.wait_until("the client writes", function()
        if lfs.attributes(folder .. "/ended") then error(writer:read "a" .. cluster.logs()) end
        return (lfs.attributes(folder .. "/progress", "size") or 0) > before + 3
      end)
    end
    local function leader_other_than(old)
      local leader
      cluster.wait_until("there is a new leader", function()
        local said = nodes[old == "n1" and "n2" or "n1"]:shell("-c", "NODES")
        for row in said:gmatch "%b{}" do
          if row:find '"role":"leader"' and not row:find('"node":"' .. old) then leader = row:match '"node":"(.-)"' end
        end
        return leader, said
      end)
      return leader
    end

    for round = 1, 10 do
      wait_for_writes()
      local old = leader_other_than "none"
      if round % 5 == 0 then
        server.pause(nodes[old].pid)
        local _ <close> = setmetatable({}, { __close = function() server.execute("kill -CONT " .. nodes[old].pid) end })
        leader_other_than(old)
        wait_for_writes()
      else
        cluster[round % 5 == 3 and "stop" or "kill"](old)
        leader_other_than(old)
        cluster.start(old)
      end
    end
    wait_for_writes()
    assert.matches("^ok", stop_writer())
  end)
end)
