--- A trigger never takes a temporary failure for an answer.
local deployments = require "deployments"

-- Each request gives 1 if it has worked.
local MODULES = {
  ["out.lua"] = 'return { table = "Out", partition_key = "Id:S" }',
  ["events.lua"] = [[
    local KEY, NEW = { Id = "there" }, { Id = "new" }
    local requests = {
      get = function(db, slow) return db:get(slow, KEY) and 1 end,
      count = function(db, slow) return db:count(slow, KEY) end,
      batch_get = function(db, slow) return #db:batch_get({ [slow] = { KEY }, Out = { KEY } })[slow] end,
      put = function(db, slow) return db:put(slow, NEW, { condition = "attribute_not_exists(Id)" }) and 1 end,
      blind = function(db, slow) return db:update(slow, NEW, "ADD N 1") and 1 end,
      transact = function(db, slow)
        return db:transact { { put = slow, item = NEW, condition = "attribute_not_exists(Id)" } } and 1
      end,
      batch_put = function(db, slow)
        db:batch_write({ [slow] = { put = { NEW } }, Out = { put = { NEW } } }, { capacity = {} })
        return db:get(slow, NEW) and 1
      end,
    }
    return { table = "Events", partition_key = "Id:S", stream = "new_image",
      triggers = { t = { retries = 0, run = function(records, db)
        for _, r in ipairs(records) do
          db:update("Out", r.keys, "ADD Runs 1")
          db:update("Out", r.keys, { set = { Answer = requests[r.new.Request](db, r.new.Id) or 0 } })
        end
      end } } }]],
}
local ACCESS = { get = "read", count = "read", batch_get = "read", put = "write", blind = "write", transact = "write",
  batch_put = "write" }

for _, kind in ipairs(deployments.KINDS) do
  describe(("a throttled trigger (%s) #direct"):format(kind), function()
    local at, db

    --- A new table has 300 units. Use `units` of one kind.
    local function create_in_debt(name, access, units)
      local throughput = { read = 1000, write = 1000 }
      throughput[access] = 1
      assert(db:create_table { table = name, partition_key = "Id:S", throughput = throughput })
      assert(db:put(name, { Id = "there", Text = ("x"):rep(units * 1024 - 100) }))
      for _ = 1, access == "read" and 4 or 0 do db:get(name, { Id = "there" }, { consistent = true }) end
      at:await("the debt is known", function() return db:stats(name).throughput[access].left <= 0 or not at.node end)
    end

    lazy_setup(function()
      at = deployments.open(kind, MODULES)
      db = at.db
    end)
    lazy_teardown(function() at:close() end)

    for _, request in ipairs { "get", "count", "batch_get", "put", "blind", "transact", "batch_put" } do
      it(("repeats %s, and takes effect once"):format(request), function()
        local name, access = request, ACCESS[request]
        create_in_debt(name, access, 396)
        assert(db:put("Events", { Id = name, Request = request }))
        at:await("it is throttled", function()
          return db:stats(name).throughput[access].throttled > 1 or (db:get("Out", { Id = name }) or {}).Answer
        end)
        assert(db:alter_table(name, { throughput = require("perilune").null }))
        local out = at:await("it has its answer", function()
          local found = db:get("Out", { Id = name })
          return found and found.Answer and found
        end)
        assert.are.same({ 1, 1, 0 }, { out.Answer, out.Runs, db:stats("Events").triggers.t.failures })
      end)
    end
  end)
end
