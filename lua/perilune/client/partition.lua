--- Which partition holds the items with a partition key, as the server's model/key.h and model/number.h define it.
local numeral = require "perilune.numeral"
local values = require "perilune.values"
local xxh3 = require "perilune.portable.xxh3"

local partition = {}

---@param number perilune.numeral?
---@return string? encoded
local function encode_number(number)
  if not number or number.digits == "" then return number and "\128" end
  local digits = number.digits
  local function byte(value) return string.char(number.negative and 255 - value or value) end
  local body = (digits .. ("0"):rep(#digits % 2)):gsub("..", function(pair) return byte(tonumber(pair) + 1) end)
  return (number.negative and "\64" or "\192") .. byte(number.exponent + #digits - 1 + 130) .. body .. byte(0)
end

---@param value any
---@return string? encoded
local function encode(value)
  local kind = values.type(value)
  if kind == "S" or kind == "B" then return tostring(value):gsub("%z", "\0\255") .. "\0\1" end
  if type(value) == "number" then return encode_number((numeral.from_number(value))) end
  return kind == "N" and encode_number((numeral.parse(tostring(value)))) or nil
end

---@param value any of the partition key
---@param count integer of the database's partitions
---@return integer? number nil if the value is no key, or is too long to be worth hashing
function partition.of(value, count)
  local encoded = value ~= nil and encode(value)
  if not encoded or #encoded > xxh3.BYTES_MAX then return nil end
  return math.floor(xxh3.upper_bits(encoded) * count / 65536)
end

return partition
