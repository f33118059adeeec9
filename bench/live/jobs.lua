--- What bench/live/live.mjs waits for: messages, jobs that are deleted when they are taken, and jobs with a lease.
local perilune = require "perilune"

return {
  table = "Jobs", partition_key = "Q:S", sort_key = "N:N",
  indexes = { ByDue = { sort_key = "Due:N" } },
  procedures = {
    follow = function(db, args)
      local messages = db:query_page("Jobs", { Q = args.q, N = perilune.gt(args.after) }).items
      if #messages == 0 then db:wait() end
      return messages
    end,
    take = function(db, args)
      local job = db:query_page("Jobs", { Q = args.q }, { limit = 1 }).items[1]
      if not job then return db:wait() end
      db:delete("Jobs", { Q = job.Q, N = job.N })
      return job.N
    end,
    lease = function(db, args)
      local job, now = db:query_page("Jobs/ByDue", { Q = args.q }, { limit = 1 }).items[1], perilune.now()
      if not job or job.Due > now then return db:wait(job and job.Due) end
      db:update("Jobs", { Q = job.Q, N = job.N }, { set = { Due = now + 300 } })
      return job.N
    end,
  },
}
