--- SHA-256 (FIPS 180-4) and HMAC (RFC 2104). Lua 5.1 has no bit operators, so words are handled by arithmetic.
local xor = require "perilune.portable.xor"

local sha256 = {}

local WORD, BLOCK_BYTES = 2 ^ 32, 64
local floor = math.floor

-- ---- words of 32 bits -----------------------------------------------------------------------------------

local function both(a, b)
  return (a + b - xor(a, b)) / 2
end

local function shift(a, count)
  return floor(a / 2 ^ count)
end

local function rotate(a, count)
  return shift(a, count) + a % 2 ^ count * 2 ^ (32 - count)
end

-- ---- the hash -------------------------------------------------------------------------------------------

---The standard's constants: the first 32 bits after the point in the roots of the first primes.
---@param degree integer
---@param count integer
---@return number[]
local function roots_of_primes(degree, count)
  local words, candidate = {}, 1
  while #words < count do
    local divisor = 2
    candidate = candidate + 1
    while candidate % divisor ~= 0 do divisor = divisor + 1 end
    if divisor == candidate then words[#words + 1] = floor(candidate ^ (1 / degree) % 1 * WORD) end
  end
  return words
end

local INITIAL_STATE, ROUND_CONSTANTS = roots_of_primes(2, 8), roots_of_primes(3, 64)

---@param block string
---@return number[]
local function schedule(block)
  local w = {}
  for i = 1, 16 do
    local a, b, c, d = block:byte(4 * i - 3, 4 * i)
    w[i] = ((a * 256 + b) * 256 + c) * 256 + d
  end
  for i = 17, 64 do
    local x, y = w[i - 15], w[i - 2]
    w[i] = (w[i - 16] + xor(xor(rotate(x, 7), rotate(x, 18)), shift(x, 3))
      + w[i - 7] + xor(xor(rotate(y, 17), rotate(y, 19)), shift(y, 10))) % WORD
  end
  return w
end

---@param state number[]
---@param block string
---@return number[] state
local function compress(state, block)
  local w = schedule(block)
  local a, b, c, d, e, f, g, h = state[1], state[2], state[3], state[4], state[5], state[6], state[7], state[8]
  for i = 1, 64 do
    local choice, majority = xor(g, both(e, xor(f, g))), both(a, b) + both(c, xor(a, b))
    local t1 = h + xor(xor(rotate(e, 6), rotate(e, 11)), rotate(e, 25)) + choice + ROUND_CONSTANTS[i] + w[i]
    local t2 = xor(xor(rotate(a, 2), rotate(a, 13)), rotate(a, 22)) + majority
    a, b, c, d, e, f, g, h = (t1 + t2) % WORD, a, b, c, (d + t1) % WORD, e, f, g
  end
  local sums = { a, b, c, d, e, f, g, h }
  for i = 1, 8 do sums[i] = (sums[i] + state[i]) % WORD end
  return sums
end

local function big_endian(number, count)
  if count == 0 then return "" end
  return big_endian(floor(number / 256), count - 1) .. string.char(number % 256)
end

---@param data string
---@return string digest 32 bytes
function sha256.digest(data)
  local padded = data .. "\128" .. ("\0"):rep((-9 - #data) % BLOCK_BYTES) .. big_endian(8 * #data, 8)
  local state, parts = INITIAL_STATE, {}
  for at = 1, #padded, BLOCK_BYTES do state = compress(state, padded:sub(at, at + BLOCK_BYTES - 1)) end
  for i = 1, 8 do parts[i] = big_endian(state[i], 4) end
  return table.concat(parts)
end

---@param key string
---@param data string
---@return string signature 32 bytes
function sha256.hmac(key, data)
  if #key > BLOCK_BYTES then key = sha256.digest(key) end
  key = key .. ("\0"):rep(BLOCK_BYTES - #key)
  local function masked(mask)
    return (key:gsub(".", function(byte) return string.char(xor(byte:byte(), mask)) end))
  end
  return sha256.digest(masked(0x5c) .. sha256.digest(masked(0x36) .. data))
end

return sha256
