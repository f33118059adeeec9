--- Many callers mix calls, keys, subscriptions and sign-outs on a ring, while its modules are reloaded and its nodes
-- are killed. Nobody gets another's result, each key takes effect once, and an ended session gets nothing new.
local accounts = require "accounts"
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local socket = require "socket"

local NODES, GROUPS, USERS = 3, 3, 10
local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or os.getenv "PL_QUICK" and 1 or 6
local SEED = tonumber(os.getenv "PL_SEED") or os.time()

local TRANSIENT = { NotLeaderException = true, ServiceUnavailable = true, TransactionConflictException = true,
  InternalServerError = true, TransactionInProgressException = true, RequestLimitExceeded = true }
local NO_SESSION = "^ERR MissingAuthenticationTokenException"

local nodes, scripts, users, is_ending

--- Send a line to any node, until it has a lasting answer. Only a user's coroutine can call this.
local function ask(line)
  while true do
    local node = nodes["n" .. math.random(NODES)]
    local connection = not node.down and socket.connect(node.address:match "^(.*):(%d+)$")
    if connection then
      connection:send(line .. "\n")
      coroutine.yield(connection)
      local reply = connection:receive()
      connection:close()
      if reply and not TRANSIENT[reply:match "^ERR (%a+)"] then return reply end
    end
  end
end

local function public(user, name, args, client)
  client = client or {}
  client.session = client.session or user.session
  return ask(accounts.line(name, args, client))
end

local function sign_in(user)
  user.session, user.keys = accounts.result(ask(('CALL admit {"name":"%s"}'):format(user.name))), {}
end

local STEPS = {}

-- All users choose the same keys and arguments.
function STEPS.note(user)
  local key = "key" .. #user.keys + 1
  local reply = public(user, "note", { text = key }, { key = key })
  assert.are.equal(('OK "%s:%s"'):format(user.name, key), reply)
  user.keys[#user.keys + 1], user.notes[#user.notes + 1] = key, accounts.result(reply)
end

function STEPS.repeat_a_key(user)
  local key = user.keys[math.random(#user.keys + 1)]
  if not key then return end
  assert.are.equal(('OK "%s:%s"'):format(user.name, key), public(user, "note", { text = key }, { key = key }))
end

function STEPS.follow_own_notes(user)
  local update = accounts.result(public(user, "mine", {}, { seen = user.seen, wait_ms = 30 }))
  user.seen, user.shown = update.version, update.result or user.shown
  assert.are.equal(table.concat(user.notes, " "), table.concat(user.shown, " "))
end

local posts = 0 -- that were acknowledged

function STEPS.post(user)
  user.posts = user.posts + 1
  assert.matches("^OK", ask(('CALL post {"board":"hall","text":"t"} TOKEN "%s-%d"'):format(user.name, user.posts)))
  posts = posts + 1
end

function STEPS.follow_the_board(user)
  local at_least = posts
  local update = accounts.result(public(user, "board", { board = "hall" }, { seen = user.board_seen, wait_ms = 100 }))
  user.board_seen, user.board = update.version, update.result or user.board
  assert(#user.board >= at_least, ("%d posts are shown after %d"):format(#user.board, at_least))
end

function STEPS.try_what_is_forbidden(user)
  assert.matches("^ERR ResourceNotFoundException", public(user, "admit", { name = "root" }))
  local forged = users[math.random(USERS)].name ~= user.name and "cm9vdA." .. user.session:match "%.(.*)" or ""
  assert.matches(NO_SESSION, public(user, "board", { board = "hall" }, { session = forged, seen = "", wait_ms = 30 }))
end

function STEPS.sign_out(user)
  assert.are.equal("OK", public(user, "log_out", {}, { key = "out" }))
  STEPS.repeat_a_key(user)
  assert.matches(NO_SESSION, public(user, "note", { text = "late" }, { key = "late" }))
  assert.matches(NO_SESSION, public(user, "board", { board = "hall" }, { seen = "", wait_ms = 30 }))
  sign_in(user)
end

local CHOICES = { "note", "note", "repeat_a_key", "follow_own_notes", "post", "follow_the_board", "follow_the_board",
  "try_what_is_forbidden", "sign_out" }

local function live(user)
  sign_in(user)
  repeat STEPS[CHOICES[math.random(#CHOICES)]](user) until is_ending
  STEPS.follow_own_notes(user)
end

local function resume(user)
  local is_well, connection = coroutine.resume(user.thread, user)
  assert(is_well, ("%s: %s"):format(user.name, type(connection) == "table" and connection.message or connection))
  user.connection = connection
end

--- Returns true once all users have ended.
local function run_users(seconds)
  local ends = socket.gettime() + seconds
  repeat
    local connections, user_of = {}, {}
    for _, user in ipairs(users) do
      if user.connection then connections[#connections + 1], user_of[user.connection] = user.connection, user end
    end
    if #connections == 0 then return true end
    for _, ready in ipairs((socket.select(connections, nil, 0.02))) do resume(user_of[ready]) end
  until socket.gettime() > ends
end

local function total(name)
  local sum = 0
  for _, node in pairs(nodes) do
    local client <close> = line_client.connect(node.address)
    sum = sum + (client:ask "STATS":match('"procedures":{[^}]-"' .. name .. '":(%d+)') or 0)
  end
  return sum
end

describe(("callers on a ring (PL_SEED=%d) #direct"):format(SEED), function()
  lazy_setup(function()
    math.randomseed(SEED)
    scripts = scratch.scripts(accounts.modules())
    nodes = select(2, ring.open("--partitions", "8", "--scripts", scripts))
    ring.start_in_zones(NODES)
    ring.wait_for_balance("n1", NODES)
    ring.must("n1", "RING GROUPS " .. GROUPS)
    ring.wait_for_spread_leaders "n1"
  end)

  lazy_teardown(function()
    ring.close()
    scratch.clean()
  end)

  it("wait without polling for sessions of other groups", function()
    local client <close> = line_client.connect(nodes.n1.address)
    local viewers = {}
    for i = 1, USERS do
      local asked = { session = accounts.result(client:ask('CALL admit {"name":"viewer%d"}', i)), seen = "" }
      asked.seen = accounts.result(client:ask("%s", accounts.line("board", { board = "quiet" }, asked))).version
      asked.wait_ms = 600000
      viewers[i] = line_client.connect(nodes.n2.address):send("%s", accounts.line("board", { board = "quiet" }, asked))
    end
    cluster.wait_until("all viewers wait, and none runs", function()
      local calls = total "calls"
      socket.sleep(1.5)
      return total "waiting" == USERS and total "calls" == calls
    end)
    assert.matches("^OK", client:ask 'CALL post {"board":"quiet","text":"hi"}')
    for _, viewer in ipairs(viewers) do
      scratch.same({ "hi" }, accounts.result((viewer:reply())).result)
      viewer:close()
    end
  end)

  it("keep apart through reloads and kills", function()
    users = {}
    for i = 1, USERS do
      users[i] = { name = "user" .. i, notes = {}, posts = 0, seen = "", board_seen = "",
        thread = coroutine.create(live) }
    end
    for _, user in ipairs(users) do resume(user) end
    for round = 1, ROUNDS do
      local victim = "n" .. math.random(NODES)
      run_users(1)
      scratch.write_scripts(scripts,
        { ["round.lua"] = ("return { procedures = { round%d = function() end } }"):format(round) })
      ring.must("n1", "RELOAD")
      run_users(1)
      cluster.kill(victim)
      run_users(2)
      ring.start(victim)
      cluster.wait_until_safe(victim)
    end
    is_ending = true
    cluster.wait_until("all users have ended", function() return run_users(0.2) end)
    assert(posts > 0 and #users[1].notes + #users[2].notes + #users[3].notes + #users[4].notes > 0)
  end)
end)

describe("callers on a ring with nodes of the previous release #long #upgrade", function()
  it("are never taken for trusted clients", function()
    local previous = os.getenv "PL_PREVIOUS"
    if not previous then return pending "PL_PREVIOUS is not set" end
    scripts = scratch.scripts { ["things.lua"] = [[return { table = "Things", partition_key = "Id:S",
      procedures = { private = function(db, key) db:put("Things", key) end } }]] }
    nodes = select(2, ring.open("--voters", "1", "--partitions", "8", "--scripts", scripts))
    finally(function()
      ring.close()
      scratch.clean()
    end)
    ring.programs, ring.keeps_default.n2 = { n1 = previous }, true
    ring.start("n1", "--ring", "--bootstrap-expect", "1")
    ring.wait_for_balance("n1", 1)
    ring.start "n2"
    local client <close> = line_client.connect(nodes.n2.address)
    for _, groups in ipairs { 1, 2 } do
      ring.must("n1", "RING GROUPS " .. groups)
      ring.wait_for_balance("n1", 2)
      for id = 1, 20 do
        assert.matches("^ERR", client:ask("%s", accounts.line("private", { Id = tostring(id) })))
        assert.matches("^ERR", client:ask('CALL private {"Id":"%d"} AS "ann"', id))
      end
    end
    assert.matches('"count":0', client:ask "COUNT Things CONSISTENT")
  end)
end)
