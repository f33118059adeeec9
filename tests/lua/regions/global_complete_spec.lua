--- Commands on a global table report success only for what is complete.
local cluster = require "cluster"
local http = require "ways.http"
local regions = require "regions"
local server = require "server"

local ask, says, wait_for = regions.ask, cluster.says, regions.wait_for

describe("a global table", function()
  local folder, nodes

  ---@param name string
  ---@param request string
  ---@param ... any
  ---@return string
  local function must(name, request, ...)
    local line = ask(name, request, ...)
    assert(line and not line:find "^ERR", request .. ": " .. tostring(line))
    return line
  end

  ---@param text string
  ---@param said string
  ---@param code integer
  local function fails(text, said, code)
    assert.are_not.equal(0, code, said)
    says(said, text)
  end

  ---@param name string
  ---@param fields string
  local function share(name, fields)
    for _, region in ipairs { "us", "eu" } do
      must(region, 'CREATE %s {"partition_key":"P:S","regions":["us","eu"]%s}', name, fields)
    end
    wait_for("us", ('PUT %s {"P":"first"}'):format(name), "OK")
    wait_for("eu", ('GET %s {"P":"first"}'):format(name), '{"P":"first"}')
  end

  setup(function()
    folder, nodes = regions.open { us = { "--partitions", "1" }, eu = { "--partitions", "1" } }
    server.execute(("mkdir %s/tables"):format(folder))
    regions.start("--scripts", folder .. "/tables")
  end)
  teardown(regions.close)

  it("gives no export or backup without its copy, even after it was detached", function()
    local at = "--connect=" .. nodes.eu.address
    regions.set_links("cut", "eu", "us", true)
    finally(function() regions.set_links("up", "eu") end)
    must("us", 'CREATE Late {"partition_key":"P:S"}')
    wait_for("us", "REGION ADD Late eu", "OK")
    for _, next_step in ipairs { "REGION REMOVE Late eu FORCE", "DROP Late" } do
      fails("has no complete copy here", server.run("export", at, "Late", folder .. "/late.jsonl"))
      fails("has no complete copy here", server.run("backup", at, folder .. "/backup"))
      for _, request in ipairs { "RECOVERY BACKUP Late nightly", "RECOVERY RESTORE Late AS Part" } do
        says(ask("eu", request), "has no complete copy here")
      end
      must("eu", next_step)
    end
    assert.are.equal(0, select(2, server.run("backup", at, folder .. "/backup")))
  end)

  it("cannot be restored to a time before its copy was complete", function()
    must("us", 'CREATE Copied {"partition_key":"P:S"}')
    must("eu", 'CREATE Copied {"partition_key":"P:S","recovery_days":1}')
    local empty_ms = must("eu", "DESCRIBE Copied"):match '"earliest_ms":(%d+)'
    must("us", 'PUT Copied {"P":"first"}')
    wait_for("us", "REGION ADD Copied eu", "OK")
    wait_for("eu", "COUNT Copied", '"count":1')
    says(ask("eu", "RECOVERY RESTORE Copied AS Part AT %s", empty_ms), "InvalidRestoreTimeException")
  end)

  it("fails wait while a named region is removed", function()
    share("Apart", "")
    must("us", "REGION REMOVE Apart eu FORCE")
    fails("eu was removed", regions.command("us", "wait", "Apart", "--timeout", "0"))
  end)

  it("is replaced by its restore only when no other region has it", function()
    share("Orders", ',"recovery_days":1')
    must("us", "DROP Orders")
    wait_for("us", "DESCRIBE Orders", "ResourceNotFoundException")
    must("us", "RECOVERY RESTORE Orders AS Orders")
    wait_for("us", 'ALTER Orders {"regions":["us","eu"]}', "OK")
    wait_for("us", "REGION LIST Orders", "eu still has a table of that name")
    says(ask("us", 'PUT Orders {"P":"split"}'), "ServiceUnavailable")
    must("eu", "DROP Orders")
    wait_for("us", 'PUT Orders {"P":"second"}', "OK")
    must("eu", 'CREATE Orders {"partition_key":"P:S","regions":["us","eu"]}')
    wait_for("eu", "COUNT Orders", '"count":2')
  end)

  it("marks an expiry in the stream of one region", function()
    local marked = {}
    share("Logins", ',"ttl":"Until","stream":"keys_only"')
    must("us", 'PUT Logins {"P":"first","Until":%d}', os.time() - 1)
    for _, name in ipairs { "us", "eu" } do
      wait_for(name, "COUNT Logins", '"count":0')
      local api = http.connect(nodes[name].http:match "[%d.]+:%d+")
      local function call(target, ...)
        return (select(2, api:post("DynamoDBStreams_20120810." .. target, string.format(...))))
      end
      local arn = call("ListStreams", '{"TableName":"Logins"}'):match '"StreamArn":("[^"]+")'
      local shard = call("DescribeStream", '{"StreamArn":%s}', arn):match '"ShardId":("[^"]+")'
      local iterator = call("GetShardIterator", '{"StreamArn":%s,"ShardId":%s,"ShardIteratorType":"TRIM_HORIZON"}',
        arn, shard):match ':("[^"]+")'
      local records = call("GetRecords", '{"ShardIterator":%s}', iterator)
      api:close()
      says(records, "REMOVE")
      marked[name] = records:find "userIdentity" ~= nil
    end
    assert.are.same({ us = true, eu = false }, marked)
  end)

  it("has no trigger or job for an unknown region", function()
    ---@param module string
    local function write(module) assert(io.open(folder .. "/tables/m.lua", "w")):write(module):close() end
    write [[return { table = "Noted", partition_key = "P:S", stream = "keys_only",
      triggers = { t = { region = "ue", run = print } } }]]
    says(ask("us", "RELOAD"), "there is no region ue in --regions")
    write "return { jobs = { a = { cron = '@daily', region = 'eu', run = print } } }"
    must("us", "RELOAD")
    write "return { jobs = { a = { cron = '@daily', region = 'ue', run = print } } }"
    says(ask("us", "RELOAD"), "there is no region ue in --regions")
    cluster.stop "us"
    assert(regions.start_node "us")
    cluster.wait_for("us", "a job names an unknown region")
  end)
end)
