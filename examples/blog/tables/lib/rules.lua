--- Rules that several modules share.
local rules = {}

--- The item with this key. If there is none, the call is refused.
---@param db perilune.database
---@param name string of the table
---@param key table
---@param noun string
---@return table
function rules.find(db, name, key, noun)
  return db:get(name, key) or perilune.refuse("there is no such " .. noun)
end

--- A before_write for a table that must agree with another one.
---@return true
function rules.only_scripts()
  if perilune.writer() == "client" then perilune.refuse "this table is changed only by procedures" end
  return true
end

return rules
