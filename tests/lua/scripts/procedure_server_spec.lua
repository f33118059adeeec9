--- Function transactions on a server, where another client writes between a function's reads and its commit.
local line_client = require "line_client"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"

-- pause() holds a function until the test opens the gate. lose() returns only after a conflicting write.
local MODULE = [[
  local function pause(db)
    print "paused"
    while db:count("Gate", nil, { unvalidated = true }) == 0 do end
  end
  local function lose(db)
    local seen = db:get("Gate", { id = "clock" }).n
    while db:scan("Gate", { unvalidated = true })().n <= seen do end
  end
  return { table = "Lines", partition_key = "id:S", sort_key = "n:N", stream = "new_image",
    indexes = { ByRank = { sort_key = "r:N", project = "keys_only" } }, %s }]]

local running, log, client

local function start(fields, time_ms)
  local scripts = scratch.scripts { ["lines.lua"] = MODULE:format(fields),
    ["gate.lua"] = 'return { table = "Gate", partition_key = "id:S" }',
    ["out.lua"] = 'return { table = "Out", partition_key = "id:S" }' }
  local folder = scratch.directory()
  log = folder .. "/log"
  running = assert(server.start(log, "--data", folder .. "/data", "--scripts", scripts, "--partitions", "2",
    "--trigger-time-ms", time_ms or "120000"))
  client = line_client.connect(running.address)
end

local function start_procedure(body, time_ms)
  start("procedures = { echo = function(_, args) return args.v end, p = function(db) " .. body .. " end }", time_ms)
end

local function count_in_log(text)
  local file <close> = assert(io.open(log))
  return select(2, file:read("a"):gsub(text, ""))
end

local function wait_for_pause(count)
  for _ in polling() do
    if count_in_log "paused" >= (count or 1) then return end
  end
  error "the function never paused"
end

local function metric(stats, name)
  local leader <close> = line_client.connect(running:leader().address)
  return tonumber(leader:ask(stats):match('"' .. name .. '":(%d+)')) or 0
end

local function tick()
  assert.are.equal("OK", client:ask 'UPDATE Gate {"id":"clock"} ADD n 1')
end

local function tick_until(stats, name, count)
  for _ in polling() do
    if metric(stats, name) >= count then return end
    tick()
  end
  error(client:ask(stats))
end

describe("a function transaction on a server #threads", function()
  after_each(function()
    client:close()
    local code = running.stopped and 0 or running:stop()
    scratch.clean()
    assert.are.equal(0, code)
  end)

  local INSERT, CHANGE = 'PUT Lines {"id":"a","n":2,"r":2}', 'UPDATE Lines {"id":"a","n":1} SET v = 7'
  for _, case in ipairs {
    { 'db:get("Lines", { id = "a", n = 1 }).v', CHANGE, 7 },
    { 'db:get("Lines", { id = "a", n = 2 }) and 1 or 0', INSERT, 1 },
    { '#db:batch_get({ Lines = { { id = "a", n = 2 } } }).Lines', INSERT, 1 },
    { 'db:update("Lines", { id = "a", n = 1 }, "ADD v 1", { returns = "ALL_NEW" }).v', CHANGE, 8 },
    { 'db:delete("Lines", { id = "a", n = 1 }, { condition = "v = 7", on_failure = "RETURN" }) and 1 or 0', CHANGE, 1 },
    { 'db:count("Lines", { id = "a" })', INSERT, 2 },
    { 'db:count("Lines", { id = "a" })', 'DEL Lines {"id":"a","n":1}', 0 },
    { 'db:count("Lines", { id = "a" }, { filter = "v = 7" })', CHANGE, 1 },
    { 'db:count("Lines/ByRank", { id = "a" })', INSERT, 2 },
    { 'db:query("Lines/ByRank", { id = "a" }, { select = "ALL_ATTRIBUTES" })().v', CHANGE, 7 },
    { 'db:query("Lines", { id = "a" }, { limit = 1, descending = true })().n', INSERT, 2 },
    { 'db:query("Lines", { id = "a" }, { limit = 1 })().n', INSERT, 1, conflicts = 0 },
    { 'db:count("Lines", { id = "a" }, { filter = "v = 7" })', 'PUT Lines {"id":"b","n":1}', 0, conflicts = 0 },
    { 'db:update("Lines", { id = "a", n = 1 }, "ADD v 1") and 1', CHANGE, 1, conflicts = 0 },
  } do
    it(("validates %s against %s"):format(case[1]:gsub("#", "the length of "), case[2]), function()
      start_procedure("local result = " .. case[1] .. " pause(db) return result")
      client:ask 'PUT Lines {"id":"a","n":1,"r":1,"v":0}'
      local caller <close> = line_client.connect(running.address):send "CALL p"
      wait_for_pause()
      assert.are.equal("OK", client:ask(case[2]))
      tick()
      assert.are.equal("OK " .. case[3], (caller:reply()))
      assert.are.equal(case.conflicts or 1, metric("STATS", "conflicts"))
    end)
  end

  it("does not return a refusal that is out of date", function()
    start_procedure 'local line = db:get("Lines", { id = "a", n = 2 }) pause(db) return line and 1, "absent"'
    local caller <close> = line_client.connect(running.address):send "CALL p"
    wait_for_pause()
    client:ask(INSERT)
    tick()
    assert.are.equal("OK 1", (caller:reply()))
  end)

  it("does not count a trigger's error that is out of date", function()
    start [[triggers = { t = { retries = 0, run = function(_, db)
      local found = db:get("Out", { id = "a" }) pause(db) assert(found) end } }]]
    client:ask(INSERT)
    wait_for_pause()
    client:ask 'PUT Out {"id":"a"}'
    tick()
    running:wait_for_triggers "Lines"
    assert.are.same({ 1, 0 }, { metric("STATS Lines", "conflicts"), metric("STATS Lines", "failures") })
  end)

  it("applies a token once when two calls with it overlap", function()
    start_procedure 'local n = db:update("Out", { id = "a" }, "ADD n 1", { returns = "ALL_NEW" }).n pause(db) return n'
    local caller <close> = line_client.connect(running.address):send '#t CALL p TOKEN "t"\n#t CALL p {} TOKEN "t"'
    wait_for_pause(2)
    tick()
    assert.are.same({ "#t OK 1", "#t OK 1" }, { caller:reply(), (caller:reply()) })
    assert.are.equal('OK {"id":"a","n":1}', client:ask 'GET Out {"id":"a"}')
    assert.are.equal(0, metric("STATS", "conflicts"))
  end)

  it("gives up a procedure after ten conflicts", function()
    start_procedure 'db:put("Out", { id = "a" }) lose(db)'
    tick()
    local caller <close> = line_client.connect(running.address):send "CALL p"
    tick_until("STATS", "conflicts", 10)
    assert.matches("^ERR TransactionConflictException .* 10 times", (caller:reply()))
    assert.are.equal("OK", client:ask 'GET Out {"id":"a"}')
  end)

  it("keeps a trigger's record without using a retry after ten conflicts", function()
    start [[triggers = { t = { retries = 0, run = function(_, db)
      db:update("Out", { id = "a" }, "ADD n 1") lose(db) end } }]]
    tick()
    client:ask(INSERT)
    tick_until("STATS Lines", "runs", 11)
    assert.are.equal(0, metric("STATS Lines", "dead_letters"))
    assert.are.equal("OK", client:ask 'GET Out {"id":"a"}')
  end)

  it("keeps the order of a pipeline", function()
    start_procedure 'db:put("Out", { id = "a", n = db:get("Out", { id = "a" }).n * 2 })'
    client:send(('UPDATE Out {"id":"a"} ADD n 1\nCALL p\n'):rep(10) .. 'GET Out {"id":"a"}')
    for _ = 1, 20 do assert.are.equal("OK", (client:reply())) end
    assert.are.equal('OK {"id":"a","n":2046}', (client:reply()))
  end)

  it("explains a malformed CALL, and logs a procedure that runs too long", function()
    start_procedure("while true do end", "100")
    for _, line in ipairs { "CALL", "CALL p(1)", "CALL p [1]", "CALL p {", "CALL p {} TOKEN t", "CALL p {} LIMIT 1" } do
      assert.matches("^ERR SerializationException CALL", client:ask(line))
    end
    assert.matches("^ERR ScriptErrorException lines.lua:10: .*100 ms", client:ask "CALL p")
    assert.are.equal(1, count_in_log "a procedure failed")
  end)

  it("serves the shell beside a running procedure, and ends that when the server stops", function()
    start_procedure "pause(db)"
    local caller <close> = line_client.connect(running.address):send "CALL p"
    wait_for_pause()
    assert.are.equal('[1,"a"]\n', (running:shell("-c", 'CALL echo {"v":[1,"a"]}')))
    assert.are.equal(0, running:stop())
    -- A spare cannot end what runs on its leader.
    assert.matches(running.holders and "^ERR .* may or may not" or "^ERR ServiceUnavailable", (caller:reply()))
  end)
end)
