--- Two regions, one of which has a wrong clock.
local cluster = require "cluster"
local regions = require "regions"

---@param name string
---@param id integer
local function has(name, id) return regions.ask(name, 'GET Things {"Id":%d}', id) ~= "OK" end

--- Stop a region, and start it with its clock so far ahead.
---@param name string
---@param ahead_s integer
local function restart(name, ahead_s)
  cluster.stop(name)
  regions.set_clock(name, ahead_s)
  assert(regions.start_node(name))
end

describe("a region whose clock is ahead", function()
  before_each(function()
    regions.open { us = { "--partitions", "1" }, eu = { "--partitions", "1" } }
    regions.set_clock("us", 0)
    regions.set_clock("eu", 0)
    regions.start("--ttl-sweep-ms", "20")
    regions.ask("us", 'CREATE Things {"partition_key":"Id:N","ttl":"Until"}')
    regions.wait_for("us", "REGION ADD Things eu", "OK")
    regions.wait_for("eu", "DESCRIBE Things", '"global":{"state":"active"')
    regions.wait_for("us", ('PUT Things {"Id":1,"Until":%d}'):format(os.time() + 3600), "OK")
    regions.wait_for("eu", 'GET Things {"Id":1}', "Until")
  end)
  after_each(regions.close)

  it("stays in doubt through a cut and a restart, and expires again when the clocks agree", function()
    regions.set_clock("eu", 7200)
    regions.wait_for("eu", "STATS", "the last comparison with other regions disagreed")
    regions.set_links("cut", "eu")
    restart("eu", 7200)
    assert.matches('"clock_in_doubt":true.*other regions disagreed', (regions.ask("eu", "STATS")))
    regions.set_clock("eu", 0)
    regions.set_links("up", "eu")
    regions.wait_for("eu", "STATS", '"clock_in_doubt":false')
    regions.wait_for("eu", ('PUT Things {"Id":2,"Until":%d}'):format(os.time() - 60), "OK")
    cluster.wait_until("an item expires", function() return not has("eu", 2) end)
    assert.is_true(has("us", 1) and has("eu", 1))
  end)

  it("makes the other region report that its expiry is paused", function()
    local paused = '"clock_in_doubt":true.*"clock_problem":"expiry in global tables is paused'
    local function is_paused() return regions.ask("us", "STATS"):find(paused) end
    regions.set_clock("eu", 7200)
    cluster.wait_until("STATS shows the pause", is_paused)
    regions.set_clock("eu", 0)
    regions.wait_for("us", "STATS", '"clock_in_doubt":false')
  end)

  it("remembers a disagreement over a restart with --clock-settle-s 0", function()
    regions.set_clock("eu", 7200)
    regions.wait_for("eu", "STATS", "the last comparison with other regions disagreed")
    regions.set_links("cut", "eu")
    cluster.stop "eu"
    assert(regions.start_node("eu", "--clock-settle-s", "0"))
    assert.matches('"clock_in_doubt":true.*other regions disagreed', (regions.ask("eu", "STATS")))
    assert.is_true(has("eu", 1))
  end)

  it("waits for a comparison after a start, and cannot expire items in the other region", function()
    regions.set_links("cut", "eu")
    restart("eu", 7200)
    regions.wait_for("eu", "STATS", "the regions have not compared their clocks yet")
    assert.is_true(has("eu", 1))
    assert.are.equal("OK", (regions.ask("eu", "NODE CONFIRM CLOCK")))
    cluster.wait_until("the item expires", function() return not has("eu", 1) end)
    regions.ask("eu", 'PUT Things {"Id":2}')
    regions.set_links("up", "eu")
    regions.wait_for("us", 'GET Things {"Id":2}', "Id")
    assert.is_true(has("us", 1))
    cluster.wait_for("us", "another region expired items early")
    local said, code
    cluster.wait_until("verify names the item", function()
      said, code = regions.command("us", "verify", "Things")
      return said:find('{"Id":1}: missing in eu', 1, true), said
    end)
    assert.are.equal(1, code, said)
    cluster.says(said, "1 different")
    regions.set_clock("us", 7200)
    cluster.wait_until("it expires in its time", function() return not has("us", 1) end)
  end)

  --- Let eu expire the item behind a cut link, and correct its clock.
  local function expire_early()
    regions.set_links("cut", "eu")
    restart("eu", 7200)
    assert.are.equal("OK", (regions.ask("eu", "NODE CONFIRM CLOCK")))
    cluster.wait_until("the item expires", function() return not has("eu", 1) end)
    restart("eu", 0)
    assert.are.equal("OK", (regions.ask("eu", "NODE CONFIRM CLOCK")))
  end

  ---@param round_ms integer  between two times that us sends its kept items again
  local function restart_us(round_ms)
    cluster.stop "us"
    assert(regions.start_node("us", "--tombstone-round-ms", tostring(round_ms)))
  end

  it("makes a wait fail until it has the items again", function()
    restart_us(3600000)
    expire_early()
    regions.set_links("up", "eu")
    cluster.wait_until("the wait says why it fails", function()
      local said = regions.ask("us", "REGION WAIT Things 0")
      assert.is_true(not said:find('],"done":true', 1, true) or has("eu", 1), said)
      return said:find("has expired items early", 1, true) or has("eu", 1), said
    end)
    restart_us(100)
    local said, code = regions.command("us", "wait", "Things")
    assert.are.equal(0, code, said)
    assert.is_true(has("eu", 1))
  end)

  it("gets the items back from a region that leaves", function()
    expire_early()
    restart_us(3000)
    regions.ask("us", "DROP Things")
    regions.set_links("up", "eu")
    regions.wait_for("us", "DESCRIBE Things", "ResourceNotFoundException")
    assert.is_true(has("eu", 1))
  end)
end)

it("reports paused expiry in a region whose clock agrees with most others", function()
  regions.open { us = { "--partitions", "1" }, eu = { "--partitions", "1" }, ap = { "--partitions", "1" } }
  finally(regions.close)
  for _, name in ipairs { "us", "eu", "ap" } do regions.set_clock(name, 0) end
  regions.start()
  regions.ask("us", 'CREATE Things {"partition_key":"Id:N","ttl":"Until"}')
  regions.wait_for("us", "REGION ADD Things eu", "OK")
  regions.wait_for("eu", "DESCRIBE Things", '"global":{"state":"active"')
  regions.set_clock("eu", 7200)
  regions.wait_for("us", "STATS", "expiry in global tables is paused: the clocks of the regions differ")
  assert.matches('"clock_in_doubt":true', (regions.ask("us", "STATS")))
end)
