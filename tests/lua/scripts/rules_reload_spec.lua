--- A rule's error in the items that a reload meets.
local deployments = require "deployments"
local scratch = require "scratch"

local NOTES = [[return { table = "Notes", partition_key = "Id:N", sort_key = "No:N",
  indexes = { ByN = { partition_key = "N:N", project = function(note)
    if note.Odd then %s end
    return { N = note.No }
  end } } }]]

for _, kind in ipairs { "embedded", "server", "cluster" } do
  describe(("a mistake in a project, %s #direct"):format(kind == "cluster" and "cluster #long" or kind), function()
    local deployment, db
    lazy_setup(function()
      deployment = deployments.open(kind, { ["notes.lua"] = NOTES:format "" })
      db = deployment.db
    end)
    lazy_teardown(function() deployment:close() end)

    it("is refused if the sample meets an error, and otherwise keeps the entry of such an item", function()
      deployment:fill("Notes", 300, function(i) return { Id = 1, No = i, Odd = i == 1 or i == 300 } end)
      scratch.write_scripts(deployment.scripts, { ["notes.lua"] = NOTES:format "pcall(os.time)" })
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
  end)
end

describe("the sample of a reload #direct", function()
  after_each(scratch.clean)

  local FIELDS = {
    index = 'indexes = { ByN = { partition_key = "N:N", project = function(item) %s end } }',
    migration = 'migrations = { { name = "m", run = function(item) %s end } }',
    rule = [[migrations = { { name = "m", run = function(item) return { Id = item.Id } end } },
      before_write = function(item, _) %s end]],
  }

  for name, field in pairs(FIELDS) do
    it("tells a rule's error from one that only looks so, in a " .. name, function()
      local module = 'return { table = "Notes", partition_key = "Id:N", %s }'
      local scripts = scratch.scripts { ["notes.lua"] = module:format "" }
      local db = scratch.open { scripts = scripts, memory = true }
      local function check(code)
        scratch.write_scripts(scripts, { ["notes.lua"] = module:format(field:format(code)) })
        return db:check_reload()
      end
      assert(db:put("Notes", { Id = 1, Text = "the variable missing is not defined" }))
      for _, code in ipairs { "return missing", "error(select(2, pcall(function() return missing end)))" } do
        assert.matches("has an item for which its module would fail", (select(2, check(code))))
      end
      assert.are.equal(name ~= "index", check "error(item.Text)" ~= nil) -- each error of a project counts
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
    end, scripts = scratch.scripts { ["pay.lua"] = [[return { table = "Accounts",
      partition_key = "Id:N", jobs = { pay = { run = function(db, http)
        http.request { url = "http://127.0.0.1:1/before" }
        db:delete("Accounts", { Id = 1 }, { condition = "Cents >= 500" })
        pcall(http.request, { url = "http://127.0.0.1:1/after" })
      end } } }]] } }
    assert.are.equal("ConditionalCheckFailedException", (select(3, db:run_job "pay")))
    assert.are.equal(1, sent)
  end)
end)
