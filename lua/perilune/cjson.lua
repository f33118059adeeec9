--- lua-cjson with decimals: `local cjson = require "perilune.cjson"`.
-- cjson knows only floats, takes an empty list for a map, and has no hook for other types. So an empty list, or a
-- number that a float cannot hold, goes through it as a string with a mark. The mark is a byte that no UTF-8 text has,
-- and that cjson passes unchanged.
local cjson = require "cjson"
local next = require "perilune.portable.next"
local perilune = require "perilune"

local MARK = "\255"
local NOT_TEXT = "the text is not UTF-8"
local EXACT_DIGITS = 14 -- as many as cjson writes

local wrapper = setmetatable({}, { __index = cjson })

---@param value any
---@return boolean
local function needs_mark(value)
  local kind = perilune.type(value)
  if kind == "L" then return next(value) == nil end
  if type(value) ~= "number" then return kind == "N" end
  return value - value == 0 and tonumber(("%." .. EXACT_DIGITS .. "g"):format(value)) ~= value
end

---@param value any
---@param copies table<table, table> so that a cycle stays one, which cjson reports
---@return any copy
local function mark(value, copies)
  if needs_mark(value) then return MARK .. perilune.json.encode(value) end
  if type(value) == "string" and value:find(MARK, 1, true) then error("cjson.encode: " .. NOT_TEXT, 0) end
  if type(value) ~= "table" then return value end
  if copies[value] then return copies[value] end
  local copy = {}
  copies[value] = copy
  for key, inner in next, value do copy[type(key) == "string" and mark(key, copies) or key] = mark(inner, copies) end
  return debug.setmetatable(copy, debug.getmetatable(value)) and copy
end

---@param value any
---@return string
function wrapper.encode(value)
  return (cjson.encode(mark(value, {})):gsub('"' .. MARK .. '([^"]*)"', "%1"))
end

---@param text string
---@param at integer of the opening quote
---@return integer place after the closing one
local function skip_string(text, at)
  local place = text:find('["\\]', at + 1)
  while place and text:sub(place, place) == "\\" do place = text:find('["\\]', place + 2) end
  return (place or #text) + 1
end

---@param text string
---@return string
local function mark_text(text)
  local parts, copied, at = {}, 0, text:find '["%d[-]'
  while at do
    local token = text:match("^[%d-][%d.eE+-]*", at) or text:match("^%[[ \t\r\n]*%]?", at)
    local is_empty_list = token and token:sub(-1) == "]"
    if is_empty_list or (token and #token > EXACT_DIGITS and token:sub(1, 1) ~= "[") then
      parts[#parts + 1] = text:sub(copied + 1, at - 1) .. '"' .. MARK .. (is_empty_list and "[]" or token) .. '"'
      copied = at + #token - 1
    end
    at = text:find('["%d[-]', token and at + #token or skip_string(text, at))
  end
  return table.concat(parts) .. text:sub(copied + 1)
end

---@param value any is changed in place
---@return any
local function unmark(value)
  if type(value) == "string" and value:sub(1, 1) == MARK then return perilune.json.decode(value:sub(2)) end
  if type(value) ~= "table" then return value end
  for key, inner in next, value do
    if type(key) == "string" and key:sub(1, 1) == MARK then error("cjson.decode: a number cannot be a key", 0) end
    value[key] = unmark(inner)
  end
  return value
end

---@param text string
---@return any
function wrapper.decode(text)
  if text:find(MARK, 1, true) then error("cjson.decode: " .. NOT_TEXT, 2) end
  return unmark(cjson.decode(mark_text(text)))
end

return wrapper
