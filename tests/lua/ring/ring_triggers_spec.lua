--- Triggers and dead letters on real nodes of a ring with several groups.
local cluster = require "cluster"
local line_client = require "line_client"
local markdown = require "markdown"
local ring = require "ring"
local scratch = require "scratch"

local must, says = ring.must, cluster.says
local folder, nodes, scripts

local PARTITIONS = 8

---@param name string
---@param triggers? string
---@return string module
local function module(name, triggers)
  return ([[return { table = %q, partition_key = "P:S", stream = "new_and_old_images", triggers = { %s } }]])
    :format(name, triggers or "")
end

-- Each item of Things is counted by a blind write, by a read and a write, by a cascade from those, and by a delivery.
local TALLY = {
  ["things.lua"] = module("Things", [[
    blind = { on = { "insert" }, parallel = 2, retries = 0, run = function(records, db)
      for _, r in ipairs(records) do db:update("Totals", { P = "blind" .. r.sequence % 2 }, "ADD N 1") end
    end },
    careful = { on = { "insert" }, retries = 0, run = function(records, db)
      for _, key in ipairs { "left", "right" } do
        db:put("Totals", { P = key, N = (db:get("Totals", { P = key }) or { N = 0 }).N + #records })
      end
    end },
    sent = { on = { "insert" }, retries = 0, deliver = function(record, db) db:put("Seen", record.keys) end },
  ]]),
  ["totals.lua"] = module("Totals", [[
    echo = { retries = 0, run = function(records, db)
      for _, r in ipairs(records) do
        db:update("Echo", { P = "all" }, "ADD N :n", { values = { n = r.new.N - (r.old and r.old.N or 0) } })
      end
    end },
  ]]),
  ["echo.lua"] = module "Echo",
  ["seen.lua"] = module "Seen",
}

--- Start nodes that have one group.
---@param count integer
---@param path string of the modules
---@param ... string words for all of them
local function found(count, path, ...)
  scripts = path
  folder, nodes = ring.open("--groups", "0", "--partitions", tostring(PARTITIONS), "--scripts", path, ...)
  ring.start("n1", "--ring", "--bootstrap-expect", "1")
  for i = 2, count do ring.start("n" .. i) end
  ring.wait_for_balance("n1", count)
end

---@param count integer
---@return table[] groups
local function regroup(count)
  local now
  must("n1", "RING GROUPS " .. count)
  for name in pairs(nodes) do
    cluster.wait_until(("%s sees %d groups"):format(name, count), function()
      now = cluster.ask(name, "RING")
      return now.balanced and #now.groups == count, now.step
    end)
  end
  return now.groups
end

---@param triggers string of Things
local function reload(triggers)
  scratch.write_scripts(scripts, { ["things.lua"] = module("Things", triggers) })
  must("n1", "RELOAD")
end

---@param request string
---@return string last line
---@return string[] rows
local function ask(request)
  local client <close> = line_client.connect(nodes.n1.address)
  return client:send("%s", request):reply()
end

---@param first integer
---@param last integer
local function put(first, last)
  local client <close> = line_client.connect(nodes.n1.address)
  for i = first, last do assert.are.equal("OK", (client:ask('PUT Things {"P":"k%d"}', i))) end
end

---@param name string of a table
---@return table triggers their metrics, once they have handled all records
local function settle(name)
  local stats
  cluster.wait_until("the triggers of " .. name .. " are done", function()
    stats = cluster.ask("n1", "STATS " .. name)
    for trigger, metrics in pairs(stats.triggers or {}) do
      if metrics.lag_records > 0 then return false, trigger .. " lags by " .. metrics.lag_records end
    end
    return not stats.counts_incomplete
  end)
  return stats.triggers
end

---@param name string of a table
---@param key string
---@return integer
local function total(name, key)
  return tonumber(must("n1", ('GET %s {"P":"%s"} CONSISTENT'):format(name, key)):match '"N":(%d+)' or 0)
end

---@param name string of a table
---@return integer
local function count_of(name)
  return tonumber(must("n1", ("COUNT %s CONSISTENT"):format(name)):match '"count":(%d+)')
end

---@param name string of a table
local function settle_without_failures(name)
  for trigger, metrics in pairs(settle(name)) do
    assert.are.same({ 0, 0, 0 }, { metrics.failures, metrics.dead_letters, metrics.trimmed },
      trigger .. "\n" .. cluster.logs())
  end
end

local function expect_exact_totals()
  settle_without_failures "Things"
  settle_without_failures "Totals"
  local count = count_of "Things"
  assert.are.same({ blind = count, left = count, right = count, echo = 3 * count, seen = count }, {
    blind = total("Totals", "blind0") + total("Totals", "blind1"),
    left = total("Totals", "left"),
    right = total("Totals", "right"),
    echo = total("Echo", "all"),
    seen = count_of "Seen",
  })
  says(must("n1", "CHECK"), '"ok":true')
end

--- Wait until the hot items have been written again.
local function wait_for_progress()
  local before = total("Totals", "left")
  cluster.wait_until("the triggers run", function() return total("Totals", "left") > before + 10 end)
end

describe("triggers in a ring", function()
  after_each(function()
    ring.close()
    scratch.clean()
  end)

  it("keep exact totals on hot items while partitions leave and come back #threads", function()
    found(1, scratch.scripts(TALLY), "--voters", "1")
    ring.start_writers "n1"
    for _, groups in ipairs { 3, 1, 2 } do
      regroup(groups)
      wait_for_progress()
    end
    ring.stop_writers()
    expect_exact_totals()
  end)

  it("keep exact totals while leaders are killed #long", function()
    found(3, scratch.scripts(TALLY))
    local groups = regroup(3)
    ring.start_writers "n1"
    for _, group in ipairs(groups) do
      if group.leader ~= "n1" then
        wait_for_progress()
        cluster.kill(group.leader)
        wait_for_progress()
        ring.start(group.leader)
        cluster.wait_until_safe "n1"
      end
    end
    ring.stop_writers(true)
    expect_exact_totals()
  end)

  it("keep a backlog for ten retention periods, through moves and a kill #long", function()
    local count = [[count = { paused = %s, parallel = 2, run = function(records, db)
      db:update("Totals", { P = "all" }, { add = { N = #records } })
    end }]]
    local modules = { ["totals.lua"] = module "Totals", ["things.lua"] = module("Things", count:format(true)) }
    found(1, scratch.scripts(modules), "--voters", "1", "--stream-retention-ms", "200")
    regroup(3)
    local position = assert(ask("TAIL Things FROM latest\n"):match '"position":"(.-)"') -- the empty line ends it
    -- Only the meta group can enable the feature that hides a backlog, and it has none itself.
    local written = 0
    for i = 1, 60 do
      if cluster.ask("n1", ('RING WHERE Things {"P":"k%d"}'):format(i)).group ~= "g0" then
        put(i, i)
        written = written + 1
      end
    end
    cluster.wait_until("the backlog is old, and hidden from readers", function()
      local said = ask(("TAIL Things FROM %s\n"):format(position))
      return said:find "^ERR TrimmedDataAccess" and cluster.ask("n1", "STATS Things").triggers.count.lag_ms > 2000, said
    end)
    regroup(2)
    cluster.kill "n1"
    ring.start "n1"
    regroup(3)
    reload(count:format(false))
    settle_without_failures "Things"
    assert.are.equal(written, total("Totals", "all"))
    says(must("n1", "CHECK"), '"ok":true')
  end)

  it("wait for a group that is away, without using up their retries #long", function()
    found(2, scratch.scripts { ["totals.lua"] = module "Totals", ["things.lua"] = module("Things", [[
      add = { retries = 0, run = function(records, db)
        for _, r in ipairs(records) do db:update("Totals", { P = r.new.For }, "ADD N 1") end
      end },
      sent = { retries = 0, deliver = function(r, db) db:update("Totals", { P = r.new.For }, "SET Sent = true") end },
    ]]) }, "--voters", "1")
    regroup(2)
    local key_at = {}
    for i = 1, 20 do key_at[cluster.ask("n1", ('RING WHERE Things {"P":"k%d"}'):format(i)).leader] = "k" .. i end
    cluster.kill "n2"
    must("n1", ('PUT Things {"P":"%s","For":"%s"}'):format(key_at.n1, key_at.n2))
    cluster.wait_for("n1", "a trigger waits")
    ring.start "n2"
    settle_without_failures "Things"
    says(must("n1", ('GET Totals {"P":"%s"} CONSISTENT'):format(key_at.n2)), '"Sent":true')
    assert.are.equal(1, total("Totals", key_at.n2))
  end)

  it("replay each dead letter once while partitions move #long", function()
    found(1, scratch.scripts { ["totals.lua"] = module "Totals", ["things.lua"] = module("Things", [[
      picky = { retries = 0, batch = 1, run = function(records, db)
        if not db:get("Totals", { P = "open" }) or records[1].keys.P:find "0$" then error "closed" end
        db:update("Totals", { P = "sum" }, "ADD N 1")
      end },
    ]]) }, "--voters", "1")
    regroup(2)
    put(1, 500)
    settle "Things"
    must("n1", 'PUT Totals {"P":"open"}')
    local client <close> = line_client.connect(nodes.n1.address):send "DEADLETTERS Things/picky REPLAY ALL"
    for _, groups in ipairs { 4, 2, 4 } do regroup(groups) end
    says(client:reply(), 'OK {"replayed":450,"failed":50,')
    assert.are.same({ 450, 50 }, { total("Totals", "sum"), settle("Things").picky.dead_letters })
  end)

  it("begin when they are added, keep their backlog while paused, and leave nothing when removed #threads", function()
    local adding = [[late = { %s run = function(records, db)
      db:update("Totals", { P = %q }, "ADD N :n", { values = { n = #records } })
    end }]]
    found(1, scratch.scripts { ["things.lua"] = module "Things", ["totals.lua"] = module "Totals" }, "--voters", "1")
    regroup(3)
    put(1, 20)
    reload(adding:format("", "first"))
    put(21, 50)
    assert.is_true(settle("Things").late.records >= 30)

    reload(adding:format("paused = true,", "first"))
    put(51, 90)
    regroup(2)
    local late = cluster.ask("n1", "STATS Things").triggers.late
    assert.are.same({ true, 40 }, { late.paused, late.lag_records })
    reload(adding:format("parallel = 3,", "second"))
    settle "Things"
    assert.are.same({ 30, 40 }, { total("Totals", "first"), total("Totals", "second") })

    reload(adding:format("parallel = 3, paused = true,", "second"))
    put(91, 120)
    reload 'late = "drop"'
    cluster.wait_until("each group has logged its backlog", function()
      local lost = 0
      for count in markdown.read(folder .. "/n1.log"):gmatch "(%d+) unhandled records" do lost = lost + count end
      return lost == 30, lost
    end)
    cluster.wait_until("the checkpoints are deleted", function() return cluster.ask("n1", "STATS").chore == "idle" end)
    says(must("n1", "CHECK"), '"ok":true')
  end)

  for kind, body in pairs { run = "records[1]", deliver = "records" } do
    it(("list, replay and purge the dead letters of %s as one group does #threads"):format(kind), function()
      local picky = ([[picky = { retries = 0, %s %s = function(records, db)
        local key = %s.keys
        if not db:get("Totals", { P = "open" }) or key.P:find "0$" then error "closed" end
        db:put("Totals", key)
      end }]]):format(kind == "run" and "batch = 1," or "", kind, body)
      found(1, scratch.scripts { ["things.lua"] = module("Things", picky), ["totals.lua"] = module "Totals" },
        "--voters", "1")
      put(1, 30)
      settle "Things"
      local _, rows = ask "DEADLETTERS Things/picky"
      local ids, requests = {}, { "", "FROM 9999-1", "FROM x", "REPLAY 3-999", "PURGE 9999-1", "PURGE x" }
      for i, row in ipairs(rows) do
        ids[i] = row:match '"id":"(.-)"'
        table.insert(requests, "LIMIT " .. i)
        table.insert(requests, ("FROM %s LIMIT 7"):format(ids[i]))
        table.insert(requests, ('LIMIT 2 AFTER {"id":"%s"}'):format(ids[i]))
      end
      local function replies()
        local all = { { ask "DEADLETTERS Things/nothing" }, { ask "DEADLETTERS Nothing/picky PURGE ALL" } }
        for _, words in ipairs(requests) do all[words] = { ask("DEADLETTERS Things/picky " .. words) } end
        return all
      end
      local alone = replies()
      regroup(3)
      assert.are.same(alone, replies())

      assert.matches('^OK {"replayed":0,"failed":30,"error":"things.lua:3: closed"}$',
        (ask "DEADLETTERS Things/picky REPLAY ALL"))
      put(31, 40)
      assert.are.equal(40, settle("Things").picky.dead_letters)
      local errors = cluster.ask("n1", "STATS Things").errors
      assert.are.same({ "a trigger failed", 40 }, { errors[1].event, errors[1].times })
      must("n1", 'PUT Totals {"P":"open"}')
      says(ask "DEADLETTERS Things/picky REPLAY ALL", '{"replayed":36,"failed":4,')
      assert.are.equal(37, count_of "Totals")
      _, rows = ask "DEADLETTERS Things/picky"
      assert.are.equal('OK {"purged":1}', (ask("DEADLETTERS Things/picky PURGE " .. rows[4]:match '"id":"(.-)"')))
      assert.are.equal('OK {"purged":3}', (ask "DEADLETTERS Things/picky PURGE ALL"))
      assert.are.equal(0, settle("Things").picky.dead_letters)
    end)
  end

  for example, name in pairs { chat = "Messages", shop = "Orders" } do
    it(("let the example %s answer as its transcript says #threads"):format(example), function()
      found(1, "examples/" .. example, "--voters", "1")
      regroup(3)
      local said, code = nodes.n1:shell("--file", scripts .. "/seed.txt")
      assert.are.equal(0, code, said)
      for _, step in ipairs(markdown.session(markdown.read(scripts .. "/transcript.txt"))) do
        settle(name)
        assert.are.equal(step.reply, (nodes.n1:shell("-c", step.command)), step.command)
      end
    end)
  end
end)
