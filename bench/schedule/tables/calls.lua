--- Work that is scheduled in batches, calls that note how late they are, and a chain that never ends.
return { table = "Calls", partition_key = "Owner:N", schedule = true, procedures = {
  work = { args = { id = "N" }, run = function(db, args)
    local count = (db:get("Counts", { Id = args.id }) or { Count = 0 }).Count
    db:put("Counts", { Id = args.id, Count = count + 1 })
  end },
  plan = { args = { first = "N", last = "N", at = "N" }, run = function(db, args)
    for id = args.first, args.last do db:schedule("work", { id = id }, { owner = id, at = args.at }) end
  end },

  note = { args = { id = "N", at = "N" }, run = function(db, args)
    db:put("Counts", { Id = -args.id, Count = math.floor(1000 * (perilune.now() - args.at) + 0.5) })
  end },
  plan_note = { args = { id = "N", at = "N" }, run = function(db, args)
    db:schedule("note", args, { owner = args.id, at = args.at })
  end },

  chain = { args = { id = "N" }, run = function(db, args)
    db:update("Counts", { Id = args.id }, { add = { Count = 1 } })
    db:schedule("chain", args, { owner = args.id, key = "only" })
  end },
  unchain = { args = { id = "N" }, run = function(db, args)
    db:unschedule("chain", { owner = args.id, key = "only" })
  end },
} }
