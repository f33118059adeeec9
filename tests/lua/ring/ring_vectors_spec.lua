--- Vector indexes whose searches cross groups, and whose items come from other regions.
local cluster = require "cluster"
local embeddings = require "embeddings"
local perilune = require "perilune"
local regions = require "regions"
local ring = require "ring"
local scratch = require "scratch"

local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or 2
local PARTITIONS, GROUPS = 8, 3
local seed = tonumber(os.getenv "PL_SEED") or os.time()

local function flags(model) return "--scripts", model.scripts, "--ttl-sweep-ms", "50", "--script-time-ms", "10000" end

local function wait_for_groups()
  cluster.wait_until("the groups are in balance", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == GROUPS, now.step
  end)
end

local function start_groups(model)
  local _, nodes = ring.open("--voters", "3", "--partitions", tostring(PARTITIONS), flags(model))
  ring.start_in_zones(3)
  ring.wait_for_balance("n1", 3)
  ring.must("n1", "RING GROUPS " .. GROUPS)
  wait_for_groups()
  return nodes
end

local function begin_move(node)
  cluster.wait_until("a move begins", function()
    local move = ("RING MOVE %d g%d"):format(math.random(PARTITIONS - 1), math.random(0, GROUPS - 1))
    local said, code = node:shell("-c", move)
    return code == 0, said
  end)
end

describe("searches of a ring (PL_SEED=" .. seed .. ") #direct", function()
  before_each(function() math.randomseed(seed) end)
  after_each(scratch.clean)

  it("agree with brute force while partitions move and nodes are killed", function()
    local model = embeddings.new()
    finally(ring.close)
    local nodes = start_groups(model)
    local db <close> = assert(perilune.connect(nodes.n1.address))
    model:fill(db)
    for round = 1, ROUNDS do
      model:define(round)
      ring.must("n1", "RELOAD")
      model:await(db)

      local function everything() return assert(db:search("Docs/All", { 1, 2, 3, 4, 5, 6 }, { limit = 100 })) end
      local before = everything()
      begin_move(nodes.n1)
      for _ = 1, 30 do scratch.same(before, everything()) end

      begin_move(nodes.n1)
      model:write(db, 10, true)
      local name = "n" .. math.random(2, 3)
      cluster.kill(name)
      ring.start(name)
      model:write(db, 15, true)
      model:await(db)
    end
    ring.wait_for_balance("n1", 3)
    assert.matches('"ok":true', ring.must("n1", "CHECK"))
  end)

  it("fail instead of leaving out a group that is missing", function()
    local model = embeddings.new()
    model:define(1)
    local _, nodes = ring.open("--voters", "1", "--partitions", tostring(PARTITIONS), flags(model))
    finally(ring.close)
    ring.start_in_zones(3)
    ring.wait_for_balance("n1", 3)
    ring.must("n1", "RING GROUPS " .. GROUPS)
    wait_for_groups()
    local db <close> = assert(perilune.connect(nodes.n1.address))
    model:fill(db)
    model:await(db)
    cluster.kill "n3"
    local said, code = nodes.n1:shell("-c", "SEARCH Docs/All [1,2,3,4,5,6]")
    assert.are_not.equal(0, code, said)
    assert.is_nil(said:find "score")
    ring.start "n3"
    model:await(db)
  end)

  it("agree with brute force in two regions", function()
    local model = embeddings.new 'regions = { "us", "eu" },'
    model:define(1)
    local _, nodes = regions.open { us = { "--partitions", "4" }, eu = { "--partitions", "2" } }
    finally(regions.close)
    regions.start(flags(model))
    for name in pairs(nodes) do regions.wait_for(name, "DESCRIBE Docs", '"global":{"state":"active"') end
    local us <close> = assert(perilune.connect(nodes.us.address))
    local eu <close> = assert(perilune.connect(nodes.eu.address))
    for _ = 1, ROUNDS do
      regions.set_links("cut", "us")
      for name, db in pairs { us = us, eu = eu } do
        regions.ask(name, "PING") -- so that these writes have later times, and win
        model:write(db, 20)
      end
      regions.set_links("up", "us")
      model:check(us)
      model:check(eu)
    end
  end)
end)
