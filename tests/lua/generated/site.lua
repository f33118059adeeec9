--- A deployment with the modules of a suite, which runs the programs and reads what they have stored.
local deployments = require "deployments"
local eventually = require "eventually"
local line_client = require "line_client"
local perilune = require "perilune"
local receiver = require "receiver"
local scratch = require "scratch"
local server = require "server"

local Site = {}
Site.__index = Site

local REGION = "us-east-1"
local WRITES = 1000
local TIMEOUT_MS = 20000 * (os.getenv "PL_TIME_FACTOR" or 1) // 1 -- a client waits so long for a node that has crashed

-- A leader that loses its lease on a busy machine would run a webhook twice, with other results.
local PATIENT = { "--election-timeout-ms", "10000" }

local function site_module(self, migrates)
  return ("return { region = %q, handler = %q, migrates = %q }")
    :format(self.handler and REGION, self.handler and self.handler.url .. "/handle", migrates)
end

local function connect(self)
  local node = self.deployment.node
  return node and assert(perilune.connect { node.address, timeout_ms = TIMEOUT_MS, silence_ms = TIMEOUT_MS })
end

local function create_tables(self)
  for _, each in ipairs(self.suite.tables) do
    if each.attach then
      assert(self.db:create_table { table = each.name, partition_key = "P:S", sort_key = "N:N", stream = "new_image" })
    end
    self:await(each.name .. " is ready", function() return self.db:count(each.name) end)
  end
  self.suite.fill_fixed(self.db, { key = "" })
  local indexed = assert(self.db:count("Fixed", nil, { filter = "attribute_exists(G)", consistent = true }))
  self:await("the index of Fixed is complete", function() return self.db:count "Fixed/ByG" == indexed end)
end

function Site.open(kind, suite)
  local self = setmetatable({ suite = suite, handler = kind ~= "embedded" and receiver.start "http" or nil }, Site)
  suite.files["lib/site.lua"] = site_module(self, nil)
  self.deployment = deployments.open(kind, suite.files, "--script-hosts", self.handler and self.handler.host,
    table.unpack(kind == "ring" and PATIENT or {}))
  self.db = connect(self) or self.deployment.db
  create_tables(self)
  return self
end

--- What the sanitizers and assertions of its servers have reported.
function Site:reports()
  if not self.deployment.folder then return "" end
  local command = ("grep -ahsE -m 1 -A 150 'ERROR: .*Sanitizer|assertion failed' %s/*log")
    :format(self.deployment.folder)
  return eventually("the sanitizer has finished its report", function()
    local said = server.execute(command)
    return (not said:find "Sanitizer" or said:find "SUMMARY") and said, said
  end)
end

function Site:close()
  if self.handler then
    self.db:close()
    self.handler:stop()
  end
  self.deployment:close()
end
Site.__close = Site.close

function Site:await(what, look)
  return self.deployment:await(what, function()
    return look() or self:reports() ~= "" and error "a server has crashed"
  end)
end

function Site:begin_migrations() self.deployment:reload { ["lib/site.lua"] = site_module(self, true) } end

--- The sum over all servers.
function Site:metric(name)
  local sum = 0
  for _, node in pairs(self.deployment.nodes or { self.deployment.node }) do
    sum = sum + (tonumber(node:shell("-c", "STATS"):match('"' .. name .. '":%s*(%d+)')) or 0)
  end
  return sum
end

local function rows_of(db, source, run, i)
  return db:query(source, { P = run.key .. (i == 1 and "a" or "b") }, { consistent = true })
end

--- What a program has seen, and then its items and their entries in local indexes.
local function result_of(db, program, run, seen)
  local lines = {}
  for line in seen:gmatch "[^\n]*" do lines[#lines + 1] = line end
  for i, each in ipairs(program.tables) do
    for n = 0, #each.local_indexes do
      local source = n == 0 and each.name or each.name .. "/By" .. each.local_indexes[n]
      for item in rows_of(db, source, run, i) do
        item.P, item.Migrated = nil, nil
        lines[#lines + 1] = source .. " " .. scratch.dump(item)
      end
    end
  end
  return lines
end

local function await_note(self, way, run)
  return self:await("the run " .. run.key .. " has ended", function()
    local note = self.db:get("Notes", { Key = run.key }, { consistent = true })
    local letter = not note and way.trigger and assert(self.db:dead_letters(way.id .. "/start")).items[1]
    assert(not letter, letter and letter.error)
    return note
  end).Seen
end

--- The replies of procedures that repeat a program which only reads, while another client changes what it reads.
function Site:repeat_beside_writes(program)
  local writer <close> = line_client.connect(self.deployment.node.address)
  local run = { id = program.id, key = "repeats/" .. program.id, sample = { n = 1 }, repeats = true,
    is_transaction = true, only_returns = true }
  program.seed(self.db, run)
  for i = 1, WRITES do
    local n = i % 8 + 1
    writer:send('UPDATE Fixed {"P":"f%d","N":%d} SET V = %d, G = "g%d"', n % 5, n, i % 3, i % 7 % 2 + 1)
  end
  local said, _, code = self.db:call("p" .. program.id, run)
  for _ = 1, WRITES do assert(writer:reply() == "OK") end
  return said or code
end

--- Run all programs in one way, with keys of their own. Returns a list of lines for each.
function Site:run(way)
  local runs, seen, results = {}, {}, {}
  for id, program in ipairs(self.suite.programs) do
    runs[id] = { id = id, key = ("%s/%d"):format(way.id, id), sample = { n = 1 } }
    for flag in way.flags:gmatch "%S+" do runs[id][flag] = true end
    program.seed(self.db, runs[id])
  end
  if way.before then way.before(self) end
  if way.all then way.all(self, runs, way) end
  for id, program in ipairs(self.suite.programs) do
    local is_done, said = pcall(function()
      return way.all and await_note(self, way, runs[id]) or assert(way.each(self.db, program, runs[id]))
    end)
    seen[id] = is_done and said or error(("%s\nin program %d:\n%s"):format(said, id, program.statements), 0)
  end
  for id, program in ipairs(self.suite.programs) do results[id] = result_of(self.db, program, runs[id], seen[id]) end
  return results
end

return Site
