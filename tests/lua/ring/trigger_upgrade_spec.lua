--- Triggers and large transactions in a database that 0.6.0 has begun, and in which it has committed runs in parts.
local cluster = require "cluster"
local eventually = require "eventually"
local perilune = require "perilune"
local release = require "release"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local NAMES = { "n1", "n2", "n3" }

-- A record makes its write and 101 others, which 0.6.0 commits in parts. Then it fails, until the item "open" exists.
local ORDERS = [[
  local writes = {
    guarded = function(db, key)
      db:update("Out", key, "ADD N 1", { condition = "attribute_not_exists(Lock)", on_failure = "RETURN" })
    end,
    marked = function(db, key)
      db:update("Out", key, "ADD N 1 SET Done = true",
        { condition = "attribute_not_exists(Done)", on_failure = "RETURN" })
    end,
    plain = function(db, key) db:put("Out", { Id = key.Id, N = 1 }) end,
  }
  local function trigger(write, retries)
    return { retries = retries, run = function(records, db)
      local key = { Id = write .. (retries or "") }
      writes[write](db, key)
      for i = 1, 101 do db:delete("Out", { Id = "orders" }) end
      assert(db:get("Out", { Id = "open" }), "closed")
    end }
  end
  return { table = "Orders", partition_key = "Id:S", stream = "keys_only", triggers = {
    flagged = trigger "guarded", marked = trigger "marked", given_up = trigger("marked", 0),
    plain = trigger "plain" } }]]

local MODULES = {
  ["out.lua"] = [[return { table = "Out", partition_key = "Id:S", procedures = {
    fill = function(db, args) for i = 1, args.count do db:put("Out", { Id = "filled" .. i }) end end } }]],
  ["orders.lua"] = ORDERS,
  ["prices.lua"] = [[return { table = "Prices", partition_key = "Id:S", stream = "new_image", triggers = { copy = {
    retries = 0, parallel = 2, run = function(records, db)
      for _, r in ipairs(records) do
        assert(r.new.N == 3 or db:get("Out", { Id = "open" }), "closed")
        db:put("Out", r.new)
      end
    end } } }]],
  ["news.lua"] = [[return { table = "News", partition_key = "Id:S", stream = "keys_only", triggers = { send = {
    retries = 0, run = function(_, db) for i = 1, 1000 do db:put("Out", { Id = "sent" .. i }) end end } } }]],
}

local function connect(node) return assert(perilune.connect { node.address, timeout_ms = 120000 }) end
local function stats(db, name, trigger) return ((db:stats(name) or {}).triggers or {})[trigger] or {} end
local function out(db, id) return db:get("Out", { Id = id }, { consistent = true }) end

--- In 0.6.0. The guards are removed afterwards, so that only the server can prevent a second addition.
local function begin_records(db)
  assert(db:put("Orders", { Id = "a" }))
  for n = 1, 3 do
    for i = 1, n == 3 and 10 or 20 do assert(db:put("Prices", { Id = "price" .. i, N = n })) end
  end
  eventually("the prices are handled", function() return stats(db, "Prices", "copy").lag_records == 0 end)
  for _, name in ipairs { "flagged", "marked", "given_up", "plain" } do
    eventually(name .. " has failed", function() return (stats(db, "Orders", name).failures or 0) > 0 end)
  end
  eventually("it has given up", function() return stats(db, "Orders", "given_up").dead_letters == 1 end)
  assert(db:update("Out", { Id = "marked0" }, "REMOVE Done"))
end

local function finish_records(db)
  assert(db:update("Out", { Id = "marked" }, "REMOVE Done"))
  assert(db:put("Out", { Id = "open" }))
  for _, name in ipairs { "flagged", "marked", "plain" } do
    eventually(name .. " is done", function() return stats(db, "Orders", name).lag_records == 0 end)
  end
  assert.are.equal(0, stats(db, "Orders", "plain").dead_letters)
  assert.matches("^partly applied.*closed", db:replay_dead_letters("Orders/given_up").error)
  for _, name in ipairs { "flagged", "marked", "given_up" } do
    assert.are.equal(1, db:replay_dead_letters("Orders/" .. name).skipped, name)
  end
  for _, id in ipairs { "guarded", "marked", "marked0", "plain" } do assert.are.equal(1, out(db, id).N, id) end
  assert.are.equal(1, db:replay_dead_letters("Orders/marked", db:dead_letters("Orders/marked").items[1].id).replayed)
  assert.are.equal(2, out(db, "marked").N)

  local reply = assert(db:replay_dead_letters "Prices/copy")
  assert.are.same({ 20, 20 }, { reply.replayed, reply.overtaken })
  for i = 1, 20 do assert.are.equal(i <= 10 and 3 or 2, out(db, "price" .. i).N) end
end

describe("the triggers of a database from 0.6.0 #direct #upgrade", function()
  it("repeat no addition on one server", function()
    if not PREVIOUS then return pending "it needs PL_PREVIOUS" end
    local scripts, folder = scratch.scripts(MODULES), scratch.directory()
    local node = assert(server.start_by(("echo $$; exec %s serve --listen 127.0.0.1:0 --http off --data %s/data " ..
      "--scripts %s 2>>%s/log"):format(server.quote(PREVIOUS), folder, scripts, folder)))
    finally(function() node:stop() scratch.clean() end)
    begin_records(connect(node))
    node:kill()
    node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts))
    local db = connect(node)
    finish_records(db)
    assert(db:call("fill", { count = 1000 }))

    local news = 'return { table = "News", partition_key = "Id:S", stream = "keys_only", triggers = { %s } }'
    for _, triggers in ipairs { "", 'send = "drop"' } do
      scratch.write_scripts(scripts, { ["news.lua"] = news:format(triggers) })
      assert.matches("news.lua:1: .*send.*perilune upgrade", select(2, db:reload()))
    end
    assert.are.equal(0, select(2, server.run("upgrade", "--connect", node.address)))
    assert(db:reload())
  end)

  it("count trimmed records as overtaking, unless the dead letter is from after the upgrade", function()
    if not PREVIOUS then return pending "it needs PL_PREVIOUS" end
    finally(scratch.clean)
    local path, now = scratch.directory() .. "/data", os.time()
    release.create_directory(PREVIOUS, path)
    local db = scratch.open { path = path, scripts = scratch.scripts(MODULES), clock = function() return now end }
    for _, id in ipairs { "before", "after" } do
      assert(db:put("Prices", { Id = id, N = 1 }))
      db:run_due()
      assert(db:upgrade())
    end
    for i = 1, 500 do assert(db:put("Prices", { Id = "other" .. i, N = 3 })) end
    db:run_due()
    now = now + 2 * 86400
    eventually("the stream is trimmed", function()
      now = now + 61
      db:run_due()
      return db:check().stream_records == 0
    end)
    assert(db:put("Out", { Id = "open" }))
    assert.are.equal(1, db:replay_dead_letters("Prices/copy").overtaken)
    assert.are.same({ nil, 1 }, { out(db, "before"), out(db, "after").N })
  end)

  it("repeat no addition in a ring, and wait with large transactions for `perilune upgrade`", function()
    if not PREVIOUS then return pending "it needs PL_PREVIOUS" end
    local _, nodes = ring.open("--voters", "3", "--partitions", "8", "--scripts", scratch.scripts(MODULES))
    finally(function() ring.close() scratch.clean() end)
    for _, name in ipairs(NAMES) do ring.programs[name] = PREVIOUS end
    ring.start_in_zones(#NAMES)
    ring.wait_for_balance("n1", #NAMES)
    ring.must("n1", "RING GROUPS 3")
    cluster.wait_until("the groups are in balance", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == 3, now.step
    end)
    begin_records(connect(nodes.n1))
    for _, name in ipairs(NAMES) do
      cluster.stop(name)
      ring.programs[name] = nil
      ring.start(name)
      cluster.wait_until_safe(name)
    end
    local db = connect(nodes.n1)
    finish_records(db)

    assert(db:call("fill", { count = 150 }))
    local _, message, code = db:call("fill", { count = 1000 })
    assert.are.same({ "LimitExceededException" }, { code, out(db, "filled151") })
    assert.matches("perilune upgrade", message)
    assert(db:put("News", { Id = "a" }))
    eventually("the trigger waits", function() return stats(db, "News", "send").waiting == 1 end)
    assert.matches('"send"', (nodes.n1:shell("-c", "PROBLEMS")))

    ring.wait_for_answer("n1", "upgrade", "")
    eventually("the trigger has run", function() return out(db, "sent1000") end)
    assert.are.same({ 0, 0 }, { stats(db, "News", "send").failures, stats(db, "News", "send").dead_letters })
    assert(db:call("fill", { count = 1000 }))
  end)
end)
