--- What one node promises of streams, expiry, backfills and tokens holds on three: at a follower, through failovers.
local cluster = require "cluster"
local http = require "ways.http"
local json = require "ways.json"
local trio = require "trio"

local must, says, fail_over = trio.must, cluster.says, trio.fail_over

local MODULES = {
  guarded = [[return { table = "Guarded", partition_key = "P:S", stream = "new_image",
    before_write = function(old, new)
      if new.Refuse then return nil, "no" end
      return new.Ignore and old or new
    end }]],
  codes = [[return { table = "Codes", partition_key = "P:S", ttl = "T", stream = "old_image",
    indexes = { ByMade = { partition_key = "Made:S", project = function(item) return { Made = item.P } end } },
    before_write = function(_, new) return new, "nobody deletes" end }]],
}

---@param name string
---@param view string?
local function create(name, view)
  local reply = trio.ask(('CREATE %s {"partition_key":"P:S","stream":"%s"}'):format(name, view or "new_and_old_images"))
  if reply.error then says(reply.error, "already exists") end
end

--- The next records of a TAIL, and the position behind them. More than `count` fail the test.
---@param tail trio.Connection
---@param count integer
---@return table[] records
---@return string position
local function take(tail, count)
  local records = {}
  while true do
    local kind, row = tail:line()
    assert(kind == "ROW" or kind == "END" and #records == count, row)
    if row.event then
      records[#records + 1] = row
    elseif #records >= count then
      assert.are.equal(count, #records)
      return records, row.position
    end
  end
end

--- All records after `from`, by key and in their order. They must be `count`, and the same on every node.
---@param name string
---@param count integer
---@param from string?
---@return table<string, table[]> records
---@return string position
local function read(name, count, from)
  local first, position
  for _, node in ipairs(trio.names) do
    local tail <close> = trio.send(node, ("TAIL %s FROM %s"):format(name, from or "oldest"))
    local by_key, records = {}
    records, position = take(tail, count)
    for _, record in ipairs(records) do
      by_key[record.keys.P] = by_key[record.keys.P] or {}
      table.insert(by_key[record.keys.P], record)
    end
    first = first or by_key
    assert.are.same(first, by_key)
  end
  return first, position
end

---@param i integer
---@return string
local function numbered(i)
  return ('{"P":"%d","N":%d}'):format(i, i)
end

---@param name string of a table or an index
---@param count integer
local function wait_for_count(name, count)
  for _, node in ipairs(trio.names) do
    trio.await(("%d in %s on %s"):format(count, name, node), function()
      return (trio.ask(("SCAN %s COUNT"):format(name), node).value or {}).count == count
    end)
  end
end

describe("on three nodes", function()
  local nodes
  lazy_setup(function() nodes = trio.open(MODULES, "--ttl-sweep-ms", "50") end)
  lazy_teardown(cluster.close)

  it("a stream tells insert, modify and remove in their order, in one shard, with what its view says", function()
    local views = { "keys_only", "new_image", "old_image", "new_and_old_images" }
    local function write(line)
      for _, view in ipairs(views) do must(line:format(view)) end
    end
    for _, view in ipairs(views) do create(view, view) end
    write 'UPDATE %s {"P":"a"} SET N = 1'
    fail_over "kill"
    write 'PUT %s {"P":"a"}'
    fail_over "stop"
    write 'DEL %s {"P":"a"}'
    local images = { { P = "a", N = 1 }, { P = "a" } }
    for _, view in ipairs(views) do
      local records = read(view, 3).a
      for i, event in ipairs { "insert", "modify", "remove" } do
        assert.are.same({ event, records[1].shard, view:find "new" and images[i], view:find "old" and images[i - 1] },
          { records[i].event, records[i].shard, records[i].new, records[i].old })
        assert(i == 1 or tonumber(records[i].sequence) > tonumber(records[i - 1].sequence))
      end
    end
  end)

  it("a stream has a record for each item that changes, in batches and transactions too, and for no other", function()
    create "Quiet"
    must 'PUT Quiet {"P":"a"}'
    must 'PUT Guarded {"P":"a"}'
    fail_over "kill"
    must 'PUT Quiet {"P":"a"}'
    must 'UPDATE Quiet {"P":"a"} REMOVE N'
    must 'DEL Quiet {"P":"none"}'
    says(trio.ask('PUT Quiet {"P":"a","N":1} IF N = 2').error, "ConditionalCheckFailed")
    says(trio.ask('PUT Guarded {"P":"a","Refuse":true}').error, "WriteRejected")
    must 'PUT Guarded {"P":"a","Ignore":true}'
    trio.await("the batch", function() return not must 'BATCH WRITE {"Quiet":{"put":[{"P":"a"},{"P":"b"}]}}' end)
    fail_over "stop"
    says(trio.ask('TRANSACT [{"put":"Quiet","item":{"P":"x"}},{"check":"Quiet","key":{"P":"a"},"if":"N = 2"}]').error,
      "TransactionCanceled")
    must 'TRANSACT [{"put":"Quiet","item":{"P":"a"}},{"put":"Quiet","item":{"P":"c"}}]'
    local records = read("Quiet", 3)
    assert.are.same({ 1, 1, 1 }, { #records.a, #records.b, #records.c })
    assert.are.same({ P = "a" }, read("Guarded", 1).a[1].new)
  end)

  it("a TAIL goes on through failovers and ends with its table, whose rest is read from a position", function()
    create "Live"
    local tail <close> = trio.send(trio.followers(), "TAIL Live")
    local _, beginning = take(tail, 0)
    for i = 1, 2 do
      fail_over "pause"
      must("PUT Live " .. numbered(i))
      assert.are.equal(i, take(tail, 1)[1].new.N)
    end
    trio.ask "DROP Live"
    assert.is_true(tail:reply().value.ended)
    assert.are.equal(2, read("Live", 2, beginning)["2"][1].new.N)
  end)

  it("a position or a shard iterator gives exactly what came after it, on every node", function()
    local function call_once(node, target, request)
      local api = http.connect(nodes[node].http:match "[^/]*$")
      local status, reply = api:send("DynamoDBStreams_20120810." .. target, json.write(request))
      api:close()
      assert(status == 200 or status == 503, reply.message)
      return status == 200 and reply
    end
    local function call(node, target, request)
      return trio.await(target, function() return call_once(node, target, request) end)
    end
    create "Resumed"
    must 'PUT Resumed {"P":"a","N":0}'
    local records, position = read("Resumed", 1)
    local arn = call("n1", "ListStreams", { TableName = "Resumed" }).Streams[1].StreamArn
    local shard = call("n2", "DescribeStream", { StreamArn = arn }).StreamDescription.Shards[records.a[1].shard + 1]
    local iterator = call("n3", "GetShardIterator",
      { StreamArn = arn, ShardId = shard.ShardId, ShardIteratorType = "LATEST" }).ShardIterator
    for i, node in ipairs(trio.names) do
      must(('PUT Resumed {"P":"a","N":%d}'):format(i))
      if i > 1 then fail_over "kill" end
      records, position = read("Resumed", 1, position)
      local page = call(node, "GetRecords", { ShardIterator = iterator })
      assert.are.same({ i, 1, tostring(i) },
        { records.a[1].new.N, #page.Records, page.Records[1].dynamodb.NewImage.N.N })
      iterator = page.NextShardIterator
    end
  end)

  it("a TAIL waits for a table and a position that its node does not have yet", function()
    create "Known"
    read("Known", 0)
    local late, positions = trio.followers(), {}
    cluster.stop(late)
    create "Unknown"
    for _, name in ipairs { "Known", "Unknown" } do
      must(("PUT %s %s"):format(name, numbered(1)))
      local tail <close> = trio.send(trio.leader(), ("TAIL %s FROM oldest"):format(name))
      positions[name] = select(2, take(tail, 1))
      must(("PUT %s %s"):format(name, numbered(2)))
    end
    local tails, others = {}, {}
    for _, node in ipairs(trio.names) do others[#others + 1] = node ~= late and node or nil end
    trio.pause(others[1], function()
      trio.pause(others[2], function()
        trio.start(late)
        for name, position in pairs(positions) do
          tails[name] = trio.send(late, ("PING\nTAIL %s FROM %s"):format(name, position))
          tails[name]:reply()
        end
      end)
    end)
    for _, connection in pairs(tails) do
      local tail <close> = connection
      assert.are.equal(2, take(tail, 1)[1].new.N)
    end
  end)

  it("a TAIL says what is wrong", function()
    create "Renewed"
    local _, position = read("Renewed", 0)
    must 'ALTER Renewed {"stream":null}'
    fail_over "stop"
    says(trio.ask("TAIL Nothing").error, "Table: Nothing not found")
    says(trio.ask("TAIL Guarded FROM yesterday").error, "expected oldest, latest or a position")
    fail_over "stop"
    local node = trio.followers()
    says(trio.ask("TAIL Guarded FROM " .. position, node).error, "the position is of another stream")
    says(trio.ask("TAIL Renewed", node).error, "has no stream")
  end)

  it("what has expired goes once, with its index entries and against before_write; all else stays", function()
    local now = os.time()
    for key, time in pairs { text = '"1"', ancient = 1, later = now + 3600 } do
      must(('PUT Codes {"P":"%s","T":%s} RAW'):format(key, time))
    end
    must(('UPDATE Codes {"P":"later"} SET T = %d'):format(now + 7200))
    for i = 1, 60 do -- a repeated PUT would bring it back
      must(('TRANSACT TOKEN "code-%d" [{"put":"Codes","item":{"P":"%d","T":%d}}]'):format(i, i, now + i % 4))
    end
    fail_over "kill"
    fail_over "pause"
    wait_for_count("Codes", 3)
    wait_for_count("Codes/ByMade", 3)
    local records = read("Codes", 4 + 2 * 60)
    for i = 1, 60 do
      local last = records[tostring(i)][2]
      assert.are.same({ "remove", "expiry" }, { last.event, last.by })
      assert(last.at >= last.old.T)
    end
  end)

  it("a new index and new expiries are filled to their end", function()
    create "Filled"
    trio.put("Filled", 1, 4000, function(i)
      return ('{"P":"%d","N":%d,"T":%d}'):format(i, i, os.time() + (i % 2 == 0 and -10 or 3600))
    end)
    must 'ALTER Filled {"indexes":{"ByN":{"partition_key":"N:N"}}}'
    fail_over "kill"
    must 'ALTER Filled {"ttl":"T"}'
    fail_over "kill"
    wait_for_count("Filled", 2000)
    wait_for_count("Filled/ByN", 2000)
    for _, node in ipairs(trio.names) do assert.are.same({}, must("CHECK", node).faults) end
  end)

  it("a transaction with a token runs once, and the token of a cancelled one stays free", function()
    local add = 'TRANSACT TOKEN "%s" [{"update":"Sums","key":{"P":"a"},"set":"ADD N %d","if":"N >= %d"}]'
    create "Sums"
    must 'PUT Sums {"P":"a","N":0}'
    says(trio.ask(add:format("second", 10, 1)).error, "TransactionCanceled")
    must(add:format("first", 1, 0))
    for _, how in ipairs { "kill", "stop" } do
      fail_over(how)
      must(add:format("first", 1, 0))
      must(add:format("second", 10, 1))
      says(trio.ask(add:format("first", 2, 0)).error, "IdempotentParameterMismatch")
    end
    assert.are.equal(11, must('GET Sums {"P":"a"} CONSISTENT').N)
    assert.are.equal(11, read("Sums", 3).a[3].new.N)
  end)
end)

describe("on three nodes that keep records for a second", function()
  lazy_setup(function() trio.open({}, "--stream-retention-ms", "1000") end)
  lazy_teardown(cluster.close)

  it("the next leader trims, and every node says that a position is too old", function()
    create "Brief"
    for i, how in ipairs { "kill", "stop" } do
      local _, position = read("Brief", 0)
      must("PUT Brief " .. numbered(i))
      fail_over(how)
      for _, node in ipairs(trio.names) do
        local line = ("TAIL Brief FROM %s\n"):format(position) -- the empty line ends one that is not refused
        says(trio.await("trimming", function() return trio.ask(line, node).error end), "TrimmedDataAccess")
      end
    end
  end)
end)
