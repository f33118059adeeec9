--- A server ends work that nobody wants any more, repeats none in vain, and lets no slow receiver starve the others.
local busy_worker = require "busy_worker"
local eventually = require "eventually"
local json = require "dkjson"
local line_client = require "line_client"
local markdown = require "markdown"
local receiver = require "receiver"
local scratch = require "scratch"
local server = require "server"

local folder, running, client, web

local function write_module(name, fields)
  scratch.write_scripts(folder, { [name .. ".lua"] = ([[
    local function post(path, ms)
      return function(_, second, third)
        assert((type(third) == "number" and second or third).request { url = %q .. path, timeout_ms = ms or 1e6 })
      end
    end
    local function pause(db)
      print "paused"
      while db:count("Gate", nil, { unvalidated = true }) == 0 do end
    end
    local function work(seconds)
      local ends = os.clock() + seconds
      repeat until os.clock() > ends
    end
    return { table = %q, partition_key = "Id:N", stream = "keys_only", %s }]]):format(web.url, name, fields) })
end

local function start(fields)
  write_module("Things", fields)
  write_module("Gate", "")
  running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder, "--partitions", "1",
    "--script-hosts", web.host, "--trigger-threads", "2", "--trigger-time-ms", "120000"))
  client = line_client.connect(running.address)
end

local function must(...)
  local reply = client:ask(...)
  assert.matches("^OK", reply)
  return json.decode(reply:sub(4))
end

local function count_in_log(text) return select(2, markdown.read(folder .. "/log"):gsub(text, "")) end

local function await_log(text)
  eventually("the log has " .. text, function() return count_in_log(text) > 0 end)
end

describe("on a server #threads #one_node #uncached", function()
  before_each(function() folder, web = scratch.scripts {}, receiver.start "http" end)
  after_each(function()
    client:close()
    local code = running:stop()
    web:stop()
    scratch.clean()
    assert.equal(0, code)
  end)

  describe("a replay", function()
    local REPLAY = "DEADLETTERS Things/t REPLAY ALL"

    local function reload(trigger)
      write_module("Things", ("triggers = { t = %s }"):format(trigger))
      must "RELOAD"
    end

    local function letters() return must("STATS Things").triggers.t.dead_letters end

    local function make_letters(kind)
      start(('triggers = { t = { retries = 0, %s = function() error "down" end } }'):format(kind))
      for id = 1, 5 do must('PUT Things {"Id":%d}', id) end
      eventually("there are five dead letters", function() return letters() == 5 end)
    end

    local function begin_replay()
      local replayer = line_client.connect(running.address)
      replayer:send(REPLAY)
      return replayer
    end

    local function hold_first_letter()
      make_letters "deliver"
      reload '{ retries = 0, deliver = post "/hold/old" }'
    end

    it("goes on with the new webhook after a reload", function()
      hold_first_letter()
      local replayer <close> = begin_replay()
      web:await("/hold/old", 1)
      reload '{ retries = 0, deliver = post "/ok" }'
      web:release "old"
      assert.equal('OK {"replayed":5,"failed":0}', replayer:reply())
      assert.same({ 1, 4 }, { #web:requests "/hold/old", #web:requests "/ok" })
    end)

    it("goes on with the new function after a reload", function()
      make_letters "run"
      reload "{ retries = 0, run = function(_, db) pause(db) end }"
      local replayer <close> = begin_replay()
      await_log "paused"
      reload '{ retries = 0, run = function() error "newer" end }'
      must 'PUT Gate {"Id":1}'
      assert.matches('^OK {"replayed":1,"failed":4,.*newer', replayer:reply())
    end)

    for cause, trigger in pairs {
      ["was paused"] = '{ retries = 0, paused = true, deliver = post "/ok" }',
      ["was replaced or removed"] = "nil",
    } do
      it("ends and keeps the other letters if the trigger " .. cause, function()
        hold_first_letter()
        local replayer <close> = begin_replay()
        web:await("/hold/old", 1)
        reload(trigger)
        web:release "old"
        assert.matches("^ERR .*the trigger " .. cause .. ": 1 were replayed", replayer:reply())
        assert.equal(4, letters())
      end)
    end

    it("ends when its shell is killed", function()
      hold_first_letter()
      local shell = io.popen(("echo $$; exec %s shell --connect %s -c '%s'")
        :format(server.program, running.address, REPLAY))
      local pid = shell:read "n"
      web:await("/hold/old", 1)
      server.execute("kill -KILL " .. pid)
      shell:close()
      eventually("the connection is closed", function()
        return running:shell("-c", "CLIENTS"):find '"closing"[^\n]*DEADLETTERS'
      end)
      web:release "old"
      assert.equal('OK {"purged":4}', eventually("the replay has ended", function()
        return client:ask("DEADLETTERS Things/t PURGE ALL"):match "^OK.*"
      end))
    end)
  end)

  it("calls whose deadline passes in the queue are not run, but still get an earlier result", function()
    start(([[procedures = { hold = pause,
      slow = function(db, args) %s print("ran " .. args.id) db:put("Things", { Id = args.id }) return 7 end }]])
      :format(busy_worker.OVERRUN))
    local function now_ms()
      return tonumber(client:ask('CALL slow {} TOKEN "time" DEADLINE 1'):match "%d%d%d%d%d%d%d%d+")
    end
    assert.equal(7, must 'CALL slow {"id":0} TOKEN "t0"')
    local caller <close> = line_client.connect(running.address)
    for i = 1, 2 do caller:send("#h%d CALL hold {}", i) end
    eventually("both workers are held", function() return count_in_log "paused" == 2 end)
    local deadline = now_ms() + 1000
    for id = 0, 5 do caller:send('#%d CALL slow {"id":%d} TOKEN "t%d" DEADLINE %d', id, id, id, deadline) end
    eventually("the deadline has passed", function() return now_ms() > deadline end)
    must 'PUT Gate {"Id":1}'
    local replies = {}
    for _ = 1, 8 do
      local tag, reply = caller:reply():match "^#(%S+) (.*)"
      replies[tag] = reply
    end
    assert.equal("OK 7", replies["0"])
    for id = 1, 5 do assert.matches("the deadline has passed", replies[tostring(id)]) end
    assert.equal(1, count_in_log "ran %d")
  end)

  for name, case in pairs {
    ["one item runs once"] = { 'db:get("Things", { Id = 1 })', 0 },
    ["one page runs once"] = { 'db:query("Things", { Id = 1 })()', 0 },
    ["two items runs at most twice"] = { 'db:get("Things", { Id = 1 }) db:get("Things", { Id = 2 })', 1 },
  } do
    it("beside steady writes, a slow procedure that reads " .. name, function()
      start(("procedures = { report = function(db) %s work(0.3) print 'reported' return 1 end }"):format(case[1]))
      local caller <close> = line_client.connect(running.address)
      caller:send "CALL report {}"
      repeat must 'UPDATE Things {"Id":1} ADD N 1' until count_in_log "reported" > 0
      local ends = os.time() + 2 -- the writes also go on during a second run
      repeat must 'UPDATE Things {"Id":1} ADD N 1' until os.time() >= ends
      assert.equal("OK 1", caller:reply())
      assert.is_true(count_in_log "reported" <= case[2] + 1)
    end)
  end

  it("the traceback of a run that is repeated has its error", function()
    start [[procedures = { quote = function(db)
      local function fee(item) return item.Price // 10 end
      local item = db:get("Things", { Id = 1 })
      if not item then pause(db) end
      return { fee = fee(item or {}) }
    end }]]
    local caller <close> = line_client.connect(running.address)
    caller:send "CALL quote {}"
    await_log "paused"
    must 'PUT Things {"Id":1,"Price":50}'
    must 'PUT Gate {"Id":1}'
    assert.equal('OK {"fee":5}', caller:reply())
    await_log "traceback of an error[^\n]*called from[^\n]*arithmetic"
  end)

  it("more slow webhooks than threads hold up neither a quick one nor a job", function()
    local TABLES, TRIGGERS = 14, 5
    for t = 1, TABLES do
      local triggers = {}
      for i = 1, TRIGGERS do
        triggers[i] = ([[t%d = { retries = 0, deliver = function(r, db, http)
          post(r.keys.Id == 1 and "/hold/first" or "/hold/second", r.keys.Id == 1 and 1100 or nil)(r, db, http) end }]])
          :format(i)
      end
      write_module("Slow" .. t, ("triggers = { %s }"):format(table.concat(triggers, ",")))
    end
    start 'triggers = { t = { deliver = post "/ok" } }, jobs = { j = { cron = "@yearly", run = post "/ok/job" } }'
    for t = 1, TABLES do must('PUT Slow%d {"Id":1}', t) end
    eventually("every first request has timed out", function()
      for t = 1, TABLES do
        for _, trigger in pairs(must("STATS Slow%d", t).triggers) do
          if trigger.dead_letters == 0 then return false end
        end
      end
      return true
    end)
    for t = 1, TABLES do must('PUT Slow%d {"Id":2}', t) end
    web:await("/hold/second", 40)
    must 'PUT Things {"Id":1}'
    web:await("/ok", 1)
    must "JOB j"
    assert.equal(40, #web:requests "/hold/second")
    web:release "second"
    web:await("/hold/second", TABLES * TRIGGERS)
  end)
end)
