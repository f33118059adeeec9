--- Generators of the options of requests and of a transaction's actions. Beside the other options, a generator sees
-- `method`, an update's `expression`, and for reads `source`, `where` and `is_index`.
local draw = require "generated.draw"
local values = require "generated.values"

local always = draw.always

local function of_update(source) return function(o) return o.method == "update" and source end end

local RETURNS = {
  NONE = '"NONE"', ALL_OLD = '"ALL_OLD"', ALL_NEW = of_update '"ALL_NEW"', UPDATED_OLD = of_update '"UPDATED_OLD"',
  UPDATED_NEW = of_update '"UPDATED_NEW"',
}

local function of_write(source) return function(o) return o.method ~= "call" and o.method ~= "get" and source end end

local ON_FAILURE = { ALL_OLD = of_write '"ALL_OLD"', ANY = of_write '"ANY"', RETURN = '"RETURN"',
  DUPLICATE = function(o) return o.method ~= "get" and '"DUPLICATE"' end }

--- A program goes on after a refusal only with this option, and a plain write must not have it.
local function on_failure(o)
  local is_due = o.condition or (o.method == "call" or o.method == "get") and draw.one_in(3)
  return is_due and draw.one("on_failure", ON_FAILURE, o)
end

local SELECT = {
  ALL_ATTRIBUTES = function(o) return not o.project and '"ALL_ATTRIBUTES"' end,
  ALL_PROJECTED_ATTRIBUTES = function(o) return not o.project and o.is_index and '"ALL_PROJECTED_ATTRIBUTES"' end,
  SPECIFIC_ATTRIBUTES = function(o) return o.project and '"SPECIFIC_ATTRIBUTES"' end,
  COUNT = function(o) return not o.project and '"COUNT"' end,
}

--- The last key of a first page.
local function after(o)
  if o.where then
    return o.where:find "^{" and ("db:query_page(%s, %s, { limit = 1, descending = %s, unvalidated = true }).last_key")
      :format(o.source, o.where, o.descending)
  end
  return ("db:scan_page(%s, { limit = 2, segment = %s, segments = %s, unvalidated = true }).last_key")
    :format(o.source, o.segment or "nil", o.segments or "nil")
end

return {
  condition = { '"@differs"', values.condition },
  args = always(function(o) return o.condition == '"@differs"' and ("{ text = %s }"):format(values.text()) end),
  names = always(function(o) return values.placeholders("#", o) end),
  values = always(function(o) return values.placeholders(":", o) end),
  returns = function(o) return draw.one("returns", RETURNS, o) end,
  on_failure = always(on_failure),
  capacity = "{}",
  project = { { '{ "Text", "V", "U" }', '{ "X", "Tags", "List" }' }, '"#text, #list[0], X.Inner, Hits"' },
  select = function(o) return draw.one("select", SELECT, o) end,
  filter = values.condition,
  where = { '{ G = "g1" }', '"#g = :g OR V > :number"' },
  limit = { "1", "2", "5" },
  page_size = { "1", "2" },
  descending = function(o) return o.where and "true" end,
  consistent = { "true", "false" },
  unvalidated = "true",
  after = after,
  match = { '"any"', '"all"' },
  snippets = '{ "G", "Tags" }',
  segment = always(function(o) return o.segments and draw.pick { "0", "1" } end),
  segments = "2",
  token = "not run.is_transaction and perilune.id() or nil",
  wait_ms = "0",
}
