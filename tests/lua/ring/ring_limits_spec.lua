--- Throughput limits and metrics in a ring with several groups.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"

local must, says = ring.must, cluster.says
local THROTTLED = "ERR ProvisionedThroughputExceededException "
local nodes

---@param at string
---@param format string
---@param ... any
---@return string last
---@return string[] rows
local function ask(at, format, ...)
  local client <close> = line_client.connect(nodes[at].address)
  return client:send(format, ...):reply()
end

--- An item that costs about so many write units.
---@param key string
---@param units integer
---@return string
local function item_of(key, units)
  return ('{"P":"%s","G":"%s-entry","V":"%s"}'):format(key, key, ("x"):rep(1024 * units - 100))
end

--- A key of Things for each group, and the name of that group's leader.
---@param count integer of the groups
---@return { key: string, leader: string }[]
local function places(count)
  local found, seen, i = {}, {}, 0
  while #found < count do
    i = i + 1
    local where = cluster.ask("n1", ('RING WHERE Things {"P":"k%d"}'):format(i))
    if not seen[where.group] then table.insert(found, { key = "k" .. i, leader = where.leader }) end
    seen[where.group] = true
  end
  return found
end

---@param count integer of the nodes
---@param groups integer of each node
---@param ... string more flags
local function start_ring(count, groups, ...)
  nodes = select(2, ring.open("--voters", "1", "--groups", tostring(groups), "--partitions", "8",
    "--election-timeout-ms", "1000", ...))
  ring.start("n1", "--ring", "--bootstrap-expect", "1")
  for i = 2, count do ring.start("n" .. i) end
  cluster.wait_until("all groups are led at home", function()
    local now, leads = cluster.ask("n1", "RING"), {}
    for _, group in ipairs(now.groups or {}) do leads[group.leader or ""] = true end
    return now.balanced and #now.groups == count * groups and leads["n" .. count], now.step
  end)
  must("n1", "RING PAUSE")
end

describe("a throttled request in a ring", function()
  after_each(ring.close)

  --- Each debt is minutes long, so the replies do not depend on the machine's speed.
  ---@param client table
  ---@return string[] replies
  local function exhaust(client)
    local replies = {}
    local function note(format, ...)
      local last, rows = client:send(format, ...):reply()
      table.insert(replies, ("%s: %d rows, %s"):format(format, #rows, last))
    end
    local function each(format)
      local list = {}
      for i = 1, 8 do list[i] = format:format("k" .. i) end
      return table.concat(list, ",")
    end
    note 'CREATE Writes {"partition_key":"P:S","throughput":{"read":1000,"write":1}}'
    note 'CREATE Reads {"partition_key":"P:S","throughput":{"read":1,"write":1000}}'
    note('CREATE Entries {"partition_key":"P:S","throughput":{"read":1000,"write":1000},' ..
      '"indexes":{"ByG":{"partition_key":"G:S","throughput":{"read":1,"write":1}}}}')
    for i = 1, 8 do
      for _, name in ipairs { "Writes", "Entries" } do
        note("PUT " .. name .. " %s", item_of("k" .. i, i == 1 and 290 or 390))
      end
    end
    for _, name in ipairs { "Writes", "Entries" } do
      note(('BATCH WRITE {"%s":{"put":[%s]}}'):format(name, each '{"P":"%s","G":"g"}'))
      note(('BATCH WRITE {"%s":{"put":[%s]},"Reads":{"delete":[{"P":"a"}]}}'):format(name, each '{"P":"%s","G":"g"}'))
      note(("TRANSACT [%s]"):format(each('{"put":"' .. name .. '","item":{"P":"%s","G":"g"}}')))
      note(('TRANSACT [%s,{"put":"%s","item":{"P":"a","G":"g"}}]')
        :format(each '{"put":"Reads","item":{"P":"%s"}}', name))
    end
    note "COUNT Reads"
    for i = 1, 32 do note("PUT Reads %s", item_of("k" .. i, 30)) end
    for _ = 1, 3 do note "SCAN Reads CONSISTENT CAPACITY TOTAL" end -- the second makes debt before its last group
    note 'GET Reads {"P":"k1"}'
    note(('BATCH GET {"Reads":[%s]}'):format(each '{"P":"%s"}'))
    note(('BATCH GET {"Reads":[%s],"Writes":[{"P":"a"}]}'):format(each '{"P":"%s"}'))
    note(("TRANSACT [%s]"):format(each '{"get":"Reads","key":{"P":"%s"}}'))
    return replies
  end

  it("gets the same reply as on one node", function()
    start_ring(1, 4)
    local folder = server.new_folder()
    local single = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--partitions", "8"))
    finally(function()
      single:stop()
      server.remove(folder)
    end)
    local alone <close> = line_client.connect(single.address)
    local spread <close> = line_client.connect(nodes.n1.address)
    local expected = exhaust(alone)
    says(expected[#expected - 3], THROTTLED)
    for i, reply in ipairs(exhaust(spread)) do assert.are.equal(expected[i], reply) end
  end)
end)

describe("the nodes of a ring #long", function()
  before_each(function() start_ring(2, 2) end)
  after_each(ring.close)

  it("share a table's rate, also after a restart", function()
    must("n1", 'CREATE Things {"partition_key":"P:S","throughput":{"read":1000,"write":1}}')
    local key_at = {}
    for _, place in ipairs(places(4)) do key_at[place.leader] = place.key end
    -- Two deletes a second cannot use up the 300 units of n2 before the wait ends.
    local function wait_until_n2_throttles()
      cluster.wait_until("n2 throttles", function()
        says(ask("n1", 'DEL Things {"P":"%s"}', key_at.n1), THROTTLED)
        server.execute "sleep 0.5"
        return ask("n2", 'DEL Things {"P":"%s"}', key_at.n2):find(THROTTLED, 1, true)
      end)
    end
    for _, units in ipairs { 290, 390 } do
      assert.are.equal("OK", (ask("n2", "PUT Things %s", item_of(key_at.n1, units))))
    end
    wait_until_n2_throttles()
    cluster.kill "n2"
    ring.start "n2"
    wait_until_n2_throttles()
  end)

  it("count once each in a table's hot keys and throttled requests", function()
    must("n1", 'CREATE Things {"partition_key":"P:S","throughput":{"read":1000,"write":1}}')
    local all, throttled = places(4), 0
    for i, place in ipairs(all) do
      for _ = 1, 16 * i do assert.matches("^OK", (ask("n1", 'GET Things {"P":"%s"} CONSISTENT', place.key))) end
    end
    local hot = cluster.ask("n2", "STATS Things").hot_keys
    assert.are.equal(#all, #hot.requests)
    for _, list in ipairs { "requests", "capacity" } do
      for _, entry in ipairs(hot[list]) do
        for i, place in ipairs(all) do -- each node halves its counts once a minute
          assert(place.key ~= entry.key.P or entry[list] <= 16 * i and entry[list] >= 4 * i, entry[list])
        end
      end
    end
    for _, units in ipairs { 290, 390 } do
      assert.are.equal("OK", (ask("n1", "PUT Things %s", item_of(all[1].key, units))))
    end
    -- The other node admits writes until it hears of these. A large one would add to the debt.
    for _, place in ipairs(all) do
      cluster.wait_until("each group throttles", function()
        local said = ask("n1", "PUT Things %s", item_of(place.key, 1))
        return said:find(THROTTLED, 1, true), said
      end)
      throttled = throttled + 1
    end
    local writes = cluster.ask("n2", "STATS Things").throughput.write
    assert.are.same({ 1, throttled }, { writes.units, writes.throttled })
    assert(writes.left < 0 and writes.left > -400, writes.left)
  end)

  it("show a write's index entry to all later reads of the node that took it", function()
    must("n1", 'CREATE Things {"partition_key":"P:S","indexes":{"ByG":{"partition_key":"G:S"}}}')
    local keys = places(4)
    for round = 0, 31 do
      local item, entry = keys[round % 4 + 1].key, keys[round // 4 % 4 + 1].key
      local written = ('{"G":"%s","P":"%s","V":%d}'):format(entry, item, round)
      says(ask("n2", round < 16 and "PUT Things %s" or 'BATCH WRITE {"Things":{"put":[%s]}}', written), "OK")
      for _ = 1, 2 do -- only the first goes to the leader
        says(table.concat((select(2, ask("n2", 'QUERY Things/ByG WHERE G = "%s"', entry)))), written)
      end
    end
  end)

  it("show the lag of an index whose group is away, and catch up when it returns", function()
    local COUNT = 24
    must("n1", 'CREATE Things {"partition_key":"P:S","indexes":{"ByG":{"partition_key":"G:S"}}}')
    local key_at = {}
    for _, place in ipairs(places(4)) do key_at[place.leader] = place.key end
    must("n1", ('TRANSACT [{"put":"Things","item":{"P":"%s"}},{"put":"Things","item":{"P":"%s"}}]')
      :format(key_at.n1, key_at.n2))
    cluster.kill "n2"
    for i = 1, COUNT do -- equal keys of a table and of an index have the same partition
      assert.are.equal("OK", (ask("n1", 'PUT Things {"P":"%s","G":"%s","V":%d}', key_at.n1, key_at.n2, i)))
    end
    local before = cluster.ask("n1", "STATS")
    assert.are.equal(COUNT, before.index_queued)
    assert.is_true(before.index_queued_bytes > 0 and before.commit_attempts > 0)
    cluster.wait_until("the lag grows", function()
      return cluster.ask("n1", "STATS").index_lag_ms > math.max(before.index_lag_ms, 1000)
    end)
    ring.start "n2"
    cluster.wait_until("nothing is left", function()
      local now = cluster.ask("n1", "STATS")
      return now.index_queued + now.index_queued_bytes + now.index_lag_ms + now.locks + now.unresolved_commits == 0
    end)
    local last, rows = ask("n2", 'QUERY Things/ByG WHERE G = "%s"', key_at.n2)
    assert.are.same({ ('{"G":"%s","P":"%s","V":%d}'):format(key_at.n2, key_at.n1, COUNT) }, rows, last)
  end)
end)

describe("--index-wait-ms", function()
  after_each(ring.close)

  -- A plain write that waited for the index would be answered after the transaction, which is queued first.
  for _, ms in ipairs { "0", "100" } do
    it(ms .. " answers plain writes before their index has them, but no transaction #long", function()
      start_ring(2, 1, "--index-wait-ms", ms)
      must("n1", 'CREATE Things {"partition_key":"P:S","sort_key":"S:N","indexes":{"ByG":{"partition_key":"G:S"}}}')
      local key_at, i = {}, 0
      while not (key_at.n1 and key_at.n2) do
        i = i + 1
        key_at[cluster.ask("n1", ('RING WHERE Things {"P":"k%d","S":0}'):format(i)).leader] = "k" .. i
      end
      local function item(s) return ('{"G":"%s","P":"%s","S":%d}'):format(key_at.n2, key_at.n1, s) end
      cluster.kill "n2"
      local client <close> = line_client.connect(nodes.n1.address)
      client:send('#transaction TRANSACT [{"put":"Things","item":%s}]', item(1))
      cluster.wait_until("its entry is queued", function() return ask("n1", "STATS"):find '"index_queued":1,' end)
      says(client:send("#put PUT Things %s", item(2)):reply(), "#put OK")
      says(client:send('#batch BATCH WRITE {"Things":{"put":[%s]}}', item(3)):reply(), "#batch OK")
      says(client:reply(), "#transaction OK")
      assert.are.equal("OK", (ask("n1", "PUT Things %s", item(4))))
      assert.is_true(cluster.ask("n1", "STATS").index_age_ms >= 2900)
      ring.start "n2"
      cluster.wait_until("nothing is left", function() return cluster.ask("n1", "STATS").index_age_ms == 0 end)
      local last, rows = ask("n2", 'QUERY Things/ByG WHERE G = "%s"', key_at.n2)
      assert.are.equal(4, #rows, last)
    end)
  end
end)

describe("the catalog of a ring", function()
  after_each(ring.close)

  local REFUSED = "^ERR LimitExceededException .* a ring allows 24 MiB"

  local function create(number)
    return (ask("n1", 'CREATE Table%d {"partition_key":"P:S","dynamodb":{"x":"%s"}}', number, ("x"):rep(65000)))
  end

  it("does not grow beyond 24 MiB, and may shrink if it was larger before #upgrade", function()
    local FITTING, previous = 386, os.getenv "PL_PREVIOUS"
    if not previous then return pending "it needs PL_PREVIOUS" end
    local folder
    folder, nodes = ring.open("--voters", "1", "--partitions", "2")
    local scripts = folder .. "/scripts"
    server.execute("mkdir " .. server.quote(scripts))
    ring.start_without_ring("n1", previous, "--scripts", scripts)
    must("n1", "TABLES")
    for number = 1, FITTING + 3 do assert.matches("^OK", create(number)) end
    ring.wait_for_answer("n1", "ring on", "")
    assert.matches(REFUSED, create(0))
    assert.matches("^OK", (ask("n1", 'ALTER Table1 {"dynamodb":{}}')))
    for number = 1, 4 do assert.matches("^OK", (ask("n1", "DROP Table%d", number))) end
    assert.matches("^OK", create(1))
    assert.matches(REFUSED, create(2))

    local file = assert(io.open(scripts .. "/long.lua", "w"))
    file:write(("return { procedures = {} } --%s"):format(("x"):rep(100000))):close()
    assert.matches(REFUSED, (ask("n1", "RELOAD CHECK")))
    assert.matches(REFUSED, (ask("n1", "RELOAD")))

    must("n1", "RING GROUPS 2")
    cluster.wait_until("a new group has the catalog and a partition", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == 2, now.step
    end)
  end)
end)
