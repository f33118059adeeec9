--- Waits until nodes are admitted, have copied their replicas, and have applied what their leaders had at the call.
-- Each node is asked about itself, because a successful read may have been forwarded. Only the admin port shows the
-- positions in other groups than g0, so start the nodes of a ring that has several groups with --admin.
local admin = require "admin"
local eventually = require "eventually"

--- A replica sends no Raft message until its node is admitted. The first release with clusters has no such count.
---@param node table
---@return table<string, { applied_entry: integer, groups_led: integer, raft_messages_total: integer? }> by group
local function replicas_of(node)
  local replicas = {}
  if node.lines and admin.address(node) then
    for series, value in pairs((admin.scrape(node))) do
      local name, group = series:match '^perilune_([%w_]+){group="(%w+)"}$'
      if name then
        replicas[group] = replicas[group] or {}
        replicas[group][name] = value
      end
    end
    return replicas
  end
  local stats = node:shell("-c", "STATS")
  local function field(name) return tonumber(stats:match('"' .. name .. '":(%d+)')) end
  if stats:find '"role":"spare"' then return replicas end
  return { g0 = { applied_entry = assert(field "applied_entry", stats), raft_messages_total = field "raft_messages",
    groups_led = stats:find '"role":"leader"' and 1 or 0 } }
end

---@param node table
---@return boolean is_up
---@return string said
local function is_up(node)
  local said = node:shell("-c", "NODES")
  for row in said:gmatch "%b{}" do
    if row:find '"self":true' then return row:find '"state":"up"' ~= nil, said end
  end
  return false, said
end

---@param nodes table<any, table> as server.start() returns them, with the leaders. Those that are `down` are left out
---@param logs? fun(): string
return function(nodes, logs)
  local targets = {} -- by group: the first position that was seen at its leader

  local function find_problem(node)
    local up, said = is_up(node)
    local problem = not up and "is not up: " .. said or nil
    for group, replica in pairs(replicas_of(node)) do
      if replica.groups_led == 1 then
        targets[group] = targets[group] or replica.applied_entry
      elseif replica.raft_messages_total == 0 then
        problem = "takes no part in " .. group
      end
      if replica.applied_entry < (targets[group] or math.huge) then
        problem = ("is at %d in %s, and its leader at %s"):format(replica.applied_entry, group, targets[group])
      end
    end
    return problem
  end

  eventually("the nodes have settled", function()
    local problems = {}
    for name, node in pairs(nodes) do
      local problem = not node.down and find_problem(node)
      if problem then problems[#problems + 1] = name .. " " .. problem end
    end
    return #problems == 0, table.concat(problems, "\n")
  end, logs)
end
