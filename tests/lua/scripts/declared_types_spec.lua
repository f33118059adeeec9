--- The declared types of a table's attributes, and of a procedure's arguments.
local markdown = require "markdown"
local perilune = require "perilune"
local regions = require "regions"
local scratch = require "scratch"
local workbench = require "workbench"

local invalid = scratch.invalid
local KEY = { Id = "a" }

local function title_is(what) return "the attribute Title of Posts must be a string (S), but it is " .. what end
local function posts(attributes) return { table = "Posts", partition_key = "Id:S", attributes = attributes } end

describe("declared attributes", function()
  after_each(scratch.clean)

  it("accept only their own type, and if they are optional also nothing or null", function()
    local bytes, set = perilune.binary "b", perilune.set
    local values = { S = "", N = 1, B = bytes, BOOL = false, L = { 1 }, M = {}, SS = set { "s" }, NS = set { 1 },
      BS = set { bytes } }
    local db = scratch.with_table(posts())
    local function accepts(value)
      assert(db:delete("Posts", KEY))
      return db:put("Posts", { A = 1, Id = "a", V = value, Z = 1 }) ~= nil
    end
    for declared in pairs(values) do
      for _, mark in ipairs { "", "?" } do
        assert(db:alter_table("Posts", { attributes = { V = declared .. mark } }))
        for given, value in pairs(values) do assert.are.equal(given == declared, accepts(value)) end
        assert.are.same({ mark == "?", mark == "?" }, { accepts(nil), accepts(perilune.null) })
      end
    end
  end)

  it("are stored behind their feature, and checked in every kind of write", function()
    local db, path = scratch.with_table(posts { Title = "S", Tags = "L?" })
    db = scratch.reopen(db, path)
    assert.matches("feature declared%-types", markdown.read(path .. "/format"))
    assert.are.same({ Title = "S", Tags = "L?" }, db:describe("Posts").attributes)
    invalid(title_is "missing", db:put("Posts", KEY))
    invalid(title_is "a number (N)", db:update("Posts", KEY, "ADD Title 1"))
    assert.matches("an empty list is perilune.list", (select(2, db:put("Posts", { Id = "a", Title = "", Tags = {} }))))
    assert.are.equal(title_is "missing", select(4, db:transact { { put = "Posts", item = KEY } })[1].message)
    assert.is_nil(db:batch_write { Posts = { put = { KEY } } })
    assert.is_nil(db:load("Posts", { KEY }, { raw = true }))
    assert.is_nil(db:transact(function(tx) tx:put("Posts", KEY) end))
    assert.are.equal(0, db:count "Posts")
    assert(db:alter_table("Posts", { attributes = { Title = perilune.null } }))
    assert(db:put("Posts", KEY))
  end)

  it("are checked after before_write", function()
    local db, definition = scratch.open { memory = true }, posts { Title = "S" }
    function definition.before_write(_, new) return { Id = new.Id, Title = new.Name } end
    assert(db:define(definition))
    invalid(title_is "missing", db:put("Posts", { Id = "a", Title = "t" }))
    assert(db:put("Posts", { Id = "a", Name = "n" }))
  end)

  it("refuse only a violation that the stored item does not have", function()
    local db = scratch.with_table(posts())
    assert(db:put("Posts", { Id = "a", Title = 1 }))
    assert(db:alter_table("Posts", { attributes = { Author = "S", Title = "S", Views = "N?" } }))
    assert(db:update("Posts", KEY, "ADD Title 1, Views 1"))
    invalid(title_is "missing", db:update("Posts", KEY, "REMOVE Title"))
    assert.matches("Views", (select(2, db:update("Posts", KEY, 'SET Views = "many"'))))
    assert(db:update("Posts", KEY, 'SET Title = "t"'))
    invalid(title_is "a number (N)", db:update("Posts", KEY, "SET Title = 1"))
  end)

  it("must be well formed, and agree with the keys", function()
    local db, many = scratch.open { memory = true }, {}
    for i = 1, 1001 do many["a" .. i] = "S" end
    for attributes, message in pairs {
      [{ "Title:S" }] = "attributes: expected a type such as",
      [{ Title = "string" }] = "attributes.Title: expected S, N, B, BOOL, L, M, SS, NS or BS",
      [{ Title = "?" }] = "attributes.Title: expected S",
      [{ Title = true }] = "attributes.Title: expected S",
      [{ [("n"):rep(256)] = "S" }] = "attributes: expected names of 1 to 255 bytes",
      [{ Id = "N" }] = "attributes: Id is declared as N, but it is a key of type S",
      [many] = "attributes: expected at most 1000 names",
    } do
      assert.matches(message, select(2, db:create_table(posts(attributes))), 1, true)
    end
  end)

  it("give a CSV file its types, and refuse no restore", function()
    local bench = workbench.open()
    finally(function() bench:close() end)
    bench:ask 'CREATE Posts {"partition_key":"Id:S"}\nPUT Posts {"Id":"0"}'
    bench:ask 'ALTER Posts {"attributes":{"Title":"S","Day":"S?","No":"N?","Tags":"L?","Old":"L?","Set":"NS?"}}'
    bench:write("posts.csv", 'Id,Title,Day,No,Tags,Old,Set\na,1984,01/02/2020,007,"[""x"",1]","[{""N"":""1""}]",[2]\n')
    bench:run "perilune import Posts posts.csv $AT"
    local items = bench:items "Posts"
    assert.matches('^{"Day":"01/02/2020","Id":"a","No":7,"Old":%[1%],"Set":{.-2.-},"Tags":%["x",1%],"Title":"1984"}',
      items)
    bench:run "perilune backup $AT saved && perilune restore saved --table Posts --as Copy $AT"
    assert.are.equal(items, bench:items "Copy")
    assert.matches('"Title":"S"', bench:ask "DESCRIBE Copy")
  end)

  it("reach other regions, and refuse none of their writes #direct", function()
    regions.open { us = { "--partitions", "1" }, eu = { "--partitions", "1" } }
    finally(regions.close)
    regions.start()
    for _, name in ipairs { "eu", "us" } do
      regions.ask(name, 'CREATE Posts {"partition_key":"Id:S","regions":["us","eu"]}')
    end
    for _, name in ipairs { "eu", "us" } do regions.wait_for(name, "DESCRIBE Posts", '"global":{"state":"active"') end
    regions.set_links("cut", "us")
    assert.matches("^OK", (regions.ask("us", 'ALTER Posts {"attributes":{"Title":"S"}}')))
    assert.are.equal("OK", (regions.ask("eu", 'PUT Posts {"Id":"a","Title":1}')))
    regions.set_links("up", "us")
    regions.wait_for("us", 'GET Posts {"Id":"a"}', '"Title":1')
    regions.wait_for("eu", "DESCRIBE Posts", '"attributes":{"Title":"S"}')
  end)
end)

describe("declared arguments", function()
  local db

  before_each(function()
    db = scratch.open { memory = true, scripts = scratch.scripts { ["calls.lua"] = [[return { procedures = {
      echo = { args = { name = "S", tags = "L?", map = "M?" }, run = function(_, args) return args end },
      plain = function() end,
    } }]] } }
  end)

  after_each(scratch.clean)

  it("are checked before the procedure runs, which is no failure of it", function()
    invalid("the argument name of echo must be a string (S), but it is missing", db:call "echo")
    invalid("the argument name of echo must be a string (S), but it is null", db:call("echo", { name = perilune.null }))
    invalid("the argument tags of echo must be a list (L), but it is a map (M)",
      db:call("echo", { name = "", tags = { a = 1 } }))
    assert.are.equal(0, db:stats().procedures.failures)
  end)

  it("turn an optional null into nil and {} into a list", function()
    local null = perilune.null
    scratch.same({ name = "" }, db:call("echo", { name = "", tags = null }))
    scratch.same({ name = "", tags = perilune.list(), map = {} }, db:call("echo", { name = "", tags = {}, map = {} }))
  end)

  it("are listed by STATS, also for closures", function()
    assert(db:define { procedures = { own = { args = { n = "N" }, run = function(_, args) return args.n end } } })
    assert.are.equal(1, db:call("own", { n = 1 }))
    assert.are.same({
      echo = { module = "calls.lua", args = { name = "S", tags = "L?", map = "M?" } },
      plain = { module = "calls.lua" },
      own = { module = "db:define", args = { n = "N" } },
    }, db:stats().defined_procedures)
  end)

  it("may be a table with only run", function()
    assert(db:define { procedures = { bare = { run = function(_, args) return args.n end } } })
    assert.are.equal(7, db:call("bare", { n = 7 }))
  end)

  it("must be well formed", function()
    for procedure, message in pairs {
      [{ args = {} }] = "procedures.p.run: expected a function",
      [{ args = {}, print }] = 'procedures.p: expected a function, or a table with args and run: write "run =" before',
      [{ args = { n = "int" }, run = print }] = "procedures.p.args.n: expected S, N",
      [{ args = {}, run = print, cron = "" }] = "procedures.p.cron: there is no such field",
      [{ arg = {}, run = print }] = "procedures.p: expected a function, or a table with args and run",
    } do
      assert.matches(message, select(2, db:define { procedures = { p = procedure } }), 1, true)
    end
  end)
end)
