--- Articles, and their lists: the front page, and by author or tag, and the results of a search.
local pages = require "lib.pages"
local rules = require "lib.rules"

--- An index with an entry for each term of an article. The entry has what a list shows, so a page takes one query.
---@param key string
---@param terms_of fun(article: table): string[]
---@return table
local function listed_by(key, terms_of)
  return { partition_key = key .. ":S", sort_key = "Id:S", version = 1, project = function(article)
    local entries, seen = perilune.list(), {}
    for _, term in ipairs(terms_of(article)) do
      if not seen[term] then
        seen[term], entries[#entries + 1] = true, { [key] = term, Title = article.Title, Author = article.Author }
      end
    end
    return entries
  end }
end

---@param db perilune.database
---@param args { user: string, id: string }
---@return table
local function own_article(db, args)
  local article = rules.find(db, "Articles", { Id = args.id }, "article")
  return article.Author == args.user and article or perilune.refuse "only its author can change an article"
end

return {
  table = "Articles", partition_key = "Id:S", stream = "keys_only",
  attributes = { Author = "S", Title = "S", Body = "S", Tags = "L", Favourites = "N" },

  indexes = {
    ByAuthor = { partition_key = "Author:S", sort_key = "Id:S", project = { "Title" } },
    ByPage = listed_by("Page", function() return { "front" } end),
    ByTag = listed_by("Tag", function(article) return article.Tags end),
    ByText = { text = { Title = 3, Tags = 2, Body = 1 }, language = "english" },
  },

  -- The declared types are checked after this function, so it passes over a wrong one.
  before_write = function(_, new)
    if not new then return true end
    local article = perilune.copy(new)
    if type(new.Title) == "string" and #new.Title > 200 then perilune.refuse "a title has at most 200 bytes" end
    if type(new.Body) == "string" and #new.Body > 50000 then perilune.refuse "a body has at most 50,000 bytes" end
    for i, tag in ipairs(perilune.type(new.Tags) == "L" and new.Tags or {}) do
      if i > 20 or type(tag) ~= "string" or tag == "" or #tag > 40 then
        perilune.refuse "an article has at most 20 tags, which are strings of 1 to 40 bytes"
      end
      article.Tags[i] = perilune.lower(tag)
    end
    return article
  end,

  triggers = {
    -- An article can have more comments than one transaction can delete. With `deliver`, each delete commits by itself.
    clean_up = { on = { "remove" }, deliver = function(record, db)
      for name, keys in pairs { Comments = "Article, Id", Favourites = "Article, User" } do
        for key in db:query(name, { Article = record.keys.Id }, { project = keys, consistent = true }) do
          db:delete(name, key)
        end
      end
    end },
  },

  procedures = {
    publish = { args = { user = "S", title = "S", body = "S", tags = "L?" }, run = function(db, args)
      rules.find(db, "Users", { Name = args.user }, "user")
      local id = perilune.id()
      db:put("Articles", { Id = id, Author = args.user, Title = args.title, Body = args.body,
        Tags = args.tags or perilune.list(), Favourites = 0 })
      return id
    end },

    edit = { args = { user = "S", id = "S", title = "S?", body = "S?", tags = "L?" }, run = function(db, args)
      local old = own_article(db, args)
      db:update("Articles", { Id = args.id },
        { set = { Title = args.title or old.Title, Body = args.body, Tags = args.tags } })
    end },

    withdraw = { args = { user = "S", id = "S" }, run = function(db, args)
      db:delete("Articles", { Id = own_article(db, args).Id })
    end },

    articles = { args = { tag = "S?", author = "S?", limit = pages.LIMIT, before = "S?" }, run = function(db, args)
      if args.tag and args.author then perilune.refuse "give a tag or an author, but not both" end
      if args.tag then return pages.read(db, "Articles/ByTag", { { Tag = perilune.lower(args.tag) } }, args) end
      if args.author then return pages.read(db, "Articles/ByAuthor", { { Author = args.author } }, args) end
      return pages.read(db, "Articles/ByPage", { { Page = "front" } }, args)
    end },

    search = { args = { text = "S", limit = pages.LIMIT, before = "S?" }, run = function(db, args)
      -- With `unvalidated`, it also answers while a migration changes the texts.
      local hits, cursor = db:search("Articles/ByText", args.text, { limit = args.limit or 20, after = args.before,
        project = "Id, Title, Author", snippets = { "Body" }, unvalidated = true })
      local items = perilune.list()
      for i, hit in ipairs(hits) do
        items[i] = { Id = hit.item.Id, Title = hit.item.Title, Author = hit.item.Author, Snippet = hit.snippets.Body }
      end
      return { items = items, next = cursor }
    end },
  },
}
