--- Who follows whom. A feed is put together when it is read, so publishing costs the same for any number of followers.
local pages = require "lib.pages"
local rules = require "lib.rules"

local FOLLOWS_MAX = 200 -- a feed takes one query for each

return {
  table = "Follows", partition_key = "User:S", sort_key = "Author:S",
  before_write = rules.only_scripts,

  procedures = {
    follow = { args = { user = "S", author = "S" }, run = function(db, args)
      rules.find(db, "Users", { Name = args.user }, "user")
      rules.find(db, "Users", { Name = args.author }, "author")
      local key = { User = args.user, Author = args.author }
      if not db:get("Follows", key) and db:count("Follows", { User = args.user }) >= FOLLOWS_MAX then
        perilune.refuse(("you can follow at most %d authors"):format(FOLLOWS_MAX))
      end
      db:put("Follows", key)
    end },

    unfollow = { args = { user = "S", author = "S" }, run = function(db, args)
      db:delete("Follows", { User = args.user, Author = args.author })
    end },

    feed = { args = { user = "S", limit = pages.LIMIT, before = "S?" }, run = function(db, args)
      local authors = {}
      for follow in db:query("Follows", { User = args.user }) do authors[#authors + 1] = { Author = follow.Author } end
      return pages.read(db, "Articles/ByAuthor", authors, args)
    end },
  },
}
