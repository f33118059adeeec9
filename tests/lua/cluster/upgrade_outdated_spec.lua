--- Nodes of the release before the previous one are refused, with its real server.
local cluster = require "cluster"
local release = require "release"
local server = require "server"

if not os.getenv "PL_PREVIOUS" then return pending "upgrades need PL_PREVIOUS #long" end

local OUTDATED, PREVIOUS = release.all[#release.all - 1].name, release.all[#release.all].name

describe("a node of " .. OUTDATED .. " #long #direct", function()
  local outdated, folder, nodes, programs

  local function refusal(name)
    return ("node %s runs %s: upgrade all nodes to %s first"):format(name, OUTDATED, PREVIOUS)
  end

  --- The members, as a node lists them.
  local function members(at)
    local names = {}
    for _, row in ipairs(cluster.ask(at, "NODES")) do names[#names + 1] = row.node end
    table.sort(names)
    return table.concat(names, " ")
  end

  local function spawn(name, program, words)
    cluster.spawn(name, ("exec %s serve --listen 127.0.0.1:0 --http off --data %s/%s %s")
      :format(server.quote(program), folder, name, words))
  end

  local function start_outdated_cluster()
    programs = { n1 = outdated, n2 = outdated, n3 = outdated }
    cluster.start_three()
    cluster.must 'PUT Things {"P":"before"}'
  end

  lazy_setup(function() outdated = release.build(OUTDATED) end)

  before_each(function()
    programs = {}
    folder, nodes = cluster.open(function(name, line)
      return "exec " .. server.quote(programs[name] or server.program) .. line:sub(#server.quote(server.program) + 1)
    end)
  end)
  after_each(cluster.close)

  it("cannot join a cluster, and gets none of its data", function()
    cluster.start_three()
    spawn("old", outdated, "--peer 127.0.0.1:0 --join " .. nodes.n2.peer)
    for _, name in ipairs { "old", "n2" } do cluster.wait_for(name, refusal "old") end
    assert.are.equal("n1 n2 n3", members "n1")
    assert.are.equal("", (server.execute(("find %s -path '*/old/*' -name '*.mdb'"):format(folder))))
  end)

  it("is not joined by a new node, which also founds no cluster in the place of a member", function()
    start_outdated_cluster()
    local said, code = cluster.words_of("--data", folder .. "/n4", "--peer", "127.0.0.1:0", "--join", nodes.n1.peer)
    cluster.says(said, (refusal("n"):match " runs .*"))
    assert.are.equal(78, code)
    assert.are.equal("n1 n2 n3", members "n1")

    cluster.stop "n3"
    said, code = cluster.words_of("--data", folder .. "/empty", "--peer", nodes.n3.peer, "--name", "n3")
    cluster.says(said, (refusal("n"):match " runs .*"))
    assert.are.equal(78, code)
    assert.are.equal("", (server.execute(("cat %s/n4/format %s/empty/format 2>/dev/null"):format(folder, folder))))
  end)

  it("is refused by a member that has skipped a release, which can go back", function()
    start_outdated_cluster()
    cluster.stop "n3"
    local format = server.execute(("cat %s/n3/format"):format(folder))
    local peer = nodes.n3.peer
    spawn("n3", server.program, "--peer " .. peer)
    for _, name in ipairs { "n1", "n2" } do
      cluster.wait_for("n3", refusal(name))
      cluster.wait_for(name, refusal(name))
    end
    nodes.n3:stop()
    nodes.n3.down, nodes.n3.peer = true, peer
    assert.are.equal(format, (server.execute(("cat %s/n3/format"):format(folder))))

    cluster.must 'PUT Things {"P":"meanwhile"}'
    cluster.start "n3"
    cluster.lead "n3"
    cluster.wait_for_items("n3", 2)
    assert.is_true(cluster.ask("n3", "CHECK").ok)
  end)

  describe("has left a database that has not finished the upgrade to " .. PREVIOUS, function()
    local function restart(name, program)
      cluster.stop(name)
      programs[name] = program
      cluster.start(name)
    end

    before_each(function()
      start_outdated_cluster()
      for _, name in ipairs { "n1", "n2", "n3" } do
        restart(name, os.getenv "PL_PREVIOUS")
        cluster.wait_until_safe(name)
      end
    end)

    it("so a member with this release refuses the others, until it has gone back and that is done", function()
      cluster.stop "n3"
      local peer = nodes.n3.peer
      spawn("n3", server.program, "--peer " .. peer)
      for _, name in ipairs { "n3", "n1" } do cluster.wait_for(name, "run its perilune upgrade first") end
      nodes.n3:stop()
      nodes.n3.down, nodes.n3.peer = true, peer
      cluster.start "n3"
      cluster.wait_until_safe "n3"
      cluster.must "UPGRADE"
      cluster.must 'PUT Things {"P":"after"}'
      cluster.wait_for_items("n3", 2)
      restart("n3", server.program)
      cluster.lead "n3"
      assert.is_true(cluster.ask("n3", "CHECK").ok)
    end)

    it("which gets that feature when all nodes start with this release", function()
      for name in pairs(programs) do cluster.stop(name) end
      programs = {}
      for _, name in ipairs { "n1", "n2", "n3" } do cluster.start(name) end
      cluster.must 'ALTER Things {"indexes":{"ByText":{"text":["P"]}}}'
      cluster.wait_for_items("n2", 1)
    end)
  end)
end)
