--- Payments: a provider reports that a player has bought gold.
local perilune = require "perilune"

--- The provider signs the body with a secret that it shares with this server.
---@param request perilune.route_request
---@return boolean
local function is_signed(request)
  local secret = perilune.setting "payment_secret"
  if not secret then return false end
  local signature = perilune.hex(perilune.hmac_sha256(secret, request.body))
  return perilune.equal(signature, request.headers["payment-signature"] or "")
end

return {
  table = "Payments", partition_key = "Id:S", attributes = { Player = "S", Gold = "N", IsDelivered = "BOOL" },

  procedures = {
    -- A provider repeats its events, so each is stored under its id. One for a deleted account is kept, for a refund.
    paid = { callers = "anyone", route = "POST /payments", run = function(db, request)
      if not is_signed(request) then return { status = 401 } end
      local event = perilune.json.decode(request.body)
      if db:get("Payments", { Id = event.id }) then return { status = 204 } end
      local has_account = db:get("Players", { Id = event.player }) ~= nil
      db:put("Payments", { Id = event.id, Player = event.player, Gold = event.gold, IsDelivered = has_account })
      if has_account then db:update("Players", { Id = event.player }, { add = { Gold = event.gold } }) end
      return { status = 204 }
    end },
  },
}
