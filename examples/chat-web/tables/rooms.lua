--- Rooms: the messages of each chat room, numbered from 1, and the two procedures that browsers call.
local perilune = require "perilune"

local SHOWN = 100
local ROOM = { type = "S", min = 1, max = 100 }

---@param db perilune.database
---@param room string
---@param count integer
---@return any[] messages the newest first
local function newest(db, room, count)
  return assert(db:query_page("Rooms", { Room = room }, { descending = true, limit = count })).items
end

return {
  table         = "Rooms",
  partition_key = "Room:S",
  sort_key      = "Number:N",

  procedures = {
    say = {
      callers = "anyone",
      args = { room = ROOM, name = { type = "S", max = 40 }, text = { type = "S", max = 500 } },
      run = function(db, args)
        if not args.name:find "%S" or not args.text:find "%S" then
          perilune.refuse { code = "blank", message = "a message needs a name and a text" }
        end
        local last = newest(db, args.room, 1)[1] or { Number = 0 }
        db:put("Rooms", { Room = args.room, Number = last.Number + 1, Name = args.name, Text = args.text })
      end,
    },

    -- It only reads, so a client can subscribe to it.
    conversation = {
      callers = "anyone",
      args = { room = ROOM },
      result = { type = "L", of = { type = "M", fields = { Room = "S", Number = "N", Name = "S", Text = "S" } } },
      run = function(db, args) return newest(db, args.room, SHOWN) end,
    },
  },
}
