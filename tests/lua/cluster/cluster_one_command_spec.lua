--- Nodes as a platform runs them: all have one command, and nobody sends a signal or empties a directory.
local admin = require "admin"
local cluster = require "cluster"
local server = require "server"

describe("nodes of a platform #long", function()
  local folder, nodes, ports, flags, founders

  before_each(function()
    folder, nodes = cluster.open()
    ports, flags = {}, "--ring"
    local taken = {}
    local function address()
      local free = cluster.free_address()
      if taken[free] then return address() end
      taken[free] = true
      return free
    end
    for i = 1, 6 do ports["n" .. i] = { line = address(), peer = address(), admin = address() } end
    founders = { ports.n1.peer, ports.n2.peer, ports.n3.peer }
  end)
  after_each(cluster.close)

  local function sh(line)
    local said, code = server.execute(("cd %s && %s"):format(folder, line))
    assert.are.equal(0, code, said)
    return said
  end

  local function launch(names, program)
    for name in names:gmatch "%S+" do
      local own = ports[name]
      cluster.spawn(name, ("cd %s; exec %s serve --bootstrap-expect %d --join %s --name %s --data %s --http off \z
        --listen %s --peer %s --admin %s --election-timeout-ms 1500 %s"):format(folder, program or server.program,
        #founders, table.concat(founders, ","), name, name, own.line, own.peer, own.admin,
        (flags:gsub("NAME", name))), own.line)
    end
  end

  local function wait_for_page(names, path, pattern)
    for name in names:gmatch "%S+" do
      cluster.wait_until(("%s of %s has %s"):format(path, name, pattern), function()
        local _, body = admin.get(ports[name].admin, path)
        return body and body:find(pattern), body
      end)
    end
  end

  local function wait_until_ready(names) wait_for_page(names, "/readyz?replicas", "^ready") end

  local function start(names)
    launch(names)
    wait_until_ready(names)
  end

  local function remove(...) return server.run("node", "remove", "--connect", ports.n1.line, ...) end

  local function must_remove(...)
    local said, code = remove(...)
    assert.are.equal(0, code, said)
  end

  local function make_single(name)
    local single = assert(server.start(folder .. "/single.log", "--data", folder .. "/" .. name))
    single:shell("-c", 'CREATE Things {"partition_key":"P:S"}', "-c", 'PUT Things {"P":"kept"}')
    assert.are.equal(0, single:stop())
  end

  local function deploy(names, result)
    sh(("for n in %s; do mkdir -p $n.d && echo 'return { procedures = { get = function() return %s end } }' >new \z
      && mv new $n.d/app.lua; done"):format(names, result))
  end

  local function wait_for_result(result)
    cluster.wait_until("the procedure returns " .. result, function()
      local said = nodes.n4:shell("-c", "CALL get {}")
      return said == result .. "\n", said
    end)
  end

  it("say what they wait for, and are ready by their own replicas", function()
    launch "n1 n2"
    wait_for_page("n1", "/readyz?own-replicas", "waits for " .. ports.n3.peer)
    wait_for_page("n1", "/readyz", "starting or stopping")
    start "n3"
    wait_until_ready "n1 n2"
    assert.is_nil(sh "cat *.log":find "secret")
    wait_for_page("n1 n2", "/metrics", ('database_info{database="%s"} 1'):format(cluster.ask("n3", "HELLO").database))
    cluster.kill "n3"
    cluster.stop "n2"
    launch "n2"
    wait_for_page("n2", "/readyz?own-replicas", "^ready")
    assert.are.equal(503, (admin.get(ports.n2.admin, "/readyz?replicas")))
    sh "rm -r n3"
    launch "n3"
    wait_for_page("n3", "/readyz?own-replicas", "^ready")
    for _, row in ipairs(cluster.ask("n3", "NODES")) do assert.is_true(not row.self or row.votes) end
  end)

  it("create no database while a listed node with data is away", function()
    start "n1 n2 n3"
    for name in pairs(nodes) do cluster.kill(name) end
    sh "rm -r n1 n2"
    launch "n1 n2 n4 n5"
    wait_for_page("n1 n2 n4 n5", "/readyz?own-replicas", "waits for " .. ports.n3.peer)
    assert.are.equal("n3/format\n", sh "sleep 3; ls */format")
  end)

  it("leave a ring together, and rejoin it", function()
    flags = "--rejoin"
    start "n1 n2 n3"
    cluster.stop "n3" -- a node that has only just joined would never rejoin
    start "n3 n4 n5"
    cluster.must 'CREATE Things {"partition_key":"P:S"}'
    cluster.must 'PUT Things {"P":"kept"}'
    cluster.says(remove("n4", "n6"), "no node n6, so none was removed")
    assert.are.equal("n4", cluster.row("n1", "n4").node)
    assert.are.equal(2, select(2, remove "--if-present"))
    cluster.stop "n5" -- it learns of its removal only at its next start
    must_remove("n5", "n3")
    assert.are.equal(78, cluster.wait_for_end "n3")
    must_remove("--if-present", "n3", "n5")
    assert.are.equal(1, select(2, remove "n3"))
    sh "mkdir n3/scripts" -- as in a directory that was once restored
    launch "n3 n5"
    for _, name in ipairs { "n3", "n5" } do
      cluster.wait_for(name, "rebuilt this replica")
      cluster.wait_for_items(name, 1)
      sh(("test ! -e %s/damaged"):format(name))
    end
  end)

  it("keep the writes that a ring has lost through a snapshot, when they rejoin", function()
    local function stop_two() for i = 1, 2 do cluster.stop("n" .. i) end end
    flags = "--rejoin"
    start "n1 n2 n3"
    cluster.must 'CREATE Things {"partition_key":"P:S"}'
    cluster.stop "n3"
    stop_two()
    sh "mkdir snapshot && cp -a n1 n2 snapshot"
    start "n1 n2 n3"
    cluster.must 'PUT Things {"P":"only copy"}'
    cluster.wait_for_items("n3", 1)
    start "n4"
    cluster.stop "n3"
    must_remove "n3"
    flags = ""
    launch "n3"
    assert.are.equal(78, cluster.wait_for_end "n3")
    cluster.kill "n4"
    stop_two()
    sh "rm -r n1 n2 && mv snapshot/* . && for i in $(seq 32); do mkdir -p n3/removed/$i; done"
    flags = "--rejoin"
    launch "n1 n2 n3"
    assert.are.equal(78, cluster.wait_for_end "n3")
    cluster.wait_for("n3", "already has the data of 32 removals")
    sh "rmdir n3/removed/2"
    start "n3"
    cluster.wait_for("n3", "the old files are kept")
    cluster.wait_for("n3", "kept the files of a removed node")
    cluster.wait_for_items("n3", 0)
    local said, code = server.run("export", "--data", folder .. "/n3/removed/2", "Things")
    cluster.says(said, "only copy")
    assert.are.equal(3, code) -- one directory of three may lack writes
  end)

  it("keep their files despite --rejoin, unless they were removed and their cluster answers", function()
    flags = "--ring --rejoin"
    start "n1 n2 n3 n4"
    must_remove "n4"
    assert.are.equal(78, cluster.wait_for_end "n4")
    local format = sh "cat n4/format"
    for i = 1, 3 do cluster.kill("n" .. i) end
    sh "echo 'excluded forked' >>n3/neighbours"
    launch "n3 n4"
    assert.are.equal(78, cluster.wait_for_end "n3")
    wait_for_page("n4", "/readyz?own-replicas", "waits for ")
    cluster.stop "n4"
    sh "test ! -e n3/damaged && rm -r n1 n2 n3"
    start "n1 n2 n3"
    launch "n4"
    assert.are.equal(78, cluster.wait_for_end "n4")
    cluster.wait_for("n4", "removed from another cluster")
    assert.are.equal(format, sh "cat n4/format")
  end)

  it("complete a rejoin that a crash has interrupted", function()
    start "n1 n2 n3 n4"
    must_remove "n4"
    assert.are.equal(78, cluster.wait_for_end "n4")
    sh "mkdir n4/damaged && mv n4/format n4/damaged"
    start "n4"
    cluster.wait_for("n4", "rebuilt this replica")
  end)

  it("found a cluster from the one directory with data, whatever its name", function()
    make_single "n3"
    make_single "n4"
    launch "n1 n2"
    flags = flags .. " --found"
    start "n3"
    cluster.wait_for_items("n1", 1)
    local format = sh "cat n4/format"
    launch "n4"
    assert.are.equal(78, cluster.wait_for_end "n4")
    cluster.wait_for("n4", "has data too")
    assert.are.equal(format, sh "cat n4/format")
  end)

  it("found no cluster from two directories with data", function()
    make_single "n1"
    make_single "n2"
    flags = "--ring --found"
    launch "n1 n2 n3"
    cluster.wait_until("a node gives up", function() return sh "cat n?.log":find "has data too" end)
    sh "sleep 3; ! grep ^cluster */format"
  end)

  it("reload watched modules when all have the same files, and keep them after a mistake", function()
    flags = "--ring --watch --scripts NAME.d --script-settings settings"
    sh "echo 'number = 3' >settings"
    sh "chmod 600 settings"
    deploy("n1 n2 n3 n4", 1)
    start "n1 n2 n3"
    start "n4"
    deploy("n1 n2 n3", 2)
    wait_for_page("n1 n2 n3", "/metrics", "\nperilune_modules_differ 1")
    sh "sleep 3"
    wait_for_result(1)
    cluster.stop "n4"
    wait_for_page("n1 n2 n3", "/metrics", "\nperilune_modules_differ 0")
    start "n4"
    wait_for_page("n4", "/metrics", "\nperilune_modules_differ 1")
    wait_for_result(2)
    deploy("n1 n2 n3 n4", "(")
    cluster.wait_until("the leader complains", function() return sh "cat n?.log":find "kept the old Lua modules" end)
    wait_for_result(2)
    deploy("n1 n2 n3 n4", 'tonumber(perilune.setting "number")')
    wait_for_result(3)
    wait_for_page("n4", "/metrics", "\nperilune_modules_differ 0")
    sh "echo 'number = 4' >settings"
    wait_for_result(4)
  end)

  it("do not undo a RELOAD when all restart and its node stays away", function()
    flags = "--ring --watch --scripts NAME.d"
    deploy("n1 n2 n3 n4", 1)
    start "n1 n2 n3"
    start "n4"
    deploy("n3", 2)
    cluster.says(nodes.n3:shell("-c", "RELOAD"), "OK")
    wait_for_page("n1 n2 n4", "/metrics", "\nperilune_modules_differ 1")
    for name in pairs(nodes) do cluster.stop(name) end -- after a crash, the replay would show the former modules
    launch "n1 n2 n4"
    wait_for_page("n1 n2 n4", "/readyz?own-replicas", "^ready")
    sh "sleep 13" -- longer than the leader waits before it goes back
    wait_for_result(2)
    deploy("n1 n2 n4", 3)
    wait_for_result(3)
  end)

  it("deploy to two groups, shrink from six nodes to three, and grow again", function()
    local all = "n1 n2 n3 n4 n5 n6"
    local function wait_for_groups()
      sh(("%s ring wait --nodes 6 --timeout 240 --connect %s"):format(server.program, ports.n1.line))
    end
    flags = "--ring --partitions 4 --rejoin --watch --scripts NAME.d"
    deploy(all, 1)
    start(all)
    wait_for_groups()
    cluster.must 'CREATE Things {"partition_key":"P:S"}'
    for i = 1, 20 do cluster.must(('PUT Things {"P":"%d"}'):format(i)) end
    deploy(all, 2)
    wait_for_result(2)
    wait_for_page(all, "/metrics", "\nperilune_modules_differ 0")
    sh(("timeout 400 %s node remove n4 n5 n6 --connect %s"):format(server.program, ports.n1.line))
    for i = 4, 6 do assert.are.equal(78, cluster.wait_for_end("n" .. i)) end
    start "n4 n5 n6"
    wait_for_groups()
    cluster.wait_for_items("n6", 20)
  end)

  it("rejoin a cluster whose other nodes do not watch, and leave its modules alone #upgrade", function()
    flags = "--ring --scripts NAME.d"
    deploy("n1 n2 n3", 1)
    deploy("n4", 2)
    launch("n1 n2 n3", os.getenv "PL_PREVIOUS")
    wait_until_ready "n1 n2 n3"
    flags = flags .. " --watch --rejoin"
    start "n4"
    must_remove("n4", "--if-present")
    assert.are.equal(78, cluster.wait_for_end "n4")
    start "n4"
    cluster.wait_for("n4", "rebuilt this replica")
    sh "sleep 3"
    wait_for_result(1)
  end)

  it("do not wait for a removed node of --join, after an upgrade of the only one that is left #upgrade", function()
    flags, founders = "", { ports.n1.peer, ports.n2.peer }
    launch("n1 n2", os.getenv "PL_PREVIOUS")
    wait_for_page("n1 n2", "/readyz", "^ready")
    nodes.n1:shell("-c", 'CREATE Things {"partition_key":"P:S"}', "-c", 'PUT Things {"P":"before"}')
    cluster.wait_until("n2 has a replica", function() return cluster.ask("n2", "STATS").role == "follower" end)
    cluster.wait_for_items("n2", 1)
    cluster.kill "n2"
    must_remove "n2"
    cluster.stop "n1"

    start "n1"
    nodes.n1:shell("-c", 'PUT Things {"P":"after"}')
    cluster.wait_for_items("n1", 2)
  end)

  it("say when they write alone", function()
    cluster.start "n1"
    cluster.stop "n1"
    cluster.start("n1", { "--join", ports.n2.peer })
    cluster.wait_for("n1", "accepting writes alone")
  end)
end)
