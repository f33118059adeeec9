return {
  table = "Accounts", partition_key = "P:S", recovery_days = 1,
  procedures = {
    transfer = function(db, args)
      local from, to = db:get("Accounts", { P = args.from }), db:get("Accounts", { P = args.to })
      db:put("Accounts", { P = args.from, Balance = from.Balance - args.amount })
      db:put("Accounts", { P = args.to, Balance = to.Balance + args.amount })
    end,
    read = function(db, args)
      local items = {}
      for i, name in ipairs(args.names) do items[i] = db:get("Accounts", { P = name }) end
      if args.note then db:put("Counters", { P = args.note, Seen = items }) end
      return items
    end,
  },
}
