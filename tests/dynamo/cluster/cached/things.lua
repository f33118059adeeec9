--- The items of cache_workload.js.
return {
  table         = "Things",
  partition_key = "P:S",
  sort_key      = "S:N",
  ttl           = "ExpiresAt",
  indexes       = { ByG = { partition_key = "G:S" } },

  procedures = {
    put_both = function(db, args)
      db:put("Things", args.one)
      db:put("Things", args.other)
    end,
  },
}
