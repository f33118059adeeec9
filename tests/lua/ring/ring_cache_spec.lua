--- A cache in front of a ring with several groups sends misses and writes to the leader of the key's group.
local cluster = require "cluster"
local http = require "socket.http"
local line_client = require "line_client"
local ltn12 = require "ltn12"
local ring = require "ring"
local server = require "server"

local BURST = 5

describe("a cache in front of a ring with several groups", function()
  local nodes, cache, client
  local serial = 0

  setup(function()
    local folder
    folder, nodes = ring.open()
    ring.start_in_zones(4)
    ring.wait_for_balance("n1", 4)
    ring.must("n1", 'CREATE Things {"partition_key":"P:S","sort_key":"S:N"}')
    ring.must("n1", "RING PAUSE")
    local urls, lines = {}, {}
    for i = 1, 4 do urls[i], lines[i] = nodes["n" .. i].http, nodes["n" .. i].address end
    cache = assert(server.start_cache(folder .. "/cache.log",
      { http = table.concat(urls, ","), address = table.concat(lines, ",") }, "--io-threads", "1"))
    client = line_client.connect(cache.address)
  end)

  teardown(function()
    client:close()
    local code = cache:stop()
    ring.close()
    assert.are.equal(0, code)
  end)

  ---@return string name of the key's leader, which is up
  local function leader_of(key)
    local leader
    cluster.wait_until(key .. " has a leader", function()
      leader = nodes.n1:shell("-c", ('RING WHERE Things {"P":"%s","S":0}'):format(key)):match '"leader":"(.-)"'
      return leader and not nodes[leader].down
    end)
    return leader
  end

  ---@return string key whose leader is not the cache's first address
  local function key_led_elsewhere()
    repeat serial = serial + 1 until leader_of("k" .. serial) ~= "n1"
    return "k" .. serial
  end

  local function count(name, operation)
    local sum = 0
    for _, row in ipairs(cluster.ask(name, "METRICS").requests) do
      for _, number in pairs(row.operation == operation and row.outcomes or {}) do sum = sum + number end
    end
    return sum
  end

  ---@param operation string as the origin counts it
  ---@param key string
  ---@param send fun(key: string, number: integer)
  local function expect_at_leader(operation, key, send)
    cluster.wait_until(operation .. " goes to the leader", function()
      local leader = leader_of(key)
      local before = count(leader, operation)
      for _ = 1, BURST do
        serial = serial + 1
        send(key, serial)
      end
      return count(leader, operation) - before >= BURST
    end)
  end

  local function get(key, number) client:ask('GET Things {"P":"%s","S":%d}', key, number) end
  local function put(key, number) client:ask('PUT Things {"P":"%s","S":%d}', key, number) end

  it("sends the misses of gets and queries there", function()
    expect_at_leader("GetItem", key_led_elsewhere(), get)
    expect_at_leader("QUERY", key_led_elsewhere(), function(key, number)
      client:ask('QUERY Things WHERE P = "%s" AND S > %d', key, number)
    end)
  end)

  it("sends the writes of both protocols there", function()
    expect_at_leader("PUT", key_led_elsewhere(), put)
    expect_at_leader("PutItem", key_led_elsewhere(), function(key, number)
      local body = ('{"TableName":"Things","Item":{"P":{"S":"%s"},"S":{"N":"%d"}}}'):format(key, number)
      local _, status = http.request { url = cache.http .. "/", method = "POST", source = ltn12.source.string(body),
        headers = { ["content-length"] = #body, ["x-amz-target"] = "DynamoDB_20120810.PutItem",
          ["content-type"] = "application/x-amz-json-1.0", ["x-amz-date"] = os.date "!%Y%m%dT%H%M%SZ",
          authorization = "AWS4-HMAC-SHA256 Credential=any/20260101/us-east-1/dynamodb/aws4_request, " ..
            "SignedHeaders=host, Signature=0" } }
      assert.is_true(status == 200 or status >= 500, tostring(status))
    end)
  end)

  it("follows a new leader", function()
    local key = key_led_elsewhere()
    expect_at_leader("PUT", key, put)
    local old = leader_of(key)
    if old ~= "n1" then cluster.kill(old) end -- n1 is asked for the leaders
    expect_at_leader("PUT", key, put)
    expect_at_leader("GetItem", key, get)
  end)
end)
