--- The transport on LuaSocket. Calls block, so a db object uses one connection at a time, and keeps one for each node.
local has_luasocket, socket = pcall(require, "socket")
if not has_luasocket then
  error("perilune.connect needs LuaSocket (the rock luasocket, or Debian's lua-socket): " .. tostring(socket), 0)
end

local luasec = require "perilune.client.luasec"
local next = require "perilune.portable.next"

local luasocket = {}

local RECEIVE_BYTES = 65536
local RESET = { on = true, timeout = 0 } -- as the option linger

function luasocket.now_ms()
  return socket.gettime() * 1000
end

function luasocket.sleep(ms)
  socket.sleep(ms / 1000)
end

---@class perilune.luasocket.socket: perilune.socket
---@field tcp table LuaSocket's object, or LuaSec's
---@field is_secured? boolean
local Socket = {}
Socket.__index = Socket

function Socket:set_timeout(timeout_ms)
  self.tcp:settimeout(timeout_ms / 1000, "t")
end

function Socket:send(bytes, timeout_ms)
  self:set_timeout(timeout_ms)
  local sent, problem = self.tcp:send(bytes)
  return sent, luasec.translate(problem)
end

---LuaSocket waits for as many bytes as it is asked for. So this waits for one, and then takes what else has arrived.
function Socket:receive(timeout_ms)
  self:set_timeout(timeout_ms)
  local first, problem = self.tcp:receive(1)
  if not first then return nil, luasec.translate(problem) end
  self:set_timeout(0)
  local all, _, part = self.tcp:receive(RECEIVE_BYTES, first)
  return all or part
end

---Resets the connection, so that a server that was paused drops the requests that it has not read yet.
function Socket:close()
  if not self.is_secured then self.tcp:setoption("linger", RESET) end
  self.tcp:close()
end

---@class perilune.luasocket.pool: perilune.pool
---@field idle_ms integer
---@field tls? perilune.tls
---@field context? userdata LuaSec's, made for the first connection
---@field idle table<string, { socket: perilune.luasocket.socket, expires_ms: number }>
local Pool = {}
Pool.__index = Pool

---A write on a connection that the server has closed would have an unknown outcome, so that is checked first.
---@return perilune.socket?
function Pool:take(key)
  self:close_idle(luasocket.now_ms())
  local idle = self.idle[key]
  if not idle then return nil end
  self.idle[key] = nil
  if select(2, idle.socket:receive(0)) == "timeout" then return idle.socket end
  idle.socket.tcp:close()
end

---@param tcp table is closed after a failure
---@param host string
---@param timeout_ms number
---@return perilune.socket?
---@return string? problem
function Pool:secure(tcp, host, timeout_ms)
  tcp:setoption("linger", RESET) -- LuaSec cannot set it later
  local secured, problem = luasec.secure(tcp, self.context, self.tls.name or host, timeout_ms)
  return secured and setmetatable({ tcp = secured, is_secured = true }, Socket), problem
end

function Pool:open(address, key, timeout_ms)
  local reused = self:take(key)
  if reused then return reused, nil, true end
  local host, deadline_ms = address.host:match "^%[(.*)%]$" or address.host, luasocket.now_ms() + timeout_ms
  if self.tls and not self.context then
    local context, problem = luasec.new_context(self.tls.ca)
    if not context then return nil, problem end
    self.context = context
  end
  local tcp, problem = socket.tcp()
  if not tcp then return nil, problem end
  local opened = setmetatable({ tcp = tcp }, Socket)
  opened:set_timeout(timeout_ms)
  local is_connected, refusal = tcp:connect(host, address.port)
  if not is_connected then
    tcp:close()
    return nil, refusal
  end
  tcp:setoption("tcp-nodelay", true)
  if self.tls then return self:secure(tcp, host, math.max(0, deadline_ms - luasocket.now_ms())) end
  return opened
end

function Pool:keep(kept, key)
  if self.idle[key] then self.idle[key].socket.tcp:close() end
  self.idle[key] = { socket = kept, expires_ms = luasocket.now_ms() + self.idle_ms }
end

---@param now_ms number those that have expired by then are closed
function Pool:close_idle(now_ms)
  for key, idle in next, self.idle do
    if now_ms >= idle.expires_ms then
      idle.socket.tcp:close()
      self.idle[key] = nil
    end
  end
end

function Pool:close()
  self:close_idle(math.huge)
end

function luasocket.new_pool(_, idle_ms, tls)
  return setmetatable({ idle_ms = idle_ms, tls = tls, idle = {} }, Pool)
end

return luasocket
