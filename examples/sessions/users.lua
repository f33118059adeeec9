--- Users: their passwords and mottos, and the procedures that browsers may call.
local perilune = require "perilune"

local LOGIN = { name = { type = "S", min = 1, max = 40 }, password = { type = "S", min = 8, max = 200 } }
local DAY_S = 24 * 60 * 60

return {
  table         = "Users",
  partition_key = "Name:S",

  procedures = {
    sign_up = { callers = "anyone", args = LOGIN, run = function(db, args)
      if db:get("Users", { Name = args.name }) then return nil, "that name is taken" end
      db:put("Users", { Name = args.name, Hash = perilune.hash_password(args.password), Motto = "" })
    end },

    sign_in = { callers = "anyone", args = LOGIN, run = function(db, args)
      local user = db:get("Users", { Name = args.name })
      perilune.check_password(user and user.Hash, args.password)
      return db:open_session(args.name, DAY_S)
    end },

    sign_out_everywhere = { callers = "signed_in", args = {}, run = function(db)
      for each in db:query("Sessions", { Caller = db.caller.id }) do
        db:delete("Sessions", { Caller = each.Caller, Session = each.Session })
      end
    end },

    set_motto = { callers = "signed_in", args = { motto = { type = "S", max = 200 } }, run = function(db, args)
      db:update("Users", { Name = db.caller.id }, { set = { Motto = args.motto } })
    end },

    my_motto = { callers = "signed_in", args = {}, run = function(db)
      return db:get("Users", { Name = db.caller.id }).Motto
    end },
  },
}
