--- What an operator can learn about clients: the counts by name, the slow log, CLIENTS and CONFIG.
local admin = require "admin"
local cluster = require "cluster"
local json = require "ways.json"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local values = require "perilune.values"

local SECRET = "a-secret-that-is-long-enough"
local KEYS = ("root %s admin=*\nshop %s read=* write=* call=*\nguest %s read=Other\n"):format(SECRET, SECRET, SECRET)
local MODULE = [[
local function spin(_, args) for _ = 1, args.rounds do end return true end
return {
  table = "Things", partition_key = "P:S", stream = "keys_only",
  before_write = function(_, new)
    for _ = 1, new and new.Rounds or 0 do end
    return new or true
  end,
  procedures = {
    usual = spin, report = spin,
    refuse = function() return nil, "private" end,
    invalid = function(db) return assert(db:get("Missing", { P = "a" })) end,
    sleep = function(db) if not db:get("Things", { P = "wake" }) then db:wait() end return true end,
  },
}]]

local folder, nodes, scripts, opened

local function write(path, text) assert(io.open(path, "w")):write(text):close() end

local function start(...)
  scripts = scratch.scripts { ["things.lua"] = MODULE }
  write(folder .. "/keys", KEYS)
  server.execute("chmod 600 " .. folder .. "/keys")
  nodes.one = assert(server.start(folder .. "/one.log", "--data", folder .. "/one", "--scripts", scripts, "--keys-file",
    folder .. "/keys", "--admin", "127.0.0.1:0", "--io-threads", "3", "--script-time-ms", "60000", "--trigger-time-ms",
    "60000", ...))
  return nodes.one
end

local function connect(node, user)
  local client = line_client.connect(node.address)
  opened[#opened + 1] = client
  if user then
    local nonce = client:ask("AUTH %s", user):match '"nonce":"(%x+)"'
    assert.are.equal("OK", client:ask("AUTH %s %s", user, values.hex(values.hmac_sha256(SECRET, nonce))))
  end
  return client
end

local function decoded(text)
  local function with_numbers(value)
    if getmetatable(value) == json.number then return tonumber(value[1]) end
    for key, member in pairs(type(value) == "table" and value or {}) do value[key] = with_numbers(member) end
    return value
  end
  return with_numbers(json.read(text))
end

local function ask(client, line)
  local said = client:ask(line)
  return decoded(assert(said:match "^OK (.*)", said))
end

--- "calls errors rejected" by name, of one list of STATS.
local function counts(client, list)
  local found = {}
  for name, of in pairs(ask(client, "STATS")[list] or {}) do
    assert(of.max_ms <= of.total_ms, name)
    found[name] = ("%d %d %d"):format(of.calls, of.errors, of.rejected)
  end
  return found
end

local function clients(client)
  local last, rows = client:send("CLIENTS"):reply()
  assert.are.equal(('END {"count":%d}'):format(#rows), last)
  assert.is_nil(table.concat(rows):find "private")
  for i, row in ipairs(rows) do rows[i] = decoded(row) end
  return rows
end

--- Wait for a connection that has all these fields.
local function find_client(client, wanted)
  local found
  cluster.wait_until("the connection is listed", function()
    for _, row in ipairs(clients(client)) do
      found = row
      for field, value in pairs(wanted) do found = row[field] == value and found or nil end
      if found then return true end
    end
    return false, table.concat(select(2, client:send("CLIENTS"):reply()), "\n")
  end)
  return found
end

local function curl(node, user, target, body)
  local is_call = target:find "^/"
  return ("curl -si --aws-sigv4 aws:amz:us-east-1:dynamodb --user %s:%s -H Content-Type:application/json %s -d %s %s")
    :format(user, SECRET, is_call and "" or "-H X-Amz-Target:DynamoDB_20120810." .. target, server.quote(body),
      node.http .. (is_call and target or "/"))
end

--- Returns the status and the request ID.
local function post(...)
  local said = server.execute(curl(...))
  return tonumber(said:match "^HTTP/1.1 (%d+)"), said:match "[Rr]equest[Ii]d: (%w+)"
end

local function close_clients()
  for _, client in ipairs(opened) do pcall(client.close, client) end
  scratch.clean()
end

describe("a server #direct", function()
  before_each(function() opened, folder, nodes = {}, cluster.open() end)
  after_each(function()
    close_clients()
    cluster.close()
  end)

  it("counts calls, errors and time by table, procedure and key, on both protocols #threads", function()
    local node = start()
    local root, guest = connect(node, "root"), connect(node, "guest")
    root:ask 'CREATE Other {"partition_key":"P:S"}'
    for _ = 1, 3 do
      local shop = connect(node, "shop")
      shop:send 'PUT Things {"P":"a"}\nGET Things {"P":"a"}\nGET Things {"P":"b"}\nCALL usual{"rounds":1}'
      for _ = 1, 4 do assert.matches("^OK", shop:reply()) end
    end
    local shop = connect(node, "shop")
    assert.matches("^ERR Conditional", shop:ask 'PUT Things {"P":"a"} IF attribute_not_exists(P)')
    assert.matches("^ERR Validation", shop:ask 'GET Things {"Q":"a"}')
    assert.matches("^ERR AccessDenied", guest:ask "SCAN Things")
    assert.matches("^END", shop:ask 'BATCH GET {"Things":[{"P":"a"},{"P":"b"}],"Other":[{"P":"a"}]}')
    assert.matches("^OK", shop:ask('TRANSACT [{"put":"Other","item":{"P":"a"}},{"put":"Things","item":{"P":"a"}},' ..
      '{"put":"Other","item":{"P":"b"}}]'))
    assert.matches("^ERR WriteRejected", shop:ask "CALL refuse")
    assert.matches("^ERR", shop:ask "CALL invalid")
    assert.are.equal(200, (post(node, "shop", "GetItem", '{"TableName":"Other","Key":{"P":{"S":"a"}}}')))
    assert.are.equal(400, (post(node, "guest", "PutItem", '{"TableName":"Other","Item":{"P":{"S":"a"}}}')))
    assert.are.equal(200, (post(node, "shop", "ExecuteStatement", '{"Statement":"SELECT * FROM Other"}')))
    assert.are.equal(200, (post(node, "shop", "/call/report", '{"rounds":3000000}')))
    assert.are.equal("OK 1", root:ask 'EVAL "return 1"')

    assert.are.same({ Things = "14 3 1", Other = "5 1 0" }, counts(root, "table_requests"))
    local procedures, keys = counts(root, "procedure_requests"), counts(root, "key_requests")
    assert.matches("^1 1", procedures.invalid)
    procedures.invalid = nil
    assert.are.same({ usual = "3 0 0", report = "1 0 0", refuse = "1 1 1", ["(EVAL)"] = "1 0 0" }, procedures)
    assert.are.equal("2 2 0", keys.guest)
    assert.matches("^21 4", keys.shop)

    local samples, text = admin.scrape(node)
    local report = ask(root, "STATS").procedure_requests.report
    assert.are.equal(14, samples['perilune_table_requests_total{table="Things"}'])
    assert.are.equal(1, samples['perilune_procedure_request_errors_total{procedure="refuse"}'])
    assert.is_true(report.total_ms > 1)
    assert.near(report.total_ms / 1000, samples['perilune_procedure_request_seconds_total{procedure="report"}'], 1e-5)
    assert.is_nil(text:find "shop")
  end)

  it("counts only what exists", function()
    local node = start()
    local root, shop = connect(node, "root"), connect(node, "shop")
    root:ask 'CREATE Brief {"partition_key":"P:S"}'
    for i = 1, 50 do
      for _, line in ipairs { 'GET No%d {"P":"a"}', "CALL no%d", "CALL no%d WAIT 5",
        'BATCH GET {"No%d":[{"P":"a"}]}' } do
        assert.matches("^ERR", shop:ask(line, i))
      end
      assert.are.equal("OK", shop:ask("INVALIDATE No%d", i))
    end
    post(node, "nobody", "GetItem", '{"TableName":"Things","Key":{"P":{"S":"a"}}}')
    post(node, "shop", "BatchExecuteStatement", '{"Statements":[{"Statement":"SELECT * FROM Nope WHERE P = 1"}]}')
    post(node, "shop", "ListBackups", '{"TableName":"Nope"}')
    shop:ask 'GET Brief {"P":"a"}'
    shop:ask 'CALL usual {"rounds":1}'
    assert.are.same({ Brief = "1 0 0" }, counts(root, "table_requests"))
    assert.are.same({ usual = "1 0 0" }, counts(root, "procedure_requests"))
    assert.is_nil(counts(root, "key_requests").nobody)
    assert.is_nil(select(2, admin.scrape(node)):find '="[Nn]o[%dp]')

    assert.matches("^OK", root:ask "DROP Brief")
    scratch.write_scripts(scripts, { ["things.lua"] = MODULE:gsub("usual = spin, ", "") })
    write(folder .. "/keys", (KEYS:gsub("shop", "other")))
    server.execute("kill -HUP " .. node.pid)
    assert.are.same({}, counts(root, "table_requests"))
    cluster.wait_until("the names are forgotten", function()
      local text = select(2, admin.scrape(node))
      return not (text:find "Brief" or text:find "usual" or counts(root, "key_requests").shop)
    end)
  end)

  it("shows all of very many tables in STATS, and a thousand as series", function()
    local count = os.getenv "PL_QUICK" and 1100 or 10000
    local node = start("--sync", "never")
    local root = connect(node, "root")
    for _, line in ipairs { 'CREATE Many%d {"partition_key":"P:S"}', 'GET Many%d {"P":"a"}' } do
      for first = 1, count, 100 do
        for i = first, first + 99 do root:send(line, i) end
        for _ = 1, 100 do assert.matches("^OK", root:reply()) end
      end
    end
    assert.are.equal(count, select(2, root:ask("STATS"):gsub('"Many%d+":{"calls":1,', "")))
    assert.are.equal(1000, admin.sum(admin.scrape(node), "perilune_table_requests_total"))
  end)

  it("names the key, protocol, connection and request ID of a slow request", function()
    local node = start("--slow-ms", "1")
    local root, shop = connect(node, "root"), connect(node, "shop")
    local _, call_id = post(node, "shop", "/call/report", '{"rounds":3000000}')
    local _, put_id =
      post(node, "root", "PutItem", '{"TableName":"Things","Item":{"P":{"S":"private"},"Rounds":{"N":"3000000"}}}')
    shop:ask 'PUT Things {"P":"private","Rounds":3000001}'
    local log, id = node:read_log(), find_client(root, { key = "shop", protocol = "line" }).id
    local after = " outcome=ok address=127.0.0.1 key=%s connection=%s request_id=%s\n"
    assert.matches("protocol=http operation=CALL procedure=report" .. after:format("shop", "%d+", call_id), log)
    assert.matches("protocol=http operation=PutItem table=Things" .. after:format("root", "%d+", put_id), log)
    assert.matches("protocol=line operation=PUT table=Things" .. after:format("shop", id, "%-"), log)
    assert.is_nil(log:find "private")
    local first = ask(root, "STATS").slow_requests
    first = first[#first]
    assert.are.same({ "report", "shop", call_id }, { first.procedure, first.key, first.request_id })
  end)

  it("logs the slowest of the requests that the limit has left out", function()
    local node = start("--slow-ms", "1")
    local shop = connect(node, "shop")
    shop:send(('#1 CALL usual {"rounds":200000}\n'):rep(80))
    for _ = 1, 80 do assert.matches("^#1 OK", shop:reply()) end
    shop:ask 'CALL report {"rounds":1000000}'
    assert.are.equal(32, #ask(connect(node, "root"), "STATS").slow_requests)
    if os.getenv "PL_QUICK" then assert.are.equal(0, node:stop()) end
    cluster.wait_for("one", "slowest request left out")
    cluster.wait_for("one", "procedure=report")
    assert.matches("slowest request left out: ms=%S+ [^\n]*procedure=usual [^\n]* key=shop [^\n]* left_out=%d+\n",
      node:read_log())
  end)

  it("changes what it logs without a restart", function()
    local node = start()
    local root, shop = connect(node, "root"), connect(node, "shop")
    local function work()
      local before = #node:read_log()
      shop:ask 'CALL report {"rounds":3000000}'
      shop:ask "CALL refuse"
      shop:ask 'GET {"P":"private"}'
      root:ask [[EVAL "log.info('chatter')"]]
      return node:read_log():sub(before + 1)
    end
    assert.are.same({ ["slow-ms"] = 0, ["log-level"] = "info", ["log-rejected"] = "off" }, ask(root, "CONFIG"))
    assert.not_matches("warn", work())
    assert.are.equal(1, ask(root, "CONFIG SET slow-ms 1")["slow-ms"])
    assert.are.equal("on", ask(root, "CONFIG SET log-rejected on")["log-rejected"])
    local log = work()
    assert.matches("slow request: [^\n]*procedure=report", log)
    assert.matches("rejected request: [^\n]*procedure=refuse [^\n]*key=shop [^\n]*error=WriteRejectedException\n", log)
    assert.matches("rejected request: [^\n]*operation=GET table=%- outcome=invalid", log)
    assert.is_nil(log:find "private")
    assert.matches("chatter", log)
    ask(root, "CONFIG SET log-level error")
    assert.are.equal("", work())
    assert.matches("changed a setting: log%-level=error", node:read_log())

    for _, wrong in ipairs { "slow-ms -1", "slow-ms 86400001", "log-level loud", "data x",
      "slow-ms " .. ("1"):rep(99) } do
      assert.matches("^ERR ValidationException", root:ask("CONFIG SET " .. wrong))
    end
    for _, wrong in ipairs { "SET", "SET slow-ms", "SET slow-ms 1 2", "GET slow-ms" } do
      assert.matches("^ERR SerializationException", root:ask("CONFIG " .. wrong))
    end
    assert.matches("^ERR AccessDenied", shop:ask "CONFIG SET slow-ms 5")
    assert.are.same({ ["slow-ms"] = 1, ["log-level"] = "error", ["log-rejected"] = "on" }, ask(root, "CONFIG"))
  end)

  it("counts and logs a call over HTTP that it refuses before it runs", function()
    local node = start("--log-rejected", "on")
    local status, id = post(node, "shop", "/call/usual", '["private"]')
    assert.are.equal(400, status)
    assert.are.equal(401, (post(node, "nobody", "/call/report", "{}")))
    assert.are.same({ usual = "1 1 0", report = "1 1 0" }, counts(connect(node, "root"), "procedure_requests"))
    assert.matches("procedure=usual outcome=invalid [^\n]* key=shop [^\n]* request_id=" .. id, node:read_log())
    assert.matches("procedure=report outcome=denied [^\n]* key=%- ", node:read_log())
  end)

  it("does not let failed conditions hide other errors in the log", function()
    local node = start("--log-rejected", "on")
    local shop = connect(node, "shop")
    for _ = 1, 50 do shop:ask 'DEL Things {"P":"a"} IF attribute_exists(P)' end
    local _, id = post(node, "shop", "Query", '{"TableName":"Things"}')
    assert.matches("table=Things outcome=invalid [^\n]* request_id=" .. id .. " error=ValidationException\n",
      node:read_log())
  end)

  it("lists the connections of all threads with their requests, and closes one #threads", function()
    local node = start()
    local root, idle, waiter, tagged, tail, partial = connect(node, "root"), connect(node, "guest"),
      connect(node, "shop"), connect(node, "root"), connect(node, "shop"), connect(node, "shop")
    idle:ask "SCAN Things"
    waiter:send 'CALL sleep {"x":"private"} WAIT 600000'
    tagged:send '#1 CALL sleep WAIT 600000\n#2 GET Things {"P":"private"}\n#3 CALL sleep WAIT 600000'
    tail:send "TAIL Things"
    partial.to:write('PUT Things {"P":"private', ("x"):rep(30000)):flush()
    local http <close> = io.popen(curl(node, "shop", "/call/sleep", "{}") .. " -m 100 -H Prefer:wait=600")

    assert.are.equal(1, find_client(root, { key = "guest", state = "idle", in_flight = 0 }).requests)
    find_client(root, { key = "root", self = true, operation = "CLIENTS", address = "127.0.0.1" })
    find_client(root, { key = "root", state = "waiting", procedure = "sleep", in_flight = 2 })
    cluster.wait_until("the incomplete line is counted", function()
      return find_client(root, { state = "receiving", protocol = "line" }).memory_bytes > 30000
    end)
    for _, wanted in ipairs {
      { key = "shop", protocol = "line", state = "waiting", operation = "CALL", procedure = "sleep" },
      { key = "shop", protocol = "http", state = "waiting", operation = "CALL", procedure = "sleep" },
      { state = "streaming", operation = "TAIL", table = "Things" },
    } do
      local row = find_client(root, wanted)
      assert.is_true(row.port > 0 and row.age_ms + 1000 >= (row.request_ms or 0))
      assert.matches("^ERR AccessDenied", idle:ask("CLIENTS CLOSE %d", row.id))
      assert.are.equal("OK", root:ask("CLIENTS CLOSE %d", row.id))
      cluster.wait_until("it is gone", function()
        return root:ask("CLIENTS CLOSE %d", row.id):find "^ERR ResourceNotFound"
      end)
    end
    assert.is_nil((waiter:reply()))
    assert.is_nil((tail:reply()))
    assert.are.equal("", http:read "a")
    assert.are.equal("OK", idle:ask "PING")
    assert.matches("^ERR AccessDenied", idle:ask "CLIENTS")
    assert.matches("^ERR ValidationException", root:ask "CLIENTS CLOSE all")

    assert.are.equal("OK", root:ask 'PUT Things {"P":"wake"}')
    for _ = 1, 3 do assert.matches("^#%d OK", tagged:reply()) end
    find_client(root, { key = "root", state = "idle", requests = 3 })
    assert.are.equal("OK", root:ask("CLIENTS CLOSE %d", find_client(root, { self = true }).id))
    assert.is_nil((root:reply()))
  end)

  it("knows the address of a client that has gone before its request ends", function()
    local node = start("--log-rejected", "on")
    local root = connect(node, "root")
    connect(node, "shop"):send "CALL sleep WAIT 600000"
    root:ask("CLIENTS CLOSE %d", find_client(root, { procedure = "sleep" }).id)
    cluster.wait_for("one", "procedure=sleep outcome=unavailable address=127.0.0.1 key=shop")
  end)

  it("logs who holds the connections of all threads when it refuses one #threads", function()
    local node = start("--max-connections", "7")
    local root = connect(node, "root")
    for _ = 1, 3 do connect(node, "shop") end
    connect(node, "shop"):send "CALL sleep WAIT 600000"
    for _ = 1, 2 do connect(node):ask "PING" end
    find_client(root, { procedure = "sleep" })
    assert.matches("limit of 7 connections", connect(node):reply())
    cluster.wait_for("one", "connections by client: total=7 idle=6 addresses=127.0.0.1(7) keys=shop(4),-(2),root(1)")
  end)

  it("has a cache that reports on its own clients", function()
    local origin = start()
    nodes.cache = assert(server.start_cache(folder .. "/cache.log", origin, "--access-keys", "root:" .. SECRET))
    local root, other = connect(nodes.cache, "root"), connect(nodes.cache, "root")
    ask(root, "CONFIG SET slow-ms 1")
    for _, line in ipairs { 'PUT Things {"P":"a"}', 'GET Things {"P":"a"}', 'GET Things {"P":"a"}', "CALL refuse",
      'CALL report {"rounds":3000000}', "CALL nothing", 'GET Nothing {"P":"a"}' } do other:ask(line) end
    assert.are.equal(200, (post(nodes.cache, "root", "GetItem", '{"TableName":"Things","Key":{"P":{"S":"a"}}}')))
    assert.are.equal(200,
      (post(nodes.cache, "root", "BatchGetItem", '{"RequestItems":{"Things":{"Keys":[{"P":{"S":"a"}}]}}}')))
    assert.are.same({ Things = "5 0 0" }, counts(root, "table_requests"))
    assert.are.same({ report = "1 0 0", refuse = "1 1 1" }, counts(root, "procedure_requests"))
    assert.matches("slow request: [^\n]*procedure=report [^\n]*key=root", nodes.cache:read_log())
    assert.are.equal(0, ask(connect(origin, "root"), "CONFIG")["slow-ms"])
    assert.are.equal("OK", root:ask("CLIENTS CLOSE %d", find_client(root, { requests = 7, state = "idle" }).id))
    assert.is_nil((other:reply()))
    assert.are.equal(0, nodes.cache:stop())
  end)
end)

describe("each node #direct", function()
  after_each(function()
    close_clients()
    ring.close()
  end)

  --- Only the node that has the client counts, logs and lists, whichever node leads.
  local function expect_own_clients(count)
    for i = 1, count do
      local name = "n" .. i
      local client, waiter = connect(nodes[name]), connect(nodes[name])
      assert.are.equal(0, ask(client, "CONFIG")["slow-ms"])
      assert.are.same({}, counts(client, "table_requests"))
      ask(client, "CONFIG SET slow-ms 1")
      for _, line in ipairs { 'PUT Things {"P":"a"}', 'GET Things {"P":"a"}', "SCAN Things", 'GET Nothing {"P":"a"}',
        'PUT Things {"P":"a"} IF P = "b"', 'CALL report {"rounds":3000000}', "CALL refuse", "CALL nothing" } do
        client:ask(line)
      end
      post(nodes[name], "any", "PutItem", '{"TableName":"Things","Item":{"P":{"S":"b"}}}')
      assert.matches("^5 %d+ %d+$", counts(client, "table_requests").Things)
      assert.is_nil(counts(client, "table_requests").Nothing)
      assert.are.same({ report = "1 0 0", refuse = "1 1 1" }, counts(client, "procedure_requests"))
      cluster.wait_for(name, "procedure=report")
      waiter:send "CALL sleep WAIT 600000"
      assert.are.equal("OK", client:ask("CLIENTS CLOSE %d", find_client(client, { procedure = "sleep" }).id))
      assert.is_nil((waiter:reply()))
    end
  end

  local function open(...)
    opened, folder, nodes = {}, ring.open("--scripts", scratch.scripts { ["things.lua"] = MODULE }, "--trigger-time-ms",
      "60000", ...)
  end

  it("of a cluster reports on its own clients #long", function()
    open()
    ring.start("n1", "--bootstrap-expect", "1")
    ring.start "n2"
    ring.start "n3"
    cluster.wait_for_list(cluster.ALL_VOTE)
    cluster.settled()
    expect_own_clients(3)
  end)

  it("of a ring reports on its own clients", function()
    open("--partitions", "8", "--admin", "127.0.0.1:0")
    ring.start_in_zones(4)
    ring.wait_for_balance("n1", 4)
    cluster.settled()
    expect_own_clients(4)
  end)
end)
