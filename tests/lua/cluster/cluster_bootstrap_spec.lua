--- Nodes that share one command line, on a network whose links fail. PL_ROUNDS sets the number of random faults.
local cluster = require "cluster"
local network = require "network"
local server = require "server"

local JOIN = { [3] = "n1:7891,n2:7891,127.0.0.13:7891", [5] = "all.test:7891" }
local folder, nodes, names

local function address(name, port) return network.host(name) .. ":" .. port end

local function shuffled(list)
  local copy = {}
  for i, item in ipairs(list) do table.insert(copy, math.random(i), item) end
  return copy
end

--- Only the directory and the listening addresses differ, because the nodes share a machine.
local function launch(name)
  local line = ("%s serve --bootstrap-expect %d --join %s --http off --data %s/%s --listen %s --peer %s"):format(
    server.program, #names, JOIN[#names], folder, name, address(name, 7890), address(name, 7891))
  -- The preloaded library takes no memory, so that it may come before the sanitizer's.
  line = ('env ASAN_OPTIONS="$ASAN_OPTIONS:verify_asan_link_order=0" PL_SURROUNDINGS=%s/%s.disk ' ..
    'LD_PRELOAD="$PL_BUILD/tests/cluster/surroundings.so" %s'):format(folder, name, line)
  server.execute(("truncate -s 64 %s/%s.disk"):format(folder, name))
  cluster.spawn(name, network.command(name, line), address(name, 7890))
end

--- See tests/cluster/surroundings.h.
local function hang_disk(name, hangs)
  local file <close> = assert(io.open(("%s/%s.disk"):format(folder, name), "r+b"))
  file:seek("set", 16)
  file:write(("I4"):pack(hangs and 1 or 0))
end

local function wait_until_complete()
  for _, name in ipairs(names) do
    cluster.wait_until(name .. " sees all nodes", function()
      local said = server.run("node", "list", "--connect", nodes[name].address)
      return select(2, said:gsub(" up ", "")) == #names and
        said:find(#names .. " nodes: .* any one node may fail"), said
    end)
  end
end

--- Write through all nodes in the background. The returned function stops this, and finds each acknowledged write.
local function start_writing()
  local shell = ("%s shell --connect"):format(server.quote(server.program))
  cluster.must 'CREATE Load {"partition_key":"N:N"}'
  server.execute(([[cd %s && touch writing || exit; { i=0; while [ -e writing ]; do i=$((i + 1)); sleep 0.1
    %s 127.0.0.1$((i %% 3 + 1)):7890 -c "PUT Load {\"N\":$i}" && echo $i >>acknowledged
    done; touch written; } >/dev/null 2>&1 &]]):format(folder, shell))
  return function()
    os.remove(folder .. "/writing")
    cluster.wait_until("the writer ends", function() return os.remove(folder .. "/written") end)
    local _, stored = cluster.must "SCAN Load CONSISTENT"
    for n in io.lines(folder .. "/acknowledged") do cluster.says(stored, ('{"N":%d}'):format(n)) end
  end
end

local function format_line(name, key)
  return server.execute(("cat %s/%s/format"):format(folder, name)):match("\n" .. key .. " (%w+)")
end

describe("nodes with one command line #long", function()
  local function open(count)
    folder, nodes = cluster.open()
    names = { table.unpack({ "n1", "n2", "n3", "n4", "n5" }, 1, count) }
    local opened, why = network.open()
    if not opened then pending(why) end
  end

  after_each(function()
    for name, node in pairs(nodes) do
      if not node.down then cluster.kill(name) end -- a failed test may have left it paused
    end
    network.close()
    cluster.close()
  end)

  for _, count in ipairs { 3, 5 } do
    it(("form one cluster of %d through a partition, and each can be wiped"):format(count), function()
      open(count)
      local sides, split = shuffled(names), math.random(count - 1)
      for i = 1, split do
        for j = split + 1, count do network.cut(sides[i], sides[j]) end
      end
      for _, name in ipairs(shuffled(names)) do launch(name) end
      for _, name in ipairs(names) do cluster.wait_for(name, "cannot reach a node") end
      for _, name in ipairs(names) do cluster.wait_for(name, "waits for ") end
      for _, name in ipairs(names) do assert.is_nil(format_line(name, "cluster")) end
      network.heal()
      cluster.wait_until("n1 serves clients", function() return nodes.n1:shell("-c", "PING") == "OK\n" end)
      assert.are.equal(3, #cluster.ask("n1", "RING").voters)
      wait_until_complete()
      local id = assert(format_line("n1", "cluster"))
      cluster.must 'CREATE Things {"partition_key":"P:S"}'
      for i, name in ipairs(shuffled(names)) do
        local number = format_line(name, "node")
        assert.are.equal(id, format_line(name, "cluster"))
        cluster.must(('PUT Things {"P":"%d"}'):format(i))
        cluster.kill(name)
        server.remove(folder .. "/" .. name)
        launch(name)
        wait_until_complete()
        cluster.wait_for_items(name, i)
        assert.are.equal(id, format_line(name, "cluster"))
        assert.are_not.equal(number, format_line(name, "node"))
      end
    end)
  end

  -- Each returns its repair. All of them make some node indispensable.
  local FAULTS = {
    function(name)
      cluster.kill(name)
      return function() launch(name) end
    end,
    function(name)
      cluster.kill(name)
      server.remove(folder .. "/" .. name)
      return function() launch(name) end
    end,
    function(name)
      cluster.stop(name)
      server.execute(("truncate -s 4096 %s/%s/data/0.mdb"):format(folder, name))
      return function() launch(name) end
    end,
    function(name)
      server.remove(folder .. "/" .. name)
      cluster.wait_for_list "disk full"
      return function()
        cluster.kill(name)
        launch(name)
      end
    end,
    function(name)
      server.pause(nodes[name].pid)
      return function() server.execute("kill -CONT " .. nodes[name].pid) end
    end,
    function(name)
      hang_disk(name, true)
      return function() hang_disk(name, false) end
    end,
    function(name, other)
      network.cut(name, other)
      return network.heal
    end,
  }

  it("survive the loss of any node whenever `node wait` succeeds", function()
    open(3)
    for _, name in ipairs(names) do launch(name) end
    wait_until_complete()
    cluster.must 'CREATE Things {"partition_key":"P:S"}'
    local faults, rounds = shuffled(FAULTS), tonumber(os.getenv "PL_ROUNDS") or #FAULTS
    local check_writes = start_writing()
    for round = 1, rounds do
      local order = shuffled(names)
      local repair = faults[round % #faults + 1](order[1], order[2])
      local asked = order[math.random(2, 3)]
      local said, code = server.run("node", "wait", "--timeout", "0", "--connect", nodes[asked].address)
      assert.are.equal(1, code, said)
      repair()
      cluster.wait_until_safe(asked)
      local victim, survivor = table.unpack(shuffled(names))
      cluster.kill(victim)
      cluster.must(('PUT Things {"P":"%d"}'):format(round))
      launch(victim)
      cluster.wait_until_safe(survivor)
    end
    for _, name in ipairs(names) do cluster.wait_for_items(name, rounds) end
    check_writes()
  end)
end)
