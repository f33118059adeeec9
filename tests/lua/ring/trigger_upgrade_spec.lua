--- Triggers in a directory of 0.6.0, which has committed runs in parts and has left dead letters that are not tracked.
local eventually = require "eventually"
local perilune = require "perilune"
local release = require "release"
local scratch = require "scratch"
local server = require "server"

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
  ["out.lua"] = 'return { table = "Out", partition_key = "Id:S" }',
  ["orders.lua"] = ORDERS,
  ["prices.lua"] = [[return { table = "Prices", partition_key = "Id:S", stream = "new_image", triggers = { copy = {
    retries = 0, parallel = 2, run = function(records, db)
      for _, r in ipairs(records) do
        assert(r.new.N == 3 or db:get("Out", { Id = "open" }), "closed")
        db:put("Out", r.new)
      end
    end } } }]],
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
    if not os.getenv "PL_PREVIOUS" then return pending "it needs PL_PREVIOUS" end
    local scripts, folder = scratch.scripts(MODULES), scratch.directory()
    local node = assert(server.start_by(("echo $$; exec %s serve --listen 127.0.0.1:0 --http off --data %s/data " ..
      "--scripts %s 2>>%s/log"):format(server.quote(release.build "0.6.0"), folder, scripts, folder)))
    finally(function() node:stop() scratch.clean() end)
    begin_records(connect(node))
    node:kill()
    node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts))
    finish_records(connect(node))
  end)
end)
