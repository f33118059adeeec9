--- Direct runs that evaluate each write only once, and what may come between such a run and its commit.
local cluster = require "cluster"
local eventually = require "eventually"
local line_client = require "line_client"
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

local ADD = 'local sum = db:update("Lines", { id = "a", n = 1 }, { add = { v = 1 } }, { returns = "ALL_NEW" }).v '

local folder, scripts, running, client

local function serve(...)
  running = assert(server.start_with(surroundings.environment(folder .. "/around"), folder .. "/log",
    "--data", folder .. "/data", "--scripts", scripts, "--partitions", "1", "--trigger-time-ms", "120000", ...))
  client = line_client.connect(running.address)
end

local function start(body, fields, ...)
  scripts = scratch.scripts { ["lines.lua"] = MODULE:format(body, fields or ""), ["names.lua"] = NAMES,
    ["stamps.lua"] = STAMPS }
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
    start(ADD .. 'return select(3, db:delete("Lines", { id = "a", n = 1 }, { condition = "v < 0" })) .. sum')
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

  it("enables the feature that its write needs", function()
    start('db:put("Lines", { id = "a", n = 1, v = args.null }, { returns = "ALL_OLD" })',
      'attributes = { v = "N?" }, indexes = { ByV = { sort_key = "v:N" } },')
    call_until("eager_runs", function(reply) assert.are.equal("OK", reply) end)
    local function features() return (server.execute("cat " .. folder .. "/data/format")) end
    assert.is_nil(features():find "index%-skips")
    assert.are.equal("OK", client:ask 'CALL p {"null":null}')
    eventually("the feature is stored", function() return features():find "index%-skips" end)
  end)

  it("is woken by a change of the item whose condition has failed", function()
    start(ADD .. [[if args.i or db:delete("Lines", { id = "b", n = 1 }, { condition = "v = 1" }) then return 1 end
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
