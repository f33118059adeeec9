--- Calls in a ring where one group answers late, or gets a reload later than the others.
local busy_worker = require "busy_worker"
local cluster = require "cluster"
local eventually = require "eventually"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local surroundings = require "surroundings"

local NAMES, PARTITIONS = { "n1", "n2", "n3" }, 8
-- After its wait, `count` needs more than the CPU time at the end of the short thread's budget.
local CARDS = [[
  return { table = "Cards", partition_key = "No:N", migrations = { %s }, procedures = {
    count = function(db)
      local count = db:count("Cards", nil, { unvalidated = true })
      local ends = os.clock() + 0.015
      repeat until os.clock() > ends
      return count
    end,
    first = function(db, args)
      local card
      repeat card = db:scan_page("Cards", args.part).items[1] until card.Hours or not args.waits
      return 0 + card.%s
    end } }]]
local MIGRATION = '{ name = "hours", run = function(old) return { No = old.No, Hours = old.Days * 8 } end }'

describe("a group that lags #direct", function()
  local folder, nodes, scripts

  local function cut(from, to, only)
    local ports = { to and tonumber(nodes[to].peer:match "%d+$") }
    surroundings.cut_links(("%s/%s.clock"):format(folder, from), ports, only)
  end

  lazy_setup(function()
    scripts = scratch.scripts { ["cards.lua"] = CARDS:format("", "Days"), ["released.lua"] = busy_worker.MODULE }
    folder, nodes = ring.open("--voters", "3", "--partitions", tostring(PARTITIONS), "--scripts", scripts,
      "--trigger-threads", "1", "--trigger-time-ms", "120000",
      "--election-timeout-ms", "5000") -- a paused node must keep its lead
    for _, name in ipairs(NAMES) do
      surroundings.set_clock(("%s/%s.clock"):format(folder, name), 0)
      cut(name)
    end
    ring.start_in_zones(#NAMES)
    ring.wait_for_balance("n1", #NAMES)
    ring.must("n1", "RING GROUPS 3")
  end)
  lazy_teardown(function()
    ring.close()
    scratch.clean()
  end)

  -- A busy machine can use up the budget too, so one run that fits is enough.
  it("does not use up the budget of a run on the short thread that waits for it", function()
    local here, slow = ring.wait_for_spread_leaders "n1"
    local worker = busy_worker.connect(nodes[here].address)
    local client <close> = line_client.connect(nodes[here].address)
    finally(function() worker:close() end)
    eventually("a run has fitted", function()
      worker:occupy()
      local limited_runs, long_calls = worker:metric "limited_runs", worker:metric "long_calls"
      server.pause(nodes[slow].pid)
      client:send "CALL count"
      server.execute("sleep 0.2; kill -CONT " .. nodes[slow].pid)
      eventually("the run has ended", function() return worker:metric "limited_runs" > limited_runs end)
      worker:release()
      assert.matches("^OK", (client:reply())) -- by now an abandoned run has been counted
      return worker:metric "long_calls" == long_calls
    end)
  end)

  -- The second group hears of the reload, but its requests for the new modules are lost. The run has begun before that.
  it("ends no subscription whose old code scans what another group has already migrated", function()
    local meta, lagging, other = ring.wait_for_spread_leaders "n1"
    local place, key
    for no = 1, 100 do
      key = ('{"No":%d}'):format(no)
      place = cluster.ask(meta, "RING WHERE Cards " .. key)
      if place.group == "g2" then break end
    end
    ring.must(meta, "PUT Cards " .. key:gsub("}", ',"Days":1}'))
    local reader <close> = line_client.connect(nodes[lagging].address)
    local admin <close> = line_client.connect(nodes[meta].address)
    local request = ('CALL first {"part":{"segment":%d,"segments":%d},"waits":%%s} SEEN ""')
      :format(place.partition, PARTITIONS)
    local function calls() return (cluster.ask(lagging, "STATS").procedures or { calls = 0 }).calls end
    eventually("the read runs in the second group", function()
      local before = calls()
      return reader:ask(request, false):find '"result":1' and calls() > before
    end)
    local before = calls()
    reader:send(request, true)
    eventually("the run has begun", function() return calls() > before end)

    cut(lagging, meta, "sent")
    cut(meta, lagging, "received")
    scratch.write_scripts(scripts, { ["cards.lua"] = CARDS:format(MIGRATION, "Hours") })
    admin:send "RELOAD"
    eventually("the item is migrated", function() return cluster.ask(other, "GET Cards " .. key).Hours end)
    server.execute "sleep 0.5" -- time for a wrong answer
    cut(lagging)
    cut(meta)
    local reply = reader:reply()
    assert.is_nil(reply:find "^ERR ScriptError", reply)
    eventually("the read has its new result", function() return reader:ask(request, false):find '"result":8' end)
  end)
end)
