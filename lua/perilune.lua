--- require "perilune": the values and the client, and the engine if perilune.so is installed.
-- perilune/meta.lua describes the members.
local next = require "perilune.portable.next"
local perilune = require "perilune.values"

---@param options string|perilune.connect_options
function perilune.connect(options, ...)
  if type((...)) == "table" and next((...)) ~= nil then
    require("perilune.client.failure").warn "too many arguments: a table is ignored, so write connect { address, ... }"
  end
  local db, message, code = require("perilune.client.database").connect(options)
  if db then return db end
  if not code then error(message, 2) end
  return nil, message, code
end

if not perilune.open then
  perilune.json = require "perilune.portable.json"

  function perilune.open()
    error("perilune.open needs Lua 5.4 and perilune.so in package.cpath; perilune.connect needs neither", 2)
  end
end

return perilune
