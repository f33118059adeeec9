--- An import into a directory loads its modules as a reload does.
local scratch = require "scratch"
local server = require "server"

local function modules(fields)
  return scratch.scripts {
    ["jobs.lua"] = ('return { table = "Jobs", partition_key = "Id:N", stream = "keys_only", %s }'):format(fields),
    ["one.jsonl"] = '{"Id":1}\n',
  }
end

describe("an import into a directory #direct", function()
  after_each(scratch.clean)

  it("warns if its modules discard a trigger's backlog", function()
    local data = scratch.directory() .. "/data"
    local function import(scripts)
      local said, code = server.run("import", "--data", data, "--scripts", scripts, "Jobs", scripts .. "/one.jsonl")
      assert.are.equal(0, code, said)
      return said
    end
    assert.does_not.match("warn", import(modules "triggers = { start = { run = function() end } }"))
    assert.matches("trigger start was dropped: 1 unhandled", import(modules 'triggers = { start = "drop" }'))
  end)
end)
