--- Each example runs without its edition until it has items and a backlog. Then a reload adds the edition.
local deployments = require "deployments"
local markdown = require "markdown"
local regions = require "regions"
local scratch = require "scratch"
local server = require "server"

local ITEMS = 150 -- more than a reload's sample, a trigger's batch, and the writes of a transaction

--- The files of an example without the edition and with paused triggers, and the files as they are.
local function versions(folder)
  local before, after = {}, {}
  for name in server.execute(("find %s -name '*.lua' -printf '%%P\\n'"):format(folder)):gmatch "%S+" do
    after[name] = markdown.read(folder .. "/" .. name)
    local text, count = after[name]:gsub("edition += 2027,", "")
    assert(count == 1 or name:find "^lib/", name .. " lacks the edition")
    before[name] = text:gsub(" on = {", " paused = true,%0")
  end
  return before, after
end

--- `fill` writes the data. `backlog` has a table, its trigger and the number of records. `check` tests their effects.
local examples = {}

examples["examples/chat"] = {
  indexes = { "Messages/ByUser", "Messages/ByLikes" },
  backlog = { "Messages", "welcome", ITEMS },
  fill = function(at)
    at:fill("Messages", ITEMS, function(i)
      return { ChatID = "c" .. i % 7, MsgID = "m" .. i, UserID = "u" .. i, Text = ("é"):rep(i), Likes = i }
    end)
  end,
  check = function(db) assert.are.equal(ITEMS, db:count "Inbox") end,
}

examples["examples/links"] = {
  indexes = { "Links/ByOwner", "Links/ByDomain" },
  fill = function(at)
    at:fill("Links", ITEMS, function(i) return { Code = "c" .. i, Url = "https://d" .. i, Owner = "ada", Hits = i } end)
  end,
}

examples["examples/sessions"] = {
  indexes = { "Sessions/ByUser" },
  fill = function(at)
    at:fill("Sessions", ITEMS, function(i)
      return { Token = "t" .. i, UserID = "ada", CreatedAt = i, ExpiresAt = os.time() + 86400 }
    end)
  end,
}

examples["examples/shop"] = {
  indexes = { "Orders/ByStatus", "Products/ByCategory" },
  backlog = { "Orders", "totals", ITEMS },
  fill = function(at)
    at:fill("Products", ITEMS, function(i) return { ProductID = "p" .. i, Category = "home", Price = i, Stock = 1 } end)
    for _, status in ipairs { "open", "paid" } do
      at:fill("Orders", ITEMS, function(i)
        return { CustomerID = "c" .. i % 7, OrderID = "o" .. i, Status = status,
          Lines = { { ProductID = "p1", Quantity = 2, Price = 0.5 } } }
      end)
    end
  end,
  check = function(db)
    assert.are.same({ { ProductID = "p1", Sold = 2 * ITEMS, Revenue = ITEMS } }, scratch.list(db:scan "Sales"))
  end,
}

examples["examples/blog/tables"] = {
  indexes = { "Articles/ByAuthor", "Articles/ByPage", "Articles/ByTag", "Articles/ByWord" },
  backlog = { "Articles", "clean_up", 1 },
  fill = function(at)
    at:fill("Articles", ITEMS + 1, function(i)
      return { Id = "a" .. i, Author = "ada", Title = "Moon", Body = "moon", Tags = { "t" .. i }, Favourites = 0 }
    end)
    at:fill("Comments", ITEMS, function(i) return { Article = "a1", Id = "c" .. i, Author = "bob", Text = "Yes" } end)
    assert(at.db:call("withdraw", { user = "ada", id = "a1" }))
  end,
  check = function(db) assert.are.equal(0, db:count "Comments") end,
}

examples["packaging/project/tables"] = {
  indexes = {},
  backlog = { "Tasks", "count", ITEMS },
  fill = function(at)
    at:fill("Tasks", ITEMS, function(i) return { ProjectId = "web", Id = "t" .. i, Title = "Do it" } end)
  end,
  check = function(db) assert.are.equal(ITEMS, db:get("Projects", { ProjectId = "web" }).Created) end,
}

local function entries(db, indexes)
  local found = {}
  for _, index in ipairs(indexes) do
    found[index] = scratch.list(db:scan(index))
    assert.are.equal(ITEMS, #found[index], index)
  end
  return found
end

local function await_rebuild(at, source)
  local name, index = source:match "(.*)/(.*)"
  at:await(source .. " is active", function() return at.db:describe(name).index_state[index].state == "active" end)
  assert.is_nil(at.node:read_log():match "[^\n]*keeps its old index entry[^\n]*")
end

local function await_triggers(at, name)
  at.node:wait_for_triggers(name)
  for trigger, stats in pairs(at.db:stats(name).triggers) do
    assert.are.same({ 0, 0 }, { stats.failures, stats.dead_letters }, trigger)
  end
end

local function command(...)
  local said, code = regions.command(...)
  assert.are.equal(0, code, said)
end

describe("adding the edition loses no index entry and no record #direct", function()
  for folder, example in pairs(examples) do
    it("of " .. folder, function()
      local before, after = versions(folder)
      local at = deployments.open("server", before)
      finally(function() at:close() end)
      example.fill(at)
      local expected, name, trigger, records = entries(at.db, example.indexes), table.unpack(example.backlog or {})
      if name then assert.are.equal(records, at.db:stats(name).triggers[trigger].lag_records) end

      at:reload(after)
      for _, index in ipairs(example.indexes) do await_rebuild(at, index) end
      if name then await_triggers(at, name) end
      if example.check then example.check(at.db) end
      assert.are.same(expected, entries(at.db, example.indexes))
      assert.matches('"ok":true', (at.node:shell("-c", "CHECK")))
    end)
  end

  it("of examples/regions", function()
    local before, after = versions "examples/regions"
    local scripts, get = scratch.scripts(before), 'GET Carts {"Customer":"ada"}'
    regions.open { us = {}, eu = {} }
    finally(function()
      regions.close()
      scratch.clean()
    end)
    regions.start("--scripts", scripts)
    for _, region in ipairs { "us", "eu" } do regions.wait_for(region, get, "OK") end
    command("us", "pause", "eu")
    assert.are.equal("OK", (regions.ask("us", 'PUT Carts {"Customer":"ada","Products":{"book":1}}')))
    assert.are.equal("OK", (regions.ask("eu", 'PUT Carts {"Customer":"ada","Products":{"lamp":2}}')))
    command("us", "resume", "eu")
    for _, region in ipairs { "us", "eu" } do command(region, "wait", "Carts") end
    assert.is_nil(regions.ask("us", get):find "book.*lamp")

    scratch.write_scripts(scripts, after)
    for _, region in ipairs { "us", "eu" } do assert.matches("^OK", (regions.ask(region, "RELOAD"))) end
    for _, region in ipairs { "us", "eu" } do regions.wait_for(region, get, '{"book":1,"lamp":2}') end
  end)
end)
