--- Direct runs in a ring, beside runs on workers and the locks of transactions across groups.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local serial = require "serial"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()
local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or 6

describe("direct runs in a ring, with seed " .. SEED, function()
  after_each(function()
    ring.close()
    scratch.clean()
  end)

  it("are serializable while the data is spread and gathered", function()
    local _, nodes = ring.open("--partitions", "8", "--scripts", scratch.scripts(serial.SCRIPTS),
      "--trigger-time-ms", "120000", "--voters", "1", "--groups", "2")
    local history = serial.new()
    local function round()
      local open = history:new_calls(40)
      while #open > 0 do open = select(2, serial.send(nodes.n1.address, open)) end
    end
    local function wait_for_groups(count, meanwhile)
      cluster.wait_until(count .. " groups", function()
        if meanwhile then meanwhile() end
        local now = cluster.ask("n1", "RING")
        return now.balanced and #now.groups == count, now.step
      end)
    end
    math.randomseed(SEED)
    ring.start("n1", "--ring", "--bootstrap-expect", "1")
    wait_for_groups(2)
    for _ = 1, ROUNDS do round() end
    assert.is_true(cluster.ask("n1", "STATS").procedures.direct_runs > 0)
    for _, count in ipairs { 3, 1 } do
      ring.must("n1", "RING GROUPS " .. count)
      wait_for_groups(count, round)
    end
    local client <close> = line_client.connect(nodes.n1.address)
    history:check(client)
  end)
end)
