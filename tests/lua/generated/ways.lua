--- The ways to run a program. Each has a `name`, the `flags` that its programs get in `run`, and one of these:
--
--     each(db, program, run)    runs one program, and returns what it has seen
--     all(site, runs, way)      runs all programs, which store what they have seen in the table Notes
--
-- `trigger` has fields of a trigger that the way needs, and `job` the function of a job. `only` lists the kinds of
-- deployment, `before(site)` runs when the first items are stored, and the way must raise its `metric` in a server.

local NOTE = 'db:put("Notes", { Key = run.key, Seen = programs[run.id](db, run) })\n'

local PASS_GATE = 'assert(db:get("Notes", { Key = "gate " .. run.key }, { consistent = true }), "the gate is closed")\n'

local FAIL_ONCE_ON_THIS_THREAD = 'if not has_failed[run.key] then has_failed[run.key] = true error "once more" end\n'

local function for_records(statements)
  return "function(records, db) for _, record in ipairs(records) do local run = record.new\n" .. statements .. "end end"
end

local function call(db, program, run)
  return db:call("p" .. program.id, run, { wait_ms = run.may_wait and 2 or nil, token = run.has_token and run.key })
end

local function call_directly(db, program, run)
  assert(db:call("p" .. program.id))
  return call(db, program, run)
end

local function start_triggers(site, runs, way)
  for _, run in ipairs(runs) do assert(site.db:put(way.id, run)) end
end

local function replay(site, runs, way)
  local db, trigger = site.db, way.id .. "/start"
  start_triggers(site, runs, way)
  local letters = site:await("all runs are dead letters", function()
    local items = assert(db:dead_letters(trigger, { limit = #runs })).items
    return #items == #runs and items
  end)
  for _, run in ipairs(runs) do assert(db:put("Notes", { Key = "gate " .. run.key })) end
  for _, letter in ipairs(letters) do
    assert(letter.error:find "the gate is closed", letter.error)
    local result = assert(db:replay_dead_letters(trigger, letter.id))
    assert(result.replayed == 1, result.error)
  end
end

local function run_job(site, runs, way)
  assert(site.db:put("Notes", { Key = "job", Runs = runs }))
  assert(site.db:run_job(way.id))
end

local ways = {
  { name = "as plain requests", flags = "may_call", each = function(db, program, run) return program.run(db, run) end },
  { name = "in db:transact", flags = "is_transaction", only = "embedded",
    each = function(db, program, run) return db:transact(function(tx) return program.run(tx, run) end) end },
  { name = "as procedures on a worker", flags = "is_transaction on_worker only_returns", each = call },
  { name = "as procedures that run directly", flags = "is_transaction", only = "server ring", each = call_directly,
    metric = "direct_runs" },
  { name = "as procedures with a token that wait", flags = "is_transaction may_wait has_token", each = call },
  { name = "in EVAL", flags = "is_transaction only_returns",
    each = function(db, program, run) return db:eval(("return (%s)(db, args)"):format(program.source), run) end },
  { name = "as triggers that are retried", flags = "is_transaction", all = start_triggers,
    trigger = { run = for_records(NOTE .. FAIL_ONCE_ON_THIS_THREAD), parallel = "10" } },
  { name = "as triggers that are replayed", flags = "is_transaction", all = replay,
    trigger = { run = for_records(NOTE .. PASS_GATE), retries = "0" } },
  { name = "as webhooks", flags = "may_call", all = start_triggers,
    trigger = { deliver = "function(record, db) local run = record.new\n" .. NOTE .. "end" } },
  { name = "as a job", flags = "may_call", all = run_job,
    job = 'function(db) for _, run in ipairs(db:get("Notes", { Key = "job" }, { consistent = true }).Runs) do\n' ..
      NOTE .. "end end" },
  { name = "as procedures after a migration has begun", flags = "is_transaction", each = call,
    before = function(site) site:begin_migrations() end },
}

for i, way in ipairs(ways) do way.id = ("way%02d"):format(i) end

return ways
