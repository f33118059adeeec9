--- A bank on a ring whose procedures take every way to a commit together: direct runs, runs on workers, shared locks,
-- reservations and tokens. The upgrade needs PL_PREVIOUS, the path of an earlier release's server.
local archive = require "archive"
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local surroundings = require "surroundings"
local trio = require "trio"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local NAMES, ACCOUNTS, BALANCE = { "n1", "n2", "n3" }, 6, 1000
local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or 1
local must = ring.must
local folder, nodes

-- Account 0 collects fees. Each call counts itself in the account that it takes from, and leaves a receipt beside it.
local BANK = [[
local procedures = {}
local function sign(db, args) db:update("Receipts", { Id = args.from, Call = args.id }, "ADD Times 1") end

local function move(db, args, cents, work)
  local from = db:get("Accounts", { Id = args.from })
  local to = args.to ~= args.from and db:get("Accounts", { Id = args.to })
  for _ = 1, work do end
  cents = to and (cents or from.Cents) or 0
  db:put("Accounts", { Id = from.Id, Cents = from.Cents - cents, Calls = from.Calls + 1 })
  if to then db:put("Accounts", { Id = to.Id, Cents = to.Cents + cents, Calls = to.Calls }) end
  sign(db, args)
  return from.Calls + 1
end

function procedures.touch(db, args) return move(db, { from = args.from, to = args.from, id = args.id }, 0, 0) end
function procedures.transfer(db, args) return move(db, args, 3, 0) end
function procedures.slow_transfer(db, args) return move(db, args, 5, 300000) end
function procedures.collect_fees(db, args) return move(db, args, nil, 0) end

function procedures.pay_fee(db, args)
  db:update("Accounts", { Id = args.from }, "ADD Cents -1, Calls 1")
  db:update("Accounts", { Id = 0 }, "ADD Cents 1")
  sign(db, args)
end

-- It reads nothing, so only its exclusive locks keep ADDs away.
function procedures.refund(db, args)
  db:update("Accounts", { Id = args.from }, "SET Cents = Cents + 1, Calls = Calls + 1")
  db:update("Accounts", { Id = 0 }, "SET Cents = Cents - 1")
  sign(db, args)
end

-- It commits within one group, so the holder of a lock that it wrongly passed would undo it.
function procedures.visit(db, args)
  db:update("Accounts", { Id = args.from }, "ADD Calls 1")
  sign(db, args)
end

function procedures.audit(db, args)
  local cents = 0
  for id = 0, args.last do
    local account = db:get("Accounts", { Id = id })
    cents = cents + account.Cents
    if db:count("Receipts", { Id = id }) ~= account.Calls then return "the receipts of " .. id .. " differ" end
  end
  return cents
end

-- It needs no query, so it can run directly on fetched items.
function procedures.total(db, args)
  local cents = 0
  for id = 0, args.last do cents = cents + db:get("Accounts", { Id = id }).Cents end
  return cents
end

-- On guesses its total is wrong, so a guess that reached the real run would fail the call.
function procedures.checked_transfer(db, args)
  assert(procedures.total(db, { last = $ACCOUNTS }) == ($ACCOUNTS + 1) * $BALANCE, "the total is wrong")
  return move(db, args, 7, 0)
end

return { procedures = procedures }]]

local AUDIT, TOTAL = ('CALL audit {"last":%d}'):format(ACCOUNTS), "OK " .. (ACCOUNTS + 1) * BALANCE
local MIX = { "touch", "pay_fee", "transfer", "visit", "pay_fee", "slow_transfer", "pay_fee", "touch", "collect_fees",
  "refund", "visit", "visit" }
local SCOUTING_MIX = { "checked_transfer", "visit", "transfer", "touch", "pay_fee", "visit" }

local calls -- by id: `line`, `from`, `has_token`, `reply`, and `outcome`, which is "done", "not done" or "unknown"
local numbers -- by account: the values of Calls that were returned, and the `highest` of them

---@param name string
---@return integer id
local function new_call(name)
  local id = #calls + 1
  local call = { from = name == "collect_fees" and 0 or math.random(ACCOUNTS), has_token = math.random(3) == 1 }
  call.line = ('CALL %s {"from":%d,"to":%d,"id":%d}%s'):format(name, call.from, math.random(ACCOUNTS), id,
    call.has_token and (' TOKEN "t%d"'):format(id) or "")
  call.floor, call.began_s = numbers[call.from].highest, os.time()
  calls[id] = call
  return id
end

---@param reply string
---@return boolean
local function is_temporary(reply)
  return trio.is_interrupted { error = reply:match "^ERR (.*)" } or reply:find "^ERR TransactionConflict" ~= nil or
    reply:find "^ERR TransactionInProgress" ~= nil
end

--- No two calls may see the same state of an account, and a call must see all that were answered before it was sent.
---@param call table
---@param reply string
local function note_reply(call, reply)
  local number, seen = tonumber(reply:match "^OK (%d+)"), numbers[call.from]
  assert(reply:find "^OK" or is_temporary(reply), call.line .. ": " .. reply)
  call.reply = reply
  call.outcome = reply:find "^OK" and "done" or reply:find "may or may not" and "unknown" or "not done"
  if not number then return end
  assert(not seen[number] and number > call.floor, ("%s: a stale read gave %s"):format(call.line, reply))
  seen[number], seen.highest = true, math.max(seen.highest, number)
end

---@param at string
---@param line string
---@return string reply the first that is no temporary error
local function insist(at, line)
  local client <close> = line_client.connect(nodes[at].address)
  return cluster.wait_until(line, function()
    local reply = client:ask("%s", line)
    return not is_temporary(reply) and reply, reply
  end)
end

--- Send many calls and some audits to each node, and cause a fault after the first reply. Repeat calls with tokens.
---@param mix string[] the procedures
---@param victim? string a node that gets no calls
---@param fault? function
local function round(mix, victim, fault)
  local clients, first = {}, #calls + 1
  for _, name in ipairs(NAMES) do
    if name ~= victim then clients[#clients + 1] = line_client.connect(nodes[name].address) end
  end
  for i = 1, 24 do
    for _, client in ipairs(clients) do
      local id = new_call(mix[i % #mix + 1])
      client:send("#%d %s", id, calls[id].line)
      if i == 12 then client:send("#audit %s", AUDIT) end
      if i % 8 == 0 then client:send("#audit %s", (AUDIT:gsub("audit", "total"))) end
    end
  end
  for c, client in ipairs(clients) do
    for i = 1, 28 do
      local tag, reply = client:reply():match "^#(%w+) (.*)"
      assert(tag ~= "audit" or reply == TOTAL or is_temporary(reply), reply)
      if tag ~= "audit" then note_reply(calls[tonumber(tag)], reply) end
      if fault and c == 1 and i == 1 then fault() end
    end
    client:close()
  end
  for id = first, #calls do
    local call = calls[id]
    if call.has_token and (call.outcome ~= "done" or id % 4 == 0) then
      local reply = insist(victim == "n1" and "n2" or "n1", call.line)
      if call.outcome == "done" then assert.are.equal(call.reply, reply) else note_reply(call, reply) end
    end
  end
end

local function expect_one_receipt_for_each_call()
  local times = {}
  assert.are.equal(TOTAL, insist("n1", AUDIT))
  for account = 0, ACCOUNTS do
    for id, count in must("n1", ("QUERY Receipts WHERE Id = %d CONSISTENT"):format(account))
      :gmatch '"Call":(%d+),"Id":%d+,"Times":(%d+)' do
      times[tonumber(id)] = tonumber(count)
    end
  end
  for id, call in ipairs(calls) do
    local expected = call.outcome == "done" and 1 or call.outcome == "unknown" and times[id] and 1 or nil
    assert.are.equal(expected, times[id], call.line .. " is " .. call.outcome)
  end
  cluster.says(must("n1", "CHECK"), '"ok":true')
end

--- Go on until the nodes have counted each way to a commit.
local function use_every_way()
  cluster.wait_until("every way to a commit was taken", function()
    local direct, relayed, shared, fetched = 0, 0, 0, 0
    round { "pay_fee" }
    round(MIX)
    for _, name in ipairs(NAMES) do
      local stats = cluster.ask(name, "STATS")
      direct = direct + (stats.procedures and stats.procedures.direct_runs or 0)
      fetched = fetched + (stats.procedures and stats.procedures.fetched_reads or 0)
      relayed, shared = relayed + stats.relayed_reads, shared + stats.shared_adds
    end
    return direct > 0 and fetched > 0 and relayed > fetched and shared > 0,
      ("%d, %d, %d and %d"):format(direct, fetched, relayed, shared)
  end)
end

---@param account integer
local function move_partition_of(account)
  local place = cluster.ask("n1", ('RING WHERE Accounts {"Id":%d}'):format(account))
  if place.partition == 0 then return move_partition_of(account + 1) end
  round(MIX, nil, function()
    must("n1", ("RING MOVE %d %s"):format(place.partition, place.group == "g0" and "g1" or "g0"))
  end)
  cluster.wait_until("the partition has moved", function()
    round(MIX)
    return #cluster.ask("n1", "RING").moves == 0
  end)
end

--- Kill a node while calls are under way, and start it with this build.
---@param name string
local function kill_and_start(name)
  round(MIX, name, function() cluster.kill(name) end)
  ring.programs[name] = nil
  ring.start(name)
  cluster.wait_until_safe(name)
  round(MIX)
end

---@param name string
local function surroundings_of(name) return ("%s/%s.clock"):format(folder, name) end

---@param victim? string the node that reaches no other from now on
local function isolate(victim)
  for _, from in ipairs(NAMES) do
    local ports = {}
    for _, to in ipairs(NAMES) do
      if (from == victim) ~= (to == victim) then ports[#ports + 1] = tonumber(nodes[to].peer:match "%d+$") end
    end
    surroundings.cut_links(surroundings_of(from), ports)
  end
end

--- Make calls until some have used fetched reads.
---@param victim? string a node that gets no calls
local function until_fetched(victim)
  local function count()
    local sum = 0
    for _, name in ipairs(NAMES) do
      sum = sum + (name ~= victim and (cluster.ask(name, "STATS").procedures or {}).fetched_reads or 0)
    end
    return sum
  end
  local before = count()
  cluster.wait_until("calls use fetched reads", function()
    round(SCOUTING_MIX, victim)
    return count() > before
  end)
end

--- The restored bank must pass its audit, and a repeated call must count once, whether or not the restore has it.
---@param store Archive
---@param at_ms? integer without it, the restore must have every call
local function expect_restored(store, at_ms)
  store:run("restore", "restored" .. (at_ms and " --at " .. archive.format_time(at_ms) or ""))
  nodes.restored = assert(server.start(folder .. "/restored.log", "--data", folder .. "/restored",
    "--scripts", folder .. "/restored/scripts", "--trigger-time-ms", "120000"))
  local client <close> = line_client.connect(nodes.restored.address)
  assert.are.equal(TOTAL, client:ask(AUDIT))
  for id, call in ipairs(calls) do
    local get = ('GET Receipts {"Id":%d,"Call":%d}'):format(call.from, id)
    local is_restored = client:ask(get):find '"Times":1}'
    assert(is_restored or at_ms or call.outcome ~= "done", call.line .. " is lost")
    if call.has_token and call.began_s > os.time() - 500 then -- A token lasts ten minutes.
      local reply = client:ask(call.line)
      if is_restored then assert.are.equal(call.reply, reply) end
      cluster.says(client:ask(get), '"Times":1}')
    end
  end
  cluster.stop "restored"
  nodes.restored = nil
  server.remove(folder .. "/restored")
end

---@param program? string
---@param is_surrounded? boolean whether clocks can be set and links cut
local function open_bank(program, is_surrounded)
  local scripts = scratch.scripts {
    ["bank.lua"] = BANK:gsub("%$(%u+)", { ACCOUNTS = ACCOUNTS, BALANCE = BALANCE }),
    ["accounts.lua"] = 'return { table = "Accounts", partition_key = "Id:N" }',
    ["receipts.lua"] = 'return { table = "Receipts", partition_key = "Id:N", sort_key = "Call:N" }',
  }
  folder, nodes = ring.open("--partitions", "8", "--scripts", scripts, "--groups", "1",
    "--trigger-time-ms", "120000")
  for _, name in ipairs(NAMES) do ring.programs[name] = program end
  if is_surrounded then
    for _, name in ipairs(NAMES) do surroundings.set_clock(surroundings_of(name), 0) end
    isolate(nil)
  end
  ring.start_in_zones(3)
  assert.are.equal(3, #ring.wait_for_balance("n1", 3).groups)
  cluster.wait_until_safe "n1"
  must("n1", "RING PAUSE")
  calls, numbers = {}, {}
  for id = 0, ACCOUNTS do
    must("n1", ('PUT Accounts {"Id":%d,"Cents":%d,"Calls":0}'):format(id, BALANCE))
    numbers[id] = { highest = 0 }
  end
end

describe("the calls of a bank on a ring are serializable and happen once #long", function()
  after_each(function()
    ring.close()
    scratch.clean()
  end)

  it("while leaders are killed and partitions move", function()
    open_bank()
    use_every_way()
    for _ = 1, ROUNDS do
      for account = 0, 1 do
        kill_and_start(cluster.ask("n1", ('RING WHERE Accounts {"Id":%d}'):format(account)).leader or "n1")
        move_partition_of(account)
      end
    end
    expect_one_receipt_for_each_call()
  end)

  it("if they scout, in restores from the archive, and while links are cut and clocks are wrong", function()
    open_bank(nil, true)
    local store, connect, amid_calls_ms = archive.open(folder), "--once --connect " .. nodes.n1.address, nil
    local function archive_once()
      cluster.wait_until("the archive is complete", function()
        local said, code = store:execute("archive run", connect)
        return code == 0, said
      end)
    end
    archive_once()
    until_fetched()
    round(SCOUTING_MIX, nil, function() amid_calls_ms = archive.now_ms() end)

    local victim = cluster.ask("n1", 'RING WHERE Accounts {"Id":1}').leader or "n1"
    round(SCOUTING_MIX, victim, function() isolate(victim) end)
    until_fetched(victim)
    cluster.wait_until("the node is cut off", function() return cluster.ask(victim, "HEALTH").safe == false end)
    isolate(nil)
    cluster.wait_until_safe(victim)
    archive_once()
    expect_restored(store, amid_calls_ms)
    expect_restored(store)

    victim = cluster.ask("n1", 'RING WHERE Accounts {"Id":1}').leader or "n1"
    for _, ahead_s in ipairs { 3600, -3600 } do
      round(SCOUTING_MIX, nil, function() surroundings.set_clock(surroundings_of(victim), ahead_s) end)
      until_fetched()
    end
    surroundings.set_clock(surroundings_of(victim), 0)
    expect_one_receipt_for_each_call()
  end)

  if not PREVIOUS then return pending "upgrades need PL_PREVIOUS #long" end

  it("while the nodes are upgraded one at a time #direct #upgrade", function()
    open_bank(PREVIOUS)
    for i, name in ipairs(NAMES) do
      kill_and_start(name)
      if i == 2 then move_partition_of(0) end
    end
    use_every_way()
    expect_one_receipt_for_each_call()
  end)
end)
