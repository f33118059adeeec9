--- A ring of real nodes under load: it places, repairs and drains its replicas, and any node answers.
local cluster = require "cluster"
local lfs = require "lfs"
local ring = require "ring"
local server = require "server"

local must, says = ring.must, cluster.says
local folder, nodes

local CREATE = 'CREATE Things {"partition_key":"P:S","stream":"new_image"}'
-- Where no error is allowed, a busy machine must not cause an election.
local PATIENT = { "--election-timeout-ms", "5000" }

---@param at string
local function expect_items(at)
  ring.expect_items(function(request) return must(at, request) end)
end

--- The ring keeps one group. The previous release has no flag for that.
---@param name string
---@param ... string flags
local function start(name, ...)
  if ring.programs[name] then return ring.start(name, ...) end
  return ring.start(name, "--groups", "0", ...)
end

---@param list string[]
---@param name string
---@return boolean
local function has(list, name)
  return (" " .. table.concat(list, " ") .. " "):find(" " .. name .. " ", 1, true) ~= nil
end

---@param name string
local function wait_until_empty(name)
  cluster.wait_until(name .. " has deleted its replica", function()
    return cluster.row(name, name).role == "spare" and not lfs.attributes(("%s/%s/data/0.mdb"):format(folder, name))
  end)
end

--- n1, n2 and n3 with the replicas and the table Things, and then spares.
---@param count integer
---@param zones? string[]
local function found(count, zones)
  for i = 1, count do
    local words = zones and { "--zone", zones[i] } or {}
    if i == 1 then table.move({ "--ring", "--bootstrap-expect", "1" }, 1, 3, #words + 1, words) end
    start("n" .. i, table.unpack(words))
    if i == 3 then ring.wait_for_rest("n1", 3) end
  end
  for i = 1, count do ring.wait_for_rest("n" .. i, count) end
  must("n1", CREATE)
end

describe("a ring", function()
  after_each(ring.close)

  it("moves a replica into a new zone, and the clients of the node that loses it notice nothing #threads", function()
    folder, nodes = ring.open(table.unpack(PATIENT))
    found(3, { "a", "b", "b" })
    local tails = { ring.tail "n2", ring.tail "n3" }
    ring.start_writers("n2", "n3")
    start("n4", "--zone", "c")
    local holders = ring.wait_for_rest("n4", 4).holders
    assert.is_true(has(holders, "n1") and has(holders, "n4"))
    local spare = has(holders, "n2") and "n3" or "n2"
    wait_until_empty(spare)
    ring.start_writers(spare)
    ring.stop_writers()
    for _, expect_records in ipairs(tails) do expect_records() end
    expect_items(spare)
    assert.are.equal(0, select(2, server.run("backup", "--connect", nodes[spare].address, folder .. "/backup")))
    says(server.run("check", folder .. "/backup"), '"format":4')
    for _, name in ipairs { "n4", "n3", "n2", "n1" } do cluster.stop(name) end
  end)

  it("of seven repairs itself until three are left, takes nodes back, and pauses when many miss #long", function()
    folder, nodes = ring.open("--replace-after-s", "2")
    found(7)
    local expect_records, killed = ring.tail "n7", {}
    ring.start_writers("n6", "n7")
    --- One that holds a replica and has no client; the leader if possible.
    local function choose_victim(now)
      table.insert(now.holders, 1, now.leader)
      for _, name in ipairs(now.holders) do
        if name ~= "n6" and name ~= "n7" then return name end
      end
    end
    for count = 7, 4, -1 do
      killed[#killed + 1] = choose_victim(ring.wait_for_rest("n7", count))
      cluster.kill(killed[#killed])
      assert.is_false(has(ring.wait_for_rest("n7", count - 1).holders, killed[#killed]))
      cluster.wait_until("it is gone", function() return cluster.row("n7", killed[#killed]).state == "gone" end)
    end
    ring.wait_for_answer("n7", "node list", cluster.ALL_VOTE)
    ring.stop_writers(true)
    expect_records(true)

    for i = 1, 2 do start(killed[i]) end
    for i = 1, 2 do cluster.wait_for(killed[i], "deleted a replica") end
    ring.wait_for_rest(killed[1], 5)
    expect_items(killed[1])

    local now = ring.wait_for_rest("n7", 5)
    local pair = { choose_victim(now) }
    for _, name in ipairs(now.nodes) do
      if name ~= "n7" and not has(now.holders, name) then pair[2] = name end
    end
    server.pause(nodes[pair[1]].pid, nodes[pair[2]].pid)
    for _, name in ipairs(pair) do cluster.kill(name) end
    ring.wait_for_answer("n7", "ring", "repair is paused while 2 of 5 nodes are")
    server.execute "sleep 3"
    assert.is_true(has(cluster.ask("n7", "RING").holders, pair[1]))
    start(pair[2])
    assert.is_false(has(ring.wait_for_rest("n7", 4).holders, pair[1]))
    expect_items "n7"
  end)

  it("drains nodes without an error, replaces one by its name at once, and survives a restart #long", function()
    folder, nodes = ring.open(table.unpack(PATIENT))
    found(7, { "a", "b", "c", "a", "b", "c", "c" })
    local expect_records = ring.tail "n5"
    cluster.lead "n1"
    ring.start_writers("n3", "n4", "n5")
    for i, name in ipairs { "n7", "n2", "n1" } do -- a spare, a follower, the leader
      assert.are.equal(0, ring.wait_for_answer("n5", "node remove " .. name, "OK\n"))
      assert.are.equal(78, cluster.wait_for_end(name))
      says(cluster.refusal_of(name), name .. " was removed from its cluster")
      ring.wait_for_rest("n5", 7 - i)
    end

    cluster.kill "n6"
    for _, at in ipairs { "n3", "n4", "n5" } do
      cluster.wait_until(at .. " misses n6", function() return cluster.row(at, "n6").state == "missing" end)
    end
    local said, code = server.run("node", "remove", "n3", "--connect", nodes.n5.address)
    says(said, "no node can take the replica of n3, because n6 is missing: repair or remove n6, or add a node")
    assert.are.equal(1, code)
    must("n5", "NODE REMOVE n6")
    ring.start "n6"
    assert.are.equal(78, cluster.wait_for_end "n6")
    ring.stop_writers()
    expect_records()

    cluster.lead "n4"
    cluster.kill "n3"
    server.remove(folder .. "/n3")
    nodes.n3 = nil
    ring.start "n3"
    ring.wait_for_rest("n3", 3)
    ring.start "n8"
    ring.wait_for_rest("n8", 4)
    local names = { "n8", "n3", "n4", "n5" }
    for _, name in ipairs(names) do cluster.stop(name) end
    for _, name in ipairs(names) do start(name) end
    ring.wait_for_rest("n8", 4)
    expect_items "n8"
  end)
end)

describe("perilune ring on #long", function()
  after_each(ring.close)

  local previous = os.getenv "PL_PREVIOUS"
  if not previous then return pending "it needs PL_PREVIOUS" end

  local function start_three(first)
    for i = first, 3 do start("n" .. i) end
    cluster.wait_for_list(cluster.ALL_VOTE)
    must("n1", CREATE)
  end

  for _, victim in ipairs { "n1", "n2" } do
    it("can be repeated after the death of " .. (victim == "n1" and "the leader" or "a follower"), function()
      folder, nodes = ring.open()
      ring.start_without_ring("n1", previous)
      start_three(2)
      ring.start_writers "n3"
      cluster.stop "n2"
      assert.are.equal(1, ring.wait_for_answer("n3", "ring on", "while node n2 is missing: start, replace or remove"))
      start("n2", "--ring")
      cluster.wait_for("n2", "the ring is off: this cluster is from an older release")
      ring.wait_for_answer("n2", "ring", "The ring is off: every node has all data")

      cluster.wait_until_safe "n3"
      cluster.lead "n1"
      server.execute(([[cd %s; (until %s ring on --connect %s || [ -e killed ]; do sleep 0.1; done) &
        timeout 120 sh -c 'until grep -qw ring n?/format; do sleep 0.01; done'; kill -KILL %d; touch killed; wait]])
        :format(folder, server.program, nodes.n3.address, nodes[victim].pid))
      cluster.wait_for_end(victim)
      must("n3", "COUNT Things CONSISTENT")
      start(victim)
      assert.are.equal(0, ring.wait_for_answer("n3", "ring on", "OK: the ring is on"))
      ring.wait_for_rest(victim, 3)
      ring.stop_writers(true)
      expect_items(victim)
    end)
  end

  it("follows an upgrade under load, which can be undone #upgrade", function()
    folder, nodes = ring.open()
    local function restart(name, program)
      ring.start_writers(name == "n3" and "n1" or "n3")
      cluster.stop(name)
      ring.programs[name] = program
      ring.start(name)
      cluster.wait_for_list(cluster.ALL_VOTE)
      ring.stop_writers(true) -- cluster/kills_test shows that there is no error, with the machine to itself
    end
    ring.programs = { n1 = previous, n2 = previous, n3 = previous }
    start_three(1)
    for _, name in ipairs { "n2", "n3" } do restart(name) end
    restart "n1"
    for _, name in ipairs { "n1", "n2", "n3" } do restart(name, previous) end
    for _, name in ipairs { "n1", "n2", "n3" } do restart(name) end

    ring.start_writers("n1", "n2", "n3")
    assert.are.equal(0, ring.wait_for_answer("n3", "ring on", "OK: the ring is on"))
    ring.start "n4"
    assert.are.equal(4, #ring.wait_for_balance("n4", 4).groups)
    ring.stop_writers(true)
    expect_items "n4"
    cluster.stop "n1"
    ring.programs.n1 = previous
    ring.start "n1"
    ring.wait_for_balance("n1", 4)
    expect_items "n1"
  end)
end)
