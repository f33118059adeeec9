--- What a node without data does besides item operations. `PL_SPARE=1` puts other specs in front of one, too.
local cluster = require "cluster"
local http = require "ways.http"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"

local says = cluster.says

local MODULE = [[return { table = "Things", partition_key = "P:S", stream = "new_image",
  procedures = { add = function(db, a) db:put("Things", { P = a.key }) return %q end },
  triggers = { copy = { run = function(records, db)
    for _, record in ipairs(records) do db:put("Copies", { P = record.keys.P }) end
  end } } }]]

---@param is_so fun(): boolean
---@return boolean
local function ever(is_so)
  for _ in polling() do
    if is_so() then return true end
  end
  return false
end

describe("a node without data #long", function()
  it("serves modules, backups and checks, and reads in its zone", function()
    local folder = scratch.directory()
    local scripts = scratch.scripts { ["things.lua"] = MODULE:format "first",
      ["copies.lua"] = 'return { table = "Copies", partition_key = "P:S" }' }
    local spare = assert(server.start_spare(folder .. "/log", "b", "--data", folder .. "/data", "--scripts", scripts,
      "--io-threads", "1", "--election-timeout-ms", "1000")) -- a read that needs the paused leader must end
    local restored
    finally(function()
      if not spare.stopped then spare:stop() end
      if restored then restored:stop() end
      scratch.clean()
    end)
    local function run(...)
      local said, code = server.run(...)
      assert.are.equal(0, code, said)
      return said
    end
    local function ask(request) return run("shell", "--connect", spare.address, "-c", request) end

    says(ask 'CALL add {"key":"a"}', "first")
    scratch.write_scripts(scripts, { ["things.lua"] = MODULE:format "second" })
    ask "RELOAD"
    says(ask 'CALL add {"key":"b"}', "second")
    spare:wait_for_triggers "Things"
    says(ask "COUNT Copies CONSISTENT", '"count":2')
    ask "CHECK"
    says(run("export", "--connect", spare.address, "Things"), '"b"')
    run("backup", "--connect", spare.address, folder .. "/backup")
    says(run("check", folder .. "/backup"), '"ok":true')
    run("restore", folder .. "/backup", folder .. "/restored")
    restored = assert(server.start(folder .. "/log", "--data", folder .. "/restored"))
    says(restored:shell("-c", "COUNT Things"), '"count":2')

    -- A client's bytes are forwarded only to the leader, so only an RPC can be answered while that is paused.
    local function reads_without_leader()
      local client = http.connect(spare.http:match "[^/]+$")
      local function get()
        return client:post("DynamoDB_20120810.GetItem", '{"TableName":"Things","Key":{"P":{"S":"a"}}}')
      end
      get() -- the first read makes the spare dial its neighbour
      server.execute("sleep 0.5; kill -STOP " .. spare.holders[1].pid)
      local _, status, text = pcall(get)
      server.execute("kill -CONT " .. spare.holders[1].pid)
      client:close()
      return status == 200 and text:find '"S":"a"' ~= nil
    end
    assert.is_true(ever(reads_without_leader))

    -- The link lasts 5 s, which a busy machine may use up; then the look is repeated.
    local function keeps_silent_leader()
      server.execute(("kill -STOP %d; sleep 2"):format(spare.holders[1].pid))
      local said = spare:shell("-c", "RING")
      server.execute(("kill -CONT %d; sleep 0.5"):format(spare.holders[1].pid))
      return said:find '"leader":"n1"' ~= nil
    end
    assert.is_true(ever(keeps_silent_leader))

    local directory = ("%s/data.%s"):format(folder, ask("NODES"):match '"node":"(n%d)"')
    assert.are.equal(0, spare:stop())
    run("check", directory)
    local said, code = server.run("backup", "--data", directory, folder .. "/none")
    says(said, "this node holds no replica: use another node's directory")
    assert.are.equal(1, code)
  end)
end)
