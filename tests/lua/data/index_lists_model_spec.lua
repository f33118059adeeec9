--- An index with several entries for an item equals a model. ring/ring_index_lists_spec.lua has moves and regions.
local perilune = require "perilune"
local polling = require "polling"
local scratch = require "scratch"
local tagged = require "tagged"
local workbench = require "workbench"

local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or 4
local seed = tonumber(os.getenv "PL_SEED") or os.time()

describe("an index with lists equals its model (PL_SEED=" .. seed .. ") #direct", function()
  before_each(function() math.randomseed(seed) end)
  after_each(scratch.clean)

  it("after each write, backfill and rebuild", function()
    local model = tagged.new()
    local db = scratch.open { scripts = model.scripts, ttl_sweep_ms = 10, script_time_ms = 10000 }
    model:write(db, 20)
    for version = 1, ROUNDS do
      model:define(version)
      assert(db:reload())
      for _ = 1, 20 do
        db:run_due()
        model:await(db)
        model:write(db, 1)
      end
      model:check(db)
    end
  end)

  it("after kills, and after restores from a backup and inside the database", function()
    local model = tagged.new()
    local flags = { "--scripts", model.scripts, "--ttl-sweep-ms", "10", "--script-time-ms", "10000" }
    local bench = workbench.open(table.unpack(flags))
    finally(function() bench:close() end)
    local db = assert(perilune.connect(bench.server.address))
    local function restart(data)
      db:close()
      bench:kill()
      bench:serve(data, table.unpack(flags))
      db = assert(perilune.connect(bench.server.address))
    end
    for version = 1, ROUNDS do
      model:write(db, 15)
      model:define(version)
      assert(db:reload())
      model:write(db, math.random(0, 5))
      restart "data"
      model:check(db)
    end

    bench:run "perilune backup $AT saved && perilune restore saved restored"
    restart "restored"
    model:check(db)
    model:write(db, 20)
    model:check(db)

    local backup = bench:ask "RECOVERY BACKUP Posts kept":match '"backup":(%d+)'
    for _ in polling() do
      if bench:ask "RECOVERY LIST":find '"available"' then break end
    end
    os.remove(model.scripts .. "/posts.lua")
    assert(db:reload())
    assert(db:drop_table "Posts")
    bench:ask(("RECOVERY RESTORE Posts AS Posts BACKUP %s"):format(backup))
    model:define(model.version)
    assert(db:reload())
    model:check(db)
    db:close()
  end)
end)
