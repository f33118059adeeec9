--- A server compares its clock with the time at which it last ran.
local eventually = require "eventually"
local recovery = require "recovery"
local server = require "server"
local surroundings = require "surroundings"

describe("a server that remembers its last run #direct", function()
  local folder, db

  local function set_clock(days) surroundings.set_clock(folder .. "/clock", days * 86400) end

  local function start(days, settle_s)
    if db then db:stop() end
    set_clock(days)
    db = recovery.serve(folder, "data", "--partitions 1 --ttl-sweep-ms 20 --clock-settle-s " .. (settle_s or 3600))
  end

  before_each(function()
    folder, db = server.new_folder(), nil
    start(0)
    db:must 'CREATE Things {"partition_key":"Id:N","ttl":"Until"}'
    db:must('PUT Things {"Id":1,"Until":%d}', os.time() + 3600)
  end)

  after_each(function()
    db:stop()
    server.remove(folder)
  end)

  it("expires nothing while its date is far ahead, however often it starts", function()
    db.node:kill()
    for _ = 1, 2 do
      start(365)
      assert.matches('"clock_in_doubt":true.*stopped for 365 days', db:must "STATS")
    end
    start(0)
    assert.matches('"clock_in_doubt":false', db:must "STATS")
    assert.are.equal(1, #db:rows "Things")
  end)

  it("expires items after a long downtime, once its clock has held or is confirmed", function()
    start(8, 1)
    db:wait_for('GET Things {"Id":1}', "^OK$")
    start(16)
    assert.matches("stopped for 8 days", db:must "STATS")
    db:must "NODE CONFIRM CLOCK"
    start(17)
    assert.matches('"clock_in_doubt":false', db:must "STATS")
  end)

  it("starts if the time of its last run can be neither read nor written", function()
    db:stop()
    assert(os.remove(folder .. "/data/data/.last-run"))
    server.execute(("mkdir %s/data/data/.last-run"):format(folder))
    db = nil
    start(8)
    db:wait_for('GET Things {"Id":1}', "^OK$")
  end)

  it("keeps the tokens of a slow clock that is corrected while it is stopped", function()
    local function pay()
      db:must 'TRANSACT TOKEN "once" [{"update":"Things","key":{"Id":2},"set":"ADD N 1"}]'
      return db:number('GET Things {"Id":2}', "N")
    end
    start(-2)
    pay()
    start(0)
    assert.are.equal(1, pay())
    start(0.01)
    assert.are.equal(2, pay())
  end)

  it("names the tables whose items may expire early after a step forward", function()
    set_clock(2)
    eventually("the warning is logged", function()
      return server.execute("cat " .. folder .. "/log"):find "items may expire early: table Things.* 172800 s too early"
    end)
  end)
end)
