--- The triggers of an attached table lose no records in silence when it is dropped or restored.
local eventually = require "eventually"
local markdown = require "markdown"
local recovery = require "recovery"
local scratch = require "scratch"
local server = require "server"

local MODULE = [[return { table = "Orders", attach = true, triggers = {
  waits = { paused = true, run = error },
  fails = { retries = 0, run = error },
  retries = { ordered = false, deliver = error },
  done = { run = function() end } } }]]

describe("an attached table", function()
  local folder, running, db

  local function start(...)
    folder = scratch.directory()
    running = assert(server.start(folder .. "/log", "--scripts", scratch.scripts { ["orders.lua"] = MODULE },
      table.unpack(... and { ... } or { "--data", folder .. "/data" })))
    db = recovery.connect(running)
  end

  local function log() return markdown.read(folder .. "/log") end

  --- In a ring, each group logs its share.
  local function losses()
    local sums = {}
    local pattern = "trigger (%a+) was dropped with its table: (%d+) unhandled records and (%d+) dead letters"
    for name, records, letters in log():gmatch(pattern) do
      local sum = sums[name] or { 0, 0 }
      sums[name] = { sum[1] + records, sum[2] + letters }
    end
    return sums
  end

  after_each(function()
    local code = running:stop()
    scratch.clean()
    assert.are.equal(0, code)
  end)

  for where, flags in pairs { ["on a disk"] = {}, ["in memory #direct"] = { "--in-memory" } } do
    it("logs what each trigger loses by a drop, " .. where, function()
      start(table.unpack(flags))
      db:must 'CREATE Orders {"partition_key":"No:N","stream":"keys_only"}'
      for no = 1, 3 do db:must('PUT Orders {"No":%d}', no) end
      db:wait_for("STATS Orders", '"done":{[^}]*"lag_records":0,')
      db:wait_for("STATS Orders", '"fails":{"dead_letters":3,')
      db:wait_for("STATS Orders", '"retries":{[^}]*"lag_records":3,"lag_ms":0')
      db:must "DROP Orders"
      eventually("the losses are logged", function()
        return pcall(assert.are.same, { waits = { 3, 0 }, fails = { 0, 3 }, retries = { 3, 0 } }, losses())
      end)
    end)
  end

  it("names the triggers of a write that is committed together with the drop #one_node", function()
    start()
    db:must 'CREATE Orders {"partition_key":"No:N","stream":"keys_only"}'
    db.client:send '#1 PUT Orders {"No":1}\n#2 DROP Orders'
    for _ = 1, 2 do assert.matches("^#%d OK", (db.client:reply())) end
    assert.matches("trigger waits was dropped with its table", log())
  end)

  it("says that its triggers lack a stream after a restore, and runs them once it has one", function()
    start()
    db:must 'CREATE Source {"partition_key":"No:N","stream":"keys_only","recovery_days":1}'
    db:restore("Source", "Orders")
    assert.matches("an attached module waits[^\n]*table Orders: its triggers need a stream", log())
    db:must 'ALTER Orders {"stream":"keys_only"}'
    db:must 'PUT Orders {"No":1}'
    db:wait_for("STATS Orders", '"fails":{"dead_letters":1,')
  end)
end)
