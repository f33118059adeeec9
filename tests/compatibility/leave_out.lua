--- A helper for busted that leaves out the tests whose full names are lines of PL_LEFT_OUT.
-- With PL_LIST_TO it runs nothing, and writes the names of all tests to that file.
local busted = require "busted"

local left_out = "\n" .. (os.getenv "PL_LEFT_OUT" or "") .. "\n"
local list_path = os.getenv "PL_LIST_TO"
local suites = {}

-- A subscriber's second result says whether busted goes on with the event.
local function subscribe(event, goes_on)
  busted.subscribe(event, function(...) return nil, goes_on(...) ~= false end, { priority = 1 })
end

subscribe({ "describe", "start" }, function(suite) table.insert(suites, suite.name .. " ") end)
subscribe({ "describe", "end" }, function() table.remove(suites) end)

subscribe({ "register", "it" }, function(name)
  local full_name = table.concat(suites) .. name
  if not list_path then return not left_out:find("\n" .. full_name .. "\n", 1, true) end
  local list <close> = assert(io.open(list_path, "a"))
  list:write(full_name, "\n")
  return false
end)

for _, hook in ipairs { "setup", "teardown", "lazy_setup", "lazy_teardown", "strict_setup", "strict_teardown" } do
  subscribe({ "register", hook }, function() return not list_path end)
end
