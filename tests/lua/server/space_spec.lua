--- Where the disk space goes: `space_bytes` in STATS, compared with the files, and with what was written.
local admin = require "admin"
local eventually = require "eventually"
local server = require "server"
local space = require "space"

local MB = 1e6
local SEED = tonumber(os.getenv "PL_SEED") or os.time()
local MODULE = [[
return {
  table = "Orders", partition_key = "Id:N", stream = "new_image",
  triggers = {
    picky = { retries = 0, batch = 1, run = function(records) assert(not records[1].new.Poison) end },
    asleep = { paused = %s, run = function() end },
  },
}]]

describe("the disk space of a server #direct", function()
  local folder, node, words

  local function start(...)
    words = { "--data", folder .. "/data", "--sync", "never", "--memory-mb", "16", "--admin", "127.0.0.1:0", ... }
    node = assert(server.start(folder .. "/log", table.unpack(words)))
  end

  --- Afterwards all data is in the store.
  local function restart()
    assert.are.equal(0, node:stop())
    node = assert(server.start(folder .. "/log", table.unpack(words)))
  end

  local function create(name, fields)
    space.run(node, { ('CREATE %s {"partition_key":"Id:N"%s}'):format(name, fields and "," .. fields or "") })
  end

  --- Wait until a part of a table has between `least` and `most` bytes.
  local function expect(name, part, least, most)
    eventually(("%s of %s is from %d to %d"):format(part, name, least, most), function()
      local bytes = (space.ask(node, "STATS " .. name).space_bytes or {})[part .. "_bytes"]
      return bytes and bytes >= least and bytes <= most, tostring(bytes)
    end)
  end

  --- The journal is large and easy to measure, so the store's files are also compared without it.
  local function expect_explained()
    space.expect_explained(node, folder .. "/data")
    restart()
    space.expect_explained(node, folder .. "/data")
    return space.expect_explained(node, folder .. "/data", "without the journal")
  end

  before_each(function() folder = server.new_folder() end)

  after_each(function()
    assert.are.equal(0, node:stop())
    server.remove(folder)
  end)

  it("tells the items, indexes, stream and history of each table apart, before and after a checkpoint", function()
    start()
    create("Sessions", '"stream":"new_and_old_images"')
    create("Indexed", '"indexes":{"ByGroup":{"partition_key":"Group:N"},"ById":{"partition_key":"Id:N"}}')
    create("Recovered", '"recovery_days":1')
    space.put(node, "Sessions", { count = 200, bytes = 10000, ids = 1 })
    space.put(node, "Indexed", { count = 100, bytes = 10000 })
    space.put(node, "Recovered", { count = 300, bytes = 10000, ids = 10 })
    for _ = 1, 2 do
      expect("Sessions", "items", 10000, 30000)
      expect("Sessions", "stream", 3.9 * MB, 4.4 * MB)
      expect("Sessions", "recovery_history", 0, 0)
      expect("Indexed", "items", 1 * MB, 1.4 * MB)
      expect("Indexed", "indexes", 2 * MB, 2.8 * MB)
      expect("Recovered", "recovery_history", 2.9 * MB, 3.8 * MB)
      expect_explained()
    end
    local said = node:shell("-c", "STATS")
    assert.matches('"table_space_bytes":{"Sessions":{"items_bytes":%d+,', said)
    local samples = select(2, admin.scrape(node))
    assert.matches('\nperilune_table_space_bytes{group="g0",table="Sessions",part="stream"} 4%d%d%d%d%d%d\n', samples)
    assert.matches('\nperilune_space_bytes{group="g0",part="journal"} %d+\n', samples)
  end)

  it("tells a backlog and dead letters from the rest of the stream", function()
    local function define(is_paused)
      assert(io.open(folder .. "/orders.lua", "w")):write(MODULE:format(is_paused)):close()
    end
    define(true)
    start("--scripts", folder)
    space.put(node, "Orders", { count = 200, bytes = 10000, ids = 1 })
    space.put(node, "Orders", { count = 20, bytes = 10000, ids = 1, more = ',"Poison":true' })
    expect("Orders", "backlog", 2.2 * MB, 2.9 * MB)
    expect("Orders", "dead_letters", 0.2 * MB, 0.3 * MB)
    expect("Orders", "stream", 0, 10000)
    define(false)
    space.run(node, { "RELOAD" })
    expect("Orders", "backlog", 0, 0)
    expect("Orders", "stream", 2.2 * MB, 2.9 * MB)
    expect_explained()
  end)

  it("counts compressed items as they are stored", function()
    start("--compress", "on")
    create "Texts"
    space.put(node, "Texts", { count = 3000, bytes = 3000, is_repetitive = true })
    assert(expect_explained().items_bytes < 2 * MB)
  end)

  it("counts deleted items and a dropped table as free, and a backup apart", function()
    start()
    for _, name in ipairs { "Large", "Dropped" } do
      create(name)
      space.put(node, name, { count = 20, bytes = 300000 })
    end
    assert(expect_explained().items_bytes > 12 * MB)
    local requests = { "DROP Dropped" }
    for id = 5, 19 do requests[#requests + 1] = ('DEL Large {"Id":%d}'):format(id) end
    space.run(node, requests)
    expect_explained()
    expect("Large", "items", 1.5 * MB, 1.6 * MB)
    assert.is_nil(space.ask(node, "STATS").table_space_bytes.Dropped)
    local said = server.execute(([[curl -s %s -H 'X-Amz-Target: DynamoDB_20120810.CreateBackup' \
      -H 'Content-Type: application/x-amz-json-1.0' --aws-sigv4 aws:amz:us-east-1:dynamodb --user a:b \
      -d '{"TableName":"Large","BackupName":"before"}']]):format(node.http))
    assert.matches("BackupArn", said)
    eventually("the backup counts", function() return space.ask(node, "STATS").space_bytes.backups_bytes > 1.5 * MB end)
    expect("Large", "items", 1.5 * MB, 1.6 * MB)
  end)

  it("divides shared pages among small tables, and lists only the largest", function()
    start()
    local requests = {}
    for i = 1, 150 do
      requests[#requests + 1] = ('CREATE Table%d {"partition_key":"Id:N"}'):format(i)
      for id = 1, i // 3 + 1 do
        requests[#requests + 1] = ('PUT Table%d {"Id":%d,"Text":"%s"}'):format(i, id, ("x"):rep(200))
      end
    end
    space.run(node, requests)
    expect_explained()
    expect("Table150", "items", 51 * 230, 51 * 600)
    local count, listed = 0, space.ask(node, "STATS").table_space_bytes
    for _ in pairs(listed) do count = count + 1 end
    assert.are.same({ 100, true, false }, { count, listed.Table150 ~= nil, listed.Table1 ~= nil })
  end)

  it("measures sorted runs", function()
    start("--runs", "on", "--runs-after-bytes", "200000", "--memory-mb", "4")
    create "Few"
    create("Many", '"stream":"keys_only"')
    for _ = 1, 2 do
      space.put(node, "Few", { count = 2000, bytes = 500 })
      space.put(node, "Many", { count = 8000, bytes = 500 })
      expect_explained()
    end
    local stats = space.ask(node, "STATS")
    assert(stats.sorted_runs > 0)
    expect("Few", "items", 1 * MB, 3 * MB)
    expect("Many", "items", 4 * MB, 12 * MB)
  end)

  it(("is within a tenth of the files for random mixes of sizes (PL_SEED=%d) #long"):format(SEED), function()
    math.randomseed(SEED)
    start("--runs", "off", "--partitions", "4")
    local function put(name, id, count, bytes)
      local requests, text = {}, ("x"):rep(bytes)
      for part = 1, count do
        requests[part] = ('PUT %s {"Id":%d,"Part":%d,"Text":"%s"}'):format(name, id or part, part, text)
      end
      space.run(node, requests)
    end
    local names, expected = { "First", "Second" }, {}
    for _, name in ipairs(names) do
      create(name, '"sort_key":"Part:N"')
      put(name, nil, 16000, math.random(1400, 1900)) -- more leaves than a first sample reads
    end
    expect_explained()
    for _, name in ipairs(names) do expected[name] = space.ask(node, "STATS " .. name).space_bytes.items_bytes end
    for round = 1, tonumber(os.getenv "PL_ROUNDS") or 4 do
      local name, bytes = names[math.random(2)], math.random(20000, 390000)
      local count = math.random(5 * MB, 20 * MB) // bytes
      put(name, -math.random(1000) - 1000 * round, count, bytes)
      expected[name] = expected[name] + count * (bytes + 2048)
      expect_explained()
      for each, size in pairs(expected) do expect(each, "items", size * 0.9 // 1, size * 1.1 // 1) end
    end
  end)

  it("estimates a large tree from samples #long", function()
    start()
    create "Even"
    create "Mixed"
    space.put(node, "Even", { count = 200000, bytes = 400 })
    space.put(node, "Mixed", { count = 100000, bytes = 100 })
    space.put(node, "Mixed", { count = 1000, bytes = 30000 })
    expect_explained()
    expect("Even", "items", 90 * MB, 180 * MB) -- its leaves are at least half full
    expect("Mixed", "items", 45 * MB, 70 * MB)
  end)
end)
