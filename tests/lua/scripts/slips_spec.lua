--- The likeliest wrong use of each field of a definition, and of each argument of a script. None is silent.
-- client/contract.lua has those of the methods of db, and mistakes_spec.lua those that need more than a row.
local perilune = require "perilune"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"

local STREAM = "stream = 'new_and_old_images', "

---@param fields string
---@return string
local function trigger(fields) return STREAM .. "triggers = { t = { retries = 0, " .. fields .. " } }" end

---@param fields string
---@return string
local function index(fields) return "indexes = { ByX = { partition_key = 'X:S', " .. fields .. " } }" end

---@param name string of the table
---@param fields string which are on line 2
---@param top? string code before the definition
---@return string
local function module(name, fields, top)
  return ("%s local M = { table = %q, partition_key = 'P:S',\n%s }\nreturn M"):format(top or "", name, fields)
end

-- The fields, and a part of the error. Loading fails with the line, or else the request (by default a put) fails.
local ERRORS = {
  { "sort_key = 'N'", 'a.lua:2: sort_key: expected an attribute and its type, like "Name:S"' },
  { "ttl = 3600", "a.lua:2: ttl: expected the name of an attribute" },
  { "stream = true", 'a.lua:2: stream: expected "keys_only"' },
  { "throughput = 100", "a.lua:2: throughput: expected" },
  { "deletion_protection = 'false'", "a.lua:2: deletion_protection: expected true or false" },
  { "recovery_days = true", "a.lua:2: recovery_days: expected a whole number from 1 to 35" },
  { "regions = 'us-east-1'", "a.lua:2: regions: expected" },
  { "beforeWrite = function() end", "a.lua:2: beforeWrite: there is no such field" },
  { "before_write = true", "a.lua:2: before_write: expected a function" },
  { "before_write = function() end", "a.lua:2: before_write: it returned nothing: return the item to store" },
  { "before_write = function() return 'no' end", "to refuse the write, return nil and the message" },
  { "before_write = function() return { P = 'b' } end", "before_write must not change the item's key" },
  { "before_write = function(_, new) new.V = 1 end", "a.lua:2: an item is read-only: change a copy" },
  { "indexes = { { partition_key = 'X:S' } }", "a.lua:2: indexes: expected an object with an index under each name" },
  { index "project = { A = true }", 'a.lua:2: indexes.ByX.project: expected "all"' },
  { index "project = function(item) return item.P end", "a.lua:2: project: an item is a table" },
  { index "project = function() return { X = 1 } end", "indexes.ByX.project: X must be a non-empty S" },
  { "triggers = { t = { run = function() end } }", "a.lua:2: triggers: triggers run from the stream" },
  { STREAM .. "triggers = { t = function() end }", "a.lua:2: triggers.t: expected a table such as { run = ... }" },
  { trigger "on = 'insert', run = function() end", "a.lua:2: triggers.t.on: expected a list" },
  { trigger "on = { 'update' }, run = function() end", 'a.lua:2: triggers.t.on[1]: expected "insert"' },
  { trigger "paused = 'false', run = function() end", "a.lua:2: triggers.t.paused: expected true or false" },
  { trigger "batch = 5, deliver = function() end", "a.lua:2: triggers.t.deliver: it gets one record at a time" },
  { trigger "run = function() return { fail = { 1 } } end", "a.lua:2: run: expected to return nothing" },
  { trigger "run = function(records) return { failed = records } end", "failed: expected the sequence numbers" },
  { trigger "run = function(_, db) db.put('Things', {}) end",
    "a.lua:2: bad argument #1 to 'put' (perilune.db expected, got string: call it with a colon" },
  { trigger "deliver = function(_, _, http) http:request {} end", "a.lua:2: http.request: expected one table" },
  { trigger "deliver = function(_, _, http) http.request { timeout = 1 } end", "unknown field timeout" },
  { "jobs = { j = function() end }", "a.lua:2: jobs.j: expected a table with cron and run" },
  { "jobs = { j = { cron = '* * * *', run = function() end } }", "a.lua:2: jobs.j.cron: expected 5 fields" },
  { "procedures = { p = { runs = function() end } }", "a.lua:2: procedures.p: expected a function" },
  { "procedures = { p = function(db) return db:scan 'Things' end }", "a.lua:2: the result of p: a function", "p" },
  { "procedures = { p = function(db) db:batch_write { Things = 1 } end }", "a.lua:2: batch_write: expected", "p" },
  { "procedures = { p = function(db) db:update('Things', { P = 'a' }, { N = 1 }) end }",
    "a.lua:2: update: expected set, remove, add and delete, got N", "p" },
  { "procedures = { p = function(db) db:update('Things', { P = 'a' }, { add = 1 }) end }",
    "a.lua:2: update: add: expected a table", "p" },
  { "procedures = { p = function(db) db:update('Things', { P = 'a' }, 1) end }", "string or table expected", "p" },
  { "procedures = { p = function() for _ = 1, perilune.decimal '2' do end end }", "convert it with tonumber", "p" },
}

-- The fields, and the warning after the file's name. With `call`, it comes from running the procedure of that name.
local WARNINGS = {
  { "before_write = function(_, new) local c = perilune.copy(new) c.V = c.V:lower() return c.V ~= '' end",
    "2: the changes to the copy c are not stored" },
  { "procedures = { f = function() return 1, 2 end }", "2: only the first result", call = "f", reply = "1\n" },
  { "procedures = { g = function(_, args) local _ = args.amout end }",
    "2: the field amout is nil, but there is a field amount", call = 'g {"amount":1}' },
  { "procedures = { h = function(_, args) local _ = args.userId end }",
    "2: the field userId is nil, but there is a field user_id", call = 'h {"user_id":1}' },
  { "procedures = { i = function(db) db:put('Things5', { P = 'i', Price = 1 }) "
    .. "local _ = db:get('Things5', { P = 'i' }).Pirce end }", "2: the field Pirce is nil, but there is", call = "i" },
}

-- Much like the mistakes above, but correct.
local FINE = [[
  local limit, Until = 5, "Until"
  function allow(_, new, _unused) return new or true end
  local function before_write(old, new) return allow(old, new) end
  local function stamp(_, new)
    local read = perilune.copy(new)
    if read.V == 1 then new = perilune.copy(new) new.V = 2 end
    if new then local copy = perilune.copy(new) copy.V = 3 return copy end
    return new
  end
  local function is_zero(n)
    local d = perilune.decimal(n)
    if d == perilune.decimal(0) or perilune.decimal(n):tonumber() == 0 then d = d:tonumber() end
    return d == 0
  end
  local function wanted(r)
    local a, b = r.new, r.old
    local c, b = a, b
    local row, event = r.new, r.new.Kind
    return r.event == "insert" and event == "create" and r.new.event == "delete" and row.event == "update"
  end
  return { table = "Fine", partition_key = "P:S", ttl = Until, stream = "new_image", before_write = before_write,
    deletion_protection = false, sort_key = nil,
    indexes = { ByA = { partition_key = "A:S", project = { "a:b" } }, ByB = { partition_key = "B:S", project = next } },
    triggers = { t = { batch = limit, filter = wanted, run = function(...) end } },
    procedures = { fine = function(tx, input)
      assert(not (input.line2 or input.max or input.rate or input[1] or getmetatable(input)))
      local page = tx:scan_page("Fine", assert({ limit = 1 }, "a message"), {})
      return perilune.map(page)
    end } }]]

describe("a slip is an error:", function()
  after_each(scratch.clean)

  for _, row in ipairs(ERRORS) do
    it(row[1], function()
      local scripts = scratch.scripts { ["a.lua"] = module("Things", row[1]) }
      local db, why = perilune.open { memory = true, partitions = 1, log = "off", scripts = scripts }
      local _ <close> = db
      if db and row[3] then
        why = select(2, db:call(row[3]))
      elseif db then
        why = select(2, db:put("Things", { P = "a" })) or db:dead_letters("Things/t").items[1].error
      end
      assert.matches(row[2], why, 1, true)
    end)
  end
end)

it("a program's errors name the remedy, for a dot before a method and for a decimal as a loop's limit", function()
  local db <close> = assert(perilune.open { memory = true, partitions = 1, log = "off" })
  assert.matches("call it with a colon", select(2, pcall(db.get, "Things", {})))
  assert(db:define { procedures = { p = function() for _ = 1, perilune.decimal "2" do print() end end } })
  assert.matches("convert it with tonumber(tostring(d))", select(2, db:call "p"), 1, true)
end)

-- The start of the warning, and a line of a program that goes on.
local PROGRAM_WARNINGS = {
  { "too many arguments", "assert(db:put('Things', key, {}, extra))" },
  { "too many arguments", "assert(db:get('Things', key, {}, extra))" },
  { "too many arguments", "assert(db:update('Things', key, 'SET A = 1', {}, extra))" },
  { "too many arguments", "assert(db:query('Things', key, {}, extra))" },
  { "too many arguments", "assert(db:query_page('Things', key, {}, extra))" },
  { "too many arguments", "assert(db:scan('Things', {}, extra))" },
  { "too many arguments", "assert(db:scan_page('Things', {}, extra))" },
  { "too many arguments", "assert(db:count('Things', key, {}, extra))" },
  { "too many arguments", "assert(db:batch_get({ Things = { key } }, {}, extra))" },
  { "too many arguments", "assert(db:transact({ { put = 'Things', item = key } }, {}, extra))" },
  { "too many arguments", "assert(db:delete('Things', key, {}, extra))" },
  { "too many arguments", "assert(not db:call('none', {}, {}, extra))" },
  { "too many arguments", "assert(not db:run_job('none', extra))" },
  { "too many arguments", "assert(not db:create_table({ table = 'Things', partition_key = 'P:S' }, extra))" },
  { "too many arguments", "assert(open(where, extra)):close()" },
  { "a table without fields of its own",
    "assert(db:put('Things', { P = 'p', A = setmetatable({}, { __index = key }) }))" },
  { "update: a sum in quotes", "assert(db:update('Things', key, { set = { A = 'A + 1' } }))" },
  { "EVAL:1: the chunk has no result", "assert(db:eval('db:get(\"Things\", args)', key))" },
  { "inherited fields are ignored, so assign these in their own table: ttl",
    "db:alter_table('Things', setmetatable({ stream = 'keys_only' }, { __index = { ttl = 'T' } }))" },
  { "alter_table has no changes", "db:alter_table('Things', { ttl = nil })" },
}

describe("a program's slip is one warning on stderr, and the program goes on: #direct", function()
  after_each(scratch.clean)

  ---@param opening string code that defines `open` and `where`
  local function check(opening)
    local lines = { opening .. " local db, key, extra = assert(open(where)), { P = 'p' }, { A = 1 }",
      "assert(db:create_table { table = 'Things', partition_key = 'P:S' }) for _ = 1, 2 do" }
    for i, row in ipairs(PROGRAM_WARNINGS) do lines[i + 2] = row[2] end
    local folder = scratch.scripts { ["app.lua"] = table.concat(lines, "\n") .. "\nend db:close()" }
    local text, code = server.execute(("%s %s"):format(os.getenv "PL_LUA", server.quote(folder .. "/app.lua")))
    assert.are.equal(0, code, text)
    for i, row in ipairs(PROGRAM_WARNINGS) do
      assert.matches(("app.lua:%d: %s"):format(i + 2, row[1]), text, 1, true)
    end
    assert.are.equal(#PROGRAM_WARNINGS, select(2, text:gsub("perilune: warning: ", "")), text)
  end

  it("embedded", function()
    check "local open, where = require('perilune').open, { memory = true, partitions = 1 }"
  end)

  it("for the metrics of a table that an embedded database lacks", function()
    local text = server.execute(os.getenv "PL_LUA" .. " -e " .. server.quote [[
      local db <close> = assert(require("perilune").open { memory = true, partitions = 1 })
      assert(next(db:stats "Missing") == nil)]])
    assert.matches("^perilune: warning: [^\n]*:2: stats is empty[^\n]*\n$", text)
  end)

  it("with the client", function()
    local folder = scratch.directory()
    local running = assert(server.start(folder .. "/log", "--data", folder .. "/db", "--partitions", "1"))
    finally(function() running:stop() end)
    check(("local open, where = require('perilune').connect, %q"):format(running.address))
  end)
end)

describe("a raw TTL that will never expire", function()
  for value, found in pairs {
    ["os.time() * 1000"] = "milliseconds", ["tostring(os.time())"] = "a string", ["3600"] = "a duration",
    ["os.time()"] = false, ["253402300799"] = false, ["0"] = false,
  } do
    it((found and "is one warning: " or "is not suspected in ") .. value, function()
      local text, code = server.execute(os.getenv "PL_LUA" .. " -e " .. server.quote(([[
        local db <close> = assert(require("perilune").open { memory = true, partitions = 1 })
        assert(db:create_table { table = "Things", partition_key = "P:N", ttl = "Until" })
        for i = 1, 3 do assert(db:load("Things", { { P = i, Until = %s } }, { raw = true })) end]]):format(value)))
      assert.are.equal(0, code, text)
      assert.are.equal(found and 1 or 0, select(2, text:gsub("an item will not expire", "")), text)
      if found then assert.matches("table Things: Until holds " .. found, text, 1, true) end
    end)
  end
end)

for amount, warnings in pairs { ["1e37"] = 0, ["1e39"] = 1 } do
  it(("adding 1 to %s gives %d warnings of lost digits"):format(amount, warnings), function()
    local text, code = server.execute(os.getenv "PL_LUA" .. " -e " .. server.quote(([[
      local db <close> = assert(require("perilune").open { memory = true, partitions = 1 })
      assert(db:create_table { table = "Things", partition_key = "P:N" })
      for _, n in ipairs { %s, 1, 1 } do assert(db:update("Things", { P = 1 }, { add = { N = n } })) end]])
      :format(amount)))
    assert.are.same({ 0, warnings }, { code, (select(2, text:gsub("a sum has lost digits: table Things", ""))) }, text)
  end)
end

describe("an attribute that a definition spells differently is one warning:", function()
  local INDEX = "indexes = { ByX = { partition_key = 'X:S', sort_key = 'UserId:N' } }"
  local MISSING = "an item is missing from an index: index Things/ByX: its key is UserId, but the item has user_id"
  local NOT_EXPIRING = "an item will not expire: table Things: ttl names USERID, but the item has user_id"

  for _, row in ipairs {
    { "in writes to an index", create = INDEX, warning = MISSING },
    { "in the backfill of an index", alter = INDEX, warning = MISSING },
    { "in writes with a ttl", create = "ttl = 'USERID'", warning = NOT_EXPIRING },
    { "in the backfill of a ttl", alter = "ttl = 'USERID'", warning = NOT_EXPIRING },
    { "but not another name", create = "ttl = 'user_ids', indexes = { ByY = { partition_key = 'Y:S' } }" },
  } do
    it(row[1], function()
      local text, code = server.execute(os.getenv "PL_LUA" .. " -e " .. server.quote(([[
        local db <close> = assert(require("perilune").open { memory = true, partitions = 1 })
        assert(db:create_table { table = "Things", partition_key = "P:N", %s })
        for i = 1, 3 do assert(db:put("Things", { P = i, X = "x", user_id = i })) end
        assert(db:alter_table("Things", { %s }))
        db:run_due()]]):format(row.create or "", row.alter or "deletion_protection = true")))
      assert.are.equal(0, code, text)
      assert.are.equal(row.warning and 1 or 0, select(2, text:gsub("check the spelling", "")), text)
      if row.warning then assert.matches(row.warning, text, 1, true) end
    end)
  end
end)

describe("a slip is a warning: #direct", function()
  local running

  ---@param file string
  ---@return string[]
  local function warnings_of(file)
    local found = {}
    for text in running:read_log():gmatch("likely mistake[^\n]- " .. file .. "%.lua:([^\n]*)") do
      found[#found + 1] = text
    end
    return found
  end

  setup(function()
    local files = { ["fine.lua"] = FINE }
    for i, row in ipairs(WARNINGS) do files[("m%d.lua"):format(i)] = module("Things" .. i, row[1], row.top) end
    local folder = scratch.scripts(files)
    running = assert(server.start(folder .. "/log", "--data", scratch.directory() .. "/db", "--scripts", folder,
      "--partitions", "1"))
    assert.matches('"items":[]', running:shell("-c", 'CALL fine {"line1":1,"min":1,"date":1}'), 1, true)
  end)
  teardown(function()
    running:stop()
    scratch.clean()
  end)

  for i, row in ipairs(WARNINGS) do
    it((row.top or "") .. " " .. row[1], function()
      if row.call then assert.are.equal(row.reply or "OK\n", (running:shell("-c", "CALL " .. row.call))) end
      for _ in polling() do
        if not row.call or #warnings_of("m" .. i) > 0 then break end
      end
      local found = warnings_of("m" .. i)
      assert.are.equal(1, #found, table.concat(found, "\n"))
      assert.are.equal(row[2], found[1]:sub(1, #row[2]))
    end)
  end

  it("a misspelt attribute in a hook, also after many writes", function()
    local text = server.execute(os.getenv "PL_LUA" .. " -e " .. server.quote(([[
      local db <close> = assert(require("perilune").open { memory = true, partitions = 1, scripts = %q })
      for i = 1, 600 do assert(db:put("Things", { P = "p", Quantity = i > 300 and i or nil })) end]]):format(
      scratch.scripts { ["a.lua"] = module("Things", "before_write = function(_, new) return not new.Quantty end") })))
    assert.matches("a.lua:2: the field Quantty is nil, but there is a field Quantity", text, 1, true)
  end)

  it("but not what only looks like one", function()
    assert.are.same({}, warnings_of "fine")
  end)
end)
