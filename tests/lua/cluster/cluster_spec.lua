--- Three servers that keep one log: processes of their own, on loopback.
local cluster = require "cluster"
local server = require "server"

local start, kill, stop, must = cluster.start, cluster.kill, cluster.stop, cluster.must
local wait_for, wait_for_list, wait_for_items = cluster.wait_for, cluster.wait_for_list, cluster.wait_for_items
local words_of, says = cluster.words_of, cluster.says
local folder, nodes

local ALL_VOTE = cluster.ALL_VOTE

describe("a cluster", function()
  before_each(function() folder, nodes = cluster.open() end)
  after_each(cluster.close)

  it("refuses flags that do not go together, and leaves the directory alone", function()
    local data, peer = { "--data", folder .. "/n1" }, "127.0.0.1:0"
    server.execute(("%s secret %s/open && chmod 640 %s/open"):format(server.program, folder, folder))
    for sentence, words in pairs {
      ["join is for a node of a cluster: say with --peer HOST:PORT where other nodes reach it"] =
        { "--join", "127.0.0.1:1" },
      ["found is for a node of a cluster"] = { "--found" },
      ["bootstrap-expect is for a node of a cluster"] = { "--bootstrap-expect", "3" },
      ["give the addresses of all nodes with --join"] = { "--peer", peer, "--bootstrap-expect", "3" },
      ["advertise is for a node of a cluster"] = { "--advertise", "127.0.0.1:1" },
      ["advertise: others connect to this address"] = { "--peer", peer, "--advertise", "0.0.0.0:1" },
      ["advertise-peer: others connect to this address"] = { "--peer", peer, "--advertise-peer", peer },
      ["an address beyond this machine needs a --cluster-secret"] =
        { "--peer", peer, "--advertise-peer", "192.0.2.1:7891" },
      ["a node founds a cluster or joins one"] = { "--found", "--peer", peer, "--join", "127.0.0.1:1" },
      ["expected the address of another node"] = { "--peer", "127.0.0.1:1", "--join", "127.0.0.1:1" },
      ["it takes only `--sync always`"] = { "--peer", peer, "--sync", "never" },
      ["cannot be a node's name"] = { "--peer", peer, "--name", "a b", "--bootstrap-expect", "1" },
      ["cannot read the cluster's secret"] = { "--peer", peer, "--cluster-secret", folder .. "/none" },
      ["others than its owner may use the"] = { "--peer", peer, "--cluster-secret", folder .. "/open" },
      ["other machines reach this address, so the nodes need a --cluster-secret"] = { "--peer", "192.0.2.1:7891" },
      ["who joins copies all data without one, so the nodes need a --cluster-secret"] =
        { "--peer", peer, "--access-keys", "id:secret" },
    } do
      local said, code = words_of(data[1], data[2], table.unpack(words))
      assert.are.equal(78, code, said)
      says(said, sentence)
      assert.is_nil(server.execute("ls " .. folder .. "/n1"):find "journal")
    end
  end)

  it("is founded with data that are there only when that is asked for", function()
    local alone = assert(server.start(folder .. "/alone.log", "--data", folder .. "/n1"))
    assert.are.equal(0, select(2, alone:shell("-c", 'CREATE Things {"partition_key":"P:S"}', "-c",
      'PUT Things {"P":"1"}')))
    assert.are.equal(0, alone:stop())
    local said, code = words_of("--data", folder .. "/n1", "--peer", "127.0.0.1:0")
    assert.are.equal(78, code, said)
    says(said, "With --found it becomes the first node of a cluster")
    start("n1", { "--found" })
    must 'PUT Things {"P":"2"}'
    wait_for_items("n1", 2)
    start("n2", { "--join", nodes.n1.peer })
    wait_for_items("n2", 2)
  end)

  it("tells who cannot join why", function()
    start "n1"
    start "other"
    must 'CREATE Things {"partition_key":"P:S"}'
    local said = words_of("--data", folder .. "/new", "--name", "n1", "--peer", "127.0.0.1:0", "--join", nodes.n1.peer)
    says(said, "the name n1 is in use: start the node with another --name")
    stop "other"
    said = words_of("--data", folder .. "/other", "--peer", nodes.other.peer, "--join", nodes.n1.peer)
    wait_for("n1", "other and n1 are of different clusters")
    says(said, "other and n1 are of different clusters")
    local alone = assert(server.start(folder .. "/alone.log", "--data", folder .. "/alone"))
    alone:stop()
    said = words_of("--data", folder .. "/alone", "--peer", "127.0.0.1:0", "--join", nodes.n1.peer)
    says(said, "a node that joins a cluster begins with an empty directory")
  end)

  it("is asked by one shell, which goes where a statement can be done", function()
    start "n1"
    must 'CREATE Things {"partition_key":"P:S"}'
    for _, name in ipairs { "n2", "n3" } do start(name, { "--join", nodes.n1.peer }) end
    wait_for_list(ALL_VOTE)
    local all = table.concat({ nodes.n2.address, nodes.n3.address, nodes.n1.address }, ",")
    local count = "COUNT Things CONSISTENT"
    local said, code = server.run("shell", "--connect", all, "-c", 'PUT Things {"P":"1"}', "-c", count)
    assert.are.same({ 'OK\n{"count":1,"scanned":1}\n', 0 }, { said, code })
    kill "n1"
    said, code = server.run("shell", "--connect", all, "-c", 'PUT Things {"P":"2"}', "-c", count)
    assert.are.same({ 'OK\n{"count":2,"scanned":2}\n', 0 }, { said, code })
    kill "n2"
    wait_for("n3", "nobody leads; n1, n2 are missing")
    said, code = server.run("shell", "--connect", all, "-c", 'PUT Things {"P":"3"}')
    assert.are.equal(1, code, said)
    assert.are.equal("ERR NotLeaderException - nobody leads: n1, n2 are missing\n", said)
  end)

  it("is asked at the next address when the first is a node that is paused", function()
    cluster.start_three()
    local all = table.concat({ nodes.n3.address, nodes.n2.address, nodes.n1.address }, ",")
    server.pause(nodes.n3.pid)
    local pinged = server.run("shell", "--connect", all, "-c", "PING")
    local listed = server.run("node", "list", "--connect", all)
    kill "n3"
    assert.are.equal("OK\n", pinged)
    says(listed, "3 nodes: ")
  end)

  it("gives the place of a lost member to one that is started under its name", function()
    start "n1"
    must 'CREATE Things {"partition_key":"P:S"}'
    must 'PUT Things {"P":"1"}'
    for _, name in ipairs { "n2", "n3" } do start(name, { "--join", nodes.n1.peer }) end
    wait_for_list(ALL_VOTE)
    kill "n2"
    cluster.replace("n2", "n1")
    wait_for_items("n2", 1)
    kill "n3" -- now a write needs the new one
    must 'PUT Things {"P":"2"}'
    wait_for_items("n2", 2)
  end)

  it("is shown with what a write survives", function()
    start("n1", { "--zone", "a" })
    must 'CREATE Things {"partition_key":"P:S"}'
    start("n2", { "--join", nodes.n1.peer, "--zone", "b" })
    wait_for("n2", "follows n1")
    wait_for_list "2 nodes: a write is on one disk when it is acknowledged."
    says(server.run("node", "wait", "--timeout", "0", "--connect", nodes.n2.address), "timed out after 0 s")
    says(nodes.n1:shell("-c", "NODE CHECK"), "the cluster has fewer than three voters")
    start("n3", { "--join", nodes.n1.peer })
    cluster.wait_until_safe "n3"
    wait_for_list(ALL_VOTE)
    wait_for_list("^  n1  a  %l+ +up .-\n  n2  b  %l+ +up .-\n  n3     %l+ +up ", false)
    kill "n3"
    wait_for_list "No other node that votes may fail until n3 is back."
    local said, code = server.run("node", "list", "--json", "--connect", "127.0.0.1:1," .. nodes.n1.address)
    assert.are.equal(0, code, said)
    assert.is_truthy(said:find '^{"nodes":%[{"node":"n1","zone":"a","role":"%l+","votes":true,"state":"up"', said)
    said, code = server.run("node", "list", "--connect", "127.0.0.1:1")
    assert.are.equal(1, code, said)
    says(said, "cannot connect to 127.0.0.1:1")
  end)

  it("does not give that place to one that has the name by chance", function()
    start "n1"
    start("n2", { "--join", nodes.n1.peer })
    wait_for("n2", "follows n1")
    kill "n2"
    server.remove(folder .. "/n2")
    nodes.n2 = nil
    start("n2", { "--join", nodes.n1.peer })
    wait_for("n1", "a second n2 is not taken in: with --name n2 it takes the place of the first, which is silent")
    wait_for("n2", "waits to be taken in")
  end)

  it("is a ring, whether or not that is asked for", function()
    start "n1"
    start("n2", { "--join", nodes.n1.peer, "--ring" })
    wait_for_list("n2 +%a+ +up", false)
    cluster.wait_until("it has a group", function() return cluster.ask("n2", "RING").groups end)
    local said, code = cluster.words_of("--data", folder .. "/other", "--peer", "127.0.0.1:0", "--ring", "no")
    cluster.says(said, "ring: every new cluster is a ring")
    assert.are.equal(78, code)
  end)

  it("has as many votes as are asked for, one or three", function()
    start("n1", { "--voters", "1" })
    for _, name in ipairs { "n2", "n3" } do start(name, { "--join", nodes.n1.peer, "--voters", "1" }) end
    for _, name in ipairs { "n2", "n3" } do wait_for(name, "follows n1") end
    wait_for_list "3 nodes: a write is on one disk when it is acknowledged."
    for _, voters in ipairs { "3", "1" } do
      for _, name in ipairs { "n2", "n3", "n1" } do
        stop(name)
        start(name, { "--voters", voters })
      end
      wait_for_list(voters == "3" and ALL_VOTE or "3 nodes: a write is on one disk when it is acknowledged.")
    end
    must 'CREATE Things {"partition_key":"P:S"}'
  end)

  it("takes only nodes that have its secret", function()
    for _, name in ipairs { "right", "wrong" } do
      assert.are.equal(0, select(2, server.run("secret", folder .. "/" .. name)))
    end
    says(table.concat(start("n1", { "--cluster-secret", folder .. "/right" }).lines),
      "--join " .. nodes.n1.peer .. " --peer HOST:PORT --cluster-secret FILE")
    local address = { "--data", folder .. "/n2", "--peer", "127.0.0.1:0", "--join", nodes.n1.peer }
    says(words_of(table.unpack(address)), "waits for " .. nodes.n1.peer .. ", to join its cluster: ")
    address[#address + 1], address[#address + 2] = "--cluster-secret", folder .. "/wrong"
    says(words_of(table.unpack(address)), "waits for " .. nodes.n1.peer .. ", to join its cluster: ")
    start("n2", { "--join", nodes.n1.peer, "--cluster-secret", folder .. "/right" })
    wait_for("n2", "follows n1")
  end)

  it("comes back by itself when all were killed at once, and one node alone answers eventual reads", function()
    cluster.start_three()
    for i = 1, 3 do must(('PUT Things {"P":"%d"}'):format(i)) end
    wait_for_items("n2", 3)
    server.execute(("kill -KILL %d %d %d"):format(nodes.n1.pid, nodes.n2.pid, nodes.n3.pid))
    for name in pairs(nodes) do cluster.wait_for_end(name) end
    assert.is_truthy(table.concat(start("n2").lines):find "looks for n[13], n[13]")
    wait_for("n2", "nobody leads; n1, n3 are missing")
    wait_for_list "3 nodes: nothing is written until n1 or n3 is back."
    cluster.wait_until("n2 reads", function() return nodes.n2:shell("-c", 'GET Things {"P":"1"}') == '{"P":"1"}\n' end)
    assert.is_false(cluster.ask("n2", "STATS").has_leader)
    start "n3"
    says(select(2, must "COUNT Things CONSISTENT"), '"count":3')
    must 'PUT Things {"P":"4"}'
  end)

  it("of three loses nothing that was acknowledged when its leader is killed", function()
    local count = 0
    local function put(times)
      for _ = 1, times do
        count = count + 1
        must(('PUT Things {"P":"%d"}'):format(count))
      end
    end

    start "n1"
    must 'CREATE Things {"partition_key":"P:S"}'
    put(5)
    for _, name in ipairs { "n2", "n3" } do start(name, { "--join", nodes.n1.peer }) end
    wait_for_list(ALL_VOTE)
    put(5)
    wait_for_items("n2", count)
    wait_for_items("n3", count)
    kill "n1"
    put(5)
    start "n1"
    put(5)
    for name in pairs(nodes) do wait_for_items(name, count) end
    for _, name in ipairs { "n1", "n2", "n3" } do stop(name) end
    for name in pairs(nodes) do start(name) end -- without --join
    put(1)
    for name in pairs(nodes) do wait_for_items(name, count) end
  end)
end)
