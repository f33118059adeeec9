--- Adding `edition = 2027` to a module whose table has items and a backlog.
local deployments = require "deployments"
local markdown = require "markdown"
local scratch = require "scratch"
local server = require "server"

local MODULES = {
  ["out.lua"] = 'return { table = "Out", partition_key = "Id:N" }',
  ["lib/guard.lua"] = 'return function(db) db:delete("Out", { Id = -1 }, { condition = "N = 1" }) end',
  ["lib/calls.lua"] = [[return function(db)
    db:call("try", { at = math.abs(1) })
    db:call("try", { at = math.abs(1) }, { on_failure = "RETURN" })
    db:call "try"
  end]],
  ["notes.lua"] = [[return { table = "Notes", partition_key = "Id:N", sort_key = "No:N",
    indexes = { ByN = { partition_key = "N:N", project = function(note)
      if note.Odd then pcall(os.time) end
      return { N = note.No }
    end } } }]],
  ["days.lua"] = [[local guard, _ = require "lib.guard", require "lib.calls"
    return { table = "Days", partition_key = "Id:N", stream = "new_image",
    indexes = { ByDay = { partition_key = "Day:S", version = 1, project = function(item)
      return { Day = os.date("%F", item.Id),
        Hour = os.date("!%H", item.Id) }
    end } },
    procedures = { try = function(db)
      db:delete("Out", { Id = -1 }, { condition = "N = 1" })
    end },
    triggers = {
      count = { paused = true, run = function(records, db)
        db:delete("Out", { Id = -1 }, { condition = "N = 1", on_failure = "RETURN" })
        db:update("Out", { Id = 0 }, { add = { N = #records } })
      end },
      loose = { atomic = false, paused = true, run = function(_, db) guard(db) end },
      large = { retries = 0, filter = function(record) return record.keys.Id == 1 end, run = function(_, db)
        for i = 1, 150 do db:put("Out", { Id = i }) end
        db:update("Out", { Id = 200 }, { add = { N = 1 }, set = { Seen = true } },
          { condition = "attribute_not_exists(Seen)", on_failure = "RETURN" })
        error "it fails late"
      end },
    } }]],
}

local function in_edition(name) return (MODULES[name]:gsub("return { table", "return { edition = 2027, table")) end

for _, kind in ipairs { "embedded", "server", "cluster" } do
  describe(("adding the edition, %s #direct"):format(kind == "cluster" and "cluster #long" or kind), function()
    local deployment, db
    lazy_setup(function()
      deployment = deployments.open(kind, MODULES)
      db = deployment.db
    end)
    lazy_teardown(function() deployment:close() end)

    it("is refused if the sample meets an error, and otherwise keeps the entry of such an item", function()
      deployment:fill("Notes", 300, function(i) return { Id = 1, No = i, Odd = i == 1 or i == 300 } end)
      scratch.write_scripts(deployment.scripts, { ["notes.lua"] = in_edition "notes.lua" })
      for _, method in ipairs { "check_reload", "reload" } do
        assert.matches("notes.lua:3: project cannot use the clock", (select(2, db[method](db))))
      end
      assert(db:put("Notes", { Id = 1, No = 1 }))
      assert(db:reload())
      deployment:await("the rebuild has ended, and has reported the item", function()
        return scratch.dump(assert(db:stats "Notes").indexes.ByN):find "project cannot use the clock" and
          db:describe("Notes").index_state.ByN.state == "active"
      end)
      assert.are.equal(300, db:count "Notes/ByN")
      deployment:await("the log has the item", function()
        return kind ~= "server" or deployment.node:read_log():find "an item keeps its old index entry"
      end)
      if kind == "embedded" then assert.is_true(db:check().ok) end
      assert(db:delete("Notes", { Id = 1, No = 300 }))
      assert.are.equal(299, db:count "Notes/ByN")
    end)

    it("is reviewed by RELOAD CHECK, and loses no record", function()
      deployment:fill("Days", 20, function(i) return { Id = i } end)
      deployment:await("the dead letter", function() return db:dead_letters("Days/large").items[1] end)
      scratch.write_scripts(deployment.scripts, { ["days.lua"] = in_edition("days.lua"):gsub("paused = true,", "", 1) })
      local report, atomic, lines = assert(db:check_reload()), {}, {}
      for _, change in ipairs(report.changes) do
        if change.atomic then atomic[change.name] = change end
      end
      assert.are.same({ 20, 0, 1, 1 },
        { atomic.count.records, atomic.count.marked_records, atomic.large.marked_records, atomic.large.dead_letters })
      assert.is_nil(atomic.loose)
      for _, warning in ipairs(report.warnings) do
        if warning.event:find "edition" then lines[#lines + 1] = warning.details:match "^%S+" end
      end
      assert.are.same({ "days.lua:4:", "lib/guard.lua:1:", "lib/calls.lua:2:", "lib/calls.lua:4:" }, lines)
      assert(db:reload())
      deployment:await("the backlog is handled", function() return (db:get("Out", { Id = 0 }) or {}).N == 20 end)
      assert.are.equal(1, #db:dead_letters("Days/large").items)
    end)
  end)
end

describe("the sample of a reload #direct", function()
  after_each(scratch.clean)

  local FIELDS = {
    index = 'indexes = { ByN = { partition_key = "N:N", project = function(item) %s end } }',
    migration = 'migrations = { { name = "m", run = function(item) %s end } }',
    rule = [[migrations = { { name = "m", run = function(item) return { Id = item.Id } end } },
      before_write = function(item) %s end]],
  }

  for name, field in pairs(FIELDS) do
    it("tells an error of the edition from one that only looks so, in a " .. name, function()
      local module = 'return { edition = 2027, table = "Notes", partition_key = "Id:N", %s }'
      local scripts = scratch.scripts { ["notes.lua"] = module:format "" }
      local db = scratch.open { scripts = scripts, memory = true }
      local function check(code)
        scratch.write_scripts(scripts, { ["notes.lua"] = module:format(field:format(code)) })
        return db:check_reload()
      end
      assert(db:put("Notes", { Id = 1, Text = "see the manual (edition 2027)" }))
      for _, code in ipairs { "return missing", "error(select(2, pcall(function() return missing end)))" } do
        assert.matches("has an item for which its module would fail", (select(2, check(code))))
      end
      assert(check "error(item.Text)")
    end)
  end
end)

describe("a job of an embedded database #direct", function()
  after_each(scratch.clean)

  it("sends no request after a refused write", function()
    local sent = 0
    local db = scratch.open { memory = true, http = function()
      sent = sent + 1
      return { status = 200 }
    end, scripts = scratch.scripts { ["pay.lua"] = [[return { edition = 2027, table = "Accounts",
      partition_key = "Id:N", jobs = { pay = { run = function(db, http)
        http.request { url = "http://127.0.0.1:1/before" }
        db:delete("Accounts", { Id = 1 }, { condition = "Cents >= 500" })
        pcall(http.request, { url = "http://127.0.0.1:1/after" })
      end } } }]] } }
    assert.are.equal("ConditionalCheckFailedException", (select(3, db:run_job "pay")))
    assert.are.equal(1, sent)
  end)
end)

-- Webhooks and jobs stay paused, so only the seed and its triggers change the data.
local VARIANT = [[local module = (function() %s
  end)()
  module.edition = %s
  for _, trigger in pairs(module.triggers or {}) do trigger.paused = %s or not trigger.run end
  for _, job in pairs(module.jobs or {}) do job.paused = job.cron and true end
  return module]]

describe("adding the edition to an example with a backlog #direct", function()
  local function variant(folder, edition, is_paused)
    local files = {}
    for name in server.execute(("find %s -name '*.lua' -printf '%%P\\n'"):format(folder)):gmatch "[^\n]+" do
      local text = markdown.read(folder .. "/" .. name)
      files[name] = name:find "/" and text or VARIANT:format(text, edition, is_paused)
    end
    return files
  end

  --- The sizes of all tables and indexes after the backlog is handled, and how many records it had.
  local function run(folder, edition, has_backlog)
    local deployment = deployments.open("server", variant(folder, nil, true))
    local _ <close> = setmetatable({}, { __close = function() deployment:close() end })
    local db, sizes, handled = deployment.db, {}, 0
    local said, code = server.execute(("%s shell --connect %s <%s/seed.txt")
      :format(server.program, deployment.node.address, folder))
    assert(code == 0, said)
    deployment:reload(variant(folder, edition, false))
    deployment:await("triggers and rebuilds have ended", function()
      handled = 0
      for _, name in ipairs(db:tables()) do
        local description = assert(db:describe(name))
        if scratch.dump(description):find "backfilling" then return false end
        for trigger, stats in pairs(assert(db:stats(name)).triggers or {}) do
          assert.are.equal(0, stats.dead_letters)
          if not description.triggers[trigger].paused and stats.lag_records > 0 then return false end
          handled = handled + stats.records
        end
      end
      return handled > 0 or not has_backlog -- a run is counted after its commit
    end)
    for _, name in ipairs(db:tables()) do
      sizes[name] = assert(db:count(name))
      for index in pairs(db:describe(name).indexes or {}) do sizes[name .. index] = db:count(name .. "/" .. index) end
    end
    return sizes, handled
  end

  for name, has_backlog in pairs { chat = true, links = false, sessions = false, shop = true } do
    it("gives the items and entries of " .. name .. " without it", function()
      local sizes, handled = run("examples/" .. name, 2027, has_backlog)
      assert.are.same(run("examples/" .. name, nil, has_backlog), sizes)
      assert.are.equal(has_backlog, handled > 0)
    end)
  end
end)
