--- A leader whose followers are silent may have been replaced. It tells nothing of its state, and acts on nothing,
-- until they answer.
local cluster = require "cluster"
local line_client = require "line_client"
local receiver = require "receiver"
local ring = require "ring"
local server = require "server"

local must, says = ring.must, cluster.says
local folder, nodes, web

local MODULE = [[
  local function wait(http, name) assert(http.request { url = "URL/hold/" .. name, timeout_ms = 1e6 }) end
  local function job(run) return { cron = "0 0 1 1 *", run = run } end
  return {
    table = "Things", partition_key = "P:S", stream = "new_image",
    triggers = { noop = { run = function() end } },
    procedures = { look = function(db) return db:get("Things", { P = "a" }) end },
    jobs = {
      sends = job(function(_, http)
        wait(http, "sends")
        http.request { url = "URL/ok/sent" }
      end),
      reads = job(function(db, http)
        wait(http, "reads")
        print("has read " .. db:get("Things", { P = "a" }, { consistent = true }).P)
      end),
      writes = job(function(db, http)
        local key = db:get("Things", { P = "a" }).Next
        wait(http, "writes")
        db:put("Things", { P = key })
      end),
    },
  }]]

--- Start a ring whose leaders outlast a silence of six seconds.
---@param count integer
local function start(count)
  web = receiver.start "http"
  folder, nodes = ring.open("--partitions", "4", "--election-timeout-ms", "3000", "--script-hosts", web.host)
  ring.keeps_default = { n4 = true, n5 = true, n6 = true } -- so six nodes have two groups, which share no node
  server.execute(("mkdir %s/scripts"):format(folder))
  assert(io.open(folder .. "/scripts/things.lua", "w")):write((MODULE:gsub("URL", web.url))):close()
  ring.start("n1", "--zone", "a", "--ring", "--bootstrap-expect", "1", "--scripts", folder .. "/scripts")
  ring.start_in_zones(count)
  ring.wait_for_balance("n1", count)
end

local function stop()
  ring.close()
  web:stop()
end

--- Run `meanwhile` while the followers of g0 are stopped.
---@param meanwhile fun()
local function without_followers(meanwhile)
  local pids = {}
  for i, name in ipairs(cluster.ask("n1", "RING").groups[1].followers) do pids[i] = nodes[name].pid end
  local function resume() server.execute("kill -CONT " .. table.concat(pids, " ")) end
  local _ <close> = setmetatable({}, { __close = resume })
  server.pause(table.unpack(pids))
  meanwhile()
end

local function leader() return cluster.ask("n1", "RING").groups[1].leader end

--- Let a job get as far as its first request, and go on while the followers are stopped.
---@param job string
---@param has_acted fun(): boolean
local function check_job_waits(job, has_acted)
  local client <close> = line_client.connect(nodes[leader()].address):send("JOB " .. job)
  web:await("/hold/" .. job, 1)
  without_followers(function()
    web:release(job)
    os.execute "sleep 0.4"
    assert.is_false(has_acted())
  end)
  says((client:reply()), "OK")
  cluster.wait_until("the job has acted", has_acted)
end

describe("a leader of three without its followers #direct", function()
  lazy_setup(function()
    start(3)
    must("n1", 'PUT Things {"P":"a"}')
  end)
  lazy_teardown(stop)

  -- The first line says whether a reply has come within 0.2 s, and the second is the reply's first line.
  local ASK = [[exec 3<>/dev/tcp/${0/://}; echo "$1" >&3; sleep 0.2
    read -t 0 <&3 && echo early || echo waits; head -n 1 <&3]]

  for _, case in ipairs {
    { 'GET Things {"P":"a"} CONSISTENT', 'OK {"P":"a"}' },
    { 'QUERY Things WHERE P = "a" CONSISTENT', 'ROW {"P":"a"}' },
    { "SCAN Things CONSISTENT", 'ROW {"P":"a"}' },
    { 'BATCH GET {"Things":[{"P":"a"}]} CONSISTENT', '{"P":"a"}' },
    { 'GET Things {"P":"a"} FILL', 'OK {"P":"a"}' },
    { "CALL look {}", 'OK {"P":"a"}' },
    { 'PUT Things {"P":"a"} IF attribute_not_exists(P)', "ERR ConditionalCheckFailed" },
    { 'PUT Missing {"P":"a"}', "ERR ResourceNotFound" },
    { "DESCRIBE Missing", "ERR ResourceNotFound" },
    { "TAIL Missing", "ERR ResourceNotFound" },
    { "SYNC", 'OK {"node":' },
    { "BACKUP", "ROW {" },
    { 'WATCH {"tables":["Things"]}', 'OK {"database":' },
    { "DEADLETTERS Things/noop PURGE ALL", "OK" },
    { "RING RESUME", "OK" },
  } do
    local request, reply = table.unpack(case)
    it("holds back its reply to " .. request, function()
      local address, client = nodes[leader()].address, nil
      without_followers(function()
        client = assert(io.popen(("exec timeout 60 bash -c %s %s %s")
          :format(server.quote(ASK), address, server.quote(request))))
        assert.are.equal("waits", client:read "l")
      end)
      says(client:read "l", reply)
      client:close()
    end)
  end

  it("answers an eventual read", function()
    local at = leader()
    without_followers(function() says(must(at, 'GET Things {"P":"a"}'), '"a"') end)
  end)

  it("lets no job send an HTTP request", function()
    check_job_waits("sends", function() return #web:requests "/ok/sent" > 0 end)
  end)

  it("gives a job no consistent read", function()
    local log = ("%s/%s.log"):format(folder, leader())
    check_job_waits("reads", function() return server.execute("cat " .. log):find "has read a" ~= nil end)
  end)
end)

describe("a leader of one of two groups without its followers #long #direct", function()
  lazy_setup(function() start(6) end)
  lazy_teardown(stop)

  it("lets no job write to the other group", function()
    local other, key = cluster.ask("n1", "RING").groups[2], 0
    repeat key = key + 1 until cluster.ask("n1", ('RING WHERE Things {"P":"k%d"}'):format(key)).group == other.group
    must("n1", ('PUT Things {"P":"a","Next":"k%d"}'):format(key))
    check_job_waits("writes", function()
      return must(other.leader, ('GET Things {"P":"k%d"} CONSISTENT'):format(key)):find "k%d" ~= nil
    end)
  end)
end)
