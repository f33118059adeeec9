--- The `where` of a query or search as an expression.
local clauses = require "perilune.client.clauses"
local contents = require "perilune.client.contents"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local syntax = require "perilune.client.syntax"
local values = require "perilune.values"

local key_condition = {}

local RANGES = {
  ["perilune.lt"] = "%s < %s",
  ["perilune.le"] = "%s <= %s",
  ["perilune.gt"] = "%s > %s",
  ["perilune.ge"] = "%s >= %s",
  ["perilune.between"] = "%s BETWEEN %s AND %s",
  ["perilune.begins_with"] = "begins_with(%s, %s)",
}

---A range is a table in pure Lua, and a userdata with the operands as its user values in the engine.
---@param value any
---@return string format
---@return any first
---@return any second
local function comparison(value)
  local format = not values.type(value) and RANGES[tostring(value)]
  if not format then return "%s = %s", value end
  if type(value) == "table" then return format, value[1], value[2] end
  return format, (debug.getuservalue(value, 1)), (debug.getuservalue(value, 2))
end

---@param where table
---@param placeholders perilune.placeholders
---@return string
local function from_table(where, placeholders)
  local parts, count = {}, 0
  local function placeholder(sign, json)
    count = count + 1
    return clauses.add_placeholder(placeholders, sign .. "perilune_key_" .. count, json)
  end
  local function operand(value, attribute)
    return placeholder(":", encode.value(value, attribute))
  end
  for attribute, value in next, where do
    if type(attribute) ~= "string" then failure.misuse "where: expected key attributes' names as keys" end
    local name = placeholder("#", encode.text(attribute, "key attribute's name"))
    local format, first, second = comparison(value)
    parts[#parts + 1] = format:format(name, operand(first, attribute), second ~= nil and operand(second, attribute))
  end
  if not parts[1] then
    failure.invalid "Either the KeyConditions or KeyConditionExpression parameter must be specified in the request."
  end
  return table.concat(parts, " AND ")
end

---Other inherited data may be a constant of a class, so it only causes a warning. A read-only proxy is refused later.
---@param where any
---@return any where or a copy that has the inherited ranges itself
function key_condition.inherit(where)
  local metatable = type(where) == "table" and debug.getmetatable(where)
  if not metatable or rawget(metatable, "__pairs") then return where end
  local copy = {}
  for attribute, value in next, contents.inherited(where) do
    if not values.type(value) and RANGES[tostring(value)] then copy[attribute] = value end
  end
  if next(copy) == nil then return where end
  for attribute, value in next, where do copy[attribute] = value end
  return setmetatable(copy, metatable)
end

---@param where any
---@param placeholders perilune.placeholders gets those that the expression uses
---@param kind? string what error messages call the expression
---@return string
function key_condition.expression(where, placeholders, kind)
  where = key_condition.inherit(where)
  contents.check(where, "where")
  if type(where) == "table" and type(where.where) == "string" and next(where, (next(where))) == nil then
    where = where.where
  end
  if type(where) == "string" then return syntax.expression(where, kind or "KeyConditionExpression") end
  if type(where) ~= "table" then failure.misuse("where: expected a table or a string, got %s", type(where)) end
  return from_table(where, placeholders)
end

return key_condition
