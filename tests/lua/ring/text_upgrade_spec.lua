--- Text searches in a ring whose nodes have two releases. PL_PREVIOUS is the path of the older program.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"

local PREVIOUS = os.getenv "PL_PREVIOUS"

describe("a text search during an upgrade #direct #upgrade", function()
  it("is answered by the groups of both releases together, on all its pages", function()
    if not PREVIOUS then return pending "it needs PL_PREVIOUS" end
    local _, nodes = ring.open("--voters", "1", "--partitions", "8")
    finally(ring.close)
    for _, name in ipairs { "n1", "n2", "n3" } do ring.programs[name] = PREVIOUS end
    ring.start_in_zones(3)
    ring.wait_for_balance("n1", 3)
    ring.must("n1", "RING GROUPS 3")
    cluster.wait_until("the groups are in balance", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == 3, now.step
    end)
    ring.must("n1", 'CREATE Notes {"partition_key":"Id:N","indexes":{"ByText":{"text":["Body"]}}}')
    for id = 1, 24 do
      ring.must("n1", ('PUT Notes {"Id":%d,"Body":"O’Neill’s Wi-Fi 10.0.1.2 in C++ træ 장바구니"}'):format(id))
    end
    cluster.stop "n2"
    ring.programs.n2 = nil
    ring.start "n2"
    ring.wait_for_spread_leaders "n1"
    local old <close> = line_client.connect(nodes.n1.address)
    local new <close> = line_client.connect(nodes.n2.address)
    for _, client in ipairs { old, new } do
      for _, text in ipairs { "o’neill’s wi-fi", "10.0.1.2", "c++ c# c ", "træ trae ", "장바구" } do
        local search = ('SEARCH Notes/ByText "%s" MATCH ALL LIMIT 20 SELECT Id'):format(text)
        local first = client:ask("%s", search)
        assert.matches('^END {"count":20,', first)
        assert.equal('END {"count":4}', client:ask('%s AFTER "%s"', search, first:match '"next":"(.-)"'))
      end
    end
  end)
end)
