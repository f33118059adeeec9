return {
  table = "Users", partition_key = "Org:S", sort_key = "Id:N", stream = "keys_only",
  indexes = {
    ByMail = { sort_key = "Mail:S", unique = true },
    ByTerm = { partition_key = "Term:S", from = { "Name" }, project = function(user)
      return { Term = require("perilune").terms(user.Name or "")[1] }
    end },
  },
  triggers = {
    send = { ordered = false, deliver = function(record, db) db:put("Sent", record.keys) end },
  },
}
