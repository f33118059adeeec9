--- Provides connections to one database. It stays with a node until that fails, and then takes the next one.
-- It refuses a node of another database than the first that it reached: an address can lead elsewhere after a restart.
-- It also refuses a copy of a single server.
local Connection = require "perilune.client.connection"
local failure = require "perilune.client.failure"
local handshake = require "perilune.client.handshake"
local transport = require "perilune.client.transport"
local values = require "perilune.values"

---@class perilune.address
---@field host string
---@field port integer
---@field text string

---What all db objects with the same addresses and key have learned. A program in nginx may make one for each request.
---@class perilune.connector.shared
---@field current integer  the node to try first
---@field identity string  the database that was last seen there, whose pool is worth a try
---@field instance? string that database's, if it is a single server
---@field led_there table<string, boolean> the addresses that have led to that server
---@field login string     tells keys apart in the names of pools, which nginx may log

---@class perilune.connector
---@field settings perilune.settings
---@field pool perilune.pool
---@field shared perilune.connector.shared
---@field identity? string
local Connector = {}
Connector.__index = Connector

---@type table<string, perilune.connector.shared>
local shared_by_target = {}

---@param settings perilune.settings
---@return perilune.connector
function Connector.new(settings)
  local parts = { settings.database or "", settings.user or "" }
  for _, address in ipairs(settings.addresses) do parts[#parts + 1] = address.text end
  local target = table.concat(parts, " ") .. "\n" .. (settings.secret or "")
  shared_by_target[target] = shared_by_target[target] or {
    current = 1,
    identity = "",
    led_there = {},
    login = settings.user and values.hex(values.hmac_sha256(settings.secret, settings.user)) or "",
  }
  return setmetatable({
    settings = settings,
    pool = transport.new_pool(settings.pool_size, settings.pool_idle_ms, settings.tls),
    shared = shared_by_target[target],
    identity = settings.database,
  }, Connector)
end

---A pool has only connections that completed the handshake with this database, this key and this check of TLS.
---@param address perilune.address
---@param identity string?
---@return string
function Connector:pool_key(address, identity)
  local tls = self.settings.tls
  return "perilune " .. address.text .. " " .. identity .. " " .. self.shared.login
    .. (tls and " tls " .. (tls.name or "") or "")
end

---A new instance is a restart only at an address that has led to the server before.
---@param address perilune.address
---@param identity string
---@param instance string?
---@return boolean
function Connector:accept_instance(address, identity, instance)
  local shared = self.shared
  if identity ~= shared.identity then shared.instance, shared.led_there = nil, {} end
  if not instance then return true end
  if instance ~= (shared.instance or instance) and not shared.led_there[address.text] then return false end
  shared.instance, shared.led_there[address.text] = instance, true
  return true
end

---@param connection perilune.connection
---@return perilune.failure? problem
function Connector:greet(connection)
  local identity, problem, instance = handshake.hello(connection)
  if not identity then return problem end
  if identity == "" then
    return failure.new("ServiceUnavailable", "%s is a cache that has not reached a Perilune origin",
      connection.address.text)
  end
  if identity ~= (self.identity or identity) then
    return failure.new("WrongDatabaseException", "%s serves another database (%s) than this client's (%s)",
      connection.address.text, identity, self.identity)
  end
  if not self:accept_instance(connection.address, identity, instance) then
    return failure.new("WrongDatabaseException", "%s serves another copy of the database than this client has used",
      connection.address.text)
  end
  self.identity, self.shared.identity = identity, identity
  return self.settings.user and handshake.authenticate(connection, self.settings.user, self.settings.secret)
end

---@param address perilune.address
---@param deadline_ms number
---@return perilune.connection?
---@return perilune.failure? problem
function Connector:open_at(address, deadline_ms)
  local identity = self.identity or self.shared.identity
  local timeout_ms = math.max(0, deadline_ms - transport.now_ms())
  local socket, refusal, is_reused = self.pool:open(address, self:pool_key(address, identity), timeout_ms)
  if not socket then return nil, Connection.failure(address, refusal) end
  local connection = Connection.new(socket, address, deadline_ms)
  if is_reused then
    self.identity = identity
    return connection
  end
  local problem = self:greet(connection) or connection:has_surplus() and connection:malformed "expected no more" or nil
  if not problem then return connection end
  socket:close()
  return nil, problem
end

---Tries each node once. A node that is silent gets only its share of the time, so that the others get a turn.
---@param deadline_ms number
---@return perilune.connection?
---@return perilune.failure? problem
function Connector:open(deadline_ms)
  local addresses, first, messages, code = self.settings.addresses, self.shared.current, {}, nil
  local silence_ms = #addresses > 1 and self.settings.silence_ms or math.huge
  for tried = 0, #addresses - 1 do
    local place, now_ms = (first + tried - 1) % #addresses + 1, transport.now_ms()
    local share_ms = math.min((deadline_ms - now_ms) / (#addresses - tried), silence_ms)
    local connection, problem = self:open_at(addresses[place], now_ms + share_ms)
    if connection then
      self.shared.current, connection.deadline_ms, connection.silence_ms = place, deadline_ms, silence_ms
      return connection
    end
    ---@cast problem -?
    if problem.code == "UnrecognizedClientException" then return nil, problem end -- all nodes have the same keys
    messages[#messages + 1] = problem.message
    if not code or code == "ConnectionException" then code = problem.code end -- any other code says more
  end
  return nil, failure.new(code, "%s", table.concat(messages, "; "))
end

---Takes back a connection on which every request has been answered.
---@param connection perilune.connection
function Connector:release(connection)
  if connection:has_surplus() then return connection.socket:close() end
  self.pool:keep(connection.socket, self:pool_key(connection.address, self.identity))
end

---Closes a connection that has failed, and moves on to the next node.
---@param connection perilune.connection
function Connector:abandon(connection)
  local addresses, shared = self.settings.addresses, self.shared
  connection.socket:close()
  if addresses[shared.current].text == connection.address.text then shared.current = shared.current % #addresses + 1 end
end

function Connector:close()
  self.pool:close()
end

return Connector
