--- What a db object does, whether it is embedded or connected, in any Lua. Each case is { name, function(db, world) }.
-- The database has the module in tables/. `world` has a `seed`, a count of `rounds`, and `sleep(seconds)`.
local check = require "client.check"
local perilune = require "perilune"
local random_values = require "client.random_values"

local same, fails, raises, collect = check.same, check.fails, check.raises, check.collect
local INVALID, NOT_FOUND = "ValidationException", "ResourceNotFoundException"
local FALSE = "ConditionalCheckFailedException"

local cases = {}

--- Each case gets an empty table Things.
local function case(name, run)
  cases[#cases + 1] = { name, function(db, world)
    db:drop_table "Things"
    assert(db:create_table { table = "Things", partition_key = "P:S", sort_key = "N:N", stream = "new_and_old_images",
      indexes = { ByColor = { partition_key = "Color:S", project = "keys_only" } } })
    run(db, world)
  end }
end

local function key(n)
  return { P = "p", N = n }
end

local function fill(db, count)
  for n = 1, count do assert(db:put("Things", { P = "p", N = n, Status = n % 2, Color = "red" })) end
end

case("puts, gets, updates and deletes", function(db)
  same(true, db:put("Things", { P = "p", N = 1, A = "a" }))
  same({ P = "p", N = 1, A = "a" }, db:get("Things", key(1), { consistent = true }))
  same(1, select("#", db:get("Things", key(2))))
  same({ B = 2 }, db:update("Things", key(1), "set #b = :b\nREMOVE A",
    { names = { b = "B" }, values = { [":b"] = 2 }, returns = "UPDATED_NEW" }))
  same(true, db:update("Things", key(2)))
  same({}, db:put("Things", key(3), { returns = "ALL_OLD" }))
  same({ B = 2 }, db:get("Things", key(1), { project = { "B", "a-b" } }))
  same({ N = 1, B = 2 }, db:get("Things", key(1), { project = "N, B" }))
  same({}, db:get("Things", key(1), { project = "Absent" }))
  same({ P = "p", N = 1, B = 2 }, db:delete("Things", key(1), { returns = "ALL_OLD" }))
  same(true, db:delete("Things", key(1), { returns = "NONE", on_failure = "ALL_OLD" }))
end)

case("updates by a table, without placeholders or reserved words", function(db)
  local function updated(changes, options)
    options = options or {}
    options.returns = "ALL_NEW"
    local item = assert(db:update("Things", key(1), changes, options))
    item.P, item.N = nil, nil
    return item
  end
  raises("nothing is changed", function() db:update("Things", key(1), { set = {} }) end)
  same({ Status = "new", ["a-b"] = 1, ["x\nIF"] = perilune.null, Count = 2, Tags = perilune.set { "a", "b" } },
    updated { set = { Status = "new", ["a-b"] = 1, ["x\nIF"] = perilune.null },
      add = { Count = 2, Tags = perilune.set { "a", "b" } } })
  same({ Status = "new", Count = 1, Tags = perilune.set { "b" } },
    updated { remove = { "a-b", "x\nIF" }, add = { Count = -1 }, delete = { Tags = perilune.set { "a" } } })
  same({ Status = '"paid" IF', Count = 0.5, Tags = { perilune.binary "\0" } },
    updated({ set = { Status = '"paid" IF', Tags = { perilune.binary "\0" } }, add = { Count = -0.5 } },
      { condition = 'Status = "new"' }))
  fails(FALSE, "", db:update("Things", key(1), { remove = { "Count" } },
    { condition = "#s = :s", names = { s = "Status" }, values = { s = "new" } }))
  assert(db:transact { { update = "Things", key = key(1), expression = { remove = { "Tags" }, set = { Status = 1 } },
    condition = "Count < 1" } })
  same({ Status = 1, Count = 0.5 }, updated())
  local wide = {}
  for n = 1, 255 do wide["attribute " .. n] = n end
  same(255, updated { set = wide }["attribute 255"])
  local long = {}
  for n = 1, 255 do long["a_long_attribute_" .. n] = n end
  same(255, updated({ set = long }, { condition = "attribute_exists(P)" }).a_long_attribute_255)
  fails(INVALID, ":u_1", db:update("Things", key(1), { set = { Status = 1 } },
    { condition = "#s = :u_1", names = { s = "Status" }, values = { u_1 = "other" } }))
  fails(INVALID, "at most 255 attributes", db:update("Things", key(1), { set = wide, remove = { "A" } }))
  fails(INVALID, "A: a function cannot be stored", db:update("Things", key(1), { set = { A = print } }))
  fails(INVALID, "overlap", db:update("Things", key(1), { set = { A = 1 }, remove = { "A" } }))
  raises("expected set, remove, add and delete, got A", function() db:update("Things", key(1), { A = 1 }) end)
  raises("set: expected a table, got a string", function() db:update("Things", key(1), { set = "A = 1" }) end)
  raises("remove: expected a list", function() db:update("Things", key(1), { remove = { A = true } }) end)
  raises("add: expected attributes' names", function() db:update("Things", key(1), { add = { 1 } }) end)
  fails(INVALID, "set: an attribute's name cannot be empty", db:update("Things", key(1), { set = { [""] = 1 } }))
  fails(INVALID, "remove: an attribute's name cannot be empty", db:update("Things", key(1), { remove = { "" } }))
  raises("string or table", function() db:update("Things", key(1), 5) end)
end)

case("loads lists and iterators in order", function(db)
  local items = {}
  for n = 1, 2100 do items[n] = { P = "p", N = n % 2099, Place = n } end
  same({ 0, 2100 }, { db:load("Things", {}), db:load("Things", items) })
  same({ 2099, 2100 }, { db:count "Things", db:get("Things", key(1)).Place })
  local source = db:query("Things", { P = "p" }, { page_size = 7, limit = 30 })
  same(30, db:load("Things", function()
    local item = source()
    return item and { P = "copy", N = item.N, Color = "blue" }
  end, { raw = true }))
  same(30, db:count("Things/ByColor", { Color = "blue" }))
end)

case("stores the items before the one that ends a load", function(db)
  local function ending_with(partition, last)
    local n = 0
    return function()
      n = n + 1
      if n < 3 then return { P = partition, N = n } end
      return last and n == 3 and last or assert(last, "no more") and nil
    end
  end
  for partition, last in pairs { key = { P = "p" }, value = { P = "p", N = 1, F = print } } do
    local result, message, code, stored = db:load("Things", ending_with(partition, last))
    fails(INVALID, "item 3: ", result, message, code)
    same({ 2, 2 }, { stored, db:count("Things", { P = partition }) })
  end
  raises("item 3: expected a table, got a number", function() db:load("Things", ending_with("number", 5)) end)
  assert(select(2, pcall(db.load, db, "Things", ending_with "raised")):find "no more")
  same(8, db:count "Things")
  fails(NOT_FOUND, "item 1: ", db:load("Nothing", { key(1) }))
  local left = 2
  local result, message, code, stored = db:load("Things", function()
    left = left - 1
    if left < 0 then return nil, "disk error" end
    return { P = "failing", N = left }
  end)
  fails("ScriptErrorException", "item 3: disk error", result, message, code)
  same({ 2, 2 }, { stored, db:count("Things", { P = "failing" }) })
  fails(NOT_FOUND, "", db:load("Nothing", {}))
  raises("without pairs or ipairs", function() db:load("Things", ipairs { key(1) }) end)
  raises("without pairs or ipairs", function() db:load("Things", pairs { key(1) }) end)
  raises("without holes or names", function() db:load("Things", key(1)) end)
  raises("list or iterator", function() db:load "Things" end)
  raises("there is no option 'x' here; there are: raw", function() db:load("Things", {}, { x = 1 }) end)
end)

case("reports a failed condition with the stored item", function(db)
  assert(db:put("Notes", { Id = "a", Owner = "ada" }))
  local result, message, code, old = db:delete("Notes", { Id = "a" },
    { condition = 'Owner = "b) IF"', on_failure = "ALL_OLD" })
  fails(FALSE, "The conditional request failed", result, message, code)
  same({ Id = "a", Owner = "ada" }, old)
  fails(FALSE, "", db:delete("Notes", { Id = "a" }, { condition = "@owner", args = "bob" }))
  same(true, db:delete("Notes", { Id = "a" }, { condition = "@owner", args = "ada" }))
end)

case("round-trips random values of all types with all their digits", function(db, world)
  local random = random_values(world.seed)
  for n = 1, world.rounds do
    local item = { P = "p", N = n, A = random.value(3), ["$set"] = random.value(1) }
    local value = random.value(3)
    assert(db:put("Things", item))
    same(item, db:get("Things", key(n)))
    same({ V = value }, db:update("Things", key(n), "SET V = :v", { values = { v = value }, returns = "UPDATED_NEW" }))
    same({ ["$set"] = item["$set"] }, db:batch_get({ Things = { key(n) } }, { project = { "$set" } }).Things[1])
    same(value, perilune.json.decode(perilune.json.encode(value)))
  end
end)

case("gives the same items in a page as one by one", function(db, world)
  local random, items = random_values(world.seed), {}
  local numbers = { 0, 1, 10, 15, 100, 101, 1.5, 0.5, 12.25, 120.5, -3, 1e17, 1e18,
    perilune.decimal "999999999999999999" }
  for n = 1, 60 do
    items[n] = { P = "p", N = n, A = random.value(2), [("B"):rep(n % 3 + 1)] = ("s"):rep(math.floor(n / 4) % 3),
      C = numbers[n % #numbers + 1] }
    for column = 1, n > 50 and n - 36 or 0 do items[n]["W" .. column] = "wide" end
  end
  assert(db:load("Things", items))
  same(items, db:query_page("Things", { P = "p" }).items)
end)

case("reads a number as a Lua number only if that is exact", function(db)
  local digits = "12345678901234567890123456789012345678"
  local item = assert(db:update("Things", key(1), "SET A = 7, B = 0.1, C = 1e100, D = " .. digits,
    { returns = "ALL_NEW" }))
  assert(item.A == 7 and tostring(item.A) == "7" and item.B == 0.1 and item.C == 1e100)
  assert(tostring(item.D) == digits and item.D == perilune.decimal(digits) and item.D:tonumber() == nil)
  same("12345678901234567890123456789012345679", tostring(item.D + 1))
  same("16.8", tostring(perilune.decimal("19.99"):div("1.19", 2)))
  assert(#perilune.binary("\0\1") == 2 and perilune.binary "a" < perilune.binary "\255")
end)

case("computes with a sum of floats", function(db)
  for _, hours in ipairs { 8, 0.5, 1 / 3 } do assert(db:update("Things", key(1), { add = { Hours = hours } })) end
  local sum = db:get("Things", key(1)).Hours
  same("8.8333333333333333", tostring(sum))
  assert(math.abs(sum / 3 - 2.9444444444) < 1e-9 and math.floor((-sum + 1) ^ 2) == 61)
  raises("38 digits", function() return perilune.decimal(sum) / 3 end)
end)

case("adds floats whose sum has more than 38 digits", function(db)
  for _, step in ipairs { 1e10, 1e-30, 0.1 + 0.2 - 0.3, 1e-15 / 3, 9e10, 1e30, -1e30 } do
    assert(db:update("Things", key(1), { add = { Sum = step } }))
  end
  assert(db:get("Things", key(1)).Sum == 1e11)
  local item = assert(db:update("Things", key(1), "SET Sum = Sum - :a",
    { values = { a = 1e-20 / 3 }, returns = "ALL_NEW" }))
  same("99999999999.999999999999999999996666667", tostring(item.Sum))
end)

case("copies any table, deeply", function()
  local original = { List = perilune.list(), Map = { Tags = perilune.set { "a" } }, Null = perilune.null }
  original.Self = original
  local copy = perilune.copy(original)
  copy.Map.Tags:add "b"
  assert(copy ~= original and copy.Self == copy and #original.Map.Tags == 1)
  assert(perilune.type(copy.List) == "L" and copy.Null == perilune.null)
end)

case("finds a number in a set, whether it is an integer, a float or a decimal", function(db)
  local decimal = perilune.decimal
  assert(db:put("Things", { P = "p", N = 1, V = perilune.set { decimal "19.99", decimal(5), 2 ^ 62 } }))
  local set = db:get("Things", key(1)).V
  same({ true, true, true }, { set:has(decimal "19.99"), set:has(decimal(5)), set:has(2 ^ 62) })
  same({ false, false, false, false },
    { set:has(decimal "19.990000000000000000001"), set:has "5", set:has(0 / 0), set:has(1e200) })
  same({ false, true, true, false, true },
    { set:add(decimal(5)), set:remove(decimal "19.99"), set:add(decimal "0.5"), set:add(0.5), set:remove(2 ^ 62) })
  same(perilune.set { 5, 0.5 }, set)
end)

case("removes an element that a set was given twice", function()
  local set = perilune.set { 5, 7, perilune.decimal "5.00", 5 }
  same({ true, false, false }, { set:remove(5), set:has(5), set:remove(5) })
  same(perilune.set { 7 }, set)
end)

case("writes a set as JSON in the server's order", function()
  local set, binary = perilune.set, perilune.binary
  local value = { set { 10, perilune.decimal "9.5", -1, 2 }, set { "é", "a", "", "Z" },
    set { binary "\255", binary "a" } }
  same('[{"$set":[-1,2,9.5,10]},{"$set":["","Z","a","é"]},{"$set":[{"$binary":"YQ=="},{"$binary":"/w=="}]}]',
    perilune.json.encode(value))
  same(10, value[1][1])
  assert(select(2, pcall(perilune.json.encode, set { 1, 0 / 0 })):find "NaN is not a number that can be stored")
end)

case("runs a pipeline", function(db)
  local item, capacity = key(1), {}
  local results = db:pipeline(function(p)
    p:put("Things", item, { capacity = capacity })
    item.N = 2
    p:get("Things", item)
    p:put("Things", key(1), { condition = "attribute_not_exists(P)" })
    p:get("Things", key(1))
  end)
  same({ true, FALSE, key(1), 1 }, { results[1][1], results[3][3], results[4][1], capacity.total })
  assert(results[2][1] == nil and #results == 4 and db:identity():find "^%x+$")
end)

case("refuses values that cannot be stored, and says where they are", function(db)
  local loop, wide = {}, { "x" }
  loop.self = loop
  for _ = 1, 25 do wide = { wide, wide } end
  for message, value in pairs {
    ["V.a[2]: a function cannot be stored"] = { a = { 1, print } },
    ["V: the string is not UTF-8: bytes need perilune.binary()"] = "\237\160\128",
    ["V: an attribute's name is not UTF-8"] = { ["\255"] = 1 },
    ["V: NaN is not a number that can be stored"] = 0 / 0,
    ["V: an infinite number cannot be stored"] = math.huge,
    ["V: Number overflow"] = 1e200,
    ["V: the list has holes"] = { [1] = 1, [3] = 3 },
    ["V: the table has both list elements and names"] = { 1, a = 2 },
    ["V: a set may not be empty"] = perilune.set {},
    ["V[2]: a set holds strings, numbers or binaries, all of one kind"] = perilune.set { 1, "a" },
    ["duplicates"] = perilune.set { 1, 1 },
    ["the value nests deeper than 32 levels, or contains itself"] = loop,
    ["the value is far larger than an item's 400 KB"] = { ("x"):rep(1040000), wide },
  } do
    fails(INVALID, message, db:put("Things", { P = "p", N = 1, V = value }))
  end
  fails(INVALID, "an item is a table of names and values", db:put("Things", perilune.list {}))
  fails(INVALID, "cannot be stored for key :v", db:update("Things", key(1), "SET A = :v", { values = { v = print } }))
  fails(INVALID, "ExpressionAttributeNames must not be empty",
    db:get("Things", key(1), { names = {}, on_failure = "RETURN" }))
  same(0, db:count "Things")
end)

case("raises a mistake at the caller's line", function(db)
  raises("there is no option 'x' here; there are: names on_failure project consistent unvalidated capacity",
    function() db:get("Things", key(1), { x = 1 }) end)
  raises("limit: expected an integer from 1 to 2147483647, got 0", function() db:scan("Things", { limit = 0 }) end)
  raises("returns: expected one of NONE, ALL_OLD", function() db:put("Things", key(1), { returns = "ALL" }) end)
  raises("condition: expected a string", function() db:put("Things", key(1), { condition = 1 }) end)
  raises("string", function() db:get(nil, key(1)) end)
  raises("table", function() db:put("Things", "item") end)
  raises("table", function() db:count("Things", 5) end)
  raises("table/index", function() db:scan_page "Things/" end)
  raises("expected put and delete", function() db:batch_write { Things = { set = {} } } end)
  raises("item 1: expected one of put", function() db:transact { {} } end)
  raises("database", function() db.get("Things", key(1)) end)
  raises(NOT_FOUND .. ": ", function() db:scan "Nothing" end)
end)

case("skips no entry of a batch or a transaction silently", function(db)
  local put = { put = "Things", item = key(1) }
  for _, list in ipairs { key(1), { n = 7 }, { key(1), [3] = key(3) }, { [0] = key(0), key(1) } } do
    raises("without holes or names", function() db:batch_write { Things = { put = list, delete = { key(2) } } } end)
    raises("without holes or names", function() db:batch_get { Things = list, Notes = { { Id = "a" } } } end)
  end
  raises("without holes or names", function() db:transact { put, token = "once" } end)
  raises("without holes or names", function() db:transact { put, [3] = { delete = "Things", key = key(2) } } end)
  same({ nil }, { (db:get("Things", key(1))) })
  same({ true }, { db:transact { put, n = 1 } })
  same({ true }, { db:batch_write { Things = { put = { key(2), n = 1 }, delete = { n = 0 } } } })
end)

case("lets no name or expression add a request or a clause", function(db)
  local drop = "\nDROP Things\n"
  fill(db, 1)
  for _, name in ipairs { "Things" .. drop, 'Things {"P":"p","N":1}' .. drop, "", "{", "Things\r", "Things\0" } do
    fails(NOT_FOUND, "", db:get(name, key(1), { on_failure = "RETURN" }))
    fails(NOT_FOUND, "", db:describe(name))
    fails(NOT_FOUND, "", db:tail(name))
    assert(not db:call(name) and not db:run_job(name) and not db:batch_get { [name] = { key(1) } })
  end
  for _, text in ipairs { "N = 1" .. drop, 'P = "' .. drop .. '"', "N = 1 RETURN ALL_OLD", "N = 1 RAW",
    "N = 1) OR (N = 1",
    'P = "p', "N = a.", "(N = 1", "", " ", "*", " @owner", "N = 1 \0", "N = 1 SET A = 1" } do
    fails(INVALID, "", db:delete("Things", key(1), { condition = text }))
    fails(INVALID, "", db:update("Things", key(1), "SET A = 1 " .. text .. " IF N = 1"))
    fails(INVALID, "", db:scan_page("Things", { filter = text }))
    fails(INVALID, "", db:query_page("Things", text))
    fails(INVALID, "", db:get("Things", key(1), { project = text, consistent = true, on_failure = "RETURN" }))
  end
  assert(not db:delete("Things", key(1), { condition = "@owner" .. drop }))
  assert(not db:update("Things", key(1), "RETURN ALL_OLD"))
  assert(not db:tail("Things", { from = "oldest" .. drop }))
  assert(db:put("Things", { P = drop, N = 1, [drop] = drop }))
  same({ drop }, collect(drop, db:query("Things", { P = drop }, { filter = "attribute_not_exists(Status)" })))
  same({ P = "p", N = 1, Status = 1, Color = "red" }, db:get("Things", key(1)))
end)

case("queries by ranges and by expressions", function(db)
  local function numbers(where, options) return collect("N", db:query("Things", where, options)) end
  fill(db, 5)
  for range, expected in pairs { [perilune.lt(2)] = { 1 }, [perilune.le(2)] = { 1, 2 }, [perilune.gt(4)] = { 5 },
    [perilune.ge(4)] = { 4, 5 }, [perilune.between(2, 3)] = { 2, 3 }, [3] = { 3 } } do
    same(expected, numbers(key(range)))
  end
  same({ 5, 4 }, numbers('P = "p" AND N > 3', { descending = true }))
  same({ 5 }, numbers({ where = "P = :p AND N = 5" }, { values = { p = "p" } }))
  same({ 3, 5 }, numbers(key(perilune.between(2, 5)), { filter = "Status = 1" }))
  same({ 2, 4 }, numbers({ P = "p" }, { filter = "#s = :s", names = { s = "Status" }, values = { s = 0 } }))
  same(5, db:count("Things/ByColor", { Color = "red" }, { select = "ALL_PROJECTED_ATTRIBUTES" }))
  fails(INVALID, "begins_with", db:query_page("Things", key(perilune.begins_with(1))))
  fails(INVALID, "must be specified", db:query_page("Things", {}))
  fails(INVALID, "Must specify the ProjectionExpression", db:scan_page("Things", { select = "SPECIFIC_ATTRIBUTES" }))
end)

case("pages", function(db)
  fill(db, 7)
  local first = assert(db:query_page("Things", { P = "p" }, { limit = 2, filter = "Status = 1", project = "N" }))
  same({ items = { { N = 1 } }, count = 1, scanned = 2, last_key = key(2) }, first)
  same({ items = perilune.list(), count = 5, scanned = 5 },
    db:scan_page("Things", { after = key(2), select = "COUNT" }))
  same({ 3, 4, 5, 6, 7 }, collect("N", db:query("Things", { P = "p" }, { after = key(2), page_size = 2 })))
  same({ 2, 4 }, collect("N", db:scan("Things", { filter = "Status = 0", page_size = 1, limit = 2 })))
  same({ 7, 3, 2 }, { db:count("Things", nil, { page_size = 2 }), db:count("Things", { P = "p" }, { limit = 3 }),
    db:count("Things", nil, { limit = 2, filter = "Status = 1" }) })
  same(7, db:count("Things", nil, { segment = 0, segments = 2 })
    + db:count("Things", nil, { segment = 1, segments = 2 }))
  fails(INVALID, "TotalSegments", db:scan_page("Things", { segment = 0 }))
  for n = 1, 4 do assert(db:put("Things", { P = "large", N = n, Text = ("x"):rep(390000) })) end
  same({ 1, 2, 3, 4 }, collect("N", db:query("Things", { P = "large" })))
end)

case("runs batches", function(db)
  local writes = { Things = { put = { key(1), key(2) }, delete = {} }, Notes = { delete = { { Id = "x" } } } }
  same({ true }, { db:batch_write(writes) })
  same({ { Things = { key(2) }, Notes = perilune.list() } },
    { db:batch_get { Things = { key(2), key(9) }, Notes = { { Id = "x" } } } })
  local many = {}
  for n = 1, 26 do many[n] = key(n) end
  fails(INVALID, "Too many items requested for the BatchWriteItem call", db:batch_write { Things = { put = many } })
  fails(INVALID, "The requestItems parameter is required", db:batch_get {})
end)

case("returns the part of a batch that was throttled", function(db)
  assert(db:drop_table "Things")
  assert(db:create_table { table = "Things", partition_key = "P:S", sort_key = "N:N",
    throughput = { read = 1, write = 1 } })
  local puts = {}
  for n = 1, 5 do puts[n] = { P = "p", N = n, Text = ("x"):rep(200000), Tags = perilune.set { "a" } } end
  local done, rest = db:batch_write { Things = { put = puts }, Notes = { put = { { Id = "batch" } } } }
  same(true, done)
  same(puts[5], rest.Things.put[#rest.Things.put])
end)

case("runs transactions", function(db)
  local add = { { update = "Things", key = key(1), expression = "ADD A :n", values = { n = 1 } },
    { put = "Things", item = key(2) } }
  for _ = 1, 2 do same(true, db:transact(add, { token = "once \"\n" })) end
  local items = assert(db:transact { { get = "Things", key = key(9) },
    { get = "Things", key = key(1), project = { "A" } } })
  assert(items.n == 2 and items[1] == nil)
  same({ A = 1 }, items[2])
  local result, message, code, reasons = db:transact { { delete = "Things", key = key(1) },
    { check = "Things", key = key(2), condition = "A = 1", on_failure = "ALL_OLD" } }
  fails("TransactionCanceledException", "[None, ConditionalCheckFailed]", result, message, code)
  same({ { code = "None" },
    { code = "ConditionalCheckFailed", message = "The conditional request failed", item = key(2) } }, reasons)
  fails(INVALID, "get stands alone", db:transact { add[1], { get = "Things", key = key(2) } })
  fails(INVALID, "Member must not be null", db:transact { { check = "Things", key = key(2) } })
  fails(INVALID, "", db:transact {})
end)

-- A cache refuses JOB.
case("calls procedures and jobs #uncached", function(db)
  same(perilune.set { 1 }, db:call("echo", { value = perilune.set { 1 } }))
  same({ ["$set"] = { 1 } }, db:call("echo", { value = { ["$set"] = { 1 } } }))
  for _ = 1, 2 do same(perilune.list(), db:call("tick", nil, { token = "tick" })) end
  same(1, db:get("Notes", { Id = "ticks" }).N)
  fails("WriteRejectedException", "no", db:call "refuse")
  same(true, db:run_job "mark")
  same({ stopped = false }, db:stop_job "mark")
  assert(db:get("Notes", { Id = "marked" }))
end)

case("overlooks no slip in the arguments of a method", function(db)
  local where = { P = "p" }
  -- A part of the error, the method, and its arguments.
  for _, slip in ipairs {
    { "too many arguments", "drop_table", "Things", "ByColor" },
    { "no option 'A'", "put", "Things", key(1), { A = 1 } },
    { "no option 'v'", "update", "Things", key(1), "SET A = :v", { v = 1 } },
    { "no option 'A'", "scan_page", "Things", { A = 1 } },
    { "no option 'index'", "query_page", "Things", where, { index = "ByColor" } },
    { "filter: expected a string", "query_page", "Things", where, { filter = { A = 1 } } },
    { "without holes or names", "batch_get", { Things = key(1) } },
    { "Things", "batch_get", { Things = "p" } },
    { "Things", "batch_get", { Things = { "p" } } },
    { "Things", "batch_write", { Things = "p" } },
    { "without holes or names", "transact", { put = "Things", item = key(1) } },
    { "no option 'set'", "transact", { { update = "Things", key = key(1), set = { A = 1 } } } },
  } do
    local unpack = rawget(table, "unpack") or rawget(_G, "unpack")
    raises(slip[1], function() db[slip[2]](db, unpack(slip, 3)) end)
  end
  same("ResourceNotFoundException", (select(3, db:drop_table(assert("Missing", "a message is no index")))))
  same(0, db:count("Things", nil, assert({}, "the further results of a call are no slip")))
end)

local function inherit(parent, own) return setmetatable(own or {}, { __index = parent }) end

case("reads the options that a table inherits, but not the methods of its class", function(db)
  local only_new = { condition = "attribute_not_exists(P)", get = print, returns = print, limit = 1 }
  local function strict(_, name) return only_new[name] or error("no field " .. name) end
  fill(db, 4)
  same(FALSE, (select(3, db:put("Things", key(1), inherit(only_new)))))
  same(FALSE, (select(3, db:delete("Things", key(1), inherit(strict)))))
  same("TransactionCanceledException",
    (select(3, db:transact { inherit(only_new, { put = "Things", item = key(1) }) })))
  local function faulty(_, name) if name == "condition" then error("cannot compute", 0) end end
  same({ false, "cannot compute" }, { pcall(db.delete, db, "Things", key(1), inherit(faulty)) })
  local odd = inherit { filter = "Status = 1", page_size = 1 }
  same({ 2, 2, 2 }, { db:count("Things", nil, odd), #collect("N", db:scan("Things", odd)),
    db:scan_page("Things", odd).count })
  same(1, #collect("N", db:query("Things", { P = "p" }, inherit(strict))))
  assert(db:update("Things", key(1), inherit({ add = { Visits = 1 }, remove = print }, { set = { A = 1 } })))
  same({ A = 1, Visits = 1 }, db:get("Things", key(1), inherit { project = { "A", "Visits" } }))
  assert(db:batch_write { Things = inherit({ delete = { key(1) } }, { put = { key(5) } }) })
  same(4, db:count "Things")
end)

case("reads the range that a key condition inherits, also from a grandparent and on later pages", function(db)
  local base = { N = perilune.gt(1), describe = print }
  fill(db, 4)
  same(3, db:count("Things", inherit(base, { P = "p" })))
  same({ 2, 3, 4 }, collect("N", db:query("Things", inherit(inherit(base), { P = "p" }), { page_size = 1 })))
  same(1, db:count("Things", inherit(base, { P = "p", N = 1 })))
end)

case("gives each request of a pipeline what it inherited at that time", function(db)
  local defaults, change = { values = {}, capacity = {} }, { set = {} }
  local action = { update = "Things", expression = "SET C = :n", values = defaults.values }
  db:pipeline(function(p)
    for n = 1, 2 do
      defaults.values.n, change.set.B = n, n
      p:update("Things", key(n), "SET A = :n", inherit(defaults))
      p:update("Things", key(n), inherit(change))
      p:transact { inherit(action, { key = key(n) }) }
    end
  end)
  for n = 1, 2 do same({ P = "p", N = n, A = n, B = n, C = n }, db:get("Things", key(n))) end
  same(2, defaults.capacity.total)
end)

case("does not take a read-only table for an empty one", function(db)
  local function read_only(t)
    return setmetatable({}, { __index = t, __pairs = function() return next, t end, __newindex = error })
  end
  local hidden, one = "the table has its contents behind __pairs", read_only { A = 1 }
  fails(INVALID, "Plan: " .. hidden, db:put("Things", { P = "p", N = 1, Plan = one }))
  for _, call in ipairs {
    function() db:update("Things", key(1), { set = one }) end,
    function() db:update("Things", key(1), "SET B = :A", { values = one }) end,
    function() db:get("Things", key(1), { project = read_only { "A" } }) end,
    function() db:query_page("Things", read_only { P = "p" }) end,
    function() db:batch_get(read_only { Things = { key(1) } }) end,
    function() db:batch_write { Things = { put = { key(1) }, delete = read_only { key(2) } } } end,
    function() db:transact(read_only { { put = "Things", item = key(1) } }) end,
    function() db:load("Things", read_only { key(1) }) end,
  } do
    raises(hidden, call)
  end
  same(0, db:count "Things")
end)

case("adds up capacity", function(db)
  local used = {}
  same({}, db:put("Things", { P = "p", N = 1, Color = "red" }, { capacity = used, returns = "ALL_OLD" }))
  same({ total = 2, table = 1, indexes = { ByColor = 1 } }, used)
  same("red", db:get("Things", key(1), { capacity = used }).Color)
  assert(not db:get("Things", key(2), { capacity = used }))
  assert(db:transact({ { put = "Things", item = key(2) }, { put = "Notes", item = { Id = "c" } } },
    { capacity = used }))
  assert(db:batch_write({ Things = { put = { key(3) } } }, { capacity = used }))
  assert(db:batch_get({ Things = { key(3) } }, { capacity = used }))
  assert(db:count("Things", { P = "p" }, { capacity = used }))
  same({ total = 9, table = 8, indexes = { ByColor = 1 } }, used)
end)

-- A cache refuses CHECK.
case("manages tables #uncached", function(db)
  same({ "Notes", "Things" }, db:tables())
  same("Until", db:alter_table("Things", { ttl = "Until" }).ttl)
  assert(db:alter_table("Things", { ttl = perilune.null }))
  same("P:S", db:describe("Things").partition_key)
  fails("ResourceInUseException", "", db:create_table { table = "Things", partition_key = "P:S" })
  assert(db:check().ok and next(db:stats()) and db:stats("Things").items == 0)
  same({ true, true }, { db:reload(), db:drop_table "Things" })
  fails(NOT_FOUND, "", db:drop_table "Things")
end)

-- A cache refuses DEADLETTERS.
case("lists, replays and purges dead letters #uncached", function(db, world)
  for n = 1, 2 do assert(db:put("Notes", { Id = "poison", Poison = n })) end
  local deadline = os.time() + 120
  while #assert(db:dead_letters "Notes/picky").items < 2 and os.time() < deadline do
    db:run_triggers()
    db:run_due()
    world.sleep(0.01)
  end
  local first = assert(db:dead_letters("Notes/picky", { limit = 1 }))
  same(2, db:dead_letters("Notes/picky", { after = first.last_key }).items[1].new.Poison)
  same(1, db:replay_dead_letters("Notes/picky", first.items[1].id).failed)
  assert(not db:purge_dead_letters("Notes/picky", "ALL"))
  same({ purged = 2 }, db:purge_dead_letters "Notes/picky")
end)

-- A cache refuses TAIL.
case("tails a stream #uncached", function(db)
  fill(db, 1)
  local tail = assert(db:tail("Things", { from = "latest" }))
  assert(tail() == nil)
  assert(db:put("Things", { P = "p", N = 1, B = perilune.binary "\0" }))
  local record = tail()
  same({ "modify", key(1), "red", perilune.binary "\0" }, { record.event, record.keys, record.old.Color, record.new.B })
  assert(type(record.sequence) == "string" and type(record.shard) == "number" and record.at > 1e9 and tail() == nil)
  same({ "insert", "modify" }, collect("event", assert(db:tail "Things")))
  same(true, tail:close())
  raises("the tail is closed", function() tail() end)
end)

-- A cache refuses TAIL.
case("resumes a tail after any record #uncached", function(db)
  for batch = 1, 24 do
    local puts = {}
    for n = 1, 25 do puts[n] = { P = "p" .. n, N = batch } end
    assert(db:batch_write { Things = { put = puts } })
  end
  local position, last, count = "oldest", {}, 0
  for _, step in ipairs { 1, 1, 270, 30, 1, 296, 1 } do
    local tail = assert(db:tail("Things", { from = position }))
    for _ = 1, step do
      local keys = tail().keys
      same((last[keys.P] or 0) + 1, keys.N)
      last[keys.P], count = keys.N, count + 1
    end
    position = tail:position()
  end
  assert(count == 600 and db:tail("Things", { from = position })() == nil)
end)

return cases
