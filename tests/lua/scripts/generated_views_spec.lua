--- Generated programs that only read must give the same results for a view as for a plain copy of its item.
local perilune = require "perilune"
local scratch = require "scratch"

local SEED = tonumber(os.getenv "PL_SEED" or "") or os.time()
local ROUNDS = tonumber(os.getenv "PL_ROUNDS" or "") or os.getenv "PL_QUICK" and 6 or 100
local PROGRAMS = 400

local NAMES = { "a", "b", "has", "n", "1" }

local function pick(list) return list[math.random(#list)] end

local function random_value(depth)
  local kind, value = math.random(depth == 0 and 2 or 7), {}
  if kind == 1 then return pick { 0, 1, 2, 2.5, "", "a", "b" } end
  if kind == 2 then
    return pick { "x", true, false, perilune.null, perilune.binary "a", perilune.decimal "0.12345678901234567890123" }
  end
  if kind == 3 then return perilune.set(pick { { "a" }, { "a", "b", "c" }, { 1, 2, 2.5 }, { perilune.binary "a" } }) end
  if kind <= 5 then
    for i = 1, pick { 0, 1, 3, 11 } do value[i] = random_value(depth - 1) end
    return perilune.list(value)
  end
  for _ = 1, math.random(0, 4) do value[pick(NAMES)] = random_value(depth - 1) end
  return value
end

-- `show` does not depend on the order of a walk, which Lua leaves open.
local PRELUDE = [[
  local function show(v, ...)
    if select("#", ...) > 0 then return show(v) .. ", " .. show(...) end
    if type(v) ~= "table" then return type(v) == "function" and "function" or type(v) .. ":" .. tostring(v) end
    local parts = {}
    for key, inner in pairs(v) do parts[#parts + 1] = show(key) .. "=" .. show(inner) end
    table.sort(parts)
    return tostring(perilune.type(v)) .. "{" .. table.concat(parts, " ") .. "}"
  end
  local function collect(...) local all = {} for key, inner in ... do all[key] = inner end return all end
  local function deep_copy(v)
    if type(v) ~= "table" then return v end
    local copy, metatable = {}, getmetatable(v)
    for key, inner in pairs(v) do copy[key] = deep_copy(inner) end
    return setmetatable(copy, metatable)
  end
  local function shallow_copy(v)
    return table.move(v, 1, rawlen(v), 1, setmetatable({}, getmetatable(v)))
  end
  local function twice(step, state) collect(step, state) return collect(step, state) end
  local function count_products(v)
    local count, step = 0, pairs(v)
    for _ in step, v do for _ in step, v do count = count + 1 end end
    return count
  end
  local function count_known(v)
    local seen, count = {}, 0
    for _, inner in pairs(v) do seen[inner] = true end
    for key in next, v do count = count + (type(v[key]) == "table" and seen[v[key] ] and 1 or 0) end
    return count
  end
  local function get_raw(v, key) return (key ~= "has" or perilune.type(v) == "M") and rawget(v, key) end
  local function read_twice(v, key)
    local a, b = v[key], v[key]
    return a == b, tostring(a) == tostring(b), type(a) == "table" and rawequal(a, b) and ({ [a] = 1 })[b]
  end
  local function run(programs, item)
    local results = {}
    for i, program in ipairs(programs) do
      local outcome = table.pack(pcall(program, item))
      results[i] = outcome[1] and show(outcome.n, table.unpack(outcome, 2, outcome.n)) or "error"
    end
    return results
  end]]

local GRAMMAR = {
  key = { "'a'", "'b'", "'has'", "'n'", "'1'", "1", "2", "10", "0", "-1", "2.0", "20 / 2", "1.5", "0/0", "true", "{}",
    "2^53", "math.mininteger", "perilune.decimal(1)" },
  index = { "1", "2", "3", "9", "1.0", "4 / 2" },
  value = { "item", "item.M", "item.L", "item.M[$key]", "item.L[$index]", "item.L[$index]", "item.L[$index][$index]",
    "item.L[$index][$key]", "item.Numbers", "item.Words", "item.Empty", "item.Set", "item.Date" },
  expression = {
    "$value", "$value[$key]", "type($value)", "perilune.type($value)", "getmetatable($value)", "rawlen($value)",
    "get_raw($value, $key)", "collect(pairs($value))", "collect(ipairs($value))", "collect(next, $value)",
    "collect(pairs {}, $value)", "collect(pairs($value), $value or 1)", "twice(pairs($value))",
    "count_products($value)",
    "count_known($value)", "next($value) == nil", "next(item.Numbers, $index // 1 | 0)",
      "select('#', next(item.Empty))",
    "deep_copy($value)", "shallow_copy($value)", "perilune.copy($value)", "perilune.copy { $value, x = $value }",
    "table.concat($value, ',')", "table.concat($value, ',', $index)", "table.unpack($value)",
    "table.unpack($value, $index, $index)", "table.move($value, 1, $index, 2, {})", "math.max(table.unpack($value))",
    "perilune.json.encode($value)", "perilune.json.encode(deep_copy($value))", "('a b n'):gsub('%a', $value)",
    "tostring($value):match '^table'",
    "perilune.set($value)", "perilune.list(perilune.copy($value))", "$value:has($key)", "os.time($value or 1)",
    "select(2, pcall(perilune.refuse, item.Refusal)).data", "setmetatable({}, { __index = $value })[$key]",
    "read_twice(item.L, $index)", "read_twice(item.M, $key)",
    "#item.L, #item.Empty, #item.Set, item.Numbers[(#item.Numbers + 1) / 2]",
  },
}

-- docs/reference/lua.md lists the differences. The programs avoid them, and only rocks get this one.
local ONLY_IN_ROCKS = "#$value"

local function expand(text)
  return (text:gsub("%$(%a+)", function(symbol) return expand(pick(GRAMMAR[symbol])) end))
end

local function random_item()
  local item = { Id = 1, M = {}, L = {}, Numbers = { 10, 20, 90 }, Words = { a = "A", n = 1 }, Empty = perilune.list(),
    Set = perilune.set { "a", "b" }, Refusal = { code = "c", data = { 1 } },
    Date = os.date("*t", 1800000000) } -- complete, so that os.time changes nothing
  for _, name in ipairs(NAMES) do item.M[name] = random_value(2) end
  for i = 1, 10 do item.L[i] = random_value(2) end
  return item
end

local function compare(path, extra)
  local differences, successes = {}, 0
  math.randomseed(SEED)
  for _ = 1, ROUNDS do
    local programs = {}
    for i = 1, PROGRAMS do
      local expression = extra and i % 10 == 0 and extra or pick(GRAMMAR.expression)
      programs[i] = ("function(item) return %s end"):format(expand(expression))
    end
    local db = scratch.open { memory = true, log = "off", script_time_ms = 60000, scripts = scratch.scripts {
      [path] = ("%s return function(item) return run({ %s }, item) end"):format(PRELUDE, table.concat(programs, ",\n")),
      ["things.lua"] = [[local run = require "lib.programs"
        return { table = "Things", partition_key = "Id:N", before_write = function(_, new)
          return { Id = new.Id, View = run(new), Copy = run(perilune.copy(new)) }
        end }]],
    } }
    assert(db:put("Things", random_item()))
    local results = db:get("Things", { Id = 1 })
    for i, program in ipairs(programs) do
      if results.Copy[i] ~= "error" then successes = successes + 1 end
      if results.View[i] ~= results.Copy[i] then
        differences[#differences + 1] = ("%s\n  view: %s\n  copy: %s"):format(program, results.View[i], results.Copy[i])
      end
    end
    scratch.clean()
  end
  local shown = table.concat(differences, "\n", 1, math.min(#differences, 20))
  assert(#differences == 0, ("PL_SEED=%d\n%s"):format(SEED, shown))
  assert.is_true(successes > ROUNDS * PROGRAMS / 2)
end

describe("a view reads like a plain copy of its item", function()
  after_each(scratch.clean)

  it("in an own file", function() compare "lib/programs.lua" end)
  it("in a rock", function() compare("lua_modules/share/lua/5.4/lib/programs.lua", ONLY_IN_ROCKS) end)
end)
