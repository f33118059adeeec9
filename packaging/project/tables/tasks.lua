--- The tasks of each project. A finished task expires after a week.
local perilune = require "perilune"

local WEEK_S = 7 * 24 * 3600

---@type perilune.table_definition
return {
  table         = "Tasks",
  partition_key = "ProjectId:S",
  sort_key      = "Id:S",
  ttl           = "ExpiresAt",
  stream        = "new_image",

  -- Part of every write. Returns the item to store, or nil and an error message. `new` is nil for a delete.
  before_write = function(_, new)
    if new and type(new.Title) ~= "string" then return nil, "a task needs a Title" end
    return new
  end,

  -- A procedure is one transaction, which clients call by name: CALL finish {"project":"web","id":"t1"}
  procedures = {
    finish = {
      args = { project = "S", id = "S" }, -- both are required strings
      run = function(db, args)
        local task = db:get("Tasks", { ProjectId = args.project, Id = args.id })
        if not task then return nil, "there is no such task" end
        -- A refusal can also have a code, which a client can test.
        if task.Done then perilune.refuse { code = "finished", message = "the task is finished already" } end
        task.Done, task.ExpiresAt = true, math.floor(perilune.now()) + WEEK_S
        db:put("Tasks", task)
        return task
      end,
    },
  },

  -- A trigger runs after the write. This one counts the tasks that were created in each project.
  triggers = {
    count = {
      on = { "insert" },
      run = function(records, db)
        for _, record in ipairs(records) do
          db:update("Projects", { ProjectId = record.new.ProjectId }, "ADD Created 1")
        end
      end,
    },
  },
}
