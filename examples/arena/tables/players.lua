--- Players: accounts with unique handles, and the search for them.
local perilune = require "perilune"
local rules = require "lib.rules"

local PASSWORD = { type = "S", min = 8, max = 200 }
local LOGIN = { handle = { type = "S", min = 2, max = 30 }, password = PASSWORD }
local SESSION_S = 24 * 60 * 60

--- Handles that differ only in case, accents, spaces or invisible characters have the same key.
---@param handle string
---@return string
local function key_of(handle) return table.concat(perilune.terms(handle), " ") end

---@param db perilune.database
---@param handle string
---@return table?
local function find(db, handle)
  local key = key_of(handle)
  if key == "" then perilune.refuse { code = "handle", message = "a handle needs a letter or a digit" } end
  return db:get("Players/ByHandle", { Handle = key })
end

return {
  table         = "Players",
  partition_key = "Id:S",
  attributes    = { Handle = "S", Hash = "S", Gold = "N", Floors = "N", ReadyAt = "N?" },

  indexes = {
    ByHandle = { partition_key = "Handle:S", unique = true, version = 1, from = { "Handle" },
      project = function(player) return { Handle = key_of(player.Handle) } end },
    ByWords = { text = { "Handle" } },
  },

  procedures = {
    sign_up = { callers = "anyone", args = LOGIN, run = function(db, args)
      if args.handle:find "%c" then
        perilune.refuse { code = "handle", message = "a handle has no tabs or line breaks" }
      end
      if find(db, args.handle) then perilune.refuse { code = "taken", message = "that handle is taken" } end
      local id, hash = perilune.id(), perilune.hash_password(args.password)
      db:put("Players", { Id = id, Handle = args.handle, Hash = hash, Gold = rules.FIRST_GOLD, Floors = 0 })
      return db:open_session(id, SESSION_S)
    end },

    sign_in = { callers = "anyone", args = LOGIN, run = function(db, args)
      local player = find(db, args.handle) or {}
      perilune.check_password(player.Hash, args.password)
      return db:open_session(player.Id, SESSION_S)
    end },

    sign_out = { callers = "signed_in", args = {}, run = function(db)
      db:delete("Sessions", { Caller = db.caller.id, Session = db.caller.session })
    end },

    -- The password is needed again, so that a stolen session cannot delete an account.
    delete_account = { callers = "signed_in", args = { password = PASSWORD }, run = function(db, args)
      local id = db.caller.id
      perilune.check_password(db:get("Players", { Id = id }).Hash, args.password)
      db:delete("Players", { Id = id })
      db:delete("Scores", rules.score_key(id))
      db:unschedule("finish_floor", { owner = id, key = "tower" })
      for each in db:query("Sessions", { Caller = id }) do
        db:delete("Sessions", { Caller = id, Session = each.Session })
      end
    end },

    -- Without `project`, a hit would have the password's hash. Without `match`, "Sir Ada" would rank every Sir.
    find_players = { callers = "signed_in", args = { text = { type = "S", max = 100 } }, run = function(db, args)
      local players = perilune.list()
      local hits = db:search("Players/ByWords", args.text, { match = "all", project = { "Handle", "Floors" } })
      for i, hit in ipairs(hits) do players[i] = hit.item end
      return players
    end },
  },
}
