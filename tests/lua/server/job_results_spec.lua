--- The latest results of a single server's jobs. ring/ring_job_results_spec.lua has several nodes.
local eventually = require "eventually"
local job_results = require "job_results"
local mount = require "mount"
local problems = require "problems"
local scratch = require "scratch"
local server = require "server"

describe("a job's latest result #direct", function()
  local scripts, folder, running

  local function send(request) return (running:shell("-c", request)) end
  local function define(jobs) scratch.write_scripts(scripts, { ["jobs.lua"] = job_results.module(jobs) }) end

  local function restart()
    if running then running:kill() end
    running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts,
      "--script-settings", scripts .. "/settings", "--admin", "127.0.0.1:0"))
  end

  local function run(name, message)
    send(job_results.fault(name, message))
    assert.matches(message or "^OK", send("JOB " .. name))
  end

  before_each(function()
    scripts, folder, running = scratch.scripts { settings = "key = hunter2hunter2" }, server.new_folder(), nil
    assert(os.execute("chmod 600 " .. scripts .. "/settings"))
    define { mail = "" }
  end)

  after_each(function()
    if running then assert.are.equal(0, running:stop()) end
    server.remove(folder)
    scratch.clean()
  end)

  it("survives a kill, in PROBLEMS, STATS and the gauge, without the values of settings", function()
    restart()
    assert.are.equal(0, job_results.gauge(running, "mail"))
    run("mail", "no stamps")
    restart()
    run("mail", "no paper")
    restart()
    local row, stats = problems.wait_for(running, "job mail")[1], job_results.stats(running).mail
    assert.are.same({ 2, row.error, true }, { row.count, stats.last_error, stats.failing })
    assert.matches("no paper", row.error)
    assert.does_not.match("hunter2", row.error)
    assert.are.equal(1, job_results.gauge(running, "mail"))

    run "mail"
    restart()
    problems.wait_for(running, "")
    assert.are.same({ 0 }, { job_results.gauge(running, "mail"), job_results.stats(running).mail.last_error })
  end)

  it("of a scheduled run stays when the schedule changes", function()
    define { mail = 'cron = "* * * * * *"' }
    restart()
    send(job_results.fault("mail", "no stamps"))
    eventually("the job fails", function() return job_results.gauge(running, "mail") == 1 end)
    define { mail = 'cron = "0 0 29 2 *"' }
    for _ = 1, 2 do
      restart()
      eventually("the job is planned", function() return job_results.stats(running).mail.next_at end)
      assert.matches("no stamps", job_results.listed(running).mail.error)
    end
  end)

  it("raises no alert while the job is paused, or after its removal", function()
    restart()
    run("mail", "no stamps")
    local active = { { mail = "" }, 1 }
    for _, step in ipairs { { { mail = "paused = true" }, 0 }, active, { { other = "" } }, active } do
      define(step[1])
      send "RELOAD"
      assert.are.equal(step[2], job_results.gauge(running, "mail"))
      assert.are.equal(step[2] ~= nil, job_results.listed(running).mail ~= nil)
    end
  end)

  it("is stored on a full disk, which PROBLEMS lists until there is space #long", function()
    local disk, why = mount.new("tmpfs", 200)
    if not disk then return pending(why) end
    finally(function()
      if running then running:kill() end
      running = nil
      disk:remove()
    end)
    running = assert(disk:serve("--scripts " .. scripts))
    send(job_results.fault("mail", "no stamps"))
    disk:fill()
    assert.are.equal("full", problems.wait_for(running, "storage server")[1].state)
    assert.matches("no stamps", send "JOB mail")
    problems.wait_for(running, "storage server, job mail")
    disk:execute(("rm %s/filling"):format(disk.path))
    problems.wait_for(running, "job mail")
    running:kill()
    running = assert(disk:serve("--scripts " .. scripts))
    problems.wait_for(running, "job mail")
  end)
end)
