--- A `project` function that fails for stored items loses no entry unnoticed.
local deployments = require "deployments"
local eventually = require "eventually"
local scratch = require "scratch"
local server = require "server"

local ITEMS, LATE = 300, 290 -- the sample of a reload ends before LATE

---@param indexes string
---@param name? string
---@return table<string, string>
local function module(indexes, name)
  return { [(name or "Links") .. ".lua"] = ([[return { table = %q, partition_key = "Org:N", sort_key = "Id:N",
    indexes = { %s } }]]):format(name or "Links", indexes) }
end

---@param head string
---@param suffix? string
---@return string
local function by_host(head, suffix)
  return ("ByHost = { %s, project = function(link) return { Host = link.Url:lower()%s } end },")
    :format(head, suffix or "")
end

local GLOBAL = 'partition_key = "Host:S"'
local KINDS = {
  Global = GLOBAL, Local = 'sort_key = "Host:S"',
  UniqueGlobal = GLOBAL .. ", unique = true, version = 1", UniqueLocal = 'sort_key = "Host:S", unique = true',
}

for _, kind in ipairs(deployments.KINDS) do
  describe(("a project that fails, %s #direct"):format(kind == "ring" and "ring #long" or kind), function()
    local at
    lazy_setup(function() at = deployments.open(kind, module "") end)
    lazy_teardown(function() at:close() end)

    local function await_state(name, index, state)
      at:await(index .. " is " .. state, function()
        return assert(at.db:describe(name)).index_state[index].state == state
      end)
    end
    local function link(id) return { Org = 1, Id = id, Url = "H" .. id } end

    it("refuses a reload whose sample it fails for, and keeps the entries of later items", function()
      at:reload(module(by_host(GLOBAL)))
      await_state("Links", "ByHost", "active")
      at:fill("Links", ITEMS, link)
      scratch.write_scripts(at.scripts, module(by_host(GLOBAL, ":lowercase()")))
      assert.matches("Links has an item for which its module would fail: .*lowercase",
        (select(2, at.db:check_reload())))
      if kind ~= "ring" then assert.is_nil((at.db:reload())) end -- a ring samples only the meta group's items
      at:reload(module(by_host(GLOBAL, (" .. (link.Id == %d and {} or '!')"):format(LATE))))
      await_state("Links", "ByHost", "active")
      assert.are.equal(ITEMS, at.db:count "Links/ByHost")
      assert.are.equal(LATE, at.db:query_page("Links/ByHost", { Host = "h" .. LATE }).items[1].Id)
    end)

    for name, head in pairs(KINDS) do
      it("stops the fill until the items are corrected, and holds up no other index: " .. name, function()
        at:reload(module("", name))
        at:fill(name, ITEMS, link)
        for id = LATE, LATE + 1 do assert(at.db:put(name, { Org = 1, Id = id })) end
        at:reload(module(by_host(head) .. 'ByUrl = { partition_key = "Url:S" }', name))
        await_state(name, "ByHost", "stopped")
        await_state(name, "ByUrl", "active")
        if name == "Global" then at:crash() end
        local function await_stop_at(id)
          at:await("the fill stops at " .. id, function()
            local listed = assert(at.db:stats(name)).indexes.ByHost.left_out
            return listed and listed.first[1].key.Id == id and
              at.db:describe(name).index_state.ByHost.state == "stopped"
          end)
        end
        await_stop_at(LATE)
        assert.matches("Cannot read from backfilling", (select(2, at.db:scan_page(name .. "/ByHost"))))
        assert(at.db:put(name, link(LATE)))
        await_stop_at(LATE + 1)
        assert(at.db:delete(name, { Org = 1, Id = LATE + 1 }))
        await_state(name, "ByHost", "active")
        assert.are.equal(ITEMS - 1, at.db:count(name .. "/ByHost"))
        if name:find "Unique" then
          assert.matches("unique index", (select(2, at.db:put(name, { Org = 1, Id = 0, Url = "h" .. LATE }))))
        end
        if kind == "embedded" then assert.is_true(at.db:check().ok) end
      end)
    end

    it("skips a key of the wrong type", function()
      at:reload(module("", "Typed"))
      at:fill("Typed", 2, function(id) return { Org = 1, Id = id, Url = id == 1 and 7 or "h" } end)
      local index = "ByHost = { %s, project = function(link) return { Host = link.Url } end }"
      at:reload(module(index:format(GLOBAL), "Typed"))
      await_state("Typed", "ByHost", "active")
      assert.are.equal(1, at.db:count "Typed/ByHost")
    end)
  end)
end

describe("a project that has failed before #direct", function()
  after_each(scratch.clean)

  it("lets other edits through, and the fill of a restored table skip the item", function()
    local folder = scratch.directory()
    local scripts, running = scratch.directory(), nil
    local function start()
      running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts))
    end
    local function await(request, pattern)
      eventually(request, function() return running:shell("-c", request):find(pattern) end)
    end
    start()
    finally(function() running:stop() end)
    running:shell("-c", 'CREATE Old {"partition_key":"Org:N","sort_key":"Id:N","recovery_days":1}')
    running:shell("-c", 'PUT Old {"Org":1,"Id":1}')
    assert.matches("^OK", running:shell("-c", "RECOVERY RESTORE Old AS Restored"))
    await("DESCRIBE Restored", '"state":"active"')
    running:stop()
    scratch.write_scripts(scripts, module(by_host(GLOBAL), "Restored"))
    start()
    await("STATS Restored", '"left_out":{"items":1')
    await("DESCRIBE Restored", '"ByHost":{[^}]*"state":"active"')
    scratch.write_scripts(scripts, module(by_host(GLOBAL, " .. '!'"), "Restored"))
    assert.are.equal("OK\n", (running:shell("-c", "RELOAD")))
  end)
end)
