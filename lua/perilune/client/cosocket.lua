--- The transport on nginx's cosockets. Idle connections are in nginx's own pools, which all requests of a worker share,
-- and from which nginx removes those that the server closes.
local ngx = require "ngx"

local cosocket = {}

local RECEIVE_BYTES = 65536
local HANDSHAKES_MAX = 5 -- to learn why a certificate is refused

function cosocket.now_ms()
  ngx.update_time()
  return ngx.now() * 1000
end

function cosocket.sleep(ms)
  ngx.sleep(ms / 1000)
end

local WAITING_PHASES = {
  server_rewrite = true, rewrite = true, access = true, content = true, preread = true, timer = true,
  ssl_cert = true, ssl_client_hello = true, ssl_session_fetch = true,
}

---A cosocket needs a phase that can yield, and no C function such as require() on the stack.
function cosocket.can_wait()
  for level = 2, math.huge do
    local caller = debug.getinfo(level, "Sf")
    if not caller then break end
    if caller.what == "C" and caller.func ~= pcall and caller.func ~= xpcall then return false end
  end
  return WAITING_PHASES[ngx.get_phase()] == true
end

---@class perilune.cosocket.socket: perilune.socket
---@field tcp table
---@field key string
local Socket = {}
Socket.__index = Socket

---For nginx, 0 would select its default.
function Socket:set_timeout(timeout_ms)
  self.tcp:settimeout(math.max(1, math.ceil(timeout_ms)))
end

function Socket:send(bytes, timeout_ms)
  self:set_timeout(timeout_ms)
  return self.tcp:send(bytes)
end

function Socket:receive(timeout_ms)
  self:set_timeout(timeout_ms)
  return self.tcp:receiveany(RECEIVE_BYTES)
end

function Socket:close()
  self.tcp:close()
end

---@class perilune.cosocket.pool: perilune.pool
---@field size integer
---@field idle_ms integer
---@field tls? perilune.tls
local Pool = {}
Pool.__index = Pool

function Pool:open(address, key, timeout_ms)
  local deadline_ms = cosocket.now_ms() + timeout_ms
  for _ = 1, HANDSHAKES_MAX do
    local opened = setmetatable({ tcp = ngx.socket.tcp(), key = key }, Socket)
    opened:set_timeout(deadline_ms - cosocket.now_ms())
    local is_connected, problem = opened.tcp:connect(address.host, address.port, { pool = key, pool_size = self.size })
    if not is_connected then return nil, problem end
    local is_reused = opened.tcp:getreusedtimes() > 0
    if is_reused or not self.tls then return opened, nil, is_reused end
    opened:set_timeout(deadline_ms - cosocket.now_ms())
    local is_secured, refusal = opened.tcp:sslhandshake(false, self.tls.name or address.host, true)
    if not is_secured then
      opened:close()
      return nil, refusal == "timeout" and refusal or "the TLS handshake failed: " .. tostring(refusal)
    end
    -- If a handshake never had to wait, nginx reports success for a certificate that it refused, and only closes the
    -- socket: https://github.com/openresty/lua-nginx-module/pull/2506. That is rare, so another try gives the reason.
    if opened.tcp:getreusedtimes() then return opened end
  end
  return nil, "the TLS handshake failed: nginx refused the certificate"
end

---nginx can keep a connection only under the key with which it was opened.
---@param kept perilune.cosocket.socket
function Pool:keep(kept, key)
  if kept.key ~= key or not kept.tcp:setkeepalive(self.idle_ms) then kept:close() end
end

function Pool.close() end

function cosocket.new_pool(size, idle_ms, tls)
  return setmetatable({ size = size, idle_ms = idle_ms, tls = tls }, Pool)
end

return cosocket
