--- DESCRIBE shows the two phases in which a global index is filled.
local deployments = require "deployments"
local perilune = require "perilune"

local ITEMS = 40000

--- Ask the databases in turn until the index is active, and add the phases that they show to `phases`.
local function watch(dbs, index, phases, deadline)
  local read, done = 0, 0
  for turn = 1, math.maxinteger do
    local states = assert(dbs[turn % #dbs + 1]:describe "Things").index_state or {}
    local state = states[index] or {} -- a follower may not know of it yet
    if state.state == "active" then return end
    if state.phase then
      assert.is_true(read <= state.items_read and state.items_read <= ITEMS)
      phases[state.phase], read = true, state.items_read
    end
    if states[index] then
      assert.is_true(done <= state.items_done and state.items_done <= ITEMS, done .. " and then " .. state.items_done)
      done = state.items_done
    end
    assert.is_true(os.time() < deadline)
  end
end

for _, kind in ipairs { "server", "cluster", "ring" } do
  describe("a sorted backfill: " .. kind, function()
    it("counts the items of each phase at any node, and never goes back", function()
      local at = deployments.open(kind, {})
      finally(function() at:close() end)
      local other <close> = assert(perilune.connect { (at.nodes and at.nodes.n2 or at.node).address })
      assert(at.db:create_table { table = "Things", partition_key = "Id:N" })
      at:fill("Things", ITEMS, function(i) return { Id = i, G = "g" .. i % 1000 } end)

      -- A phase can end between two questions.
      local phases, deadline = {}, os.time() + 300
      for round = 1, 10 do
        local index = "ByG" .. round
        assert(at.db:alter_table("Things", { indexes = { [index] = { partition_key = "G:S", sort_key = "Id:N" } } }))
        watch({ at.db, other }, index, phases, deadline)
        if phases.sorting and phases.storing then break end
      end
      assert.are.same({ sorting = true, storing = true }, phases)
      assert.are.equal(ITEMS // 1000, assert(at.db:query_page("Things/ByG1", { G = "g7" })).count)
    end)
  end)
end
