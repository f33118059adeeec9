--- A cluster that the previous release has created without a ring. PL_PREVIOUS is the path of its program.
local cluster = require "cluster"
local server = require "server"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local says = cluster.says

if not PREVIOUS then return pending "upgrades need PL_PREVIOUS #long" end

describe("a cluster without a ring #long #direct", function()
  local nodes

  local function run(at, ...)
    local words = { ... }
    table.move({ "--connect", nodes[at].address }, 1, 2, #words + 1, words)
    return server.run(table.unpack(words))
  end

  local function join(...)
    for _, name in ipairs { ... } do cluster.start(name, { "--join", nodes.n1.peer }) end
  end

  before_each(function()
    local program = PREVIOUS
    nodes = select(2, cluster.open(function(_, line)
      return "exec " .. server.quote(program) .. line:sub(#server.quote(server.program) + 1)
    end))
    cluster.start "n1"
    cluster.must 'CREATE Things {"partition_key":"P:S"}'
    cluster.stop "n1"
    program = server.program
    cluster.start "n1"
    join("n2", "n3")
    cluster.wait_for_list(cluster.ALL_VOTE)
  end)
  after_each(cluster.close)

  it("stays so until its operator turns the ring on, which the upgrade requires", function()
    cluster.must 'PUT Things {"P":"old"}'
    cluster.wait_for("n1", "the ring is off: this cluster is from an older release")
    local said, code = run("n2", "upgrade")
    says(said, "must become a ring first, which cannot be undone: give each node its --zone, and run perilune ring on")
    assert.are.equal(1, code)
    says(run("n2", "ring"), "The ring is off")

    assert.are.equal(0, select(2, run("n2", "ring", "on")))
    says(run("n2", "upgrade"), "The way back is closed")
    assert.are.equal("old", cluster.ask("n3", 'GET Things {"P":"old"} CONSISTENT').P)
  end)

  it("has up to five nodes", function()
    join("n4", "n5")
    cluster.wait_for_list "5 nodes: a write is on two disks when it is acknowledged, and any one node may fail."
    join "n6"
    cluster.wait_for("n6", "waits to be taken in: a cluster has up to 5 nodes, and there are so many others. " ..
      "For more, see perilune ring on")
    cluster.wait_for("*", "n6 is not taken in: a cluster has up to 5 nodes until perilune ring on")
  end)

  it("removes no voter that a majority needs, and keeps a dead one out", function()
    cluster.lead "n1"
    server.pause(nodes.n3.pid) -- its links are still there
    local said = run("n1", "node", "remove", "n2")
    cluster.kill "n3"
    says(said, "without n2 no majority would be up, because n3 is missing")
    says(run("n2", "node", "remove", "n3"), "OK")
    cluster.start "n3"
    assert.are.equal(78, cluster.wait_for_end "n3")
    cluster.wait_for("n3", "n3 was removed from its cluster, and its directory is out of date")
    cluster.must 'PUT Things {"P":"1"}'
  end)
end)
