--- Procedures on a ring fetch their reads of other groups together, and nothing else shows that they were scouted.
local cluster = require "cluster"
local deployments = require "deployments"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"

local ITEMS, NAMES = 6000, { "n1", "n2", "n3" }

-- An item's N equals its Id, so a function can recognise a guess.
local PROCEDURES = [[
local bodies, procedures, cache, guesses = {}, {}, {}, {}
local function sum(args, get)
  local total = 0
  for id = args.first or 1, (args.first or 1) + (args.count or 20) - 1 do total = total + get(id) end
  return total
end
local function sum_of(db, name, args) return sum(args, function(id) return db:get(name, { Id = id }).N end) end

-- Only a scouting run finds the table empty.
local function pause(db)
  local function clock() return (db:scan("Gate", { unvalidated = true })() or {}).N end
  local began = clock()
  if not began or began == 0 then return end
  print("paused at " .. began)
  while clock() == began do end
end

function bodies.gets(db, args) return sum_of(db, "Items", args) end
bodies.many = bodies.gets
function bodies.metered(db, args) return sum_of(db, "Metered", args) end
function bodies.old(db, args) return sum_of(db, "Old", args) end

function bodies.batch(db)
  local keys = {}
  for id = 1, 20 do keys[id] = { Id = id } end
  local rows = db:batch_get({ Items = keys }).Items
  return sum({}, function(i) return rows[i].N end)
end

function bodies.chain(db)
  return sum({}, function(id) return db:get("Items", { Id = 100 + db:get("Items", { Id = id }).N }).N - 100 end)
end

function bodies.conditions(db)
  return sum({}, function(id)
    return db:update("Items", { Id = id }, "ADD Seen 1", { condition = "N > 0", returns = "ALL_NEW" }).N
  end)
end

function bodies.index(db, args)
  local total = sum({}, function(id) return (db:query("Rows/ByTag", { Tag = id })() or { Tag = 0 }).Tag end)
  if total == args.wait_at then db:wait() end
  return total
end

function bodies.cached(db, args)
  return sum(args, function(id)
    cache[id] = cache[id] or db:get("Items", { Id = id }).N
    return cache[id] - args.first + 1
  end)
end

-- Each way has its own mark, because only a procedure's own misses make the server reset its scout.
function bodies.telling(db, args)
  if guesses[args.way] then return "a guess has stayed" end
  local total = sum(args, function(id)
    if db:get("Items", { Id = id }).N == id then return id end
    guesses[args.way] = true
    print "a guess"
    db:put("Traces", { Id = id })
    db:put("Traces", { Id = -id }, { returns = "ALL_OLD" })
    return 0
  end)
  if guesses[args.way] and args.slips then forgotten_local = true end
  assert(not guesses[args.way], "a guess")
  return total
end

function bodies.endless(db, args)
  local total = sum_of(db, "Items", args)
  while total ~= 210 do end
  return total
end

function bodies.rows(db, args)
  local total = sum_of(db, "Rows", args)
  if total == args.wait_at then db:wait() end
  if args.pauses then pause(db) end
  return total
end

function bodies.late_rows(db, args)
  sum_of(db, "Items", args)
  pause(db)
  return sum({}, function(id) return (db:query("Rows", { Id = id }, { unvalidated = true })() or { N = 0 }).N end)
end

-- Only its scouting runs read Rows.
function bodies.unused(db, args)
  local total = sum_of(db, "Items", args)
  for id = 1, total == 210 and 0 or 20 do db:get("Rows", { Id = id }) end
  pause(db)
  return total
end

for name, body in pairs(bodies) do
  procedures[name] = body
  procedures["long_" .. name] = function(db, args)
    for _ = 1, 80000 do end
    return body(db, args)
  end
end
return { procedures = procedures }]]

local MODULES = {
  ["procedures.lua"] = PROCEDURES,
  ["items.lua"] = 'return { table = "Items", partition_key = "Id:N" }',
  ["old.lua"] = 'return { table = "Old", partition_key = "Id:N" }',
  ["gate.lua"] = 'return { table = "Gate", partition_key = "Id:N" }',
  ["rows.lua"] = 'return { table = "Rows", partition_key = "Id:N", indexes = { ByTag = { partition_key = "Tag:N" } } }',
  ["metered.lua"] = 'return { table = "Metered", partition_key = "Id:N", throughput = { read = 9000, write = 9000 } }',
  ["traces.lua"] = [[return { table = "Traces", partition_key = "Id:N",
    before_write = function(_, new) print "a guess" return new end }]],
}

describe("a procedure that reads other groups #long #direct", function()
  local deployment, db
  local clients, pauses = {}, 0

  local function metric(name)
    local total = 0
    for _, client in ipairs(clients) do
      total = total + (tonumber(client:ask("STATS"):match('"' .. name .. '":(%d+)')) or 0)
    end
    return total
  end

  local function single_reads() return metric "relayed_reads" - metric "fetched_reads" end
  local function logs() return (server.execute(("cat %s/n*.log"):format(deployment.folder))) end

  local function reset_rows()
    for id = 1, 20 do assert(db:put("Rows", { Id = id, N = id, Tag = id })) end
  end

  --- Repeat `call` until it has used fetched answers, and made at most `singles` reads by itself.
  local function until_fetched(call, singles, also)
    cluster.wait_until("the reads are fetched", function()
      local fetched, single, other = metric "fetched_reads", single_reads(), also and metric(also)
      call()
      return metric "fetched_reads" > fetched and single_reads() - single <= (singles or 0) and
        (not also or metric(also) > other)
    end)
  end

  local function sums(name, args)
    return function() assert.are.same({ 210 }, { db:call(name, args) }) end
  end

  --- For each group, change one of its rows while the call is paused, after its reads were fetched.
  local function change_during(name, reply, conflicts)
    local ids = {}
    for id = 1, 20 do ids[clients[1]:ask('RING WHERE Rows {"Id":%d}', id):match '"group":"(%w+)"'] = id end
    for _, id in pairs(ids) do
      until_fetched(sums(name), math.huge)
      local before = metric "conflicts"
      pauses = pauses + 1
      assert(db:put("Gate", { Id = 1, N = pauses }))
      local caller <close> = line_client.connect(deployment.node.address):send('CALL %s {"pauses":true}', name)
      cluster.wait_until("the call is paused", function() return logs():find("paused at " .. pauses) end)
      assert(db:update("Rows", { Id = id }, "ADD N 1"))
      assert(db:put("Gate", { Id = 1, N = 0 }))
      assert.are.equal(reply, (caller:reply()))
      assert.are.equal(conflicts, metric "conflicts" - before)
      assert(db:update("Rows", { Id = id }, "ADD N -1"))
    end
  end

  lazy_setup(function()
    deployment = deployments.open("ring", MODULES, "--trigger-threads", "2", "--election-timeout-ms", "4000")
    db = deployment.db
    ring.must("n1", "RING PAUSE")
    for i, name in ipairs(NAMES) do clients[i] = line_client.connect(deployment.nodes[name].address) end
    deployment:fill("Items", ITEMS, function(id) return { Id = id, N = id } end)
    deployment:fill("Metered", 20, function(id) return { Id = id, N = id } end)
  end)
  before_each(reset_rows)
  after_each(function() assert.are.equal(0, metric "fetched_bytes") end)
  lazy_teardown(function()
    for _, client in ipairs(clients) do client:close() end
    deployment:close()
  end)

  for way, prefix in pairs { ["directly"] = "", ["on a worker"] = "long_" } do
    local also = prefix == "" and "direct_runs" or nil

    for _, name in ipairs { "gets", "batch", "chain", "conditions", "index" } do
      it(("fetches the reads of %s %s"):format(name, way), function() until_fetched(sums(prefix .. name), 0, also) end)
    end

    it("keeps guesses out of its module's cache " .. way, function()
      local first = also and 0 or ITEMS // 2
      for _ = 1, 3 do
        until_fetched(function()
          first = first + 20
          sums(prefix .. "cached", { first = first })()
        end)
      end
    end)

    it("neither writes, prints, keeps nor reports a guess " .. way, function()
      for i = 1, 6 do until_fetched(sums(prefix .. "telling", { way = way, slips = i > 3 }), 0, also) end
      assert.are.same({ 0, 0 }, { db:count "Traces", metric "failures" })
      assert.is_nil(logs():match "a guess" or logs():match "forgotten_local" or logs():match "traceback")
    end)

    for name, reply in pairs { rows = "OK 211", index = "OK 203" } do
      it(("sees the change of %s that it has waited for %s"):format(name, way), function()
        until_fetched(sums(prefix .. name))
        for id = 1, 3 do
          local caller <close> = line_client.connect(deployment.node.address)
          caller:send('CALL %s {"wait_at":210} WAIT 60000', prefix .. name)
          cluster.wait_until("the call waits, and holds no answers", function()
            return metric "waiting" == 1 and metric "fetched_bytes" == 0
          end)
          assert(db:put("Rows", name == "rows" and { Id = id, N = id + 1 } or { Id = 7 }))
          assert.are.equal(reply, (caller:reply()))
          reset_rows()
        end
      end)
    end
  end

  it("makes 6,000 gets with few single reads, also in an EVAL", function()
    local source = "local n = 0 for id = 1, 6000 do n = n + db:get('Items', { Id = id }).N end return n"
    for _, line in ipairs { 'CALL many {"count":6000}', ('EVAL "%s"'):format(source) } do
      until_fetched(function() assert.are.equal("OK 18003000", clients[1]:ask(line)) end, 30)
    end
  end)

  it("reads a batch only once", function()
    local before = metric "relayed_reads"
    for id = 1, 20 do clients[1]:ask('EVAL "return db:batch_get { Items = { { Id = %d } } }"', id) end
    assert.is_true(metric "relayed_reads" - before <= 20)
  end)

  it("ends a scouting run that a guess has led into an endless loop", function() until_fetched(sums "endless") end)
  it("validates its answers, and drops them after a conflict", function() change_during("long_rows", "OK 211", 1) end)
  it("does not validate answers that it has not used", function() change_during("unused", "OK 210", 0) end)
  it("makes an unvalidated query of a table only when it comes to it", function()
    change_during("late_rows", "OK 211", 0)
  end)

  it("leaves reads that must be charged to their groups", function()
    local before = metric "fetched_reads"
    for _ = 1, 5 do sums "metered"() end
    assert.are.equal(before, metric "fetched_reads")
  end)

  it("leaves reads that must be migrated to their groups", function()
    deployment:fill("Old", 21, function(id) return { Id = id, N = id } end)
    for _, name in ipairs { "old", "long_old" } do until_fetched(sums(name)) end
    deployment:reload { ["old.lua"] = [[return { table = "Old", partition_key = "Id:N", migrations = {
      { name = "double", run = function(item)
        assert(item.Id <= 20, "this item keeps the migration unfinished")
        return { Id = item.Id, N = 2 * item.N }
      end } } }]] }
    cluster.wait_until("all groups migrate", function() return db:call "old" == 420 end)
    local before = metric "fetched_reads"
    for _, name in ipairs { "old", "long_old", "old", "long_old" } do
      cluster.says(ring.must("n1", "CALL " .. name), "420")
    end
    assert.are.equal(before, metric "fetched_reads")
    assert(db:delete("Old", { Id = 21 }))
  end)

  it("goes on when a fetch is lost with a leader, and fetches from the next one", function()
    for _, name in ipairs { "n2", "n3" } do
      local node = deployment.nodes[name]
      until_fetched(sums "gets")
      server.pause(node.pid)
      finally(function() server.execute("kill -CONT " .. node.pid) end)
      cluster.says(ring.must("n1", "CALL gets"), "210")
      server.execute("kill -CONT " .. node.pid)
      cluster.wait_until_safe(name)
    end
    until_fetched(function() cluster.says(ring.must("n1", "CALL gets"), "210") end)
    cluster.wait_until("no call is left", function() return metric "fetched_bytes" == 0 end)
  end)
end)

it("a call fetches no more than a quarter of the client memory #long #direct", function()
  local deployment = deployments.open("ring", MODULES, "--client-memory-mb", "2")
  finally(function() deployment:close() end)
  deployment:fill("Items", 100, function(id) return { Id = id, N = id, Pad = ("x"):rep(id > 20 and 32768 or 1) } end)
  local function count_fetched()
    local total = 0
    for _, name in ipairs(NAMES) do
      total = total + ((cluster.ask(name, "STATS").procedures or {}).fetched_reads or 0)
    end
    return total
  end
  cluster.wait_until("small items are fetched", function()
    cluster.says(ring.must("n1", "CALL long_gets"), "210")
    return count_fetched() > 0
  end)
  local before = count_fetched()
  cluster.says(ring.must("n1", 'CALL long_gets {"first":21,"count":80}'), "4840")
  assert.is_true(count_fetched() - before <= 16)
end)
