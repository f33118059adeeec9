--- A migration doubles each number exactly once, under kills and moves. Its campaign has a million items.
local cluster = require "cluster"
local doubling = require "doubling"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local QUICK = os.getenv "PL_QUICK"
local ITEMS = tonumber(os.getenv "PL_ITEMS") or QUICK and 800 or 20000
local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or QUICK and 2 or 6
local NODES, PARTITIONS, GROUPS, REQUESTS = 3, 8, 3, 60
local seed = tonumber(os.getenv "PL_SEED") or os.time()

describe("a migration that doubles numbers (PL_SEED=" .. seed .. ") #direct", function()
  before_each(function() math.randomseed(seed) end)
  after_each(scratch.clean)

  it("agrees with the model on a server that is killed", function()
    local folder, node = scratch.directory(), nil
    local model = doubling.new(ITEMS, function() return node.address end)
    local function start()
      node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", model.scripts))
    end
    start()
    finally(function() node:kill() end)
    model:begin(ROUNDS)
    for _ = 1, ROUNDS do
      model:round(REQUESTS, function()
        node:kill()
        start()
      end)
    end
    model:check()
    model:await("CHECK", '^OK.*"ok":true')
  end)

  it("agrees with the model in a ring whose nodes are killed while partitions move", function()
    local nodes
    local model = doubling.new(ITEMS, function() return nodes.n1.address end)
    nodes = select(2, ring.open("--voters", "3", "--partitions", tostring(PARTITIONS), "--scripts", model.scripts))
    finally(ring.close)
    ring.start_in_zones(NODES)
    ring.wait_for_balance("n1", NODES)
    ring.must("n1", "RING GROUPS " .. GROUPS)
    cluster.wait_until("the groups are in balance", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == GROUPS, now.step
    end)
    model:begin(ROUNDS + 1)
    for _ = 1, ROUNDS do
      model:round(REQUESTS, function()
        cluster.wait_until("a move begins", function()
          local move = ("RING MOVE %d g%d"):format(math.random(PARTITIONS - 1), math.random(0, GROUPS - 1))
          local said, code = nodes.n1:shell("-c", move)
          return code == 0, said
        end)
        local name = "n" .. math.random(NODES)
        cluster.kill(name)
        ring.start(name)
      end)
    end
    model:round(REQUESTS, function() end)
    model:check()
  end)
end)
