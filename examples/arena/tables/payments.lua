--- Payments: a provider reports that a player has bought gold.
local perilune = require "perilune"

local GOLD_MAX = 1000000 -- in one payment

--- The provider signs the body with a secret that it shares with this server.
---@param request perilune.route_request
---@return boolean
local function is_signed(request)
  local secret = assert(perilune.setting "payment_secret", "the setting payment_secret is missing")
  local signature = perilune.hex(perilune.hmac_sha256(secret, request.body))
  return perilune.equal(signature, request.headers["payment-signature"] or "")
end

---@param value any
---@return boolean
local function is_id(value) return type(value) == "string" and #value >= 1 and #value <= 200 end

---@param value any
---@return boolean
local function is_amount(value)
  return type(value) == "number" and value % 1 == 0 and value >= 1 and value <= GOLD_MAX
end

--- Returns nil if the body is no payment.
---@param body string
---@return { id: string, player: string, gold: integer }?
local function read_event(body)
  local is_json, event = pcall(perilune.json.decode, body)
  if not (is_json and type(event) == "table" and is_id(event.id) and is_id(event.player)) then return nil end
  return is_amount(event.gold) and event or nil
end

return {
  table = "Payments", partition_key = "Id:S", attributes = { Player = "S", Gold = "N", IsDelivered = "BOOL" },

  procedures = {
    -- A provider repeats its events, so each is stored under its id. One for a deleted account is kept, for a refund.
    paid = { callers = "anyone", route = "POST /payments", run = function(db, request)
      if not is_signed(request) then return { status = 401 } end
      local event = read_event(request.body)
      if not event then return { status = 400, body = "expected id, player, and a whole amount of gold" } end
      if db:get("Payments", { Id = event.id }) then return { status = 204 } end
      local has_account = db:get("Players", { Id = event.player }) ~= nil
      db:put("Payments", { Id = event.id, Player = event.player, Gold = event.gold, IsDelivered = has_account })
      if has_account then db:update("Players", { Id = event.player }, { add = { Gold = event.gold } }) end
      return { status = 204 }
    end },
  },
}
