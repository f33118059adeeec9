--- What a trigger asks to be written and is refused: its batch fails, unless the function asked to hear of it.
local scratch = require "scratch"

local modules = {
  ["copies.lua"] = [[ return { table = "Copies", partition_key = "id:S" } ]],
  ["slow.lua"] = [[ return { table = "Slow", partition_key = "id:S", throughput = { read = 1, write = 1 } } ]],
  ["ledger.lua"] = [[ return { table = "Ledger", partition_key = "id:S", before_write = function(old, new)
    if new and new.bad then return nil, "the books are closed" end
    return new or true
  end } ]],
}

local db

--- A database whose table Things has a trigger with this function's body, and one record for it.
local function run(body)
  local texts = { ["things.lua"] = ([[
    return { table = "Things", partition_key = "id:S", stream = "new_image",
      triggers = { t = { retries = 0, run = function(records, db)
        %s
      end } } } ]]):format(body) }
  for name, text in pairs(modules) do texts[name] = text end
  db = scratch.open { scripts = scratch.scripts(texts), partitions = 1 }
  assert(db:put("Things", { id = "a" }))
end

local function errors()
  local found = {}
  for _, letter in ipairs(assert(db:dead_letters("Things/t")).items) do found[#found + 1] = letter.error end
  return found
end

describe("a write of a trigger that is refused", function()
  after_each(scratch.clean)

  for what, case in pairs {
    ["a put to a table that is not there"] =
      { [[db:put("Copise", { id = "x" })]], "put to Copise: Requested resource not found" },
    ["an update in a table that is not there"] =
      { [[db:update("Copise", { id = "x" }, "SET n = 1")]], "update of Copise: Requested resource not found" },
    ["a delete from a table that is not there"] =
      { [[db:delete("Copise", { id = "x" })]], "delete from Copise: Requested resource not found" },
    ["an item without its key"] =
      { [[db:put("Copies", { ident = "x" })]], "put to Copies: .*Missing the key id" },
    ["a value that no item has"] =
      { [[db:put("Copies", { id = "x", n = 0 / 0 })]], "put to Copies: " },
    ["an expression that cannot be read"] =
      { [[db:update("Copies", { id = "x" }, "SET SET")]], "update of Copies: Invalid UpdateExpression" },
    ["what before_write refuses at the function's end"] =
      { [[db:put("Ledger", { id = "x", bad = true })]], "put to Ledger: the books are closed" },
    ["what before_write refuses before a read"] =
      { [[db:put("Ledger", { id = "x", bad = true }) db:get("Copies", { id = "x" })]],
        "put to Ledger: the books are closed" },
    ["a batch for a table that is not there"] =
      { [[db:batch_write { Copise = { put = { { id = "x" } } } }]], "put to Copise: Requested resource not found" },
    ["a batch with an item twice"] =
      { [[db:batch_write { Copies = { put = { { id = "x" }, { id = "x" } } } }]],
        "Provided list of item keys contains duplicates" },
    ["a batch of which before_write refuses one"] =
      { [[db:batch_write { Ledger = { put = { { id = "y" }, { id = "x", bad = true } } } }]],
        "put to Ledger: the books are closed" },
    ["a transaction for a table that is not there"] =
      { [[db:transact { { put = "Copise", item = { id = "x" } } }]], "put to Copise: Requested resource not found" },
    ["a transaction that before_write refuses"] =
      { [[db:transact { { put = "Copies", item = { id = "y" } },
                        { put = "Ledger", item = { id = "x", bad = true } } }]],
        "put to Ledger: the books are closed" },
    ["one within pcall"] =
      { [[pcall(function() db:put("Copise", { id = "x" }) end)]], "put to Copise: Requested resource not found" },
  } do
    it("fails its batch: " .. what, function()
      run(case[1])
      local found = errors()
      assert.are.equal(1, #found)
      assert.matches("^things%.lua:3: " .. case[2], found[1])
      for _, name in ipairs { "Copies", "Ledger" } do assert.are.equal(0, db:count(name)) end
    end)
  end

  it("is followed by no other, whatever the function goes on to do", function()
    run [[ db:put("Copise", { id = "x" })
           db:put("Copies", { id = "y" })
           db:put("Copies", { id = "z" }, { returns = "ALL_OLD" }) ]]
    assert.are.equal(1, #errors())
    assert.are.equal(0, db:count("Copies"))
  end)

  it("is the function's business when that asked to hear of it", function()
    run [[
      local told = { id = "told" }
      local function tell(name, result, _, code) told[name] = result == nil and code end
      tell("condition", db:put("Copies", { id = "x" }, { condition = "attribute_exists(id)", on_failure = "RETURN" }))
      tell("capacity", db:update("Ledger", { id = "x" }, "SET bad = true", { capacity = {}, on_failure = "RETURN" }))
      tell("transaction", db:transact { { put = "Copies", item = { id = "x" } },
        { check = "Copies", key = { id = "y" }, condition = "attribute_exists(id)", on_failure = "RETURN" } })
      db:put("Copies", told) ]]
    scratch.same({}, errors())
    scratch.same({ id = "told", condition = "ConditionalCheckFailedException",
      capacity = "WriteRejectedException", transaction = "TransactionCanceledException" },
      db:get("Copies", { id = "told" }))
  end)

  it("is none when nothing was to be written", function()
    run [[ db:batch_write {}
           db:batch_write { Copies = { put = {} } }
           db:put("Copies", { id = "after" }) ]]
    scratch.same({}, errors())
    assert.is_truthy(db:get("Copies", { id = "after" }))
  end)

  it("is no part of a batch that asks for more than a table may use: all of it is written", function()
    run [[ local items = {}
           for i = 1, 25 do items[i] = { id = "k" .. i, text = ("x"):rep(20000) } end
           db:batch_write { Slow = { put = items } } ]]
    scratch.same({}, errors())
    assert.are.equal(25, db:count("Slow"))
  end)

  it("was not made when the function fails after it, also as a batch", function()
    run [[ db:batch_write { Copies = { put = { { id = "x" } } } }
           error("after all") ]]
    assert.are.equal(1, #errors())
    assert.are.equal(0, db:count("Copies"))
  end)
end)
