--- Random writes, restored to random times and from backups, are compared with a model.
local recovery = require "recovery"
local server = require "server"
local surroundings = require "surroundings"

local QUICK = os.getenv "PL_QUICK"
local WRITES = tonumber(os.getenv "PL_WRITES") or QUICK and 200 or 1500
local TIMES, BACKUPS = QUICK and 6 or 100, QUICK and 2 or 6
-- A jump of the clock is longer than the test may run, so items expire only in jumps.
-- The jumps also give the history many steps of trimming.
local JUMP_S = 3600
local MODULE = [[
return {
  table = "Things", partition_key = "P:S", sort_key = "S:S", ttl = "Expires", recovery_days = 35,
  indexes = { ByG = { partition_key = "G:S" }, ByL = { sort_key = "L:N", project = "keys_only" } },
  procedures = {
    move = function(db, args)
      local item = db:get("Things", args.from)
      if not item then return end
      db:delete("Things", args.from)
      db:put("Things", { P = args.to.P, S = args.to.S, N = item.N, G = "moved" })
    end,
  },
}]]
local row = recovery.row

local KEYS = {}
for _, p in ipairs { "a", "b", "c", "d", "e", "f", ("p"):rep(129), ("p"):rep(2047) .. "1", ("p"):rep(2047) .. "2" } do
  for _, s in ipairs { "1", "2", ("s"):rep(400), ("s"):rep(1023) .. "1", ("s"):rep(1023) .. "2" } do
    KEYS[#KEYS + 1] = { P = p, S = s }
  end
end

local folder, db
local items -- the model, by the element of KEYS. An item is replaced, and never changed
local started_s, ahead_s, expired, serial

local function copy(from)
  local to = {}
  for name, value in pairs(from) do to[name] = value end
  return to
end

local function distinct_keys(count)
  local first, stride, keys = math.random(#KEYS), ({ 1, 7, 11 })[math.random(3)], {}
  for i = 1, count do keys[i] = KEYS[(first + i * stride) % #KEYS + 1] end
  return keys
end

local function new_item(key)
  local item = copy(key)
  serial = serial + 1
  item.N = serial
  item.G = math.random(3) > 1 and "g" .. math.random(4) or nil
  item.L = math.random(3) > 1 and math.random(9) or nil
  item.Text = math.random(20) == 1 and ("t"):rep(math.random(30000)) or nil
  item.Expires = math.random(3) == 1 and started_s + ahead_s + JUMP_S * math.random(2) - 1 or nil
  items[key] = item
  return row(item)
end

local function update(key)
  local item = copy(items[key] or key)
  item.N, item.L, item.G = (item.N or 0) + 1, math.random(9), nil
  items[key] = item
  return ("SET L = %d REMOVE G ADD N 1"):format(item.L)
end

local function delete(key)
  items[key] = nil
  return row(key)
end

local function put_one() db:must("PUT Things %s", new_item(distinct_keys(1)[1])) end

local writes = {
  put_one,
  put_one,
  function() db:must("DEL Things %s", delete(distinct_keys(1)[1])) end,
  function()
    local key = distinct_keys(1)[1]
    db:must("UPDATE Things %s %s", row(key), update(key))
  end,
  function()
    assert.matches("^ERR ConditionalCheckFailed", db:ask("DEL Things %s IF N = -1", row(distinct_keys(1)[1])))
  end,
  function() -- Pipelined, so that one item has several writes in the same millisecond.
    local key = distinct_keys(1)[1]
    db.client:send("PUT Things %s\nDEL Things %s\nPUT Things %s", new_item(key), delete(key), new_item(key))
    for _ = 1, 3 do assert.are.equal("OK", (db.client:reply())) end
  end,
  function()
    local a, b, c = table.unpack(distinct_keys(3))
    db:must('BATCH WRITE {"Things":{"put":[%s,%s],"delete":[%s]}}', new_item(a), new_item(b), delete(c))
  end,
  function()
    local a, b, c, d = table.unpack(distinct_keys(4))
    db:must('TRANSACT [{"put":"Things","item":%s},{"delete":"Things","key":%s},' ..
      '{"update":"Things","key":%s,"set":"%s"},{"check":"Things","key":%s,"if":"attribute_not_exists(Nothing)"}]',
      new_item(a), delete(b), row(c), update(c), row(d))
  end,
  function()
    local a, b = table.unpack(distinct_keys(2))
    assert.matches("^ERR TransactionCanceled",
      db:ask('TRANSACT [{"delete":"Things","key":%s},{"check":"Things","key":%s,"if":"N = -1"}]', row(a), row(b)))
  end,
  function()
    local from, to = table.unpack(distinct_keys(2))
    db:must('CALL move {"from":%s,"to":%s}', row(from), row(to))
    if items[from] then items[to], items[from] = { P = to.P, S = to.S, N = items[from].N, G = "moved" }, nil end
  end,
}

local function let_items_expire()
  ahead_s = ahead_s + JUMP_S
  surroundings.set_clock(folder .. "/clock", ahead_s)
  for key, item in pairs(items) do
    if item.Expires and item.Expires < started_s + ahead_s then
      db:wait_for(("GET Things %s CONSISTENT"):format(row(key)), "^OK$")
      items[key], expired = nil, expired + 1
    end
  end
end

local function abridged(rows)
  for i, text in ipairs(rows) do
    rows[i] = text:gsub("%l+", function(run) return #run > 20 and run:sub(1, 1) .. "*" .. #run end)
  end
  return rows
end

--- Restore, compare with a state of the model as soon as the table is active, and drop it.
local function expect(state, clause)
  local expected = { [""] = {}, ["/ByG"] = {}, ["/ByL"] = {} }
  for _, item in pairs(state) do
    table.insert(expected[""], row(item))
    if item.G then table.insert(expected["/ByG"], row(item)) end
    if item.L then table.insert(expected["/ByL"], row { P = item.P, S = item.S, L = item.L }) end
  end
  db:restore("Things", "Restored", clause)
  for index, rows in pairs(expected) do
    table.sort(rows)
    assert.are.same(abridged(rows), abridged(db:rows("Restored" .. index)), ("%s %s"):format(index, clause))
  end
  db:must "DROP Restored"
end

---@param disturb fun() is called between writes, now and then
local function compare(disturb)
  local moments, backups = {}, {}
  for i = 1, WRITES do
    writes[math.random(#writes)]()
    if i % 50 == 0 then let_items_expire() end
    if i % 70 == 0 then disturb() end
    if i % (WRITES // BACKUPS) == 1 then backups[db:back_up "Things"] = copy(items) end
    moments[i] = { at_ms = db:moment "Things", state = copy(items) }
  end
  assert.is_true(expired > 0)
  for _ = 1, TIMES do
    local moment = moments[math.random(#moments)]
    expect(moment.state, "AT " .. moment.at_ms)
    put_one()
  end
  for id, state in pairs(backups) do expect(state, "BACKUP " .. id) end
  expect(items)
  assert.matches('"ok":true', db:must "CHECK")
end

local seed = tonumber(os.getenv "PL_SEED") or os.time()

describe("restored tables and their indexes equal a model (PL_SEED=" .. seed .. ")", function()
  local function serve(flags)
    db = recovery.serve(folder, "data", ("--scripts %s/lua --ttl-sweep-ms 20 --partitions 8 %s"):format(folder, flags))
    db:wait_for("DESCRIBE Things", "latest_ms")
  end

  before_each(function()
    math.randomseed(seed)
    folder, items, started_s, ahead_s, expired, serial = server.new_folder(), {}, os.time(), 0, 0, 0
    server.execute(("mkdir %s/lua"):format(folder))
    assert(io.open(folder .. "/lua/things.lua", "w")):write(MODULE):close()
    surroundings.set_clock(folder .. "/clock", 0)
  end)

  after_each(function()
    db:stop()
    server.remove(folder)
  end)

  it("on a server that is killed now and then", function()
    serve ""
    compare(function()
      db.node:kill()
      db:stop()
      serve ""
    end)
  end)

  it("in a ring whose partitions move", function()
    serve "--peer 127.0.0.1:0 --ring --bootstrap-expect 1 --voters 1"
    db:wait_for("RING GROUPS 3", "^OK")
    db:wait_for("RING", '"group":"g2"')
    compare(function() db:ask("RING MOVE %d g%d", math.random(7), math.random(0, 2)) end)
  end)
end)
