--- Webhooks with `ordered = false`, on a clock of the test. server/webhooks_spec.lua has real receivers.
local eventually = require "eventually"
local scratch = require "scratch"

describe("an unordered webhook", function()
  local db, path, now, down, sent, tries

  local function define(fields)
    fields.deliver = not fields.run and function(record)
      local no = record.keys.No
      tries[record.id] = (tries[record.id] or 0) + 1
      if down[no] then return nil, "it is down" end
      sent[#sent + 1] = no
    end or nil
    return db:define { table = "Events", partition_key = "No:N", stream = "keys_only", triggers = { send = fields } }
  end

  local function open()
    db, path = scratch.open { path = path, partitions = 1, clock = function() return now end }
  end

  local function pass(seconds)
    now = now + seconds
    repeat until db:run_due() ~= 0
    return db:stats("Events").triggers.send
  end

  local function begin(fields)
    fields.ordered = false
    assert(define(fields))
    for no = 1, 3 do assert(db:put("Events", { No = no })) end
    return pass(0)
  end

  local function attempts()
    local counts = {}
    for _, count in pairs(tries) do counts[#counts + 1] = count end
    table.sort(counts)
    return counts
  end

  before_each(function()
    path, now, down, sent, tries = nil, 1800000000, { true }, {}, {}
    open()
  end)

  after_each(function()
    local faults = db:check().fault_count
    scratch.clean()
    assert.are.equal(0, faults)
  end)

  it("passes a failed record, and retries it under its id, also after a restart and other settings", function()
    local stats = begin {}
    assert.are.same({ 2, 3 }, sent)
    assert.are.same({ 1, 1, 0, 0 }, { stats.lag_records, stats.waiting, stats.dead_letters, db:check().fault_count })
    db:close()
    open()
    assert(define { ordered = false, parallel = 3 })
    pass(1)
    assert(define {})
    down = {}
    stats = pass(1)
    assert.are.same({ { 2, 3, 1 }, { 1, 1, 3 }, 0, 0 }, { sent, attempts(), stats.lag_records, stats.waiting })
  end)

  for limit, case in pairs {
    retries = { { retries = 2 }, 60, 3 },
    max_age_s = { { max_age_s = 100 }, 60, 2 },
    ["the retention"] = { {}, 50000, 3 },
  } do
    it("gives up at the limit of " .. limit, function()
      begin(case[1])
      assert.are.equal(0, pass(case[2]).dead_letters)
      local stats = pass(case[2])
      assert.are.same({ 1, 0, { 1, 1, case[3] } }, { stats.dead_letters, stats.lag_records, attempts() })
    end)
  end

  it("tries a record again after a pause that was longer than the retention", function()
    begin {}
    assert(define { ordered = false, paused = true })
    pass(100000)
    down = {}
    assert(define { ordered = false })
    assert.are.same({ 0, { 2, 3, 1 } }, { pass(1).dead_letters, sent })
  end)

  it("drops the retries of an event that it no longer listens to", function()
    begin {}
    assert(db:delete("Events", { No = 1 }))
    assert.are.equal(2, pass(0).lag_records)
    assert(define { ordered = false, on = { "remove" } })
    assert.are.equal(1, db:stats("Events").triggers.send.lag_records)
    down = {}
    local stats = pass(60)
    assert.are.same({ { 2, 3, 1 }, 0, 0, 0 }, { sent, stats.lag_records, stats.waiting, stats.dead_letters })
  end)

  it("reports for how long every delivery has failed", function()
    local function failing_ms() return db:stats("Events").triggers.send.failing_ms end
    down = { true, true, true }
    begin { filter = function(record) return record.keys.No ~= 4 end }
    eventually("the failures have lasted a moment", function() return failing_ms() > 0 end)
    assert(db:put("Events", { No = 4 }))
    assert.is_true(pass(0).failing_ms > 0)
    assert(db:put("Events", { No = 5 }))
    assert.are.same({ 0, 3 }, { pass(0).failing_ms, pass(0).lag_records })
  end)

  it("keeps its retries as dead letters if it loses deliver", function()
    begin {}
    assert(define { run = function() end })
    assert.are.equal(1, pass(1).dead_letters)
  end)

  it("needs deliver and a boolean", function()
    assert.matches("ordered: only a trigger with deliver", select(2, define { ordered = false, run = function() end }))
    assert.matches("ordered: expected true or false", select(2, define { ordered = "no" }))
  end)
end)
