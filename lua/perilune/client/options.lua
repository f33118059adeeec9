--- Checks a table of options. A wrong one is a mistake in the program, and is reported with the engine's message.
local contents = require "perilune.client.contents"
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"

local options = {}

local unpack = rawget(table, "unpack") or rawget(_G, "unpack")

---@alias perilune.options.rule fun(value: any, name: string)

---@param lua_type string
---@param expected string
---@return perilune.options.rule
local function of_type(lua_type, expected)
  return function(value, name)
    if type(value) ~= lua_type then failure.misuse("%s: expected %s, got a %s", name, expected, type(value)) end
  end
end

---@param least integer
---@param most integer
---@return perilune.options.rule
local function integer(least, most)
  return function(value, name)
    if type(value) ~= "number" or value % 1 ~= 0 or value < least or value > most then
      failure.misuse("%s: expected an integer from %d to %d, got %s", name, least, most, tostring(value))
    end
  end
end

---@param ... string
---@return perilune.options.rule
local function one_of(...)
  local words = { ... }
  return function(value, name)
    for _, word in ipairs(words) do
      if value == word then return end
    end
    failure.misuse("%s: expected one of %s; got %s", name, table.concat(words, ", "), tostring(value))
  end
end

local text = of_type("string", "a string")
local flag = of_type("boolean", "true or false")
local any_table = of_type("table", "a table")

local function anything() end

---A name in a table is one attribute, even if it looks like a path.
---@param field string
---@param name string
---@param before string what precedes the path in the string form
---@param after string
function options.refuse_path(field, name, before, after)
  if not name:find(".", 1, true) and not name:find "%[.*%]$" then return end
  failure.misuse('%s: "%s" is one name here, and not a path: use the string "%s%s%s" instead of a table. '
    .. "If it is one name, write #name in that string, and pass it in names", field, name, before, name, after)
end

local function projection(value, name)
  if type(value) ~= "table" then return text(value, name) end
  contents.check(value, name)
  for i = 1, #value do
    if type(value[i]) ~= "string" then
      failure.misuse("project: expected attributes' names, got a %s", type(value[i]))
    end
    options.refuse_path("project", value[i], "", "")
  end
end

local function where(value, name)
  if type(value) ~= "table" and type(value) ~= "string" then
    failure.misuse("%s: expected a table or a string, got a %s", name, type(value))
  end
end

local function update(value, name)
  if type(value) ~= "table" then text(value, name) end
end

local function snippets(value, name)
  contents.check(value, name)
  of_type("table", "a list of attributes' names")(value, name)
  for key, attribute in next, value do
    if type(key) ~= "number" or key % 1 ~= 0 or type(attribute) ~= "string" then
      failure.misuse('%s: expected a list of attributes\' names, such as { "Body" }', name)
    end
  end
end

-- The server remembers a token for ten minutes, so no request may be repeated later than that.
local duration = integer(1, 600000)

---@type table<string, perilune.options.rule>
local RULES = {
  condition = text, args = anything, names = any_table, values = any_table, token = text, caller = text,
  returns = one_of("NONE", "ALL_OLD", "UPDATED_OLD", "ALL_NEW", "UPDATED_NEW"),
  on_failure = one_of("ALL_OLD", "ANY", "DUPLICATE", "RETURN"),
  capacity = of_type("table", "a table to add to"),

  project = projection, filter = text, where = where, consistent = flag, descending = flag, unvalidated = flag,
  select = one_of("ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES", "SPECIFIC_ATTRIBUTES", "COUNT"),
  limit = integer(1, 2147483647), page_size = integer(1, 2147483647),
  segment = integer(0, 1000000), segments = integer(1, 1000000),
  after = of_type("table", "a page's last_key"),
  cursor = of_type("string", "the cursor of the page before"), match = one_of("any", "all"), snippets = snippets,

  put = text, update = text, delete = text, check = text, get = text,
  item = any_table, key = any_table, expression = update, raw = flag,

  from = text, wait_ms = integer(0, 600000), force = flag,

  user = text, secret = text, database = text, timeout_ms = duration, silence_ms = integer(1500, 600000),
  tls = flag, tls_ca = text, tls_name = text, route = flag,
  pool_size = integer(1, 1000000), pool_idle_ms = integer(1, 2147483647),
}

---@param names string the options that a method accepts, separated by spaces
---@param only_failures? string[] the values of on_failure, if the method does not accept all
---@param other_rules? table<string, string> for an option that means something else in this method: its rule
---@return fun(given: any): table check returns a copy, because the program may change its table later
function options.accepting(names, only_failures, other_rules)
  local rules = {}
  for name in names:gmatch "%S+" do rules[name] = assert(RULES[other_rules and other_rules[name] or name], name) end
  return function(given)
    local checked = {}
    if given == nil then return checked end
    any_table(given, "options")
    local fields, has_defaults = contents.inherit(given, names)
    for name, value in next, fields do
      if not rules[name] then failure.misuse("there is no option '%s' here; there are: %s", tostring(name), names) end
      rules[name](value, name)
      checked[name] = value
    end
    if checked.on_failure and only_failures then one_of(unpack(only_failures))(checked.on_failure, "on_failure") end
    if checked.on_failure == "RETURN" or checked.on_failure == "ANY" then -- these mean nothing to the server
      checked.on_failure = nil
    end
    if checked.args ~= nil and not has_defaults and not (checked.condition or ""):find "^@." then
      failure.misuse 'args is ignored without a named condition: add condition = "@name", or use values'
    end
    return checked
  end
end

---@param value any
---@param what string
---@return table
function options.table(value, what)
  any_table(value, what)
  return value
end

---The length of a list. Entries that a walk up to that length would skip are a mistake, except the `n` of table.pack().
---@param list table
---@param what string
---@return integer
function options.length(list, what)
  contents.check(list, what)
  local length = #list
  for key, value in next, list do
    local is_element = type(key) == "number" and key % 1 == 0 and key >= 1 and key <= length
    local is_length = key == "n" and type(value) == "number" and value >= length and (length > 0 or value == 0)
    if not is_element and not is_length then failure.misuse("%s: expected a list without holes or names", what) end
  end
  return length
end

return options
