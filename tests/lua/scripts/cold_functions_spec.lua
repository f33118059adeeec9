--- A procedure or trigger that waits for the disk delays only itself.
-- The test holds every read of a cold page for as long as it likes.
local busy_worker = require "busy_worker"
local deployments = require "deployments"
local eventually = require "eventually"
local line_client = require "line_client"
local scratch = require "scratch"
local server = require "server"
local surroundings = require "surroundings"

local ITEMS, PERMANENT_THREADS, EXTRA_THREADS = 20000, 2, 32

local is_in_memory = server.execute 'stat -f -c %T "${TMPDIR:-/tmp}"' == "tmpfs\n"
local on_disk = is_in_memory and function(name) pending(name .. ": the temporary directory is in memory") end or it

local function things(version)
  return ([[
    return { table = "Things", partition_key = "N:N", procedures = {
      read = function(db, args) return db:get("Things", { N = args.n }).N + %d end,
      put = function(db, args) db:put("Things", { N = args.n, V = "put" }) return args.result end,
      replace = function(db, args) db:put("Things", { N = args.n, V = "replaced" }, { condition = "N > 0" }) end,
      long = function(db) %s return db:get("Things", { N = 0 }).N end } }]]):format(version, busy_worker.OVERRUN)
end

local STREAMED = [[
  return { table = "%s", partition_key = "N:N", stream = "new_image", triggers = {
    show = { run = function(records, db) for _, record in ipairs(records) do print(%s) end end } } }]]
local ORDERS = STREAMED:format("Orders", '"found " .. db:get("Things", { N = record.new.Thing }).N')
local NOTES = STREAMED:format("Notes", '"noted " .. record.new.Text')

local deployment, disk, control, clients, log_start

local function count_threads(name)
  return select(2, server.execute(("cat /proc/%d/task/*/comm"):format(deployment.node.pid)):gsub(name, ""))
end

--- Pages that a server has mapped stay, and its start reads a few MB.
-- So this works only around a start, and for most items.
local function evict()
  local command = "find %s -name '*.mdb*' -exec dd if={} iflag=nocache count=0 ';'"
  local said, code = server.execute(command:format(deployment.folder))
  assert(code == 0, said)
end

local function count_cold_requests() return tonumber(control:ask("STATS"):match '"cold_requests":(%d+)') end

--- All tests share one log, so this looks only at what the current server has written.
local function await_log(text)
  eventually("the log has: " .. text, function() return deployment.node:read_log():find(text, log_start, true) end)
end

--- Each client names an item of its own.
local function item_of(client) return 1000 + 150 * client end

local function send_from_new_clients(count, format)
  for _ = 1, count do
    clients[#clients + 1] = line_client.connect(deployment.node.address)
    clients[#clients]:send(format, item_of(#clients))
  end
end

--- The keys are always the same, so only the first orders of a test meet cold streams. `V` makes each put a change.
local function send_orders(first_thing, step)
  for n = 0, 9 do
    assert.are.equal("OK", control:ask('PUT Orders {"N":%d,"Thing":%d,"V":%d}', n, first_thing + step * n, log_start))
  end
end

local function send_cold_orders() send_orders(9000, 1) end

local function await_threads(name, count)
  eventually(("there are %d threads %s"):format(count, name), function() return count_threads(name) >= count end)
end

local function assert_all_have_read(version)
  surroundings.hold_fetches(disk, false)
  for i, client in ipairs(clients) do assert.are.equal("OK " .. item_of(i) + version, client:reply()) end
end

describe("a function that waits for the disk #direct #threads", function()
  setup(function()
    disk = scratch.directory() .. "/disk"
    surroundings.hold_fetches(disk, false)
    deployments.environment = surroundings.environment(disk)
    deployment = deployments.open("server",
      { ["things.lua"] = things(0), ["orders.lua"] = ORDERS, ["notes.lua"] = NOTES },
      "--trigger-threads", "1", "--scrub-every-s", "0", "--memory-mb", "8")
    for first = 1, ITEMS, 25 do
      local items = {}
      for n = first, first + 24 do items[#items + 1] = { N = n, Pad = ("x"):rep(1900) } end
      assert(deployment.db:batch_write { Things = { put = items } })
      -- A start reads one leaf of each partition's tokens. With large results, they fill several.
      assert(deployment.db:call("put", { n = 0, result = items[1].Pad }, { token = "old " .. first }))
    end
  end)

  before_each(function()
    assert.are.equal(0, deployment.node:stop())
    evict()
    log_start = #deployment.node:read_log() + 1
    deployment.start()
    evict()
    control, clients = line_client.connect(deployment.node.address), {}
    assert.are.equal("OK", control:ask 'PUT Things {"N":0}')
    for n = 0, 20 do assert.are.equal("OK " .. n, control:ask('CALL read {"n":%d}', n)) end
    assert.are.equal("OK", control:ask('PUT Notes {"N":0,"Text":"early","V":%d}', log_start))
    send_orders(0, 0)
    deployment.node:wait_for_triggers "Notes" -- a trigger keeps its slot while it reads its own cold stream
    deployment.node:wait_for_triggers "Orders"
    surroundings.hold_fetches(disk, true)
  end)

  after_each(function()
    surroundings.hold_fetches(disk, false)
    for _, client in ipairs { control, table.unpack(clients) } do client:close() end
  end)

  teardown(function()
    deployments.environment = nil
    deployment:close()
  end)

  on_disk("holds up neither a short call nor a long one", function()
    send_from_new_clients(24, 'CALL read {"n":%d}')
    await_threads("pl%-procedure", 8)
    assert.are.equal("OK 0", control:ask 'CALL read {"n":0}')
    assert.are.equal("OK 0", control:ask "CALL long")
    assert_all_have_read(0)
    assert(count_cold_requests() >= 8)
  end)

  on_disk("leaves a thread for cached items, however many calls wait", function()
    send_from_new_clients(100, 'CALL read {"n":%d}')
    eventually("a run has found no slot to lend", function() return control:ask("STATS"):match '"long_calls":[1-9]' end)
    for _ = 1, 10 do assert.are.equal("OK 0", control:ask 'CALL read {"n":0}') end
    assert(count_threads "pl%-procedure" <= PERMANENT_THREADS + EXTRA_THREADS)
    assert_all_have_read(0)
  end)

  for _, name in ipairs { "put", "replace" } do
    on_disk(("does not leave the item of its write to the shard: %s"):format(name), function()
      local line = ('CALL %s {"n":%%d}'):format(name)
      for _ = 1, 100 do assert.matches("^OK", (control:ask(line, 1))) end
      assert.matches('"direct_runs":[1-9]', (control:ask "STATS"))
      send_from_new_clients(16, line)
      await_threads("pl%-procedure", 4)
      assert.are.equal("OK", control:ask 'PUT Things {"N":0}')
      surroundings.hold_fetches(disk, false)
      for i, client in ipairs(clients) do
        assert.matches("^OK", (client:reply()))
        assert.matches('"V":"' .. name, (control:ask('GET Things {"N":%d} CONSISTENT', item_of(i))))
      end
    end)
  end

  on_disk("does not leave its token to the shard", function()
    local before = count_cold_requests()
    send_from_new_clients(24, 'CALL read {"n":0} TOKEN "new %d"')
    eventually("a token is being fetched", function() return count_cold_requests() > before end)
    assert.are.equal("OK", control:ask 'PUT Things {"N":0}')
    surroundings.hold_fetches(disk, false)
    for _, client in ipairs(clients) do assert.are.equal("OK 0", client:reply()) end
  end)

  on_disk("holds up no other trigger", function()
    send_cold_orders()
    await_threads("pl%-trigger", 2)
    assert.are.equal("OK", control:ask 'PUT Notes {"N":0,"Text":"late"}')
    await_log "noted late"
    surroundings.hold_fetches(disk, false)
    await_log "found 9000"
    deployment.node:wait_for_triggers "Orders" -- or the next server would read these items too early
  end)

  on_disk("has extra threads that end when they are idle, and start again #long", function()
    send_cold_orders()
    send_from_new_clients(24, 'CALL read {"n":%d}')
    await_threads("pl%-procedure", 8)
    await_threads("pl%-trigger", 2)
    assert_all_have_read(0)
    eventually("the extra threads have ended", function()
      assert.are.equal("OK 0", control:ask 'CALL read {"n":0}')
      return count_threads "pl%-procedure" == PERMANENT_THREADS and count_threads "pl%-trigger" == 1
    end)
    for i, client in ipairs(clients) do client:send('CALL read {"n":%d}', ITEMS - 150 * i) end
    for i, client in ipairs(clients) do assert.are.equal("OK " .. ITEMS - 150 * i, client:reply()) end
  end)

  on_disk("is answered even if no extra thread can be started, and gets one later", function()
    surroundings.refuse_threads(disk, true)
    finally(function() surroundings.refuse_threads(disk, false) end)
    send_from_new_clients(24, 'CALL read {"n":%d}')
    await_log "a thread was refused"
    assert.are.equal(PERMANENT_THREADS, count_threads "pl%-procedure")
    assert_all_have_read(0)
    surroundings.refuse_threads(disk, false)
    surroundings.hold_fetches(disk, true)
    send_from_new_clients(24, 'CALL read {"n":%d}')
    eventually("an extra thread has started", function()
      control:send '#later CALL read {"n":0}' -- a failure pauses the attempts for a second
      return count_threads "pl%-procedure" > PERMANENT_THREADS
    end)
    surroundings.hold_fetches(disk, false)
    for i = 25, #clients do assert.are.equal("OK " .. item_of(i), clients[i]:reply()) end
  end)

  on_disk("has extra threads that run the newest modules", function()
    send_from_new_clients(24, 'CALL read {"n":%d}')
    await_threads("pl%-procedure", 8)
    assert_all_have_read(0)
    scratch.write_scripts(deployment.scripts, { ["things.lua"] = things(5) })
    finally(function() scratch.write_scripts(deployment.scripts, { ["things.lua"] = things(0) }) end)
    assert.matches("^OK", (control:ask "RELOAD"))
    surroundings.hold_fetches(disk, true)
    send_from_new_clients(60, 'CALL read {"n":%d}')
    await_threads("pl%-procedure", 24)
    surroundings.hold_fetches(disk, false)
    for i = 25, #clients do assert.are.equal("OK " .. item_of(i) + 5, clients[i]:reply()) end
  end)
end)
