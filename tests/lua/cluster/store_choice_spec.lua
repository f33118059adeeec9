--- Which store a node uses, and replicas whose stores differ.
local cluster = require "cluster"
local line_client = require "line_client"
local server = require "server"
local store = require "store"

describe("the choice of a store #direct", function()
  local folder, nodes

  before_each(function() folder, nodes = cluster.open() end)
  after_each(cluster.close)

  local function start(name, ...)
    local first = name == "n1" and { "--bootstrap-expect", "1" } or { "--join", nodes.n1.peer }
    cluster.start(name, { "--name", name, first[1], first[2], ... })
    return line_client.connect(nodes[name].address)
  end

  local function fill(client, name, count, bytes)
    cluster.says(client:ask('CREATE %s {"partition_key":"P:N"}', name), "OK")
    assert.is_nil(store.each(client, 1, count, function(p)
      return ('PUT %s {"P":%d,"Text":"%s"}'):format(name, p, ("x"):rep(bytes))
    end))
  end

  local function await_runs(client)
    store.await(client, "the store has runs", function() return store.stat(client, "sorted_runs") > 0 end)
  end

  it("is refused if it is an unknown word", function()
    cluster.says(server.run("serve", "--data", folder .. "/n1", "--runs", "yes"),
      "expected keep|auto|on|off, found 'yes'")
  end)

  it("is LMDB even for a large store, until another node has runs #long", function()
    local client = start("n1", "--memory-mb", "64")
    fill(client, "Large", 700, 400000)
    cluster.wait_for("n1", "start with --runs on to move its items from LMDB")
    assert.are.equal(0, store.stat(client, "sorted_runs"))
    start("n2", "--runs-after-bytes", "8000000")
    await_runs(client)
  end)

  it("may differ between replicas, which agree after a drop and notice a missing piece", function()
    local client = start("n1", "--runs-after-bytes", "262144")
    local in_lmdb, in_runs = start("n2", "--runs", "off"), start("n3", "--runs-after-bytes", "262144")
    cluster.wait_until_safe "n1"
    fill(client, "Kept", 100, 100)
    fill(client, "Dropped", 3000, 1000)
    await_runs(client)
    await_runs(in_runs)
    cluster.lead "n1"
    assert.are.equal("OK", client:ask "DROP Dropped")
    store.await(client, "the space is back", function()
      assert(store.is_sound(client))
      return store.stat(client, "store_bytes") < 1000000 and store.stat(in_runs, "store_bytes") < 1000000
    end)
    assert.are.equal(0, store.stat(in_lmdb, "sorted_runs"))
    cluster.stop "n3"
    start("n3", "--runs", "off")
    cluster.wait_for("n3", "the store keeps its sorted runs")
    cluster.wait_until_safe "n1"
    server.execute(("rm %s/n3/data/*-piece-*"):format(folder))
    store.await(client, "CHECK names the node", function() return client:ask("CHECK"):find '"ok":false.*n3' end)
  end)
end)
