--- Tokens that are stored with their items, behind a pointer. The upgrade needs PL_PREVIOUS.
local archive = require "archive"
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local surroundings = require "surroundings"
local trio = require "trio"

local must, says = ring.must, cluster.says
local TOKENS = 16 -- enough that each group has the hashes of some
local MODULE = [[return { table = "Things", partition_key = "P:N", procedures = {
  add = function(db, args)
    local count = ((db:get("Things", { P = args.key }) or {}).N or 0) + 1
    -- WAIT
    if args.fails then error "refused" end
    db:put("Things", { P = args.key, N = count })
    return count
  end,
}, jobs = { again = { cron = "0 0 29 2 *", run = function(db)
  local order = db:get("Things", { P = -1 })
  for i = 2, order.Tokens, 2 do assert(db:call("add", { key = order.Key }, { token = "a" .. i })) end
end } } }]]
local folder, nodes, keys, client, has_faults

local function connect(address)
  if client then client:close() end
  client = address and line_client.connect(address)
end

local function set_groups(count)
  must("n1", "RING GROUPS " .. count)
  cluster.wait_until(count .. " groups are in balance", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == count, now.step
  end)
end

local function where(key) return cluster.ask("n1", ('RING WHERE Things {"P":%d}'):format(key)) end

local function surroundings_of(name) return ("%s/%s.clock"):format(folder, name) end

--- Two groups with different leaders, on two nodes or with three `voters` on three. `keys` gets one key of each group.
local function found(program, wait, voters)
  folder, nodes = ring.open("--groups", "0", "--voters", tostring(voters or 1), "--partitions", "8", "--scripts",
    scratch.scripts { ["things.lua"] = MODULE:gsub("%-%- WAIT", wait or "") })
  ring.programs = { n1 = program, n2 = program }
  for i = 1, 3 do surroundings.set_clock(surroundings_of("n" .. i), 0) end
  ring.start("n1", "--ring", "--bootstrap-expect", "1")
  ring.start "n2"
  if voters then ring.start "n3" end
  ring.wait_for_balance("n1", voters or 2)
  set_groups(2)
  must("n1", "RING PAUSE")
  keys, has_faults = {}, false
  for key = 1, math.huge do
    keys[where(key).group == "g0" and 1 or 2] = key
    if keys[1] and keys[2] then break end
  end
  connect(nodes.n1.address)
end

local function request(round, i, key)
  return (i % 2 == 0 and 'CALL add {"key":KEY} TOKEN "%s%d"'
    or 'TRANSACT TOKEN "%s%d" [{"update":"Things","key":{"P":KEY},"set":"ADD N 1"}]'):gsub("KEY", key):format(round, i)
end

--- After a fault, a request with a token is repeated until no failover interrupts it.
local function ask(line)
  return cluster.wait_until(line, function()
    local said = client:ask("%s", line)
    return not (has_faults and trio.is_interrupted { error = said:match "^ERR (.*)" }) and said, said
  end)
end

--- Use each token of a round, and return the replies. All must begin with `expected`.
local function use(round, key, expected)
  local replies = {}
  for i = 1, TOKENS do
    replies[i] = ask(request(round, i, key))
    assert.matches("^" .. (expected or "OK"), replies[i])
  end
  return replies
end

local function expect_once(round, replies, total)
  assert.are.same(replies, use(round, keys[2]))
  use(round, keys[1], "ERR IdempotentParameterMismatchException")
  says(ask(('GET Things {"P":%d} CONSISTENT'):format(keys[2])), ('"N":%d,'):format(total))
end

--- A node's metrics can lag behind its replies.
local function attempts()
  local sum = 0
  server.execute "sleep 0.3"
  for name in pairs(nodes) do sum = sum + cluster.ask(name, "STATS").commit_attempts end
  return sum
end

--- Until the node has learned the procedure's key and that there are pointers. Returns how often it has added.
local function use_until_local(round)
  local rounds = 0
  cluster.wait_until("no token needs a commit across groups", function()
    local before = attempts()
    rounds = rounds + 1
    for i, key in ipairs(keys) do use(("%s%d-%d-"):format(round or "warm", rounds, i), key) end
    return attempts() == before
  end)
  return rounds * TOKENS
end

--- Whether g0 writes its item of a transaction across groups in one log entry. With a stored lock it needs more.
local function has_own_items()
  local function entries()
    server.execute "sleep 0.3"
    return cluster.ask(where(keys[1]).leader, "STATS").applied_entry
  end
  local before = entries()
  for _ = 1, TOKENS do
    assert.matches("^OK", ask(('TRANSACT [{"update":"Things","key":{"P":%d},"set":"ADD N 1"},' ..
      '{"check":"Things","key":{"P":%d},"if":"N > 0"}]'):format(keys[1], keys[2])))
  end
  return (entries() - before) // TOKENS == 1
end

local function set_minutes(minutes)
  has_faults = true
  for name in pairs(nodes) do surroundings.set_suspended(surroundings_of(name), 60 * minutes) end
end

--- Go to a time at which the pointers of minute 0 have expired, and the tokens of minute 8 have not.
local function outlive_first_pointers()
  set_minutes(16)
  cluster.wait_until("the first tokens have expired", function()
    for i = 1, TOKENS do
      if not ask(request("warm1-2-", i, keys[1])):find "^OK" then return false end
    end
    return true
  end)
end

local function run(...)
  local said, code = server.run(...)
  assert.are.equal(0, code, said)
  return said
end

describe("tokens in a ring #long #direct", function()
  after_each(function()
    connect(nil)
    ring.close()
    scratch.clean()
  end)

  it("commit with their items, and count once at any node, in a job, after a salvage and in one group", function()
    found()
    assert.is_nil(cluster.ask("n1", "RING").can_upgrade)
    local total = use_until_local() + TOKENS
    for i = 1, TOKENS do
      says(client:ask('CALL add {"key":%d,"fails":true} TOKEN "a%d"', keys[i % 3 % 2 + 1], i), "refused")
    end
    local replies = use("a", keys[2])
    connect(nodes.n2.address)
    must("n1", ('PUT Things {"P":-1,"Tokens":%d,"Key":%d}'):format(TOKENS, keys[2]))
    must("n1", "JOB again")
    expect_once("a", replies, total)
    says(must("n1", "CHECK"), '"fault_count":0')

    run("backup", "--connect", nodes.n1.address, folder .. "/backup")
    says(run("check", folder .. "/backup"), "ring-transactions")
    run("restore", folder .. "/backup", folder .. "/restored")
    run("backup", "--salvage", "--data", folder .. "/restored", folder .. "/salvage")
    run("restore", folder .. "/salvage", folder .. "/salvaged")
    local restored = assert(server.start(folder .. "/restored.log", "--data", folder .. "/salvaged"))
    finally(function() restored:stop() end)
    connect(restored.address)
    expect_once("a", replies, total)

    must("n1", "RING RESUME")
    set_groups(1)
    connect(nodes.n1.address)
    expect_once("a", replies, total)
  end)

  it("are not overtaken by a later write of their connection", function()
    found()
    use_until_local()
    for i = 1, TOKENS do
      client:send('%s\nPUT Things {"P":%d,"N":-7}', request("b", i, keys[2]), keys[2])
      for _ = 1, 2 do assert.matches("^OK", (client:reply())) end
      says(client:ask('GET Things {"P":%d} CONSISTENT', keys[2]), '"N":-7')
    end
  end)

  it("count once for calls that wait, and for their repetitions at another node", function()
    found(nil, "if args.after and count <= args.after then db:wait() end")
    local total = use_until_local()
    local other <close> = line_client.connect(nodes.n2.address)
    local line = '#%d CALL add {"key":%d,"after":%d} TOKEN "w%d" WAIT 60000'
    for _, each in ipairs { client, other } do
      for i = 1, TOKENS do each:send(line, i, keys[2], total + 1, i) end
    end
    must("n1", ('CALL add {"key":%d}'):format(keys[2]))
    for _, each in ipairs { client, other } do
      for _ = 1, TOKENS do assert.matches("^#%d+ OK", (each:reply())) end
    end
    says(client:ask('GET Things {"P":%d} CONSISTENT', keys[2]), ('"N":%d,'):format(total + 1 + TOKENS))
  end)

  it("are not sent to the group of a predicted key while that has no leader", function()
    found()
    use_until_local()
    local survivor, lost = where(keys[1]).leader, where(keys[2]).leader
    connect(nodes[survivor].address)
    use("learn1-", keys[1])
    use("learn2-", keys[2])
    cluster.kill(lost)
    cluster.wait_until("the loss is noticed", function() return client:ask "RING":find '"missing":%["' end)
    says(client:ask('GET Things {"P":%d} CONSISTENT', keys[2]), "ERR")
    local replies = {}
    for _, key in ipairs { keys[2], keys[1] } do
      for i = 1, TOKENS do client:send("#%d %s", i, request("c", 2 * i, key)) end
      for _ = 1, TOKENS do replies[#replies + 1] = client:reply() end
    end
    says(table.concat(replies, "\n"), " OK")
  end)

  it("are not sent to a group whose disk is full, where they can still delete", function()
    found()
    use_until_local()
    local full, round = where(keys[2]).leader, 0
    local delete = 'TRANSACT TOKEN "delete%d" [{"delete":"Things","key":{"P":%d}}]'
    for i = 1, TOKENS do
      says(client:ask('CALL add {"key":%d,"fails":true} TOKEN "delete%d"', keys[1], i), "refused")
    end
    surroundings.fill_disk(surroundings_of(full), true)
    cluster.wait_until("a token that the full group has refused works in the other", function()
      round = round + 1
      return ask(request("full", 2 * round + 1, keys[2])):find "^ERR StorageFullException" and
        ask(request("full", 2 * round + 1, keys[1])):find "^OK"
    end)
    for i = 1, 2 * TOKENS do assert.matches("^OK", client:ask(delete, i, keys[i % 2 + 1])) end
  end)

  it("last ten minutes from the commit of a call that was parked for eight", function()
    found(nil, "if args.after and count <= args.after then db:wait() end")
    local total = use_until_local()
    local other <close> = line_client.connect(nodes.n1.address)
    for i = 1, TOKENS do
      other:send('#%d CALL add {"key":%d,"after":%d} TOKEN "parked%d" WAIT 600000', i, keys[2], total + 1, i)
    end
    cluster.wait_until("all calls are parked at their item", function()
      local said = must(where(keys[2]).leader, "STATS")
      return said:find('"waiting":' .. TOKENS), said
    end)
    set_minutes(8)
    assert.matches("^OK", ask(request("wake", 1, keys[2])))
    for _ = 1, TOKENS do assert.matches("^#%d+ OK", (other:reply())) end
    outlive_first_pointers()
    use("parked", keys[1], "ERR IdempotentParameterMismatchException")
    says(ask(('GET Things {"P":%d} CONSISTENT'):format(keys[2])), ('"N":%d,'):format(total + 1 + TOKENS))
  end)

  it("last ten minutes from the commit of a request that was lost for eight", function()
    found(nil, 'if os.time() < (args.from or 0) then error "too early" end', 3)
    has_faults = true
    local sender, home = where(keys[1]).leader, where(keys[2]).leader
    if sender == home then sender = home == "n1" and "n2" or "n1" end
    connect(nodes[sender].address)
    local total = use_until_local() + TOKENS
    local line = ('CALL add {"key":%d,"from":%d} TOKEN "lost%%d"'):format(keys[2], os.time() + 8 * 60 - 1)
    server.pause(nodes[home].pid)
    for i = 1, TOKENS do client:send("#%d %s", i, line:format(i)) end
    server.execute "sleep 0.1" -- enough for the pointers, and too short for an election
    set_minutes(8)
    cluster.kill(home)
    local unanswered = {}
    for _ = 1, TOKENS do unanswered[#unanswered + 1] = client:reply():match "^#(%d+) ERR" end
    for _, i in ipairs(unanswered) do assert.matches("^OK", ask(line:format(i))) end
    outlive_first_pointers()
    use("lost", keys[1], "ERR IdempotentParameterMismatchException")
    says(ask(('GET Things {"P":%d} CONSISTENT'):format(keys[2])), ('"N":%d,'):format(total))
  end)

  it("count once after a restore from the archive, a kill, a move and a jump of either clock", function()
    found()
    local copy, restored = archive.open(folder), nil
    finally(function()
      copy:close()
      if restored then restored:stop() end
    end)
    local archiver = copy:start(nodes.n1.address)
    cluster.wait_until("the archive has a base", function() return (copy:timelines()[1] or {}).bases == 1 end)
    local total = use_until_local() + TOKENS
    local replies = use("a", keys[2])
    local written_ms = archive.now_ms()
    use("later", keys[1])
    copy:wait_for_time(written_ms)
    copy:stop(archiver)
    copy:run("restore", "restored")
    restored = assert(server.start(folder .. "/restored.log", "--data", folder .. "/restored"))
    connect(restored.address)
    expect_once("a", replies, total)

    has_faults = true
    for _, name in ipairs { "n1", "n2" } do
      cluster.kill(name)
      ring.start(name)
    end
    connect(nodes.n1.address)
    expect_once("a", replies, total)
    for _, name in ipairs { "n1", "n2" } do
      surroundings.set_clock(surroundings_of(name), 3600)
      total = total + use_until_local(name)
      cluster.wait_until("own items need no stored lock", has_own_items)
      expect_once("a", replies, total)
      surroundings.set_clock(surroundings_of(name), 0)
    end
    must("n1", "RING RESUME")
    set_groups(3)
    expect_once("a", replies, total)
  end)

  it("count once across an upgrade #upgrade", function()
    local previous = os.getenv "PL_PREVIOUS"
    if not previous then return pending "it needs PL_PREVIOUS" end
    local function restart(name, program)
      cluster.stop(name)
      ring.programs[name] = program
      ring.start(name)
      cluster.wait_until("both groups answer", function()
        return select(2, server.run("shell", "--connect", nodes.n1.address, "-c", "COUNT Things CONSISTENT")) == 0
      end)
      connect(nodes.n1.address)
    end
    found(previous)
    local old = use("old", keys[2])
    restart "n1"
    local mixed = use("mixed", keys[2])
    restart "n2"
    local new = use("new", keys[2])
    restart("n2", previous)
    expect_once("new", new, 3 * TOKENS)
    restart "n2"
    local total = use_until_local() + 3 * TOKENS
    cluster.wait_until("own items need no stored lock", has_own_items)
    for round, replies in pairs { old = old, mixed = mixed, new = new } do expect_once(round, replies, total) end
  end)
end)
