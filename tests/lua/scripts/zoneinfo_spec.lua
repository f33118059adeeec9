--- perilune.time against another reader of the same zone data.
local time = require("perilune").time

it("perilune.time agrees with Python's zoneinfo around each change of each zone", function()
  local every = os.getenv "PL_QUICK" and 20 or 1
  local python <close> = assert(io.popen("python3 tests/lua/support/zone_changes.py " .. every))
  local count = 0
  for line in python:lines() do
    local zone, at, text, abbreviation, wall, first, second = line:match(("(%S+)"):rep(7, " "))
    at, first, second = tonumber(at), tonumber(first), tonumber(second)
    local function read(choice) return (time.parse(wall, zone, { ambiguous = choice })) end
    if not (time.format(at, zone):gsub("Z$", "+00:00") == text and time.format(at, zone, "%Z") == abbreviation
      and time.parse(text) == at and time.make(time.fields(at, zone), zone) == at
      and read(nil) == first and read "reject" == (first == second and first or nil)
      and read "earlier" == math.min(first, second) and read "later" == math.max(first, second)) then
      error(line)
    end
    count = count + 1
  end
  assert.is_true(count > 100000 / every, count)
end)
