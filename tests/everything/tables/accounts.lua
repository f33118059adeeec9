local function get_all(db, names)
  local items = {}
  for i, name in ipairs(names) do items[i] = db:get("Accounts", { P = name }) end
  return items
end

-- This exceeds the short thread's budget, whose last part is CPU time.
local function dawdle()
  local ends = os.clock() + 0.05
  repeat until os.clock() > ends
  for _ = 1, 5000000 do end
end

return {
  table = "Accounts", partition_key = "P:S", recovery_days = 1,
  procedures = {
    transfer = function(db, args)
      local from, to = db:get("Accounts", { P = args.from }), db:get("Accounts", { P = args.to })
      local before = args.names and get_all(db, args.names)
      db:put("Accounts", { P = args.from, Balance = from.Balance - args.amount })
      if args.is_long then dawdle() end
      db:put("Accounts", { P = args.to, Balance = to.Balance + args.amount })
      return before
    end,
    read = function(db, args)
      local items = get_all(db, args.names)
      if args.is_long then dawdle() end
      if args.note then db:put("Counters", { P = args.note, Seen = items }) end
      return items
    end,
  },
}
