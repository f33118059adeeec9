--- The fields of definitions, which the program lists when it refuses an unknown one.
local perilune = require "perilune"

local WITH_UNKNOWN_FIELD = {
  table = { nope = 1 },
  index = { indexes = { Any = { nope = 1 } } },
  ["vector index"] = { indexes = { Any = { vector = "V", nope = 1 } } },
  ["text index"] = { indexes = { Any = { text = { "T" }, nope = 1 } } },
  throughput = { throughput = { nope = 1 } },
  trigger = { stream = "keys_only", triggers = { any = { nope = 1 } } },
  job = { jobs = { any = { nope = 1 } } },
  procedure = { procedures = { any = { args = { n = "N" }, run = function() end, nope = 1 } } },
  migration = { migrations = { { nope = 1 } } },
}

---@return table<string, string[]> fields by the kind of object
return function()
  local db <close> = assert(perilune.open { memory = true })
  local known = {}
  for kind, definition in pairs(WITH_UNKNOWN_FIELD) do
    definition.table, definition.partition_key, known[kind] = "Tries", "P:S", {}
    local said = tostring(select(2, pcall(function() assert(db:define(definition)) end)))
    for field in assert(said:match "known here are ([^\n]+)", said):gmatch "[%w_]+" do
      table.insert(known[kind], field)
    end
  end
  return known
end
