--- The workers of group 0 wait for the tables of a reload, but not for the other groups.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local surroundings = require "surroundings"

local OLD = { ["calls.lua"] = "return { procedures = { old = function() end } }" }
local NEW = {
  ["calls.lua"] = [[return { procedures = { count = function(db) return db:count "Added" end } }]],
  ["added.lua"] = [[return { table = "Added", partition_key = "Id:N" }]],
}

describe("a reload in a ring", function()
  local folder, nodes, scripts

  before_each(function()
    scripts = scratch.scripts(OLD)
    folder, nodes = ring.open("--groups", "0", "--voters", "1", "--partitions", "8", "--scripts", scripts)
    surroundings.delay_syncs(folder .. "/n1.clock", 0)
    ring.start("n1", "--ring", "--bootstrap-expect", "1")
  end)

  after_each(function()
    ring.close()
    scratch.clean()
  end)

  --- Send RELOAD with the tag r, and wait until the workers have the new modules.
  ---@param name string of the node that leads group 0
  ---@return table client
  local function begin_reload(name)
    scratch.write_scripts(scripts, NEW)
    local client = line_client.connect(nodes[name].address):send "#r RELOAD"
    local watcher <close> = line_client.connect(nodes[name].address)
    cluster.wait_until("the modules are loaded", function()
      return watcher:ask "STATS":find '"count":{"module"'
    end)
    return client
  end

  it("runs no new code before its tables are visible #direct", function()
    ring.must("n1", "CALL old")
    local caller <close> = line_client.connect(nodes.n1.address)
    surroundings.delay_syncs(folder .. "/n1.clock", 500)
    local reloader <close> = begin_reload "n1"
    caller:send "CALL count"
    surroundings.delay_syncs(folder .. "/n1.clock", 0)
    assert.are.equal("OK 0", (caller:reply()))
    assert.matches("^#r OK", (reloader:reply()))
  end)

  it("does not hold up workers while it waits for a group without a leader #threads", function()
    ring.start "n2"
    ring.wait_for_balance("n1", 2)
    ring.must("n1", "RING GROUPS 2")
    local groups
    cluster.wait_until("each node leads a group", function()
      local now = cluster.ask("n1", "RING")
      groups = now.groups
      return now.balanced and #groups == 2 and groups[1].leader ~= groups[2].leader, now.step
    end)
    cluster.kill(groups[2].leader)
    local client <close> = begin_reload(groups[1].leader)
    for i = 1, 8 do assert.are.equal("#e OK " .. i, (client:ask('#e EVAL "return %d"', i))) end
    assert.matches("^#r ERR InternalServerError the change is stored, but g1 ", (client:reply()))
    cluster.wait_for(groups[1].leader, "a change takes effect despite its error")
  end)
end)
