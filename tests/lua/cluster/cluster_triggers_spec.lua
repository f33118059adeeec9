--- What one node promises of triggers holds on three, with the clients at a follower, through failovers.
local cluster = require "cluster"
local trio = require "trio"

local must, says, fail_over = trio.must, cluster.says, trio.fail_over

--- A table whose trigger `each` runs `body` for every record `r`. `tally(name)` counts in the table Tallies.
---@param name string
---@param fields string of the trigger
---@param body string
---@return string
local function module(name, fields, body)
  return ([[return { table = %q, partition_key = "P:N", stream = "new_and_old_images", triggers = { each = { %s
    run = function(records, db)
      local function tally(what) db:update("Tallies", { Of = %q, What = tostring(what) }, "ADD Times 1") end
      for _, r in ipairs(records) do %s end
    end } } }]]):format(name, fields, name, body)
end

local POISONED = 'assert(not r.new.Poison, "poisoned") tally(r.keys.P)'
local MODULES = {
  tallies = 'return { table = "Tallies", partition_key = "Of:S", sort_key = "What:S" }',
  notes = 'return { table = "Notes", partition_key = "P:N" }',
  ordered = module("Ordered", "batch = 1,", [[
    local told = ("%s %s>%s by %s"):format(r.event, r.old and r.old.N, r.new and r.new.N, r.by)
    db:update("Notes", { P = 0 }, ('SET Told = list_append(if_not_exists(Told, []), ["%s"])'):format(told))]]),
  choosy = module("Choosy", 'on = { "modify" }, filter = function(r) return r.new.N > 1 end,', "tally(r.new.N)"),
  reading = module("Reading", "retries = 0,", [[
    db:put("Notes", { P = r.keys.P }, { condition = "attribute_not_exists(P)", on_failure = "RETURN" })
    assert(db:get("Notes", { P = r.keys.P }, { consistent = true }), "it does not see its own write")]]),
  failing = module("Failing", "retries = 1,", [[
    tally(r.keys.P)
    if r.keys.P == 1 then error "raised" end
    if r.keys.P == 2 then return nil, "a reason" end
    if r.keys.P == 3 then return false end
    if r.keys.P == 4 then return { failed = { r.sequence } } end
    if r.keys.P == 5 then db:put("Missing", { P = 1 }) end]]),
  looping = module("Looping", "batch_window_ms = 100,", 'db:update("Looping", { P = 1 }, "ADD N 1")'),
  late = 'return { table = "Late", partition_key = "P:N", stream = "new_and_old_images" }',
  many = module("Many", "retries = 0, batch = 5, parallel = 2,", POISONED),
}

---@param modules table<string, string>
local function reload(modules)
  trio.write_modules("n1", modules)
  must("RELOAD", "n1")
end

--- What the table's trigger has counted, once it has handled all.
---@param name string
---@return table<integer, integer>
local function tallies(name)
  trio.wait_for_triggers(name)
  local times = {}
  local _, rows = must(('QUERY Tallies WHERE Of = "%s" CONSISTENT'):format(name))
  for _, row in ipairs(rows) do times[tonumber(row.What)] = row.Times end
  return times
end

---@param from integer
---@param to integer
---@return table<integer, integer>
local function once_each(from, to)
  local times = {}
  for i = from, to do times[i] = 1 end
  return times
end

--- Every node must come to count and to list so many.
---@param name string
---@param count integer
---@return table<integer, table> letters by their keys
local function dead_letters(name, count)
  local letters = {}
  for _, node in ipairs(trio.names) do
    local rows = trio.await(("%d dead letters of %s on %s"):format(count, name, node), function()
      local _, rows = must(("DEADLETTERS %s/each LIMIT 1000"):format(name), node)
      return #rows == count and must("STATS " .. name, node).triggers.each.dead_letters == count and rows
    end)
    for _, row in ipairs(rows) do letters[row.keys.P] = row end
  end
  return letters
end

---@param i integer
---@return string
local function numbered(i)
  return ('{"P":%d}'):format(i)
end

describe("a trigger on three nodes", function()
  lazy_setup(function() trio.open(MODULES, "--trigger-time-ms", "60000") end)
  lazy_teardown(cluster.close)

  it("sees what happened, with images and in order, and only what it asks for", function()
    local function write(line)
      for _, name in ipairs { "Ordered", "Choosy" } do must(line:format(name)) end
    end
    write 'PUT %s {"P":1,"N":3}'
    fail_over "kill"
    write 'PUT %s {"P":1,"N":1}'
    write 'PUT %s {"P":1,"N":2}'
    fail_over "stop"
    write 'DEL %s {"P":1}'
    trio.wait_for_triggers "Ordered"
    assert.are.same(
      { "insert nil>3 by client", "modify 3>1 by client", "modify 1>2 by client", "remove 2>nil by client" },
      must('GET Notes {"P":0} CONSISTENT').Told)
    assert.are.same(once_each(2, 2), tallies "Choosy")
  end)

  it("has conditions and sees its own writes, and no failover is its failure", function()
    for i = 1, 2 do
      trio.put("Reading", 500 * i - 499, 500 * i, numbered)
      fail_over "pause"
    end
    assert.are.equal(0, trio.wait_for_triggers("Reading").each.dead_letters)
    assert.are.equal(1000, must("SCAN Notes FILTER P > 0 CONSISTENT COUNT").count)
  end)

  it("gives up only on what fails by itself, and makes none of its writes until new code replays it", function()
    trio.put("Failing", 1, 30, numbered)
    fail_over "kill"
    assert.are.same(once_each(6, 30), tallies "Failing")
    local letters = dead_letters("Failing", 5)
    for key, sentence in pairs { "raised", "a reason", [4] = "named the record", [5] = "put to Missing" } do
      says(letters[key].error, sentence)
    end
    assert.are.equal(5, must("DEADLETTERS Failing/each REPLAY ALL").failed)
    trio.ask("DEADLETTERS Failing/each PURGE " .. letters[1].id)
    reload { failing = module("Failing", "", "tally(r.keys.P)") }
    fail_over "stop"
    says(trio.ask("DEADLETTERS Failing/each REPLAY " .. letters[1].id).error, "there is no dead letter")
    must "DEADLETTERS Failing/each REPLAY ALL"
    dead_letters("Failing", 0)
    assert.are.same(once_each(2, 30), tallies "Failing")
  end)

  it("that sets itself off ends at a depth of 16", function()
    must 'TRANSACT TOKEN "loop" [{"put":"Looping","item":{"P":1,"N":0}}]'
    fail_over "kill"
    fail_over "stop"
    dead_letters("Looping", 1)
    assert.are.equal(16, must('GET Looping {"P":1} CONSISTENT').N)
  end)

  it("is not owed what is older than it, and runs nothing twice when it is cut into other slots", function()
    trio.put("Late", 1, 20, numbered)
    fail_over "stop"
    reload { late = module("Late", "parallel = 3,", "tally(r.keys.P)") }
    trio.put("Late", 21, 40, numbered)
    trio.wait_for_triggers "Late"
    reload { late = module("Late", "parallel = 2,", "tally(r.keys.P)") }
    fail_over "kill"
    trio.put("Late", 41, 60, numbered)
    assert.are.same(once_each(21, 60), tallies "Late")
  end)

  it("handles 10,000 records once through 20 failovers; so are dead letters from two nodes at once #long", function()
    local expected = once_each(1, 10000)
    local function item(i)
      if i % 20 ~= 0 then return numbered(i) end
      expected[i] = nil
      return ('{"P":%d,"Poison":true}'):format(i)
    end
    for round = 1, 20 do
      trio.put("Many", 500 * round - 499, 500 * round, item)
      fail_over(({ "kill", "pause", "stop" })[round % 3 + 1])
    end
    assert.are.same(expected, tallies "Many")
    local letters = dead_letters("Many", 500)
    reload { many = module("Many", "retries = 0, batch = 5, parallel = 2,", "tally(r.keys.P)") }

    -- A replay races with a purge, or with another replay, of the same letter: one of them finds it.
    local one, other = trio.followers()
    for key = 20, 2000, 20 do
      local rival = key % 40 == 0 and "PURGE" or "REPLAY"
      local a <close> = trio.send(one, ("DEADLETTERS Many/each %s %s"):format(rival, letters[key].id))
      local b <close> = trio.send(other, "DEADLETTERS Many/each REPLAY " .. letters[key].id)
      local first, second = a:reply(), b:reply()
      if trio.is_interrupted(first) or trio.is_interrupted(second) then
        trio.ask("DEADLETTERS Many/each PURGE " .. letters[key].id)
        expected[key] = tallies("Many")[key] and 1
      else
        says(first.error or second.error, "there is no dead letter")
        expected[key] = (first.value or second.value).replayed
      end
    end
    dead_letters("Many", 400)

    -- The rest, while the leader that has begun with them is deposed and does not know it.
    local a <close> = trio.send(one, "DEADLETTERS Many/each REPLAY ALL")
    local b <close> = trio.send(other, "DEADLETTERS Many/each REPLAY ALL")
    trio.pause(trio.leader(), function() must "DEADLETTERS Many/each REPLAY ALL" end)
    for _, reply in ipairs { a:reply(), b:reply() } do
      assert(trio.is_interrupted(reply) or reply.value.failed == 0)
    end
    for key = 2020, 10000, 20 do expected[key] = 1 end
    dead_letters("Many", 0)
    assert.are.same(expected, tallies "Many")
    for _, node in ipairs(trio.names) do assert.are.same({}, must("CHECK", node).faults) end
  end)
end)
