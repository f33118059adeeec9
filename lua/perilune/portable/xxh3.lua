--- The upper bits of the 64-bit hash XXH3, without a seed, for 1 to 128 bytes. Lua 5.1 has no integers of 64 bits, so
-- each is a pair of words: the high one, and then the low one.
local xor = require "perilune.portable.xor"

local xxh3 = { BYTES_MAX = 128 }

local WORD, HALF = 2 ^ 32, 2 ^ 16
local floor = math.floor

-- The first 128 bytes of the algorithm's default secret.
local SECRET = (table.concat {
  "b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f",
  "cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c",
  "3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8",
  "a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364",
}):gsub("..", function(digits) return string.char(tonumber(digits, 16)) end)

-- ---- arithmetic -----------------------------------------------------------------------------------------

---The little-endian word after the first `skipped` bytes.
local function word(bytes, skipped)
  local a, b, c, d = bytes:byte(skipped + 1, skipped + 4)
  return ((d * 256 + c) * 256 + b) * 256 + a
end

local SECRET_WORDS = {} -- by the offset
for offset = 0, #SECRET - 4, 4 do SECRET_WORDS[offset] = word(SECRET, offset) end

local function add(a_high, a_low, b_high, b_low)
  local low = a_low + b_low
  return (a_high + b_high + floor(low / WORD)) % WORD, low % WORD
end

---Of two words. No intermediate result has more than the 53 bits that a float holds.
local function product(a, b)
  local upper = a * floor(b / HALF)
  local lower = a * (b % HALF) + upper % HALF * HALF
  return floor(upper / HALF) + floor(lower / WORD), lower % WORD
end

local function multiply(a_high, a_low, b_high, b_low)
  local high, low = product(a_low, b_low)
  local _, first = product(a_high, b_low)
  local _, second = product(a_low, b_high)
  return (high + first + second) % WORD, low
end

---The exclusive or of the halves of a product of 128 bits.
local function fold(a_high, a_low, b_high, b_low)
  local carry, word0 = product(a_low, b_low)
  local first_high, first_low = product(a_high, b_low)
  local second_high, second_low = product(a_low, b_high)
  local word3, word2 = product(a_high, b_high)
  local word1 = carry + first_low + second_low
  word2 = word2 + first_high + second_high + floor(word1 / WORD)
  return xor(word3 + floor(word2 / WORD), word1 % WORD), xor(word2 % WORD, word0)
end

---`count` is from 1 to 31.
local function rotate_left(high, low, count)
  local kept, factor = 2 ^ (32 - count), 2 ^ count
  return high % kept * factor + floor(low / kept), low % kept * factor + floor(high / kept)
end

local function swap_bytes(a)
  return a % 256 * 2 ^ 24 + floor(a / 256) % 256 * HALF + floor(a / HALF) % 256 * 256 + floor(a / 2 ^ 24)
end

-- ---- the hash by the length. Each function returns the high word, before the last step mixes its lowest bits ----

local function flip(first, second)
  return xor(SECRET_WORDS[first], SECRET_WORDS[second])
end

local function up_to_3(bytes, length)
  local low = bytes:byte(1) * HALF + bytes:byte(floor(length / 2) + 1) * 2 ^ 24 + bytes:byte(length) + length * 256
  local high
  high, low = multiply(0, xor(low, flip(0, 4)), 0xC2B2AE3D, 0x27D4EB4F)
  high, low = xor(high, floor(high / 2 ^ 29)), xor(low, high % 2 ^ 29 * 8 + floor(low / 2 ^ 29))
  return (multiply(high, low, 0x165667B1, 0x9E3779F9))
end

local function up_to_8(bytes, length)
  local high, low = xor(word(bytes, 0), flip(12, 20)), xor(word(bytes, length - 4), flip(8, 16))
  local far_high, far_low = rotate_left(low, high, 49 - 32)
  local near_high, near_low = rotate_left(high, low, 24)
  high, low = multiply(xor(high, xor(far_high, near_high)), xor(low, xor(far_low, near_low)), 0x9FB21C65, 0x1E98DF25)
  return (multiply(high, xor(low, floor(high / 8) + length), 0x9FB21C65, 0x1E98DF25))
end

local function avalanche(high, low)
  return (multiply(high, xor(low, floor(high / 32)), 0x16566791, 0x9E3779F9))
end

local function up_to_16(bytes, length)
  local a_high, a_low = xor(word(bytes, 4), flip(28, 36)), xor(word(bytes, 0), flip(24, 32))
  local b_high, b_low = xor(word(bytes, length - 4), flip(44, 52)), xor(word(bytes, length - 8), flip(40, 48))
  local high, low = add(swap_bytes(a_low), swap_bytes(a_high) + length, b_high, b_low)
  return avalanche(add(high, low, fold(a_high, a_low, b_high, b_low)))
end

local function mix_16(bytes, at, secret_at)
  local function keyed(offset) return xor(word(bytes, at + offset), SECRET_WORDS[secret_at + offset]) end
  return fold(keyed(4), keyed(0), keyed(12), keyed(8))
end

local function up_to_128(bytes, length)
  local high, low = multiply(0, length, 0x9E3779B1, 0x85EBCA87)
  for i = 0, floor((length - 1) / 32) do
    high, low = add(high, low, mix_16(bytes, 16 * i, 32 * i))
    high, low = add(high, low, mix_16(bytes, length - 16 * (i + 1), 32 * i + 16))
  end
  return avalanche(high, low)
end

---@param bytes string
---@return integer bits the upper 16
function xxh3.upper_bits(bytes)
  local length = #bytes
  local hash = length <= 3 and up_to_3 or length <= 8 and up_to_8 or length <= 16 and up_to_16 or up_to_128
  return floor(hash(bytes, length) / HALF)
end

return xxh3
