--- The rules that several modules share.
local rules = { FLOOR_PRICE = 10, FIRST_GOLD = 30, LEAGUE = "world" }

--- A player's key in the table Scores.
---@param id string
---@return { League: string, Player: string }
function rules.score_key(id) return { League = rules.LEAGUE, Player = id } end

return rules
