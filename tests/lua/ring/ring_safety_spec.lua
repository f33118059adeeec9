--- What a cluster promises holds in every group of a ring, also for a node outside g0.
local cluster = require "cluster"
local lfs = require "lfs"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"
local surroundings = require "surroundings"

local must, says = ring.must, cluster.says
local folder, nodes

--- The one node of n1 to n4 that is not in the group.
---@param group table a row of `groups` in the reply to RING
---@return string
local function outsider_of(group)
  local members = group.leader .. table.concat(group.followers)
  for i = 1, 4 do
    if not members:find("n" .. i) then return "n" .. i end
  end
  error("all nodes are in " .. group.group)
end

---@param group table
---@return string key of Things in that group
local function key_in(group)
  for i = 1, 1000 do
    local key = ('{"P":"k%d"}'):format(i)
    if cluster.ask("n1", "RING WHERE Things " .. key).group == group.group then return key end
  end
  error("no key is in " .. group.group)
end

---@return table[] groups as in the reply to RING
local function start_four()
  folder, nodes = ring.open("--partitions", "8")
  for i = 1, 4 do surroundings.hang_disk(("%s/n%d.clock"):format(folder, i), false) end
  ring.start_in_zones(4)
  local groups = ring.wait_for_balance("n1", 4).groups
  must("n1", 'CREATE Things {"partition_key":"P:S"}')
  return groups
end

describe("a ring of four #long #direct", function()
  local outsider, its_group

  setup(function()
    local groups = start_four()
    outsider = outsider_of(groups[1])
    for _, group in ipairs(groups) do
      if group.leader == outsider then its_group = group end
    end
  end)
  teardown(ring.close)
  before_each(function() cluster.wait_until_safe "n1" end)

  it("lets no node stop while a disk hangs under idle groups", function()
    local path = ("%s/%s.clock"):format(folder, outsider)
    surroundings.hang_disk(path, true)
    finally(function() surroundings.hang_disk(path, false) end)
    cluster.wait_until("the disk is named", function()
      local said, code = server.run("node", "wait", "--timeout", "0", "--connect", nodes.n1.address)
      assert.are.equal(1, code, said)
      return said:find(outsider, 1, true), said
    end)
  end)

  it("lists no node as up that has been silent since the question", function()
    local at = its_group.followers[1]
    server.pause(nodes[outsider].pid)
    finally(function() server.execute("kill -CONT " .. nodes[outsider].pid) end)
    local said = server.run("node", "list", "--connect", nodes[at].address)
    assert.matches(outsider .. " [^\n]* missing", said)
    assert.is_nil(said:find "any one", said)
  end)

  it("compares all replicas while clients write, and finds no difference", function()
    ring.start_writers("n1", "n2")
    finally(function() ring.stop_writers(true) end)
    for i = 1, 4 do
      cluster.wait_until("no replica is left out", function()
        local said = must("n" .. i, "CHECK")
        says(said, '"ok":true')
        return not said:find "not_compared", said
      end)
    end
  end)

  it("rejects an old copy before it elects a leader that lacks writes", function()
    local witness, key = outsider_of(its_group), key_in(its_group)
    local second, third = table.unpack(its_group.followers)
    cluster.stop(outsider)
    server.execute(("cd %s && cp -r %s old"):format(folder, outsider))
    ring.start(outsider)
    cluster.wait_until_safe(witness) -- every group has a new entry, so the copy is old
    cluster.stop(third)
    must(witness, ("UPDATE Things %s SET V = 1"):format(key))
    for _, name in ipairs { outsider, second, witness } do cluster.stop(name) end
    ring.start(witness) -- it knows the positions only from its directory now

    server.execute(("cd %s && mv %s new && mv old %s"):format(folder, outsider, outsider))
    ring.start(third)
    ring.start(outsider)
    assert.are.equal(78, cluster.wait_for_end(outsider))
    cluster.wait_for(outsider, "as if an old copy of its directory had been put back")
    ring.start(second)
    says(must(witness, ("GET Things %s CONSISTENT"):format(key)), '"V":1')
    server.execute(("cd %s && rm -r %s && mv new %s"):format(folder, outsider, outsider))
    ring.start(outsider)
  end)

  it("takes the lead of g0 from a node that cannot store the metadata", function()
    local leader = cluster.ask("n1", "RING").leader
    local obstacle = ("%s/%s/ring.new"):format(folder, leader)
    assert(lfs.mkdir(obstacle))
    finally(function() lfs.rmdir(obstacle) end)
    local client <close> = line_client.connect(nodes[outsider].address):send "RING PAUSE"
    cluster.wait_for(leader, "cannot follow the ring")
    cluster.wait_until("another node leads", function()
      local now = cluster.ask(outsider, "RING")
      return now.leader and now.leader ~= leader and now.paused
    end)
    assert.is_string((client:reply()))
  end)

  it("is stuck, and names the disk, while no node of g0 can store the metadata", function()
    local obstacles = {}
    finally(function()
      for _, path in ipairs(obstacles) do lfs.rmdir(path) end
    end)
    for i, name in ipairs(cluster.ask(outsider, "RING").voters) do
      obstacles[i] = ("%s/%s/ring.new"):format(folder, name)
      cluster.wait_until("the obstacle is made", function() return lfs.mkdir(obstacles[i]) end)
    end
    local client <close> = line_client.connect(nodes[outsider].address)
    client:send(cluster.ask(outsider, "RING").paused and "RING RESUME" or "RING PAUSE")
    cluster.wait_until("the ring is stuck", function()
      local now = cluster.ask(outsider, "RING")
      return now.stuck and now.step:find "cannot store the newest placement: free space on its disk", now.step
    end)
  end)

  it("says that a drain continues when it has to wait", function()
    local at, partner = outsider_of(its_group), its_group.followers[1]
    must(at, "RING PAUSE")
    local client <close> = line_client.connect(nodes[at].address)
    client:send("NODE REMOVE %s", outsider)
    cluster.wait_until("the drain begins", function() return cluster.row(at, outsider).state == "draining" end)
    cluster.kill(partner)
    local sentence = ("the drain of %s continues, but has to wait"):format(outsider)
    assert.are.equal(1, ring.wait_for_answer(at, "node remove " .. outsider, sentence))
  end)
end)

describe("a node with few file descriptors #long #direct", function()
  it("accepts fewer connections as its ring grows", function()
    folder, nodes = cluster.open(function(_, line) return "ulimit -n 400; exec " .. line end)
    finally(cluster.close)
    local function limit()
      return tonumber(server.execute(("tac %s/n1.log"):format(folder)):match "max%-connections: (%d+) instead")
    end
    cluster.start("n1", { "--ring", "--bootstrap-expect", "1", "--name", "n1", "--io-threads", "1", "--voters", "1",
      "--groups", "1", "--partitions", "8" })
    cluster.wait_until("the ring is on", function() return cluster.ask("n1", "RING").balanced end)
    local before = limit()
    cluster.must "RING GROUPS 4"
    cluster.wait_until("further replicas are allowed for", function() return limit() <= before - 24 end)
  end)
end)

describe("a ring with a damaged follower #long #direct", function()
  setup(start_four)
  teardown(ring.close)

  it("finds the damage with CHECK at a node outside that group, and rebuilds it", function()
    local group = cluster.ask("n1", "RING").groups[2]
    local name = group.followers[1]
    must("n1", ('UPDATE Things %s SET V = "precious"'):format(key_in(group)))
    cluster.wait_until_safe "n1"
    cluster.stop(name) -- now the item is in its store
    ring.start(name)
    cluster.wait_until_safe "n1"
    says(must(name, "CHECK"), '"ok":true')
    local path = ("%s/%s/data/%s.mdb"):format(folder, name, group.group:sub(2))
    for offset in server.execute("grep -abo precious " .. path):gmatch "(%d+):" do
      local file <close> = assert(io.open(path, "r+b"))
      file:seek("set", tonumber(offset))
      file:write "q"
    end
    local report
    cluster.wait_until("the damage is found", function()
      report = cluster.ask(outsider_of(group), "CHECK")
      return not report.ok
    end)
    says(report.faults[1], group.group .. ": ")
    cluster.wait_for(name, "rebuilt this replica")
  end)
end)
