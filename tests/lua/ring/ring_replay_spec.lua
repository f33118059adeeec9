--- A replay of dead letters ends when its client has left, wherever it runs.
local cluster = require "cluster"
local line_client = require "line_client"
local receiver = require "receiver"
local ring = require "ring"
local scratch = require "scratch"
local socket = require "socket"

local LETTERS = 400
local MODULE = [[return { table = "Things", partition_key = "P:N", stream = "keys_only", triggers = { t = {
  retries = 0, deliver = function(_, db, http)
    assert(db:get("Things", { P = 0 }, { consistent = true }), "it is too early")
    http.request { url = "%s/hold/letter", timeout_ms = 100 }
  end } } }]]

describe("a replay in a ring", function()
  local web, nodes

  setup(function()
    web = receiver.start "http"
    local scripts = scratch.scripts { ["things.lua"] = MODULE:format(web.url) }
    nodes = select(2, ring.open("--groups", "0", "--partitions", "4", "--scripts", scripts, "--script-hosts", web.host))
    ring.start("n1", "--ring", "--bootstrap-expect", "1")
    for i = 2, 3 do ring.start("n" .. i) end
    ring.wait_for_balance("n1", 3)
    local client <close> = line_client.connect(nodes.n1.address)
    for p = 1, LETTERS do assert.equal("OK", client:ask('PUT Things {"P":%d}', p)) end
    cluster.wait_until("all records are dead letters", function()
      local said = client:ask "STATS Things"
      return said:find('"dead_letters":' .. LETTERS), said
    end)
    assert.equal("OK", client:ask 'PUT Things {"P":0}')
    web:await("/hold/letter", 1)
  end)
  teardown(function()
    ring.close()
    web:stop()
    scratch.clean()
  end)

  local function posts() return #web:requests "/hold/letter" end

  local function leave_replay(is_at_leader)
    local leader = cluster.ask("n1", "RING").groups[1].leader
    local client = line_client.connect(nodes[is_at_leader and leader or leader == "n1" and "n2" or "n1"].address)
    client:send "DEADLETTERS Things/t REPLAY ALL"
    web:await("/hold/letter", posts() + 2)
    client:close()
    cluster.wait_until("no more letters are posted", function()
      local before = posts()
      socket.sleep(1.5)
      return posts() == before
    end)
    assert.is_true(posts() < LETTERS, posts())
  end

  it("ends when its client closes its connection to the leader #long", function() leave_replay(true) end)

  it("ends when its client closes its connection to a follower", function() leave_replay(false) end)

  it("ends with several groups too #long", function()
    ring.must("n1", "RING GROUPS 2")
    cluster.wait_until("there are two groups", function()
      local now = cluster.ask("n2", "RING")
      return now.balanced and #now.groups == 2, now.step
    end)
    leave_replay(false)
  end)
end)
