--- The same `db` in three ways: embedded, on one server, and on a ring of three groups.
local cluster = require "cluster"
local perilune = require "perilune"
local polling = require "polling"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local deployments = { KINDS = { "embedded", "server", "ring" } }

local TIME_MS = 120000 -- for a function, so that a slow machine fails no test

---@class deployment
---@field kind string
---@field scripts string
---@field db table
---@field folder? string has the servers' logs
---@field node? table the server that `db` is connected to
---@field nodes? table those of a ring, by name
local Deployment = {}
Deployment.__index = Deployment

---@param ... string flags
---@return string folder
---@return table nodes
local function start_ring(...)
  local folder, nodes = ring.open("--voters", "3", "--partitions", "8", ...)
  ring.start_in_zones(3)
  ring.wait_for_balance("n1", 3)
  ring.must("n1", "RING GROUPS 3")
  cluster.wait_until("the groups are in balance", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == 3, now.step
  end)
  return folder, nodes
end

---@param kind string one of KINDS
---@param modules table<string, string> texts by file name
---@param ... string more flags for the servers
---@return deployment
function deployments.open(kind, modules, ...)
  local self = setmetatable({ kind = kind, scripts = scratch.scripts(modules) }, Deployment)
  local flags = { "--scripts", self.scripts, "--trigger-time-ms", tostring(TIME_MS), "--script-time-ms", "1000", ... }
  if kind == "embedded" then
    self.db = scratch.open { scripts = self.scripts, script_time_ms = 1000, trigger_time_ms = TIME_MS }
    return self
  elseif kind == "server" then
    self.folder = scratch.directory()
    self.node = assert(server.start(self.folder .. "/log", "--data", self.folder .. "/data", table.unpack(flags)))
  else
    self.folder, self.nodes = start_ring(table.unpack(flags))
    self.node = self.nodes.n1
  end
  self.db = assert(perilune.connect { self.node.address, timeout_ms = 5 * TIME_MS, silence_ms = TIME_MS })
  return self
end

function Deployment:close()
  if self.node then self.db:close() end
  local code = self.kind == "server" and self.node:stop() or 0
  if self.kind == "ring" then ring.close() end
  scratch.clean()
  assert(code == 0, "the server did not stop cleanly")
end

---@param modules table<string, string> the files that change
function Deployment:reload(modules)
  scratch.write_scripts(self.scripts, modules)
  assert(self.db:reload())
end

--- Wait until `look` returns a true value, and return that.
---@param what string
---@param look fun(): any
---@return any
function Deployment:await(what, look)
  for _ = 1, os.getenv "PL_ITEMS" and 10 or 1 do -- large tables get a later deadline
    for _ in polling() do
      if not self.node then self.db:run_due() end
      local found = look()
      if found then return found end
    end
  end
  error("timed out: " .. what, 2)
end

---@param name string of the table
---@param migration string
---@param state string
function Deployment:await_migration(name, migration, state)
  self:await(migration .. " is " .. state, function()
    local found = (assert(self.db:describe(name)).migration_state or {})[migration]
    return found and found.state == state
  end)
end

-- db:load keeps the order across groups, so a ring commits its items one at a time.
local function import(self, name, count, make, is_raw)
  local path = scratch.directory() .. "/items.json"
  local file = assert(io.open(path, "w"))
  for i = 1, count do file:write(perilune.json.encode(make(i)), "\n") end
  file:close()
  local said, code = server.execute(("%s import --connect %s %s %s %s")
    :format(server.program, self.node.address, is_raw and "--raw" or "", name, path))
  assert(code == 0, said)
end

--- Put `count` items, which `make` returns for the numbers from 1 on.
---@param name string
---@param count integer
---@param make fun(i: integer): table
---@param options? table of db:load
function Deployment:fill(name, count, make, options)
  if self.kind == "ring" then return import(self, name, count, make, options and options.raw) end
  local i = 0
  assert(self.db:load(name, function()
    i = i + 1
    return i <= count and make(i) or nil
  end, options))
end

return deployments
