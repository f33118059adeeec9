--- A slow migration, projection or hook runs for a few items at a time, so that other writes go on.
-- The functions spin for a time, and the tests only count what happens before their work is over.
local deployments = require "deployments"
local eventually = require "eventually"
local line_client = require "line_client"

local ITEMS = 600
local MODULE = [[
  local function spin(ms) local ends = os.clock() + ms / 1000 repeat until os.clock() > ends end
  local function sum(db, name)
    local total = 0
    for _, item in ipairs(db:query_page(name, { P = 1 }, { limit = 1000 }).items) do total = total + item.V end
    return total
  end
  local definition = { table = "Usage", partition_key = "P:N", sort_key = "N:N", stream = "new_and_old_images",
    indexes = { ByDue = { sort_key = "Due:N" } },
    procedures = { rows = function(db) return sum(db, "Usage") end,
      entries = function(db) return sum(db, "Usage/ByDue") end } }
  %s
  return definition]]
local DOUBLING = [[definition.migrations = { { name = "double", run = function(item)
  spin(1)
  return { P = item.P, N = item.N, Due = item.Due, V = item.V * 2 }
end } }]]
local PROJECTION = [[definition.indexes.ByV = { partition_key = "W:N", project = function(item)
  for _ = 1, 3000000 do end -- about 10 ms. It may not read the clock
  return { W = item.V }
end }]]

local deployment, client, other

--- The work goes on during a sync. So on a busy disk, it could be over before the test has seen a few writes.
local function start(count, change, ...)
  deployment = deployments.open("server", { ["usage.lua"] = MODULE:format "",
    ["visits.lua"] = 'return { table = "Visits", partition_key = "N:N" }' }, "--sync", "never", ...)
  deployment:fill("Usage", count, function(n) return { P = 1, N = n, Due = -n, V = 1 } end)
  deployment:reload { ["usage.lua"] = MODULE:format(change) }
  client, other = line_client.connect(deployment.node.address), line_client.connect(deployment.node.address)
end

--- Write to another table until `get_progress` returns nothing. Returns the number of its different results.
local function count_stages(get_progress)
  local stages, last = 0, nil
  while true do
    assert.are.equal("OK", other:ask('PUT Visits {"N":%d}', math.random(1000000)))
    local progress = get_progress()
    if not progress then return stages end
    stages, last = stages + (progress ~= last and 1 or 0), progress
  end
end

local function count_pending()
  local count = assert(deployment.db:count("Usage", { P = 1 }, { filter = "V = 1", consistent = true }))
  return count > 0 and count or nil
end

describe("a slow function #threads #direct", function()
  after_each(function()
    client:close()
    other:close()
    deployment:close()
  end)

  for _, name in ipairs { "rows", "entries" } do
    it("of a migration lets other writes pass while a procedure waits for its " .. name, function()
      start(ITEMS, DOUBLING, "--hold", "yes")
      client:send("CALL %s", name)
      assert.is_true(count_stages(count_pending) >= 5)
      assert.are.equal("OK " .. 2 * ITEMS, client:reply())
    end)
  end

  it("of a migration makes a procedure ask for a retry, and its items stay migrated", function()
    start(ITEMS, DOUBLING, "--hold", "yes", "--trigger-time-ms", "250")
    assert.matches("^ERR RequestLimitExceeded .*is being migrated", client:ask "CALL entries")
    assert.is_true(count_pending() < ITEMS)
    assert.are.equal("OK " .. 2 * ITEMS, eventually("the call succeeds", function()
      local reply = client:ask "CALL entries"
      return not reply:find "^ERR RequestLimitExceeded" and reply
    end))
  end)

  it("of a migration does not use up the time of a trigger", function()
    start(ITEMS, DOUBLING .. [[ definition.triggers = { total = { on = { "insert" }, run = function(_, db)
      db:put("Visits", { N = 0, Sum = sum(db, "Usage") })
    end } }]], "--trigger-time-ms", "400")
    assert.are.equal("OK", client:ask 'PUT Usage {"P":2,"N":1}')
    assert.are.equal(2 * ITEMS, deployment:await("the trigger", function()
      return deployment.db:get("Visits", { N = 0 })
    end).Sum)
    assert.is_nil(deployment.node:read_log():find "ran longer")
  end)

  it("of a new index lets other writes pass during the backfill", function()
    start(100, PROJECTION)
    local writes = 0
    assert.is_true(count_stages(function()
      writes = writes + 1
      return other:ask("DESCRIBE Usage"):find "backfilling" and writes
    end) >= 10)
  end)

  it("of a table lets the earlier writes of a long queue be answered", function()
    start(1, "definition.before_write = function() spin(5) return true end")
    local lines = {}
    for n = 1, 200 do lines[n] = ('#%d PUT Usage {"P":2,"N":%d}'):format(n, n) end
    client:send("%s", table.concat(lines, "\n"))
    local stages, last, deadline = 0, 0, os.time() + 120
    repeat
      local count = assert(deployment.db:count("Usage", { P = 2 }))
      stages, last = stages + (count > last and 1 or 0), count
    until count == #lines or os.time() > deadline
    assert.is_true(stages >= 5)
  end)
end)
