--- The fields `attach` and `lambda` in an embedded database. tests/dynamo/local has them on servers.
local scratch = require "scratch"

local ORDERS = { table = "Orders", partition_key = "Id:S", stream = "new_image" }
local GUARD = [[return { table = "Orders", attach = true,
  before_write = function(_, new) if new.Bad then return nil, "bad" end return new end }]]

local function refused(pattern, result, message)
  assert.is_nil(result)
  assert.matches(pattern, message)
end

describe("an attached module", function()
  after_each(scratch.clean)

  it("is needed for writes until a module without functions detaches it", function()
    local scripts = scratch.scripts { ["orders.lua"] = GUARD }
    local db = scratch.open { scripts = scripts }
    assert(db:create_table(ORDERS))
    refused("bad", db:put("Orders", { Id = "a", Bad = true }))
    refused("comes from orders.lua", db:alter_table("Orders", { attach = false }))
    scratch.write_scripts(scripts, { ["orders.lua"] = "return { procedures = {} }" })
    assert(db:reload())
    assert(db:alter_table("Orders", { ttl = "Until" }))
    refused("orders.lua", db:put("Orders", { Id = "a" }))
    scratch.write_scripts(scripts, { ["orders.lua"] = 'return { table = "Orders", attach = true }' })
    assert(db:reload())
    assert(db:put("Orders", { Id = "a", Bad = true }))
    assert.are.same({ "Until" }, { db:describe("Orders").ttl, db:describe("Orders").attach })
  end)

  it("hands a module's table over to requests, unless an index is computed", function()
    local db = scratch.open()
    local function accept(_, new) return new end
    local attached = { table = "Orders", attach = true, before_write = accept }
    local indexes = { ByX = { partition_key = "X:S", project = function() end } }
    assert(db:define { table = "Orders", partition_key = "Id:S", indexes = indexes })
    refused("has a computed index", db:define(attached))
    assert(db:define { table = "Orders", partition_key = "Id:S", before_write = accept })
    refused("is defined by", db:alter_table("Orders", { ttl = "Until" }))
    assert(db:define(attached))
    assert(db:alter_table("Orders", { ttl = "Until" }))
  end)

  it("from db:define waits for its table, also after a drop, and can filter for a lambda", function()
    local posted = {}
    local db = scratch.open { http = function(request)
      posted[#posted + 1] = request.body:match '"Id":{"S":"(%w+)".*:us%-east%-1:0+:table/Orders/stream/'
      return { status = 200 }
    end }
    local trigger = { lambda = "http://127.0.0.1/", filter = function(record) return record.keys.Id ~= "skipped" end }
    assert(db:define { table = "Orders", attach = true, triggers = { t = trigger } })
    for _, id in ipairs { "first", "skipped", "again" } do
      assert(db:create_table(ORDERS))
      assert(db:put("Orders", { Id = id }))
      db:run_due()
      assert(db:drop_table "Orders")
    end
    assert.are.same({ "first", "again" }, posted)
  end)

  it("keeps the stream and its unhandled records until its triggers are removed", function()
    local db = scratch.open()
    assert(db:create_table(ORDERS))
    assert(db:define { table = "Orders", attach = true, triggers = { t = { paused = true, run = function() end } } })
    assert(db:put("Orders", { Id = "a" }))
    refused("unhandled records", db:alter_table("Orders", { stream = false }))
    assert(db:alter_table("Orders", { stream = "keys_only" }))
    assert.are.equal(1, db:stats("Orders").triggers.t.lag_records)
    assert(db:define { table = "Orders", attach = true })
    refused("unhandled records", db:alter_table("Orders", { stream = false }))
    assert(db:define { table = "Orders", attach = true, triggers = { t = "drop" } })
    assert(db:alter_table("Orders", { stream = false }))
  end)

  it("is refused with the field that is wrong", function()
    local scripts = scratch.scripts { ["orders.lua"] = GUARD }
    local db = scratch.open { scripts = scripts }
    local function trigger(fields) return ("attach = true, triggers = { t = { %s } }"):format(fields) end
    for fields, pattern in pairs {
      ['attach = "yes"'] = "attach: expected true",
      ['attach = true, partition_key = "Id:S"'] = "partition_key: a module with attach",
      ['attach = true, indexes = { ByX = { sort_key = "X:S" } }'] = "indexes: a module with attach",
      [trigger 'lambda = "mail"'] = "triggers.t.lambda: expected a URL",
      [trigger "lambda = print"] = "triggers.t.lambda: expected a URL",
      [trigger 'lambda = "http://127.0.0.1/", run = print'] = "has no run",
      [trigger 'lambda = "http://127.0.0.1/", concurrency = 0'] = "triggers.t.concurrency: expected",
      [trigger "run = print, partial = true"] = "only for a trigger with lambda",
      [trigger "deliver = print, wait_for_handler = true"] = "wait_for_handler is only for a trigger with lambda",
      [trigger 'lambda = "http://127.0.0.1/", wait_for_handler = 1'] = "triggers.t.wait_for_handler: expected true",
      [trigger 'run = print, on = { "conflict" }'] = "conflicts need a module that defines",
    } do
      scratch.write_scripts(scripts, { ["orders.lua"] = ('return { table = "Orders", %s }'):format(fields) })
      refused("orders.lua:1: .*" .. pattern, db:reload())
    end
    refused("only a Lua module", db:create_table { table = "Other", attach = true })
  end)
end)
