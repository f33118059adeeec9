--- What regions send each other over a slow link, and while nobody writes.
local cluster = require "cluster"
local regions = require "regions"
local socket = require "socket"

local ask, wait_for = regions.ask, regions.wait_for
local PREVIOUS = os.getenv "PL_PREVIOUS"

local function share(...)
  for _, name in ipairs { ... } do
    for _, region in ipairs { "us", "eu" } do
      wait_for(region, ('CREATE %s {"partition_key":"Id:N","stream":"new_and_old_images","regions":["us","eu"]}')
        :format(name), "OK")
    end
  end
  for _, name in ipairs { ... } do
    for _, region in ipairs { "us", "eu" } do wait_for(region, ("REGION WAIT %s 1"):format(name), '],"done":true') end
  end
end

-- Returns the bytes of the items.
local function write_backlog(region, count, bytes)
  for id = 1, count do assert.are.equal("OK", ask(region, 'PUT Docs {"Id":%d,"Text":"%s"}', id, ("x"):rep(bytes))) end
  return count * bytes
end

local function count_docs(region) return tonumber(ask(region, "COUNT Docs"):match '"count":(%d+)') end

describe("the link between two regions #direct", function()
  before_each(function() regions.open { us = {}, eu = {} } end)
  after_each(regions.close)

  it("carries almost nothing for idle tables, which still pass on writes and settings", function()
    regions.start()
    share("First", "Second", "Third", "Fourth")
    cluster.wait_until("the link carries less than 600 bytes a second", function()
      local before = regions.carried()
      socket.sleep(3)
      return regions.carried() - before < 3 * 600, regions.carried() - before
    end)
    assert.are.equal("OK", ask("us", 'PUT Second {"Id":1}'))
    wait_for("eu", 'GET Second {"Id":1}', 'OK {"Id":1}')
    wait_for("us", "REGION WAIT Second 1", '],"done":true')
    wait_for("eu", "REGION WAIT Second 1", '],"done":true')
    assert.matches("^OK", (ask("eu", 'ALTER Third {"ttl":"Until"}')))
    wait_for("us", "DESCRIBE Third", "Until")
  end)

  it("carries each large item once, and lets another table's write pass them #long", function()
    regions.start()
    share("Docs", "Users")
    regions.limit(250000)
    regions.delay(25)
    local before = regions.carried()
    local bytes = write_backlog("us", 16, 300000)
    assert.are.equal("OK", ask("us", 'PUT Users {"Id":1}'))
    wait_for("eu", 'GET Users {"Id":1}', 'OK {"Id":1}')
    assert.is_true(count_docs "eu" < 12)
    wait_for("eu", "COUNT Docs", '"count":16,')
    assert.is_true(regions.carried() - before < bytes * 1.15, regions.carried() - before)
  end)

  it("refuses a malformed poll", function()
    regions.start()
    share "Docs"
    assert.matches("^ERR ", (ask("us", 'REGION NEWS Docs {"from":"eu","to":"us","arcs":64,"after":[1]}')))
    assert.matches("^ERR ", (ask("us", 'REGION NEWS None {"from":"eu","to":"us"}')))
  end)

  if not PREVIOUS then return end

  it("carries large items both ways if one region runs the previous release #long", function()
    regions.programs.eu = PREVIOUS
    regions.start()
    share("Docs", "Users")
    regions.limit(1000000)
    write_backlog("us", 10, 300000)
    wait_for("eu", "COUNT Docs", '"count":10,')
    write_backlog("eu", 20, 300000)
    wait_for("us", "COUNT Docs", '"count":20,')
    wait_for("eu", "REGION WAIT Docs 1", '],"done":true')
  end)
end)
