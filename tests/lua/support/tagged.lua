--- A model of a table whose index has an entry for each tag, and random writes to both.
local assert = require "luassert"
local perilune = require "perilune"
local polling = require "polling"
local scratch = require "scratch"

-- Long keys are shortened in the store, so several entries, also of one item, share a record.
local LONG = ("x"):rep(600)
local IDS = { "a", "b", "c", "d", "e", "f", "g", "h", "i", "j", LONG .. 1, LONG .. 2 }
local TAGS = { "t", "t\0", "tt", "u", "v", "w", LONG }
local RANKS = { "1", "2", LONG .. 1, LONG .. 2, LONG .. 3 }

local MODULE = [[
local VERSION = %d
return { table = "Posts", partition_key = "Id:S", ttl = "Until", %s
  indexes = { ByTag = VERSION > 0 and { partition_key = "Tag:S", sort_key = "Rank:S", project = function(post)
    local entries = perilune.list()
    for i, tag in ipairs(post.Tags) do
      entries[i] = { Tag = tag.Name, Rank = tag.Rank .. VERSION // 2, Place = i * VERSION, Text = post.Text }
    end
    if post.Single then return entries[1] end
    return entries
  end } or nil },
  procedures = { put_all = function(db, args)
    for i, post in ipairs(args.posts) do db:put("Posts", post, { returns = i == 2 and "ALL_OLD" or nil }) end
  end },
}]]

local tagged = {}
tagged.__index = tagged

--- `fields` are added to the table's definition. Its module is in `scripts`, at first without the index.
function tagged.new(fields)
  local self = setmetatable({ posts = {}, scripts = scratch.directory(), fields = fields or "" }, tagged)
  self:define(0)
  return self
end

--- Version 0 has no index. Each later one changes what the entries hold, and every second one their keys.
function tagged:define(version)
  self.version = version
  scratch.write_scripts(self.scripts, { ["posts.lua"] = MODULE:format(version, self.fields) })
end

local function pick(list) return list[math.random(#list)] end

local function random_post(id)
  local post = { Id = id, Tags = perilune.list(), Text = pick { "p", "q", "rr" }, Single = math.random(5) == 1 }
  for i = 1, math.random(0, 9) do post.Tags[i] = { Name = pick(TAGS), Rank = pick(RANKS) } end
  return post
end

-- Each changes the model, and returns a request that may be repeated.
local WRITES = {
  function(posts, id)
    posts[id] = random_post(id)
    return "put", "Posts", posts[id]
  end,
  function(posts, id)
    local post, name = posts[id] or random_post(id), pick { "Text", "Single", "Tags" }
    posts[id], post[name] = post, random_post(id)[name]
    return "update", "Posts", { Id = id },
      { set = { Text = post.Text, Single = post.Single, Tags = post.Tags }, remove = { "Until" } }
  end,
  function(posts, id)
    local expired = random_post(id)
    posts[id], expired.Until = nil, os.time() - 60
    return "put", "Posts", expired
  end,
  function(posts, id, other)
    posts[id], posts[other] = random_post(id), nil
    return "transact", { { put = "Posts", item = posts[id] }, { delete = "Posts", key = { Id = other } } }
  end,
  function(posts, id, other)
    posts[id], posts[other] = random_post(id), random_post(other)
    return "call", "put_all", { posts = { random_post(id), posts[other], posts[id] } }
  end,
}

local function send(db, has_faults, method, ...)
  local done, why, code
  for _ in polling() do
    done, why, code = db[method](db, ...)
    if done or not has_faults or code == "ValidationException" or why:find "checksum" then break end
  end
  assert(done, why)
end

--- With `has_faults`, a write that a failover has interrupted is repeated.
function tagged:write(db, count, has_faults)
  for _ = 1, count do
    local first = math.random(#IDS)
    send(db, has_faults, pick(WRITES)(self.posts, IDS[first], IDS[(first + math.random(#IDS - 1) - 1) % #IDS + 1]))
  end
end

local function as_text(entries)
  local lines = {}
  for _, entry in pairs(entries) do lines[#lines + 1] = scratch.dump(entry):gsub("xx+", "LONG") end
  table.sort(lines)
  return table.concat(lines, "\n")
end

function tagged:entries()
  local entries = {}
  for id, post in pairs(self.posts) do
    for i = post.Single and math.min(1, #post.Tags) or #post.Tags, 1, -1 do
      local tag = post.Tags[i]
      entries[table.concat({ id, tag.Name, tag.Rank }, "/")] =
        { Id = id, Tag = tag.Name, Rank = tag.Rank .. self.version // 2, Place = i * self.version, Text = post.Text }
    end
  end
  return entries
end

local function compare(self, db)
  local state, found = assert(db:describe "Posts").index_state.ByTag, {}
  assert.are.equal("active", state.state)
  for _, tag in ipairs(TAGS) do
    for entry in db:query("Posts/ByTag", { Tag = tag }, { page_size = 3 }) do found[#found + 1] = entry end
  end
  assert.are.equal(as_text(self:entries()), as_text(found))
  assert.are.equal(#found, state.items)
end

--- Wait for expiry, fills and other regions, until the index equals the model.
function tagged:await(db)
  for _ in polling() do
    if pcall(compare, self, db) then return end
  end
  compare(self, db)
end

function tagged:check(db)
  self:await(db)
  local report = assert(db:check())
  assert(report.ok, scratch.dump(report))
end

return tagged
