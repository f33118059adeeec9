--- While long calls keep all workers busy, one more thread serves the short ones, and abandons the others.
local busy_worker = require "busy_worker"
local deployments = require "deployments"
local eventually = require "eventually"
local line_client = require "line_client"
local scratch = require "scratch"
local surroundings = require "surroundings"

local LINES = [[
  local runs = 0
  local function spin() ]] .. busy_worker.OVERRUN .. [[ end
  local function body(db, args)
    db:count("Released", nil, { unvalidated = true })
    %s
  end
  return { table = "Lines", partition_key = "id:S", sort_key = "n:N", %s procedures = { p = body } }]]
local METERED = "throughput = { read = 1, write = 1 },"
local MIGRATION = [[migrations = {
  { name = "m", run = function(old) return { id = old.id, n = old.n, migrated = true } end } },]]

local deployment, worker, client, other

local function start(body, fields, ...)
  deployment = deployments.open("server", { ["lines.lua"] = LINES:format(body, fields or ""),
    ["released.lua"] = busy_worker.MODULE }, "--trigger-threads", "1", ...)
  local address = deployment.node.address
  worker, client, other = busy_worker.connect(address), line_client.connect(address), line_client.connect(address)
  assert.are.equal("OK", client:ask('PUT Lines {"id":"a","n":1,"v":"%s"}', ("x"):rep(40000)))
  worker:occupy()
end

local function count_in_log(text)
  return select(2, deployment.node:read_log():gsub(text, ""))
end

--- The units of Lines that `action` uses. They come back at one a second, so the result is a range.
local function measure(access, action)
  local function left() return assert(deployment.db:stats "Lines").throughput[access].left end
  local began, before = os.time(), left()
  action()
  local used = before - left()
  return { low = used - 1, high = used + os.time() - began + 2 }
end

local function assert_within(range, units)
  assert(range.low <= units and units <= range.high, ("%s to %s units were used"):format(range.low, range.high))
end

describe("the short thread #threads #direct", function()
  after_each(function()
    for _, connection in ipairs { worker, client, other } do connection:close() end
    deployment:close()
  end)

  it("answers a short call of the same procedure while a long one waits", function()
    start "if args.long then spin() end return args.long or 0"
    worker:send_long(client, 'CALL p {"long":true}')
    assert.are.equal("OK 0", other:ask "CALL p")
    assert.are.equal("OK 7", other:ask 'EVAL "return 7"')
    worker:release()
    assert.are.equal("OK true", client:reply())
  end)

  it("leaves no write, output or variable of an abandoned run, and counts no conflict for it", function()
    start [[
      if not args.long then return runs end
      runs = runs + 1
      print "the long call is running"
      db:update("Lines", { id = "sum", n = 1 }, "ADD v 1", { returns = "ALL_NEW" })
      pcall(spin)
      return runs]]
    worker:send_long(client, 'CALL p {"long":true} TOKEN "once"')
    assert.are.equal("OK 0", other:ask "CALL p")
    assert.are.equal("OK", other:ask 'GET Lines {"id":"sum","n":1} CONSISTENT')
    assert.are.same({ 0, 0 }, { worker:metric "conflicts", worker:metric "failures" })
    worker:release()
    assert.are.equal("OK 1", client:reply())
    assert.matches('"v":1}', other:ask 'GET Lines {"id":"sum","n":1} CONSISTENT')
    eventually("the output is logged", function() return count_in_log "the long call is running" > 0 end)
    assert.are.equal(1, count_in_log "the long call is running")
  end)

  it("shows the output of an abandoned EVAL once", function()
    start ""
    worker:send_long(client, [[EVAL "print 'once' %s"]], busy_worker.OVERRUN)
    worker:release()
    local last, rows = client:reply()
    assert.are.equal(1, select(2, (table.concat(rows) .. last):gsub("once", "")))
  end)

  for what, case in pairs {
    ["gets"] = { "read", 50, 'for _ = 1, 10 do db:get("Lines", { id = "a", n = 1 }) end' },
    ["queries"] = { "read", 50, 'for _ = 1, 10 do db:count("Lines", { id = "a" }) end' },
    ["a transaction's reads"] = { "read", 60,
      'for _ = 1, 3 do db:transact { { get = "Lines", key = { id = "a", n = 1 } } } end' },
    ["a refused write"] = { "write", 40,
      'db:delete("Lines", { id = "a", n = 1 }, { condition = "attribute_not_exists(v)", on_failure = "RETURN" })' },
  } do
    local access, units, body = table.unpack(case)
    it("charges " .. what .. " once if the run is abandoned", function()
      start(body .. " spin()", METERED)
      assert_within(measure(access, function()
        worker:send_long(client, "CALL p")
        worker:release()
        assert.matches("^OK", (client:reply()))
      end), units)
    end)
  end

  it("charges the reads of a run that fits", function()
    start('for _ = 1, 10 do db:get("Lines", { id = "a", n = 1 }) end', METERED)
    assert_within(measure("read", function() assert.matches("^OK", client:ask "CALL p") end), 50)
  end)

  it("does not let a call read beyond the table's throughput", function()
    start('for _ = 1, 80 do db:get("Lines", { id = "a", n = 1 }) end', METERED)
    worker:send_long(client, "CALL p")
    worker:release()
    assert.matches("^ERR ProvisionedThroughputExceededException", (client:reply()))
  end)

  it("lets an abandoned call wait, and wakes it on the short thread", function()
    start 'if db:get("Lines", { id = "go", n = 1 }) then return "woken" end spin() db:wait()'
    worker:send_long(client, "CALL p WAIT 60000")
    worker:release()
    eventually("the call waits", function() return worker:metric "waiting" == 1 end)
    worker:occupy()
    assert.are.equal("OK", other:ask 'PUT Lines {"id":"go","n":1}')
    assert.are.equal('OK "woken"', client:reply())
  end)

  for what, read in pairs {
    get = 'db:get("Lines", { id = "a", n = 1 })',
    query = 'db:query_page("Lines", { id = "a" }).items[1]',
  } do
    it(("serves others while a %s waits for a few migrated items"):format(what), function()
      local disk, body = scratch.directory() .. "/disk", ("return %s.migrated"):format(read)
      surroundings.hang_disk(disk, false)
      deployments.environment = surroundings.environment(disk)
      finally(function()
        deployments.environment = nil
        surroundings.hang_disk(disk, false)
      end)
      start(body, "", "--hold", "yes")
      worker:release()
      deployment:reload { ["lines.lua"] = LINES:format(body, MIGRATION) }
      worker:occupy()
      surroundings.hang_disk(disk, true)
      local runs, long_calls = worker:metric "limited_runs", worker:metric "long_calls"
      client:send "CALL p"
      for _ = 1, 20 do other:send '#probe CALL probe' end
      eventually("the other calls have run", function() return worker:metric "limited_runs" == runs + 20 end)
      surroundings.hang_disk(disk, false)
      assert.are.equal("OK true", client:reply())
      assert.are.equal(long_calls, worker:metric "long_calls")
    end)
  end

  it("does not keep the server from stopping while long calls wait", function()
    start "spin()"
    worker:send_long(client, "CALL p") -- after_each checks the exit status
  end)
end)
