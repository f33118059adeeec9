--- A refusal's code and data reach every client that asks for them, and nothing else.
local deployments = require "deployments"
local line_client = require "line_client"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local FILES = { ["rooms.lua"] = [[
local function taken() perilune.refuse { code = "taken", message = "not free", data = { ends = 17 } } end
return { table = "Rooms", partition_key = "Id:N", stream = "keys_only",
  before_write = function(_, new) return new and new.Free and new or taken() end,
  conditions = { free = taken },
  triggers = { fails = { retries = 0, run = taken } },
  procedures = {
    direct = taken,
    write = function(db, args) db:put("Rooms", { Id = args.id }) end,
    across = function(db, args)
      for id = 1, 8 do db:put("Rooms", { Id = id, Free = id ~= args.id }) end
    end,
    after_reads = function(db)
      for id = 1, 8 do db:get("Rooms", { Id = id }) end
      taken()
    end,
    passed_on = function(db, args)
      perilune.refuse((select(5, db:put("Rooms", { Id = args.id }, { returns = "ALL_OLD", on_failure = "RETURN" }))))
    end,
    caught = function()
      local _, caught = pcall(taken)
      assert(caught.code == "taken" and caught.data.ends == 17 and caught.message == "" .. caught)
      perilune.refuse(caught)
    end,
    read_back = function(db, args)
      db:put("Rooms", { Id = args.id })
      db:get("Rooms", { Id = args.id })
    end,
    queried = function(db, args)
      db:put("Rooms", { Id = args.id })
      db:query_page("Rooms", { Id = args.id })
    end,
    returned = function() return pcall(taken) end,
    returned_table = function() return nil, { code = "taken" } end,
    any = function(_, args) perilune.refuse(args.with) end,
  } }]], ["safe.lua"] = [[
return { procedures = {
  by_condition = function(db, args) db:put("Rooms", { Id = args.id, Free = true }, { condition = "@free" }) end,
} }]], ["names.lua"] = [[
return { table = "Names", partition_key = "Id:N", sort_key = "N:N",
  indexes = { ByName = { sort_key = "Name:S", unique = true } } }]] }

local REJECTED = "WriteRejectedException"
local REFUSAL = { code = "taken", message = "not free", data = { ends = 17 } }
local JSON = '"refusal":{"code":"taken","data":{"ends":17}}'

local function is_taken(...) assert.are.same({ nil, "not free", REJECTED, nil, REFUSAL }, { ... }) end

local function check_lua(db)
  for id = 1, 8 do
    is_taken(db:put("Rooms", { Id = id }))
    is_taken(db:update("Rooms", { Id = id }, "SET A = 1", { condition = "attribute_not_exists(Id)" }))
    is_taken(db:call("direct", {}, { token = "t" .. id }))
    for name in ("write across after_reads passed_on caught"):gmatch "%S+" do is_taken(db:call(name, { id = id })) end
    for name in ("by_condition read_back queried"):gmatch "%S+" do is_taken(db:call(name, { id = id })) end
    is_taken(db:put("Rooms", { Id = id }, { condition = "attribute_not_exists(Id)", on_failure = "ALL_OLD" }))
    is_taken(db:batch_write { Rooms = { put = { { Id = id }, { Id = id + 1 } } } })
    local reasons, first = select(4,
      db:transact { { put = "Rooms", item = { Id = 0, Free = true } }, { put = "Rooms", item = { Id = id } } })
    assert.are.same({ nil, REFUSAL, REFUSAL }, { reasons[1].refusal, reasons[2].refusal, first })
  end
  assert.are.same({ nil, "not free", REJECTED }, { db:call("any", { with = "not free" }) })
end

local DYNAMO = {
  PutItem = '{"TableName":"Rooms","Item":{"Id":{"N":"3"}}}',
  BatchWriteItem = '{"RequestItems":{"Rooms":[{"PutRequest":{"Item":{"Id":{"N":"4"}}}}]}}',
  TransactWriteItems = '{"TransactItems":[{"Put":{"TableName":"Rooms","Item":{"Id":{"N":"5"}}}}]}',
  ExecuteStatement = [[{"Statement":"INSERT INTO Rooms VALUE {'Id':6}"}]],
  BatchExecuteStatement = [[{"Statements":[{"Statement":"INSERT INTO Rooms VALUE {'Id':7}"}]}]],
}

local function check_protocols(node)
  local client = line_client.connect(node.address)
  for _, line in ipairs { 'PUT Rooms {"Id":1}', "CALL direct", 'BATCH WRITE {"Rooms":{"put":[{"Id":1}]}}',
    'PUT Rooms {"Id":1} IF attribute_not_exists(Id) ELSE ALL_OLD', [[EVAL "db:put('Rooms', { Id = 1 })"]] } do
    assert.are.same({}, (select(2, client:send(line):reply())))
    assert.are.same({ "{" .. JSON .. "}" }, (select(2, client:send(line .. " ELSE REFUSAL"):reply())))
  end
  assert.matches("does not take ELSE", client:ask 'BATCH GET {"Rooms":[{"Id":1}]} ELSE REFUSAL')
  client:close()
  assert.matches("taken", (node:shell("-c", "CALL direct ELSE REFUSAL")))
  assert.are.equal(('{"code":"%s","message":"not free",%s}'):format(REJECTED, JSON),
    (server.execute(("curl -s %s/call/direct -H 'Content-Type: application/json' -d {}"):format(node.http))))
  for target, body in pairs(DYNAMO) do
    local curl = [[curl -s %s --aws-sigv4 aws:amz:us-east-1:dynamodb -u a:b -H 'X-Amz-Target: DynamoDB_20120810.%s' \
      -H 'Content-Type: application/x-amz-json-1.0' -d %s]]
    assert.matches('not free","Refusal":{"Code":"taken","Data":{"M":{"ends":{"N":"17"}}}}',
      target .. server.execute(curl:format(node.http, target, server.quote(body))), 1, true)
  end
  local db <close> = assert(perilune.connect(node.address))
  check_lua(db)
  assert(db:put("Names", { Id = 1, N = 1, Name = "a" }))
  assert.are.same({ REJECTED }, { select(3, -- the duplicate must not pass for the stored item
    db:put("Names", { Id = 1, N = 2, Name = "a" },
      { condition = "attribute_not_exists(N)", on_failure = "ALL_OLD" })) })
  is_taken(db:eval "print 'first' db:put('Rooms', { Id = 1 })")
  is_taken(db:call("after_reads", {}, { wait_ms = 1000 }))
  local results = db:pipeline(function(p)
    p:batch_write { Rooms = { put = { { Id = 1 } } } }
    p:eval "db:put('Rooms', { Id = 1 })"
    p:put("Rooms", { Id = 1 }, { condition = "attribute_not_exists(Nothing)", on_failure = "ALL_OLD" })
  end)
  for i = 1, 3 do is_taken(table.unpack(results[i], 1, 5)) end
end

describe("a refusal with a code, embedded,", function()
  local db
  before_each(function() db = scratch.open { scripts = scratch.scripts(FILES) } end)
  after_each(scratch.clean)

  it("is the fifth result", function()
    check_lua(db)
    is_taken(db:transact(function(tx) tx:put("Rooms", { Id = 1 }) end))
    is_taken(db:transact(function() perilune.refuse(REFUSAL) end))
    assert.are.same({ code = "c", message = "c" }, (select(5, db:call("any", { with = { code = "c" } }))))
  end)

  it("is never cut, and cannot be imitated by a message", function()
    for len = 960, 1030 do
      local with = { code = "c", message = "m", data = ("\0"):rep(len) }
      local _, message, _, _, refusal = db:call("any", { with = with })
      assert.are.same(len <= 983 and with or nil, refusal)
      assert.matches(refusal and "^m$" or "^rooms.lua:%d+: refuse: .* the limit is 1000", message)
    end
    assert.are.equal(3, select("#", db:call("any", { with = "m\0\1\8\0\4code\1\1c" })))
  end)

  it("reports wrong fields at their line", function()
    for message, with in pairs { ["code must be"] = { message = "m" }, ["found date"] = { code = "c", date = 1 },
      ["message must be"] = { code = "c", message = {} }, ["without a name"] = { "c" } } do
      assert.matches("^rooms.lua:%d+: refuse: .*" .. message, (select(2, db:call("any", { with = with }))))
    end
    for _, name in ipairs { "returned", "returned_table" } do
      assert.matches("^rooms.lua:%d+: .*pass this value to perilune.refuse", (select(2, db:call(name))))
    end
    assert.error_matches(function() perilune.refuse { code = "c", data = { f = print } } end, "data.f")
  end)
end)

for kind, tags in pairs { server = "#direct", ring = "#direct #long" } do
  describe(("a refusal with a code, at a %s %s"):format(kind, tags), function()
    local deployment
    lazy_setup(function() deployment = deployments.open(kind, FILES) end)
    lazy_teardown(function() deployment:close() end)

    it("reaches every protocol at every node", function()
      for _, node in pairs(deployment.nodes or { deployment.node }) do check_protocols(node) end
    end)

    it("passes through a cache", function()
      local cache = assert(server.start_cache(scratch.directory() .. "/log", deployment.node))
      finally(function() cache:stop() end)
      check_protocols(cache)
    end)

    it("leaves only its message in dead letters and logs", function()
      assert(deployment.db:put("Rooms", { Id = 100, Free = true }))
      is_taken(deployment.db:delete("Rooms", { Id = 100 }))
      local letters = deployment:await("the dead letter", function()
        return deployment.node:shell("-c", "DEADLETTERS Rooms/fails"):match ".*not free.*"
      end)
      assert.is_nil(letters:find "taken")
      local logged = server.execute(("grep -ah 'not free' %s/*log"):format(deployment.folder))
      assert.matches("not free", logged)
      assert.is_nil(logged:find "ends")
    end)
  end)
end
