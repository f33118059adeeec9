--- A single server whose clock steps, or is wrong at the start.
local eventually = require "eventually"
local recovery = require "recovery"
local server = require "server"
local surroundings = require "surroundings"

local YEAR_S = 365 * 86400
local folder, db

---@param settle_s? integer
local function serve(settle_s)
  if db then db:stop() end
  db = recovery.serve(folder, "data", "--ttl-sweep-ms 20 --clock-settle-s " .. (settle_s or 3600))
end

---@param ahead_s integer
local function set_clock(ahead_s) surroundings.set_clock(folder .. "/clock", ahead_s) end

--- Expiry has made a round since this call, at least up to the present time.
local function wait_for_expiry()
  db:must('PUT Things {"Id":0,"Until":%d}', os.time() - 60)
  db:wait_for('GET Things {"Id":0}', "^OK$")
end

describe("a server with a wrong clock", function()
  before_each(function()
    folder, db = server.new_folder(), nil
    set_clock(0)
    serve()
    db:must 'CREATE Things {"partition_key":"Id:N","ttl":"Until","recovery_days":1}'
    db:must('PUT Things {"Id":1,"Until":%d}', os.time() + 3600)
  end)

  after_each(function()
    db:stop()
    server.remove(folder)
  end)

  for _, step_s in ipairs { YEAR_S, -YEAR_S } do
    it(("deletes nothing during a step of %d s, which leaves no trace"):format(step_s), function()
      set_clock(step_s)
      db:wait_for("STATS", '"clock_in_doubt":true.*"clock_problem":"expiry.* paused: the clock has stepped by')
      db:must 'PUT Things {"Id":2}'
      local during = db:moment "Things"
      db:must 'PUT Things {"Id":3}'
      db:restore("Things", "InDoubt", "AT " .. during)
      set_clock(0)
      wait_for_expiry()
      db:restore("Things", "Later", "AT " .. during)
      assert.are.same({ 2, 2, 3 }, { #db:rows "InDoubt", #db:rows "Later", #db:rows "Things" })
      assert.is_nil(db:must "STATS":find "clock_problem")
      assert.matches("the clock is in doubt.*the clock is trusted again", (server.execute("cat " .. folder .. "/log")))
    end)
  end

  it("gives scripts the later time during a step", function()
    local function ahead_s(code)
      return tonumber(db:must('EVAL "return %s"', code):match "%d+") - os.time()
    end
    for step_s, expected_s in pairs { [YEAR_S] = YEAR_S, [-YEAR_S] = 0 } do
      set_clock(step_s)
      db:wait_for("STATS", "the clock has stepped by " .. (step_s > 0 and "%+" or "%-"))
      for _, code in ipairs { "perilune.now()", "os.time()" } do assert.is_near(expected_s, ahead_s(code), 600) end
    end
    assert.are.equal(1, #db:rows "Things")
  end)

  it("lets a session from after a step forward last, and waits by the same time", function()
    server.execute("mkdir " .. folder .. "/lua")
    assert(io.open(folder .. "/lua/login.lua", "w")):write [[return { procedures = {
      login = function(db)
        db:put("Things", { Id = 2, Until = math.floor(perilune.now()) + 3600 })
        return perilune.now()
      end,
      sleep = function(db, args)
        if perilune.now() < args.time then db:wait(args.time) end
        return "awake"
      end } }]]:close()
    db:stop()
    db = recovery.serve(folder, "data", "--ttl-sweep-ms 20 --clock-settle-s 3600 --scripts " .. folder .. "/lua")
    set_clock(YEAR_S)
    db:wait_for("STATS", "the clock has stepped by")
    assert.matches("awake", db:must('CALL sleep {"time":%.3f} WAIT 30000', tonumber(db:must "CALL login {}") + 1))
    db:must "NODE CONFIRM CLOCK"
    db:wait_for('GET Things {"Id":1}', "^OK$")
    wait_for_expiry()
    assert.are.equal(1, #db:rows "Things")
  end)

  for _, step_s in ipairs { 8, 12 } do
    it(("refuses a restore that would lack the writes after a step back of %d s"):format(step_s), function()
      db:stop()
      set_clock(step_s)
      db = nil
      serve()
      db:must 'PUT Things {"Id":2}'
      set_clock(0)
      db:must 'PUT Things {"Id":3}'
      local after = tonumber((server.execute "date +%s%3N"))
      local said = db:ask("%s", recovery.restore_request("Things", "Back", "AT " .. after))
      if said:find "^OK" then -- The machine was so slow that the clock has caught up.
        db:wait_until_active "Back"
        assert.are.equal(3, #db:rows "Back")
      else
        assert.matches("InvalidRestoreTime.*a clock was wrong", said)
      end
    end)
  end

  it("expires items at once after a weekend's downtime", function()
    db:stop()
    set_clock(3 * 86400)
    db = nil
    serve()
    db:wait_for('GET Things {"Id":1}', "^OK$")
    assert.matches('"clock_in_doubt":false', db:must "STATS")
  end)

  it("gives up no record of a trigger for its age while it has inherited doubt", function()
    local function load(paused)
      assert(io.open(folder .. "/lua/jobs.lua", "w")):write(([[return {
        table = "Jobs", partition_key = "Id:N", stream = "keys_only",
        triggers = { copy = { on = { "insert" }, max_age_s = 60, paused = %s,
          run = function(_, db) db:put("Things", { Id = 7 }) end } } }]]):format(paused)):close()
      db:stop()
      db = recovery.serve(folder, "data", ("--clock-settle-s 3600 --scripts %s/lua"):format(folder))
    end
    server.execute(("mkdir %s/lua"):format(folder))
    load(true)
    db:must 'PUT Jobs {"Id":1}'
    set_clock(7200)
    db:wait_for("STATS", '"clock_in_doubt":true')
    load(false)
    db:wait_for('GET Things {"Id":7}', "Id")
  end)

  it("restores to a time that only the stepped clock has reached, unless a write was later by that clock", function()
    local after = db:moment "Things" + 7200 * 1000
    set_clock(7200)
    local request = recovery.restore_request("Things", "Early", "AT " .. after - 200 * 1000)
    assert.matches("InvalidRestoreTime.*NODE CONFIRM CLOCK", db:ask("%s", request))
    repeat until db:moment "Things" + 7200 * 1000 > after + 20 -- The size of the step is rounded.
    db:restore("Things", "Then", "AT " .. after + 10)
    set_clock(0)
    db:must 'PUT Things {"Id":2}'
    db:restore("Things", "Now", "AT " .. db:moment "Things")
    assert.are.same({ 1, 2 }, { #db:rows "Then", #db:rows "Now" })
  end)

  it("stays in doubt over a restart, until an operator confirms the clock", function()
    set_clock(7200)
    db:wait_for("STATS", '"clock_in_doubt":true')
    serve()
    assert.matches("the clock has stepped by %+7200 s", db:must "STATS")
    assert.are.equal(1, #db:rows "Things")
    assert.matches("expected CLOCK", db:ask "NODE CONFIRM")
    db:must "NODE CONFIRM CLOCK"
    db:wait_for('GET Things {"Id":1}', "^OK$")
    serve()
    assert.matches('"clock_in_doubt":false', db:must "STATS")
  end)

  for _, step_s in ipairs { YEAR_S, -YEAR_S } do
    it(("goes on with the time before a step of %d s after a restart"):format(step_s), function()
      set_clock(step_s)
      serve()
      db:must 'PUT Things {"Id":2}'
      local during = db:moment "Things"
      assert.is_true(math.abs(during // 1000 - os.time()) < 3600)
      db:must 'PUT Things {"Id":3}'
      set_clock(0)
      db:wait_for("STATS", '"clock_in_doubt":false')
      db:restore("Things", "Back", "AT " .. during)
      assert.are.equal(2, #db:rows "Back")
    end)
  end

  for _, restarts in ipairs { false, true } do
    it("refuses the times before the writes of a slow start" .. (restarts and ", after a restart" or ""), function()
      local function start(ahead_s)
        db:stop()
        set_clock(ahead_s)
        db = nil
        serve()
      end
      local before = db:moment "Things"
      start(3600) -- After two hours of downtime, the clock is an hour slow.
      db:must 'PUT Things {"Id":2}'
      local request = recovery.restore_request("Things", "Early", "AT " .. before + 5400 * 1000)
      set_clock(7200)
      if restarts then serve() end
      assert.matches("InvalidRestoreTime", db:ask("%s", request))
      db:must "NODE CONFIRM CLOCK"
      assert.matches("InvalidRestoreTime", db:ask("%s", request))
      db:restore("Things", "Before", "AT " .. before)
      db:restore("Things", "Now", "AT " .. db:moment "Things")
      assert.are.equal(1, #db:rows "Before")
      assert.are.equal('{"Id":2}', db:must 'GET Now {"Id":2}')
    end)
  end

  describe("that it has seen to be slow", function()
    ---@return integer ms
    local function true_time() return tonumber((server.execute "date +%s%3N")) end

    ---@param at integer ms
    local function assert_refused(at)
      assert.matches("InvalidRestoreTime", db:ask("%s", recovery.restore_request("Things", "Wrong", "AT " .. at)))
    end

    ---@param ahead_s integer
    local function start(ahead_s)
      db:stop()
      set_clock(ahead_s)
      db = nil
      serve()
    end

    --- A restore to a time makes the server look at its clock, so it can measure the next step.
    local function show_clock() assert_refused(1000) end

    before_each(show_clock)

    --- Delete the item, once the server has noted the slow clock.
    ---@return integer ms a true time at which the item was still there
    local function delete()
      local wait = "timeout 60 sh -c 'until test -s %s/data/clock; do sleep 0.1; done'"
      local _, code = server.execute(wait:format(folder))
      local at = true_time()
      db:must 'DEL Things {"Id":1}'
      assert.are.equal(0, code)
      return at
    end

    for _, cause in ipairs { "step", "start" } do
      for _, ending in ipairs { "a stop", "a kill", "two restarts", "a restart" } do
        it(("refuses the true times of its writes after a %s and %s"):format(cause, ending), function()
          local before, error_s = db:moment "Things", cause == "step" and -9 or -3600
          db:moment "Things"
          db:must 'PUT Things {"Id":2}'
          if cause == "step" then set_clock(error_s) else start(error_s) end
          local at = delete()
          if ending == "a kill" then db.node:kill() end
          if ending:find "restart" then start(error_s) end
          if ending == "a restart" then
            show_clock()
            set_clock(0)
            db:must "NODE CONFIRM CLOCK"
          else
            start(0)
          end
          assert_refused(at)
          db:must 'PUT Things {"Id":3}'
          db:restore("Things", "Now", "AT " .. db:moment "Things")
          assert.are.equal(2, #db:rows "Now")
          if cause == "start" then db:restore("Things", "Before", "AT " .. before) end
        end)
      end
    end

    it("refuses the true times of the writes of a program that was killed", function()
      db:stop()
      local program <close> = assert(io.open(folder .. "/program.lua", "w"))
      program:write(([[
        local db = assert(require "perilune".open { path = "%s/data" })
        assert(db:put("Things", { Id = 2 }))
        require "surroundings".set_clock("%s/clock", -9)
        os.execute "env -u LD_PRELOAD date +%%s%%3N"
        assert(db:delete("Things", { Id = 1 }))
        os.execute "kill -KILL $PPID"
      ]]):format(folder, folder)):flush()
      local environment = surroundings.environment(folder .. "/clock")
      local said = server.execute(('env %s "$PL_LUA" %s/program.lua'):format(environment, folder))
      set_clock(0)
      db = nil
      serve()
      assert_refused(assert(tonumber(said:match "^%d+"), said))
    end)

    it("notes a step just before a stop", function()
      set_clock(-9)
      local at = true_time()
      db:must 'DEL Things {"Id":1}'
      start(0)
      assert_refused(at)
    end)

    it("refuses no later times once the clock has held", function()
      set_clock(-9)
      delete()
      start(3600)
      local at = db:moment "Things"
      db:must 'PUT Things {"Id":3}'
      start(3600)
      db:restore("Things", "Then", "AT " .. at)
      db:restore("Things", "Stopped", "AT " .. at - 600 * 1000)
      assert.are.same({ 0, 0 }, { #db:rows "Then", #db:rows "Stopped" })
    end)
  end)

  for _, is_online in ipairs { true, false } do
    it(("passes a gap on to an %s backup"):format(is_online and "online" or "offline"), function()
      local function start(ahead_s)
        db:stop()
        set_clock(ahead_s)
        db = nil
        serve()
      end
      local function run(words)
        local said, code = server.execute(("cd %s && env %s %s %s")
          :format(folder, surroundings.environment(folder .. "/clock"), server.quote(server.program), words))
        assert.are.equal(0, code, said)
      end
      local before = db:moment "Things"
      db:must 'PUT Things {"Id":3}'
      start(3600)
      db:must 'PUT Things {"Id":2}' -- by the clock of the next start, this is in the future
      start(60)
      eventually("the gap is found", function() return server.execute("cat " .. folder .. "/log"):find "has a gap" end)
      start(7200)
      if is_online then run("backup saved --connect " .. db.node.address) end
      db:stop()
      if not is_online then run "backup saved --data data" end
      run "restore saved copy"
      db = recovery.serve(folder, "copy")
      assert.matches("InvalidRestoreTime",
        db:ask("%s", recovery.restore_request("Things", "Within", "AT " .. before + 120 * 1000)))
      db:restore("Things", "Before", "AT " .. before)
      assert.are.equal(1, #db:rows "Before")
    end)
  end

  it("believes a step that has held", function()
    serve(1)
    set_clock(7200)
    db:wait_for('GET Things {"Id":1}', "^OK$")
  end)

  it("keeps histories and dropped tables after a start, so that expired items can be restored", function()
    db:must 'CREATE Gone {"partition_key":"Id:N","recovery_days":1}'
    db:must "DROP Gone"
    local before = db:moment "Things"
    db:stop()
    set_clock(6 * 86400)
    db = nil
    serve()
    db:wait_for("STATS", '"clock_problem":"old histories and dropped tables are kept')
    db:wait_for('GET Things {"Id":1}', "^OK$")
    db:must 'ALTER Things {"recovery_days":35}'
    db:must 'ALTER Things {"recovery_days":7}'
    set_clock(0)
    db:restore("Things", "Back", "AT " .. before)
    assert.are.equal(1, #db:rows "Back")
    db:restore("Gone", "Gone")
  end)
end)
