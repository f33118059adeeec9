--- Learns the routes: which node is at each of the program's addresses, the ring's groups, and the tables' keys. It
-- never dials an address that a node advertises, because that may be unreachable or have another certificate.
--
-- It asks at most one question after a request, with a short deadline and on a connection of its own. A question that
-- fails is asked again after a pause that doubles. Until it is answered, requests go where they would without routes.
local Connector = require "perilune.client.connector"
local Routes = require "perilune.client.routes"
local decode = require "perilune.client.decode"
local failure = require "perilune.client.failure"
local transport = require "perilune.client.transport"

---@class perilune.scout.question
---@field due_ms number
---@field pause_ms number  after its next failure

---What all db objects with the same addresses and key share.
---@class perilune.scout.shared
---@field routes perilune.routes
---@field requests integer  for items
---@field questions table<string, perilune.scout.question>
---@field question_count integer

---@class perilune.scout
---@field connector perilune.connector  the session's
---@field own? perilune.connector
---@field shared perilune.scout.shared
local Scout = {}
Scout.__index = Scout

local FIRST_REQUESTS = 100 -- a program that makes fewer would not get back what the questions cost
local DEADLINE_MS, PAUSE_MS_MIN, GROUPS_MS, PAUSE_MS_MAX = 250, 1000, 30000, 300000
local QUESTIONS_MAX, PARTITIONS_MAX = 1024, 65536

---@type table<perilune.connector.shared, perilune.scout.shared>
local shared_by_target = {}

---@param connector perilune.connector
---@return perilune.scout
function Scout.new(connector)
  local shared = shared_by_target[connector.shared]
  if not shared then
    local seed = transport.now_ms() * 1000 + (tonumber(tostring(connector):match "%x+$", 16) or 0) % 2 ^ 40
    shared = {
      routes = Routes.new(connector.settings.addresses, seed), requests = 0, questions = {}, question_count = 0,
    }
    shared_by_target[connector.shared] = shared
  end
  return setmetatable({ connector = connector, shared = shared }, Scout)
end

-- ---- questions ------------------------------------------------------------------------------------------

---@param address perilune.address
---@param line string
---@return table? report
function Scout:ask(address, line)
  self.own = self.own or Connector.new(self.connector.settings)
  self.own.identity = self.connector.identity
  local connection = self.own:open_at(address, transport.now_ms() + DEADLINE_MS)
  if not connection then return nil end
  local answer = not connection:send(line .. "\n") and connection:reply()
  connection.socket:close()
  return answer and answer.kind == "OK" and failure.catch(decode.report, answer.text) or nil
end

local function list(value)
  return type(value) == "table" and value or {}
end

---@param row table of `groups` in the reply to RING LEADERS
---@return perilune.routes.group
local function read_group(row)
  local group = { members = {}, leader = row.leader, partitions = list(row.partitions) }
  if row.leader then group.members[row.leader] = true end
  for _, name in ipairs(list(row.followers)) do group.members[name] = true end
  for _, name in ipairs(list(row.missing)) do group.members[name] = nil end
  return group
end

-- The next three functions return for how long their answer is good, or nothing after a failure.

---A cache refuses SYNC. Reads could miss writes there, so it gets no name.
---@param address perilune.address
---@return number? good_ms
function Scout:ask_name(address)
  local report = self:ask(address, "SYNC") or {}
  local name = report.several_groups == true and type(report.node) == "string" and report.node or nil
  self.shared.routes:set_name(address, name)
  return report.node and PAUSE_MS_MAX
end

---@param home perilune.address
---@return number? good_ms
function Scout:ask_groups(home)
  local report, groups = self:ask(home, "RING LEADERS") or {}, {}
  local count = report.partitions
  if type(count) ~= "number" or count < 1 or count > PARTITIONS_MAX then return nil end
  for i, row in ipairs(list(report.groups)) do groups[i] = read_group(list(row)) end
  self.shared.routes:set_groups(groups[2] and groups or {}, count)
  return groups[2] and GROUPS_MS or PAUSE_MS_MAX
end

---@param home perilune.address
---@param table_name string
---@return number? good_ms
function Scout:ask_key_name(home, table_name)
  local key = (self:ask(home, "DESCRIBE " .. table_name) or {}).partition_key
  local name = type(key) == "string" and key:match "^(.+):[SNB]$"
  if not name then return nil end
  self.shared.routes:set_key_name(table_name, name)
  return PAUSE_MS_MAX
end

---@param topic string
---@param now_ms number
---@param ask fun(self: perilune.scout, ...): number?
---@return boolean was_due
function Scout:ask_if_due(topic, now_ms, ask, ...)
  local shared = self.shared
  local question = shared.questions[topic]
  if not question then
    if shared.question_count == QUESTIONS_MAX then return false end
    question = { due_ms = now_ms, pause_ms = PAUSE_MS_MIN }
    shared.questions[topic], shared.question_count = question, shared.question_count + 1
  end
  if now_ms < question.due_ms then return false end
  question.due_ms = now_ms + question.pause_ms -- in nginx, other requests run meanwhile
  local good_ms = ask(self, ...)
  if good_ms then question.due_ms = now_ms + good_ms end
  question.pause_ms = good_ms and PAUSE_MS_MIN or math.min(2 * question.pause_ms, PAUSE_MS_MAX)
  return true
end

-- ---- for the session ------------------------------------------------------------------------------------

---@return perilune.address
function Scout:home()
  return self.connector.settings.addresses[self.connector.shared.current]
end

---@param request perilune.request with a key
---@return perilune.routes.ticket?
function Scout:find(request)
  return self.shared.routes:find(request, self:home())
end

---Call this after a request for an item has been answered.
---@param table_name string
function Scout:look_around(table_name)
  local shared, routes = self.shared, self.shared.routes
  shared.requests = shared.requests + 1
  if shared.requests < FIRST_REQUESTS then return end
  local now_ms, home = transport.now_ms(), self:home()
  if self:ask_if_due(home.text, now_ms, Scout.ask_name, home) then return end
  if not routes.nodes[home.text].name and not routes.groups[1] then return end
  if self:ask_if_due("groups", now_ms, Scout.ask_groups, home) or not routes.groups[1] then return end
  for _, address in ipairs(self.connector.settings.addresses) do
    if self:ask_if_due(address.text, now_ms, Scout.ask_name, address) then return end
  end
  self:ask_if_due("table " .. table_name, now_ms, Scout.ask_key_name, home, table_name)
end

---Routes nothing to an address that has failed, until it has answered a question again.
---@param address perilune.address
function Scout:avoid(address)
  local routes, question = self.shared.routes, self.shared.questions[address.text]
  if not routes.nodes[address.text].name then return end
  routes:set_name(address, nil)
  question.due_ms = transport.now_ms() + PAUSE_MS_MIN
end

---Opens a connection to a group's member, without a long wait.
---@param address perilune.address
---@param deadline_ms number of the request
---@return perilune.connection?
function Scout:open(address, deadline_ms)
  local now_ms, connector = transport.now_ms(), self.connector
  local connection = connector:open_at(address, now_ms + math.min(DEADLINE_MS, (deadline_ms - now_ms) / 4))
  if not connection then return self:avoid(address) end
  connection.deadline_ms, connection.silence_ms = deadline_ms, connector.settings.silence_ms
  return connection
end

return Scout
