--- What the clusters of beside.mjs serve: the table of puts and gets, and a procedure that changes two items.
return {
  table = "Bench", partition_key = "K:S",
  procedures = {
    move = { args = { from = "S", to = "S" }, run = function(db, args)
      for key, change in pairs { [args.from] = -1, [args.to] = 1 } do
        local item = db:get("Bench", { K = key }) or { N = 0 }
        db:put("Bench", { K = key, N = item.N + change })
      end
    end },
  },
}
