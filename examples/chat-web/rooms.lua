--- Rooms: the messages of each chat room, numbered from 1, and the two procedures that the page calls.
local perilune = require "perilune"

local PAGE_SIZE = 100

---@param db perilune.database
---@param room string
---@return any number 0 for an empty room
local function last_number(db, room)
  local last = assert(db:query_page("Rooms", { Room = room }, { descending = true, limit = 1 })).items[1]
  return last and last.Number or 0
end

return {
  table         = "Rooms",
  partition_key = "Room:S",
  sort_key      = "Number:N",

  procedures = {
    say = { args = { room = "S", name = "S", text = "S" }, run = function(db, args)
      if not args.name:find "%S" or utf8.len(args.name) > 40 then return nil, "a name has 1 to 40 characters" end
      if not args.text:find "%S" or utf8.len(args.text) > 4000 then return nil, "a message has 1 to 4000 characters" end
      db:put("Rooms", { Room = args.room, Number = last_number(db, args.room) + 1, Name = args.name, Text = args.text })
    end },

    -- The messages after a number, or else the newest ones.
    conversation = { args = { room = "S", after = "N?" }, run = function(db, args)
      local after = args.after or last_number(db, args.room) - PAGE_SIZE
      local page = db:query_page("Rooms", { Room = args.room, Number = perilune.gt(after) }, { limit = PAGE_SIZE })
      if #page.items == 0 then db:wait() end
      return perilune.list(page.items)
    end },
  },
}
