--- On six nodes, no subscriber gets an older result after a newer one, and each ends with the current result.
-- No wait ends by itself here, so a missed change makes a test time out.
local cluster = require "cluster"
local line_client = require "line_client"
local perilune = require "perilune"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local socket = require "socket"

local NODES, PARTITIONS, GROUPS, USERS = 6, 8, 3, 12
local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or os.getenv "PL_QUICK" and 1 or 6
local SEED = tonumber(os.getenv "PL_SEED") or os.time()

local TRANSIENT = { NotLeaderException = true, ServiceUnavailable = true, TransactionConflictException = true }

-- `bump` keeps a user's N equal to that of the first post in the user's room. No node can predict the room of `feed`.
local function modules(release, migrations)
  return { ["users.lua"] = 'return { table = "Users", partition_key = "Id:N" }', ["posts.lua"] = ([[
    local RELEASE = %d
    local function view(db, room, user)
      local posts = db:query_page("Posts", { Room = room }).items
      return { n = posts[1].N, user_n = user and user.N, name = user and user.Name, count = #posts,
        shape = posts[1].Shape, release = RELEASE }
    end
    return { table = "Posts", partition_key = "Room:N", sort_key = "No:N", ttl = "Ends", migrations = %s, procedures = {
      release = function() return RELEASE end,
      room = function(db, args) return view(db, args.id * 37) end,
      feed = function(db, args)
        local user = db:get("Users", { Id = args.id })
        return view(db, user.Room, user)
      end,
      bump = function(db, args)
        db:update("Users", { Id = args.id }, "ADD N 1")
        db:update("Posts", { Room = args.id * 37, No = 1 }, "ADD N 1")
      end,
    } }]]):format(release, migrations or "nil") }
end

local nodes, scripts, db, subscribers, writers
local newest = {} -- by user: the highest N that any subscriber has received

--- A client has one request under way. After a broken connection it takes any node that is up.
local function send(client)
  while not client.socket do
    local node = nodes["n" .. math.random(NODES)]
    client.socket = not node.down and assert(socket.connect(node.address:match "^(.*):(%d+)$"))
  end
  client.is_busy, client.at_least = true, newest[client.id]
  client.socket:send(client.name and ('CALL %s {"id":%d} SEEN "%s" WAIT 600000\n'):format(client.name, client.id,
    client.seen) or ('CALL bump {"id":%d}\n'):format(math.random(USERS)))
end

local function check_update(subscriber, line)
  local update = perilune.json.decode(line:sub(4))
  local result, old = assert(update.result, line), subscriber.result
  assert(update.version ~= subscriber.seen, "a result came twice: " .. line)
  assert(result.n >= subscriber.at_least and result.shape >= (old.shape or 0), "an older result: " .. line)
  assert(result.n == (result.user_n or result.n), "a part of the result is stale: " .. line)
  subscriber.seen, subscriber.result = update.version, result
  newest[subscriber.id] = math.max(newest[subscriber.id], result.n)
end

local function receive(client)
  local line = client.socket:receive()
  client.is_busy = false
  if not line then
    client.socket:close()
    client.socket = nil
  elseif client.name and line:find "^OK" then
    check_update(client, line)
  elseif client.name then
    assert(TRANSIENT[line:match "^ERR (%a+)"], line)
  end
end

local function run_clients(seconds, are_writing)
  local ends = socket.gettime() + seconds
  repeat
    local sockets, client_of = {}, {}
    for _, clients in ipairs { subscribers, writers } do
      for _, client in ipairs(clients) do
        if not client.is_busy and (client.name or are_writing) then send(client) end
        if client.is_busy then sockets[#sockets + 1], client_of[client.socket] = client.socket, client end
      end
    end
    for _, ready in ipairs((socket.select(sockets, nil, 0.02))) do receive(client_of[ready]) end
  until socket.gettime() > ends
end

local function await_all(what, is_right)
  cluster.wait_until("each subscriber has " .. what, function()
    run_clients(0.05)
    for _, subscriber in ipairs(subscribers) do
      if not is_right(subscriber.result, subscriber) then
        return false, ("%s of %d has %s"):format(subscriber.name, subscriber.id,
          perilune.json.encode(subscriber.result))
      end
    end
    return true
  end)
end

local function await_current()
  await_all("the current result", function(result, subscriber)
    local user = db:get("Users", { Id = subscriber.id }, { consistent = true })
    return user and result.n == user.N
  end)
end

local function metric(name)
  local sum = 0
  for _, node in pairs(nodes) do
    local client <close> = line_client.connect(node.address)
    sum = sum + (client:ask("STATS"):match('"procedures":{[^}]-"' .. name .. '":(%d+)') or 0)
  end
  return sum
end

local function await_parked()
  cluster.wait_until("all subscribers wait", function()
    run_clients(0)
    return metric "waiting" == #subscribers
  end)
end

local function kill_and_move()
  local victim = "n" .. math.random(2, NODES)
  run_clients(0.3, true)
  nodes.n1:shell("-c", ("RING MOVE %d g%d"):format(math.random(PARTITIONS - 1), math.random(0, GROUPS - 1)))
  run_clients(0.3 * math.random(), true)
  cluster.kill(victim)
  run_clients(1, true)
  ring.start(victim)
  await_current()
  cluster.wait_until_safe(victim)
end

local function reload(...)
  scratch.write_scripts(scripts, modules(...))
  cluster.wait_until("the modules are reloaded", function() return db:reload() end)
end

local function update_of(line)
  return perilune.json.decode((assert(line:match "^OK (.*)", line)))
end

--- The leader of g0, and another node that leads a group. Each runs a call without reads by itself.
local function two_leaders()
  local first, other
  cluster.wait_until("two nodes lead", function()
    local groups = cluster.ask("n1", "RING").groups
    first, other = nodes[groups[1].leader], nodes[groups[2].leader]
    if other == first then other = nodes[groups[3].leader] end
    return first and other and first ~= other
  end)
  return first, other
end

describe(("live reads on six nodes (PL_SEED=%d) #direct"):format(SEED), function()
  lazy_setup(function()
    math.randomseed(SEED)
    scripts, subscribers, writers = scratch.scripts(modules(1)), {}, { {}, {}, {}, {} }
    nodes = select(2, ring.open("--voters", "3", "--partitions", tostring(PARTITIONS), "--scripts", scripts))
    ring.start_in_zones(NODES)
    ring.wait_for_balance("n1", NODES)
    ring.must("n1", "RING GROUPS " .. GROUPS)
    cluster.wait_until("the groups are in balance", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == GROUPS, now.step
    end)
    db = assert(perilune.connect { nodes.n1.address, timeout_ms = 120000 })
    for id = 1, USERS do
      assert(db:put("Users", { Id = id, Room = id * 37, N = 0 }))
      assert(db:put("Posts", { Room = id * 37, No = 1, N = 0, Shape = 1 }))
      newest[id] = 0
      for _, name in ipairs { "room", "feed", "feed", "feed" } do
        table.insert(subscribers, { name = name, id = id, seen = "", result = {} })
      end
    end
    await_current()
  end)
  lazy_teardown(function()
    ring.close()
    scratch.clean()
  end)

  it("wait in the group of their query", function()
    local count = 1
    -- A call that finds the change by its own poll has no wake-up. That can happen by chance, so this is repeated.
    cluster.wait_until("a write wakes each of them", function()
      await_parked()
      local before = metric "wakeups"
      count = count + 1
      for id = 1, USERS do assert(db:put("Posts", { Room = id * 37, No = count })) end
      await_all("the new post", function(result) return result.count == count end)
      return metric "wakeups" - before >= 0.9 * #subscribers
    end)
  end)

  it("notice a change of the item in another group", function()
    await_parked()
    for id = 1, USERS do assert(db:update("Users", { Id = id }, { set = { Name = "new" } })) end
    await_all("the name", function(result, subscriber) return subscriber.name == "room" or result.name == "new" end)
  end)

  it("write no log entries while they wait for several groups", function()
    local function entries()
      local sum = 0
      for name in pairs(nodes) do sum = sum + (cluster.ask(name, "STATS").log_entries or 0) end
      return sum
    end
    cluster.wait_until("two polls of each add no entry", function()
      local before, calls = entries(), metric "calls"
      run_clients(2.5)
      return metric "calls" - calls >= #subscribers and entries() == before, entries() - before
    end)
  end)

  it("get no result of old modules from a group that is late for a reload", function()
    for round, release in ipairs { 3, 4, 3, 4, 3, 1 } do
      local first, late = two_leaders()
      local admin <close> = line_client.connect(first.address)
      local at_first <close> = line_client.connect(first.address)
      local at_late <close> = line_client.connect(late.address)
      local update = update_of(at_late:ask 'CALL release SEEN ""')
      scratch.write_scripts(scripts, modules(release))
      server.execute("kill -STOP " .. late.pid)
      local is_sent, problem = pcall(function()
        admin:send "RELOAD"
        update = update_of(at_first:ask('CALL release SEEN "%s" WAIT 20000', update.version))
        at_late:send('CALL release SEEN "%s" WAIT %d', update.version, round % 2 * 50)
      end)
      server.execute("kill -CONT " .. late.pid)
      assert(is_sent, problem)
      assert.are.equal(release, update.result)
      assert.are.same({ version = update.version }, update_of(at_late:reply()))
      assert.matches("^OK", admin:reply())
    end
  end)

  it("go on from a version of later modules, as after a restore", function()
    for _, node in pairs(nodes) do
      local client <close> = line_client.connect(node.address)
      local now = update_of(client:ask 'CALL room {"id":1} SEEN ""')
      local same = now.version:sub(1, 32) .. "999999"
      assert.are.same({ version = same }, update_of(client:ask('CALL room {"id":1} SEEN "%s" WAIT 50', same)))
      assert.are.same(now.result, update_of(client:ask('CALL room {"id":1} SEEN "%s"', ("9"):rep(38))).result)
    end
  end)

  it("keep their order under kills and moves, and are woken afterwards", function()
    for round = 1, ROUNDS do
      kill_and_move()
      await_parked()
      for id = 1, USERS do assert(db:call("bump", { id = id }, { token = round .. "/" .. id })) end
      await_current()
    end
    assert.is_true(newest[1] + newest[2] + newest[3] > 3 * ROUNDS) -- so the writers have written too
  end)

  it("follow an expiry", function()
    local count = subscribers[1].result.count
    for id = 1, USERS do assert(db:put("Posts", { Room = id * 37, No = 1e6 })) end
    await_all("the new post", function(result) return result.count == count + 1 end)
    for id = 1, USERS do assert(db:put("Posts", { Room = id * 37, No = 1e6, Ends = os.time() + 2 })) end
    kill_and_move()
    await_all("lost that post", function(result) return result.count == count end)
  end)

  it("follow a reload and a migration", function()
    await_parked()
    reload(2)
    await_all("the new code's result", function(result) return result.release == 2 end)
    reload(2, '{ { name = "shape", run = function(old) local new = perilune.copy(old) new.Shape = 2 return new end } }')
    kill_and_move()
    await_all("the migrated item", function(result) return result.shape == 2 end)
  end)
end)
