--- A cluster says when it is less safe than it looks.
local cluster = require "cluster"
local server = require "server"

describe("a cluster warns", function()
  local folder, nodes

  before_each(function() folder, nodes = cluster.open() end)
  after_each(cluster.close)

  it("on both sides of a node without access keys, and of no other", function()
    local function start(name, ...)
      cluster.start(name, { "--name", name, "--cluster-secret", folder .. "/secret", ... })
    end
    server.run("secret", folder .. "/secret")
    start("n1", "--access-keys", "id:secret", "--bootstrap-expect", "1")
    start("n2", "--access-keys", "id:secret", "--join", nodes.n1.peer)
    start("n3", "--access", "open", "--join", nodes.n1.peer)
    for name in pairs(nodes) do cluster.wait_for(name, "a node has no access keys: the clients of n3 ") end
    assert.are.equal("", (server.execute(("grep 'the clients of n[12]' %s/*.log"):format(folder))))
  end)

  it("and ends a node that lacks the keys of the others, unless it has known a leader", function()
    local secret, keys = { "--cluster-secret", folder .. "/secret" }, { "--access-keys", "id:secret" }
    local function assert_refused(name, ...)
      local said, code = cluster.words_of("--data", folder .. "/" .. name, secret[1], secret[2], ...)
      assert.are.equal(78, code, said)
      cluster.says(said, "n2 requires access keys")
    end
    server.run("secret", folder .. "/secret")
    cluster.start("n1", secret)
    cluster.start("n2", { "--join", nodes.n1.peer, secret[1], secret[2], table.unpack(keys) })
    cluster.wait_for("n1", "a node has no access keys")
    assert.are.equal(0, select(2, nodes.n1:shell("-c", 'CREATE Things {"partition_key":"P:S"}')))
    assert_refused("new", "--peer", "127.0.0.1:0", "--join", nodes.n2.peer)
    cluster.stop "n1"
    assert_refused("n1", "--peer", nodes.n1.peer)
    cluster.start("n1", { secret[1], secret[2], table.unpack(keys) })
  end)

  it("and waits if an empty node was not told to create a cluster", function()
    for _, flag in ipairs { "--found=no", "--found" } do
      local said = cluster.words_of("--data", folder .. "/n1", "--peer", cluster.free_address(), flag)
      assert.matches("waits for a member of its cluster.*%-%-bootstrap%-expect", said)
      assert.is_nil(server.execute("ls " .. folder .. "/n1"):find "journal")
    end
  end)

  it("of a replica that CHECK has not compared", function()
    local report
    cluster.start_three()
    cluster.wait_until("all replicas are compared", function()
      report = cluster.ask("n1", "CHECK")
      return not report.not_compared
    end)
    assert.is_nil(report.warning)
    cluster.stop "n3"
    cluster.wait_until("n3 is missing", function() return cluster.row("n1", "n3").state == "missing" end)
    report = cluster.ask("n1", "CHECK")
    assert.is_true(report.ok)
    assert.matches("^the check is incomplete", report.warning)
    cluster.wait_for("n1", "a replica was not compared: g0: n3 is missing")
    assert.is_nil(cluster.logs():find "no access keys")
  end)
end)
