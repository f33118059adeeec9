--- A virtual machine wakes after a weekend, and its clock is set. What it writes meanwhile gets its full life.
local recovery = require "recovery"
local server = require "server"
local surroundings = require "surroundings"

local HOUR_S = 3600
local MODULE = [[return { table = "Orders", partition_key = "Id:N", stream = "keys_only",
  triggers = { copy = { max_age_s = 3600, paused = %s, run = function(_, db) db:put("Paid", { Id = 7 }) end } } }]]

describe("a server that wakes from a pause #direct", function()
  local folder, db

  local function set_clock(hours) surroundings.set_clock(folder .. "/clock", hours * HOUR_S) end

  local function restart(hours, is_paused)
    if db then db:stop() end
    set_clock(hours)
    assert(io.open(folder .. "/lua/orders.lua", "w")):write(MODULE:format(is_paused)):close()
    db = recovery.serve(folder, "data", ("--partitions 1 --clock-settle-s 3600 --scripts %s/lua"):format(folder))
  end

  local function wake()
    set_clock(0)
    db:wait_for("STATS", '"clock_in_doubt":true')
  end

  local function pay(token)
    db:must('TRANSACT TOKEN "%s" [{"update":"Paid","key":{"Id":1},"set":"ADD N 1"}]', token)
    return db:number('GET Paid {"Id":1}', "N")
  end

  before_each(function()
    folder, db = server.new_folder(), nil
    server.execute(("mkdir %s/lua"):format(folder))
    restart(-61, true)
    db:must 'CREATE Paid {"partition_key":"Id:N"}'
  end)

  after_each(function()
    db:stop()
    server.remove(folder)
  end)

  it("keeps tokens for ten minutes, also those from just before its clock was set, and over a restart", function()
    pay "before"
    wake()
    pay "during"
    db:must "NODE CONFIRM CLOCK"
    assert.are.same({ 2, 2 }, { pay "before", pay "during" })
    restart(0, true)
    assert.are.same({ 2, 2 }, { pay "before", pay "during" })
    restart(0.25, true)
    assert.are.same({ 3, 4 }, { pay "before", pay "during" })
  end)

  it("keeps the tokens of an embedding program that is killed in doubt", function()
    assert(io.open(folder .. "/lua/orders.lua", "w"))
      :write [[return { table = "Paid", partition_key = "Id:N", procedures = { pay = function(db)
        local count = (db:get("Paid", { Id = 1 }) or { N = 0 }).N + 1
        db:put("Paid", { Id = 1, N = count })
        return count
      end } }]]:close()
    assert(io.open(folder .. "/program.lua", "w")):write(([[
      local folder = %q
      local db = assert(require "perilune".open { path = folder .. "/embedded", scripts = folder .. "/lua" })
      require "surroundings".set_clock(folder .. "/clock", 0)
      print("payments: " .. assert(db:call("pay", {}, { token = "once" })))
      os.execute "kill -KILL $PPID"
    ]]):format(folder)):close()
    local command = ('env %s "$PL_LUA" %s/program.lua'):format(surroundings.environment(folder .. "/clock"), folder)
    for _ = 1, 2 do assert.matches("payments: 1", (server.execute(command))) end
  end)

  it("trims the stream records from before the pause, and the new ones a day later", function()
    db:must 'CREATE Events {"partition_key":"Id:N","stream":"keys_only"}'
    db:must 'PUT Events {"Id":1}'
    restart(-60, true)
    wake()
    db:must 'PUT Events {"Id":2}'
    db:must "NODE CONFIRM CLOCK"
    restart(23, true) -- A start begins a round of trimming.
    assert.matches('"stream_records":1', db:wait_for("CHECK", '"stream_records":[01]'))
    restart(25, true)
    db:wait_for("CHECK", '"stream_records":0')
  end)

  it("gives up no new record of a trigger for its age", function()
    wake()
    db:must 'PUT Orders {"Id":1}'
    db:must "NODE CONFIRM CLOCK"
    restart(0, false)
    db.node:wait_for_triggers "Orders"
    assert.are.equal('{"Id":7}', db:must 'GET Paid {"Id":7}')
  end)

  it("keeps a table that it drops for its days of recovery", function()
    for _, name in ipairs { "Early", "Late" } do
      db:must('CREATE %s {"partition_key":"Id:N","recovery_days":1}', name)
    end
    db:must "DROP Early"
    restart(-60, true)
    wake()
    db:must "DROP Late"
    db:must "NODE CONFIRM CLOCK"
    db:wait_for("RECOVERY LIST Early", "^ERR ResourceNotFound")
    db:restore("Late", "Back")
    restart(25, true)
    db:must "NODE CONFIRM CLOCK"
    db:wait_for("RECOVERY LIST Late", "^ERR ResourceNotFound")
  end)
end)
