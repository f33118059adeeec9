--- Requests that DynamoDB would answer with a wrong result, and messages that must name the attribute at fault.
local deployments = require "deployments"
local perilune = require "perilune"

local MODULES = {
  ["sessions.lua"] = [[return { table = "Sessions", partition_key = "Id:N", ttl = "Until",
    procedures = { put = function(db, item) db:put("Sessions", item) end } }]],
  ["posts.lua"] = [[return { table = "Posts", partition_key = "Org:N", sort_key = "Id:N", indexes = {
    ByUser = { partition_key = "User:S", project = { "Title" } },
    ByRank = { sort_key = "Rank:N", project = "keys_only" },
    ByMail = { partition_key = "Folded:S", unique = true, version = 1, from = { "Mail" },
      project = function(post) return post.Mail and { Folded = post.Mail:lower() } end } } }]],
}

local function refused(pattern, result, message)
  assert.is_nil(result)
  assert.matches(pattern, message)
end

for _, kind in ipairs(deployments.KINDS) do
  describe(("%s #direct:"):format(kind == "ring" and "ring #long" or kind), function()
    local at, db
    lazy_setup(function()
      at = deployments.open(kind, MODULES)
      db = at.db
    end)
    lazy_teardown(function() at:close() end)

    it("a time to live that never comes is refused in every kind of write", function()
      for value, found in pairs { [3600] = "a duration", [os.time() * 1000] = "10%^12 or more", soon = "text" } do
        local message = "the time to live Until of Sessions is " .. found
        for id = 1, 8 do
          local item = { Id = id, Until = value }
          refused(message, db:put("Sessions", item))
          refused(message, db:update("Sessions", { Id = id }, { set = { Until = value } }))
          refused(message, db:batch_write { Sessions = { put = { item } } })
          refused(message, db:load("Sessions", { item }))
          refused(message, db:call("put", item))
          assert.is_nil((db:transact { { put = "Sessions", item = item }, { put = "Sessions", item = { Id = 0 } } }))
        end
      end
      assert.are.equal(0, db:count "Sessions")
    end)

    it("a raw write stores such a time, and later writes may keep it", function()
      assert(db:load("Sessions", { { Id = 1, Until = 3600 } }, { raw = true }))
      assert(db:put("Sessions", { Id = 1, Until = 3600, Seen = true }))
      assert(db:put("Sessions", { Id = 2, Until = 0 }))
    end)

    it("a scan refuses a filter on what its index lacks, unless it fetches the items", function()
      assert(db:put("Posts", { Org = 1, Id = 1, User = "ada", Rank = 1, Title = "a", Draft = true }))
      for _, source in ipairs { "Posts/ByUser", "Posts/ByRank" } do
        local options = { filter = "attribute_not_exists(Draft)" }
        refused("does not project one or more filter attributes: %[Draft%]", db:scan_page(source, options))
        refused("%[Draft%]", db:count(source, nil, options))
      end
      assert.are.equal(1, #db:scan_page("Posts/ByRank", { filter = "Draft = true", project = "Title" }).items)
    end)

    it("messages name the key that is missing, too long, null or computed", function()
      refused("a starting key also needs the item's Id:N",
        db:query_page("Posts/ByRank", { Org = 1 }, { after = { Org = 1, Rank = 1 } }))
      local long = ("x"):rep(3000)
      refused("index ByUser has the key User:S", db:put("Posts", { Org = 1, Id = 2, User = long }))
      refused("index ByUser has the key User:S", db:update("Posts", { Org = 1, Id = 2 }, { set = { User = long } }))
      assert(db:put("Posts", { Org = 1, Id = 3, Mail = "A" }))
      refused("this Folded, which it computes from Mail$", db:put("Posts", { Org = 1, Id = 4, Mail = "a" }))

      assert(db:create_table { table = "Users", partition_key = "Id:N" })
      assert(db:put("Users", { Id = 1, Mail = perilune.null }))
      assert(db:alter_table("Users", { indexes = { ByMail = { partition_key = "Mail:S", unique = true } } }))
      refused("index ByMail has the key Mail:S, which is null in the item",
        db:update("Users", { Id = 1 }, "ADD Visits 1"))
    end)
  end)
end
