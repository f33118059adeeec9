--- Releases up to 0.5.0 ignore a before_write that a definition inherits. All nodes of a cluster must agree on it.
local cluster = require "cluster"


local RULE = 'before_write = function() return nil, "closed for good" end'
local OWN = ('return { table = "Rules", partition_key = "P:N", %s }'):format(RULE)
local INHERITING = ('return setmetatable({ table = "Rules", partition_key = "P:N" }, { __index = { %s } })')
  :format(RULE)

describe("an inherited before_write in a cluster #direct", function()
  local folder, nodes

  local function start(name, ...) cluster.start(name, { "--scripts", folder .. "/scripts", ... }) end

  local function write_module(text)
    local file <close> = assert(io.open(folder .. "/scripts/rules.lua", "w"))
    file:write(text)
  end

  local function found()
    start("n1", "--bootstrap-expect", "1", "--name", "n1", "--partitions", "4")
    start("n2", "--join", nodes.n1.peer)
    start("n3", "--join", nodes.n1.peer)
    cluster.wait_for_list "any one node may fail"
  end

  local function put_at_leader(name)
    cluster.lead(name)
    return (nodes[name]:shell("-c", 'PUT Rules {"P":1}'))
  end

  before_each(function()
    folder, nodes = cluster.open()
    assert(require("lfs").mkdir(folder .. "/scripts"))
    write_module(INHERITING)
  end)

  after_each(cluster.close)

  it("applies at once in a new one", function()
    found()
    cluster.says(put_at_leader "n2", "closed for good")
  end)

  it("replaces a rule in force while a node is missing", function()
    write_module(OWN)
    found()
    cluster.lead "n1"
    cluster.stop "n3"
    write_module(INHERITING)
    cluster.says(nodes.n1:shell("-c", "RELOAD"), "OK")
    cluster.says(nodes.n1:shell("-c", 'PUT Rules {"P":1}'), "closed for good")
  end)
end)
