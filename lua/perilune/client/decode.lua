--- JSON as Lua values, with all digits. It takes two steps, because only the reader of a reply knows which objects
-- are items: decode.json() parses the text, and decode.item() or decode.value() resolves markers such as {"$set":..}.
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local numeral = require "perilune.numeral"
local unicode = require "perilune.client.unicode"
local values = require "perilune.values"

local decode = {}

local expect = failure.expect
local DEPTH_MAX = 100
local WORDS = { ["true"] = true, ["false"] = false, null = values.null }
local ESCAPES = { ['"'] = '"', ["\\"] = "\\", ["/"] = "/", b = "\b", f = "\f", n = "\n", r = "\r", t = "\t" }

-- Unlike a decimal that the program has made, one that was read computes as a float where it cannot be exact.
local stored_decimal = type(values.decimal(0)) == "userdata" and values.json.decode
  or require("perilune.portable.decimal").stored

-- ---- parsing: each function returns a value and the place after it --------------------------------------

---@param text string
---@return perilune.value
local function number_of(text)
  local exact = numeral.parse(text)
  expect(exact, "a number that an item can hold")
  ---@cast exact -?
  return numeral.to_number(exact) or stored_decimal(text)
end

local function parse_number(text, at)
  local integer = text:match("^%-?[1-9]%d*", at) or text:match("^%-?0", at)
  expect(integer, "a JSON value")
  local after = text:match("^%.%d+()", at + #integer) or at + #integer
  after = text:match("^[eE][+-]?%d+()", after) or after
  if after == at + #integer and #integer <= 15 then return tonumber(integer), after end
  return number_of(text:sub(at, after - 1)), after
end

local function parse_escape(text, at)
  local simple = ESCAPES[text:sub(at + 1, at + 1)]
  if simple then return simple, at + 2 end
  local high, low = text:match("^\\u([dD][89abAB]%x%x)\\u([dD][c-fC-F]%x%x)", at)
  if high then
    return unicode.char(0x10000 + (tonumber(high, 16) - 0xD800) * 0x400 + tonumber(low, 16) - 0xDC00), at + 12
  end
  local code = tonumber(text:match("^\\u(%x%x%x%x)", at) or "", 16)
  expect(code and (code < 0xD800 or code > 0xDFFF), "a valid JSON string")
  return unicode.char(code), at + 6
end

local PLAIN_RUN = "^([ !#-[^-\255%]]*)()" -- all but quotes, backslashes and control characters

local function parse_string(text, at)
  local run, after = text:match(PLAIN_RUN, at + 1)
  if text:sub(after, after) == '"' then return run, after + 1 end
  local parts = { run }
  repeat
    expect(text:sub(after, after) == "\\", "a valid JSON string")
    local escaped, rest = parse_escape(text, after)
    run, after = text:match(PLAIN_RUN, rest)
    parts[#parts + 1] = escaped .. run
  until text:sub(after, after) == '"'
  return table.concat(parts), after + 1
end

---@return string character the next one that is not white space
---@return integer place
local function peek(text, at)
  local place, character = text:match("^[ \t\r\n]*()(.?)", at)
  return character, place
end

local parse_value

local function parse_member(text, at, depth, new_list, object)
  local quote, start = peek(text, at)
  expect(quote == '"', "a name in a JSON object")
  local name, after = parse_string(text, start)
  local colon, place = peek(text, after)
  expect(colon == ":", "a colon in a JSON object")
  object[name], after = parse_value(text, place + 1, depth, new_list)
  return after
end

local function parse_element(text, at, depth, new_list, list)
  local element, after = parse_value(text, at, depth, new_list)
  list[#list + 1] = element
  return after
end

local function parse_entries(text, at, depth, new_list, container, parse_entry, closer)
  expect(depth < DEPTH_MAX, "at most 100 levels of nesting")
  local character, place = peek(text, at + 1)
  if character == closer then return container, place + 1 end
  place = at
  repeat
    character, place = peek(text, parse_entry(text, place + 1, depth + 1, new_list, container))
  until character ~= ","
  expect(character == closer, "a comma or a closing bracket in JSON")
  return container, place + 1
end

---@param text string
---@param at integer
---@param depth integer
---@param new_list fun(): table
---@return any value
---@return integer after
function parse_value(text, at, depth, new_list)
  local character, start = peek(text, at)
  if character == '"' then return parse_string(text, start) end
  if character == "{" then return parse_entries(text, start, depth, new_list, {}, parse_member, "}") end
  if character == "[" then return parse_entries(text, start, depth, new_list, new_list(), parse_element, "]") end
  local word = text:match("^[a-z]*", start)
  if WORDS[word] ~= nil then return WORDS[word], start + #word end
  return parse_number(text, start)
end

local function parse(text, new_list)
  local value, after = parse_value(text, 1, 0, new_list)
  expect(peek(text, after) == "", "the end of the JSON text")
  return value
end

---@param text string
---@return any
function decode.json(text)
  return parse(text, values.list)
end

---An object such as the reply to STATS, as tables without metatables.
---@param text string?
---@return table
function decode.report(text)
  local report = parse(text or "", function() return {} end)
  expect(text and text:sub(1, 1) == "{", "a JSON object")
  return report
end

-- ---- markers --------------------------------------------------------------------------------------------

local function resolve_children(container)
  for key, child in next, container do
    if type(child) == "table" then container[key] = decode.value(child) end
  end
  return container
end

local function binary_of(text)
  local is_base64, bytes = pcall(values.unbase64, text)
  expect(is_base64, "base64 in $binary")
  return values.binary(bytes)
end

local function set_of(list)
  local set = values.set(resolve_children(list))
  expect(values.type(set), "strings, numbers or binaries in $set")
  return set
end

local MARKERS = {
  ["$set"] = { holds = "L", resolve = set_of },
  ["$binary"] = { holds = "S", resolve = binary_of },
  ["$number"] = { holds = "S", resolve = number_of },
  ["$map"] = { holds = "M", resolve = resolve_children },
}

---@param parsed any a result of decode.json(), or a part of one. It is changed in place
---@return perilune.value
function decode.value(parsed)
  local kind = values.type(parsed)
  if kind ~= "M" and kind ~= "L" then return parsed end
  local name, inner = next(parsed)
  local marker = MARKERS[name]
  if marker and next(parsed, name) == nil and values.type(inner) == marker.holds then return marker.resolve(inner) end
  return resolve_children(parsed)
end

---@param parsed any
---@return table
function decode.object(parsed)
  expect(values.type(parsed) == "M", "a JSON object")
  return parsed
end

---@param parsed any
---@return any[]
function decode.list(parsed)
  expect(values.type(parsed) == "L", "a JSON array")
  return parsed
end

---@param parsed any
---@return perilune.item
function decode.item(parsed)
  return resolve_children(decode.object(parsed))
end

---JSON from other programs.
---@param text string
---@return perilune.value
function decode.document(text)
  expect(unicode.is_valid(text), "UTF-8")
  return decode.value(decode.json(text))
end

return decode
