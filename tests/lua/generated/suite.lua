--- Generates tables and programs until they have used the whole vocabulary, and makes modules of them.
local definitions = require "generated.definitions"
local draw = require "generated.draw"
local requests = require "generated.requests"
local values = require "generated.values"
local ways = require "generated.ways"

-- The body of a function (db, run), which returns a line for each result that it has seen. It needs no other file, so
-- EVAL can run it too. Messages are left out, because they name lines of the source.
local BODY = [[
local A, B, seen = run.key .. "a", run.key .. "b", {}
local function text(digit, bytes) return digit .. ("x"):rep(bytes - 2) .. digit end
local function show(value)
  local kind, parts = value ~= nil and (perilune.type(value) or "M"), {}
  if kind == "M" or kind == "L" or kind == "SS" or kind == "NS" or kind == "BS" then
    for name, member in pairs(value) do
      if name ~= "message" and name ~= "Migrated" then
        parts[#parts + 1] = (#kind == 1 and name .. "=" or "") .. show(member)
      end
    end
    table.sort(parts)
    return "{" .. table.concat(parts, " ") .. "}"
  end
  local shown = value == A and "A" or value == B and "B" or kind == "NULL" and kind or tostring(value)
  return #shown <= 40 and shown or shown:sub(1, 3) .. "(" .. #shown .. ")" .. shown:sub(-3)
end
local function see(result, why, code, details)
  local is_refusal = code == "ConditionalCheckFailedException" or code == "TransactionCanceledException"
  if why and not is_refusal then error(why, 2) end
  seen[#seen + 1] = is_refusal and code .. " " .. show(details) or show(result)
end
local function see_unordered(found, why)
  local items = {}
  for _, list in pairs(assert(not why and found, why)) do
    for _, item in ipairs(list) do items[#items + 1] = show(item) end
  end
  table.sort(items)
  seen[#seen + 1] = table.concat(items, " ")
end
%s
return table.concat(seen, "\n")]]

local HEAD = 'local site, programs = require "lib.site", require "lib.programs"\nreturn '

local FILES = {
  ["fixed.lua"] = [[return { table = "Fixed", partition_key = "P:S", sort_key = "N:N", indexes = {
    ByG = { partition_key = "G:S", sort_key = "N:N" },
    ByText = { text = { P = 2, G = 1, Tags = 1 }, filters = { "G:S", "V:N" } },
    Near = { vector = "At", dimensions = 2, distance = "euclidean", filters = { "G:S", "V:N" } } } }]],
  ["calls.lua"] = 'return { table = "Calls", partition_key = "Owner:S", schedule = true }',
  ["sessions.lua"] = 'return { table = "Sessions", sessions = true }',
  ["notes.lua"] = [[return { table = "Notes", partition_key = "Key:S",
    procedures = { echo = function(_, args) return args end } }]],
}

local function as_function(statements) return "function(db, run)\n" .. BODY:format(statements) .. "\nend" end

local function compile(statements)
  return assert(load('local perilune = require "perilune" return ' .. as_function(statements), "=program"))()
end

--- A procedure runs directly after a call that has needed a dry run. A scan keeps it on a worker.
local PROCEDURE = [[function(db, run)
  if not run.key then return db:delete("Notes", { Key = "none" }, { returns = "ALL_OLD" }) and "" end
  if run.on_worker then db:count("Fixed", nil, { limit = 1, unvalidated = true }) end
  if not run.repeats then return program(db, run) end
  local function look() return program(db, run) .. db:count("Fixed", nil, { filter = "V = 1" }) end
  local first, ends = look(), os.clock() + 0.01
  while os.clock() < ends do
    if look() ~= first then return "two states" end
  end
  return "one state"
end]]

local function add_program(suite, id)
  local program = requests.program(suite.tables, id)
  program.id, program.source = id, as_function(program.statements)
  program.run, program.seed = compile(program.statements), compile(program.seeds)
  suite.files[("lib/p%d.lua"):format(id)] = "return " .. program.source
  suite.files[("p%d.lua"):format(id)] = ('local program = require "lib.p%d"\nreturn { procedures = { p%d = %s } }')
    :format(id, id, definitions.procedure(PROCEDURE))
  return program
end

--- A way with a trigger has a table of its own, in which each new item starts a run.
local function add_way(files, way)
  if way.job then
    files[way.id .. ".lua"] = HEAD ..
      ("{ jobs = { %s = %s } }"):format(way.id, definitions.job(way.job))
  elseif way.trigger then
    local given = setmetatable({ filter = false, paused = false }, { __index = way.trigger })
    files[way.id .. ".lua"] = "local has_failed = {}\n" .. HEAD ..
      ('{ table = %q, partition_key = "key:S", stream = "new_image", triggers = { start = %s } }')
      :format(way.id, definitions.trigger(given))
  end
end

--- The result has `files`, `tables`, at least `count` `programs`, and `fill_fixed(db, run)`.
return function(vocabulary, seed, count)
  draw.begin(vocabulary, seed)
  local files, puts, requires = {}, {}, {}
  local suite = { files = files, tables = draw.until_used(definitions.LISTS_OF_TABLES, count // 5, definitions.table) }
  for name, source in pairs(FILES) do files[name] = source end
  for _, each in ipairs(suite.tables) do
    files[each.name .. ".lua"] = 'local site = require "lib.site"\nreturn ' .. each.source
  end
  files["route.lua"] = ("return { procedures = { any_route = %s } }"):format(definitions.route())
  for _, way in ipairs(ways) do add_way(files, way) end
  for n = 1, 8 do
    puts[n] = ('assert(db:put("Fixed", %s))'):format(values.item(('P = "f%d", N = %d'):format(n % 5, n)))
  end
  suite.fill_fixed = compile(table.concat(puts, "\n"))
  suite.programs = draw.until_used(nil, count, function(id) return add_program(suite, id) end)
  for id in ipairs(suite.programs) do requires[id] = ('(require "lib.p%d")'):format(id) end
  files["lib/programs.lua"] = "return { " .. table.concat(requires, ", ") .. " }"
  return suite
end
