--- The members of the perilune module where the engine is not installed.
local base64 = require "perilune.portable.base64"
local decimal = require "perilune.portable.decimal"
local sha256 = require "perilune.portable.sha256"
local types = require "perilune.portable.types"

local library = {
  version = "0.8.0",
  null = types.null,
  binary = types.binary,
  list = types.list,
  map = types.map,
  set = types.set,
  type = types.type,
  copy = types.copy,
  decimal = decimal.new,
  number = decimal.new,
}

for _, name in ipairs { "lt", "le", "gt", "ge", "between", "begins_with" } do
  library[name] = types.range(name)
end

---@param data any
---@return string
local function bytes(data)
  if not (type(data) == "string" or types.type(data) == "B") then
    error("expected a string or a binary, got " .. type(data), 3)
  end
  return tostring(data)
end

function library.sha256(data)
  return (sha256.digest(bytes(data)))
end

function library.hmac_sha256(key, data)
  return (sha256.hmac(bytes(key), bytes(data)))
end

function library.hex(data)
  return (bytes(data):gsub(".", function(byte) return ("%02x"):format(byte:byte()) end))
end

function library.base64(data)
  return (base64.encode(bytes(data)))
end

function library.unbase64(text)
  return base64.decode(bytes(text)) or error("expected base64 (standard alphabet, padded)", 2)
end

function library.now()
  return math.floor(require("perilune.client.transport").time_of_day_ms()) / 1000
end

function library.random(count)
  if type(count) ~= "number" or count < 0 or count % 1 ~= 0 then error("number of bytes out of range", 2) end
  local source = assert(io.open("/dev/urandom", "rb"))
  source:setvbuf "no"
  local random = source:read(count)
  source:close()
  return random
end

local last_ms, counter = 0, 0

---A version 7 UUID. Twelve bits count the ids of one millisecond, which keeps them in order.
function library.id()
  local now_ms = math.floor(library.now() * 1000 + 0.5)
  if now_ms > last_ms or now_ms <= last_ms - 10000 then
    last_ms, counter = now_ms, 0
  else
    last_ms, counter = last_ms + math.floor((counter + 1) / 0x1000), (counter + 1) % 0x1000
  end
  local random = library.random(8)
  return ("%08x-%04x-7%03x-%02x%02x-%s"):format(math.floor(last_ms / 0x10000), last_ms % 0x10000, counter,
    0x80 + random:byte(1) % 0x40, random:byte(2), library.hex(random:sub(3)))
end

return library
