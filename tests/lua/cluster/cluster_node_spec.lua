--- What operators do with a cluster and see of it: `perilune node lead` and `remove`, addresses, figures.
local cluster = require "cluster"
local server = require "server"

local start, kill, must, says = cluster.start, cluster.kill, cluster.must, cluster.says
local folder, nodes

local REMOVED = " was removed from its cluster"

--- `perilune node ACTION NAME` at a node: it is done, or refused with this sentence.
---@param at string
---@param action "lead"|"remove"
---@param name string
---@param refusal? string
local function command(at, action, name, refusal)
  local said, code = server.run("node", action, name, "--connect", nodes[at].address)
  says(said, refusal or "OK\n")
  assert.are.equal(refusal and 1 or 0, code)
end

describe("perilune node #threads", function()
  before_each(function() folder, nodes = cluster.open() end)
  after_each(cluster.close)

  it("says what is wrong with its arguments, and with a server that is in no cluster", function()
    nodes.alone = assert(server.start(folder .. "/alone.log", "--data", folder .. "/alone"))
    for sentence, words in pairs {
      ["expected: perilune node list | lead NAME | remove NAME"] = { "drain", "n1" },
      ["expected a node's name after lead"] = { "lead" },
      ["expected a node's name after remove"] = { "remove", "n1 n2" },
      ["expected a number of seconds after --timeout, found -1"] = { "wait", "--timeout", "-1" },
      ["or --json after list, found --json"] = { "lead", "n1", "--json" },
    } do
      table.move({ "--connect", nodes.alone.address }, 1, 2, #words + 1, words)
      local said, code = server.run("node", table.unpack(words))
      says(said, sentence)
      assert.are.equal(2, code)
    end
    command("alone", "remove", "n1", "this server is in no cluster: it was started without --peer")
    says(server.run("node", "wait", "--connect", nodes.alone.address), "this server is in no cluster")
    says(nodes.alone:shell("-c", "NODE n1"), "expected LEAD or REMOVE")
    says(nodes.alone:shell("-c", "NODE LEAD"), "expected a node's name")
    says(nodes.alone:shell("-c", "NODE LEAD n1 n2"), "ERR SerializationException")
  end)

  it("hands the lead to a voter that is up, whichever node is asked", function()
    cluster.start_three()
    local before = cluster.ask("n3", "STATS")
    for _, name in ipairs { "n2", "n3", "n3" } do
      cluster.wait_until(name .. " leads", function() -- on a busy machine an election may follow
        command("n1", "lead", name)
        local stats = cluster.ask(name, "STATS")
        return stats.role == "leader" and cluster.row("n1", name).leads == 64
      end)
    end
    local after = cluster.ask("n3", "STATS")
    assert.is_true(after.term > before.term)
    assert.are.equal(after.term - before.term, after.elections - before.elections)
    command("n1", "lead", "n9", "no member of the cluster is called n9")
    kill "n2"
    command("n1", "lead", "n2", "n2 cannot lead, because it is missing")
    must 'PUT Things {"P":"1"}'
  end)

  it("gives no lead to a node that copies or has no vote, removes both, and keeps the only voter", function()
    start "n1"
    must 'CREATE Things {"partition_key":"P:S"}'
    local file = assert(io.open(folder .. "/puts", "w")) -- three minutes at n3's pace
    for i = 1, 40 do file:write(('PUT Things {"P":"%d","V":"%s"}\n'):format(i, ("x"):rep(300000))) end
    file:close()
    assert.are.equal(0, select(2, nodes.n1:shell("--file", folder .. "/puts")))
    start("n2", { "--join", nodes.n1.peer })
    start("n3", { "--join", nodes.n1.peer, "--copy-bytes-per-second", "65536" })
    cluster.wait_for_list("n2 +follower +up .*n3 +follower +copying +[%d.]+ MB from n1: %d+ %%, %d+ s left", false)
    cluster.wait_for("n3", " MB from n1: ")
    cluster.wait_until("n1 has heard of both", function() -- the list may have been another node's
      return cluster.row("n1", "n2").state == "up" and cluster.row("n1", "n3").state == "copying"
    end)
    assert.are.equal(1, cluster.ask("n1", "STATS").copies_under_way)
    command("n1", "lead", "n2", "n2 cannot lead, because it has no vote")
    command("n1", "lead", "n3", "n3 cannot lead, because it has not copied all data yet")
    command("n1", "remove", "n1", "n1 has the only vote")
    for _, name in ipairs { "n2", "n3" } do command("n1", "remove", name) end
    for _, name in ipairs { "n2", "n3" } do assert.are.equal(78, cluster.wait_for_end(name)) end
    local said, code = server.run("check", folder .. "/n3")
    says(said, '"member":{"node":"n3","whole":false')
    assert.are.equal(0, code)
    local ring = cluster.ask("n1", "RING")
    assert.are.same({ 64, { "n1" }, 1, { "n1" }, "n1" },
      { ring.partitions, ring.nodes, ring.replicas, ring.voters, ring.leader })
  end)

  it("removes the leader, which hands over, says so, and comes back only as a new node", function()
    cluster.start_three()
    command("n1", "lead", "n1")
    command("n1", "remove", "n1")
    assert.are.equal(78, cluster.wait_for_end "n1")
    cluster.wait_for("n1", "stopping: this node is no member any more: n1" .. REMOVED)
    cluster.wait_for_list "2 nodes: a write is on two disks when it is acknowledged. Neither node may fail"
    must 'PUT Things {"P":"1"}'
    command("n2", "remove", "n1", "no member of the cluster is called n1")
    command("n2", "remove", "n3", "without n3 a write would be on one disk only")
    says(cluster.refusal_of "n1", "n1" .. REMOVED)
    cluster.replace("n1", "n2")
    cluster.wait_for_items("n1", 1)
  end)

  it("removes no voter that a majority needs, and keeps a dead one out through restarts", function()
    cluster.start_three()
    command("n1", "lead", "n1")
    server.pause(nodes.n3.pid) -- its links are still there
    local said = server.run("node", "remove", "n2", "--connect", nodes.n1.address)
    kill "n3"
    says(said, "n2 is needed while n3 is missing")
    command("n2", "remove", "n3")
    for _, name in ipairs { "n1", "n2" } do cluster.stop(name) end
    for _, name in ipairs { "n1", "n2", "n3" } do start(name) end
    assert.are.equal(78, cluster.wait_for_end "n3")
    cluster.wait_for("n3", "n3" .. REMOVED) -- the others do not refuse it: it reads that in their ring
    for _, name in ipairs { "n1", "n2" } do
      local names = cluster.ask(name, "RING").nodes
      table.sort(names) -- the leader lists itself first, and either may lead
      assert.are.same({ "n1", "n2" }, names)
    end
    cluster.wait_for_list "2 nodes"
    must 'PUT Things {"P":"1"}'
  end)

  it("lets a node find its cluster again, although it was stopped as soon as it had joined", function()
    start "n1"
    start("n2", { "--join", nodes.n1.peer })
    cluster.wait_for_list("n2 +%a+ +up", false)
    for _, name in ipairs { "n1", "n2" } do cluster.stop(name) end
    says(server.execute("cat " .. folder .. "/n2/neighbours"), " n1 " .. nodes.n1.peer .. " ")
  end)

  it("shows the addresses that a node advertises, which may change at a restart", function()
    start "n1"
    local n2 = start("n2", { "--join", nodes.n1.peer })
    cluster.wait_for_list("n2 +follower +up", false)
    assert.are.equal(n2.address, cluster.row("n1", "n2").address)
    for _, name in ipairs { "n1", "n2" } do cluster.stop(name) end
    server.remove(folder .. "/n1/neighbours") -- so that only n2 can say where it is
    local clients, peer = n2.address:gsub("^[^:]+", "localhost"), (n2.peer:gsub("^[^:]+", "localhost"))
    start "n1"
    start("n2", { "--advertise", clients, "--advertise-peer", peer })
    for _, at in ipairs { "n1", "n2" } do
      cluster.wait_until(at .. " shows them", function()
        local row = cluster.row(at, "n2")
        return row.address == clients and row.peer_address == peer
      end)
    end
  end)
end)

describe("perilune node wait #long", function()
  after_each(cluster.close)

  it("names a silent address, and does not keep asking it", function()
    folder, nodes = cluster.open()
    cluster.start_three()
    local both = nodes.n3.address .. "," .. nodes.n1.address
    local function wait(seconds) return (server.run("node", "wait", "--timeout", seconds, "--connect", both)) end
    server.pause(nodes.n3.pid)
    local short, long = wait "1", wait "12"
    kill "n3"
    says(short, "timed out after 1 s: no answer from " .. nodes.n3.address .. "\n")
    says(long, "timed out after 12 s: ")
    assert.is_nil(long:find(nodes.n3.address, 1, true), long)
  end)

  it("works while the leader or a follower runs the previous release #upgrade", function()
    local previous = os.getenv "PL_PREVIOUS"
    folder, nodes = cluster.open(function(name, line)
      return "exec " .. (name == "n1" and server.quote(previous) .. line:sub(#server.quote(server.program) + 1) or line)
    end)
    if not previous then pending "it needs PL_PREVIOUS" end
    cluster.start_three()
    for _, leader in ipairs { "n1", "n2" } do
      cluster.lead(leader)
      cluster.wait_until_safe "n3"
    end
    kill "n2"
    must 'PUT Things {"P":"1"}'
    says(server.run("node", "wait", "--timeout", "1", "--connect", nodes.n1.address), "timed out after 1 s")
  end)
end)
