--- Provides connections to one database. It stays with a node until that fails, and then takes the next one.
-- It refuses a node of another database than the first that it reached: an address can lead elsewhere after a restart.
-- It also refuses a copy of that database, which has another instance (server/model/instance.h).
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
---@field instance? string the name of that database's instance
---@field became table<string, string> the identities of single servers, and those of the clusters that they founded
---@field led_there table<string, boolean> the addresses that have led to it
---@field led_ms number    when it was last seen with a leader
---@field login string     tells keys apart in the names of pools, which nginx may log
---@field clock perilune.database_clock

---@class perilune.connector
---@field settings perilune.settings
---@field pool perilune.pool
---@field shared perilune.connector.shared
---@field identity? string
local Connector = {}
Connector.__index = Connector

local LATE_MS, DRIFT = 500, 1.001 -- as in server/model/instance.c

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
    became = {},
    led_there = {},
    led_ms = 0,
    clock = {},
    login = settings.user and values.hex(values.hmac_sha256(settings.secret, settings.user)) or "",
  }
  return setmetatable({
    settings = settings,
    pool = transport.new_pool(settings.pool_size, settings.pool_idle_ms, settings.tls),
    shared = shared_by_target[target],
    identity = shared_by_target[target].became[settings.database] or settings.database,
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

---A new instance is a restart at an address that has led to the old one, unless it looks like a cluster's copy.
---@param address perilune.address
---@param identity string
---@param instance string?
---@param pending string? a successor that was met before. A node that is cut off must not keep the client from it
---@return boolean is_accepted
---@return string? successor its name, if it may take the place of an instance that is gone or cut off
function Connector:accept_instance(address, identity, instance, pending)
  local shared, now_ms = self.shared, transport.now_ms()
  if identity ~= shared.identity then shared.instance, shared.led_there = nil, {} end
  if not instance then return true end
  local name, slash, state, former = instance:match "^([^/]*)(/?)([^/]*)/?(%x*)"
  local is_cluster, age_ms = slash ~= "", tonumber(state)
  if name ~= (shared.instance or name) and shared.instance:match "%-(%x+)$" ~= former then
    local may_be_restart = is_cluster and name:match "^%x*" == shared.instance:match "^%x*"
      and (age_ms or 0) <= (now_ms - shared.led_ms) * DRIFT + LATE_MS
    if not shared.led_there[address.text] then return false, may_be_restart and name or nil end
    if is_cluster and not may_be_restart then return false, name end
  end
  if pending and state == "cut" then return false end
  shared.instance, shared.led_there[address.text] = name, true
  if age_ms or not is_cluster then shared.led_ms = now_ms end
  return true
end

---A server that founds a cluster gets a new identity. Its address and directory show that it is no copy.
---@param address perilune.address
---@param identity string
---@param instance string?
---@param founded_from string?
function Connector:follow_founder(address, identity, instance, founded_from)
  local shared = self.shared
  if founded_from == shared.identity and shared.led_there[address.text]
    and instance and instance:match "^%x*" == shared.instance:match "^%x*" then
    shared.became[shared.identity] = identity
  end
  self.identity = shared.became[self.identity] or self.identity
end

---@param connection perilune.connection
---@param pending string? as for accept_instance()
---@return perilune.failure? problem
---@return string? successor as from accept_instance()
function Connector:greet(connection, pending)
  local identity, problem, instance, founded_from = handshake.hello(connection)
  if not identity then return problem end
  if identity == "" then
    return failure.new("ServiceUnavailable", "%s is a cache that has not reached a Perilune origin",
      connection.address.text), nil
  end
  if founded_from and founded_from == self.identity and not instance then
    return failure.new("ServiceUnavailable", "%s is still founding its cluster", connection.address.text), nil
  end
  self:follow_founder(connection.address, identity, instance, founded_from)
  if identity ~= (self.identity or identity) then
    return failure.new("WrongDatabaseException", "%s serves another database (%s) than this client's (%s)",
      connection.address.text, identity, self.identity), nil
  end
  local is_accepted, successor = self:accept_instance(connection.address, identity, instance, pending)
  if not is_accepted then
    return failure.new("WrongDatabaseException", "%s serves another copy of the database than this client has used",
      connection.address.text), successor
  end
  self.identity, self.shared.identity = identity, identity
  return self.settings.user and handshake.authenticate(connection, self.settings.user, self.settings.secret)
end

---@param address perilune.address
---@param deadline_ms number
---@param pending string? as for accept_instance()
---@return perilune.connection?
---@return perilune.failure? problem
---@return string? successor as from accept_instance()
function Connector:open_at(address, deadline_ms, pending)
  local identity = self.identity or self.shared.identity
  local timeout_ms = math.max(0, deadline_ms - transport.now_ms())
  local socket, refusal, is_reused = self.pool:open(address, self:pool_key(address, identity), timeout_ms)
  if not socket then return nil, Connection.failure(address, refusal), nil end
  local connection = Connection.new(socket, address, deadline_ms, self.shared.clock)
  if is_reused then
    self.identity = identity
    return connection
  end
  local problem, successor = self:greet(connection, pending)
  problem = problem or connection:has_surplus() and connection:malformed "expected no more" or nil
  if not problem then return connection end
  socket:close()
  problem.was_accepted = problem.code == "ConnectionException"
  return nil, problem, successor
end

---Tries each node once. A node that is silent gets only its share of the time, so that the others get a turn.
---@param deadline_ms number
---@return perilune.connection?
---@return perilune.failure? problem
---@return string? successor as from accept_instance()
function Connector:try_each(deadline_ms)
  local addresses, first, messages, code, successor = self.settings.addresses, self.shared.current, {}, nil, nil
  local silence_ms = #addresses > 1 and self.settings.silence_ms or math.huge
  local was_accepted = false
  for tried = 0, #addresses - 1 do
    local place, now_ms = (first + tried - 1) % #addresses + 1, transport.now_ms()
    local share_ms = math.min((deadline_ms - now_ms) / (#addresses - tried), silence_ms)
    local connection, problem, candidate = self:open_at(addresses[place], now_ms + share_ms, successor)
    if connection then
      self.shared.current, connection.deadline_ms, connection.silence_ms = place, deadline_ms, silence_ms
      return connection
    end
    ---@cast problem -?
    if problem.code == "UnrecognizedClientException" then return nil, problem end -- all nodes have the same keys
    messages[#messages + 1], successor = problem.message, successor or candidate
    if not code or code == "ConnectionException" then code = problem.code end -- any other code says more
    was_accepted = was_accepted or problem.was_accepted == true
  end
  local summary = failure.new(code, "%s", table.concat(messages, "; "))
  summary.was_accepted = was_accepted
  return nil, summary, successor
end

---After a cluster has restarted, the node that this client has used may be cut off, or never return.
---@param deadline_ms number
---@return perilune.connection?
---@return perilune.failure? problem
function Connector:open(deadline_ms)
  local connection, problem, successor = self:try_each(deadline_ms)
  if successor then
    self.shared.instance = successor
    connection, problem = self:try_each(deadline_ms)
  end
  return connection, problem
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
