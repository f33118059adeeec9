--- The clause RAW: writes that skip before_write and triggers.
local workbench = require "workbench"

local ORDERS = [[
return {
  table = "Orders", partition_key = "Id:N", stream = "new_and_old_images",
  indexes = { ByShop = { partition_key = "Shop:S", project = function(order) return { Twice = 2 * order.Id } end } },
  conditions = { never = function() return false end },
  before_write = function(_, new)
    if not (new and new.Valid) then return nil, "not valid" end
    return new
  end,
  triggers = { copy = { run = function(records, db)
    for _, record in ipairs(records) do db:put("Seen", { Id = record.keys.Id }) end
  end } },
}]]

describe("a raw write", function()
  local at

  local function refused(request, code) at:fails(("perilune shell $AT -c '%s'"):format(request), code) end

  before_each(function()
    at = workbench.open()
    at:ask 'CREATE Seen {"partition_key":"Id:N"}'
    at:run "mkdir scripts"
    at:write("scripts/orders.lua", ORDERS)
    at:serve("data", "--scripts", at.folder .. "/scripts")
  end)
  after_each(function() at:close() end)

  -- A cache refuses TAIL and CHECK.
  it("skips before_write and triggers, and reaches indexes and the stream #uncached", function()
    refused('PUT Orders {"Id":1}', "WriteRejectedException")
    at:ask 'PUT Orders {"Id":1,"Shop":"a"} RAW\nPUT Orders {"Id":2,"Shop":"a"} RAW\nDEL Orders {"Id":2} RAW'
    at:ask 'PUT Orders {"Id":3,"Valid":true}'
    at:kill()
    at:run "perilune check data"
    at:serve("data", "--scripts", at.folder .. "/scripts")
    at.server:wait_for_triggers "Orders"
    assert.are.equal('{"Id":3}', at:items "Seen")
    assert.are.equal('{"Id":1,"Shop":"a","Twice":2}', at:items "Orders/ByShop")
    local stream = at:ask "TAIL Orders FROM oldest"
    assert.matches('END {"count":4', stream)
    assert.are.equal(3, select(2, stream:gsub('"raw":true', "")))
  end)

  -- A cache refuses BACKUP.
  it("brings back the items of a backup by the manual's recipe, and runs no Lua function #uncached", function()
    at:ask 'PUT Orders {"Id":1,"Shop":"a"} RAW\nPUT Orders {"Id":2,"Valid":true}'
    at.server:wait_for_triggers "Orders"
    local before = at:items "Orders"
    at:run "perilune backup $AT saved"
    at:ask 'DEL Orders {"Id":1} RAW\nDEL Orders {"Id":2} RAW\nDEL Seen {"Id":2}'
    at:run [[perilune restore $AT --table Orders --as Old saved &&
      perilune export $AT Old old.jsonl && perilune import $AT --raw Orders old.jsonl]]
    at.server:wait_for_triggers "Orders"
    assert.are.equal(before, at:items "Orders")
    assert.are.equal('{"Id":1,"Shop":"a","Twice":2}', at:items "Orders/ByShop")
    assert.are.equal("", at:items "Seen")
  end)

  it("takes the other clauses, before it and after it", function()
    at:ask 'PUT Orders {"Id":1,"V":"a"} IF attribute_not_exists(Id) RAW'
    assert.matches('"V":"a"', at:ask 'PUT Orders {"Id":1,"V":"b"} IF V = "a" RAW RETURN ALL_OLD')
    refused('DEL Orders {"Id":1} RAW IF V = "a"', "ConditionalCheckFailedException")
    refused('DEL Orders {"Id":1} IF @never RAW', "ConditionalCheckFailedException")
    refused('PUT Orders {"Id":"one"} RAW', "ValidationException")
    refused('UPDATE Orders {"Id":1} RAW SET V = 1', "UPDATE does not take")
  end)

  it("is not confused with an attribute named RAW", function()
    local put = 'PUT Seen {"Id":1,"RAW":1,"DRAW":1,"M":{"RAW":1}}'
    at:ask(put)
    for _, test in ipairs { "RAW = 1", "1 = RAW", "1 = DRAW", "1 = M. RAW", "1 BETWEEN 0 and RAW" } do
      at:ask(put .. " IF " .. test)
    end
    at:ask 'UPDATE Seen {"Id":1} SET RAW = RAW + 1'
    assert.matches('{"RAW":2}', at:ask 'GET Seen {"Id":1} SELECT RAW')
    at:ask 'DEL Seen {"Id":1} IF 1 < RAW RAW'
  end)
end)
