--- PROBLEMS on several nodes.
local cluster = require "cluster"
local line_client = require "line_client"
local problems = require "problems"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

describe("PROBLEMS in a ring of six nodes", function()
  local ORDERS = 24
  local nodes

  local function counts_all(rows) return rows[2].count == ORDERS and rows[3].count == ORDERS and rows[5].count == 6 end

  local function change_leader()
    local now = cluster.ask("n1", "RING")
    cluster.lead(now.voters[now.voters[1] == now.leader and 2 or 1])
  end

  local function wait_for_gap(name)
    cluster.wait_until(name .. " is named", function()
      local _, ending, said = problems.ask(nodes.n1)
      return ending.incomplete == name .. " has not answered" and table.concat(ending.unanswered) == name, said
    end)
  end

  setup(function()
    local scripts = scratch.scripts { ["orders.lua"] = problems.ORDERS, ["prices.lua"] = problems.PRICES }
    nodes = select(2, ring.open("--partitions", "8", "--scripts", scripts))
    ring.start_in_zones(6)
    ring.wait_for_balance("n6", 6)
    problems.wait_for(nodes.n6, "")
    ring.must("n1", 'PUT Prices {"Id":1}')
    scratch.write_scripts(scripts, { ["prices.lua"] = problems.MIGRATED_PRICES })
    ring.must("n1", "RELOAD")
    for id = 1, ORDERS do ring.must("n1", ('PUT Orders {"Id":%d}'):format(id)) end
    for _, node in pairs(nodes) do assert.matches("no luck", (node:shell("-c", "CALL broken"))) end
    assert.matches("no agenda", (nodes.n5:shell("-c", "JOB agenda")))
  end)

  teardown(function()
    ring.close()
    scratch.clean()
  end)

  it("lists each problem once at any node, with the counts of all groups", function()
    for _, node in pairs(nodes) do
      local rows = problems.wait_for(node, problems.PLANTED, counts_all)
      for i, words in ipairs { "no agenda", "no stock", "no address", "no cents", "no luck" } do
        assert.matches(words, rows[i].error)
      end
    end
  end)

  it("comes first in perilune top", function()
    assert.matches("^PROBLEM .*\nagenda +job +n%d +has failed 1 time +orders.lua:1: no agenda\nOrders/stuck .*\nNODE ",
      (server.run("top", "--connect", nodes.n6.address, "--interval", "0.1")))
  end)

  it("merges the scripts' logs", function()
    for i = 1, 6 do ring.must("n" .. i, ('CALL chatty {"word":"from%d","lines":1}'):format(i)) end
    assert.matches("from1.*from2.*from3.*from4.*from5.*from6", (select(3, problems.ask(nodes.n4, "PROBLEMS LOG"))))
  end)

  it("lists the leader's jobs at any node", function()
    local leader = problems.wait_for(nodes.n1, problems.PLANTED)[1].node
    for _, node in pairs(nodes) do
      local rows, ending = problems.ask(node, "PROBLEMS JOBS")
      assert.are.same({ 1, "agenda", leader, 1, 1 },
        { #rows, rows[1].name, rows[1].node, rows[1].runs, rows[1].failures_in_a_row, ending.incomplete })
    end
  end)

  it("keeps a job's failure after a change of leader, until it succeeds at the new one", function()
    local failed_at = problems.wait_for(nodes.n1, problems.PLANTED)[1].node
    change_leader()
    assert.are.equal(failed_at, problems.wait_for(nodes.n6, problems.PLANTED, counts_all)[1].node)
    ring.must("n1", 'PUT Prices {"Id":0}')
    ring.must("n1", "JOB agenda")
    assert.does_not.match("job agenda", problems.names((problems.ask(nodes[failed_at]))))
  end)

  it("is incomplete while a node hangs or is down, and still has what its groups store", function()
    server.pause(nodes.n6.pid)
    local is_named, why = pcall(wait_for_gap, "n6")
    cluster.kill "n6"
    assert(is_named, why)
    cluster.wait_until("other leaders report the dead letters", function()
      local said = select(3, problems.ask(nodes.n2))
      return said:find(("has %d dead letters.*no cents"):format(ORDERS)), said
    end)
    wait_for_gap "n6"
  end)
end)

describe("PROBLEMS in a cluster of three", function()
  it("answers many clients at once, also while some leave and the node stops", function()
    local _, nodes = cluster.open()
    finally(cluster.close)
    cluster.start_three()
    problems.wait_for(nodes.n2, "")
    local clients = {}
    for i = 1, 32 do clients[i] = line_client.connect(nodes.n2.address) end
    for _, client in ipairs(clients) do client:send "PROBLEMS" end
    for _, client in ipairs(clients) do assert.matches('^END {"count":0,"unanswered":%[%]', (client:reply())) end
    for _, client in ipairs(clients) do client:send "PROBLEMS" end
    for i = 1, 16 do clients[i]:close() end
    cluster.stop "n2"
    for i = 17, 32 do clients[i]:close() end
  end)
end)

describe("PROBLEMS with a node of the previous release #long", function()
  it("is complete #upgrade", function()
    local previous = os.getenv "PL_PREVIOUS"
    if not previous then return pending "it needs PL_PREVIOUS" end
    local _, nodes = ring.open()
    finally(ring.close)
    ring.programs.n1 = previous
    ring.start_in_zones(3)
    ring.wait_for_rest("n2", 3)
    problems.wait_for(nodes.n3, "")
  end)
end)
