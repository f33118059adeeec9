--- Declares the tests of one kind of deployment: each way gives the results of plain requests to an embedded database.
local busted = require "busted"
local generate = require "generated.suite"
local read_vocabulary = require "generated.vocabulary"
local Site = require "generated.site"
local ways = require "generated.ways"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()

local function compare(program, expected, found)
  for n = 1, math.max(#expected, #found) do
    if expected[n] ~= found[n] then
      local message = ("result %d of program %d differs\nexpected: %s\nfound:    %s\n\n%s\n\n%s\n\n%s\n%s"):format(
        n, program.id, expected[n], found[n], program.seeds, program.statements, program.tables[1].source,
        program.tables[2].source)
      error(message:gsub("xxxxx+", function(run) return ("(%d x)"):format(#run) end), 0)
    end
  end
end

local function check(site, way, expected)
  assert(site:reports() == "", "a server has crashed in an earlier test")
  local before = way.metric and site:metric(way.metric)
  local is_done, results = pcall(site.run, site, way)
  assert(site:reports() == "", site:reports())
  assert(is_done, results)
  for id, program in ipairs(site.suite.programs) do compare(program, expected[id], results[id]) end
  assert(not before or site:metric(way.metric) > before, way.metric)
end

---@param kind string of deployment
---@param count integer the least number of programs
return function(kind, count)
  busted.describe(("generated programs with seed %d (%s) #direct"):format(SEED, kind), function()
    local site, expected

    busted.lazy_setup(function()
      local suite = generate(read_vocabulary(), SEED, tonumber(os.getenv "PL_ROUNDS") or count)
      do
        local reference <close> = Site.open("embedded", suite)
        expected = reference:run(ways[1])
      end
      site = Site.open(kind, suite)
    end)

    busted.lazy_teardown(function() return site and site:close() end)

    for _, way in ipairs(ways) do
      if (way.only or kind):find(kind) then
        busted.it("have the same results " .. way.name, function() check(site, way, expected) end)
      end
    end

    -- With several groups a global index lags, and a scan that meets a write is a conflict.
    -- This test changes Fixed, so it is the last.
    if kind == "embedded" then return end
    busted.it("that only read see one state beside a writer", function()
      for _, program in ipairs(site.suite.programs) do
        if program.only_reads and not (kind == "ring" and program.statements:find "ByG") then
          local said = site:repeat_beside_writes(program)
          assert(said == "one state" or kind == "ring" and said == "TransactionConflictException",
            ("%s in program %d:\n%s"):format(said, program.id, program.statements))
        end
      end
    end)
  end)
end
