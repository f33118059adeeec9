return { table = "Users", partition_key = "Name:S", procedures = {
  join = { callers = "anyone", args = { password = "S" }, run = function(db, args)
    db:put("Users", { Name = "ann", Hash = perilune.hash_password(args.password) })
    return db:open_session("ann", 3600)
  end },
  confirm = { callers = "signed_in", args = { password = "S" }, run = function(db, args)
    return perilune.check_password(db:get("Users", { Name = db.caller.id }).Hash, args.password)
  end },
} }
