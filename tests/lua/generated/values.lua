--- Generators of values, items and expressions. Each attribute but X has one type, so every expression is valid.
local draw = require "generated.draw"

local values = {}

local SIZES = { 3, 3, 3, 20, 20, 20, 20, 60, 60, 60, 130, 130, 130, 300, 300, 1000, 1000, 5000, 20000, 100000 }

--- Two local indexes may each hold a copy of an item, and the three must fit into 400 KB. So only Text is ever large.
local ANY_BYTES_MAX = 20000

function values.text(bytes_max)
  local size = math.min(draw.pick(SIZES), bytes_max or math.maxinteger)
  return ("text(%d, %d)"):format(math.random(9), size - math.random(0, size // 8))
end

function values.number() return draw.pick { "0", "1", "-1", "7", "40", "2.5", "12345678901234567" } end

local function tags() return ('perilune.set { "t%d", %s }'):format(math.random(2), values.text(300)) end

local function list() return ("{ %s, %s }"):format(values.text(5000), values.number()) end

local TYPES = {
  S = function() return values.text(ANY_BYTES_MAX) end,
  N = { values.number, 'perilune.decimal "0.12345678901234567890123"' },
  B = function() return ("perilune.binary(%s)"):format(values.text(ANY_BYTES_MAX)) end,
  BOOL = { "true", "false" },
  NULL = "perilune.null",
  M = function() return ("{ Inner = %s }"):format(values.any()) end,
  L = { list, "perilune.list {}" },
  SS = tags,
  NS = "perilune.set { 1, 2.5 }",
  BS = 'perilune.set { perilune.binary "a", perilune.binary "b" }',
}

--- The arguments before the zone. Berlin's clocks skip or repeat these times.
local TIME_ARGUMENTS = {
  parse = { '"2027-03-28 02:30"', '"2027-10-31T02:30:00.25"' },
  format = { "1824942600", "1824946200.5" },
  fields = "1824946200",
  make = "{ year = 2027, month = 10, day = 31, hour = 2, offset = 3600 }",
  add = "1806111000, { days = 1, minutes = 5 }",
}

local function date()
  local arguments, name = draw.one("perilune.time", TIME_ARGUMENTS)
  return ("perilune.time.%s(%s, %q)"):format(name, arguments, draw.pick { "Europe/Berlin", "Asia/Kathmandu", "UTC" })
end

function values.any() return draw.one_in(6) and date() or (draw.one("type", TYPES)) end

--- An item with the key attributes `key`. No two items of a partition key have the same U.
function values.item(key)
  local fields = { key, ("U = %q"):format(key) }
  for _, field in ipairs {
    "V = " .. values.number(), ('G = "g%d"'):format(math.random(2)), "Text = " .. values.text(), "Tags = " .. tags(),
    "List = " .. list(), ("At = { %d, %d }"):format(math.random(99), math.random(99)), "Expires = 9000000000",
  } do
    fields[#fields + 1] = not draw.one_in(4) and field or nil
  end
  fields[#fields + 1] = draw.one_in(2) and "X = " .. values.any() or nil
  return "{ " .. table.concat(fields, ", ") .. " }"
end

-- Expressions

local function used_in(place, source) return function(wanted) return wanted == place and source end end

local FUNCTIONS = {
  attribute_exists = used_in("condition", "attribute_exists(#text)"),
  attribute_not_exists = used_in("condition", "attribute_not_exists(X.Inner)"),
  attribute_type = used_in("condition", 'attribute_type(V, "N")'),
  begins_with = used_in("condition", "NOT begins_with(#text, :text)"),
  contains = used_in("condition", 'contains(Tags, "t1")'),
  size = used_in("condition", "size(#text) > :number"),
  if_not_exists = used_in("update", "V = if_not_exists(V, 0) + :number"),
  list_append = used_in("update", "#list = list_append(if_not_exists(#list, :list), :list)"),
}

function values.condition()
  local first = draw.one("function", FUNCTIONS, "condition")
  local rest = draw.pick { "", "", " OR V BETWEEN 0 AND 9", " AND X <> :any", " OR V IN (1, :number)" }
  return ("%q"):format(first .. rest)
end

local CLAUSES = {
  set = {
    function() return ("{ Text = %s, V = %s }"):format(values.text(), values.number()) end,
    function() return ('{ X = %s, G = "g3" }'):format(values.any()) end,
  },
  remove = { '{ "At" }', '{ "U", "Expires" }' },
  add = { "{ Hits = 1 }", function() return ("{ Hits = %s, Marks = %s }"):format(values.number(), tags()) end },
  delete = function() return ("{ Tags = %s }"):format(tags()) end,
}

local CLAUSES_IN_TEXT = {
  set = function()
    return draw.one("function", FUNCTIONS, "update") .. draw.pick { "", ", #text = :text, X = :any" }
  end,
  remove = { "G", "U, Expires" },
  add = { "Hits 1", "Hits :number, Marks :tags" },
  delete = "Tags :tags",
}

--- The changes of an update, as a table or as an expression.
function values.changes()
  local is_table, clauses, has = draw.one_in(2), {}, {}
  for _ = 1, math.random(3) do
    local source, word = draw.one(is_table and "clause" or "clause in text", is_table and CLAUSES or CLAUSES_IN_TEXT)
    if not has[word] then clauses[#clauses + 1] = (is_table and word .. " = " or word:upper() .. " ") .. source end
    has[word] = true
  end
  return is_table and "{ " .. table.concat(clauses, ", ") .. " }" or ("%q"):format(table.concat(clauses, " "))
end

local PLACEHOLDERS = {
  ["#text"] = '"Text"', ["#list"] = '"List"', ["#g"] = '"G"', [":a"] = "A", [":b"] = "B", [":g"] = '"g1"',
  [":text"] = values.text, [":number"] = values.number, [":any"] = values.any, [":list"] = list, [":tags"] = tags,
}

--- The `names` (for the sign "#") or the `values` (for ":") of a request with these options.
function values.placeholders(sign, options)
  local fields, has = {}, {}
  for _, option in ipairs { "expression", "condition", "filter", "project", "where" } do
    for name in (options[option] or ""):gmatch(sign .. "(%l+)") do
      local value = PLACEHOLDERS[sign .. name]
      if not has[name] then fields[#fields + 1] = name .. " = " .. (type(value) == "string" and value or value()) end
      has[name] = true
    end
  end
  return #fields > 0 and "{ " .. table.concat(fields, ", ") .. " }"
end

return values
