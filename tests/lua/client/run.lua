--- Runs the contract over TCP without busted, and returns a report that is "ok" if all cases pass.
local perilune = require "perilune"

return function(options, world)
  local db, failures = assert(perilune.connect(options)), {}
  for _, case in ipairs(require "client.contract") do
    if not (world.is_cached and case[1]:find "#uncached") then
      local ok, message = pcall(case[2], db, world)
      if not ok then failures[#failures + 1] = ("%s (seed %d): %s"):format(case[1], world.seed, tostring(message)) end
    end
  end
  db:close()
  return failures[1] and table.concat(failures, "\n") or "ok"
end
