--- Random expressions that meet the faults of Debian's Lua: `..` whose metamethod moves the stack, and `up[a < b]`.
-- Each comes in a second form with the same meaning, which calls functions instead and so meets neither fault.
local expressions = {}

local random = math.random

--- Defines what the expressions use, and `run(cases)`, which returns the result of each.
-- Plain Lua has strings for our userdata.
expressions.PRELUDE = [[
local function at(depth, f, ...)
  if depth == 0 then return f(...) end
  local result = at(depth - 1, f, ...)
  return result
end
local Text, Box = {}, {}
local function plain(value) return getmetatable(value) == Text and value.text or tostring(value) end
local function join(a, b) return "(" .. plain(a) .. "+" .. plain(b) .. ")" end
local function text(s, way, depth) return setmetatable({ text = s, way = way, depth = depth }, Text) end
local function decimal(s) return perilune and perilune.decimal(s) or s end
local function refusal(s) return perilune and select(2, pcall(perilune.refuse, s, { code = "Refused" })) or s end
local ways = {
  function(depth, a, b) return (at(depth, join, a, b)) end,
  function(depth, a, b) return at(depth, join, a, b) end,
  function(depth, a, b) pcall(at, depth, error) return join(a, b) end,
  function(depth, a, b) for _ = 1, depth do string.rep("garbage", 500) end return join(a, b) end,
  function(depth, a, b) return select(-1, join(a, b), table.unpack({ [depth + 1] = join(a, b) }, 1, depth + 1)) end,
  function(depth, a, b) return text(join(a, b), 1, depth) end,
}
local function concat(a, b)
  local own = getmetatable(a) == Text and a or getmetatable(b) == Text and b
  if not own then return plain(a) .. plain(b) end
  return ways[own.way](own.depth, a, b)
end
Text.__concat = concat
local function lazy(f) return setmetatable({}, { __concat = function(a) return plain(a) .. plain(f()) end }) end
local function box(n, depth) return setmetatable({ n = n, depth = depth }, Box) end
function Box.__lt(a, b) return at(a.depth, function() return a.n < b.n end) end
function Box.__le(a, b) return at(a.depth, function() return a.n <= b.n end) end
function Box.__eq(a, b) return at(a.depth, function() return a.n == b.n end) end
local words, marks = { [true] = "yes", [false] = "no" }, {}
local calls = { [true] = string.upper, [false] = string.reverse }
local function get(t, key) return t[key] end
local function set(t, key, value) t[key] = value end
local function run(cases)
  local results = {}
  for i, case in ipairs(cases) do
    pcall(error) -- lets Lua shrink the stack
    local ok, result = pcall(at, case[1], case[2], case[3])
    results[i] = (ok and "" or "error: ") .. plain(result)
  end
  return table.concat(results, "\n")
end
]]

local function pick(...) return (select(random(select("#", ...)), ...)) end
local function depth() return pick(0, random(0, 8), random(0, 60), random(0, 400)) end
local function word() return ("%q"):format(("abcdefghijklmnopqrstuvwxyz"):rep(2):sub(random(26), random(26, 52))) end

local function comparison()
  local operator = pick("<", "<=", ">", ">=", "==", "~=")
  local function boxed() return ("box(%d, %d)"):format(random(3), depth()) end
  local simple = pick(("n %s %d"):format(operator, random(3)), ("%d.5 %s n"):format(random(3), operator),
    ("%s %s %s"):format(boxed(), operator, boxed()), ("tostring(n) %s '2'"):format(operator))
  return pick("%s", "%s", "(%s)", "not (%s)", "\n%s\n", "n > 1 and %s", "%s or n == 2"):format(simple)
end

local expression

local function leaf()
  local code = pick(word(), tostring(random(99)), ("text(%s, %d, %d)"):format(word(), random(6), depth()),
    ("decimal '%d.25'"):format(random(99)), ("refusal(%s)"):format(word()))
  return code, code
end

-- A decimal takes only texts and numbers, so what follows it is a string.
local function chain(levels)
  local direct, safe = expression(levels - 1)
  for _ = 1, random(4) do
    local left, safe_left = expression(levels - 1)
    if left:find "^decimal" then
      direct, safe = ("plain(%s)"):format(direct), ("plain(%s)"):format(safe)
    end
    direct, safe = ("%s .. %s"):format(left, direct), ("concat(%s, %s)"):format(safe_left, safe)
  end
  return ("(%s)"):format(direct), safe
end

-- The inner expression runs inside a metamethod of the outer one.
local function nested(levels)
  local direct, safe = expression(levels - 1)
  return ("('in' .. lazy(function() return %s end))"):format(direct), ("('in' .. plain(%s))"):format(safe)
end

local function index(levels)
  local key, kind = comparison(), random(3)
  if kind == 1 then return ("words[%s]"):format(key), ("get(words, %s)"):format(key) end
  local direct, safe = expression(levels - 1)
  if kind == 2 then
    return ("calls[%s](plain(%s))"):format(key, direct), ("get(calls, %s)(plain(%s))"):format(key, safe)
  end
  local store = "(function() local v = %s; %s; return plain(get(marks, %s)) end)()"
  return store:format(direct, ("marks[%s] = v"):format(key), key),
    store:format(safe, ("set(marks, %s, v)"):format(key), key)
end

function expression(levels)
  if levels == 0 then return leaf() end
  return pick(leaf, chain, chain, nested, index)(levels)
end

--- Two chunks of `count` cases, to be put after PRELUDE, and the cases of the first.
-- Both chunks return the same text, with a line for each.
function expressions.generate(count)
  local direct, safe = {}, {}
  for i = 1, count do
    local case = ("{ %d, function(n) return %%s end, %d }"):format(depth(), random(3))
    local one, other = pick(chain, index)(random(3))
    direct[i], safe[i] = case:format(one), case:format(other)
  end
  local chunk = "return run {\n%s\n}"
  return chunk:format(table.concat(direct, ",\n")), chunk:format(table.concat(safe, ",\n")), direct
end

return expressions
