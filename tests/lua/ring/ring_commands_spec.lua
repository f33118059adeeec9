--- What operators do with a ring of several groups and see of it: `perilune ring` and `perilune node`.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"

local must, says = ring.must, cluster.says
local folder, nodes

local CREATE = 'CREATE Things {"partition_key":"P:S"}'
local CREATE_INDEXED = 'CREATE Indexed {"partition_key":"P:S","indexes":{"ByV":{"partition_key":"V:S"}}}'

--- Run `perilune WORDS` at a node until it says the sentence, and expect this exit code then.
---@param at string
---@param words string
---@param sentence string
---@param code? integer
local function expect(at, words, sentence, code)
  assert.are.equal(code or 0, ring.wait_for_answer(at, words, sentence))
end

---@param group table a row of `groups` in the reply to RING
---@return table<string, boolean> names
local function members_of(group)
  local names = { [group.leader] = true }
  for _, name in ipairs(group.followers) do names[name] = true end
  return names
end

---@param at string
---@param key string
---@return table place
local function where(at, key)
  return cluster.ask(at, ('RING WHERE Things {"P":"%s"}'):format(key))
end

describe("perilune ring", function()
  after_each(ring.close)

  it("says what is wrong with its arguments, and with a server that is in no ring", function()
    folder, nodes = ring.open()
    nodes.alone = assert(server.start(folder .. "/alone.log", "--data", folder .. "/alone"))
    for sentence, words in pairs {
      ["expected wait, where, move, groups, pause, resume or on, found off"] = { "off" },
      ["expected: perilune ring move PARTITION GROUP"] = { "move", "23" },
      ["unexpected argument: now"] = { "pause", "now" },
      ["unexpected argument: 1\nDROP Things"] = { "groups", "1\nDROP Things" },
      ["--timeout is only for perilune ring wait"] = { "--timeout", "1" },
      ["expected a number of seconds after --timeout, found soon"] = { "wait", "--timeout=soon" },
      ["expected --connect, --user, --json, --nodes or --timeout, found --all"] = { "--all" },
      ["--nodes is only for perilune ring wait"] = { "--nodes", "3" },
      ["expected a number from 1 on after --nodes, found 0"] = { "wait", "--nodes=0" },
    } do
      local said, code = server.run("ring", table.unpack(words))
      says(said, sentence)
      assert.are.equal(2, code)
    end
    for request, sentence in pairs {
      ["RING MOVE x g1"] = "expected a partition's number, found 'x'",
      ["RING MOVE 4294967297 g1"] = "expected a partition's number",
      ["RING MOVE 1 2"] = "expected a group, such as g2, found '2'",
      ["RING MOVE 1 g"] = "expected a group",
      ["RING GROUPS 0"] = "expected AUTO, or a number of groups from 1 on",
      ["RING PAUSE now"] = "expected nothing more",
      ["RING WHERE Things"] = "expected the key",
      ['RING WHERE Things {"P":"a"}'] = "ResourceNotFoundException",
      ["RING PAUSE"] = "this server is in no cluster",
    } do
      says(nodes.alone:shell("-c", request), sentence)
    end
    must("alone", CREATE)
    expect("alone", [[ring where Things '{"P":"a"}']], ": the ring is off, so every node has it")
    expect("alone", [[ring where Things '{"Q":"a"}']], "ValidationException", 1)
    expect("alone", "ring on", "restart it with --peer HOST:PORT --found", 1)
    expect("alone", "ring wait --timeout 0", "timed out after 0 s: the ring is off", 1)
  end)

  it("spreads the data, moves a partition, and refuses what cannot be done #threads", function()
    folder, nodes = ring.open("--partitions", "8")
    ring.start_in_zones(3)
    must("n1", CREATE)
    must("n1", CREATE_INDEXED)
    must("n1", 'PUT Things {"P":"a"}')
    ring.start_in_zones(4)
    expect("n4", "ring wait --nodes 4", "balanced: each node holds 4 to 8 of 8 partitions")
    expect("n4", "ring wait --nodes 5 --timeout 0", "timed out after 0 s: 4 of 5 nodes have joined", 1)
    expect("n4", "ring", "The ring is on: 4 nodes, and 8 partitions in 4 groups.\n      0      7  leader, followers\n")
    expect("n4", "node list", "4 nodes in 3 zones: a write is on two disks when it is acknowledged, and any one zone")
    expect("n4", "node list", "n2 is alone in zone b, so it holds all data.")

    expect("n4", "ring pause --json", '"paused":true')
    local groups = ring.wait_for_balance("n4", 4).groups
    local from, to = groups[2], groups[3]
    local partition = from.partitions[1]
    expect("n4", "ring move 1 g99", "there is no group g99", 1)
    expect("n4", "ring move 8 g0", "there is no partition 8: they are numbered from 0 to 7", 1)
    expect("n4", "ring move 0 " .. to.group, "partition 0 has the catalog and the ring metadata", 1)
    expect("n4", "ring groups 9", "this ring can have up to 8 groups", 1)
    cluster.wait_until("the partition has moved", function() -- a stall cancels a move
      expect("n4", ("ring move %d %s"):format(partition, to.group), "OK")
      local now = cluster.ask("n4", "RING")
      return #now.groups[3].partitions == 3 and not now.balanced, now.step
    end)
    expect("n4", "ring wait --timeout 0", "but the ring is paused: see perilune ring resume. 1 move left", 1)
    local row = server.run("ring", "--connect", nodes.n4.address):match("\n  " .. to.group .. "  (%S+)")
    assert.are.same({ "#", 3 }, { row:sub(partition + 1, partition + 1), select(2, row:gsub("#", "")) })
    expect("n4", "ring resume", "OK")
    ring.wait_for_balance("n4", 4)

    expect("n1", "node lead n2", "OK")
    cluster.wait_for("n4", "follows in g")
    expect("n4", [[ring where Things '{"P":"a"}']], ("partition %d, group g"):format(where("n1", "a").partition))
    expect("n4", "ring groups 1", "OK")
    assert.are.equal(1, #ring.wait_for_balance("n4", 4).groups)
    says(must("n4", 'GET Things {"P":"a"} CONSISTENT'), '"a"')
  end)

  it("ends a node whose name another has taken, and does not list one that was removed #long", function()
    folder, nodes = ring.open("--partitions", "8")
    ring.start_in_zones(4)
    ring.wait_for_balance("n4", 4)
    says(cluster.words_of("--data", folder .. "/twin", "--name", "n4", "--peer", "127.0.0.1:0",
      "--join", nodes.n4.peer), "the name n4 is in use")
    cluster.kill "n4"
    assert(os.rename(folder .. "/n4", folder .. "/old"))
    nodes.n4 = nil
    ring.start "n4"
    for i = 4, 1, -1 do
      cluster.wait_until("the new n4 is up", function() return cluster.row("n" .. i, "n4").state == "up" end)
      ring.wait_for_balance("n" .. i, 4)
    end
    cluster.start("old", { "--name", "n4" })
    assert.are.equal(78, cluster.wait_for_end "old")
    cluster.wait_for("old", "n4 was removed from its cluster")

    local leader = ring.wait_for_balance("n1", 4).leader
    local name = leader == "n4" and "n3" or "n4"
    expect(leader, "node remove " .. name, "OK\n")
    for _, row in ipairs(cluster.ask(leader, "NODES")) do assert.are_not.equal("joining", row.state) end
  end)
end)

describe("a ring of six nodes #long", function()
  local groups

  before_each(function()
    folder, nodes = ring.open("--partitions", "16")
    ring.start_in_zones(6)
    must("n1", CREATE)
    groups = ring.wait_for_balance("n6", 6).groups
  end)
  after_each(ring.close)

  it("is watched while groups lack nodes, and removes the leader of g0", function()
    local meta, outside = members_of(groups[1]), {}
    for i = 1, 6 do
      if not meta["n" .. i] then outside[#outside + 1] = "n" .. i end
    end
    local at = outside[1]
    cluster.wait_until_safe(at)
    cluster.kill(outside[2])
    expect(at, "shell -c 'NODE CHECK'", outside[2] .. " is missing", 1)
    expect(at, "node list", ("may fail until %s is back"):format(outside[2]))
    expect(at, "node lead " .. outside[2], "cannot lead, because it is missing", 1)
    ring.start(outside[2])
    cluster.wait_until_safe(at)

    local lost = groups[1].followers
    for _, name in ipairs(lost) do cluster.kill(name) end
    expect(at, "ring --json", '"unconfirmed":true')
    expect(at, "ring wait", "nothing can go on: g0, which plans the ring, has no leader that answers: n", 1)
    expect(at, "node list", "nothing is written to g")
    local host, port = nodes[at].http:match "//(.*):(%d+)"
    local script = ("exec 3<>/dev/tcp/%s/%s; printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3; head -n 1 <&3"):format(host, port)
    cluster.wait_until("GET / is healthy", function()
      local said = server.execute("bash -c " .. server.quote(script))
      return said:find " 200 ", said
    end)
    for _, name in ipairs(lost) do ring.start(name) end
    cluster.wait_until_safe(at)

    local leader = cluster.ask(at, "RING").leader
    expect(at, "node remove " .. leader, "OK\n")
    assert.are.equal(78, cluster.wait_for_end(leader))
    says(cluster.refusal_of(leader), "Other nodes have its data, so its directory can be deleted")
  end)

  it("serves a new table at once at a node outside g0, and keeps an old copy of that node out", function()
    local meta, name = members_of(groups[1]), nil
    for other in pairs(nodes) do name = meta[other] and name or other end
    local client <close> = line_client.connect(nodes[name].address)
    local puts = {}
    for i = 1, 25 do puts[i] = ('{"P":"k%d","S":1}'):format(i) end
    says(client:ask 'CREATE Sorted {"partition_key":"P:S","sort_key":"S:N"}', "OK")
    says(client:ask('BATCH WRITE {"Sorted":{"put":[%s]}}', table.concat(puts, ",")), "OK")
    says(client:ask "COUNT Sorted", '"count":25')

    for i = 1, 25 do puts[i] = ('PUT Sorted {"P":"one","S":%d}'):format(i) end
    for _, scope in ipairs { "ITEM", "KEY" } do
      says(client:ask("ORDER " .. scope), "OK")
      client:send("%s", table.concat(puts, "\n"))
      for _ = 1, #puts do says(client:reply(), "OK") end
      assert.are.equal(scope == "KEY", cluster.ask(name, "STATS").order_waits > 0)
    end

    cluster.stop(name)
    server.execute(("cd %s && cp -r %s old"):format(folder, name))
    ring.start(name)
    -- It gets its lead back only after 30 s. Stopping a leader would bring a new one, which can let the old copy
    -- store entries in the moment before it is refused. Then the directory that is put aside below lacks those.
    cluster.wait_until_safe(name)
    for i = 1, 40 do must(name, ('PUT Things {"P":"k%d"}'):format(i)) end
    cluster.wait_until_safe(name) -- all have heard from it since
    cluster.stop(name)
    server.execute(("cd %s && mv %s new && mv old %s"):format(folder, name, name))
    ring.start(name)
    assert.are.equal(78, cluster.wait_for_end(name))
    cluster.wait_for(name, "as if an old copy of its directory had been put back")
    server.execute(("cd %s && rm -r %s && mv new %s"):format(folder, name, name))
    ring.start(name)
    cluster.wait_until_safe(name)
    says(must(name, "COUNT Things CONSISTENT"), '"count":40')
  end)

  --- A node and a group of it, and another node that it needs only in a third group.
  ---@return string? victim, table? group, string? needed
  local function choose_victim()
    local meta = members_of(groups[1])
    for _, damaged in ipairs { table.unpack(groups, 2) } do
      for _, other in ipairs(groups) do
        for victim in pairs(members_of(damaged)) do
          for needed in pairs(members_of(other)[victim] and members_of(other) or {}) do
            if not meta[needed] and not members_of(damaged)[needed] then return victim, damaged, needed end
          end
        end
      end
    end
  end

  it("rebuilds a node with a damaged replica only when all its groups can do without it", function()
    local victim, group, needed = choose_victim()
    local key = 0
    repeat key = key + 1 until where(victim, "k" .. key).group == group.group
    local get = ('GET Things {"P":"k%d"}'):format(key)
    must(victim, ('PUT Things {"P":"k%d","V":"precious"}'):format(key))
    cluster.wait_until(victim .. " stores the item", function()
      cluster.stop(victim) -- this writes what it has applied to the store
      ring.start(victim)
      cluster.wait_until_safe(victim)
      return server.execute(("grep -rlaF precious %s/%s/data"):format(folder, victim)) ~= ""
    end)
    cluster.stop(needed)
    local found = server.execute(("LC_ALL=C grep -rboaF precious %s/%s/data"):format(folder, victim))
    for path, offset in found:gmatch "([^\n:]+):(%d+):" do
      local file <close> = assert(io.open(path, "r+b"))
      file:seek("set", tonumber(offset))
      file:write "q"
    end
    cluster.wait_until(victim .. " finds the damage", function()
      nodes[victim]:shell("-c", get)
      return cluster.row(victim, victim).damaged
    end)
    cluster.wait_for(victim, ("the rebuild has to wait: %s is missing"):format(needed))
    ring.start(needed)
    cluster.wait_for(victim, "rebuilt this replica")
    says(must(victim, get .. " CONSISTENT"), "precious")
  end)
end)
