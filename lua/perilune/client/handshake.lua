--- The first requests on a new connection. They ask for the database's identity, and prove that the client has a key.
local decode = require "perilune.client.decode"
local failure = require "perilune.client.failure"
local values = require "perilune.values"

local handshake = {}

---@param connection perilune.connection
---@param line string
---@param member? string the member of the reply's object to return
---@return string? value
---@return perilune.failure? problem
---@return table? object the whole of it
local function ask(connection, line, member)
  local answer, problem = nil, connection:send(line .. "\n") ---@type perilune.reply?, perilune.failure?
  if not problem then answer, problem = connection:reply() end
  if not answer then return nil, problem end
  local code, message = (answer.text or ""):match "^(%a+) (.*)$"
  if answer.kind == "ERR" and code then return nil, failure.new(code, "%s: %s", connection.address.text, message) end
  local object = member and failure.catch(decode.report, answer.text)
  local value = not member and "" or object and object[member]
  if answer.kind == "OK" and type(value) == "string" then return value, nil, object end
  return nil, connection:malformed("expected an answer to " .. line:match "^%u+")
end

---Also turns on the server's heartbeats.
---@param connection perilune.connection
---@return string? identity
---@return perilune.failure? problem
---@return string? instance which differs in a copy of the database, and after a restart
---@return string? founded_from the identity that the node had before it founded its cluster
function handshake.hello(connection)
  local identity, problem, object = ask(connection, "HELLO 2", "database")
  if not object then return nil, problem end
  return identity, nil, type(object.instance) == "string" and object.instance or nil,
    type(object.founded_from) == "string" and object.founded_from or nil
end

---@param connection perilune.connection
---@param user string
---@param secret string
---@return perilune.failure? problem
function handshake.authenticate(connection, user, secret)
  local nonce, problem = ask(connection, "AUTH " .. user, "nonce")
  if problem and problem.code == "ValidationException" then return nil end -- the server requires no key
  if not nonce then return problem end
  return (select(2, ask(connection, "AUTH " .. user .. " " .. values.hex(values.hmac_sha256(secret, nonce)))))
end

return handshake
