--- Direct runs that evaluate each write only once, and what may come between such a run and its commit.
local cluster = require "cluster"
local eventually = require "eventually"
local line_client = require "line_client"
local regions = require "regions"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local surroundings = require "surroundings"
local trio = require "trio"

-- A call with `warm` needs a dry run, after which the next calls run directly. It is not eager, because of its table.
local MODULE = [[
  local function body(db, args) %s end
  return { table = "Lines", partition_key = "id:S", sort_key = "n:N", %s procedures = { p = function(db, args)
    if args.warm then return db:delete("Names", { id = "warm", n = 0 }, { returns = "ALL_OLD" }) and 1 end
    return body(db, args)
  end } }]]

local NAMES = [[return { table = "Names", partition_key = "id:S", sort_key = "n:N",
  indexes = { ByName = { sort_key = "name:S", unique = true } } }]]

-- It stamps each item with the number of its runs.
local STAMPS = [[local runs = 0
  return { table = "Stamps", partition_key = "id:S", before_write = function(_, new)
    runs = runs + 1
    return { id = new.id, stamp = runs }
  end }]]

-- Its run on a worker reads an item of Lines, and then waits until the clock in Gate has moved.
local GATE = [[return { table = "Gate", partition_key = "id:S", procedures = { slow = function(db)
  local function clock() return db:scan("Gate", { unvalidated = true })().n end
  local began = clock()
  db:get("Lines", { id = "a", n = 1 })
  print "paused"
  while clock() == began do end
  db:put("Gate", { id = "clock", n = -1 })
end } }]]

local ADD = 'local sum = db:update("Lines", { id = "a", n = 1 }, { add = { v = 1 } }, { returns = "ALL_NEW" }).v '

local folder, scripts, running, client

local function serve(...)
  running = assert(server.start_with(surroundings.environment(folder .. "/around"), folder .. "/log",
    "--data", folder .. "/data", "--scripts", scripts, "--partitions", "1", "--trigger-time-ms", "120000", ...))
  client = line_client.connect(running.address)
end

local function start(body, fields, ...)
  scripts = scratch.scripts { ["lines.lua"] = MODULE:format(body, fields or ""), ["names.lua"] = NAMES,
    ["stamps.lua"] = STAMPS, ["gate.lua"] = GATE }
  serve(...)
end

local function metric(name)
  return tonumber(client:ask("STATS"):match('"procedures":{[^}]-"' .. name .. '":(%d+)')) or 0
end

--- Call p until a call has raised the metric, and check each reply. A busy machine can abandon any run.
local function call_until(name, check)
  local calls = 0
  eventually("a call counts in " .. name, function()
    assert.matches("^OK", client:ask 'CALL p {"warm":true}')
    local before = metric(name)
    calls = calls + 1
    check(client:ask('CALL p {"i":%d}', calls), calls)
    return metric(name) > before
  end)
  return calls
end

local function stamp_of(id) return tonumber(client:ask('GET Stamps {"id":"%s"}', id):match '"stamp":(%d+)') end

--- Start with a migration of Lines that multiplies v by 100. It stops at its first item, so the others keep v = 1.
local function start_migrating(body)
  start(body)
  assert.are.equal("OK", client:ask 'PUT Lines {"id":"a","n":0}')
  for n = 1, 100 do assert.are.equal("OK", client:ask('PUT Lines {"id":"a","n":%d,"v":1}', n)) end
  scratch.write_scripts(scripts, { ["lines.lua"] = MODULE:format(body, [[migrations = { { name = "cents",
    run = function(item) return { id = item.id, n = item.n, v = item.v * 100 } end } },]]) })
  assert.matches("^OK", client:ask "RELOAD")
  eventually("the migration stops", function() return client:ask("DESCRIBE Lines"):find '"stopped"' end)
  assert.matches('"v":1}', client:ask 'GET Lines {"id":"a","n":1}')
end

describe("an eager run #threads #direct", function()
  before_each(function()
    folder = scratch.directory()
    surroundings.fill_disk(folder .. "/around", false)
  end)
  after_each(function()
    client:close()
    local code = running:stop()
    scratch.clean()
    assert.are.equal(0, code)
  end)

  it("goes on after a failed condition, and counts it once", function()
    start(ADD .. [[return select(3, db:delete("Lines", { id = "a", n = 1 },
      { condition = "v < 0", on_failure = "RETURN" })) .. sum]])
    local calls = call_until("eager_runs", function(reply, i)
      assert.are.equal(('OK "ConditionalCheckFailedException%d"'):format(i), reply)
    end)
    assert.matches('"conditions_failed":' .. calls .. "%f[%D]", client:ask "STATS")
  end)

  it("stores the item that before_write has shown it, also if it stops being eager", function()
    start [[db:put("Stamps", { id = "a" })
      local stamp = db:get("Stamps", { id = "a" }).stamp
      db:batch_get { Lines = { { id = "a", n = 1 } } }
      return stamp]]
    call_until("direct_runs", function(reply) assert.are.equal("OK " .. stamp_of "a", reply) end)
  end)

  it("does not run before_write for an unread write of a call that is refused", function()
    start('db:put("Stamps", { id = "a" }) ' .. ADD .. 'return nil, "no"')
    call_until("direct_runs", function(reply) assert.matches("^ERR .*no$", reply) end)
    assert.are.equal("OK", client:ask 'PUT Stamps {"id":"b"}')
    assert.are.equal(1, stamp_of "b")
  end)

  it("leaves the failure of an unread write to the commit, so that the function's own refusal wins", function()
    start('db:update("Lines", { id = "b", n = 1 }, { add = { v = 1 } }) ' .. ADD .. 'return nil, "no"')
    assert.are.equal("OK", client:ask 'PUT Lines {"id":"b","n":1,"v":"text"}')
    call_until("direct_runs", function(reply) assert.matches("^ERR [%a]+ no$", reply) end)
  end)

  it("fails at its commit if an unread write has failed", function()
    start('db:update("Lines", { id = "b", n = 1 }, { add = { v = 1 } }) db:put("Lines", { id = "a", n = 1 }) ' ..
      'return db:get("Lines", { id = "a", n = 1 }).n')
    assert.are.equal("OK", client:ask 'PUT Lines {"id":"b","n":1,"v":"text"}')
    local on_worker = client:ask "CALL p"
    assert.matches("^ERR ValidationException lines.lua:1: update of Lines", on_worker)
    call_until("direct_runs", function(reply) assert.are.equal(on_worker, reply) end)
  end)

  it("finds no more room in a collection than a worker", function()
    start([[db:delete("Lines", { id = "a", n = 1 })
      db:put("Lines", { id = "a", n = 2, text = ("x"):rep(6000) }, { returns = "ALL_OLD" })]],
      'indexes = { ByV = { sort_key = "v:N" } },', "--item-collection-bytes", "10000")
    assert.are.equal("OK", client:ask('PUT Lines {"id":"a","n":1,"text":"%s"}', ("x"):rep(6000)))
    local on_worker = client:ask "CALL p"
    assert.matches("^ERR", on_worker)
    call_until("direct_runs", function(reply) assert.are.equal(on_worker, reply) end)
  end)

  it("does not pass a unique index", function()
    start(ADD .. 'db:put("Names", { id = "a", n = 2, name = "ada" }, { returns = "ALL_OLD" })')
    assert.are.equal("OK", client:ask 'PUT Names {"id":"a","n":1,"name":"ada"}')
    local on_worker = client:ask "CALL p"
    assert.matches("names.-the unique index", on_worker:lower())
    call_until("direct_runs", function(reply) assert.are.equal(on_worker, reply) end)
  end)

  it("does not compute index entries for an unread write of a call that is refused", function()
    start([[db:put("Lines", { id = "a", n = 1 }) db:put("Stamps", { id = "a" }, { returns = "ALL_OLD" })
      return nil, "no"]], [[indexes = { ByRun = { sort_key = "run:N", project = (function(runs)
        return function() runs = runs + 1 return { run = runs } end
      end)(0) } },]])
    call_until("direct_runs", function(reply) assert.matches("^ERR .*no$", reply) end)
    assert.are.equal("OK", client:ask 'PUT Lines {"id":"b","n":1}')
    assert.matches('"run":1}', select(2, client:send("SCAN Lines/ByRun"):reply())[1])
  end)

  it("is not made for a table with a vector index", function()
    start(ADD .. "return sum", 'indexes = { Near = { vector = "at", dimensions = 2 } },')
    call_until("direct_runs", function(reply, i) assert.are.equal("OK " .. i, reply) end)
    assert.are.equal(0, metric "eager_runs")
  end)

  it("does not make failed conditions free in a table with throughput", function()
    start([[return (select(3, db:delete("Lines", { id = "a", n = 1 },
      { condition = "v < 0", on_failure = "RETURN" })))]],
      "throughput = { read = 1000, write = 1 },")
    assert.are.equal("OK", client:ask('PUT Lines {"id":"a","n":1,"text":"%s"}', ("x"):rep(200000)))
    local reply
    for _ = 1, 10 do
      assert.matches("^OK", client:ask 'CALL p {"warm":true}')
      reply = client:ask "CALL p"
    end
    assert.matches("ProvisionedThroughputExceededException", reply)
  end)

  it("never shows the old shape of an item that is being migrated", function()
    start_migrating [[
      return db:update("Lines", { id = "a", n = args.i }, { add = { v = 1 } }, { returns = "ALL_NEW" }).v]]
    call_until("abandoned_runs", function(reply) assert.are.equal("OK 101", reply) end)
  end)

  it("does not overwrite what a migration changes just before the commit", function()
    start_migrating [[db:update("Lines", { id = "a", n = args.i }, { add = { v = 1 } })
      db:put("Stamps", { id = "a" }, { returns = "ALL_OLD" })]]
    call_until("direct_runs", function(reply, i)
      assert.are.equal("OK", reply)
      assert.matches('"v":101}', client:ask('GET Lines {"id":"a","n":%d}', i))
    end)
  end)

  it("leaves nothing to the next call if it is refused", function()
    start('if args.put then db:put("Lines", { id = "b", n = args.put }) return end ' .. ADD .. 'return nil, "no"')
    call_until("direct_runs", function(reply, i)
      assert.matches("^ERR .*no$", reply)
      assert.are.equal("OK", client:ask('CALL p {"put":%d}', i))
      assert.matches('"id":"b"', client:ask('GET Lines {"id":"b","n":%d}', i))
      assert.is_nil(client:ask('GET Lines {"id":"a","n":1}'):find '"v"')
    end)
  end)

  it("gives way to a function on a worker that keeps conflicting", function()
    start(ADD)
    assert.are.equal("OK", client:ask 'PUT Gate {"id":"clock","n":0}')
    local calls = call_until("eager_runs", function(reply) assert.are.equal("OK", reply) end)
    local caller <close> = line_client.connect(running.address):send "CALL slow"
    local adder <close> = line_client.connect(running.address)
    local runs = 0
    eventually("the function has ended", function()
      if select(2, running:read_log():gsub("paused", "")) > runs then
        runs = runs + 1
        adder:send '#a CALL p\n#a UPDATE Gate {"id":"clock"} ADD n 1'
      end
      return metric "conflicts" == 10 or client:ask('GET Gate {"id":"clock"}'):find "%-1"
    end)
    assert.are.equal("OK", (caller:reply()))
    for _ = 1, 2 * runs do assert.are.equal("#a OK", (adder:reply())) end
    assert.matches('"v":' .. calls + runs, client:ask 'GET Lines {"id":"a","n":1}')
  end)

  it("keeps all attributes of items and updates that are too wide for the shortcuts", function()
    start [[local item, amounts, sum = { id = "a", n = 1 }, {}, 0
      for k = 1, 17 do item["v" .. k], amounts["v" .. k] = 1, 100 end
      db:put("Lines", item)
      local new = db:update("Lines", { id = "a", n = 1 }, { add = amounts }, { returns = "ALL_NEW" })
      for name in pairs(amounts) do sum = sum + new[name] end
      return sum]]
    call_until("eager_runs", function(reply) assert.are.equal("OK " .. 17 * 101, reply) end)
  end)

  it("moves an index entry when the last of many key attributes changes", function()
    start(ADD .. "return sum",
      'indexes = { Wide = { partition_key = { "p:N", "q:N" }, sort_key = { "r:N", "s:N", "v:N" } } },')
    assert.are.equal("OK", client:ask 'PUT Lines {"id":"a","n":1,"p":1,"q":1,"r":1,"s":1,"v":0}')
    local calls = call_until("eager_runs", function(reply, i) assert.are.equal("OK " .. i, reply) end)
    local _, rows = client:send("SCAN Lines/Wide"):reply()
    assert.are.equal(1, #rows)
    assert.matches('"v":' .. calls .. "}", rows[1])
  end)

  it("is woken by a change of the item whose condition has failed", function()
    start(ADD .. [[if args.i or db:delete("Lines", { id = "b", n = 1 },
        { condition = "v = 1", on_failure = "RETURN" }) then return 1 end
      db:wait()]])
    call_until("eager_runs", function(reply) assert.are.equal("OK 1", reply) end)
    local waiter <close> = line_client.connect(running.address):send "CALL p WAIT 600000"
    eventually("the call is parked", function() return metric "waiting" == 1 end)
    assert.are.equal("OK", client:ask 'PUT Lines {"id":"b","n":1,"v":1}')
    eventually("the call is woken", function() return metric "wakeups" > 0 end)
    assert.are.equal("OK 1", (waiter:reply()))
  end)

  it("is refused on a full disk", function()
    start(ADD .. "return sum")
    local calls = call_until("eager_runs", function(reply, i) assert.are.equal("OK " .. i, reply) end)
    surroundings.fill_disk(folder .. "/around", true)
    eventually("puts are refused", function() return client:ask('PUT Lines {"id":"b","n":1}'):find "StorageFull" end)
    call_until("eager_runs", function(reply) assert.matches("^ERR StorageFullException", reply) end)
    assert.matches('"v":' .. calls, client:ask 'GET Lines {"id":"a","n":1}')
  end)

  it("is chosen for a procedure after a streak of short runs that write", function()
    start 'db:put("Lines", { id = "a", n = args.i })'
    for i = 1, 60 do assert.are.equal("OK", client:ask('CALL p {"i":%d}', i)) end
    assert.are.equal(0, metric "direct_runs" + metric "abandoned_runs")
    eventually("a call runs directly", function()
      for i = 1, 50 do assert.are.equal("OK", client:ask('CALL p {"i":%d}', i)) end
      return metric "direct_runs" > 0
    end)
  end)

  it("is not abandoned again and again for a short writer that sometimes scans", function()
    start [[if args.i % 100 == 0 then db:count("Names", nil, { unvalidated = true }) end
      db:put("Lines", { id = "a", n = 1 })]]
    for i = 1, 600 do assert.are.equal("OK", client:ask('CALL p {"i":%d}', i)) end
    assert(metric "abandoned_runs" >= 1 and metric "abandoned_runs" <= 2, metric "abandoned_runs")
  end)
end)

describe("an eager run in a cluster #long #direct", function()
  after_each(cluster.close)

  it("may or may not have happened when its node loses the lead", function()
    local nodes = trio.open { lines = MODULE:format(ADD .. "return sum", ""), names = NAMES }
    client = line_client.connect(nodes[trio.leader()].address)
    finally(function() client:close() end)
    call_until("eager_runs", function(reply) assert.matches("^OK", reply) end)
    local first, second = trio.followers()
    trio.pause(first, function()
      trio.pause(second, function()
        server.pause(nodes[first].pid, nodes[second].pid)
        assert.matches("may or may not", client:ask "CALL p")
      end)
    end)
  end)
end)

describe("an eager run in a ring #long #direct", function()
  after_each(function()
    client:close()
    ring.close()
    scratch.clean()
  end)

  local function start_ring(body, fields)
    local _, nodes = ring.open("--partitions", "8", "--voters", "1", "--groups", "2", "--trigger-time-ms", "120000",
      "--scripts", scratch.scripts { ["lines.lua"] = MODULE:format(body, fields or ""), ["stamps.lua"] = STAMPS })
    ring.start("n1", "--ring", "--bootstrap-expect", "1")
    cluster.wait_until("there are two groups", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == 2, now.step
    end)
    client = line_client.connect(nodes.n1.address)
  end

  it("does not evaluate a write of another group on what its own group has stored", function()
    start_ring [[local sum = 0
      for id = 1, 8 do
        local key = { id = tostring(id), n = 1 }
        db:update("Lines", key, { add = { v = 1 } })
        sum = sum + db:get("Lines", key).v
      end
      return sum]]
    local calls = 0
    eventually("calls run directly", function()
      for _ = 1, 10 do
        calls = calls + 1
        assert.are.equal("OK " .. 8 * calls, client:ask "CALL p")
      end
      return metric "direct_runs" >= 10
    end)
  end)

  it("is not made for a table with a global index", function()
    start_ring('db:put(args.table, { id = args.id, n = 1, v = 1 }, { returns = "ALL_OLD" })',
      'indexes = { ByV = { partition_key = "v:N" } },')
    local function count_after_puts(name, counted)
      for id = 1, 20 do assert.are.equal("OK", client:ask('CALL p {"table":"%s","id":"%d"}', name, id)) end
      return metric(counted)
    end
    eventually("calls run directly", function() return count_after_puts("Lines", "direct_runs") >= 20 end)
    assert.are.equal(0, metric "eager_runs")
    eventually("another table has eager runs", function() return count_after_puts("Stamps", "eager_runs") > 0 end)
  end)
end)

describe("an eager run in a region #long #direct", function()
  after_each(function()
    client:close()
    regions.close()
    scratch.clean()
  end)

  it("is no longer made once its table is global", function()
    local _, nodes = regions.open { us = {}, eu = {} }
    regions.start("--trigger-time-ms", "120000", "--scripts",
      scratch.scripts { ["lines.lua"] = MODULE:format(ADD .. "return sum", ""), ["names.lua"] = NAMES })
    client = line_client.connect(nodes.us.address)
    local calls = call_until("eager_runs", function(reply, i) assert.are.equal("OK " .. i, reply) end)
    assert.matches("^OK", client:ask "REGION ADD Lines eu")
    local eager_runs = metric "eager_runs"
    calls = calls + call_until("direct_runs", function(reply, i) assert.are.equal("OK " .. calls + i, reply) end)
    assert.are.equal(eager_runs, metric "eager_runs")
    local other <close> = line_client.connect(nodes.eu.address)
    eventually("the other region has the sum", function()
      return other:ask('GET Lines {"id":"a","n":1}'):find('"v":' .. calls .. "}")
    end)
  end)
end)
