--- Comments: one partition for each article, in the order in which they were written.
local pages = require "lib.pages"
local rules = require "lib.rules"

return {
  table = "Comments", partition_key = "Article:S", sort_key = "Id:S",
  attributes = { Author = "S", Text = "S" },

  procedures = {
    comment = { args = { user = "S", id = "S", text = "S" }, run = function(db, args)
      if args.text == "" or #args.text > 5000 then perilune.refuse "a comment has 1 to 5,000 bytes" end
      rules.find(db, "Users", { Name = args.user }, "user")
      rules.find(db, "Articles", { Id = args.id }, "article")
      local id = perilune.id()
      db:put("Comments", { Article = args.id, Id = id, Author = args.user, Text = args.text })
      return id
    end },

    comments = { args = { id = "S", limit = pages.LIMIT, before = "S?" }, run = function(db, args)
      return pages.read(db, "Comments", { { Article = args.id } }, args)
    end },
  },
}
