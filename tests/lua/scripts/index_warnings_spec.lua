--- The log names the likely mistakes of indexes and migrations, and says nothing about correct ones.
local deployments = require "deployments"
local markdown = require "markdown"
local scratch = require "scratch"
local server = require "server"

describe("the log #direct", function()
  local at, db, seen

  local function define(name, fields)
    at:reload { [name .. ".lua"] = ('return { table = %q, partition_key = "Id:N", %s }'):format(name, fields or "") }
  end

  local function computed(result, input)
    return ('indexes = { ByTag = { partition_key = "Tag:S", %s project = function(item) return %s end } },')
      :format(input and ("from = { %q },"):format(input) or "", result)
  end

  --- Since the last call. The server logs before it replies.
  local function warnings()
    local log, found = markdown.read(at.folder .. "/log"), {}
    for line in log:sub(seen):gmatch " warn +([^\n]*)" do
      if line:find "index" or line:find "migrat" then found[#found + 1] = line end
    end
    seen = #log
    return table.concat(found, "\n")
  end

  lazy_setup(function()
    at, seen = deployments.open("server", { ["none.lua"] = "return { procedures = {} }" }), 1
    db = at.db
  end)
  lazy_teardown(function() at:close() end)
  before_each(warnings)

  for i, case in ipairs {
    { computed '{ { tag = "t" } }', "entry has tag" },
    { computed '{ ["Tag:S"] = "t" }', "entry has Tag:S" },
    { computed '{ { Label = "t" } }', "its key is Tag, but the entries" },
    { computed '{ t = { Tag = "t" } }', "its key is Tag, but the entries" },
    { computed '{ Label = "t" }', "its key is Tag, but the entries", 100 },
    { computed '{ { Tag = "t" }, { Tag = ("t"):rep(3000) } }', 'too long %(item {"Id":1}' },
    { 'indexes = { Near = { vector = "V:L", dimensions = 1 } }', "vector is V:L, but the item has V" },
    { 'indexes = { ByCity = { partition_key = "Address.City:S" } }', "item has Address" },
    { computed('item.v and { Tag = "t" }', "v"), "from names v, but the item has V" },
    { computed '{ Tag = item.Id == 2 and "t" or nil }', "^$", 120 },
  } do
    it(("matches %s for %s"):format(case[2], case[1]), function()
      define("Slip" .. i, case[1])
      at:fill("Slip" .. i, case[3] or 1, function(id) return { Id = id, V = { 1 }, Address = { City = "Rio" } } end)
      assert.matches(case[2], warnings())
    end)
  end

  it("names a misspelt key in a backfill", function()
    define "Filled"
    assert(db:put("Filled", { Id = 1 }))
    define("Filled", computed '{ tag = "t" }')
    at:await("it is filled", function() return db:count "Filled/ByTag" end)
    assert.matches("entry has tag", warnings())
  end)

  it("names a migration's wrong types and changed keys, and a later put of the old shape", function()
    local index = 'indexes = { ByTag = { partition_key = "Tag:S" } },'
    define("Moved", index)
    at:fill("Moved", 5, function(id) return { Id = id, Tag = "t", Rank = "1", Euros = 1 } end)
    define("Moved", index .. [[attributes = { Rank = "N", Title = "S" }, migrations = { { name = "cents",
      run = function(old) return { Id = old.Id, Tag = "u", Rank = old.Rank, Cents = 100 } end } }]])
    at:await_migration("Moved", "cents", "finished")
    assert.matches("^[^\n]*keys of an index: index Moved/ByTag[^\n]*\n[^\n]*Rank of Moved must be a number[^\n]*\n" ..
      "[^\n]*Title of Moved[^\n]*missing[^\n]*$", warnings())
    assert(db:put("Moved", { Id = 1, Tag = "t", Rank = "1", Cents = 1 }))
    assert.are.equal("", warnings())
    assert(db:put("Moved", { Id = 2, Tag = "t", Rank = "1", Euros = 1 }))
    assert.matches('old shape: table Moved.*cents.*{"Id":2}', warnings())
  end)
end)

describe("an embedding program", function()
  after_each(scratch.clean)

  local function run(path, code)
    local program = ('local db <close> = assert(require("perilune").open(%q)) %s'):format(path, code)
    return (server.execute(("%s -e %s"):format(os.getenv "PL_LUA", server.quote(program))))
  end

  local function create()
    local db, path = scratch.open()
    assert(db:create_table { table = "Notes", partition_key = "Id:S" })
    assert(db:put("Notes", { Id = "a" }))
    db:close()
    return path
  end

  it("is told of a stopped migration at each start", function()
    local path = create()
    for _ = 1, 2 do
      assert.matches("a migration has stopped", run(path, [[assert(db:define { table = "Notes", partition_key = "Id:S",
        migrations = { { name = "bad", run = function() return {} end } } })]]))
    end
  end)

  it("rebuilds an index when a global that its function reads has changed", function()
    local path = create()
    local steps = { { 1, 1, 1, "call a11" }, { 1, 1, 2, "a11" }, { 2, 1, 2, "call a21" }, { 2, 2, 2, "call a22" } }
    for _, step in ipairs(steps) do
      assert.are.equal(step[4], run(path, ([[A, B, Id = { %d }, %d, %d
        function suffix() return (function() return A[1] end)() .. _G.B end
        assert(db:define { table = "Notes", partition_key = "Id:S", indexes = { ByKey = { partition_key = "Key:S",
          project = function(item) io.write "call " return { Key = item.Id .. suffix() } end } } })
        io.write(db:scan "Notes/ByKey"().Key)]]):format(table.unpack(step))))
    end
  end)
end)
