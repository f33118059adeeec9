--- DESCRIBE shows the two phases in which a global index is filled.
local deployments = require "deployments"

local ITEMS = 40000

for _, kind in ipairs { "server", "ring" } do
  describe("a sorted backfill: " .. kind, function()
    it("counts the items of each phase, and never more than there are", function()
      local at = deployments.open(kind, {})
      finally(function() at:close() end)
      assert(at.db:create_table { table = "Things", partition_key = "Id:N" })
      at:fill("Things", ITEMS, function(i) return { Id = i, G = "g" .. i % 1000 } end)
      assert(at.db:alter_table("Things", { indexes = { ByG = { partition_key = "G:S", sort_key = "Id:N" } } }))

      local most, deadline = { sorting = 0, storing = 0 }, os.time() + 120
      repeat
        local state = assert(at.db:describe "Things").index_state.ByG
        if state.phase then
          most[state.phase] = math.max(most[state.phase], state.items_read or 0, state.items_done)
          assert.is_true(state.items_done <= ITEMS)
        end
        assert.is_true(os.time() < deadline)
      until state.state == "active"
      assert.is_true(most.sorting > 0 and most.sorting <= ITEMS)
      assert.is_true(most.storing > 0 and most.storing <= ITEMS)
      assert.are.equal(ITEMS // 1000, assert(at.db:query_page("Things/ByG", { G = "g7" })).count)
    end)
  end)
end
