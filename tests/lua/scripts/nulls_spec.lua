--- Functions see a null in an attribute as absent, and do not lose it.
local perilune = require "perilune"
local scratch = require "scratch"

local null = perilune.null
local EVE = { Id = "eve", Team = "t", Seen = null, Tags = { null }, Address = { Zip = null } }

local MODULE = [[
local function key() return { Id = "eve" } end
local function copy(item)
  local made = {}
  for name, value in pairs(item) do made[name] = value end
  return made
end
local reads = {
  get = function(db) return db:get("Users", key()) end,
  scan = function(db) return db:scan("Users", { unvalidated = true })() end,
  index = function(db) return db:query("Users/ByTeam", { Team = "t" }, { unvalidated = true })() end,
  batch = function(db) return db:batch_get { Users = { key() } }.Users[1] end,
  transact = function(db) return db:transact { { get = "Users", key = key() } }[1] end,
  returned = function(db) return db:update("Users", key(), { set = { Team = "t" } }, { returns = "ALL_NEW" }) end,
}
local User = { __index = { greet = print } }
local dresses = {
  class = function(user) return setmetatable(user, User) end,
  no_class = function(user) return setmetatable(setmetatable(user, User), nil) end,
  map = perilune.map,
  class_of_copy = function(user) return setmetatable(perilune.copy(user), User) end,
  copy_of_class = function(user) return perilune.copy(setmetatable(user, User)) end,
  pairs_of_class = function(user) return copy(setmetatable(user, User)) end,
  next = function(user)
    local made = {}
    for name, value in next, user do made[name] = value end
    return made
  end,
}
return { table = "Users", partition_key = "Id:S", stream = "new_image",
  indexes = { ByTeam = { partition_key = "Team:S" },
    Unseen = { partition_key = "K:S", project = function(user) return not user.Seen and { K = "k" } end } },
  before_write = function(_, new)
    if new and new.Id == "eve" and new.Seen then return nil, "the hook sees a null" end
    return new and copy(perilune.copy(copy(new)))
  end,
  triggers = { t = { run = function(records) assert(records[1].new.Seen == nil) end } },
  procedures = {
    back = function(db, args)
      local user = reads[args.read](db)
      assert(user.Seen == nil and user.Tags[1] == perilune.null and user.Address.Zip == perilune.null)
      assert(args.extra == perilune.null)
      db:put("Users", args.copies and copy(user) or user)
      return user
    end,
    dressed = function(db, args)
      local user = dresses[args.dress](reads.get(db))
      user.Team = "u"
      db:put("Users", user)
    end,
    strip = function(db)
      local user, count = reads.get(db), 0
      for name, value in pairs(user) do
        count = count + 1
        if value == perilune.null then user[name] = nil end
      end
      db:put("Users", user)
      return count
    end,
  } }]]

describe("a null in an attribute that the table does not declare", function()
  local db

  before_each(function()
    db = assert(perilune.open { memory = true, partitions = 1, log = "off",
      scripts = scratch.scripts { ["a.lua"] = MODULE } })
    assert(db:put("Users", EVE))
  end)
  after_each(function()
    db:close()
    scratch.clean()
  end)

  for _, read in ipairs { "get", "scan", "index", "batch", "transact", "returned" } do
    it(("is absent after the read %s, and stays in the item and in a copy"):format(read), function()
      for _, copies in ipairs { false, true } do
        assert.are.same(EVE, assert(db:call("back", { read = read, copies = copies, extra = null })))
        assert.are.same(EVE, db:get("Users", { Id = "eve" }))
      end
    end)
  end

  for _, dress in ipairs { "class", "no_class", "map", "class_of_copy", "copy_of_class", "pairs_of_class", "next" } do
    it(("stays in an item that goes through %s"):format(dress), function()
      assert(db:call("dressed", { dress = dress }))
      local stored = db:get("Users", { Id = "eve" })
      assert.are.same({ "u", null }, { stored.Team, stored.Seen })
    end)
  end

  it("is absent for indexes and triggers", function()
    assert.are.equal(1, db:count("Users/Unseen", { K = "k" }))
    assert.are.same({}, db:dead_letters "Users/t".items)
  end)

  it("is absent in EVAL, and in a program's transactions and closures", function()
    assert.are.equal("nil", db:eval "return type(db:get('Users', { Id = 'eve' }).Seen)")
    assert(db:transact(function() return db:get("Users", { Id = "eve" }).Seen == nil end))
    assert(db:define { table = "Others", partition_key = "Id:S",
      before_write = function(_, new) return new.Seen == nil end })
    assert(db:put("Others", EVE))
    assert.are.same(EVE, db:get("Others", { Id = "eve" }))
  end)

  it("can be removed during a loop over the item", function()
    assert.are.equal(5, db:call "strip")
    assert.is_nil(db:get("Users", { Id = "eve" }).Seen)
  end)
end)
