--- Procedures as a newcomer writes them, on a server and in an embedded database.
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local MODULE = [[
local NEW = { condition = "attribute_not_exists(Id)" }
local function ids(count, first)
  local all = {}
  for i = 1, count do all[i] = { Id = (first or 0) + i } end
  return all
end
local function take(db)
  db:put("Things", { Id = -2 })
  return db:put("Things", { Id = -1 }, NEW)
end
local ends = {
  own = function(db) if not take(db) then return nil, "taken" end end,
  quoted = function(db) return nil, "sorry: " .. select(2, take(db)) end,
  coded = function(db) if not take(db) then perilune.refuse { code = "Taken", message = "taken" } end end,
  hook = function(db) if not db:put("Things", { Id = -2, Bad = true }, NEW) then return nil, "no" end end,
  transact = function(db)
    local put = { put = "Things", item = { Id = -1 }, condition = NEW.condition }
    if not db:transact { put } then return nil, "taken" end
  end,
  returned = function(db) return take(db) end,
  asserted = function(db) assert(take(db)) end,
  ignored = function(db) take(db) return "done" end,
  bare = function(db) take(db) return false end,
  further = function(db) take(db) pcall(db.get, db, "Things", { Id = 1 }) return nil, "taken" end,
}
return { table = "Things", partition_key = "Id:N", attributes = { Tags = "L?" },
  before_write = function(_, new)
    if new and new.Bad then return nil, "bad" end
    return new and new.Cleared and { Id = new.Id, Tags = {} } or true
  end,
  procedures = {
    ends = function(db, args) return ends[args.way](db) end,
    no = function() return false end,
    product = { args = { a = { type = "N", integer = true }, b = { type = "N?", integer = true, max = 1 << 40 } },
      run = function(_, args) return args.a * (args.b or args.a) end },
    clear = function(db)
      db:put("Things", { Id = -3, Tags = {} })
      db:update("Things", { Id = -4 }, { set = { Tags = {} } })
      db:put("Things", { Id = -5, Cleared = true })
      return perilune.type(db:get("Things", { Id = -4 }).Tags)
    end,
    batches = function(db, args)
      assert(db:batch_write({ Things = { put = ids(args.count) } }, args.charged and { capacity = {} } or nil))
      return #db:batch_get { Things = ids(args.count) }.Things
    end,
    lenient = function(db)
      local _, why = db:put("Things", { Id = -6, Bad = true }, { on_failure = "RETURN" })
      local _, _, code = db:transact { { put = "Things", item = { Id = -6, Bad = true }, on_failure = "RETURN" } }
      db:put("Things", { Id = -7 }, { on_failure = "RETURN" })
      return { why, code }
    end,
    loose = function(db)
      local LOOSE = { unvalidated = true }
      db:update("Things", { Id = -8 }, "ADD N 1")
      local count = #db:batch_get({ Things = ids(6000, 1e6) }, LOOSE).Things
      for id = 2e6, 2e6 + 10000 do count = count + (db:get("Things", { Id = id }, LOOSE) and 1 or 0) end
      return count + db:get("Things", { Id = -8 }, LOOSE).N +
        db:batch_get({ Things = { { Id = -8 } } }, LOOSE).Things[1].N
    end,
    start = function(db) db:run_job "nightly" end,
  } }]]

for _, place in ipairs { "an embedded database", "a server" } do
  describe("in " .. place, function()
    local db, running

    setup(function()
      local scripts = scratch.scripts { ["a.lua"] = MODULE }
      if place == "a server" then
        running = assert(server.start(scripts .. "/log", "--data", scratch.directory() .. "/db", "--scripts", scripts,
          "--trigger-time-ms", "60000"))
        db = assert(perilune.connect { running.address, timeout_ms = 120000, silence_ms = 120000 })
      else
        db = assert(perilune.open { memory = true, log = "off", scripts = scripts, trigger_time_ms = 60000 })
      end
      assert(db:put("Things", { Id = -1 }))
    end)
    teardown(function()
      db:close()
      if running then running:stop() end
      scratch.clean()
    end)

    local function failure(name, args)
      local _, why, code = db:call(name, args)
      return ("%s %s"):format(code, why)
    end

    for way, reply in pairs { own = " taken$", quoted = " sorry: The conditional", coded = " taken$", hook = " no$",
      transact = " taken$" } do
      it("a procedure refuses in its own words after a refused write: " .. way, function()
        assert.matches(reply, failure("ends", { way = way }))
        assert.does_not.match("ConditionalCheck", failure("ends", { way = way }))
        assert.is_nil(db:get("Things", { Id = -2 }))
      end)
    end

    for _, way in ipairs { "returned", "asserted", "ignored", "bare", "further" } do
      it("any other end reports the refused write: " .. way, function()
        assert.matches("^ConditionalCheckFailedException a.lua:9: put to Things", failure("ends", { way = way }))
        assert.is_nil(db:get("Things", { Id = -2 }))
      end)
    end

    it("a procedure that returns false is told how to answer with it", function()
      assert.matches("undoes its writes.*return { liked = false }", failure "no")
    end)

    it("an integer without a bound has that of 32 bits", function()
      assert.are.equal(1 << 62, db:call("product", { a = -(1 << 31) }))
      assert.are.equal(1 << 40, db:call("product", { a = 1, b = 1 << 40 }))
      assert.matches("at most 2147483647, but it is 2147483648: declare max", failure("product", { a = 1 << 31 }))
      assert.matches("at least %-2147483648.*declare min", failure("product", { a = 1, b = -(1 << 31) - 1 }))
    end)

    it("an empty table is a list where a list is declared", function()
      assert.are.equal("L", db:call "clear")
      for _, id in ipairs { -3, -4, -5 } do
        assert.are.equal("L", perilune.type(db:get("Things", { Id = id }).Tags))
      end
      assert.matches("must be a list", select(2, db:put("Things", { Id = -9, Tags = {} })))
    end)

    it("a batch has only the limits of its transaction", function()
      for _, count in ipairs { 0, 26, 101, 700 } do
        assert.are.equal(count, assert(db:call("batches", { count = count, charged = count == 101 })))
      end
      assert.matches("^LimitExceededException.*at most 10000", failure("batches", { count = 10001 }))
    end)

    it("on_failure needs no other option", function()
      assert.are.same({ "bad", "TransactionCanceledException" }, db:call "lenient")
      assert.is_truthy(db:get("Things", { Id = -7 }))
    end)

    it("unvalidated gets see the function's writes, and do not count as reads", function()
      assert.are.equal(2, assert(db:call "loose"))
      assert.is_truthy(db:get("Things", { Id = -8 }, { unvalidated = true }))
    end)

    it("db:run_job in a function is told what to do instead", function()
      assert.matches("db:run_job is only for programs", failure "start")
    end)
  end)
end
