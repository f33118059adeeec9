--- The rules of `edition = 2027`, each beside what the same code does without it.
local deployments = require "deployments"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local ITEMS = [[return { table = "Items", partition_key = "Id:N", before_write = function(_, new)
  if new and new.Bad then return nil, "it is bad" end
  return true
end }]]

local function filter(text, more)
  return ("db:count('Items', nil, { filter = %q, unvalidated = true, %s })"):format(text, more or "")
end

local FALSE, RETURN = "condition = 'N = 0'", "on_failure = 'RETURN'"
local function transact(first, second)
  return ("db:transact { { check = 'Items', key = key, %s }, { put = 'Items', item = { Id = 2, Bad = 1 }, %s } }")
    :format(first, second)
end

-- Code that succeeds without the edition, and a part of its error in the edition. Without one, it succeeds there too.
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
  { "db:put('Items', { Id = 3 }, { " .. RETURN .. " })", "nothing checks" },
  { "db:transact { { put = 'Items', item = { Id = 3 }, " .. RETURN .. " } }", "nothing checks" },
  { transact(FALSE, RETURN), "ConditionalCheckFailedException" },
  { transact(FALSE .. ", " .. RETURN, ""), "it is bad" },
  { transact(FALSE .. ", " .. RETURN, RETURN) },
  { transact("condition = 'N = 1'", RETURN) },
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
  for name, field in pairs { ["old" .. i] = "", ["new" .. i] = "edition = 2027," } do
    files[name .. ".lua"] = ([[LIMIT = 5
      return { %s procedures = { %s = { args = { note = "S?" }, run = function(db, args)
        local key = { Id = 1 } db:put("Done", { Name = %q })
        %s
      end } } }]]):format(field, name, name, case[1])
  end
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
  describe(("a procedure in the edition, %s #direct"):format(kind == "ring" and "ring #long" or kind), function()
    local deployment
    lazy_setup(function()
      deployment = deployments.open(kind, files)
      assert(deployment.db:put("Items", { Id = 1, N = 1 }))
    end)
    lazy_teardown(function() deployment:close() end)

    for i, case in ipairs(CASES) do
      it((case[2] and "fails with " or "allows ") .. case[1]:gsub("#", ""), function()
        for _ = 1, 2 do
          check_call(deployment.db, "old" .. i)
          local why = check_call(deployment.db, "new" .. i, case[2])
          if why and not case[1]:find "shared" then has(("new%d.lua:4: "):format(i), why) end
        end
      end)
    end

    it("refuses an argument that is not declared", function()
      assert(deployment.db:call("old1", { nite = "a" }))
      local _, why, code = deployment.db:call("new1", { nite = "a" })
      has("new1 has no argument nite", why)
      assert.are.equal("ValidationException", code)
    end)
  end)
end

describe("the edition", function()
  after_each(scratch.clean)

  local function open(modules)
    return scratch.open { memory = true, log = "off", scripts = scratch.scripts(modules) }
  end

  local function module(fields)
    return ('return { edition = 2027, table = "Things", partition_key = "Id:S", %s }'):format(fields)
  end

  it("gives closures the rules of db and args, and leaves the program's own db alone", function()
    local db = open { ["items.lua"] = ITEMS, ["done.lua"] = files["done.lua"] }
    assert(db:put("Items", { Id = 1, N = 1 }))
    for i, case in ipairs(CASES) do
      local globals = setmetatable({}, { __index = _G })
      globals.require = load(SHARED, "=shared", "t", globals)
      assert(db:define(load(files[("new%d.lua"):format(i)], "@closure", "t", globals)()))
      check_call(db, "new" .. i, not case.in_sandbox and case[2] or nil)
    end
    assert.are.equal(1, db:count("Items", nil, { filter = "Id = N" }))
  end)

  it("follows the module of a hook, whoever writes", function()
    local hook = "before_write = function() return undefined == nil end"
    local call = "procedures = { %s = function(db) db:put(%q, { Id = 'a' }, { returns = 'ALL_OLD' }) %s end }"
    local db = open {
      ["new.lua"] = module(hook .. "," .. call:format("new", "Olds", "return later")),
      ["old.lua"] = ('return { table = "Olds", partition_key = "Id:S", %s, %s }')
        :format(hook, call:format("old", "Things", "")),
    }
    has("the variable undefined", select(2, db:call "old"))
    has("the variable later", select(2, db:call "new"))
  end)

  for source, expected in pairs {
    ["return { edition = 2026, procedures = {} }"] = "edition: expected the number 2027",
    ["return { edition = '2027', procedures = {} }"] = "edition: expected the number 2027",
    [module "procedures = { p = function(db) for _, item in db:scan 'Things' do end end }"] = "gives only items",
    [module "ttl = 'A', ttl = 'B'"] = "given twice",
    ["local function before_write() end " .. module ""] = "before_write is not in the table",
    ["local before_write = function() end " .. module ""] = "before_write is not in the table",
    [module "ttl = '30d'"] = "takes no duration",
    [module "ttl = 'Until:N'"] = "leave out the type",
    [module "ttl = 'Until', attributes = { Until = 'S' }"] = "no item would expire",
    [module "ttl = 'Id'"] = "no item would expire",
  } do
    it("refuses to load " .. source, function()
      local _, why = perilune.open { memory = true, log = "off", scripts = scratch.scripts { ["a.lua"] = source } }
      assert.matches("^a%.lua:1: ", why)
      has(expected, why)
      open { ["a.lua"] = source:gsub("edition = [^,]*,", "") }
    end)
  end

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

  local MANY = "for i = 1, 101 do db:put('Items', { Id = i }) end"
  for _, case in ipairs {
    { MANY, "atomic = false" }, { MANY, fields = "atomic = false," },
    { "local _ = records[1].Name", "a record has no field Name" },
    { "local _ = records.new", "the list of records has no field new" },
    { "local _ = records[1].new", "the stream does not keep it" },
    { "local _ = records[1].old or records[1].region or records[1].conflict" },
    { "db:put('Items', { Id = 1 }, { " .. FALSE .. " })", "conditional request failed" },
    { ("db:put('Items', { Id = 1 }, { %s, %s })"):format(FALSE, RETURN) },
  } do
    it(("checks a trigger with %s %s"):format(case.fields or "", case[1]), function()
      local db = open { ["items.lua"] = ITEMS, ["a.lua"] = module(([[stream = "keys_only", triggers = { copy = {
        retries = 0, %s run = function(records, db) db:put('Items', { Id = 0 }) %s end } }]])
        :format(case.fields or "", case[1])) }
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
    { field = "edition = 2027,", options = "{}", error = "a.lua:2: not today" },
    { field = "edition = 2027,", options = "{ " .. RETURN .. " }" },
    { field = "", options = "{}" },
  } do
    it(("%s a job with %q at a refused call with %s"):format(case.error and "ends" or "continues", case.field,
      case.options), function()
      local db = open { ["items.lua"] = ITEMS, ["a.lua"] = ([[return { %s jobs = { work = { run = function(db)
        local _, why = db:call("no", {}, %s)
        db:put("Items", { Id = 1, Why = why })
      end } }, procedures = { no = function() return nil, "not today" end } }]]):format(case.field, case.options) }
      local _, why = db:run_job "work"
      if case.error then has(case.error, why) else assert.is_nil(why) end
      assert.are.same(not case.error and { Id = 1, Why = "not today" } or nil, db:get("Items", { Id = 1 }))
    end)
  end

  it("refuses to read an undeclared field inside an argument, until the call ends", function()
    local source = [[local day, kept = { type = "M", fields = { days = "N?" } }
      return { %s procedures = { read = { args = { path = "L", one = day, list = { type = "L", of = day },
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
    local old, new, closures = open { ["a.lua"] = source:format "" },
      open { ["a.lua"] = source:format "edition = 2027," }, open {}
    assert(closures:define(load(source:format "edition = 2027,", "@a.lua")()))
    for _, db in ipairs { new, closures } do
      for _, path in ipairs { { "one" }, { "list", 1 }, { "list", 2 }, { "named", "a" }, { "deep", "one" } } do
        table.insert(path, "days")
        assert.are.same(assert(read(old, table.unpack(path))), read(db, table.unpack(path)))
        path[#path] = "dyas"
        assert(read(old, table.unpack(path)))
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
    local TIMES = [[local loaded = os.date("%%H", 0)
      return { %s procedures = { %s = function()
        local all = { loaded, os.date(nil, 5), os.date("%%Z %%%%Z %%z", 0), os.date("*t", 1e9),
          (pcall(os.time, { year = 1 })), (pcall(os.time, { year = 1 << 40, month = 1, day = 1 })) }
        for i = 1, 200 do
          local fields = { year = 1900 + i, month = i * 7 %% 30 - 8, day = i * 13 %% 90 - 20, sec = i * i,
            hour = i %% 2 == 0 and i - 99 or nil }
          all[#all + 1] = { os.time(fields), fields }
        end
        return all
      end } }]]
    local modules = { ["old.lua"] = "local book = { edition = 2027 } " .. TIMES:format("", "old"),
      ["new.lua"] = TIMES:format("edition = 2027,", "new"), ["sum.lua"] = TIMES:format("edition = 2000 + 27,", "sum") }
    local utc <close> = serve("UTC", modules)
    local japan <close> = serve("JST-9", modules)
    local expected = assert(utc.db:call "old")
    assert.are.same(expected, japan.db:call "new")
    assert.are.same(expected, japan.db:call "sum")
    assert.are.equal("09", japan.db:call("old")[1])
    has("old.lua:1: os.date follows this machine's time zone", japan.node:read_log())
    assert.is_nil(japan.node:read_log():find "new.lua:%d")
    assert.is_nil(utc.node:read_log():find "time zone")
  end)

  it("does not warn of a refusal that on_failure has asked for #direct", function()
    local put = "db:put('Items', { Id = 2, Bad = 1 }, { capacity = {}, " .. RETURN .. " })"
    local running <close> = serve("UTC", { ["items.lua"] = ITEMS,
      ["old.lua"] = ("return { procedures = { old = function(db) %s end } }"):format(put:gsub(RETURN, "")),
      ["new.lua"] = module(([[procedures = { new = function(db) %s db:put("Things", { Id = "a" }) end },
        stream = "keys_only", triggers = { try = { run = function(_, db) %s end } }]]):format(put, put)) })
    assert(running.db:call "new")
    running.node:wait_for_triggers "Things"
    assert.is_nil(running.node:read_log():find "after a refused write")
    assert(running.db:call "old")
    has("after a refused write", running.node:read_log())
  end)

  it("leaves other code one warning for each place #direct", function()
    local code = filter "Closed <> nil" .. "\n" .. filter "Status <> open" ..
      "\nfor i = 1, 3 do db:update('Items', { Id = 1 }, { remove = { 'A.b' .. i } }) end"
    local running <close> = serve("UTC", { ["items.lua"] = ITEMS })
    local said = running.node:shell("-c", "EVAL " .. perilune.json.encode(code))
    has("EVAL:1: filter: nil is the name", said)
    has("EVAL:3: remove:", said)
    assert.are.equal(2, select(2, said:gsub("warning: ", "")))
  end)
end)
