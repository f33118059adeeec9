--- Searches of text indexes agree with a scan that scores every item. ring/ring_texts_spec.lua has moves and regions.
local line_client = require "line_client"
local perilune = require "perilune"
local polling = require "polling"
local scratch = require "scratch"
local texts = require "texts"
local workbench = require "workbench"

local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or 2
local seed = tonumber(os.getenv "PL_SEED") or os.time()

describe("text searches agree with a scan (PL_SEED=" .. seed .. ") #direct", function()
  before_each(function() math.randomseed(seed) end)
  after_each(scratch.clean)

  it("in the embedded engine, after writes, compactions and new weights", function()
    local model = texts.new()
    local db = scratch.open { scripts = model.scripts, script_time_ms = 10000 }
    model:fill(db, 200)
    for round = 1, ROUNDS do
      for _ = 1, 10 do
        model:write(db, 40)
        model:check(texts.by_method(db), 4)
        model:check(texts.by_procedure(db), 1)
      end
      model:define(round)
      assert(db:reload())
    end
  end)

  it("at a server, during loads and compactions, and after kills and restores", function()
    local model = texts.new()
    local flags = { "--scripts", model.scripts, "--script-time-ms", "10000" }
    local bench = workbench.open(table.unpack(flags))
    finally(function() bench:close() end)
    local function work(count)
      local db <close> = assert(perilune.connect(bench.server.address))
      local client <close> = line_client.connect(bench.server.address)
      model:fill(db, count)
      for _, written in ipairs { 10, 10, 600, 10 } do
        model:write(db, written)
        model:check(texts.by_line(client), 4)
        model:check(texts.by_procedure(db), 1)
      end
    end
    work(1000)
    for round = 1, ROUNDS do
      bench:kill()
      bench:serve("data", table.unpack(flags))
      work(25)
      model:define(round)
      bench:ask "RELOAD"
      work(0)
    end

    bench:run "perilune backup $AT saved && perilune restore saved restored"
    bench:kill()
    bench:serve("restored", table.unpack(flags))
    work(0)

    local backup = bench:ask "RECOVERY BACKUP Docs kept":match '"backup":(%d+)'
    for _ in polling() do
      if bench:ask "RECOVERY LIST":find '"available"' then break end
    end
    os.remove(model.scripts .. "/docs.lua")
    bench:ask "RELOAD"
    bench:ask "DROP Docs"
    bench:ask(("RECOVERY RESTORE Docs AS Docs BACKUP %s"):format(backup))
    for _ in polling() do
      if not bench:ask "DESCRIBE Docs":find '"restoring"' then break end
    end
    local client <close> = line_client.connect(bench.server.address)
    model:check(texts.by_line(client), 10)
  end)

  it("and reveal nothing of another tenant, while that one writes the same words", function()
    local model = texts.new()
    local bench = workbench.open("--scripts", model.scripts)
    finally(function() bench:close() end)
    local db <close> = assert(perilune.connect(bench.server.address))
    local client <close> = line_client.connect(bench.server.address)
    local other <close> = line_client.connect(bench.server.address)
    local function replies()
      local all = {}
      for _, source in ipairs { 'Own "b c bb" WHERE Org = "o1"', 'Team "b c bb" WHERE Team = "red"',
        'Team "secret" WHERE Team = "red"', 'Team "\\"b c\\" sec" WHERE Team = "red" AND State = "open"' } do
        all[source] = { client:send("SEARCH Docs/%s LIMIT 3 SNIPPETS Body", source):reply() }
        assert.matches("^END", all[source][1])
      end
      return all
    end
    model:fill(db, 300)
    local alone = replies()
    for round = 1, 10 * ROUNDS do
      for i = 1, 200 do
        other:send('PUT Docs {"Org":"spy","No":"%d","Team":"green","State":"open","Body":"b c secret %s"}', i,
          ("bb "):rep(round))
      end
      for _ = 1, 5 do assert.same(alone, replies()) end
      for _ = 1, 200 do assert.equal("OK", (other:reply())) end
    end
    assert.matches('"count":10', client:ask 'SEARCH Docs/Team "secret" WHERE Team = "green"')
    for _, where in ipairs { "", 'WHERE Team <> "red"', 'WHERE Team = "red" OR State = "open"' } do
      assert.matches("^ERR ValidationException", client:ask('SEARCH Docs/Team "secret" %s', where))
    end
  end)
end)
