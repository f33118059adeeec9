--- Settings of a global table that are changed in two regions at once.
local cluster = require "cluster"
local regions = require "regions"

local says, wait_for = cluster.says, regions.wait_for

describe("the settings of a global table", function()
  ---@param name string
  ---@param patch string
  local function alter(name, patch) says(regions.ask(name, "ALTER Things %s", patch), "OK") end

  ---@param has string[]
  ---@param lacks string[]
  local function wait_for_both(has, lacks)
    for _, name in ipairs { "us", "eu" } do
      cluster.wait_until(name .. " has the merged settings", function()
        local said = regions.ask(name, "DESCRIBE Things") or ""
        for _, text in ipairs(has) do if not said:find(text, 1, true) then return false, said end end
        for _, text in ipairs(lacks) do if said:find(text, 1, true) then return false, said end end
        return true
      end)
    end
  end

  setup(function()
    regions.open { us = { "--partitions", "1" }, eu = { "--partitions", "1" } }
    regions.start()
    says(regions.ask("us", 'CREATE Things {"partition_key":"P:S","sort_key":"S:N","ttl":"Until"}'), "OK")
    wait_for("us", "REGION ADD Things eu STREAM", "OK")
    wait_for("eu", "COUNT Things", '"count":0')
  end)
  before_each(function() regions.set_links("cut", "us") end)
  teardown(regions.close)

  it("are there when the new region serves the table", function()
    says(regions.ask("eu", "DESCRIBE Things"), '"stream":"new_and_old_images"')
  end)

  it("keep the changes of both regions, local indexes included", function()
    alter("us", '{"ttl":null,"indexes":{"ByA":{"partition_key":"A:S"}}}')
    alter("eu", '{"indexes":{"ByB":{"partition_key":"B:S"},"Near":{"sort_key":"N:S"}}}')
    regions.set_links("up", "us")
    wait_for_both({ "ByA", "ByB", "Near" }, { "Until" })
  end)

  it("are not undone by a later change of a local setting", function()
    alter("us", '{"indexes":{"ByA":null,"Near":null},"dynamodb":{"class":"shared"}}')
    alter("eu", '{"recovery_days":1,"dynamodb":{"tags":{"team":"shop"},"stream_tags":{"1":{"reader":"shop"}}}}')
    regions.set_links("up", "us")
    wait_for_both({ "ByB", "shared" }, { "ByA", "Near" })
    says(regions.ask("eu", "DESCRIBE Things"), "shop")
    assert.is_nil(regions.ask("us", "DESCRIBE Things"):find "shop")
  end)

  it("take the later of two changes of one setting, and log the loss", function()
    alter("us", '{"ttl":"First"}')
    regions.set_clock("eu", 2)
    alter("eu", '{"ttl":"Second"}')
    regions.set_links("up", "us")
    wait_for_both({ "Second" }, { "First" })
    cluster.wait_for("us", "a table's settings were replaced")
  end)

  it("hold back only a change that clashes, and name it until it fits", function()
    alter("us", '{"indexes":{"Words":{"sort_key":"X:S"}}}')
    alter("eu", '{"indexes":{"Numbers":{"sort_key":"X:N"},"ByC":{"partition_key":"C:S"}}}')
    regions.set_links("up", "us")
    wait_for("us", "REGION LIST Things", "is held back until you change it or them: Numbers")
    wait_for("eu", "REGION LIST Things", "is held back until you change it or them: Words")
    wait_for_both({ "ByC", "Second" }, {})
    alter("us", '{"ttl":null}')
    wait_for_both({}, { "Second" })
    local rate = '"throughput":{"read":4321,"write":4321}' -- valid only for the table and its indexes together
    alter("eu", ('{%s,"indexes":{"ByB":{%s},"ByC":{%s}}}'):format(rate, rate, rate))
    wait_for_both({ rate }, {})
    alter("eu", '{"indexes":{"Numbers":null}}')
    wait_for_both({ "Words" }, { "Numbers" })
    for _, name in ipairs { "us", "eu" } do
      cluster.wait_until("the clash is over", function()
        return not regions.ask(name, "REGION LIST Things"):find "held back"
      end)
    end
  end)

  --- Give both regions a time to live, and switch it off in us.
  local function switch_ttl_off()
    regions.set_links("up", "us")
    alter("us", '{"ttl":"Last"}')
    wait_for_both({ "Last" }, {})
    alter("us", '{"ttl":null}')
  end

  it("have lost the time to live everywhere when a wait succeeds", function()
    switch_ttl_off()
    wait_for("us", "REGION WAIT Things", '],"done":true')
    assert.is_nil(regions.ask("eu", "DESCRIBE Things"):find "Last")
  end)

  it("have lost it too when the region that switched it off has left", function()
    switch_ttl_off()
    regions.ask("us", "DROP Things")
    wait_for("us", "DESCRIBE Things", "ResourceNotFoundException")
    assert.is_nil(regions.ask("eu", "DESCRIBE Things"):find "Last")
  end)
end)
