--- Upgrades of clusters, rings and regions under load, and the way back. PL_PREVIOUS is the path of the old server.
local cluster = require "cluster"
local recovery = require "recovery"
local regions = require "regions"
local ring = require "ring"
local server = require "server"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local must, says = ring.must, cluster.says
local folder, nodes

if not PREVIOUS then return pending "upgrades need PL_PREVIOUS #long" end

--- Run a command of a server's program in the folder. It must succeed.
---@param program string
---@param words string
---@return string said
local function run(program, words)
  local said, code = server.execute(("cd %s && timeout 120 %s %s"):format(folder, server.quote(program), words))
  assert(code == 0, words .. ": " .. said)
  return said
end

--- Stop a node, or kill it. This release must find its directory sound.
---@param name string
---@param is_killed boolean
local function take_down(name, is_killed)
  if is_killed then cluster.kill(name) else cluster.stop(name) end
  run(server.program, "check " .. name)
end

--- The command must close the way back for all nodes that run.
---@param at string
---@param ... string
local function finish_upgrade(at, ...)
  says(run(server.program, "upgrade --connect " .. nodes[at].address), "The way back is closed")
  for _, name in ipairs { at, ... } do
    cluster.wait_until(name .. " has the release's feature", function()
      return server.execute(("cat %s/%s/format"):format(folder, name)):find "\nfeature release%-"
    end)
  end
end

describe("nodes of the previous release #long #direct", function()
  after_each(ring.close)

  ---@param count integer
  ---@param ... string flags of the first node
  local function start_previous(count, ...)
    for i = 1, count do ring.programs["n" .. i] = PREVIOUS end
    ring.start("n1", "--bootstrap-expect", "1", ...)
    for i = 2, count do ring.start("n" .. i) end
  end

  --- Tell ring_reading_writer.lua where the nodes listen now.
  local function publish_addresses()
    local file = assert(io.open(folder .. "/writing.new", "w"))
    for _, node in pairs(nodes) do
      if node.peer and not node.down then file:write(node.address, "\n") end
    end
    file:close()
    assert(os.rename(folder .. "/writing.new", folder .. "/writing.nodes"))
  end

  --- Upgrade one node after the other while a client writes at the next one, and reads at all. Every second node
  -- is killed.
  ---@param count integer
  ---@param upgraded fun(name: string) called while the client writes
  ---@param program? string to go back to, instead
  local function upgrade_all(count, upgraded, program)
    ring.writer = "ring_reading_writer"
    publish_addresses()
    for i = 1, count do
      local name, other = "n" .. i, "n" .. i % count + 1
      ring.start_writers(other)
      take_down(name, i % 2 == 0)
      ring.programs[name] = program
      ring.start(name)
      publish_addresses()
      cluster.wait_until_safe(name)
      upgraded(name)
      ring.stop_writers(true)
    end
    ring.expect_items(function(request) return must("n1", request) end)
    says(must("n1", "CHECK"), '"ok":true')
  end

  it("upgrade as a cluster, whichever release leads", function()
    folder, nodes = ring.open("--partitions", "8")
    start_previous(3)
    cluster.wait_until_safe "n1"
    must("n1", 'CREATE Things {"partition_key":"P:S"}')
    upgrade_all(3, function(name)
      for _, leader in ipairs { name, "n3" } do
        cluster.lead(leader)
        cluster.wait_until_safe(leader)
      end
    end)
    ring.wait_for_answer("n1", "ring on", "OK: the ring is on")
    finish_upgrade("n1", "n2", "n3")
  end)

  it("upgrade as a ring of six, which can go back and moves no partition", function()
    folder, nodes = ring.open("--partitions", "16")
    start_previous(6, "--ring")
    local function partitions_of(now)
      local all = {}
      for _, group in ipairs(now.groups) do all[group.group] = group.partitions end
      return all
    end
    local before = ring.wait_for_balance("n1", 6)
    assert.are.equal(2, #before.groups)
    must("n1", 'CREATE Things {"partition_key":"P:S"}')
    local function expect_no_move(name)
      assert.are.same(partitions_of(before), partitions_of(cluster.ask(name, "RING")))
    end
    upgrade_all(6, expect_no_move)
    run(server.program, "backup new.backup --connect " .. nodes.n1.address)
    run(PREVIOUS, "restore new.backup old")
    nodes.old = assert(server.start_by(("echo $$; exec %s serve --listen 127.0.0.1:0 --http off --data %s/old 2>%s")
      :format(server.quote(PREVIOUS), folder, folder .. "/old.log")))
    ring.expect_items(function(request) return must("old", request) end)
    cluster.stop "old"
    upgrade_all(6, expect_no_move, PREVIOUS)
    upgrade_all(6, function(name)
      if name == "n6" then return finish_upgrade("n1", "n2", "n3", "n4", "n5", "n6") end
      local said, code = server.run("upgrade", "--connect", nodes[name].address)
      assert.are.equal(1, code, said)
    end)
    assert.are.same(partitions_of(before), partitions_of(ring.wait_for_balance("n1", 6)))
  end)

  it("upgrade as a ring while partitions move, and keep their histories and backups", function()
    folder, nodes = ring.open("--partitions", "8")
    start_previous(4, "--ring", "--groups", "1")
    ring.wait_for_balance("n1", 4)
    must("n1", 'CREATE Things {"partition_key":"P:S","stream":"keys_only"}')
    must("n1", 'CREATE Notes {"partition_key":"Id:N","recovery_days":1,"indexes":{"ByTag":{"partition_key":"Tag:S"}}}')
    for id = 1, 12 do must("n1", ('PUT Notes {"Id":%d,"Tag":"t%d"}'):format(id, id)) end
    local at = recovery.connect(nodes.n1)
    local rows, moment, backup = at:rows "Notes", at:moment "Notes", at:back_up "Notes"
    at.client:close()
    for id = 1, 6 do must("n1", ('UPDATE Notes {"Id":%d} SET Tag = "later"'):format(id)) end
    cluster.wait_until("the backup is complete", function()
      local said = must("n1", "RECOVERY LIST Notes")
      return not said:find '"creating"', said
    end)
    run(PREVIOUS, "backup old.backup --connect " .. nodes.n1.address)

    must("n1", "RING PAUSE")
    upgrade_all(4, function(name)
      local now = cluster.ask(name, 'RING WHERE Notes {"Id":1}')
      assert.are_not.equal(0, now.partition)
      must(name, ("RING MOVE %d %s"):format(now.partition, now.group == "g0" and "g1" or "g0"))
      cluster.wait_until("the partition has moved", function() return #cluster.ask(name, "RING").moves == 0 end)
      cluster.wait_until_safe(name)
    end)

    local function expect_past(node)
      at = recovery.connect(node)
      for name, clause in pairs { ByTime = "AT " .. moment, ByBackup = "BACKUP " .. backup } do
        at:restore("Notes", name, clause)
        assert.are.same(rows, at:rows(name))
      end
      says(at:must 'QUERY Notes/ByTag WHERE Tag = "later"', '"count":6')
      at.client:close()
    end
    expect_past(nodes.n1)
    run(server.program, "restore old.backup restored")
    nodes.restored = assert(server.start(folder .. "/restored.log", "--data", folder .. "/restored"))
    expect_past(nodes.restored)
  end)
end)

describe("two regions of the previous release #long #direct", function()
  local writer

  ---@param name string
  ---@param round integer
  local function start_writer(name, round)
    assert(io.open(folder .. "/writing", "w")):close()
    writer = assert(io.popen(('exec "$PL_LUA" tests/lua/support/region_writer.lua %s %s.%d %s/writing >>%s/users')
      :format(nodes[name].address, name, round, folder, folder)))
  end

  local function stop_writer()
    os.remove(folder .. "/writing")
    if writer then writer:close() end
    writer = nil
  end

  --- Repeat `perilune region WORD...` until it succeeds: elections and reconnections may interrupt it.
  ---@param name string
  ---@param ... string
  local function insist(name, ...)
    local words = { ... }
    cluster.wait_until("region " .. table.concat(words, " "), function()
      local said, code = regions.command(name, table.unpack(words))
      return code == 0, said
    end)
  end

  ---@param name string
  local function wait_for_new_users(name)
    local function count() return tonumber(regions.ask(name, "COUNT Users"):match '"count":(%d+)') end
    local before
    cluster.wait_until(name .. " gets new users", function()
      local now = count()
      before = before or now
      return now and now > before
    end)
  end

  after_each(function()
    stop_writer()
    regions.close()
  end)

  it("lose no write while their nodes upgrade, and their backups open", function()
    folder, nodes = regions.open { us = { nodes = 3, "--ring", "--partitions", "4" }, eu = { "--partitions", "2" } }
    regions.programs = { us = PREVIOUS, us2 = PREVIOUS, us3 = PREVIOUS, eu = PREVIOUS }
    regions.start()
    cluster.wait_until_safe "us"
    regions.wait_for("us", 'CREATE Users {"partition_key":"Name:S"}', "OK")
    regions.wait_for("us", 'CREATE Things {"partition_key":"P:S","indexes":{"ByG":{"partition_key":"G:S"}}}', "OK")
    for _, name in ipairs { "Users", "Things" } do insist("us", "add", name, "eu") end

    local saved
    -- Changes travel in both directions while the regions run different releases.
    for i, step in ipairs { { "us", "eu" }, { "us2", "us" }, { "eu", "us2" }, { "us3", "eu" } } do
      local name, writes_at = table.unpack(step)
      if name == "eu" then
        insist("us", "wait", "Users")
        saved = select(2, regions.ask("eu", "SCAN Users"))
        run(PREVIOUS, "backup old.backup --connect " .. nodes.eu.address)
      end
      start_writer(writes_at, i)
      wait_for_new_users(name)
      take_down(name, i % 2 == 0)
      regions.programs[name] = nil
      assert(regions.start_node(name))
      cluster.wait_until_safe "us"
      wait_for_new_users(name)
      wait_for_new_users(writes_at == "eu" and "us" or "eu")
      if name == "eu" then finish_upgrade "eu" end
      if name == "us3" then
        cluster.wait_until("the ring is on", function()
          local said, code = server.run("ring", "on", "--connect", nodes.us.address)
          return code == 0, said
        end)
        finish_upgrade("us", "us2", "us3")
      end
      stop_writer()
    end

    for _, name in ipairs { "Users", "Things" } do
      for _, region in ipairs { "us", "eu" } do insist(region, "wait", name) end
      insist("us", "verify", name)
    end
    local users = table.concat(select(2, regions.ask("eu", "SCAN Users")))
    for name in io.lines(folder .. "/users") do says(users, '"' .. name .. '"') end

    cluster.stop "eu"
    server.remove(folder .. "/eu")
    says(run(server.program, "restore old.backup eu"), "global tables are detached")
    assert(regions.start_node "eu")
    assert.is_true(#saved > 0)
    assert.are.same(saved, (select(2, regions.ask("eu", "SCAN Users"))))
  end)
end)

describe("a global table beside the previous release #long #direct", function()
  after_each(regions.close)

  ---@param name string
  ---@param request string
  ---@param ... any
  local function tell(name, request, ...) regions.wait_for(name, request:format(...), "OK") end

  --- Let the previous release create all databases, so that they can go back. Then upgrade the nodes, except these.
  ---@param programs table<string, string>
  ---@param ... string flags
  local function start_upgraded(programs, ...)
    regions.programs = setmetatable({}, { __index = function() return PREVIOUS end })
    regions.start(...)
    regions.programs = programs
    for name in pairs(nodes) do
      regions.wait_for(name, "SYNC", "OK")
      if not programs[name] then
        cluster.stop(name)
        assert(regions.start_node(name))
      end
    end
  end

  -- A follower races with the leader for the first change of a table that has joined, so there are several.
  it("keeps its settings when a region joins whose leader is older than its follower", function()
    folder, nodes = regions.open { us = { "--partitions", "1" }, eu = { nodes = 2, "--partitions", "1" } }
    regions.programs = { eu = PREVIOUS }
    regions.start()
    regions.redirect("eu", nodes.eu2.address)
    for i = 1, 16 do
      tell("us", 'CREATE Things%d {"partition_key":"P:S","ttl":"Right"}', i)
      tell("eu", 'CREATE Things%d {"partition_key":"P:S","ttl":"Wrong"}', i)
      tell("us", "REGION ADD Things%d eu", i)
    end
    for i = 1, 16 do
      for _, name in ipairs { "eu", "us" } do regions.wait_for(name, "DESCRIBE Things" .. i, '"ttl":"Right"') end
    end
  end)

  --- Start the regions of a layout, and share a table with a time to live among them.
  ---@param layout table<string, table>
  ---@param programs table<string, string>
  local function share_expiring_table(layout, programs)
    folder, nodes = regions.open(layout)
    for name in pairs(layout) do regions.set_clock(name, 0) end
    start_upgraded(programs, "--partitions", "1", "--ttl-sweep-ms", "20", "--tombstone-round-ms", "100")
    tell("us", 'CREATE Things {"partition_key":"Id:N","ttl":"Until","stream":"new_and_old_images"}')
    for name in pairs(layout) do
      if name ~= "us" then tell("us", "REGION ADD Things %s", name) end
      regions.wait_for(name, "COUNT Things", '"count":0')
    end
  end

  ---@param name string
  ---@param ahead_s integer
  ---@param program? string
  local function restart(name, ahead_s, program)
    cluster.stop(name)
    run(program or server.program, "check " .. name)
    regions.set_clock(name, ahead_s)
    regions.programs[name] = program
    assert(regions.start_node(name))
  end

  ---@param name string
  ---@param ... integer
  local function put_for_an_hour(name, ...)
    for _, id in ipairs { ... } do tell(name, 'PUT Things {"Id":%d,"Until":%d}', id, os.time() + 3600) end
  end

  --- Let a region of this release, whose links are cut, expire all its items. Its clock stays wrong.
  ---@param name string
  local function expire_early(name)
    restart(name, 7200)
    tell(name, "NODE CONFIRM CLOCK")
    regions.wait_for(name, "COUNT Things", '"count":0')
  end

  ---@param count integer
  ---@param ... string
  local function wait_for_items(count, ...)
    for _, name in ipairs { ... } do regions.wait_for(name, "COUNT Things", ('"count":%d,'):format(count)) end
  end

  it("gives a region that went back the items that it expired early, but none that a client replaced", function()
    share_expiring_table({ us = {}, eu = {} }, {})
    put_for_an_hour("eu", 1, 2, 3)
    wait_for_items(3, "us")
    regions.set_links("cut", "eu")
    put_for_an_hour("eu", 4)
    expire_early "eu"
    restart("eu", 0, PREVIOUS)
    tell("eu", 'DEL Things {"Id":2}')
    tell("eu", 'PUT Things {"Id":3}')
    regions.set_links("up", "eu")
    regions.wait_for("eu", 'GET Things {"Id":1}', "Until")
    regions.wait_for("eu", "REGION WAIT Things 1", '"done":true')
    restart("eu", 0)
    for _, name in ipairs { "us", "eu" } do
      regions.wait_for(name, 'GET Things {"Id":3}', 'OK {"Id":3}')
      assert.are.equal("OK", (regions.ask(name, 'GET Things {"Id":2}')))
    end
    says(regions.command("us", "verify", "Things"), "the same in eu and us")
  end)

  it("sends expired items to a previous region, and stores them at a previous follower", function()
    share_expiring_table({ us = {}, eu = { nodes = 2 }, ap = {} }, { eu2 = PREVIOUS, ap = PREVIOUS })
    regions.set_links("cut", "us")
    regions.set_links("cut", "ap")
    put_for_an_hour("us", 1)
    tell("us", 'PUT Things {"Id":2,"Until":%d}', os.time() - 60)
    expire_early "us"
    restart("us", 0)
    regions.set_links("up", "ap", "us")
    wait_for_items(1, "ap")
    regions.set_links("cut", "ap")
    regions.set_links("up", "eu", "us")
    regions.wait_for("us", 'GET Things {"Id":1}', "Until")
    regions.set_links("up", "ap")
    wait_for_items(1, "us", "eu", "eu2", "ap")
    for name, program in pairs(regions.programs) do
      cluster.stop(name)
      run(program, "check " .. name)
    end
  end)

  it("keeps an item that a previous region expires early, although an earlier one had its key", function()
    share_expiring_table({ us = {}, eu = {} }, { eu = PREVIOUS })
    cluster.stop "eu"
    tell("us", 'PUT Things {"Id":1,"Until":%d}', os.time() - 60)
    wait_for_items(0, "us")
    assert(regions.start_node("eu", "--ttl-sweep-ms", "20")) -- It purges no tombstone soon.
    regions.wait_for("eu", "STATS Things", '"tombstones":1')
    put_for_an_hour("eu", 1)
    wait_for_items(1, "us")
    regions.set_links("cut", "eu")
    restart("eu", 7200, PREVIOUS)
    tell("eu", "NODE CONFIRM CLOCK")
    wait_for_items(0, "eu")
    restart("eu", 0, PREVIOUS)
    regions.set_links("up", "eu")
    wait_for_items(1, "eu", "us")
  end)

  it("goes back with its marks, token and stamps, and forth again", function()
    folder, nodes = regions.open { us = { "--partitions", "2" }, eu = { "--partitions", "1" } }
    start_upgraded {}
    tell("us", 'CREATE Things {"partition_key":"P:S","sort_key":"S:N"}')
    tell("us", "REGION ADD Things eu STREAM")
    for i, program in ipairs { server.program, PREVIOUS, server.program } do
      cluster.kill "us"
      run(program, "check us")
      regions.programs.us = program
      assert(regions.start_node "us")
      for _, way in ipairs { { "us", "eu" }, { "eu", "us" } } do
        local from, to = table.unpack(way)
        tell(from, 'PUT Things {"P":"%s","S":%d}', from, i)
        tell(from, 'ALTER Things {"ttl":"%s%d"}', from, i)
        regions.wait_for(from, "REGION WAIT Things 1", '"done":true')
        regions.wait_for(to, "DESCRIBE Things", ('"ttl":"%s%d"'):format(from, i))
      end
    end
    says(regions.command("us", "verify", "Things"), "6 items, the same in eu and us")
    run(server.program, "backup new.backup --connect " .. nodes.us.address)
    run(PREVIOUS, "restore new.backup old")
    run(PREVIOUS, "check old")
  end)
end)
