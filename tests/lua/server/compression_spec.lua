--- Servers and embedded databases with compressed stores.
local archive = require "archive"
local line_client = require "line_client"
local recovery = require "recovery"
local scratch = require "scratch"
local store = require "store"
local workbench = require "workbench"

local ON = { "--compress", "on", "--partitions", "4" }
local ROUNDS, KEYS = os.getenv "PL_QUICK" and 4 or 24, 400
local DOCS = 'CREATE Docs {"partition_key":"P:N","sort_key":"K:N","stream":"new_and_old_images","recovery_days":1,' ..
  '"ttl":"Until","indexes":{"Global":{"partition_key":"G:N","sort_key":"K:N"},' ..
  '"Local":{"sort_key":"G:N","project":"keys_only"},"Near":{"vector":"V","dimensions":2}}}'
local at, other, client

local function text()
  local words = {}
  for i = 1, math.random(math.random(20) == 1 and 900 or 90) do
    words[i] = ("%x"):format(math.random(99) * 987654321)
  end
  return table.concat(words, " ")
end

local function key(k) return ('{"P":%d,"K":%d}'):format(k % 20, k) end

local function put(k)
  return ('PUT Docs {"P":%d,"K":%d,"G":%d,"V":[%d,9],"Until":9999999999,"Text":"%s"}')
    :format(k % 20, k, math.random(30), k, text())
end

local function request()
  local k = math.random(KEYS)
  local requests = {
    put(k) .. " RETURN ALL_OLD",
    put(k) .. " IF G > 15 ELSE ALL_OLD",
    ("UPDATE Docs %s ADD G 1 RETURN ALL_NEW"):format(key(k)),
    ("DEL Docs %s RETURN ALL_OLD"):format(key(k)),
    ("GET Docs %s CAPACITY TOTAL"):format(key(k)),
    ("GET Docs %s SELECT Text"):format(key(k)),
    ('BATCH GET {"Docs":[%s,%s]}'):format(key(k), key(k + 1)),
    ('TRANSACT [{"get":"Docs","key":%s},{"get":"Docs","key":%s}]'):format(key(k), key(k + 1)),
    ('TRANSACT [{"update":"Docs","key":%s,"set":"ADD G 2"},{"delete":"Docs","key":%s}]'):format(key(k), key(k + 1)),
    ("QUERY Docs WHERE P = %d DESC LIMIT 5"):format(k % 20),
    ("QUERY Docs/Global WHERE G = %d LIMIT 5"):format(k % 30),
    ("QUERY Docs/Local WHERE P = %d LIMIT 5 SELECT Text"):format(k % 20),
    ("SEARCH Docs/Near [%d,9] LIMIT 3"):format(k),
    ('EVAL "local all = {} for row in db:query(\'Docs\', { P = 1 }) do all[#all + 1] = row ' ..
      "all[#all + 1] = db:get('Docs', args) end db:delete('Docs', args) return all\" %s"):format(key(k)),
  }
  return requests[math.random(#requests)]
end

local function serve(name, ...)
  at:serve(name, ...)
  client = line_client.connect(at.server.address)
end

local function ratio() return tonumber(client:ask("STATS"):match '"compression_ratio":([%d.]+)') end

local function fill()
  assert.is_nil(store.each(client, 1, KEYS, put))
  assert(store.is_sound(client))
  return at:items "Docs"
end

describe("a compressed store #direct", function()
  before_each(function()
    math.randomseed(tonumber(os.getenv "PL_SEED") or 1)
    at, other = workbench.open(table.unpack(ON)), nil
    client = line_client.connect(at.server.address)
    at:ask(DOCS)
  end)

  after_each(function()
    at:close()
    if other then other:close() end
    scratch.clean()
  end)

  for name, runs in pairs { LMDB = "--runs=off", ["sorted runs"] = "--runs-after-bytes=400000" } do
    it("in " .. name .. " answers like a plain one, across kills that change the setting #threads", function()
      other = workbench.open("--compress", "off", "--partitions", "4")
      other:ask(DOCS)
      local plain = line_client.connect(other.server.address)
      local function compare(lines)
        for _, to in ipairs { plain, client } do to:send("%s", table.concat(lines, "\n")) end
        for _, line in ipairs(lines) do
          local expected = { plain:reply() }
          assert(not expected[1]:find "^ERR" or expected[1]:find "ConditionalCheck", expected[1])
          assert.are.same(expected, { client:reply() }, line)
        end
      end
      for k = 1, KEYS do compare { put(k) } end
      for round = 1, ROUNDS do
        assert(store.is_sound(client))
        if round == 1 then assert.is_true(ratio() > 2) end
        for _ = 1, 25 do compare { request(), request(), request(), request() } end
        at:kill()
        serve("data", runs, "--compress", round % 3 == 2 and "off" or "on")
      end
      compare { "SCAN Docs", "SCAN Docs/Global" }
      assert.are.equal(name ~= "LMDB", store.stat(client, "sorted_runs") > 0)
    end)
  end

  it("gives backups and an archive that need no feature of compression", function()
    local items, archived = fill(), archive.open(at.folder)
    at:run "perilune backup $AT online && perilune restore online from-online"
    archived:run("archive run", "--once --connect " .. at.server.address)
    archived:run("restore", "from-archive")
    at:stop()
    at:run "perilune check data && perilune backup --data data offline && perilune restore offline from-offline"
    assert.matches("compression", at:read "data/format")
    for _, name in ipairs { "from-online", "from-offline", "from-archive" } do
      serve(name, "--compress", "off")
      assert.is_nil(at:read(name .. "/format"):find "compression")
      assert.are.equal(items, at:items "Docs")
      assert.are.equal(1, ratio())
    end
  end)

  it("serves its stream, restores from its history, and fills a new index", function()
    local items, db = fill(), recovery.connect(at.server)
    local moment = db:moment "Docs"
    local tail <close> = line_client.connect(at.server.address):send "TAIL Docs FROM oldest"
    local count = 0
    while count < KEYS do
      local found = assert(tail.from:read()):match '"Text":".-"'
      count = count + (found and assert(items:find(found, 1, true)) and 1 or 0)
    end
    local newer = fill()
    db:restore("Docs", "Old", "AT " .. moment)
    assert.are.equal(items, at:items "Old")
    at:ask 'ALTER Docs {"indexes":{"New":{"partition_key":"K:N"}}}'
    store.await(client, "the index is filled", function() return store.count(client, "Docs/New") == KEYS end)
    assert.are.equal(newer, at:items "Docs/New")
  end)

  it("reports a damaged dictionary, and is salvaged without a loss", function()
    local items = fill()
    serve "data"
    store.spoil(at.folder .. "/data", "\255\255dictionary\0\2", true)
    assert.are.equal(items, at:items "Docs")
    assert.is_false((store.is_sound(client)))
    at:kill()
    at:run "perilune backup --salvage --data data saved && perilune restore saved restored"
    serve "restored"
    assert.are.equal(items, at:items "Docs")
  end)

  it("starts and loses nothing when the tree has lost both copies of its dictionaries", function()
    local items = fill()
    at:stop()
    at:run "mkdir aside && mv data/data/*-dictionary-* aside" -- as 0.3.0 has left it
    serve "data"
    at:stop()
    at:run "for each in aside/*; do cmp $each data/data/${each#aside/} || exit; done"
    at:run "mv data/data/*-dictionary-* aside"
    store.spoil(at.folder .. "/data", "\x37\xa4\x30\xec", true) -- how a dictionary begins
    at:run "mv aside/* data/data && perilune backup --salvage --data data saved && perilune restore saved restored"
    at:fails "perilune check data"
    serve "data"
    assert.are.equal(items, at:items "Docs")
    assert.are.equal("OK", client:ask("%s", put(KEYS + 1)))
    assert.matches('"damaged":true', client:ask "STATS")
    serve "restored"
    assert.are.equal(items, at:items "Docs")
  end)

  it("stays compressed in an import into its directory", function()
    at:stop()
    at:write("more.jsonl", ('{"P":1,"K":1,"Text":"%s"}\n'):format(("only once "):rep(500)))
    at:run "perilune import --data data Docs more.jsonl"
    at:fails("grep -c 'only once only once only once' data/data/0.mdb", "0")
  end)

  it("does not keep what long reads have decompressed #long", function()
    local function peak_mb()
      return tonumber(at:run(("cat /proc/%s/status"):format(at.server.pid)):match "VmHWM:%s*(%d+)") // 1024
    end
    local large = ("x"):rep(300000)
    at:ask 'CREATE Large {"partition_key":"K:N","stream":"new_image"}'
    assert.is_nil(store.each(client, 1, 600, function(k) return ('PUT Large {"K":%d,"T":"%s"}'):format(k, large) end))
    serve "data"
    local before = peak_mb()
    assert(store.is_sound(client))
    assert.are.equal(600, store.count(client, "Large"))
    store.each(client, 1, 600, function(k) return ('DEL Large {"K":%d} IF K = 0'):format(k) end)
    at:run "perilune backup $AT saved"
    -- A sanitizer keeps freed memory.
    assert(peak_mb() - before < 90 or (os.getenv "PL_TIME_FACTOR" or "1") ~= "1", peak_mb() - before)
  end)

  it("is an option of perilune.open", function()
    local db, path = scratch.open { compress = "on" }
    local item = { K = 1, Text = ("only once "):rep(500) }
    assert(db:create_table { table = "Docs", partition_key = "K:N" })
    assert(db:put("Docs", item))
    db = scratch.reopen(db, path, { compress = "off" })
    scratch.same(item, db:get("Docs", { K = 1 }))
    at:fails(("grep -c 'only once only once only once' %s/data/0.mdb"):format(path), "0")
  end)
end)
