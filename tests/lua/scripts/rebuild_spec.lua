--- A computed index answers while it is rebuilt: embedded, on a server, in a cluster and in a ring.
local cluster = require "cluster"
local http = require "ways.http"
local perilune = require "perilune"
local polling = require "polling"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local trio = require "trio"

local ITEMS, FAST, SLOW = 600, 100000, 1 -- a rate of 1 stops a rebuild when the reserve of 300 units is used up

-- Each entry says which version has computed it. Version 3 gives no entry to every 7th item.
local THINGS = [[
local function project(item)
  if $version == 3 and item.Id % 7 == 0 then return nil end
  if $version == 3 and item.Id == 10 then return { Key = 10 } end -- which has the wrong type
  return { Key = "v$version-" .. item.Id % 50, N = item.N }
end
return { table = "Things", partition_key = "Group:N", sort_key = "Id:N", throughput = { read = 1e6, write = 1e6 },
  indexes = {
    Global = { partition_key = "Key:S", project = project, version = $version,
      throughput = { read = 1e6, write = $rate } },
    Local = { sort_key = "Key:S", project = project, version = $version } } }]]

-- Its rebuild comes first, so while that is slow, the one of Things does not begin.
local BRAKE = [[
return { table = "Brake", partition_key = "Id:N", throughput = { read = 1e6, write = 1e6 },
  indexes = { Heavy = { partition_key = "Key:S", version = $version, throughput = { read = 1e6, write = $rate },
    project = function(item) return { Key = "v$version-" .. item.Id, Load = ("x"):rep(30000) } end } } }]]

local function modules(version, rate, brake_rate)
  return {
    ["things.lua"] = THINGS:gsub("%$(%a+)", { version = version, rate = rate }),
    ["brake.lua"] = BRAKE:gsub("%$(%a+)", { version = math.min(version, 2), rate = brake_rate }),
  }
end

local function await(what, is_so)
  local so, said
  for _ in polling() do
    so, said = is_so()
    if so then return end
  end
  error(("it never came true: %s: %s"):format(what, tostring(said)), 2)
end

local function is_left_out(id) return id % 7 == 0 or id == 10 end

local function expect_finished_after_restore(address, stored)
  local folder = scratch.directory()
  local said, code = server.execute(("cd %s && %s backup --connect %s b && %s restore b data")
    :format(folder, server.program, address, server.program))
  assert.are.equal(0, code, said)
  local db <close> = scratch.open { path = folder .. "/data", scripts = scratch.scripts(modules(3, FAST, FAST)) }
  local expected = {}
  for id in pairs(stored) do expected[id] = not is_left_out(id) and "v3-" .. id % 50 or nil end
  for _, index in ipairs { "Global", "Local" } do
    await(index .. " is restored", function()
      assert(db:delete("Things", { Group = 0, Id = 0 }))
      return db:describe("Things").index_state[index].state == "active"
    end)
    local keys = {}
    for entry in db:scan("Things/" .. index) do keys[entry.Id] = entry.Key end
    assert.are.same(expected, keys)
  end
  assert.is_true(db:check().ok)
end

--- `world` has `db`, `scripts`, a server's `address`, and `interrupt()`, which kills whatever runs the rebuild.
local function rebuilds_while_it_answers(world)
  local stored = {}

  -- Only a failover may make a request fail, and each of these may be repeated.
  local function ask(method, ...)
    local arguments, result = table.pack(...), nil
    await(method, function()
      local why, code
      result, why, code = world.db[method](world.db, table.unpack(arguments, 1, arguments.n))
      assert(result or code == "UnknownOutcomeException" or trio.is_interrupted { error = code .. " " .. why }, why)
      return result, why
    end)
    return result
  end
  local function put(id, n)
    stored[id] = n
    ask("put", "Things", { Group = id % 40, Id = id, N = n })
  end
  local function reload(...)
    scratch.write_scripts(world.scripts, modules(...))
    ask "reload"
  end
  -- An embedded database continues throttled work only when it is asked to write.
  local function nudge() return ask("delete", "Things", { Group = 0, Id = 0 }) end
  local function state(index) return ask("describe", "Things").index_state[index] end

  -- The version of each item's entry. An entry that moves may be seen twice, or in a ring not at all, for a moment.
  local function await_entries(index, may_lack)
    local versions
    await("one entry for each item in " .. index, function()
      local after
      versions = {}
      repeat
        local page = ask("scan_page", "Things/" .. index, { after = after })
        for _, entry in ipairs(page.items) do
          if versions[entry.Id] or entry.N ~= stored[entry.Id] then return false, "wrong: " .. entry.Id end
          versions[entry.Id] = tonumber(entry.Key:match "%d")
        end
        after = page.last_key
      until not after
      for id in pairs(stored) do
        if not versions[id] and not (may_lack and is_left_out(id)) then return false, "lacks " .. id end
      end
      return true
    end)
    local counts = { 0, 0, 0 }
    for _, version in pairs(versions) do counts[version] = counts[version] + 1 end
    return versions, counts
  end

  for first = 1, ITEMS, 25 do
    local batch = {}
    for id = first, first + 24 do
      stored[id], batch[#batch + 1] = 0, { Group = id % 40, Id = id, N = 0 }
    end
    ask("batch_write", { Things = { put = batch } })
  end
  for id = 1, 48 do ask("put", "Brake", { Id = id }) end

  -- Writes during a rebuild are in the index at once.
  reload(2, FAST, SLOW)
  put(1, 5)
  put(ITEMS + 1, 6)
  stored[2] = nil
  ask("delete", "Things", { Group = 2, Id = 2 })
  for _, index in ipairs { "Global", "Local" } do
    local versions = await_entries(index)
    assert.are.same({ 2, 2 }, { versions[1], versions[ITEMS + 1] })
    assert.are.same({ "backfilling", true }, { state(index).state, state(index).readable })
  end

  -- Another change begins again, and stops halfway.
  reload(3, SLOW, FAST)
  await("the rebuild has begun", function() return nudge() and select(2, await_entries("Global", true))[3] > 20 end)
  world.interrupt()
  local _, counts = await_entries("Global", true)
  assert.is_true(counts[3] > 20 and counts[1] + counts[2] > 20, table.concat(counts, " "))
  assert.is_true(state("Global").readable)
  assert.is_true(ask("check").ok)
  if world.address then expect_finished_after_restore(world.address, stored) end

  reload(3, FAST, FAST)
  for id = 3, ITEMS, 30 do put(id, 7) end
  for _, index in ipairs { "Global", "Local" } do
    await(index .. " is rebuilt", function() return nudge() and state(index).state == "active" end)
    local versions = await_entries(index, true)
    for id in pairs(stored) do assert.are.equal(not is_left_out(id) and 3 or nil, versions[id], id) end
    assert.are.equal(1, ask("stats", "Things").indexes[index].left_out.items)
  end
  assert.is_true(ask("check").ok)

  -- The node that is asked reads its own files, and the leader compares them.
  scratch.write_scripts(world.scripts, modules(4, FAST, FAST))
  for _ = 1, 2 do
    assert.are.same({
      { action = "alter", kind = "table", table = "Things" },
      { action = "rebuild", kind = "index", table = "Things", name = "Global", readable = true },
      { action = "rebuild", kind = "index", table = "Things", name = "Local", readable = true },
    }, ask("check_reload").changes)
  end
  assert.are.equal(3, ask("describe", "Things").indexes.Global.version)
end

describe("a computed index answers while it is rebuilt, and the rebuild survives", function()
  local world
  before_each(function() world = { scripts = scratch.scripts(modules(1, FAST, FAST)) } end)
  after_each(function()
    if world.db then world.db:close() end
    if world.close then world.close() end
    scratch.clean()
  end)

  local function connect(node)
    if world.db then world.db:close() end
    world.address, world.db = node.address, assert(perilune.connect { node.address, timeout_ms = 60000 })
  end

  it("the closing of an embedded database", function()
    local path
    world.db, path = scratch.open { scripts = world.scripts, partitions = 4 }
    function world.interrupt() world.db = scratch.reopen(world.db, path, { scripts = world.scripts }) end
    rebuilds_while_it_answers(world)
  end)

  it("a kill of the server #direct", function()
    local folder, running = scratch.directory(), nil
    local function start()
      running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", world.scripts,
        "--partitions", "4"))
      connect(running)
    end
    start()
    function world.close() running:stop() end
    function world.interrupt()
      local api = http.connect(running.http:match "[^/]+$")
      local _, described = api:post("DynamoDB_20120810.DescribeTable", '{"TableName":"Things"}')
      api:close()
      assert.matches('"IndexStatus":"UPDATING","Backfilling":true', described)
      running:kill()
      start()
    end
    rebuilds_while_it_answers(world)
  end)

  it("a failover in a cluster #direct", function()
    local _, nodes = cluster.open()
    world.close = cluster.close
    cluster.start("n1", { "--bootstrap-expect", "1", "--name", "n1", "--partitions", "4", "--scripts", world.scripts })
    cluster.start("n2", { "--join", nodes.n1.peer, "--name", "n2", "--scripts", world.scripts })
    cluster.start("n3", { "--join", nodes.n1.peer, "--name", "n3" })
    cluster.wait_for_list(cluster.ALL_VOTE)
    connect(nodes.n2)
    function world.interrupt()
      cluster.lead "n1"
      cluster.kill "n1"
    end
    rebuilds_while_it_answers(world)
  end)

  it("failovers in a ring of several groups #direct #long", function()
    local _, nodes = ring.open("--partitions", "8", "--scripts", world.scripts)
    world.close = ring.close
    ring.start_in_zones(4)
    assert.is_true(#ring.wait_for_balance("n4", 4).groups > 1)
    connect(nodes.n4)
    function world.interrupt()
      for _, name in ipairs { "n1", "n2" } do
        cluster.wait_until_safe "n4"
        cluster.kill(name)
        ring.start(name)
      end
    end
    rebuilds_while_it_answers(world)
  end)
end)

describe("a computed index", function()
  after_each(scratch.clean)

  local scripts, db, path
  local function write(value, fields, comment)
    scratch.write_scripts(scripts, { ["a.lua"] = ([[return { table = "Things", partition_key = "P:N", indexes = {
      ByV = { partition_key = "V:S", project = function() return { V = %q } end, %s } } } -- %s]])
      :format(value, fields or "", comment or "") })
  end
  local function open(...)
    scripts = scratch.directory()
    write(...)
    db, path = scratch.open { scripts = scripts }
    assert(db:put("Things", { P = 1 }))
  end
  local function values_after_reload(...)
    write(...)
    assert(db:reload())
    return table.concat(scratch.list(db:scan "Things/ByV", "V"), " ")
  end

  it("with a version is rebuilt only when that changes", function()
    open("a", "version = 1")
    assert.are.equal("a", values_after_reload("b", "version = 1"))
    db = scratch.reopen(db, path, { scripts = scripts })
    assert.are.equal("a", values_after_reload("c", "version = 1"))
    assert(db:put("Things", { P = 1, Again = true }))
    assert.are.equal("c", values_after_reload("d", "version = 1"))
    assert.are.equal("d", values_after_reload("d", "version = 2"))
    assert.are.equal("e", values_after_reload("e", "version = 1"))
    assert.are.equal("f", values_after_reload "f")
    assert.are.equal("g", values_after_reload("g", "version = 1"))
    assert.is_true(db:check().ok)
  end)

  it("without a version is rebuilt by each change", function()
    open "a"
    assert.are.equal("a", values_after_reload("a", "", "a comment"))
    assert.are.equal("b", values_after_reload "b")
    db = scratch.reopen(db, path, { scripts = scripts })
    assert.are.same({}, db:check_reload().changes)
  end)

  it("of a closure follows its version too", function()
    db = scratch.open()
    local function values_after_define(value, version)
      assert(db:define { table = "Things", partition_key = "P:N", indexes = {
        ByV = { partition_key = "V:S", version = version, project = function() return { V = value } end } } })
      if not db:get("Things", { P = 1 }) then assert(db:put("Things", { P = 1 })) end
      return table.concat(scratch.list(db:scan "Things/ByV", "V"), " ")
    end
    assert.are.equal("a", values_after_define("a", 1))
    assert.are.equal("a", values_after_define("b", 1))
    assert.are.equal("b", values_after_define("b", 2))
  end)

  it("takes only a whole number as its version, and other indexes take none", function()
    open "a"
    for _, version in ipairs { "0", "1.5", "'2'", "2^32" } do
      write("a", "version = " .. version)
      assert.matches("^a%.lua:2: indexes%.ByV%.version: ", (select(2, db:reload())))
    end
    scratch.invalid("indexes.ByV.version: only an index whose `project` is a function has a version",
      db:create_table { table = "Other", partition_key = "P:N",
        indexes = { ByV = { partition_key = "V:S", version = 1 } } })
  end)
end)
