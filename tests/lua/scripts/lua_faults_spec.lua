--- Modules and EVAL get the right results under a Lua that has faults, as that of Debian 12 and 13.
local expressions = require "faulty_expressions"
local lfs = require "lfs"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local SEED = tonumber(os.getenv "PL_SEED" or "") or os.time()
local ROUNDS = tonumber(os.getenv "PL_ROUNDS" or "") or os.getenv "PL_QUICK" and 3 or 100
local CASES = 40
local SOUND_LUA = "build/lua-sound/bin/lua" -- where ./dev installs it
local PATIENT = { "--script-time-ms", "60000", "--trigger-time-ms", "60000" }

local function as_module(code) return ("return { procedures = { run = function() %s end } }"):format(code) end

local function call_embedded(code)
  local scripts = scratch.scripts { ["main.lua"] = as_module(code) }
  return scratch.open { memory = true, scripts = scripts, script_time_ms = 60000, trigger_time_ms = 60000 }:call "run"
end

local function lines_of(text)
  local lines = {}
  for line in (text .. "\n"):gmatch "(.-)\n" do lines[#lines + 1] = line end
  return lines
end

-- `run` gets a chunk, and returns its result.
local function compare(rounds, run)
  math.randomseed(SEED)
  for _ = 1, rounds do
    local direct, safe, cases = expressions.generate(CASES)
    local globals = setmetatable({ perilune = false }, { __index = _G })
    local expected = assert(load(expressions.PRELUDE .. safe, "=safe", "t", globals))()
    assert.is_nil(expected:match "error: [^\n]*")
    local got = lines_of(assert(run(expressions.PRELUDE .. direct)))
    for i, line in ipairs(lines_of(expected)) do
      assert.are.equal(line, got[i], ("PL_SEED=%d: %s"):format(SEED, cases[i]))
    end
  end
end

describe("generated expressions give the right results", function()
  local running, folder

  local function ask(statement)
    scratch.write_scripts(folder, { statement = statement })
    local said, code = running:shell("--file", folder .. "/statement")
    assert(code == 0, said .. running:read_log())
    return perilune.json.decode(said)
  end

  local function call(chunk)
    scratch.write_scripts(folder, { ["lua/main.lua"] = as_module(chunk) })
    assert.matches("^OK", (running:shell("-c", "RELOAD")))
    return ask "CALL run"
  end

  local function eval(chunk) return ask("EVAL " .. perilune.json.encode(chunk)) end

  local function start(prefix)
    folder = scratch.scripts { ["lua/main.lua"] = as_module "" }
    running = assert(server.start_with(prefix, folder .. "/log", "--in-memory", "--eval", "on",
      "--scripts", folder .. "/lua", table.unpack(PATIENT)))
  end

  after_each(function()
    if running and not running.stopped then running:stop() end
    scratch.clean()
  end)

  it("in the embedded engine's modules", function()
    compare(ROUNDS, function(chunk)
      scratch.clean()
      return call_embedded(chunk)
    end)
  end)

  it("in a server's modules and in EVAL", function()
    start ""
    compare(ROUNDS, call)
    compare(ROUNDS, eval)
    assert.are.equal(0, running:stop())
  end)

  it("in a Lua without the faults #long", function()
    if not lfs.attributes(SOUND_LUA) then return pending "it needs conda-forge's Lua" end
    folder = scratch.directory()
    compare(ROUNDS, function(chunk)
      scratch.write_scripts(folder, { ["main.lua"] = ("io.write((function() %s end)())"):format(chunk) })
      return (server.execute(("%s %s/main.lua"):format(SOUND_LUA, folder)))
    end)
  end)

  -- The sanitizers cannot see into the system's library. Their builds have a Lua of their own.
  if not server.run("version", "--lua"):find "built in" then
    it("and Valgrind finds nothing in the system's Lua #long", function()
      start "valgrind --quiet --error-exitcode=9"
      compare(math.min(ROUNDS, 5), eval)
      assert.are.equal(0, running:stop(), running:read_log())
    end)
  end
end)

describe("a function with many constants", function()
  after_each(scratch.clean)

  local OPERANDS = { "(yes or no)", "(no or yes)", "(no or 6)", "(yes and 12 or 3)", "(no and 12 or 3)",
    "(f(yes) or f(9))", "(f(no) or f(9))", "(t.yes or t.no)", "(yes or t.yes)", "(no or no or up)", "(yes or yes + 1)",
    "(yes > 1 and 4 or 8)", "(yes or yes == 1)", "(yes > 1 and 700001)", "(yes or 700002)", "(f(yes) or 1)", "t.yes",
    "yes", "1", "900001" }

  -- The second form has its operands in variables, which every Lua compiles rightly.
  local function module_for(operator)
    local lines = { "local up = 48 local function f(x) return x end return (function() local t = {" }
    for i = 1, 300 do lines[#lines + 1] = ("%d,"):format(100000 + i) end
    lines[#lines + 1] = "yes = 20 } local yes, no, wrong, a, b = 5, false, ''"
    for _, left in ipairs(OPERANDS) do
      for _, right in ipairs(OPERANDS) do
        local expression = ("%s %s %s"):format(left, operator, right)
        lines[#lines + 1] = ("a, b = %s, %s f(64, 64, 64) if (%s) ~= (a %s b) then wrong = wrong .. '%s; ' end")
          :format(left, right, expression, operator, expression)
      end
    end
    -- This is correct code, with the same instructions as the fault.
    lines[#lines + 1] = "a, b = f(yes), 2 if not a then a = f(9) b = 1 end return wrong .. (b | a) end)()"
    return table.concat(lines, "\n")
  end

  for _, operator in ipairs { "|", "&", "~", "<<", "+", "*", "==", "<" } do
    it("has the right operands for " .. operator, function()
      assert.are.equal("7", call_embedded(module_for(operator)))
    end)
  end
end)

describe("the stack of a module", function()
  after_each(scratch.clean)

  local DEEP = "local function deep(n) if n == 0 then return 0 end return 1 + deep(n - 1) end\n"

  it("has room for as many calls as in plain Lua", function()
    local code = DEEP .. "return deep(320000) .. ' ' .. perilune.decimal '1.5'"
    assert.are.equal("320000 1.5", call_embedded(code))
  end)

  it("overflows with an error that pcall catches, also inside a metamethod", function()
    assert.matches("^<main.lua:1: stack overflow> 1.5$", call_embedded(DEEP .. [[
      local guarded = setmetatable({}, { __concat = function(_, b) return select(2, pcall(deep, -1)) .. b end })
      return "<" .. guarded .. "> " .. perilune.decimal "1.5"]]))
    assert.matches("main.lua:1: stack overflow", select(2, call_embedded(DEEP .. "return deep(-1)")))
  end)

  it("does not let a message handler escape the time limit when it overflows", function()
    local scripts = scratch.scripts { ["main.lua"] = as_module(DEEP ..
      "while true do xpcall(deep, function() while true do end end, -1) end") }
    local db = scratch.open { memory = true, scripts = scripts, trigger_time_ms = 500 }
    assert.matches("ran longer than", select(2, db:call "run"))
  end)
end)

describe("a program's own code", function()
  local function run(code)
    return server.execute(("%s -e %s"):format(os.getenv "PL_LUA", server.quote(code)))
  end

  it("is warned once about `..` with a decimal, but only under Debian 12's Lua", function()
    local said, code = run [[local price = require("perilune").decimal "1.5"
      for _ = 1, 2 do io.write("costs " .. price, "\n") end]]
    local is_faulty = server.execute "dpkg-query --show liblua5.4-0":find "5%.4%.4%-3"
    assert.are.equal(0, code)
    assert.are.equal(is_faulty and 1 or 0, select(2, said:gsub(":2: [^\n]*convert it with tostring", "")), said)
    assert.are.equal(2, select(2, said:gsub("costs 1.5\n", "")))
  end)
end)

describe("perilune version", function()
  it("names the Lua in use with --lua", function()
    assert.matches("^Lua 5%.4%.%d+, [^\n]+\n$", (server.run("version", "--lua")))
    assert.matches("^perilune [%d.]+\n$", (server.run "version"))
    assert.are.equal(2, select(2, server.run("version", "--lua", "more")))
  end)
end)
