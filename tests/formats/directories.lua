--- The data directories that each format has an example of: how one is made, and what is asked of it afterwards.
-- `make(stage)` leaves the directory behind. `ask(say)` is written down, and asked again of every later version:
-- `say(question)`, `say.at(ms)` for a server at that time, `say.await(question, pattern)` for work in the background;
-- questions return the answer's lines. What `make` returns is given to `ask`. `format` is 2 unless it is given, and
-- `scripts` names another folder of modules. With `is_cluster`, the stage has three nodes, and a backup is kept too.
local cluster = require "cluster"
local recovery = require "recovery"
local regions = require "regions"
local server = require "server"
local surroundings = require "surroundings"

local BEGIN_MS = 1767225600000 -- 2026-01-01
local AFTER_ALL_FILES_MS = 4102444800000 -- a RELOAD compares the times of files with the clock
local MINUTE_MS, HOUR_MS = 60 * 1000, 60 * 60 * 1000

-- Asks each line of a text, none of which may be refused. One that begins with a bracket or a quote goes on with the
-- line above.
local function all(ask, text)
  for question in text:gsub('\n%s*([%[{"])', "%1"):gmatch "%S[^\n]*" do
    local answer = ask(question)
    assert(not answer[#answer]:match "^ERR" and not answer[#answer]:match "^4", question .. "\n" .. answer[#answer])
  end
end

local function tell(stage, questions)
  all(function(question) return stage:ask(question) end, questions)
end

-- ---- a table that most of them have ---------------------------------------------------------------------

local THINGS = [[
  CREATE Things {"partition_key":"P:S","sort_key":"K:N","stream":"new_and_old_images",
    "indexes":{"ByColour":{"partition_key":"Colour:S","sort_key":"K:N","project":["Size"]},
    "Near":{"sort_key":"Size:N","project":"keys_only"}}}
]]

local COLOURS = { "red", "green", "blue" }

local function thing(k)
  return ('{"P":"p%d","K":%d,"Colour":"%s","Size":%d}'):format(k % 5, k, COLOURS[k % 3 + 1], k * 7 % 11)
end

local function put_things(stage, from, to)
  for k = from, to do tell(stage, "PUT Things " .. thing(k)) end
end

local LOOK = [[
  DESCRIBE Things
  SCAN Things
  QUERY Things WHERE P = "p2" AND K > 3 DESC
  QUERY Things/ByColour WHERE Colour = "red"
  QUERY Things/Near WHERE P = "p1"
  COUNT Things/ByColour
  TAIL Things FROM oldest
]]

--- Looks at Things, writes on, and looks again, also after a restart.
local function go_on(say)
  say "check"
  say.at(BEGIN_MS + HOUR_MS)
  all(say, LOOK)
  all(say, [[
    PUT Things {"P":"p1","K":1,"Colour":"black","Size":3} RETURN ALL_OLD
    PUT Things {"P":"new","K":-1.5,"Colour":"red","Size":0}
    UPDATE Things {"P":"p2","K":2} SET Colour = "red", Size = Size + 1 RETURN ALL_NEW
    DEL Things {"P":"p3","K":3} RETURN ALL_OLD
    TRANSACT [{"put":"Things","item":{"P":"p4","K":1000,"Colour":"red","Size":1}},
      {"delete":"Things","key":{"P":"p4","K":4}},
      {"update":"Things","key":{"P":"p0","K":5},"set":"REMOVE Colour","if":"Colour = \"blue\""}]
  ]])
  all(say, LOOK)
  say "check"
  say.at(BEGIN_MS + 2 * HOUR_MS)
  all(say, LOOK)
end

-- Items, a function index, a trigger's progress and a dead letter.
local function fill(stage)
  tell(stage, THINGS)
  put_things(stage, 1, 8)
  tell(stage, 'PUT Orders {"Shop":"s","Number":1,"Customer":"c","Price":2,"Count":3,"Flaw":"hasty"}')
  for _, question in ipairs { "COUNT Told", "DEADLETTERS Orders/hasty" } do
    stage:await(question, function(answer) return answer[#answer]:match '"count":1' end)
  end
end

local function fill_cluster(stage)
  stage:serve(BEGIN_MS, "--name", "n1")
  -- Only a voter that has the whole log can lead.
  local function lead_in_turn()
    for _, name in ipairs { "n2", "n3", "n1" } do
      local function is_ok(answer) return answer[1]:match "^OK" end
      assert(is_ok(stage:await("NODE LEAD " .. name, is_ok)))
    end
  end
  lead_in_turn()
  fill(stage)
  lead_in_turn()
end

local JOIN = ('CALL join {"password":"tea"} PUBLIC "192.0.2.1" 0 "" TOKEN "%s"'):format(("k"):rep(32))

local function look_at_nulls(say)
  say "check"
  say.at(BEGIN_MS + MINUTE_MS)
  all(say, [[
    SEARCH Docs/Near [1] WHERE attribute_not_exists(A)
    DEL Docs {"Id":"a"}
    UPDATE Docs {"Id":"b"} SET A = "x"
    SEARCH Docs/Near [1]
    SCAN Docs/ByA
    DESCRIBE Docs
    check
  ]])
end

-- CHECK puts the records of the features into the store, and RAW writes them again, into the journal.
local function write_upper_features(stage)
  stage:serve(BEGIN_MS, "--partitions", "2")
  tell(stage, 'PUT Orders {"Id":"a"}\nCHECK\nPUT Orders {"Id":"b"} RAW')
end

local function look_at_upper_features(say)
  say.at(BEGIN_MS + MINUTE_MS)
  all(say, "DESCRIBE Orders\nSCAN Orders\nRELOAD CHECK\ncheck")
end

local function look_at_filled(say)
  say.at(BEGIN_MS + MINUTE_MS)
  say.await("COUNT Things CONSISTENT", '"count":8,')
  all(say, LOOK .. [[
    SCAN Orders/ByCustomer
    DEADLETTERS Orders/hasty
    PUT Orders {"Shop":"s","Number":2,"Customer":"c","Price":1,"Count":1}
  ]])
  say.await("SCAN Told", '"count":3,')
  say "check"
end

-- ---- features -------------------------------------------------------------------------------------------

local CALL = 'CALL note {"Id":1} TOKEN "first"'

local function use_features(stage, ...)
  stage:serve(BEGIN_MS + 29 * MINUTE_MS, "--partitions", "1", ...)
  stage:await("STATS", function(answer) return answer[1]:match '"next_at"' end)
  tell(stage, 'PUT Notes {"Id":0} RAW\n' .. CALL)
  stage:await("STATS Notes", function(answer) return select(2, answer[1]:gsub('"lag_records":0', "")) == 2 end)
end

-- The job makes up its missed run, the token gives its first result, and no trigger runs twice.
local function look_at_features(say)
  say.at(BEGIN_MS + 31 * MINUTE_MS)
  say.await("SCAN Tallies CONSISTENT", '"count":4,')
  all(say, CALL .. '\nDESCRIBE Notes\nTAIL Notes FROM oldest\nCALL note {"Id":2}')
  say.await("SCAN Tallies FILTER Times = 2", '"count":3,')
  say "check"
end

-- ---- a ring ---------------------------------------------------------------------------------------------

local function await(stage, question, pattern)
  local function is_it(answer) return answer[#answer]:match(pattern) end
  assert(is_it(stage:await(question, is_it)), question .. " never showed " .. pattern)
end

--- Keys of Things by the number of their group. An index key with the same value has the same group.
local function keys_by_group(stage)
  local keys = { [0] = {}, {}, {}, {} }
  for i = 1, 40 do
    local group = stage:ask(('RING WHERE Things {"P":"p%d","K":0}'):format(i))[1]:match '"group":"g(%d)"'
    table.insert(keys[tonumber(group)], "p" .. i)
  end
  return keys
end

local function transaction(k, ...)
  local puts = {}
  for i, key in ipairs { ... } do
    puts[i] = ('{"put":"Things","item":{"P":"%s","K":%d,"Colour":"red","Size":%d}}'):format(key, k, i)
  end
  return ("TRANSACT [%s]"):format(table.concat(puts, ","))
end

local function found_ring(stage)
  stage:serve(BEGIN_MS, "--peer", "127.0.0.1:0", "--ring", "--bootstrap-expect", "1", "--voters", "1", "--groups", "4",
    "--partitions", "8")
  await(stage, "RING", '"g3".*"balanced":true')
  tell(stage, "RING PAUSE")
end

--- The disk of g3 hangs, and then the node is killed. It leaves a committed transaction that no group has applied,
-- one that is prepared but has not committed, and queued index entries.
local function interrupt_ring(stage)
  found_ring(stage)
  fill(stage)
  local keys = keys_by_group(stage)
  tell(stage, transaction(100, keys[0][1], keys[1][1], keys[2][1], keys[3][1]))
  await(stage, "STATS", '"index_queued":0,.*"locks":0,.*"unresolved_commits":0')
  server.execute "sleep 1" -- until g3 has synced the end of that

  stage:hang_at_sync(3, 2) -- it coordinates: its first sync is for its locks, and the second for the commit
  local _ <close> = stage:begin(transaction(101, keys[3][1], keys[1][1], keys[2][1]))
  await(stage, "STATS", '"locks":3,')
  for k = 102, 103 do
    tell(stage, ('PUT Things {"P":"%s","K":%d,"Colour":"%s","Size":1}'):format(keys[0][1], k, keys[3][1]))
  end
  local _ <close> = stage:begin(transaction(104, keys[0][2], keys[3][2]))
  await(stage, "STATS", '"index_queued":2,.*"locks":[45],')
  stage:kill()
  return keys
end

local function look_at_ring(say, keys)
  local function look(count, questions)
    say.await("COUNT Things CONSISTENT", ('"count":%d,'):format(count))
    say.await("SCAN Things/ByColour", ('"count":%d,'):format(count))
    all(say, questions)
  end
  say.at(BEGIN_MS + MINUTE_MS, "--voters", "1", "--groups", "4")
  look(8 + 4 + 3 + 2, LOOK)
  for _, question in ipairs { "SCAN Orders/ByCustomer", "SCAN Told", "DEADLETTERS Orders/hasty" } do
    say.await(question, '"count":1')
  end
  say.await(transaction(101, keys[1][1], keys[2][1], keys[3][1]), "^OK") -- no lock is left
  say.await(transaction(104, keys[0][2], keys[3][2]), "^OK")
  -- Each attempt of a transaction draws sequence numbers, so those of the last two vary.
  look(8 + 4 + 3 + 2 + 2, (LOOK:gsub("  TAIL[^\n]*\n", "")))
  say.await("CHECK", '"locks":0,"commits":0,"queued_entries":0,"fault_count":0')
end

--- The disk of g3 hangs, and then the node is killed. One queue has its only entry in its head, and another has two.
local function interrupt_deliveries(stage)
  found_ring(stage)
  tell(stage, THINGS)
  local keys = keys_by_group(stage)
  server.execute "sleep 1" -- until g3 has synced the end of that
  stage:hang_at_sync(3, 1)
  local _ <close> = stage:begin(('PUT Things {"P":"%s","K":0}'):format(keys[3][1]))
  for k, key in ipairs { keys[0][1], keys[1][1], keys[1][1] } do
    tell(stage, ('PUT Things {"P":"%s","K":%d,"Colour":"%s","Size":1}'):format(key, k, keys[3][1]))
  end
  await(stage, "STATS", '"index_queued":3,')
  stage:kill()
end

local function look_at_deliveries(say)
  say "check"
  say.at(BEGIN_MS + MINUTE_MS, "--voters", "1", "--groups", "4")
  say.await("SCAN Things/ByColour", '"count":3,')
  say.await("CHECK", '"queued_entries":0,"fault_count":0')
end

local function addition(k, amount, ...)
  local updates = {}
  for i, key in ipairs { ... } do
    updates[i] = ('{"update":"Things","key":{"P":"%s","K":%d},"set":"ADD N %d"}'):format(key, k, amount)
  end
  return ("TRANSACT [%s]"):format(table.concat(updates, ","))
end

--- Two transactions share the lock of an item in g1 when the node is killed, and only the first has committed. A third
-- has changed the item since they were prepared.
local function interrupt_additions(stage)
  found_ring(stage)
  tell(stage, 'CREATE Things {"partition_key":"P:S","sort_key":"K:N"}')
  local keys = keys_by_group(stage)
  local hot = keys[1][1]
  for _ = 1, 100 do -- contention enables the feature
    local client <close> = stage:begin(("#1 " .. addition(0, 1, keys[2][1], hot)):rep(50, "\n"))
    for _ = 1, 50 do assert(client:reply():match "^#1 OK") end
    if stage:ask "STATS"[1]:match '"shared_adds":[1-9]' then break end
  end
  tell(stage, addition(1, 1, keys[3][1], hot))
  await(stage, "STATS", '"locks":0,.*"unresolved_commits":0')
  server.execute "sleep 1" -- until g3 has synced the end of that

  stage:hang_at_sync(3, 2)
  local _ <close> = stage:begin(addition(1, 10, keys[3][1], hot))
  await(stage, "STATS", '"locks":2,.*"unresolved_commits":1')
  local _ <close> = stage:begin(addition(1, 100, keys[0][1], hot, keys[3][1]))
  await(stage, "STATS", '"locks":[45],')
  tell(stage, addition(1, 1000, keys[2][1], hot))
  stage:kill()
  return keys
end

local function look_at_additions(say, keys)
  local hot = ('Things {"P":"%s","K":1}'):format(keys[1][1])
  say "check"
  say.at(BEGIN_MS + MINUTE_MS, "--voters", "1", "--groups", "4")
  say.await("GET " .. hot .. " CONSISTENT", '"N":1011,')
  say.await("UPDATE " .. hot .. " SET Seen = true", "^OK") -- no lock is left
  say.await("CHECK", '"locks":0,"commits":0,"queued_entries":0,"fault_count":0')
  say "SCAN Things CONSISTENT"
end

local function use_tokens(say, key)
  for i = 1, 6 do
    say(('TRANSACT TOKEN "t%d" [{"update":"Things","key":{"P":"%s","K":1},"set":"ADD N 1"}]'):format(i, key))
  end
end

-- Most of these tokens are stored with the item, and have a pointer in another group.
local function point_tokens(stage)
  found_ring(stage)
  tell(stage, 'CREATE Things {"partition_key":"P:S","sort_key":"K:N"}')
  local keys = keys_by_group(stage)
  use_tokens(function(line) tell(stage, line) end, keys[1][1])
  return keys
end

local function repeat_tokens(say, keys)
  say.await("COUNT Things CONSISTENT", '"count":1')
  use_tokens(say, keys[1][1])
  use_tokens(say, keys[2][1])
  say "SCAN Things CONSISTENT"
end

-- ---- values, keys and definitions -----------------------------------------------------------------------

local LONG = ("x"):rep(999)

local EVERYTHING = [=[
  CREATE Values {"partition_key":"P:S","sort_key":"K:B"}
  PUT Values {"P":"é\u0000","K":{"$binary":"AAH/"},"S":"","N":0,"B":{"$binary":""},"T":true,"F":false,"Null":null,
    "L":[],"M":{"$map":{}}}
  PUT Values {"P":"numbers","K":{"$binary":"AA=="},"N":[12345678901234567890123456789012345678,
    [-0.12345678901234567890123456789012345678,9.9999999999999999999999999999999999999E+125,-1E-130,1E-130]]}
  PUT Values {"P":"sets","K":{"$binary":"AA=="},"SS":{"$set":["b","a",""]},
    "NS":{"$set":[3,-1.5,12345678901234567890123456789012345678]},
    "BS":{"$set":[{"$binary":"AQ=="},{"$binary":"AA=="}]}}
  PUT Values {"P":"deep","K":{"$binary":"AA=="},"L":[1,[2,{"a.b":{"c":[null,"x"]}}]],"M":{"$map":{"$set":[1]}}}
  CREATE Long {"partition_key":"P:S","sort_key":"K:S",
    "indexes":{"ByPart":{"sort_key":"Part:S"},"ByK":{"partition_key":"K:S"}}}
  CREATE Numbers {"partition_key":"P:N","sort_key":"K:N"}
  PUT Numbers {"P":-12345678901234567890123456789012345678,"K":1E-130}
  PUT Numbers {"P":-12345678901234567890123456789012345678,"K":-1E-130}
  PUT Numbers {"P":-12345678901234567890123456789012345678,"K":-9E+125}
  PUT Numbers {"P":-12345678901234567890123456789012345678,"K":0.5}
  PUT Numbers {"P":-12345678901234567890123456789012345677,"K":0}
  CREATE Metered {"partition_key":"P:S","throughput":{"read":7,"write":3},"deletion_protection":true,
    "indexes":{"ByG":{"partition_key":"G:S","throughput":{"read":2,"write":1}}}}
  PUT Metered {"P":"a","G":"g"}
  PUT Orders {"Shop":"s","Number":1,"Customer":"c","Price":2.5,"Count":4}
  CreateTable {"TableName":"Music","AttributeDefinitions":[{"AttributeName":"Artist","AttributeType":"S"},
    {"AttributeName":"Song","AttributeType":"S"},{"AttributeName":"Year","AttributeType":"N"}],
    "KeySchema":[{"AttributeName":"Artist","KeyType":"HASH"},{"AttributeName":"Song","KeyType":"RANGE"}],
    "GlobalSecondaryIndexes":[{"IndexName":"ByYear","KeySchema":[{"AttributeName":"Year","KeyType":"HASH"}],
    "Projection":{"ProjectionType":"INCLUDE","NonKeyAttributes":["Label"]},
    "ProvisionedThroughput":{"ReadCapacityUnits":4,"WriteCapacityUnits":5}}],
    "LocalSecondaryIndexes":[{"IndexName":"InYear","KeySchema":[{"AttributeName":"Artist","KeyType":"HASH"},
    {"AttributeName":"Year","KeyType":"RANGE"}],"Projection":{"ProjectionType":"ALL"}}],
    "BillingMode":"PROVISIONED","ProvisionedThroughput":{"ReadCapacityUnits":6,"WriteCapacityUnits":7},
    "StreamSpecification":{"StreamEnabled":true,"StreamViewType":"NEW_IMAGE"},"SSESpecification":{"Enabled":true},
    "TableClass":"STANDARD_INFREQUENT_ACCESS","DeletionProtectionEnabled":true,"Tags":[{"Key":"Team","Value":"é"}]}
  UpdateTimeToLive {"TableName":"Music","TimeToLiveSpecification":{"AttributeName":"Ends","Enabled":true}}
  PutItem {"TableName":"Music","Item":{"Artist":{"S":"a"},"Song":{"S":"s"},"Year":{"N":"1999"},
    "Label":{"S":"l"},"Gone":{"BOOL":true}}}
]=]

local LOOK_AT_EVERYTHING = [[
  TABLES
  DESCRIBE Values
  SCAN Values
  GET Values {"P":"numbers","K":{"$binary":"AA=="}} CONSISTENT
  QUERY Numbers WHERE P = -12345678901234567890123456789012345678
  DESCRIBE Long
  SCAN Long
  SCAN Long/ByPart
  SCAN Long/ByK
  DESCRIBE Metered
  SCAN Metered/ByG
  DESCRIBE Orders
  SCAN Orders/ByCustomer
  DESCRIBE Music
  DescribeTable {"TableName":"Music"}
  DescribeTable {"TableName":"Metered"}
  DescribeTimeToLive {"TableName":"Music"}
  ListTagsOfResource {"ResourceArn":"arn:aws:dynamodb:us-east-1:000000000000:table/Music"}
  ListTables {}
  SCAN Music
  SCAN Music/ByYear
  SCAN Music/InYear
]]

local function long_item(byte, part)
  return ('{"P":"%s","K":"%s%s%s","Part":"%s"}'):format(("p"):rep(2048), LONG, byte, ("y"):rep(24), part)
end

local function long_key(byte)
  return ('{"P":"%s","K":"%s%s%s"}'):format(("p"):rep(2048), LONG, byte, ("y"):rep(24))
end

-- ---- work in the background ----------------------------------------------------------------------------

-- A table with items in nearly all partitions, and a server that was killed in a third of what `question` set off: each
-- partition is a step, and each step is synced.
local function make_many(stage, question)
  stage:serve(BEGIN_MS)
  tell(stage, 'CREATE Many {"partition_key":"P:N"}')
  for i = 1, 100 do
    tell(stage, ('PUT Many {"P":%d,"G":%d,"Ends":%d}'):format(i, i % 7, BEGIN_MS // 1000 + 2 * 3600))
  end
  stage:stop()
  stage:serve(BEGIN_MS)
  stage:kill_at_sync(".journal", 20)
  stage:kill(question)
end

-- ---- streams --------------------------------------------------------------------------------------------

local VIEWS = { "keys_only", "new_image", "old_image", "new_and_old_images" }

-- Streams that a reader has left in the middle: one that goes on, and two that have ended.
local LEFT = { "new_image", "closed", "dropped" }

local function write_to_view(ask, view, version)
  all(ask, ([[
    PUT %s {"P":"a","V":%d}
    PUT %s {"P":"a","V":%d}
    DEL %s {"P":"a"}
    PUT %s {"P":"b","V":%d}
  ]]):format(view, version, view, version + 1, view, view, version))
end

local function position(answer)
  return answer[#answer]:match '"position":"(.-)"'
end

-- ---- transactions with tokens ---------------------------------------------------------------------------

local FIRST = [[
  TRANSACT TOKEN "first" [{"update":"Accounts","key":{"Id":"a"},"set":"ADD Euros 5"},
    {"update":"Accounts","key":{"Id":"b"},"set":"ADD Euros 7"}]
]]
local OTHER = 'TRANSACT TOKEN "first" [{"update":"Accounts","key":{"Id":"a"},"set":"ADD Euros 6"}]'
local SECOND = [[
  TransactWriteItems {"ClientRequestToken":"second","TransactItems":[{"Update":{"TableName":"Accounts",
    "Key":{"Id":{"S":"a"}},"UpdateExpression":"ADD Euros :n","ExpressionAttributeValues":{":n":{"N":"10"}}}}]}
]]

-- ---- a slow clock ----------------------------------------------------------------------------------------

local PAY = 'TRANSACT TOKEN "once" [{"update":"Paid","key":{"Id":1},"set":"ADD N 1"}]'

local function write_with_slow_clock(stage)
  stage:serve(BEGIN_MS + 2 * HOUR_MS, "--partitions", "2")
  tell(stage, 'CREATE Kept {"partition_key":"Id:N","recovery_days":7}')
  stage:serve(BEGIN_MS + 3 * HOUR_MS)
  tell(stage, 'PUT Kept {"Id":1}')
  stage:serve(BEGIN_MS + 2 * HOUR_MS + MINUTE_MS, "--clock-settle-s", "300")
  server.execute(("timeout 60 sh -c 'until test -s %s/data/clock; do sleep 0.1; done'"):format(stage.folder))
  tell(stage, 'PUT Kept {"Id":2}')
end

local function ask_about_slow_write(say)
  say.at(BEGIN_MS + 5 * HOUR_MS)
  say("RECOVERY RESTORE Kept AS Within AT " .. BEGIN_MS + 4 * HOUR_MS)
  say "SCAN Kept"
  say "check"
end

-- ---------------------------------------------------------------------------------------------------------

return {
  {
    name = "clean_stop",
    make = function(stage)
      stage:serve(BEGIN_MS)
      tell(stage, EVERYTHING)
      for i, byte in ipairs { "b", "a", "c" } do tell(stage, "PUT Long " .. long_item(byte, "part" .. i)) end
      tell(stage, THINGS)
      put_things(stage, 1, 30)
      stage:stop()
    end,
    ask = function(say)
      go_on(say)
      all(say, LOOK_AT_EVERYTHING)
      all(say, "GET Long " .. long_key "a" .. "\nDEL Long " .. long_key "b")
      all(say, "UPDATE Long " .. long_key "c" .. ' SET Part = "other"')
      say 'PUT Orders {"Shop":"s","Number":2,"Customer":"c","Price":1,"Count":0}'
      say 'DROP Metered'
      all(say, [[
        UPDATE Numbers {"P":-12345678901234567890123456789012345678,"K":0.5} SET Exact = 1 + 1E-37
        PUT Orders {"Shop":"s","Number":2,"Customer":"c","Price":12345678901234567890,"Count":3}
        DeleteItem {"TableName":"Music","Key":{"Artist":{"S":"a"},"Song":{"S":"s"}}}
        UpdateTable {"TableName":"Music","ProvisionedThroughput":{"ReadCapacityUnits":8,"WriteCapacityUnits":7}}
      ]])
      say.at(BEGIN_MS + 3 * HOUR_MS)
      all(say, LOOK_AT_EVERYTHING)
      say "check"
    end,
  },
  {
    name = "torn_tail",
    make = function(stage)
      stage:serve(BEGIN_MS)
      tell(stage, THINGS)
      put_things(stage, 1, 30)
      stage:stop()
      stage:serve(BEGIN_MS)
      put_things(stage, 31, 40)
      -- Written and never acknowledged; then half of it is gone.
      stage:kill_at_sync(".journal", 1)
      stage:kill 'PUT Things {"P":"p1","K":41,"Colour":"torn in the middle","Size":1}'
      stage:cut_journal "in the middle"
    end,
    ask = go_on,
  },
  {
    name = "durable_file", -- only that file says that the last write was synced
    make = function(stage)
      stage:serve(BEGIN_MS)
      tell(stage, THINGS)
      put_things(stage, 1, 20)
      tell(stage, 'PUT Things {"P":"p1","K":41,"Colour":"the last write","Size":1}')
      stage:kill()
    end,
    ask = go_on,
  },
  {
    name = "in_a_checkpoint",
    make = function(stage)
      stage:serve(BEGIN_MS)
      tell(stage, THINGS)
      put_things(stage, 1, 30)
      stage:stop()
      stage:serve(BEGIN_MS)
      put_things(stage, 31, 60)
      tell(stage, 'DEL Things {"P":"p0","K":10}')
      -- All of it is in the store then, and the journal does not say so.
      stage:kill_at_sync(".mdb", 1)
      stage:kill 'PUT Things {"P":"p1","K":61,"Colour":"red","Size":1}'
    end,
    ask = go_on,
  },
  {
    name = "half_filled",
    make = function(stage)
      make_many(stage, 'ALTER Many {"ttl":"Ends","indexes":{"ByG":{"partition_key":"G:N"}}}')
    end,
    ask = function(say)
      local look = "COUNT Many\nCOUNT Many/ByG\nQUERY Many/ByG WHERE G = 3"
      say "check"
      say.at(BEGIN_MS + HOUR_MS)
      say.await("DESCRIBE Many", '"ttl_state":{"state":"on"}.*"ByG":{"items":100,"size_bytes":%d+,"state":"active"}')
      all(say, look)
      all(say, 'UPDATE Many {"P":1} SET G = 3\nPUT Many {"P":101,"G":3}\nDEL Many {"P":3}')
      say "check"
      say.at(BEGIN_MS + 3 * HOUR_MS)
      say.await("COUNT Many", '"count":1,')
      all(say, look)
      say "check"
    end,
  },
  {
    name = "half_swept",
    make = function(stage) make_many(stage, "DROP Many") end,
    ask = function(say)
      say "check"
      say.at(BEGIN_MS + HOUR_MS)
      all(say, [[
        TABLES
        CREATE Many {"partition_key":"P:N","indexes":{"ByG":{"partition_key":"G:N"}}}
        COUNT Many
        PUT Many {"P":1,"G":1}
      ]])
      say.at(BEGIN_MS + 2 * HOUR_MS)
      all(say, "SCAN Many\nSCAN Many/ByG")
      say "check"
    end,
  },
  {
    name = "expiries",
    make = function(stage)
      local second = BEGIN_MS // 1000
      stage:serve(BEGIN_MS)
      tell(stage, [[
        CREATE Sessions {"partition_key":"Id:S","ttl":"Ends","stream":"keys_only",
          "indexes":{"ByUser":{"partition_key":"User:S"}}}
      ]])
      for name, ends in pairs { hour = second + 3600, fraction = second + 3600.5, day = second + 86400,
                                text = '"' .. second .. '"', long_ago = 5 } do
        tell(stage, ('PUT Sessions {"Id":"%s","User":"u","Ends":%s}'):format(name, ends))
      end
      stage:stop()
      stage:serve(BEGIN_MS)
      tell(stage, ([[
        PUT Sessions {"Id":"later","User":"u","Ends":%d}
        PUT Sessions {"Id":"moved","User":"u","Ends":%d}
        UPDATE Sessions {"Id":"moved"} SET Ends = Ends + 86400
        PUT Sessions {"Id":"never","User":"u"}
      ]]):format(second + 7200, second + 3600))
      stage:kill()
    end,
    ask = function(say)
      local look = [[
        DESCRIBE Sessions
        SCAN Sessions
        QUERY Sessions/ByUser WHERE User = "u"
        TAIL Sessions FROM oldest
      ]]
      say "check"
      say.at(BEGIN_MS + MINUTE_MS)
      all(say, look)
      say.at(BEGIN_MS + 2 * HOUR_MS)
      say.await("COUNT Sessions", '"count":6,')
      all(say, look)
      all(say, ('PUT Sessions {"Id":"new","User":"u","Ends":%d}'):format(BEGIN_MS // 1000 + 3 * 3600))
      say.at(BEGIN_MS + 4 * HOUR_MS)
      say.await("COUNT Sessions", '"count":5,')
      all(say, look)
      say "check"
    end,
  },
  {
    name = "streams",
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "4")
      for _, view in ipairs(VIEWS) do
        tell(stage, ('CREATE %s {"partition_key":"P:S","stream":"%s"}'):format(view, view))
        write_to_view(function(question) return stage:ask(question) end, view, 1)
      end
      tell(stage, [[
        CREATE closed {"partition_key":"P:S","stream":"new_image"}
        PUT closed {"P":"a"}
        CREATE dropped {"partition_key":"P:S","stream":"new_image"}
        PUT dropped {"P":"a"}
      ]])
      local positions = {}
      for _, name in ipairs(LEFT) do
        positions[name] = position(stage:ask(("TAIL %s FROM oldest"):format(name)))
        tell(stage, ('PUT %s {"P":"c","V":"after the position"}'):format(name))
      end
      tell(stage, 'ALTER closed {"stream":null}\nDROP dropped')
      stage:kill()
      return positions
    end,
    ask = function(say, positions)
      local function look()
        for _, view in ipairs(VIEWS) do say("TAIL " .. view .. " FROM oldest") end
        for _, name in ipairs(LEFT) do say(("TAIL %s FROM %s"):format(name, positions[name])) end
      end
      say "check"
      say.at(BEGIN_MS + 23 * HOUR_MS)
      look()
      local arn = say('ListStreams {"TableName":"new_and_old_images"}')[1]:match '"StreamArn":"(.-)"'
      for shard in say(('DescribeStream {"StreamArn":"%s"}'):format(arn))[1]:gmatch '"ShardId":"(.-)"' do
        all(say, ([[
          GetShardIterator {"StreamArn":"%s","ShardId":"%s","ShardIteratorType":"TRIM_HORIZON"}
          GetRecords {"ShardIterator":"$ShardIterator"}
        ]]):format(arn, shard))
      end
      for _, view in ipairs(VIEWS) do write_to_view(say, view, 10) end
      look()
      -- The first day's are over, the second's are not.
      say.at(BEGIN_MS + 25 * HOUR_MS)
      for _, view in ipairs(VIEWS) do say.await(("TAIL %s FROM oldest"):format(view), '"count":4') end
      for _, name in ipairs(LEFT) do say.await(("TAIL %s FROM %s"):format(name, positions[name]), "^ERR") end
      say "check"
    end,
  },
  {
    name = "tokens",
    make = function(stage)
      stage:serve(BEGIN_MS)
      tell(stage, 'CREATE Accounts {"partition_key":"Id:S"}\n' .. FIRST)
      stage:stop()
      stage:serve(BEGIN_MS)
      tell(stage, SECOND)
      stage:kill()
    end,
    ask = function(say)
      local function again()
        all(say, FIRST)
        all(say, SECOND)
        say(OTHER)
        say "SCAN Accounts"
      end
      say "check"
      say.at(BEGIN_MS + 9 * MINUTE_MS)
      again()
      say.at(BEGIN_MS + 11 * MINUTE_MS)
      again()
      say "check"
      say.at(BEGIN_MS + 12 * MINUTE_MS)
      again()
    end,
  },
  {
    name = "triggers",
    make = function(stage)
      -- One partition: an order that waits holds up all after it.
      stage:serve(BEGIN_MS, "--partitions", "1")
      for number = 1, 8 do
        local flaw = number == 3 and ',"Flaw":"hasty"' or number == 6 and ',"Flaw":"patient"' or ""
        tell(stage, ('PUT Orders {"Shop":"s","Number":%d,"Customer":"c","Price":1,"Count":1%s}'):format(number, flaw))
      end
      for trigger, count in pairs { hasty = '"count":7,', patient = '"count":5,' } do
        stage:await(('COUNT Told WHERE Trigger = "%s"'):format(trigger), function(answer)
          return answer[#answer]:match(count)
        end)
      end
      stage:kill()
    end,
    ask = function(say)
      local look = [[
        SCAN Told
        DEADLETTERS Orders/hasty
        DEADLETTERS Orders/patient
        TAIL Orders FROM oldest
        DESCRIBE Orders
      ]]
      say "check"
      say.at(BEGIN_MS + HOUR_MS)
      all(say, look)
      all(say, 'PUT Orders {"Shop":"s","Number":9,"Customer":"c","Price":1,"Count":1}')
      say.await('COUNT Told WHERE Trigger = "hasty"', '"count":8,')
      all(say, 'PUT Cures {"Flaw":"patient"}')
      say.await('COUNT Told WHERE Trigger = "patient"', '"count":9,')
      all(say, look)
      all(say, 'PUT Cures {"Flaw":"hasty"}\nDEADLETTERS Orders/hasty REPLAY ALL')
      all(say, look)
      say "check"
      say.at(BEGIN_MS + 2 * HOUR_MS)
      all(say, 'PUT Orders {"Shop":"s","Number":10,"Customer":"c","Price":1,"Count":1}')
      say.await("COUNT Told", '"count":20,')
      all(say, look)
    end,
  },
  {
    name = "backup", format = 1,
    make = function(stage)
      stage:serve(BEGIN_MS)
      fill(stage)
      stage:ask "backup"
    end,
    ask = function(say)
      say "restore"
      look_at_filled(say)
    end,
  },
  {
    name = "member", format = 3,
    make = function(stage)
      stage:serve(BEGIN_MS, "--peer", "127.0.0.1:0")
      fill(stage)
      stage:kill()
    end,
    ask = look_at_filled,
  },
  {
    name = "cluster", format = 3, is_cluster = true,
    make = function(stage)
      fill_cluster(stage)
      stage:ask "backup"
      stage.others.n3:kill()
      stage:stop()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      for number, name in ipairs { "n3", "n2", "n1" } do
        say("connect " .. name)
        say.await("NODE LEAD " .. name, "^OK")
        say.await(('PUT Orders {"Shop":"s","Number":%d,"Customer":"c","Price":1,"Count":1}'):format(number + 1), "^OK")
        say.await("SCAN Told", ('"count":%d,'):format(1 + 2 * number))
        all(say, LOOK .. "SCAN Orders/ByCustomer\nDEADLETTERS Orders/hasty")
      end
      for _, name in ipairs { "n3", "n2", "n1" } do
        say("connect " .. name)
        say.await("COUNT Told", '"count":7,')
      end
      all(say, "check\nconnect n2\ncheck\nconnect n3\ncheck\nconnect n1\nrestore")
      look_at_filled(say)
    end,
  },
  {
    name = "single", format = 4, scripts = "features",
    make = function(stage)
      use_features(stage)
      stage:kill()
    end,
    ask = look_at_features,
  },
  {
    name = "member", format = 4, scripts = "features",
    make = function(stage)
      use_features(stage, "--peer", "127.0.0.1:0")
      stage:stop()
    end,
    ask = look_at_features,
  },
  {
    name = "rebuild", format = 4, scripts = "rebuild", -- the feature index-versions, and a kill during a rebuild
    make = function(stage)
      local module = stage.folder .. "/scripts/marks.lua"
      server.execute("sed -i.new 's/version = 2/version = 1/; s/\"new/\"old/; s/write = 1 /write = 1000 /' " .. module)
      stage:serve(BEGIN_MS, "--partitions", "1")
      for id = 1, 10 do tell(stage, ('PUT Marks {"Id":%d}'):format(id)) end
      os.rename(module .. ".new", module)
      tell(stage, "RELOAD")
      await(stage, 'SCAN Marks/ByMark FILTER begins_with(Mark, "new") COUNT', '"count":[1-9],')
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      say.await("DESCRIBE Marks", '"ByMark":{"items":10,[^}]*"active"')
      all(say, "SCAN Marks/ByMark SELECT Mark\nRELOAD CHECK\ncheck")
    end,
  },
  {
    name = "global", format = 4, scripts = "global", -- versions, a tombstone, positions and a conflict's record
    make = function(stage)
      local folder = regions.open { us = { "--partitions", "2" }, eu = { "--partitions", "4" } }
      regions.start("--scripts", stage.folder .. "/scripts")
      for _, name in ipairs { "us", "eu" } do
        regions.wait_for(name, "DESCRIBE People", '"global":{"state":"active"')
      end
      regions.set_links("cut", "us")
      for _, name in ipairs { "us", "eu" } do
        regions.ask(name, 'PUT People {"Name":"Ada","In":"%s"}', name)
        regions.ask(name, 'PUT People {"Name":"from %s"}', name)
      end
      regions.ask("eu", 'DEL People {"Name":"from eu"}')
      regions.set_links("up", "us")
      regions.wait_for("eu", 'GET People {"Name":"lost to eu"}', "Was")
      regions.wait_for("us", "STATS People", '"tombstones":1')
      cluster.kill "us"
      server.execute(("cp -r %s/us %s/data"):format(folder, stage.folder))
      regions.close()
    end,
    ask = function(say)
      say.at(BEGIN_MS, "--region", "us")
      all(say, [[
        DESCRIBE People
        SCAN People
        TAIL People FROM oldest
        DEL People {"Name":"Ada"}
        PUT People {"Name":"from eu"}
        check
      ]])
    end,
  },
  {
    name = "marks", format = 4, -- marks of two runs and a channel, a token, stamps, and a rejoin with old items
    make = function(stage)
      local folder = regions.open { us = { "--partitions", "1" }, eu = { "--partitions", "2" } }
      local function must(name, request, ...) regions.wait_for(name, request:format(...), "OK") end
      regions.start()
      for _, name in ipairs { "Marked", "Rejoining" } do
        must("us", 'CREATE %s {"partition_key":"K:S","ttl":"Until"}', name)
        must("us", 'PUT %s {"K":"first run"}', name)
        must("us", "REGION ADD %s eu STREAM", name)
        must("eu", 'PUT %s {"K":"received"}', name)
        regions.wait_for("us", "COUNT " .. name, '"count":2')
      end
      cluster.stop "us"
      assert(regions.start_node "us")
      must("us", 'PUT Marked {"K":"second run"}')
      must("eu", 'ALTER Marked {"ttl":null,"indexes":{"ByA":{"partition_key":"A:S"}}}')
      regions.wait_for("us", "COUNT Marked/ByA", '"count":0')
      regions.set_links("cut", "eu", "us", true)
      must("us", "REGION REMOVE Rejoining us FORCE")
      must("us", "REGION REJOIN Rejoining DISCARD")
      cluster.kill "us"
      server.execute(("cp -r %s/us %s/data && rm -r %s/scripts/*"):format(folder, stage.folder, stage.folder))
      regions.close()
    end,
    ask = function(say)
      say.at(BEGIN_MS, "--region", "us")
      all(say, [[
        DESCRIBE Marked
        DESCRIBE Rejoining
        PUT Marked {"K":"third run"}
        SCAN Marked
      ]])
      say "SCAN Rejoining"
      say "check"
    end,
  },
  {
    name = "runs", format = 4, -- numbered runs, a stream's tags, and stream records from a rejoin
    make = function(stage)
      local folder = regions.open { us = { "--partitions", "1" }, eu = { "--partitions", "1" } }
      local function must(name, request) regions.wait_for(name, request, "OK") end
      regions.start()
      must("eu", 'CREATE Rejoined {"partition_key":"K:S"}')
      must("eu", "REGION ADD Rejoined us STREAM")
      must("us", 'PUT Rejoined {"K":"before"}')
      regions.wait_for("eu", "COUNT Rejoined", '"count":1')
      must("us", "REGION REMOVE Rejoined us FORCE")
      must("eu", 'PUT Rejoined {"K":"copied"}')
      must("us", "REGION REJOIN Rejoined DISCARD")
      must("us", 'PUT Rejoined {"K":"first run"}')
      regions.set_links("cut", "us")
      must("us", 'PUT Rejoined {"K":"second run"}')
      must("us", 'PUT Rejoined {"K":"third run"}')
      must("us", 'ALTER Rejoined {"dynamodb":{"stream_tags":{"1":{"team":"a"}}}}')
      cluster.kill "us"
      server.execute(("cp -r %s/us %s/data && rm -r %s/scripts/*"):format(folder, stage.folder, stage.folder))
      regions.close()
    end,
    ask = function(say)
      say.at(BEGIN_MS, "--region", "us")
      all(say, [[
        DESCRIBE Rejoined
        PUT Rejoined {"K":"fourth run"}
        SCAN Rejoined
      ]])
      say "check"
    end,
  },
  {
    name = "early_expiry", format = 4, -- a tombstone with its note and its image, and a kept item
    make = function(stage)
      local folder = regions.open { us = { "--partitions", "1" }, eu = { "--partitions", "1" } }
      local due_s = os.time() + 3600
      local function must(name, request, ...) regions.wait_for(name, request:format(...), "OK") end
      local function restart(name, ahead_s)
        cluster.stop(name)
        regions.set_clock(name, ahead_s)
        assert(regions.start_node(name))
      end
      regions.start()
      must("us", 'CREATE Early {"partition_key":"K:S","ttl":"Until"}')
      must("us", "REGION ADD Early eu")
      regions.wait_for("eu", "COUNT Early", '"count":0')
      regions.set_links("cut", "eu")
      must("eu", 'PUT Early {"K":"kept","Until":%d}', due_s)
      restart("eu", 7200)
      must("eu", "NODE CONFIRM CLOCK")
      regions.wait_for("eu", "COUNT Early", '"count":0')
      restart("eu", 0)
      regions.set_links("up", "us", "eu", true)
      regions.wait_for("us", "COUNT Early", '"count":1')
      must("us", 'PUT Early {"K":"expired","Until":%d}', os.time() - 60)
      regions.wait_for("us", "STATS Early", '"tombstones":1')
      local view = regions.ask("us", 'REGION SYNC Early {"from":"eu","to":"us"}')
      cluster.kill "us"
      server.execute(("cp -r %s/us %s/data && rm -r %s/scripts/*"):format(folder, stage.folder, stage.folder))
      regions.close()
      return { us = view:match '"id":(%d+),"region":"us"', eu = view:match '"id":(%d+),"region":"eu"' }
    end,
    -- The other region gets the expired item in full, and then the kept one.
    ask = function(say, ids)
      say.at(BEGIN_MS, "--region", "us", "--regions", "eu=NOWHERE", "--tombstone-round-ms", "100",
        "--clock-settle-s", "0")
      say "SCAN Early"
      local pull = ('REGION PULL Early {"from":"eu","to":"us","source":%s,"incarnation":%s,"arcs":1,"bytes":9999}')
        :format(ids.us, ids.eu)
      say.await(pull, 'binary":"' .. ('[^"]'):rep(150)) -- one row is shorter
      say "check"
    end,
  },
  {
    name = "recovery", format = 4, -- a history, a user's backup, a system backup and a restored table
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Kept {"partition_key":"Id:N","recovery_days":7,
          "indexes":{"ByMark":{"partition_key":"Mark:S","project":"all"}}}
        CREATE Gone {"partition_key":"Id:N","recovery_days":7}
        PUT Kept {"Id":1,"Mark":"first"}
        PUT Kept {"Id":2,"Mark":"first"}
        PUT Gone {"Id":1,"Mark":"first"}
        RECOVERY BACKUP Kept early
        RECOVERY RESTORE Kept AS Restored
      ]])
      await(stage, "DESCRIBE Restored", '"state":"active","created_ms"')
      stage:stop()
      stage:serve(BEGIN_MS + HOUR_MS)
      tell(stage, [[
        PUT Kept {"Id":1,"Mark":"second"}
        DEL Kept {"Id":2}
        PUT Kept {"Id":3,"Mark":"second"}
        PUT Gone {"Id":1,"Mark":"second"}
        DROP Gone
      ]])
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + 2 * HOUR_MS)
      local early = say("RECOVERY LIST")[1]:match '"id":(%d+),"name":"early"'
      all(say, ([[
        RECOVERY RESTORE Kept AS Past AT %d
        RECOVERY RESTORE Kept AS Early BACKUP %s
        RECOVERY RESTORE Gone AS Back AT %d
      ]]):format(BEGIN_MS + MINUTE_MS, early, BEGIN_MS + MINUTE_MS))
      say.await("SCAN Back", "^END")
      all(say, "SCAN Past/ByMark\nSCAN Early\nSCAN Restored\nSCAN Kept\ncheck")
    end,
  },
  {
    name = "backlog", format = 4, scripts = "backlog", -- trimmed records that a trigger keeps, and a failure's time
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "1")
      tell(stage, 'PUT Orders {"Id":"a"}\nPUT Orders {"Id":"b"}')
      stage:stop()
      stage:serve(BEGIN_MS + 48 * HOUR_MS)
      await(stage, "TAIL Orders FROM oldest", '"count":0')
      await(stage, "STATS Orders", '"failures":[6-9]')
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + 49 * HOUR_MS)
      all(say, 'TAIL Orders FROM oldest\nPUT Totals {"Id":"open"}')
      say.await('GET Totals {"Id":"all"}', '"Orders":2')
    end,
  },
  {
    name = "partly_applied", format = 4, scripts = "partly_applied", -- in a dead letter, and in a checkpoint
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "1", "--trigger-time-ms", "120000")
      tell(stage, 'PUT Orders {"Id":"fails"}\nPUT Orders {"Id":"waits"}')
      await(stage, 'GET Totals {"Id":"all"}', '"Orders":2')
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + HOUR_MS)
      all(say, 'PUT Totals {"Id":"open"}\nPUT Orders {"Id":"later"}')
      say.await('GET Totals {"Id":"later"}', "later")
      all(say, 'DEADLETTERS Orders/count REPLAY ALL\nGET Totals {"Id":"all"}')
    end,
  },
  {
    name = "addition_marks", format = 4, scripts = "addition_marks", -- of a dead letter, and of a stream record
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "1", "--trigger-time-ms", "120000")
      tell(stage, 'PUT Orders {"Id":"fails"}\nPUT Orders {"Id":"waits"}')
      await(stage, 'GET Totals {"Id":"all"}', '"Orders":2')
      tell(stage, 'UPDATE Totals {"Id":"all"} REMOVE LastOrder')
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + HOUR_MS)
      all(say, 'PUT Totals {"Id":"open"}\nPUT Orders {"Id":"later"}')
      say.await('GET Totals {"Id":"later"}', "later")
      all(say, 'DEADLETTERS Orders/count REPLAY ALL\nGET Totals {"Id":"all"}')
    end,
  },
  {
    name = "kept_letters", format = 4, scripts = "kept_letters", -- an omitted trigger, and letters that are tracked
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "1")
      tell(stage, 'PUT Prices {"Id":"tea"}\nPUT Prices {"Id":"milk"}\nPUT Prices {"Id":"tea","Cents":2}')
      await(stage, 'GET Shop {"Id":"tea"}', "Cents")
      assert(os.execute(("sed -i '/^  mail =/d' %s/scripts/prices.lua"):format(stage.folder)))
      tell(stage, "RELOAD")
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + 48 * HOUR_MS)
      say "DEADLETTERS Prices/mail REPLAY ALL"
      all(say, 'PUT Shop {"Id":"open"}\nDEADLETTERS Prices/copy REPLAY ALL\nSCAN Shop')
    end,
  },
  {
    name = "history_gap", format = 4, -- a write by a clock that was an hour ahead
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Kept {"partition_key":"Id:N","recovery_days":7}
        PUT Kept {"Id":1}
      ]])
      stage:serve(BEGIN_MS + HOUR_MS)
      tell(stage, 'PUT Kept {"Id":2}')
      stage:serve(BEGIN_MS + MINUTE_MS)
      server.execute(("timeout 60 sh -c 'until grep -q \"has a gap\" %s/log; do sleep 0.1; done'"):format(stage.folder))
      tell(stage, 'PUT Kept {"Id":3}')
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + 2 * HOUR_MS)
      say("RECOVERY RESTORE Kept AS Within AT " .. BEGIN_MS + 2 * MINUTE_MS)
      say("RECOVERY RESTORE Kept AS After AT " .. BEGIN_MS + HOUR_MS)
      say.await("SCAN After", "^END")
      say "check"
    end,
  },
  {
    name = "pending_gap", format = 4, -- the same, while the feature for gaps could not be enabled
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Kept {"partition_key":"Id:N","recovery_days":7}
        PUT Kept {"Id":1}
      ]])
      stage:serve(BEGIN_MS + HOUR_MS)
      tell(stage, 'PUT Kept {"Id":2}')
      server.execute(("mkdir %s/data/format.new"):format(stage.folder))
      stage:serve(BEGIN_MS + MINUTE_MS)
      server.execute(("timeout 60 sh -c 'until test -s %s/data/clock; do sleep 0.1; done'"):format(stage.folder))
      tell(stage, 'PUT Kept {"Id":3}')
      stage:kill()
      server.execute(("rmdir %s/data/format.new"):format(stage.folder))
    end,
    ask = function(say)
      say.at(BEGIN_MS + 2 * HOUR_MS)
      say("RECOVERY RESTORE Kept AS Within AT " .. BEGIN_MS + 2 * MINUTE_MS)
      say("RECOVERY RESTORE Kept AS After AT " .. BEGIN_MS + HOUR_MS)
      say.await("SCAN After", "^END")
      say "check"
    end,
  },
  {
    name = "slow_spell", format = 4, -- killed while its clock was an hour slow
    make = function(stage)
      write_with_slow_clock(stage)
      stage:kill()
    end,
    ask = ask_about_slow_write,
  },
  {
    name = "clock_leap", format = 4, -- a token from the doubt after a step forward of nine hours
    make = function(stage)
      local ahead_s = BEGIN_MS // 1000 - os.time()
      surroundings.set_clock(stage.folder .. "/clock", ahead_s)
      local db = recovery.serve(stage.folder, "data", "--partitions 2 --clock-settle-s 300")
      db:must 'CREATE Paid {"partition_key":"Id:N","recovery_days":7}'
      surroundings.set_clock(stage.folder .. "/clock", ahead_s + 9 * 3600)
      db:must(PAY)
      db:must "NODE CONFIRM CLOCK"
      db:stop()
    end,
    ask = function(say)
      for _, minutes in ipairs { 5, 15 } do
        say.at(BEGIN_MS + 9 * HOUR_MS + minutes * MINUTE_MS)
        say(PAY)
        say 'GET Paid {"Id":1}'
      end
    end,
  },
  {
    name = "backup_gap", format = 4, -- a backup from that time
    make = function(stage)
      write_with_slow_clock(stage)
      tell(stage, "backup")
    end,
    ask = function(say)
      say "restore"
      ask_about_slow_write(say)
    end,
  },
  {
    name = "migration", format = 4, scripts = "migration", -- a stopped one, with its cursor, marks and stream records
    make = function(stage)
      server.execute(("cd %s && mv scripts/prices.lua ."):format(stage.folder))
      stage:serve(BEGIN_MS, "--partitions", "1")
      tell(stage, [[
        CREATE Prices {"partition_key":"P:S","sort_key":"K:N"}
        PUT Prices {"P":"a","K":1,"N":1}
        PUT Prices {"P":"a","K":2,"N":2,"Bad":true}
        PUT Prices {"P":"a","K":3,"N":3}
        PUT Prices {"P":"a","K":4,"N":4}
      ]])
      server.execute(("cd %s && mv prices.lua scripts"):format(stage.folder))
      tell(stage, "RELOAD")
      await(stage, "DESCRIBE Prices", '"stopped"')
      tell(stage, 'UPDATE Prices {"P":"a","K":3} ADD N 1\nPUT Prices {"P":"a","K":5,"N":5}')
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      all(say, 'TAIL Prices FROM oldest\nSCAN Prices\nDEL Prices {"P":"a","K":2}')
      say.await("DESCRIBE Prices", '"finished"')
      all(say, "SCAN Prices\ncheck")
    end,
  },
  {
    name = "migration_hash", format = 4, scripts = "migration", -- a finished one, with the hash of its function
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "1")
      tell(stage, 'PUT Prices {"P":"a","K":1,"N":1}')
      stage:stop()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      all(say, "DESCRIBE Prices\nRELOAD CHECK\nSCAN Prices\ncheck")
    end,
  },
  {
    name = "raw_migration", format = 4, scripts = "raw_migration", -- stopped: its records, a waiting index, a drop
    make = function(stage)
      server.execute(("cd %s && mv scripts/*.lua ."):format(stage.folder))
      stage:serve(BEGIN_MS, "--partitions", "1")
      for _, name in ipairs { "Kept", "Gone" } do
        tell(stage, (([[
          CREATE NAME {"partition_key":"P:S","sort_key":"K:N"}
          PUT NAME {"P":"a","K":1,"N":1}
          PUT NAME {"P":"a","K":2}
          PUT NAME {"P":"a","K":3,"N":3}
        ]]):gsub("NAME", name)))
      end
      server.execute(("cd %s && sed s/Kept/Gone/ kept.lua >scripts/gone.lua && mv kept.lua scripts")
        :format(stage.folder))
      tell(stage, "RELOAD")
      for _, name in ipairs { "Kept", "Gone" } do await(stage, "DESCRIBE " .. name, '"stopped"') end
      os.remove(stage.folder .. "/scripts/gone.lua")
      tell(stage, "RELOAD\nDROP Gone")
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      all(say, 'TAIL Kept FROM oldest\nDEL Kept {"P":"a","K":2}')
      say.await("SCAN Kept/ByN", "^END")
      say "RECOVERY RESTORE Gone AS Back"
      say.await("SCAN Back", "^END")
      say 'UPDATE Back {"P":"a","K":1} ADD N 1'
      say 'UPDATE Back {"P":"a","K":3} ADD N 1'
      say "check"
    end,
  },
  {
    name = "index_lists", format = 4, scripts = "index_lists", -- in the store, and in the journal
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        PUT Posts {"Id":"a","Entries":[{"Tag":"t","N":1},{"Tag":"u"},{"Tag":"v"}]}
        PUT Posts {"Id":"b","Entries":{"Tag":"t"}}
        CHECK
        PUT Posts {"Id":"c","Entries":[{"Tag":"t"},{"Tag":"w"}]}
      ]])
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      all(say, [[
        SCAN Posts/ByTag
        PUT Posts {"Id":"a","Entries":[{"Tag":"t","N":2},{"Tag":"u"}]} CAPACITY INDEXES
        PUT Posts {"Id":"b","Entries":[{"Tag":"x"},{"Tag":"y"}]}
        DEL Posts {"Id":"c"}
        SCAN Posts/ByTag
        check
      ]])
    end,
  },
  {
    name = "declared_types", format = 4, scripts = "index_lists",
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "1")
      tell(stage, 'CREATE Typed {"partition_key":"P:S","attributes":{"Title":"S","Tags":"SS?"}}')
      stage:stop()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      say 'PUT Typed {"P":"a"}'
      all(say, 'DESCRIBE Typed\nPUT Typed {"P":"a","Title":"t"}\ncheck')
    end,
  },
  {
    name = "vectors", format = 4, scripts = "index_lists", -- in the store, and in the journal
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Docs {"partition_key":"Id:S","indexes":{"All":{"vector":"V","dimensions":3,"filters":["Year:N"]},
          "Own":{"vector":"V","dimensions":3,"distance":"euclidean","partition_key":"Tenant:S","project":["Title"]}}}
        PUT Docs {"Id":"a","V":[1,0,0],"Tenant":"t","Year":2024,"Title":"A"}
        PUT Docs {"Id":"b","V":[0.6,0.8,0],"Tenant":"u","Year":2025}
        PUT Docs {"Id":"c","V":[0,0,0]}
        CHECK
        PUT Docs {"Id":"d","V":[-3,0.25,4],"Tenant":"t"}
      ]])
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      all(say, [[
        DESCRIBE Docs
        SEARCH Docs/All [1,0,0]
        SEARCH Docs/All [1,0,0] WHERE Year > 2024
        UPDATE Docs {"Id":"b"} SET Tenant = "t"
        DEL Docs {"Id":"a"}
        SEARCH Docs/Own [0,0,0] WHERE Tenant = "t"
        check
      ]])
    end,
  },
  {
    name = "text_indexes", format = 4, scripts = "index_lists", -- in the store, and in the journal
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Docs {"partition_key":"Id:S","indexes":{"ByYear":{"partition_key":"Year:N"},
          "All":{"text":{"Title":3,"Body":1},"language":"english","filters":["Year:N"]}}}
        PUT Docs {"Id":"a","Title":"Printers","Tenant":"t","Year":2024}
        CHECK
        ALTER Docs {"indexes":{"Own":{"text":["Body"],"partition_key":"Tenant:S"}}}
        PUT Docs {"Id":"b","Body":"My printer jams","Tenant":"t","Year":2025}
      ]])
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      all(say, [[
        DESCRIBE Docs
        SEARCH Docs/All "printing printer"
        SEARCH Docs/All "printer" WHERE Year > 2024
        SEARCH Docs/Own "jam" WHERE Tenant = "t"
        check
      ]])
    end,
  },
  {
    name = "claims", format = 4, scripts = "index_lists", -- of unique global indexes, in the store and in the journal
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Users {"partition_key":"Id:S","indexes":{"ByMail":{"partition_key":"Mail:S","unique":true},
          "ByDesk":{"partition_key":"Room:N","sort_key":"Desk:S","unique":true,"project":"keys_only"}}}
        PUT Users {"Id":"ada","Mail":"a","Room":1,"Desk":"]] .. ("d"):rep(300) .. [["}
        PUT Users {"Id":"bob","Mail":"b"}
        CHECK
        PUT Users {"Id":"bob","Mail":"c","Room":1,"Desk":"e"}
      ]])
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      say 'PUT Users {"Id":"eve","Mail":"a"}'
      say 'PUT Users {"Id":"eve","Mail":"c"}'
      say(('PUT Users {"Id":"eve","Room":1,"Desk":"%s"}'):format(("d"):rep(300)))
      all(say, [[
        GET Users/ByMail {"Mail":"c"}
        PUT Users {"Id":"eve","Mail":"b"}
        DEL Users {"Id":"ada"}
        PUT Users {"Id":"eve","Mail":"a"}
        check
      ]])
    end,
  },
  {
    name = "dropped_claims", format = 4, scripts = "index_lists", -- which are garbage, while their index stays
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "256")
      tell(stage, [[
        CREATE Users {"partition_key":"Id:S","indexes":{"ByMail":{"partition_key":"Mail:S","unique":true}}}
        PUT Users {"Id":"ada","Mail":"a"}
        PUT Users {"Id":"bob","Mail":"b"}
        CHECK
      ]])
      server.execute "sleep 2" -- until the idle journal is synced
      stage:hang_at_sync(0, 2) -- the first is for the change, and the second for a step of the cleanup
      tell(stage, 'ALTER Users {"indexes":{"ByMail":{"unique":false}}}')
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      all(say, [[
        PUT Users {"Id":"eve","Mail":"a"}
        SCAN Users/ByMail
        check
      ]])
    end,
  },
  {
    name = "attached", format = 4, scripts = "attached", -- with a lambda trigger, in the store and in the journal
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Orders {"partition_key":"Id:S"}
        CHECK
        ALTER Orders {"stream":"new_image"}
        PUT Orders {"Id":"a"}
      ]])
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      all(say, [[
        DESCRIBE Orders
        ALTER Orders {"deletion_protection":true}
        PUT Orders {"Id":"b"}
        check
      ]])
    end,
  },
  {
    name = "unique", format = 4, scripts = "unique", -- also `from`, a stopped backfill, and retries
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, ([[
        PUT Users {"Org":"o","Id":1,"Mail":"%s","Name":"Łódź"}
        CREATE Twins {"partition_key":"P:S","sort_key":"K:N"}
        BATCH WRITE {"Twins":{"put":[{"P":"p","K":1,"V":1},{"P":"p","K":2,"V":1}]}}
        ALTER Twins {"indexes":{"ByV":{"sort_key":"V:N","unique":true}}}
        CHECK
        PUT Users {"Org":"o","Id":2,"Mail":"b"}
      ]]):format(("a"):rep(300)))
      await(stage, "DESCRIBE Twins", '"duplicates"')
      await(stage, "STATS Users", '"lag_records":2,"lag_ms":0')
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS)
      say 'CREATE Sent {"partition_key":"Id:N"}'
      say.at(BEGIN_MS + 2 * MINUTE_MS)
      say.await("COUNT Sent", '"count":2')
      for _, mail in ipairs { ("a"):rep(300), "b", "c" } do
        say(('PUT Users {"Org":"o","Id":3,"Mail":"%s","Name":"ŁÓDŹ"}'):format(mail))
      end
      all(say, "SCAN Users/ByTerm\nDESCRIBE Users\nDESCRIBE Twins")
    end,
  },
  {
    name = "upper_features", format = 4, scripts = "upper_features", -- definitions-3, the first feature above bit 31
    make = function(stage)
      write_upper_features(stage)
      stage:kill()
    end,
    ask = look_at_upper_features,
  },
  {
    name = "backup_upper_features", format = 4, scripts = "upper_features",
    make = function(stage)
      write_upper_features(stage)
      tell(stage, "backup")
    end,
    ask = function(say)
      say "restore"
      look_at_upper_features(say)
    end,
  },
  {
    name = "rocks", format = 4, scripts = "rocks", -- definitions-4, and the hash of a module that requires a rock
    make = function(stage)
      stage:serve(BEGIN_MS, "--peer", "127.0.0.1:0")
      await(stage, 'PUT Files {"Name":"a"}', "^OK")
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      say.await('PUT Files {"Name":"b"}', "^OK")
      all(say, "SCAN Files/ByPath\nRELOAD CHECK\ncheck")
    end,
  },
  {
    name = "additions", format = 4, scripts = "additions", -- definitions-5, and a code hash that covers another module
    make = function(stage)
      stage:serve(BEGIN_MS, "--peer", "127.0.0.1:0")
      await(stage, 'PUT Posts {"Id":1,"Title":"Low Orbit"}', "^OK")
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      say.await('PUT Posts {"Id":2,"Title":"Far Side"}', "^OK")
      all(say, "SCAN Posts/BySlug\nDESCRIBE Posts\nRELOAD CHECK\ncheck")
    end,
  },
  {
    name = "job_results", format = 4, scripts = "job_results", -- a success in the store, failures in the journal
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, "JOB tidy\nCHECK")
      for _ = 1, 2 do stage:ask "JOB invoices" end
      stage:kill()
    end,
    ask = function(say)
      say "check"
      say.at(BEGIN_MS + MINUTE_MS)
      say "JOB invoices"
      say.at(BEGIN_MS + HOUR_MS)
      say "PROBLEMS"
      say "backup"
      say "restore"
      say.at(BEGIN_MS + 2 * HOUR_MS)
      say "PROBLEMS"
    end,
  },
  {
    name = "refill", format = 4, scripts = "unique", -- a refilled index, and the record of current terms
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Seats {"partition_key":"P:S","sort_key":"K:N","indexes":{"ByV":{"sort_key":"V:N","unique":true}}}
        PUT Seats {"P":"p","K":1,"V":1,"Name":"a"}
        ALTER Seats {"indexes":{"ByV":{"project":"keys_only"}}}
      ]])
      await(stage, "SCAN Seats/ByV", '"count":1')
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS)
      say 'PUT Seats {"P":"p","K":2,"V":1}'
      all(say, "SCAN Seats/ByV\nDESCRIBE Seats\nDESCRIBE Users")
    end,
  },
  {
    name = "stopped_fill", format = 4, -- also the marked values of a local unique index
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Twins {"partition_key":"P:S","sort_key":"K:N"}
        BATCH WRITE {"Twins":{"put":[{"P":"p","K":1,"V":1},{"P":"p","K":2,"V":1},{"P":"p","K":3,"V":2}]}}
        ALTER Twins {"indexes":{"ByV":{"sort_key":"V:N","unique":true}}}
        CREATE Links {"partition_key":"Id:N"}
        PUT Links {"Id":1}
      ]])
      await(stage, "DESCRIBE Twins", '"duplicates"')
      stage:stop()
      assert(io.open(stage.folder .. "/scripts/links.lua", "w")):write([[
        return { table = "Links", partition_key = "Id:N",
        indexes = { ByUrl = { partition_key = "Url:S", project = function(l) return { Url = l.Url:lower() } end } } }
      ]]):close()
      stage:serve(BEGIN_MS)
      await(stage, "DESCRIBE Links", '"stopped"')
      stage:kill()
    end,
    ask = function(say)
      say "check"
      say.at(BEGIN_MS)
      all(say, [[
        SCAN Twins/ByV DUPLICATES
        DESCRIBE Twins
        DEL Twins {"P":"p","K":2}
        DESCRIBE Twins
        PUT Links {"Id":1,"Url":"A"}
      ]])
      say.await("SCAN Links/ByUrl", '"count":1')
    end,
  },
  {
    name = "null_left_out", format = 4, scripts = "index_lists", -- by a release without index-skips
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Docs {"partition_key":"Id:S","attributes":{"A":"S?"}}
        BATCH WRITE {"Docs":{"put":[{"Id":"a","V":[1],"A":null},{"Id":"b","V":[1],"A":null},{"Id":"c","V":[1]}]}}
        ALTER Docs {"indexes":{"ByA":{"partition_key":"A:S"},"Near":{"vector":"V","dimensions":1,"filters":["A:S"]}}}
      ]])
      stage:await("DESCRIBE Docs", function(answer) return not answer[1]:find "backfilling" end)
      stage:stop()
    end,
    ask = look_at_nulls,
  },
  {
    name = "index_skips", format = 4, scripts = "index_lists", -- nulls in entries' items, and a rebuilt vector index
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Docs {"partition_key":"Id:S",
          "indexes":{"ByA":{"partition_key":"A:S"},"Near":{"vector":"V","dimensions":1,"filters":["A:S"]}}}
        ALTER Docs {"attributes":{"A":"S?","V":"L?"}}
        BATCH WRITE {"Docs":{"put":[{"Id":"a","V":[1],"A":null},{"Id":"b","V":[1],"A":null},{"Id":"c","V":null}]}}
      ]])
      stage:await("DESCRIBE Docs", function(answer) return not answer[1]:find "backfilling" end)
      stage:kill()
    end,
    ask = look_at_nulls,
  },
  { name = "ring", format = 4, make = interrupt_ring, ask = look_at_ring },
  { name = "queue_heads", format = 4, make = interrupt_deliveries, ask = look_at_deliveries },
  { name = "shared_locks", format = 4, make = interrupt_additions, ask = look_at_additions },
  {
    name = "token_pointers", format = 4,
    make = function(stage)
      local keys = point_tokens(stage)
      stage:kill()
      return keys
    end,
    ask = function(say, keys)
      say.at(BEGIN_MS + 9 * MINUTE_MS, "--voters", "1", "--groups", "4")
      repeat_tokens(say, keys)
    end,
  },
  {
    name = "backup_pointers", format = 4,
    make = function(stage)
      local keys = point_tokens(stage)
      stage:ask "backup"
      return keys
    end,
    ask = function(say, keys)
      say "restore"
      say "check"
      say.at(BEGIN_MS + 9 * MINUTE_MS)
      repeat_tokens(say, keys)
    end,
  },
  {
    name = "backup", format = 4, scripts = "features",
    make = function(stage)
      use_features(stage)
      stage:ask "backup"
    end,
    ask = function(say)
      say "restore"
      look_at_features(say)
    end,
  },
  {
    name = "sorted_runs", format = 4, -- several runs with tombstones, and writes that only the journal has
    make = function(stage)
      stage:serve(BEGIN_MS, "--runs-after-bytes", "16384")
      tell(stage, THINGS)
      put_things(stage, 1, 150)
      tell(stage, "CHECK\nCHECK")
      await(stage, "STATS", '"sorted_runs":1,"unmerged_bytes":0')
      for k = 1, 3 do tell(stage, ('DEL Things {"P":"p%d","K":%d}\nCHECK'):format(k, 10 + k)) end
      put_things(stage, 151, 153)
      stage:kill()
    end,
    ask = go_on,
  },
  {
    name = "compression", format = 4, -- LZ4 and zstd, with and without a dictionary, in items, a stream and a history
    make = function(stage)
      stage:serve(BEGIN_MS, "--compress", "on")
      tell(stage, THINGS .. 'CREATE Texts {"partition_key":"K:N","stream":"new_image","recovery_days":1}')
      put_things(stage, 1, 20)
      for _, range in ipairs { { 1, 4 }, { 3, 200 } } do
        for k = range[1], range[2] do
          tell(stage, ('PUT Texts {"K":%d,"Text":"%s"}'):format(k, ("word %d, "):format(k):rep(k % 2 * 200 + 20)))
        end
        tell(stage, "CHECK")
      end
      stage:kill()
    end,
    ask = function(say)
      go_on(say)
      for k = 1, 6 do say(('GET Texts {"K":%d}'):format(k)) end
    end,
  },
  {
    name = "archive", format = 4, -- stamps, the archive's progress and modules, in the store and in the journal
    make = function(stage)
      stage:serve(BEGIN_MS)
      tell(stage, THINGS .. "ARCHIVE START 0 first")
      put_things(stage, 1, 10)
      local cursor = stage:ask "ARCHIVE PAGE 0"[1]:match '"cursor":"(.-)"'
      tell(stage, ("CHECK\nARCHIVE DONE 0 first 7 %s %d"):format(cursor, BEGIN_MS))
      put_things(stage, 11, 20)
      stage:kill()
      return { cursor }
    end,
    ask = function(say, cursors)
      go_on(say)
      say "ARCHIVE START 0 second"
      for number = 6, 7 do say(("ARCHIVE DONE 0 first %d %s %d"):format(number, cursors[1], BEGIN_MS)) end
    end,
  },
  {
    name = "discards", format = 4, -- markers of dropped tables, in the store and in the journal
    make = function(stage)
      stage:serve(BEGIN_MS, "--runs-after-bytes", "16384")
      tell(stage, THINGS)
      put_things(stage, 1, 20)
      for _ = 1, 2 do
        tell(stage, 'CREATE Dropped {"partition_key":"K:N"}')
        for k = 1, 1300 do tell(stage, ('PUT Dropped {"K":%d}'):format(k)) end
        tell(stage, "CHECK\nCHECK\nDROP Dropped")
        await(stage, "STATS", '"chore":"idle"')
      end
      stage:kill()
    end,
    ask = go_on,
  },
  {
    name = "accepted", format = 4, scripts = "accepted", -- the hashes of a module that only an older release could load
    make = function(stage)
      local program = server.program
      server.program = assert(os.getenv "PL_PREVIOUS")
      stage:serve(BEGIN_MS, "--partitions", "2")
      server.program = program
      stage:serve(BEGIN_MS + MINUTE_MS)
      tell(stage, 'PUT Codes {"P":"a"}')
      stage:stop()
    end,
    ask = function(say)
      say "check"
      say.at(BEGIN_MS + HOUR_MS)
      say "RELOAD"
      say "SCAN Codes"
    end,
  },
  {
    name = "sessions", format = 4, scripts = "sessions", -- a table of sessions, a password, and a sealed result
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      local session = stage:ask(JOIN)[1]:match '^OK "(.*)"$'
      stage:stop()
      return { session }
    end,
    ask = function(say, sessions)
      say "check"
      say.at(BEGIN_MS + MINUTE_MS)
      say "DESCRIBE Logins"
      say(JOIN)
      say(('CALL confirm {"password":"tea"} PUBLIC "192.0.2.1" 0 "%s"'):format(sessions[1]))
    end,
  },
  {
    name = "ranks", format = 4, scripts = "index_lists", -- in the store, and in the journal
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, [[
        CREATE Scores {"partition_key":"P:S","sort_key":"K:N","indexes":{"ByV":{"sort_key":"V:N","ranked":true},
          "ByU":{"sort_key":"U:N","ranked":true,"unique":true}}}
        PUT Scores {"P":"a","K":1,"V":-1.5,"U":1}
        PUT Scores {"P":"a","K":2,"V":100,"U":2}
        CHECK
        PUT Scores {"P":"a","K":3,"V":100.25,"U":3}
        PUT Scores {"P":"a","K":4,"V":0}
      ]])
      stage:kill()
    end,
    ask = function(say)
      say.at(BEGIN_MS + MINUTE_MS)
      all(say, [[
        DESCRIBE Scores
        COUNT Scores/ByV WHERE P = "a" AND V <= 100
        UPDATE Scores {"P":"a","K":1} ADD V 200
        COUNT Scores/ByV WHERE P = "a" AND V > 100
        COUNT Scores/ByU WHERE P = "a" AND U > 1
        check
      ]])
    end,
  },
  {
    name = "schedule", format = 4, scripts = "schedule", -- a call that is pending, and a dead letter
    make = function(stage)
      stage:serve(BEGIN_MS, "--partitions", "2")
      tell(stage, ([[
        PUT Calls {"Owner":"ann","Call":"ring/a","Args":{"id":"a"},"At":%d.25}
        PUT Calls {"Owner":"ann","Call":"ring/b","Args":{"id":"b"},"DeadAt":1,"Attempts":3}
      ]]):format(BEGIN_MS // 1000 + 3600))
      stage:stop()
    end,
    ask = function(say)
      say "check"
      say.at(BEGIN_MS + MINUTE_MS)
      all(say, "SCAN Calls\nSCAN Calls/Dead")
      say.at(BEGIN_MS + 2 * HOUR_MS)
      say.await("COUNT Rings", '"count":1,')
      say "SCAN Calls"
    end,
  },
  {
    name = "former_modules", format = 4, scripts = "rocks", -- the files are modules that the cluster has replaced
    make = function(stage)
      local module = stage.folder .. "/scripts/later.lua"
      stage:serve(AFTER_ALL_FILES_MS, "--peer", "127.0.0.1:0")
      await(stage, 'PUT Files {"Name":"a"}', "^OK")
      assert(io.open(module, "w")):write('return { table = "Later", partition_key = "Id:N" }'):close()
      tell(stage, "RELOAD")
      stage:kill()
      assert(os.remove(module))
    end,
    ask = function(say)
      say.at(AFTER_ALL_FILES_MS + MINUTE_MS)
      say.await('PUT Later {"Id":1}', "^OK")
      say "RELOAD"
      all(say, "SCAN Later\ncheck")
    end,
  },
}
