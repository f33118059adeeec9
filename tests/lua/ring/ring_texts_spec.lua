--- Text indexes whose searches cross groups, and whose items come from other nodes and regions.
local cluster = require "cluster"
local line_client = require "line_client"
local perilune = require "perilune"
local regions = require "regions"
local ring = require "ring"
local scratch = require "scratch"
local texts = require "texts"

local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or 2
local PARTITIONS, GROUPS = 8, 3
local seed = tonumber(os.getenv "PL_SEED") or os.time()

local function start_groups(model, voters)
  local _, nodes = ring.open("--voters", voters, "--partitions", tostring(PARTITIONS), "--scripts", model.scripts,
    "--script-time-ms", "10000")
  ring.start_in_zones(3)
  ring.wait_for_balance("n1", 3)
  local db <close> = assert(perilune.connect(nodes.n1.address))
  model:fill(db, 300)
  ring.must("n1", "RING GROUPS " .. GROUPS)
  cluster.wait_until("the groups are in balance", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == GROUPS, now.step
  end)
  return nodes
end

local function begin_move(node)
  cluster.wait_until("a move begins", function()
    local move = ("RING MOVE %d g%d"):format(math.random(PARTITIONS - 1), math.random(0, GROUPS - 1))
    local said, code = node:shell("-c", move)
    return code == 0, said
  end)
end

describe("text searches of a ring (PL_SEED=" .. seed .. ") #direct", function()
  before_each(function() math.randomseed(seed) end)
  after_each(scratch.clean)

  it("agree with a scan while partitions move, nodes are killed and replicas are copied", function()
    local model = texts.new()
    finally(ring.close)
    local nodes = start_groups(model, "3")
    local db <close> = assert(perilune.connect(nodes.n1.address))
    local client <close> = line_client.connect(nodes.n1.address)
    local function work()
      for _ = 1, 5 do
        model:write(db, 30)
        model:check(texts.by_line(client), 4)
        model:check(texts.by_procedure(db), 1)
      end
    end
    for _ = 1, ROUNDS do
      for _ = 1, 2 do
        begin_move(nodes.n1)
        work()
      end
      local name = "n" .. math.random(2, 3)
      cluster.kill(name)
      ring.start(name)
      ring.wait_for_rest("n1", 3)
      work()
    end
    ring.start "n4"
    ring.wait_for_balance("n1", 4)
    for _, node in pairs(nodes) do
      local there <close> = line_client.connect(node.address)
      assert.matches("^OK", there:ask "SYNC")
      model:check(texts.by_line(there), 8)
    end
  end)

  it("agree with a scan at each node of a ring with one group", function()
    local model = texts.new()
    local _, nodes = ring.open("--voters", "3", "--groups", "1", "--scripts", model.scripts)
    finally(ring.close)
    ring.start_in_zones(3)
    ring.wait_for_balance("n1", 3)
    for _, node in pairs(nodes) do
      local db <close> = assert(perilune.connect(node.address))
      local client <close> = line_client.connect(node.address)
      model:fill(db, 50)
      assert.matches("^OK", client:ask "SYNC")
      model:check(texts.by_line(client), 8)
    end
  end)

  it("fail for the size of their hits only where one server would", function()
    local model = texts.new()
    finally(ring.close)
    local nodes = start_groups(model, "1")
    local client <close> = line_client.connect(nodes.n1.address)
    local function put(org, no, title, padding)
      assert.equal("OK",
        client:ask('PUT Docs {"Org":"%s","No":"%d","Title":"%s","Padding":"%s"}', org, no, title, padding))
    end
    for no = 1, 45 do put("large", no, "printer manual", ("x"):rep(399000)) end
    assert.matches("more than 16 MB", client:ask 'SEARCH Docs/All "printer" LIMIT 100')
    for no = 1, 59 do put("small" .. no, no, "printer", "") end
    assert.matches('^END {"count":100,"next"', client:ask 'SEARCH Docs/All "printer" LIMIT 100')
  end)

  it("fail instead of leaving out a group that is missing", function()
    local model = texts.new()
    finally(ring.close)
    local nodes = start_groups(model, "1")
    local client <close> = line_client.connect(nodes.n1.address)
    model:check(texts.by_line(client), 10)
    cluster.kill "n3"
    local last, rows = client:send 'SEARCH Docs/All "b"':reply()
    assert.matches("^ERR ServiceUnavailable", last)
    assert.same({}, rows)
  end)

  it("agree with a scan in two regions", function()
    local model = texts.new 'regions = { "us", "eu" },'
    local _, nodes = regions.open { us = { "--partitions", "4" }, eu = { "--partitions", "2" } }
    finally(regions.close)
    regions.start("--scripts", model.scripts)
    for name in pairs(nodes) do regions.wait_for(name, "DESCRIBE Docs", '"global":{"state":"active"') end
    local us <close> = assert(perilune.connect(nodes.us.address))
    local eu <close> = line_client.connect(nodes.eu.address)
    model:check(texts.by_line(eu), 5)
    model:fill(us, 100)
    model:write(us, 100)
    cluster.wait_until("the other region agrees", function()
      return pcall(model.check, model, texts.by_line(eu), 20)
    end)
  end)
end)
