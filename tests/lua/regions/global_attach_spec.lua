--- A global table whose modules are only attached.
local regions = require "regions"
local scratch = require "scratch"

local ask = regions.ask

describe("a global table with an attached module", function()
  teardown(function()
    regions.close()
    scratch.clean()
  end)

  it("needs the module in each region, and still shares its settings", function()
    local scripts = scratch.scripts { ["orders.lua"] = [[return { table = "Orders", attach = true,
      before_write = function(_, new) if new.Bad then return nil, "bad" end return new end }]] }
    regions.open { us = { "--partitions", "2" }, eu = { "--partitions", "2" } }
    for _, name in ipairs { "us", "eu" } do assert(regions.start_node(name, "--scripts", scripts)) end
    assert.are.equal("OK", (ask("us", 'CREATE Orders {"partition_key":"Id:S"}')))
    assert.are.equal("OK", (ask("us", 'PUT Orders {"Id":"a"}')))
    assert.matches("create the table there", (regions.command("us", "add", "Orders", "eu")))
    assert.are.equal("OK", (ask("eu", 'CREATE Orders {"partition_key":"Id:S"}')))
    assert.are.equal(0, select(2, regions.command("us", "add", "Orders", "eu")))
    regions.wait_for("eu", 'GET Orders {"Id":"a"}', '"Id":"a"')
    assert.matches("^OK", (ask("us", 'ALTER Orders {"ttl":"Until"}')))
    regions.wait_for("eu", "DESCRIBE Orders", '"ttl":"Until"')
    assert.are.equal(0, select(2, regions.command("eu", "wait", "Orders")))
    for _, name in ipairs { "us", "eu" } do
      assert.matches("^ERR WriteRejected", (ask(name, 'PUT Orders {"Id":"b","Bad":true}')))
    end
  end)
end)
