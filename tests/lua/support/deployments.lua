--- The same `db` in three ways: embedded, on one server, and on a ring of three groups.
-- A spec can also ask for the kind "cluster", which has three nodes and no ring.
local cluster = require "cluster"
local perilune = require "perilune"
local polling = require "polling"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local deployments = { KINDS = { "embedded", "server", "ring" } }

---@type string? arguments of `env` for the servers that are started from now on
deployments.environment = nil

local TIME_MS = 120000 -- for a function, so that a slow machine fails no test

---@class deployment
---@field kind string
---@field scripts string
---@field db table
---@field folder? string has the servers' logs
---@field node? table the server that `db` is connected to
---@field nodes? table those of a cluster or ring, by name
---@field start function opens the embedded database, or starts the server or the named node
local Deployment = {}
Deployment.__index = Deployment

---@param ... string flags
---@return string folder
---@return table nodes
local function start_ring(...)
  local folder, nodes = ring.open("--voters", "3", "--partitions", "8", ...)
  ring.environment = deployments.environment or ""
  ring.start_in_zones(3)
  ring.wait_for_balance("n1", 3)
  ring.must("n1", "RING GROUPS 3")
  cluster.wait_until("the groups are in balance", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == 3, now.step
  end)
  return folder, nodes
end

---@param self deployment
---@param flags string[]
local function start_cluster(self, flags)
  self.folder, self.nodes = cluster.open()
  self.start = function(name) cluster.start(name, flags) end
  cluster.start("n1", { "--name", "n1", "--bootstrap-expect", "1", "--partitions", "4", table.unpack(flags) })
  for _, name in ipairs { "n2", "n3" } do
    cluster.start(name, { "--name", name, "--join", self.nodes.n1.peer, table.unpack(flags) })
  end
  cluster.wait_for_list "any one node may fail"
end

---@param self deployment
local function connect(self)
  self.node = self.nodes and self.nodes.n1 or self.node
  self.db = assert(perilune.connect { self.node.address, timeout_ms = 5 * TIME_MS, silence_ms = TIME_MS })
end

---@param kind string one of KINDS, or "cluster"
---@param modules table<string, string> texts by file name
---@param ... string more flags for the servers
---@return deployment
function deployments.open(kind, modules, ...)
  local self = setmetatable({ kind = kind, scripts = scratch.scripts(modules) }, Deployment)
  local flags = { "--scripts", self.scripts, "--trigger-time-ms", tostring(TIME_MS), "--script-time-ms", "1000", ... }
  if kind == "embedded" then
    local options = { scripts = self.scripts, script_time_ms = 1000, trigger_time_ms = TIME_MS }
    self.start = function() self.db = scratch.open(options) end -- which keeps the path in `options`
    self.start()
    return self
  elseif kind == "server" then
    self.folder = scratch.directory()
    local words = { self.folder .. "/log", "--data", self.folder .. "/data", table.unpack(flags) }
    local start = deployments.environment and server.start_with or server.start
    if deployments.environment then table.insert(words, 1, deployments.environment) end
    self.start = function() self.node = assert(start(table.unpack(words))) end
    self.start()
  elseif kind == "cluster" then
    start_cluster(self, flags)
  else
    self.folder, self.nodes = start_ring(table.unpack(flags))
    self.start = ring.start
  end
  connect(self)
  return self
end

--- Kill the server, or each node in turn, and start it again. An embedded database is closed and opened. `db` is new.
function Deployment:crash()
  self.db:close()
  if self.kind == "embedded" then return self.start() end
  if self.kind == "server" then
    self.node:kill()
    self.start()
  end
  for _, name in ipairs(self.nodes and { "n1", "n2", "n3" } or {}) do
    cluster.kill(name)
    self.start(name)
    cluster.wait_until_safe(name)
  end
  connect(self)
end

function Deployment:close()
  if self.node then self.db:close() end
  local code = self.kind == "server" and self.node:stop() or 0
  if self.kind == "ring" then ring.close() end
  if self.kind == "cluster" then cluster.close() end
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
