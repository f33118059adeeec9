--- The verb ARCHIVE on a single server, and `serve --hold`. The specs of `perilune archive` restore what it returns.
local cluster = require "cluster"
local line_client = require "line_client"
local server = require "server"
local surroundings = require "surroundings"

local folder, running, client

---@param ... string more words for the server
local function start(...)
  running = assert(server.start(folder .. "/log", "--data", folder .. "/data", ...))
  client = line_client.connect(running.address)
end

local function stop()
  client:close()
  assert.are.equal(0, running:stop())
  running = nil
end

---@param format string
---@param ... any
---@return string json of a reply that must be OK
local function must(format, ...)
  local reply = client:ask(format, ...)
  return (assert(reply:match "^OK ?(.*)", reply))
end

---@param json string
---@param name string
---@return string
local function field(json, name)
  return (assert(json:match('"' .. name .. '":"?([^",}]*)'), name))
end

--- Start the archive.
---@return string cursor
local function begin()
  assert.are.equal('{"state":"ok"}', must "ARCHIVE START 0 first")
  return field(must "ARCHIVE PAGE 0", "cursor")
end

--- Read the log to its end.
---@param cursor string
---@return string json the last reply
---@return integer count of replies
local function read_log(cursor)
  for count = 1, math.huge do
    local json = must("ARCHIVE LOG 0 %s", cursor)
    if not json:find '"more":true' then return json, count end
    cursor = field(json, "cursor")
  end
end

--- Write about so many MB to the journal, and make a checkpoint.
---@param megabytes integer
local function fill(megabytes)
  for i = 1, megabytes * 4 do must('PUT Things {"P":1,"N":%d,"Text":"%s"}', i, ("x"):rep(250000)) end
  must "CHECK"
end

describe("a single server #direct", function()
  before_each(function() folder = server.new_folder() end)
  after_each(function()
    if running then stop() end
    server.remove(folder)
  end)

  it("enables the feature only with START, and has one destination until OFF", function()
    start()
    assert.matches('"groups":%[0%],"destination":null,"number":0', must "ARCHIVE INFO")
    assert.are.equal('{"state":"off"}', must "ARCHIVE PAGE 0")
    assert.are.equal('{"state":"ok"}', must "ARCHIVE OFF")
    assert.not_matches("archive", must "ARCHIVE INFO")
    local cursor = begin()
    assert.are.equal('{"state":"taken","destination":"first"}', must "ARCHIVE START 0 second")
    assert.are.equal('{"state":"taken","destination":"first"}', must("ARCHIVE DONE 0 second 9 %s 1", cursor))
    assert.are.equal('{"state":"ok"}', must("ARCHIVE DONE 0 first 5 %s 1", cursor))
    assert.are.equal('{"state":"stale","number":5}', must("ARCHIVE DONE 0 first 4 %s 1", cursor))
    assert.are.equal('{"state":"gone"}', must "ARCHIVE LOG 1 new")
    assert.matches('"features":%[.*"archive".*"destination":"first","number":5', must "ARCHIVE INFO")
    must "ARCHIVE OFF"
    assert.are.equal('{"state":"off"}', read_log(cursor))
    must "ARCHIVE START 0 second"
    assert.are.equal('{"state":"forked"}', read_log(cursor))
  end)

  it("refuses a malformed request with its grammar", function()
    start()
    for line, said in pairs {
      [""] = "INFO, START, PAGE, LOG, DONE or OFF", ["INFO 0"] = "ARCHIVE INFO", ["START 0"] = "group destination",
      ["START 0 " .. ("d"):rep(201)] = "group destination", ["PAGE 65536"] = "group [after]",
      ["PAGE 0 " .. ("A"):rep(684)] = "group [after]", ["LOG 0 AAAA"] = "group cursor", ["OFF all"] = "OFF [group]",
      ["DONE 0 first 99999999999999999999 new 1"] = "number cursor",
    } do
      local reply = client:ask("ARCHIVE %s", line)
      assert.matches("^ERR ValidationException expected", reply)
      assert.truthy(reply:find(said, 1, true), reply)
    end
  end)

  it("keeps the log across checkpoints and restarts, until DONE releases it", function()
    start("--sync", "never")
    must 'CREATE Things {"partition_key":"P:N"}'
    local cursor = begin()
    assert.matches('"has_writes":false', read_log(cursor))
    fill(7)
    stop()
    start()
    fill(1)
    local json, count = read_log(cursor)
    assert.matches('"state":"ok"', json)
    assert.is_true(count >= 6)
    cluster.wait_until("the metrics show the backlog", function()
      return tonumber(field(must "STATS", "archive_kept_bytes")) > 8000000
    end)
    must("ARCHIVE DONE 0 first 1 %s %d", field(json, "cursor"), field(json, "through_ms") - 3600000)
    cluster.wait_until("the metrics follow", function()
      local stats = must "STATS"
      return tonumber(field(stats, "archive_kept_bytes")) < 10000
        and tonumber(field(stats, "archive_lag_ms")) >= 3600000
    end)
    fill(1)
    assert.are.equal('{"state":"trimmed"}', read_log(cursor))
  end)

  it("keeps no more than --archive-keep-mb", function()
    start("--archive-keep-mb", "1")
    must 'CREATE Things {"partition_key":"P:N"}'
    local cursor = begin()
    fill(4)
    fill(1)
    assert.are.equal('{"state":"trimmed"}', read_log(cursor))
  end)

  it("notices that its directory is an old copy, wherever the cursor falls", function()
    start()
    must 'CREATE Things {"partition_key":"P:N"}'
    local early = begin()
    stop()
    server.execute(("cp -r %s/data %s/copy"):format(folder, folder))
    start()
    local cursors = {}
    for i = 1, 8 do
      must('PUT Things {"P":%d}', i)
      cursors[i] = field(read_log(early), "cursor")
    end
    stop()
    server.execute(("rm -r %s/data && mv %s/copy %s/data"):format(folder, folder, folder))
    start()
    for i = 1, 16 do
      must('PUT Things {"P":%d}', i)
      assert.are.equal('{"state":"forked"}', read_log(cursors[i % 8 + 1]))
    end
    assert.matches('"state":"ok"', read_log(early))
  end)

  it("reports the times around a step of its clock as unsure", function()
    surroundings.set_clock(folder .. "/clock", 0)
    local line = "echo $$; exec env %s %s serve --listen 127.0.0.1:0 --http off --data %s/data 2>%s/log"
    running = assert(server.start_by(
      line:format(surroundings.environment(folder .. "/clock"), server.quote(server.program), folder, folder)))
    client = line_client.connect(running.address)
    local before = read_log(begin())
    assert.not_matches("unsure", before)
    surroundings.set_clock(folder .. "/clock", 3600)
    local doubted = read_log(field(before, "cursor"))
    must "NODE CONFIRM CLOCK"
    local after = read_log(field(doubted, "cursor"))
    local from_ms, to_ms = doubted:match '"unsure":%[(%d+),', after:match '"unsure":%[%d+,(%d+)%]'
    assert.are.equal(field(before, "through_ms"), from_ms)
    assert.is_true(to_ms - from_ms >= 3600000)
    assert.not_matches("unsure", (read_log(field(after, "cursor"))))
  end)

  it("runs no expiry, trigger or job with --hold, and all of them afterwards", function()
    server.execute(("mkdir %s/scripts"):format(folder))
    local file = assert(io.open(folder .. "/scripts/things.lua", "w"))
    file:write [[return { table = "Things", partition_key = "P:N", ttl = "Ends", stream = "new_image",
      triggers = { copy = { on = { "insert" }, run = function(_, db) db:put("Things", { P = 2 }) end } } }]]
    file:close()
    start("--scripts", folder .. "/scripts", "--hold", "--ttl-sweep-ms", "10")
    must('PUT Things {"P":1,"Ends":%d}', os.time() - 60)
    assert.matches("^ERR ValidationException .*%-%-hold", client:ask "JOB any")
    local began_ms = field(must "STATS", "uptime_ms")
    cluster.wait_until("many sweeps were due", function() return field(must "STATS", "uptime_ms") - began_ms > 1200 end)
    assert.matches('"Ends"', must 'GET Things {"P":1}')
    assert.matches('"count":1,', client:ask "COUNT Things")
    stop()
    start("--scripts", folder .. "/scripts", "--ttl-sweep-ms", "10")
    cluster.wait_until("the trigger has run and the item has expired", function()
      return must 'GET Things {"P":2}':find '"P":2' and not must 'GET Things {"P":1}':find "Ends"
    end)
  end)
end)
