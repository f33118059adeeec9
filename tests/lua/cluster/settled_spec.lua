--- The wait that other specs rely on: after it, each node has the data in its own directory.
local cluster = require "cluster"
local ring = require "ring"
local server = require "server"

describe("a restarted node that has settled #direct", function()
  after_each(ring.close)

  for what, flags in pairs {
    ["a cluster"] = {},
    ["a ring with several groups"] = { "--ring", "--groups", "1", "--admin", "127.0.0.1:0" },
  } do
    it("has the writes that it missed in " .. what, function()
      local folder = ring.open("--partitions", "4", table.unpack(flags))
      ring.start("n1", "--bootstrap-expect", "1")
      for _, name in ipairs { "n2", "n3" } do ring.start(name) end
      if #flags > 0 then assert.is_true(#ring.wait_for_balance("n1", 3).groups > 1) end
      cluster.wait_until_safe "n1"
      ring.must("n1", 'CREATE Things {"partition_key":"P:S"}')
      cluster.stop "n3"
      for i = 1, 12 do ring.must("n1", ('PUT Things {"P":"missed%02d"}'):format(i)) end
      ring.start "n3"
      cluster.settled()
      cluster.kill "n3"
      local stored = server.execute(("grep -raoh 'missed[0-9]*' %s/n3"):format(folder))
      for i = 1, 12 do cluster.says(stored, ("missed%02d"):format(i)) end
    end)
  end
end)
