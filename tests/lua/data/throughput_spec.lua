--- Which rates are limits: those that a definition gives, and not those that came through DynamoDB's API.
local http = require "ways.http"
local scratch = require "scratch"
local server = require "server"
local wire = require "wire"

local BURST = 300 -- what a rate of one unit keeps
local UNIT = '"throughput":{"read":1,"write":1}'
local PROVISIONED = '"ProvisionedThroughput":{"ReadCapacityUnits":1,"WriteCapacityUnits":1}'

describe("a rate", function()
  local folder, running

  local function start(...)
    running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--sync", "never", ...))
  end
  before_each(function()
    folder = server.new_folder()
    start()
  end)
  after_each(function()
    running:stop()
    server.remove(folder)
  end)

  local function restart(...)
    assert.are.equal(0, running:stop())
    start(...)
  end

  local function line(text)
    local reply, code = running:shell("-c", text)
    assert.are.equal(0, code, reply)
    return reply
  end

  local function ask(call, body)
    local connection = http.connect(running.http:match "[^/]+$")
    local status, text = connection:post("DynamoDB_20120810." .. call, body)
    connection:close()
    assert.are.equal("200", tostring(status), text)
  end

  local function create(name)
    ask("CreateTable", ('{"TableName":"%s",%s,"KeySchema":[{"AttributeName":"P","KeyType":"HASH"}],'
      .. '"AttributeDefinitions":[{"AttributeName":"P","AttributeType":"N"}]}'):format(name, PROVISIONED))
  end

  -- Does the table refuse some of twice as much as its rate keeps?
  local function refuses_burst(name)
    local from, to = wire.connect(running.address)
    local refused = false
    for p = 1, 2 * BURST do to:write(('PUT %s {"P":%d}\n'):format(name, p)) end
    to:flush()
    for _ = 1, 2 * BURST do
      local reply = from:read("l")
      refused = refused or reply:find("^ERR ProvisionedThroughputExceededException") ~= nil
      assert.is_true(refused or reply == "OK", reply)
    end
    from:close()
    to:close()
    return refused
  end

  -- Each of a ring's six nodes may admit all that the rate keeps, until it hears what the others have used.
  local function is_limit(name)
    for _ = 1, running.is_in_ring and 6 or 1 do
      if refuses_burst(name) then return true end
    end
    return false
  end

  it("of DynamoDB's API is no limit, after a restart neither", function()
    create("Api")
    assert.is_false(is_limit("Api"))
    restart()
    assert.is_false(is_limit("Api"))
    assert.matches('"throughput":{"read":{"units":1,"left":%d+,"throttled":0}', line("STATS Api"))
  end)

  it("of DynamoDB's API is one where the server was told so", function()
    create("Api")
    restart("--provisioned-throughput", "enforced")
    assert.is_true(is_limit("Api"))
    restart()
    assert.is_false(is_limit("Api"))
  end)

  it("of CREATE is a limit, and UpdateTable leaves it one", function()
    line('CREATE Meant {"partition_key":"P:N",' .. UNIT .. "}")
    assert.is_true(is_limit("Meant"))
    ask("UpdateTable", '{"TableName":"Meant","ProvisionedThroughput":{"ReadCapacityUnits":2,"WriteCapacityUnits":1}}')
    restart()
    assert.is_true(is_limit("Meant"))
    line('CREATE Noted {"partition_key":"P:N",' .. UNIT .. "}")
    ask("UpdateTable", '{"TableName":"Noted","TableClass":"STANDARD"}')
    assert.is_true(is_limit("Noted"))
  end)

  it("of ALTER is a limit, whoever made the table", function()
    create("Api")
    line('ALTER Api {"ttl":"T"}')
    assert.is_false(is_limit("Api"))
    line('ALTER Api {"throughput":{"write":1}}')
    assert.is_true(is_limit("Api"))
    restart()
    assert.is_true(is_limit("Api"))
  end)
end)

describe("a rate in an embedded database", function()
  after_each(scratch.clean)

  local function is_limit(db, name)
    for p = 1, 2 * BURST do
      local done, _, code = db:put(name, { P = p })
      if not done then
        assert.are.equal("ProvisionedThroughputExceededException", code)
        return true
      end
    end
    return false
  end

  it("is a limit, but for one noted by DynamoDB's API", function()
    local scripts = scratch.scripts {
      ["module.lua"] = [[return { table = "Module", partition_key = "P:N", throughput = { read = 1, write = 1 } }]],
    }
    local db, path = scratch.open { scripts = scripts }
    local rate = { read = 1, write = 1 }
    assert(db:create_table { table = "Meant", partition_key = "P:N", throughput = rate })
    assert(db:create_table { table = "Api", partition_key = "P:N", throughput = rate, dynamodb = { tags = {} } })
    assert.is_true(is_limit(db, "Module"))
    assert.is_true(is_limit(db, "Meant"))
    assert.is_false(is_limit(db, "Api"))
    db = scratch.reopen(db, path, { provisioned_throughput = "enforced" })
    assert.is_true(is_limit(db, "Api"))
    db = scratch.reopen(db, path, { provisioned_throughput = "described" })
    assert.is_false(is_limit(db, "Api"))
    assert.is_true(is_limit(db, "Meant"))
  end)

  it("takes no other word for its setting", function()
    assert.has_error(function() scratch.open { provisioned_throughput = "ignored" } end,
      "open: provisioned-throughput: expected described|enforced, found 'ignored'")
  end)
end)
