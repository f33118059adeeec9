--- Vector indexes and db:search: definitions, bad input, and the same answers in every way to reach the data.
local deployments = require "deployments"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local MODULES = { ["docs.lua"] = [[
return { table = "Docs", partition_key = "Id:S",
  indexes = {
    Cosine = { vector = "V", dimensions = 2, filters = { "Year:N", "Kind:S" }, project = { "Title" } },
    Euclid = { vector = "V", dimensions = 2, distance = "euclidean", partition_key = "Tenant:S" },
    Product = { vector = "V", dimensions = 2, distance = "dot_product", project = "keys_only" },
    ByKind = { partition_key = "Kind:S" },
  },
  procedures = {
    nearest = function(db, args) return db:search("Docs/Cosine", args.vector, { limit = 1 })[1].item.Id end,
    mark = function(db, args)
      local hit = db:search("Docs/Cosine", { 0, 1 }, { limit = 1, unvalidated = args.unvalidated })[1]
      db:put("Docs", { Id = "mark", Title = hit.item.Id })
    end,
  },
}]] }

-- The migrations fail for the items without a vector, so they never finish.
local MIGRATED = [[
return { table = "%s", partition_key = "Id:N",
  indexes = { Near = { vector = "V", dimensions = 1, distance = "euclidean", partition_key = "Shop:S" } },
  migrations = %s and { { name = "change", run = function(old)
    local new = perilune.copy(old)
    assert(new.V, "it has no vector")
    %s
    return new
  end } } or nil,
  procedures = { ["search_%s"] = function(db, args) return db:search(args.source, { 0 }, args.options) end },
}]]

local DOCS = {
  { Id = "east", V = { 2, 0 }, Tenant = "a", Year = 2024, Kind = "x", Title = "E", Secret = 1 },
  { Id = "north", V = { 0, 1 }, Tenant = "a", Year = 2025 },
  { Id = "slope", V = { 3, 4 }, Tenant = "b", Kind = "y" },
  { Id = "twin", V = { 3, 4 } },
  { Id = "west", V = { -1, 0 }, Tenant = "a", Year = 2020, Kind = "x" },
  { Id = "zero", V = { 0, 0 } },
  { Id = "none", Tenant = "a" },
}

local function summary(hits, why)
  local words = {}
  for i, hit in ipairs(assert(hits, why)) do words[i] = hit.item.Id .. "=" .. tostring(hit.score) end
  return table.concat(words, " ")
end

local function is_invalid(part, result, why, code)
  assert.are.same({ nil, "ValidationException" }, { result, code })
  assert.matches(part, why, 1, true)
end

for _, kind in ipairs(deployments.KINDS) do
  describe(("a search, %s%s #direct"):format(kind, kind == "ring" and " #long" or ""), function()
    local at, db
    lazy_setup(function()
      at = deployments.open(kind, MODULES)
      db = at.db
      for _, doc in ipairs(DOCS) do assert(db:put("Docs", doc)) end
    end)
    lazy_teardown(function() at:close() end)

    it("orders by exact scores, and equal ones by key", function()
      assert.are.equal("east=0 slope=0.4 twin=0.4 north=1 zero=1 west=2", summary(db:search("Docs/Cosine", { 5, 0 })))
      assert.are.equal("slope=7 twin=7 east=2", summary(db:search("Docs/Product", { 1, 1 }, { limit = 3 })))
      assert.are.equal("north=1 west=1 east=2",
        summary(db:search("Docs/Euclid", { 0, 0 }, { where = { Tenant = "a" } })))
      assert.are.equal("east=1 north=1", summary(db:search("Docs/Cosine", { 0, 0 }, { limit = 2 })))
      assert.are.equal("", summary(db:search("Docs/Euclid", { 0, 0 }, { where = { Tenant = "c" } })))
      assert.are.equal(2.1e39, tonumber(tostring(db:search("Docs/Product", { 3e38, 3e38 })[1].score)))
    end)

    it("filters before it counts", function()
      local function filtered(where, values)
        return summary(db:search("Docs/Cosine", { 1, 0 }, { where = where, values = values, limit = 2 }))
      end
      assert.are.equal("east=0 west=2", filtered { Kind = "x" })
      assert.are.equal("west=2", filtered { Kind = "x", Year = perilune.lt(2024) })
      assert.are.equal("slope=0.4 north=1", filtered("Kind = :kind OR Year > 2024", { kind = "y" }))
      assert.are.equal("twin=0.4 north=1", filtered "attribute_not_exists(Kind)")
    end)

    it("returns what the index projects, and the vector only on request", function()
      local function best(index, options) return db:search("Docs/" .. index, { 1, -1 }, options)[1].item end
      scratch.same({ Id = "east", Year = 2024, Kind = "x", Title = "E" }, best "Cosine")
      scratch.same({ Id = "east" }, best "Product")
      assert.are.equal(1, best("Euclid", { where = { Tenant = "a" } }).Secret)
      scratch.same({ V = { 2, 0 }, Title = "E" }, best("Cosine", { project = { "V", "Title" } }))
      is_invalid("does not project [Secret]", db:search("Docs/Cosine", { 1, 0 }, { project = { "Secret" } }))
    end)

    it("refuses wrong requests", function()
      is_invalid("dimension 3 does not match vector index dimension 2", db:search("Docs/Cosine", { 1, 2, 3 }))
      for _, vector in ipairs { { 1, "2" }, { 1, 1e39 }, { x = 1 }, { { 1 }, 2 } } do
        is_invalid("Search vector contains invalid values", db:search("Docs/Cosine", vector))
      end
      is_invalid("a search needs a vector index", db:search("Docs", { 1, 2 }))
      is_invalid("specified index: Other", db:search("Docs/Other", { 1, 2 }))
      is_invalid("it is not a vector index", db:search("Docs/ByKind", { 1, 2 }))
      is_invalid("between 1 and 100", db:search("Docs/Cosine", { 1, 2 }, { limit = 101 }))
      is_invalid("has the partition key Tenant", db:search("Docs/Euclid", { 1, 2 }))
      is_invalid("must use = on the HASH", db:search("Docs/Euclid", { 1, 2 }, { where = 'NOT Tenant = "a"' }))
      is_invalid("Invalid attribute: Title", db:search("Docs/Cosine", { 1, 2 }, { where = { Title = "E" } }))
      assert.matches("Invalid attribute: Year$",
        (select(2, db:search("Docs/Euclid", { 1, 2 }, { where = { Tenant = "a", Year = 1 } }))))
      is_invalid("does not match type", db:search("Docs/Cosine", { 1, 2 }, { where = { Year = "2024" } }))
      is_invalid("not supported on this index type", db:scan_page "Docs/Cosine")
      is_invalid("not supported on this index type", db:query_page("Docs/Euclid", { Tenant = "a" }))
      assert.are.equal("ResourceNotFoundException", select(3, db:search("Missing/Cosine", { 1, 2 })))
    end)

    it("takes only conditions that compare one filter with values", function()
      local function search(where) return db:search("Docs/Cosine", { 1, 0 }, { where = where }) end
      local function repeated(count) return ("Year = 2020"):rep(count, " OR ") end
      assert.are.equal("north=1", summary(search "2024 < Year"))
      assert.are.equal("west=2", summary(search(repeated(50))))
      for part, where in pairs {
        ["not allowed in a search condition; function: size"] = "size(Kind) = 1",
        ["conditions on nested attributes"] = "Kind.Part = 1",
        ["Multiple attribute names used in one condition"] = "2020 BETWEEN Year AND Kind",
        ["No attribute name used in a condition"] = "1 = 2",
        ["number of conditions: 51, maximum: 50"] = repeated(51),
        ["only on Number (N) attributes; operator: <, attribute: Kind"] = 'Kind < "y"',
        ["operator: BETWEEN, attribute: Kind"] = 'Kind BETWEEN "x" AND "y"',
      } do
        is_invalid(part, search(where))
      end
    end)

    it("refuses a write with a wrong element or partition key", function()
      is_invalid("V[1], Expected: 32-bit floating point number, Actual: a number outside its range",
        db:put("Docs", { Id = "bad", V = { 1, 1e39 } }))
      for tenant, part in pairs { [7] = "Tenant", [""] = "Tenant", [("x"):rep(3000)] = "2048 bytes" } do
        is_invalid(part, db:put("Docs", { Id = "bad", V = { 1, 2 }, Tenant = tenant }))
      end
      assert.is_nil(db:get("Docs", { Id = "bad" }))
    end)

    it("refuses writes that do not fit the index", function()
      is_invalid("Expected: 2, Actual: 3", db:put("Docs", { Id = "bad", V = { 1, 2, 3 } }))
      is_invalid("V[1]", db:put("Docs", { Id = "bad", V = { 1, "2" } }))
      is_invalid("Invalid type for parameter V", db:put("Docs", { Id = "bad", V = "text" }))
      is_invalid("'Year' type mismatch", db:put("Docs", { Id = "bad", V = { 1, 2 }, Year = "now" }))
      is_invalid("Expected: 2, Actual: 1", db:update("Docs", { Id = "east" }, "REMOVE V[0]"))
      assert.is_nil(db:get("Docs", { Id = "bad" }))
      assert(db:check().ok)
    end)

    it("works in procedures, like a query of a global index", function()
      assert.are.equal("west", db:call("nearest", { vector = { -3, 0 } }))
      assert.matches("unvalidated", select(2, db:call("mark", {})))
      assert.is_nil(select(2, db:call("mark", { unvalidated = true })))
      assert.are.equal("north", db:get("Docs", { Id = "mark" }).Title)
    end)

    --- Returns a function that searches the table in a procedure.
    local function begin_migration(name, change)
      at:reload { [name .. ".lua"] = MIGRATED:format(name, false, change, name) }
      at:fill(name, 60, function(id) return { Id = id, Shop = "s", Euros = id, V = id <= 20 and { id } or nil } end)
      at:reload { [name .. ".lua"] = MIGRATED:format(name, true, change, name) }
      return function(options) return db:call("search_" .. name, { source = name .. "/Near", options = options }) end
    end

    it("gives procedures the new shape during a migration", function()
      local search = begin_migration("Prices", "new.Cents, new.Euros = 100 * new.Euros, nil")
      scratch.same({ { score = 1, item = { Id = 1, Shop = "s", Cents = 100 } } },
        assert(search { where = { Shop = "s" }, limit = 1 }))
      local hits = assert(search { where = "#s = :s", project = "#c", limit = 100,
        names = { ["#s"] = "Shop", ["#c"] = "Cents" }, values = { [":s"] = "s" } })
      assert.are.equal(20, #hits)
      for i, hit in ipairs(hits) do scratch.same({ score = i, item = { Cents = 100 * i } }, hit) end
      assert.are.equal(0, #assert(search { where = { Shop = "other" } }))
      assert.are_not.equal("finished", db:describe "Prices".migration_state.change.state)
    end)

    it("answers only unvalidated searches in procedures once a migration has changed vectors", function()
      local search = begin_migration("Turned", "new.V = { 21 - new.V[1] }")
      if kind == "embedded" then -- elsewhere the background may have migrated these items already
        assert.matches("cannot read this index", (select(2, search { where = { Shop = "s" } })))
      end
      local hits = assert(search { where = { Shop = "s" }, limit = 100, unvalidated = true })
      assert.are.equal(20, #hits)
      for i, hit in ipairs(hits) do assert.are.same({ i, 21 - i }, { hit.score, hit.item.Id }) end
    end)

    if kind == "server" then
      it("works in the shell, and through a cache", function()
        local said = at.node:shell("-c", 'SEARCH Docs/Cosine [1, 0] WHERE Kind = "y" LIMIT 1 SELECT Id')
        assert.matches('{"score":0.4,"item":{"Id":"slope"}}', said, 1, true)

        local origin = assert(server.start(at.folder .. "/origin.log", "--data", at.folder .. "/origin", "--scripts",
          at.scripts, "--http", "127.0.0.1:0"))
        local cache = assert(server.start_cache(at.folder .. "/cache.log", origin))
        finally(function() cache:stop() origin:stop() end)
        local cached <close> = assert(perilune.connect(cache.address))
        for _, doc in ipairs { DOCS[2], DOCS[1] } do
          assert(cached:put("Docs", doc))
          assert.are.equal(doc.Id, assert(cached:search("Docs/Cosine", { 1, 0 }))[1].item.Id)
        end
      end)
    end
  end)
end

describe("a vector index #direct", function()
  after_each(scratch.clean)

  local function with(index, more)
    local definition = { table = "Docs", partition_key = "Id:S", indexes = { Near = { vector = "V", dimensions = 2 } } }
    for name, value in pairs(index) do definition.indexes.Near[name] = value or nil end
    for name, value in pairs(more or {}) do definition[name] = value end
    return definition
  end

  it("refuses wrong definitions", function()
    local db, six = scratch.open(), {}
    for i = 1, 6 do six["Near" .. i] = { vector = "V", dimensions = 2 } end
    for part, definition in pairs {
      ["the number of elements"] = with { dimensions = false },
      ["the attribute that holds the vector"] = with { vector = false },
      ["4096"] = with { dimensions = 4097 },
      ['"cosine", "euclidean" or "dot_product"'] = with { distance = "manhattan" },
      ["sort_key"] = with { sort_key = "Year:N" },
      ["twice"] = with { partition_key = "Year:N", filters = { "Year:N" } },
      ["it can have only one"] = with { filters = { "Id:N" } },
      ["both a vector and a key"] = with { vector = "Id" },
      ["cannot have throughput"] = with({}, { throughput = { read = 1, write = 1 } }),
      ["a list of attributes with their types"] = with { filters = "Year:N" },
      ["dimensions in one index"] = with({},
        { indexes = { Near = six.Near1, More = { vector = "V", dimensions = 3 } } }),
      ["at most 5 vector indexes"] = with({}, { indexes = six }),
    } do
      is_invalid(part, db:create_table(definition))
    end
  end)

  it("refuses a function as its projection", function()
    local result, why = scratch.open():define(with { project = function(item) return item end })
    assert.is_nil(result)
    assert.matches("a vector index cannot have a function", why, 1, true)
  end)

  it("finds the nearest among thousands of vectors that point in almost the same direction", function()
    local db = scratch.with_table(with { distance = "euclidean" })
    local count = 0
    assert(db:load("Docs", function()
      count = count + 1
      return count <= 3000 and { Id = tostring(count), V = { 1000000, 1000000 + count } } or nil
    end))
    assert.are.equal("2500=0 2499=1 2501=1", summary(db:search("Docs/Near", { 1000000, 1002500 }, { limit = 3 })))
  end)

  it("refuses results of more than 16 MB, and returns fewer results or attributes", function()
    local db, text = scratch.with_table(with {}), ("x"):rep(390 * 1024)
    for i = 1, 45 do assert(db:put("Docs", { Id = tostring(i), V = { 1, i }, Text = text })) end
    is_invalid("more than 16 MB", db:search("Docs/Near", { 1, 0 }, { limit = 45 }))
    assert.are.equal(10, #assert(db:search("Docs/Near", { 1, 0 })))
    assert.are.equal(45, #assert(db:search("Docs/Near", { 1, 0 }, { limit = 45, project = { "Id" } })))
  end)

  it("leaves out the items that were wrong before it existed, and can be changed and dropped", function()
    local db = scratch.with_table { table = "Docs", partition_key = "Id:S" }
    for id, vector in pairs { good = { 3, 4 }, long = { 1, 2, 3 }, text = "no" } do
      assert(db:put("Docs", { Id = id, V = vector }))
    end
    local function search_after(index, vector)
      assert(db:alter_table("Docs", { indexes = { Near = index and with(index).indexes.Near or perilune.null } }))
      db:run_due()
      assert(db:check().ok)
      return db:search("Docs/Near", vector or { 0, 0 })
    end
    assert.are.equal("good=1", summary(search_after {}))
    assert.are.equal("good=5", summary(search_after { distance = "euclidean" }))
    assert.are.equal("long=3", summary(search_after({ dimensions = 3 }, { 1, 2, 0 })))
    is_invalid("specified index: Near", search_after(nil))
  end)
end)
