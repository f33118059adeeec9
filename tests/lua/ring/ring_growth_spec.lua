--- A ring of real nodes grows and shrinks under load. Clients of the nodes that stay get no error and lose no write.
local cluster = require "cluster"
local ring = require "ring"

local ZONES = { "a", "b", "c" }

--- Where no error is allowed, a busy machine must not cause an election.
local function start_three()
  ring.open("--election-timeout-ms", "4000")
  ring.writer = "ring_mixed_writer"
  ring.start("n1", "--zone", "a", "--ring", "--bootstrap-expect", "1")
  for i = 2, 3 do ring.start("n" .. i, "--zone", ZONES[i]) end
  ring.wait_for_rest("n2", 3)
  ring.must("n2", 'CREATE Things {"partition_key":"P:S","stream":"new_image"}')
end

---@param now table a reply to RING
---@return table<integer, string> owners by partition
local function owners_in(now)
  local owners = {}
  for _, group in ipairs(now.groups) do
    for _, partition in ipairs(group.partitions) do owners[partition] = group.group end
  end
  return owners
end

--- Let nodes join until there are `count`. Each gets a group with its share, and no old group gets a partition.
---@param count integer
local function grow_to(count)
  local before, is_old = cluster.ask("n2", "RING"), {}
  local old_owners = owners_in(before)
  for _, group in ipairs(before.groups) do is_old[group.group] = true end
  for i = #before.nodes + 1, count do ring.start("n" .. i, "--zone", ZONES[(i - 1) % 3 + 1]) end
  local after = ring.wait_for_balance("n2", count, function(now)
    for _, move in ipairs(now.moves) do assert.is_nil(is_old[move.to], "a partition moves to " .. move.to) end
    for partition, owner in pairs(owners_in(now)) do
      assert.is_true(owner == old_owners[partition] or not is_old[owner], "a partition has moved to " .. owner)
    end
  end)
  assert.are.equal(count, #after.groups)
  for _, group in ipairs(after.groups) do
    assert.is_true(math.abs(#group.partitions - after.partitions / count) < 1, group.group .. " has not its share")
    assert.are.equal(2, #group.followers)
  end
end

--- Remove nodes until three are left, which then have one group.
---@param ... string
local function shrink_by(...)
  for _, name in ipairs { ... } do
    assert.are.equal(0, ring.wait_for_answer("n2", "node remove " .. name, "OK\n"))
    assert.are.equal(78, cluster.wait_for_end(name))
  end
  assert.are.equal(1, #ring.wait_for_balance("n2", 3).groups)
end

---@param at string
local function expect_items(at)
  ring.expect_items(function(request) return ring.must(at, request) end)
end

describe("a ring under load #long", function()
  after_each(ring.close)

  it("has one group for every three nodes by default, and says what the other nodes do", function()
    start_three()
    ring.keeps_default = { n4 = true, n5 = true, n6 = true }
    ring.start_in_zones(5)
    assert.are.equal(1, #ring.wait_for_balance("n2", 5).groups)
    assert.are.equal(0, ring.wait_for_answer("n5", "ring", "2 nodes hold no data"))
    ring.start_writers("n1", "n5")
    ring.start_in_zones(6)
    local groups, holders = ring.wait_for_balance("n2", 6).groups, {}
    assert.are.equal(2, #groups)
    for _, group in ipairs(groups) do
      assert.are.equal(32, #group.partitions)
      for _, name in ipairs { group.leader, table.unpack(group.followers) } do holders[#holders + 1] = name end
    end
    table.sort(holders)
    assert.are.same({ "n1", "n2", "n3", "n4", "n5", "n6" }, holders)
    ring.stop_writers()
    expect_items "n6"
  end)

  it("grows from three nodes to six and nine, and shrinks to three", function()
    start_three()
    ring.keeps_default = { n4 = true, n9 = true } -- they stay to the end
    local expect_records = ring.tail "n2"
    ring.start_writers("n1", "n2", "n3")
    grow_to(6)
    ring.start_writers "n4"
    grow_to(9)
    ring.start_writers "n9"
    ring.stop_writers()
    expect_items "n7"

    ring.start_writers("n2", "n4", "n9")
    shrink_by("n8", "n1", "n6", "n5", "n7", "n3")
    ring.stop_writers()
    expect_items "n9"
    expect_records()
    for _, name in ipairs { "n9", "n4", "n2" } do cluster.stop(name) end
  end)
end)
