--- A restored table's indexes treat optional nulls as those of the original do.
local workbench = require "workbench"

describe("a restore of a table with optional nulls #direct", function()
  it("keeps an item with a null filter in its vector index", function()
    local at = workbench.open()
    finally(function() at:close() end)
    at:ask('CREATE Docs {"partition_key":"Id:N","attributes":{"Topic":"S?","V":"L?"},' ..
      '"indexes":{"Near":{"vector":"V","dimensions":2,"filters":["Topic:S"]}}}')
    at:ask 'PUT Docs {"Id":1,"Topic":null,"V":[1,1]}\nPUT Docs {"Id":2,"Topic":"tea","V":[1,2]}'
    at:ask 'PUT Docs {"Id":3,"V":null}'
    at:run("perilune backup $AT saved && perilune restore $AT --table Docs --as Again saved", "restored 3 items")
    assert.matches('"Id":1.*"Id":2', at:ask "SEARCH Again/Near [1,1]")
    assert.matches('"ok":true', at:ask "CHECK")
  end)
end)
