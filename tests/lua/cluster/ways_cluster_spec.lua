--- The random operations of ways_spec.lua, asked of each node of a cluster and of the embedded engine.
local line = require "ways.line"
local operations = require "ways.operations"
local server = require "server"
local settled = require "settled"
local world = require "ways.world"

local OPERATIONS = tonumber(os.getenv("PL_OPERATIONS")) or os.getenv("PL_QUICK") and 300 or 2500
local SEED = tonumber(os.getenv("PL_SEED")) or os.time()

--- Three nodes. Only the first votes, so it leads however slow the machine is: a failover may leave an outcome unknown.
---@param folder string
---@param name string
---@return table[] nodes as server.start() returns them
local function start_cluster(folder, name)
  local nodes, join = {}, {}
  for i = 1, 3 do
    nodes[i] = assert(server.start(folder .. "/log", "--data", ("%s/%s%d"):format(folder, name, i), "--io-threads", "1",
      "--peer", "127.0.0.1:0", "--voters", "1", table.unpack(join)))
    join = { "--join", table.concat(nodes[1].lines, "\n"):match "other nodes%s+(%S+)" }
  end
  settled(nodes, function() return nodes[1]:read_log() end)
  return nodes
end

---@param ways table as world.open() returns it
local function compare(ways)
  operations.seed(SEED)
  for i = 1, OPERATIONS do
    local operation = operations.random()
    local agree, answers = ways:ask(operation)
    if not agree then
      error(("PL_SEED=%d, operation %d: %s\nembedded: %s\nHTTP: %s\nlines: %s"):format(SEED, i,
        line.text(operation), answers.embedded, answers.HTTP, answers["line protocol"]), 0)
    end
  end
  local streams = ways:streams("Pairs")
  assert.is_true(streams.HTTP == streams.embedded and streams["line protocol"] == streams.embedded)
end

describe("the nodes of a cluster", function()
  for asked, role in ipairs { "the leader #long", "a follower", "the other follower #long" } do
    it("answer random operations as one node does: " .. role, function()
      local others = {}
      local ways = world.open(function(folder, name)
        local nodes = start_cluster(folder, name)
        local node = table.remove(nodes, asked)
        table.move(nodes, 1, #nodes, #others + 1, others)
        return node
      end)
      finally(function()
        for i, node in ipairs(others) do others[i] = node:stop() end
        assert.are.same({ { 0, 0 }, { 0, 0, 0, 0 } }, { ways:close(), others })
      end)
      compare(ways)
    end)
  end

  it("answer random operations as one node does: a node of a ring that holds no data #long", function()
    local ways = world.open(function(folder, name)
      return assert(server.start_spare(folder .. "/log", "b", "--data", folder .. "/" .. name, "--io-threads", "1"))
    end)
    finally(function() assert.are.same({ 0, 0 }, ways:close()) end)
    server.execute "sleep 1" -- until it has the new tables, it forwards the client's bytes instead of operations
    compare(ways)
  end)
end)
