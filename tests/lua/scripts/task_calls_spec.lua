--- Which failures of db:call a job or webhook can catch.
local deployments = require "deployments"
local eventually = require "eventually"
local ring = require "ring"

-- A procedure's code, the code of its error, and whether a task can catch that.
local CASES = {
  raises = { 'error "bad data"', "ScriptErrorException", true },
  too_large = { 'for i = 1, 10001 do db:put("Notes", { Id = "n" .. i }) end', "LimitExceededException", true },
  invalid = { 'db:put("Notes", { Id = 1 })', "ValidationException", true },
  unmet = { 'db:delete("Notes", { Id = "x" }, { condition = "N = 1" })', "ConditionalCheckFailedException", true },
  hungry = { 'local t = {} for i = 1, 1e4 do t[i] = ("x"):rep(1e6) end', "ScriptErrorException" },
  slow_hook = { 'db:put("Notes", { Id = "slow" })', "ScriptErrorException" },
  no_table = { 'db:get("Absent", { Id = 1 })', "ResourceNotFoundException" },
  filling = { 'db:count("Old/ByOwner", { Owner = "ada" }, { unvalidated = true })', "ValidationException" },
  migrating = { 'db:get("Old", { Id = 1 })', "ScriptErrorException" },
  unknown = { nil, "ScriptErrorException" },
}

local function files(index, migration)
  local made = {
    ["notes.lua"] = [[return { table = "Notes", partition_key = "Id:S", before_write = function(_, new)
      while new and new.Id == "slow" do end
      return true
    end }]],
    ["old.lua"] = ('return { table = "Old", partition_key = "Id:N", %s %s }'):format(index, migration),
    ["orders.lua"] = [[return { table = "Orders", partition_key = "Id:S", stream = "keys_only", triggers = {
      bill = { deliver = function(record, db)
        local _, why = pcall(db.call, db, "raises", {}, { on_failure = "RETURN" })
        db:put("Notes", { Id = record.keys.Id, Why = why })
      end } } }]],
  }
  for name, case in pairs(CASES) do
    local procedure = case[1] and ('%s = function(db) db:put("Notes", { Id = "lost" }) %s end'):format(name, case[1])
    made[name .. ".lua"] = ([[local NAME, HANDLED = %q, { on_failure = "RETURN" }
      local function job(run) return { retries = 0, run = run } end
      return { procedures = { %s }, jobs = {
        [NAME .. "_caught"] = job(function(db)
          db:put("Notes", { Id = NAME, Why = select(2, pcall(db.call, db, NAME, {}, HANDLED)) })
        end),
        [NAME .. "_uncaught"] = job(function(db) db:call(NAME, {}, HANDLED) end),
        [NAME .. "_unasked"] = job(function(db) pcall(db.call, db, NAME) end),
      } }]]):format(name, procedure or "")
  end
  return made
end

for _, kind in ipairs(deployments.KINDS) do
  describe(("a task's call, %s #direct"):format(kind == "ring" and "ring #long" or kind), function()
    local deployment, db
    lazy_setup(function()
      -- On a busy machine, the slow hook holds a leader up for longer than the default lease, which would end the job.
      local patience = kind == "ring" and { "--election-timeout-ms", "3000" } or {}
      deployment = deployments.open(kind, files("", ""), "--script-time-ms", "100", table.unpack(patience))
      db = deployment.db
      -- A new ring moves its leaders apart, and a change of leader would end a job with another error.
      if kind == "ring" then ring.wait_for_spread_leaders "n1" end
      assert(db:put("Old", { Id = 1 }))
      -- The index waits for the migration, which has stopped.
      deployment:reload(files('indexes = { ByOwner = { partition_key = "Owner:S", project = function() end } },',
        'migrations = { { name = "m", run = function() error "unexpected" end } }'))
    end)
    lazy_teardown(function() deployment:close() end)

    local function note(id) return db:get("Notes", { Id = id }, { consistent = true }) end

    for name, case in pairs(CASES) do
      it(("%s be caught: %s"):format(case[3] and "can" or "cannot", name:gsub("slow_hook", "%0 #long")), function()
        local _, caught_why, caught_code = db:run_job(name .. "_caught")
        local _, why, code = db:run_job(name .. "_uncaught")
        local _, unasked_why, unasked_code = db:run_job(name .. "_unasked")
        local function without_line(message) return (message:gsub("^[%w_]+%.lua:%d+: ", "")) end
        assert.are.same({ case[2], case[2] }, { code, unasked_code }, why)
        assert.are.equal(without_line(unasked_why), without_line(why))
        if case[3] then
          assert.are.equal(without_line(why), without_line(assert(note(name), caught_why).Why))
        else
          assert.are.equal(code, caught_code)
          assert.is_nil(note(name))
        end
        assert.is_nil(note "lost")
      end)
    end

    it("can be caught by a webhook, and is logged", function()
      assert(db:put("Orders", { Id = "order" }))
      assert.matches("bad data", deployment:await("the webhook has run", function() return note "order" end).Why)
      if kind ~= "server" then return end
      eventually("the warning", function()
        return deployment.node:read_log():find "a task's call failed: procedures.raises.*bad data"
      end)
    end)
  end)
end
