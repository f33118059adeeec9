--- What the `project` function of a global index may return as a list, and its limits.
local scratch = require "scratch"

local TOO_MANY = "the item has too many entries in the index ByTag of Posts: the limit is 1000 entries and 4 MB"

-- Count entries with Different ranks, which begin with Prefix, and with Bytes of padding.
local GENERATED = [[local entries, padding = {}, ("p"):rep(post.Bytes or 0)
  for i = 1, post.Count do
    entries[i] = { Tag = "t", Rank = (post.Prefix or "") .. i % (post.Different or post.Count), Padding = padding }
  end
  return entries]]

local function module(body, indexes)
  return { ["posts.lua"] = ([[local function project(post) %s end
    local index = { partition_key = "Tag:S", sort_key = "Rank:S", project = project }
    return { table = "Posts", partition_key = "Id:S", sort_key = "No:N", indexes = { %s } }]])
    :format(body, indexes or "ByTag = index") }
end

describe("a list of index entries", function()
  local db, path, scripts

  local function open(...)
    scripts = scratch.scripts(module(...))
    db, path = scratch.open { scripts = scripts, script_time_ms = 60000 }
  end

  local function put(post, options)
    post.Id, post.No = post.Id or "a", 1
    return db:put("Posts", post, options)
  end

  local function count() return db:count "Posts/ByTag" end

  after_each(function()
    assert.is_true(db:check().ok)
    scratch.clean()
  end)

  it("takes missing keys from the item, keeps the first of equal keys, and skips an entry without a key", function()
    open "return post.Entries"
    assert(put { Rank = "r", Entries = { { Tag = "t", N = 1, Id = "b" }, { Tag = "t", N = 2 }, { N = 3 },
      { Tag = "t", Rank = "q" } } })
    assert.are.same({ { Id = "a", No = 1, Tag = "t", Rank = "q" }, { Id = "a", No = 1, Tag = "t", Rank = "r", N = 1 } },
      scratch.list(db:scan "Posts/ByTag"))
  end)

  it("is refused with the value of a bad key, which a single entry does not need", function()
    local BAD = "indexes.ByTag.project: Tag must be a non-empty S within the key limits"
    local function refusal(entries) return (select(2, put { Rank = "r", Entries = entries }):match "indexes.*") end
    open "return post.Entries"
    for tag, shown in pairs { [7] = "7", [""] = '""' } do
      assert.are.equal(BAD .. ", but one entry has " .. shown, refusal { { Tag = "t" }, { Tag = tag } })
    end
    assert.are.equal(BAD, refusal { Tag = 7 })
  end)

  it("skips an entry with an overlong key, unless that is the item's own attribute", function()
    local long = ("é"):rep(2000)
    open "return post.Entries"
    assert(put { Rank = "r", Entries = { { Tag = long }, { Tag = "t" }, { Tag = "u", Rank = long } } })
    assert.are.equal(1, count())
    assert.matches('but one entry has "' .. ("é"):rep(29) .. "...",
      select(2, put { Rank = long, Entries = { { Tag = "t" } } }), 1, true)
    assert.matches("within the key limits", select(2, put { Rank = "r", Entries = { Tag = long } }))
  end)

  it("is no entry if it is empty, unlike {}", function()
    open "return ({ {}, perilune.list(), { {} } })[post.Form]"
    for form, entries in ipairs { 1, 0, 1 } do
      assert(put { Tag = "t", Rank = "r", Form = form })
      assert.are.equal(entries, count())
    end
  end)

  it("has up to 1,000 entries and 4 MB, where equal keys count once", function()
    open(GENERATED)
    assert(put { Count = 1500, Different = 1000 })
    scratch.invalid(TOO_MANY, put { Count = 1001 })
    scratch.invalid(TOO_MANY, put { Count = 11, Bytes = 400000 })
    scratch.invalid(TOO_MANY, put { Count = 1000, Bytes = 400000 })
    assert.are.equal(1000, count())
    assert(put { Count = 10, Bytes = 400000 })
    assert.are.equal(10, count())
  end)

  it("can have 1,000 long keys that differ only at their end", function()
    open(GENERATED)
    assert(put { Count = 1000, Prefix = ("x"):rep(1000) })
    db = scratch.reopen(db, path, { scripts = scripts, script_time_ms = 60000 })
    assert.are.equal(1000, count())
    assert(put { Count = 7, Prefix = ("x"):rep(1000) })
    assert.are.equal(7, count())
  end)

  it("is refused if the lists of all indexes are too large for one write", function()
    open(GENERATED, "By1 = index, By2 = index, By3 = index, By4 = index, By5 = index")
    scratch.invalid("with its entries in the index By5, the write changes more than 16 MB",
      put { Count = 10, Bytes = 400000 })
  end)

  it("costs capacity only for the entries that change", function()
    open(GENERATED)
    for _, step in ipairs { { Count = 5, Units = 6 }, { Count = 5, Units = 1 }, { Count = 3, Units = 3 } } do
      local capacity = {}
      assert(put(step, { capacity = capacity }))
      assert.are.equal(step.Units, capacity.total)
    end
  end)

  it("refuses the write if an entry is malformed", function()
    open [[local good = { Tag = "t", Rank = "r" }
      return ({ { good, "t" }, { good, { Tag = 5 } }, { good, Tag = "t" }, { good, [5] = good } })[post.Form]
        or perilune.refuse "no such form"]]
    for form, message in ipairs { "an item is a table of names and values", "ByTag.project: Tag must be a non%-empty S",
      "cannot have holes or names", "cannot have holes or names", "^no such form$" } do
      assert.matches(message, (select(2, put { Form = form })))
    end
    assert.are.equal(0, db:count "Posts")
  end)

  it("is refused for a local index", function()
    open(GENERATED, 'Local = { sort_key = "Rank:S", project = project }')
    assert.are.equal("ScriptErrorException", select(3, put { Count = 2 }))
  end)

  it("is not loaded if an item has too many entries, or is refused", function()
    open(GENERATED, "")
    scratch.write_scripts(scripts, module("if post.Count == 0 then perilune.refuse 'none' end " .. GENERATED))
    for entries, cause in pairs { [1001] = "too many entries", [0] = "none" } do
      assert(put { Count = entries })
      assert.matches("would fail: .*" .. cause, (select(2, db:reload())))
    end
  end)

  describe("with a migration", function()
    local function write_migration(body, step)
      local text = module(body)["posts.lua"]:gsub('table = "Posts",', [[%0
        migrations = { { name = "next", run = function(old)
          local post = perilune.copy(old)
          ]] .. step .. [[ return post end } },]])
      scratch.write_scripts(scripts, { ["posts.lua"] = text })
    end

    it("is read in the new shape by a function, if its keys stay", function()
      open(GENERATED)
      for i = 1, 20 do assert(put { Id = "p" .. i, Count = 3 }) end
      assert(put { Id = "obstacle", Count = 0 })
      write_migration(GENERATED, "post.Bytes = 3 // post.Count")
      assert(db:reload())
      local source = [[return db:count("Posts/ByTag", { Tag = "t" }, { filter = 'Padding = "p"' })]]
      assert.are.same({ 60 }, { db:eval(source) })
      assert.are_not.equal("finished", db:describe("Posts").migration_state.next.state)
    end)
  end)

  it("can come from a closure", function()
    db = scratch.open { memory = true }
    assert(db:define { table = "Posts", partition_key = "Id:S",
      indexes = { ByTag = { partition_key = "Tag:S", project = function(post) return post.Entries end } } })
    assert(put { Entries = { { Tag = "t" }, { Tag = "u" } } })
    assert.are.equal(2, count())
  end)
end)
