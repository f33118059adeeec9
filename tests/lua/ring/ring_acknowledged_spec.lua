--- Histories of clients that read what was just acknowledged to them, while a replica that they need stands still.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local surroundings = require "surroundings"
local trio = require "trio"

local MODULES = {
  ["ledger.lua"] = [[return { table = "Ledger", partition_key = "Id:N", sort_key = "Seq:N" }]],
  ["orders.lua"] = [[return {
    table = "Orders", partition_key = "Id:N", stream = "new_image",
    triggers = { book = { retries = 0, run = function(records, db)
      assert(db:get("Ledger", { Id = 0, Seq = 0 }), "the ledger is closed")
      db:put("Ledger", { Id = records[1].new.To, Seq = 1 })
    end } },
  }]],
  ["calls.lua"] = [[return { procedures = { book = function(db, args)
    for _, id in ipairs(args.ids) do db:update("Ledger", { Id = id, Seq = args.no }, "ADD Times 1") end
  end } }]],
}
local ADD = '{"update":"Ledger","key":{"Id":%d,"Seq":%d},"set":"ADD Times 1"}'
local ZONES = { n1 = "a", n2 = "b", n3 = "c" }
local folder, nodes
local groups, ids -- as in the reply to RING, and a partition key in each

local function disk_of(name) return ("%s/%s.clock"):format(folder, name) end

local function start_two_groups(count, ...)
  folder, nodes = ring.open("--partitions", "4", "--scripts", scratch.scripts(MODULES), ...)
  for name in pairs(ZONES) do surroundings.delay_syncs(disk_of(name), 0) end
  ring.start_in_zones(count)
  ring.wait_for_balance("n1", count)
  ring.must("n1", "RING GROUPS 2")
  cluster.wait_until("the groups have different leaders", function()
    local now = cluster.ask("n1", "RING")
    groups = now.groups
    return now.balanced and #groups == 2 and groups[1].leader ~= groups[2].leader, now.step
  end)
  ring.must("n1", "RING PAUSE")
  ids = {}
  for id = 1, 100 do
    ids[cluster.ask("n1", ('RING WHERE Orders {"Id":%d}'):format(id)).group == "g0" and 1 or 2] = id
    if ids[1] and ids[2] then break end
  end
end

local function find_follower()
  for name in pairs(ZONES) do
    if name ~= groups[1].leader and name ~= groups[2].leader then return name end
  end
end

-- A read may fail, but one that succeeds must have so many rows.
local function expect_rows(client, count, format, ...)
  local last, rows = client:send(format, ...):reply()
  if last:find "^END" then
    assert.are.equal(count, #rows, format:format(...) .. " misses an acknowledged write")
  else
    assert(trio.is_interrupted { error = last:match "^ERR (.*)" }, last)
  end
end

describe("what a ring has acknowledged", function()
  after_each(function()
    for name in pairs(ZONES) do surroundings.hang_disk(disk_of(name), false) end
    ring.close()
    scratch.clean()
  end)

  it("is complete in scans and queries, although a participant stops before its writes", function()
    start_two_groups(2, "--groups", "0", "--voters", "1", "--election-timeout-ms", "3000")
    local coordinator, participant = groups[1].leader, groups[2].leader
    local writer <close> = line_client.connect(nodes[coordinator].address)
    local reader <close> = line_client.connect(nodes[coordinator].address)
    local replies, sent, unsure = {}, 0, 0

    local function send_next()
      sent = sent + 1
      if sent % 2 == 0 then
        writer:send('#%d CALL book {"ids":[%d,%d],"no":%d}', sent, ids[1], ids[2], sent)
      else
        writer:send("#%d TRANSACT [%s,%s]", sent, ADD:format(ids[1], sent), ADD:format(ids[2], sent))
      end
    end
    local function check_next_reply()
      local no, reply = writer:reply():match "^#(%d+) (.*)"
      replies[tonumber(no)] = reply
      if reply:find "^OK" then
        expect_rows(reader, 2, "SCAN Ledger FILTER Seq = %d CONSISTENT", no)
        expect_rows(reader, 1, "QUERY Ledger WHERE Id = %d AND Seq = %d", ids[2], no)
      elseif reply:find "^ERR InternalServerError .* not all groups" then
        unsure = unsure + 1
      end
    end

    send_next()
    check_next_reply()
    -- The slow commit leaves time to stop the participant after its prepares. A busy machine may miss that moment.
    surroundings.delay_syncs(disk_of(coordinator), 400)
    cluster.wait_until("a transaction is committed, but not resolved", function()
      for _ = 1, 4 do send_next() end
      local deadline = os.time() + 5
      repeat until reader:ask "STATS":find '"unresolved_commits":[1-9]' or os.time() > deadline
      surroundings.hang_disk(disk_of(participant), true)
      for _ = 1, 4 do check_next_reply() end
      surroundings.hang_disk(disk_of(participant), false)
      return unsure > 0
    end)
    surroundings.delay_syncs(disk_of(coordinator), 0)

    for no, reply in ipairs(replies) do
      local has_committed = reply:find "^OK" ~= nil or reply:find "not all groups" ~= nil
      for _, id in ipairs(ids) do
        local item = ring.must(coordinator, ('GET Ledger {"Id":%d,"Seq":%d} CONSISTENT'):format(id, no))
        assert.are.equal(has_committed and "1" or nil, item:match '"Times":(%d+)', reply)
      end
    end
  end)

  --- Start n4, and send it a request before it can know the ring: the others are paused once it has found them.
  local function ask_joining_node(zone, request)
    local address, pids = cluster.free_address(), ("%d %d %d"):format(nodes.n1.pid, nodes.n2.pid, nodes.n3.pid)
    surroundings.delay_syncs(disk_of "n4", 200)
    cluster.spawn("n4", ("exec env %s %s serve --name n4 --zone %s --data %s/n4 --listen %s --http off --peer %s " ..
      "--join %s --io-threads 1 --election-timeout-ms 10000"):format(surroundings.environment(disk_of "n4"),
      server.quote(server.program), zone, folder, address, cluster.free_address(), nodes.n1.peer), address)
    cluster.wait_until("n4 has a directory", function() return os.execute(("test -e %s/n4/format"):format(folder)) end)
    server.pause(pids)
    local _ <close> = setmetatable({}, { __close = function() server.execute("kill -CONT " .. pids) end })
    surroundings.delay_syncs(disk_of "n4", 0)
    local client = cluster.wait_until("n4 listens", function()
      local is_listening, connected = pcall(line_client.connect, address)
      return is_listening and connected
    end)
    client:ask "PING"
    return client:send("%s", request)
  end

  for _, verb in ipairs { "PUT", "SYNC" } do
    it(("is read after a %s at a joining node, although the replica in its zone lags"):format(verb), function()
      start_two_groups(3, "--election-timeout-ms", "3000")
      local follower, put = find_follower(), ('PUT Ledger {"Id":%d,"Seq":1}'):format(ids[2])
      -- Only this replica lags. With slow syncs its whole node would seem missing, and get no reads.
      surroundings.limit_disk(disk_of(follower), 1)
      local filler <close> = line_client.connect(nodes[groups[2].leader].address)
      for i = 1, 32 do filler:ask('PUT Ledger {"Id":%d,"Seq":0,"Text":"%d%s"}', ids[2], i, ("x"):rep(380000)) end
      if verb == "SYNC" then ring.must(groups[2].leader, put) end
      local client <close> = ask_joining_node(ZONES[follower], verb == "PUT" and put or verb)
      assert.matches("^OK", (client:reply()))
      for _ = 1, 50 do
        expect_rows(client, 1, "QUERY Ledger WHERE Id = %d AND Seq = 1", ids[2])
        os.execute "exec sleep 0.02"
      end
      cluster.kill(follower)
    end)
  end

  it("includes what a replay has written to another group", function()
    start_two_groups(3, "--election-timeout-ms", "1500")
    local follower = find_follower()
    local client <close> = line_client.connect(nodes[follower].address)
    ring.must(follower, ('PUT Orders {"Id":%d,"To":%d}'):format(ids[2], ids[1]))
    cluster.wait_until("there is a dead letter", function()
      return ring.must(follower, "DEADLETTERS Orders/book"):find "the ledger is closed"
    end)
    ring.must(follower, 'PUT Ledger {"Id":0,"Seq":0}')
    cluster.wait_until_safe(follower)
    expect_rows(client, 0, "QUERY Ledger WHERE Id = %d", ids[1])
    surroundings.hang_disk(disk_of(follower), true)
    assert.matches('^OK {"replayed":1', client:ask "DEADLETTERS Orders/book REPLAY ALL")
    expect_rows(client, 1, "QUERY Ledger WHERE Id = %d", ids[1])
  end)
end)
