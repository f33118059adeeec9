--- The CPU time of an embedded put and get of an item with a vector: `lua5.4 vectors.lua DIMENSIONS COUNT`.
local perilune = require "perilune"

local dimensions, count = assert(math.tointeger(arg[1])), assert(math.tointeger(arg[2]))
local db <close> = assert(perilune.open { memory = true })
assert(db:create_table { table = "Docs", partition_key = "Id:N",
  indexes = { Near = { vector = "V", dimensions = dimensions } } })

---@param work fun(id: integer)
---@return number milliseconds for each item
local function timed(work)
  local begun = os.clock()
  for id = 1, count do work(id) end
  return (os.clock() - begun) * 1000 / count
end

for _, digits in ipairs { 9, 17 } do
  local vector = {}
  for i = 1, dimensions do vector[i] = tonumber(("%." .. digits .. "g"):format(math.random() / 10 - 0.05)) end
  local put_ms = timed(function(id) assert(db:put("Docs", { Id = id, V = vector })) end)
  local get_ms = timed(function(id) assert(db:get("Docs", { Id = id }).V[dimensions] == vector[dimensions]) end)
  print(("Embedded Lua, numbers of %d digits: a put takes %.2f ms, a get %.2f ms"):format(digits, put_ms, get_ms))
end
