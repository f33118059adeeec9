--- Lua values as JSON of the line protocol, on one line. A value that cannot be stored is refused with the engine's
-- message, which begins with the value's path.
local contents = require "perilune.client.contents"
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local numeral = require "perilune.numeral"
local unicode = require "perilune.client.unicode"
local values = require "perilune.values"

local encode = {}

---@class perilune.encode.dialect
---@field depth_max integer
---@field bytes_max number  also stops a small table whose shared parts would make a huge text
---@field is_canonical? boolean  sets and names are in the server's order, whatever the locale is
---@field resembles_marker fun(name: string, value: any): boolean  whether a map with only this member needs "$map"

---@class perilune.encode.writer
---@field dialect perilune.encode.dialect
---@field parts string[]
---@field path (string|integer)[]
---@field bytes integer
---@field label? string

local MARKED = { ["$set"] = "^L$", ["$binary"] = "^S$", ["$number"] = "^S$", ["$map"] = "^[MB]$" }
local UNSTORABLE = { table = "a range cannot be stored", userdata = "this userdata cannot be stored" }
local SET_TYPES = { SS = "S", NS = "N", BS = "B" }

---@type perilune.encode.dialect
local REQUEST = {
  depth_max = 32,
  bytes_max = 2 ^ 20,
  resembles_marker = function(name) return name:sub(1, 1) == "$" end,
}

---@type perilune.encode.dialect
local DOCUMENT = {
  depth_max = 100,
  bytes_max = math.huge,
  is_canonical = true,
  resembles_marker = function(name, value)
    local kind = values.type(value) or ""
    return MARKED[name] ~= nil and (SET_TYPES[kind] and "M" or kind):find(MARKED[name]) ~= nil
  end,
}

local ESCAPES = { ['"'] = '\\"', ["\\"] = "\\\\", ["\n"] = "\\n", ["\r"] = "\\r", ["\t"] = "\\t" }
for byte = 0, 31 do
  ESCAPES[string.char(byte)] = ESCAPES[string.char(byte)] or ("\\u%04x"):format(byte)
end

---Quotes, backslashes and control characters are escaped, in any locale. Most texts have none, and one anchored match
-- shows that much faster than a search.
---@param text string
local function quote(text)
  if text:match "^[#-[^-\255 !%]]*()" > #text then return '"' .. text .. '"' end
  return '"' .. text:gsub("[^ !#-[^-\255%]]", ESCAPES) .. '"'
end

---@param writer perilune.encode.writer
---@param message string?
local function refuse(writer, message)
  local steps = {}
  for i, step in ipairs(writer.path) do
    steps[i] = type(step) == "number" and ("[%d]"):format(step) or (i > 1 and "." or "") .. step
  end
  if #steps > 0 then message = table.concat(steps) .. ": " .. message end
  failure.invalid("%s", writer.label and writer.label .. ": " .. message or message)
end

---@param writer perilune.encode.writer
---@param text string
---@param bytes? integer what counts towards the limit; by default nothing
local function write(writer, text, bytes)
  writer.parts[#writer.parts + 1] = text
  writer.bytes = writer.bytes + (bytes or 0)
  if writer.bytes > writer.dialect.bytes_max then refuse(writer, "the value is far larger than an item's 400 KB") end
end

---@type table<string, fun(writer: perilune.encode.writer, value: any, depth: integer)>
local writers = {}

---@param writer perilune.encode.writer
local function write_value(writer, value, depth)
  local kind = values.type(value)
  if not kind and type(value) == "table" and value.has then kind = "SS" end -- a set without a valid first element
  if not kind then refuse(writer, UNSTORABLE[type(value)] or ("a %s cannot be stored"):format(type(value))) end
  if depth > writer.dialect.depth_max and (kind == "L" or kind == "M" or SET_TYPES[kind]) then
    refuse(writer, ("the value nests deeper than %d levels, or contains itself"):format(writer.dialect.depth_max))
  end
  writers[kind](writer, value, depth)
end

local function write_child(writer, step, value, depth)
  local path = writer.path
  path[#path + 1] = step
  write_value(writer, value, depth + 1)
  path[#path] = nil
end

function writers.S(writer, text)
  if not unicode.is_valid(text) then refuse(writer, "the string is not UTF-8: bytes need perilune.binary()") end
  write(writer, quote(text), #text + 1)
end

function writers.N(writer, number)
  if type(number) ~= "number" then return write(writer, tostring(number), 1) end
  if number % 1 == 0 and number > -2 ^ 31 and number < 2 ^ 31 then return write(writer, ("%d"):format(number), 1) end
  local exact, problem = numeral.from_number(number)
  if not exact then return refuse(writer, problem) end
  write(writer, numeral.format(exact), 1)
end

function writers.B(writer, binary)
  write(writer, '{"$binary":"' .. values.base64(binary) .. '"}', #binary + 1)
end

function writers.BOOL(writer, flag)
  write(writer, tostring(flag), 1)
end

function writers.NULL(writer)
  write(writer, "null", 1)
end

function writers.L(writer, list, depth)
  local count = 0
  for key in next, list do
    if type(key) == "string" then refuse(writer, "the table has both list elements and names") end
    if type(key) ~= "number" or key < 1 or key % 1 ~= 0 then refuse(writer, "a list's keys are 1, 2, 3 and so on") end
    count = count + 1
  end
  if count > 0 and rawget(list, 1) == nil then
    refuse(writer, "a map's keys must be strings, so use tostring(key). In a list, fill holes with perilune.null")
  end
  write(writer, "[", 1)
  for i = 1, count do
    if rawget(list, i) == nil then
      refuse(writer, "the list has holes: leave out the elements that are nil, or put perilune.null in their place")
    end
    if i > 1 then write(writer, ",") end
    write_child(writer, i, list[i], depth)
  end
  write(writer, "]")
end

---@param set perilune.set|string[]
---@param comparable fun(element: any): any
---@return any[]
local function sorted(set, comparable)
  local list, keys = {}, {}
  for i, element in ipairs(set) do list[i], keys[element] = element, comparable(element) end
  table.sort(list, function(a, b) return keys[a] < keys[b] end)
  return list
end

local function write_set(writer, set, depth)
  if set[1] == nil then refuse(writer, "a set may not be empty: leave the attribute out") end
  local element_type = SET_TYPES[values.type(set)]
  for i, element in ipairs(set) do
    if not element_type or values.type(element) ~= element_type then
      writer.path[#writer.path + 1] = i
      refuse(writer, "a set holds strings, numbers or binaries, all of one kind")
    end
  end
  write(writer, '{"$set":')
  local start = #writer.parts
  writers.L(writer, set, depth)
  if writer.dialect.is_canonical then -- only now, because an invalid element cannot be compared
    for i = #writer.parts, start + 1, -1 do writer.parts[i] = nil end
    writers.L(writer, sorted(set, element_type == "N" and values.decimal or values.binary), depth)
  end
  write(writer, "}")
end

writers.SS, writers.NS, writers.BS = write_set, write_set, write_set

---Names are sorted, so that equal values give equal text.
local function write_members(writer, map, depth)
  local names = {}
  if contents.are_hidden(map) then refuse(writer, contents.HIDDEN) end
  for name in next, map do
    if type(name) ~= "string" then refuse(writer, "an attribute's name is a string, and the table has another key") end
    if not unicode.is_valid(name) then refuse(writer, "an attribute's name is not UTF-8") end
    names[#names + 1] = name
  end
  if writer.dialect.is_canonical then names = sorted(names, values.binary) else table.sort(names) end
  write(writer, "{", 1)
  for i, name in ipairs(names) do
    write(writer, (i > 1 and "," or "") .. quote(name) .. ":", #name)
    write_child(writer, name, map[name], depth)
  end
  write(writer, "}")
end

function writers.M(writer, map, depth)
  local name, value = next(map)
  local wraps = type(name) == "string" and next(map, name) == nil and writer.dialect.resembles_marker(name, value)
  if wraps then write(writer, '{"$map":') end
  write_members(writer, map, depth)
  if wraps then write(writer, "}") end
end

---@param dialect perilune.encode.dialect
---@param label string?
---@return string
local function run(dialect, label, write_top, value, depth)
  local writer = { dialect = dialect, label = label, parts = {}, path = {}, bytes = 0 }
  write_top(writer, value, depth)
  return table.concat(writer.parts)
end

---@param value any
---@param label? string begins the message of a refusal
---@return string
function encode.value(value, label)
  return run(REQUEST, label, write_value, value, 1)
end

---An item or key. Unlike a map, it is never mistaken for a marker.
---@param item table
---@param label? string
---@return string
function encode.item(item, label)
  if values.type(item) ~= "M" then failure.invalid("an item is a table of names and values") end
  return run(REQUEST, label, write_members, item, 0)
end

---@param text string
---@param what string
---@return string
function encode.text(text, what)
  if not unicode.is_valid(text) then failure.invalid("the %s is not well-formed UTF-8", what) end
  return quote(text)
end

---JSON for other programs, to which the limits of items do not apply.
---@param value any
---@return string
function encode.document(value)
  return value == nil and "null" or run(DOCUMENT, nil, write_value, value, 1)
end

return encode
