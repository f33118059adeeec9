--- The types that Lua lacks: null, binaries, lists, maps, sets and key ranges. They behave like the engine's.
local decimal = require "perilune.portable.decimal"
local next = require "perilune.portable.next"

local types = {}

local Null = { __tostring = function() return "null" end, __newindex = function() error("null is read-only", 2) end }

---nginx and cjson have the same null, and so has the engine. Pure Lua cannot make that value by itself.
---@return any
local function find_null()
  if package.loaded.ngx then return package.loaded.ngx.null end
  local has_cjson, cjson = pcall(require, "cjson")
  return has_cjson and cjson.null
end

types.null = find_null() or setmetatable({}, Null)

-- ---- binaries -------------------------------------------------------------------------------------------

-- Lua 5.1 calls __len only for userdata, which its newproxy() makes.
local newproxy = rawget(_G, "newproxy")
local prototype = newproxy and newproxy(true)
local Binary = prototype and getmetatable(prototype) or {}
local bytes_of = setmetatable({}, { __mode = "k" })

---The operator < on strings follows the locale, and binaries are ordered by their bytes.
---@param a string
---@param b string
local function precedes(a, b)
  for i = 1, math.min(#a, #b) do
    if a:byte(i) ~= b:byte(i) then return a:byte(i) < b:byte(i) end
  end
  return #a < #b
end

function Binary.__tostring(a) return bytes_of[a] end
function Binary.__len(a) return #bytes_of[a] end
function Binary.__eq(a, b) return bytes_of[a] == bytes_of[b] end
function Binary.__lt(a, b) return precedes(bytes_of[a], bytes_of[b]) end
function Binary.__le(a, b) return not precedes(bytes_of[b], bytes_of[a]) end

---@param bytes any a string or a binary
function types.binary(bytes)
  if getmetatable(bytes) == Binary then return bytes end
  if type(bytes) ~= "string" then error("binary: expected a string, got " .. type(bytes), 2) end
  local binary = prototype and newproxy(prototype) or setmetatable({}, Binary)
  bytes_of[binary] = bytes
  return binary
end

-- ---- lists, maps and sets -------------------------------------------------------------------------------

local List, Map, Set = {}, {}, { __index = {} }

---@param mark table
---@return fun(t: table?): table
local function marker(mark)
  return function(t)
    if t == nil then t = {} end
    if type(t) ~= "table" then error("expected a table, got " .. type(t), 2) end
    local old = getmetatable(t)
    if old ~= nil and old ~= List and old ~= Map then error("the table has a metatable already", 2) end
    return setmetatable(t, mark)
  end
end

types.list, types.map = marker(List), marker(Map)

---@param elements table
function types.set(elements)
  if type(elements) ~= "table" then error("set: expected a table, got " .. type(elements), 2) end
  local set = {}
  for i = 1, #elements do set[i] = elements[i] end
  return setmetatable(set, Set)
end

---@return integer?
local function find(set, element)
  for i = 1, #set do
    if set[i] == element or decimal.same(set[i], element) then return i end
  end
end

function Set.__index.has(set, element)
  return find(set, element) ~= nil
end

function Set.__index.add(set, element)
  if find(set, element) then return false end
  set[#set + 1] = element
  return true
end

---perilune.set() may have been given an element twice.
function Set.__index.remove(set, element)
  local count = #set
  for place in function() return find(set, element) end do table.remove(set, place) end
  return #set < count
end

-- ---- key ranges -----------------------------------------------------------------------------------------

local Range = { __tostring = function(range) return "perilune." .. range.name end }

---@param name string such as "between"
---@return fun(first: any, second: any): table constructor
function types.range(name)
  return function(first, second)
    if first == nil or (name == "between" and second == nil) then error(name .. ": expected a value", 2) end
    return setmetatable({ name = name, first, second }, Range)
  end
end

-- ---- the type of a value --------------------------------------------------------------------------------

local BY_LUA_TYPE = { string = "S", number = "N", boolean = "BOOL" }
local BY_METATABLE = { [Binary] = "B", [decimal.metatable] = "N", [List] = "L", [Map] = "M" }
local SET_OF = { S = "SS", N = "NS", B = "BS" }

---@param value any
---@return string? type nil if the value cannot be stored
function types.type(value)
  if rawequal(value, types.null) then return "NULL" end
  local metatable = getmetatable(value)
  local known = BY_LUA_TYPE[type(value)] or BY_METATABLE[metatable]
  if known or type(value) ~= "table" or metatable == Range then return known end
  if metatable == Set then return SET_OF[types.type(value[1])] end
  return type((next(value))) == "number" and "L" or "M"
end

---A deep copy, in which a table that occurs twice is copied once.
---@generic T
---@param value T
---@return T
function types.copy(value)
  local copies, originals = {}, {}
  local function copy_of(original)
    local metatable = getmetatable(original)
    if type(original) ~= "table" or metatable == Null or metatable == Binary then return original end
    if not copies[original] then copies[original], originals[#originals + 1] = {}, original end
    return copies[original]
  end
  local result = copy_of(value)
  for _, original in ipairs(originals) do
    for key, inner in next, original do copies[original][key] = copy_of(inner) end
    debug.setmetatable(copies[original], debug.getmetatable(original))
  end
  return result
end

return types
