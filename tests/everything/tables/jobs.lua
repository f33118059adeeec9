return {
  table = "Jobs", partition_key = "P:S", sort_key = "N:N",
  procedures = {
    push = function(db, args) db:put("Jobs", { P = args.queue, N = args.n }) end,
    take = function(db, args)
      local job = db:query_page("Jobs", { P = args.queue }, { limit = 1 }).items[1]
      if not job then return db:wait() end
      db:delete("Jobs", job)
      return job.N
    end,
  },
}
