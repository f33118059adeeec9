--- db:put, db:get, db:update and db:delete. Like all modules of this directory, it turns the arguments of a method into
-- a perilune.request, and uses no socket.
local clauses = require "perilune.client.clauses"
local contents = require "perilune.client.contents"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local options = require "perilune.client.options"
local reply = require "perilune.client.reply"
local syntax = require "perilune.client.syntax"
local update = require "perilune.client.update"

---@type table<string, fun(...): perilune.request>
local items = {}

local read_options = options.accepting("names on_failure project consistent unvalidated capacity", { "RETURN" })
local write_options = options.accepting "condition args names values returns on_failure capacity"

local function head(verb, table_name, item)
  options.table(item, verb == "PUT" and "item" or "key")
  if verb ~= "PUT" then contents.warn_of_ignored(item, "key") end
  return verb .. " " .. syntax.table(table_name) .. " " .. encode.item(item)
end

---@param request perilune.request
---@param table_name string
---@param key table or the item
---@return perilune.request
local function for_item(request, table_name, key)
  request.table_name, request.key = table_name, key
  return request
end

---@param start string the request up to its condition
---@param given table checked options
---@param placeholders? perilune.placeholders if `start` has some of its own
---@return perilune.request
local function write(start, given, placeholders)
  local returns = given.returns ~= "NONE" and given.returns
  local wants_old = given.condition and given.on_failure == "ALL_OLD"
  local has_else = wants_old or given.on_failure == "DUPLICATE"
  return {
    line = start .. clauses.condition(given) .. clauses.optional("RETURN", returns)
      .. clauses.closing(given, placeholders or clauses.placeholders(given)),
    writes = true,
    results = function(answer)
      local item = reply.single(answer, given.capacity)
      failure.expect(returns or not item, "no item")
      return reply.results(item or returns and {} or true)
    end,
    detail = has_else and reply.item or nil,
    detail_code = wants_old and "ConditionalCheckFailedException" or nil,
    asks_for_refusal = given.on_failure ~= "DUPLICATE",
  }
end

function items.put(table_name, item, given)
  given = write_options(given)
  return for_item(write(head("PUT", table_name, item), given), table_name, item)
end

function items.delete(table_name, key, given)
  given = write_options(given)
  return for_item(write(head("DEL", table_name, key), given), table_name, key)
end

function items.update(table_name, key, expression, given)
  if expression ~= nil and type(expression) ~= "string" and type(expression) ~= "table" then
    failure.misuse("expression: expected a string or table, got a %s", type(expression))
  end
  given = write_options(given)
  local start, placeholders = head("UPDATE", table_name, key), clauses.placeholders(given)
  if type(expression) == "table" then
    expression = update.expression(expression, placeholders)
  else
    expression = expression and syntax.update(expression)
  end
  return for_item(write(start .. (expression and " " .. expression or ""), given, placeholders), table_name, key)
end

function items.get(table_name, key, given)
  given = read_options(given)
  local line = head("GET", table_name, key) .. clauses.reading(given)
  local is_lookup = syntax.source(table_name):find("/", 1, true)
  return {
    line = line,
    table_name = not is_lookup and table_name or nil,
    key = not is_lookup and key or nil,
    results = function(answer) return reply.results(reply.single(answer, given.capacity)) end,
  }
end

return items
