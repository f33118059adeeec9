--- Asks servers for the code and data of refusals. The clause is spelled ELSE DUPLICATE, which 0.4.0 accepts too.
local decode = require "perilune.client.decode"
local transport = require "perilune.client.transport"

local refusal = {}

local PAUSE_MS = 10000

---The messages of earlier releases.
local UNKNOWN_CLAUSE = {
  "ALL_OLD after ELSE", "^CALL .*found .?ELSE", "^EVAL .*found .?ELSE",
  "^BATCH does not take .?ELSE", "^ELSE stands twice",
}

---From when on each address is asked. It is not kept in the connection, because a pooled one has no handshake.
---@type table<string, number>
local asked_from_ms = {}

---@type table<string, boolean> by address
local is_0_4 = {}

---@param address perilune.address
---@param version any from the reply to HELLO
function refusal.note_version(address, version)
  local knows_clause = type(version) == "string" and not version:find "^0%.[0-3]%."
  asked_from_ms[address.text] = knows_clause and (asked_from_ms[address.text] or 0) or nil
  is_0_4[address.text] = knows_clause and version:find "^0%.4%." ~= nil or nil
end

---0.4.0 lacks the clause for some requests. Those get it only if they are sent alone: the node's leader may be that
---old, and a request cannot be repeated after later ones have taken effect.
---@param address perilune.address
---@param request perilune.request
---@param is_alone boolean
---@return string clause which is empty if the server would not accept it
function refusal.clause(address, request, is_alone)
  local asks = request.asks_for_refusal
  if not asks or asks == "since 0.5" and (is_0_4[address.text] or not is_alone) then return "" end
  local from_ms = asked_from_ms[address.text]
  return from_ms and (from_ms == 0 or from_ms <= transport.now_ms()) and " ELSE DUPLICATE" or ""
end

---During an upgrade, a node may forward the clause to a leader that does not know it. Nothing was done then, so the
---outcome gets the code after which the request is sent again.
---@param address perilune.address
---@param outcome perilune.results of a request with the clause
function refusal.fall_back(address, outcome)
  if outcome[3] ~= "SerializationException" then return end
  for _, pattern in ipairs(UNKNOWN_CLAUSE) do
    if outcome[2]:find(pattern) then
      asked_from_ms[address.text], outcome[3] = transport.now_ms() + PAUSE_MS, "NotLeaderException"
    end
  end
end

---@param details any decoded JSON
---@param message string
---@return perilune.refusal
function refusal.decode(details, message)
  local fields = decode.item(details)
  return { code = fields.code, message = message, data = fields.data }
end

return refusal
