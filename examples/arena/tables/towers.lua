--- Towers: a floor costs gold, and is finished by a scheduled call at the time that its player has chosen.
local perilune = require "perilune"
local rules = require "lib.rules"

local SECONDS = { type = "N", integer = true, min = 1, max = 24 * 60 * 60 }

return {
  table = "Calls", partition_key = "Owner:S", schedule = true,

  procedures = {
    build = { callers = "signed_in", args = { seconds = SECONDS }, run = function(db, args)
      local id, ready_at = db.caller.id, perilune.now() + args.seconds
      local player = db:get("Players", { Id = id })
      if player.ReadyAt then perilune.refuse { code = "busy", message = "the last floor is not finished" } end
      if player.Gold < rules.FLOOR_PRICE then perilune.refuse { code = "gold", message = "you need more gold" } end
      db:update("Players", { Id = id }, { set = { ReadyAt = ready_at }, add = { Gold = -rules.FLOOR_PRICE } })
      db:schedule("finish_floor", { id = id, points = args.seconds }, { owner = id, key = "tower", at = ready_at })
    end },

    -- It has no `callers`, so no browser can reach it. Each second of work earns a point and a piece of gold.
    finish_floor = { args = { id = "S", points = SECONDS }, run = function(db, args)
      local player = db:update("Players", { Id = args.id },
        { remove = { "ReadyAt" }, add = { Floors = 1, Gold = args.points } }, { returns = "ALL_NEW" })
      db:update("Scores", rules.score_key(args.id),
        { set = { Handle = player.Handle }, add = { Points = args.points } })
    end },
  },
}
