--- `day` gets one item, and then queries another partition key.
return {
  table = "Rooms", partition_key = "Id:S", sort_key = "N:N",
  procedures = {
    day = function(db, args)
      if not db:get("Rooms", { Id = "room", N = 0 }) then return nil, "there is no room" end
      local last = db:query_page("Rooms", { Id = args.day }, { descending = true, limit = 1 }).items[1]
      return last and last.N or 0
    end,
  },
}
