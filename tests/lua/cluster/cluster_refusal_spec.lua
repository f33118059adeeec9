--- Who and what a cluster keeps out. Each refusal says on both sides what is wrong and what to do, and the cluster goes
-- on.
local cluster = require "cluster"
local line_client = require "line_client"
local perilune = require "perilune"
local server = require "server"

local start, stop, must = cluster.start, cluster.stop, cluster.must
local wait_for, words_of, says = cluster.wait_for, cluster.words_of, cluster.says
local folder, nodes

--- Send bytes, as printf takes them, to where a node is reached by others, and wait until it ends the connection.
local function send(node, bytes)
  local port = node.peer:match ":(%d+)$"
  return server.execute(("printf %s | timeout 20 nc -w 10 127.0.0.1 %s"):format(server.quote(bytes), port))
end

describe("a cluster keeps out", function()
  local puts

  before_each(function()
    folder, nodes = cluster.open()
    puts = 0
  end)
  after_each(cluster.close)

  local function goes_on()
    puts = puts + 1
    must(('PUT Things {"P":"%d"}'):format(puts))
    local _, said = must "COUNT Things CONSISTENT"
    says(said, ('"count":%d'):format(puts))
  end

  local function found(words)
    start("n1", words)
    must 'CREATE Things {"partition_key":"P:S"}'
    goes_on()
  end

  --- Start a node that is not taken in: what it says. It has `words` besides its directory and its address.
  local function try_to_join(...)
    return (words_of("--data", folder .. "/new", "--peer", "127.0.0.1:0", "--join", nodes.n1.peer, ...))
  end

  it("nodes with another secret, or without one", function()
    for _, name in ipairs { "right", "wrong" } do
      assert.are.equal(0, select(2, server.run("secret", folder .. "/" .. name)))
    end
    found { "--cluster-secret", folder .. "/right" }
    local hang_up = "exec 3<>/dev/tcp/" .. nodes.n1.peer:gsub(":", "/")
    assert.are.equal(0, select(2, server.execute("bash -c " .. server.quote(hang_up))))
    says(words_of("--data", folder .. "/lost", "--peer", "127.0.0.1:0", "--join", nodes.n1.address,
      "--cluster-secret", folder .. "/right"), "nodes are reached at the address of their --peer")
    says(try_to_join("--cluster-secret", folder .. "/wrong"),
      "it has another cluster secret than this node: both need the same file")
    wait_for("n1", "it has another cluster secret than this node: both need the same file")
    assert.is_nil(cluster.logs():find "before it had proven")
    says(try_to_join(), "has it a cluster secret, which this node lacks? Then start both with the same file")
    wait_for("n1", "is it a node, and started with the secret?")
    stop "n1"
    start "n1"
    says(try_to_join("--cluster-secret", folder .. "/right"),
      "before it had proven that it has the cluster's secret: both need the same file")
    wait_for("n1", "it has a cluster secret, and this node has none: start both with the same file")
    goes_on()
  end)

  it("bytes that are no node's", function()
    found()
    send(nodes.n1, "GET / HTTP/1.1\\r\\n\\r\\n")
    wait_for("n1", "it is no node (a frame is of the unknown kind 47): this is the port of --peer, and clients have " ..
      "others")
    send(nodes.n1, "\\0\\0\\0\\4\\1\\0\\0\\0\\0\\0\\0\\0")
    wait_for("n1", "it is no node (a frame is too long: 67108864 bytes, and at most 4096 are allowed)")
    send(nodes.n1, "\\0\\1\\0\\0\\1\\0\\0\\0\\0\\0\\0\\0its frame never ends")
    wait_for("n1", "it did not say who it is within 5 s")
    local said, code = server.run("shell", "--connect", nodes.n1.peer, "-c", "PING")
    assert.are.equal(1, code, said)
    says(said, "the server has closed the connection")
    goes_on()
  end)

  it("nodes that look for it at the clients' port", function()
    found()
    for _, address in ipairs { nodes.n1.address, (nodes.n1.http:gsub("http://", "")) } do
      says(words_of("--data", folder .. "/new", "--peer", "127.0.0.1:0", "--join", address),
        "nodes are reached at the address of their --peer")
    end
    goes_on()
  end)

  it("a node with the name of a running member, which does not wait for that member's restart #long", function()
    found()
    local said, code = server.run("serve", "--listen", "127.0.0.1:0", "--http", "off", "--data", folder .. "/twin",
      "--name", "n1", "--peer", "127.0.0.1:0", "--join", nodes.n1.peer)
    assert.are.equal(78, code, said)
    says(said, "the name n1 is in use")
    goes_on()
  end)

  it("a copy of a directory that is connected already", function()
    found()
    start("n2", { "--join", nodes.n1.peer })
    wait_for("n2", "follows n1")
    stop "n2"
    server.execute(("cp -r %s/n2 %s/copy"):format(folder, folder))
    start "n2"
    goes_on()
    cluster.wait_for_items("n2", puts) -- it is connected
    start "copy"
    for _, name in ipairs { "n1", "copy" } do
      wait_for(name, "the data directory of n2 is a copy of one that is connected already: start it with an empty one")
    end
    stop "copy"
    goes_on()
  end)

  for who, meanwhile in pairs {
    ["the leader that it answered"] = function() end,
    ["a later leader, after all were restarted"] = function()
      for _, name in ipairs { "n1", "n3" } do stop(name) end
      for _, name in ipairs { "n1", "n3" } do start(name) end
      cluster.lead "n3"
    end,
  } do
    it("a member that has forgotten what it answered for, by " .. who, function()
      local sentence = "n2 lacks what it has answered for, as if an old copy of its directory had been put back: " ..
        "start it with an empty one, --join and --name n2"
      cluster.start_three()
      stop "n2"
      server.execute(("cp -r %s/n2 %s/old"):format(folder, folder))
      start "n2"
      for _ = 1, 5 do goes_on() end
      -- A node that is behind forwards its reads, so only its position shows what it has.
      local applied = cluster.row("n1", "n1").applied
      for _, at in ipairs { "n1", "n3" } do
        cluster.wait_until(at .. " knows", function() return (cluster.row(at, "n2").applied or 0) >= applied end)
      end
      stop "n2"
      server.execute(("cd %s && rm -r n2 && mv old n2"):format(folder))
      meanwhile()
      start "n2"
      assert.are.equal(78, cluster.wait_for_end "n2")
      for _, name in ipairs { "n[13]", "n2" } do wait_for(name, sentence) end
      says(cluster.refusal_of "n2", sentence)
      goes_on()
      cluster.replace("n2", "n1")
      cluster.wait_for_items("n2", puts)
    end)
  end

  it("a copy that lacks only the last write, before it helps to elect a leader without it", function()
    cluster.start_three()
    cluster.lead "n1"
    for _, name in ipairs { "n2", "n3" } do stop(name) end
    start("n2", { "--election-timeout-ms", "60000" }) -- only n1 can lead
    must 'PUT Things {"P":"first"}'
    -- The copy is made while n2 runs, so that no status of n2 says more than the copy has.
    server.pause(nodes.n2.pid)
    server.execute(("cd %s && cp -r n2 old; kill -CONT %d"):format(folder, nodes.n2.pid))
    local client <close> = line_client.connect(nodes.n1.address)
    cluster.wait_until("the write is done", function() return client:ask 'PUT Things {"P":"last"}' == "OK" end)
    cluster.kill "n2"
    cluster.wait_until("n1 has lost the lead", function() return cluster.row("n1", "n1").role ~= "leader" end)
    server.execute(("cd %s && rm -r n2 && mv old n2"):format(folder))
    start "n2"
    assert.are.equal(78, cluster.wait_for_end "n2")
    wait_for("n1", "n2 lacks what it has answered for")
    start "n3"
    says(select(2, must 'GET Things {"P":"last"} CONSISTENT'), "last")
  end)

  it("nobody, when all disks are put back and the nodes' neighbours are deleted", function()
    cluster.start_three()
    for _, name in ipairs { "n1", "n2", "n3" } do
      goes_on()
      cluster.wait_for_items(name, puts)
      stop(name)
      server.execute(("cd %s && cp -r %s %s.old && rm %s.old/neighbours"):format(folder, name, name, name))
      start(name)
    end
    for name in pairs(nodes) do stop(name) end
    for name, other in pairs { n2 = "n3", n3 = "n2" } do
      server.execute(("cd %s && rm -r %s && mv %s.old %s"):format(folder, name, name, name))
      start(name, { "--join", nodes[other].peer })
    end
    goes_on()
    cluster.wait_for_list("n1 +follower +missing", false)
    cluster.replace("n1", "n2")
    cluster.wait_for_items("n1", puts)
  end)

  it("programs that open a member's directory", function()
    found()
    stop "n1"
    local opened, why = perilune.open { path = folder .. "/n1" }
    assert.is_nil(opened)
    says(why, "programs connect to the cluster's servers")
    local said, code = words_of("--data", folder .. "/n1")
    assert.are.equal(1, code, said)
    says(said, "belongs to node n1 of a cluster, and is no database by itself")
    start "n1"
    goes_on()
  end)
end)
