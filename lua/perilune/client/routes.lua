--- Which of the program's addresses gets the requests for an item, in a ring with several groups. It uses no socket:
-- scout.lua fills it in. Any node can answer any request, so what is wrong or missing here only costs a hop.
--
-- A node's eventual reads see only the writes that were made through it, or before its last SYNC. So this also counts
-- which nodes have missed a write of this process. `home` is the address that gets all other requests.
local next = require "perilune.portable.next"
local partition = require "perilune.client.partition"

---@class perilune.routes.node
---@field address perilune.address
---@field name? string            as it has told. nil: it is not known to work
---@field rank number             at random. Of a group's members, the lowest is used
---@field missed integer          the count of the last write that was made elsewhere
---@field missed_own integer      the same, among those that may concern the partitions that are routed here
---@field synced integer          the count of writes when its last SYNC was sent

---Where a request belongs. It is good for one generation.
---@class perilune.routes.ticket
---@field address? perilune.address  nil: home
---@field generation integer

---@class perilune.routes.group
---@field members table<string, boolean>
---@field leader? string
---@field partitions integer[]

---@class perilune.routes
---@field nodes table<string, perilune.routes.node>    by the text of the address
---@field groups perilune.routes.group[]
---@field partition_count integer
---@field key_names table<string, string>              the partition key of each table
---@field addresses table<integer, perilune.address>   by partition
---@field home? string
---@field generation integer      grows when a key may have got another address
---@field writes integer
---@field is_used boolean         some partition has had an address
---@field prefers_leaders boolean
---@field sample { requests: integer, writes: integer }  the routed requests since that was last decided
local Routes = {}
Routes.__index = Routes

local SAMPLE_REQUESTS = 128
local LEADERS_FROM, MEMBERS_BELOW = 0.75, 0.5 -- shares of writes. They differ, because each change costs a SYNC

---@param addresses perilune.address[]
---@param seed number from 1 on. math.random() is the program's own, and is often not seeded
---@return perilune.routes
function Routes.new(addresses, seed)
  local nodes = {}
  for _, address in ipairs(addresses) do
    local rank = partition.of(("%.0f %s"):format(seed, address.text:sub(-100)), 65536)
    nodes[address.text] = { address = address, rank = rank, missed = 1, missed_own = 1, synced = 0 }
  end
  return setmetatable({
    nodes = nodes, groups = {}, partition_count = 1, key_names = {}, addresses = {}, generation = 0, writes = 1,
    is_used = false, prefers_leaders = false, sample = { requests = 0, writes = 0 },
  }, Routes)
end

-- ---- what is known --------------------------------------------------------------------------------------

function Routes:begin_generation()
  self.generation = self.generation + 1
  for _, node in next, self.nodes do node.missed_own = node.missed end
end

---@param group perilune.routes.group
---@return perilune.routes.node?
function Routes:choose_member(group)
  local best
  for _, node in next, self.nodes do
    if group.members[node.name] then
      if self.prefers_leaders and node.name == group.leader then return node end
      if not best or node.rank < best.rank then best = node end
    end
  end
  return best
end

function Routes:assign()
  local addresses = {}
  for _, group in ipairs(self.groups) do
    local best = self:choose_member(group)
    for _, number in ipairs(group.partitions) do addresses[number] = best and best.address end
  end
  self.addresses, self.is_used = addresses, self.is_used or next(addresses) ~= nil
  self:begin_generation()
end

---@param groups perilune.routes.group[] none turns routing off
---@param partition_count integer
function Routes:set_groups(groups, partition_count)
  self.groups, self.partition_count = groups, partition_count
  self:assign()
end

---@param address perilune.address
---@param name string? nil: it has failed
function Routes:set_name(address, name)
  local node = self.nodes[address.text]
  if node.name == name then return end
  node.name = name
  self:assign()
end

---@param table_name string
---@param key_name string
function Routes:set_key_name(table_name, key_name)
  if self.key_names[table_name] == key_name then return end
  self.key_names[table_name] = key_name
  self:begin_generation()
end

-- ---- requests -------------------------------------------------------------------------------------------

---A write to the leader saves a hop. Reads must go where the writes go, or each would need a SYNC. So only a process
---that mostly writes uses the leaders, and the reads of all others stay spread over the members.
---@param request perilune.request
function Routes:count(request)
  local sample = self.sample
  sample.requests, sample.writes = sample.requests + 1, sample.writes + (request.writes and 1 or 0)
  if sample.requests < SAMPLE_REQUESTS then return end
  local prefers_leaders = sample.writes / sample.requests >= (self.prefers_leaders and MEMBERS_BELOW or LEADERS_FROM)
  sample.requests, sample.writes = 0, 0
  if prefers_leaders == self.prefers_leaders then return end
  self.prefers_leaders = prefers_leaders
  self:assign()
end

---@param request perilune.request
---@param home perilune.address
---@return perilune.routes.ticket? ticket nil: its partition is not known
function Routes:find(request, home)
  if not self.nodes[home.text].name then return nil end -- it may have no SYNC, and would then miss routed writes
  local key_name = next(self.addresses) and self.key_names[request.table_name]
  local number = key_name and partition.of(rawget(request.key, key_name), self.partition_count)
  if not number then return nil end
  self:count(request)
  if self.home ~= home.text then
    self.home = home.text
    self:begin_generation()
  end
  return { address = self.addresses[number], generation = self.generation }
end

---@param address perilune.address
---@param ticket perilune.routes.ticket?
---@return boolean
function Routes:is_as_routed(address, ticket)
  return ticket ~= nil and ticket.generation == self.generation
    and address.text == (ticket.address and ticket.address.text or self.home)
end

---Call this when an attempt to write has ended, whatever its outcome.
---@param address perilune.address
---@param ticket perilune.routes.ticket?
function Routes:note_write(address, ticket)
  if not self.is_used then return end -- all nodes begin as having missed a write
  local is_as_routed = self:is_as_routed(address, ticket)
  self.writes = self.writes + 1
  for text, node in next, self.nodes do
    if text ~= address.text then
      node.missed, node.missed_own = self.writes, is_as_routed and node.missed_own or self.writes
    end
  end
end

---@param address perilune.address
---@param ticket perilune.routes.ticket?
---@return integer? writes if a read there needs a SYNC first: the argument for note_sync()
function Routes:needs_sync(address, ticket)
  if not self.is_used then return nil end
  local node = self.nodes[address.text]
  local missed = self:is_as_routed(address, ticket) and node.missed_own or node.missed
  return missed > node.synced and self.writes or nil
end

---@param address perilune.address
---@param writes integer
function Routes:note_sync(address, writes)
  local node = self.nodes[address.text]
  node.synced = math.max(node.synced, writes)
end

return Routes
