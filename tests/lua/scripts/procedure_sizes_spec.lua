--- Procedures at real sizes: long partitions, queries after their own writes, and repeated updates.
local deployments = require "deployments"
local perilune = require "perilune"
local scratch = require "scratch"

local SEED = tonumber(os.getenv "PL_SEED") or 1
local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or os.getenv "PL_QUICK" and 80 or 400

local MODULES = {
  ["rows.lua"] = 'return { table = "Rows", partition_key = "P:S", sort_key = "K:N" }',
  ["accounts.lua"] = [[return { table = "Accounts", partition_key = "Id:S", before_write = function(_, new)
    if new.N < 0 then return nil, "overdrawn" end
    return { Id = new.Id, N = new.N, Steps = (new.Steps or 0) + 1 }
  end }]],
  ["lines.lua"] = [[return { table = "Lines", partition_key = "P:S", sort_key = "K:S",
    indexes = { All = { sort_key = "R:N" }, Some = { sort_key = "R:N", project = { "V" } },
      Made = { sort_key = "M:N", project = function(item) return item.R and { M = -item.R, V = item.V } end } },
    procedures = { write_and_query = function(db, args)
      for _, write in ipairs(args.writes) do db[write[1] ](db, "Lines", table.unpack(write, 2)) end
      return db:query_page(args.source, args.where, args.options)
    end } }]],
  ["cases.lua"] = [[return { procedures = {
    count = function(db, args) return db:count("Rows", { P = "long", K = perilune.le(args.last) }) end,
    first = function(db, args)
      local sum = 0
      for _ = 1, args.loops do
        for row in db:query("Rows", { P = args.P }, { filter = "Odd = 0" }) do
          sum = sum + row.K
          break
        end
      end
      return sum
    end,
    gets = function(db, args)
      for first = 0, args.count - 1, 100 do
        local keys = {}
        for i = 1, 100 do keys[i] = { P = "long", K = first + i } end
        db:batch_get { Rows = keys }
      end
      for i = 1, 8 do db:put("Rows", { P = "mark" .. i, K = 0 }) end
    end,
    write_ahead = function(db)
      local count = 0
      db:delete("Rows", { P = "loop", K = 290 })
      for row in db:query("Rows", { P = "loop" }) do
        count = count + 1
        if row.K % 10 == 0 then db:put("Rows", { P = "loop", K = row.K + 1000 }) end
      end
      return { count, db:count("Rows", { P = "loop" }) }
    end,
    move_all = function(db)
      local met = 0
      for _ = 1, 3 do
        for row in db:query("Lines/All", { P = "moved" }, { page_size = 7 }) do
          met = met + 1
          assert(met <= 180, "an item was met again")
          db:update("Lines", { P = row.P, K = row.K }, "ADD R 100")
        end
      end
      return met
    end,
    add = function(db, args)
      for i = 1, args.times do
        db:update("Rows", { P = args.P .. i % args.items, K = 0 }, args.updates[i % #args.updates + 1], args.options)
      end
    end,
    pay = function(db, args)
      for i = 1, 300 do db:update("Accounts", { Id = args.id }, { add = { N = i == 150 and -args.debit or 1 } }) end
    end } }]],
}

local function pick(...) return (select(math.random(select("#", ...)), ...)) end

local function random_key()
  return { P = pick("a", "a", "a", "b"), K = math.random(10, 20) .. pick("", ("x"):rep(600) .. math.random(2)) }
end

local function random_write()
  local item = random_key()
  item.R, item.V, item.W = pick(nil, 1, 2, 3, 4), math.random(4), math.random(4)
  return pick({ "put", item }, { "delete", random_key() },
    { "update", random_key(), pick("ADD R 1", "REMOVE R", "ADD V 1") },
    { "update", random_key(), "SET R = 2", { returns = "ALL_NEW" } })
end

local function random_query()
  local index, attribute, bound = table.unpack(pick({ "", "K", "15" }, { "/All", "R", 2 }, { "/Some", "R", 2 },
    { "/Made", "M", -2 }))
  local where, options = "P = :p", pick({}, { project = "K, W" }, { select = "ALL_ATTRIBUTES" }, { select = "COUNT" })
  options.values, options.limit, options.descending = { p = "a" }, pick(nil, 1, 2, 5), pick(true, false)
  if pick(true, false) then
    where, options.values.b = ("P = :p AND %s %s :b"):format(attribute, pick("<", "<=", "=", ">", ">=")), bound
  end
  if pick(true, false) then options.filter, options.names, options.values.v = "#v > :v", { v = "V" }, 2 end
  return { source = "Lines" .. index, where = where, options = options }
end

for _, kind in ipairs(deployments.KINDS) do
  describe(("a procedure (%s) #direct%s"):format(kind, kind == "ring" and " #long" or ""), function()
    local at, db

    local function refused(text, ...) assert.matches(text, select(2, db:call(...)), 1, true) end
    local function row(p) return db:get("Rows", { P = p, K = 0 }, { consistent = true }) end

    lazy_setup(function()
      at = deployments.open(kind, MODULES)
      db = at.db
      at:fill("Rows", 10050, function(k) return { P = "long", K = k, Odd = k % 2 } end)
    end)
    lazy_teardown(function() at:close() end)

    it("may read 10,000 rows, and no more", function()
      assert.are.equal(10000, assert(db:call("count", { last = 10000 })))
      refused("at most 10000 items", "count", { last = 10001 })
    end)

    it("commits after thousands of gets", function()
      assert(db:call("gets", { count = kind == "ring" and 2000 or 10000 }))
      assert.is_not_nil(row "mark8")
    end)

    it("does not count the rows and bytes that it has only read ahead", function()
      assert.are.equal(400, assert(db:call("first", { P = "long", loops = 200 })))
      at:fill("Rows", 100, function(k) return { P = "wide", K = k, Odd = k % 2, Text = ("x"):rep(10000) } end)
      assert.are.equal(60, assert(db:call("first", { P = "wide", loops = 30 })))
    end)

    it("gets the page after its own writes that a client gets after the commit", function()
      math.randomseed(SEED)
      for round = 1, ROUNDS do
        local args = random_query()
        local function read()
          args.options.consistent = true
          return assert(db:query_page(args.source, args.where, args.options))
        end
        args.options.after, args.writes = round % 2 == 0 and read().last_key or nil, {}
        for i = 1, math.random(6) do args.writes[i] = random_write() end
        local page = assert(db:call("write_and_query", args))
        assert.are.equal(scratch.dump(read()), scratch.dump(page), perilune.json.encode(args))
      end
    end)

    it("does not meet the rows that the body of its loop writes", function()
      at:fill("Rows", 300, function(k) return { P = "loop", K = k } end)
      scratch.same({ 299, 328 }, assert(db:call "write_ahead"))
    end)

    it("meets each item once in a loop whose combined updates move them within the index", function()
      at:fill("Lines", 60, function(k) return { P = "moved", K = "k" .. k, R = k } end)
      assert.are.equal(180, assert(db:call "move_all"))
      assert.are.equal(60,
        db:count("Lines/All", { P = "moved", R = perilune.between(301, 360) }, { consistent = true }))
    end)

    it("may update each of 100 items many times", function()
      assert(db:call("add", { P = "a", times = 1000, items = 100, updates = { "ADD N 1, M 0.5" } }))
      scratch.same({ P = "a7", K = 0, N = 10, M = 5 }, row "a7")
    end)

    it("combines different updates of one item in their order", function()
      assert(db:call("add", { P = "c", times = 301, items = 1, updates = { "SET Was = N", "ADD N 1", "ADD M 2" } }))
      scratch.same({ P = "c0", K = 0, N = 101, M = 200, Was = 100 }, row "c0")
      assert(db:call("add",
        { P = "d", times = 120, items = 1, updates = { "ADD N 1" }, options = { returns = "ALL_NEW" } }))
      assert.are.equal(120, row("d0").N)
    end)

    it("runs before_write once for each combined update", function()
      assert(db:call("pay", { id = "a", debit = 149 }))
      scratch.same({ Id = "a", N = 150, Steps = 300 }, db:get("Accounts", { Id = "a" }, { consistent = true }))
      refused("overdrawn", "pay", { id = "b", debit = 150 })
    end)
  end)
end
