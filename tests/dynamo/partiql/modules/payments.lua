return {
  table = "Payments",
  partition_key = "id:S",
  procedures = {
    find = function(db, args) return db:get("Payments", { id = args.id }) end,
    settle = function(db, args)
      if db:get("Payments", { id = args.id }) then return "settled before" end
      db:put("Payments", { id = args.id })
      return "settled now"
    end,
  },
}
