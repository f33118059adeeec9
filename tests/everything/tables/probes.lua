return {
  table = "Probes", partition_key = "P:S", indexes = { ByV = { partition_key = "V:N" } },
  procedures = {
    probe = function(db, args)
      for _, key in ipairs(args.keys) do db:put("Probes", db:get("Probes", key) or key) end
    end,
  },
}
