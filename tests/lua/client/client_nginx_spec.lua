--- perilune.connect on the cosockets of Debian's nginx, and the example that serves short links.
local cluster = require "cluster"
local http = require "socket.http"
local markdown = require "markdown"
local mock = require "client.mock"
local polling = require "polling"
local rig = require "client.rig"
local ring = require "ring"
local server = require "server"
local socket = require "socket"

http.TIMEOUT = 600

local ROOT = rig.checkout .. "/build/debian-nginx" -- where ./dev unpacks Debian's packages

--- nginx with the example's configuration, in a folder that looks like a checkout.
---@param database string the address that replaces the example's
---@param handler string? Lua for the location /-/test
---@param directives string? for that location
local function start_nginx(database, handler, directives)
  assert(io.open(ROOT .. "/usr/sbin/nginx"), "there is no nginx: run ./dev install"):close()
  local folder, address = server.new_folder(), cluster.free_address()
  server.execute(("cd %s && mkdir -p examples/nginx && ln -s %s/lua ."):format(folder, rig.checkout))
  for name, replacements in pairs {
    ["short_links.lua"] = { ["127.0.0.1:7890"] = database, ["= 5000"] = "= 120000" },
    ["nginx.conf"] = {
      ["127.0.0.1:8080"] = address,
      ["/usr/lib/nginx"] = ROOT .. "%0",
      [";;"] = (";%s/tests/lua/?.lua;%s/usr/share/lua/5.1/?.lua;;"):format(rig.checkout, ROOT),
      ["location = / "] = "location = /-/test { " .. (directives or "")
        .. " content_by_lua_block { " .. (handler or "") .. " } }\n%0",
    },
  } do
    local text = markdown.read("examples/nginx/" .. name)
    for old, new in pairs(replacements) do text = text:gsub(old, new) end
    local file <close> = assert(io.open(folder .. "/examples/nginx/" .. name, "w"))
    file:write(text)
  end
  -- As one process, nginx does not change to a user who may be unable to read the checkout.
  local command = markdown.blocks(markdown.read "examples/nginx/README.md")[2].text
    :gsub("(/usr/sbin/nginx.-)\n", "exec " .. ROOT .. "%1 -g 'master_process off;'")
  local pipe = assert(io.popen(([[cd %s && exec 2>log && echo $$ && unset LUA_PATH LUA_CPATH &&
    export LD_LIBRARY_PATH=$(printf %%s: %s/usr/lib/*-gnu* %s/lib/*-gnu*)%s && %s]])
    :format(folder, ROOT, ROOT, ROOT, command)))
  local pid, nginx = pipe:read "l", {}

  function nginx.request(path, body)
    local parts = {}
    local _, status, headers = http.request { url = "http://" .. address .. path, redirect = false,
      method = body and "POST", headers = body and { ["content-length"] = #body },
      source = body and require("ltn12").source.string(body), sink = require("ltn12").sink.table(parts) }
    assert(status ~= 500 and headers, markdown.read(folder .. "/log"))
    return table.concat(parts), status, headers
  end

  local function close()
    server.execute("kill " .. pid)
    pipe:close()
    server.remove(folder)
  end

  for _ in polling() do
    local probe = socket.connect(address:match "(.*):(.*)")
    if probe then return probe:close() and setmetatable(nginx, { __close = close }) end
    if server.execute("cat " .. folder .. "/log"):find "%[emerg%]" then break end
  end
  local log = markdown.read(folder .. "/log")
  close()
  error("nginx does not start: " .. log)
end

describe("the client in nginx #long", function()
  it("keeps the contract", function()
    local served <close> = rig.serve()
    local nginx <close> = start_nginx(served.address, ("ngx.print(%s)"):format(rig.contract(served, "ngx.sleep")))
    assert.are.equal("ok", (nginx.request "/-/test"))
  end)

  it("verifies a certificate, and shares no connection with a client that expects another name #direct", function()
    local keys = server.new_folder()
    finally(function() server.remove(keys) end)
    assert.are.equal(0, (select(2, server.execute("tests/certificates " .. keys))))
    local function serve(name)
      return rig.serve("--tls-cert", keys .. name .. ".pem", "--tls-key", keys .. name .. ".key")
    end
    local served <close> = serve "/server"
    local expired <close> = serve "/expired"
    local nginx <close> = start_nginx(served.address, ([[
      local function try(address, name)
        local db, message = require("perilune").connect { address, user = %q, secret = %q, tls_name = name,
          timeout_ms = 120000 }
        ngx.say(db and db:count "Notes" or message:match "^[^ ]+ (.*)")
      end
      for _, name in ipairs { "localhost", "localhost", "localhost", "other", false } do try(%q, name or nil) end
      try(%q, "localhost")
      ngx.say((pcall(require("perilune").connect, { %q, tls_ca = "ca.pem" })))
    ]]):format(rig.USER, rig.SECRET, served.address, expired.address, served.address),
      ("lua_ssl_trusted_certificate %s/ca.pem;"):format(keys))
    assert.are.equal("0\n0\n0\nthe TLS handshake failed: certificate host mismatch\n\z
      this port requires TLS: use --tls, or https://\nthe TLS handshake failed: 10: certificate has expired\nfalse\n",
      (nginx.request "/-/test"))
  end)

  it("reports a refused certificate although the handshake never waits #direct", function()
    local keys = server.new_folder()
    finally(function() server.remove(keys) end)
    assert.are.equal(0, (select(2, server.execute("tests/certificates " .. keys))))
    local expired <close> = rig.serve("--tls-cert", keys .. "/expired.pem", "--tls-key", keys .. "/expired.key")
    local nginx <close> = start_nginx(expired.address, ([[
      local ffi, new_socket, F_SETFL = require "ffi", ngx.socket.tcp, 4
      ffi.cdef "int dup(int); int close(int); int fcntl(int, int, ...);"
      local blocking
      function ngx.socket.tcp() -- The handshakes of the next sockets block, so nginx sees them end at once.
        local tcp, descriptor = new_socket(), ffi.C.dup(2)
        local shake_hands = tcp.sslhandshake
        ffi.C.close(descriptor) -- the lowest free number, which the connection gets
        blocking = blocking - 1
        if blocking < 0 then return tcp end
        function tcp.sslhandshake(...)
          assert(ffi.C.fcntl(descriptor, F_SETFL, ffi.new("int", 0)) == 0)
          return shake_hands(...)
        end
        return tcp
      end
      for _, count in ipairs { 1, math.huge } do
        blocking = count
        ngx.say((select(2, require("perilune").connect { %q, user = %q, secret = %q, tls_name = "localhost",
          timeout_ms = 120000 }):match "^[^ ]+ (.*)"))
      end
    ]]):format(expired.address, rig.USER, rig.SECRET), ("lua_ssl_trusted_certificate %s/ca.pem;"):format(keys))
    assert.matches("^the TLS handshake failed: 10: certificate has expired\nthe TLS handshake failed: .*certificate",
      (nginx.request "/-/test"))
  end)

  it("lets light threads share a db, and keeps the pools of two keys apart", function()
    local served <close> = rig.serve()
    local nginx <close> = start_nginx(served.address, ([[
      local connect, address, threads = require("perilune").connect, %q, {}
      local db = assert(connect { address, user = %q, secret = %q, timeout_ms = 120000 })
      for i = 1, 20 do
        threads[i] = ngx.thread.spawn(function()
          for n = 1, 10 do assert(db:update("Notes", { Id = "n" .. i }, "ADD N 1", { returns = "ALL_NEW" }).N == n) end
        end)
      end
      for i = 1, 20 do assert(ngx.thread.wait(threads[i])) end
      assert(%s or db:tail("Notes", { from = "latest", wait_ms = 20 })() == nil) -- a cache refuses TAIL
      ngx.say(db:count "Notes")
      ngx.say((select(3, connect { address, timeout_ms = 120000 }:tables())))
      ngx.say((select(3, connect { address, user = "app", secret = "wrong", timeout_ms = 120000 })))
    ]]):format(served.address, rig.USER, rig.SECRET, rig.is_cached))
    assert.are.equal("20\nMissingAuthenticationTokenException\nUnrecognizedClientException\n",
      (nginx.request "/-/test"))
  end)

  it("routes the requests of light threads that share a db in a ring #direct", function()
    local _, nodes = ring.open()
    finally(ring.close)
    ring.start_in_zones(4)
    ring.wait_for_balance("n1", 4)
    ring.must("n1", require("client.routed").CREATE)
    ring.must("n1", "RING PAUSE")
    local nginx <close> = start_nginx(nodes.n1.address, ([[
      local routed, addresses, names, threads = require "client.routed", { %q, %q, %q, %q }, {}, {}
      for i, address in ipairs(addresses) do names[address] = "n" .. i end
      local db = routed.connect(addresses, names)
      for i = 1, 4 do threads[i] = ngx.thread.spawn(routed.read_own_writes, db, i .. "thread", 7) end
      for i = 1, 4 do ngx.print(select(2, ngx.thread.wait(threads[i]))) end
    ]]):format(nodes.n1.address, nodes.n2.address, nodes.n3.address, nodes.n4.address))
    assert.are.equal("okokokok", (nginx.request "/-/test"))
  end)

  it("lets a module make the db, and has nginx's null", function()
    local served <close> = rig.serve()
    local nginx <close> = start_nginx(served.address, ([[
      function package.preload.store()
        return assert(require("perilune").connect { %q, user = %q, secret = %q, timeout_ms = 120000 })
      end
      local db = require "store"
      assert(db:identity() and db:put("Notes", { Id = "a", Text = ngx.null }))
      ngx.print(db:get("Notes", { Id = "a" }).Text == ngx.null)
    ]]):format(served.address, rig.USER, rig.SECRET))
    assert.are.equal("true", (nginx.request "/-/test"))
  end)

  it("reuses a connection across requests, but not one that has failed", function()
    local node <close> = mock { {}, { "OK\n", "OK\n", "NO\n" }, { mock.CLOSE }, { "" }, { "OK\n" } }
    local nginx <close> = start_nginx(node.address, ([[
      local db = assert(require("perilune").connect { %q, timeout_ms = 120000 })
      db.session.timeout_ms = tonumber(ngx.var.arg_ms or 120000)
      local result, _, code = db:put("T", { Id = 1 })
      db:close()
      ngx.print(code or result)
    ]]):format(node.address))
    local UNKNOWN = "UnknownOutcomeException"
    for i, expected in ipairs { "true", "true", UNKNOWN, UNKNOWN, UNKNOWN, "true" } do
      assert.are.equal(expected, (nginx.request(i == 5 and "/-/test?ms=200" or "/-/test")))
    end
    local counts = {}
    for i, requests in ipairs(node:requests()) do counts[i] = #requests end
    assert.are.same({ 0, 3, 1, 1, 1 }, counts) -- the first connection only learns the database's identity
  end)

  it("serves the example's short links", function()
    local folder = server.new_folder()
    local running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", "examples/links"))
    finally(function()
      if not running.stopped then running:stop() end
      server.remove(folder)
    end)
    local nginx <close> = start_nginx(running.address)
    local link, created = nginx.request("/", "https://www.lua.org/")
    local _, status, headers = nginx.request(link:match "%S+")
    assert.are.same({ 201, 302, "https://www.lua.org/" }, { created, status, headers.location })
    assert.matches('"Hits":1,', (running:shell("-c", "SCAN Links")))
    assert.are.equal(404, (select(2, nginx.request "/nothing")))
    assert.are.equal(400, (select(2, nginx.request("/", "lua.org"))))
    assert.are.equal(400, (select(2, nginx.request("/", "https://lua.org/\r\nSet-Cookie: a"))))
    running:stop()
    assert.are.equal(503, (select(2, nginx.request(link:match "%S+"))))
  end)
end)
