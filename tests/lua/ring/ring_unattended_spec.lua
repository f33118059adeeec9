--- What happens to a cluster in ordinary operation: replaced nodes, distant nodes, a full disk, and a paused machine.
local admin = require "admin"
local cluster = require "cluster"
local line_client = require "line_client"
local mount = require "mount"
local ring = require "ring"
local server = require "server"
local surroundings = require "surroundings"

local folder, nodes

before_each(function() folder, nodes = ring.open("--admin", "127.0.0.1:0", "--partitions", "4") end)
after_each(ring.close)

local function probe(name, query) return admin.get(admin.address(nodes[name]), "/readyz" .. query) end

local function wait_for_200(name, query)
  cluster.wait_until(name .. " passes /readyz" .. query, function()
    local status, body = probe(name, query)
    return status == 200, body
  end)
end

describe("/readyz?replicas", function()
  for kind, flags in pairs {
    ["a ring"] = { "--ring" },
    ["a ring with several groups #long"] = { "--ring", "--groups", "1" },
  } do
    it("lets a platform replace one node after the other in " .. kind, function()
      ring.start("n1", "--bootstrap-expect", "1", table.unpack(flags))
      wait_for_200("n1", "?replicas")
      for _, name in ipairs { "n2", "n3" } do ring.start(name, table.unpack(flags)) end
      ring.wait_for_balance("n1", 3)
      cluster.wait_until_safe "n1"
      ring.must("n1", 'CREATE Things {"partition_key":"Id:N"}')
      for id = 1, 20 do ring.must("n1", ('PUT Things {"Id":%d,"Text":"%s"}'):format(id, ("x"):rep(100000))) end
      for _, name in ipairs { "n1", "n2", "n3" } do
        cluster.kill(name)
        server.remove(folder .. "/" .. name)
        nodes[name] = nil
        ring.start(name, "--copy-bytes-per-second", "1048576", table.unpack(flags))
        wait_for_200(name, "?replicas")
      end
      for id = 1, 20 do cluster.says(ring.must("n3", ('GET Things {"Id":%d} CONSISTENT'):format(id)), "xxx") end
    end)
  end

  it("fails at a new node while a voter is missing, but not at the nodes that were ready", function()
    ring.start_in_zones(3)
    cluster.wait_until_safe "n1"
    wait_for_200("n1", "?replicas")
    cluster.kill "n3"
    ring.keeps_default.n4 = true
    ring.start("n4", "--zone", "c")
    wait_for_200("n4", "")
    wait_for_200("n4", "?no-replicas")
    for _, query in ipairs { "?replicas", "?replicas=", "?a=b&replicas" } do
      assert.are.equal(503, (probe("n4", query)))
    end
    wait_for_200("n1", "?replicas")
    ring.wait_for_answer("n1", "node remove n3", "OK")
    wait_for_200("n4", "?replicas")
    assert.is_true(cluster.row("n4", "n4").votes)
  end)
end)

describe("a ring", function()
  it("points to the remedy when it has lost its majority", function()
    ring.start_in_zones(3)
    cluster.wait_until_safe "n1"
    cluster.kill "n3"
    assert.not_matches("Restoring", cluster.wait_for_list "until n3 is back")
    cluster.kill "n2"
    cluster.wait_for_list '"Restoring a cluster" in backup.md'
  end)

  it("tells later nodes which tokens were written while a clock was in doubt", function()
    local pay = 'TRANSACT TOKEN "once" [{"update":"Paid","key":{"Id":1},"set":"ADD N 1"}]'
    surroundings.set_clock(folder .. "/n1.clock", -9 * 3600)
    ring.start_in_zones(1)
    ring.must("n1", 'CREATE Paid {"partition_key":"Id:N"}')
    surroundings.set_clock(folder .. "/n1.clock", 0)
    cluster.wait_for("n1", "the clock is in doubt")
    ring.must("n1", pay)
    ring.start_in_zones(3)
    cluster.wait_until_safe "n1"
    cluster.stop "n1"
    for _, name in ipairs { "n2", "n3" } do
      cluster.wait_until(name .. " has no doubt", function() return not cluster.ask(name, "STATS").clock_in_doubt end)
    end
    ring.must("n2", pay)
    cluster.says(ring.must("n2", 'GET Paid {"Id":1} CONSISTENT'), '"N":1')
  end)

  it("is backed up and checked under writes, with round trips of 200 ms #long", function()
    local wan <close> = assert(io.popen "exec node tests/disturbed/wan.mjs")
    local control <close> = line_client.connect("127.0.0.1:" .. wan:read "l")
    local ports = {}
    for i = 1, 3 do
      local peer = cluster.free_address()
      ports[i] = control:ask "OPEN"
      control:ask("TARGET %s %s", ports[i], peer:match "%d+$")
      ring.start("n" .. i, "--groups", "1", "--election-timeout-ms", "1000", "--peer", peer, "--advertise-peer",
        "127.0.0.1:" .. ports[i], table.unpack(i == 1 and { "--ring", "--bootstrap-expect", "1" } or {}))
      nodes["n" .. i].peer = "127.0.0.1:" .. ports[i]
    end
    ring.wait_for_balance("n1", 3)
    ring.must("n1", 'CREATE Things {"partition_key":"P:S","indexes":{"ByP":{"partition_key":"P:S"}}}')
    for _, port in ipairs(ports) do control:ask("DELAY %s 100", port) end
    ring.start_writers("n1", "n3")
    cluster.says(server.execute(("%s backup --connect %s %s/saved"):format(server.program, nodes.n2.address, folder)),
      "backed up")
    cluster.says(ring.must("n2", "CHECK"), '"ok":true')
    ring.stop_writers(true)
  end)

  it("names the full disk that keeps it from spreading #long", function()
    local disk, why = mount.new("tmpfs", 400)
    if not disk then pending(why) end
    ring.disks.n3 = disk
    ring.start_in_zones(3)
    ring.wait_for_balance("n1", 3)
    cluster.lead "n1"
    disk:fill()
    ring.start_in_zones(6)
    local said = server.execute(("%s ring wait --nodes 6 --timeout 120 --connect %s")
      :format(server.program, nodes.n1.address))
    assert.matches("nothing can go on: [^\n]*n3[^\n]* disk", said)
  end)
end)
