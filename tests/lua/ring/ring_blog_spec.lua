--- examples/blog on six nodes, where its transactions and index entries cross groups.
local blog = require "blog"
local cluster = require "cluster"
local ring = require "ring"
local scratch = require "scratch"

describe("the example blog on six nodes #direct", function()
  local nodes, scripts

  setup(function()
    local flags
    scripts, flags = blog.scripts()
    nodes = select(2, ring.open("--voters", "3", "--partitions", "8", table.unpack(flags)))
    ring.keeps_default = { n4 = true, n5 = true, n6 = true }
    ring.start_in_zones(6)
    cluster.wait_until("two groups are in balance", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.nodes == 6 and #now.groups == 2, now.step
    end)
  end)

  teardown(function()
    ring.close()
    scratch.clean()
  end)

  it("passes its tests", function() blog.run_tests(nodes.n5.address) end)

  it("fails no call while its articles are migrated", function()
    blog.call_during_migration(nodes.n1.address, scripts)
  end)
end)
