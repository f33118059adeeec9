--- lua5.4 caller.lua ADDRESS...: see callers.js.
local socket = require "socket"

local true_time, ahead_s, step_s, steps_at = socket.gettime, 0, 0, 0
function socket.gettime() return true_time() + ahead_s + (true_time() > steps_at and step_s or 0) end

local db = assert(require("perilune").connect { timeout_ms = 120000, silence_ms = 1500, table.unpack(arg) })

--- The transaction is the last request, so that its outcome does not depend on a later one.
local function transact(id, token)
  local results = db:pipeline(function(p)
    p:get("Counts", { Id = "other" })
    p:transact({ { check = "Counts", key = { Id = "closed " .. id }, condition = "attribute_not_exists(Id)" },
      { update = "Counts", key = { Id = id }, expression = "ADD N 1" } }, { token = token })
  end)
  return table.unpack(results[2], 1, 3)
end

for line in io.lines() do
  local method, id, token, timeout_ms, clock, step = line:match "(%S+) (%S+) (%S+) (%S+) (%S+) (%S+)"
  db.session.timeout_ms = tonumber(timeout_ms)
  ahead_s, step_s, steps_at = tonumber(clock), tonumber(step), true_time() + 0.2
  local code
  if method == "transact" then
    code = select(3, transact(id, token))
  else
    code = select(3, db:call("add", { id = id }, { token = token, wait_ms = method == "wait" and 1000 or nil }))
  end
  print(not code and "done" or code == "UnknownOutcomeException" and "unknown " .. token or "failed " .. code)
  io.flush()
end
