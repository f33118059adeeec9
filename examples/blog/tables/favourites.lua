--- Who likes which article. The article's count changes in the same transaction, so it is always exact.
local rules = require "lib.rules"

---@param likes boolean
---@return table procedure that may be repeated, and returns the count
local function setting(likes)
  return { args = { user = "S", id = "S" }, run = function(db, args)
    rules.find(db, "Users", { Name = args.user }, "user")
    local count = rules.find(db, "Articles", { Id = args.id }, "article").Favourites
    local key = { Article = args.id, User = args.user }
    if (db:get("Favourites", key) ~= nil) == likes then return count end
    if likes then db:put("Favourites", key) else db:delete("Favourites", key) end
    count = count + (likes and 1 or -1)
    db:update("Articles", { Id = args.id }, { set = { Favourites = count } })
    return count
  end }
end

return {
  table = "Favourites", partition_key = "Article:S", sort_key = "User:S",
  before_write = rules.only_scripts,
  procedures = { favourite = setting(true), unfavourite = setting(false) },
}
