--- The line protocol through `perilune cache`, and the cache's admin port.
local admin = require "admin"
local markdown = require "markdown"
local perilune = require "perilune"
local polling = require "polling"
local server = require "server"
local wire = require "wire"

local MODULE = [[
return {
  table = "Things", partition_key = "P:S", sort_key = "S:N", indexes = { ByG = { partition_key = "G:S" } },
  before_write = function(_, new)
    if new and new.Shout then return { P = new.P, S = new.S, Shout = new.Shout:upper() } end
    return new or true
  end,
  procedures = {
    set = function(db, args) return db:put("Things", { P = "called", S = 1, N = args.n }) and args.n end,
  },
}]]

local folder, origin, cache, opened

local function key(p, s) return ('Things {"P":"%s","S":%d}'):format(p, s or 1) end
local function item(p, n, s) return ('{"N":%d,"P":"%s","S":%d}'):format(n, p, s or 1) end
local function put(p, n, s) return "PUT Things " .. item(p, n, s) end

local connection = {}
connection.__index = connection

function connection:send(...)
  self.to:write(table.concat({ ... }, "\n"), "\n"):flush()
  return self
end

function connection:reply()
  local lines = {}
  repeat lines[#lines + 1] = assert(self.from:read "l", "the connection was closed")
  until not lines[#lines]:gsub("^#%S+ ", ""):find "^ROW "
  return table.concat(lines, "\n")
end

function connection:ask(line) return self:send(line):reply() end

function connection:close()
  if io.type(self.to) == "file" then assert(self.to:close() and self.from:close()) end
end

local function connect(process)
  local from, to = wire.connect(process.address)
  opened[#opened + 1] = setmetatable({ from = from, to = to }, connection)
  return opened[#opened]
end

local function numbers(text)
  local found = {}
  for name, value in text:gmatch '"([%l_]+)":(%d+)' do found[name] = tonumber(value) end
  return found
end

-- Without the counts for each table, procedure and key, which diagnosis_spec tests.
local function stats() return numbers((cache:shell("-c", "STATS"):gsub('"%l+_requests":%b{}', ""))) end

local function eventually(what, condition)
  for _ in polling() do
    if condition() then return end
  end
  error("this never happened: " .. what)
end

--- Ask until the reply comes from the cache, and return it.
local function hit(client, line)
  local function hits()
    local now = numbers(client:ask "STATS")
    return now.item_hits + now.query_hits
  end
  local reply
  eventually("a hit of " .. line, function()
    local before = hits()
    reply = client:ask(line)
    return hits() > before
  end)
  return reply
end

local function signal(process, name) assert(os.execute(("kill -%s %d"):format(name, process.pid))) end

local function start_origin(...)
  folder, opened = server.new_folder(), {}
  server.execute("mkdir " .. folder .. "/tables")
  assert(io.open(folder .. "/tables/things.lua", "w")):write(MODULE):close()
  origin = assert(server.start(folder .. "/origin.log", "--data", folder .. "/data", "--scripts", folder .. "/tables",
    "--sync", "never", ...))
end

local function start_cache(...) cache = assert(server.start_cache(folder .. "/cache.log", origin, ...)) end

local function stop()
  for _, each in ipairs(opened) do each:close() end
  assert.are.equal(0, cache:stop(), cache:read_log())
  if not origin.stopped then assert.are.equal(0, origin:stop()) end
  server.remove(folder)
end

describe("a cache's line port #direct", function()
  local c, direct

  setup(function()
    start_origin()
    start_cache("--admin", "127.0.0.1:0", "--io-threads", "2", "--max-stale-ms", "10000",
      "--origin-timeout", "60")
    c, direct = connect(cache), connect(origin)
    for s = 1, 3 do assert.are.equal("OK", direct:ask(put("a", s, s))) end
    assert.are.equal("OK", direct:ask('PUT Things {"P":"all","S":1,"G":"g","B":{"$binary":"AP8="},"Z":null,' ..
      '"L":[1.50,true,{"$set":["x"]}],"T":"\\n\\u00e9","Big":12345678901234567890123456789012345678,"FILL":1}'))
  end)
  teardown(stop)

  for _, line in ipairs {
    "GET " .. key "all", "GET " .. key "all" .. " SELECT L[2], #t NAMES {\"#t\":\"T\"}", "#x GET " .. key "none",
    '#1 BATCH GET {"Things":[{"P":"a","S":2},{"P":"none","S":2},{"P":"a","S":1}]} SELECT N',
    'QUERY Things WHERE P = "a" LIMIT 2 DESC', '#q QUERY Things WHERE P = "a" LIMIT 2 DESC',
    'QUERY Things WHERE P = "none"', 'QUERY Things/ByG WHERE G = "g"', "SCAN Things FILTER FILL = 1",
    "COUNT Things", 'COUNT Things WHERE P = "a"',
  } do
    it("answers as the origin does, on a miss and on a hit: " .. line, function()
      local expected = direct:ask(line)
      assert.is_nil(expected:find "ERR", expected)
      assert.are.equal(expected, c:ask(line))
      assert.are.equal(expected, hit(c, line))
    end)
  end

  it("passes on what it does not keep, and the origin's errors", function()
    local before = stats()
    for _, line in ipairs {
      "GET " .. key "a" .. " CONSISTENT CAPACITY TOTAL", "#7 TABLES", "NODES", "HELLO", "HELLO 3", "ORDER KEY",
      "ORDER ALL", 'TRANSACT [{"get":"Things","key":{"P":"a","S":1}}]', 'GET Missing {"P":"a"}', 'GET Things {"P":"a"}',
      'GET x {"P":"a"}', 'QUERY Things/None WHERE G = "g"', 'BATCH GET {"Things":[{"P":"a","S":1},{"P":"a","S":1}]}',
      "GET Things {", "CALL none", "#t " .. put("a", 9) .. " IF N = 0 ELSE ALL_OLD", "STATS Missing",
    } do
      assert.are.equal(direct:ask(line), c:ask(line))
    end
    assert.are.equal(before.item_hits, stats().item_hits)
  end)

  it("reports no capacity for a hit", function()
    local query = 'QUERY Things WHERE P = "a" LIMIT 1 COUNT CAPACITY '
    assert.are.equal(direct:ask(query .. "TOTAL"), c:ask(query .. "TOTAL"))
    assert.matches(',"next":{"P":"a","S":1},"capacity":{"total":0}}$', hit(c, query .. "TOTAL"))
    assert.matches('^#1 END .*"capacity":{"total":0,"table":0,"indexes":{}}}$', hit(c, "#1 " .. query .. "INDEXES"))
    assert.matches('\nEND {"capacity":{"total":0}}$', hit(c, "GET " .. key "a" .. " CAPACITY TOTAL"))
  end)

  it("shows each write to the read behind it, and none to the read before it", function()
    local query = 'QUERY Things WHERE P = "mine"'
    assert.are.equal("OK", c:ask(put("mine", 0)))
    for n = 1, 200 do
      local rows = "ROW %s\nEND {\"count\":1,\"scanned\":1}"
      c:send("INVALIDATE Things", "GET " .. key "mine", put("mine", -n), query, "GET " .. key "mine",
        put("mine", n), "GET " .. key "mine", query)
      for _, expected in ipairs { "OK", "OK " .. item("mine", n - 1), "OK", rows:format(item("mine", -n)),
        "OK " .. item("mine", -n), "OK", "OK " .. item("mine", n), rows:format(item("mine", n)) } do
        assert.are.equal(expected, c:reply())
      end
    end
  end)

  it("holds a write back until the misses before it are answered", function()
    local lines = { [501] = put("later", 1, 500) }
    for s = 1, 500 do lines[s] = "GET " .. key("later", s) end
    c:send(table.unpack(lines))
    for _ = 1, #lines do assert.are.equal("OK", c:reply()) end
  end)

  it("refuses requests when too many wait for the origin, and answers each one once", function()
    local clients, lines, refused = {}, {}, 0
    for i = 1, 1000 do lines[i] = "#t GET " .. key "none" .. " CONSISTENT" end
    server.pause(origin.pid)
    finally(function() signal(origin, "CONT") end)
    for i = 1, 11 do clients[i] = connect(cache):send(table.unpack(lines)):send "#last PING" end
    for _, client in ipairs(clients) do
      client.left = #lines
      for reply in client.reply, client do
        if reply == "#last OK" then break end
        assert.matches("^#t ERR RequestLimitExceeded", reply)
        client.left, refused = client.left - 1, refused + 1
      end
    end
    assert.is_true(refused >= 1000)
    signal(origin, "CONT")
    for _, client in ipairs(clients) do
      for _ = 1, client.left do assert.are.equal("#t OK", client:reply()) end
      assert.are.equal("OK", client:ask "QUIT")
      assert.is_nil(client.from:read "l")
    end
  end)

  it("shows what a procedure, a batch and a transaction have written", function()
    for n = 1, 300 do
      local writes = { ('CALL set {"n":%d}'):format(n),
        ('BATCH WRITE {"Things":{"put":[%s]}}'):format(item("called", n)),
        ('TRANSACT [{"put":"Things","item":%s}]'):format(item("called", n)) }
      local read, reply = "GET " .. key "called", "OK " .. item("called", n)
      if n % 4 == 0 then
        read = 'TRANSACT [{"get":"Things","key":{"P":"called","S":1}}]'
        reply = "ROW " .. item("called", n) .. '\nEND {"count":1}'
      end
      assert.matches("^OK", c:send(writes[n % 3 + 1], read):reply())
      assert.are.equal(reply, c:reply())
    end
  end)

  it("keeps the item as the origin has stored it, and sees writes that bypass it", function()
    assert.are.equal("OK", c:ask 'PUT Things {"P":"loud","S":1,"Shout":"hi"}')
    assert.are.equal('OK {"P":"loud","S":1,"Shout":"HI"}', hit(c, "GET " .. key "loud"))
    assert.are.equal("OK", direct:ask("DEL " .. key "loud"))
    eventually("the deletion is seen", function() return c:ask("GET " .. key "loud") == "OK" end)
  end)

  it("keeps the order of long pipelines, also with more clients than connections to the origin", function()
    local clients, count = {}, 50
    for i = 1, 80 do
      local lines = { i % 2 == 0 and "ORDER KEY" or "ORDER ALL", put("chain" .. i, 0) }
      for n = 1, count do lines[n + 2] = ("UPDATE %s SET N = %d IF N = %d"):format(key("chain" .. i), n, n - 1) end
      clients[i] = connect(cache):send(table.unpack(lines)):send("GET " .. key("chain" .. i))
    end
    for i, client in ipairs(clients) do
      for _ = 1, count + 2 do assert.are.equal("OK", client:reply()) end
      assert.are.equal("OK " .. item("chain" .. i, count), client:reply())
      client:close()
    end
  end)

  it("answers hits behind a miss in their order, and tagged ones at once", function()
    hit(c, "GET " .. key("a", 2))
    server.pause(origin.pid)
    finally(function() signal(origin, "CONT") end)
    local leaver = connect(cache):send("GET " .. key "cold", 'QUERY Things WHERE P = "cold"')
    c:send("GET " .. key "cold", "GET " .. key("a", 2), "#t GET " .. key("a", 2))
    assert.are.equal("#t OK " .. item("a", 2, 2), c:reply())
    leaver:close()
    signal(origin, "CONT")
    assert.are.equal("OK", c:reply())
    assert.are.equal("OK " .. item("a", 2, 2), c:reply())
  end)

  it("has no entries of a table that was made anew", function()
    for n = 1, 3 do
      assert.matches("^OK", c:ask 'CREATE Brief {"partition_key":"P:S"}')
      assert.are.equal("OK", c:ask 'GET Brief {"P":"a"}')
      assert.are.equal("OK", c:ask(('PUT Brief {"P":"a","N":%d}'):format(n)))
      assert.are.equal(('OK {"N":%d,"P":"a"}'):format(n), hit(c, 'GET Brief {"P":"a"}'))
      assert.matches("^OK", c:ask "DROP Brief")
      assert.matches("^ERR ResourceNotFound", c:ask 'GET Brief {"P":"a"}')
    end
  end)

  it("drops entries on INVALIDATE, which a server accepts too", function()
    for _, line in ipairs { "INVALIDATE Things", "INVALIDATE" } do
      hit(c, "GET " .. key "a")
      local before = stats().item_hits
      assert.are.equal("OK", c:ask(line))
      assert.are.equal("OK " .. item("a", 1), c:ask("GET " .. key "a"))
      assert.are.equal(before, stats().item_hits)
      assert.are.equal("OK", direct:ask(line))
    end
  end)

  it("refuses to INVALIDATE a table that the origin does not have", function()
    for _ = 1, 2 do
      assert.are.equal("ERR ResourceNotFoundException the origin has no table Thing", c:ask "INVALIDATE Thing")
    end
  end)

  it("sends the verbs for a server's nodes to the origin", function()
    for _, line in ipairs { "TAIL Things", "BACKUP", "RELOAD", "CHECK", "NODE CHECK", "RING", "JOB x", "REGION LIST",
      "WATCH {}", "DEADLETTERS Things/x", "GET " .. key "a" .. " FILL" } do
      assert.are.equal("#1 ERR ValidationException this is a cache: ask " .. origin.address, c:ask("#1 " .. line))
    end
  end)

  it("serves the Lua client and an import", function()
    local db <close> = assert(perilune.connect(cache.address))
    assert(db:put("Things", { P = "lua", S = 1, N = 5 }))
    assert.are.equal(5, db:get("Things", { P = "lua", S = 1 }).N)
    local rows = assert(io.open(folder .. "/rows.jsonl", "w"))
    for s = 1, 2000 do rows:write(item("imported", s, s), "\n") end
    rows:close()
    local said, code = server.run("import", "--connect", cache.address, "Things", folder .. "/rows.jsonl")
    assert.are.equal(0, code, said)
    assert.matches('"count":2000,', c:ask 'COUNT Things WHERE P = "imported"')
  end)

  it("has the fields of STATS in /metrics, the manual and the alert rules", function()
    local samples, fields, documented = admin.scrape(cache), stats(), {}
    local section = markdown.section(markdown.read "docs/reference/metrics.md", "Metrics of the cache")
    for _, row in ipairs(markdown.rows(section)) do
      for _, name in ipairs(markdown.words(row[1])) do documented[name] = assert(fields[name], name) end
    end
    assert.are.same(fields, documented)
    for name in pairs(fields) do
      assert(samples["perilune_cache_" .. name] or samples["perilune_cache_" .. name .. "_total"], name)
    end
    local rules = markdown.read "packaging/monitoring/alerts.yml"
    for name in rules:gmatch "perilune_cache_[%l_]+" do assert(samples[name], name) end
    assert.are.equal(fields.item_hits, samples.perilune_cache_item_hits_total)
    assert.are.equal(1, samples.perilune_ready)
    assert.is_true(admin.sum(samples, "perilune_requests_total", 'operation="GET",outcome="ok"') > 0)
    assert.are.same({ 200, "ready\n" }, { table.unpack({ admin.get(admin.address(cache), "/readyz") }, 1, 2) })
  end)
end)

describe("a cache that loses its origin #direct", function()
  setup(function()
    start_origin()
    start_cache("--admin", "127.0.0.1:0", "--origin-timeout", "1", "--max-stale-ms", "300")
  end)
  teardown(stop)

  it("sends no write twice, and serves nothing after its lease", function()
    local c, add = connect(cache), "UPDATE " .. key "n" .. " ADD N 1"
    eventually("the cache has a connection for writes", function() return c:ask("DEL " .. key "other") == "OK" end)
    assert.are.equal("OK", connect(origin):ask(add))
    eventually("it sees the write", function() return c:ask("GET " .. key "n") == "OK " .. item("n", 1) end)
    assert.are.equal("OK " .. item("n", 1), hit(c, "GET " .. key "n"))
    server.pause(origin.pid)
    finally(function() signal(origin, "CONT") end)
    assert.matches("^ERR InternalServerError the write may or may not have happened", c:ask(add))
    assert.matches("^ERR ServiceUnavailable", c:ask("GET " .. key "n"))
    signal(origin, "CONT")
    eventually("the origin is back", function() return c:ask("GET " .. key "n"):find "^OK" end)
    assert.are.equal("OK " .. item("n", 2), hit(c, "GET " .. key "n"))
  end)

  it("says that a write did not leave, and that it is not ready", function()
    assert.are.equal(0, origin:stop())
    eventually("it is not ready", function() return admin.get(admin.address(cache), "/readyz") == 503 end)
    assert.matches("^ERR ServiceUnavailable the origin is unavailable", connect(cache):ask(put("a", 1)))
    assert.are.equal(200, (admin.get(admin.address(cache), "/livez")))
    assert.is_true(stats().origin_errors > 0)
  end)

  it("lets the shell in without a database's identity, but not the Lua client, which would keep it", function()
    assert.are.equal(0, cache:stop())
    cache = assert(server.start_cache(folder .. "/cache.log", origin, "--origin-line", "off"))
    local db, message, code = perilune.connect { cache.address, timeout_ms = 200 }
    assert.are.same({ nil, "ServiceUnavailable" }, { db, code }, message)
    assert.are.equal(0, stats().entries)
  end)
end)

describe("a cache with access keys #direct", function()
  local limited = os.tmpname()

  setup(function()
    assert(io.open(limited, "w")):write("root secret read=Things write=Things\n"):close() -- the cache needs no admin
    start_origin("--keys-file", limited)
    os.remove(limited)
    assert(io.open(folder .. "/keys", "w")):write("other secret read=Other\nreader secret read=Things\n"):close()
    server.execute("chmod 600 " .. folder .. "/keys")
    start_cache("--keys-file", folder .. "/keys", "--access-keys", "root:secret")
  end)
  teardown(stop)

  local function as(user)
    local c, values = connect(cache), require "perilune.values"
    local nonce = c:ask("AUTH " .. user):match '"nonce":"(%x+)"'
    assert.are.equal("OK", c:ask(("AUTH %s %s"):format(user, values.hex(values.hmac_sha256("secret", nonce)))))
    return c
  end

  it("refuses a client in the same words, whether or not the entry is there", function()
    for _, line in ipairs { "GET " .. key "a", "SCAN Things" } do
      local refusal = as "other":ask(line)
      assert.matches("^ERR AccessDeniedException", refusal)
      assert.are.equal(hit(as "root", line), as "reader":ask(line))
      assert.are.equal(refusal, as "other":ask(line))
      assert.matches("^ERR MissingAuthenticationToken", connect(cache):ask(line))
    end
    assert.matches("^ERR AccessDeniedException", as "reader":ask(put("a", 1)))
    assert.are.equal('END {"count":0}', as "other":ask "TABLES")
  end)
end)

describe("a cache without --origin-line #direct", function()
  setup(function()
    start_origin()
    start_cache("--origin-line", "off")
  end)
  teardown(stop)

  it("takes only STATS, INVALIDATE and the verbs of the connection", function()
    assert.are.equal(0, stats().entries)
    assert.are.same({ "OK\nOK\n", 0 }, { cache:shell("-c", "INVALIDATE Things", "-c", "PING") })
    for _, line in ipairs { "GET " .. key "a", put("a", 1), "TABLES", "STATS Things", "TAIL Things" } do
      assert.matches("^ERR ValidationException this cache has no %-%-origin%-line", connect(cache):ask(line))
    end
  end)
end)

describe("a cache with TLS on both sides #direct", function()
  it("serves hits and writes", function()
    local keys = server.new_folder()
    assert.are.equal(0, select(2, server.execute("tests/certificates " .. keys)))
    local tls = { "--tls-cert", keys .. "/server.pem", "--tls-key", keys .. "/server.key" }
    start_origin(table.unpack(tls))
    start_cache("--origin-ca", keys .. "/ca.pem", table.unpack(tls))
    finally(function()
      stop()
      server.remove(keys)
    end)
    local function ask(line) return (cache:shell("--tls-ca", keys .. "/ca.pem", "-c", line)) end
    assert.are.equal("OK\n", ask(put("a", 1)))
    eventually("a hit", function()
      assert.are.equal(item("a", 1) .. "\n", ask("GET " .. key "a"))
      return numbers(ask "STATS").item_hits > 0
    end)
  end)
end)
