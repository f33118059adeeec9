--- One note for each user, and one that all of them see.
return { table = "Notes", partition_key = "Id:S", procedures = {
  enter = { callers = "anyone", args = { name = "S" }, run = function(db, args)
    db:put("Notes", { Id = args.name, Text = "" })
    return db:open_session(args.name, 3600)
  end },
  get = { callers = "signed_in", args = {}, run = function(db)
    return db:get("Notes", { Id = db.caller.id }).Text
  end },
  set = { callers = "signed_in", args = { text = "S" }, run = function(db, args)
    db:put("Notes", { Id = db.caller.id, Text = args.text })
  end },
  announce = { callers = "signed_in", args = { text = "S" }, run = function(db, args)
    db:put("Notes", { Id = "board", Text = args.text })
  end },
  board = { callers = "signed_in", args = {}, run = function(db)
    return (db:get("Notes", { Id = "board" }) or { Text = "" }).Text
  end },
} }
