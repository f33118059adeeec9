--- A function's transaction may have 10,000 writes, wherever it runs.
local deployments = require "deployments"
local perilune = require "perilune"

local MODULES = {
  ["spread.lua"] = [[return { table = "Spread", partition_key = "Id:N", sort_key = "Round:S",
    indexes = { ByRound = { partition_key = "Round:S", sort_key = "Id:N" } },
    procedures = {
      fill = function(db, args)
        for id = 1, args.count do db:put("Spread", { Id = id, Round = args.round, Text = args.text }) end
        if args.refuses then return nil, "changed its mind" end
      end,
    } }]],
  ["lines.lua"] = [[return { table = "Lines", partition_key = "P:S", sort_key = "N:N", stream = "keys_only",
    procedures = {
      count = function(db, args)
        for i = 0, args.times - 1 do db:update("Lines", { P = args.p, N = i % args.items }, "ADD Count 1") end
      end,
      rewrite = function(db, args)
        for n = 1, args.count do db:put("Lines", { P = args.p, N = n, Value = 0 }) end
        for n = 1, args.count do
          if n % 2 == 0 then db:delete("Lines", { P = args.p, N = n })
          else db:put("Lines", { P = args.p, N = n, Value = n }) end
        end
        local sum = 0
        for line in db:query("Lines", { P = args.p }) do sum = sum + line.Value end
        return { sum = sum, last = db:get("Lines", { P = args.p, N = args.count - 1 }).Value }
      end,
    } }]],
  ["staff.lua"] = [[local function named(db, org, name) return db:count("Staff/ByName", { Org = org, Lower = name }) end
    return { table = "Staff", partition_key = "Org:S", sort_key = "No:N",
    indexes = { ByRank = { sort_key = "Rank:N" },
      ByName = { sort_key = "Lower:S", unique = true, project = function(person)
        return person.Name and { Lower = person.Name:lower() }
      end } },
    procedures = {
      append = function(db, args)
        for _ = 1, args.count do
          local last = db:query_page(args.source, { Org = args.org }, { limit = 1, descending = true }).items[1]
          db:put("Staff", { Org = args.org, No = last.No + 1, Rank = last.Rank + 1 })
        end
      end,
      demote = function(db, args)
        local order = {}
        for i = 1, args.count do
          order[i] = db:query_page("Staff/ByRank", { Org = args.org }, { limit = 1 }).items[1].No
          db:update("Staff", { Org = args.org, No = order[i] }, { remove = { "Rank" } })
        end
        return order
      end,
      rename = function(db, args)
        for no = 1, 150 do
          assert(named(db, args.org, "old" .. no) == 0)
          db:put("Staff", { Org = args.org, No = no, Rank = no, Name = no % 3 > 0 and "Old" .. no or nil })
        end
        for no = 1, 30 do
          assert(named(db, args.org, "old" .. no) == (no % 3 > 0 and 1 or 0))
          assert(db:count("Staff/ByRank", { Org = args.org, Rank = no }) == 1)
          db:update("Staff", { Org = args.org, No = no }, { set = { Name = "New" .. no } })
          assert(named(db, args.org, "old" .. no) == 0 and named(db, args.org, "new" .. no) == 1)
        end
        return db:count("Staff/ByName", { Org = args.org })
      end,
    } }]],
  ["orders.lua"] = [[return { table = "Orders", partition_key = "Id:S", stream = "new_image", triggers = { t = {
    retries = 0, run = function(records, db)
      for _, r in ipairs(records) do
        db:update("Lines", { P = "orders", N = 0 }, "ADD Count 1")
        for id = 2, r.new.Writes do db:put("Spread", { Id = id, Round = r.new.Id }) end
        assert(not r.new.Fails, "a bad order")
      end
    end } } }]],
}

for _, kind in ipairs(deployments.KINDS) do
  describe(("a large transaction (%s) #direct"):format(kind), function()
    local at, db

    local function count(round) return db:count("Spread", nil, { filter = "Round = :r", values = { r = round } }) end

    local function assert_too_large(text, result, message, code)
      assert.are.same({ nil, "LimitExceededException" }, { result, code })
      assert.matches(text, message, 1, true)
    end

    lazy_setup(function()
      at = deployments.open(kind, MODULES)
      db = at.db
    end)
    lazy_teardown(function() at:close() end)

    it("commits 10,000 writes with their index entries", function()
      assert(db:call("fill", { round = "all", count = 10000, text = ("x"):rep(100) }, { token = perilune.id() }))
      assert.are.equal(10000, count "all")
      at:await("the index has them", function() return db:count("Spread/ByRound", { Round = "all" }) == 10000 end)
    end)

    it("writes nothing if it has one more, over 4 MB, or fails at its end", function()
      assert_too_large("spread.lua:5: put to Spread: a transaction can make at most 10000 writes",
        db:call("fill", { round = "none", count = 10001 }))
      assert_too_large("at most 4 MB", db:call("fill", { round = "none", count = 5000, text = ("x"):rep(1000) }))
      assert.is_nil((db:call("fill", { round = "none", count = 10000, refuses = true })))
      assert.are.equal(0, count "none")
    end)

    it("does not count repeated updates of its 10,000 items", function()
      assert(db:call("count", { p = "counted", times = 30000, items = 10000 }))
      assert.are.equal(10000, db:count("Lines", { P = "counted" }, { filter = "#c = 3", names = { c = "Count" } }))
      assert_too_large("at most 10000 writes", db:call("count", { p = "more", times = 10001, items = 10001 }))
    end)

    it("reads its own writes", function()
      assert.are.same({ sum = 150 * 150, last = 299 }, assert(db:call("rewrite", { p = "own", count = 300 })))
      assert.are.same({ sum = 150 * 150, last = 299 }, assert(db:call("rewrite", { p = "own", count = 300 })))
    end)

    it("reads few rows for a query with a limit after each write", function()
      local people = {}
      for no = 1, 200 do people[no] = { Org = "big", No = no, Rank = no } end
      assert(db:load("Staff", people))
      assert(db:call("append", { source = "Staff", org = "big", count = 200 }))
      assert(db:call("append", { source = "Staff/ByRank", org = "big", count = 200 }))
      assert.are.equal(600, db:count("Staff", { Org = "big" }, { consistent = true }))
      assert.are.same({ 1, 2, 3, 4, 5, 6 }, assert(db:call("demote", { org = "big", count = 6 })))
    end)

    it("finds the present index entries of its writes, however often it asks", function()
      assert.are.equal(110, assert(db:call("rename", { org = "renamed" })))
    end)

    it("is all or nothing in a trigger, whose batch is divided until it fits", function()
      local orders = { { Id = "o1", Writes = 10000 }, { Id = "o2", Writes = 10001 }, { Id = "o3", Writes = 250 },
        { Id = "o4", Writes = 250, Fails = true } }
      assert(db:batch_write { Orders = { put = orders } })
      at:await("the trigger is done", function() return db:stats("Orders").triggers.t.lag_records == 0 end)
      assert.are.same({ 9999, 0, 249, 0 }, { count "o1", count "o2", count "o3", count "o4" })
      assert.are.equal(2, db:get("Lines", { P = "orders", N = 0 }, { consistent = true }).Count)
      local errors = {}
      for _, letter in ipairs(db:dead_letters("Orders/t").items) do errors[letter.keys.Id] = letter.error end
      assert.matches("at most 10000 writes", errors.o2)
      assert.matches("a bad order", errors.o4)
    end)
  end)
end
