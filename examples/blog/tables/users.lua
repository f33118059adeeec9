--- Users. The index ByMail gives each address to one of them, whatever its letter case.
local rules = require "lib.rules"

---The index would refuse a duplicate too, but with a message that is not meant for readers.
---@param db perilune.database
---@param name string
---@param mail string
local function check_mail(db, name, mail)
  if #mail > 254 or not mail:find "^[^@%s]+@[^@%s]+$" then perilune.refuse "that is not a mail address" end
  local owner = db:get("Users/ByMail", { Mail = perilune.fold(mail) })
  if owner and owner.Name ~= name then perilune.refuse "that address is taken" end
end

return {
  table = "Users", partition_key = "Name:S",
  attributes = { Mail = "S", Bio = "S?" },
  indexes = {
    ByMail = { partition_key = "Mail:S", unique = true, version = 1, from = { "Mail" },
      project = function(user) return { Mail = perilune.fold(user.Mail) } end },
  },

  procedures = {
    register = { args = { name = "S", mail = "S", bio = "S?" }, run = function(db, args)
      if args.name == "" or #args.name > 40 then perilune.refuse "a name has 1 to 40 bytes" end
      if db:get("Users", { Name = args.name }) then perilune.refuse "that name is taken" end
      check_mail(db, args.name, args.mail)
      db:put("Users", { Name = args.name, Mail = args.mail, Bio = args.bio })
    end },

    change_mail = { args = { user = "S", mail = "S" }, run = function(db, args)
      local key = { Name = args.user }
      rules.find(db, "Users", key, "user")
      check_mail(db, args.user, args.mail)
      db:update("Users", key, { set = { Mail = args.mail } })
    end },
  },
}
