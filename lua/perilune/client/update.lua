--- The update of db:update and of a transaction: an expression, or a table that is turned into one.
local clauses = require "perilune.client.clauses"
local contents = require "perilune.client.contents"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local refuse_path = require("perilune.client.options").refuse_path

local update = {}

-- server/engine/script/db/call_update.c writes the same expression for the embedded engine.
local CLAUSES = { "set", "remove", "add", "delete" }
local SIGNS = { set = "=", remove = "", add = " ", delete = " " }
local EXAMPLES = { set = " = :value", remove = "", add = " :value", delete = " :value" }
local ATTRIBUTES_MAX = 255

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

---@param changes table
---@param placeholders perilune.placeholders gets those that the expression uses
---@return string expression
function update.expression(changes, placeholders)
  local names, parts, count = {}, {}, 0
  changes = contents.inherit(changes, "set remove add delete")
  for field, clause in next, changes do names[field] = names_of(field, clause) end
  local function placeholder(sign, json)
    return clauses.add_placeholder(placeholders, sign .. "u_" .. count, json)
  end
  for _, field in ipairs(CLAUSES) do
    local actions = {}
    for i, name in ipairs(names[field] or {}) do
      count = count + 1
      if count > ATTRIBUTES_MAX then failure.invalid("an update has at most %d attributes", ATTRIBUTES_MAX) end
      actions[i] = placeholder("#", encode.text(name, "attribute's name in the update"))
      if field ~= "remove" then
        local value = changes[field][name]
        local json = encode.value(value, name)
        if type(value) == "string" and value:sub(1, #name) == name and value:find("^ [+-] [%d:]", #name + 1) then
          failure.warn "update: a sum in quotes is stored as text: use add = { Name = number }"
        end
        actions[i] = actions[i] .. SIGNS[field] .. placeholder(":", json)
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
