--- First starts in random order, with late names and cut links. PL_SEED chooses them, and PL_ROUNDS their number.
local cluster = require "cluster"
local network = require "network"
local server = require "server"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()

describe("first starts #long", function()
  local folder, nodes

  before_each(function()
    folder, nodes = cluster.open()
    local opened, why = network.open()
    if not opened then pending(why) end
  end)

  after_each(function()
    for name, node in pairs(nodes) do
      if not node.down then cluster.kill(name) end -- a failed test may have left it stalled
    end
    network.close()
    cluster.close()
  end)

  local function launch(name, listed, advertises, prefix)
    local host = network.host(name)
    local line = ("%s serve --ring --bootstrap-expect %d --join %s.test:7891 --http off --data %s/%s \z
      --listen %s:7890 --peer %s:7891 --election-timeout-ms 1500 --advertise-peer %s --cluster-secret %s/secret")
      :format(server.program, #listed, table.concat(listed, ".test:7891,"), folder, name, host, host,
        advertises and name .. ".test:7891" or "off", folder)
    server.run("secret", folder .. "/secret") -- keeps one that exists
    cluster.spawn(name, network.command(name, (prefix or "") .. line), host .. ":7890")
  end

  local function publish(name) network.add_name(name .. ".test", name) end

  local function count_databases()
    return tonumber((server.execute(("grep -hs '^cluster ' %s/*/format | sort -u | wc -l"):format(folder))))
  end

  local function wait_for_one_database(count)
    for name, node in pairs(nodes) do
      cluster.wait_until(name .. " sees all nodes", function()
        local said = server.run("node", "list", "--connect", node.address)
        return select(2, said:gsub(" up ", "")) == count, said
      end)
    end
    assert.are.equal(1, count_databases())
  end

  for round = 1, tonumber(os.getenv "PL_ROUNDS") or 9 do
    local count = (round - 1) % 9 + 1
    it(("of %d nodes end with one database (seed %d, round %d)"):format(count, SEED, round), function()
      math.randomseed(SEED, round)
      local names, steps, advertises = {}, {}, math.random(2) == 1
      for i = 1, count do table.insert(names, math.random(i), "n" .. i) end
      local listed = { table.unpack(names, 1, math.min(count, 3)) }
      local function at_random(step) table.insert(steps, math.random(#steps + 1), step) end
      for _, name in ipairs(names) do
        local other = names[math.random(count)]
        at_random(function() launch(name, listed, advertises) end)
        at_random(function() publish(name) end)
        if other ~= name then at_random(function() network.cut(name, other) end) end
      end
      at_random(network.heal)
      for _, step in ipairs(steps) do
        step()
        server.execute("sleep " .. (math.random(8) == 1 and 2 or 0.1))
      end
      server.execute "sleep 3" -- longer than a node needs to decide
      network.heal()
      wait_for_one_database(count)
    end)
  end

  local LISTED = { "n1", "n2", "n3" }

  for _, advertises in ipairs { false, true } do
    local known_by = advertises and "name" or "address"
    it(("wait for a listed node that has left, but for no other, if nodes go by %s"):format(known_by), function()
      for i = 1, 5 do publish("n" .. i) end
      for _, name in ipairs { "n1", "n3", "n4", "n5" } do launch(name, LISTED, advertises) end
      for _, name in ipairs { "n3", "n5" } do
        cluster.wait_for("n1", name .. " at ")
        cluster.stop(name)
        nodes[name] = nil
      end
      launch("n2", LISTED, advertises)
      cluster.wait_for("n1", "n2 at ")
      server.execute "sleep 4"
      assert.are.equal(0, count_databases())
      launch("n3", LISTED, advertises)
      wait_for_one_database(4)
    end)
  end

  it("wait for a listed node whose name leads to another one", function()
    network.add_name("n3.test", "n4")
    for _, name in ipairs { "n1", "n2", "n4" } do
      publish(name)
      launch(name, LISTED, true)
    end
    cluster.wait_for("n1", "waits for n3.test, whose name leads to another node")
    server.execute "sleep 3"
    assert.are.equal(0, count_databases())
  end)

  it("wait for a stale name of any form, also once it has expired", function()
    local listed = { "n1", "n2", "gamma" }
    network.add_name("gamma.test", "n4")
    for _, name in ipairs { "n1", "n2", "n4" } do
      publish(name)
      launch(name, listed)
    end
    cluster.wait_for("n1", "waits for gamma.test, whose name leads to another node")
    server.execute "sleep 3"
    network.remove_name "gamma.test"
    cluster.wait_for("n1", "waits for gamma.test, whose name no longer resolves")
    assert.are.equal(0, count_databases())
    publish "n3"
    launch("n3", { "n3" })
    cluster.wait_for("n3", "ready in")
    network.add_name("gamma.test", "n3")
    wait_for_one_database(4)
  end)

  for kind, listed in pairs { ["only aliases"] = { "a", "b", "c" }, ["one alias"] = { "n1", "n2", "c" } } do
    it(("create a database with a warning if --join has %s"):format(kind), function()
      for i, name in ipairs(LISTED) do
        network.add_name(listed[i] .. ".test", name)
        launch(name, listed)
      end
      if kind == "one alias" then server.execute "sleep 60" end
      wait_for_one_database(3)
      cluster.wait_for("n1", "no node advertises")
    end)
  end

  it("serve no second database after a creator that is not listed has stalled", function()
    local listed, disk = { "n2", "n3", "n4" }, folder .. "/disk"
    local function hang_disk(hangs) -- see tests/cluster/surroundings.h
      local file <close> = assert(io.open(disk, "r+b"))
      file:seek("set", 16)
      file:write(("I4"):pack(hangs))
    end
    server.execute("truncate -s 64 " .. disk)
    hang_disk(1)
    for _, name in ipairs(listed) do publish(name) end
    launch("n1", listed, false, ('env ASAN_OPTIONS="$ASAN_OPTIONS:verify_asan_link_order=0" PL_SURROUNDINGS=%s \z
      LD_PRELOAD="$PL_BUILD/tests/cluster/surroundings.so" '):format(disk))
    for _, name in ipairs { "n2", "n5", "n6", "n3", "n4" } do
      launch(name, listed)
      cluster.wait_for(name, "n1 at ")
    end
    cluster.wait_until("n1 has decided", function() return select(2, server.execute("ls " .. folder .. "/n1")) == 0 end)
    for _, name in ipairs(listed) do
      cluster.kill(name)
      for _, other in ipairs { "n1", "n5", "n6" } do network.cut(name, other) end
    end
    for _, name in ipairs(listed) do launch(name, listed) end
    cluster.wait_for("n2", "ready in")
    hang_disk(0)
    cluster.wait_for("n1", "to join the new cluster")
    cluster.stop "n1"
    os.remove(folder .. "/n1.log")
    launch("n1", listed)
    cluster.wait_for("n1", "to join the new cluster")
    assert.are.equal("", (server.execute(("grep 'ready in' %s/n[156].log"):format(folder))))
    network.heal()
    assert.are.equal(78, cluster.wait_for_end "n1")
  end)
end)
