--- Where a call runs in a ring with several groups.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local says = cluster.says
local folder, nodes, scripts, client

local PROCEDURES = [[
local function count(db, id)
  local item = db:get("Things", { id = id }) or { id = id, n = 0 }
  db:put("Things", { id = id, n = item.n + 1 })
  return item.n + 1
end
return { procedures = {
  plain = function(db, args) return count(db, args.id) end,
  prefixed = function(db, args) return count(db, "user#" .. args.id .. "#visits") end,
  nested = function(db, args) return count(db, args.order.shop .. "/" .. args.order.numbers[1]) end,
  constant = function(db) return count(db, "constant") end,
  reloaded = function(db, args) return count(db, args.%s) end,
  unpredictable = function(db, args) return count(db, args.id:reverse()) end,
  blind = function(db, args) db:put("Lines", { id = args.id, n = 1 }) end,
  query = function(db, args) return db:count("Lines", { id = args.id }) end,
  slow = function(db, args)
    local item = db:get("Things", { id = args.id }) or { n = 0 }
    for _ = 1, 300000 do end
    db:put("Things", { id = args.id, n = item.n + 1 })
    return item.n + 1
  end,
  both_tables = function(db, args)
    local n = count(db, args.id)
    db:put("Lines", { id = args.id, n = n })
    return db:count("Lines", { id = args.id })
  end,
} }]]

---@return table
local function stats() return cluster.ask("n1", "STATS") end

--- Make some calls for the node to learn from. The next ones must use neither two-phase commit nor other groups.
---@param call fun(id: string, i: integer): string makes one call, and returns its reply
local function expect_routed(call)
  local function call_some(first, last)
    for i = first, last do
      local reply = call("k" .. i, i)
      assert.is_nil(reply:find "Exception", reply)
    end
  end
  call_some(100, 111)
  local before = stats()
  call_some(112, 127)
  local after = stats()
  for _, name in ipairs { "misrouted_calls", "relayed_reads", "commit_attempts" } do
    assert.are.equal(before[name], after[name], name)
  end
end

---@param path string
---@param options string of curl
---@param body string
---@return string
local function post(path, options, body)
  local http = table.concat(nodes.n1.lines, "\n"):match "http://[%d.:]+"
  return (server.execute(("curl -s --noproxy '*' --max-time 60 %s -d %s %s%s"):format(options, server.quote(body), http,
    path)))
end

describe("a call in a ring with several groups", function()
  lazy_setup(function()
    scripts = scratch.scripts {
      ["p.lua"] = PROCEDURES:format "first",
      ["things.lua"] = 'return { table = "Things", partition_key = "id:S" }',
      ["lines.lua"] = 'return { table = "Lines", partition_key = "id:S", sort_key = "n:N" }',
    }
    folder, nodes = ring.open("--partitions", "8", "--scripts", scripts, "--voters", "1", "--trigger-time-ms", "120000")
    ring.start("n1", "--ring", "--bootstrap-expect", "1", "--groups", "4")
    cluster.wait_until("4 groups", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == 4, now.step
    end)
    client = line_client.connect(nodes.n1.address)
  end)

  lazy_teardown(function()
    client:close()
    ring.close()
    scratch.clean()
  end)

  for _, name in ipairs { "plain", "prefixed", "constant", "blind", "query", "both_tables" } do
    it(("runs where its data is: %s"):format(name), function()
      expect_routed(function(id, i) return client:ask('CALL %s {"cents":%d,"id":"%s","note":"x"}', name, i % 3, id) end)
    end)
  end

  it("runs where its data is if several nested arguments make the key", function()
    local CALL = 'CALL nested {"order":{"shop":"%s","numbers":[%d]}}'
    expect_routed(function(id, i) return client:ask(CALL, id, 7 * i) end)
  end)

  it("reads its own group's items on the worker, as an EVAL does", function()
    local source = 'return { db:get("Things", args), db:count("Lines", args) }'
    expect_routed(function(id) return client:ask('EVAL %q {"id":"%s"}', source, id) end)
  end)

  it("is routed over HTTP and through PartiQL", function()
    local DYNAMO = "-H 'X-Amz-Target: DynamoDB_20120810.ExecuteStatement' -H 'X-Amz-Date: 20260101T000000Z' " ..
      "-H 'Content-Type: application/x-amz-json-1.0' -H 'Authorization: AWS4-HMAC-SHA256 " ..
      "Credential=a/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0'"
    expect_routed(function(id, i)
      local reply = i % 2 == 0
        and post("/call/plain", "-H 'Content-Type: application/json'", ('{"id":"web%s"}'):format(id))
        or post("/", DYNAMO, ('{"Statement":"CALL plain(?)","Parameters":[{"M":{"id":{"S":"web%s"}}}]}'):format(id))
      says(client:ask('GET Things {"id":"web%s"}', id), '"n":1')
      return reply
    end)
  end)

  it("is routed through a cache", function()
    local cache = assert(server.start_cache(folder .. "/cache.log", nodes.n1, "--io-threads", "1"))
    finally(function() cache:stop() end)
    local cached <close> = line_client.connect(cache.address)
    expect_routed(function(id) return cached:ask('CALL plain {"id":"cached%s"}', id) end)
  end)

  it("follows a reloaded procedure to another argument", function()
    local function call(id, i) return client:ask('CALL reloaded {"first":"%s","second":"other%d"}', id, 3 * i) end
    expect_routed(call)
    scratch.write_scripts(scripts, { ["p.lua"] = PROCEDURES:format "second" })
    says(client:ask "RELOAD", "OK")
    expect_routed(call)
  end)

  it("follows its partition to another group", function()
    local id = 0
    local place
    repeat
      id = id + 1
      place = cluster.ask("n1", ('RING WHERE Things {"id":"moved%d"}'):format(id))
    until place.partition ~= 0
    local function call() return client:ask('CALL plain {"id":"moved%d"}', id) end
    expect_routed(call)
    ring.must("n1", "RING PAUSE")
    ring.must("n1", ("RING MOVE %d %s"):format(place.partition, place.group == "g0" and "g1" or "g0"))
    cluster.wait_until("the partition has moved", function()
      says(call(), "OK")
      return cluster.ask("n1", ('RING WHERE Things {"id":"moved%d"}'):format(id)).group ~= place.group and
        #cluster.ask("n1", "RING").moves == 0
    end)
    expect_routed(call)
  end)

  it("is correct if its key cannot be predicted, and is counted", function()
    local before = stats()
    for n = 1, 2 do
      for i = 100, 119 do assert.are.equal("OK " .. n, client:ask('CALL unpredictable {"id":"abc%d"}', i)) end
    end
    assert.is_true(stats().misrouted_calls > before.misrouted_calls)
    assert.is_true(stats().relayed_reads > before.relayed_reads)
  end)

  it("writes only its own change when it conflicts within its group", function()
    expect_routed(function(id) return client:ask('CALL slow {"id":"warm%s"}', id) end)
    local before, count = stats(), 0
    cluster.wait_until("a call has asked for a reservation", function()
      local results, expected = {}, {}
      client:send(('#s CALL slow {"id":"hot"}'):rep(16, "\n"))
      for i = 1, 16 do results[client:reply()], expected["#s OK " .. count + i] = true, true end
      assert.are.same(expected, results)
      count = count + 16
      return stats().commit_attempts > before.commit_attempts
    end)
    -- Two-phase commit makes four changes for a call. The ring may make a few of its own meanwhile.
    assert.is_true(stats().changes - before.changes < 1.5 * count)
  end)

  it("happens once for each token, whichever group has the token and whichever the item", function()
    local first = {}
    for pass = 1, 2 do
      local results = {}
      for i = 1, 48 do client:send('#%d CALL plain {"id":"limited"} TOKEN "t%d"', i, i) end
      for _ = 1, 48 do
        local tag, result = assert(client:reply()):match "^#(%d+) (.*)"
        results[tonumber(result:match "^OK (%d+)$") or error(result)] = tag
      end
      if pass == 1 then first = results else assert.are.same(first, results) end
    end
    assert.are.equal(48, #first)
    says(client:ask 'GET Things {"id":"limited"}', '"n":48')
  end)

  it("is routed by a spare #long", function()
    ring.must("n1", "RING PAUSE")
    ring.start("n2", "--groups", "0")
    local spare <close> = line_client.connect(nodes.n2.address)
    cluster.wait_until("the spare serves", function() return spare:ask 'CALL plain {"id":"spare"}':find "^OK" end)
    assert.are.equal(0, cluster.ask("n2", "STATS").replicas)
    expect_routed(function(id) return spare:ask('CALL plain {"id":"spare%s"}', id) end)
  end)
end)
