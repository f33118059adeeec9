--- Nested types, ranges and choices in a procedure's `args` and `result`.
local perilune = require "perilune"
local scratch = require "scratch"

local json = perilune.json

local function open(fields)
  return perilune.open { memory = true, scripts = scratch.scripts { ["m.lua"] = ([[
    return { table = "Calls", partition_key = "Id:N", procedures = {
      p = { %s, run = function(db, args) db:put("Calls", { Id = 1 }) return args.v end } } }]]):format(fields) } }
end

local PEOPLE = '{ type = "L", of = { type = "M", fields = { Id = "S", Tags = "L?" } } }'

-- A type, a value that fits it, one that does not, the path of the fault, and the rule.
local CASES = {
  { '{ type = "N", integer = true, min = 0, max = 100 }', "100", "1.5", "", "be an integer, but it is 1.5" },
  { '{ type = "N?", min = 0.1 }', "0.1", "-1", "", "be at least 0.1, but it is -1" },
  { '{ type = "N", max = 1 }', "1", "1.00000000000000000001", "", "be at most 1, but it is 1.00000000000000000001" },
  { '{ type = "S", max = 2 }', '"éé"', '"abc"', "", "have a length of at most 2, but it is 3" },
  { '{ type = "B", min = 1 }', '{"$binary":"AA=="}', '{"$binary":""}', "", "have a length of at least 1, but it is 0" },
  { '{ type = "NS", max = 1 }', '{"$set":[5]}', '{"$set":[1,2]}', "", "have a length of at most 1, but it is 2" },
  { '{ type = "L", min = 1 }', "[1]", "{}", "", "have a length of at least 1, but it is 0" },
  { '{ type = "S", one_of = { "b", "a" } }', '"b"', '"A"', "", 'be one of "a", "b"' },
  { '{ type = "N", one_of = { 10, -1, 2.5 } }', "2.5", "1", "", "be one of -1, 2.5, 10" },
  { '{ type = "L", of = "S?" }', '["a",null]', '["a",1]', "[2]", "be a string (S), but it is a number (N)" },
  { '{ type = "M", of = "N", fields = { s = "S?" } }', '{"a":1,"s":""}', '{"a":null}', ".a",
    "be a number (N), but it is null" },
  { PEOPLE, '[{"Id":"a"}]', '[{"Id":"a"},{"Tags":[]}]', "[2].Id", "be a string (S), but it is missing" },
}

local function call(db, text) return db:call("p", { v = json.decode(text) }) end

describe("a refined type", function()
  after_each(scratch.clean)

  for _, case in ipairs(CASES) do
    local declared, right, wrong, path, rule = table.unpack(case)

    it("checks an argument: " .. declared, function()
      local db <close> = assert(open(("args = { v = %s }"):format(declared)))
      assert.are.same({ nil, ("the argument v%s of p must %s"):format(path, rule), "ValidationException" },
        { call(db, wrong) })
      assert.are.equal(right, json.encode(assert(call(db, right))))
    end)

    it("checks a result before the commit: " .. declared, function()
      local db <close> = assert(open("result = " .. declared))
      local place = path == "" and "" or path:gsub("^%.", "") .. " in "
      assert.are.same({ nil, ("m.lua:2: %sthe result of p must %s"):format(place, rule), "ScriptErrorException" },
        { call(db, wrong) })
      assert.are.equal(0, db:count "Calls")
      assert.are.equal(right, json.encode(assert(call(db, right))))
    end)
  end

  it("makes {} a list, and takes null fields out of arguments only", function()
    local given = '[{"Id":"a","Tags":{}},{"Id":"b","Tags":null}]'
    for fields, tags in pairs { ["args = { v = %s }"] = "", ["result = %s"] = ',"Tags":null' } do
      local db <close> = assert(open(fields:format(PEOPLE)))
      assert.are.equal("[]", json.encode(call(db, "{}")))
      assert.are.equal('[{"Id":"a","Tags":[]},{"Id":"b"' .. tags .. "}]", json.encode(call(db, given)))
    end
  end)

  it("refuses an undeclared field of an argument", function()
    local db, map = scratch.open { memory = true }, { type = "M", fields = { a = "M" } }
    assert(db:define { table = "Calls", partition_key = "Id:N", procedures = {
      p = { args = { v = map }, result = map, run = function() return { a = { b = 1 } } end } } })
    assert.are.equal(1, call(db, '{"a":{"any":1}}').a.b)
    assert.are.equal("the argument v.b of p is not declared", (select(2, call(db, '{"a":{},"b":1}'))))
  end)

  it("applies to closures, which may return nothing only if the result is optional", function()
    local db, nothing = scratch.open { memory = true }, function() end
    assert(db:define { table = "Calls", partition_key = "Id:N", procedures = {
      may = { result = "S?", run = nothing }, must = { result = "S", run = nothing },
      refuses = { result = "S", run = function() return nil, "no" end } } })
    assert.is_true(db:call "may")
    assert.matches("the result of must must be a string %(S%), but it is missing", (select(2, db:call "must")))
    assert.are.equal("no", (select(2, db:call "refuses")))
  end)

  it("is refused with its line and path if it is wrong", function()
    for declared, message in pairs {
      ["{ min = 1 }"] = ".type: expected S, N",
      ['{ type = "S", of = "S" }'] = ".of: ",
      ['{ type = "L", of = { type = "M", fields = { a = "X" } } }'] = ".of.fields.a: expected S, N",
      ['{ type = "M", fields = { "a" } }'] = ".fields: expected a type",
      ['{ type = "N", min = 2, max = 1 }'] = ": min is greater than max",
      ['{ type = "N", max = 0/0 }'] = ".max: expected a number",
      ['{ type = "N", one_of = { (1 << 53) + 1 } }'] = ".one_of: expected a number",
      ['{ type = "S", max = 1.5 }'] = ".max: expected a length",
      ['{ type = "S", one_of = {} }'] = ".one_of: expected a list",
      ['{ type = "S", one_of = { 1 } }'] = ".one_of: expected only strings",
      ['{ type = "N", one_of = { 1, 1.0 } }'] = ".one_of: a value is given twice",
    } do
      assert.matches("m.lua:2: procedures.p.result" .. message, select(2, open("result = " .. declared)), 1, true)
    end
  end)
end)
