--- The admin port: probes, metrics for Prometheus, and clients that misbehave. And the log of slow requests.
local admin = require "admin"
local cluster = require "cluster"
local line_client = require "line_client"
local server = require "server"

local ADMIN = { "--admin", "127.0.0.1:0" }
local MODULE = [[
return {
  table = "Things", partition_key = "P:S", stream = "new_image",
  indexes = { ByG = { partition_key = "G:S" } },
  before_write = function(old, new)
    if new and new.Broken then error "broken" end
    for _ = 1, new and new.Rounds or 0 do end
    return new or true
  end,
  triggers = {
    picky = { retries = 0, batch = 1, run = function(records) assert(not records[1].new.Poison) end },
    resting = { paused = true, run = function() end },
  },
}]]

local folder, nodes

local function start(...)
  server.execute(("mkdir %s/tables"):format(folder))
  assert(io.open(folder .. "/tables/things.lua", "w")):write(MODULE):close()
  nodes.one = assert(server.start(folder .. "/one.log", "--data", folder .. "/one", "--scripts", folder .. "/tables",
    "--script-time-ms", "60000", ...))
  return nodes.one, line_client.connect(nodes.one.address)
end

local function call(node, name, body, is_unsigned)
  local signature = is_unsigned and "" or "X-Amz-Date: 20150830T123600Z\r\nAuthorization: AWS4-HMAC-SHA256 " ..
    "Credential=a/20150830/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=" .. ("0"):rep(64) .. "\r\n"
  return (admin.send(node.http:match "//(.*)", ("POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n%s" ..
    "Content-Type: application/x-amz-json-1.0\r\nX-Amz-Target: DynamoDB_20120810.%s\r\nContent-Length: %d\r\n\r\n%s")
    :format(signature, name, #body, body)))
end

--- The counts that are not 0, by "protocol operation outcome".
local function requests(node)
  local found = {}
  for series, value in pairs(admin.scrape(node)) do
    local labels = series:match "^perilune_requests_total{(.*)}"
    if labels and value > 0 then found[labels:gsub('%l+="(.-)"', "%1"):gsub(",", " ")] = value end
  end
  return found
end

local function expect_stats_in_metrics(name)
  local stats, samples = cluster.ask(name, "STATS"), admin.scrape(nodes[name])
  stats.clock_problem = nil -- a message, which is there only while work waits for the clock
  for field, value in pairs(stats) do
    local metric = "perilune_" .. field:gsub("_ms$", "_seconds")
    local label = type(value) == "string" and ('%s="%s"'):format(field, value) or nil
    assert(admin.sum(samples, metric, label) or admin.sum(samples, metric .. "_total"), field)
  end
  return stats, samples
end

describe("the admin port #direct", function()
  before_each(function() folder, nodes = cluster.open() end)
  after_each(cluster.close)

  it("is off by default", function()
    local node, client <close> = start()
    assert.is_nil(admin.address(node))
    assert.are.equal("OK", client:ask 'PUT Things {"P":"a"}')
    assert.is_nil(node:read_log():find "slow request")
  end)

  it("answers probes, also when clients have used up --max-connections #threads", function()
    local node, client <close> = start("--max-connections", "1", table.unpack(ADMIN))
    local address = admin.address(node)
    assert.are.equal("OK", client:ask "PING")
    assert.are.equal(200, (admin.get(address, "/livez")))
    assert.are.equal(200, (admin.get(address, "/readyz?verbose")))
    assert.are.equal(1, admin.scrape(node).perilune_connections)
    local status, body, head = admin.send(address, "HEAD /livez HTTP/1.1\r\nHost: a\r\n\r\n")
    assert.are.same({ 200, "", "6" }, { status, body, head:match "Content%-Length: (%d+)" })
    assert.are.equal(0, node:stop())
  end)

  it("stops a start if its address is taken or wrong", function()
    local node, _ <close> = start(table.unpack(ADMIN))
    local said, code = cluster.words_of("--data", folder .. "/other", "--admin", admin.address(node))
    assert.are.equal(1, code)
    cluster.says(said, "admin: cannot listen on")
    said, code = cluster.words_of("--data", folder .. "/other", "--admin", "9890")
    assert.are.equal(78, code)
    cluster.says(said, "admin: expected HOST:PORT")
  end)

  it("counts requests by operation and outcome, with their durations #threads", function()
    local node, client <close> = start("--io-threads", "2", table.unpack(ADMIN))
    local other <close> = line_client.connect(node.address)
    for _, request in ipairs {
      'CREATE Small {"partition_key":"P:S","throughput":{"read":1,"write":1}}', 'PUT Things {"P":"a"}',
      'GET Things {"P":"a"}', 'PUT Things {"P":"a"} IF attribute_not_exists(P)', 'PUT Things {"P":"a","Broken":true}',
      'GET Nothing {"P":"a"}', "GET Things {", "NONSENSE", "PING",
      ('PUT Small {"P":"a","V":"%s"}'):format(("x"):rep(399000)), 'PUT Small {"P":"a"}',
    } do
      client:ask("%s", request)
    end
    assert.are.equal("#t OK", other:ask '#t PUT Things {"P":"b"}')
    local get = '{"TableName":"Things","Key":{"P":{"S":"a"}}}'
    assert.are.equal(200, call(node, "GetItem", get))
    assert.are.equal(400, call(node, "GetItem", get, true))
    assert.are.equal(400, call(node, "MadeUp", "{}"))
    assert.are.same({
      ["line CREATE ok"] = 1, ["line PUT ok"] = 3, ["line PUT rejected"] = 1, ["line PUT error"] = 1,
      ["line PUT throttled"] = 1, ["line GET ok"] = 1, ["line GET invalid"] = 2, ["line unknown invalid"] = 1,
      ["http GetItem ok"] = 1, ["http GetItem denied"] = 1, ["http unknown invalid"] = 1,
    }, requests(node))

    local samples, text = admin.scrape(node)
    assert.are.equal(1, samples['perilune_throughput_throttled_total{table="Small",access="write"}'])
    local sum = admin.sum(samples, "perilune_request_duration_seconds_sum", '"PUT"')
    local below, previous_end, least, most = 0, 0, 0, 0 -- what the buckets allow the sum to be
    for le, count in text:gmatch 'operation="PUT",le="(.-)"} (%d+)' do
      local its_end = tonumber(le) or 1e6
      least, most = least + (count - below) * previous_end, most + (count - below) * its_end
      below, previous_end = tonumber(count), its_end
    end
    assert.are.equal(6, below)
    assert(least < sum and sum <= most, text)
  end)

  it("counts requests that lack an access key", function()
    local node, client <close> = start("--access-keys", "id:a-secret-of-some-length", table.unpack(ADMIN))
    client:ask 'GET Things {"P":"a"}'
    assert.are.same({ ["line GET denied"] = 1 }, requests(node))
  end)

  it("shows what STATS shows, and nothing of items", function()
    local node, client <close> = start(table.unpack(ADMIN))
    client:ask 'PUT Things {"P":"private-key","G":"private-value"}'
    client:ask 'PUT Things {"P":"private-poison","Poison":true}'
    cluster.wait_until("there is a dead letter", function()
      return admin.scrape(node)['perilune_trigger_dead_letters{group="g0",table="Things",trigger="picky"}'] == 1
    end)
    local stats, samples = expect_stats_in_metrics "one"
    assert.are.equal(stats.writes, samples['perilune_writes_total{group="g0"}'])
    assert(stats.syncs >= 2 and stats.sync_ms > 0 and stats.disk_bytes >= stats.disk_free_bytes)
    assert.are.equal(2, samples['perilune_table_items{group="g0",table="Things"}'])
    assert.are.equal(cluster.ask("one", "STATS Things").size_bytes, admin.sum(samples, "perilune_table_size_bytes"))
    assert.are.equal(1, samples['perilune_index_items{group="g0",table="Things",index="ByG"}'])
    assert.are.equal(1, admin.sum(samples, "perilune_trigger_paused"))
    assert.are.equal(2, admin.sum(samples, "perilune_trigger_lag_records", '"resting"'))
    assert(samples.perilune_memory_bytes > 0 and samples.perilune_memory_bytes < samples.process_resident_memory_bytes)
    assert.is_nil(select(2, admin.scrape(node)):find "private")
  end)

  it("measures the time in which writes wait for a checkpoint", function()
    local node, client <close> = start("--memory-mb", "1", table.unpack(ADMIN))
    assert.are.equal(0, admin.sum(admin.scrape(node), "perilune_backpressure_seconds_total"))
    client:ask 'CREATE Large {"partition_key":"P:S"}'
    cluster.wait_until("writes have waited", function()
      for i = 1, 40 do client:send('PUT Large {"P":"%d","V":"%s"}', i, tostring(math.random(1e9)):rep(10000)) end
      for _ = 1, 40 do assert.are.equal("OK", (client:reply())) end
      local samples = admin.scrape(node)
      return admin.sum(samples, "perilune_backpressure_seconds_total") > 0 and
        admin.sum(samples, "perilune_checkpoint_seconds_total") > 0
    end)
  end)

  it("refuses what is no request for one of its pages", function()
    local node, _ <close> = start(table.unpack(ADMIN))
    local address = admin.address(node)
    for request, status in pairs {
      ["GET / HTTP/1.1\r\nHost: a\r\n\r\n"] = 404,
      ["POST /metrics HTTP/1.1\r\nHost: a\r\nContent-Length: 200000\r\n\r\n" .. ("x"):rep(200000)] = 405,
      ["PING\n"] = 400,
      ["\22\3\1\0\255\r\n\r\n"] = 400,
      ["GET /" .. ("x"):rep(100000)] = 400,
      ["GET /livez HTTP/1.1\r\nHost: a\r\n\r\nand more"] = 200,
    } do
      assert.are.equal(status, (admin.send(address, request)), request:sub(1, 40))
    end
  end)

  it("lets stalled clients delay nobody, not even a stop #threads", function()
    local node, client <close> = start(table.unpack(ADMIN))
    local stalled = {}
    for i = 1, 80 do
      stalled[i] = line_client.connect(admin.address(node))
      stalled[i].to:write(i % 2 == 0 and "GET /metr" or "GET /metrics HTTP/1.0\r\n\r\n"):flush()
    end
    assert.are.equal(200, (admin.get(admin.address(node), "/readyz")))
    assert.are.equal("OK", client:ask 'PUT Things {"P":"a"}')
    assert.is_nil((stalled[2].from:read(1))) -- it was replaced
    assert.are.equal(0, node:stop())
    for _, each in ipairs(stalled) do each:close() end
  end)

  it("closes a connection that stalls #long", function()
    local node, _ <close> = start(table.unpack(ADMIN))
    local stalled <close> = line_client.connect(admin.address(node))
    local began = os.time()
    stalled.to:write("GET /metr"):flush()
    assert.is_nil((stalled.from:read(1)))
    assert(os.time() - began < 59, "the read has given up by itself")
  end)

  it("is alive but not ready while the node waits for its cluster", function()
    local address = cluster.free_address()
    local peer = cluster.free_address()
    cluster.spawn("n1", ("exec %s serve --data %s/n1 --listen 127.0.0.1:0 --http off --peer %s --join %s " ..
      "--bootstrap-expect 3 --admin %s"):format(server.program, folder, peer, peer, address))
    cluster.wait_until("it is alive", function() return admin.get(address, "/livez") == 200 end)
    cluster.wait_for("n1", "waits for")
    local status, body = admin.get(address, "/readyz")
    assert.are.same({ 503, "not ready: the server is starting or stopping\n" }, { status, body })
    cluster.says(select(2, admin.get(address, "/metrics")), "\nperilune_ready 0\n")
    cluster.stop "n1"
  end)

  it("counts forwarded requests once, and is not ready without a leader #threads", function()
    cluster.start("n1", { "--bootstrap-expect", "1", "--name", "n1", table.unpack(ADMIN) })
    cluster.must 'CREATE Things {"partition_key":"P:S"}'
    local follower = cluster.start("n2", { "--join", nodes.n1.peer, table.unpack(ADMIN) })
    cluster.wait_until("n2 has a replica", function() return cluster.ask("n2", "STATS").applied_entry > 0 end)
    cluster.wait_for_items("n2", 0)
    local client <close> = line_client.connect(follower.address)
    assert.are.equal("OK", client:ask 'PUT Things {"P":"a"}')
    cluster.says(client:ask '#t PUT Things {"P":"a"} IF attribute_not_exists(P) ELSE ALL_OLD', "#t ROW")
    cluster.says(client:reply(), "#t ERR ConditionalCheckFailed")
    assert.are.equal(400, call(follower, "DeleteItem",
      '{"TableName":"Things","Key":{"P":{"S":"a"}},"ConditionExpression":"attribute_not_exists(P)"}'))
    local counts = requests(follower)
    assert.are.same({ 1, 1, 1 },
      { counts["line PUT ok"], counts["line PUT rejected"], counts["http DeleteItem rejected"] })
    assert.is_nil(requests(nodes.n1)["line PUT ok"])

    local _, of_leader = expect_stats_in_metrics "n1"
    local _, of_follower = expect_stats_in_metrics "n2"
    assert.are.equal(1, admin.sum(of_leader, "perilune_table_items"))
    assert.is_nil(admin.sum(of_follower, "perilune_table_items"))
    assert.are.same({ 1, 0 },
      { of_follower['perilune_role{role="follower"}'], of_follower['perilune_role{role="leader"}'] })
    assert.are.equal(200, (admin.get(admin.address(follower), "/readyz")))

    cluster.kill "n1"
    cluster.wait_until("n2 is not ready", function() return admin.get(admin.address(follower), "/readyz") == 503 end)
    assert.are.equal(200, (admin.get(admin.address(follower), "/livez")))
    client:ask 'PUT Things {"P":"b"}'
    assert.are.equal(1, requests(follower)["line PUT unavailable"])
  end)
end)

describe("--slow-ms #direct", function()
  before_each(function() folder, nodes = cluster.open() end)
  after_each(cluster.close)

  it("logs slow requests of both protocols, without their data", function()
    local node, client <close> = start("--slow-ms", "1")
    assert.are.equal("OK", client:ask 'PUT Things {"P":"private","Rounds":3000000}')
    client:ask 'BATCH WRITE {"Things":{"put":[{"P":"private","Rounds":3000001}]}}'
    assert.are.equal(200, call(node, "PutItem",
      '{"TableName":"Things","Item":{"P":{"S":"private"},"Rounds":{"N":"3000000"}}}'))
    assert.are.equal("OK", client:ask "PING")
    for _, what in ipairs { "line operation=PUT", "line operation=BATCH", "http operation=PutItem" } do
      cluster.wait_for("one", (" protocol=%s table=Things outcome=ok address=127.0.0.1"):format(what))
    end
    assert.is_truthy(node:read_log():find "warn  slow request: ms=%d+%.%d protocol")
    assert.is_nil(node:read_log():find "private")
  end)

  it("logs no faster request", function()
    local node, client <close> = start("--slow-ms", "600000")
    assert.are.equal("OK", client:ask 'PUT Things {"P":"a"}')
    assert.are.equal(0, node:stop())
    assert.is_nil(node:read_log():find "slow request")
  end)

  it("logs at most 20 lines in ten seconds", function()
    local node, client <close> = start("--slow-ms", "1")
    local began = os.time()
    for i = 1, 60 do client:send('PUT Things {"P":"%d","Rounds":1000000}', i) end
    for _ = 1, 60 do client:reply() end
    assert.are.equal(0, node:stop())
    local _, lines = node:read_log():gsub("slow request", "")
    assert(lines >= 20 and lines <= 20 * ((os.time() - began + 1) // 10 + 1), lines)
  end)
end)
