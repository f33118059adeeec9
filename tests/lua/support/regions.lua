--- Regions for specs: real servers, clusters or rings, whose links lead through tests/disturbed/wan.mjs.
--
--   local folder, nodes = regions.open { us = {}, eu = { nodes = 3, "--ring" } }   -- names, sizes and flags
--   regions.start("--scripts", "tables")                                           -- all nodes, with more flags
--   regions.ask("us", "REGION ADD Things eu")
--
-- A region's first node has the region's name, and the others are called eu2, eu3 and so on.
local assert = require "luassert"
local cluster = require "cluster"
local line_client = require "line_client"
local server = require "server"
local surroundings = require "surroundings"

local regions = {}
local folder, nodes, plans, links, wan, control, last_asked

---@type table<string, string> another server than this build's, by the node's name. regions.open() resets it
regions.programs = {}

---@param format string
---@param ... any
---@return string
local function tell_wan(format, ...)
  return (assert(control:ask(format, ...)))
end

--- Move a node's wall clock, whether it runs or not: see tests/cluster/surroundings.h.
---@param name string
---@param ahead_s integer
function regions.set_clock(name, ahead_s)
  surroundings.set_clock(("%s/%s.clock"):format(folder, name), ahead_s)
end

--- Open the links. No node runs yet.
---@param layout table<string, table> each region's flags, and as `nodes` its size if it is a cluster
---@return string folder a node's data is in NAME, and its log in NAME.log
---@return table<string, table> nodes those that were started, as server.start() returns them
function regions.open(layout)
  folder, nodes = cluster.open()
  plans, links, regions.programs = {}, {}, {}
  wan = assert(io.popen "exec node tests/disturbed/wan.mjs")
  control = line_client.connect("127.0.0.1:" .. wan:read "l")
  for region, flags in pairs(layout) do
    for i = 1, flags.nodes or 1 do
      local name = region .. (i > 1 and i or "")
      plans[#plans + 1] = { name = name, region = region, flags = flags, peer = flags.nodes and cluster.free_address() }
      plans[name] = plans[#plans]
      for from in pairs(layout) do
        if from ~= region then links[#links + 1] = { from = from, to = region, node = name, port = tell_wan "OPEN" } end
      end
    end
  end
  return folder, nodes
end

function regions.close()
  control:close()
  wan:close()
  local codes = {}
  for name, node in pairs(nodes) do
    if not node.down then codes[name] = node:stop() end
    node.down = true
  end
  local logs = cluster.logs()
  cluster.close()
  for name, code in pairs(codes) do assert(code == 0, ("%s exited with %d:\n%s"):format(name, code, logs)) end
end

--- The value of --regions in a region.
---@param region string
---@return string
function regions.flag(region)
  local entries = {}
  for _, link in ipairs(links) do
    if link.from == region then entries[#entries + 1] = ("%s=127.0.0.1:%s"):format(link.to, link.port) end
  end
  return table.concat(entries, ",")
end

--- Let the links to node `name` lead to another address.
---@param name string
---@param address string
function regions.redirect(name, address)
  for _, link in ipairs(links) do
    if link.node == name then tell_wan("TARGET %s %s", link.port, address:match "%d+$") end
  end
end

--- Start one node, or start it again.
---@param name string
---@param ... string more flags, which later starts repeat unless they have their own
---@return table? node
---@return integer? code if it ended instead
function regions.start_node(name, ...)
  local plan, program = plans[name], regions.programs[name] or server.program
  local words = { program, "serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--io-threads", "1",
    "--data", folder .. "/" .. name, "--region", plan.region, "--regions", regions.flag(plan.region) }
  local function add(list) table.move(list, 1, #list, #words + 1, words) end
  plan.more = ... and { ... } or plan.more or {}
  if plan.peer then add { "--peer", plan.peer, "--name", name } end
  if plan.peer and not nodes[name] then
    add(name == plan.region and { "--bootstrap-expect", "1" } or { "--join", plans[plan.region].peer })
  end
  add(plan.flags)
  add(plan.more)
  for i, word in ipairs(words) do words[i] = server.quote(word) end
  local environment = surroundings.environment(("%s/%s.clock"):format(folder, name))
  local log_path = ("%s/%s.log"):format(folder, name)
  local node, code =
    server.start_by(("echo $$; exec env %s %s 2>>%s"):format(environment, table.concat(words, " "), log_path))
  if not node then return nil, code end
  node.log_path, nodes[name] = log_path, node
  regions.redirect(name, node.address)
  return node
end

--- Start all nodes.
---@param ... string more flags
function regions.start(...)
  for _, plan in ipairs(plans) do
    if not regions.start_node(plan.name, ...) then error(plan.name .. " does not start:\n" .. cluster.logs()) end
  end
end

--- Set the state of the links between two regions, in both directions. Without `b`, of all that `a` has.
---@param state "up"|"cut"|"mute"
---@param a string
---@param b? string
---@param one_way? boolean only of the connections that `a` makes, over which it pulls
function regions.set_links(state, a, b, one_way)
  for _, link in ipairs(links) do
    local is_inward = link.to == a and link.from == (b or link.from)
    if link.from == a and link.to == (b or link.to) or is_inward and not one_way then
      tell_wan("STATE %s %s", link.port, state)
    end
  end
end

--- Hold back the requests to a region that contain `text`, until regions.release().
---@param region string
---@param text string
function regions.hold(region, text)
  for _, link in ipairs(links) do
    if link.to == region then tell_wan("HOLD %s %s", link.port, text) end
  end
end

---@param region string? only the links to this region count
---@return boolean
function regions.is_holding(region)
  for _, link in ipairs(links) do
    if link.to == (region or link.to) and tell_wan("HELD %s", link.port) ~= "0" then return true end
  end
  return false
end

--- Deliver what the links to `region` have held so far. They go on holding.
---@param region string
function regions.deliver(region)
  for _, link in ipairs(links) do
    if link.to == region then tell_wan("DELIVER %s", link.port) end
  end
end

function regions.release()
  for _, link in ipairs(links) do tell_wan("RELEASE %s", link.port) end
end

--- Delay all links.
---@param ms integer in each direction
function regions.delay(ms)
  for _, link in ipairs(links) do tell_wan("DELAY %s %d", link.port, ms) end
end

--- Limit all links.
---@param bytes_per_second integer in each direction
function regions.limit(bytes_per_second)
  for _, link in ipairs(links) do tell_wan("RATE %s %d", link.port, bytes_per_second) end
end

---@return integer bytes that all links have carried
function regions.carried()
  local bytes = 0
  for _, link in ipairs(links) do bytes = bytes + tonumber(tell_wan("CARRIED %s", link.port)) end
  return bytes
end

--- Send one request to a node. It comes in a later millisecond than the last one to another node, so its write wins.
---@param name string
---@param format string
---@param ... any
---@return string? line the last one of the reply
---@return string[] rows
function regions.ask(name, format, ...)
  if name ~= last_asked then os.execute "exec sleep 0.002" end
  last_asked = name
  local client <close> = line_client.connect(nodes[name].address)
  return client:send(format, ...):reply()
end

--- Repeat a request until the last line of its reply has `text` in it.
---@param name string
---@param request string
---@param text string
function regions.wait_for(name, request, text)
  cluster.wait_until(("%s answers %s with %s"):format(name, request, text), function()
    local line = regions.ask(name, "%s", request) or ""
    return line:find(text, 1, true), line
  end)
end

--- `perilune region WORD...` at a node.
---@param name string
---@param ... string
---@return string said
---@return integer code
function regions.command(name, ...)
  local words = { "region", ... }
  table.move({ "--connect", nodes[name].address }, 1, 2, #words + 1, words)
  return server.run(table.unpack(words))
end

return regions
