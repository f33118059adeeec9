--- Chains of scheduled calls on a ring, while its nodes are killed and its partitions move. Each step takes effect
-- once, and none early.
local cluster = require "cluster"
local ring = require "ring"
local scratch = require "scratch"

local NODES, OWNERS = 3, 24
local STEPS = os.getenv "PL_QUICK" and 20 or 100
local SEED = tonumber(os.getenv "PL_SEED") or os.time()

-- Each step also counts at an item that is usually in another group.
local MODULES = {
  ["done.lua"] = 'return { table = "Done", partition_key = "Id:N" }',
  ["calls.lua"] = [[
    local function plan(db, id, left)
      local at = math.floor(perilune.now() * 8 + 2) / 8
      db:schedule("step", { id = id, left = left, at = at }, { owner = id, key = "next", at = at })
    end
    return { table = "Calls", partition_key = "Owner:N", schedule = true, procedures = {
      begin = function(db, args)
        db:schedule("step", { id = 0, left = 1, at = 0 }, { owner = args.id, key = "trap", at = perilune.now() + 1 })
        db:unschedule("step", { owner = args.id, key = "trap" })
        plan(db, args.id, args.left)
      end,
      step = function(db, args)
        for _, id in ipairs { args.id, -args.id } do
          db:update("Done", { Id = id }, { add = { Steps = 1, Early = perilune.now() < args.at and 1 or 0 } })
        end
        if args.left > 1 then plan(db, args.id, args.left - 1) end
      end,
    } }]],
}

describe("a scheduled call whose procedure is missing #direct", function()
  it("is among the problems while it is retried", function()
    local _, nodes = ring.open("--voters", "1", "--scripts", scratch.scripts(MODULES))
    finally(function()
      ring.close()
      scratch.clean()
    end)
    ring.start_in_zones(1)
    ring.wait_for_balance("n1", 1)
    ring.must("n1", 'PUT Calls {"Owner":1,"Call":"gone/k","At":1}')
    cluster.wait_until("it is listed", function()
      return nodes.n1:shell("-c", "PROBLEMS"):find "no module defines a procedure named gone"
    end)
  end)
end)

describe(("scheduled calls on a ring (PL_SEED=%d) #direct"):format(SEED), function()
  it("take effect once through moves and kills", function()
    math.randomseed(SEED)
    ring.open("--partitions", "8", "--scripts", scratch.scripts(MODULES))
    finally(function()
      ring.close()
      scratch.clean()
    end)
    ring.start_in_zones(NODES)
    ring.wait_for_balance("n1", NODES)
    for id = 1, OWNERS do ring.must("n1", ('CALL begin {"id":%d,"left":%d} TOKEN "%d"'):format(id, STEPS, id)) end
    ring.must("n1", "RING GROUPS 3")
    ring.wait_for_spread_leaders "n1"
    local victim = "n" .. math.random(NODES)
    cluster.kill(victim)
    ring.start(victim)
    cluster.wait_until_safe(victim)
    cluster.wait_until("all steps are done", function()
      local done = cluster.ask("n1", ("COUNT Done FILTER Steps >= %d CONSISTENT"):format(STEPS))
      return done and done.count == 2 * OWNERS, done
    end)
    assert.are.equal(0, cluster.ask("n1", "COUNT Calls CONSISTENT").count)
    local wrong = ("COUNT Done FILTER Steps <> %d OR Early > 0 CONSISTENT"):format(STEPS)
    assert.are.equal(0, cluster.ask("n1", wrong).count)
  end)
end)
