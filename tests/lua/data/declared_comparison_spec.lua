--- A condition may compare with a bare name if the table declares that attribute, or has it as a key.
local scratch = require "scratch"

local CONCERTS = [[return { table = "Concerts", partition_key = "Id:S",
  attributes = { Sold = "N", Seats = "N", Limits = "M?" },
  indexes = { ByDay = { partition_key = "Day:N" } },
  procedures = {
    book = function(db, args) db:update("Concerts", { Id = args.id }, "ADD Sold 1", { condition = "Sold < Seats" }) end,
    note = function(db, args) db:put(args.table, { Id = "a" }, { condition = args.condition }) end,
  } }]]

describe("a bare name in the place of a value", function()
  local db

  before_each(function()
    db = scratch.open { memory = true, log = "off", scripts = scratch.scripts {
      ["concerts.lua"] = CONCERTS, ["notes.lua"] = 'return { table = "Notes", partition_key = "Id:S" }' } }
    assert(db:put("Concerts", { Id = "jazz", Title = "jazz", Sold = 0, Seats = 1, Day = 0, Limits = { Most = 5 } }))
  end)
  after_each(scratch.clean)

  it("is an attribute that the table knows", function()
    for _, filter in ipairs { "Sold < Seats", "Title = Id", "Sold BETWEEN Day AND Limits.Most", "Sold IN (7, Day)" } do
      assert.are.equal(1, db:count("Concerts", nil, { filter = filter }), filter)
    end
    assert.is_nil(select(2, db:call("book", { id = "jazz" })))
    assert.are.equal("ConditionalCheckFailedException", select(3, db:call("book", { id = "jazz" })))
  end)

  it("is refused if this table does not know it", function()
    local function refused(name, _, why)
      assert.matches(name .. " is the name of an attribute here", why, 1, true)
    end
    refused("Title", db:count("Concerts", nil, { filter = "Sold < Seats AND Id = Title" }))
    refused("Seats", db:count("Notes", nil, { filter = "Sold < Seats" }))
    refused("Seats", db:transact { { check = "Notes", key = { Id = "a" }, condition = "Sold <> Seats" } })
    refused("Seats", db:call("note", { table = "Notes", condition = "Sold <> Seats" }))
    assert.is_nil(db:get("Notes", { Id = "a" }))
  end)
end)
