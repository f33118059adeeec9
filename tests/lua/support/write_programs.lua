--- Random procedures that write, with all kinds of values, options and tables. Specs compare their results.
--
-- A program writes its own partition key in each table, and returns all that its requests have answered. A few
-- requests are wrong. `args.i` changes its keys and values from call to call.
local write_programs = {}

local KEYS = 'partition_key = "P:N", sort_key = "N:N", stream = "new_and_old_images"'

write_programs.TABLES = {
  Plain = "",
  Indexed = 'indexes = { ByV = { sort_key = "V:N" }, ByG = { partition_key = "G:S", sort_key = "P:N" } }',
  Hooked = [[conditions = { small = function(old) return not old or #tostring(old.V) < 3 end },
    before_write = function(old, new)
      if new and new.G == "refused" then return nil, "that is refused" end
      if not new then return true end
      local item = perilune.copy(new)
      item.Writes = (old and old.Writes or 0) + 1
      return item
    end]],
  Typed = 'attributes = { V = "N?", G = "S?" }, indexes = { ByV = { sort_key = "V:N", project = "keys_only" } }',
  Unique = 'indexes = { ByG = { sort_key = "G:S", unique = true } }',
  Computed = [[indexes = { ByV = { sort_key = "Twice:N", project = function(item)
    return math.type(item.V) == "integer" and { Twice = item.V % 100 * 2 } or nil
  end } }]],
}
write_programs.INDEXES = { "Indexed/ByV", "Indexed/ByG", "Typed/ByV", "Unique/ByG", "Computed/ByV" }

local MODULE = [[
return { procedures = { w$ID = function(db, args)
  if args.warm then return db:delete("Unique", { P = $ID, N = -2 }, { returns = "ALL_OLD" }) and 1 end
  if args.on_worker then db:count("Empty", nil, { unvalidated = true }) end
  local P, i, seen, used = $ID, args.i, perilune.list {}, {}
  local function see(...)
    for n = 1, select("#", ...) do
      local value = select(n, ...)
      seen[#seen + 1] = value == nil and perilune.null or value
    end
  end
  $BODY
  return { seen = seen, used = used }
end } }]]

-- Each hole is filled from its list, or once in a while from the second list, with something unusual or wrong.
local HOLES = {
  KEY = { { "{ P = P, N = $N }" },
    { "{ P = P }", '{ P = P, N = "1" }', "{ P = P, N = 1, V = 1 }", "{ P = P, N = 1.0 }" } },
  N = { { "1", "1", "2", "3", "i % 3 + 1" } },
  NUMBER = { { "0", "1", "-1", "7", "10", "-100", "i", "-i * 50", "99999", "2.5", "999999999999999999",
    "-999999999999999999", "1000000000000000000", "math.maxinteger", "math.mininteger", "12345678901234567" },
    { '"7"', "0 / 0", "perilune.null" } },
  TEXT = { { '"a"', '"b"', '"g" .. i', '"é"', '("x"):rep(127)', '("y"):rep(128)', '("z"):rep(1024)' },
    { '"refused"', '"refused"', '""', '"\\xff"', '("w"):rep(1025)', "5", "perilune.null" } },
  ANY = { { "$NUMBER", "$TEXT", "true", "false", '""', "{ 1, { a = i } }", 'perilune.set { "a", "b" }',
    'perilune.binary "\\0"', "perilune.null", '"X + 1"' }, { "print", "{ 1, a = 2 }" } },
  NAME = { { "X", "X", "Y", "x", "Xa", '["é"]', '["a.b"]', '["#x"]', '[("n"):rep(127)]', '[("n"):rep(128)]' },
    { '[""]', "[1]", '["\\xff"]', "N" } },
  ITEM = { { "{ P = P, N = $N }", "{ P = P, N = $N, V = $NUMBER, G = $TEXT }",
    "{ P = P, N = $N, V = $NUMBER, $NAME = $ANY }",
    "{ P = P, N = $N, Xb = i, X = $ANY, Xa = true, Name = $TEXT }",
    "{ P = P, N = $N, a = 1, b = 2, c = 3, d = 4, e = 5, f = 6, g = 7, h = 8, j = 9, k = 1, l = 2, m = 3, " ..
    "n = 4, o = 5, $NAME = $ANY }" } },
  UPDATE = { { "{ add = { V = $NUMBER } }", "{ add = { V = $NUMBER, Count = 1 } }", "{ set = { V = $NUMBER } }",
    "{ set = { G = $TEXT, $NAME = $ANY }, add = { Count = i } }", "{ set = { $NAME = $ANY } }",
    '{ remove = { "X", "V" } }', '{ remove = { "G" }, add = { Tags = perilune.set { "t" .. i % 2, "u" } } }',
    '{ delete = { Tags = perilune.set { "u" } } }', '"ADD V 1"', '"SET V = if_not_exists(V, 0) + 2 REMOVE X"', "{}" },
    { "{ set = { V = 1 }, add = { V = 1 } }", "{ add = { G = 1 } }", "{ add = { X = true } }", "{ delete = { V = 1 } }",
      "{ put = {} }", "{ set = 1 }", '{ remove = { "X", "X" } }', '{ remove = { X = "X" } }' } },
  CONDITION = { { '"attribute_exists(V)"', '"attribute_not_exists(P)"', '"V > 0"',
    '"V < :most", values = { most = 50 }' },
    { '"@small"', '"V >"', '"V = :u_1"', '"V = 1", values = { unused = 1 }' } },
  OPTIONS = { { "nil", "nil", "nil", "nil", "{ condition = $CONDITION }", '{ returns = "ALL_OLD" }',
    "{ capacity = used }", '{ condition = $CONDITION, on_failure = "ALL_OLD", capacity = used }' },
    { "{ values = { v = 1 } }", "{}" } },
  RANGE = { { "$N", "perilune.le($N)", "perilune.lt($N)", "perilune.ge($NUMBER)", "perilune.gt($N)",
    "perilune.between(1, $N)" },
    { "perilune.lt(true)", "perilune.begins_with(1)", 'perilune.begins_with "a"', "perilune.between(2, 1)" } },
  STATEMENT = { {
    "see(db:put($T, $ITEM, $OPTIONS))", "see(db:put($T, $ITEM, $OPTIONS))", "see(db:delete($T, $KEY, $OPTIONS))",
    "see(db:update($T, $KEY, $UPDATE, $OPTIONS))", "see(db:update($T, $KEY, $UPDATE, $OPTIONS))",
    'see(db:update($T, $KEY, $UPDATE, { returns = "ALL_NEW" }))',
    'see(db:update($T, $KEY, $UPDATE, { returns = "UPDATED_OLD" }))',
    "db:update($T, { P = P, N = 1 }, $UPDATE)", "see(db:get($T, { P = P, N = 1 }))", "see(db:get($T, $KEY))",
    'see(db:get($T, $KEY, { project = { "V" }, capacity = used }))',
    "see(db:query_page($T, { P = P, N = $RANGE }, { capacity = used }).items)",
  }, {
    'see(db:query_page("Indexed/ByV", { P = P, V = $RANGE }, { limit = 2 }).items)',
    "see(db:transact { { put = $T, item = $ITEM, condition = $CONDITION }, { delete = $T, key = { P = P, N = 4 } } })",
    "see(db:batch_get { [$T] = { { P = P, N = 1 } } })",
    "see(db:batch_write { [$T] = { put = { $ITEM } } })",
    "for _ = 1, 101 do db:update($T, { P = P, N = 1 }, { add = { Count = 1 } }) end",
    'db:put("Plain", { P = P, N = 5, Large = ("l"):rep(i % 2 * 300000) })',
    'if i % 2 == 0 then return nil, "not today" end',
    'if i % 3 == 0 then error "boom" end',
  }, rarity = 6 },
}

local function pick(list) return list[math.random(#list)] end

local function fill(text, tables)
  return (text:gsub("%$(%u+)", function(hole)
    if hole == "T" then return ("%q"):format(pick(tables)) end
    local choices = HOLES[hole]
    return fill(pick(choices[2] and math.random(choices.rarity or 40) == 1 and choices[2] or choices[1]), tables)
  end))
end

local MISTAKES = { "forgotten = i", "see(misspelt)", 'db:count("Plain", { P = P }, { filter = "G <> nil" })',
  'pcall(db.update, db, "Plain", { P = P, N = 1 }, { add = {}, remove = { "a.b", "c.d" } })',
  'db:delete("Plain", { P = P, N = 1 }, { on_failure = "RETURN" })' }

local function vary(lines)
  for n, line in ipairs(lines) do
    lines[n] = line:gsub("()condition =", function(at)
      return not line:find("on_failure", at) and math.random(3) > 1 and 'on_failure = "RETURN", condition =' or nil
    end)
  end
  if math.random(8) == 1 then lines[#lines + 1] = ("if i == 2 then %s end"):format(pick(MISTAKES)) end
  table.insert(lines, 1, 'db:put("Plain", { P = P, N = -100 - i })')
end

--- The files of the tables and of the procedures w1 to w`count`. Most programs keep to tables that allow eager runs.
-- Each call first puts the item -100 - i into Plain
function write_programs.generate(seed, count)
  local files = { ["empty.lua"] = 'return { table = "Empty", partition_key = "P:N" }' }
  for name, fields in pairs(write_programs.TABLES) do
    files[name .. ".lua"] = ("return { table = %q, %s, %s }"):format(name, KEYS, fields)
  end
  math.randomseed(seed)
  for id = 1, count do
    local usual, lines = { "Plain", "Indexed", "Hooked", "Typed" }, {}
    local tables = { pick(usual), pick(usual), id % 4 == 0 and pick { "Unique", "Computed" } or nil }
    for n = 1, math.random(2, 9) do lines[n] = fill("$STATEMENT", tables) end
    vary(lines)
    files["w" .. id .. ".lua"] = MODULE:gsub("%$(%u+)", { ID = id, BODY = table.concat(lines, "\n  ") })
  end
  return files
end

return write_programs
