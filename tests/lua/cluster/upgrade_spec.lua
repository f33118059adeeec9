--- Upgrades from the previous release and back, with its real server. PL_PREVIOUS is the path of that program.
local cluster = require "cluster"
local polling = require "polling"
local release = require "release"
local server = require "server"
local workbench = require "workbench"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local CHAT = "examples/chat"
local NAMES = { "n1", "n2", "n3" }

if not PREVIOUS then return pending "upgrades need PL_PREVIOUS #long" end

-- With a rate of 1, a rebuild stops after about 150 items.
local function write_marks(folder, mark, rate)
  local file <close> = assert(io.open(folder .. "/marks.lua", "w"))
  file:write(([[return { table = "Marks", partition_key = "Id:N", throughput = { read = 1e6, write = 1e6 },
    indexes = { ByMark = { partition_key = "Mark:S", throughput = { read = 1e6, write = %d },
      project = function(item) return { Mark = "%s" .. item.Id } end } } }]]):format(rate, mark))
end

local function count_marks(node, mark)
  return tonumber(node:shell("-c", ('SCAN Marks/ByMark FILTER begins_with(Mark, "%s") COUNT'):format(mark))
    :match '"count":(%d+)')
end

describe("a single server #long", function()
  local at
  before_each(function()
    at = workbench.open()
    at:stop()
    release.create_directory(PREVIOUS, at.folder .. "/data")
    at:serve("data", "--scripts", CHAT)
  end)
  after_each(function() at:close() end)

  it("and its backups can go back until perilune upgrade", function()
    assert.are.equal(0, select(2, at.server:shell("--file", CHAT .. "/seed.txt")))
    at:run("perilune backup $AT before && $PL_PREVIOUS restore before old && ls old/scripts", "users.lua")
    at:kill()
    at:run "$PL_PREVIOUS check data"
    at:serve "data"
    at:ask 'PUT Users {"UserID":"raw"} RAW'
    at:run("$PL_PREVIOUS export $AT Users", '"raw"')
    at:run "perilune backup $AT after && $PL_PREVIOUS restore after by-old"
    at:run "perilune restore after new && $PL_PREVIOUS check new"
    at:kill()
    at:run "$PL_PREVIOUS check data"

    at:run("perilune upgrade --data data", "The way back is closed")
    local listing = "find data -type f ! -name lock | sort | xargs cksum"
    local files = at:run(listing)
    at:fails("$PL_PREVIOUS serve --listen 127.0.0.1:0 --http off --data data", "this version of Perilune does not")
    assert.are.equal(files, at:run(listing))
  end)

  it("can go back during the rebuild of an index", function()
    local folder, running = server.new_folder(), nil
    local function start(program)
      running = assert(server.start_by(("echo $$; exec %s serve --listen 127.0.0.1:0 --http 127.0.0.1:0 " ..
        "--scripts %s --data %s/data 2>>%s/log"):format(program, folder, folder, folder)))
    end
    local function await_marks(mark, least)
      for _ in polling() do
        if (count_marks(running, mark) or 0) >= least then return end
      end
      error("too few marks are " .. mark)
    end
    write_marks(folder, "a", 1000)
    release.create_directory(PREVIOUS, folder .. "/data")
    start(server.program)
    finally(function()
      running:stop()
      server.remove(folder)
    end)
    at:run(("(echo Id; seq 200) | perilune import --connect %s Marks"):format(running.address))
    write_marks(folder, "b", 1)
    running:shell("-c", "RELOAD")
    await_marks("b", 100)
    at:run(("perilune backup --connect %s b && $PL_PREVIOUS restore b old && $PL_PREVIOUS check old")
      :format(running.address))
    assert.is_true(count_marks(running, "a") > 0)
    running:kill()
    start(PREVIOUS)
    await_marks("b", 200)
    running:stop()
    start(server.program)
    assert.are.equal(200, count_marks(running, "b"))
    assert.matches('"ok":true', running:shell("-c", "CHECK"))
  end)
end)

describe("a cluster of the previous release #long", function()
  local folder, nodes, upgraded

  local function launch(name, line)
    if upgraded[name] then return "exec " .. line end
    return "exec " .. server.quote(PREVIOUS) .. line:sub(#server.quote(server.program) + 1)
  end

  local function run(line)
    local said, code = server.execute(("cd %s && %s"):format(folder, line))
    assert(code == 0, line .. ": " .. said)
    return said
  end

  local function wait_until_all_are_up()
    for _, name in ipairs(NAMES) do
      cluster.wait_until(name .. " sees all nodes", function()
        local said = server.run("node", "list", "--connect", nodes[name].address)
        return said:find(cluster.ALL_VOTE, 1, true), said
      end)
    end
  end

  local function restart(name, is_new)
    if not nodes[name].down then cluster.stop(name) end
    upgraded[name] = is_new
    cluster.start(name, { "--listen", nodes[name].address, "--scripts", folder .. "/scripts" })
    wait_until_all_are_up()
  end

  before_each(function()
    upgraded = {}
    folder, nodes = cluster.open(launch)
    run "mkdir scripts"
    cluster.start_three()
  end)
  after_each(cluster.close)

  it("shows in each node's list which nodes are upgraded", function()
    local old, new = release.version_of(PREVIOUS), release.version_of(server.program)
    assert.are_not.equal(old, new)
    local expected = { n1 = old, n2 = old, n3 = old }
    for _, name in ipairs(NAMES) do
      restart(name, true)
      expected[name] = new
      for _, node in pairs(nodes) do
        local shown, said = {}, server.run("node", "list", "--connect", node.address)
        for row, version in said:gmatch "(n%d) [^\n]- (%d+%.%d+%.%d+)%s" do shown[row] = version end
        assert.are.same(expected, shown, said)
      end
    end
  end)

  it("lets an import count replaced items, also through an upgraded follower", function()
    restart("n3", true)
    cluster.lead "n1"
    for _, name in ipairs { "n1", "n3" } do
      cluster.must(('CREATE Via-%s {"partition_key":"Id:N"}'):format(name))
      cluster.says(run(("(echo Id; seq 300; seq 7) | %s import --connect %s Via-%s")
        :format(server.quote(server.program), nodes[name].address, name)), "\n7 rows replaced")
    end
  end)

  it("loses no write while its nodes are upgraded, downgraded and upgraded again", function()
    local addresses = ("%s,%s,%s"):format(nodes.n1.address, nodes.n2.address, nodes.n3.address)
    -- An import repeats unanswered writes, and succeeds only when all are acknowledged.
    run "touch writing"
    local writer = assert(io.popen(([[cd %s; i=0
      while [ -e writing ] && [ $((i += 1)) -le 10000 ]; do seq -f "{\"P\":\"$i-%%099g\"}" 100; sleep 0.05; done |
        tee sent | %s import --connect %s Things 2>&1]]):format(folder, server.quote(PREVIOUS), addresses)))
    finally(function() os.remove(folder .. "/writing") end)
    for _, is_new in ipairs { true, false, true } do
      for _, name in ipairs(NAMES) do
        if name == "n2" then cluster.kill(name) end
        restart(name, is_new)
        cluster.lead(name)
        local before = cluster.ask(name, "DESCRIBE Things").items
        cluster.wait_until("writes go on", function() return cluster.ask(name, "DESCRIBE Things").items > before end)
      end
    end
    run "rm writing"
    local said = writer:read "a"
    assert(writer:close(), said)
    for _, name in ipairs(NAMES) do cluster.wait_for_items(name, tonumber(run "wc -l <sent")) end
    run(("sort -o sent sent && %s export --connect %s Things | sort | cmp - sent"):format(server.program, addresses))
  end)

  it("keeps an index readable during a rebuild, whichever release leads", function()
    local function await_marks(name, mark, least)
      cluster.wait_until(mark .. " at " .. name, function() return (count_marks(nodes[name], mark) or 0) >= least end)
    end
    restart("n1", true)
    cluster.lead "n1"
    write_marks(folder .. "/scripts", "a", 1000)
    assert.are.equal("OK\n", (nodes.n1:shell("-c", "RELOAD")))
    run(("(echo Id; seq 200) | %s import --connect %s Marks"):format(server.program, nodes.n1.address))
    write_marks(folder .. "/scripts", "b", 1)
    assert.are.equal("OK\n", (nodes.n1:shell("-c", "RELOAD")))
    await_marks("n2", "b", 100)

    cluster.lead "n2"
    cluster.must 'PUT Marks {"Id":201}'
    await_marks("n2", "", 201)

    restart("n3", true)
    cluster.lead "n3"
    await_marks("n2", "b", 201)
    for _, name in ipairs(NAMES) do assert.is_true(cluster.ask(name, "CHECK").ok) end
  end)

  it("takes a restored table, whichever release leads", function()
    local at = " --connect " .. nodes.n1.address
    cluster.must 'PUT Things {"P":"a"}'
    run(server.program .. " backup b" .. at)
    run(server.program .. " restore b --table Things --as First" .. at)
    restart("n1", true)
    cluster.lead "n1"
    run(server.program .. " restore b --table Things --as Second" .. at)
    cluster.lead "n2"
    -- A follower lists the tables from its own copy, which may not have the last rename yet.
    for _, name in ipairs(NAMES) do
      cluster.wait_until(name .. " lists only complete tables", function()
        local tables = nodes[name]:shell("-c", "TABLES")
        return tables:find('"table":"Second"', 1, true) and not tables:find "incomplete", tables
      end)
    end
    for _, name in ipairs { "First", "Second" } do assert.are.equal(1, cluster.ask("n2", "COUNT " .. name).count) end
  end)
end)
