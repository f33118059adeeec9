-- Requests whose items are not in the page cache wait for the disk on another thread.
-- Their results and order must not show it.
local cluster = require "cluster"
local http = require "ways.http"
local line_client = require "line_client"
local regions = require "regions"
local scratch = require "scratch"
local server = require "server"

local GROUPS, GROUP_ITEMS = 2000, 10
local PADDING = ("x"):rep(600)
local SEED = tonumber(os.getenv "PL_SEED") or 29

local is_in_memory = server.execute 'stat -f -c %T "${TMPDIR:-/tmp}"' == "tmpfs\n"
local on_disk = is_in_memory and function(name) pending(name .. ": the temporary directory is in memory") end or it

local function key(p, s) return ('{"P":"%d","S":%d}'):format(p, s) end
local function item(p, s, version) return ('{"P":"%d","Pad":"%s","S":%d,"V":%d}'):format(p, PADDING, s, version) end

--- Send requests in pipelines of 200. Each step has a `line`, and the `reply` and `rows` that it must get.
local function run(address, steps)
  local connection <close> = line_client.connect(address)
  for first = 1, #steps, 200 do
    local last, lines = math.min(first + 199, #steps), {}
    for i = first, last do lines[#lines + 1] = steps[i].line end
    connection:send("%s", table.concat(lines, "\n"))
    for i = first, last do
      local reply, rows = connection:reply()
      local context = ("seed %d, request %d: %s"):format(SEED, i, steps[i].line:sub(1, 70))
      assert.equal(steps[i].reply, steps[i].reply:find " " and reply or reply:match "^%u+", context)
      assert.same(steps[i].rows or {}, rows, context)
    end
  end
end

--- Returns the items' versions.
local function fill(address)
  local steps, versions = { { line = 'CREATE Things {"partition_key":"P:S","sort_key":"S:N"}', reply = "OK" } }, {}
  for p = 1, GROUPS do
    versions[p] = {}
    for s = 1, GROUP_ITEMS do
      versions[p][s], steps[#steps + 1] = 0, { line = "PUT Things " .. item(p, s, 0), reply = "OK" }
    end
  end
  run(address, steps)
  return versions
end

local KINDS = {
  function(versions, p, s)
    return { line = ("GET Things %s CONSISTENT"):format(key(p, s)), reply = "OK " .. item(p, s, versions[p][s]) }
  end,
  function(versions, p, s)
    versions[p][s] = versions[p][s] + 1
    return { line = ("PUT Things %s IF V = %d"):format(item(p, s, versions[p][s]), versions[p][s] - 1), reply = "OK" }
  end,
  function(versions, p, s)
    versions[p][s] = versions[p][s] + 1
    return { line = ('TRANSACT [{"put":"Things","item":%s}]'):format(item(p, s, versions[p][s])), reply = "OK" }
  end,
  function(versions, p, from)
    local rows, is_descending = {}, from % 2 == 0
    for s = from, GROUP_ITEMS do table.insert(rows, is_descending and 1 or #rows + 1, item(p, s, versions[p][s])) end
    local line = ('QUERY Things WHERE P = "%d" AND S >= %d CONSISTENT'):format(p, from)
    return { line = line .. (is_descending and " DESC" or ""), reply = "END", rows = rows }
  end,
}

--- Runs of one kind of request. Half of them use a key that was used just before, so cached ones follow cold ones.
local function random_steps(versions)
  math.randomseed(SEED)
  local steps, p, s = {}, 1, 1
  while #steps < 1200 do
    local kind = KINDS[math.random(#KINDS)]
    for _ = 1, math.random(8) do
      if math.random(2) == 1 then p, s = math.random(GROUPS), math.random(GROUP_ITEMS) end
      steps[#steps + 1] = kind(versions, p, s)
    end
  end
  return steps
end

--- Mapped pages stay, and a start reads a small store to verify it. So call this right after a restart.
local function evict(folder)
  local said, code = server.execute(("find %s -name '*.mdb*' -exec dd if={} iflag=nocache count=0 ';'"):format(folder))
  assert(code == 0, said)
end

local function cold_requests(nodes)
  local sum = 0
  for _, node in pairs(nodes) do sum = sum + tonumber(node:shell("-c", "STATS"):match '"cold_requests":(%d+)') end
  return sum
end

--- A server checks only a sample of the requests, until one of them is cold.
local function read_until_noticed(address, nodes, versions)
  for first = GROUPS, 1, -50 do
    local steps = {}
    for p = first - 49, first do steps[#steps + 1] = KINDS[1](versions, p, 5) end
    run(address, steps)
    if cold_requests(nodes) > 10 then return cold_requests(nodes) end
  end
  error "no request was cold"
end

--- n1 has the only vote, so it leads however slow the machine is.
local function start_pair(nodes, ...)
  local words = { "--voters", "1", "--partitions", "4", "--log-level", "warn", ... }
  cluster.start("n1", { "--bootstrap-expect", "1", table.unpack(words) })
  cluster.start("n2", { "--join", nodes.n1.peer, "--election-timeout-ms", "60000", table.unpack(words) })
  cluster.wait_until("n2 reaches the leader", function()
    local said = nodes.n2:shell("-c", ("GET Things %s CONSISTENT"):format(key(0, 0)))
    return not said:find "ERR" or said:find "ResourceNotFound", said
  end)
end

local function restart_pair(folder, nodes, ...)
  cluster.wait_until("n2 needs no copy, which would read the whole store", function()
    return cluster.ask("n2", "STATS").applied_entry == cluster.ask("n1", "STATS").applied_entry
  end)
  cluster.stop "n2"
  cluster.stop "n1"
  start_pair(nodes, ...)
  evict(folder)
end

--- Each returns a line for a random group `p` and item `s`. The last groups have long values.
local MIXED = {
  function(p, s) return "GET Mixed " .. key(p, s) .. " CONSISTENT" end,
  function(p, s) return ('BATCH GET {"Mixed":[%s,%s]} CONSISTENT'):format(key(p, s), key(p + 1, s)) end,
  function(p, s) return ('TRANSACT [{"get":"Mixed","key":%s}]'):format(key(p, s)) end,
  function(p, s) return ('QUERY Mixed WHERE P = "%d" AND S >= %d LIMIT 30 CONSISTENT'):format(p, s) end,
  function(p, s) return ('QUERY Mixed WHERE P = "%d" AND S < %d DESC CONSISTENT'):format(p, s) end,
  function(p, s) return ('QUERY Mixed/ByL WHERE P = "%d" SELECT Pad LIMIT %d DESC CONSISTENT'):format(p, s) end,
  function(p, s) return ("QUERY Mixed/ByG WHERE G = %d LIMIT %d"):format(p % 50, s) end,
  function(p, s) return ("SCAN Mixed SELECT P, S LIMIT %d AFTER %s CONSISTENT"):format(3 * s, key(p, s)) end,
  function(p) return ('COUNT Mixed WHERE P = "%d" CONSISTENT'):format(p) end,
  function(p, s) return ("UPDATE Mixed %s ADD V 1 RETURN ALL_NEW"):format(key(p, s)) end,
  function(p, s) return ("DEL Mixed %s RETURN ALL_OLD"):format(key(p, s)) end,
  function(p, s) return "CALL count_group " .. key(p, s) end,
}
local MIXED_GROUPS, MIXED_ITEMS = 200, 40
local MIXED_MODULE = [[return { table = "Mixed", partition_key = "P:S", sort_key = "S:N", stream = "new_image",
  indexes = { ByL = { sort_key = "L:N", project = "keys_only" }, ByG = { partition_key = "G:N", sort_key = "L:N" } },
  procedures = { count_group = function(db, key)
    local count = 0
    for _ in db:query("Mixed", { P = key.P }) do count = count + 1 end
    db:put("Mixed", { P = key.P, S = key.S, V = count })
    return count
  end } }]]

local function fill_mixed(address)
  local steps = {}
  for n = 0, MIXED_GROUPS * MIXED_ITEMS - 1 do
    local p, s = n % MIXED_GROUPS + 1, n // MIXED_GROUPS + 1
    local pad = p > MIXED_GROUPS - 10 and PADDING:rep(12) or PADDING
    local line = ('PUT Mixed {"P":"%d","S":%d,"L":%d,"G":%d,"Pad":"%s"}'):format(p, s, n * 7919 % 10007, p % 50, pad)
    steps[#steps + 1] = { line = line, reply = "OK" }
  end
  run(address, steps)
end

--- The stream's records, without their times and numbers.
local function tail_mixed(address)
  local connection <close> = line_client.connect(address)
  local records = {}
  connection:send "TAIL Mixed FROM oldest"
  while #records < MIXED_GROUPS * MIXED_ITEMS do
    local row = assert(connection.from:read "l")
    assert.matches("^ROW ", row)
    records[#records + 1] = row:match '"keys":.*'
  end
  table.sort(records)
  return records
end

--- Run generated requests on a new server, whose items are in memory. Returns them as steps, and the first stream.
local function steps_of_cached_server(scripts)
  local folder, steps = server.new_folder(), {}
  local cached = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--partitions", "4",
    "--scripts", scripts))
  local connection <close> = line_client.connect(cached.address)
  fill_mixed(cached.address)
  local records = tail_mixed(cached.address)
  math.randomseed(SEED)
  for i = 1, 400 do
    local line = MIXED[math.random(#MIXED)](math.random(MIXED_GROUPS), math.random(MIXED_ITEMS))
    local reply, rows = connection:send("%s", line):reply()
    assert.not_matches("^ERR", reply)
    steps[i] = { line = line, reply = reply, rows = rows }
  end
  assert.equal(0, cached:stop())
  server.remove(folder)
  return steps, records
end

describe("a cold store #direct #threads", function()
  describe("on one server", function()
    local folder, scripts, running, versions, before

    local function start()
      running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--partitions", "4",
        "--scripts", scripts))
    end

    setup(function()
      folder = server.new_folder()
      -- Its dry run makes it run directly.
      scripts = scratch.scripts { ["p.lua"] = [[return { procedures = { version = function(db, key)
        return db:update("Things", key, "ADD V 0", { returns = "ALL_NEW" }).V end } }]] }
      start()
      versions = fill(running.address)
    end)

    before_each(function()
      assert.equal(0, running:stop())
      start()
      evict(folder)
      before = read_until_noticed(running.address, { running }, versions)
    end)

    teardown(function()
      assert.equal(0, running:stop())
      server.remove(folder)
      scratch.clean()
    end)

    on_disk("sends a procedure from the shard's thread to a worker", function()
      local steps = {}
      for p = 1, 600 do steps[p] = { line = "CALL version " .. key(p, 7), reply = "OK " .. versions[p][7] } end
      run(running.address, steps)
      assert.is_true(tonumber(running:shell("-c", "STATS"):match '"abandoned_runs":(%d+)') > 10)
    end)

    on_disk("runs a connection's requests in their order", function()
      run(running.address, random_steps(versions))
      assert.is_true(cold_requests { running } > before + 50)
    end)

    on_disk("keeps the order of writes with tags", function()
      local connection <close> = line_client.connect(running.address)
      for p = 1, 300 do
        versions[p][1] = versions[p][1] + 1
        connection:send("#%d PUT Things %s IF V = %d", p, item(p, 1, versions[p][1]), versions[p][1] - 1)
        versions[1][2] = versions[1][2] + 1
        connection:send("#h%d PUT Things %s IF V = %d", p, item(1, 2, versions[1][2]), versions[1][2] - 1)
      end
      for _ = 1, 600 do assert.matches("^#%w+ OK", (connection:reply())) end
      assert.is_true(cold_requests { running } > before + 50)
    end)

    on_disk("answers the DynamoDB API", function()
      local api = http.connect(running.http:match "[%d.]+:%d+")
      for p = 1, 600, 3 do
        local status, text = api:post("DynamoDB_20120810.Query", ('{"TableName":"Things",' ..
          '"KeyConditionExpression":"P = :p","ExpressionAttributeValues":{":p":{"S":"%d"}}}'):format(p))
        assert.same({ 200, GROUP_ITEMS }, { status, select(2, text:gsub(PADDING, "")) })
        status, text = api:post("DynamoDB_20120810.BatchGetItem", ('{"RequestItems":{"Things":{"Keys":[' ..
          '{"P":{"S":"%d"},"S":{"N":"1"}},{"P":{"S":"%d"},"S":{"N":"1"}}]}}}'):format(p + 1, p + 2))
        assert.same({ 200, 2 }, { status, select(2, text:gsub(PADDING, "")) })
      end
      api:close()
      assert.is_true(cold_requests { running } > before + 50)
    end)

    on_disk("is noticed by simple gets alone, which take the short path", function()
      local api
      local ways = {
        function(first)
          local steps = {}
          for p = first, first + 49 do
            steps[#steps + 1] = { line = "GET Things " .. key(p, 5), reply = "OK " .. item(p, 5, versions[p][5]) }
          end
          run(running.address, steps)
        end,
        function(first)
          for p = first, first + 49 do
            local body = ('{"TableName":"Things","Key":{"P":{"S":"%d"},"S":{"N":"5"}}}'):format(p)
            assert.truthy(select(2, api:post("DynamoDB_20120810.GetItem", body)):find(PADDING, 1, true))
          end
        end,
      }
      for _, read in ipairs(ways) do
        assert.equal(0, running:stop())
        start()
        evict(folder)
        api = http.connect(running.http:match "[%d.]+:%d+")
        for first = 1, GROUPS, 50 do read(first) end
        api:close()
        assert.is_true(cold_requests { running } > 50)
      end
    end)

    on_disk("outlives clients that leave while they wait", function()
      for p = 1, 300, 3 do
        local connection <close> = line_client.connect(running.address)
        connection:send('GET Things %s\nGET Things %s\n#1 QUERY Things WHERE P = "%d"', key(p, 1), key(p + 1, 1), p + 2)
      end
      run(running.address, { KINDS[1](versions, GROUPS, 1) })
      assert.is_true(cold_requests { running } > before)
    end)
  end)

  describe("gives the results of a cached one", function()
    local scripts, steps, records

    setup(function()
      scripts = scratch.scripts { ["mixed.lua"] = MIXED_MODULE }
      steps, records = steps_of_cached_server(scripts)
    end)

    teardown(scratch.clean)

    --- The stream lies apart from the items, so these are still cold after it was read.
    local function compare(address, nodes)
      local before = cold_requests(nodes)
      assert.same(records, tail_mixed(address))
      local after_stream = cold_requests(nodes)
      assert.is_true(after_stream > before)
      run(address, steps)
      assert.is_true(cold_requests(nodes) > after_stream + 30)
    end

    local STORES = { LMDB = {}, runs = { "--runs-after-bytes", "3000000" }, compression = { "--compress", "on" } }

    for name, flags in pairs(STORES) do
      on_disk("with " .. name, function()
        local folder = server.new_folder()
        local function start()
          return assert(server.start(folder .. "/log", "--data", folder .. "/data", "--partitions", "4",
            "--scrub-every-s", "0", "--scripts", scripts, table.unpack(flags)))
        end
        local running = start()
        finally(function()
          assert.equal(0, running:stop())
          server.remove(folder)
        end)
        fill_mixed(running.address)
        cluster.wait_until("the items are in runs", function()
          local stats = running:shell("-c", "STATS")
          return name ~= "runs" or stats:find '"sorted_runs":[1-9]' and stats:find '"unmerged_bytes":0', stats
        end)
        assert.equal(0, running:stop())
        running = start()
        evict(folder)
        compare(running.address, { running })

        -- The server must outlive tails that leave while they wait, and must stop while their records are fetched.
        assert.equal(0, running:stop())
        running = start()
        evict(folder)
        for _ = 1, 20 do
          local connection <close> = line_client.connect(running.address)
          connection:send "TAIL Mixed FROM oldest"
        end
      end)
    end

    for name, flags in pairs { cluster = {}, ring = { "--ring", "--groups", "0" } } do
      on_disk("through a follower of a " .. name, function()
        local folder, nodes = cluster.open()
        finally(cluster.close)
        start_pair(nodes, "--scripts", scripts, table.unpack(flags))
        cluster.wait_until("the table is there", function() return nodes.n1:shell("-c", "TABLES"):find "Mixed" end)
        fill_mixed(nodes.n1.address)
        restart_pair(folder, nodes, "--scripts", scripts, table.unpack(flags))
        compare(nodes.n2.address, nodes)
      end)
    end
  end)

  on_disk("is read for another region's first copy and for verify by the fetcher #long", function()
    local folder, nodes = regions.open { us = { "--partitions", "2" }, eu = { "--partitions", "2" } }
    finally(regions.close)
    regions.start()
    fill(nodes.us.address)
    regions.set_links("cut", "eu", "us", true)
    regions.wait_for("us", "REGION ADD Things eu", "OK")
    regions.wait_for("us", "STATS", '"chore":"idle"')
    cluster.stop "us"
    assert(regions.start_node "us")
    evict(folder .. "/us")
    regions.set_links("up", "eu")
    regions.wait_for("eu", "COUNT Things", '"count":')
    assert.is_true(cold_requests { nodes.us } > 0)
    assert.matches('"items":' .. GROUPS * GROUP_ITEMS, (regions.ask("eu", "DESCRIBE Things")))
    local before = cold_requests { nodes.us }
    regions.wait_for("us", "REGION VERIFY Things", '"different":0')
    assert.is_true(cold_requests { nodes.us } > before)
  end)

  describe("behind another node", function()
    local folder, nodes

    local function start_cold(...)
      folder, nodes = cluster.open()
      start_pair(nodes, ...)
      local versions = fill(nodes.n1.address)
      restart_pair(folder, nodes, ...)
      return versions
    end

    local function check_order(...)
      local versions = start_cold(...)
      local before = read_until_noticed(nodes.n2.address, nodes, versions)
      run(nodes.n2.address, random_steps(versions))
      assert.is_true(cold_requests(nodes) > before + 50)
    end

    after_each(cluster.close)

    on_disk("parks forwarded queries and writes at the leader", function()
      local versions = start_cold()
      read_until_noticed(nodes.n2.address, nodes, versions)
      for i, kind in ipairs { KINDS[2], KINDS[4] } do
        local steps, before = {}, cold_requests { nodes.n1 }
        for p = 1, 200 do steps[p] = kind(versions, 200 * i + p, 1) end
        run(nodes.n2.address, steps)
        assert.is_true(cold_requests { nodes.n1 } > before + 50)
      end
    end)

    on_disk("keeps the order of forwarded lines", function() check_order() end)
    on_disk("keeps the order of a ring's RPCs", function() check_order("--ring", "--groups", "0") end)
  end)
end)
