--- db:wait, at every kind of node. No test can end by its own long wait, so a missed change makes it hang.
local cluster = require "cluster"
local deployments = require "deployments"
local eventually = require "eventually"
local line_client = require "line_client"
local perilune = require "perilune"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local socket = require "socket"
local trio = require "trio"

local MODULE = [[
  local function first(db, source, q) return db:query_page(source, { Q = q }, { limit = 1 }).items[1] end
  return { table = "Jobs", partition_key = "Q:S", sort_key = "N:N", ttl = "Ends",
    indexes = { ByDue = { sort_key = "Due:N" }, ByTag = { partition_key = "Tag:S" } },
    procedures = {
      peek = function(db, args)
        local job = first(db, "Jobs", args.q)
        if not job then db:wait() end
        return job and job.N
      end,
      take = function(db, args)
        local job = first(db, "Jobs", args.q)
        if not job then return db:wait() end
        db:delete("Jobs", { Q = job.Q, N = job.N })
        return job.N
      end,
      lease = function(db, args)
        local job, now = first(db, "Jobs/ByDue", args.q), perilune.now()
        if not job or job.Due > now then return db:wait(job and job.Due) end
        db:update("Jobs", { Q = job.Q, N = job.N }, { set = { Due = now + 3600 } })
        return job.N
      end,
      absent = function(db, args)
        db:update("Jobs", { Q = args.q, N = 0 }, "ADD Runs 1")
        if db:get("Jobs", { Q = args.q, N = 1 }) then pcall(db.wait, db) return "there" end
        return "gone"
      end,
      tagged = function(db, args) return db:count("Jobs/ByTag", { Tag = args.tag }) > 0 or db:wait() end,
      sleep = function(db, args) db:wait(args.time) return "old" end,
      just_ahead = function(db, args)
        local now = perilune.now()
        db:wait(args.decimal and perilune.number(("%.3f00000000000001"):format(now)) or now + 2 ^ -22)
      end,
      slow_count = function(db, args)
        local count = db:count("Jobs", { Q = args.q })
        for _ = 1, 300000 do end
        if args.other then db:get("Jobs", { Q = args.other, N = 1 }) end
        db:wait()
        return count
      end,
      repeated = function(_, args) return string.rep(args.text, 2) end,
    } }]]

local deployment, nodes, front, cache, db, clients

local function metric(name)
  local sum = 0
  for _, node in pairs(nodes) do
    local client <close> = not node.down and line_client.connect(node.address)
    sum = sum + (client and client:ask("STATS"):match('"procedures":{[^}]-"' .. name .. '":(%d+)') or 0)
  end
  return sum
end

local function await_parked(count)
  eventually(count .. " calls wait", function() return metric "waiting" == count, metric "waiting" end)
end

local function connect()
  clients[#clients + 1] = line_client.connect(front.address)
  return clients[#clients]
end

local function park(line, count)
  local client = connect()
  for i = 1, count or 1 do client:send("%s%s WAIT 600000", count and "#t " or "", (line:gsub("%$", i))) end
  await_parked(count or 1)
  return client
end

local function curl(prefer, name, body)
  return io.popen(("curl -s --noproxy '*' -H 'Content-Type: application/json' -H 'Prefer: %s' -d '%s' %s/call/%s")
    :format(prefer, body, front.http, name))
end

local function open(kind, ...)
  deployment, cache, clients = nil, nil, {}
  if kind == "follower" then
    nodes = trio.open({ jobs = MODULE }, "--election-timeout-ms", "2000")
    front = nodes[trio.followers()]
  elseif kind == "ring" then
    nodes = select(2, ring.open("--voters", "1", "--partitions", "8", "--election-timeout-ms", "2000",
      "--scripts", scratch.scripts { ["jobs.lua"] = MODULE }))
    ring.start_in_zones(4)
    ring.wait_for_balance("n1", 4)
    front = nodes.n1
  else
    deployment = deployments.open("server", { ["jobs.lua"] = MODULE }, ...)
    nodes = { deployment.node }
    cache = kind == "cache" and server.start_cache(deployment.folder .. "/cache.log", deployment.node,
      "--max-in-flight", "16")
    front = cache or deployment.node
  end
  db = assert(perilune.connect { front.address, timeout_ms = 120000, silence_ms = 120000 })
end

local function hang_up()
  while clients[1] do table.remove(clients):close() end
end

local function close()
  hang_up()
  db:close()
  local code = cache and cache:stop() or 0
  if deployment then deployment:close() else cluster.close() end
  assert.are.equal(0, code)
end

for _, way in ipairs { "server #threads", "cache #long", "follower #long", "ring #long" } do
  local kind = way:match "%a+"
  describe("a waiting call #direct at a " .. way, function()
    lazy_setup(function() open(kind) end)
    lazy_teardown(close)
    after_each(function()
      hang_up()
      await_parked(0)
    end)

    it("gives its empty answer without WAIT, and when its time is used up", function()
      assert.are.equal("OK null", connect():ask 'CALL peek {"q":"none"}')
      local began = socket.gettime()
      assert.are.same({}, { db:call("peek", { q = "none" }, { wait_ms = 100 }) })
      assert.is_true(socket.gettime() - began >= 0.09)
      assert.are.equal('"old"\n', (front:shell("-c", "CALL sleep WAIT 10")))
    end)

    it("answers all readers after a put, and lets other requests pass meanwhile", function()
      local client = park('CALL peek {"q":"chat","reader":$}', 30)
      assert.are.equal("OK", client:ask 'PUT Jobs {"Q":"other","N":1}')
      assert(db:put("Jobs", { Q = "chat", N = 7 }))
      for _ = 1, 30 do assert.are.equal("#t OK 7", client:reply()) end
    end)

    it("gives each job to one worker", function()
      local client, taken = park('CALL take {"q":"many"} TOKEN "many$"', 20), {}
      for n = 1, 20 do assert(db:put("Jobs", { Q = "many", N = n })) end
      for _ = 1, 20 do taken[tonumber(client:reply():match "^#t OK (%d+)")] = true end
      for n = 1, 20 do assert.is_true(taken[n]) end
    end)

    it("answers a known token at once", function()
      local client = park 'CALL take {"q":"once"} TOKEN "once"'
      assert(db:put("Jobs", { Q = "once", N = 3 }))
      assert.are.equal("OK 3", client:reply())
      assert.are.equal("OK 3", client:ask 'CALL take {"q":"once"} WAIT 600000 TOKEN "once"')
    end)

    it("answers every copy of a call as soon as one has committed their token", function()
      local client = park('CALL take {"q":"copies"} TOKEN "copies"', 3)
      assert(db:put("Jobs", { Q = "copies", N = 4 }))
      for _ = 1, 3 do assert.are.equal("#t OK 4", client:reply()) end
      client = park 'CALL peek {"q":"copies"} TOKEN "empty"'
      assert.are.equal("OK null", connect():ask 'CALL peek {"q":"copies"} TOKEN "empty"')
      assert.are.equal("OK null", client:reply())
    end)

    it("does not fail with a conflict while it only reads data that keeps changing", function()
      local writer, client = connect(), connect()
      assert.are.equal("OK", writer:ask 'PUT Jobs {"Q":"busy","N":1}')
      client:send 'CALL slow_count {"q":"busy"} WAIT 1000'
      client:send 'CALL slow_count {"q":"busy","other":"x"} WAIT 500'
      client:send 'PUT Jobs {"Q":"counted","N":1}'
      repeat
        for _ = 1, 20 do assert.are.equal("OK", writer:ask 'UPDATE Jobs {"Q":"busy","N":1} ADD V 1') end
      until db:get("Jobs", { Q = "counted", N = 1 })
      assert.are.same({ "OK 1", "OK 1" }, { client:reply(), (client:reply()) })
    end)

    it("does not count towards --max-in-flight", function()
      local count = kind == "cache" and 30 or 1100 -- a cache needs a connection for each, and has a lower limit here
      local client = park('CALL peek {"q":"crowd"}', count)
      client:send '#p PUT Jobs {"Q":"crowd","N":1}'
      local replies = {}
      for _ = 0, count do
        local reply = client:reply()
        replies[reply] = (replies[reply] or 0) + 1
      end
      assert.are.same({ ["#p OK"] = 1, ["#t OK 1"] = count }, replies)
    end)

    it("commits only its last run, even inside pcall", function()
      assert(db:put("Jobs", { Q = "runs", N = 1 }))
      local client = park 'CALL absent {"q":"runs"}'
      for v = 1, 30 do assert(db:put("Jobs", { Q = "runs", N = 1, V = v })) end
      assert(db:delete("Jobs", { Q = "runs", N = 1 }))
      assert.are.equal('OK "gone"', client:reply())
      assert.are.equal(1, db:get("Jobs", { Q = "runs", N = 0 }, { consistent = true }).Runs)
    end)

    it("runs again at the given time", function()
      local client = park 'CALL lease {"q":"timer"}'
      local due = perilune.now() + 0.2
      assert(db:put("Jobs", { Q = "timer", N = 1, Due = due }))
      assert.are.equal("OK 1", client:reply())
      assert.is_true(perilune.now() >= due - 0.01)
    end)

    it("waits for a time that is ahead of perilune.now() by the least that a number can be", function()
      for _, decimal in ipairs { false, true } do
        local began = socket.gettime()
        assert(db:call("just_ahead", { decimal = decimal }, { wait_ms = 500 }))
        assert.is_true(socket.gettime() - began >= 0.49, decimal)
      end
    end)

    it("notices an expiry, and an entry of a global index #long", function()
      local client = park 'CALL tagged {"tag":"red"}'
      assert(db:put("Jobs", { Q = "brief", N = 1, Ends = os.time() + 2 }))
      assert(db:put("Jobs", { Q = "tagged", N = 1, Tag = "red" }))
      assert.are.equal("OK true", client:reply())
      assert.are.equal("gone", db:call("absent", { q = "brief" }, { wait_ms = 600000 }))
    end)

    it("takes nothing once its client has left, even with a request behind it", function()
      park('CALL take {"q":"left"}'):send "PING"
      hang_up()
      await_parked(0)
      if kind == "ring" then return end -- a call that polls is not always parked
      assert(db:put("Jobs", { Q = "left", N = 1 }))
      assert.are.equal(1, db:call("take", { q = "left" }))
    end)

    if kind == "server" then
      it("takes no job that is put after its client has left, although the server sees both at once", function()
        for n = 1, 6 do
          local producer, worker = connect(), park 'CALL take {"q":"both"}'
          producer:ask "PING"
          server.pause(front.pid)
          producer:send "PING"
          if n % 2 == 0 then worker:send "PING" end -- The end of the connection is then behind unread bytes.
          table.remove(clients):close()
          producer:send('PUT Jobs {"Q":"both","N":%d}', n)
          server.execute("kill -CONT " .. front.pid)
          await_parked(0)
          eventually("the job is there", function() return db:call("take", { q = "both" }) == n end)
        end
      end)
    end

    if kind == "server" or kind == "cache" then
      it("takes Prefer: wait", function()
        local pipe <close> = curl('a="b,wait=x", Wait = 600; c', "peek", '{"q":"http"}')
        await_parked(1)
        assert(db:put("Jobs", { Q = "http", N = 5 }))
        assert.are.equal("5", pipe:read "a")
        for _, wrong in ipairs { "wait", "wait=-1", "wait=1.5", "wait=601" } do
          local refused <close> = curl(wrong, "sleep", "{}")
          assert.matches("ValidationException.*from 0 to 600", refused:read "a")
        end
      end)
    elseif kind == "follower" then
      it("outlasts a leader that stops, and with a token one that is killed", function()
        for how, token in pairs { stop = "", kill = ' TOKEN "kill"' } do
          cluster.settled()
          front = nodes[trio.followers()]
          local client = park(('CALL take {"q":"%s"}%s'):format(how, token))
          trio.fail_over(how)
          await_parked(1)
          trio.must(('PUT Jobs {"Q":"%s","N":1}'):format(how))
          assert.are.equal("OK 1", client:reply())
        end
      end)
    end
  end)
end

describe("a server with waiting calls #direct", function()
  after_each(close)

  it("does not run all workers for one job", function()
    open("server", "--sync", "never")
    for _, line in ipairs { 'CALL take {"q":"take","worker":$}', 'CALL lease {"q":"lease"}' } do
      local client, before = park(line, 500), metric "wakeups"
      for n = 1, 10 do
        assert(db:put("Jobs", { Q = line:match "%l+", N = n, Due = 1 }))
        assert.are.equal("#t OK " .. n, client:reply())
      end
      await_parked(490)
      assert.is_true(metric "wakeups" - before < 490)
      hang_up()
      await_parked(0)
    end
  end)

  it("runs them in the new modules after a reload, and tells them of a dropped table", function()
    open "server"
    assert(db:create_table { table = "Other", partition_key = "K:N" })
    local client = park "CALL sleep"
    deployment:reload { ["jobs.lua"] = MODULE:gsub("db:wait%(args.time%).-end",
      'if args.on then db:get(args.on, { K = 1 }) db:wait() end return "new" end') }
    assert.are.equal('OK "new"', client:reply())
    client = park 'CALL sleep {"on":"Other"}'
    assert(db:drop_table "Other")
    assert.matches("^ERR ResourceNotFoundException", client:reply())
  end)

  it("ends them when it stops", function()
    open "server"
    local client = park "CALL sleep"
    server.execute("kill " .. front.pid)
    assert.matches("^ERR ServiceUnavailable the server is stopping.*nothing was done", client:reply())
    function front.stop() return select(3, front.pipe:close()) end
  end)

  it("reports that they have done nothing when its cache stops #long", function()
    open "cache"
    local client = park "CALL sleep"
    assert.are.equal(0, cache:stop())
    cache = nil
    assert.matches("^ERR ServiceUnavailable the server is stopping.*nothing was done", client:reply())
  end)

  it("refuses a time in 1970, and explains a light userdata", function()
    open "server"
    local client = connect()
    assert.are.equal('OK "old"', client:ask 'CALL sleep {"time":1700000000} WAIT 600000')
    assert.are.equal('OK "old"', client:ask 'CALL sleep {"time":0} WAIT 600000')
    assert.matches("jobs.lua:%d+: db:wait takes a time.* 1970", client:ask 'CALL sleep {"time":5} WAIT 600000')
    assert.matches("got light userdata%): the value is null %(perilune.null%)$",
      client:ask 'CALL repeated {"text":null}')
  end)

  it("slows down a client that sends more of them than fit, but never stops it", function()
    open("server", "--client-memory-mb", "16", "--io-threads", "1", "--max-in-flight", "50")
    local client = connect()
    client:send(('#t CALL take {"q":"none"} WAIT 1\n'):rep(1999) .. '#t CALL take {"q":"none"} WAIT 1')
    for _ = 1, 2000 do assert.are.equal("#t OK", client:reply()) end
    assert.are.equal("#p OK", park("CALL sleep", 480):ask "#p PING":sub(1, 5))
  end)

  it("ends those that new access keys do not allow", function()
    local keys = scratch.scripts { keys = "root long-enough-secret admin=*\napp long-enough-secret call=*\n" }
    server.execute("chmod 600 " .. keys .. "/keys")
    open "server"
    local folder = deployment.folder
    local guarded = assert(server.start(folder .. "/log2", "--data", folder .. "/data2",
      "--scripts", deployment.scripts, "--keys-file", keys .. "/keys"))
    local root = assert(perilune.connect { guarded.address, user = "root", secret = "long-enough-secret" })
    local shell <close> = io.popen(("PERILUNE_ACCESS_KEYS=app:long-enough-secret %s shell --user app --connect %s %s")
      :format(server.program, guarded.address, "-c 'CALL sleep WAIT 100000' 2>&1"))
    local function waiting() return ((root:stats() or {}).procedures or {}).waiting end
    eventually("it waits", function() return waiting() == 1 end)
    scratch.write_scripts(keys, { keys = "root long-enough-secret admin=*\napp long-enough-secret call=peek\n" })
    server.execute("kill -HUP " .. guarded.pid)
    assert.not_matches('"old"', shell:read "a")
    eventually("it is dropped", function() return waiting() == 0 end)
    root:close()
    assert.are.equal(0, guarded:stop())
  end)

  it("refuses wrong waits, and too many", function()
    open("server", "--client-memory-mb", "16", "--io-threads", "1")
    local client = connect()
    for _, wrong in ipairs { "WAIT", "WAIT -1", "WAIT 1s", "WAIT 1 WAIT 1" } do
      assert.matches("^ERR SerializationException", client:ask("CALL sleep " .. wrong))
    end
    assert.matches("at most 600000 ms", client:ask "CALL sleep WAIT 99999999999999999999")
    assert.matches("a time in seconds", client:ask 'CALL sleep {"time":"soon"}')
    for _ = 1, 900 do client:send "#t CALL sleep WAIT 600000" end
    assert.matches("^#t ERR RequestLimitExceeded too many calls are waiting", client:reply())
    assert(db:put("Jobs", { Q = "a", N = 1 }))
    hang_up()
    eventually("there is room", function() return db:call("sleep", {}, { wait_ms = 1 }) end)
  end)
end)

describe("an embedded call that waits", function()
  after_each(scratch.clean)

  it("ends at its limit, at its time, or after an expiry", function()
    db = scratch.open { scripts = scratch.scripts { ["jobs.lua"] = MODULE } }
    assert.are.same({}, { db:call("peek", { q = "a" }, { wait_ms = 20 }) })
    assert(db:put("Jobs", { Q = "a", N = 1, Due = perilune.now() + 0.05 }))
    assert.are.equal(1, db:call("lease", { q = "a" }, { wait_ms = 600000 }))
    assert(db:put("Jobs", { Q = "a", N = 1, Ends = os.time() }))
    assert.are.equal("gone", db:call("absent", { q = "a" }, { wait_ms = 600000 }))
    assert.are.equal(1, db:get("Jobs", { Q = "a", N = 0 }).Runs)
  end)

  for name, stall in pairs {
    computes = "while true do end",
    ["awaits a response"] = "http.request { url = 'http://127.0.0.1:PORT/', timeout_ms = 300000 }",
  } do
    for kind, field in pairs {
      job = "jobs = { slow = { cron = '* * * * * *', retries = 0, run = task } }",
      webhook = "triggers = { slow = { retries = 0, deliver = function(_, ...) task(...) end } }",
    } do
      it(("interrupts a %s that %s, and repeats it outside short waits #long"):format(kind, name), function()
        local silent = assert(socket.bind("127.0.0.1", 0))
        finally(function() silent:close() end)
        local module = ([[
          local function task(db, http)
            if not db:get("Slow", { K = 1 }) then return end
            if db:update("Jobs", { Q = "runs", N = 0 }, "ADD Runs 1", { returns = "ALL_NEW" }).Runs == 1 then %s end
          end
          return { table = "Slow", partition_key = "K:N", stream = "keys_only", %s,
            procedures = { begin = function(db) db:put("Slow", { K = 1 }) end } }
        ]]):format(stall:gsub("PORT", (select(2, silent:getsockname()))), field)
        db = scratch.open { scripts = scratch.scripts { ["jobs.lua"] = MODULE, ["slow.lua"] = module },
                            script_hosts = "127.0.0.1", log = "off" }
        local function runs() return (db:get("Jobs", { Q = "runs", N = 0 }) or { Runs = 0 }).Runs end
        local wait_ms = 100
        db:call("begin", {}, { wait_ms = wait_ms })
        while runs() == 0 do
          wait_ms = wait_ms + 100
          db:call("peek", { q = "a" }, { wait_ms = wait_ms })
        end
        for _ = 1, 3 do assert.are.same({}, { db:call("peek", { q = "a" }, { wait_ms = 300 }) }) end
        assert.are.equal(1, runs())
        repeat db:run_due() until runs() > 1
        local stats = kind == "job" and db:stats().jobs or db:stats("Slow").triggers
        assert.are.equal(0, stats.slow.failures)
      end)
    end
  end

  -- The given clock skips the time of the deferral, but cannot move during a run.
  for _, kind in ipairs { "job", "webhook" } do
    it(("defers only the %s that has outlasted a wait, and lets it finish in the end #long"):format(kind), function()
      local now, slow_s = 1800000000, 0
      local started, finished, jobs, deliveries = 0, 0, 0, 0
      local function slow(task_db)
        started, now = started + 1, now + 1
        socket.sleep(slow_s)
        assert(task_db:put("Results", { K = 1 }))
        finished = finished + 1
      end
      local definition = {
        table = "Events", partition_key = "K:N", stream = "keys_only",
        procedures = { add = function(tx) tx:update("Events", { K = 1 }, "ADD N 1") end },
        jobs = { quick = { cron = "* * * * * *", run = function() jobs = jobs + 1 end } },
        triggers = { quick = { deliver = function() deliveries = deliveries + 1 end } },
      }
      if kind == "job" then
        definition.jobs.slow = { cron = "* * * * * *", retries = 0, run = slow }
      else
        definition.triggers.slow = { retries = 0, deliver = function(_, task_db) slow(task_db) end }
      end
      db = assert(perilune.open { memory = true, clock = function() return now end, log = "off" })
      assert(db:create_table { table = "Results", partition_key = "K:N" })
      assert(db:define(definition))
      local SHORT_MS, LONG_MS = 100, 600000
      local function wait_until(is_done, wait_ms, pause_s)
        started, finished, jobs, deliveries = 0, 0, 0, 0
        now = now + pause_s
        for _ = 1, 100 do
          assert(db:call("add", {}, { wait_ms = wait_ms }))
          if is_done() then return { started, finished } end
        end
        error "a task has not run"
      end
      local function slow_ran() return started > 0 end
      local function others_ran() return jobs > 0 and deliveries > 0 end
      db:run_due()

      slow_s = 0.7
      assert.are.same({ 1, 0 }, wait_until(slow_ran, SHORT_MS, 1))
      assert.are.same({ 0, 0 }, wait_until(others_ran, SHORT_MS, 1))

      -- After ten seconds a short wait tries it again, and still keeps its limit.
      assert.are.same({ 1, 0 }, wait_until(slow_ran, SHORT_MS, 10))
      slow_s = 0
      wait_until(function() return finished > 0 end, SHORT_MS, 10)
      db:run_due()

      -- A job that uses up each wait, but ends within the grace period, must leave time for the webhook.
      definition.jobs.quick.paused = true
      assert(db:define(definition))
      slow_s = 0.15
      wait_until(function() return deliveries > 2 end, SHORT_MS, 1)
      slow_s = 0
      db:run_due()

      -- A long wait ends a deferral at once.
      slow_s = 0.7
      assert.are.same({ 1, 0 }, wait_until(slow_ran, SHORT_MS, 1))
      wait_until(function() return finished > 0 end, LONG_MS, 1)
      assert.are.equal(0, (kind == "job" and db:stats().jobs or db:stats("Events").triggers).slow.failures)
    end)
  end

  it("works in the program's own procedures, and nowhere else", function()
    db = scratch.open { clock = function() return 1000 end }
    local runs = 0
    assert(db:define { table = "Own", partition_key = "K:N", procedures = {
      idle = function(own) runs = runs + 1 own:wait() return runs end,
      nested = function(own) return own:call("idle", {}, { wait_ms = 1 }) end } })
    assert.is_true(db:call("idle", {}, { wait_ms = 600000 }) > 1)
    assert.matches("only for clients", select(2, db:call "nested"), nil)
    assert.error_matches(function() db:wait() end, "only allowed in a procedure")
  end)
end)
