--- Tasks in an embedded database: the http object, deliver triggers and jobs.
local perilune = require "perilune"
local polling = require "polling"
local receiver = require "receiver"
local scratch = require "scratch"

local db, scripts, web

local function module(fields)
  return { ["things.lua"] = ([[local URL = %q return { %s,
    table = "Things", partition_key = "Id:N", stream = "new_image" }]]):format(web.url, fields) }
end

local function open(fields, options)
  scripts = scratch.scripts(module(fields))
  options = options or { script_hosts = web.host }
  options.scripts, options.partitions = scripts, 1
  db = scratch.open(options)
end

local function reload(fields)
  scratch.write_scripts(scripts, module(fields))
  assert(db:reload())
end

local function drain()
  for _ in polling() do
    if not db:run_triggers() then return end
  end
  error("the triggers did not finish", 2)
end

--- Run `code` as a job. Returns what db:run_job does.
local function run(code)
  reload(('jobs = { j = { cron = "@yearly", paused = true, run = function(db, http, due) %s end } }'):format(code))
  return db:run_job "j"
end

local function fails(code, expected)
  local ok, message = run(code)
  assert.is_nil(ok, code)
  assert.equal(1, select(2, message:gsub("things.lua:1: ", "")), message)
  assert.matches(expected, message, 1, true)
  assert.is_nil(message:find "127%.0" or message:find "s3cret", message)
end

lazy_setup(function() web = receiver.start "http" end)
lazy_teardown(function() web:stop() end)
after_each(scratch.clean)

describe("http.request", function()
  before_each(function() open "jobs = {}" end)

  it("sends the method, headers and body, and returns the response", function()
    assert(run [[
      local url = URL .. "/ok/?q=" .. http.escape "a b&ä"
      local response = assert(http.request { url = url, json = { n = 1 }, headers = { Number = 7, Empty = "" } })
      assert(response.status == 200 and response.body == "hello" and response.headers["x-twice"] == "a, b")
      assert(http.request { url = url, method = "PUT", body = "a\0b", headers = { ["Content-Type"] = "text/plain" } })
      assert(http.request { url = url, method = "HEAD" }.body == "")
      assert(http.request { url = url, method = "POST" })
      return http.request { url = url }]])
    local post, put, head, empty, get = table.unpack(web:requests "/ok/?q=a%20b%26%C3%A4")
    assert.same({ "POST", '{"n":1}', "application/json" }, { post.method, post.body, post.headers["Content-Type"] })
    assert.same({ "7", "" }, { post.headers.Number, post.headers.Empty })
    assert.same({ "PUT", "a\0b", "text/plain" }, { put.method, put.body, put.headers["Content-Type"] })
    assert.same({ "HEAD", "0", "GET" }, { head.method, empty.headers["Content-Length"], get.method })
    assert.is_nil(get.headers.Number)
  end)

  it("sends a POST once and with its path unchanged, though a kept connection closes", function()
    assert(run [[
      assert(http.request { url = URL .. "/ok" })
      assert(not http.request { url = URL .. "/close/a/../once", body = "x" })
      return true]])
    assert.equal(1, #web:requests "/close/a/../once")
  end)

  it("sends no other request twice either", function()
    for _, method in ipairs { "GET", "HEAD", "PUT", "DELETE" } do
      assert(run(([[
        assert(http.request { url = URL .. "/ok" })
        assert(not http.request { url = URL .. "/close/%s", method = %q })
        return true]]):format(method, method)))
      assert.equal(1, #web:requests("/close/" .. method), method)
    end
  end)

  it("does not risk a GET on a connection that its server may be closing as idle", function()
    assert(run [[return http.request { url = URL .. "/ok" }]])
    for _, case in ipairs { { "POST", 0 }, { "GET", 1 } } do
      local before = web:connection_count()
      os.execute "sleep 0.6"
      assert(run(([[return http.request { url = URL .. "/ok", method = %q }]]):format(case[1])))
      assert.equal(case[2], web:connection_count() - before, case[1])
    end
  end)

  it("sends each POST that follows a status of 5xx, on a new connection", function()
    local before = web:connection_count()
    assert(run [[for _ = 1, 5 do
      assert(not http.request { url = URL .. "/fail", body = "x" })
      assert(http.request { url = URL .. "/ok/after", body = "x" })
    end]])
    assert.same({ 5, 6 }, { #web:requests "/ok/after", web:connection_count() - before })
  end)

  it("fails for a status other than 2xx, and still gives the response", function()
    fails([[assert(http.request { url = URL .. "/fail" })]], "status 503")
    assert(run [[assert(select(3, http.request { url = URL .. "/fail" }).body == "hello") return true]])
  end)

  it("fails a task that ignores the failure of its last request", function()
    fails([[http.request { url = URL .. "/fail" }]], "status 503 (return true")
    fails([[http.request { url = URL .. "/close" }]], "(return true")
    fails([[return http.request { url = URL .. "/fail" }]], "status 503")
    assert(run "")
    assert(run [[if not http.request { url = URL .. "/fail" } then http.request { url = URL } end]])
    assert.equal("my own", select(2, run [[http.request { url = URL .. "/fail" } return nil, "my own"]]))
  end)

  it("reaches a host that is not allowed neither directly nor by a redirect", function()
    local other <close> = receiver.start "http"
    fails(("http.request { url = %q }"):format(other.url), "--script-hosts")
    fails(("assert(http.request { url = URL .. '/redirect/%s' })"):format(other.host), "redirects are not followed")
    open("jobs = {}", {})
    fails(("http.request { url = %q }"):format(other.url), "--script-hosts")
    assert.equal(0, other:connection_count())
  end)

  it("refuses a bad request before it connects", function()
    local before = web:connection_count()
    for fields, expected in pairs {
      ['url = URL .. "/s3cret\\r\\nA: b"'] = "line break",
      ['url = URL .. ("/"):rep(9000)'] = "longer than",
      ['url = (URL:gsub("//", "//me:s3cret@"))'] = "Authorization",
      ['url = (URL:gsub("http", "ftp"))'] = "http:// or https://",
      ["url = nil"] = "url must be a string",
      ['url = URL, headers = { A = "s3cret\\nB: c" }'] = "line break",
      ['url = URL, headers = { ["s3cret\\r\\nB"] = "c" }'] = "line break",
      ['url = URL, headers = { "A: s3cret" }'] = "name must be a string",
      ['url = URL, headers = "A: s3cret"'] = "table of names and values",
      ['url = URL, headers = { A = ("x"):rep(70000) }'] = "larger than 64 KB",
      ['url = URL, headers = { ["content-length"] = 1 }'] = "set automatically",
      ['url = URL, method = "GET / HTTP/1.1\\r\\n"'] = "method must be",
      ['url = URL, method = "HEAD", body = ""'] = "no body",
      ['url = URL, body = "", json = 1'] = "not both",
      ["url = URL, timeout_ms = 0"] = "positive integer",
      ["url = URL, timeout = 1"] = "unknown field timeout",
    } do
      fails(("http.request { %s }"):format(fields), expected)
    end
    fails("http:request { url = URL }", "expected one table")
    assert.equal(before, web:connection_count())
  end)

  it("gives up on a receiver that hangs or answers without end", function()
    for _, path in ipairs { "hold/never", "drip" } do
      fails(("assert(http.request { url = URL .. '/%s', timeout_ms = 100 })"):format(path), "timed out after 100 ms")
    end
    for _, path in ipairs { "endless-body", "endless-headers", "endless-line" } do
      fails(("assert(http.request { url = URL .. '/%s', timeout_ms = 100000 })"):format(path), "too large")
    end
    open("jobs = {}", { script_hosts = web.host, task_time_ms = 200 })
    local _, message = run "pcall(http.request, { url = URL .. '/hold/never', timeout_ms = math.maxinteger })"
    assert.matches("200 ms", message)
  end)

  it("verifies the certificate and its host name", function()
    local tls <close> = receiver.start "https"
    local code = ("assert(http.request { url = %q, timeout_ms = 100000 })"):format(tls.url)
    open("jobs = {}", { script_hosts = tls.host })
    fails(code, "certificate")
    open("jobs = {}", { script_hosts = tls.host .. ",localhost:" .. tls.port, script_ca = tls.ca })
    assert(run(code))
    fails(code:gsub("127.0.0.1", "localhost"), "certificate")
  end)
end)

describe("a deliver trigger", function()
  local function sending(path, fields)
    return ([[triggers = { t = { %s deliver = function(record, db, http)
      http.request { url = URL .. %q, json = { id = record.id, key = record.keys.Id } }
    end } }]]):format(fields or "", path)
  end

  it("keeps the record's id through retries and a replay", function()
    open(sending("/fail/id", "retries = 2,"))
    assert(db:put("Things", { Id = 1 }))
    drain()
    assert.matches("status 503", db:dead_letters("Things/t").items[1].error)
    reload(sending "/ok/id")
    assert.same({ replayed = 1, failed = 0 }, db:replay_dead_letters "Things/t")
    local tries, id = web:requests "/fail/id", web:requests("/ok/id")[1].json.id
    assert.equal(3, #tries)
    for _, try in ipairs(tries) do assert.equal(id, try.json.id) end

    open(sending "/ok/id")
    assert(db:put("Things", { Id = 1 }))
    drain()
    assert.not_equal(id, web:requests("/ok/id")[2].json.id, "another database has other ids")
  end)

  it("keeps its place while it is paused, and applies its filter", function()
    open(sending "/ok/paused")
    assert(db:put("Things", { Id = 1 }))
    drain()
    reload(sending("/ok/paused", "paused = true,"))
    for id = 2, 4 do assert(db:put("Things", { Id = id })) end
    drain()
    assert.equal(3, db:stats("Things").triggers.t.lag_records)
    reload(sending("/ok/paused", "filter = function(r) return r.keys.Id ~= 3 end,"))
    drain()
    local keys = {}
    for i, request in ipairs(web:requests "/ok/paused") do keys[i] = request.json.key end
    assert.same({ 1, 2, 4 }, keys)
  end)

  it("gets a record that can be sent and stored, but not mistaken for a list", function()
    open [[triggers = { loop = { retries = 0, deliver = function(records) for _ in ipairs(records) do end end },
      length = { retries = 0, deliver = function(records) return #records end },
      whole = { retries = 0, on = { "insert" }, deliver = function(record, db, http)
        db:put("Things", { Id = 1, Record = record, Old = record.old })
        http.request { url = URL .. "/ok/whole", json = record }
      end } }]]
    assert(db:put("Things", { Id = 1 }))
    drain()
    assert.matches("things.lua:1: deliver gets one record", db:dead_letters("Things/loop").items[1].error)
    assert.matches("things.lua:2: deliver gets one record", db:dead_letters("Things/length").items[1].error)
    assert.same({}, db:dead_letters("Things/whole").items)
    assert.same({ Id = 1 }, web:requests("/ok/whole")[1].json.new)
  end)

  it("does not drop a record after a failed read", function()
    open [[triggers = { t = { retries = 0, deliver = function(record, db, http)
      if db:get("Subscribers", record.keys) then http.request { url = URL } end
    end } }]]
    assert(db:put("Things", { Id = 1 }))
    drain()
    assert.matches("things.lua:2: get from Subscribers", db:dead_letters("Things/t").items[1].error)
  end)

  it("fails if it names its record as failed, as run would", function()
    open "triggers = { t = { retries = 0, deliver = function(r) return { failed = { r.sequence } } end } }"
    assert(db:put("Things", { Id = 1 }))
    drain()
    assert.matches("named the record as failed", db:dead_letters("Things/t").items[1].error)
  end)

  it("cannot cascade for ever, even through a procedure", function()
    open [[triggers = { t = { deliver = function(r, db) return db:call("add", { Id = r.keys.Id + 1 }) end } },
           procedures = { add = function(db, item) db:put("Things", item) end }]]
    assert(db:put("Things", { Id = 1 }))
    drain()
    assert.matches("cascade too deep", db:dead_letters("Things/t").items[1].error)
  end)
end)

describe("a job", function()
  it("commits request by request, and fails if it ignores a refused write", function()
    open "jobs = {}"
    fails([[db:put("Things", { Id = 1 }) db:put("Missing", { Id = 1 }) db:put("Things", { Id = 2 })]], "put to Missing")
    assert.same({ 1 }, scratch.list(db:scan "Things", "Id"))
    assert(run [[assert(not db:put("Things", { Id = 1 },
      { condition = "attribute_not_exists(Id)", on_failure = "RETURN" }))]])
    scratch.refused("ResourceNotFoundException", "there is no job named k", db:run_job "k")
  end)

  it("fails at an error that it could mistake for an absent item or a failed condition", function()
    open "jobs = {}"
    for code, expected in pairs {
      ['db:get("Thingz", { Id = 1 })'] = "get from Thingz",
      ['db:get("Things", { Id = print })'] = "get from Things",
      ['db:count "Thingz"'] = "scan of Thingz",
      ['db:batch_get { Things = { { Id = "1" } } }'] = "does not match the schema",
      ['db:delete("Things", { Id = 1 }, { condition = "= 1" })'] = "Syntax error",
      ['db:transact { { update = "Things", key = { Id = 1 }, expression = "SET n = n + 1", ' ..
        'condition = "attribute_not_exists(n)" } }'] = "does not exist in the item",
    } do
      fails(code .. ' db:put("Things", { Id = 2 })', expected)
    end
    assert.equal(0, db:count "Things")
    assert(run [[db:batch_write { Things = { delete = {} } }
      db:transact { { check = "Things", key = { Id = 1 }, condition = "n = 1", on_failure = "RETURN" } }]])
  end)

  it("fails if a part of a batch is throttled", function()
    open "jobs = {}"
    assert(db:create_table { table = "Slow", partition_key = "Id:N", throughput = { read = 1, write = 1 } })
    fails([[local s = ("x"):rep(390000) db:batch_write { Things = { put = { { Id = 1 } } }, ]] ..
      "Slow = { put = { { Id = 1, s = s }, { Id = 2, s = s }, { Id = 3, s = s } } } }", "throughput")
  end)

  it("shows no setting's value in its error", function()
    local settings = scratch.scripts { settings = "key = s3cret-value\n" } .. "/settings"
    open("jobs = {}", { script_settings = settings })
    for _, code in ipairs { "error(%s)", "return nil, %s", "db:put(%s, { Id = 1 })" } do
      assert.is_nil((run(code:format 'require("perilune").setting "key"')))
      assert.not_matches("s3cret", db:stats().jobs.j.last_error)
    end
  end)

  it("runs on schedule while the program calls run_triggers", function()
    open [[jobs = { j = { cron = "* * * * * *", run = function(db, _, due) db:put("Things", { Id = due }) end } }]]
    local began = os.time()
    while db:count "Things" == 0 and os.time() < began + 120 do os.execute("sleep " .. db:run_triggers() / 1000) end
    assert.equal(db:count "Things", db:stats().jobs.j.runs)
    assert(db:get("Things", { Id = db:stats().jobs.j.last_due }))
  end)
end)

it("a bad definition or setting is refused at the start", function()
  local function refusal(fields, options)
    options.path, options.scripts = scratch.directory() .. "/db", scratch.scripts(module(fields))
    return (select(2, perilune.open(options)))
  end
  for fields, expected in pairs {
    ["triggers = { t = { run = print, deliver = print } }"] = "either run or deliver",
    ["triggers = { t = { batch = 5, deliver = print } }"] = "one record at a time",
    ["triggers = { t = { paused = 1, deliver = print } }"] = "triggers.t.paused",
    ['jobs = { j = { cron = "0 24 * * *", run = print } }'] = 'jobs.j.cron: "24" is not a valid hour',
  } do
    assert.matches("things.lua:1: .*" .. expected, refusal(fields, {}))
  end
  assert.matches("expected HOST", refusal("jobs = {}", { script_hosts = web.url }))
  assert.matches("cannot read", refusal("jobs = {}", { script_ca = web.folder .. "/missing.pem" }))
end)
