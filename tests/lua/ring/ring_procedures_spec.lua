--- Procedures on real nodes of a ring with several groups.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local must, says = ring.must, cluster.says
local folder, nodes, scripts, client

local PARTITIONS = 8
local ADVICE = ": read less in each call, or pass unvalidated = true where no rule depends on the read"

local PROCEDURES = [[
local function key(id) return { id = id } end
local function ids(prefix, count)
  local keys = {}
  for i = 1, count do keys[i] = key(prefix .. i) end
  return keys
end
local cases = {
  error = function() error "boom" end,
  bad_key = function(db) db:get("Things", { Id = "a" }) end,
  rejected = function(db) db:put("Things", { id = "bad", bad = true }) end,
  own_range = function(db) db:put("Lines", { id = "own", n = 1 }) db:count "Lines" end,
  many = function(db) for _ = 1, 101 do db:query_page("Lines", key "many") end end,
  large = function(db) for i = 1, 11 do db:get("Things", key("large" .. i)) end end,
  scan = function(db) db:count "Lines" end,
}
local reads = {
  get = function(db, id) return db:get("Lines", { id = id, n = 2 }) and 1 or 0 end,
  batch = function(db, id) return #db:batch_get({ Lines = { { id = id, n = 2 }, { id = "x", n = 2 } } }).Lines end,
  condition = function(db, id)
    return db:delete("Lines", { id = id, n = 2 }, { condition = "r = 2", on_failure = "RETURN" }) and 1 or 0
  end,
  query = function(db, id) return db:count("Lines", key(id)) end,
  index = function(db, id) return db:count("Lines/ByRank", key(id)) end,
}
return { procedures = {
  version = function() return %d end,
  echo = function(_, args) return args.v end,
  fail = function(db, args)
    for _, item in ipairs(ids("failed", 8)) do db:put("Things", item) end
    cases[args.case](db)
  end,
  own_writes = function(db, args)
    local seen, k = {}, key(args.id)
    db:put("Things", { id = args.id, n = 1 }, { condition = "attribute_not_exists(id)" })
    db:update("Things", k, "ADD n 1")
    seen[1] = db:get("Things", k).n
    seen[2] = db:update("Things", k, "ADD n 1", { returns = "ALL_NEW" }).n
    seen[3] = select(3, db:put("Things", k, { condition = "n = 1", on_failure = "RETURN" }))
    seen[4] = db:batch_get({ Things = { k, key "absent" } }).Things[1].n
    seen[5] = db:transact({ { get = "Things", key = k, project = "n" }, { get = "Things", key = key "absent" } })[1].n
    return seen
  end,
  reread = function(db)
    for i = 1, 1100 do db:get("Things", key("k" .. i %% 900)) end
  end,
  read_and_pause = function(db, args)
    local result = reads[args.read](db, args.id)
    print("paused " .. args.id)
    while db:count("Things", key(args.id), { unvalidated = true }) == 0 do end
    db:put("Things", key("after " .. args.id))
    return result
  end,
  count = function(db, args) return db:update("Things", key(args.id), "ADD n 1", { returns = "ALL_NEW" }).n end,
  seat = function(db, args)
    local n = db:count("Lines", key(args.id)) + 1
    db:put("Lines", { id = args.id, n = n })
    db:update("Things", key("seats of " .. args.id), "ADD n 1")
    return n
  end,
  transfer = function(db, args)
    local from, to = db:get("Things", key(args.from)), db:get("Things", key(args.to))
    db:put("Things", { id = from.id, n = from.n - 1, calls = from.calls + 1 })
    db:put("Things", { id = to.id, n = to.n + 1, calls = to.calls })
  end,
  totals = function(db, args)
    local n, calls = 0, 0
    for _, k in ipairs(ids(args.prefix, args.count)) do
      local account = db:get("Things", k)
      n, calls = n + account.n, calls + account.calls
    end
    return { n, calls }
  end,
} }]]

local function start(count, ...)
  scripts = scratch.scripts {
    ["p.lua"] = PROCEDURES:format(1),
    ["things.lua"] = [[return { table = "Things", partition_key = "id:S",
      before_write = function(_, new) return not (new and new.bad) or nil, "it is bad" end }]],
    ["lines.lua"] = [[return { table = "Lines", partition_key = "id:S", sort_key = "n:N",
      indexes = { ByRank = { sort_key = "r:N", project = "keys_only" } } }]],
  }
  folder, nodes = ring.open("--partitions", tostring(PARTITIONS), "--scripts", scripts, "--trigger-time-ms", "120000",
    ...)
  ring.start("n1", "--ring", "--bootstrap-expect", "1")
  for i = 2, count do ring.start("n" .. i) end
  client = line_client.connect(nodes.n1.address)
end

local function wait_for_groups(count, meanwhile)
  local now
  cluster.wait_until(count .. " groups", function()
    if meanwhile then meanwhile() end
    now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == count, now.step
  end)
  return now.groups
end

local function close()
  client:close()
  ring.close()
  scratch.clean()
end

local function expect(reply, format, ...)
  assert.are.equal(reply, client:ask(format, ...))
end

local function wait_for_pause(id)
  cluster.wait_until(id .. " pauses", function() return server.execute("cat " .. folder .. "/n?.log"):find(id) end)
end

local function post(target, body)
  local http = table.concat(nodes.n1.lines, "\n"):match "http://%S+"
  return (server.execute(("curl -s --noproxy '*' --max-time 60 -H 'X-Amz-Target: DynamoDB_20120810.%s' " ..
    "-H 'Content-Type: application/x-amz-json-1.0' -H %s -H 'X-Amz-Date: 20260101T000000Z' -d %s %s"):format(target,
    server.quote("Authorization: AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/dynamodb/aws4_request, " ..
      "SignedHeaders=host, Signature=0"), server.quote(body), http)))
end

--- Open accounts, and connect clients to all nodes. The result lets each client make one transfer, beside an audit
-- and the function `meanwhile`.
---@param prefix string
---@param count integer of accounts
---@param client_count integer
---@return fun(is_last?: boolean, meanwhile?: function)
local function bank(prefix, count, client_count)
  local clients, names, calls = {}, {}, 0
  local TOTALS = ('CALL totals {"prefix":"%s","count":%d}'):format(prefix, count)
  for name in pairs(nodes) do names[#names + 1] = name end
  for i = 1, count do expect("OK", 'PUT Things {"id":"%s%d","n":100,"calls":0}', prefix, i) end
  for i = 1, client_count do clients[i] = line_client.connect(nodes[names[i % #names + 1]].address) end
  return function(is_last, meanwhile)
    for i, each in ipairs(clients) do
      local from = math.random(count)
      calls = calls + 1
      each:send('CALL transfer {"from":"%s%d","to":"%s%d"}%s', prefix, from, prefix,
        (from + math.random(count - 1) - 1) % count + 1, i % 2 == 0 and (' TOKEN "%s%d"'):format(prefix, calls) or "")
    end
    if meanwhile then meanwhile() end
    says(client:ask(TOTALS), ("OK [%d,"):format(100 * count))
    for _, each in ipairs(clients) do assert.are.equal("OK", (each:reply())) end
    if not is_last then return end
    expect(("OK [%d,%d]"):format(100 * count, calls), TOTALS)
    for _, each in ipairs(clients) do each:close() end
  end
end

describe("a procedure in a ring with several groups", function()
  lazy_setup(function()
    start(1, "--voters", "1", "--groups", "4")
    wait_for_groups(4)
  end)
  lazy_teardown(close)

  it("returns its result, and sees its own writes", function()
    local deep = ("["):rep(31) .. "1" .. ("]"):rep(31)
    for _, value in ipairs { "5", '"text"', '{"a":[true,null]}', deep } do
      expect("OK " .. value, 'CALL echo {"v":%s}', value)
    end
    expect("OK null", "CALL echo")
    for i = 1, 8 do
      expect('OK [2,3,"ConditionalCheckFailedException",3,3]', 'CALL own_writes {"id":"own%d"}', i)
      expect(('OK {"id":"own%d","n":3}'):format(i), 'GET Things {"id":"own%d"}', i)
    end
  end)

  it("names the line of an error or a limit, and writes nothing", function()
    for i = 1, 11 do expect("OK", 'PUT Things {"id":"large%d","s":"%s"}', i, ("x"):rep(390000)) end
    for n = 1, 100 do expect("OK", 'PUT Lines {"id":"many","n":%d}', n) end
    for case, sentence in pairs {
      error = "ScriptErrorException p.lua:8: boom",
      bad_key = "ValidationException p.lua:9: get from Things",
      rejected = "WriteRejectedException p.lua:10: put to Things: it is bad",
      own_range = "LimitExceededException p.lua:11: scan of Lines: a query, scan or count cannot see",
      many = "LimitExceededException p.lua:12: query of Lines: a transaction can read at most 10000 items" .. ADVICE,
      large = "LimitExceededException p.lua:13: get from Things: a transaction can read at most 4 MB" .. ADVICE,
      scan = "ValidationException p.lua:14: scan of Lines: a procedure that writes",
    } do
      says(client:ask('CALL fail {"case":"%s"}', case), "ERR " .. sentence)
    end
    for i = 1, 8 do expect("OK", 'GET Things {"id":"failed%d"} CONSISTENT', i) end
    says(client:ask "CALL typo", "ResourceNotFoundException no module defines a procedure named typo")
    expect("OK", "CALL reread")
  end)

  for _, read in ipairs { "get", "batch", "condition", "query", "index" } do
    it(("runs again after an insert into what its %s has read"):format(read), function()
      for i = 1, 4 do
        local id, before = read .. i, (cluster.ask("n1", "STATS").procedures or {}).conflicts or 0
        local caller <close> = line_client.connect(nodes.n1.address)
        caller:send('CALL read_and_pause {"read":"%s","id":"%s"}', read, id)
        wait_for_pause("paused " .. id)
        expect("OK", 'PUT Lines {"id":"%s","n":2,"r":2}', id)
        expect("OK", 'PUT Things {"id":"%s"}', id)
        assert.are.equal("OK 1", (caller:reply()))
        assert.are.equal(before + 1, cluster.ask("n1", "STATS").procedures.conflicts)
      end
    end)
  end

  it("gives the first result for a repeated token", function()
    for _ = 1, 2 do
      for i = 1, 12 do expect("OK " .. i, 'CALL count {"id":"tokens"} TOKEN "t%d"', i) end
    end
    says(client:ask 'CALL count {"id":"other"} TOKEN "t1"', "IdempotentParameterMismatchException")
    client:send(('#t CALL count {"id":"tokens"} TOKEN "same"'):rep(6, "\n"))
    for _ = 1, 6 do assert.are.equal("#t OK 13", (client:reply())) end
    expect('OK {"id":"tokens","n":13}', 'GET Things {"id":"tokens"}')
  end)

  it("keeps its place in a pipeline", function()
    for i = 1, 8 do
      client:send('PUT Things {"id":"p%d","n":5}\nCALL count {"id":"p%d"}\nGET Things {"id":"p%d"}', i, i, i)
      assert.are.same({ "OK", "OK 6", ('OK {"id":"p%d","n":6}'):format(i) },
        { client:reply(), client:reply(), (client:reply()) })
    end
  end)

  it("can be called through PartiQL, whose transactions and batches cross groups too", function()
    local CALL = '{"Statement":"CALL count(?)","Parameters":[{"M":{"id":{"S":"sql"}}}]}'
    local inserts, selects = {}, {}
    says(post("ExecuteStatement", CALL), '{"result":{"N":"1"}}')
    for _ = 1, 2 do
      says(post("ExecuteTransaction", '{"ClientRequestToken":"sql","TransactStatements":[' .. CALL .. "]}"), '"N":"2"')
    end
    for i = 1, 8 do
      inserts[i] = ([[{"Statement":"INSERT INTO Things VALUE {'id':'sql%d'}"}]]):format(i)
      selects[i] = ([[{"Statement":"SELECT * FROM Things WHERE id = 'sql%d'"}]]):format(i)
    end
    inserts, selects = table.concat(inserts, ","), table.concat(selects, ",")
    says(post("ExecuteTransaction", '{"TransactStatements":[' .. inserts .. "]}"), '"Responses"')
    says(post("ExecuteTransaction", '{"TransactStatements":[' .. inserts .. "]}"), "DuplicateItem")
    for target, list in pairs { ExecuteTransaction = "TransactStatements", BatchExecuteStatement = "Statements" } do
      assert.are.equal(8, select(2, post(target, ('{"%s":[%s]}'):format(list, selects)):gsub('"S":"sql%d"', "")))
    end
  end)

  it("is the new one in every group as soon as RELOAD is answered", function()
    for version = 2, 3 do
      scratch.write_scripts(scripts, { ["p.lua"] = PROCEDURES:format(version) })
      says(client:ask "RELOAD", "OK")
      for _ = 1, 30 do expect("OK " .. version, "CALL version") end
    end
  end)

  it("gives each seat once, although a query decides which is next", function()
    local seats, expected = {}, {}
    client:send(('#s CALL seat {"id":"concert"}'):rep(24, "\n"))
    for i = 1, 24 do seats[client:reply()], expected["#s OK " .. i] = true, true end
    assert.are.same(expected, seats)
    expect('OK {"id":"seats of concert","n":24}', 'GET Things {"id":"seats of concert"}')
  end)

  it("serves all of 64 clients on four hot items", function()
    local round = bank("hot", 4, 64)
    round()
    round(true)
  end)
end)

describe("procedures #long", function()
  after_each(close)

  it("keep a bank's total on three nodes while the data is spread, moved and gathered", function()
    start(3, "--groups", "0")
    ring.wait_for_balance("n1", 3)
    local hot, cold = bank("hot", 4, 64), bank("cold", 12, 8)
    local function order_under_load(order, group_count)
      hot(false, function() cold(false, function() must("n1", order) end) end)
      return wait_for_groups(group_count, hot)
    end
    local groups = order_under_load("RING GROUPS 3", 3)
    for partition = 1, 3 do
      local order = ("RING MOVE %d %s"):format(partition * 2, groups[partition].group)
      hot(false, function() nodes.n1:shell("-c", order) end)
    end
    order_under_load("RING GROUPS 1", 1)
    hot(true)
    cold(true)
  end)

  it("end when their node stops, although they read from other groups", function()
    start(1, "--voters", "1", "--groups", "3")
    wait_for_groups(3)
    for i = 1, 4 do client:send('#%d CALL read_and_pause {"read":"get","id":"stop%d"}', i, i) end
    wait_for_pause "paused stop"
    assert.are.equal(0, nodes.n1:stop())
    for _ = 1, 4 do says(client:reply(), "ERR ServiceUnavailable") end
  end)
end)
