--- client.lua ADDRESS CALLS: makes the calls of clients.mjs, and prints the milliseconds of each.
local perilune = require "perilune"
local now = require("socket").gettime

local db = assert(perilune.connect(arg[1]))
local calls = perilune.json.decode(arg[2]) --[[@as table[] ]]
for _, call in ipairs(calls) do
  local began = now()
  assert(db:call(call.name, call.args, { caller = call.caller }))
  print(1000 * (now() - began))
end
