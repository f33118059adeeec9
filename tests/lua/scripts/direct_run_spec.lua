--- Procedures that run on the shard's thread, and those that must leave it.
local eventually = require "eventually"
local line_client = require "line_client"
local scratch = require "scratch"
local serial = require "serial"
local server = require "server"
local surroundings = require "surroundings"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()
local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or os.getenv "PL_QUICK" and 9 or 30

-- A call with `warm` needs a dry run, after which the next calls of its procedure run directly.
local MODULE = [[
  local squares
  local function body(db) %s end
  local function warmed(run)
    return function(db, args)
      if args.warm then return db:delete("Lines", { id = "warm", n = 0 }, { returns = "ALL_OLD" }) and 1 end
      return run(db)
    end
  end
  return { table = "Lines", partition_key = "id:S", sort_key = "n:N", %s
    before_write = function(_, new)
      return new and new.by and { id = new.id, n = new.n, by = perilune.writer() } or true
    end,
    procedures = { p = warmed(body),
      add = warmed(function(db) db:update("Lines", { id = "a", n = 1 }, "ADD v 1") end) } }]]

local folder, scripts, running, client

local function serve(...)
  running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts,
    "--partitions", "2", "--trigger-time-ms", "120000", ...))
  client = line_client.connect(running.address)
end

local function start(body, fields, ...)
  scripts = scratch.scripts { ["lines.lua"] = MODULE:format(body, fields or ""), ["lib/late.lua"] = "return 7",
    ["gate.lua"] = 'return { table = "Gate", partition_key = "id:S" }' }
  serve(...)
  for n = 1, 3 do assert.are.equal("OK", client:ask('PUT Lines {"id":"a","n":%d,"v":%d}', n, n)) end
end

local function metric(name)
  return tonumber(client:ask("STATS"):match('"procedures":{[^}]-"' .. name .. '":(%d+)')) or 0
end

local function count_in_log(text)
  return select(2, running:read_log():gsub(text, ""))
end

local function warm(name)
  assert.matches("^OK", client:ask('CALL %s {"warm":true}', name))
end

--- Call p until one call has raised the metric, and return the number of calls. A busy machine can abandon any run.
local function call_until(name, reply, raises_no)
  local calls = 0
  eventually("a call counts in " .. name, function()
    warm "p"
    local before, other = metric(name), raises_no and metric(raises_no)
    calls = calls + 1
    assert.are.equal(reply, client:ask "CALL p")
    assert.are.equal(other, raises_no and metric(raises_no))
    return metric(name) > before
  end)
  return calls
end

local function runs_directly(reply) return call_until("direct_runs", reply) end
local function is_abandoned(reply) return call_until("abandoned_runs", reply, "direct_runs") end

describe("a direct run #threads #direct", function()
  before_each(function() folder = scratch.directory() end)
  after_each(function()
    client:close()
    local code = running:stop()
    scratch.clean()
    assert.are.equal(0, code)
  end)

  it("is not chosen for a procedure that neither conflicts nor needs dry runs", function()
    start 'return db:count("Lines", { id = "a" })'
    for _ = 1, 20 do assert.are.equal("OK 3", client:ask "CALL p") end
    assert.are.equal(0, metric "direct_runs" + metric "abandoned_runs")
  end)

  it("has batches, conditions, its own writes, before_write and late modules, as on a worker", function()
    start [[local a, b = { id = "a", n = 1 }, { id = "a", n = 2 }
      db:put("Lines", { id = "b", n = 1, by = "" })
      return { #db:batch_get({ Lines = { a, b, { id = "x", n = 1 } } }).Lines,
        db:transact({ { get = "Lines", key = b } })[1].v,
        (select(3, db:delete("Lines", a, { condition = "v = 7", on_failure = "RETURN" }))),
        db:query("Lines", { id = "b" })().by, (require "lib.late") }]]
    local on_worker = client:ask "CALL p"
    assert.are.equal('OK [2,2,"ConditionalCheckFailedException","procedure",7]', on_worker)
    runs_directly(on_worker)
  end)

  it("reports an error with its line, and writes nothing", function()
    start 'db:put("Lines", { id = "b", n = 1 }) error "boom"'
    runs_directly "ERR ScriptErrorException lines.lua:2: boom"
    assert.are.equal("OK", client:ask 'GET Lines {"id":"b","n":1}')
  end)

  it("prints once", function()
    start 'print "hello"'
    assert.are.equal(runs_directly "OK", count_in_log "hello")
  end)

  it("uses the new modules after a reload", function()
    start "return 1"
    runs_directly "OK 1"
    scratch.write_scripts(scripts, { ["lines.lua"] = MODULE:format("return 2", "") })
    assert.matches("^OK", client:ask "RELOAD")
    runs_directly "OK 2"
  end)

  for what, body in pairs {
    ["a loop"] = "for _ = 1, 200000 do end",
    ["a loop that catches errors"] = "pcall(function() for _ = 1, 200000 do end end)",
    ["string.rep"] = 'local _ = ("x"):rep(5000000)',
    ["concatenation"] = 'local s = ("x"):rep(100000) for _ = 1, 5 do s = s .. s end',
    ["a pattern"] = 'local _ = ("a"):rep(1200):find "a-b"',
    ["table.sort"] = "local t = {} for i = 1, 6000 do t[i] = i * 7919 % 6007 end table.sort(t)",
    ["many requests"] = 'for _ = 1, 600 do db:get("Gate", { id = "a" }) end',
    ["converting many numbers"] = [[local t = {} for i = 1, 100 do t[i] = i + 0.5 end
      local all = {} for i = 1, 200 do all[i] = t end db:put("Gate", { id = "a", all = all })]],
    ["a scan"] = 'pcall(db.count, db, "Gate", nil, { unvalidated = true })',
  } do
    it("is abandoned without a trace for " .. what, function()
      start('print "hello" db:update("Lines", { id = "b", n = 1 }, "ADD v 1") ' .. body)
      local calls = is_abandoned "OK"
      assert.are.equal(('OK {"id":"b","n":1,"v":%d}'):format(calls), client:ask 'GET Lines {"id":"b","n":1}')
      assert.are.same({ calls, 0, 0, 0 },
        { count_in_log "hello", count_in_log "traceback", metric "conflicts", metric "failures" })
    end)
  end

  it("is abandoned for a query of many rows", function()
    start 'return db:count("Lines", { id = "b" })'
    for n = 1, 2500 do client:send('PUT Lines {"id":"b","n":%d}', n) end
    for _ = 1, 2500 do assert.are.equal("OK", (client:reply())) end
    is_abandoned "OK 2500"
  end)

  it("is abandoned for an item of many numbers", function()
    start 'return #db:get("Gate", { id = "a" }).all'
    assert.are.equal("OK", client:ask('PUT Gate {"id":"a","all":[%s0]}', ("0.5,"):rep(20000)))
    is_abandoned "OK 20001"
  end)

  it("is abandoned for a search, also if the function catches errors", function()
    start('return select(2, pcall(db.search, db, "Lines/Near", { 1, 0 }))[1].item.n',
      'indexes = { Near = { vector = "V", dimensions = 2 } },')
    assert.are.equal("OK", client:ask 'PUT Lines {"id":"b","n":7,"V":[1,0]}')
    is_abandoned "OK 7"
  end)

  it("is abandoned before it reads a table whose throughput is enforced", function()
    start('return db:get("Lines", { id = "a", n = 2 }).v', "throughput = { read = 1000, write = 1000 },")
    is_abandoned "OK 2"
  end)

  it("leaves no half-filled cache behind", function()
    start [[if not squares then
        squares = {}
        for i = 1, 50000 do squares[i] = i * i end
      end
      return #squares]]
    is_abandoned "OK 50000"
    is_abandoned "OK 50000"
  end)

  it("leaves nothing behind in a module that is too large to roll back on the shard", function()
    start([[if not large.is_full then
        large.is_full = true
        large[1] = db:count("Lines", nil, { unvalidated = true })
      end
      return large[1] + #large]], "ttl = (function() large = {} for i = 1, 5000 do large[i] = 0 end end)(),")
    for _ = 1, 3 do is_abandoned "OK 5003" end
  end)

  it("is seldom tried for a procedure that is always long, and still chosen for others", function()
    start 'db:delete("Lines", { id = "b", n = 1 }, { returns = "ALL_OLD" }) for _ = 1, 200000 do end'
    for _ = 1, 60 do assert.are.equal("OK", client:ask "CALL p") end
    assert.is_true(metric "abandoned_runs" >= 1 and metric "abandoned_runs" < 10)
    eventually("add runs directly", function()
      warm "add"
      return metric "direct_runs" > 0
    end)
  end)

  it("lets writes go on beside a function that does not end", function()
    start 'print "begun" while not db:get("Gate", { id = "open" }) do end'
    warm "p"
    local caller <close> = line_client.connect(running.address):send "CALL p"
    eventually("it runs on a worker", function() return count_in_log "begun" > 0 end)
    assert.are.equal(1, metric "abandoned_runs")
    assert.are.equal("OK", client:ask 'PUT Gate {"id":"open"}')
    assert.matches("^OK$", (caller:reply()))
  end)

  it("gives way to a function on a worker that keeps conflicting", function()
    start [[local function clock() return db:scan("Gate", { unvalidated = true })().n end
      local began = clock()
      db:get("Lines", { id = "a", n = 1 })
      print "paused"
      while clock() == began do end
      db:put("Gate", { id = "clock", n = -1 })]]
    client:ask 'PUT Gate {"id":"clock","n":0}'
    local caller <close> = line_client.connect(running.address):send "CALL p"
    local adder <close> = line_client.connect(running.address)
    local runs = 0
    warm "add"
    eventually("p has ended", function()
      if count_in_log "paused" > runs then
        runs = runs + 1
        adder:send '#a CALL add\n#a UPDATE Gate {"id":"clock"} ADD n 1'
      end
      return metric "conflicts" == 10 or client:ask('GET Gate {"id":"clock"}'):find "%-1"
    end)
    assert.are.equal("OK", (caller:reply()))
    for _ = 1, 2 * runs do assert.are.equal("#a OK", (adder:reply())) end
    assert.matches('"v":' .. 1 + runs, client:ask 'GET Lines {"id":"a","n":1}')
  end)

  it("is not needed by a long reader, which gets a snapshot after one conflict", function()
    start [[db:count("Gate", nil, { unvalidated = true })
      local first, last = db:get("Lines", { id = "a", n = 1 }).v, { id = "a", n = 3 }
      for _ = 1, 2000000 do end
      return { first + db:get("Lines", last).v, first + db:batch_get({ Lines = { last } }).Lines[1].v,
        first + db:query("Lines", last)().v }]]
    local MOVE = '#w TRANSACT [{"update":"Lines","key":{"id":"a","n":1},"set":"ADD v 1"},' ..
      '{"update":"Lines","key":{"id":"a","n":3},"set":"ADD v -1"}]'
    eventually("a call has had a conflict", function()
      local before, reply = metric "conflicts", client:ask("#r CALL p\n" .. MOVE)
      while reply:find "^#w OK" do reply = client:ask(MOVE) end
      client:reply()
      assert.are.equal("#r OK [4,4,4]", reply)
      assert.is_true(metric "conflicts" - before <= 1)
      return metric "conflicts" - before == 1
    end)
  end)

  it("gives way to a long call that fails after a write, which a snapshot does not help", function()
    start [[db:count("Gate", nil, { unvalidated = true })
      db:put("Gate", db:get("Lines", { id = "a", n = 1 }))
      for _ = 1, 1000000 do end
      error "boom"]]
    eventually("a call has had two conflicts", function()
      local began = os.time()
      local before, reply = metric "conflicts", client:ask "#r CALL p\n#w CALL add"
      while reply:find "^#w OK" do reply = client:ask "#w CALL add" end
      client:reply()
      -- A run loses its priority after 250 ms, so four slow ones may all conflict.
      assert(reply:find "^#r ERR ScriptErrorException .*boom" or os.time() > began, reply)
      return metric "conflicts" - before >= 2
    end)
  end)

  it("lets readers succeed beside plain writes to their rows", function()
    start [[local sum = db:count("Lines", { id = "b" }) -- a single read would never conflict
      for line in db:query("Lines", { id = "a" }) do sum = sum + line.v end
      return sum]]
    local MOVE = '#w TRANSACT [{"update":"Lines","key":{"id":"a","n":1},"set":"ADD v 1"},' ..
      '{"update":"Lines","key":{"id":"a","n":3},"set":"ADD v -1"}]\n'
    eventually("a reader has run directly", function()
      client:send(("#r CALL p\n" .. MOVE:rep(3)):rep(100) .. "#w PING")
      for _ = 1, 401 do
        local reply = client:reply()
        assert(reply == "#r OK 6" or reply:find "^#w OK", reply)
      end
      return metric "direct_runs" > 0
    end)
  end)

  it("is serializable beside workers and shows only durable writes, through kills, with seed " .. SEED, function()
    local history, direct_runs = serial.new(), 0
    local function kill()
      direct_runs = direct_runs + metric "direct_runs"
      client:close()
      running:kill()
      serve()
    end
    math.randomseed(SEED)
    scripts = scratch.scripts(serial.SCRIPTS)
    serve()
    for round = 1, ROUNDS do
      local answered, open = serial.send(running.address, history:new_calls(100, true), round % 3 == 0 and kill)
      local shown = 0
      for _, call in ipairs(answered) do -- replies keep the order of their commits
        assert(not call.writes or call.n >= shown, "a reply has shown a write that was not durable")
        shown = math.max(shown, call.n)
      end
      while #open > 0 do open = select(2, serial.send(running.address, open)) end
    end
    history:check(client)
    assert.is_true(direct_runs > 0)
  end)
end)

describe("a server with so many cores that it watches the load of its shard #direct", function()
  it("runs each call once", function()
    folder = scratch.directory()
    surroundings.set_core_count(folder .. "/around", 16)
    scripts = scratch.scripts { ["lines.lua"] = MODULE:format(
      'return db:update("Lines", { id = "a", n = 1 }, "ADD v 1", { returns = "ALL_NEW" }).v', "") }
    running = assert(server.start_by(("echo $$; exec env %s %s serve --listen 127.0.0.1:0 --http off --data %s/data " ..
      "--scripts %s 2>%s/log"):format(surroundings.environment(folder .. "/around"), server.program, folder, scripts,
      folder)))
    client = line_client.connect(running.address)
    finally(function()
      client:close()
      running:stop()
      scratch.clean()
    end)
    for round = 0, 5 do -- it takes a sample every 1,024 calls
      for _ = 1, 200 do client:send "CALL p" end
      for i = 1, 200 do assert.are.equal("OK " .. 200 * round + i, (client:reply())) end
    end
    assert.is_true(metric "direct_runs" > 0)
  end)
end)
