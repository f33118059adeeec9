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

  -- For the floods and the ring.
  write_to = { callers = "anyone", args = { name = "S" }, run = function(db, args)
    db:put("Notes", { Id = args.name, Text = "" })
  end },
  linger = { callers = "anyone", args = { text = "S?" }, run = function(db)
    if not db:get("Notes", { Id = "never" }) then db:wait() end
  end },
  spin = { callers = "anyone", args = {}, run = function()
    local sum = 0
    for i = 1, 200000 do sum = sum + i end
    return sum
  end },
  hash = { callers = "anyone", args = { password = "S" }, run = function(_, args)
    return #perilune.hash_password(args.password)
  end },
} }
