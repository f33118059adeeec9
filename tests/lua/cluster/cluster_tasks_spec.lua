--- Deliveries and jobs on three nodes, through failovers.
local cluster = require "cluster"
local receiver = require "receiver"
local trio = require "trio"

local web

local function reload(fields)
  trio.write_modules("n1", { things = ([[
    local perilune = require "perilune"
    local function post(http, path, value)
      value.node = perilune.setting "node"
      assert(http.request { url = %q .. path, json = value, timeout_ms = 1e6 })
    end
    return { table = "Things", partition_key = "Id:N", stream = "new_image", %s }]]):format(web.url, fields) })
  trio.must("RELOAD", "n1")
end

local function term()
  return trio.must("STATS", trio.leader()).term
end

describe("tasks on three nodes", function()
  lazy_setup(function()
    web = receiver.start "https"
    trio.open {}
    for _, name in ipairs(trio.names) do
      local settings = web.folder .. "/" .. name
      io.open(settings, "w"):write("node = ", name, "\n"):close()
      assert(os.execute("chmod 600 " .. settings))
      cluster.stop(name)
      trio.start(name, { "--script-hosts", web.host, "--script-ca", web.ca, "--script-settings", settings,
                         "--scripts", trio.write_modules(name, {}) })
    end
    cluster.wait_for_list "any one node may fail"
  end)
  lazy_teardown(function()
    cluster.close()
    web:stop()
  end)

  it("bring every record to a flaky HTTPS receiver, in order for each key and with a stable id", function()
    local KEYS, VERSIONS = 12, 9
    reload [[triggers = { t = { parallel = 3, deliver = function(record, _, http)
      post(http, "/flaky", { id = record.id, key = record.new.Id, version = record.new.Version })
    end } }]]
    for version = 1, VERSIONS do
      trio.put("Things", 1, KEYS, function(id) return ('{"Id":%d,"Version":%d}'):format(id, version) end)
      if version % 3 == 0 then trio.fail_over(version == 6 and "stop" or "kill") end
    end
    assert.equal(0, trio.wait_for_triggers("Things").t.dead_letters)

    local accepted, id_of, record_of, requests = {}, {}, {}, web:requests "/flaky"
    for _, request in ipairs(requests) do
      local id, key, version = request.json.id, request.json.key, request.json.version
      local record, last = key .. "/" .. version, accepted[key] or 0
      id_of[record], record_of[id] = id_of[record] or id, record_of[id] or record
      assert.same({ id, record }, { id_of[record], record_of[id] })
      assert(version <= last + 1, record .. " overtook an earlier version")
      if request.action == "ok" then accepted[key] = math.max(last, version) end
    end
    for key = 1, KEYS do assert.equal(VERSIONS, accepted[key]) end
    assert(#requests > KEYS * VERSIONS, "nothing was retried")
  end)

  it("repeat an unfinished job with the same due time, and end the deposed leader's run", function()
    reload [[jobs = { held = { cron = "* * * * * *", retries = 0, run = function(_, http, due)
      local run = { due = due, id = perilune.id() }
      pcall(post, http, "/hold/job", run)
      post(http, "/ok/finished", run)
    end } }]]
    local due, deposed = web:await("/hold/job", 1)[1].json.due, nil
    for _, how in ipairs { "kill", "stop", "pause" } do
      deposed = web:requests "/hold/job"
      trio.fail_over(how)
      assert.equal(due, web:await("/hold/job", #deposed + 1)[#deposed + 1].json.due)
    end
    web:release "job"
    local finished = trio.await("a later run", function()
      local requests = web:await("/ok/finished", 1)
      return requests[#requests].json.due > due and requests
    end)
    assert.equal(due, finished[1].json.due)
    for _, request in ipairs(finished) do
      for _, old in ipairs(deposed) do assert.not_equal(old.json.id, request.json.id) end
    end
  end)

  it("run jobs on the leader only, also when JOB is sent to a follower", function()
    reload [[jobs = { tick = { cron = "* * * * * *", run = function(_, http) post(http, "/ok/tick", {}) end } }]]
    -- A busy machine causes elections of its own, and the leader is only known between two of them.
    trio.await("a period with one leader", function()
      local before, leader = term(), trio.leader()
      local first = #web:await("/ok/tick", #web:requests "/ok/tick" + 1) + 1
      trio.must "JOB tick"
      local requests = web:await("/ok/tick", first + 2)
      if term() ~= before then return false end
      for i = first, #requests do assert.equal(leader, requests[i].json.node) end
      return true
    end)
  end)
end)

it("no scheduled job starts while the clock is in doubt #long", function()
  local folder, nodes
  folder, nodes = cluster.open(function(name, line) -- see tests/cluster/surroundings.h
    return ('exec env ASAN_OPTIONS="$ASAN_OPTIONS:verify_asan_link_order=0" PL_SURROUNDINGS=%s/%s.clock ' ..
      'LD_PRELOAD="$PL_BUILD/tests/cluster/surroundings.so" %s'):format(folder, name, line)
  end)
  finally(cluster.close)
  local function write(name, mode, text) io.open(folder .. "/" .. name, mode):write(text):close() end
  local function job() return cluster.ask("n1", "STATS").jobs.tick end
  write("n1.clock", "wb", ("i8"):pack(0))
  write("n2.clock", "wb", ("i8"):pack(86400 * 1000))
  cluster.start("n1", { "--scripts", folder })
  cluster.start("n2", { "--join", nodes.n1.peer })
  cluster.wait_for("n1", "the clocks differ")
  write("tick.lua", "w", 'return { jobs = { tick = { cron = "* * * * * *", run = function() end } } }')
  cluster.wait_until("the reload", function() return select(2, nodes.n1:shell("-c", "RELOAD")) == 0 end)
  cluster.must "JOB tick"
  os.execute "sleep 2"
  assert.equal(1, job().runs)
  write("n2.clock", "r+b", ("i8"):pack(0))
  cluster.wait_until("a scheduled run", function() return job().runs > 1 end)
end)
