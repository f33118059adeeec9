--- Restores of a ring whose clocks were ahead.
local cluster = require "cluster"
local recovery = require "recovery"
local ring = require "ring"
local server = require "server"
local surroundings = require "surroundings"

it("refuses a restore that would omit the writes of a further group, also after their times have passed", function()
  local folder, nodes = ring.open("--voters", "1", "--partitions", "2", "--clock-settle-s", "0")
  finally(ring.close)
  ---@param ahead_s integer
  local function set_clock(ahead_s) surroundings.set_clock(folder .. "/n1.clock", ahead_s) end
  local function now_ms() return tonumber(ring.must("n1", "DESCRIBE Things"):match '"latest_ms":(%d+)') end
  set_clock(0)
  ring.start_in_zones(1)
  cluster.wait_until("the ring is on", function() return select(2, nodes.n1:shell("-c", "RING GROUPS 2")) == 0 end)
  cluster.wait_until("it has two groups", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == 2, now.step
  end)
  ring.must("n1", 'CREATE Things {"partition_key":"Id:N","recovery_days":1}')
  local id = 0
  cluster.wait_until("a key is in the further group", function()
    id = id + 1
    return cluster.ask("n1", ('RING WHERE Things {"Id":%d}'):format(id)).group == "g1"
  end)

  set_clock(600)
  cluster.wait_until("the clock is ahead", function() return now_ms() > (os.time() + 500) * 1000 end)
  ring.must("n1", ('PUT Things {"Id":%d}'):format(id))
  set_clock(0)
  cluster.wait_for("n1", "a history has a gap")
  local request = recovery.restore_request("Things", "Back", "AT " .. now_ms())
  assert.matches("a clock was wrong", (nodes.n1:shell("-c", request)))

  cluster.stop "n1"
  set_clock(1200)
  ring.start "n1"
  ring.must("n1", 'GET Things {"Id":0} CONSISTENT')
  cluster.wait_until("the gap is still known", function()
    local said = nodes.n1:shell("-c", request)
    return said:find "a clock was wrong", said
  end)
end)

it("refuses a restore that would omit the writes of a further group before the gap is stored", function()
  local folder, nodes = ring.open("--voters", "3", "--partitions", "2", "--clock-settle-s", "0")
  finally(ring.close)
  local names = { "n1", "n2", "n3" }
  --- Set the clocks of the nodes that run, and wait until they use them.
  ---@param ahead_s integer
  local function set_clocks(ahead_s)
    for _, name in ipairs(names) do surroundings.set_clock(("%s/%s.clock"):format(folder, name), ahead_s) end
    for _, name in ipairs(nodes.n1 and names or {}) do
      cluster.wait_until(name .. " uses its clock", function()
        local latest_ms = tonumber(nodes[name]:shell("-c", "DESCRIBE Things"):match '"latest_ms":(%d+)') or 0
        return math.abs(latest_ms // 1000 - os.time() - ahead_s) < 100
      end)
    end
  end
  set_clocks(0)
  ring.start_in_zones(3)
  ring.wait_for_balance("n1", 3)
  ring.must("n1", "RING GROUPS 2")
  cluster.wait_until("it has two groups", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == 2, now.step
  end)
  ring.must("n1", 'CREATE Things {"partition_key":"Id:N","recovery_days":1}')
  local earliest_ms, id = ring.must("n1", "DESCRIBE Things"):match '"earliest_ms":(%d+)', 0
  cluster.wait_until("a key is in the further group", function()
    id = id + 1
    return cluster.ask("n1", ('RING WHERE Things {"Id":%d}'):format(id)).group == "g1"
  end)

  cluster.kill(table.remove(names))
  set_clocks(600)
  ring.must("n1", ('PUT Things {"Id":%d}'):format(id))
  set_clocks(0)
  local request = recovery.restore_request("Things", "Back", "AT " .. (os.time() + 1) * 1000)
  cluster.wait_until("the restore is refused", function()
    local said, code = nodes.n1:shell("-c", request)
    assert.are_not.equal(0, code)
    return said:find "a clock was wrong", said
  end)
  cluster.wait_until("the log has the gap", function() return cluster.logs():find "a history has a gap" end)
  cluster.wait_until("an earlier time is restored", function()
    local said = nodes.n1:shell("-c", recovery.restore_request("Things", "First", "AT " .. earliest_ms))
    return said:find "^OK" or said:find "TableAlreadyExists", said
  end)

  ---@param name string
  local function wait_for_refusal(name)
    cluster.wait_until("the restore is still refused", function()
      local said, code = nodes[name]:shell("-c", request)
      assert.are_not.equal(0, code)
      return said:find "a clock was wrong", said
    end)
  end
  for _, name in ipairs(names) do cluster.kill(name) end
  for i = 1, 3 do surroundings.set_clock(("%s/n%d.clock"):format(folder, i), 1200) end
  for _, name in ipairs(names) do ring.start(name) end
  wait_for_refusal "n1"
  ring.start "n3"
  wait_for_refusal "n3"
end)

it("restores the writes of a group whose leader's clock is a fraction of a second ahead", function()
  local folder, nodes = ring.open("--voters", "3", "--partitions", "2")
  finally(ring.close)
  for i = 1, 3 do surroundings.set_clock(("%s/n%d.clock"):format(folder, i), 0) end
  ring.start_in_zones(3)
  ring.wait_for_balance("n1", 3)
  ring.must("n1", "RING GROUPS 2")
  cluster.wait_until("it has two groups", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == 2, now.step
  end)
  ring.must("n1", 'CREATE Things {"partition_key":"Id:N","recovery_days":1}')
  local id, place = 0, nil
  cluster.wait_until("a key is in the further group", function()
    id = id + 1
    place = cluster.ask("n1", ('RING WHERE Things {"Id":%d}'):format(id))
    return place.group == "g1" and nodes[place.leader]
  end)

  surroundings.set_clock(("%s/%s.clock"):format(folder, place.leader), 0.45)
  for round = 1, 3 do
    local name = "Back" .. round
    ring.must("n1", ('PUT Things {"Id":%d,"N":%d}'):format(id, round))
    local after_ms = tonumber((server.execute "sleep 0.01; date +%s%3N"))
    cluster.wait_until("the restore begins", function()
      local said = nodes.n1:shell("-c", recovery.restore_request("Things", name, "AT " .. after_ms))
      assert.is_nil(said:find "InvalidRestoreTime", said)
      return said:find "^OK" or said:find "TableAlreadyExists", said
    end)
    local said, code
    cluster.wait_until("it is complete", function()
      said, code = nodes.n1:shell("-c", ('GET %s {"Id":%d} CONSISTENT'):format(name, id))
      return code == 0, said
    end)
    assert.matches('"N":' .. round, said)
  end
end)

it("refuses a restore that would omit the writes after a restore to a time in the future", function()
  local _, nodes = ring.open("--voters", "1", "--partitions", "1", "--clock-settle-s", "300")
  finally(ring.close)
  ring.start_in_zones(1)
  local db = recovery.connect(nodes.n1)
  db:wait_for('CREATE Things {"partition_key":"Id:N","recovery_days":1}', "^OK")
  local future_ms = db:moment "Things" + 9000
  db:must("%s", recovery.restore_request("Things", "Future", "AT " .. future_ms))
  db:must 'PUT Things {"Id":1}'
  local after_ms = db:moment "Things"
  if after_ms < future_ms - 1000 then -- Otherwise the machine was so slow that the future has come.
    cluster.wait_for("n1", "a history has a gap")
    assert.matches("InvalidRestoreTime", db:ask("%s", recovery.restore_request("Things", "Back", "AT " .. after_ms)))
  end
  db.client:close()
end)

it("refuses the true times of slow writes, although the leader that saw the step stays down", function()
  local folder, nodes = ring.open("--voters", "3", "--partitions", "2")
  finally(ring.close)
  local names = { "n1", "n2", "n3" }
  ---@param ahead_s integer
  local function set_clocks(ahead_s)
    for _, name in ipairs(names) do surroundings.set_clock(("%s/%s.clock"):format(folder, name), ahead_s) end
  end
  set_clocks(0)
  ring.start_in_zones(3)
  ring.wait_for_balance("n1", 3)
  ring.must("n1", 'CREATE Things {"partition_key":"Id:N","recovery_days":1}')
  cluster.lead "n1"
  ring.must("n1", 'PUT Things {"Id":1}')
  set_clocks(-8)
  for _, name in ipairs(names) do
    cluster.wait_until(name .. " knows that the clock may be slow", function()
      -- The file ends with the most by which it may be.
      local file <close> = io.open(("%s/%s/clock"):format(folder, name), "rb")
      local bytes = file and file:read "a" or ""
      return #bytes > 24 and string.unpack("<i8", bytes, #bytes - 7) > 6000
    end)
  end
  local at_ms = server.execute "date +%s%3N":match "%d+"
  ring.must("n1", 'DEL Things {"Id":1}')
  for _, name in ipairs(names) do cluster.kill(name) end
  set_clocks(0)
  ring.start "n2"
  ring.start "n3"
  ring.must("n2", 'GET Things {"Id":0} CONSISTENT')
  local request = recovery.restore_request("Things", "Back", "AT " .. at_ms)
  assert.matches("InvalidRestoreTime", (nodes.n2:shell("-c", request)))
end)

it("restores all groups to a time before a jump that was believed and then undone", function()
  local folder, nodes = ring.open("--voters", "1", "--partitions", "2", "--clock-settle-s", "1")
  finally(ring.close)
  local function set_clock(ahead_s) surroundings.set_clock(folder .. "/n1.clock", ahead_s) end
  local function now_ms() return tonumber(ring.must("n1", "DESCRIBE Things"):match '"latest_ms":(%d+)') end
  local function wait_for(request, pattern)
    cluster.wait_until(request, function()
      local said = nodes.n1:shell("-c", request)
      return said:find(pattern), said
    end)
  end
  set_clock(0)
  ring.start_in_zones(1)
  cluster.wait_until("the ring is on", function() return select(2, nodes.n1:shell("-c", "RING GROUPS 2")) == 0 end)
  cluster.wait_until("it has two groups", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == 2, now.step
  end)
  ring.must("n1", 'CREATE Things {"partition_key":"Id:N","recovery_days":35,"ttl":"Until"}')
  for id = 1, 12 do ring.must("n1", ('PUT Things {"Id":%d,"Until":%d}'):format(id, os.time() + 3600)) end
  local before_ms = now_ms() + 100
  server.execute "sleep 13" -- In a ring, the gap begins 10 s before the jump.
  set_clock(86400)
  wait_for("COUNT Things", "%f[%d]0%f[%D]")
  cluster.wait_for("n1", "a history has a gap")
  set_clock(0)
  wait_for(recovery.restore_request("Things", "Back", "AT " .. before_ms), "^OK")
  wait_for("COUNT Back", "%f[%d]12%f[%D]")
  local request = recovery.restore_request("Things", "Wrong", "AT " .. now_ms())
  assert.matches("a clock was wrong", (nodes.n1:shell("-c", request)))
end)
