--- Tokens that are stored with their items, behind a pointer. The upgrade needs PL_PREVIOUS_RING.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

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
} }]]
local folder, nodes, keys, client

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

--- Two nodes with a group each. `keys` gets one key of each group.
local function found(program, wait)
  folder, nodes = ring.open("--groups", "0", "--voters", "1", "--partitions", "8", "--scripts",
    scratch.scripts { ["things.lua"] = MODULE:gsub("%-%- WAIT", wait or "") })
  ring.programs = { n1 = program, n2 = program }
  ring.start("n1", "--ring", "--bootstrap-expect", "1")
  ring.start "n2"
  ring.wait_for_balance("n1", 2)
  set_groups(2)
  must("n1", "RING PAUSE")
  keys = {}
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

--- Use each token of a round, and return the replies. All must begin with `expected`.
local function use(round, key, expected)
  local replies = {}
  for i = 1, TOKENS do
    replies[i] = client:ask("%s", request(round, i, key))
    assert.matches("^" .. (expected or "OK"), replies[i])
  end
  return replies
end

local function expect_once(round, replies, total)
  assert.are.same(replies, use(round, keys[2]))
  use(round, keys[1], "ERR IdempotentParameterMismatchException")
  says(client:ask('GET Things {"P":%d} CONSISTENT', keys[2]), ('"N":%d,'):format(total))
end

--- A node's metrics can lag behind its replies.
local function attempts()
  server.execute "sleep 0.3"
  return cluster.ask("n1", "STATS").commit_attempts + cluster.ask("n2", "STATS").commit_attempts
end

--- Until the node has learned the procedure's key and that there are pointers. Returns how often it has added.
local function use_until_local()
  local rounds = 0
  cluster.wait_until("no token needs a commit across groups", function()
    local before = attempts()
    rounds = rounds + 1
    for i, key in ipairs(keys) do use(("warm%d-%d-"):format(rounds, i), key) end
    return attempts() == before
  end)
  return rounds * TOKENS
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

  it("commit with their items, and count once at any node, after a restore and in one group", function()
    found()
    assert.is_nil(cluster.ask("n1", "RING").can_upgrade)
    local total = use_until_local() + TOKENS
    for i = 1, TOKENS do
      says(client:ask('CALL add {"key":%d,"fails":true} TOKEN "a%d"', keys[i % 3 % 2 + 1], i), "refused")
    end
    local replies = use("a", keys[2])
    connect(nodes.n2.address)
    expect_once("a", replies, total)
    says(must("n1", "CHECK"), '"fault_count":0')

    run("backup", "--connect", nodes.n1.address, folder .. "/backup")
    says(run("check", folder .. "/backup"), "ring-transactions")
    run("restore", folder .. "/backup", folder .. "/restored")
    local restored = assert(server.start(folder .. "/restored.log", "--data", folder .. "/restored"))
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

  it("count once across an upgrade, which enables pointers only on request", function()
    local previous = os.getenv "PL_PREVIOUS_RING"
    if not previous then return pending "it needs PL_PREVIOUS_RING" end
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
    assert.matches("^ERR", client:ask "RING UPGRADE")
    local mixed = use("mixed", keys[2])
    restart "n2"
    local new = use("new", keys[2])
    restart("n2", previous)
    expect_once("new", new, 3 * TOKENS)
    restart "n2"
    says(run("ring", "--connect", nodes.n1.address), "perilune ring upgrade")
    run("ring", "upgrade", "--connect", nodes.n2.address)
    assert.is_nil(cluster.ask("n1", "RING").can_upgrade)
    local total = use_until_local() + 3 * TOKENS
    for round, replies in pairs { old = old, mixed = mixed, new = new } do expect_once(round, replies, total) end
  end)
end)
