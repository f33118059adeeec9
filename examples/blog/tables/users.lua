--- Users. Clients may change a Bio directly, but an address only through a procedure, which claims it in Mails.
local rules = require "lib.rules"

---@param db perilune.database
---@param name string
---@param address string
---@return string mail the address as it is stored
local function claim(db, name, address)
  local mail = perilune.lower(address)
  if #mail > 254 or not mail:find "^[^@%s]+@[^@%s]+$" then perilune.refuse "that is not a mail address" end
  if db:get("Mails", { Mail = mail }) then perilune.refuse "that address is taken" end
  db:put("Mails", { Mail = mail, User = name })
  return mail
end

return {
  table = "Users", partition_key = "Name:S",
  attributes = { Mail = "S", Bio = "S?" },

  before_write = function(old, new)
    if (old and old.Mail) ~= (new and new.Mail) and perilune.writer() ~= "procedure" then
      perilune.refuse "call register or change_mail to set an address"
    end
    return true
  end,

  procedures = {
    register = { args = { name = "S", mail = "S", bio = "S?" }, run = function(db, args)
      if args.name == "" or #args.name > 40 then perilune.refuse "a name has 1 to 40 bytes" end
      if db:get("Users", { Name = args.name }) then perilune.refuse "that name is taken" end
      db:put("Users", { Name = args.name, Mail = claim(db, args.name, args.mail), Bio = args.bio })
    end },

    change_mail = { args = { user = "S", mail = "S" }, run = function(db, args)
      local key = { Name = args.user }
      db:delete("Mails", { Mail = rules.find(db, "Users", key, "user").Mail })
      db:update("Users", key, { set = { Mail = claim(db, args.user, args.mail) } })
    end },
  },
}
