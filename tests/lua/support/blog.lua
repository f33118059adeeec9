--- Runs examples/blog: its own tests, and its calls while its articles are migrated.
local assert = require "luassert"
local perilune = require "perilune"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"

local ARTICLES = tonumber(os.getenv "PL_ARTICLES") or 200
local COMMENTS = tonumber(os.getenv "PL_COMMENTS") or math.max(ARTICLES // 20, 120)
local AUTHORS = 5

-- It stops at one article that no call reads. So some calls surely meet it unfinished, however fast it is.
local MIGRATION = [[migrations = { { name = "exclaim", run = function(old)
  assert(old.Author ~= "obstacle")
  local article = perilune.copy(old)
  article.Title = old.Title .. "!"
  return article
end } },]]

local blog = {}

--- A copy of the modules, and the flags that serve it on a busy machine.
function blog.scripts()
  local folder = scratch.directory()
  assert(os.execute("cp -r examples/blog/tables/. " .. folder))
  return folder, { "--scripts", folder, "--script-time-ms", "10000" }
end

--- Without an address they run embedded.
function blog.run_tests(address)
  local said, code = server.execute(("PL_SPEC_TAGS= %s tests/lua/run examples/blog/spec/blog_spec.lua")
    :format(address and "BLOG_ADDRESS=" .. address or ""))
  assert(code == 0 and said:find "\n[1-9]%d* passed, 0 failed", said)
end

-- These sort before every perilune.id().
local function id(i) return ("00%08d"):format(i) end

local function load(db, name, count, make)
  local i = 0
  assert(db:load(name, function()
    i = i + 1
    return i <= count and make(i) or nil
  end))
end

-- A ring commits loaded items almost one at a time, which can outlast the default time limit with sanitizers.
local function fill(address)
  local db <close> = assert(perilune.connect { address, timeout_ms = 120000 })
  for i = 0, AUTHORS - 1 do
    assert(db:call("register", { name = "u" .. i, mail = i .. "@example.org" }))
    assert(db:call("follow", { user = "u0", author = "u" .. i }))
  end
  load(db, "Articles", ARTICLES, function(i)
    return { Id = id(i), Author = "u" .. i % AUTHORS, Title = "Title", Body = "common w" .. i, Favourites = 0,
      Tags = { "all", "t" .. i % 3 } }
  end)
  assert(db:put("Articles", { Id = id(0), Author = "obstacle", Title = "", Body = "", Favourites = 0, Tags = { "x" } }))
  load(db, "Comments", COMMENTS, function(i) return { Article = id(1), Id = id(i), Author = "u1", Text = "Yes." } end)
end

local function call_everything(db, round)
  local function call(name, args) return (assert(db:call(name, args))) end
  local at, user = ARTICLES - round * 37 % (ARTICLES // 4), "reader" .. round
  for _, list in ipairs {
    { "articles", {} }, { "articles", { tag = "all" } }, { "articles", { tag = "t1" } },
    { "articles", { author = "u2" } }, { "feed", { user = "u0" } },
  } do
    list[2].before, list[2].limit = id(at), 5
    local items = call(list[1], list[2]).items
    assert.are.equal(5, #items, list[1])
    for _, item in ipairs(items) do
      assert.are.same({ "Title!", list[2].tag }, { item.Title, item.Tag })
    end
  end
  local found = call("search", { text = "common w" .. at .. " ", limit = 5 }).items
  assert.are.same({ 5, id(at), "Title!" }, { #found, found[1].Id, found[1].Title })
  call("register", { name = user, mail = user .. "@example.org" })
  call("favourite", { user = user, id = id(at) })
  call("comment", { user = user, id = id(1), text = "No." })
  assert.are.equal(20, #call("comments", { id = id(1), before = id(COMMENTS // 2) }).items)
  local own = call("publish", { user = user, title = "New!", body = "common", tags = { "all" } })
  call("edit", { user = user, id = own, tags = { "t1" } })
  assert.are.equal("New!", call("articles", { tag = "t1" }).items[1].Title)
  call("withdraw", { user = user, id = own })
end

local function add_migration(scripts)
  local file <close> = assert(io.open(scripts .. "/articles.lua"))
  scratch.write_scripts(scripts, { ["articles.lua"] = file:read("a"):gsub("\nreturn {", "%0" .. MIGRATION) })
end

--- PL_ARTICLES and PL_COMMENTS set the size.
function blog.call_during_migration(address, scripts)
  fill(address)
  local db <close> = assert(perilune.connect(address))
  add_migration(scripts)
  assert(db:reload())
  local round, deadline = 0, os.time() + 120 + ARTICLES // 100
  repeat
    round = round + 1
    call_everything(db, round)
    if round == 2 then assert(db:delete("Articles", { Id = id(0) })) end
    local state = assert(db:describe "Articles").migration_state.exclaim.state
    assert(os.time() < deadline and (round > 1 or state ~= "finished"), state)
  until state == "finished"
  assert.are.equal(ARTICLES, db:count("Articles/ByTag", { Tag = "all" }, { filter = 'Title = "Title!"' }))
  assert.are.equal(COMMENTS + round, db:count("Comments", { Article = id(1) }))
  assert(db:call("withdraw", { user = "u1", id = id(1) }))
  for _ in polling() do
    if db:count("Comments", { Article = id(1) }) == 0 then return end
  end
  error "the comments of a withdrawn article were not deleted"
end

return blog
