--- A trigger loses no record and repeats none, however long it is behind.
local mount = require "mount"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"

local DAY = 86400

---@type perilune.database
local db
---@type string?
local path
---@type number the embedded database's clock
local now
---@type string[] what the trigger has handled
local seen

local function open()
  if path then db:close() end
  db, path = scratch.open { path = path, partitions = 2, sync = "never", log = "off",
    clock = function() return now end }
end

---@param trigger table its `run` is added here, and fails for the item "bad"
local function define(trigger)
  function trigger.run(records)
    for _, r in ipairs(records) do assert(r.keys.Id ~= "bad", "no good") end
    for _, r in ipairs(records) do seen[#seen + 1] = r.event .. " " .. r.keys.Id end
  end
  assert(db:define { table = "Things", partition_key = "P:N", sort_key = "Id:S", stream = "keys_only",
    triggers = { t = trigger } })
end

---@param seconds number
local function pass(seconds)
  now = now + seconds
  while db:run_due() == 0 do end
end

local function metrics() return db:stats("Things").triggers.t end

describe("a trigger's backlog", function()
  before_each(function()
    now, seen, path = 1800000000, {}, nil
    open()
  end)
  after_each(scratch.clean)

  for _, parallel in ipairs { 1, 3 } do
    it(("outlasts ten retention periods with %d slots, unseen by readers"):format(parallel), function()
      define { paused = true, parallel = parallel }
      local position = assert(db:tail("Things", { from = "latest" })):position()
      for i = 1, 1200 do assert(db:put("Things", { P = i, Id = "old" })) end
      for _ = 1, 10 do pass(DAY + 1) end
      assert(db:put("Things", { P = 0, Id = "new" }))
      assert.are.equal(1, #scratch.list(db:tail("Things", { from = "oldest" })))
      assert.are.equal("TrimmedDataAccessException", (select(3, db:tail("Things", { from = position }))))
      assert.are.equal(1201, metrics().lag_records)
      assert.is_true(metrics().lag_ms > 10 * DAY * 1000)
      assert.are.same({}, db:check().faults)
      open()
      pass(DAY + 1) -- without its function
      define { parallel = parallel }
      for _ = 1, 3 do pass(61) end
      assert.are.equal(1201, #seen)
      assert.are.equal(0, db:check().stream_records)
    end)
  end

  it("is deleted with its trigger", function()
    define { paused = true }
    assert(db:put("Things", { P = 1, Id = "a" }))
    pass(2 * DAY)
    assert.are.equal(1, db:check().stream_records)
    assert(db:define { table = "Things", partition_key = "P:N", sort_key = "Id:S", stream = "keys_only",
      triggers = { t = "drop" } })
    pass(61)
    assert.are.equal(0, db:check().stream_records)
  end)

  it("goes on when a record has itself failed for a retention period, across restarts", function()
    define { paused = true }
    for _, id in ipairs { "bad", "good" } do assert(db:put("Things", { P = 1, Id = id })) end
    pass(3 * DAY)
    for _ = 1, 2 do
      define {}
      pass(1)
      assert.are.same({ 0, 0 }, { metrics().dead_letters, #seen })
      now = now + 0.6 * DAY
      open()
    end
    define {}
    pass(1)
    assert.are.equal(1, metrics().dead_letters)
    assert.are.same({ "insert good" }, seen)
  end)

  it("has a size, also when it is too large to count", function()
    define { paused = true }
    local rows = {}
    for i = 1, 12000 do rows[i] = { P = i, Id = "a" } end
    assert(db:load("Things", rows))
    assert.is_near(12000, metrics().lag_records, 100)
  end)

  it("does not get handled records back after a clean stop", function()
    for _, id in ipairs { "a", "b" } do
      define {}
      assert(db:put("Things", { P = 1, Id = id }))
      open()
    end
    assert.are.same({ "insert a", "insert b" }, seen)
  end)

  it("does not get skipped records back when the trigger is changed", function()
    define { on = { "remove" } }
    assert(db:put("Things", { P = 1, Id = "a" }))
    define { on = { "insert", "remove" }, paused = true }
    open()
    define { on = { "insert", "remove" }, filter = function(r) return r.keys.Id ~= "b" end }
    assert(db:put("Things", { P = 1, Id = "b" }))
    define { on = { "insert" } }
    assert(db:put("Things", { P = 1, Id = "c" }))
    assert.are.same({ "insert c" }, seen)
  end)
end)

describe("a trigger on a server #direct", function()
  it("has an exact total after a backlog of ten retention periods, and a kill", function()
    local folder, running = scratch.directory()
    local function write(paused)
      scratch.write_scripts(folder, { ["totals.lua"] = [[return { table = "Totals", partition_key = "P:N" }]],
        ["things.lua"] = ([[return { table = "Things", partition_key = "P:N", stream = "new_image", triggers = {
          sum = { paused = %s, run = function(records, tx)
            for _, r in ipairs(records) do tx:update("Totals", { P = 0 }, { add = { N = r.new.P } }) end
          end } } }]]):format(paused) })
    end
    local function start()
      running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder,
        "--partitions", "4", "--stream-retention-ms", "100"))
      return assert(require("perilune").connect { running.address, timeout_ms = 60000 })
    end
    finally(function()
      running:stop()
      scratch.clean()
    end)
    write(true)
    local first <close> = start()
    for i = 1, 100 do assert(first:put("Things", { P = i })) end
    local is_hidden
    for _ in polling() do
      is_hidden = first:stats("Things").triggers.sum.lag_ms > 1000
      if is_hidden then break end
    end
    assert.is_truthy(is_hidden)
    running:kill()
    write(false)
    local second <close> = start()
    running:wait_for_triggers "Things"
    assert.are.equal(5050, second:get("Totals", { P = 0 }).N)
  end)
end)

describe("a full disk #long", function()
  it("names the trigger whose backlog takes space, in the error and in the log", function()
    local disk, why = mount.new("tmpfs", 640)
    if not disk then return pending(why) end
    local scripts = scratch.scripts { ["a.lua"] = [[return { table = "Things", partition_key = "P:N",
      stream = "keys_only", triggers = { held = { paused = true, run = function() end } } }]] }
    local running = assert(server.start_by(disk:command(("echo $$; exec %s serve --data %s/data --scripts %s " ..
      "--stream-retention-ms 1000 --partitions 1 --listen 127.0.0.1:0 --http off 2>>%s/log")
      :format(server.quote(server.program), disk.path, scripts, disk.folder))))
    finally(function()
      running:kill()
      disk:remove()
      scratch.clean()
    end)
    local function await(request, part)
      local said
      for _ in polling() do
        said = running:shell("-c", request)
        if said:find(part, 1, true) then break end
      end
      assert.matches(part, said, 1, true)
    end
    local NAMED = "; the trigger Things/held keeps old stream records"
    await('PUT Things {"P":1}', "OK")
    disk:fill()
    await('PUT Things {"P":1}', NAMED)
    -- The log has one line when the disk fills up, and the first time the record may still have been young.
    disk:execute(("rm %s/filling"):format(disk.path))
    await('PUT Things {"P":1}', "OK")
    disk:fill()
    await('PUT Things {"P":1}', NAMED)
    assert.matches("the disk is full: puts stop[^\n]*" .. NAMED, disk:log())
  end)
end)
