--- Each test gets its own database in memory, with the modules in tables/ and a clock that the test sets.
local assert = require "luassert"
local perilune = require "perilune"

local DAY_S = 24 * 3600
local KEY = { ProjectId = "web", Id = "t1" }

describe("Tasks", function()
  ---@type perilune.database, number
  local db, now

  before_each(function()
    now = 1800000000
    db = assert(perilune.open { memory = true, scripts = "tables", clock = function() return now end })
    assert(db:put("Tasks", { ProjectId = "web", Id = "t1", Title = "Add a login page" }))
  end)

  after_each(function() db:close() end)

  it("rejects a task without a title", function()
    local _, message = db:put("Tasks", { ProjectId = "web", Id = "t2" })
    assert.are.equal("a task needs a Title", message)
  end)

  it("counts the tasks of each project", function()
    assert(db:put("Tasks", { ProjectId = "web", Id = "t2", Title = "Add dark mode" }))
    db:run_due()
    assert.are.same({ ProjectId = "web", Created = 2 }, db:get("Projects", { ProjectId = "web" }))
  end)

  it("finishes a task only once", function()
    assert.is_true(assert(db:call("finish", { project = "web", id = "t1" })).Done)
    local _, _, _, _, refusal = db:call("finish", { project = "web", id = "t1" })
    assert.are.same({ code = "finished", message = "the task is finished already" }, refusal)
  end)

  it("deletes a finished task after a week", function()
    assert(db:call("finish", { project = "web", id = "t1" }))
    now = now + 6 * DAY_S
    db:run_due()
    assert.is_not_nil(db:get("Tasks", KEY))
    now = now + 2 * DAY_S
    db:run_due()
    assert.is_nil(db:get("Tasks", KEY))
  end)
end)
