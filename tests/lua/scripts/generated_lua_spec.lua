--- Generated Lua must give the same results in a module as in the interpreter that runs this test.
local programs = require "lua_programs"
local scratch = require "scratch"

local SEED = tonumber(os.getenv "PL_SEED" or "") or os.time()
local ROUNDS = tonumber(os.getenv "PL_ROUNDS" or "") or os.getenv "PL_QUICK" and 5 or 100

-- The differences that docs/reference/lua.md lists: patterns for a case, Lua's line and the sandbox's line.
local MEANT = {
  { "", "^error <", "^error <" },
  { "call%(getmetatable, '", "", "1=false" },
  { "call%(string.format", "^error .*number expected, got table", "" },
  { "call%(string.format", "^error .*no literal form", "" },
  { "call%(table.concat", "^error .*#1 .*table expected", "1=<>" },
  { "call%(table.move", "^error .*#1 .*table expected", "" },
  { "call%(table.sort", "", "^error .*function expected" },
}

local function is_meant(case, expected, got)
  for _, meant in ipairs(MEANT) do
    if case:find(meant[1]) and expected:find(meant[2]) and got:find(meant[3]) then return true end
  end
  return false
end

local function run_here(text)
  local globals = setmetatable({}, { __index = _G })
  globals._G = globals
  return assert(load(text, "@lib/main.lua", "t", globals))()()
end

local function compare(generate, count)
  local differences, successes = {}, 0
  math.randomseed(SEED)
  for _ = 1, ROUNDS do
    local cases = {}
    for i = 1, count do cases[i] = ("function() %s end"):format(generate()) end
    local text = ("%s return function() return run { %s } end")
      :format(programs.PRELUDE, table.concat(cases, ",\n"))
    local expected = run_here(text)
    -- The programs assign globals, which a module's own file may not.
    local files = { ["lib/main.lua"] = text, ["run.lua"] = 'return { procedures = { run = require "lib.main" } }' }
    local got = assert(scratch.open { memory = true, scripts = scratch.scripts(files) }:call "run")
    for i, case in ipairs(cases) do
      if not expected[i]:find "^error" then successes = successes + 1 end
      if expected[i] ~= got[i] and not is_meant(case, expected[i], got[i]) then
        differences[#differences + 1] = ("%s\n  Lua:     %s\n  sandbox: %s"):format(case, expected[i], got[i])
      end
    end
    scratch.clean()
  end
  assert(#differences == 0, ("PL_SEED=%d\n%s"):format(SEED, table.concat(differences, "\n")))
  assert.is_true(successes > ROUNDS * count / 2)
end

describe("the sandbox agrees with Lua", function()
  after_each(scratch.clean)

  it("on calls of the standard functions", function() compare(programs.call, 1000) end)
  it("on programs", function() compare(programs.program, 40) end)
end)
