--- The exclusive or of two words of 32 bits. Lua 5.1 has no bit operators, so there it is done by arithmetic.
local floor = math.floor

local NIBBLE_XOR = { [0] = 0 } -- by 16 * a + b
for index = 1, 255 do
  local a, b = floor(index / 16), index % 16
  NIBBLE_XOR[index] = 2 * NIBBLE_XOR[16 * floor(a / 2) + floor(b / 2)] + (a + b) % 2
end

local function xor_by_nibbles(a, b)
  local result, weight = 0, 1
  for _ = 1, 8 do
    result = result + weight * NIBBLE_XOR[a % 16 * 16 + b % 16]
    a, b, weight = floor(a / 16), floor(b / 16), weight * 16
  end
  return result
end

local bit = package.loaded.bit or package.loaded.bit32 -- LuaJIT's, or that of Lua 5.2
local operator = _VERSION >= "Lua 5.3" and load "local a, b = ... return a ~ b"

---@type fun(a: number, b: number): number
local xor = operator or bit and function(a, b) return bit.bxor(a, b) % 2 ^ 32 end or xor_by_nibbles

return xor
