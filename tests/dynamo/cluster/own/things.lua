--- The items of own_writes.test.js.
return {
  table         = "Things",
  partition_key = "P:S",
  sort_key      = "S:N",
  stream        = "new_image",
  indexes       = { ByG = { partition_key = "G:S" }, ByV = { sort_key = "V:N" } },

  procedures = {
    put_both = function(db, args)
      db:put("Things", args.one)
      db:put("Things", args.other)
    end,
  },
}
