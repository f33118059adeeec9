--- Lost directories and operators' mistakes, which must neither split a cluster nor weaken it.
local cluster = require "cluster"
local server = require "server"

local start, kill, must = cluster.start, cluster.kill, cluster.must
local folder, nodes

local function wipe(name)
  kill(name)
  server.remove(folder .. "/" .. name)
end

describe("a cluster of three #long", function()
  before_each(function()
    folder, nodes = cluster.open()
    cluster.start_three()
    must 'PUT Things {"P":"1"}'
  end)
  after_each(cluster.close)

  it("takes back wiped nodes that are started with their usual commands", function()
    for name, words in pairs { n1 = { "--found" }, n2 = { "--join", nodes.n3.peer } } do
      wipe(name)
      assert.is_nil(table.concat(start(name, words).lines, "\n"):find("looks for[^\n]*" .. name))
      cluster.wait_until_safe(name)
      cluster.wait_for_items(name, 1)
    end
  end)

  it("lets no second cluster live at a member's address", function()
    wipe "n1"
    cluster.says(cluster.words_of("--data", folder .. "/other", "--peer", nodes.n1.peer),
      "expects a member of its cluster at this address")
    for _, name in ipairs { "n2", "n3" } do cluster.stop(name) end
    start("n1", { "--bootstrap-expect", "1", "--name", "n1" })
    for _, name in ipairs { "n2", "n3" } do start(name) end
    assert.are.equal(78, cluster.wait_for_end "n1")
    cluster.says(cluster.refusal_of "n1", "n1 is still a member of another cluster")
  end)

  it("is restored at its addresses while an old member runs, and a node that was told to join it ends #long", function()
    assert.are.equal(0, (select(2, server.run("backup", "--connect", nodes.n2.address, folder .. "/saved"))))
    wipe "n1"
    wipe "n2"
    assert.are.equal(0, (select(2, server.run("restore", folder .. "/saved", folder .. "/n1"))))
    start("n1", { "--found" })
    cluster.wait_for("n1", "n3 and n1 are of different clusters")
    cluster.stop "n1"
    server.execute(("truncate -s 0 %s/n1.log"):format(folder))
    start "n1"
    cluster.wait_for("n1", "n3 and n1 are of different clusters")
    start("n2", { "--join", nodes.n1.peer })
    cluster.wait_for_items("n2", 1)
    cluster.wait_until("n2 is in the new cluster", function() return cluster.row("n1", "n2").state == "up" end)

    start("n4", { "--bootstrap-expect", "1", "--name", "n4" })
    cluster.stop "n4"
    local said, code = cluster.words_of("--data", folder .. "/n4", "--peer", nodes.n4.peer, "--join", nodes.n1.peer)
    assert.are.equal(78, code)
    cluster.says(said, "this directory has a cluster of its own")

    cluster.stop "n1"
    cluster.stop "n2"
    start("n4", { "--join", nodes.n1.peer })
    start "n1"
    assert.are.equal(78, cluster.wait_for_end "n4")
  end)

  it("keeps its voters when only the leader has --voters 1", function()
    cluster.stop "n3"
    start("n3", { "--voters", "1" })
    cluster.lead "n3"
    cluster.wait_for("n3", "--voters 1 is ignored")
    cluster.wait_until_safe "n3"
    kill "n3"
    must 'PUT Things {"P":"2"}'
  end)

  it("counts a voter that returns during its replacement, and drops an abandoned replacement", function()
    local file = assert(io.open(folder .. "/puts", "w")) -- three minutes at the pace below
    for i = 1, 40 do file:write(('PUT Things {"P":"%d","V":"%s"}\n'):format(i, ("x"):rep(300000))) end
    file:close()
    assert.are.equal(0, select(2, nodes.n1:shell("--file", folder .. "/puts")))
    kill "n3"
    start("first", { "--name", "n3", "--join", nodes.n1.peer, "--copy-bytes-per-second", "65536" })
    cluster.wait_for("first", " MB from ")
    kill "n2"
    start "n3"
    must "COUNT Things CONSISTENT"
    must 'PUT Things {"P":"41"}'
    start "n2"
    for _, name in ipairs { "n3", "first" } do kill(name) end
    cluster.wait_for_list("n3 +follower +missing.*n3 +follower +missing", false)
    start("second", { "--name", "n3", "--join", nodes.n1.peer })
    cluster.wait_for_list(cluster.ALL_VOTE)
    cluster.wait_for_items("second", 41)
  end)
end)
