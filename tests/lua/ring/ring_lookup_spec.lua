--- A function's get by a unique value, while one of its two groups is slow.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"

describe("a get by a unique value in two groups #direct", function()
  after_each(ring.close)

  it("does not count the wait for a group against the time limit of its function", function()
    local _, nodes = ring.open("--partitions", "8", "--trigger-time-ms", "500", "--election-timeout-ms", "3000")
    ring.start("n1", "--ring", "--bootstrap-expect", "1", "--voters", "1", "--groups", "2")
    ring.start "n2"
    cluster.wait_until("each node leads a group", function()
      local now = cluster.ask("n1", "RING")
      local leads = {}
      for _, group in ipairs(now.groups or {}) do leads[tostring(group.leader)] = true end
      return now.balanced and leads.n1 and leads.n2
    end)
    ring.must("n1", "RING PAUSE")
    ring.must("n1", 'CREATE Users {"partition_key":"Id:N","indexes":' ..
      '{"BySeat":{"partition_key":"Seat:N","unique":true}}}')
    for id = 1, 20 do ring.must("n1", ('PUT Users {"Id":%d,"Seat":%d}'):format(id, 100 + id)) end

    local here = cluster.ask("n1", "RING").groups[1].leader
    local other = nodes[here == "n1" and "n2" or "n1"].pid
    local client <close> = line_client.connect(nodes[here].address)
    server.pause(other)
    client:send('EVAL "%s"', "local sum = 0 for seat = 101, 120 do " ..
      "sum = sum + db:get('Users/BySeat', { Seat = seat }).Id for _ = 1, 1e4 do end end return sum")
    server.execute("sleep 1; kill -CONT " .. other)
    assert.are.equal("OK 210", (client:reply()))
  end)
end)
