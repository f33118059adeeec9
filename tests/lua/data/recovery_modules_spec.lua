--- Recovery through deployments of modules, and what its errors and the log say.
local polling = require "polling"
local recovery = require "recovery"
local server = require "server"
local surroundings = require "surroundings"

local folder, db

local function serve() db = recovery.serve(folder, "data", ("--log-level info --scripts %s/lua"):format(folder)) end

local function write_module(fields)
  assert(io.open(folder .. "/lua/things.lua", "w"))
    :write(('return { table = "Things", partition_key = "Id:N", %s }'):format(fields)):close()
end

local function expect_log(pattern)
  local text
  for _ in polling() do
    local file <close> = assert(io.open(folder .. "/log"))
    text = file:read "a"
    if text:find(pattern) then break end
  end
  assert.matches(pattern, text)
end

describe("recovery", function()
  before_each(function()
    folder = server.new_folder()
    server.execute(("mkdir %s/lua"):format(folder))
    surroundings.set_clock(folder .. "/clock", 0)
  end)

  after_each(function()
    if db then db:stop() end
    db = nil
    server.remove(folder)
  end)

  it("keeps the history unless a module says otherwise, and warns when it is discarded", function()
    write_module "recovery_days = 7"
    serve()
    db:must 'PUT Things {"Id":1}'
    local time = db:moment "Things"
    db:must 'DEL Things {"Id":1}'
    write_module ""
    assert.is_nil(db:must "RELOAD CHECK":find '"kind":"recovery"')
    db:must "RELOAD"
    db:stop()
    serve()
    assert.are.equal(7, db:number("DESCRIBE Things", "recovery_days"))
    db:restore("Things", "Then", "AT " .. time)
    assert.are.equal(1, #db:rows "Then")

    for _, step in ipairs { { "2", "7 to 2" }, { "false", "2 to 0" } } do
      write_module("recovery_days = " .. step[1])
      assert.matches('"action":"discard","kind":"recovery"', db:must "RELOAD CHECK")
      db:must "RELOAD"
      expect_log("discarded a table's history[^\n]*Things: recovery_days went from " .. step[2])
    end
    assert.matches("^ERR PointInTimeRecoveryUnavailable", db:ask "RECOVERY RESTORE Things AS Again")
  end)

  it("starts with the module of a table that is being restored, which takes it over as it becomes active", function()
    local count = 10000
    serve()
    db:must 'CREATE Things {"partition_key":"Id:N","recovery_days":1}'
    for id = 1, count do db.client:send('PUT Things {"Id":%d,"V":"old"}', id) end
    for _ = 1, count do assert.are.equal("OK", (db.client:reply())) end
    db:must "DROP Things"
    surroundings.delay_syncs(folder .. "/clock", 300)
    db:must "RECOVERY RESTORE Things AS Things"
    db.node:kill()
    db:stop()
    write_module [[recovery_days = 3, indexes = { ByV = { partition_key = "V:S" } },
      before_write = function() return false, "the hook ran" end]]
    serve()
    assert.matches('"state":"restoring"', db:must "DESCRIBE Things")
    surroundings.delay_syncs(folder .. "/clock", 0)
    local said
    for _ in polling() do
      said = db:ask 'PUT Things {"Id":0}'
      if not said:find "still being restored" then break end
    end
    assert.matches("^ERR .*the hook ran", said)
    db:wait_for("COUNT Things/ByV", '"count":' .. count)
    expect_log "a restore has begun[^\n]*table Things, from Things"
    expect_log "a restore is complete[^\n]*table Things, from Things"
    db.node:kill()
    db:stop()
    serve()
    assert.are.equal(3, db:number("DESCRIBE Things", "recovery_days"))
    assert.matches('"ok":true', db:must "CHECK")
  end)

  it("warns after a clock was far ahead, and has exact times again after it was switched off", function()
    serve()
    db:must 'CREATE Things {"partition_key":"Id:N","recovery_days":1}'
    surroundings.set_clock(folder .. "/clock", 36000)
    db:must 'PUT Things {"Id":1}'
    surroundings.set_clock(folder .. "/clock", 0)
    db:must 'PUT Things {"Id":2}'
    expect_log "writes get a time in the future"
    assert.matches("^ERR InvalidRestoreTime.*a clock was wrong",
      db:ask(recovery.restore_request("Things", "Then", "AT " .. db:moment "Things")))

    db:must 'ALTER Things {"recovery_days":null}'
    db:stop()
    serve()
    db:must 'ALTER Things {"recovery_days":1}'
    db:must 'PUT Things {"Id":3}'
    db:restore("Things", "Then", "AT " .. db:moment "Things")
    assert.are.equal(3, #db:rows "Then")
  end)

  it("names the time that it refuses, and the dropped table that has it", function()
    serve()
    db:must 'CREATE Things {"partition_key":"Id:N","recovery_days":1}'
    db:must 'PUT Things {"Id":1}'
    local time = db:moment "Things"
    db:must "DROP Things"
    local clause = ("BACKUP %d AT %d"):format(db:find_backup "Things", time)
    local request = recovery.restore_request("Things", "Then", "AT " .. time)
    db:must 'CREATE Things {"partition_key":"Id:N"}'
    assert.matches("not enabled.*" .. clause, db:ask(request))
    db:must 'ALTER Things {"recovery_days":1}'
    assert.matches("^ERR InvalidRestoreTime.*" .. clause, db:ask(request))
    assert.matches("but not to 1970%-01%-01T00:00:01%.500Z$", db:ask "RECOVERY RESTORE Things AS Then AT 1500")
    db:restore("Things", "Then", clause)
    assert.are.equal(1, #db:rows "Then")
  end)
end)
