--- The rules that turn mistakes in Lua into errors.
local deployments = require "deployments"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local ITEMS = [[return { table = "Items", partition_key = "Id:N", ttl = "Until",
indexes = { Near = { vector = "At", dimensions = 2, filters = { "Tenant:S" } } },
conditions = { never = function() perilune.refuse { code = "never", message = "never" } end },
before_write = function(_, new)
  if new and new.Bad then return nil, "it is bad" end
  return true
end }]]

local function filter(text, more)
  return ("db:count('Items', nil, { filter = %q, unvalidated = true, %s })"):format(text, more or "")
end

local FALSE, RETURN, ANY = "condition = 'N = 0'", "on_failure = 'RETURN'", "on_failure = 'ANY'"
local NEW = "condition = 'attribute_not_exists(Id)', "
local function transact(first, second)
  return ("db:transact { { check = 'Items', key = key, %s }, { put = 'Items', item = { Id = 2, Bad = 1 }, %s } }")
    :format(first, second)
end

-- Code, and a part of its error. Without one, it succeeds.
local CASES = {
  { "db:put('Items', key, { " .. FALSE .. " })", "ConditionalCheckFailedException" },
  { "assert(not db:delete('Items', key, { " .. FALSE .. " }))", "ConditionalCheckFailedException" },
  { "pcall(db.update, db, 'Items', key, 'ADD N 1', { " .. FALSE .. " })", "ConditionalCheckFailedException" },
  { "db:put('Items', { Id = 2, Bad = 1 }, { returns = 'ALL_OLD' })", "it is bad WriteRejectedException" },
  { "db:put('Items', { Id = 2, Bad = 1 }, { capacity = {} })", "it is bad" },
  { "db:batch_write({ Items = { put = { { Id = 2, Bad = 1 } } } }, { capacity = {} })", "it is bad" },
  { ("assert(select(3, db:put('Items', key, { %s, %s })):find 'Conditional')"):format(FALSE, RETURN) },
  { ("assert(select(4, db:put('Items', key, { %s, on_failure = 'ALL_OLD' })).N)"):format(FALSE) },
  { "assert(not db:put('Items', { Id = 2, Bad = 1 }, { capacity = {}, " .. RETURN .. " }))" },
  { "db:put('Items', { Id = 3 }, { " .. RETURN .. " })" },
  { "db:transact { { put = 'Items', item = { Id = 3 }, " .. RETURN .. " } }" },
  { transact(FALSE, RETURN), "ConditionalCheckFailedException" },
  { transact(FALSE .. ", " .. RETURN, ""), "it is bad" },
  { transact(FALSE .. ", " .. RETURN, RETURN) },
  { transact("condition = 'N = 1'", RETURN) },
  { "db:put('Items', { Id = 2, Bad = 1 }, { " .. NEW .. RETURN .. " })", "it is bad" },
  { "db:put('Items', { Id = 2, Bad = 1 }, { " .. NEW .. "on_failure = 'ALL_OLD' })", "it is bad" },
  { "assert(select(2, db:put('Items', { Id = 2, Bad = 1 }, { " .. NEW .. ANY .. " })) == 'it is bad')" },
  { "assert(not db:put('Items', key, { " .. NEW .. ANY .. " }))" },
  { "assert(select(2, db:put('Items', key, { condition = '@never', " .. RETURN .. " })) == 'never')" },
  { transact("condition = 'N = 1'", NEW .. RETURN), "it is bad" },
  { transact("condition = 'N = 1'", NEW .. ANY) },
  { filter '"Status" <> "open"', '"Status" is a text here' },
  { filter('begins_with("Name", :a)', "values = { a = 'a' }"), '"Name" is a text here' },
  { filter(':role = "admin" OR "open" = Status OR contains("a b", Word)', "values = { role = 'user' }") },
  { filter("N IN (:all)", "values = { all = { 1, 2 } }"), "contains(:list, Name)" },
  { filter("N IN (:all)", "values = { all = perilune.set { 1, 2 } }"), "contains(:list, Name)" },
  { "assert(1 == " .. filter("Id = 1 AND contains(:all, N) AND NOT N IN (:all, 5)", "values = { all = { 1 } }")
    .. ")" },
  { "db:update('Items', key, { set = { A = nil } })", "nothing is changed" },
  { "db:transact { { update = 'Items', key = key, expression = {} } }", "nothing is changed" },
  { "db:update('Items', key, { set = {}, remove = { 'A' } }) db:update('Items', key)" },
  { "db:search('Items/Near', { 1, 0 }, { where = { Tenant = args.note } })", "where is empty" },
  { "db:search('Items/Near', { 1, 0 }, { unvalidated = true })" },
  { "db:put('Items', key, nil, { " .. FALSE .. " })", "the option condition would be ignored" },
  { "db:get('Items', key, nil, 'a message', { Name = 'no option' })" },
  { "db:put('Items', key, setmetatable({}, { __index = { conditon = 'N = 0' } }))", "did you mean 'condition'" },
  { "db:put('Items', { Id = 3, Until = 1e12 })", "seconds since 1970" },
  { "db:update('Items', key, { set = { Until = '5' } }, { returns = 'ALL_NEW' })", "Until of Items is text" },
  { "for i, at in ipairs { 0, perilune.null, 1e12 - 1 } do db:put('Items', { Id = 10 + i, Until = at }) end" },
  { "db:update('Items', { Id = 9 }, 'ADD Hits 1') db:put('Items', db:get('Items', { Id = 9 }))" },
  { filter "Closed <> nil", "attribute_exists" },
  { filter "N = 1 AND NOT (nil = 5)", "attribute_exists" },
  { filter "Closed <> null", "attribute_exists" },
  { filter "Done = True", "write true" },
  { filter "True = Done", "write true" },
  { filter "Status <> open", "open is the name of an attribute" },
  { filter 'Status IN ("a", open)', "#name" },
  { filter "N BETWEEN 1 AND most", "most is the name" },
  { filter "contains(Tags, red)", "red is the name" },
  { filter "size(Tags) > args.most", "args is the name" },
  { "db:put('Items', { Id = 3 }, { condition = 'Closed <> nil' })", "condition: nil is" },
  { filter("N < #most", "names = { most = 'Most' }") },
  { filter '5 BETWEEN Low AND High OR S = "nil" OR A.nil = true OR N > size(Tags) OR NOT Closed = null' },
  { "db:get('Items', key, { project = { 'Address.City' } })", 'the string "Address.City"' },
  { "db:update('Items', key, { add = { ['Stats.Wins'] = 1 } })", '"ADD Stats.Wins :value"' },
  { "db:update('Items', key, { remove = { 'Lines[0]' } })", '"REMOVE Lines[0]"' },
  { "db:update('Items', key, 'SET #n = 1', { names = { n = 'a.b' } })" },
  { "db:update('Items', key, { add = { N = nil } })", "nothing is added" },
  { "db:update('Items', key, { set = { A = 1 }, add = { N = nil } })", "nothing is added" },
  { "db:put('Items', { Id = 3 }, { args = 1 })", "named condition" },
  { "db:wait(5)", "perilune.now() + N" },
  { "local _ = db.user", "no method or field user" },
  { "local _ = args.other", "the argument other is not declared" },
  { "assert(args.note == nil and rawget(args, 'other') == nil)" },
  { "for _ in ipairs(db:query_page('Items', key)) do end", "a page is not a list", in_sandbox = true },
  { "local _ = #db:query_page('Items', key)", "a page is not a list", in_sandbox = true },
  { "total = 1", "cannot assign the global variable total", in_sandbox = true },
  { "LIMIT = 1", "cannot assign the global variable LIMIT", in_sandbox = true },
  { "local _ = LIMTI", "the variable LIMTI is not defined", in_sandbox = true },
  { "local _ = load", "load is not defined: the sandbox cannot load code", in_sandbox = true },
  { "assert(LIMIT == 5 and rawget(_G, 'jit') == nil)" },
  { "require('lib.shared').use_globals()" },
  { "require('lib.shared').guard(db, key)", "ConditionalCheckFailedException" },
}

local SHARED = ([[return { use_globals = function() leaked = undefined end,
  guard = function(db, key) db:put('Items', key, { %s }) end }]]):format(FALSE)

local files = { ["items.lua"] = ITEMS, ["lib/shared.lua"] = SHARED }
for i, case in ipairs(CASES) do
  files[("new%d.lua"):format(i)] = ([[LIMIT = 5
    return { procedures = { new%d = { args = { note = "S?" }, run = function(db, args)
      local key = { Id = 1 } db:put("Done", { Name = "new%d" })
      %s
    end } } }]]):format(i, i, case[1])
end
files["done.lua"] = 'return { table = "Done", partition_key = "Name:S" }'

local function has(part, text) assert(tostring(text):find(part, 1, true), ("no %q in: %s"):format(part, text)) end

local function check_call(db, name, expected)
  local is_done, why, code = db:call(name)
  if expected then has(expected, ("%s %s"):format(why, code)) else assert(is_done, why) end
  assert.are.equal(expected == nil, db:get("Done", { Name = name }, { consistent = true }) ~= nil)
  return why
end

for _, kind in ipairs(deployments.KINDS) do
  describe(("a procedure, %s #direct"):format(kind == "ring" and "ring #long" or kind), function()
    local deployment
    lazy_setup(function()
      deployment = deployments.open(kind, files)
      assert(deployment.db:put("Items", { Id = 1, N = 1 }))
      assert(deployment.db:load("Items", { { Id = 9, Until = "a raw write may store this" } }, { raw = true }))
    end)
    lazy_teardown(function() deployment:close() end)

    for i, case in ipairs(CASES) do
      it((case[2] and "fails with " or "allows ") .. case[1]:gsub("#", ""), function()
        for _ = 1, 2 do
          local why = check_call(deployment.db, "new" .. i, case[2])
          if why and not case[1]:find "shared" then has(("new%d.lua:4: "):format(i), why) end
        end
      end)
    end

    it("has the same rules as EVAL, which may assign globals", function()
      local db = deployment.db
      local code = "db:put('Done', { Name = 'eval' }) db:put('Items', { Id = 1 }, { " .. FALSE .. " })"
      assert.are.equal("ConditionalCheckFailedException", (select(3, db:eval(code))))
      assert.is_nil(db:get("Done", { Name = "eval" }, { consistent = true }))
      has("EVAL:1: the variable idd is not defined", select(2, db:eval "return { Id = idd }"))
      assert.is_true(db:eval "item = db:get('Items', { Id = 0 }) function f() return item == nil end return f()")
    end)

    it("has the same rules for the arguments of db as a program", function()
      for _, case in ipairs(CASES) do
        local expected = case[2] or ""
        if expected:find "attribute_exists" or expected:find "is a text" or expected:find "contains%(" or
          expected:find "^nothing is" or expected:find "is empty" or expected:find ":value" or expected:find "ignored"
          or expected:find "did you mean" or expected:find "named condition" or expected:find "the string" then
          local run = assert(load("local db, perilune, key, args = ... return " .. case[1]))
          local ran, raised, returned = pcall(run, deployment.db, perilune, { Id = 1 }, {})
          has(expected, ran and returned or raised)
        end
      end
    end)

    it("is unlike a program, whose failed get or read raises", function()
      local db = deployment.db
      has("ResourceNotFoundException: ", select(2, pcall(db.get, db, "Nothing", { Id = 1 })))
      has("ValidationException: ", select(2, pcall(db.read, db, "new1", { nite = 1 })))
      assert.are.equal("ResourceNotFoundException",
        (select(3, db:get("Nothing", { Id = 1 }, { on_failure = "RETURN" }))))
      assert.are.equal("ValidationException", (select(3, db:read("new1", { nite = 1 }, { on_failure = "RETURN" }))))
      local results = db:pipeline(function(p)
        p:get("Nothing", { Id = 1 })
        p:read("new1", { nite = 1 })
      end)
      assert.are.same({ "ResourceNotFoundException", "ValidationException" }, { results[1][3], results[2][3] })
    end)

    it("refuses an argument that is not declared", function()
      local _, why, code = deployment.db:call("new1", { nite = "a" })
      has("new1 has no argument nite", why)
      assert.are.equal("ValidationException", code)
    end)
  end)
end

describe("the rules", function()
  after_each(scratch.clean)

  local function open(modules)
    return scratch.open { memory = true, log = "off", scripts = scratch.scripts(modules) }
  end

  local function module(fields)
    return ('return { table = "Things", partition_key = "Id:S", %s }'):format(fields)
  end

  it("for db and args apply to closures", function()
    local db = open { ["items.lua"] = ITEMS, ["done.lua"] = files["done.lua"] }
    assert(db:load("Items", { { Id = 1, N = 1 }, { Id = 9, Until = "text" } }, { raw = true }))
    for i, case in ipairs(CASES) do
      local globals = setmetatable({ perilune = perilune }, { __index = _G })
      globals.require = load(SHARED, "=shared", "t", globals)
      assert(db:define(load(files[("new%d.lua"):format(i)], "@closure", "t", globals)()))
      check_call(db, "new" .. i, not case.in_sandbox and case[2] or nil)
    end
  end)

  for code, expected in pairs { ["os.time()"] = "the clock", ["os.date('%F')"] = "the clock",
    ["pcall(perilune.now)"] = "the clock", ["math.random(5)"] = "a random value", ["perilune.id()"] = "a random value",
    ["perilune.setting 'a'"] = "a setting", ["os.date('%F', 5) tostring {} require 'lib.clock'"] = false } do
    it("checks a project with " .. code, function()
      local db = open { ["lib/clock.lua"] = "return os.time()", ["a.lua"] = module(
        "before_write = function() return os.time() > 0 end, " ..
        ("indexes = { ByX = { partition_key = 'X:N', project = function() %s return { X = 1 } end } }"):format(code)) }
      for _ = 1, 2 do
        local is_done, why = db:put("Things", { Id = "a" })
        if expected then has("a.lua:1: project cannot use " .. expected, why) else assert(is_done, why) end
      end
    end)
  end

  for _, case in ipairs {
    { "local _ = records[1].Name", "a record has no field Name" },
    { "local _ = records.new", "the list of records has no field new" },
    { "local _ = records[1].new", "the stream does not keep it" },
    { "local _ = records[1].old or records[1].region or records[1].conflict" },
    { "db:put('Items', { Id = 1 }, { " .. FALSE .. " })", "conditional request failed" },
    { ("db:put('Items', { Id = 1 }, { %s, %s })"):format(FALSE, RETURN) },
  } do
    it(("checks a trigger with %s"):format(case[1]), function()
      local db = open { ["items.lua"] = ITEMS, ["a.lua"] = module(([[stream = "keys_only", triggers = { copy = {
        retries = 0, run = function(records, db) db:put('Items', { Id = 0 }) %s end } }]])
        :format(case[1])) }
      assert(db:put("Things", { Id = "a" }))
      db:run_due()
      local letter = db:dead_letters("Things/copy").items[1]
      if case[2] then has(case[2], letter.error) else assert.is_nil(letter) end
      assert.are.equal(case[2] ~= nil, db:count "Items" == 0)
    end)
  end

  it("ends a job at a refused write, and keeps its earlier ones", function()
    local db = open { ["items.lua"] = ITEMS, ["a.lua"] = module(([[jobs = { work = { run = function(db)
      db:put('Items', { Id = 1 }) db:put('Items', { Id = 2 }, { %s }) db:put('Items', { Id = 3 })
    end } }]]):format(FALSE)) }
    has("a.lua:2: put to Items", select(2, db:run_job "work"))
    assert.are.equal(1, db:count "Items")
  end)

  for _, case in ipairs {
    { options = "{}", error = "a.lua:2: not today" },
    { options = "{ " .. RETURN .. " }" },
  } do
    it(("%s a job at a refused call with %s"):format(case.error and "ends" or "continues", case.options), function()
      local db = open { ["items.lua"] = ITEMS, ["a.lua"] = ([[return { jobs = { work = { run = function(db)
        local _, why = db:call("no", {}, %s)
        db:put("Items", { Id = 1, Why = why })
      end } }, procedures = { no = function() return nil, "not today" end } }]]):format(case.options) }
      local _, why = db:run_job "work"
      if case.error then has(case.error, why) else assert.is_nil(why) end
      assert.are.same(not case.error and { Id = 1, Why = "not today" } or nil, db:get("Items", { Id = 1 }))
    end)
  end

  it("refuses to read an undeclared field inside an argument, until the call ends", function()
    local source = [[local day, kept = { type = "M", fields = { days = "N?" } }
      return { procedures = { read = { args = { path = "L", one = day, list = { type = "L", of = day },
        named = { type = "M", of = day }, deep = { type = "M", fields = { one = day } }, free = "M" },
        run = function(_, args)
          local value = args
          for _, step in ipairs(args.path) do value = value[step] end
          kept = args.one
          return { value = value, raw = rawget(args.one, "dyas"), old = args.list[2] }
        end }, later = function() return kept.dyas == nil end } }]]
    local function read(db, ...)
      return db:call("read", { path = { ... }, one = {}, list = { { days = 1 }, {} }, named = { a = {} },
        deep = { one = {} }, free = {} })
    end
    local new, closures = open { ["a.lua"] = source }, open {}
    assert(closures:define(load(source, "@a.lua")()))
    for _, db in ipairs { new, closures } do
      for _, path in ipairs { { "one" }, { "list", 1 }, { "list", 2 }, { "named", "a" }, { "deep", "one" } } do
        table.insert(path, "days")
        assert(read(db, table.unpack(path)))
        path[#path] = "dyas"
        has("a.lua:6: the field dyas of an argument is not declared", select(2, read(db, table.unpack(path))))
      end
      for _, name in ipairs { "named", "free" } do assert(read(db, name, "dyas")) end
      assert.is_true(db:call "later")
    end
  end)

  local function serve(zone, modules)
    local node = assert(server.start_with("TZ=" .. zone, scratch.directory() .. "/log", "--in-memory",
      "--scripts", scratch.scripts(modules)))
    local db = assert(perilune.connect(node.address))
    return setmetatable({ node = node, db = db }, { __close = function()
      db:close()
      node:stop()
    end })
  end

  it("has the times of a machine in UTC, also while the module loads #direct", function()
    local TIMES = [[local loaded = os.date("%H", 0)
      return { procedures = { times = function()
        local all = { loaded, os.date(nil, 5), os.date("%Z %%Z %z", 0), os.date("*t", 1e9),
          (pcall(os.time, { year = 1 })), (pcall(os.time, { year = 1 << 40, month = 1, day = 1 })) }
        for i = 1, 200 do
          local fields = { year = 1900 + i, month = i * 7 % 30 - 8, day = i * 13 % 90 - 20, sec = i * i,
            hour = i % 2 == 0 and i - 99 or nil }
          all[#all + 1] = { os.time(fields), fields }
        end
        return all
      end } }]]
    local utc <close> = serve("UTC", { ["a.lua"] = TIMES })
    local japan <close> = serve("JST-9", { ["a.lua"] = TIMES })
    assert.are.same(assert(utc.db:call "times"), japan.db:call "times")
    assert.are.equal("00", japan.db:call("times")[1])
  end)

  it("fail a call whose result has an undeclared field, and it writes nothing", function()
    local db = open { ["a.lua"] = module [[procedures = { show = {
      result = { type = "L", of = { type = "M", fields = { Id = "S" } } },
      run = function(db, args) db:put("Things", args) return { args } end } }]] }
    has("[1].Hash in the result of show is not declared", select(2, db:call("show", { Id = "a", Hash = "secret" })))
    assert.are.equal(0, db:count "Things")
    assert(db:call("show", { Id = "a" }))
  end)

  it("refuse a time to live that before_write has set", function()
    local db = open { ["a.lua"] = module [[ttl = "At", before_write = function(_, new)
      return { Id = new.Id, At = new.At or new.Ends * 1000 } end]] }
    has("At of Things is 10^12 or more", select(2, db:put("Things", { Id = "a", Ends = os.time() })))
    assert(db:put("Things", { Id = "a", At = os.time(), Other = 1 }))
  end)

  for _, read in ipairs { "item.Private", "perilune.copy(item).Private" } do
    it("keep a project from reading " .. read .. " outside of from", function()
      local source = "local perilune = require 'perilune' " .. module(([[indexes = { ByKey = { partition_key = "Key:S",
        from = { "Topic", "Hidden" }, project = function(item)
          if item.Hidden or item.Key or item.Id == "b" and %s then return nil end
          return { Key = item.Topic }
        end } }]]):format(read))
      local closures = open {}
      assert(closures:define(load(source, "@a.lua")()))
      for _, db in ipairs { open { ["a.lua"] = source }, closures } do
        assert(db:put("Things", { Id = "a", Topic = "t" }))
        has("a.lua:3: project reads Private", select(2, db:put("Things", { Id = "b", Topic = "t" })))
      end
    end)
  end

  it("check the filter of a computed index after the transaction's own writes too", function()
    local db = open { ["a.lua"] = module [[sort_key = "No:N", indexes = { ByKey = { sort_key = "Key:N",
      project = function(item) return { Key = item.No, Note = item.Note } end } },
      procedures = { find = function(db, args)
        db:put("Things", { Id = "a", No = 2, New = 1 })
        return db:query_page("Things/ByKey", { Id = "a" }, { filter = args.filter }).items
      end }]] }
    assert(db:put("Things", { Id = "a", No = 1, Note = "n", Private = 1 }))
    has("the filter tests Private", select(2, db:call("find", { filter = "Private <> 1" })))
    has("the filter tests New", select(2, db:call("find", { filter = "New <> 1" })))
    assert.are.same({ { Id = "a", No = 1, Key = 1, Note = "n" } }, db:call("find", { filter = 'Note = "n"' }))
  end)

  it("refuse a filter on what an item has and its computed entry lacks", function()
    local db = open { ["a.lua"] = module [[attributes = { Note = "S?" }, indexes = { ByKey = { partition_key = "Key:S",
      project = function(item) return { Key = "k", Note = item.Note } end } }]] }
    assert(db:load("Things", { { Id = "a" }, { Id = "b", Note = perilune.null },
      { Id = "c", Note = "n", Private = 1 } }))
    for _, where in ipairs { { Key = "k" }, false } do
      assert.are.equal(2, db:count("Things/ByKey", where or nil, { filter = "attribute_not_exists(Note)" }))
      local _, why, code = db:count("Things/ByKey", where or nil, { filter = "Private <> 1" })
      has("the filter tests Private", why)
      assert.are.equal("ValidationException", code)
    end
  end)
end)

describe("a null in an optional attribute", function()
  after_each(scratch.clean)

  local USERS = [[local perilune = require "perilune"
    local function check(user)
      for name in pairs(user) do assert(name ~= "Admin") end
      assert(user.Admin == nil and user.Free == nil and next(user) ~= "Admin")
      return user
    end
    local function read_all(db)
      local key = { Id = "eve" }
      check(db:query_page("Users", key).items[1])
      check(db:batch_get { Users = { key } }.Users[1])
      check(db:transact { { get = "Users", key = key } }[1])
      check(select(4, db:delete("Users", key, { condition = "N = -1", on_failure = "ALL_OLD" })))
      check(db:update("Users", key, "ADD N 1", { returns = "ALL_NEW" }))
      return check(db:get("Users", key))
    end
    return { table = "Users", partition_key = "Id:S", attributes = { Admin = "BOOL?", Team = "S?" },
      stream = "new_image",
      indexes = { ByTeam = { partition_key = "Team:S", project = function(user) return check(user) end } },
      before_write = function(_, new) return check(perilune.copy(check(new))) end,
      triggers = { look = { retries = 0, run = function(records) check(records[1].new) end } },
      jobs = { look = { run = function(db) read_all(db) end } },
      procedures = {
        rewrite = function(db)
          local user = read_all(db)
          user.Name = "Eve"
          db:put("Users", user)
          return { user = user, json = perilune.json.encode(user) }
        end,
        clear = function(db)
          local user = db:get("Users", { Id = "eve" })
          local copy = perilune.copy(user)
          copy.Admin, copy.Team = nil, "red"
          db:put("Users", copy)
          return user
        end,
      } }]]

  for _, kind in ipairs { "module", "closure" } do
    it(("is absent for the functions of a %s, and stays for clients"):format(kind), function()
      local scripts = scratch.scripts { ["a.lua"] = kind == "module" and USERS or nil }
      local db = scratch.open { memory = true, scripts = scripts }
      if kind == "closure" then assert(db:define(load(USERS, "@a.lua")())) end
      local null = perilune.null
      assert(db:put("Users", { Id = "eve", Admin = null, Team = null, Free = null }))
      assert(db:run_job "look")
      local result = assert(db:call "rewrite")
      local eve = { Id = "eve", Name = "Eve", N = 2, Admin = null, Team = null, Free = null }
      assert.are.same({ eve, eve, eve },
        { result.user, perilune.json.decode(result.json), db:get("Users", { Id = "eve" }) })
      assert.are.equal(0, db:count "Users/ByTeam")

      assert.are.same(eve, db:call "clear")
      eve.Admin, eve.Team = nil, "red"
      assert.are.same({ eve }, db:scan_page("Users/ByTeam").items)
      db:run_due()
      assert.are.equal(0, #db:dead_letters("Users/look").items)
    end)
  end
end)
