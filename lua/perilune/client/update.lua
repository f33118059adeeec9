--- The update of db:update and of a transaction: an expression, or a table that is turned into one.
local clauses = require "perilune.client.clauses"
local contents = require "perilune.client.contents"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local refuse_path = require("perilune.client.options").refuse_path
local syntax = require "perilune.client.syntax"

local update = {}

-- server/engine/script/db/call_update.c writes the same expression for the embedded engine.
local CLAUSES = { "set", "remove", "add", "delete" }
local SIGNS = { set = "=", remove = "", add = " ", delete = " " }
local EXAMPLES = { set = " = :value", remove = "", add = " :value", delete = " :value" }
local ATTRIBUTES_MAX = 255
local INLINE_BYTES_MAX = 4000 -- of names and separators. An expression has at most 4096 bytes, not counting its values

---@param field any
---@param clause any
---@return string[] names sorted, so that a repeated transaction matches its token
local function names_of(field, clause)
  if not SIGNS[field] then failure.misuse("update: expected set, remove, add and delete, got %s", tostring(field)) end
  if type(clause) ~= "table" then failure.misuse("update: %s: expected a table, got a %s", field, type(clause)) end
  contents.check(clause, field)
  local names, is_list = {}, field == "remove"
  for key, value in next, clause do
    if is_list and (type(key) ~= "number" or type(value) ~= "string") then
      failure.misuse "update: remove: expected a list of attributes' names"
    elseif not is_list and type(key) ~= "string" then
      failure.misuse("update: %s: expected attributes' names as keys", field)
    end
    names[#names + 1] = is_list and value or key
    if names[#names] == "" then failure.invalid("update: %s: an attribute's name cannot be empty", field) end
    refuse_path(field, names[#names], field:upper() .. " ", EXAMPLES[field])
  end
  if field == "add" and not names[1] then
    failure.misuse "update: nothing is added: check whether the number is nil, or leave out add"
  end
  table.sort(names)
  return names
end

---In a request with placeholders, an older server rejects reserved words such as Status. The program's own condition
-- must not be affected by placeholders that it did not ask for.
---@param names table<string, string[]> by clause
---@param options table
local function should_avoid_placeholders(names, options)
  if options.names or options.values or not options.condition then return false end
  local bytes = 0
  for _, list in next, names do
    for _, name in ipairs(list) do
      if not syntax.is_plain_attribute(name) then return false end
      bytes = bytes + #name + 2
    end
  end
  return bytes <= INLINE_BYTES_MAX
end

---@param changes table
---@param options table checked
---@param placeholders perilune.placeholders gets those that the expression uses
---@return string expression
function update.expression(changes, options, placeholders)
  local names, parts, count = {}, {}, 0
  changes = contents.inherit(changes, "set remove add delete")
  for field, clause in next, changes do names[field] = names_of(field, clause) end
  local is_inline = should_avoid_placeholders(names, options)
  local function placeholder(sign, json)
    return clauses.add_placeholder(placeholders, sign .. "u_" .. count, json)
  end
  for _, field in ipairs(CLAUSES) do
    local actions = {}
    for i, name in ipairs(names[field] or {}) do
      count = count + 1
      if count > ATTRIBUTES_MAX then failure.invalid("an update has at most %d attributes", ATTRIBUTES_MAX) end
      actions[i] = is_inline and name or placeholder("#", encode.text(name, "attribute's name in the update"))
      if field ~= "remove" then
        local value = changes[field][name]
        local json = encode.value(value, name)
        if type(value) == "string" and value:sub(1, #name) == name and value:find("^ [+-] [%d:]", #name + 1) then
          failure.warn "update: a sum in quotes is stored as text: use add = { Name = number }"
        end
        actions[i] = actions[i] .. SIGNS[field] .. (is_inline and json or placeholder(":", json))
      end
    end
    parts[#parts + 1] = actions[1] and field:upper() .. " " .. table.concat(actions, ",")
  end
  if count == 0 then
    failure.misuse("update: nothing is changed, because Lua drops a field that is nil: to remove an attribute, "
      .. 'use remove = { "Name" }. If there is no change, leave out the update')
  end
  return table.concat(parts, " ")
end

return update
