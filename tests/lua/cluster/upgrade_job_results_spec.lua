--- How a database of an older release comes to store its jobs' results. PL_PREVIOUS is the path of that program.
local cluster = require "cluster"
local job_results = require "job_results"
local release = require "release"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local UNKNOWN = "the job mail has no stored result, and no run since a restart"
local YEARLY = 'cron = "0 0 29 2 *",'

if not PREVIOUS then return pending "upgrades need PL_PREVIOUS #long" end

-- Older releases lack PROBLEMS, and newer ones have the feature.
local it_from_0_5 = release.version_of(PREVIOUS) == "0.5.0" and it or function() end

describe("the results of jobs after an upgrade #long", function()
  local scripts, folder, nodes

  local function has_feature(name)
    return server.execute(("cat %s/%s/format"):format(folder, name)):find "job%-results" ~= nil
  end

  local function write(files) scratch.write_scripts(scripts, files) end
  local function change_job(comment)
    write { ["jobs.lua"] = job_results.module { mail = YEARLY } .. " --" .. comment }
  end

  before_each(function()
    scripts = scratch.scripts { ["jobs.lua"] = job_results.module { mail = YEARLY } }
    folder, nodes = ring.open("--scripts", scripts, "--admin", "127.0.0.1:0")
  end)

  after_each(function()
    ring.close()
    scratch.clean()
  end)

  it_from_0_5("are stored by a single server once a reload changes a module with a job", function()
    local running
    local function send(request) return (running:shell("-c", request)) end
    local function restart(program)
      if running then assert.are.equal(0, running:stop()) end
      running = assert(server.start_by(("echo $$; exec %s serve --listen 127.0.0.1:0 --http off --data %s/data %s")
        :format(program, folder, ("--scripts %s --admin 127.0.0.1:0 2>>%s/log"):format(scripts, folder))))
    end
    finally(function() running:kill() end)
    restart(PREVIOUS)
    send(job_results.fault("mail", "no stamps"))
    restart(server.program)
    assert.are.equal(UNKNOWN, (select(2, job_results.listed(running))))
    send "JOB mail"
    write { ["other.lua"] = 'return { table = "Other", partition_key = "P:S" }' }
    send "RELOAD"
    assert.are.same({ 1 }, { job_results.gauge(running, "mail"), (select(2, job_results.listed(running))) })

    restart(PREVIOUS)
    assert.matches("no stamps", send "JOB mail")
    restart(server.program)
    send "JOB mail"
    change_job "changed"
    assert.matches("job-results", send "RELOAD CHECK", 1, true)
    assert.is_false(has_feature "data")
    send "RELOAD"
    assert.is_true(has_feature "data")
    cluster.wait_until("the job is planned", function() return job_results.stats(running).mail.next_at end)
    restart(server.program)
    local listed, incomplete = job_results.listed(running)
    assert.are.same({ 1 }, { listed.mail.count, incomplete })
  end)

  it_from_0_5("are remembered by a ring until a reload finds all nodes upgraded", function()
    local function upgrade(name)
      cluster.wait_until_safe(name)
      cluster.stop(name)
      ring.programs[name] = nil
      ring.start(name)
      ring.wait_for_rest(name, 3)
    end
    local function run_at(name, message)
      cluster.lead(name)
      ring.must(name, job_results.fault("mail", message))
      assert.matches(message or "^OK", (nodes[name]:shell("-c", "JOB mail")))
    end
    local function wait_for(at, failed_at, expected_gap)
      cluster.wait_until("PROBLEMS is right at " .. at, function()
        local listed, incomplete, said = job_results.listed(nodes[at])
        return (listed.mail and listed.mail.node) == failed_at and incomplete == expected_gap, said
      end)
    end
    ring.programs = { n1 = PREVIOUS, n2 = PREVIOUS, n3 = PREVIOUS }
    ring.start_in_zones(3)
    ring.wait_for_rest("n1", 3)
    for _, name in ipairs { "n1", "n2" } do upgrade(name) end
    run_at("n1", "no stamps")
    change_job "while n3 is older"
    ring.must("n1", "RELOAD")
    assert.is_false(has_feature "n1")
    cluster.lead "n2"
    for name in pairs(nodes) do wait_for(name, "n1") end
    assert.are.equal(1, job_results.gauge(nodes.n1, "mail"))

    run_at "n2"
    cluster.wait_until("n1 forgets its failure", function() return job_results.gauge(nodes.n1, "mail") == 0 end)
    for _, name in ipairs { "n3", "n2" } do upgrade(name) end
    wait_for("n1", nil, UNKNOWN)

    change_job "after the upgrade"
    ring.must("n1", "RELOAD")
    wait_for("n1", nil, nil)
    run_at("n3", "no paper")
    upgrade "n3"
    for name in pairs(nodes) do wait_for(name, "n3") end
  end)
end)
