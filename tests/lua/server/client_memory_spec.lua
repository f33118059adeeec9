--- The limit on the memory that all clients use together.
local admin = require "admin"
local client = require "line_client"
local cluster = require "cluster"
local server = require "server"
local trio = require "trio"

local MB = 1 << 20
local LIMIT = 8 * MB

describe("the memory for clients #direct", function()
  local folder, node, clients

  ---@return table
  local function connect()
    clients[#clients + 1] = client.connect(node.address)
    return clients[#clients]
  end

  ---@param part? string
  ---@return number?
  local function used(part)
    return admin.sum(admin.scrape(node), "perilune_client_memory_bytes", part)
  end

  before_each(function()
    folder, clients = server.new_folder(), {}
    node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--sync", "never", "--io-threads", "1",
      "--client-memory-mb", tostring(LIMIT // MB), "--admin", "127.0.0.1:0"))
    assert.matches("^OK", connect():ask 'CREATE Files {"partition_key":"Id:N"}')
  end)

  after_each(function()
    for _, each in ipairs(clients) do each:close() end
    cluster.wait_until("all memory is given back", function() return used() == 0 end)
    assert.are.equal(0, node:stop())
    server.remove(folder)
  end)

  it("refuses the largest unfinished request, and keeps the others", function()
    local large, small = connect(), connect()
    large.to:write("PING", (" "):rep(6 * MB)):flush()
    cluster.wait_until("the large one is read", function() return used "unfinished" > 6 * MB end)
    small.to:write("PING", (" "):rep(3 * MB)):flush()
    assert.matches("^ERR RequestLimitExceeded .*%-%-client%-memory%-mb", large:reply())
    assert.is_nil((large:reply()))
    assert.are.equal("OK", small:ask "")
    assert.are.equal(LIMIT, admin.scrape(node).perilune_client_memory_limit_bytes)
  end)

  it("serves a single client that needs more than all of it", function()
    assert.are.equal("OK", connect():ask("PING%s", (" "):rep(LIMIT + MB)))
  end)

  it("closes a single client that leaves more unread than one reply can be", function()
    local reader = connect()
    assert.are.equal("OK", reader:ask('PUT Files {"Id":1,"Text":"%s"}', ("\\u0001"):rep(400000)))
    -- All writes must begin before the first reply holds back the rest. On a busy machine that can take another try.
    cluster.wait_until("it is closed", function()
      local greedy = client.connect(node.address)
      greedy:send("%s", ('DEL Files {"Id":1} IF Id = 2 ELSE ALL_OLD'):rep(70, "\n"))
      greedy:reply()
      assert.are.equal("OK", reader:ask 'DEL Files {"Id":2}')
      greedy:close()
      cluster.wait_until("its memory is given back", function() return used() == 0 end)
      return node:read_log():find "over %-%-client%-memory%-mb"
    end)
  end)

  it("shows the largest request that was parsed", function()
    assert.matches("^ERR ValidationException", connect():ask('PUT Files {"Id":1,"Text":"%s"}', ("x"):rep(MB)))
    assert.are.equal("OK", connect():ask 'PUT Files {"Id":1}')
    assert.are.equal(MB + 28, admin.scrape(node).perilune_largest_requests_bytes)
  end)

  describe("with gets of a large item", function()
    local ITEM = ('{"Id":1,"Text":"%s"}'):format(("x"):rep(350000))
    local GET = 'GET Files {"Id":1}'

    before_each(function() assert.are.equal("OK", connect():ask("PUT Files %s", ITEM)) end)

    it("holds back a long pipeline, and then answers all of it", function()
      local reader = connect()
      reader:send("%s", GET:rep(120, "\n"))
      cluster.wait_until("replies are unsent", function() return used "unsent" > 0 end)
      assert.is_true(used() < 16 * MB)
      for _ = 1, 120 do assert.is_true(reader:reply() == "OK " .. ITEM) end
    end)

    it("counts the replies of many clients while one turn writes them", function()
      local function peak()
        local status <close> = assert(io.open(("/proc/%d/status"):format(node.pid)))
        return 1024 * tonumber(status:read "a":match "VmHWM:%s*(%d+)")
      end
      for _ = 1, 30 do assert.are.equal("OK", connect():ask "PING") end
      local before = peak()
      server.pause(node.pid)
      for i = #clients - 29, #clients do clients[i]:send("%s", GET:rep(20, "\n")) end
      server.execute("kill -CONT " .. node.pid)
      cluster.wait_until("one is closed", function() return node:read_log():find "over %-%-client%-memory%-mb" end)
      assert.are.equal("OK", connect():ask "PING")
      if (os.getenv "PL_BUILD" or ""):find "release$" then -- the sanitizers keep memory that was freed
        assert.is_true(peak() - before < 100 * MB) -- half of all replies
      end
    end)

    it("does not leave the unread replies of a crowd to the kernel", function()
      for _ = 1, 20 do assert.are.equal("OK", connect():ask "PING") end
      local reader = connect()
      reader:send("%s", GET:rep(3, "\n"))
      cluster.wait_until("they are counted", function() return used "unsent" > 0 end)
      for _ = 1, 3 do assert.is_true(reader:reply() == "OK " .. ITEM) end
    end)
  end)

  it("closes clients that do not read their replies, and serves the others", function()
    local reader, keys = connect(), {}
    for id = 1, 40 do
      assert.are.equal("OK", reader:ask('PUT Files {"Id":%d,"Text":"%s"}', id, ("x"):rep(350000)))
      keys[id] = ('{"Id":%d}'):format(id)
    end
    for _ = 1, 4 do
      connect():send('BATCH GET {"Files":[%s]}', table.concat(keys, ","))
    end
    cluster.wait_until("one reply is left", function()
      return select(2, node:read_log():gsub("over %-%-client%-memory%-mb", "")) == 3
    end)
    cluster.wait_until("it is counted", function() return used "unsent" > LIMIT and used() < 2 * LIMIT end)
    assert.are.equal("OK", reader:ask 'PUT Files {"Id":0}')
    assert.are.equal('OK {"Id":0}', reader:ask 'GET Files {"Id":0}')
  end)
end)

describe("replies that wait for an earlier one #direct", function()
  local folder, origin, cache, clients
  local ITEM = ('{"Id":0,"Text":"%s"}'):format(("x"):rep(300000))

  ---@param part? string
  ---@return number?
  local function used(part)
    return admin.sum(admin.scrape(cache), "perilune_client_memory_bytes", part)
  end

  --- The first get waits for the paused origin, and the others are hits.
  local function ask_behind_a_miss()
    clients[#clients + 1] = client.connect(cache.address)
    clients[#clients]:send('GET Files {"Id":%d}%s', #clients, ('\nGET Files {"Id":0}'):rep(20))
  end

  before_each(function()
    folder, clients = server.new_folder(), {}
    origin = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--sync", "never"))
    local writer = client.connect(origin.address)
    assert.matches("^OK", writer:ask 'CREATE Files {"partition_key":"Id:N"}')
    assert.are.equal("OK", writer:ask("PUT Files %s", ITEM))
    writer:close()
    cache = assert(server.start_cache(folder .. "/cache.log", origin, "--io-threads", "1", "--client-memory-mb",
      tostring(LIMIT // MB), "--admin", "127.0.0.1:0", "--max-stale-ms", "60000"))
    local reader = client.connect(cache.address)
    cluster.wait_until("the item is cached", function()
      reader:ask 'GET Files {"Id":0}'
      return admin.sum(admin.scrape(cache), "perilune_cache_item_hits_total") > 0
    end)
    reader:close()
    server.pause(origin.pid)
  end)

  after_each(function()
    server.execute("kill -CONT " .. origin.pid)
    for _, each in ipairs(clients) do each:close() end
    cluster.wait_until("all memory is given back", function() return used() == 0 end)
    assert.are.equal(0, cache:stop())
    assert.are.equal(0, origin:stop())
    server.remove(folder)
  end)

  it("are counted, hold back their connection, and arrive in order", function()
    ask_behind_a_miss()
    cluster.wait_until("they are held", function() return used "held" > MB end)
    assert.is_true(used "held" < 2 * MB)
    server.execute("kill -CONT " .. origin.pid)
    assert.is_true(#clients[1]:reply() < #ITEM)
    for _ = 1, 20 do assert.is_true(clients[1]:reply() == "OK " .. ITEM) end
  end)

  it("are freed when their connections are closed for the limit", function()
    for _ = 1, 12 do ask_behind_a_miss() end
    cluster.wait_until("one is closed", function() return cache:read_log():find "over %-%-client%-memory%-mb" end)
    assert.is_true(used "held" <= LIMIT + 2 * MB)
  end)
end)

describe("requests that a follower forwards #direct", function()
  it("count at the leader, and all complete when they exceed its limit", function()
    local nodes = trio.open({}, "--io-threads", "1", "--client-memory-mb", "2", "--admin", "127.0.0.1:0")
    finally(cluster.close)
    trio.must 'CREATE Files {"partition_key":"Id:N"}'
    local function forwarded()
      return admin.sum(admin.scrape(nodes[trio.leader()]), "perilune_client_memory_bytes", "forwarded")
    end
    cluster.wait_until("the leader counts them", function()
      local writer = client.connect(nodes[trio.followers()].address)
      local most = 0
      for id = 1, 10 do
        writer:send('PUT Files {"Id":%d,"Text":"%s"}', id, ("x"):rep(300000))
        most = math.max(most, forwarded())
      end
      local done = 0
      for _ = 1, 10 do done = done + (writer:reply() == "OK" and 1 or 0) end
      writer:close()
      return done == 10 and most > 300000
    end)
    cluster.wait_until("all memory is given back", function() return forwarded() == 0 end)
  end)
end)

describe("large items that a client asks for and does not read #direct", function()
  local ITEM, REQUESTS = ('{"Id":0,"Text":"%s"}'):format(("x"):rep(300000)), 150

  -- The other client's request follows the first one's on the only link, so its reply comes after theirs.
  local function check(node, request)
    local greedy <close>, other = client.connect(node.address), client.connect(node.address)
    local function unsent() return admin.sum(admin.scrape(node), "perilune_client_memory_bytes", "unsent") end
    assert.are.equal("OK", other:ask("PUT Files %s", ITEM))
    greedy:send("%s", request:rep(REQUESTS, "\n"))
    cluster.wait_until("its replies wait", function() return unsent() > MB end)
    assert.are.equal("OK", other:ask 'PUT Files {"Id":1}')
    assert.is_true(unsent() < 16 * MB)
    for _ = 1, REQUESTS do assert.is_true(#greedy:reply() > #ITEM) end
    other:close()
  end

  it("come to a follower only a few at a time", function()
    local nodes = trio.open({}, "--io-threads", "1", "--admin", "127.0.0.1:0")
    finally(cluster.close)
    trio.must 'CREATE Files {"partition_key":"Id:N"}'
    check(nodes[trio.followers()], 'GET Files {"Id":0} CONSISTENT')
    check(nodes[trio.followers()], 'UPDATE Files {"Id":0} REMOVE Other RETURN ALL_NEW')
  end)

  it("come to a cache only a few at a time", function()
    local folder = server.new_folder()
    local origin = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--sync", "never"))
    local cache = assert(server.start_cache(folder .. "/cache.log", origin, "--io-threads", "1",
      "--admin", "127.0.0.1:0"))
    finally(function()
      cache:stop()
      origin:stop()
      server.remove(folder)
    end)
    assert.are.equal(0, select(2, origin:shell("-c", 'CREATE Files {"partition_key":"Id:N"}')))
    check(cache, 'GET Files {"Id":0} CONSISTENT')
  end)
end)
