--- Searches of vector indexes agree with brute force. ring/ring_vectors_spec.lua has moves and regions.
local embeddings = require "embeddings"
local perilune = require "perilune"
local polling = require "polling"
local scratch = require "scratch"
local workbench = require "workbench"

local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or 3
local seed = tonumber(os.getenv "PL_SEED") or os.time()

describe("searches agree with brute force (PL_SEED=" .. seed .. ") #direct", function()
  before_each(function() math.randomseed(seed) end)
  after_each(scratch.clean)

  for name, memory in pairs { ["with blocks"] = 1 << 20, ["without blocks"] = 1 } do
    it("after writes, expiry, backfills and migrations, " .. name, function()
      local model = embeddings.new()
      local db = scratch.open { scripts = model.scripts, ttl_sweep_ms = 10, script_time_ms = 10000,
        vector_memory_bytes = memory }
      model:fill(db)
      for version = 1, ROUNDS do
        model:define(version)
        assert(db:reload())
        for _ = 1, 10 do
          model:write(db, 3)
          db:run_due()
          model:await(db)
        end
        local migration = model:add_migration()
        assert(db:reload())
        for _ in polling() do
          db:run_due()
          if db:describe "Docs".migration_state[migration].state == "finished" then break end
        end
        model:check(db)
      end
    end)
  end

  it("after kills, and after restores from a backup and inside the database", function()
    local model = embeddings.new()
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
    model:fill(db)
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

    local backup = bench:ask "RECOVERY BACKUP Docs kept":match '"backup":(%d+)'
    for _ in polling() do
      if bench:ask "RECOVERY LIST":find '"available"' then break end
    end
    os.remove(model.scripts .. "/docs.lua")
    assert(db:reload())
    assert(db:drop_table "Docs")
    bench:ask(("RECOVERY RESTORE Docs AS Docs BACKUP %s"):format(backup))
    model:define(model.version)
    assert(db:reload())
    model:check(db)
    db:close()
  end)

  it("in 99 of 100 neighbours, among clustered vectors of many dimensions, with and without a filter", function()
    local count, dimensions, searches = tonumber(os.getenv "PL_ITEMS") or 1500, 96, 50
    local db = scratch.with_table { table = "Points", partition_key = "Id:N",
      indexes = { Near = { vector = "V", dimensions = dimensions, distance = "euclidean", filters = { "Rank:N" } } } }
    local function around(centre, spread)
      local vector = {}
      for i = 1, dimensions do vector[i] = (centre[i] or 0) + math.random(-spread, spread) end
      return vector
    end
    local centres, points = { around({}, 100), around({}, 100), around({}, 100) }, {}
    for id = 1, count do
      points[id] = around(centres[id % #centres + 1], 60)
      assert(db:put("Points", { Id = id, Rank = id, V = points[id] }))
    end
    for _, share in ipairs { 1, 0.1, 0.01 } do
      local matching, found = math.floor(count * share), 0
      for _ = 1, searches do
        local vector, distances = around(centres[math.random(#centres + 1)] or {}, 60), {}
        for id = 1, matching do
          local point, sum = points[id], 0
          for i = 1, dimensions do sum = sum + (point[i] - vector[i]) * (point[i] - vector[i]) end
          distances[id] = sum
        end
        local sorted = table.move(distances, 1, matching, 1, {})
        table.sort(sorted)
        local options = { where = share < 1 and { Rank = perilune.le(matching) } or nil }
        for _, hit in ipairs(assert(db:search("Points/Near", vector, options))) do
          found = found + (distances[hit.item.Id] <= sorted[10] and 1 or 0)
        end
      end
      assert(found >= 0.99 * 10 * searches, ("%d were found among %d items"):format(found, matching))
    end
  end)
end)
