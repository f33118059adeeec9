--- The connections and authorities of outgoing HTTP, with Debian's nginx as the receiver.
local cluster = require "cluster"
local eventually = require "eventually"
local markdown = require "markdown"
local receiver = require "receiver"
local scratch = require "scratch"
local server = require "server"
local socket = require "socket"

local NGINX = "build/debian-nginx/usr/sbin/nginx" -- where ./dev unpacks it
local LIBCURL = table.pack(server.execute "curl --version":match "libcurl/(%d+)%.(%d+)")
local NEWEST_PROTOCOL = LIBCURL[1] * 100 + LIBCURL[2] >= 814 and "HTTP/2.0" or "HTTP/1.1"

-- Each response is the number of its connection, and the protocol. /slow takes minutes.
local CONFIGURATION = [[
daemon off; master_process off; pid nginx.pid; error_log log info; events {}
http {
  access_log off; client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp;
  scgi_temp_path temp; ssl_certificate server.pem; ssl_certificate_key server.key; ssl_protocols TLSv1.2 TLSv1.3;
  server {
    listen %s %s; %s
    location / { proxy_pass http://unix:application.sock; proxy_set_header Seen "$connection $server_protocol"; }
    location /slow { limit_rate 1; return 200 "%s"; }
  }
  server {
    listen unix:application.sock;
    location / { return 200 $http_seen; }
    location /missing { return 404 $http_seen; }
    location /fail { return 503 $http_seen; }
  }
}]]

local folder, db

local function start_nginx(flags, directives)
  assert(io.open(NGINX), "there is no nginx: run ./dev install"):close()
  local address = cluster.free_address()
  scratch.write_scripts(folder, {
    ["nginx.conf"] = CONFIGURATION:format(address, flags, directives or "", ("x"):rep(999)),
  })
  local command = 'echo $$; nginx=$PWD/%s; cd %s && exec "$nginx" -p . -c nginx.conf -e log 2>>log'
  local pipe = assert(io.popen(command:format(NGINX, folder)))
  local pid = pipe:read "l"
  local nginx = setmetatable({ url = (flags:find "ssl" and "https://" or "http://") .. address }, {
    __close = function()
      server.execute("kill " .. pid)
      pipe:close()
    end,
  })
  eventually("nginx listens", function()
    local probe = socket.connect(address:match "(.*):(.*)")
    return probe and probe:close()
  end)
  return nginx
end

local function open(options)
  options.script_hosts = "127.0.0.1"
  options.scripts = scratch.scripts { ["calls.lua"] = [[return { table = "Calls", partition_key = "Id:N", jobs = {
    post = { cron = "@yearly", paused = true, run = function(db, http)
      local call = db:get("Calls", { Id = 1 })
      local ok, message, response = http.request { url = call.Url, body = ("x"):rep(call.Bytes),
        timeout_ms = call.Timeout }
      db:put("Calls", { Id = 2, Body = (ok or response or {}).body, Error = message })
      return true
    end } } }]] }
  db = scratch.open(options)
end

--- Returns the response's body, and the message of a failure.
local function post(url, timeout_ms, bytes)
  assert(db:put("Calls", { Id = 1, Url = url, Timeout = timeout_ms or 60000, Bytes = bytes or 1 }))
  assert(db:run_job "post")
  local result = db:get("Calls", { Id = 2 })
  return result.Body, result.Error
end

local function trust(...)
  local file <close> = assert(io.open(folder .. "/trusted.pem", "w"))
  for _, name in ipairs { ... } do file:write(markdown.read(("%s/%s.pem"):format(folder, name))) end
end

describe("outgoing HTTP #direct", function()
  lazy_setup(function()
    folder = server.new_folder()
    assert.equal(0, select(2, server.execute("tests/certificates " .. folder)))
  end)
  lazy_teardown(function() server.remove(folder) end)
  before_each(function()
    trust "ca"
    open { script_ca = folder .. "/trusted.pem" }
  end)
  after_each(scratch.clean)

  it("accepts an answer that comes before the receiver has read the body", function()
    local nginx <close> = start_nginx("ssl http2", "location /early { return 200 early; }")
    for _ = 1, 20 do assert.are.same({ "early" }, { post(nginx.url .. "/early", nil, 150000) }) end
  end)

  for _, kind in ipairs { { "", "HTTP/1.1" }, { "ssl", "HTTP/1.1" }, { "ssl http2", NEWEST_PROTOCOL } } do
    local flags, protocol = table.unpack(kind)

    it(("uses no connection that the receiver has closed (%s %s)"):format(protocol, flags), function()
      local nginx <close> = start_nginx(flags, "keepalive_timeout 200ms;")
      for _ = 1, 3 do
        assert(post(nginx.url))
        socket.sleep(0.5)
      end
    end)

    it(("follows a receiver that limits the requests of a connection (%s %s)"):format(protocol, flags), function()
      local nginx <close> = start_nginx(flags, "keepalive_requests 2;")
      for _ = 1, 7 do assert(post(nginx.url)) end
    end)

    it(("keeps a connection until a request fails on it (%s %s)"):format(protocol, flags), function()
      local nginx <close> = start_nginx(flags)
      local first = post(nginx.url)
      assert.matches(protocol, first, 1, true)
      assert.equal(first, (post(nginx.url .. "/missing")))
      assert.equal(first, (post(nginx.url .. "/fail")))
      local second = assert(post(nginx.url))
      assert.not_equal(first, second)
      assert.equal(second, (post(nginx.url)))
      assert.matches("timed out", select(2, post(nginx.url .. "/slow", 200)))
      assert.not_equal(second, assert(post(nginx.url)))
    end)
  end

  it("keeps the connections to other receivers after a failure", function()
    local nginx <close> = start_nginx "ssl"
    local other <close> = receiver.start "http"
    local first = assert(post(nginx.url))
    for _, path in ipairs { "/fail", "/close", "/ok" } do post(other.url .. path) end
    assert.equal(first, (post(nginx.url)))
  end)

  it("keeps the connections to the five receivers that it has used last", function()
    local addresses = {}
    for i = 1, 5 do addresses[i] = cluster.free_address() end
    local nginx <close> = start_nginx("", ("listen %s;"):format(table.concat(addresses, "; listen ")))
    local oldest, connections = assert(post(nginx.url)), {}
    for i, address in ipairs(addresses) do connections[i] = assert(post("http://" .. address)) end
    for i, address in ipairs(addresses) do assert.equal(connections[i], (post("http://" .. address))) end
    assert.not_equal(oldest, assert(post(nginx.url)))
  end)

  it("follows the file of authorities, also for a kept connection", function()
    local nginx <close> = start_nginx "ssl"
    assert(post(nginx.url))
    trust "future"
    assert.matches("unknown authority", select(2, post(nginx.url)))
    trust()
    assert.matches("CA cert", select(2, post(nginx.url)))
    trust("future", "intermediate")
    assert(post(nginx.url))
  end)

  it("says when a proxy refuses a connection", function()
    local nginx <close> = start_nginx "ssl"
    open { script_ca = folder .. "/trusted.pem", script_proxy = nginx.url }
    assert.matches("%(the proxy refused the connection with status 40%d%)$", select(2, post(nginx.url)))
  end)
end)
