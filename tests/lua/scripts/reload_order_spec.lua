--- The code of a reload never runs before its tables are visible. A slow disk keeps the reload in between.
local line_client = require "line_client"
local recovery = require "recovery"
local scratch = require "scratch"
local surroundings = require "surroundings"

local OLD = [[return { table = "Docs", partition_key = "Id:N", indexes = { ByTag = { partition_key = "Tag:S" } } }]]
local NEW = [[return { table = "Docs", partition_key = "Id:N", indexes = { ByTag = { partition_key = "Tag:S" } },
  migrations = { { name = "second", run = function(old) return { Id = old.Id, Tag = old.Tag, Shape = 2 } end } },
  procedures = {
    shape = function(db) for row in db:query("Docs/ByTag", { Tag = "t" }) do return row.Shape end end,
    count = function(db) return db:count "Added" end,
  } }]]
local ADDED = [[return { table = "Added", partition_key = "Id:N" }]]

describe("a call during a reload #direct", function()
  after_each(scratch.clean)

  it("sees the new tables and their migrations", function()
    local folder, scripts = scratch.directory(), scratch.scripts { ["docs.lua"] = OLD }
    surroundings.delay_syncs(folder .. "/clock", 0)
    local db = recovery.serve(folder, "data", "--scripts " .. scripts)
    finally(function() db:stop() end)
    db:must 'PUT Docs {"Id":1,"Tag":"t","Shape":1}'
    scratch.write_scripts(scripts, { ["docs.lua"] = NEW, ["added.lua"] = ADDED })

    surroundings.delay_syncs(folder .. "/clock", 500)
    local reloader <close> = line_client.connect(db.node.address)
    local other <close> = line_client.connect(db.node.address)
    reloader:send "RELOAD"
    db:wait_for("STATS", '"shape"')
    db.client:send "CALL shape"
    other:send "CALL count"
    surroundings.delay_syncs(folder .. "/clock", 0)
    assert.are.equal("OK 2", (db.client:reply()))
    assert.are.equal("OK 0", (other:reply()))
    assert.matches("^OK", (reloader:reply()))
  end)
end)
