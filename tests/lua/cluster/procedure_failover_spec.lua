--- 64 clients call procedures while servers are killed. Each repeats an interrupted call with its token, and the
--- stored data must be exactly what the replies say.
local cluster = require "cluster"
local line_client = require "line_client"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"
local trio = require "trio"

local CLIENTS, ACCOUNTS, STOCK, SEATS = 64, 6, 5, 3
local FAULTS = tonumber(os.getenv "PL_KILLS") or os.getenv "PL_QUICK" and 3 or 12
local SEED = tonumber(os.getenv "PL_SEED") or os.time()

-- Every procedure reads and then writes without a condition, so only isolation keeps its rule. Half of the calls go to
-- a twin whose scan keeps it on a worker, while the others run directly.
local MODULE = [[
  local function get(db, kind, id) return (db:get("Data", { kind = kind, id = id }) or { n = 0 }).n end
  local function put(db, kind, id, n) db:put("Data", { kind = kind, id = id, n = n }) end
  local rules = {
    checkout = function(db, a)
      local sold = get(db, "sold", a.subject)
      put(db, "sold", a.subject, sold + 1)
      return sold < a.limit
    end,
    transfer = function(db, a)
      put(db, "account", a.from, get(db, "account", a.from) - a.amount)
      put(db, "account", a.to, get(db, "account", a.to) + a.amount)
      return get(db, "account", a.from) >= -100
    end,
    register = function(db, a)
      local taken = get(db, "address", a.subject)
      put(db, "address", a.subject, 1)
      return taken == 0
    end,
    leave = function(db, a) -- write skew: of two doctors, one must stay
      local away = get(db, "away", a.subject .. "/0") + get(db, "away", a.subject .. "/1")
      put(db, "away", a.subject .. "/" .. a.amount % 2, 1)
      return away == 0
    end,
    book = function(db, a) -- phantoms: each booking is a new item
      local booked = db:count("Data", { kind = "room" .. a.subject })
      put(db, "room" .. a.subject, a.token, 1)
      return booked < a.limit
    end,
  }
  local procedures = {}
  for name, rule in pairs(rules) do
    procedures[name] = function(db, a)
      if not rule(db, a) then return nil, "refused" end
      db:update("Data", { kind = "applied", id = a.token }, "ADD n 1")
      return a.token
    end
    procedures[name .. "_on_worker"] = function(db, a)
      db:scan("Data", { unvalidated = true, limit = 1 })()
      return procedures[name](db, a)
    end
  end
  return { table = "Data", partition_key = "kind:S", sort_key = "id:S", procedures = procedures }]]

local NAMES = { "checkout", "transfer", "register", "leave", "book" }
local LIMITS = { checkout = STOCK, register = 1, leave = 1, book = SEATS }

local function new_call(round, i)
  local call = { name = NAMES[i % #NAMES + 1], token = round .. "-" .. i, amount = math.random(40),
    from = tostring(math.random(ACCOUNTS)), to = tostring(math.random(ACCOUNTS)) }
  call.line = ('CALL %s {"subject":"%d","token":"%s","limit":%d,"from":"%s","to":"%s","amount":%d} TOKEN "%s"')
    :format(call.name .. (i % 2 == 0 and "_on_worker" or ""), round, call.token, LIMITS[call.name] or 0, call.from,
      call.to, call.amount, call.token)
  return call
end

--- Send the calls at once, and return those that have no final reply. `fault` strikes among the replies.
local function attempt(calls, address, fault)
  local clients, open, fault_at = {}, {}, math.random(#calls // 8 + 1)
  for i = 1, #calls do clients[i] = line_client.connect(address(i)) end
  for i, call in ipairs(calls) do clients[i]:send(call.line) end
  for i, call in ipairs(calls) do
    if fault and i == fault_at then fault() end
    local reply = clients[i]:reply()
    clients[i]:close()
    if reply == ('OK "%s"'):format(call.token) then
      call.accepted = true
      if math.random(4) == 1 then open[#open + 1] = call end -- as if the reply had been lost
    elseif reply == "ERR WriteRejectedException refused" then
      assert.is_nil(call.accepted, call.line)
    else
      assert(not reply or trio.is_interrupted { error = reply:sub(5) } or reply:find "TransactionConflict", reply)
      open[#open + 1] = call
    end
  end
  return open
end

local function run_round(round, address, fault, expected)
  local calls, accepted = {}, {}
  for i = 1, CLIENTS do calls[i] = new_call(round, i) end
  local open = attempt(calls, address, fault)
  for _ in polling() do
    if #open == 0 then break end
    open = attempt(open, address)
  end
  assert.are.same({}, open)
  for _, call in ipairs(calls) do
    expected.applied[call.token] = call.accepted and 1
    if call.accepted and call.name == "transfer" then
      expected.account[call.from] = (expected.account[call.from] or 0) - call.amount
      expected.account[call.to] = (expected.account[call.to] or 0) + call.amount
    elseif call.accepted then
      accepted[call.name] = (accepted[call.name] or 0) + 1
    end
  end
  expected.sold[tostring(round)] = STOCK
  assert.are.same(LIMITS, accepted)
  for _, balance in pairs(expected.account) do assert.is_true(balance >= -100) end
end

local function stored(address, kind)
  for _ in polling() do
    local client <close> = line_client.connect(address)
    local last, rows = client:send('QUERY Data WHERE kind = "%s" CONSISTENT', kind):reply()
    local values = {}
    for _, row in ipairs(rows) do values[row:match '"id":"(.-)"'] = tonumber(row:match '"n":(-?%d+)') end
    if last:find "^END" then return values end
  end
end

--- `prepare_fault` returns the fault, so that no time passes in finding its victim.
local function run(address, prepare_fault)
  local expected = { applied = {}, account = {}, sold = {} }
  math.randomseed(SEED)
  for round = 1, 3 * FAULTS do
    run_round(round, address, round % 3 == 2 and prepare_fault(round // 3), expected)
  end
  for kind, values in pairs(expected) do assert.are.same(values, stored(address(1), kind)) end
end

describe("concurrent procedures are serializable and applied once, with seed " .. SEED, function()
  it("through kill -9 of a single server #threads", function()
    local folder, scripts, running = scratch.directory(), scratch.scripts { ["data.lua"] = MODULE }, nil
    local function start()
      running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts))
    end
    local function kill()
      running:kill()
      start()
    end
    start()
    finally(function()
      if not running.stopped then running:stop() end
      scratch.clean()
    end)
    run(function() return running.address end, function() return kill end)
    assert.are.equal(0, running:stop())
  end)

  it("through failovers, with clients on every node #direct", function()
    finally(cluster.close)
    local nodes = trio.open { data = MODULE }
    run(function(i) return nodes[trio.names[i % 3 + 1]].address end, function(number)
      local leader, how = trio.leader(), ({ "kill", "pause", "stop", "kill" })[number % 4 + 1]
      return function()
        if how == "pause" then return trio.pause(leader, trio.leader) end
        cluster[how](leader)
        trio.start(leader)
      end
    end)
  end)
end)
