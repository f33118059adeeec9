--- A deployment that omits a trigger loses none of its records, and a replay puts no old record over a newer one.
local deployments = require "deployments"
local polling = require "polling"
local scratch = require "scratch"

local COPY = [[{ retries = 0, filter = function(r) return r.new.Cents ~= 0 end, %s }]]
local BODY = [[assert(not r.new.Gate or db:get("Out", { Id = r.new.Gate }, { consistent = true }), "closed")
  db:put("Out", { Id = PREFIX .. r.new.Id, Cents = r.new.Cents })]]
local PRICES = ([[return { table = "Prices", partition_key = "Id:S", stream = "new_image", triggers = {
  run = %s, deliver = %s } }]]):format(
  COPY:format("run = function(records, db) for _, r in ipairs(records) do " ..
    BODY:gsub("PREFIX", '"run "') .. " end end"),
  COPY:format("deliver = function(r, db) " .. BODY:gsub("PREFIX", '"deliver "') .. " end"))

local PEOPLE = 'return { table = "People", partition_key = "Id:S", %s triggers = { %s } }'
local STREAM = 'stream = "keys_only",'
local WELCOME = [[welcome = { retries = 0, run = function(records, db)
  for _, r in ipairs(records) do db:update("Out", { Id = "letters" }, "ADD N 1") assert(r.keys.Id ~= "bad") end end }]]

local MODULES = {
  ["out.lua"] = 'return { table = "Out", partition_key = "Id:S" }',
  ["older.lua"] = 'return { table = "Older", partition_key = "Id:S", triggers = { never_there = "drop" } }',
  ["prices.lua"] = PRICES,
  ["people.lua"] = PEOPLE:format(STREAM, WELCOME),
}

for _, kind in ipairs(deployments.KINDS) do
  describe(("a trigger's records (%s) #direct"):format(kind), function()
    local at

    local function stats(name, trigger) return (assert(at.db:stats(name)).triggers or {})[trigger] end
    local function out(id) return at.db:get("Out", { Id = id }, { consistent = true }) or {} end

    local function catch_up(name, trigger)
      at:await(trigger .. " is done", function() return stats(name, trigger).lag_records == 0 end)
    end

    local function put_prices(items)
      for _, item in ipairs(items) do assert(at.db:put("Prices", item)) end
      catch_up("Prices", "run")
      catch_up("Prices", "deliver")
    end

    lazy_setup(function() at = deployments.open(kind, MODULES) end)
    lazy_teardown(function() at:close() end)

    it("are not replayed after a later one of their item, unless that is forced", function()
      put_prices { { Id = "tea", Cents = 1, Gate = "a" }, { Id = "milk", Cents = 1, Gate = "a" },
        { Id = "filtered", Cents = 1, Gate = "a" }, { Id = "twice", Cents = 1, Gate = "a" },
        { Id = "twice", Cents = 2, Gate = "a" }, { Id = "passed", Cents = 1, Gate = "b" },
        { Id = "passed", Cents = 2, Gate = "a" } }
      if kind ~= "ring" then at:crash() end
      put_prices { { Id = "tea", Cents = 2 }, { Id = "filtered", Cents = 0 } }
      assert(at.db:put("Out", { Id = "a" }))
      for _, name in ipairs { "run", "deliver" } do
        local reply = assert(at.db:replay_dead_letters("Prices/" .. name))
        assert.are.same({ 5, 1, 1 }, { reply.replayed, reply.failed, reply.overtaken })
        assert.matches("FORCE", reply.warning)
      end
      assert(at.db:put("Out", { Id = "b" }))
      for _, name in ipairs { "run", "deliver" } do
        local trigger = "Prices/" .. name
        local function cents(id) return out(name .. " " .. id).Cents end
        assert.are.equal(2, at.db:replay_dead_letters(trigger).overtaken)
        assert.are.equal(1, at.db:replay_dead_letters(trigger, at.db:dead_letters(trigger).items[1].id).overtaken)
        assert.are.same({ 2, 1, 1, 2, 2 },
          { cents "tea", cents "milk", cents "filtered", cents "twice", cents "passed" })
        assert.are.equal(2, at.db:replay_dead_letters(trigger, nil, { force = true }).replayed)
        assert.are.same({ 1, 1, 0 }, { cents "tea", cents "passed", stats("Prices", name).dead_letters })
      end
    end)

    it("wait while the module omits the trigger, and go only when it drops it", function()
      assert(at.db:put("People", { Id = "bad" }))
      catch_up("People", "welcome")
      at:reload { ["people.lua"] = PEOPLE:format(STREAM, "") }
      for _, id in ipairs { "ada", "bob" } do assert(at.db:put("People", { Id = id })) end
      if kind == "server" then
        assert.matches("paused a trigger that its module omits: table People, trigger welcome", at.node:read_log())
      end
      if kind ~= "ring" then at:crash() end
      local kept = stats("People", "welcome")
      assert.are.same({ true, 2, 1 }, { kept.paused, kept.lag_records, kept.dead_letters })
      assert.matches("omits this trigger", select(2, at.db:replay_dead_letters "People/welcome"))
      if at.node then assert.matches('"omitted"', (at.node:shell("-c", "PROBLEMS"))) end

      scratch.write_scripts(at.scripts, { ["people.lua"] = PEOPLE:format("", "") })
      assert.matches('people.lua:1: stream: .*welcome = "drop"', select(2, at.db:reload()))

      at:reload { ["people.lua"] = PEOPLE:format(STREAM, WELCOME) }
      catch_up("People", "welcome")
      assert.are.same({ 2, 1 }, { out("letters").N, stats("People", "welcome").dead_letters })

      at:reload { ["people.lua"] = PEOPLE:format("", 'welcome = "drop"') }
      assert.is_nil(stats("People", "welcome"))
      at:reload { ["people.lua"] = PEOPLE:format(STREAM, WELCOME) }
      assert.are.equal(0, stats("People", "welcome").dead_letters)
    end)
  end)
end

describe("db:define without one of the table's triggers", function()
  after_each(scratch.clean)

  it("keeps that trigger, even if no function is left", function()
    local db, seen = scratch.open(), 0
    local function define(triggers)
      assert(db:define { table = "People", partition_key = "Id:S", stream = "keys_only", triggers = triggers })
    end
    local counts = { t = { run = function(records) seen = seen + #records end } }
    define(counts)
    define(nil)
    assert(db:put("People", { Id = "ada" }))
    define(counts)
    db:run_due()
    assert.are.equal(1, seen)
    define { t = "drop" }
    assert.is_nil(db:describe("People").triggers)
  end)
end)

describe("an item with more dead letters than one change can overtake #long", function()
  after_each(scratch.clean)

  it("has them all overtaken by its next record, which takes effect once", function()
    local db = scratch.open { sync = "never", log = "off", scripts = scratch.scripts { ["out.lua"] = MODULES["out.lua"],
      ["hot.lua"] = [[return { table = "Hot", partition_key = "Id:S", stream = "new_image", triggers = { t = {
        retries = 0, batch = 1, run = function(records, db)
          assert(records[1].new.N == 0, "not yet")
          db:update("Out", { Id = "hot" }, "ADD N 1")
        end } } }]] } }
    for n = 30000, 0, -1 do assert(db:put("Hot", { Id = "a", N = n })) end
    for _ in polling() do
      if not db:run_triggers() then break end
    end
    assert.are.same({ 30000, 1 }, { db:replay_dead_letters("Hot/t").overtaken, db:get("Out", { Id = "hot" }).N })
    assert.are.equal(30000, db:purge_dead_letters("Hot/t").purged)
    assert.is_true(db:check().ok)
  end)
end)
