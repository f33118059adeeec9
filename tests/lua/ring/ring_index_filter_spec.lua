--- A filter on a global computed index is checked against the items, whichever groups have them.
local cluster = require "cluster"
local json = require("perilune").json
local line_client = require "line_client"
local partition = require "perilune.client.partition"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local NAMES, PARTITIONS, GROUPS = { "n1", "n2", "n3" }, 8, 3
local ROUNDS = os.getenv "PL_QUICK" and 60 or 600
local REFUSAL = "the filter tests Private, which an item has"

local MODULE = [[
  local function find(db, key, options)
    return #db:query_page("Posts/ByKey", { Key = key }, options).items
  end
  local function report(db) find(db, "k", { filter = "attribute_not_exists(Private)", unvalidated = true }) end
  return { table = "Posts", partition_key = "Id:S", stream = "new_image", migrations = { %s },
    indexes = { ByKey = { partition_key = "Key:S", version = 1, project = function(post)
      return post.Key and { Key = post.Key, Note = post.Note }
    end } },
    procedures = { find = function(db, args) return find(db, args.key, { filter = args.filter }) end },
    triggers = { report = { retries = 0, filter = function(record) return record.keys.Id == "question" end,
      run = function(_, db) report(db) end } },
    jobs = { report = { run = report } } }]]

local scripts, nodes, clients

local function start(programs)
  scripts, clients = scratch.scripts { ["posts.lua"] = MODULE:format "" }, {}
  nodes = select(2, ring.open("--voters", "3", "--partitions", tostring(PARTITIONS), "--scripts", scripts,
    "--script-time-ms", "10000", "--index-wait-ms", "0"))
  for name, program in pairs(programs) do ring.programs[name] = program end
  ring.start_in_zones(#NAMES)
  ring.wait_for_balance("n1", #NAMES)
  ring.must("n1", "RING GROUPS " .. GROUPS)
  cluster.wait_until("the groups are in balance", function()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == GROUPS, now.step
  end)
  for _, name in ipairs(NAMES) do clients[name] = line_client.connect(nodes[name].address) end
end

local function stop()
  for _, client in pairs(clients) do client:close() end
  ring.close()
  scratch.clean()
end

local function id_in(group, prefix)
  local number, id = cluster.ask("n1", "RING").groups[group].partitions[1], prefix
  while partition.of(id, PARTITIONS) ~= number do id = id .. "p" end
  return id
end

--- The last line of the reply, and the number of rows before it.
local function ask(name, ...)
  local line, rows = clients[name]:send(...):reply()
  return line, #rows, table.concat(rows)
end

local function post(action, body)
  local http = table.concat(nodes.n1.lines, "\n"):match "http://%S+"
  return (server.execute(("curl -s --noproxy '*' --max-time 60 --aws-sigv4 aws:amz:us-east-1:dynamodb -u a:b " ..
    "-H 'X-Amz-Target: DynamoDB_20120810.%s' -H 'Content-Type: application/x-amz-json-1.0' -d %s %s")
    :format(action, server.quote(json.encode(body)), http)))
end

local function has(words, text) assert(text:find(words, 1, true), text) end

local function write(...)
  local words = table.pack(...)
  cluster.wait_until(words[1], function()
    local line = ask("n1", table.unpack(words))
    return line:find "^OK", line
  end)
end

local function put(item) write("PUT Posts %s", json.encode(item)) end
local function delete(id) write('DEL Posts {"Id":"%s"}', id) end

local function wait_for_entries(count)
  for _, name in ipairs(NAMES) do
    cluster.wait_until("the index has its entries", function()
      local line, rows = ask(name, "SCAN Posts/ByKey")
      return rows == count, line
    end)
  end
end

local function query(name, attribute)
  return ask(name, 'QUERY Posts/ByKey WHERE Key = "k" FILTER attribute_not_exists(%s)', attribute)
end

local function call(name, attribute)
  return ask(name, 'CALL find {"key":"k","filter":"attribute_not_exists(%s)"}', attribute)
end

describe("a filter on a global computed index in a ring #direct", function()
  setup(function() start {} end)
  teardown(stop)

  local PUBLIC = 150 -- more than are asked about at once

  local function expect_public(count)
    for _, name in ipairs(NAMES) do
      assert.are.equal(count, select(2, query(name, "Private")))
      assert.are.equal(count, select(2, ask(name, "SCAN Posts/ByKey FILTER attribute_not_exists(Private)")))
      assert.are.equal("OK " .. count, (call(name, "Private")))
    end
  end

  it("passes entries whose items lack the attribute too", function()
    for i = 1, PUBLIC do put { Id = "public" .. i, Key = "k" } end
    wait_for_entries(PUBLIC)
    expect_public(PUBLIC)
  end)

  it("is refused in whichever group the item with the attribute is", function()
    for group = 1, GROUPS do
      local id = id_in(group, "private")
      put { Id = id, Key = "k", Private = true }
      wait_for_entries(PUBLIC + 1)
      for _, name in ipairs(NAMES) do
        local line, _, rows = query(name, "Private")
        has("ERR ValidationException " .. REFUSAL, line)
        assert.is_nil(rows:find(id, 1, true))
        has(REFUSAL, (ask(name, "SCAN Posts/ByKey FILTER attribute_not_exists(Private)")))
        has(REFUSAL, (ask(name, "COUNT Posts/ByKey FILTER attribute_not_exists(Private)")))
        for _ = 1, 5 do has(REFUSAL, (call(name, "Private"))) end -- later calls fetch their reads ahead
      end
      for action, body in pairs {
        Query = { TableName = "Posts", IndexName = "ByKey", KeyConditionExpression = "#k = :k",
          FilterExpression = "attribute_not_exists(#p)", ExpressionAttributeValues = { [":k"] = { S = "k" } },
          ExpressionAttributeNames = { ["#k"] = "Key", ["#p"] = "Private" } },
        ExecuteStatement = { Statement = [[SELECT * FROM "Posts"."ByKey" WHERE "Key" = 'k' AND "Private" IS MISSING]] },
      } do
        has(REFUSAL, post(action, body))
      end

      has(REFUSAL, (ask("n1", "JOB report")))
      put { Id = "question", Round = group }
      cluster.wait_until("the trigger is refused", function()
        local line, _, letters = ask("n1", "DEADLETTERS Posts/report")
        return select(2, letters:gsub(REFUSAL, "")) == group, line .. letters
      end)
      delete(id)
      wait_for_entries(PUBLIC)
    end
  end)

  it("is not refused for an entry that only lags behind its item", function()
    local ids = {}
    for group = 1, GROUPS do ids[group] = id_in(group, "changing") end
    for round = 1, ROUNDS do
      for _, id in ipairs(ids) do
        clients.n1:send("PUT Posts %s", json.encode { Id = id, Key = "k", Note = round % 2 == 0 and "n" or nil })
      end
      local line, rows = query(NAMES[2 + round % 2], "Note")
      assert(line:find "^END" and rows > 0, line)
      for _ in ipairs(ids) do has("OK", (clients.n1:reply())) end
    end
    for _, id in ipairs(ids) do delete(id) end
  end)

  it("is refused in a function during a migration", function()
    put { Id = "gate" }
    put { Id = "private", Key = "k", Private = true }
    wait_for_entries(PUBLIC + 1)
    scratch.write_scripts(scripts, { ["posts.lua"] = MODULE:format [[{ name = "stuck", run = function(post)
      assert(post.Id ~= "gate", "a gate")
      return post
    end }]] })
    ring.must("n1", "RELOAD")
    has(REFUSAL, (call("n1", "Private")))
    assert.are.equal("OK " .. PUBLIC + 1, (call("n1", "Note")))
  end)
end)

describe("a filter on a global computed index beside nodes of the previous release #direct", function()
  it("passes entries whose items lack the attribute too", function()
    if not PREVIOUS then return pending "PL_PREVIOUS names no older server" end
    start { n1 = PREVIOUS, n2 = PREVIOUS, n3 = PREVIOUS }
    finally(stop)
    for i = 1, 30 do put { Id = "public" .. i, Key = "k" .. (i % 10 == 0 and "" or i % 10) } end
    for _, upgraded in ipairs(NAMES) do
      clients[upgraded]:close()
      cluster.wait_until_safe(upgraded)
      assert.are.equal(0, nodes[upgraded]:stop())
      ring.programs[upgraded] = server.program
      ring.start(upgraded)
      cluster.wait_until_safe(upgraded)
      clients[upgraded] = line_client.connect(nodes[upgraded].address)
      wait_for_entries(30)
      for _, name in ipairs(NAMES) do
        assert.are.equal(3, select(2, query(name, "Private")))
        assert.are.equal(30, select(2, ask(name, "SCAN Posts/ByKey FILTER attribute_not_exists(Private)")))
        assert.are.equal("OK 3", (call(name, "Private")))
      end
    end
    for group = 1, GROUPS do
      local id = id_in(group, "private")
      put { Id = id, Key = "k", Private = true }
      wait_for_entries(31)
      has(REFUSAL, (query("n1", "Private")))
      delete(id)
      wait_for_entries(30)
    end
  end)
end)
