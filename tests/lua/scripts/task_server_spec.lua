--- Tasks on one server: their workers, JOB, and restarts.
local json = require "dkjson"
local polling = require "polling"
local receiver = require "receiver"
local server = require "server"
local wire = require "wire"

local folder, running, web

local function write_module(fields)
  local file <close> = assert(io.open(folder .. "/things.lua", "w"))
  file:write(([[
    local function get(http, path, value) assert(http.request { url = %q .. path, json = value, timeout_ms = 1e6 }) end
    local function deliver(path) return function(record, _, http) get(http, path, record.keys.Id) end end
    local function job(path) return function(_, http, due) get(http, path, due) end end
    return { table = "Things", partition_key = "Id:N", stream = "new_image", %s }]]):format(web.url, fields))
end

local function start()
  running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder,
    "--script-hosts", web.host, "--trigger-threads", "1", "--task-threads", "2"))
end

local function start_with(environment)
  running = assert(server.start_by(([[echo $$; cd %s; exec env %s %s serve --listen 127.0.0.1:0 --http off --scripts . \
    --script-hosts %s 2>>log]]):format(folder, environment, server.program, web.host)))
end

--- Send a request. Returns a function that waits for the reply.
local function send(line, node)
  local from, to = wire.connect((node or running).address)
  to:write(line, "\n"):flush()
  return function()
    local _ <close> = from
    local _ <close> = to
    return from:read "l"
  end
end

local function must(line, node)
  local reply = assert(send(line, node)(), "no reply to " .. line)
  assert.matches("^OK", reply)
  return json.decode(reply:sub(4))
end

local function put(from, to)
  for id = from, to do must(('PUT Things {"Id":%d}'):format(id)) end
end

local function await_trigger(name, metric, value)
  for _ in polling() do
    if must("STATS Things").triggers[name][metric] == value then return end
  end
  error(send "STATS Things"(), 2)
end

describe("tasks on a server #threads", function()
  before_each(function() folder, web = server.new_folder(), receiver.start "http" end)
  after_each(function()
    local code = running:stop()
    web:stop()
    server.remove(folder)
    assert.equal(0, code)
  end)

  -- In a ring, each group has its own workers, and a move repeats the runs that wrote nothing.
  it("are not delayed by receivers that hang or never finish, and lose nothing at a shutdown #one_node", function()
    write_module [[
      triggers = { a = { retries = 0, deliver = deliver "/hold/a" }, b = { deliver = deliver "/hold/b" },
                   endless = { deliver = deliver "/drip" },
                   fine = { deliver = deliver "/ok" }, plain = { run = function() end } },
      jobs = { stuck = { cron = "* * * * * *", run = job "/hold/job" }, fine = { cron = "@yearly", run = job "/" } }]]
    start()
    put(1, 10)
    web:await("/hold/a", 2)
    web:await("/hold/b", 2)
    web:await("/drip", 2)
    local due = web:await("/hold/job", 1)[1].json
    put(11, 20)
    await_trigger("fine", "lag_records", 0)
    await_trigger("plain", "records", 20)
    must "JOB fine"
    assert.equal(2, #web:requests "/hold/a", "--task-threads")
    assert.is_true(json.decode((running:leader():shell("-c", "STATS"))).jobs.stuck.running)

    assert.equal(0, running:stop())
    web:release "a"
    start()
    await_trigger("a", "records", 20)
    assert.equal(due, web:await("/hold/job", 2)[2].json)
    assert.equal(20, #web:requests "/ok")
    must "CHECK"
  end)

  it("replay dead letters without delaying other triggers", function()
    write_module [[triggers = { a = { retries = 0, deliver = deliver "/fail" } }]]
    start()
    put(1, 1)
    await_trigger("a", "dead_letters", 1)
    write_module [[triggers = { a = { paused = true, deliver = deliver "/hold/a" }, plain = { run = function() end } }]]
    must "RELOAD"
    local replay = send "DEADLETTERS Things/a REPLAY ALL"
    web:await("/hold/a", 1)
    put(2, 2)
    await_trigger("plain", "lag_records", 0)
    must "DEADLETTERS Things/plain PURGE ALL"
    if not running.is_in_ring then -- where the dead letter can move to a group that is not replaying it
      assert.matches("^ERR ResourceInUse", send "DEADLETTERS Things/a REPLAY ALL"())
    end
    web:release "a"
    assert.equal('OK {"replayed":1,"failed":0}', replay())
  end)

  it("finish a delivery that a reload changes, and stop a job that it removes", function()
    write_module [[triggers = { a = { deliver = deliver "/hold/a" } },
                   jobs = { j = { cron = "@yearly", run = job "/hold/a" } }]]
    start()
    local manual = send "JOB j"
    put(1, 1)
    web:await("/hold/a", 2)
    write_module [[triggers = { a = { retries = 9, deliver = deliver "/ok/a" }, b = { deliver = deliver "/ok/b" } }]]
    must "RELOAD"
    assert.matches("^ERR ResourceNotFoundException there is no job named j", send "JOB j"())
    put(2, 2)
    web:await("/ok/b", 1)
    assert.matches("^ERR ScriptErrorException the job was stopped because a reload removed it", manual())
    web:release "a"
    await_trigger("a", "lag_records", 0)
    assert.equal(1, #web:requests "/ok/a")
  end)

  for name, rest in pairs {
    computes = "while true do pcall(function() while true do end end) end",
    writes = "while true do pcall(db.update, db, 'Things', { Id = 1 }, 'ADD N 1') end",
    ["waits for a receiver"] = "pcall(get, http, '/hold/a') while true do end",
  } do
    it("stop a job that " .. name .. ", and can run it again", function()
      write_module(([[jobs = { j = { cron = "@yearly", run = function(db, http)
        if db:get("Things", { Id = 0 }) then return end
        get(http, "/ok/begun") %s
      end } }]]):format(rest))
      start()
      assert.same({ stopped = false }, must "JOB j STOP")
      local manual = send "JOB j"
      web:await("/ok/begun", 1)
      assert.same({ stopped = true }, must "JOB j STOP")
      assert.matches("^ERR ScriptErrorException the job was stopped on request", manual())
      put(0, 0)
      must "JOB j"
      assert.equal(0, must("STATS", running:leader()).jobs.j.failures)
    end)
  end

  it("repeat a scheduled run that a reload has stopped, but not one that a request has", function()
    local JOB = [[jobs = { j = { cron = "* * * * * *", run = job "/hold/a" } }]]
    local function dues(count)
      web:await("/hold/a", count)
      local requests = web:requests "/hold/a"
      return tonumber(requests[count - 1].body), tonumber(requests[count].body)
    end
    write_module(JOB)
    start()
    web:await("/hold/a", 1)
    write_module ""
    must "RELOAD"
    write_module(JOB)
    must "RELOAD"
    assert.equal(dues(2))
    assert.same({ stopped = true }, must "JOB j STOP")
    local stopped, later = dues(3)
    assert.is_true(stopped < later)
    assert.matches("^ERR ResourceNotFoundException there is no job named k", send "JOB k STOP"())
    assert.matches("^ERR SerializationException", send "JOB j STOPP"())
  end)

  it("let one JOB wait for a running job, and then run the newest code", function()
    write_module [[jobs = { j = { cron = "@yearly", paused = true, run = job "/hold/a" } }]]
    start()
    local first = send "JOB j"
    web:await("/hold/a", 1)
    write_module [[jobs = { j = { cron = "@yearly", paused = true, run = job "/ok" } }]]
    must "RELOAD"
    assert.matches("^#3 ERR ResourceInUse", send "#2 JOB j\n#3 JOB j"())
    assert.equal(0, #web:requests "/ok")
    web:release "a"
    assert.equal("OK", first())
    web:await("/ok", 1)
  end)

  -- The last two are about the environment of one process.
  it("ignore the environment's proxy #direct", function()
    local proxy <close> = receiver.start "http"
    write_module [[jobs = { j = { cron = "@yearly", run = job "/ok" } }]]
    start_with("no_proxy= NO_PROXY= http_proxy=" .. proxy.url)
    must "JOB j"
    assert.same({ 1, 0 }, { web:connection_count(), proxy:connection_count() })
  end)

  it("name the package if libcurl cannot be loaded, and report a failed job #direct", function()
    write_module [[jobs = { j = { cron = "@yearly", run = job "/ok" } }]]
    io.open(folder .. "/libcurl.so.4", "w"):close()
    start_with("LD_LIBRARY_PATH=" .. folder)
    assert.matches("^ERR ScriptErrorException things.lua:1: .*libcurl4", send "JOB j"())
    assert.matches("libcurl4", must("STATS").jobs.j.last_error)
    assert.matches("a job failed.*jobs.j", (server.execute("cat " .. folder .. "/log")))
    os.remove(folder .. "/libcurl.so.4")
    must "JOB j"
    assert.matches("^ERR .*a job's name", send "JOB"())
  end)
end)
