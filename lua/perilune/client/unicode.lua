--- UTF-8. Lua has a library for it only from 5.3 on, and that of 5.3 accepts surrogates.
local unicode = {}

local SEQUENCES = {
  "^[\194-\223][\128-\191]()",
  "^[\225-\236\238\239][\128-\191][\128-\191]()",
  "^\224[\160-\191][\128-\191]()",
  "^\237[\128-\159][\128-\191]()",
  "^\240[\144-\191][\128-\191][\128-\191]()",
  "^[\241-\243][\128-\191][\128-\191][\128-\191]()",
  "^\244[\128-\143][\128-\191][\128-\191]()",
}

---@param text string
---@param from integer
---@return integer? position of the first byte that is not UTF-8
local function find_invalid(text, from)
  local at = text:match("^[^\128-\255]*()", from) -- faster than a search
  while at and at <= #text do
    local after
    for i = 1, #SEQUENCES do
      after = text:match(SEQUENCES[i], at)
      if after then break end
    end
    if not after then return at end
    at = text:find("[\128-\255]", after)
  end
  return nil
end

---@param text string
---@return boolean
function unicode.is_valid(text)
  return not find_invalid(text, 1)
end

---@param text string
---@return string valid with a space for each byte that is not UTF-8
function unicode.blank_invalid(text)
  local parts, from = {}, 1
  repeat
    local at = find_invalid(text, from) or #text + 1
    parts[#parts + 1], from = text:sub(from, at - 1), at + 1
  until at > #text
  return table.concat(parts, " ")
end

---@param code integer a code point
---@return string
function unicode.char(code)
  if code < 0x80 then return string.char(code) end
  local rest, first_limit = "", 0x40
  repeat
    rest, code, first_limit = string.char(0x80 + code % 0x40) .. rest, math.floor(code / 0x40), first_limit / 2
  until code < first_limit
  return string.char(0x100 - 2 * first_limit + code) .. rest
end

return unicode
