--- Restores, imports and exports that could lose or mix data: they avoid that, or say so.
local workbench = require "workbench"

describe("a transfer #direct", function()
  local at

  before_each(function()
    at = workbench.open("--hold", "yes")
    at:ask 'CREATE Things {"partition_key":"Id:N"}'
  end)

  after_each(function() at:close() end)

  local function wait_for_indexes(name)
    at:run(("while perilune shell $AT -c 'DESCRIBE %s' | grep backfilling; do sleep 0.05; done"):format(name))
  end

  it("restores a table with items that its indexes have skipped", function()
    at:write_rows("in", 300, "v")
    at:run "perilune import $AT Things in"
    at:ask 'PUT Things {"Id":1,"V":null}\nPUT Things {"Id":2,"V":""}\nPUT Things {"Id":3,"V":7,"W":7}'
    at:ask('ALTER Things {"indexes":{"ByV":{"partition_key":"V:S"},"ByW":{"partition_key":"W:N"}},' ..
      '"deletion_protection":true}')
    wait_for_indexes "Things"
    assert.does_not.match("warning",
      at:run("perilune backup $AT saved && perilune restore $AT --table Things --as Live saved", "restored 300 items"))
    assert.are.equal(at:items "Things/ByV", at:items "Live/ByV")
    at:stop()
    at:run("perilune restore --data data --table Things --as Offline saved", "restored 300 items")
    at:serve "data"
    assert.does_not.match("backfilling", at:ask "DESCRIBE Offline")
    for _, copy in ipairs { "Live", "Offline" } do
      for _, index in ipairs { "", "/ByV", "/ByW" } do
        assert.are.equal(at:items("Things" .. index), at:items(copy .. index))
      end
    end
    assert.does_not.match("incomplete", at:ask "TABLES")
    assert.matches('"ok":true', at:ask "CHECK")
  end)

  it("backfills such an index before its throughput applies", function()
    at:write_rows("in", 2000, "v")
    at:run "perilune import $AT Things in"
    at:ask 'PUT Things {"Id":1,"V":null}\nALTER Things {"indexes":{"ByV":{"partition_key":"V:S"}}}'
    wait_for_indexes "Things"
    at:ask 'ALTER Things {"throughput":{"read":1,"write":1},"indexes":{"ByV":{"throughput":{"read":1,"write":1}}}}'
    at:run "perilune backup $AT saved && perilune restore $AT --table Things --as Again saved"
    assert.matches('"ByV":{[^}]*"throughput".*"items":1999,[^}]*"state":"active"', at:ask "DESCRIBE Again")
  end)

  for name, source in pairs { ["a backup"] = { "backup $AT saved", "saved" },
    ["an archive"] = { "archive run $AT --once --unencrypted saved", "--unencrypted saved" } } do
    it("keeps the expired items of a table from " .. name, function()
      local restore = "perilune restore " .. source[2]
      at:ask 'ALTER Things {"ttl":"Until"}'
      for id, until_s in ipairs { os.time() - 60, os.time() - 60, os.time() + 86400, 1 } do
        at:ask(('PUT Things {"Id":%d,"Until":%d} RAW'):format(id, until_s))
      end
      at:run("perilune " .. source[1])
      assert.matches("expired items stay: ttl", at:run(restore .. " $AT --table Things --as Kept", "restored 4 items"))
      assert.does_not.match('"ttl":"Until"', at:ask "DESCRIBE Kept")
      at:run(restore .. " whole", "deletes expired items. To see the data as it was, start it with --hold yes")
    end)
  end

  it("names a migration that an offline import begins, or that an export meets", function()
    at:ask 'PUT Things {"Id":1,"V":1}\nCREATE Cities {"partition_key":"Id:N"}'
    assert.does_not.match("warning", at:run "perilune export $AT Things in && mkdir lua")
    at:stop()
    at:write("lua/things.lua", [[return { table = "Things", partition_key = "Id:N",
      migrations = { { name = "cents", run = function(item) return { Id = item.Id, V = item.V * 100 } end } } }]])
    at:run("perilune import --data data --scripts lua Cities in", "the migration cents of the table Things has begun")
    at:expect(3, "perilune export --data data Things out", "the migration cents is unfinished")
  end)

  it("changes no existing item with --if-absent, also when it is throttled", function()
    at:ask 'PUT Things {"Id":2,"V":"new"}\nPUT Things {"Id":290,"V":"new"}'
    at:ask 'ALTER Things {"throughput":{"read":1000,"write":200}}'
    at:write_rows("in", 300, "old")
    assert.matches("imported 298 items.*skipped 2 rows", at:run "perilune import $AT --raw --if-absent Things in")
    at:write("in", '{"DeleteRequest":{"Key":{"Id":{"N":"2"}}}}')
    at:fails("perilune import $AT --if-absent Things in", "the row is a delete")
    local items = at:items "Things"
    assert.are.same({ 2, 298 }, { select(2, items:gsub("new", "")), select(2, items:gsub("old", "")) })
  end)

  it("takes any name of a key with --if-absent", function()
    at:ask 'CREATE Odd {"partition_key":"a.\\"b:S","sort_key":"Name:N"}\nPUT Odd {"a.\\"b":"x","Name":1}'
    at:write("in", '{"a.\\"b":"x","Name":1}\n{"a.\\"b":"x","Name":2}\n')
    assert.matches("imported 1 item.*skipped 1 row", at:run "perilune import $AT --if-absent Odd in")
  end)

  it("keeps the rejected rows of an earlier file with the same name", function()
    at:fails([[echo '{"Id":"monday"}' >in; perilune import $AT Things in]], "1 row was rejected")
    at:fails([[echo '{"Id":"tuesday"}' >in; perilune import $AT Things in]], "are now in in.rejected.1")
    assert.matches("monday", at:read "in.rejected.1")
  end)

  it("reads the rows of an incremental export from a file, but takes no other row for a delete", function()
    local change = '{"Metadata":{"WriteTimestampMicros":{"N":"1"}},"Keys":{"Id":{"N":"%d"}}%s}\n'
    at:ask 'PUT Things {"Id":1}\nPUT Things {"Id":3}'
    at:write("in", change:format(1, "") .. change:format(2, ',"NewImage":{"Id":{"N":"2"}}') ..
      '{"Keys":{"Id":{"N":"3"}}}\n')
    at:fails("perilune import $AT Things in", "1 row was rejected")
    assert.are.equal('{"Id":2}\n{"Id":3}', at:items "Things")
  end)
end)
