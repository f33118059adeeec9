--- A bank in a ring is restored while nodes are killed, partitions move and clocks differ.
local cluster = require "cluster"
local recovery = require "recovery"
local ring = require "ring"
local surroundings = require "surroundings"
local trio = require "trio"

local QUICK = os.getenv "PL_QUICK"
local ROUNDS, NODES = tonumber(os.getenv "PL_ROUNDS") or QUICK and 3 or 12, QUICK and 3 or 4
local ACCOUNTS, BALANCE, PARTITIONS, GROUPS = 40, 1000, 8, 3
local must = ring.must
local folder, nodes, writer

local function start_transfers()
  assert(io.open(folder .. "/paying", "w")):close()
  writer = assert(io.popen(('exec "$PL_LUA" tests/lua/support/ring_transfer_writer.lua %s %s/paying %d 2>/dev/null')
    :format(nodes.n1.address, folder, ACCOUNTS)))
end

local function stop_transfers()
  os.remove(folder .. "/paying")
  if writer then writer:close() end
  writer = nil
end

local function wait_for_transfers()
  local before = must("n1", "SCAN Accounts CONSISTENT")
  cluster.wait_until("money is transferred", function() return must("n1", "SCAN Accounts CONSISTENT") ~= before end)
end

local function set_clock(name, ahead_s) surroundings.set_clock(("%s/%s.clock"):format(folder, name), ahead_s) end

local function kill_any()
  local name = "n" .. math.random(NODES)
  cluster.kill(name)
  if name == "n1" then stop_transfers() end
  ring.start(name)
  if name == "n1" then start_transfers() end
end

local function window_end(name)
  return tonumber(must("n1", "DESCRIBE Accounts"):match('"' .. name .. '_ms":(%d+)'))
end

--- The leader's clock may be behind the one that gave the time, and an interrupted request may have worked.
local function begin_restore(name, clause)
  cluster.wait_until(name .. " is created", function()
    local said, code = nodes.n1:shell("-c", recovery.restore_request("Accounts", name, clause))
    if code == 0 or said:find "TableAlreadyExists" then return true end
    assert(said:find "InvalidRestoreTime" or trio.is_interrupted { error = said:match "ERR (.*)" }, said)
    return false, said
  end)
end

--- Wait for a restore, check its total and its index, and drop it.
---@return string[] rows
local function finish_restore(name, at_ms)
  local rows = {}
  cluster.wait_until(name .. " is active", function()
    local said = nodes.n1:shell("-c", "DESCRIBE " .. name)
    return said:find '"id":%d+,"state":"active"', said
  end)
  for i, source in ipairs { name .. " CONSISTENT", name .. "/ByBalance" } do
    cluster.wait_until(source .. " is read", function() -- An eventual read may reach a replica that lags.
      local said = nodes.n1:shell("-c", "SCAN " .. source)
      rows[i] = {}
      for row in said:gmatch '{"Balance".-}' do table.insert(rows[i], row) end
      table.sort(rows[i])
      return not said:find "ERR" and table.concat(rows[i]) == table.concat(rows[1]), said
    end)
  end
  local total = 0
  for _, row in ipairs(rows[1]) do total = total + tonumber(row:match "%-?%d+") end
  assert.are.same({ ACCOUNTS, ACCOUNTS * BALANCE }, { #rows[1], total }, ("%s at %s"):format(name, at_ms))
  nodes.n1:shell("-c", "DROP " .. name)
  return rows[1]
end

describe("a bank in a ring with recovery", function()
  local seed = tonumber(os.getenv "PL_SEED") or os.time()

  setup(function()
    math.randomseed(seed)
    folder, nodes = ring.open("--voters", "3", "--partitions", tostring(PARTITIONS), "--clock-settle-s", "0")
    for i = 1, NODES do set_clock("n" .. i, 0) end
    ring.start_in_zones(NODES)
    ring.wait_for_balance("n1", NODES)
    must("n1", "RING GROUPS " .. GROUPS)
    cluster.wait_until("the groups are in balance", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == GROUPS, now.step
    end)
    must("n1", 'CREATE Accounts {"partition_key":"Id:S","indexes":{"ByBalance":{"partition_key":"Balance:N"}}}')
    for i = 1, ACCOUNTS do must("n1", ('PUT Accounts {"Id":"a%d","Balance":%d}'):format(i, BALANCE)) end
  end)

  teardown(function()
    stop_transfers()
    ring.close()
  end)

  it("has its total at every time, and the same items whenever a time is restored (PL_SEED=" .. seed .. ")", function()
    local restored, states = {}, {}
    start_transfers()
    wait_for_transfers()
    must("n1", 'ALTER Accounts {"recovery_days":1}')
    local earliest = window_end "earliest"
    for round = 1, ROUNDS do
      set_clock("n" .. math.random(NODES), math.random(-2, 2))
      nodes.n1:shell("-c", ("RING MOVE %d g%d"):format(math.random(PARTITIONS - 1), math.random(0, GROUPS - 1)))
      wait_for_transfers()
      local latest = math.max(earliest, window_end "latest")
      local times = { ["Latest" .. round] = latest, ["Random" .. round] = math.random(earliest, latest) }
      for name, at_ms in pairs(times) do begin_restore(name, "AT " .. at_ms) end
      begin_restore("Now" .. round)
      local backup = tonumber(must("n1", "RECOVERY BACKUP Accounts nightly"):match '"backup":(%d+)')
      if round % 3 ~= 1 then kill_any() end
      begin_restore("Saved" .. round, "BACKUP " .. backup)
      for name, at_ms in pairs(times) do restored[at_ms] = finish_restore(name, at_ms) end
      finish_restore("Now" .. round)
      finish_restore("Saved" .. round)
    end
    stop_transfers()

    restored[earliest] = restored[earliest] or false
    for at_ms in pairs(restored) do begin_restore("Again" .. at_ms, "AT " .. at_ms) end
    for at_ms, rows in pairs(restored) do
      local again = finish_restore("Again" .. at_ms, at_ms)
      assert.are.same(rows or again, again, "at " .. at_ms)
      states[table.concat(again)] = true
    end
    assert.is_truthy(next(states, (next(states))), "all times had the same items")
    for i = 1, NODES do
      cluster.wait_until("an unknown table is refused", function()
        local said = nodes["n" .. i]:shell("-c", "RECOVERY LIST Unknown")
        return said:find "ResourceNotFound.*Unknown", said
      end)
    end
    cluster.says(must("n1", "CHECK"), '"ok":true')
  end)
end)
