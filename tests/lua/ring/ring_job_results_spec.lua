--- The latest results of jobs in a ring, compared with a model after random runs, reloads, restarts and failovers.
local cluster = require "cluster"
local job_results = require "job_results"
local ring = require "ring"
local scratch = require "scratch"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()
local STEPS = tonumber(os.getenv "PL_OPERATIONS") or os.getenv "PL_QUICK" and 15 or 60
local NODES = { "n1", "n2", "n3", "n4" } -- one of them has no replica of g0
local ON_REQUEST = { mail = "", invoices = 'cron = "0 0 29 2 *",' }

describe(("the results of jobs in a ring (PL_SEED=%d)"):format(SEED), function()
  local scripts, nodes
  -- By the job's name: `error`, `count` and `node` of its failure. A scheduled run's count and node cannot be foreseen.
  local failures, paused, history = {}, {}, {}

  local function pick(list) return list[math.random(#list)] end

  local function module()
    local jobs = { tick = 'cron = "* * * * * *",' }
    for name, fields in pairs(ON_REQUEST) do jobs[name] = fields .. (paused[name] and "paused = true" or "") end
    return { ["jobs.lua"] = job_results.module(jobs) }
  end

  --- A failover can interrupt a run or hide its reply, which leaves the count and the node open.
  local function run_on_request(message)
    local name, at, tries = pick { "mail", "invoices" }, pick(NODES), 0
    ring.must(at, job_results.fault(name, message))
    local leader = cluster.ask(at, "RING").leader
    cluster.wait_until("the job runs", function()
      local said = nodes[at]:shell("-c", "JOB " .. name)
      tries = tries + 1
      return said:find(message or "^OK"), said
    end)
    local before = not failures[name] and 0 or failures[name].count
    local is_certain = tries == 1 and cluster.ask(at, "RING").leader == leader
    failures[name] = message and
      { error = message, count = is_certain and before and before + 1 or nil, node = is_certain and leader or nil }
  end

  local function run_on_schedule(message)
    ring.must(pick(NODES), job_results.fault("tick", message))
    failures.tick = message and { error = message }
    cluster.wait_until("the scheduled run ends", function()
      local listed, incomplete, said = job_results.listed(nodes.n1)
      return not incomplete and (listed.tick and listed.tick.error:match "fault%d+") == message, said
    end)
  end

  local function restart(name, stop)
    stop(name)
    local other = nodes[name == "n1" and "n2" or "n1"]
    assert.matches(name .. " has not answered", (select(2, job_results.listed(other))), 1, true)
    ring.start(name)
  end

  local STEPS_BY_NAME = {
    fail = function() run_on_request("fault" .. #history) end,
    succeed = function() run_on_request() end,
    schedule = function() run_on_schedule(not failures.tick and "fault" .. #history or nil) end,
    pause = function()
      local name = pick { "mail", "invoices" }
      paused[name] = not paused[name]
      scratch.write_scripts(scripts, module())
      ring.must(pick(NODES), "RELOAD")
    end,
    hand_over = function() cluster.lead(pick(cluster.ask("n1", "RING").voters)) end,
    restart = function() restart(pick(NODES), cluster.stop) end,
    kill_leader = function() restart(cluster.ask("n1", "RING").leader or "n1", cluster.kill) end,
    kill_all = function()
      for _, name in ipairs(NODES) do cluster.kill(name) end
      for _, name in ipairs(NODES) do ring.start(name) end
    end,
  }

  --- The first complete reply must be right.
  local function check_problems(at)
    local listed = cluster.wait_until(at .. " has a complete list", function()
      local jobs, incomplete, said = job_results.listed(nodes[at])
      assert.does_not.match("the job", incomplete or "")
      return not incomplete and jobs, said
    end)
    for name, row in pairs(listed) do
      local expected = failures[name] or {}
      listed[name] = { error = row.error:match "fault%d+", count = expected.count and row.count,
        node = expected.node and row.node }
    end
    assert.are.same(failures, listed, ("at %s after %s"):format(at, table.concat(history, ", ")))
  end

  --- A follower may need a moment to apply the result.
  local function check_metrics(at)
    for _, name in ipairs { "mail", "invoices", "tick" } do
      local expected = failures[name] and failures[name].error
      cluster.wait_until(("%s shows %s after %s"):format(at, name, table.concat(history, ", ")), function()
        local stats = (job_results.stats(nodes[at]) or {})[name]
        return stats and (stats.last_error and stats.last_error:match "fault%d+") == expected and
          job_results.gauge(nodes[at], name) == (expected and not paused[name] and 1 or 0)
      end)
    end
  end

  it("are those of a model at every node", function()
    math.randomseed(SEED)
    scripts = scratch.scripts(module())
    nodes = select(2, ring.open("--partitions", "8", "--scripts", scripts, "--admin", "127.0.0.1:0"))
    finally(function()
      ring.close()
      scratch.clean()
    end)
    ring.start_in_zones(#NODES)
    ring.wait_for_balance("n1", #NODES)
    for i = 1, STEPS do
      history[i] = pick { "fail", "fail", "fail", "succeed", "succeed", "schedule", "pause", "hand_over", "restart",
        "kill_leader", "kill_all" }
      STEPS_BY_NAME[history[i]]()
      for _, name in ipairs(NODES) do check_problems(name) end
      for _, name in ipairs(cluster.ask("n1", "RING").voters) do check_metrics(name) end
    end
  end)
end)
