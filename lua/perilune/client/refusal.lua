--- The code and data of a refusal, which a request asks for with ELSE DUPLICATE.
local decode = require "perilune.client.decode"

local refusal = {}

---@param details any decoded JSON
---@param message string
---@return perilune.refusal
function refusal.decode(details, message)
  local fields = decode.item(details)
  return { code = fields.code, message = message, data = fields.data }
end

return refusal
