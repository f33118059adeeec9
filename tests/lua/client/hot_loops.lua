--- Encodes values of many shapes, until LuaJIT has compiled the client's hot paths. Returns "ok" if no member was lost.
local perilune = require "perilune"
local encode = require "perilune.client.encode"
local random_values = require "client.random_values"

local DEPTH = 30
local DEEP_TEXT = ('{"inner":'):rep(DEPTH) .. "true" .. ("}"):rep(DEPTH)

return function(seed)
  local random, deep, wide = random_values(seed), true, { "x" }
  for _ = 1, DEPTH do deep = { inner = deep } end
  for _ = 1, 6 do wide = { wide, wide } end
  for round = 1, 500 do
    encode.item { P = "p", N = round, V = random.value(3) }
    if round % 10 == 0 then
      local text = perilune.json.encode(deep)
      if text ~= DEEP_TEXT then return ("seed %d, round %d: %s"):format(seed, round, text) end
      encode.item { V = wide }
    end
  end
  return "ok"
end
