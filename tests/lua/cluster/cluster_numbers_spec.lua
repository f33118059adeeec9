--- New nodes draw their numbers, so two can draw the same.
local cluster = require "cluster"
local surroundings = require "surroundings"

describe("a node that draws the number of a member #long", function()
  after_each(cluster.close)

  it("joins with another, and leaves that member alone", function()
    local folder, nodes
    folder, nodes = cluster.open(function(_, line)
      return ("exec env %s %s"):format(surroundings.environment(folder .. "/surroundings"), line)
    end)
    cluster.start("n1", { "--bootstrap-expect", "1", "--name", "n1" })
    cluster.must 'CREATE Things {"partition_key":"P:S"}'
    cluster.must 'PUT Things {"P":"1"}'
    cluster.start("n2", { "--join", nodes.n1.peer })
    surroundings.set_drawn_number(folder .. "/surroundings", 4711)
    cluster.start("n3", { "--join", nodes.n1.peer })
    cluster.wait_for_list(cluster.ALL_VOTE)
    cluster.wait_for_items("n3", 1)
    cluster.stop "n3" -- or the newcomer would see that the number is taken

    cluster.start("n4", { "--join", nodes.n1.peer })
    cluster.wait_for("n4", "joining again")
    cluster.wait_for_items("n4", 1)
    cluster.start "n3"
    cluster.must 'PUT Things {"P":"2"}'
    for _, name in ipairs { "n3", "n4" } do cluster.wait_for_items(name, 2) end
  end)
end)
