--- TAIL, jobs, expiry and STATS on real nodes of a ring with several groups.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local trio = require "trio"

local must, says = ring.must, cluster.says
local nodes

local PARTITIONS = 8
local CREATE = 'CREATE Things {"partition_key":"P:S","stream":"new_image"}'

--- Start nodes that have one group, and the table Things.
---@param count integer
---@param ... string words for all of them
local function found(count, ...)
  nodes = select(2, ring.open("--groups", "0", "--partitions", tostring(PARTITIONS), ...))
  ring.start("n1", "--ring", "--bootstrap-expect", "1")
  for i = 2, count do ring.start("n" .. i) end
  ring.wait_for_balance("n1", count)
  must("n1", CREATE)
end

---@param count integer
---@return table[] groups
local function regroup(count)
  local groups
  must("n1", "RING GROUPS " .. count)
  for name in pairs(nodes) do
    cluster.wait_until(("%s sees %d groups"):format(name, count), function()
      local now = cluster.ask(name, "RING")
      groups = now.groups
      return now.balanced and #groups == count, now.step
    end)
  end
  return groups
end

--- Put the items PREFIX1, PREFIX2 and so on.
---@param at string
---@param prefix string
---@param count integer
---@param more? string further attributes
---@return string[] keys sorted
local function put(at, prefix, count, more)
  local client <close>, keys = line_client.connect(nodes[at].address), {}
  for i = 1, count do
    keys[i] = prefix .. i
    assert.are.equal("OK", client:ask('PUT Things {"P":"%s"%s}', keys[i], more or ""))
  end
  table.sort(keys)
  return keys
end

---@class Follower
---@field client table
---@field position string the last one
local follower = {}
follower.__index = follower

---@param at string
---@param from string
---@return Follower
local function follow(at, from)
  return setmetatable({ client = line_client.connect(nodes[at].address):send("TAIL Things FROM %s", from) }, follower)
end

--- Read `count` records and the position after them, or up to the end of the TAIL.
---@param count number
---@return string[] keys sorted
---@return string last line
function follower:read(count)
  local keys = {}
  local line, position
  repeat
    line = assert(self.client.from:read "l")
    position = line:match '"position":"(.-)"'
    self.position, keys[#keys + 1] = position or self.position, line:match '"keys":{"P":"(.-)"}'
  until position and #keys >= count or not line:find "^ROW"
  table.sort(keys)
  return keys, line
end

function follower:__close() self.client:close() end

---@param at string
---@param request string
---@return string
local function ask(at, request)
  local client <close> = line_client.connect(nodes[at].address)
  return client:ask("%s", request)
end

local JOBS = [[return { table = "Sorted", partition_key = "P:S", sort_key = "S:S", jobs = {
  copy = { cron = "@yearly", run = function(db)
    local keys, copies = {}, {}
    for item in db:scan("Things", { consistent = true, page_size = 7 }) do
      keys[#keys + 1], copies[#keys + 1] = { P = item.P }, { P = "copies", S = item.P }
      db:update("Things", { P = item.P }, "SET Seen = 1")
      assert(db:get("Things", { P = item.P }).Seen == 1, "it does not see its own write")
    end
    assert(#db:batch_get({ Things = keys }).Things == #keys)
    db:batch_write { Sorted = { put = copies } }
    db:batch_write { Things = { put = { { P = "x1" }, { P = "x2" }, { P = "x3" }, { P = "x4" } } } }
    assert(not db:put("Things", { P = "x1" }, { condition = "attribute_not_exists(P)", on_failure = "RETURN" }))
    db:delete("Things", { P = "x1" })
    local page = db:scan_page("Things", { limit = 5 })
    assert(db:scan_page("Things", { after = page.last_key }).count == db:count("Things") - 5)
    local last = db:query_page("Sorted", { P = "copies" }, { descending = true, limit = 1 }).items[1]
    local result = { P = "result", S = last.S, Count = db:count("Sorted", { P = "copies" }) }
    db:transact { { put = "Sorted", item = result } }
  end },
  misspelt = { cron = "@yearly", run = function(db) db:batch_write { Thing = { put = { { P = "a" } } } } end },
  tick = { cron = "* * * * * *", run = function(db, _, due)
    for i = 1, 16 do db:put("Sorted", { P = "tick" .. i, S = "last", Due = due }) end
  end },
} }]]

describe("a ring with several groups", function()
  after_each(function()
    ring.close()
    scratch.clean()
  end)

  it("continues each TAIL while the data spreads, leaders change and it is gathered again #long #threads", function()
    found(4)
    local tails = { ring.tail "n1", ring.tail "n2", ring.tail "n4" }
    ring.start_writers("n2", "n4")
    regroup(3)
    tails[#tails + 1] = ring.tail "n3"
    ring.start_writers "n3"
    cluster.lead "n2"
    regroup(1)
    ring.start_writers "n1"
    ring.stop_writers(true)
    for _, expect_records in ipairs(tails) do expect_records(true) end
  end)

  it("begins, resumes and ends a TAIL as one group does #threads", function()
    found(1, "--voters", "1")
    local first = put("n1", "a", 30)
    local early <close> = follow("n1", "oldest")
    assert.are.same(first, (early:read(30)))
    local before_moves = early.position
    regroup(3)
    local latest <close> = follow("n1", "latest")
    assert.are.same({}, (latest:read(0)))
    assert.are.equal(before_moves, latest.position)

    local second = put("n1", "b", 30)
    local resumed <close> = follow("n1", before_moves)
    for _, tail in ipairs { early, latest, resumed } do assert.are.same(second, (tail:read(30))) end
    says(resumed.client:ask "", ('END {"count":30,"position":"%s"}'):format(latest.position))
    says(ask("n1", "TAIL Things FROM nowhere"), "expected oldest, latest or a position")
    says(ask("n1", "TAIL Nothing"), "ResourceNotFoundException")

    must("n1", 'ALTER Things {"stream":null}')
    says(select(2, latest:read(math.huge)), '"ended":true')
    local closed <close> = follow("n1", before_moves)
    local keys, last = closed:read(math.huge)
    assert.are.same(second, keys)
    says(last, '"ended":true')
    says(ask("n1", "TAIL Things"), "has no stream")

    must("n1", 'ALTER Things {"stream":"keys_only"}')
    local stopped <close> = follow("n1", "latest")
    stopped:read(0)
    cluster.stop "n1"
    says(select(2, stopped:read(math.huge)), 'END {"count":0,')
  end)

  it("expires items, also those that are older than the TTL, and trims streams #long", function()
    found(1, "--voters", "1", "--ttl-sweep-ms", "50", "--stream-retention-ms", "200")
    regroup(3)
    local tail <close> = follow("n1", "latest")
    tail:read(0)
    put("n1", "old", 30, ',"Until":' .. os.time() - 10)
    put("n1", "kept", 5)
    must("n1", 'ALTER Things {"ttl":"Until"}')
    put("n1", "new", 30, ',"Until":' .. os.time() - 10)
    cluster.wait_until("all have expired", function()
      local said = ask("n1", "DESCRIBE Things") .. ask("n1", "STATS")
      return said:find '"items":5,' and said:find '"ttl_state":{"state":"on"}' and said:find '"expired":60,', said
    end)
    cluster.wait_until("the first position is trimmed", function()
      local late <close> = follow("n1", tail.position)
      local said = select(2, late:read(0))
      return said:find "^ERR TrimmedDataAccessException", said
    end)
  end)

  it("runs jobs over all groups, and sums the metrics #threads", function()
    found(1, "--voters", "1", "--scripts", scratch.scripts { ["jobs.lua"] = JOBS })
    put("n1", "k", 20)
    local whole = cluster.ask("n1", "STATS Things")
    regroup(3)
    local summed = cluster.ask("n1", "STATS Things")
    summed.space_bytes = nil -- an estimate, which ring_top_spec tests
    assert.are.same({ items = 20, size_bytes = whole.size_bytes, hot_keys = summed.hot_keys }, summed)
    assert.is_table(summed.hot_keys.requests)
    says(ask("n1", "STATS Nothing"), "ResourceNotFoundException")

    assert.are.equal("OK", ask("n1", "JOB copy"))
    says(must("n1", 'GET Sorted {"P":"result","S":"k9"}'), '"Count":20')
    assert.are.equal(23, cluster.ask("n1", "STATS Things").items)
    says(ask("n1", "JOB misspelt"), "ResourceNotFoundException")
    local now = os.time()
    cluster.wait_until("a scheduled run has written everywhere", function()
      local said = ask("n1", ("COUNT Sorted FILTER Due > %d"):format(now))
      return said:find '"count":16', said
    end)

    local client <close> = line_client.connect(nodes.n1.address)
    client:send(('PUT Things {"P":"k1"}\n'):rep(9) .. 'PUT Things {"P":"k2"}')
    for _ = 1, 10 do assert.are.equal("OK", (client:reply())) end
    local stats = cluster.ask("n1", "STATS")
    assert.are.equal(3, stats.replicas)
    assert.is_true(stats.order_waits > 0)
  end)

  it("reports a group that has no leader, and goes on with the others meanwhile #long", function()
    found(2, "--voters", "1", "--scripts", scratch.scripts { ["jobs.lua"] = JOBS })
    local groups = regroup(2)
    local here, gone = groups[1].leader, groups[2].leader
    assert.are_not.equal(here, gone)
    local keys = put(here, "k", 20)
    local all <close> = follow(here, "oldest")
    assert.are.same(keys, (all:read(20)))
    local kept
    for _, key in ipairs(keys) do
      if cluster.ask(here, ('RING WHERE Things {"P":"%s"}'):format(key)).leader == here then kept = key end
    end

    cluster.kill(gone)
    must(here, ('PUT Things {"P":"%s","Again":true}'):format(kept))
    local again, last = all:read(math.huge)
    assert.are.same({ kept }, again)
    assert.matches(("^ERR ServiceUnavailable partition %%d has no leader: %s is missing$"):format(gone), last)
    says(ask(here, "TAIL Things"), "has no leader")
    assert.is_true(cluster.ask(here, "STATS Things").counts_incomplete)
    assert.is_true(trio.is_interrupted { error = ask(here, "JOB tick"):match "^ERR (.*)" })

    ring.start(gone)
    cluster.wait_until("the job runs again", function() return ask(here, "JOB tick") == "OK" end)
    local resumed <close> = follow(here, all.position)
    assert.are.same(put(here, "z", 20), (resumed:read(20)))
    assert.are.equal(0, cluster.ask(here, "STATS").jobs.tick.failures)
  end)
end)
