return { table = "Calls", partition_key = "Owner:S", schedule = true, procedures = {
  ring = function(db, args) db:put("Rings", { Id = args.id }) end,
} }
