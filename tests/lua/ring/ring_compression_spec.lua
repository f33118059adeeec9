--- A ring in which only some nodes compress.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local store = require "store"

local COUNT = 600
local nodes

local function item(k) return ('{"K":%d,"Text":"%s"}'):format(k, ("word %d "):format(k):rep(k % 100)) end

local function found()
  ring.start("n1", "--ring", "--bootstrap-expect", "1", "--compress", "on")
  ring.must("n1", 'CREATE Docs {"partition_key":"K:N"}')
  local client <close> = line_client.connect(nodes.n1.address)
  assert.is_nil(store.each(client, 1, COUNT, function(k) return "PUT Docs " .. item(k) end))
  assert(store.is_sound(client))
  assert.is_true(store.stat(client, "compression_ratio") >= 2)
end

local function expect_items(at)
  local said = ring.must(at, "SCAN Docs CONSISTENT")
  for k = 1, COUNT do assert(said:find(item(k), 1, true), k) end
  cluster.says(ring.must(at, "CHECK"), '"ok":true')
end

describe("compression in a ring", function()
  before_each(function() nodes = select(2, ring.open("--partitions", "8")) end)
  after_each(ring.close)

  it("is invisible to state transfers, moves and the comparison of replicas", function()
    found()
    for i = 2, 4 do ring.start("n" .. i, "--compress", i == 3 and "on" or "off") end
    assert.is_true(#ring.wait_for_balance("n1", 4).groups > 1)
    expect_items "n4"
    assert.is_nil(nodes.n2:shell("-c", "STATS"):find '"compression"')
  end)

  local previous = os.getenv "PL_PREVIOUS"
  if previous then
    it("lets nodes of the previous release join #upgrade", function()
      ring.programs.n1 = previous -- That release cannot join a ring that this one has founded.
      ring.start("n1", "--ring", "--bootstrap-expect", "1")
      cluster.wait_until("n1 has founded the ring", function() return cluster.ask("n1", "RING").version end)
      cluster.stop "n1"
      ring.programs.n1 = nil
      found()
      for i = 2, 3 do
        ring.programs["n" .. i] = previous
        ring.start("n" .. i)
      end
      ring.wait_for_rest("n1", 3)
      local said = ring.must("n2", "SCAN Docs")
      for k = 1, COUNT do assert(said:find(item(k), 1, true), k) end
    end)
  end
end)
