--- Stores with sorted runs, made small by --runs-after-bytes.
local cluster = require "cluster"
local line_client = require "line_client"
local mount = require "mount"
local perilune = require "perilune"
local polling = require "polling"
local server = require "server"

local says = cluster.says
local TINY = "65536"
local CREATE = 'CREATE %s {"partition_key":"P:N","sort_key":"K:N"}'
local folder, running, client

local function start(...)
  running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--runs-after-bytes", TINY, ...))
  client = line_client.connect(running.address)
end

local function stop()
  client:close()
  assert.are.equal(0, running:stop())
  running = nil
end

--- Send one request for each number, some at a time. Returns how many succeeded before the first error, and that error.
local function each(from, to, request)
  for first = from, to, 100 do
    local last, refused, refusal = math.min(first + 99, to), nil, nil
    for k = first, last do client:send("%s", request(k)) end
    for k = first, last do
      local line = client:reply()
      if line ~= "OK" and not refused then refused, refusal = k, line end
    end
    if refused then return refused - from, refusal end
  end
  return to - from + 1
end

local function put(name, from, to, text)
  return each(from, to, function(k)
    return ('PUT %s {"P":%d,"K":%d,"Text":"%s"}'):format(name, k % 50, k, text or ("x"):rep(200))
  end)
end

local function delete(name, from, to)
  return each(from, to, function(k) return ('DEL %s {"P":%d,"K":%d}'):format(name, k % 50, k) end)
end

local function stat(name)
  return tonumber(client:ask("STATS"):match('"' .. name .. '":(%d+)'))
end

local function await(what, is_so)
  for _ in polling() do
    if is_so() then return end
  end
  error(("it never came true: %s\n%s"):format(what, client:ask "STATS"), 2)
end

--- CHECK makes a checkpoint first.
local function check()
  says(client:ask "CHECK", '"ok":true')
end

--- For a store that got no write since its runs began. Otherwise a small run may stay above the base for good.
local function await_base()
  check()
  await("there is only the base", function() return stat "sorted_runs" == 1 and stat "unmerged_bytes" == 0 end)
end

--- Outweighs a base of 1,000 items with one write, so that all runs are merged wherever the checkpoints fell.
local function merge_all()
  assert.are.equal("OK", client:ask('PUT Things {"P":50,"K":0,"Text":"%s"}', ("x"):rep(300000)))
  await_base()
end

local function fill(name, count)
  client:ask(CREATE, name)
  assert.are.equal(count, put(name, 1, count))
  check()
  assert.are.equal(count, put(name, 1, count))
end

local function has_feature(path)
  return server.execute(("cat %s/%s/format"):format(folder, path or "data")):find "\nfeature runs\n" ~= nil
end

local function count(name)
  local total = 0
  for p = 0, 49 do
    local _, rows = client:send("QUERY %s WHERE P = %d LIMIT 10000 SELECT K", name, p):reply()
    total = total + #rows
  end
  return total
end

describe("sorted runs #direct", function()
  before_each(function() folder = server.new_folder() end)

  after_each(function()
    if running then running:kill() end
    running = nil
    server.remove(folder)
  end)

  it("begin in a new directory, and keep writes and deletes through merges and kills #threads", function()
    start()
    fill("Things", 2000)
    assert.are.equal(500, delete("Things", 1, 500))
    assert.are.equal(500, put("Things", 501, 1000, "newer"))
    check()
    await("runs are written", function() return stat "run_bytes_written" > 0 and stat "sorted_runs" > 0 end)
    running:kill()
    assert.is_true(has_feature())
    start("--runs", "off") -- which cannot undo them
    assert.are.equal(1500, count "Things")
    says(client:ask 'GET Things {"P":1,"K":501}', "newer")
    check()
    stop()
    says(server.run("check", folder .. "/data"), '"runs"')
  end)

  it("do not begin with --runs off, or in memory", function()
    start("--runs", "off")
    fill("Things", 1000)
    check()
    stop()
    assert.is_false(has_feature())
    running = assert(server.start(folder .. "/log", "--in-memory", "--runs-after-bytes", TINY))
    client = line_client.connect(running.address)
    fill("Things", 1000)
    check()
    assert.are.equal(0, stat "run_bytes_written")
  end)

  it("begin in a directory of an earlier release only with --runs on, and then without a write #threads", function()
    assert.are.equal(0, select(2, server.execute("tar -xzf tests/formats/2/clean_stop.tar.gz -C " .. folder)))
    start("--scripts", folder .. "/scripts")
    fill("More", 1000)
    check()
    stop()
    assert.is_false(has_feature())
    local _, hints = server.execute("cat " .. folder .. "/log"):gsub("sorted runs would make writes faster", "")
    assert.are.equal(1, hints)
    start("--scripts", folder .. "/scripts", "--runs", "on")
    await("the store has runs", function() return stat "sorted_runs" > 0 end)
    await_base()
    assert.are.equal(1000, count "More")
    assert.is_true(has_feature())
  end)

  it("give a dropped table's space back, and so does a store without them #long", function()
    for _, runs in ipairs { "on", "off" } do
      server.remove(folder .. "/data")
      start("--runs", runs)
      fill("Kept", 200)
      fill("Dropped", 20000)
      check()
      local before = stat "store_bytes"
      assert.are.equal("OK", client:ask "DROP Dropped")
      await("the space is back", function() return stat "store_bytes" < before / 10 end)
      assert.are.equal(200, count "Kept")
      check()
      stop()
    end
  end)

  it("do not show in a backup, which restores into a directory that may get them #threads", function()
    start()
    fill("Things", 1000)
    merge_all()
    assert.are.equal(0, select(2, server.run("backup", "--connect", running.address, folder .. "/backup")))
    stop()
    assert.is_nil(server.execute("cat " .. folder .. "/backup/manifest.json"):find '"runs"')
    server.remove(folder .. "/data")
    assert.are.equal(0, select(2, server.run("restore", folder .. "/backup", folder .. "/data")))
    assert.is_false(has_feature())
    start()
    await("the store has runs", function() return stat "sorted_runs" > 0 end)
    assert.are.equal(1000, count "Things")
  end)

  it("are read by check, which names a damaged or missing piece", function()
    start()
    fill("Things", 1000)
    merge_all()
    stop()
    local piece = server.execute("ls -S " .. folder .. "/data/data/*-piece-*"):match "%S+"
    local file = assert(io.open(piece, "r+b"))
    file:seek("end", -20) -- in the index, which no read of a record needs there
    file:write("spoilt"):close()
    for _, sentence in ipairs { " is damaged", " is missing" } do
      local said, code = server.run("check", folder .. "/data")
      assert.are.equal(1, code, said)
      says(said, piece .. sentence)
      os.remove(piece)
    end
  end)

  it("do not keep a server from starting when they are damaged", function()
    start()
    fill("Things", 1000)
    merge_all()
    stop()
    server.execute(("sed -i 's/xxxx/xxx0/g' %s/data/data/*-piece-*"):format(folder))
    start()
    says(client:ask 'GET Things {"P":1,"K":1}', "failed its checksum")
    says(client:ask "CHECK", "is damaged")
  end)

  it("log once that a read has met damage #threads", function()
    start()
    fill("Things", 1000)
    assert.are.equal(1, put("Things", 1, 1, "the damaged one"))
    merge_all()
    stop()
    server.execute(("sed -i 's/the damaged one/the damaged 0ne/' %s/data/data/*-piece-*"):format(folder))
    start()
    for _ = 1, 2 do says(client:ask 'GET Things {"P":1,"K":1}', "failed its checksum") end
    await("it is logged", function()
      return server.execute("grep -c 'store is damaged' " .. folder .. "/log") == "1\n"
    end)
    await("it warns against a stop", function()
      return server.execute("grep -c 'may not open again: before you stop it' " .. folder .. "/log") == "1\n"
    end)
  end)

  it("survive --cut-journal at a write that later merges have passed", function()
    start("--runs-after-bytes", "8000000", "--runs", "off")
    fill("Things", 30000)
    stop()
    start("--runs-after-bytes", "1000000")
    await("the migration is under way", function() return stat "run_bytes_written" > 0 end)
    assert.are.equal("OK", client:ask 'PUT Things {"P":1,"K":-1,"Text":"before the damage"}')
    assert.are.equal("OK", client:ask 'PUT Things {"P":1,"K":-2,"Text":"the damaged one"}')
    -- A checkpoint may have put the two writes into a run of their own.
    await("it has ended", function() return stat "unmerged_bytes" < 20000 end)
    assert.are.equal("OK", client:ask 'PUT Things {"P":1,"K":-3}')
    running:kill()
    server.execute(("sed -i 's/the damaged one/the damaged 0ne/' %s/data/journal/0/*.journal"):format(folder))
    assert.are.equal(0, select(2, server.run("check", "--cut-journal", folder .. "/data")))
    start()
    says(client:ask 'GET Things {"P":1,"K":-1}', "before the damage")
    assert.is_true(count "Things" >= 30001)
    check()
  end)

  for who, flags in pairs { server = {}, ["cluster's only node"] = { "--peer", "127.0.0.1:0" } } do
    it("keep all writes of a " .. who .. " through --cut-journal at one that a checkpoint has", function()
      start(table.unpack(flags))
      fill("Things", 1000)
      assert.are.equal("OK", client:ask 'PUT Things {"P":1,"K":-1,"Text":"the damaged one"}')
      merge_all()
      put("Things", 1001, 2000)
      stop()
      server.execute(("sed -i 's/the damaged one/the damaged 0ne/' %s/data/journal/0/*.journal"):format(folder))
      assert.are.equal(1, select(2, server.run("check", folder .. "/data")))
      assert.are.equal(0, select(2, server.run("check", "--cut-journal", folder .. "/data")))
      for round = 1, 3 do
        if running then running:kill() end
        start(table.unpack(flags))
        assert.are.equal(1, put("Things", 2000 + round, 2000 + round))
        says(client:ask 'GET Things {"P":1,"K":-1}', "the damaged one")
        assert.are.equal(2001 + round, count "Things")
      end
      check()
    end)
  end

  it("are merged by the writes of an embedded database", function()
    local db = assert(perilune.open { path = folder .. "/data", runs_after_bytes = 16384, sync = "never" })
    assert(db:create_table { table = "Things", partition_key = "P:N" })
    for k = 1, 6000 do
      assert(db:put("Things", { P = k % 500, K = k, Text = ("x"):rep(100) }))
      if k == 500 or k == 501 then assert.is_true(db:check().ok) end
    end
    local stats = db:stats()
    assert.is_true(stats.sorted_runs >= 1 and stats.sorted_runs < 20 and stats.run_bytes_written > 500000)
    assert(db:close())
    db = assert(perilune.open(folder .. "/data"))
    for k = 5501, 6000 do assert.are.equal(k, db:get("Things", { P = k % 500 }).K) end
    assert(db:close())
  end)

  it("are merged before run_due() says that nothing is pending #long", function()
    local db = assert(perilune.open { path = folder .. "/data", runs_after_bytes = 262144, sync = "never" })
    assert(db:create_table { table = "Things", partition_key = "P:N" })
    for k = 1, 5000 do
      assert(db:put("Things", { P = k, Text = ("x"):rep(1000) }))
      if k == 500 or k == 501 or k == 5000 then assert.is_true(db:check().ok) end
    end
    assert.is_true(db:stats().sorted_runs > 0 and db:stats().store_bytes > 5000000)
    assert(db:drop_table "Things")
    for _ = 1, 10 do
      local wait_ms = db:run_due()
      if not wait_ms then break end
      require("socket").sleep(wait_ms / 1000)
    end
    assert.is_nil(db:run_due())
    assert.is_true(db:stats().store_bytes < 500000, db:stats().store_bytes)
    assert(db:close())
  end)
end)

describe("sorted runs on a full disk #long #direct", function()
  local disk

  after_each(function()
    if running then running:kill() end
    if disk then disk:remove() end
    running, disk = nil, nil
  end)

  local function start_on(kind)
    local why
    disk, why = mount.new(kind, 400)
    if not disk then pending(why) end
    running = assert(disk:serve "--runs off")
    client = line_client.connect(running.address)
    fill("Things", 10000)
    stop()
    running = assert(disk:serve "--runs-after-bytes 2000000")
    client = line_client.connect(running.address)
    await_base()
  end

  local function delete_until_puts_go_on(stored)
    assert.are.equal(stored, delete("Things", 1, stored))
    await("puts go on", function() return put("Things", 1, 1) == 1 end)
    check()
  end

  it("stop puts, and let deletes make room", function()
    start_on "ext4"
    local stored, refusal = put("Things", 1, 100000, ("x"):rep(20000))
    says(refusal, "StorageFullException")
    delete_until_puts_go_on(stored)
  end)

  it("let deletes make room after another program has taken the last byte", function()
    start_on "tmpfs"
    assert.are.equal(3000, put("Things", 1, 3000, ("x"):rep(20000)))
    check()
    server.pause(running.pid) -- or the filling would go on with the reserve that the server releases
    disk:fill()
    server.execute("kill -CONT " .. running.pid)
    await("puts stop", function() return put("Things", 1, 1) == 0 end)
    delete_until_puts_go_on(3000)
  end)

  it("take over a tree whose disk has room for only a small part of it", function()
    local why
    disk, why = mount.new("tmpfs", 1000)
    if not disk then pending(why) end
    running = assert(disk:serve "--runs off --memory-mb 32")
    client = line_client.connect(running.address)
    client:ask(CREATE, "Things")
    assert.are.equal(30000, put("Things", 1, 30000, ("x"):rep(20000)))
    stop()
    disk:fill()
    disk:execute(("truncate -s -110M %s/filling"):format(disk.path))
    running = assert(disk:serve "--runs-after-bytes 64000000 --memory-mb 32")
    client = line_client.connect(running.address)
    await_base()
    check()
    assert.are.equal(30000, tonumber(client:ask("DESCRIBE Things"):match '"items":(%d+)'))
  end)
end)

describe("sorted runs in a cluster #long #direct", function()
  local nodes, programs

  before_each(function()
    programs = {}
    folder, nodes = cluster.open(function(name, line)
      if programs[name] then return "exec " .. programs[name] .. line:match " %S*serve.*" end
      return ("exec env PERILUNE_RUNS_AFTER_BYTES=%s %s"):format(TINY, line)
    end)
  end)

  after_each(cluster.close)

  local function join(name, program)
    programs[name] = program
    cluster.start(name, name == "n1" and { "--bootstrap-expect", "1", "--name", name } or { "--join", nodes.n1.peer })
  end

  it("are copied to a newcomer as records", function()
    join "n1"
    client = line_client.connect(nodes.n1.address)
    fill("Things", 3000)
    assert.are.equal(1000, delete("Things", 1, 1000))
    check()
    join "n2"
    join "n3"
    cluster.wait_until_safe "n1"
    check()
    client = line_client.connect(nodes.n3.address)
    await("the newcomer has runs", function() return stat "sorted_runs" > 0 end)
    assert.are.equal(2000, count "Things")
  end)

  local released = os.getenv "PL_PREVIOUS"
  if released then
    it("are read by the previous release #upgrade", function()
      join("n1", released)
      cluster.stop "n1"
      join "n1"
      client = line_client.connect(nodes.n1.address)
      fill("Things", 1000)
      check()
      await("the store has runs", function() return stat "sorted_runs" > 0 end)
      cluster.stop "n1"
      join("n1", released)
      client = line_client.connect(nodes.n1.address)
      check()
      assert.are.equal(1000, count "Things")
    end)
  end
end)
