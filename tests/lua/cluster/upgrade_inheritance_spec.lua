--- Releases up to 0.5.0 ignore a before_write that a definition inherits. All nodes of a cluster must agree on it.
local cluster = require "cluster"
local release = require "release"
local server = require "server"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local NAMES = { "n1", "n2", "n3" }

describe("an inherited before_write in a cluster #direct", function()
  local folder, nodes, programs

  local function start(name, ...) cluster.start(name, { "--scripts", folder .. "/scripts", ... }) end

  local function found()
    start("n1", "--bootstrap-expect", "1", "--name", "n1", "--partitions", "4")
    start("n2", "--join", nodes.n1.peer)
    start("n3", "--join", nodes.n1.peer)
    cluster.wait_for_list "any one node may fail"
  end

  local function upgrade(name)
    cluster.stop(name)
    programs[name] = nil
    start(name)
    cluster.wait_until_safe(name)
  end

  local function put_at_leader(name)
    cluster.lead(name)
    return (nodes[name]:shell("-c", 'PUT Rules {"P":1}'))
  end

  before_each(function()
    programs = {}
    folder, nodes = cluster.open(function(name, line)
      local arguments = line:sub(#server.quote(server.program) + 1)
      return "exec " .. server.quote(programs[name] or server.program) .. arguments
    end)
    assert(require("lfs").mkdir(folder .. "/scripts"))
    local file <close> = assert(io.open(folder .. "/scripts/rules.lua", "w"))
    file:write [[return setmetatable({ table = "Rules", partition_key = "P:N" },
      { __index = { before_write = function() return nil, "closed for good" end } })]]
  end)

  after_each(cluster.close)

  it("applies at once in a new one", function()
    found()
    cluster.says(put_at_leader "n2", "closed for good")
  end)

  if not PREVIOUS or release.version_of(PREVIOUS) ~= "0.5.0" then return end

  it("applies only after a reload, once all nodes are upgraded #long", function()
    for _, name in ipairs(NAMES) do programs[name] = PREVIOUS end
    found()
    upgrade "n1"
    cluster.wait_for("n1", "rules.lua: its inherited before_write or conditions are ignored")
    cluster.says(put_at_leader "n1", "OK")
    cluster.says(nodes.n1:shell("-c", "RELOAD"), "definitions-5")
    upgrade "n2"
    upgrade "n3"
    cluster.says(put_at_leader "n2", "OK")
    cluster.wait_until("the reload is accepted", function() return select(2, nodes.n2:shell("-c", "RELOAD")) == 0 end)
    for _, name in ipairs(NAMES) do cluster.says(put_at_leader(name), "closed for good") end
  end)
end)
