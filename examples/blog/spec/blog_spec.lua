--- The blog's tests. They use a database in memory, or the server at BLOG_ADDRESS.
-- A server keeps its data from test to test, so each test has names of its own.
local assert = require "luassert"
local perilune = require "perilune"

local ADDRESS = os.getenv "BLOG_ADDRESS"
local TABLES = debug.getinfo(1, "S").source:match "^@(.-)[^/]*$" .. "../tables"

describe("the blog", function()
  ---@type any, string, string, string
  local db, unique, ada, bob

  local function call(name, args) return (assert(db:call(name, args))) end

  local function refused(message, result, got)
    assert.is_nil(result)
    assert.are.equal(message, got)
  end

  local function register(name)
    call("register", { name = name .. unique, mail = name .. unique .. "@example.org" })
    return name .. unique
  end

  local function publish(user, title, tags)
    return call("publish", { user = user, title = title, body = "Text.", tags = tags })
  end

  --- The titles or texts of all pages of a list, with a bar between two pages.
  local function listed(name, args)
    local pages = {}
    repeat
      local page, texts = call(name, args), {}
      for i, item in ipairs(page.items) do texts[i] = item.Title or item.Text end
      pages[#pages + 1], args.before = table.concat(texts, " "), page.next
    until not page.next
    return table.concat(pages, " | ")
  end

  before_each(function()
    db = ADDRESS and assert(perilune.connect(ADDRESS)) or assert(perilune.open { memory = true, scripts = TABLES })
    unique = perilune.hex(perilune.random(6))
    ada, bob = register "ada", register "bob"
  end)

  after_each(function() db:close() end)

  it("gives a name and an address to one user only", function()
    refused("that name is taken", db:call("register", { name = ada, mail = "new@" .. unique }))
    refused("that address is taken", db:call("register", { name = unique, mail = ada:upper() .. "@example.org" }))
    refused("that is not a mail address", db:call("register", { name = unique, mail = "none" }))
    call("change_mail", { user = ada, mail = "Äda@" .. unique })
    refused("that address is taken", db:call("change_mail", { user = bob, mail = "äda@" .. unique }))
    call("change_mail", { user = bob, mail = ada .. "@example.org" })
    call("change_mail", { user = bob, mail = ada .. "@example.org" })
  end)

  it("lets a plain write change a biography, but not take another user's address", function()
    assert(db:update("Users", { Name = ada }, { set = { Bio = "Counts." } }))
    refused("the unique index ByMail already has an item with this Mail",
      db:put("Users", { Name = unique, Mail = ada:upper() .. "@example.org" }))
  end)

  it("checks arguments, attributes and tags", function()
    refused("the argument title of publish must be a string (S), but it is missing",
      db:call("publish", { user = ada, body = "" }))
    refused("the attribute Tags of Articles must be a list (L), but it is a number (N)",
      db:update("Articles", { Id = publish(ada, "A", {}) }, "SET Tags = 1"))
    refused("an article has at most 20 tags, which are strings of 1 to 40 bytes",
      db:call("publish", { user = ada, title = "A", body = "", tags = { 1 } }))
    refused("there is no such user", db:call("publish", { user = unique, title = "A", body = "" }))
    for _, limit in ipairs { 0, 1.5, 51 } do
      assert.are.equal("ValidationException", (select(3, db:call("articles", { limit = limit }))))
    end
  end)

  it("lists articles in pages, the newest first", function()
    for i = 1, 4 do publish(ada, "A" .. i) end
    local newest = publish(bob, "B")
    assert.are.equal("A4 A3 | A2 A1", listed("articles", { author = ada, limit = 2 }))
    assert.are.equal(newest, call("articles", { tag = perilune.null }).items[1].Id)
  end)

  it("lists an article under each of its tags, until they are edited", function()
    local lua, moon = "lua" .. unique, "moon" .. unique
    local id = publish(ada, "A", { lua, lua:upper(), moon })
    publish(bob, "B", { lua })
    assert.are.equal("B A", listed("articles", { tag = lua:upper() }))
    refused("only its author can change an article", db:call("edit", { user = bob, id = id, tags = {} }))
    call("edit", { user = ada, id = id, title = "C", tags = { moon } })
    assert.are.equal("B", listed("articles", { tag = lua }))
    assert.are.equal("C", listed("articles", { tag = moon }))
  end)

  it("finds the articles with a word, and first the one that has it in its title", function()
    local word = "Über" .. unique
    call("publish", { user = ada, title = word, body = "Text." })
    call("publish", { user = bob, title = "Other", body = ("(%s),"):format(word) })
    assert.are.equal(word .. " | Other", listed("search", { text = "uBER" .. unique .. " ", limit = 1 }))
    assert.are.equal("", listed("search", { text = unique .. " " }))
  end)

  it("counts each user's favourite once", function()
    local id = publish(ada, "A")
    assert.are.equal(1, call("favourite", { user = bob, id = id }))
    assert.are.equal(1, call("favourite", { user = bob, id = id }))
    assert.are.equal(2, call("favourite", { user = ada, id = id }))
    assert.are.equal(1, call("unfavourite", { user = bob, id = id }))
    assert.are.equal(1, call("unfavourite", { user = bob, id = id }))
  end)

  it("merges the articles of followed authors into a feed", function()
    local cat = register "cat"
    for i, author in ipairs { ada, bob, cat, bob, ada } do publish(author, "A" .. i) end
    assert.are.equal("", listed("feed", { user = cat }))
    for _, author in ipairs { ada, bob } do call("follow", { user = cat, author = author }) end
    assert.are.equal("A5 A4 A2 | A1", listed("feed", { user = cat, limit = 3 }))
    call("unfollow", { user = cat, author = bob })
    assert.are.equal("A5 A1", listed("feed", { user = cat }))
  end)

  it("keeps comments and favourites until their article is withdrawn", function()
    local id = publish(ada, "A", { unique })
    for i = 1, 3 do call("comment", { user = bob, id = id, text = "c" .. i }) end
    call("favourite", { user = bob, id = id })
    assert.are.equal("c3 c2 | c1", listed("comments", { id = id, limit = 2 }))
    call("withdraw", { user = ada, id = id })
    refused("there is no such article", db:call("comment", { user = bob, id = id, text = "late" }))
    assert.are.equal("", listed("articles", { tag = unique }))
    if not ADDRESS then db:run_due() end
    local deadline = os.time() + 60
    while db:count("Comments", { Article = id }) + db:count("Favourites", { Article = id }) > 0 do
      assert(os.time() < deadline, "the trigger has not deleted them")
    end
  end)
end)
