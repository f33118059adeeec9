--- Counts the Lua instructions that other processes run in their sandboxes, through instructions.c.
local instruction_count = {}

local WARMING_CALLS, COUNTED_CALLS = 8, 12

--- The arguments of `env` for processes that count into the file at `path`, which this creates.
---@param path string
---@return string
function instruction_count.environment(path)
  local file <close> = assert(io.open(path, "wb"))
  file:write(("I8"):pack(0))
  -- The preloaded library takes no memory, so that it may come before the sanitizer's.
  return ('ASAN_OPTIONS="$ASAN_OPTIONS:verify_asan_link_order=0" PL_INSTRUCTIONS=%s ' ..
    'LD_PRELOAD="$PL_BUILD/tests/lua/instructions.so"'):format(path)
end

local function read(path)
  local file <close> = assert(io.open(path, "rb"))
  return (("I8"):unpack(file:read(8)))
end

--- The instructions of the first call of `action`, and the upper quartile of later ones.
--- That leaves out the few calls in which a further thread fills its caches.
---@param path string
---@param action fun()
---@return integer first
---@return integer later
function instruction_count.of(path, action)
  local costs = {}
  for i = 1, WARMING_CALLS + COUNTED_CALLS do
    local before = read(path)
    action()
    costs[i] = read(path) - before
  end
  local later = table.move(costs, WARMING_CALLS + 1, #costs, 1, {})
  table.sort(later)
  return costs[1], later[COUNTED_CALLS * 3 // 4]
end

return instruction_count
