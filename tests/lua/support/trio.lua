--- Three nodes that go through failovers, asked over the line protocol by clients at a follower. For specs.
-- A busy machine brings failovers of its own, so trio.ask() and trio.must() are for requests that may be repeated.
local assert = require "luassert"
local cluster = require "cluster"
local json = require "ways.json"
local server = require "server"
local wire = require "wire"

local trio = { names = { "n1", "n2", "n3" } }
local folder, nodes, words_of

-- ---- connections ----------------------------------------------------------------------------------------

---@class trio.Reply
---@field error string? code and sentence
---@field value any what came with OK or END
---@field rows table[]

---@class trio.Connection
---@field from file*
---@field to file*
local Connection = {}
Connection.__index = Connection

local function plain(value)
  if type(value) ~= "table" then return value end
  if getmetatable(value) == json.number then return tonumber(value[1]) end
  local copy = {}
  for key, member in pairs(value) do copy[key] = plain(member) end
  return copy
end

---@param line string
function Connection:send(line)
  self.to:write(line, "\n")
  self.to:flush()
end

---@return string kind OK, ROW, END or ERR
---@return any value the sentence after ERR
function Connection:line()
  local line = self.from:read "l" or error("no reply:\n" .. cluster.logs())
  local kind, rest = line:match "^(%u+) ?(.*)$"
  return kind, rest:find "^[[{]" and plain(json.read(rest)) or rest ~= "" and rest or nil
end

---@return trio.Reply
function Connection:reply()
  local rows = {}
  while true do
    local kind, value = self:line()
    if kind ~= "ROW" then return { rows = rows, [kind == "ERR" and "error" or "value"] = value } end
    rows[#rows + 1] = value
  end
end

function Connection:__close()
  self.to:close()
  self.from:close()
end

--- Send a request on a new connection.
---@param name string the node's
---@param line string
---@return trio.Connection
function trio.send(name, line)
  local from, to = wire.connect(nodes[name].address)
  local connection = setmetatable({ from = from, to = to }, Connection)
  connection:send(line)
  return connection
end

local function ask_once(name, line)
  local connection <close> = trio.send(name, line)
  return connection:reply()
end

-- ---- asking ---------------------------------------------------------------------------------------------

--- Wait until `look` returns something.
---@generic T
---@param what string
---@param look fun(): T?
---@return T
function trio.await(what, look)
  return cluster.wait_until(what, look)
end

local function leads(name)
  for _, row in ipairs(ask_once(name, "NODES").value) do
    if row.node == name then return row.role == "leader" and not row.lacks_modules end
  end
end

---@return string name
function trio.leader()
  return trio.await("a leader", function()
    local claims = {} -- a node that was paused needs a moment to learn that it is deposed
    for name, node in pairs(nodes) do
      if not node.down and leads(name) then claims[#claims + 1] = name end
    end
    return #claims == 1 and claims[1]
  end)
end

---@return string ... the names of those that are up
function trio.followers()
  local leader, names = trio.leader(), {}
  for _, name in ipairs(trio.names) do
    if name ~= leader and not nodes[name].down then names[#names + 1] = name end
  end
  return table.unpack(names)
end

--- Is it an error that a failover may cause?
---@param reply trio.Reply
---@return boolean
function trio.is_interrupted(reply)
  local said = reply.error or ""
  return (said:find "^ServiceUnavailable" or said:find "^NotLeader" or said:find "may or may not") ~= nil
end

---@param line string
---@param name string? a follower, when left out
---@return trio.Reply
function trio.ask(line, name)
  return trio.await(line, function()
    local reply = ask_once(name or trio.followers(), line)
    return not trio.is_interrupted(reply) and reply, reply.error
  end)
end

--- As trio.ask(), and an error fails the test.
---@param line string
---@param name string?
---@return any value
---@return table[] rows
function trio.must(line, name)
  local reply = trio.ask(line, name)
  assert(not reply.error, ("%s: %s"):format(line, reply.error))
  return reply.value, reply.rows
end

--- Put the items `item(from)` to `item(to)`, pipelined. Putting an item again makes no stream record.
---@param table_name string
---@param from integer
---@param to integer
---@param item fun(i: integer): string
function trio.put(table_name, from, to, item)
  local lines = {}
  for i = from, to do lines[#lines + 1] = ("PUT %s %s"):format(table_name, item(i)) end
  local connection <close> = trio.send(trio.followers(), table.concat(lines, "\n"))
  for _, line in ipairs(lines) do
    if connection:reply().error then trio.must(line) end
  end
end

--- Wait until the leader's triggers of the table have handled all that was written.
---@param table_name string
---@return table<string, table> figures by the triggers' names
function trio.wait_for_triggers(table_name)
  return trio.await("the triggers of " .. table_name, function()
    local triggers = trio.must("STATS " .. table_name, trio.leader()).triggers
    for _, figures in pairs(triggers) do
      if figures.lag_records ~= 0 then return nil end
    end
    return triggers
  end)
end

-- ---- the nodes ------------------------------------------------------------------------------------------

--- Write modules into a node's scripts directory.
---@param name string
---@param modules table<string, string> texts, by their files' names without `.lua`
---@return string path
function trio.write_modules(name, modules)
  local path = ("%s/%s-scripts"):format(folder, name)
  server.execute("mkdir -p " .. server.quote(path))
  for module, text in pairs(modules) do
    if module:find("/") then server.execute("mkdir -p " .. server.quote(path .. "/" .. module:match("^.*/"))) end
    local file <close> = assert(io.open(("%s/%s.lua"):format(path, module), "w"))
    file:write(text)
  end
  return path
end

--- Start a node that is down.
---@param name string
---@param words string[]? from now on; else those of its last start
function trio.start(name, words)
  words_of[name] = words or words_of[name]
  cluster.start(name, words_of[name])
end

--- Start the cluster, which cluster.close() ends. Only n1, the founder, has `--scripts`.
---@param modules table<string, string>
---@param ... string more words for each node
---@return table nodes as cluster.open() gives them
function trio.open(modules, ...)
  folder, nodes = cluster.open()
  words_of = {}
  trio.start("n1", { "--partitions", "4", "--scripts", trio.write_modules("n1", modules), ... })
  trio.start("n2", { "--join", nodes.n1.peer, ... })
  trio.start("n3", { "--join", nodes.n1.peer, ... })
  cluster.wait_for_list "any one node may fail"
  cluster.settled()
  return nodes
end

--- Hold a node's process while `meanwhile` runs.
---@param name string
---@param meanwhile fun()
function trio.pause(name, meanwhile)
  local function signal(which)
    server.execute(("kill -%s %d"):format(which, nodes[name].pid))
    nodes[name].down = which == "STOP"
  end
  local _ <close> = setmetatable({}, { __close = function() signal "CONT" end })
  signal "STOP"
  meanwhile()
end

--- Another node takes the lead, and the old leader comes back.
---@param how "kill"|"stop"|"pause"
function trio.fail_over(how)
  local old = trio.leader()
  if how == "pause" then
    trio.pause(old, trio.leader)
  else
    cluster[how](old)
    trio.leader()
    trio.start(old)
  end
end

return trio
