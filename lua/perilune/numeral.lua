--- The database's numbers, of up to 38 decimal digits, to and from text and Lua numbers. The locale has no effect.
local numeral = {}

---@class perilune.numeral
---@field digits string     without leading or trailing zeros, so zero has none
---@field exponent integer  the power of ten of the last digit
---@field negative boolean

local DIGITS_MAX, MAGNITUDE_MIN, MAGNITUDE_MAX = 38, -130, 125
local math_type = rawget(math, "type") or function() return "float" end -- before Lua 5.3 there are no integers

---@param digits string
---@param exponent integer
---@param negative boolean
---@param too_long? string the message for more than 38 digits
---@return perilune.numeral?
---@return string? problem
function numeral.new(digits, exponent, negative, too_long)
  local significant, zeros = digits:match "([1-9].*)" or "", #digits:reverse():match "^0*"
  if significant == "" then return { digits = "", exponent = 0, negative = false } end
  local magnitude = exponent + #significant - 1
  if magnitude > MAGNITUDE_MAX then
    return nil, "Number overflow. Attempting to store a number with magnitude larger than supported range"
  elseif magnitude < MAGNITUDE_MIN then
    return nil, "Number underflow. Attempting to store a number with magnitude smaller than supported range"
  elseif #significant - zeros > DIGITS_MAX then
    return nil, too_long or "Attempting to store more than 38 significant digits in a Number"
  end
  return { digits = significant:sub(1, -1 - zeros), exponent = exponent + zeros, negative = negative }
end

---@param text string
---@return perilune.numeral?
---@return string? problem
function numeral.parse(text)
  local sign, whole, fraction, rest = text:match "^([+-]?)(%d*)%.?(%d*)(.*)$"
  local exponent = rest == "" and 0 or tonumber(rest:match "^[eE]([+-]?%d+)$" or "")
  if not exponent or whole .. fraction == "" then
    return nil, "The parameter cannot be converted to a numeric value: " .. text
  end
  exponent = math.max(-1e9, math.min(exponent, 1e9)) -- sums of larger integers could wrap around
  return numeral.new(whole .. fraction, math.floor(exponent) - #fraction, sign == "-")
end

---A float stands for the shortest numeral that is read as the same float.
---@param number number
---@return perilune.numeral?
---@return string? problem
function numeral.from_number(number)
  if math_type(number) == "integer" then return numeral.parse(("%d"):format(number)) end
  if number ~= number then return nil, "NaN is not a number that can be stored" end
  if number - number ~= 0 then return nil, "an infinite number cannot be stored" end
  local text
  for decimals = 14, 16 do
    local first, rest, exponent = ("%." .. decimals .. "e"):format(number):match "^(%-?%d)%D+(%d+)e(.*)$"
    text = ("%s%se%d"):format(first, rest, tonumber(exponent) - decimals)
    if tonumber(text) == number then break end
  end
  return numeral.parse(text)
end

---@param a perilune.numeral
---@param b perilune.numeral
---@return boolean
function numeral.equal(a, b)
  return a.digits == b.digits and a.exponent == b.exponent and a.negative == b.negative
end

---Plain notation, without an exponent.
---@param n perilune.numeral
---@return string
function numeral.format(n)
  local sign, whole = n.negative and "-" or "", #n.digits + n.exponent
  if n.digits == "" then return "0" end
  if n.exponent >= 0 then return sign .. n.digits .. ("0"):rep(n.exponent) end
  if whole <= 0 then return sign .. "0." .. ("0"):rep(-whole) .. n.digits end
  return sign .. n.digits:sub(1, whole) .. "." .. n.digits:sub(whole + 1)
end

---@param n perilune.numeral
---@return number float the nearest one
function numeral.to_float(n)
  return (assert(tonumber(("%s0%se%d"):format(n.negative and "-" or "", n.digits, n.exponent))))
end

---@param n perilune.numeral
---@return number? number the integer or float that stands for exactly this numeral, if there is one
function numeral.to_number(n)
  local integer = n.exponent >= 0 and tonumber(numeral.format(n))
  if integer and math_type(integer) == "integer" then return integer end
  local float = numeral.to_float(n)
  local back = numeral.from_number(float)
  return back and numeral.equal(n, back) and float or nil
end

return numeral
