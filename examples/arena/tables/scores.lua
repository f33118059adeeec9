--- Scores: the leaderboard, and the procedures that keep a player's screen current.
local perilune = require "perilune"
local rules = require "lib.rules"

return {
  table = "Scores", partition_key = "League:S", sort_key = "Player:S",
  indexes = { ByPoints = { sort_key = "Points:N", ranked = true } },

  procedures = {
    -- It does not read db.caller, so one run serves all viewers.
    leaders = { callers = "anyone", args = {}, run = function(db)
      local options = { descending = true, limit = 10, project = { "Handle", "Points" } }
      return perilune.list(db:query_page("Scores/ByPoints", { League = rules.LEAGUE }, options).items)
    end },

    tower = { callers = "signed_in", args = {}, run = function(db)
      return db:get("Players", { Id = db.caller.id }, { project = { "Id", "Handle", "Gold", "Floors", "ReadyAt" } })
    end },

    -- Players with equal points share a rank.
    standing = { callers = "signed_in", args = {}, run = function(db)
      local points = (db:get("Scores", rules.score_key(db.caller.id)) or { Points = 0 }).Points
      local better = db:count("Scores/ByPoints", { League = rules.LEAGUE, Points = perilune.gt(points) })
      return { Points = points, Rank = better + 1 }
    end },
  },
}
