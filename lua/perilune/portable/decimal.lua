--- perilune.decimal: a numeral with operators, each of which is exact or raises an error.
-- A stored decimal, which the program has read, computes as a float instead of raising
-- (engine/script/values/bind_number.h).
local natural = require "perilune.portable.natural"
local next = require "perilune.portable.next"
local numeral = require "perilune.numeral"

local methods = {}
---@type table<string, any>
local Decimal = { __index = methods }
local decimal = { metatable = Decimal }

local ONE = { digits = "1", exponent = 0, negative = false }
local TOO_LONG = "the result needs more than 38 digits"
local PLACES_MAX = 200
local QUOTIENT_PLACES = 80 -- a quotient of 38 digits by 38 digits that has not ended by then is too long

-- The key of the flag. JSON has no such key, so cjson refuses a decimal, and does not write its fields as an object.
local IS_STORED = true

---@param number perilune.numeral
---@param is_stored boolean
local function wrap(number, is_stored)
  local fields = { digits = number.digits, exponent = number.exponent, negative = number.negative }
  fields[IS_STORED] = is_stored
  return setmetatable(fields, Decimal)
end

-- The next two functions are called by the functions that a program calls, so level 3 is the program's line.

---@param value any
---@param accepts_text? boolean
---@return perilune.numeral
local function operand(value, accepts_text)
  if getmetatable(value) == Decimal then return value end
  local number, problem = nil, "expected a number, got " .. type(value) ---@type perilune.numeral?, string?
  if type(value) == "number" then
    number, problem = numeral.from_number(value)
  elseif type(value) == "string" and accepts_text then
    number, problem = numeral.parse(value)
  end
  return number or error(problem, 3)
end

---@param number perilune.numeral?
---@param problem string?
local function result(number, problem)
  return (wrap(number or error(problem, 3), false))
end

function decimal.new(value)
  return (wrap(operand(value, true), false))
end

---@param text string
function decimal.stored(text)
  return (wrap(operand(text, true), true))
end

---@param value any
---@return perilune.numeral?
local function as_numeral(value)
  if type(value) == "number" then return (numeral.from_number(value)) end
  return getmetatable(value) == Decimal and value or nil
end

---Whether both values are numbers, of any kind, that would be stored as the same number.
---@param a any
---@param b any
---@return boolean
function decimal.same(a, b)
  -- Finding a float's digits is slow, and equal numbers round to the same float.
  if type(a) == "number" and type(b) == "number" and a + 0.0 ~= b + 0.0 then return false end
  local x, y = as_numeral(a), as_numeral(b)
  return x ~= nil and y ~= nil and numeral.equal(x, y)
end

-- ---- arithmetic on numerals -----------------------------------------------------------------------------

---@alias perilune.decimal.operation fun(a: perilune.numeral, b: perilune.numeral): perilune.numeral?, string?

---@return string a
---@return string b
---@return integer exponent of both
local function align(a, b)
  local exponent = math.min(a.exponent, b.exponent)
  return natural.shift(a.digits, a.exponent - exponent), natural.shift(b.digits, b.exponent - exponent), exponent
end

local function negate(a)
  return { digits = a.digits, exponent = a.exponent, negative = a.digits ~= "" and not a.negative }
end

local function less(a, b)
  if a.negative ~= b.negative then return a.negative end
  local x, y = align(a, b)
  return x ~= y and natural.less(x, y) ~= a.negative
end

---@type table<string, perilune.decimal.operation>
local operations = {}

function operations.add(a, b)
  local x, y, exponent = align(a, b)
  if a.negative == b.negative then return numeral.new(natural.add(x, y), exponent, a.negative, TOO_LONG) end
  if natural.less(x, y) then return numeral.new(natural.subtract(y, x), exponent, b.negative, TOO_LONG) end
  return numeral.new(natural.subtract(x, y), exponent, a.negative, TOO_LONG)
end

function operations.sub(a, b)
  return operations.add(a, negate(b))
end

function operations.mul(a, b)
  return numeral.new(natural.multiply(a.digits, b.digits), a.exponent + b.exponent, a.negative ~= b.negative, TOO_LONG)
end

---@param places integer digits after the point
---@param rounds_up fun(remainder: string, divisor: string): boolean away from zero, in the last place
---@return perilune.numeral?
---@return string? problem
local function divide(a, b, places, rounds_up)
  if b.digits == "" then return nil, "attempt to divide by zero" end
  local x, y = align({ digits = a.digits, exponent = a.exponent + places }, b)
  local quotient, remainder = natural.divide(x, y)
  if remainder ~= "" and rounds_up(remainder, y) then quotient = natural.add(quotient, "1") end
  return numeral.new(quotient, -places, a.negative ~= b.negative, TOO_LONG)
end

local function is_half_or_more(remainder, divisor)
  return not natural.less(natural.add(remainder, remainder), divisor)
end

function operations.div(a, b)
  local is_exact = true
  local quotient, problem = divide(a, b, QUOTIENT_PLACES + b.exponent - a.exponent, function()
    is_exact = false
    return false
  end)
  if not is_exact then return nil, TOO_LONG end
  return quotient, problem
end

function operations.idiv(a, b)
  return divide(a, b, 0, function() return a.negative ~= b.negative end)
end

function operations.mod(a, b)
  if b.digits == "" then return nil, "attempt to divide by zero" end
  local x, y, exponent = align(a, b)
  local _, remainder = natural.divide(x, y)
  if remainder ~= "" and a.negative ~= b.negative then remainder = natural.subtract(y, remainder) end
  return numeral.new(remainder, exponent, b.negative, TOO_LONG)
end

-- ---- operators and methods ------------------------------------------------------------------------------

---@type table<string, fun(a: number, b: number): number>
local float_operations = {
  add = function(a, b) return a + b end,
  sub = function(a, b) return a - b end,
  mul = function(a, b) return a * b end,
  div = function(a, b) return a / b end,
  idiv = function(a, b) return math.floor(a / b) + 0.0 end,
  mod = function(a, b) return a % b end,
}

---@return number? float nil unless the value is a Lua number or a stored decimal
local function as_float(value)
  if type(value) == "number" then return value end
  return getmetatable(value) == Decimal and value[IS_STORED] and numeral.to_float(value) or nil
end

-- Parentheses around a result prevent a tail call, which would lose the program's line.
for name, operation in next, operations do
  Decimal["__" .. name] = function(a, b)
    local x, y = as_float(a), as_float(b)
    if not (x and y) then return (result(operation(operand(a), operand(b)))) end
    local exact = x - x + y - y == 0 and operation(operand(a), operand(b))
    return exact and wrap(exact, true) or float_operations[name](x, y)
  end
end

function Decimal.__pow(a, b)
  local x, y = as_float(a), as_float(b)
  if not (x and y) then error("attempt to perform arithmetic on a decimal: ^ is not exact", 2) end
  return x ^ y
end

---Infinities and NaN are not numerals, but they can be compared with one.
local function is_finite(value)
  return type(value) ~= "number" or value - value == 0
end

local function finite_as_zero(value)
  return is_finite(value) and 0 or value
end

function Decimal.__lt(a, b)
  if is_finite(a) and is_finite(b) then return less(operand(a), operand(b)) end
  return finite_as_zero(a) < finite_as_zero(b)
end

function Decimal.__le(a, b)
  if is_finite(a) and is_finite(b) then return not less(operand(b), operand(a)) end
  return finite_as_zero(a) <= finite_as_zero(b)
end

function Decimal.__eq(a, b)
  return getmetatable(a) == getmetatable(b) and numeral.equal(a, b)
end

function Decimal.__unm(a)
  return wrap(negate(a), a[IS_STORED])
end

function Decimal.__concat(a, b)
  if getmetatable(a) == Decimal then return tostring(a) .. b end
  return a .. tostring(b)
end

Decimal.__tostring = numeral.format
methods.tonumber = numeral.to_number

---@param places any
---@return integer
local function check_places(places)
  if type(places) ~= "number" or places % 1 ~= 0 or math.abs(places) > PLACES_MAX then
    error("number of places out of range", 3)
  end
  return math.floor(places)
end

function methods.div(a, divisor, places)
  return (result(divide(a, operand(divisor, true), check_places(places), is_half_or_more)))
end

function methods.round(a, places)
  return (result(divide(a, ONE, check_places(places or 0), is_half_or_more)))
end

return decimal
