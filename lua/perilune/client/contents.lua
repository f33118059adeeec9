--- The client walks a program's tables with next(), which knows no metatables. These functions come first, so that it
-- reads them as the engine does (server/engine/script/values/bind_contents.h).
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"

local contents = {}

contents.HIDDEN = "the table has its contents behind __pairs: copy them into a plain table first"

local function get(container, name) return container[name] end

---A failure to compute a condition must not make a write unconditional, so only a strict table's error means "absent".
---@param given table
---@param name string
---@return any
function contents.field(given, name)
  local ok, value = pcall(get, given, name)
  if not ok and pcall(get, given, "no such field") then error(value, 0) end
  if ok and (type(value) ~= "function" or rawget(given, name) ~= nil) then return value end
end

---A class has methods, and fields of its library such as __index and _name.
local function is_data(name, value)
  return type(value) ~= "function" and (type(name) ~= "string" or name:sub(1, 1) ~= "_")
end

local ANCESTORS_MAX = 16

---The data that a table inherits from other tables. It misses what an __index function would return.
---@param given table
---@return table
function contents.inherited(given)
  local found, ancestor = {}, given
  for _ = 1, ANCESTORS_MAX do
    local metatable = debug.getmetatable(ancestor)
    ancestor = metatable and rawget(metatable, "__index")
    if type(ancestor) ~= "table" then break end
    for name, value in next, ancestor do
      if is_data(name, value) and rawget(given, name) == nil and found[name] == nil then found[name] = value end
    end
  end
  return found
end

---@param container table
---@param what string begins the message
function contents.warn_of_ignored(container, what)
  if not debug.getmetatable(container) then return end
  local inherited, first = contents.inherited(container), nil
  if next(inherited) == nil then return end
  for name in next, inherited do
    if type(name) == "string" and (not first or name < first) then first = name end
  end
  failure.warn(("%s: inherited fields are ignored, so assign %s in the table itself")
    :format(what, first or "the elements"))
end

---True if one letter is added, left out, replaced, or swapped with the next.
---@param a string
---@param b string which differs from `a`
local function is_one_slip_apart(a, b)
  local at = 1
  while a:byte(at) == b:byte(at) do at = at + 1 end
  local rest_a, rest_b = a:sub(at + 1), b:sub(at + 1)
  return rest_a == rest_b or rest_a == b:sub(at) or a:sub(at) == rest_b
    or a:sub(at, at + 1):reverse() .. a:sub(at + 2) == b:sub(at)
end

---@param given table
---@param names string separated by spaces
local function refuse_misspelled(given, names)
  for name in next, contents.inherited(given) do
    local is_unknown = type(name) == "string" and not (" " .. names .. " "):find(" " .. name .. " ", 1, true)
    for known in (is_unknown and names or ""):gmatch "%S+" do
      if is_one_slip_apart(name, known) then
        failure.misuse("the inherited field '%s' is unknown: did you mean '%s'?", name, known)
      end
    end
  end
end

---An inherited function is a method of a class, and is left out.
---@param given table
---@param names string separated by spaces
---@return table fields its own, and those of `names` that it inherits
---@return boolean? has_inherited
function contents.inherit(given, names)
  if not debug.getmetatable(given) then return given end
  refuse_misspelled(given, names .. " condition filter")
  local fields, has_inherited = {}, false
  for name, value in next, given do fields[name] = value end
  for name in names:gmatch "%S+" do
    if fields[name] == nil then
      fields[name] = contents.field(given, name)
      has_inherited = has_inherited or fields[name] ~= nil
    end
  end
  return fields, has_inherited
end

---@param parent table
local function has_data(parent)
  for name, value in next, parent do
    if is_data(name, value) then return true end
  end
  return false
end

---True for a table that has no fields and can get none, but shows some to pairs. Another table without fields may be an
-- empty object, so it only causes a warning if it inherits data.
---@param container table
---@return boolean
function contents.are_hidden(container)
  local metatable = debug.getmetatable(container)
  if not metatable or next(container) ~= nil then return false end
  local parent, walks = rawget(metatable, "__index"), rawget(metatable, "__pairs")
  local is_table = type(parent) == "table"
  if walks and rawget(metatable, "__newindex") then return not is_table or next(parent) ~= nil end
  if is_table and has_data(parent) or not is_table and parent and (walks or rawget(metatable, "__len")) then
    failure.warn("a table without fields of its own counts as empty, whatever its metatable shows: "
      .. "use perilune.list { table.unpack(t) } for a list, or copy the contents into a plain table")
  end
  return false
end

---@param container any
---@param what string begins the message
function contents.check(container, what)
  if type(container) ~= "table" then return end
  if contents.are_hidden(container) then failure.misuse("%s: %s", what, contents.HIDDEN) end
  contents.warn_of_ignored(container, what)
end

---The client does not know the fields of a definition, so it looks for any data in a parent.
---@param definition table which has been encoded, and so has no cycle
function contents.warn_of_inherited(definition)
  local parent = rawget(debug.getmetatable(definition) or {}, "__index")
  for name, value in next, type(parent) == "table" and parent or {} do
    if is_data(name, value) and rawget(definition, name) == nil then
      failure.warn("inherited fields are ignored, so assign these in their own table: " .. tostring(name))
    end
  end
  for _, value in next, definition do
    if type(value) == "table" then contents.warn_of_inherited(value) end
  end
end

return contents
