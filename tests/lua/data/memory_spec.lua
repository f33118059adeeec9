--- What a program's tests use: a database in memory, its own clock and http, and db:run_due.
local check = require "client.check"
local lfs = require "lfs"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local DAY = 86400

local MODULES = {
  ["sessions.lua"] = [[return {
    table = "Sessions", partition_key = "Id:S", ttl = "Until", stream = "new_image",
    before_write = function(_, new)
      if not new then return true end
      local item = perilune.copy(new)
      item.At = os.time()
      return item
    end,
    triggers = { tell = { on = { "insert" }, retries = 1, deliver = function(record, db, http)
      if not record.new.Url then return end
      local response = assert(http.request { url = record.new.Url, json = { id = record.keys.Id },
        headers = { ["X-Key"] = "k", ["X-Empty"] = "" } })
      db:put("Log", { Id = "response", Body = response.body, Type = response.headers["content-type"] })
    end } },
  }]],
  ["log.lua"] = [[return {
    table = "Log", partition_key = "Id:S",
    jobs = { nightly = { cron = "0 3 * * *",
      run = function(db, _, due) db:put("Log", { Id = "job", Due = due }) end } },
  }]],
}

local function count_names(folder, pattern)
  local count = 0
  for name in lfs.dir(folder) do count = count + (name:find(pattern) and 1 or 0) end
  return count
end

describe("a database in memory", function()
  after_each(scratch.clean)

  it("has its own data, and gives back its descriptors", function()
    local descriptors = count_names("/proc/self/fd", "%d")
    local one, other = scratch.open { memory = true }, scratch.open { memory = true }
    assert(one:create_table { table = "Things", partition_key = "Id:N" })
    assert.are.same({ { "Things" }, {} }, { one:tables(), other:tables() })
    for name in lfs.dir "/proc/self/fd" do
      assert.is_nil((lfs.symlinkattributes("/proc/self/fd/" .. name, "target") or ""):find("perilune-memory", 1, true))
    end
    scratch.clean()
    assert.are.equal(descriptors, count_names("/proc/self/fd", "%d"))
  end)

  it("keeps more than its first journal segments hold, through checkpoints", function()
    local now = 1e9
    local db = scratch.open { memory = true, clock = function() return now end }
    assert(db:create_table { table = "Things", partition_key = "Id:N" })
    for id = 1, 300 do
      now = now + 1
      assert(db:put("Things", { Id = id % 100, Text = ("%d "):format(id):rep(25000) }))
    end
    assert.are.equal(("299 "):rep(25000), db:get("Things", { Id = 99 }).Text)
    assert.are.same({ 100, true }, { db:count "Things", db:check().ok })
  end)

  it("takes puts when other things have filled the machine's memory", function()
    local _, refused = server.execute "unshare --mount mount --bind /proc/version /proc/meminfo"
    if refused ~= 0 then return pending "this machine cannot mount" end
    local folder = scratch.scripts {
      meminfo = "MemTotal: 9000000 kB\nMemAvailable: 10000 kB\n",
      ["program.lua"] = [[
        local db <close> = assert(require("perilune").open { memory = true })
        assert(db:create_table { table = "Things", partition_key = "Id:N" })
        assert(db:put("Things", { Id = 1 }))]],
    }
    local line = ("mount --bind %s/meminfo /proc/meminfo && $PL_LUA %s/program.lua"):format(folder, folder)
    assert.are.same({ "", 0 }, { server.execute("unshare --mount sh -c " .. server.quote(line)) })
  end)

  it("raises mistakes in the options at the caller's line", function()
    check.raises("a database in memory has none", function() perilune.open { memory = true, path = "db" } end)
    check.raises("expected where the data directory is", function() perilune.open { memory = false } end)
    check.raises("memory: expected true or false", function() perilune.open { memory = 1 } end)
    check.raises("clock: expected a function", function() perilune.open { memory = true, clock = 5 } end)
    check.raises("http: expected a function", function() perilune.open { memory = true, http = {} } end)
    check.raises("clock: expected seconds since 1970", function() perilune.open { memory = true, clock = os.date } end)
  end)
end)

describe("a database with the program's clock and http", function()
  local db, now, answer, requests

  local function open(options)
    options = options or {}
    options.memory, options.scripts = true, scratch.scripts(MODULES)
    options.clock = function() return type(now) == "function" and now() or now end
    options.http = function(request)
      requests[#requests + 1] = request
      return answer()
    end
    db = scratch.open(options)
  end

  local function call_out()
    assert(db:put("Sessions", { Id = "a", Url = "https://hooks.example/new" }))
  end

  before_each(function()
    now, requests, answer = 0, {}, function() return { status = 200 } end
    open()
  end)
  after_each(scratch.clean)

  it("shows its time to modules and streams", function()
    now = 1234.5
    assert(db:put("Sessions", { Id = "a" }))
    assert.are.same({ 1234, 1234.5 }, { db:get("Sessions", { Id = "a" }).At, db:tail "Sessions" ().at })
  end)

  it("expires all that is due in one run_due, and nothing else", function()
    local id = 0
    assert(db:load("Sessions", function()
      id = id + 1
      return id <= 3000 and { Id = "s" .. id, Until = id <= 2999 and 100 or 200 } or nil
    end))
    now = 99
    db:run_due()
    assert.are.equal(3000, db:count "Sessions")
    now = 101
    assert.are.equal(1000, db:run_due())
    assert.are.equal(1, db:count "Sessions")
  end)

  it("runs a job when its time has come", function()
    now = DAY
    db:run_due()
    assert.are.equal(3 * 3600, db:get("Log", { Id = "job" }).Due)
    now = DAY + 3 * 3600 - 0.25
    assert.are.equal(250, db:run_due())
    now = now + 0.25
    db:run_due()
    assert.are.equal(now, db:get("Log", { Id = "job" }).Due)
  end)

  it("gives a task's request to http, and its response to the task", function()
    answer = function() return { status = 201, body = "made", headers = { ["Content-Type"] = "text/plain" } } end
    call_out()
    assert.are.same({ { method = "POST", url = "https://hooks.example/new", body = '{"id":"a"}', timeout_ms = 10000,
      headers = { ["Content-Type"] = "application/json", ["X-Key"] = "k", ["X-Empty"] = "" } } }, requests)
    assert.are.same({ Id = "response", Body = "made", Type = "text/plain" }, db:get("Log", { Id = "response" }))
  end)

  for message, failing in pairs {
    ["status 503"] = function() return { status = 503 } end,
    ["no route"] = function() return nil, "no route" end,
    ["broken"] = function() error "broken" end,
    ["must return a table with a status"] = function() end,
    ["returned a table as body"] = function() return { status = 200, body = {} } end,
    ["returned the field 'json'"] = function() return { status = 200, json = {} } end,
    ["cannot be used within"] = function() db:close() end,
    ["yield"] = coroutine.yield,
  } do
    it("retries by the clock after: " .. message, function()
      answer = failing
      coroutine.wrap(call_out)()
      db:run_due()
      assert.are.equal(1, #requests)
      now = now + 60
      db:run_due()
      assert.are.equal(2, #requests)
      assert.matches(message, db:dead_letters("Sessions/tell").items[1].error, 1, true)
    end)
  end

  it("still applies script_hosts if that is given", function()
    open { script_hosts = "other.example" }
    call_out()
    assert.are.same({ 0, 1 }, { #requests, db:stats("Sessions").triggers.tell.failures })
  end)

  it("keeps the time limit of scripts while the clock stands still", function()
    db = scratch.open { memory = true, clock = function() return 5 end, script_time_ms = 10, scripts = scratch.scripts {
      ["a.lua"] = [[return { table = "Slow", partition_key = "Id:S",
        before_write = function() while true do end end }]] } }
    check.fails("ScriptErrorException", "ran longer than 10 ms", db:put("Slow", { Id = "a" }))
  end)

  it("raises the failure of its clock, and does nothing", function()
    for message, clock in pairs {
      ["stopped"] = function() error "stopped" end,
      ["expected seconds since 1970, got -1"] = function() return -1 end,
      ["as a number, got a string"] = function() return "5" end,
      ["cannot be used within"] = function() return db:close() end,
    } do
      now = clock
      check.raises(message, function() db:put("Log", { Id = "a" }) end)
    end
    now = perilune.now
    assert(db:put("Sessions", { Id = "a" }))
    assert.is_nil(db:get("Log", { Id = "a" }))
    assert.is_true(db:get("Sessions", { Id = "a" }).At > 1e9)
  end)

  it("ends a transaction although its clock has begun to fail", function()
    assert.is_true(db:transact(function()
      db:put("Log", { Id = "a" })
      now = "broken"
    end))
    now = 0
    assert.is_true(db:transact(function() db:put("Log", { Id = "b" }) end))
    assert.are.equal(2, db:count "Log")
  end)

  it("reports when the sync interval ends, and nothing when it has synced", function()
    db = scratch.open { sync = "interval:60000", clock = function() return now end }
    assert(db:create_table { table = "Things", partition_key = "Id:N" })
    assert(db:put("Things", { Id = 1 }))
    assert.are.equal(60000, db:run_due())
    now = now + 61
    assert.is_nil(db:run_due())
  end)
end)
