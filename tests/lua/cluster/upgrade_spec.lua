--- Upgrades from the previous release and back, with its real server. PL_PREVIOUS is the path of that program.
local cluster = require "cluster"
local polling = require "polling"
local release = require "release"
local server = require "server"
local workbench = require "workbench"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local CHAT = require "plain_chat"
local NAMES = { "n1", "n2", "n3" }
local TOO_NEW = "format 4"

if not PREVIOUS then return pending "upgrades need PL_PREVIOUS #long" end

-- The first release with clusters has no features.
local HAS_FEATURES = not release.is_before(PREVIOUS, "0.1-rings")
local it_with_features = HAS_FEATURES and it or function() end
local it_without_features = HAS_FEATURES and function() end or it

-- Modules that each use one feature, by the first release that has all those features.
local MODULES_SINCE = {
  ["0.1-console"] = {
    ["global-tables"] = [[return { table = "Everywhere", partition_key = "P:S", regions = { "us-east-1", "eu" } }]],
    ["index-versions"] = [[return { table = "Versioned", partition_key = "P:S",
      indexes = { ByV = { partition_key = "V:S", version = 1, project = function() end } } }]],
    library = [[return { table = "Ids", partition_key = "P:S",
      before_write = function(_, new) return require("perilune").id() and new end }]],
    procedures = "return { procedures = { one = function() return 1 end } }",
    tasks = [[return { table = "Held", partition_key = "P:S", stream = "keys_only",
      triggers = { held = { paused = true, run = function() end } } }]],
    ["standard-lua"] = [[local _ENV = nil; return { table = "Plain", partition_key = "P:S" }]],
  },
  ["0.2.0"] = {
    ["declared-types"] = [[return { table = "Typed", partition_key = "P:S", attributes = { Tags = "L" } }]],
    ["library-2"] = [[local perilune = require "perilune"
      return { procedures = { lower = function() return perilune.lower "A" end } }]],
    ["raw-migrations"] = [[return { table = "Migrated", partition_key = "P:S",
      migrations = { { name = "keep", raw = true, run = function() end } } }]],
  },
  ["0.3.0"] = {
    ["definitions-2"] = [[return { table = "Seats", partition_key = "P:S", sort_key = "K:N",
      indexes = { ByNo = { sort_key = "No:N", unique = false } } }]],
    ["library-3"] = [[return { procedures = { terms = function() return perilune.terms "A" end } }]],
  },
  ["0.4.0"] = {
    ["definitions-3"] = [[return { table = "Hooked", partition_key = "P:S", stream = "new_image",
      triggers = { mail = { lambda = "http://127.0.0.1:1/", paused = true, wait_for_handler = true } } }]],
  },
  ["0.5.0"] = {
    ["definitions-4"] = [[return { procedures = { size = function() return #string.pack("i4", 1) end } }]],
  },
}

-- And those of the release in development.
local UNRELEASED_MODULES = {
  ["definitions-5"] = [[math.pow = math.pow or function() end
    require "definitions-5-before"
    return { procedures = {} }]],
}

-- A second module that the one of a feature needs. It loads first.
local MODULES_BEFORE = { ["definitions-5"] = "math.pow = function() end return { procedures = {} }" }

-- The modules that the previous release can run, and those of the first later release that has any.
local SHARED_MODULES, LACKED_MODULES = {}, nil
for _, since in ipairs(release.all) do
  if release.is_before(PREVIOUS, since.name) then
    LACKED_MODULES = LACKED_MODULES or MODULES_SINCE[since.name]
  else
    for feature, text in pairs(MODULES_SINCE[since.name] or {}) do SHARED_MODULES[feature] = text end
  end
end
LACKED_MODULES = LACKED_MODULES or UNRELEASED_MODULES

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
  before_each(function() at = workbench.open("--scripts", CHAT) end)
  after_each(function() at:close() end)

  it("and its backups can go back until a feature is used that the release lacks", function()
    assert.are.equal(0, select(2, at.server:shell("--file", CHAT .. "/seed.txt")))
    at:run("perilune backup $AT before && $PL_PREVIOUS restore before old && ls old/scripts", "users.lua")
    at:kill()
    at:run "$PL_PREVIOUS check data"
    at:serve "data"
    at:ask 'PUT Users {"UserID":"raw"} RAW'
    at:run("$PL_PREVIOUS export $AT Users", '"raw"')
    local code, sentence = 1, TOO_NEW
    if HAS_FEATURES then code, sentence = 0, nil end
    at:expect(code, "perilune backup $AT after && $PL_PREVIOUS restore after by-old", sentence)
    at:expect(code, "perilune restore after new && $PL_PREVIOUS check new", sentence)
    at:kill()
    at:expect(code, "$PL_PREVIOUS check data", sentence)
  end)

  it("can go back with optional keys until an index has skipped a null", function()
    at:ask 'CREATE Docs {"partition_key":"Id:S","attributes":{"A":"S?"},"indexes":{"ByA":{"partition_key":"A:S"}}}'
    at:ask 'PUT Docs {"Id":"a"}'
    at:expect(release.is_before(PREVIOUS, "0.2.0") and 1 or 0, "perilune backup $AT one && $PL_PREVIOUS check one")
    at:ask 'PUT Docs {"Id":"b","A":null}'
    at:run("cat data/format", "index-skips")
    at:kill()
    at:expect(release.version_of(PREVIOUS) < "0.3" and 1 or 0, "$PL_PREVIOUS check data")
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

  local function write_module(feature)
    local file <close> = assert(io.open(("%s/scripts/%s.lua"):format(folder, feature), "w"))
    file:write(SHARED_MODULES[feature] or LACKED_MODULES[feature])
    if not MODULES_BEFORE[feature] then return end
    local before <close> = assert(io.open(("%s/scripts/%s-before.lua"):format(folder, feature), "w"))
    before:write(MODULES_BEFORE[feature])
  end

  local function wait_for_feature(name, feature)
    cluster.wait_until(name .. " records " .. feature, function()
      return run("cat " .. name .. "/format"):find("\nfeature " .. feature, 1, true)
    end)
  end

  -- The request must never succeed. Its error may be another one while the lead moves.
  local function refused(name, request, sentence)
    cluster.wait_until(sentence, function()
      local said, code = nodes[name]:shell("-c", request)
      assert(code ~= 0, request .. " was accepted")
      return said:find(sentence, 1, true), said
    end)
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

  it_with_features("enables the features that both releases have, and can still go back", function()
    restart("n1", true)
    cluster.lead "n1"
    for feature in pairs(SHARED_MODULES) do write_module(feature) end
    assert.are.equal("OK\n", (nodes.n1:shell("-c", "RELOAD")))
    cluster.must 'PUT Things {"P":"raw"} RAW'
    for _, name in ipairs(NAMES) do
      for feature in pairs(SHARED_MODULES) do wait_for_feature(name, feature) end
      wait_for_feature(name, "raw-writes")
    end
    restart("n1", false)
    cluster.lead "n1"
    cluster.wait_for_items("n1", 1)
    assert.is_true(cluster.ask("n1", "CHECK").ok)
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

  it_without_features("enables a feature only when all nodes have it, and then refuses older nodes", function()
    local raw = 'PUT Things {"P":"raw"} RAW'
    restart("n1", true)
    restart("n2", true)
    cluster.lead "n1"
    refused("n2", raw, "the feature raw-writes cannot be enabled while node n3 runs an older release")
    cluster.stop "n3"
    refused("n1", raw, "the feature raw-writes cannot be enabled while node n3 is missing")
    run "! grep feature n?/format && cp n3/format old.format"
    restart("n3", true)
    cluster.must(raw)
    for _, name in ipairs(NAMES) do wait_for_feature(name, "raw-writes") end

    cluster.stop "n3"
    cluster.must(raw)
    cluster.says(run '! "$PL_PREVIOUS" check n3', TOO_NEW)
    -- As if n3 had crashed before it recorded the feature.
    cluster.says(run 'cp old.format n3/format && ! "$PL_PREVIOUS" check n3', "the catalog's record")
    restart("n3", true)
    wait_for_feature("n3", "raw-writes")

    local pid = run(('{ "$PL_PREVIOUS" serve --listen 127.0.0.1:0 --http off --peer 127.0.0.1:0 --data old ' ..
      "--join %s >old.log 2>&1 & echo $!; }"):format(nodes.n2.peer))
    finally(function() server.execute("kill -KILL " .. pid) end)
    cluster.wait_for("old", "the cluster uses the feature raw-writes, which node old does not have")
    upgraded.n4 = true
    cluster.start("n4", { "--join", nodes.n1.peer })
    wait_for_feature("n4", "raw-writes")
  end)

  it("refuses modules that an older node could not run, whichever node leads", function()
    restart("n1", true)
    restart("n2", true)
    for _, leader in ipairs { "n1", "n3" } do
      cluster.lead(leader)
      for feature in pairs(LACKED_MODULES) do
        write_module(feature)
        refused("n1", "RELOAD", ("the feature %s cannot be enabled while node n3"):format(feature))
        run "rm scripts/* && ! grep feature n?/format"
      end
    end
    restart("n3", true)
    for feature in pairs(LACKED_MODULES) do
      write_module(feature)
      cluster.must "RELOAD"
      for _, name in ipairs(NAMES) do wait_for_feature(name, feature) end
    end
  end)

  local it_before_rocks = LACKED_MODULES["definitions-4"] and it or function() end
  it_before_rocks("takes a folder with rocks beside an older node, until a module uses one", function()
    local function write(prologue)
      local file <close> = assert(io.open(folder .. "/scripts/main.lua", "w"))
      file:write(prologue, " return { procedures = { run = function(_, args) return require(args.name) end } }")
    end
    restart("n1", true)
    restart("n2", true)
    run "mkdir -p scripts/lua_modules/share/lua/5.4 && echo 'return 7' >scripts/lua_modules/share/lua/5.4/seven.lua"
    write ""
    cluster.wait_until("the reload", function() return nodes.n1:shell("-c", "RELOAD") == "OK\n" end)
    for _, prologue in ipairs { "local function _() require 'seven' end", "require('se' .. 'ven')",
      "do return { edition = 2027, procedures = {} } end", "local _ = { on_failure = 'RETURN' }",
      "local function _() perilune.refuse { code = 'c' } end",
      "for _ in pairs(string) do end", "table.unpack = table.unpack or unpack",
      "local function extend(library) library.trim = print end extend(string)",
      "local function names(library) return next(library) end names(math)",
      "do return { procedures = { run = { result = 'N', run = function() end } } } end",
      "do return { procedures = { run = { args = { name = { type = 'S' } }, run = function() end } } } end",
      "require 'seven'" } do
      write(prologue)
      refused("n1", "RELOAD", "the feature definitions-4 cannot be enabled while node n3")
    end
    restart("n3", true)
    cluster.must "RELOAD"
    wait_for_feature("n3", "definitions-4")
    assert.matches("7", (nodes.n3:shell("-c", 'CALL run {"name":"seven"}')))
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
    if not HAS_FEATURES then refused("n1", "RELOAD CHECK", "RELOAD expected nothing more") end
    cluster.must 'PUT Marks {"Id":201}'
    await_marks("n2", "", 201)
    if not HAS_FEATURES then assert.is_true(count_marks(nodes.n2, "a") > 0) end -- only that release pauses the rebuild

    restart("n3", true)
    cluster.lead "n3"
    await_marks("n2", "b", 201)
    for _, name in ipairs(NAMES) do assert.is_true(cluster.ask(name, "CHECK").ok) end
    run "! grep feature n?/format"
  end)

  local it_after_0_5_0 = release.version_of(PREVIOUS) == "0.5.0" and it or function() end
  it_after_0_5_0("rebuilds an index for another module's addition after an edit, and not for an upgrade", function()
    local function write(name, text)
      local file <close> = assert(io.open(("%s/scripts/%s.lua"):format(folder, name), "w"))
      file:write(text)
    end
    local function write_mark(mark)
      write("helpers",
        ("require 'common' function string.mark() return %q end return { procedures = {} }"):format(mark))
    end
    restart("n1", false)
    write("common", "return {}")
    write("marks", [[require "common" return { table = "Marks", partition_key = "Id:N", indexes = {
      ByMark = { partition_key = "Mark:S", project = function() return { Mark = string.mark() } end } } }]])
    for _, mark in ipairs { "a", "b" } do -- a rebuild would show the second
      write_mark(mark)
      cluster.wait_until("the reload", function() return nodes.n1:shell("-c", "RELOAD") == "OK\n" end)
      if mark == "a" then cluster.must 'PUT Marks {"Id":1}' end
    end
    restart("n1", true)
    for _, leader in ipairs { "n1", "n2", "n1" } do
      cluster.lead(leader)
      assert.are.same({}, cluster.ask("n1", "RELOAD CHECK").changes)
      assert.are.equal(1, count_marks(nodes[leader], "a"))
    end
    write_mark "c"
    assert.are.equal("OK\n", (nodes.n1:shell("-c", "RELOAD")))
    cluster.wait_until("the rebuild", function() return count_marks(nodes.n2, "c") == 1 end)
    cluster.lead "n2"
    for _, name in ipairs(NAMES) do assert.is_true(cluster.ask(name, "CHECK").ok) end
    run "! grep definitions-5 n?/format"
    cluster.wait_for("n1", "an index may have missed an edit of another module")
  end)

  it("takes a restored table, whichever release leads", function()
    local at = " --connect " .. nodes.n1.address
    cluster.must 'PUT Things {"P":"a"}'
    run(server.program .. " backup b" .. at)
    local said = run(server.program .. " restore b --table Things --as First" .. at)
    assert.are.equal(HAS_FEATURES, not said:find "cannot rename a table", said)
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
