--- The clauses that several verbs share. Each function takes checked options, and returns text that is empty or begins
-- with a space.
local contents = require "perilune.client.contents"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local syntax = require "perilune.client.syntax"

local clauses = {}

---Placeholders with their signs, and what they stand for as JSON.
---@class perilune.placeholders
---@field names table<string, string>
---@field values table<string, string>

local function encode_name(attribute)
  if type(attribute) ~= "string" then
    failure.misuse("names: expected attributes' names as strings, got a %s", type(attribute))
  end
  return encode.text(attribute, "attribute's name in names")
end

local function encode_value(value, placeholder)
  local json, problem = failure.catch(encode.value, value)
  if problem then
    failure.invalid("ExpressionAttributeValues contains invalid value: %s for key %s", problem.message, placeholder)
  end
  return json
end

---@param given table?
---@param option string
---@param sign string
---@param to_json fun(value: any, placeholder: string): string
---@return table<string, string>
local function with_signs(given, option, sign, to_json)
  local signed = {}
  contents.check(given, option)
  if given and next(given) == nil then
    failure.invalid("%s must not be empty", sign == "#" and "ExpressionAttributeNames" or "ExpressionAttributeValues")
  end
  for key, value in next, given or signed do
    if type(key) ~= "string" then failure.misuse("%s: expected strings as keys, got a %s", option, type(key)) end
    local placeholder = key:sub(1, 1) == sign and key or sign .. key
    if signed[placeholder] then failure.misuse("%s: '%s' is given with and without its sign", option, key) end
    signed[placeholder] = to_json(value, placeholder)
  end
  return signed
end

---@param options table
---@return perilune.placeholders
function clauses.placeholders(options)
  return {
    names = with_signs(options.names, "names", "#", encode_name),
    values = with_signs(options.values, "values", ":", encode_value),
  }
end

---Adds a placeholder of the client's own. Replacing one of the program's would change what its expressions mean.
---@param placeholders perilune.placeholders
---@param placeholder string with its sign
---@param json string
---@return string placeholder
function clauses.add_placeholder(placeholders, placeholder, json)
  local list = placeholder:sub(1, 1) == "#" and placeholders.names or placeholders.values
  if list[placeholder] then failure.invalid("the placeholder %s is reserved: choose another name", placeholder) end
  list[placeholder] = json
  return placeholder
end

---@param members table<string, string?> JSON by name
---@return string? object nil if there are no members
function clauses.object(members)
  local parts = {}
  for name, json in next, members do parts[#parts + 1] = encode.text(name, "name") .. ":" .. json end
  table.sort(parts)
  return parts[1] and "{" .. table.concat(parts, ",") .. "}"
end

---@param word string
---@param argument string|false|nil
---@return string clause empty without an argument
function clauses.optional(word, argument)
  return argument and " " .. word .. " " .. argument or ""
end

---@param options table
---@return string
function clauses.caller(options)
  return clauses.optional("AS", options.caller and encode.text(options.caller, "caller"))
end

---@param options table
---@return string
function clauses.token(options)
  return clauses.optional("TOKEN", options.token and encode.text(options.token, "token"))
end

---@param options table
---@return string
function clauses.condition(options)
  local condition = options.condition
  if not condition then return options.on_failure == "DUPLICATE" and " ELSE DUPLICATE" or "" end
  if not condition:find "^@." then
    condition = syntax.expression(condition, "ConditionExpression")
  elseif not syntax.is_word(condition) then
    failure.invalid "Invalid ConditionExpression: expected only the name of a condition after @"
  elseif options.args ~= nil then
    condition = condition .. " " .. encode.value(options.args, "args")
  end
  return " IF " .. condition .. clauses.optional("ELSE", options.on_failure)
end

---Each name of a list is one attribute, even if it has dots, so it gets a placeholder.
---@param project string|string[]|nil
---@param placeholders perilune.placeholders
---@return string? expression
function clauses.projection(project, placeholders)
  if type(project) ~= "table" then return project and syntax.expression(project, "ProjectionExpression") end
  local paths = {}
  for i, attribute in ipairs(project) do
    local json = encode.text(attribute, "attribute's name in project")
    paths[i] = clauses.add_placeholder(placeholders, "#perilune_project_" .. i, json)
  end
  return syntax.expression(table.concat(paths, ","), "ProjectionExpression")
end

---The last clauses of a request, when all its placeholders are known.
---@param options table
---@param placeholders perilune.placeholders
---@return string
function clauses.closing(options, placeholders)
  return (options.consistent and " CONSISTENT" or "")
    .. clauses.optional("NAMES", clauses.object(placeholders.names))
    .. clauses.optional("VALUES", clauses.object(placeholders.values))
    .. clauses.optional("CAPACITY", options.capacity and "INDEXES")
end

---All clauses of a read by key.
---@param options table
---@return string
function clauses.reading(options)
  local placeholders = clauses.placeholders(options)
  local projection = clauses.projection(options.project, placeholders)
  return clauses.optional("SELECT", projection) .. clauses.closing(options, placeholders)
end

return clauses
