--- TLS on the client ports: the server, the commands and the Lua client.
local admin = require "admin"
local cluster = require "cluster"
local luasec = require "perilune.client.luasec"
local markdown = require "markdown"
local perilune = require "perilune"
local polling = require "polling"
local rig = require "client.rig"
local server = require "server"
local socket = require "socket"

local says = cluster.says

describe("TLS #direct", function()
  local keys, ca, folder, started

  setup(function()
    keys = server.new_folder()
    ca = keys .. "/ca.pem"
    local said, code = server.execute("tests/certificates " .. keys)
    assert(code == 0, said)
  end)

  teardown(function() server.remove(keys) end)

  before_each(function() folder, started = server.new_folder(), {} end)

  after_each(function()
    for _, each in ipairs(started) do
      if not each.stopped then assert.are.equal(0, each:stop(), each:read_log()) end
    end
    server.remove(folder)
  end)

  local function must(line, ...)
    local said, code = server.execute(line:format(...))
    assert.are.equal(0, code, said)
    return said
  end

  local function install(certificate, key)
    must("cd %s && cp %s.pem %s/chain && cp %s.key %s/key", keys, certificate, folder, key or certificate, folder)
  end

  local function start(...)
    local name = folder .. "/n" .. #started + 1
    local running = assert(server.start(name .. ".log", "--data", name, "--scripts", "bench/tables", ...))
    running.port = running.address:match "%d+$"
    started[#started + 1] = running
    return running
  end

  local function serve(certificate, ...)
    install(certificate)
    return start("--tls-cert", folder .. "/chain", "--tls-key", folder .. "/key", ...)
  end

  local function wait_for_log(running, text, times)
    for _ in polling() do
      if select(2, running:read_log():gsub(text, "")) >= (times or 1) then return end
    end
    error(("the log lacks '%s':\n%s"):format(text, running:read_log()))
  end

  local function s_client(address, input, flags)
    return server.execute(("printf '%s' | timeout 60 openssl s_client -connect %s -CAfile %s -verify_ip 127.0.0.1 \z
      -verify_return_error %s"):format(input, address, ca, flags or ""))
  end

  local function subject_of(running)
    return s_client(running.address, ""):match "subject=CN ?= ?(%a+)"
  end

  local function connect_plain(running)
    local tcp = assert(socket.connect("127.0.0.1", running.port))
    tcp:settimeout(120)
    return tcp
  end

  local function connect_secured(running)
    return assert(luasec.secure(connect_plain(running), assert(luasec.new_context(ca)), "127.0.0.1", 120000))
  end

  describe("at the server", function()
    it("is 1.2 or 1.3 on both ports, and ends with an alert", function()
      local running = serve "server"
      assert.matches("--tls", running.lines[2], 1, true)
      local http = assert(running.http:match "^https://(.*)")
      for flag, version in pairs { ["-tls1_2"] = "TLSv1.2", ["-tls1_3"] = "TLSv1.3" } do
        local said, code = s_client(http, "GET / HTTP/1.1\\r\\nHost: x\\r\\nConnection: close\\r\\n\\r\\n",
          "-ign_eof " .. flag)
        assert.are.equal(0, code, said)
        for _, part in ipairs { "New, " .. version, "HTTP/1.1 200", "closed\n" } do says(said, part) end
        says(s_client(running.address, "", flag), "New, " .. version)
      end
      says(s_client(running.address, "", "-tls1_1 -cipher DEFAULT@SECLEVEL=0"), "alert protocol version")
      says(s_client(running.address, "", "-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA"), "alert handshake failure")
    end)

    it("loads OpenSSL only when it is used", function()
      local function has_openssl(running) return markdown.read("/proc/" .. running.pid .. "/maps"):find "libssl" end
      assert.is_nil(has_openssl(start()))
      assert.is_truthy(has_openssl(serve "server"))
    end)

    it("stops a start with a file that it cannot use, and names it", function()
      must("cd %s && openssl pkey -in %s/server.key -aes128 -passout pass:secret -out locked.key && \z
        openssl genpkey -algorithm ed25519 -out other.key", folder, keys)
      local chain, key = keys .. "/server.pem", keys .. "/server.key"
      for _, case in ipairs {
        { chain, keys .. "/renewed.key", chain .. " does not match the key in " .. keys .. "/renewed.key" },
        { chain, folder .. "/other.key", chain .. " does not match the key in " .. folder .. "/other.key" },
        { chain, folder .. "/locked.key", "locked.key: expected a private key in PEM format, without a passphrase" },
        { chain, chain, "server.pem: expected a private key" },
        { key, chain, "tls-key: " .. chain .. ": expected a private key" },
        { key, chain, "Are tls-cert and tls-key swapped?" },
        { key, key, "server.key: expected certificates in PEM format" },
        { folder .. "/none", key, "cannot read " .. folder .. "/none: No such file" },
        { chain, "", "tls-key is empty" },
        { chain, nil, "TLS needs both --tls-cert and --tls-key" },
      } do
        local said, code = server.run("serve", "--listen", "127.0.0.1:0", "--http", "off", "--data", folder .. "/data",
          "--tls-cert", case[1], table.unpack(case[2] and { "--tls-key", case[2] } or {}))
        assert.are.equal(78, code, said)
        says(said, case[3])
      end
      assert.is_nil(io.open(folder .. "/data"))
    end)

    it("answers plain text with an error, runs none of it, and closes", function()
      local running = serve "server"
      local tcp = connect_plain(running)
      tcp:send 'PUT Bench {"K":"a"}\n'
      assert.are.equal("ERR SerializationException this port requires TLS: use --tls, or https://\n", tcp:receive "*a")
      tcp:close()
      local said, code = running:shell("-c", "PING")
      assert.are.equal(1, code)
      says(said, "requires TLS")
      assert.are.equal(0, assert(perilune.connect { running.address, tls_ca = ca, timeout_ms = 120000 }):count "Bench")
    end)

    it("closes handshakes that stall or drip, and serves others meanwhile", function()
      local running = serve("server", "--stall-timeout", "3", "--io-threads", "1")
      local silent, dripping, idle = connect_plain(running), connect_plain(running), connect_secured(running)
      dripping:send "\22\3\1\16\0"
      dripping:settimeout(0.1)
      assert.are.equal("OK\n", (running:shell("--tls-ca", ca, "-c", "PING")))
      local problem
      for _ in polling() do
        dripping:send "\1"
        problem = select(2, dripping:receive(1))
        if problem ~= "timeout" then break end
      end
      assert.are_not.equal("timeout", problem)
      assert.are.equal("closed", (select(2, silent:receive(1))))
      wait_for_log(running, "did not complete the TLS handshake", 2)
      idle:send "PING\n"
      assert.are.equal("OK", idle:receive())
    end)

    it("closes a connection whose record is damaged", function()
      local running = serve "server"
      local secured, carrier = connect_secured(running), connect_plain(running)
      local own = carrier:getfd()
      carrier:setfd(secured:getfd()) -- to write past LuaSec
      carrier:send("\23\3\3\0\32" .. ("x"):rep(32))
      carrier:setfd(own)
      assert.is_nil((secured:receive()))
      wait_for_log(running, "altered on its way")
    end)

    it("keeps replies in order for a client that reads late", function()
      local secured, value = connect_secured(serve "server"), ("0123456789"):rep(30000)
      secured:send(('PUT Bench {"K":"a","V":"%s"}\n'):format(value) .. ('GET Bench {"K":"a"}\nPING\n'):rep(60))
      socket.sleep(0.2)
      assert.are.equal("OK", secured:receive())
      for _ = 1, 60 do
        assert.is_true(secured:receive():match '"V":"(%d+)"' == value)
        assert.are.equal("OK", secured:receive())
      end
    end)

    it("tells the shell that it has too many connections", function()
      local running = serve("server", "--max-connections", "1")
      local held = connect_secured(running)
      says(running:shell("--tls-ca", ca, "-c", "PING"), "limit of 1 connections")
      held:close()
    end)
  end)

  describe("at SIGHUP", function()
    it("renews the certificate under load, without an error #threads", function()
      local running = serve("server", "--io-threads", "2")
      local held = connect_secured(running)
      local load = ("%s/bench/load --protocol line --port %s --tls-ca %s --keys 1000 --operation get --writes 20 \z
        --connections 8 --pipeline 4 --seconds 0.1 --warmup 0"):format(os.getenv "PL_BUILD", running.port, ca)
      local pipe = assert(io.popen(("touch %s/on; while [ -e %s/on ]; do %s || exit 1; done 2>&1")
        :format(folder, folder, load)))
      local first = pipe:read "L"
      for round = 1, os.getenv "PL_QUICK" and 6 or 60 do
        local name = round % 2 == 1 and "renewed" or "server"
        install(name)
        must("kill -HUP %d", running.pid)
        for _ in polling() do
          if subject_of(running) == name then break end
        end
        assert.are.equal(name, subject_of(running))
      end
      os.remove(folder .. "/on")
      local said = first .. pipe:read "a"
      assert.is_true(pipe:close(), said)
      held:send "PING\n"
      assert.are.equal("OK", held:receive())
      assert.is_nil(running:read_log():find "closed a connection")
    end)

    it("keeps the old certificate if the new one does not match its key", function()
      local running = serve "server"
      install("renewed", "server")
      must("kill -HUP %d", running.pid)
      wait_for_log(running, "kept the old TLS certificate: [^\n]*/chain does not match the key in")
      assert.are.equal("server", subject_of(running))
    end)

    it("keeps a valid certificate if the new one has expired or is not valid yet", function()
      local running = serve "server"
      for name, flaw in pairs { expired = "has expired", future = "is not valid yet" } do
        install(name)
        must("kill -HUP %d", running.pid)
        wait_for_log(running, "kept the old TLS certificate: [^\n]*/chain " .. flaw)
        assert.are.equal("server", subject_of(running))
      end
    end)

    it("counts a chain as expired when its intermediate has", function()
      local running = serve("orphan", "--admin", "127.0.0.1:0")
      wait_for_log(running, "the TLS certificate has expired")
      assert.is_true(admin.scrape(running).perilune_tls_expiry_timestamp_seconds <= os.time())
    end)

    it("replaces a certificate that is not valid, and reports the expiry as a metric", function()
      local running = serve("expired", "--admin", "127.0.0.1:0")
      local function expiry() return admin.scrape(running).perilune_tls_expiry_timestamp_seconds end
      assert.is_true(expiry() <= os.time())
      install "future"
      must("kill -HUP %d", running.pid)
      cluster.wait_until("the metric has the year 2100", function() return expiry() == 4102444800 end)
    end)

    it("renews it on a node that is waiting for its cluster", function()
      local peers = { cluster.free_address(), cluster.free_address() }
      local flags = { "--bootstrap-expect", "2", "--voters", "1", "--join", table.concat(peers, ",") }
      install "server"
      local pipe = assert(io.popen(("cd %s; echo $$; exec %s serve --data waits --listen 127.0.0.1:0 --http off \z
        --tls-cert chain --tls-key key --peer %s %s 2>log"):format(folder, server.program, peers[1],
        table.concat(flags, " "))))
      local pid, said = pipe:read "l", ""
      finally(function()
        server.execute("kill " .. pid)
        pipe:close()
      end)
      local function read_until(text)
        repeat said = said .. assert(pipe:read "L", said) until said:find(text)
      end
      read_until "waits for"
      install "renewed"
      must("kill -HUP %s", pid)
      start("--name", "other", "--peer", peers[2], table.unpack(flags))
      read_until "line protocol"
      assert.are.equal("renewed", subject_of { address = said:match "line protocol%s+(%S+:%d+)" })
    end)

    it("renews it on the node of a cluster, which the commands reach", function()
      local first = serve("server", "--peer", "127.0.0.1:0", "--bootstrap-expect", "1", "--name", "n1", "--voters", "1")
      local second = serve("server", "--peer", "127.0.0.1:0", "--voters", "1",
        "--join", table.concat(first.lines, "\n"):match "other nodes%s+(%S+)")
      install "renewed"
      must("kill -HUP %d", second.pid)
      wait_for_log(second, "loaded the TLS certificate", 2)
      assert.are.same({ "server", "renewed" }, { subject_of(first), subject_of(second) })
      local flags = ("--connect %s --tls-ca %s"):format(second.address, ca)
      must([[%s shell %s -c 'PUT Bench {"K":"a"}']], server.program, flags)
      says(must("%s node list %s", server.program, flags), "n2")
      must("%s node lead n1 %s", server.program, flags)
      must("%s ring %s", server.program, flags)
      for _, command in ipairs { "node wait", "ring wait", "region wait Bench" } do
        for flag, reason in pairs { [""] = "requires TLS", ["--tls"] = "certificate" } do
          local said = server.execute(("%s %s --connect %s %s"):format(server.program, command, second.address, flag))
          says(said, reason)
          assert.does_not.match("timed out", said)
        end
      end
    end)
  end)

  describe("in the commands", function()
    it("carries an import, an export, a backup and a restore", function()
      local running = serve "server"
      local file <close> = assert(io.open(folder .. "/in.json", "w"))
      for i = 1, 300 do file:write(('{"K":"%d","V":"%s"}\n'):format(i, tostring(i):rep(5000))) end
      file:flush()
      must([[cd %s && p() { SSL_CERT_FILE=%s "%s" "$@" --tls --connect localhost:%s; } && p import Bench in.json &&
        p backup saved && p restore --table Bench --as Again saved && p export Again out.json &&
        sort in.json >sorted && sort out.json | cmp - sorted]], folder, ca, server.program, running.port)
    end)

    it("carries a TAIL, which Ctrl-C ends", function()
      local running = serve "server"
      local db = assert(perilune.connect { running.address, tls_ca = ca, timeout_ms = 120000 })
      assert(db:put("BenchStream", { K = "followed" }))
      local pipe = assert(io.popen(("echo $$; exec %s shell --connect %s --tls-ca %s \z
        -c 'TAIL BenchStream FROM oldest' -c PING 2>&1"):format(server.program, running.address, ca)))
      local pid = pipe:read "l"
      repeat until assert(pipe:read "l"):find "followed"
      must("kill -INT %s", pid)
      local said = pipe:read "a"
      assert.is_true(pipe:close(), said)
      says(said, "OK\n")
    end)

    it("lets the shell reconnect to a server that has closed an idle connection", function()
      local running = serve("server", "--idle-timeout", "1")
      local pipe = assert(io.popen(("%s shell --connect %s --tls-ca %s >%s/out 2>&1")
        :format(server.program, running.address, ca, folder), "w"))
      wait_for_log(running, "idle for")
      pipe:write "PING\n"
      pipe:close()
      assert.are.equal("OK\n", markdown.read(folder .. "/out"))
    end)

    it("refuses flags that cannot work", function()
      for _, case in ipairs {
        { 2, "a value is missing after --tls-ca", "node", "list", "--tls-ca" },
        { 2, "a value is missing after --tls-ca", "ring", "--tls-ca" },
        { 2, "apply to a server, not to --data", "export", "--tls", "--data", folder, "Bench" },
        { 1, "cannot read " .. folder .. "/no", "shell", "--connect", start().address, "--tls-ca", folder .. "/no" },
      } do
        local said, code = server.run(table.unpack(case, 3))
        assert.are.equal(case[1], code, said)
        says(said, case[2])
      end
    end)
  end)

  describe("in all clients", function()
    local function all_refuse(address, authority, of_commands, of_lua)
      for _, words in ipairs { { "shell", "-c", "PING" }, { "node", "list" }, { "ring" }, { "export", "Bench" } } do
        table.move({ "--connect", address, "--tls", authority and "--tls-ca=" .. authority }, 1, 4, #words + 1, words)
        local said, code = server.run(table.unpack(words))
        assert.are.equal(1, code, said)
        says(said, of_commands)
      end
      local db, message, code = perilune.connect { address, tls = true, tls_ca = authority, timeout_ms = 120000 }
      assert.are.same({ nil, "ConnectionException" }, { db, code })
      says(message, of_lua)
    end

    it("refuses a wrong name and a wrong address", function()
      local running = serve "elsewhere"
      all_refuse("localhost:" .. running.port, ca, "hostname mismatch", "its certificate is not for localhost")
      all_refuse(running.address, ca, "IP address mismatch", "its certificate is not for 127.0.0.1")
      assert(perilune.connect { running.address, tls_ca = ca, tls_name = "DB.example.test", timeout_ms = 120000 })
    end)

    it("refuses an expired certificate", function()
      local running = serve "expired"
      all_refuse(running.address, ca, "certificate has expired", "certificate verify failed")
      wait_for_log(running, "the TLS certificate has expired")
    end)

    it("refuses an unknown authority", function()
      all_refuse(serve("server").address, nil, "unable to get local issuer certificate (for a private authority, \z
        pass its certificate with --tls-ca)", "certificate verify failed (check its dates, and set tls_ca")
    end)

    it("refuses a server without TLS", function()
      all_refuse(start().address, ca, "it does not use TLS", "the TLS handshake failed")
    end)
  end)

  describe("in the Lua client", function()
    it("keeps the contract", function()
      local served <close> = rig.serve("--tls-cert", keys .. "/server.pem", "--tls-key", keys .. "/server.key")
      served.options.tls_ca = ca
      local world = { seed = rig.seed, rounds = 5, sleep = socket.sleep }
      assert.are.equal("ok", require "client.run"(served.options, world))
    end)

    it("gives up on a handshake that gets no answer", function()
      local listener = assert(socket.bind("127.0.0.1", 0))
      local address = "127.0.0.1:" .. select(2, listener:getsockname())
      assert.are.equal("TimeoutException", (select(3, perilune.connect { address, tls_ca = ca, timeout_ms = 100 })))
      listener:close()
    end)

    it("says why it cannot read the file of authorities", function()
      local _, db, message = pcall(perilune.connect, { start().address, tls_ca = folder .. "/none" })
      says(message or db, "cannot read " .. folder .. "/none: No such file")
    end)

    it("does not let tls = false hide an option that asks for TLS", function()
      assert.error_matches(function() perilune.connect { "127.0.0.1:1", tls = false, tls_ca = ca } end, "tls = false")
    end)

    it("matches a wildcard with one label, and an address only with an address", function()
      local names = { dNSName = { "*.db.test", "*.test", "10.0.0.1", "*.0.0.3" }, iPAddress = { "::1", "10.0.0.2" } }
      for host, expected in pairs {
        ["a.db.test"] = true, ["A.DB.test"] = true, ["0:0::1"] = true, ["10.0.0.2"] = true,
        ["db.test"] = false, ["a.b.db.test"] = false, [".db.test"] = false, ["10.0.0.1"] = false, ["10.0.0.3"] = false,
      } do
        assert.are.equal(expected, luasec.covers(names, host), host)
      end
    end)
  end)
end)
