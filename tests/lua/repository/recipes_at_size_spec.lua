--- Every recipe of docs/build/recipes.md works in a large table with a long partition.
--- Their code is taken from the page.
--- The full size is PL_ITEMS=100000, of which 5,000 share a partition key.
local deployments = require "deployments"
local markdown = require "markdown"
local scratch = require "scratch"

local QUICK = os.getenv "PL_QUICK"
local ITEMS = tonumber(os.getenv "PL_ITEMS") or QUICK and 1500 or 3000
local LONG = tonumber(os.getenv "PL_PARTITION_ITEMS") or math.min(ITEMS * 5 // 6, 5000)

local page, modules = markdown.read "docs/build/recipes.md", {}
for _, block in ipairs(markdown.blocks(page)) do
  local name = block.text:match "^%-%- tables/(%S+)\n"
  if name then modules[name] = block.text end
end
local SALES = modules["sales.lua"]
modules["sales.lua"] = 'return { table = "Sales", partition_key = "Id:N" }' -- as it is before the recipe
modules["posts.lua"] = ([[return { table = "Posts", partition_key = "Blog:S", sort_key = "No:N",
  procedures = { page = function(db, args) %s return { page(args.after) } end } }]])
  :format(assert(page:match "\nlocal function page%(after%).-\nend\n"))

local function partition_of(i) return i <= LONG and "long" or "p" .. i % 997 end

local recipes = {}

recipes["A unique mail address"] = function(at, db)
  at:fill("Members", ITEMS, function(i) return { Id = "m" .. i, Mail = i .. "@example.org" } end, { raw = true })
  assert.matches("taken", select(2, db:call("set_mail", { id = "m1", mail = "2@example.org" })))
  assert(db:call("set_mail", { id = "m2", mail = "new@example.org" }))
  assert(db:call("set_mail", { id = "m1", mail = "2@example.org" }))
end

recipes["Ids from a counter"] = function(at, db)
  at:fill("Invoices", ITEMS, function(i) return { No = i } end)
  assert(db:put("Counters", { Name = "invoices", Last = ITEMS }))
  assert.are.equal(ITEMS + 1, db:call("new_invoice", { customer = "ada" }))
end

recipes["A leaderboard"] = function(at, db)
  at:fill("Scores", ITEMS, function(i) return { Game = partition_of(i), Player = "p" .. i, Points = i } end)
  at:await("the rank", function() return db:count("Scores/ByPoints", 'Game = "long" AND Points > 7') == LONG - 7 end)
  assert.are.same({ LONG, LONG - 1 },
    scratch.list(db:query("Scores/ByPoints", { Game = "long" }, { descending = true, limit = 2 }), "Points"))
end

recipes["A queue"] = function(at, db)
  at:fill("Queue", ITEMS, function(i) return { Topic = partition_of(i), Id = "m" .. i, Due = i } end)
  assert(db:call("push", { topic = "long", id = "last", body = "b" }))
  for i = 1, 20 do assert.are.equal("m" .. i, assert(db:call("take", { topic = "long" })).Id) end
end

recipes["A rate limit"] = function(at, db)
  at:fill("Windows", ITEMS, function(i) return { User = "u" .. i, Ends = os.time() + 3600, Left = 1 } end)
  assert.are.equal(0, db:call("allow", { user = "u7" }))
  assert.matches("too many", select(2, db:call("allow", { user = "u7" })))
end

recipes["Paging with a filter"] = function(at, db)
  at:fill("Posts", ITEMS, function(i)
    return { Blog = i <= LONG and "lua" or partition_of(i), No = i, Public = i == 3 or i == 6 or i == LONG }
  end)
  local first = assert(db:call "page")
  assert.are.equal("3 6", first[1])
  assert.are.equal(tostring(LONG), assert(db:call("page", { after = first[2] }))[1])
end

recipes["Deleting many items"] = function(at, db)
  at:fill("Events", ITEMS, function(i) return { Id = i, Year = i % 10 == 0 and 2019 or 2020 } end)
  assert(db:run_job "purge")
  assert.are.equal(ITEMS - ITEMS // 10, db:count("Events", nil, { consistent = true }))
end

recipes["Filling a trigger's table from existing items"] = function(at, db)
  at:fill("Sales", ITEMS, function(i) return { Id = i, Shop = partition_of(i), Cents = 2 } end)
  at:reload { ["sales.lua"] = SALES }
  at:await_migration("Sales", "totals", "finished")
  at:await("the trigger has caught up", function() return db:stats("Sales").triggers.total.lag_records == 0 end)
  local sum = 0
  for total in db:scan("Totals", { consistent = true }) do
    sum = sum + db:get("Totals", { Shop = total.Shop }, { consistent = true }).Cents -- a get waits for locks
  end
  assert.are.same({ 2 * ITEMS, 2 * LONG }, { sum, db:get("Totals", { Shop = "long" }, { consistent = true }).Cents })
end

recipes["Money"] = function(at, db)
  at:fill("Accounts", ITEMS, function(i) return { Id = "a" .. i, Cents = 10 } end)
  assert(db:call("transfer", { from = "a1", to = "a" .. ITEMS, cents = 7 }))
  assert.matches("not enough", select(2, db:call("transfer", { from = "a1", to = "a2", cents = 7 })))
end

for _, kind in ipairs(deployments.KINDS) do
  describe(("a recipe in a large table (%s) #direct%s"):format(kind, kind == "ring" and " #long" or ""), function()
    local at

    lazy_setup(function()
      at = deployments.open(kind, modules)
      for name, json in page:gmatch "\n> CREATE (%S+) ([^\n]*)" do
        local definition = require("perilune").json.decode(json)
        definition.table = name
        assert(at.db:create_table(definition))
      end
    end)
    lazy_teardown(function() at:close() end)

    for title in page:gmatch "\n## ([^\n]*)" do
      it(title, function() assert(recipes[title], "this recipe needs a test here")(at, at.db) end)
    end
  end)
end
