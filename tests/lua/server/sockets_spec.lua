--- Batches of sockets in a real server: with io_uring, without it, and under seccomp filters.
local eventually = require "eventually"
local server = require "server"
local socket = require "socket"
local surroundings = require "surroundings"

local CLIENTS = 40 -- more than two batches
local PATIENCE_S = 30 * (os.getenv "PL_TIME_FACTOR" or 1)
local SIGSYS = 31

describe("batches of sockets #direct", function()
  local folder, started, refusal

  --- `prefix` is what `env` runs the server with.
  local function start(prefix, ...)
    local name = folder .. "/n" .. #started + 1
    local running, code = server.start_with("-u PERILUNE_IO_URING " .. prefix, name .. ".log", "--data", name,
      "--io-threads", "1", ...)
    started[#started + 1] = running
    return running, code
  end

  local function filter(call, action) return ('"$PL_BUILD/tests/lua/filtered" %s %s'):format(call, action) end

  local function events(running, name)
    local found = {}
    for text in running:read_log():gmatch(name .. ": ([^\n]*)") do found[#found + 1] = text end
    return found
  end

  local function connect(running, ca)
    local client = assert(socket.connect(running.address:match "(.*):(%d+)"))
    if ca then client = assert(require("ssl").wrap(client, { mode = "client", protocol = "any", cafile = ca })) end
    client:settimeout(PATIENCE_S)
    if ca then assert(client:dohandshake()) end
    return client
  end

  local function ask(client, line)
    assert(client:send(line .. "\n"))
    return assert(client:receive())
  end

  --- The server is paused while the clients send, so it finds them all ready in one turn.
  local function together(running, clients, act)
    server.pause(running.pid)
    for i, client in ipairs(clients) do act(client, i) end
    server.execute("kill -CONT " .. running.pid)
  end

  --- Each client must get its own replies, while some vanish and two do not read for a long time.
  local function serve_crowd(running, ca, long_bytes)
    local clients, long = {}, ("x"):rep(long_bytes or 1000)
    for i = 1, CLIENTS do clients[i] = connect(running, ca) end
    assert.matches("^OK", ask(clients[1], 'CREATE Items {"partition_key":"K:N"}'))
    assert.matches("^OK", ask(clients[1], ('PUT Items {"K":0,"V":"%s"}'):format(long)))
    together(running, clients, function(client, i)
      assert(client:send(('PUT Items {"K":%d}\nGET Items {"K":%d}\n'):format(i, i)))
      if i <= 3 then assert(client:send(('GET Items {"K":0}\n'):rep(30))) end
    end)
    for i = 4, CLIENTS do
      assert.matches("^OK", assert(clients[i]:receive()))
      assert.are.equal(('OK {"K":%d}'):format(i), clients[i]:receive())
    end
    table.remove(clients, 3):close()
    together(running, clients, function(client, i)
      assert(client:send(('GET Items {"K":%d}\n'):format(i)))
      if i % 5 == 0 then client:close() end
    end)
    for i = 1, 2 do
      assert.matches("^OK", assert(clients[i]:receive()))
      assert.are.equal(('OK {"K":%d}'):format(i), clients[i]:receive())
      for _ = 1, 30 do assert(clients[i]:receive() == ('OK {"K":0,"V":"%s"}'):format(long), "a long reply differs") end
    end
    for i, client in ipairs(clients) do
      if i % 5 ~= 0 then assert.are.equal(('OK {"K":%d}'):format(i), client:receive()) end
      client:close()
    end
  end

  local function stop_all()
    for _, each in ipairs(started) do assert.are.equal(0, each:stop(), each:read_log()) end
    server.remove(folder)
  end

  setup(function()
    folder, started = server.new_folder(), {}
    refusal = events(assert(start ""), "socket I/O")[1]:match "because (.*)"
    stop_all()
  end)

  before_each(function() folder, started = server.new_folder(), {} end)
  after_each(stop_all)

  local function needs_uring()
    if refusal then pending("this machine refuses io_uring: " .. refusal) end
  end

  for setting, said in pairs { auto = "io_uring", on = "io_uring",
    off = "plain system calls, because --io-uring is off" } do
    for _, has_tls in ipairs { false, true } do
      it(("serve a crowd with --io-uring %s%s"):format(setting, has_tls and " and TLS" or ""), function()
        if setting ~= "off" then needs_uring() end
        local flags = has_tls and { "--tls-cert", folder .. "/server.pem", "--tls-key", folder .. "/server.key" } or {}
        if has_tls then assert.are.equal(0, select(2, server.execute("tests/certificates " .. folder))) end
        local running = assert(start("", "--io-uring", setting, table.unpack(flags)))
        serve_crowd(running, has_tls and folder .. "/ca.pem", 300000) -- 9 MB overfill the kernel's buffers
        assert.are.same({ said }, events(running, "socket I/O"))
        assert.are.same({}, events(running, "stopped using io_uring"))
      end)
    end
  end

  it("are logged once for all threads, also by a cache", function()
    local origin = assert(start("", "--io-threads", "3"))
    started[2] = assert(server.start_cache(folder .. "/cache.log", origin, "--io-uring", "off"))
    assert.are.equal(1, #events(origin, "socket I/O"))
    assert.are.same({ "plain system calls, because --io-uring is off" }, events(started[2], "socket I/O"))
  end)

  for _, rule in ipairs { "setup errno", "setup kill-thread", "setup kill-process", "setup trap", "enter errno",
    "submit kill-process" } do
    it("need no setting under the seccomp filter: " .. rule, function()
      local running = assert(start(filter(rule:match "(%S+) (%S+)")))
      serve_crowd(running)
      assert.are.same({ "plain system calls, because a seccomp filter may forbid io_uring" },
        events(running, "socket I/O"))
    end)
  end

  it("are really killed by that filter, if --io-uring on insists", function()
    assert.are.same({ nil, SIGSYS }, { start(filter("setup", "kill-process"), "--io-uring", "on") })
  end)

  for _, call in ipairs { "setup", "enter" } do
    it("fall back at the start if io_uring_" .. call .. " is refused", function()
      needs_uring()
      local running = assert(start(filter(call, "errno"), "--io-uring", "on"))
      serve_crowd(running)
      assert.are.same({ "plain system calls in 1 of 1 I/O threads, because io_uring is refused: " ..
        "Operation not permitted" }, events(running, "socket I/O"))
    end)
  end

  it("fall back if io_uring fails later", function()
    needs_uring()
    local running = assert(start(filter("submit", "errno"), "--io-uring", "on"))
    serve_crowd(running)
    assert.are.same({ "io_uring" }, events(running, "socket I/O"))
    assert.are.same({ "Operation not permitted. This I/O thread now uses plain system calls" },
      events(running, "stopped using io_uring"))
  end)

  -- io_uring bypasses the C library. If it took over more, the tests of faults would pass without their faults.
  describe("leave the preloaded faults in effect:", function()
    local function expect_silence(client, line)
      assert(client:send(line .. "\n"))
      client:settimeout(0.3)
      assert.are.equal("timeout", select(2, client:receive()))
      client:settimeout(PATIENCE_S)
    end

    it("a disk that hangs", function()
      local path = folder .. "/surroundings"
      surroundings.set_clock(path, 0)
      local client = connect(assert(start(surroundings.environment(path), "--io-uring", "on")))
      assert.matches("^OK", ask(client, 'CREATE Items {"partition_key":"K:N"}'))
      surroundings.hang_disk(path, true)
      finally(function() surroundings.hang_disk(path, false) end)
      expect_silence(client, 'PUT Items {"K":1}')
      surroundings.hang_disk(path, false)
      assert.matches("^OK", assert(client:receive()))
      surroundings.delay_syncs(path, 400)
      local began = socket.gettime()
      assert.matches("^OK", ask(client, 'PUT Items {"K":2}'))
      assert.is_true(socket.gettime() - began >= 0.4)
      surroundings.delay_syncs(path, 0)
    end)

    it("a cut link to the leader", function()
      local path = folder .. "/surroundings"
      local common = { "--io-uring", "on", "--peer", "127.0.0.1:0", "--voters", "1", "--election-timeout-ms", "60000" }
      surroundings.set_clock(path, 0)
      surroundings.cut_links(path, {})
      local leader = assert(start("", table.unpack(common)))
      local peer = table.concat(leader.lines, "\n"):match "other nodes%s+(%S+)"
      local client = connect(assert(start(surroundings.environment(path), "--join", peer, table.unpack(common))))
      eventually("the follower forwards", function()
        local said = ask(client, 'CREATE Items {"partition_key":"K:N"}')
        return said:find "^OK", said
      end)
      surroundings.cut_links(path, { tonumber(peer:match "%d+$") })
      expect_silence(client, 'PUT Items {"K":1}')
      assert.matches("^OK", ask(connect(leader), 'PUT Items {"K":2}'))
      assert.matches('"count":1[,}]', ask(connect(leader), "COUNT Items"))
      surroundings.cut_links(path, {})
    end)
  end)
end)
