--- RELOAD CHECK tries indexes and declared types on stored items, and an index skips the nulls of optional attributes.
local deployments = require "deployments"
local perilune = require "perilune"
local scratch = require "scratch"

local null = perilune.null

local function module(name, ...)
  return { [name .. ".lua"] = ('return { table = %q, partition_key = "P:S", sort_key = "K:N", %s }')
    :format(name, table.concat { ... }) }
end

local function migration(body)
  return ('migrations = { { name = "next", run = function(old) local new = perilune.copy(old) %s return new end } },')
    :format(body)
end

for _, kind in ipairs { "embedded", "ring" } do
  describe(("indexes and declared types (%s) #direct%s"):format(kind, kind == "ring" and " #long" or ""), function()
    local at, db

    lazy_setup(function()
      at = deployments.open(kind, module "First")
      db = at.db
    end)
    lazy_teardown(function() at:close() end)

    local function await_index(name, index, count)
      at:await(("%s has %d entries"):format(index, count), function()
        local found = db:describe(name).index_state[index]
        return found.state == "active" and found.items == count
      end)
    end

    it("says that a unique index is rebuilt for perilune.terms", function()
      local function slugs(value)
        return module("Slugs", 'indexes = { BySlug = { unique = true, sort_key = "Slug:S", version = 1, ',
          "project = function(i) return { Slug = ", value, " } end } }")
      end
      at:reload(slugs "i.Title")
      scratch.write_scripts(at.scripts, slugs "perilune.terms(i.Title)[1]")
      local changes = assert(db:check_reload()).changes
      scratch.write_scripts(at.scripts, slugs "i.Title")
      assert.matches('"action":"rebuild"', perilune.json.encode(changes))
    end)

    it("has RELOAD CHECK find duplicates, and say when the rule of a unique index pauses", function()
      local function unique(fields) return module("Staff", "indexes = { ByMail = { unique = true, ", fields, " } }") end
      local function check(fields)
        scratch.write_scripts(at.scripts, unique(fields))
        local report = assert(db:check_reload())
        for _, change in ipairs(report.changes) do
          if change.kind == "index" then return change, report.samples[1].indexes.ByMail end
        end
      end
      at:reload(unique 'sort_key = "Mail:S"')
      at:fill("Staff", 2, function(i) return { P = "p", K = i, Mail = i == 1 and "a" or "A", Team = "t" } end)
      local change, sample = check 'sort_key = "Mail:S", project = function() return { X = 1 } end'
      assert.are.same({ indexed = 2 }, sample)
      assert.is_nil(change.unique_pauses)
      change, sample = check 'sort_key = "Mail:S", project = function(i) return { Mail = i.Mail:lower() } end'
      assert.is_true(sample.unique_pauses and not change.unique_pauses)
      assert.are.same({ items = 1, error = "the unique index ByMail would have several items with this P and Mail "
        .. '(item {"K":2,"P":"p"})' }, sample.duplicates)
      for mail, pauses in pairs { ["i.Mail"] = false, ["i.Mail .. i.K"] = true } do
        scratch.write_scripts(at.scripts, module("Staff", 'indexes = { Renamed = { unique = true, sort_key = "Mail:S",',
          " project = function(i) return { Mail = ", mail, " } end } }"))
        assert.are.equal(pauses, assert(db:check_reload()).samples[1].indexes.Renamed.unique_pauses or false)
      end
      local keyed = check 'sort_key = "Team:S"'
      assert.is_true(keyed.unique_pauses)
      scratch.write_scripts(at.scripts, unique 'sort_key = "Mail:S"')
    end)

    it("says that a new unique index may refuse values until it is filled", function()
      at:reload(module("Guests", ""))
      at:fill("Guests", 2, function(i) return { P = "p", K = i, Mail = "m" .. i } end)
      local unique = module("Guests", 'indexes = { ByMail = { unique = true, sort_key = "Mail:S" } }')
      scratch.write_scripts(at.scripts, unique)
      local report, pauses = assert(db:check_reload()), {}
      for _, change in ipairs(report.changes) do
        if change.unique_pauses then pauses[#pauses + 1] = change.table .. "/" .. change.name end
      end
      assert.are.same({ "Guests/ByMail" }, pauses)
      at:reload(unique)
    end)

    describe("in RELOAD CHECK", function()
      local INDEXES = [[indexes = { ByTag = { partition_key = "Tag:S" }, Near = { vector = "V", dimensions = 2 },
        Made = { partition_key = "M:S", project = function(item) return { M = item.Tag } end } },]]

      -- A busy machine may end a sample early, so the tests compare with `tried`.
      local function check(...)
        scratch.write_scripts(at.scripts, module("Tried", ...))
        local report = assert(db:check_reload())
        scratch.write_scripts(at.scripts, module("Tried", INDEXES))
        return report.samples and report.samples[1]
      end

      local function finds(sample, finding, pattern)
        assert.are.equal(sample.tried, finding.items)
        assert.matches(pattern .. '.* %(item {"K":1,"P":"p%d+"}%)$', finding.error)
      end

      lazy_setup(function()
        at:reload(module("Tried", INDEXES))
        at:fill("Tried", 12, function(i) return { P = "p" .. i, K = 1, Tag = "t", Rank = "1", V = { 1, i } } end)
      end)

      it("are not tried without a change, and have no error after a harmless one", function()
        assert.is_nil(check(INDEXES))
        local sample = check(INDEXES, 'attributes = { Tag = "S" }')
        assert.are.equal(sample.tried, sample.indexes.Made.indexed)
        assert.is_nil(perilune.json.encode(sample):find "error")
      end)

      it("report the items that would drop out or refuse updates", function()
        local sample = check((INDEXES:gsub("Tag:S", "Tag:N"):gsub("= 2", "= 3"):gsub("item.Tag", "item.K")))
        for name, cause in pairs { ByTag = "Key Tag", Near = "V, Expected: 3", Made = "M must be" } do
          finds(sample, sample.indexes[name].dropped, cause)
          finds(sample, sample.indexes[name].left_out, cause)
          if name ~= "Near" then finds(sample, sample.indexes[name].refuse_updates, cause) end
        end
        assert.is_nil(sample.indexes.Near.refuse_updates)
        await_index("Tried", "ByTag", 12)
      end)

      it("report misspelt names", function()
        local sample = check((INDEXES:gsub("Tag:S", "tag:S"):gsub('"V"', '"V:L"'):gsub("M =", "m =")),
          'attributes = { Tag = "S?" }')
        for name, cause in pairs { ByTag = "item has Tag", Near = "item has V", Made = "entry has m" } do
          finds(sample, sample.indexes[name].left_out, cause)
          assert.is_nil(sample.indexes[name].refuse_updates)
        end
      end)

      it("get the results of a migration", function()
        local types = 'attributes = { Rank = "N", Title = "S", Note = "S?" },'
        local sample = check(INDEXES, types, migration "new.Tag = nil")
        finds(sample, sample.attributes.Rank.wrong_type, "must be a number")
        finds(sample, sample.attributes.Title.missing, "is missing")
        finds(sample, sample.indexes.ByTag.dropped, "the key Tag is missing")
        assert.are.same({ true }, { sample.indexes.ByTag.keys_change, sample.indexes.Near.keys_change })
        assert.is_nil(next(check(INDEXES, types, migration 'new.Rank, new.Title = 1, "t"').attributes))
      end)
    end)

    it("a migration's error shows in RELOAD CHECK and DESCRIBE, whichever group has the item", function()
      for i = 1, 4 do
        local name = "Single" .. i
        at:reload(module(name))
        assert(db:put(name, { P = "p" .. i, K = 1 }))
        scratch.write_scripts(at.scripts, module(name, migration 'error "it is bad"'))
        assert.matches("it is bad", db:check_reload().migrations[i].error)
        at:reload {}
        at:await("DESCRIBE has the error", function()
          local state = db:describe(name).migration_state
          return state and (state.next.error or ""):find "it is bad"
        end)
      end
    end)

    it("a null in an optional attribute counts as absent", function()
      at:reload(module("Nulls", [[attributes = { A = "S?", V = "L?", Tags = "L?" }, indexes = {
        Global = { partition_key = "A:S" }, Local = { sort_key = "A:S" }, Strict = { partition_key = "B:S" },
        Near = { vector = "V", dimensions = 1, filters = { "A:S" } },
        Own = { vector = "V", dimensions = 1, partition_key = "A:S" },
        Made = { partition_key = "M:S", project = function(item) return { M = item.A, N = #(item.Tags or {}) } end },
        Aware = { partition_key = "M:S",
          project = function(item) return { M = tostring(item.A == nil) } end } }]]))
      local writes = {}
      for i = 1, 4 do writes[i] = { put = "Nulls", item = { P = "p" .. i, K = 1, A = "a", V = { 1 }, Tags = null } } end
      assert(db:transact(writes))
      assert(db:put("Nulls", { P = "p1", K = 1, A = null, V = null }))
      assert(db:update("Nulls", { P = "p2", K = 1 }, "SET A = null"))
      assert.matches("Index Key B", select(2, db:put("Nulls", { P = "p1", K = 1, B = null })))
      for name, count in pairs { Global = 2, Local = 2, Near = 3, Own = 2, Made = 2, Aware = 4 } do
        await_index("Nulls", name, count)
      end
      at:await("a function sees no nulls", function() return db:count("Nulls/Aware", { M = "true" }) == 2 end)
      assert.are.equal(1, #assert(db:search("Nulls/Near", { 1 }, { where = "attribute_not_exists(A)" })))
      assert(db:update("Nulls", { P = "p2", K = 1 }, 'SET A = "b"'))
      await_index("Nulls", "Own", 3)
      assert.is_true(db:check().ok)
    end)

    it("a vector index stays consistent when a filter's type is declared and removed", function()
      assert(db:create_table { table = "Later", partition_key = "P:S" })
      for _, key in ipairs { "a", "b", "c" } do assert(db:put("Later", { P = key, V = { 1 }, A = null })) end
      assert(db:alter_table("Later", { indexes = { Near = { vector = "V", dimensions = 1, filters = { "A:S" } } } }))
      await_index("Later", "Near", 0)
      assert(db:delete("Later", { P = "a" }))
      assert(db:alter_table("Later", { attributes = { A = "S?" } }))
      assert(db:search("Later/Near", { 1 }))
      await_index("Later", "Near", 2)
      assert(db:alter_table("Later", { attributes = null }))
      assert(db:delete("Later", { P = "b" }))
      await_index("Later", "Near", 1)
      assert.are.equal(1, #db:search("Later/Near", { 1 }))
      assert.is_true(db:check().ok)
    end)
  end)
end
