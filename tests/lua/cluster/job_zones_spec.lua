--- Jobs in a time zone on three nodes: through changes of the clocks, and without zone data.
local cluster = require "cluster"
local server = require "server"
local surroundings = require "surroundings"
local time = require("perilune").time

local NAMES = { "n1", "n2", "n3" }
local BERLIN = [[nightly = { cron = "30 2 * * *", zone = "Europe/Berlin", run = note "nightly" },
  hourly = { cron = "@hourly", zone = "Europe/Berlin", run = note "hourly" }, asked = { run = note "asked" }]]

describe("jobs on three nodes #direct", function()
  local folder, nodes, programs, environments

  local function save(jobs)
    local file <close> = assert(io.open(folder .. "/scripts/runs.lua", "w"))
    file:write(([[local function note(job)
        return function(db, _, due) db:put("Runs", { Job = job, Due = os.date("!%%m-%%d %%H:%%M", due) }) end
      end
      return { table = "Runs", partition_key = "Job:S", sort_key = "Due:S", jobs = { %s } }]]):format(jobs))
  end

  local function set_clock(utc)
    surroundings.set_clock(folder .. "/clock", time.parse("2027-" .. utc, "UTC") - os.time())
  end

  local function start(name, ...)
    cluster.start(name, { "--scripts", folder .. "/scripts", "--clock-settle-s", "0", ... })
  end

  local function await_plan()
    cluster.wait_until("the jobs are planned", function()
      for _, name in ipairs(NAMES) do
        if select(2, nodes[name]:shell("-c", "STATS"):gsub('"next_at"', "")) == 2 then return true end
      end
    end)
  end

  local function found(jobs, utc)
    save(jobs)
    set_clock(utc)
    start("n1", "--bootstrap-expect", "1", "--name", "n1", "--partitions", "4")
    start("n2", "--join", nodes.n1.peer)
    start("n3", "--join", nodes.n1.peer)
    cluster.wait_for_list "any one node may fail"
    await_plan()
  end

  local function await(job, expected)
    cluster.wait_until(job .. " has run at " .. expected, function()
      local rows, code = nodes.n2:shell("-c", ('QUERY Runs WHERE Job = "%s" CONSISTENT'):format(job))
      local times = {}
      for due in rows:gmatch '"Due":"(.-)"' do times[#times + 1] = due end
      return code == 0 and table.concat(times, ", ") == expected, rows
    end)
  end

  before_each(function()
    programs, environments = {}, {}
    folder, nodes = cluster.open(function(name, line)
      return ("exec env %s %s %s"):format(surroundings.environment(folder .. "/clock"), environments[name] or "",
        line:gsub("^%S+", programs[name] or "%0"))
    end)
    server.execute(("mkdir %s/scripts"):format(folder))
  end)
  after_each(cluster.close)

  it("run a skipped time when the gap ends, and wait at a node that lacks the zone", function()
    environments.n3 = ("TZDIR=%s/zones"):format(folder)
    found(BERLIN, "03-28 00:10")
    cluster.wait_for("n3", "a module names a missing time zone")
    cluster.lead "n3"
    cluster.wait_for("n3", "a job waits")
    set_clock "03-28 01:01"
    server.execute(("ln -s /usr/share/zoneinfo %s/zones"):format(folder))
    await("nightly", "03-28 01:00")
    await("hourly", "03-28 01:00")
    await("asked", "")
    assert.matches("^20%d%d%l", cluster.ask("n3", "STATS").tzdata)
  end)

  it("run a repeated time once, despite a failover and restarts in that hour", function()
    found(BERLIN, "10-30 23:10")
    set_clock "10-31 00:31"
    await("nightly", "10-31 00:30")
    await("hourly", "10-31 00:00")
    cluster.lead "n1"
    cluster.kill "n1"
    set_clock "10-31 01:31"
    await("hourly", "10-31 00:00, 10-31 01:00")
    cluster.kill "n2"
    cluster.kill "n3"
    for _, name in ipairs(NAMES) do start(name) end
    await_plan()
    set_clock "11-01 01:31"
    await("nightly", "10-31 00:30, 11-01 01:30")
  end)
end)
