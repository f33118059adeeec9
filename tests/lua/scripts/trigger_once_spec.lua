--- A trigger adds nothing twice: not in autocommit mode, after a change of `parallel`, or when it reads its own writes.
local cluster = require "cluster"
local deployments = require "deployments"
local perilune = require "perilune"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()

-- A record makes one write in autocommit mode. Then it fails or waits, until the item "open" exists.
local LARGE = [[
  local function add(db, key, options) return db:update("Out", key, "ADD N 1", options) end
  local writes = {
    add = add,
    sum = function(db, key) db:update("Out", key, "SET N = if_not_exists(N, 0) + 1") end,
    append = function(db, key) db:update("Out", key, "SET L = list_append(if_not_exists(L, []), [1])") end,
    returns = function(db, key) add(db, key, { returns = "ALL_NEW" }) end,
    exists = function(db, key) add(db, key, { condition = "attribute_exists(Id)" }) end,
    transact = function(db, key) db:transact { { update = "Out", key = key, expression = "ADD N 1" } } end,
    set = function(db, key) db:update("Out", key, "SET N = if_not_exists(N, 1), M = if_not_exists(X, 0) + 1") end,
    guarded = function(db, key) add(db, key, { condition = "attribute_not_exists(N)" }) end,
    bounded = function(db, key) add(db, key, { condition = "attribute_not_exists(N) OR N < 9" }) end,
    unrelated = function(db, key) add(db, key, { condition = "attribute_not_exists(Frozen)" }) end,
    checked = function(db, key)
      db:transact { { update = "Out", key = key, expression = "ADD N 1" },
        { check = "Out", key = { Id = "absent" }, condition = "attribute_not_exists(Id)" } }
    end,
    receipt = function(db, key)
      db:transact { { update = "Out", key = key, expression = "ADD N 1" },
        { put = "Out", item = { Id = "paid" }, condition = "attribute_not_exists(Id)" } }
    end,
    stamped = function(db, key)
      db:update("Out", key, "ADD N 1 SET Seen = 7", { condition = "attribute_not_exists(Id) OR Seen <> 7" })
    end,
    listed = function(db, key)
      db:update("Out", key, "SET L = list_append(if_not_exists(L, []), [1])",
        { condition = "attribute_exists(Id) AND NOT contains(L, 1)" })
    end,
    beyond = function(db, key) db:update("Out", key, "SET L[99] = 1") end,
    beyond_returns = function(db, key) db:update("Out", key, "SET L[99] = 1", { returns = "ALL_NEW" }) end,
    beyond_transact = function(db, key) db:transact { { update = "Out", key = key, expression = "SET L[99] = 1" } } end,
    beyond_bounded = function(db, key) db:update("Out", key, "SET L[99] = 1", { condition = "size(L) < 9" }) end,
    beyond_guarded = function(db, key) db:update("Out", key, "SET L[99] = 1", { condition = "NOT contains(L, 1)" }) end,
    within = function(db, key) db:update("Out", key, "SET L[0] = 1") end,
    within_returns = function(db, key) db:update("Out", key, "SET L[0] = 1", { returns = "ALL_NEW" }) end,
    refused = function(db, key)
      add(db, { Id = "absent" }, { condition = "attribute_exists(Id)" })
      db:put("Out", { Id = key.Id, N = 1 })
    end,
  }
  return { table = "Large", partition_key = "Id:S", stream = "new_image", triggers = { t = { %s,
    run = function(records, db)
      for _, r in ipairs(records) do
        assert(not r.new.Late or db:get("Out", { Id = "late" }), "too early")
        writes[r.new.Write or r.new.Id](db, r.keys)
        for i = 1, 101 do db:delete("Out", { Id = "none" .. i }) end
        while not db:get("Out", { Id = "open" }) do assert(r.new.Waits, "closed") end
      end
    end } } }]]

local SALES = [[return { table = "Sales", partition_key = "Id:N", stream = "new_image", triggers = { t = {
  parallel = %d, batch = 5, run = function(records, db)
    for _, r in ipairs(records) do
      assert(r.new.Id > %d)
      db:update("Out", { Id = "sales" }, { add = { N = 1, Ids = r.new.Id } })
    end
  end } } }]]

-- A record makes its writes, and stores what each read returns. One without writes shows what was committed.
local READS = [[
  local function all(rows)
    local list = perilune.list()
    for row in rows do list[#list + 1] = row end
    return list
  end
  local function read(db)
    return {
      scan = all(db:scan("Docs", { page_size = 40 })),
      segment = all(db:scan("Docs", { segment = 1, segments = 3, filter = "X > 20", project = "Id" })),
      count = db:count "Docs",
      index = all(db:query("Docs/ByTeam", { Team = 1 }, { descending = true, page_size = 20 })),
      entries = all(db:scan("Docs/ByTeam", { page_size = 50 })),
      computed = db:query_page("Docs/Thrice", { Every = 1 }, { limit = 2 }).items,
      near = db:search("Docs/Near", { 0, 0 }, { limit = 3, project = "V" }),
      most = db:search("Docs/Near", { 0, 0 }, { limit = 100 }),
    }
  end
  return { table = "Reads", partition_key = "Id:S", stream = "new_image", triggers = { t = { retries = 0, atomic = %s,
    run = function(records, db)
      for _, r in ipairs(records) do
        for _, w in ipairs(r.new.Writes or {}) do
          if w.V then db:put("Docs", w)
          elseif w.X then db:update("Docs", { Id = w.Id }, { add = { X = w.X, Team = 1 } })
          else db:delete("Docs", w) end
        end
        db:put("Out", { Id = r.new.Id, Seen = read(db) })
      end
    end } } }]]

local MODULES = {
  ["out.lua"] = 'return { table = "Out", partition_key = "Id:S" }',
  ["docs.lua"] = [[return { table = "Docs", partition_key = "Id:N", indexes = {
    ByTeam = { partition_key = "Team:N", sort_key = "X:N" },
    Near = { vector = "V", dimensions = 2, distance = "euclidean" },
    Thrice = { partition_key = "Every:N", sort_key = "Place:N", project = function(doc)
      local entries = perilune.list()
      for i = 1, 3 do entries[i] = { Every = 1, Place = doc.Id * 3 + i } end
      return entries
    end } } }]],
  ["large.lua"] = LARGE:format "retries = 1",
  ["sales.lua"] = SALES:format(2, 3),
  ["reads.lua"] = READS:format(false),
}

for _, kind in ipairs(deployments.KINDS) do
  describe(("a trigger that must take effect once (%s) #direct"):format(kind), function()
    local at, db

    local function stats(name) return assert(db:stats(name)).triggers.t end
    local function catch_up(name) at:await(name .. " is done", function() return stats(name).lag_records == 0 end) end
    local function out(id) return db:get("Out", { Id = id }, { consistent = true }) or {} end
    local function times(id) return out(id).N or #(out(id).L or {}) end

    local function letters(name)
      local found = {}
      for _, letter in ipairs(assert(db:dead_letters(name .. "/t")).items) do found[letter.keys.Id] = letter end
      return found
    end

    local function start_waiting(id)
      assert(db:put("Large", { Id = id, Write = "add", Waits = true }))
      at:await("it has added", function() return times(id) == 1 end)
    end

    lazy_setup(function()
      at = deployments.open(kind, MODULES)
      db = at.db
    end)
    lazy_teardown(function() at:close() end)
    before_each(function()
      assert(db:delete("Out", { Id = "open" }))
      assert(db:purge_dead_letters "Large/t")
    end)

    it("retries a run in autocommit mode only if it has stored no addition", function()
      local adds = { add = true, sum = true, append = true, returns = true, exists = true, transact = true,
        bounded = true, unrelated = true, checked = true, receipt = false, stamped = false, listed = false,
        set = false, guarded = false, refused = false }
      for id in pairs(adds) do assert(db:put("Out", { Id = id }) and db:put("Large", { Id = id })) end
      catch_up "Large"
      local found = letters "Large"
      for id, is_partial in pairs(adds) do
        assert.are.same({ is_partial, is_partial and 1 or 2 },
          { found[id].error:find "^partly applied.*closed" ~= nil, found[id].attempts }, id .. ": " .. found[id].error)
      end
      assert(db:put("Out", { Id = "open" }))
      local reply = assert(db:replay_dead_letters "Large/t")
      assert.are.same({ 6, 0, 9 }, { reply.replayed, reply.failed, reply.skipped })
      assert.matches("by its id", reply.warning)
      for id in pairs(adds) do assert.are.equal(1, times(id), id) end
      assert.are.equal(1, db:replay_dead_letters("Large/t", found.add.id).replayed)
      assert.are.equal(2, times "add")
      if kind == "server" then assert.matches("a trigger will repeat writes", at.node:read_log()) end
    end)

    it("takes setting an element for an addition only if that appends", function()
      local adds = { beyond = true, beyond_returns = true, beyond_transact = true, beyond_bounded = true,
        beyond_guarded = false, within = false, within_returns = false }
      for id in pairs(adds) do assert(db:put("Out", { Id = id, L = { 0 } }) and db:put("Large", { Id = id })) end
      catch_up "Large"
      local found = letters "Large"
      assert(db:put("Out", { Id = "open" }))
      assert.are.equal(3, db:replay_dead_letters("Large/t").replayed)
      for id, is_partial in pairs(adds) do
        assert.are.equal(is_partial, found[id].error:find "^partly applied" ~= nil, id .. ": " .. found[id].error)
        assert.are.same(id:find "^within" and { 1 } or { 0, 1 }, out(id).L, id)
      end
    end)

    it("remembers that a replay has stored an addition", function()
      assert(db:put("Large", { Id = "replay", Write = "add", Late = true }))
      catch_up "Large"
      assert(db:put("Out", { Id = "late" }))
      assert.are.equal(1, db:replay_dead_letters("Large/t").failed)
      assert(db:delete("Out", { Id = "late" }))
      assert.matches("too early", db:replay_dead_letters("Large/t", letters("Large").replay.id).error)
      assert.are.same({ 1, 1 }, { db:replay_dead_letters("Large/t").skipped, times "replay" })
    end)

    it("counts each record once while `parallel` changes behind failing records", function()
      local count = 0
      for round, parallel in ipairs { 7, 3, 10, 1, 4 } do
        local before = times "sales"
        at:fill("Sales", 100, function(i) return { Id = count + i } end)
        count = count + 100
        at:await("the other slots go on", function() return times "sales" > before + 30 end)
        at:reload { ["sales.lua"] = SALES:format(parallel, round < 3 and 3 or 0) }
      end
      catch_up "Sales"
      assert.are.same({ Id = "sales", N = count, Ids = count * (count + 1) // 2 }, out "sales")
    end)

    it("reads within its transaction what a read after the commit returns, with seed " .. SEED, function()
      math.randomseed(SEED)
      local function doc(id, x) return { Id = id, Team = id % 3, X = x, V = { x, 1 } } end
      at:fill("Docs", 130, function(i) return doc(i, i) end)
      for round = 1, 3 do
        local writes = { { Id = round * 2 - 1 }, { Id = round * 2 } }
        for i = 3, round * 10 - 8 do
          local id = math.random(150)
          writes[i] = ({ { Id = id }, { Id = id, X = 9 }, doc(id, math.random(200)) })[math.random(3)]
        end
        for _, record in ipairs { { Id = "within", Writes = writes }, { Id = "after", Round = round } } do
          assert(db:put("Reads", record))
          catch_up "Reads"
        end
        assert.are.same({}, letters "Reads")
        assert.are.equal(100, #out("within").Seen.most)
        assert.are.same(out("after").Seen, out("within").Seen)
      end
      assert.are.equal(0, stats("Reads").autocommit_runs)
      at:reload { ["reads.lua"] = READS:format(true) }
      assert(db:put("Reads", { Id = "atomic", Writes = { { Id = 1 } } }))
      catch_up "Reads"
      assert.matches("cannot see the transaction's own writes", letters("Reads").atomic.error)
    end)

    it("counts a read of a missing table", function()
      at:reload { ["odd.lua"] = [[return { table = "Odd", partition_key = "Id:N", stream = "keys_only",
        triggers = { t = { run = function(records, db) db:get("Gone", records[1].keys) end } } }]] }
      assert(db:put("Odd", { Id = 1 }))
      catch_up "Odd"
      assert.are.equal(1, stats("Odd").invalid_requests)
    end)

    if kind == "embedded" then return end -- its program cannot act during a run

    it("lets a run in autocommit mode finish when its trigger is changed", function()
      start_waiting "changed"
      at:reload { ["large.lua"] = LARGE:format "retries = 1, parallel = 3" }
      assert(db:put("Out", { Id = "open" }))
      catch_up "Large"
      assert.are.same({ 1, {} }, { times "changed", letters "Large" })
    end)

    it("does not repeat an addition after its server has stopped or lost the partition", function()
      start_waiting "stopped"
      db:close()
      if kind == "ring" then
        for _, name in ipairs { "n1", "n2", "n3" } do
          cluster.wait_until_safe(name)
          cluster.stop(name)
          at.node = cluster.start(name)
        end
        cluster.wait_until_safe "n3"
      else
        assert.are.equal(0, at.node:stop())
        scratch.write_scripts(at.scripts, { ["large.lua"] = LARGE:format "parallel = 2" })
        at.node = assert(server.start(at.folder .. "/log", "--data", at.folder .. "/data", "--scripts", at.scripts))
      end
      at.db = assert(perilune.connect { at.node.address, timeout_ms = 120000 })
      db = at.db
      assert(db:put("Out", { Id = "open" }))
      catch_up "Large"
      local letter = at:await("it is a dead letter", function() return letters("Large").stopped end)
      assert.matches("^partly applied", letter.error)
      assert.are.equal(1, times "stopped")
    end)
  end)
end

describe("a run in autocommit mode that stays throttled #direct", function()
  it("becomes a dead letter, and has added once", function()
    local at = deployments.open("server", { ["out.lua"] = MODULES["out.lua"],
      ["slow.lua"] = [[return { table = "Slow", partition_key = "Id:S", stream = "keys_only",
        throughput = { read = 1000, write = 1 }, triggers = { t = { run = function(records, db)
          db:update("Out", records[1].keys, "ADD N 1")
          for i = 1, 101 do db:delete("Out", { Id = "none" .. i }) end
          db:delete("Slow", { Id = "none" })
        end } } }]] }, "--task-time-ms", "100")
    finally(function() at:close() end)
    assert(at.db:put("Slow", { Id = "a", Text = ("x"):rep(396 * 1024) })) -- a new table has 300 units
    local letter = at:await("it gives up", function() return at.db:dead_letters("Slow/t").items[1] end)
    assert.matches("^partly applied.*throughput", letter.error)
    assert.are.equal(1, at.db:get("Out", { Id = "a" }).N)
  end)
end)

describe("a search that needs over 16 MB to replace the hits that its run has deleted #direct", function()
  it("is answered in autocommit mode", function()
    local at = deployments.open("server", { ["out.lua"] = MODULES["out.lua"], ["docs.lua"] = MODULES["docs.lua"],
      ["reads.lua"] = [[return { table = "Reads", partition_key = "Id:S", stream = "keys_only",
        triggers = { t = { run = function(_, db)
          for i = 1, 40 do db:delete("Docs", { Id = i }) end
          db:put("Out", { Id = "hits", N = #db:search("Docs/Near", { 0, 0 }, { limit = 10 }) })
        end } } }]] })
    finally(function() at:close() end)
    for i = 1, 51 do assert(at.db:put("Docs", { Id = i, V = { i, 0 }, Text = ("x"):rep(380000) })) end
    assert(at.db:put("Reads", { Id = "a" }))
    local hits = at:await("it has run", function() return at.db:get("Out", { Id = "hits" }) end)
    assert.are.same({ 10, 1 }, { hits.N, at.db:stats("Reads").triggers.t.autocommit_runs })
  end)
end)

describe("a change of `parallel`", function()
  after_each(scratch.clean)

  it("takes effect when the old slots have met, also after a restart", function()
    local scripts = scratch.scripts { ["out.lua"] = MODULES["out.lua"], ["sales.lua"] = SALES:format(2, 1) }
    local db, path = scratch.open { partitions = 1, scripts = scripts }
    local function await(metric, value)
      for _ in polling() do
        db:run_triggers()
        if db:stats("Sales").triggers.t[metric] == value then break end
      end
      assert.are.equal(value, db:stats("Sales").triggers.t[metric])
    end
    for id = 1, 60 do assert(db:put("Sales", { Id = id })) end
    await("waiting", 1)
    scratch.write_scripts(scripts, { ["sales.lua"] = SALES:format(5, 0) })
    db = scratch.reopen(db, path, { scripts = scripts })
    await("lag_records", 0)
    assert.are.equal(60, db:get("Out", { Id = "sales" }).N)
    for id = -60, -1 do assert(db:put("Sales", { Id = id })) end
    await("waiting", 5)
  end)
end)

describe("a webhook whose record ids change #direct", function()
  it("is named by a restore and by --found", function()
    local at = deployments.open("server", { ["hooks.lua"] = [[return { table = "Hooks", partition_key = "Id:N",
      stream = "keys_only", triggers = { send = { deliver = function() end } } }]] })
    finally(function() at:close() end)
    local backup, copy = at.folder .. "/backup", at.folder .. "/copy"
    assert.are.equal(0, select(2, server.run("backup", "--connect", at.node.address, backup)))
    assert.matches("Hooks/send gets new record ids", (server.run("restore", backup, copy)))
    local founder = assert(server.start(copy .. ".log", "--data", copy, "--scripts", at.scripts,
      "--peer", "127.0.0.1:0", "--found"))
    assert.are.equal(0, founder:stop())
    assert.matches("new record ids[^\n]*Hooks/send", founder:read_log())
  end)
end)
