--- Imports and restores of a table with a unique index.
local eventually = require "eventually"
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

  describe("whose items have changed places", function()
    --- Item K of the partition key 1 gets the seat `seat_of(K)`.
    local function write_seats(name, count, seat_of)
      local rows = {}
      for k = 1, count do rows[k] = ('{"K":%d,"P":1,"Seat":%d}\n'):format(k, seat_of(k)) end
      bench:write(name, table.concat(rows))
    end

    local function fill(count)
      add_index()
      write_seats("now.jsonl", count, function(k) return k end)
      bench:run "perilune import $AT Seats now.jsonl"
      eventually("it is active", function() return bench:ask("DESCRIBE Seats"):find '"BySeat":{"id".-"active"' end)
    end

    local function has_items_of(name)
      assert.are.equal(bench:run("sort " .. name), bench:run "perilune export $AT Seats 2>/dev/null | sort")
    end

    for shape, seat_of in pairs {
      ["many pairs"] = function(k) return 251 - k end,
      ["a chain that is longer than a transaction"] = function(k) return k + 1 end,
      ["cycles of 100"] = function(k) return k > 200 and k or k % 100 == 0 and k - 99 or k + 1 end,
    } do
      it("gets back " .. shape, function()
        fill(250)
        write_seats("earlier.jsonl", 250, seat_of)
        bench:run("perilune import $AT --raw Seats earlier.jsonl", "250 rows replaced an item")
        has_items_of "earlier.jsonl"
      end)
    end

    it("reports a cycle that is too long for a transaction", function()
      fill(101)
      write_seats("earlier.jsonl", 101, function(k) return k % 101 + 1 end)
      bench:fails("perilune import $AT Seats earlier.jsonl", "101 items need each other's values")
      has_items_of "now.jsonl"
      assert.matches("^101", bench:run "wc -l earlier.jsonl.rejected")
    end)

    it("keeps the last row of a key, and rejects a true duplicate beside a swap", function()
      fill(5)
      bench:write("rows.jsonl", table.concat({ '{"K":1,"P":1,"Seat":2}', '{"K":3,"P":1,"Seat":4}',
        '{"K":5,"P":1,"Seat":1}', '{"K":2,"P":1,"Seat":1}', '{"K":3,"P":1,"Seat":9}', '{"K":4,"P":1,"Seat":8}' }, "\n"))
      bench:fails("perilune import $AT --duplicates last Seats rows.jsonl", "2 rows were rejected")
      write_seats("expected.jsonl", 5, function(k) return ({ 2, 1, 9, 8, 5 })[k] end)
      has_items_of "expected.jsonl"
    end)

    it("follows computed values in two indexes, and runs before_write only without --raw", function()
      bench:stop()
      bench:run "mkdir tables"
      bench:write("tables/pairs.lua", [[return { table = "Pairs", partition_key = "P:N", sort_key = "K:N",
        before_write = function(old, new) return not old and new end,
        indexes = { ByA = { sort_key = "A:N", unique = true },
          ByB = { sort_key = "Low:S", unique = true, project = function(i) return { Low = i.B:lower() } end } } }]])
      bench:serve("data", "--scripts", bench.folder .. "/tables")
      bench:write("now", '{"P":1,"K":1,"A":1,"B":"x"}\n{"P":1,"K":2,"A":2,"B":"y"}\n{"P":1,"K":3,"A":3,"B":"z"}')
      bench:write("then", '{"P":1,"K":1,"A":2,"B":"Z"}\n{"P":1,"K":2,"A":1,"B":"y"}\n{"P":1,"K":3,"A":3,"B":"X"}')
      bench:run "perilune import $AT Pairs now"
      bench:fails("perilune import $AT Pairs then", "3 rows were rejected")
      bench:run "perilune import $AT --raw Pairs then"
      assert.matches('{"A":2,"B":"Z"', bench:ask 'GET Pairs {"P":1,"K":1}')
    end)
  end)

  it("is restored with its older duplicates, and a warning", function()
    bench:run "perilune import $AT Seats seats.jsonl"
    add_index()
    bench:run "perilune backup $AT saved"
    bench:run("perilune restore $AT saved --table Seats --as Again", "a unique index has duplicates")
    assert.are.equal(bench:items "Seats", bench:items "Again")
  end)
end)
