--- The methods of `db` take views wherever they take tables.
local scratch = require "scratch"

local TRIGGER = [[
  local kept
  return { table = "Events", partition_key = "Id:S", stream = "new_image", triggers = { t = { retries = 0, batch = 1,
    run = function(records, db)
      local r = records[1]
      kept = kept or r.keys
      db:put("Out", { Id = "result", Value = (function() %s end)() })
    end } } }]]
local ITEM = { Id = "a", Keys = { { Id = "a" }, { Id = "b" } }, Options = { project = { "Id" } },
  Actions = { { get = "Events", key = { Id = "a" } } }, Update = { add = { N = 1 } },
  One = { limit = 1, unvalidated = true } }

describe("a view as an argument", function()
  local db

  local function run(body)
    db = scratch.open { scripts = scratch.scripts { ["events.lua"] = TRIGGER:format(body),
      ["out.lua"] = 'return { table = "Out", partition_key = "Id:S" }' } }
    assert(db:put("Events", ITEM))
    db:run_triggers()
    assert.are.same({}, db:dead_letters("Events/t").items)
    return db:get("Out", { Id = "result" }).Value
  end

  after_each(scratch.clean)

  for _, body in ipairs {
    'db:transact { { put = "Out", item = r.new } } return db:transact { { get = "Out", key = r.keys } }[1]',
    'db:batch_write { Out = { put = { r.new }, delete = { r.new.Keys[2] } } } return db:get("Out", r.keys)',
    "return db:batch_get { Events = { r.keys } }.Events[1]",
    "return db:batch_get { Events = r.new.Keys }.Events[1]",
    'return db:query("Events", r.keys)()',
    'return db:query_page("Events", r.keys).items[db:count("Events", r.keys)]',
    'return db:scan("Events", { after = r.keys, unvalidated = true })() == nil and r.new',
    'return db:get("Events", r.keys, r.new.Options) and db:scan("Events", r.new.One)().Id and r.new',
    'return db:count("Events", nil, r.new.One) == 1 and db:transact(r.new.Actions)[1]',
    "return db:transact { r.new.Actions[1] }[1]",
    'db:update("Out", r.keys, r.new.Update) return db:get("Out", r.keys).N == 1 and r.new',
    'db:update("Out", r.keys, { add = r.new.Update.add }) return db:get("Out", r.keys).N == 1 and r.new',
    'db:transact { { update = "Out", key = r.keys, expression = r.new.Update } }'
      .. ' return db:get("Out", r.keys) and r.new',
    'return db:scan("Events", { filter = "Id = :Id", values = r.keys, project = r.new.Options.project,'
      .. " unvalidated = true })() and r.new",
  } do
    it("works in: " .. body, function() assert.are.same(ITEM, run(body)) end)
  end

  for _, body in ipairs {
    'db:query("Events", kept)',
    "assert(db:batch_get { Events = { kept } })",
    'assert(db:transact { { delete = "Out", key = kept } })',
  } do
    it("is refused after its function has returned, in: " .. body, function()
      run(body)
      assert(db:put("Events", { Id = "b" }))
      db:run_triggers()
      assert.matches("used after its function returned", db:dead_letters("Events/t").items[1].error)
    end)
  end
end)
