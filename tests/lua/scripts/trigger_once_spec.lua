--- A trigger takes effect once, also after a change of `parallel`, and relies on no read that can mislead it.
local deployments = require "deployments"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"

local SALES = [[return { table = "Sales", partition_key = "Id:N", stream = "new_image", triggers = { t = {
  parallel = %d, batch = 5, run = function(records, db)
    for _, r in ipairs(records) do
      assert(r.new.Id > %d)
      db:update("Out", { Id = "sales" }, { add = { N = 1, Ids = r.new.Id } })
    end
  end } } }]]

local READS = [[
  local reads = {
    index = function(db) return db:count("Docs/ByTeam", { Team = 1 }) end,
    scan = function(db) return #db:scan_page("Docs").items end,
    acknowledged = function(db) return db:count("Docs/ByTeam", { Team = 1 }, { unvalidated = true }) end,
    own = function(db) db:put("Docs", { Id = 1 }) return #db:scan_page("Docs", { unvalidated = true }).items end,
    missing = function(db) return db:get("Gone", { Id = 1 }) and 1 or 0 end,
    only_reads = function(db) db:count "Docs" end,
  }
  return { table = "Reads", partition_key = "Id:S", stream = "keys_only", triggers = { t = { retries = 0,
    run = function(records, db)
      for _, r in ipairs(records) do
        local found = reads[r.keys.Id](db)
        if found then db:put("Out", { Id = r.keys.Id, N = found }) end
      end
    end } } }]]

local MODULES = {
  ["out.lua"] = 'return { table = "Out", partition_key = "Id:S" }',
  ["docs.lua"] = [[return { table = "Docs", partition_key = "Id:N",
    indexes = { ByTeam = { partition_key = "Team:N" } } }]],
  ["sales.lua"] = SALES:format(2, 3),
  ["reads.lua"] = READS,
}

for _, kind in ipairs(deployments.KINDS) do
  describe(("a trigger that must take effect once (%s) #direct"):format(kind), function()
    local at, db

    local function stats(name) return assert(db:stats(name)).triggers.t end
    local function catch_up(name) at:await(name .. " is done", function() return stats(name).lag_records == 0 end) end
    local function out(id) return db:get("Out", { Id = id }, { consistent = true }) or {} end
    local function times(id) return out(id).N or 0 end

    local function letters(name)
      local found = {}
      for _, letter in ipairs(assert(db:dead_letters(name .. "/t")).items) do found[letter.keys.Id] = letter end
      return found
    end

    lazy_setup(function()
      at = deployments.open(kind, MODULES)
      db = at.db
    end)
    lazy_teardown(function() at:close() end)

    it("counts each record once while `parallel` changes behind failing records", function()
      local count = 0
      for round, parallel in ipairs { 7, 3, 10, 1, 4 } do
        local before = times "sales"
        at:fill("Sales", 100, function(i) return { Id = count + i } end)
        count = count + 100
        at:await("the other slots go on", function() return times "sales" > before + 30 end)
        at:reload { ["sales.lua"] = SALES:format(parallel, round < 3 and 3 or 0) }
      end
      catch_up "Sales"
      assert.are.same({ Id = "sales", N = count, Ids = count * (count + 1) // 2 }, out "sales")
    end)

    it("fails if it writes after an invalid read, or after one that it has not marked as unvalidated", function()
      for _, id in ipairs { "index", "scan", "acknowledged", "own", "missing", "only_reads" } do
        assert(db:put("Reads", { Id = id }))
      end
      catch_up "Reads"
      local found = letters "Reads"
      assert.matches("^reads.lua:2: .*a trigger that writes cannot rely on .*unvalidated = true", found.index.error)
      assert.matches("^reads.lua:3: .*unvalidated = true", found.scan.error)
      assert.matches("cannot see the transaction's own writes", found.own.error)
      assert.matches("Gone", found.missing.error)
      assert.are.same({ 4, 0 }, { stats("Reads").dead_letters, out("acknowledged").N })
      for id in pairs(found) do assert.are.same({}, out(id)) end
    end)
  end)
end

describe("a change of `parallel`", function()
  after_each(scratch.clean)

  it("takes effect when the old slots have met, also after a restart", function()
    local scripts = scratch.scripts { ["out.lua"] = MODULES["out.lua"], ["sales.lua"] = SALES:format(2, 1) }
    local db, path = scratch.open { partitions = 1, scripts = scripts }
    local function await(metric, value)
      for _ in polling() do
        db:run_triggers()
        if db:stats("Sales").triggers.t[metric] == value then break end
      end
      assert.are.equal(value, db:stats("Sales").triggers.t[metric])
    end
    for id = 1, 60 do assert(db:put("Sales", { Id = id })) end
    await("waiting", 1)
    scratch.write_scripts(scripts, { ["sales.lua"] = SALES:format(5, 0) })
    db = scratch.reopen(db, path, { scripts = scripts })
    await("lag_records", 0)
    assert.are.equal(60, db:get("Out", { Id = "sales" }).N)
    for id = -60, -1 do assert(db:put("Sales", { Id = id })) end
    await("waiting", 5)
  end)
end)

describe("a webhook whose record ids change #direct", function()
  it("is named by a restore and by --found", function()
    local at = deployments.open("server", { ["hooks.lua"] = [[return { table = "Hooks", partition_key = "Id:N",
      stream = "keys_only", triggers = { send = { deliver = function() end } } }]] })
    finally(function() at:close() end)
    local backup, copy = at.folder .. "/backup", at.folder .. "/copy"
    assert.are.equal(0, select(2, server.run("backup", "--connect", at.node.address, backup)))
    assert.matches("Hooks/send gets new record ids", (server.run("restore", backup, copy)))
    local founder = assert(server.start(copy .. ".log", "--data", copy, "--scripts", at.scripts,
      "--peer", "127.0.0.1:0", "--found"))
    assert.are.equal(0, founder:stop())
    assert.matches("new record ids[^\n]*Hooks/send", founder:read_log())
  end)
end)
