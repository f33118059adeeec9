--- Indexes with several entries for an item, whose entries cross groups and regions.
local cluster = require "cluster"
local partition = require "perilune.client.partition"
local perilune = require "perilune"
local regions = require "regions"
local ring = require "ring"
local scratch = require "scratch"
local tagged = require "tagged"

local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or 2
local PARTITIONS, GROUPS = 8, 3
local seed = tonumber(os.getenv "PL_SEED") or os.time()

local function flags(model) return "--scripts", model.scripts, "--ttl-sweep-ms", "50", "--script-time-ms", "10000" end

local function start_groups(model)
  local _, nodes = ring.open("--voters", "3", "--partitions", tostring(PARTITIONS), flags(model))
  ring.start_in_zones(3)
  ring.wait_for_balance("n1", 3)
  ring.must("n1", "RING GROUPS " .. GROUPS)
  cluster.wait_until("the groups are in balance", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == GROUPS, now.step
  end)
  return nodes
end

-- Groups count from 0.
local function post_in(group)
  local number, id = cluster.ask("n1", "RING").groups[group + 1].partitions[1], "p"
  while partition.of(id, PARTITIONS) ~= number do id = id .. "p" end
  return { Id = id, Tags = { { Name = "t", Rank = "1" }, { Name = "u", Rank = "1" } } }
end

describe("an index with lists (PL_SEED=" .. seed .. ") #direct", function()
  before_each(function() math.randomseed(seed) end)
  after_each(scratch.clean)

  it("charges a function for the entries that it removes, whichever group has the item", function()
    local model = tagged.new()
    model:define(1)
    finally(ring.close)
    local db <close> = assert(perilune.connect(start_groups(model).n1.address))
    for group = 0, GROUPS - 1 do
      local post, plain = post_in(group), {}
      assert(db:put("Posts", post))
      assert(db:delete("Posts", { Id = post.Id }, { capacity = plain }))
      assert.is_true(plain.total > 2)
      assert(db:put("Posts", post))
      local source = "local used = {} db:delete('Posts', { Id = '%s' }, { capacity = used }) return used.total"
      assert.are.equal(plain.total, cluster.ask("n1", ("EVAL %q"):format(source:format(post.Id))))
    end
  end)

  it("equals its model in a ring whose nodes are killed while partitions move", function()
    local model = tagged.new()
    model:define(1)
    finally(ring.close)
    local nodes = start_groups(model)
    local db <close> = assert(perilune.connect(nodes.n1.address))
    model:write(db, 10)

    local crowded = { Id = "a", Text = "p", Single = false, Tags = {} }
    for i = 1, 1000 do crowded.Tags[i] = { Name = i % 2 == 0 and "u" or "v", Rank = ("x"):rep(300) .. i } end
    model.posts.a = crowded
    assert(db:put("Posts", crowded))
    assert.are.equal(500, db:count("Posts/ByTag", { Tag = "u" }, { filter = 'Id = "a"' }))
    model.posts.a = nil
    assert(db:delete("Posts", { Id = "a" }))

    for round = 1, ROUNDS do
      for _, version in ipairs(round % 2 == 0 and { 0, round + 1 } or { round + 1 }) do
        model:define(version)
        ring.must("n1", "RELOAD")
      end
      cluster.wait_until("a move begins", function()
        local move = ("RING MOVE %d g%d"):format(math.random(PARTITIONS - 1), math.random(0, GROUPS - 1))
        local said, code = nodes.n1:shell("-c", move)
        return code == 0, said
      end)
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

  it("equals its model in two regions", function()
    local model = tagged.new 'regions = { "us", "eu" },'
    model:define(1)
    local _, nodes = regions.open { us = { "--partitions", "4" }, eu = { "--partitions", "2" } }
    finally(regions.close)
    regions.start(flags(model))
    for name in pairs(nodes) do regions.wait_for(name, "DESCRIBE Posts", '"global":{"state":"active"') end
    local us <close> = assert(perilune.connect(nodes.us.address))
    local eu <close> = assert(perilune.connect(nodes.eu.address))
    for _ = 1, ROUNDS do
      regions.set_links("cut", "us")
      for name, db in pairs { us = us, eu = eu } do
        regions.ask(name, "PING") -- so that these writes have later times, and win
        model:write(db, 12)
      end
      regions.set_links("up", "us")
      model:check(us)
      model:check(eu)
    end
  end)
end)
