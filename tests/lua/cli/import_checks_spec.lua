--- What an import and its dry run refuse because of the table's definition.
local workbench = require "workbench"

describe("an import #direct", function()
  local bench
  lazy_setup(function() bench = workbench.open() end)
  lazy_teardown(function() bench:close() end)

  it("refuses a time to live that never comes, unless the file is DynamoDB's or the import is raw", function()
    bench:ask 'CREATE Sessions {"partition_key":"Id:N","ttl":"Until"}'
    bench:write("plain.jsonl", '{"Id":1,"Until":3600}\n')
    bench:write("typed.jsonl", '{"Item":{"Id":{"N":"2"},"Until":{"N":"3600"}}}\n')
    bench:fails("perilune import $AT --dry-run Sessions plain.jsonl", "is a duration")
    bench:fails("perilune import $AT Sessions plain.jsonl", "1 row was rejected")
    bench:run "perilune import $AT --dry-run Sessions typed.jsonl"
    bench:run "perilune import $AT --if-absent Sessions typed.jsonl"
    bench:run "perilune import $AT --raw Sessions plain.jsonl"
    assert.matches('"count":2', bench:ask "COUNT Sessions")
  end)

  it("finds in a dry run the duplicates that it would reject", function()
    bench:ask('CREATE Users {"partition_key":"Id:N","indexes":{"ByDesk":{"partition_key":"Desk:N","unique":true},' ..
      '"ByMail":{"partition_key":"Mail:S","unique":true}}}')
    bench:write("users.jsonl", table.concat({ '{"Id":1,"Mail":"a"}', '{"Id":1,"Mail":"a"}',
      '{"Id":2,"Mail":"a","Desk":1}', '{"Id":3,"Desk":1}', '{"Id":4}', '{"Id":5}' }, "\n"))
    local said = bench:fails("perilune import $AT --dry-run Users users.jsonl", "1 row would be rejected")
    assert.matches("users.jsonl:3: the unique index ByMail already has an item with this Mail", said, 1, true)
    bench:fails("perilune import $AT Users users.jsonl", "1 row was rejected")
  end)
end)
