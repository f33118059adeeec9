--- PROBLEMS on one server. ring/ring_problems_spec.lua has several nodes.
local problems = require "problems"
local scratch = require "scratch"
local server = require "server"

describe("PROBLEMS #direct", function()
  local folder, running

  local function send(request, ...) return (running:shell("-c", request:format(...))) end

  local function reload(files)
    scratch.write_scripts(folder, files)
    local said, code = running:shell("-c", "RELOAD")
    assert.are.equal(0, code, said)
  end

  local function advance(seconds)
    local url = table.concat(running.lines, "\n"):match "http://[%d.:]+"
    server.execute(("curl -s %s/advance --json '{\"seconds\":%d}'"):format(url, seconds))
  end

  before_each(function()
    folder = scratch.scripts { settings = "key = hunter2hunter2", ["orders.lua"] = problems.ORDERS,
      ["prices.lua"] = problems.PRICES }
    assert(os.execute("chmod 600 " .. folder .. "/settings"))
    running = assert(server.start(folder .. "/log", "--in-memory", "yes", "--scripts", folder,
      "--script-settings", folder .. "/settings"))
  end)

  after_each(function()
    assert.are.equal(0, running:stop())
    scratch.clean()
  end)

  it("lists all jobs on request, with their failures", function()
    assert.matches("no agenda", send "JOB agenda")
    local rows, ending = problems.ask(running, "PROBLEMS JOBS")
    assert.are.same({ 1, "agenda", false, 1 },
      { #rows, rows[1].name, rows[1].running, rows[1].failures_in_a_row, ending.incomplete })
  end)

  it("is empty and complete while all is well, and says since when", function()
    local rows, ending = problems.ask(running)
    assert.are.same({ 0, 0 }, { #rows, #ending.unanswered, ending.incomplete })
    assert.is_true(ending.since <= os.time() + 1 and ending.since > os.time() - 600)
    assert.matches("expected JOBS, LOG or the end of the line", send "PROBLEMS ALL")
  end)

  it("has one row for each thing that fails, until it is fixed", function()
    send 'PUT Prices {"Id":1}'
    reload { ["prices.lua"] = problems.MIGRATED_PRICES }
    for id = 1, 2 do
      send('PUT Orders {"Id":%d}', id)
      send "JOB agenda"
      send "CALL broken"
    end
    local rows = problems.wait_for(running, problems.PLANTED, function(now) return now[3].count == 2 end)
    for i, expected in ipairs {
      { "has failed 2 times", "no agenda" }, { "is failing, 2 records behind", "no stock" },
      { "has 2 dead letters", "no address" }, { "has stopped", "no cents" }, { "a procedure failed", "no luck" },
    } do
      assert.are.equal(expected[1], rows[i].summary)
      assert.matches(expected[2], rows[i].error)
      assert.does_not.match("hunter2", rows[i].error)
    end

    send 'DEL Prices {"Id":1}'
    send 'PUT Prices {"Id":0}'
    send "JOB agenda"
    send "DEADLETTERS Orders/mail PURGE ALL"
    problems.wait_for(running, "script jobs.agenda, script procedures.broken, script Orders/triggers.mail, " ..
      "script Orders/triggers.mail, script Orders/triggers.stuck, script Prices/migrations.cents")
  end)

  it("shows a paused trigger once its records are old", function()
    reload { ["notes.lua"] = [[return { table = "Notes", partition_key = "Id:N", stream = "keys_only",
      triggers = { later = { paused = true, run = function() end } } }]] }
    send 'PUT Notes {"Id":1}'
    problems.wait_for(running, "")
    advance(120)
    assert.are.equal("is paused, 1 record behind", problems.wait_for(running, "trigger Notes/later")[1].summary)
  end)

  it("shows an index with duplicates", function()
    local module = 'return { table = "Users", partition_key = "Org:N", sort_key = "Id:N", %s }'
    reload { ["users.lua"] = module:format "" }
    for id = 1, 2 do send('PUT Users {"Org":1,"Id":%d,"Mail":"a"}', id) end
    reload { ["users.lua"] = module:format 'indexes = { ByMail = { sort_key = "Mail:S", unique = true } }' }
    problems.wait_for(running, "index Users/ByMail", function(rows) return rows[1].state == "shared" end)
  end)

  it("shows a likely mistake as a warning", function()
    reload { ["typo.lua"] = "return { procedures = { typo = function() return 1, 2 end } }" }
    send "CALL typo"
    local rows, _, said = problems.ask(running)
    assert.matches("only the first result", said)
    assert.are.same({ "warning", "a script has a likely mistake" }, { rows[1].kind, rows[1].summary })
  end)

  it("LOG has the last 200 lines in their order, with settings hidden", function()
    local files = {} -- one module may log only 100 lines at once
    for i = 1, 3 do
      files[i .. ".lua"] = ([[return { procedures = { say%d = function()
        for n = %d, %d do print(n, perilune.setting "key", "\xff") end end } }]]):format(i, 80 * i - 79, 80 * i)
    end
    reload(files)
    for i = 1, 3 do send("CALL say%d", i) end
    local rows, _, said = problems.ask(running, "PROBLEMS LOG")
    assert.are.equal(200, #rows)
    for i, row in ipairs(rows) do assert.matches((": %d\t"):format(40 + i), row.message) end
    assert.does_not.match("hunter2", said)
  end)
end)
