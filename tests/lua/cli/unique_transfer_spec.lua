--- Imports and restores of a table with a unique index.
local workbench = require "workbench"

describe("a table with a unique index #direct", function()
  local bench

  before_each(function()
    bench = workbench.open("--partitions", "2")
    bench:write("seats.jsonl", '{"P":1,"K":1,"Seat":7}\n{"P":1,"K":2,"Seat":7}\n')
    bench:ask 'CREATE Seats {"partition_key":"P:N","sort_key":"K:N"}'
  end)
  after_each(function() bench:close() end)

  local function add_index() bench:ask 'ALTER Seats {"indexes":{"BySeat":{"sort_key":"Seat:N","unique":true}}}' end

  it("imports no duplicate", function()
    add_index()
    bench:fails("perilune import $AT --raw Seats seats.jsonl", "the unique index BySeat")
    assert.matches('"count":1,', bench:ask "COUNT Seats")
  end)

  it("is restored with its older duplicates, and a warning", function()
    bench:run "perilune import $AT Seats seats.jsonl"
    add_index()
    bench:run "perilune backup $AT saved"
    bench:run("perilune restore $AT saved --table Seats --as Again", "a unique index has duplicates")
    assert.are.equal(bench:items "Seats", bench:items "Again")
  end)
end)
