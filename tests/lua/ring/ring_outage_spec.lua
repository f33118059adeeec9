--- Six real nodes of a ring lose two, and so some groups lose their majority. Only requests for their partitions fail.
local cluster = require "cluster"
local json = require "ways.json"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"

local must, says = ring.must, cluster.says
local PARTITIONS, ZONES = 16, { "a", "b", "c", "a", "b", "c" }
local nodes, layout
---@type table<integer, string> a key of Things for each partition
local keys

---@param at string
---@param format string
---@param ... any
---@return string last
---@return string[] rows
local function ask(at, format, ...)
  local client <close> = line_client.connect(nodes[at].address)
  return client:send(format, ...):reply()
end

local function find_keys()
  local found, i = 0, 0
  keys = {}
  while found < PARTITIONS do
    i = i + 1
    local partition = tonumber(ask("n1", 'RING WHERE Things {"P":"k%d"}', i):match '"partition":(%d+)')
    found = found + (keys[partition] and 0 or 1)
    keys[partition] = "k" .. i
  end
end

---@class Outage
---@field names string[] the two nodes that are down, sorted
---@field others string[] the nodes that are up
---@field lost integer[] the partitions without a majority
---@field kept integer[] the others
---@field error? string how the errors for the lost partitions end

---@param a string
---@param b string
---@return Outage
local function outage_of(a, b)
  local outage = { names = { a, b }, others = {}, lost = {}, kept = {} }
  for _, group in ipairs(layout.groups) do
    local down = 0
    for _, name in ipairs { group.leader, table.unpack(group.followers) } do
      down = down + ((name == a or name == b) and 1 or 0)
    end
    local list = down == 2 and outage.lost or outage.kept
    table.move(group.partitions, 1, #group.partitions, #list + 1, list)
  end
  for i = 1, #ZONES do
    if "n" .. i ~= a and "n" .. i ~= b then table.insert(outage.others, "n" .. i) end
  end
  table.sort(outage.lost)
  return outage
end

--- Partition 0 is the meta group's.
---@param loses_meta_group boolean
---@return Outage
local function choose_outage(loses_meta_group)
  local outage
  layout = ring.wait_for_balance("n1", #ZONES)
  for a = 1, #ZONES do
    for b = a + 1, #ZONES do
      local one = outage_of("n" .. a, "n" .. b)
      if one.lost[1] and one.kept[1] and (one.lost[1] == 0) == loses_meta_group then outage = outage or one end
    end
  end
  return (assert(outage))
end

--- Kill two nodes, and wait until all others report it.
---@param loses_meta_group boolean
---@return Outage
local function cause_outage(loses_meta_group)
  local outage = choose_outage(loses_meta_group)
  for _, name in ipairs(outage.names) do cluster.kill(name) end
  outage.error = ("has no leader: %s are missing"):format(table.concat(outage.names, ", "))
  for _, at in ipairs(outage.others) do
    for _, partition in ipairs(outage.lost) do
      cluster.wait_until(at .. " names the missing nodes", function()
        local said = ask(at, 'GET Things {"P":"%s"} CONSISTENT', keys[partition])
        return said == ("ERR ServiceUnavailable partition %d %s"):format(partition, outage.error), said
      end)
    end
  end
  return outage
end

---@param partitions integer[]
---@param format string with a place for the key
---@return string[] sorted
local function each_key(partitions, format)
  local list = {}
  for i, partition in ipairs(partitions) do list[i] = format:format(keys[partition]) end
  table.sort(list)
  return list
end

---@param text string
---@return string[] sorted
local function keys_in(text)
  local list = {}
  for key in text:gmatch '"P":"(.-)"' do list[#list + 1] = key end
  table.sort(list)
  return list
end

---@param at string
---@param outage Outage
local function expect_single_requests(at, outage)
  for _, partition in ipairs(outage.kept) do
    must(at, ('PUT Things {"P":"%s","V":"%s"}'):format(keys[partition], at))
    says(must(at, ('GET Things {"P":"%s"} CONSISTENT'):format(keys[partition])), json.quote(at))
  end
  for _, partition in ipairs(outage.lost) do
    assert.are.equal(("ERR ServiceUnavailable partition %d %s"):format(partition, outage.error),
      (ask(at, 'PUT Things {"P":"%s","V":"refused"}', keys[partition])))
  end
end

--- On a busy machine, a group that has its majority may be electing a leader, and so be unprocessed too.
---@param at string
---@param outage Outage
local function expect_batches(at, outage)
  local lost, kept = each_key(outage.lost, "%s"), each_key(outage.kept, "%s")
  local function expect_unprocessed(request)
    local last, rows
    cluster.wait_until("only the lost partitions are unprocessed", function()
      last, rows = ask(at, "%s", request)
      return table.concat(keys_in(last:match '"unprocessed":.*' or ""), " ") == table.concat(lost, " "), last
    end)
    return keys_in(table.concat(rows))
  end
  local function list(partitions, format) return table.concat(each_key(partitions, format), ",") end
  local refused = list(outage.lost, '{"P":"%s","V":"refused"}')
  expect_unprocessed(('BATCH WRITE {"Things":{"put":[%s,%s]}}'):format(refused, list(outage.kept, '{"P":"%s"}')))
  local all = list(outage.lost, '{"P":"%s"}') .. "," .. list(outage.kept, '{"P":"%s"}')
  assert.are.same(kept, expect_unprocessed(('BATCH GET {"Things":[%s]} CONSISTENT'):format(all)))
  says(ask(at, 'BATCH WRITE {"Things":{"put":[%s]}}', refused), outage.error)
end

--- The replica that is left of a group may still answer eventual reads.
---@param at string
---@param outage Outage
local function expect_scans(at, outage)
  for _, request in ipairs { "SCAN Things CONSISTENT", "COUNT Things CONSISTENT" } do
    says(ask(at, request), outage.error)
  end
  local count, after, last, rows = 0, nil
  repeat
    last, rows = ask(at, "SCAN Things LIMIT 3%s", after and " AFTER " .. after or "")
    count, after = count + #rows, last:match '"next":(%b{})'
  until not after
  if count ~= PARTITIONS then says(last, outage.error) end
end

---@param outage Outage
local function expect_only_its_partitions_to_fail(outage)
  for _, at in ipairs(outage.others) do
    expect_single_requests(at, outage)
    expect_batches(at, outage)
    expect_scans(at, outage)
  end
end

--- While both nodes are paused, a write to a lost partition cannot succeed, so the next one must not be done yet.
local function expect_a_pipeline_to_wait()
  local outage = choose_outage(false)
  local at, pids = outage.others[1], nodes[outage.names[1]].pid .. " " .. nodes[outage.names[2]].pid
  local client <close> = line_client.connect(nodes[at].address)
  local later = keys[outage.kept[1]]
  for _, group in ipairs(layout.groups) do
    local is_paused = group.leader == outage.names[1] or group.leader == outage.names[2]
    for _, partition in ipairs(is_paused and {} or outage.kept) do
      if partition == group.partitions[1] then later = keys[partition] end
    end
  end
  server.pause(pids)
  client:send('PUT Things {"P":"%s","V":1}\nPUT Things {"P":"%s","V":"later"}', keys[outage.lost[1]], later)
  server.execute "sleep 0.3"
  local seen = nodes[at]:shell("-c", ('GET Things {"P":"%s"} CONSISTENT'):format(later))
  server.execute("kill -CONT " .. pids)
  assert.is_false(client:reply() == "OK" and seen:find "later" ~= nil, "a write has overtaken an earlier one")
  assert.is_string((client:reply()))
end

---@param outage Outage
local function expect_recovery(outage)
  for _, name in ipairs(outage.names) do ring.start(name) end
  for _, at in ipairs { outage.names[1], outage.others[1] } do
    local said = must(at, "SCAN Things CONSISTENT")
    assert.are.equal(PARTITIONS, #keys_in(said), said)
    assert.is_nil(said:find "refused", said)
  end
end

describe("a ring in which a group has no majority #long", function()
  before_each(function()
    nodes = select(2, ring.open("--election-timeout-ms", "1000", "--partitions", tostring(PARTITIONS),
      "--drain-timeout", "600"))
    ring.start("n1", "--zone", "a", "--ring", "--bootstrap-expect", "1")
    for i = 2, #ZONES do ring.start("n" .. i, "--zone", ZONES[i]) end
    ring.wait_for_balance("n1", #ZONES)
    must("n1", 'CREATE Things {"partition_key":"P:S"}')
    find_keys()
    for _, key in pairs(keys) do must("n1", ('PUT Things {"P":"%s"}'):format(key)) end
  end)
  after_each(ring.close)

  it("keeps a pipeline's order, fails only the requests for its partitions, and names the missing nodes", function()
    expect_a_pipeline_to_wait()
    local outage = cause_outage(false)
    expect_only_its_partitions_to_fail(outage)
    expect_recovery(outage)
    for _, name in ipairs(outage.others) do -- none waits for its links to the groups that it leads
      server.execute("kill " .. nodes[name].pid)
      assert.are.equal(0, cluster.wait_for_end(name))
    end
  end)

  it("serves the other partitions while that is the meta group, also at a node that restarts", function()
    local outage = cause_outage(true)
    expect_only_its_partitions_to_fail(outage)
    for _, at in ipairs(outage.others) do
      says(ask(at, 'CREATE Others {"partition_key":"P:S"}'), table.concat(outage.names, ", ") .. " are missing")
      says(must(at, "TABLES"), '"Things"')
      says(server.execute("curl -s --noproxy '*' --max-time 60 -H 'X-Amz-Target: DynamoDB_20120810.ListTables' " ..
        "-H 'Content-Type: application/x-amz-json-1.0' -H 'X-Amz-Date: 20260101T000000Z' -H 'Authorization: " ..
        "AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0' " ..
        "-d '{}' " .. nodes[at].http), '{"TableNames":["Things"]}')
    end
    local restarted = outage.others[#outage.others]
    cluster.kill(restarted)
    ring.start(restarted)
    for _, partition in ipairs(outage.kept) do
      must(restarted, ('PUT Things {"P":"%s","V":2}'):format(keys[partition]))
    end
    expect_recovery(outage)
    must(restarted, 'CREATE Others {"partition_key":"P:S"}')
  end)
end)
