--- A ring is restored to random times, after kills, moves and steps of its clocks. PL_RESTORES says how often.
-- The model has the true times between which each write was made. The error of one node's clock must leave no trace.
local cluster = require "cluster"
local line_client = require "line_client"
local recovery = require "recovery"
local ring = require "ring"
local server = require "server"
local surroundings = require "surroundings"
local trio = require "trio"

local RESTORES = tonumber(os.getenv "PL_RESTORES") or 10
local ROUNDS, NODES, KEYS, PARTITIONS, GROUPS = 1 + RESTORES // 10, 3, 12, 4, 2
-- On a busy machine, a delayed message can hide a step of a second or less. So only the campaign makes those.
local SMALL_STEPS_S = os.getenv "PL_RESTORES" and { 0.2, 0.4, 1, 3, 9 } or { 3, 3, 9 }
local LARGE_STEPS_S = { 12, 60, 7200, 86400, 365 * 86400 }
local folder, nodes, client
local versions -- by key: { value, from_ms, until_ms }, in their order. A deletion has no value
local serial
local events -- the steps, kills, moves and restores, with their true times

local function now_ms() return tonumber((server.execute "date +%s%3N")) end

local function note(format, ...) events[#events + 1] = now_ms() .. " " .. format:format(...) end

local function set_clock(name, ahead_s)
  surroundings.set_clock(("%s/%s.clock"):format(folder, name), ahead_s)
  note("the clock of %s is %s s ahead", name, ahead_s)
end

--- Repeat a request until no failover interrupts it.
---@param request string
---@return string last
---@return string[] rows
local function ask(request)
  local last, rows
  cluster.wait_until(request, function()
    last, rows = client:send("%s", request):reply()
    return not trio.is_interrupted { error = assert(last):match "^ERR (.*)" }, last
  end)
  return last, rows
end

local function write_some()
  for _ = 1, 8 do
    local key, kind, from_ms = math.random(KEYS), math.random(4), now_ms()
    local keys = kind == 1 and { key, key % KEYS + 1 } or { key }
    serial = serial + 1
    local function item(i) return ('{"Id":%d,"N":%d}'):format(keys[i], serial) end
    local request = kind == 2 and ('DEL Things {"Id":%d}'):format(key) or kind > 2 and "PUT Things " .. item(1) or
      ('TRANSACT [{"put":"Things","item":%s},{"put":"Things","item":%s}]'):format(item(1), item(2))
    cluster.wait_until(request, function()
      local said = ask(request)
      assert(said:find "^OK" or said:find "Conflict", said)
      return said:find "^OK", said
    end)
    local version = { value = kind ~= 2 and serial or nil, from_ms = from_ms, until_ms = now_ms() }
    for _, written in ipairs(keys) do table.insert(versions[written], version) end
  end
end

local function move()
  local request = ("RING MOVE %d g%d"):format(math.random(PARTITIONS - 1), math.random(0, GROUPS - 1))
  note("%s: %s", request, (ask(request)))
end

local function kill_any()
  local name = "n" .. math.random(NODES)
  client:close()
  cluster.kill(name)
  note("%s was killed", name)
  ring.start(name)
  client = line_client.connect(nodes[name].address)
end

--- True if the key may have had this value at that time.
local function is_possible(key, value, at_ms)
  for i = #versions[key], 1, -1 do
    local version = versions[key][i]
    if version.value == value and version.from_ms <= at_ms + 1 then return true end
    if version.until_ms < at_ms then return false end
  end
  return value == nil
end

--- What is known about a wrong item.
local function explain(key, value, at_ms)
  local lines = { ("at %d key %d has write %s"):format(at_ms, key, value) }
  lines[2] = ask(('RING WHERE Things {"Id":%d}'):format(key))
  for _, version in ipairs(versions[key]) do
    lines[#lines + 1] = ("write %s: from %d until %d"):format(version.value, version.from_ms, version.until_ms)
  end
  return ("%s\n%s\n%s"):format(table.concat(lines, "\n"), table.concat(events, "\n"), cluster.logs())
end

---@return boolean restored false if it was refused
local function restore(name, at_ms, disturb)
  local said, found = ask(recovery.restore_request("Things", name, "AT " .. at_ms)), {}
  note("restore to %d: %s", at_ms, said)
  if said:find "InvalidRestoreTime" then return false end
  assert(said:find "^OK" or said:find "TableAlreadyExists", said)
  disturb()
  cluster.wait_until(name .. " is restored", function()
    local last, rows = ask(("SCAN %s CONSISTENT"):format(name))
    found = {}
    for _, row in ipairs(rows) do found[tonumber(row:match '"Id":(%d+)')] = tonumber(row:match '"N":(%d+)') end
    return last:find "^END" and not last:find '"next"', last
  end)
  for key = 1, KEYS do
    local is_right = is_possible(key, found[key], at_ms)
    assert(is_right, is_right or explain(key, found[key], at_ms))
  end
  ask("DROP " .. name)
  return true
end

--- Each restore is to about the time of a random write.
---@param step fun(round: integer)
---@param correct fun()
---@return integer refused
local function compare(step, correct)
  local first_ms, refused = now_ms(), 0
  write_some()
  for round = 1, ROUNDS do
    step(round)
    move()
    write_some()
    if math.random(2) == 1 or round == 1 then kill_any() end
    write_some()
    correct()
    write_some()
  end
  for i = 1, RESTORES do
    local written
    repeat written = versions[math.random(KEYS)] until #written > 0
    local near_ms = written[math.random(#written)].until_ms + math.random(-3, 3)
    local at_ms = math.min(math.max(near_ms, first_ms), now_ms() - 1)
    local disturb = i % 20 == 0 and kill_any or i % 5 == 0 and move or function() end
    refused = refused + (restore("Copy" .. i, at_ms, disturb) and 0 or 1)
  end
  if os.getenv "PL_RESTORES" then print(("%d restores, %d refused"):format(RESTORES, refused)) end
  return refused
end

local seed = tonumber(os.getenv "PL_SEED") or os.time()

describe("each restore of a ring with kills and moves #long (PL_SEED=" .. seed .. ")", function()
  before_each(function()
    math.randomseed(seed)
    folder, nodes = ring.open("--voters", "3", "--partitions", tostring(PARTITIONS))
    versions, events, serial = {}, {}, 0
    for key = 1, KEYS do versions[key] = {} end
    for i = 1, NODES do set_clock("n" .. i, 0) end
    ring.start_in_zones(NODES)
    ring.wait_for_balance("n1", NODES)
    ring.must("n1", "RING GROUPS " .. GROUPS)
    cluster.wait_until("the groups are in balance", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == GROUPS, now.step
    end)
    ring.must("n1", 'CREATE Things {"partition_key":"Id:N","recovery_days":1}')
    client = line_client.connect(nodes.n1.address)
  end)

  after_each(function()
    client:close()
    ring.close()
  end)

  it("equals a model if the clocks are right", function()
    assert.are.equal(0, compare(function() end, function() end))
  end)

  it("equals a model or is refused if a clock steps", function()
    local name
    compare(function(round)
      local steps_s = round % 2 == 0 and SMALL_STEPS_S or LARGE_STEPS_S
      local step_s = steps_s[math.random(#steps_s)] * (math.random(2) == 1 and 1 or -1)
      name = "n" .. math.random(NODES)
      set_clock(name, step_s)
    end, function() set_clock(name, 0) end)
    assert.is_true(restore("First", tonumber(ask "DESCRIBE Things":match '"earliest_ms":(%d+)'), function() end))
  end)
end)
