--- An application keeps working during a migration. An item that fails holds the migration in the middle.
local deployments = require "deployments"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local ITEMS = 1100
local READS = [[return { procedures = { read = function(db, args)
  local found = perilune.list()
  if args.add then db:update(args.source:match "%a+", { P = "a", K = args.add }, "ADD N 1") end
  for row in args.where and db:query(args.source, args.where, args.options) or db:scan(args.source, args.options) do
    found[#found + 1] = row.N
  end
  return found
end } }]]
local INDEXES = [[indexes = { ByTag = { partition_key = "Tag:N", sort_key = "K:N", project = { "N" } },
  ByN = { partition_key = "Tag:N", sort_key = "N:N" }, Near = { sort_key = "Tag:N" },
  Made = { partition_key = "M:N", project = function(item) return item.Tag and { M = item.Tag, N = -item.N } end } },]]
local DOUBLE = [[migrations = { { name = "double", %s run = function(item)
  local new = perilune.copy(item)
  new.N = item.N * 2
  return new
end } },]]
local TRIGGER = [[stream = "new_image", before_write = function(old, new)
    return old and new and { P = new.P, K = new.K, N = new.N, Hooked = true } or true
  end,
  triggers = { fresh = { on = { "insert" }, run = function() end }, note = { run = function(records, db)
    for _, r in ipairs(records) do db:put("Seen", { Id = r.by .. r.keys.K }) end
  end } },]]

local function module(name, ...)
  return { [name .. ".lua"] = ('return { table = %q, partition_key = "P:S", sort_key = "K:N", %s }')
    :format(name, table.concat { ... }) }
end

for _, kind in ipairs(deployments.KINDS) do
  describe(("during a migration (%s) #direct%s"):format(kind, kind == "ring" and " #long" or ""), function()
    local at, db

    local function create(name, count, fields)
      at:reload(module(name, fields))
      at:fill(name, count, function(k) return { P = "a", K = k, N = k, Tag = k % 100 } end)
    end

    --- The walk goes in the order of K, and stops at `k`.
    local function stop_at(name, k, fields)
      assert(db:put(name, { P = "a", K = k }))
      at:reload(module(name, fields, DOUBLE:format ""))
      at:await_migration(name, "double", "stopped")
    end

    local function finish(name, k)
      assert(db:delete(name, { P = "a", K = k }))
      at:await_migration(name, "double", "finished")
    end

    local function read(source, where, options, add)
      return db:call("read", { source = source, where = where, options = options, add = add })
    end

    local function numbers(name) return scratch.list(db:query(name, { P = "a" }, { consistent = true }), "N") end

    lazy_setup(function()
      at = deployments.open(kind,
        { ["reads.lua"] = READS, ["seen.lua"] = 'return { table = "Seen", partition_key = "Id:S" }' })
      db = at.db
    end)
    lazy_teardown(function() at:close() end)

    it("a function gets the rows of indexes in the new shape, and each item is migrated once", function()
      create("Read", 400, INDEXES)
      stop_at("Read", 0, INDEXES)
      assert.are.equal(301, db:get("Read", { P = "a", K = 301 }).N)
      scratch.same({ 2, 202, 402, 602 }, assert(read("Read/ByTag", { Tag = 1 })))
      scratch.same({ 604, 404 }, assert(read("Read/ByTag", { Tag = 2 },
        { filter = "N > :n", values = { n = 400 }, descending = true, page_size = 1 })))
      scratch.same({ -6, -206, -406, -606 }, assert(read("Read/Made", { M = 3 })))
      scratch.same({ 8, 208, 409, 608 }, assert(read("Read/Near", { P = "a", Tag = 4 }, { unvalidated = true }, 204)))
      assert(db:update("Read", { P = "a", K = 204 }, "ADD N -1"))
      local all = {}
      for segment = 0, 1 do
        local part = assert(read("Read/ByTag", nil, { segment = segment, segments = 2 }))
        table.move(part, 1, #part, #all + 1, all)
      end
      table.sort(all)
      finish("Read", 0)
      assert.are.same(numbers "Read", all)
      for k, n in ipairs(all) do assert.are.equal(2 * k, n) end
    end)

    it("a function reads entries that the migration leaves alone without writing their items", function()
      local indexes = [[indexes = { Sparse = { partition_key = "M:N", project = function(item)
        return item.Tag and { M = item.Tag, N = item.K == 150 and item.N or item.K }
      end } },]]
      create("Left", 200, indexes)
      stop_at("Left", 0, indexes)
      scratch.same({ 3, 103 }, assert(read("Left/Sparse", { M = 3 })))
      if kind ~= "ring" then assert.are.equal(103, db:get("Left", { P = "a", K = 103 }).N) end
      local changed = assert(read("Left/Sparse", { M = 50 }))
      table.sort(changed)
      scratch.same({ 50, 300 }, changed)
    end)

    it("a function gets each of an item's several entries in the new shape", function()
      local indexes = [[indexes = { Both = { partition_key = "M:N", project = function(item)
        return item.Tag and { { M = item.Tag, N = item.N }, { M = item.Tag + 100, N = -item.N } }
      end } },]]
      create("Listed", 200, indexes)
      stop_at("Listed", 0, indexes)
      scratch.same({ -6, -206 }, assert(read("Listed/Both", { M = 103 })))
      assert.are.equal(400, #assert(read "Listed/Both"))
    end)

    it("only an unvalidated read is answered if the index's keys change", function()
      create("Moved", 400, INDEXES)
      for i = 1, 40 do assert(db:put("Moved", { P = "other" .. i, K = 1, N = 1, Tag = -1 })) end -- for every group
      stop_at("Moved", 0, INDEXES)
      assert.are.equal("RequestLimitExceeded", select(3, read("Moved/ByN", { Tag = 5 })))
      scratch.same({ 12, 212 }, assert(read("Moved/ByN", "Tag = 6 AND N < 400", { unvalidated = true })))
      if at.node then
        assert.matches("\nhint: .*unvalidated", (at.node:shell("-c", 'CALL read {"source":"Moved/ByN"}')))
      end
    end)

    it("a validated query of a local index works in a long partition", function()
      local indexes = 'indexes = { Near = { sort_key = "Tag:N" } },'
      create("Long", ITEMS, indexes)
      at:fill("Long", 200, function(i) return { P = "bad" .. i, K = 0 } end) -- the walk meets one of these first
      at:reload(module("Long", indexes, DOUBLE:format ""))
      at:await_migration("Long", "double", "stopped")
      assert.are.equal(1099, db:get("Long", { P = "a", K = 1099 }).N)
      scratch.same({ 2198, 1998 }, assert(read("Long/Near", { P = "a" }, { descending = true, limit = 2 })))
    end)

    it("a validated query finds the only item whose key changes", function()
      local indexes = 'indexes = { Near = { sort_key = "Tag:N" } },'
      create("Rare", 300, indexes)
      at:fill("Rare", 200, function(i) return { P = "bad" .. i, K = 0 } end)
      local rare = DOUBLE:format(""):gsub("return new", "if new.K == 299 then new.Tag = -1 end %0")
      at:reload(module("Rare", indexes, rare))
      at:await_migration("Rare", "double", "stopped")
      assert.are.equal(99, db:get("Rare", { P = "a", K = 299 }).Tag)
      scratch.same({ 598 }, assert(read("Rare/Near", { P = "a", Tag = -1 })))
    end)

    it("a new index waits for it, and so does a trigger that reads the index", function()
      create("Late", 5, "")
      stop_at("Late", 0, [[indexes = { ByN = { partition_key = "N:N" } }, stream = "keys_only",
        triggers = { t = { on = { "insert" }, retries = 0, run = function(_, db)
          db:put("Seen", { Id = "late", Count = db:count("Late/ByN", { N = 10 }, { unvalidated = true }) })
        end } },]])
      assert(db:put("Late", { P = "b", K = 1, N = 0 }))
      assert(db:create_table { table = "Other", partition_key = "Id:S" })
      assert(db:alter_table("Other", { indexes = { ByN = { partition_key = "N:N" } } }))
      at:await("another index is active", function() return db:count "Other/ByN" end)
      at:await("the trigger runs", function() return db:stats("Late").triggers.t.runs > 0 end)
      assert.are.equal("backfilling", db:describe("Late").index_state.ByN.state)
      assert.are.equal(1, db:stats("Late").migration_errors)
      finish("Late", 0)
      assert.are.equal(1, at:await("its write", function() return db:get("Seen", { Id = "late" }) end).Count)
      assert.are.same({ 0, 0 }, { db:stats("Late").migration_errors, db:stats("Late").triggers.t.failures })
    end)

    it("raw = true skips before_write and triggers", function()
      create("Raw", 2, TRIGGER)
      scratch.write_scripts(at.scripts, module("Raw", TRIGGER, DOUBLE:format "raw = 1,"))
      assert.matches("migrations%[%d%].raw: expected", select(2, db:reload()))
      at:reload(module("Raw", TRIGGER, DOUBLE:format "raw = true,"))
      at:await_migration("Raw", "double", "finished")
      scratch.same({ P = "a", K = 2, N = 4, Tag = 2 }, db:get("Raw", { P = "a", K = 2 }, { consistent = true }))
      assert(db:put("Raw", { P = "a", K = 77, N = 0 }))
      at:await("a later record is handled", function() return db:get("Seen", { Id = "client77" }) end)
      assert.is_nil(db:get("Seen", { Id = "migration2" }, { consistent = true }))
    end)

    it("RELOAD CHECK tries the function, stores nothing, and gives the reload's warnings", function()
      local function check(...)
        scratch.write_scripts(at.scripts, module("Tried", TRIGGER, ...))
        local report = assert(db:check_reload())
        for _, found in ipairs(report.migrations or {}) do
          if found.table == "Tried" then return found end
        end
        return perilune.json.encode(report.warnings or {})
      end
      at:reload(module("Tried", TRIGGER))
      at:fill("Tried", 150, function(i) return { P = "p" .. i, K = 1, N = 21 } end)
      local trial = check(DOUBLE:format "")
      scratch.same({ { "double" }, { "note" }, 21, 42, true },
        { trial.names, trial.triggers, trial.before.N, trial.after.N, trial.after.Hooked })
      assert.is_true(trial.tried <= 100 and trial.changed == trial.tried)
      assert.are.equal(0, #check(DOUBLE:format "raw = true,").triggers)
      assert.matches('fails for the item {"K":1,"P":"p%d+"}: Tried.lua:%d+: .*Typo',
        check((DOUBLE:format(""):gsub("item.N", "item.Typo"))).error)
      assert.are.equal(150, db:count("Tried", nil, { filter = "N = 21", consistent = true }))
      at:reload(module("Tried", TRIGGER, DOUBLE:format ""))
      at:await_migration("Tried", "double", "finished")
      scratch.write_scripts(at.scripts, module("Tried", TRIGGER))
      assert.matches("passed the migration double, which this module lacks", (select(2, db:check_reload())))
      assert.matches("double was edited", check((DOUBLE:format(""):gsub("%* 2", "* 3"))))
      local likely = "procedures = setmetatable({}, { __index = { p = print } })"
      for _ = 1, 2 do assert.matches("likely mistake", check(DOUBLE:format "", likely)) end
      assert.are.equal("{}", check(DOUBLE:format "", " "))
    end)

    if kind == "embedded" then return end -- the rest needs a server

    it("no call fails while the walk is under way", function()
      local count = tonumber(os.getenv "PL_ITEMS") or 600
      at:reload(module("Busy", INDEXES))
      at:fill("Busy", count, function(k) return { P = k <= 5000 and "a" or "p" .. k, K = k, N = k, Tag = k % 100 } end)
      at:reload(module("Busy", INDEXES, DOUBLE:format ""))
      at:await("it has finished", function()
        local tag, two = math.random(99), { limit = 2 }
        scratch.same({ 2 * tag, 2 * tag + 200 }, assert(read("Busy/ByTag", { Tag = tag }, two)))
        scratch.same({ 2 * tag, 2 * tag + 200 }, assert(read("Busy/Near", { P = "a", Tag = tag }, two)))
        scratch.same({ -2 * tag, -2 * tag - 200 }, assert(read("Busy/Made", { M = tag }, two)))
        assert.are.equal(math.min(count, 5000), #assert(read("Busy", { P = "a" })))
        return db:describe("Busy").migration_state.double.state == "finished"
      end)
    end)

    it("a dropped table can be restored, and its migration continues", function()
      local function run(...)
        local said, code = server.run(...)
        assert.are.equal(0, code, said)
        return said
      end
      create("Gone", 5, "recovery_days = 1,")
      stop_at("Gone", 2, "recovery_days = 1,")
      assert(db:update("Gone", { P = "a", K = 4 }, "ADD N 1"))
      assert(db:put("Gone", { P = "a", K = 6, N = 7 }))
      os.remove(at.scripts .. "/Gone.lua")
      at:reload {}
      assert(db:drop_table "Gone")
      run("restore", "--connect", at.node.address, "--table", "Gone", "--at", "latest", "--as", "Back")
      at:reload(module("Back", DOUBLE:format ""))
      finish("Back", 2)
      assert.are.same({ 2, 6, 9, 10, 7 }, numbers "Back")
      assert.matches('"ok":true', (at.node:shell("-c", "CHECK")))
      run("export", "--connect", at.node.address, "Back", at.folder .. "/back.jsonl")
      assert.matches("warning: .*migration double",
        run("import", "--connect", at.node.address, "Back", at.folder .. "/back.jsonl"))
    end)
  end)
end
