--- Assertions for the cases that also run where busted does not: in Lua 5.1 and in nginx.
local next = require "perilune.portable.next"
local perilune = require "perilune"

local check = {}

--- One text for equal values, with their types. Sets have no order.
function check.dump(value)
  local kind = perilune.type(value)
  if kind == "N" then return "N" .. tostring(perilune.decimal(value)) end
  if kind == "S" or kind == "B" then return kind .. ("%q"):format(tostring(value)) end
  if kind == nil or kind == "BOOL" then return tostring(value) end
  if kind == "NULL" then return kind end
  local parts = {}
  for key, part in next, value do
    parts[#parts + 1] = ((kind == "M" or kind == "L") and ("%q="):format(tostring(key)) or "") .. check.dump(part)
  end
  table.sort(parts)
  return kind .. "{" .. table.concat(parts, ",") .. "}"
end

function check.same(expected, got)
  if check.dump(expected) ~= check.dump(got) then
    error(("expected %s\n     got %s"):format(check.dump(expected), check.dump(got)), 2)
  end
end

--- The results must be nil, a message that contains `text`, and `code`.
function check.fails(code, text, result, message, got)
  if result ~= nil or got ~= code or not message:find(text, 1, true) then
    error(("expected %s: %s\n     got %s, %s: %s"):format(code, text, tostring(result), tostring(got),
      tostring(message)), 2)
  end
end

--- `action` must be on one line, and raise an error there that contains `text`.
function check.raises(text, action)
  local ok, message = pcall(action)
  local source = debug.getinfo(action, "S")
  local place = ("%s:%d: "):format(source.short_src, source.linedefined)
  if ok or message:sub(1, #place) ~= place or not message:find(text, 1, true) then
    error(("expected %s%s\n     got %s"):format(place, text, tostring(message)), 2)
  end
end

--- The attribute `name` of each item of an iterator.
function check.collect(name, iterator)
  local list = perilune.list()
  for item in iterator do list[#list + 1] = item[name] end
  return list
end

return check
