--- Generators of a program's statements, one for each method of `db`.
--
-- A program has two tables, with the partition keys A and B to itself. Reads that would see the items of other
-- programs go to the table Fixed, which nobody changes.
local draw = require "generated.draw"
local OPTIONS = require "generated.options"
local values = require "generated.values"

local requests = {}

--- The place of one of the program's items. It is often the last one again, so that reads meet earlier writes.
local function place_in(program)
  if not program.last or draw.one_in(2) then program.last = math.random(#program.places) end
  return program.places[program.last]
end

--- Up to three different places.
local function places_in(program)
  local places = { place_in(program) }
  for i = 1, math.random(0, 2) do places[i + 1] = program.places[(program.last + i - 1) % #program.places + 1] end
  return places
end

local function key_of(place) return "{ " .. place.key .. " }" end

local function request(method, given, ...)
  given.method = method
  return ("db:%s(%s, %s)"):format(method, table.concat({ ... }, ", "), (draw.fields("db:" .. method, OPTIONS, given)))
end

local function see(source) return "see(" .. source .. ")" end

local function of_item(method, place, subject, changes)
  return see(request(method, { expression = changes }, place.table, subject, changes))
end

local function get(place) return of_item("get", place, key_of(place)) end

local function write(method)
  return function(program)
    local place = place_in(program)
    local subject = method == "put" and values.item(place.key) or key_of(place)
    return of_item(method, place, subject, method == "update" and values.changes() or nil) ..
      (draw.one_in(3) and "" or "\n" .. get(place))
  end
end

-- Queries and scans

local function bound(name) return function(key) return key ~= "U" and ("perilune.%s(2)"):format(name) end end

local RANGES = {
  eq = function(key) return key ~= "U" and "1" end,
  lt = bound "lt", le = bound "le", gt = bound "gt", ge = bound "ge",
  between = function(key) return key ~= "U" and "perilune.between(1, 7)" end,
  begins_with = function(key) return key == "U" and 'perilune.begins_with "P"' end,
}

local function query(method, program)
  local place = place_in(program)
  local index = draw.one_in(2) and place.definition.local_indexes[math.random(2)]
  local given = { source = index and ('%s .. "/By%s"'):format(place.table, index) or place.table, is_index = index }
  local sort_key = index or "N"
  if index then given.filter = draw.one_in(2) and '"N <> :number"' end -- the index may lack all other attributes
  if draw.one_in(6) then
    given = { source = '"Fixed/ByG"', where = '{ G = "g1" }', is_index = true, unvalidated = "true",
      consistent = false }
  elseif draw.one_in(2) then
    given.where = ("{ P = %s, %s = %s }"):format(place.P, sort_key, (draw.one("range", RANGES, sort_key)))
  else
    given.where = draw.pick { ("{ P = %s }"):format(place.P), ('"P = :%s"'):format(place.P:lower()) }
  end
  return request(method, given, given.source, given.where)
end

local function scan(method, ...)
  local is_index = draw.one_in(2)
  local given = { source = is_index and '"Fixed/ByG"' or '"Fixed"', is_index = is_index, unvalidated = "true" }
  if is_index then given.consistent = false end
  return request(method, given, given.source, ...)
end

-- Batches and transactions

local BATCH = { put = function(place) return values.item(place.key) end, delete = key_of }

--- `entry(places)` gives the part of a batch for one table.
local function batch(method, program, entry)
  local by_table, parts = {}, {}
  for _, place in ipairs(places_in(program)) do
    if not by_table[place.table] then by_table[place.table], parts[#parts + 1] = {}, place.table end
    table.insert(by_table[place.table], place)
  end
  for i, name in ipairs(parts) do
    parts[i] = ("[%s] = { %s }"):format(name, table.concat(entry(by_table[name]), ", "))
  end
  return request(method, {}, "{ " .. table.concat(parts, ", ") .. " }")
end

local function keys_of(places)
  local keys = {}
  for i, place in ipairs(places) do keys[i] = key_of(place) end
  return keys
end

local function writes_of(places)
  local by_kind, kinds = {}, {}
  for _, place in ipairs(places) do
    local source, kind = draw.one("batch", BATCH, place)
    if not by_kind[kind] then by_kind[kind], kinds[#kinds + 1] = {}, kind end
    table.insert(by_kind[kind], source)
  end
  for i, kind in ipairs(kinds) do kinds[i] = ("%s = { %s }"):format(kind, table.concat(by_kind[kind], ", ")) end
  return kinds
end

local function action(name, required)
  return function(place, only_gets)
    if only_gets ~= (name == "get") then return nil end
    local given = required and required(place) or {}
    given[name], given.key = place.table, key_of(place)
    return draw.fields("action " .. name, OPTIONS, given)
  end
end

local ACTIONS = {
  put = action("put", function(place) return { item = values.item(place.key) } end),
  update = action("update", function() return { expression = values.changes() } end),
  check = action("check", function() return { condition = draw.pick { '"@differs"', values.condition() } } end),
  delete = action "delete",
  get = action "get",
}

local function transact(program)
  local actions, only_gets, given = {}, draw.one_in(4), {}
  for i, place in ipairs(places_in(program)) do actions[i] = draw.one("action", ACTIONS, place, only_gets) end
  if only_gets then given.token = false end
  return see(request("transact", given, "{\n  " .. table.concat(actions, ",\n  ") .. " }"))
end

--- A scan or search keeps a procedure on a worker, so only some programs have one.
local function on_worker(generator) return function(program) return program.scans and generator() end end

--- A cursor belongs to one search, so a second page repeats the options of the first.
local function search_text()
  local text = draw.pick { '"g1 g2 f"', '"f1 g"', [['"g2" f3']] }
  local given = { method = "search", unvalidated = "true", after = "cursor" }
  local page = ('db:search("Fixed/ByText", %s, %s)'):format(text, (draw.fields("db:search of a text", OPTIONS, given)))
  return ("do local hits, cursor\nfor _ = 1, 2 do hits, cursor = assert(%s) see(hits) end end"):format(page)
end

local METHODS = {
  put = write "put",
  update = write "update",
  delete = write "delete",
  get = function(program) return get(place_in(program)) end,
  query = function(program) return ("for item in %s do see(item) end"):format(query("query", program)) end,
  query_page = function(program) return see(query("query_page", program)) end,
  scan = on_worker(function() return ("for item in %s do see(item) end"):format(scan "scan") end),
  scan_page = on_worker(function() return see(scan "scan_page") end),
  count = {
    function(program) return see(query("count", program)) end,
    on_worker(function() return see(scan("count", "nil")) end),
  },
  search = {
    on_worker(function() return see(request("search", { unvalidated = "true" }, '"Fixed/Near"', "{3, 4}")) end),
    on_worker(search_text),
  },
  batch_get = function(program) return ("see_unordered(%s)"):format(batch("batch_get", program, keys_of)) end,
  batch_write = function(program) return see(batch("batch_write", program, writes_of)) end,
  transact = function(program) return transact(program) .. "\n" .. transact(program) end,
  call = function()
    local args = ("{ value = %s }"):format(values.any())
    return see(("run.may_call and assert(%s) or %s"):format(request("call", {}, '"echo"', args), args))
  end,
  open_session = 'see(not run.is_transaction and 48 or #db:open_session("ann", 60))', -- a client lacks it
  schedule = 'see(not run.is_transaction and "k" or db:schedule("echo", {}, { owner = "o", key = "k", at = 9e10 }))',
  unschedule = 'see(not run.is_transaction or db:unschedule("echo", { owner = "o", key = "k" }))',
  wait = "if run.may_wait then db:wait() end",
}

local READS = { "get", "query", "query_page", "scan", "scan_page", "count", "batch_get" }

--- In a way that only returns what it has seen, such a program needs no `unvalidated`, and then reads one state.
local function read_only(program)
  local generator = METHODS[draw.pick(READS)]
  if type(generator) == "table" then generator = draw.pick(generator) end
  return (generator(program):gsub("unvalidated = true", "unvalidated = not run.only_returns"))
end

--- A program for two of the tables: its `statements`, those that put its first items (`seeds`), and its `tables`.
function requests.program(tables, id)
  local first, second = tables[id % #tables + 1], draw.pick(tables)
  local program, seeds, statements = { places = {}, scans = id % 2 == 0 }, {}, {}
  for i = 1, 6 do
    local definition, P = i <= 3 and first or second, i <= 3 and "A" or "B"
    local key = ("P = %s, N = %d"):format(P, i % 3 + 1)
    program.places[i] = { definition = definition, table = definition.table, P = P, key = key }
    if not draw.one_in(5) then
      seeds[#seeds + 1] = ("assert(db:put(%s, %s))"):format(definition.table, values.item(key))
    end
  end
  for i = 1, math.random(4, 12) do
    statements[i] = id % 6 == 2 and read_only(program) or draw.one("method", METHODS, program)
  end
  return { statements = table.concat(statements, "\n"), seeds = table.concat(seeds, "\n"), tables = { first, second },
    only_reads = id % 6 == 2 }
end

return requests
