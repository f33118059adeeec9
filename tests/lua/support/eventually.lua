--- Waits for a condition, until the deadline of `polling`. Use it for states that are reached in the background, and
-- never to repeat a check that must hold at once.
local polling = require "polling"

---@generic T
---@param what string the condition, for the error message
---@param look fun(): T?, any returns a true value when the condition holds. Its second result is what it has seen
---@param logs? fun(): string
---@return T
return function(what, look, logs)
  local found, seen
  for _ in polling() do
    found, seen = look()
    if found then return found end
  end
  error(("it never came true: %s\nlast seen: %s\n%s"):format(what, seen or found, logs and logs() or ""), 2)
end
