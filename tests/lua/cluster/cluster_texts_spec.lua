--- A state transfer changes a replica's store without any write, so the copies of its text indexes must not outlive it.
local cluster = require "cluster"
local line_client = require "line_client"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"
local store = require "store"
local texts = require "texts"

local seed = tonumber(os.getenv "PL_SEED") or os.time()

describe("text searches of a follower (PL_SEED=" .. seed .. ") #direct #long", function()
  after_each(scratch.clean)

  it("agree with a scan after a state transfer has replaced the items of its loaded copies", function()
    math.randomseed(seed)
    local model = texts.new()
    local _, nodes = cluster.open()
    finally(function()
      if nodes.n2 then server.execute("kill -CONT " .. nodes.n2.pid) end
      cluster.close()
    end)
    local flags = { "--voters", "1", "--partitions", "4", "--memory-mb", "32", "--scripts", model.scripts }
    cluster.start("n1", { "--bootstrap-expect", "1", table.unpack(flags) })
    cluster.start("n2", { "--join", nodes.n1.peer, table.unpack(flags) })
    local db <close> = assert(perilune.connect(nodes.n1.address))
    local leader <close> = line_client.connect(nodes.n1.address)
    local follower <close> = line_client.connect(nodes.n2.address)
    local function check_follower()
      cluster.wait_until("n2 has caught up", function()
        return follower:ask "SYNC":find "^OK" and cluster.row("n1", "n2").state == "up"
      end)
      model:check(texts.by_line(follower), 20)
      assert.is_true(store.stat(follower, "text_bytes") > 0)
    end
    assert.matches("^OK", leader:ask 'CREATE Filler {"partition_key":"Id:N"}')
    model:fill(db, 200)
    check_follower()

    server.pause(nodes.n2.pid)
    local written = 0
    local function write_filler()
      written = written + 1
      assert(written < 2000, "the journal is not trimmed")
      assert.equal("OK", leader:ask('PUT Filler {"Id":1,"Version":%d,"Pad":"%s"}', written, ("x"):rep(400000)))
    end
    for _ = 1, 100 do write_filler() end -- more than the connection to n2 holds
    model:write(db, 200)
    local written_at = store.stat(leader, "journal_end")
    while store.stat(leader, "journal_start") <= written_at do write_filler() end
    server.execute("kill -CONT " .. nodes.n2.pid)
    check_follower()
    model:write(db, 50)
    check_follower()
  end)
end)
