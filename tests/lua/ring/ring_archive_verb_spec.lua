--- The verb ARCHIVE in a ring: any node finds a group's leader, and groups come and go.
-- The ring's simulator checks the restores.
local cluster = require "cluster"
local ring = require "ring"

local must = ring.must

---@param json string
---@param name string
---@return string
local function field(json, name)
  return (assert(json:match('"' .. name .. '":"?([^",}]*)'), json))
end

--- One round of an archiver at n2.
---@param cursors table<string, string> by group; is updated
---@return string groups as INFO lists them
local function archive(cursors)
  local groups = must("n2", "ARCHIVE INFO"):match '"groups":%[(.-)%]'
  for group in groups:gmatch "%d+" do
    local json = must("n2", ("ARCHIVE LOG %s %s"):format(group, cursors[group] or "new"))
    if field(json, "state") ~= "gone" then
      assert.are.equal("ok", field(json, "state"))
      cursors[group] = field(json, "cursor")
      must("n2", ("ARCHIVE DONE %s here 1 %s %s"):format(group, cursors[group], field(json, "through_ms")))
    end
  end
  return groups
end

describe("a ring with an archive", function()
  after_each(ring.close)

  it("gives a new group from its first entry, and removes a dissolved one only once it is archived", function()
    ring.open("--voters", "1", "--partitions", "4")
    ring.start("n1", "--ring", "--bootstrap-expect", "1")
    ring.start("n2")
    ring.wait_for_balance("n1", 2)
    must("n1", "RING GROUPS 1")
    cluster.wait_until("there is one group", function() return #cluster.ask("n1", "RING").groups == 1 end)
    must("n2", "ARCHIVE START 0 here")
    local cursors = { ["0"] = field(must("n2", "ARCHIVE PAGE 0"), "cursor") }

    must("n1", "RING GROUPS 2")
    local group
    cluster.wait_until("a second group has its partitions", function()
      group = archive(cursors):match ",(%d+)"
      return group and cluster.ask("n1", "RING").balanced
    end)
    must("n1", "RING GROUPS 1")
    cluster.wait_until("the ring waits for the archive", function()
      local step = cluster.ask("n1", "RING").step
      return step == "waiting until the archive has the log of g" .. group, step
    end)
    cluster.wait_until("the group is removed", function() return archive(cursors) == "0" end)
    assert.matches('"state":"gone"', must("n1", ("ARCHIVE LOG %s %s"):format(group, cursors[group])))

    must("n1", "RING GROUPS 2")
    cluster.wait_until("there is another group", function()
      group = archive(cursors):match ",(%d+)"
      return group and cluster.ask("n1", "RING").balanced
    end)
    must("n2", "ARCHIVE OFF")
    for _, each in ipairs { "0", group } do
      assert.matches('"state":"off"', must("n1", ("ARCHIVE LOG %s %s"):format(each, cursors[each])))
    end
  end)
end)
