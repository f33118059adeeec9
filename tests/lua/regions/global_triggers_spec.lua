--- Which records the triggers of a global table get, and where triggers and jobs run.
local cluster = require "cluster"
local line_client = require "line_client"
local perilune = require "perilune"
local regions = require "regions"
local server = require "server"

local ask, says = regions.ask, cluster.says

-- Each trigger counts its records in the local table Seen.
local MODULES = {
  seen = [[return { table = "Seen", partition_key = "Trigger:S", sort_key = "What:S" }]],
  people = [[
local function note(name, r, db)
  local what = ("%s %s from %s"):format(r.event, r.keys.Name, r.region)
  if r.conflict then what = ("%s: %s lost to %s"):format(what, r.old.V, r.new and r.new.V) end
  db:update("Seen", { Trigger = name, What = what }, "ADD Times 1")
end
local function noting(name, trigger)
  trigger.run = function(records, db) for _, r in ipairs(records) do note(name, r, db) end end
  return trigger
end
local function job(name, region)
  local function run(db) db:put("Seen", { Trigger = name, What = "ran" }) end
  return { cron = "* * * * * *", region = region, run = run }
end
return {
  table = "People", partition_key = "Name:S", stream = "new_and_old_images", ttl = "Until", regions = { "us", "eu" },
  triggers = {
    own      = noting("own", {}),
    all      = noting("all", { from = "all" }),
    pinned   = noting("pinned", { from = "all", region = "eu" }),
    conflict = noting("conflict", { on = { "conflict" } }),
    hook     = { deliver = function(r, db) note("hook", r, db) end },
    failing  = { on = { "conflict" }, retries = 0, run = function() error "no" end },
  },
  procedures = { tidy = function(db, args) db:update("People", args, "REMOVE V", { returns = "ALL_NEW" }) end },
  jobs = { everywhere = job("everywhere"), there = job("there", "eu") },
}]],
  -- Its trigger reads a global table, and would take a refusal for an absent item.
  visits = [[return {
  table = "Visits", partition_key = "Name:S", stream = "keys_only",
  triggers = { look = { retries = 0, run = function(records, db)
    local what = db:get("People", records[1].keys) and "known" or "unknown"
    db:update("Seen", { Trigger = "look", What = what }, "ADD Times 1")
  end } },
}]],
}

local function write_modules(folder, modules)
  server.execute("mkdir -p " .. folder)
  for name, text in pairs(modules) do
    local file <close> = assert(io.open(("%s/%s.lua"):format(folder, name), "w"))
    file:write(text)
  end
  return folder
end

describe("the triggers of a global table", function()
  local nodes, scripts
  local function must(name, request, ...)
    local line, rows = ask(name, request, ...)
    assert(line and not line:find "^ERR", request .. ": " .. tostring(line))
    return line, rows
  end

  local function settle()
    for _, name in ipairs { "us", "eu" } do assert.are.equal(0, select(2, regions.command(name, "wait", "People"))) end
    for _, name in ipairs { "us", "eu" } do nodes[name]:wait_for_triggers "People" end
  end

  --- What a trigger has seen of the item `key`, in alphabetical order. It fails if a record came twice.
  local function seen(name, trigger, key)
    local found = {}
    for _, row in ipairs(select(2, must(name, 'QUERY Seen WHERE Trigger = "%s"', trigger))) do
      says(row, '"Times":1,')
      found[#found + 1] = row:match('"What":"(%a+ ' .. key .. ' .-)"')
    end
    return found
  end

  setup(function()
    local folder
    folder, nodes = regions.open { us = { "--partitions", "2" }, eu = { "--partitions", "4" } }
    scripts = write_modules(folder .. "/tables", MODULES)
    -- In us the table has an item before it becomes global.
    local first = write_modules(folder .. "/first", { m = [[return { table = "People", partition_key = "Name:S" }]] })
    local alone =
      assert(server.start(folder .. "/us.log", "--data", folder .. "/us", "--partitions", "2", "--scripts", first))
    assert.are.equal("OK\n", (alone:shell("-c", 'PUT People {"Name":"first"}')))
    assert.are.equal(0, alone:stop())
  end)
  teardown(regions.close)

  it("wait while a table that they use is joining, and get the first copy only with from = all", function()
    assert(regions.start_node("eu", "--scripts", scripts, "--ttl-sweep-ms", "50"))
    assert.matches("^ERR ServiceUnavailable .*joining", (ask("eu", 'GET People {"Name":"first"}')))
    must("eu", 'PUT Visits {"Name":"first"}')
    cluster.wait_for("eu", "a trigger waits")
    assert(regions.start_node("us", "--scripts", scripts, "--ttl-sweep-ms", "50"))
    regions.wait_for("eu", 'GET Seen {"Trigger":"look","What":"known"}', '"Times":1')
    settle()
    assert.are.same({ "insert first from us" }, seen("eu", "all", "first"))
    assert.are.same({}, seen("eu", "own", "first"))
  end)

  it("get the writes of their own region, of all, or run in one", function()
    must("us", 'PUT People {"Name":"ada"}')
    settle()
    must("eu", 'UPDATE People {"Name":"ada"} SET V = 1')
    settle()
    local both = { "insert ada from us", "modify ada from eu" }
    for _, trigger in ipairs { "own", "hook" } do
      assert.are.same({ both[1] }, seen("us", trigger, "ada"))
      assert.are.same({ both[2] }, seen("eu", trigger, "ada"))
    end
    for _, name in ipairs { "us", "eu" } do
      assert.are.same(both, seen(name, "all", "ada"))
      assert.are.same(name == "eu" and both or {}, seen(name, "pinned", "ada"))
      assert.are.same({}, seen(name, "conflict", "ada"))
    end
  end)

  it("get an expiry in the region that last wrote the item", function()
    must("us", 'PUT People {"Name":"brief"}')
    settle()
    must("eu", 'UPDATE People {"Name":"brief"} SET Until = %d', os.time() - 1)
    for _, name in ipairs { "us", "eu" } do regions.wait_for(name, 'COUNT People WHERE Name = "brief"', '"count":0') end
    settle()
    assert.are.same({ "insert brief from us" }, seen("us", "own", "brief"))
    assert.are.same({ "modify brief from eu", "remove brief from eu" }, seen("eu", "own", "brief"))
  end)

  it("get a conflict once, where the write that lost was made", function()
    must("us", 'PUT People {"Name":"deleted"}')
    must("us", 'PUT People {"Name":"revived"}')
    settle()
    must("us", "REGION PAUSE eu")
    must("us", 'PUT People {"Name":"differs","V":"a"}')
    must("eu", 'UPDATE People {"Name":"equal"} ADD V 1')
    must("us", 'UPDATE People {"Name":"deleted"} SET V = "a"')
    must("us", 'DEL People {"Name":"revived"}')
    must("eu", 'PUT People {"Name":"new"}')
    server.execute "sleep 0.01" -- within one millisecond, either write may win
    must("eu", 'PUT People {"Name":"differs","V":"b"}')
    must("us", 'UPDATE People {"Name":"equal"} ADD V 1')
    must("eu", 'DEL People {"Name":"deleted"}')
    must("eu", 'UPDATE People {"Name":"revived"} SET V = "b"')
    must("us", 'CALL tidy {"Name":"new"}')
    must("us", "REGION RESUME eu")
    settle()
    says(must("us", 'GET People {"Name":"new"}'), "new") -- an update that created nothing has deleted nothing
    assert.are.same({ "modify differs from eu: a lost to b", "remove deleted from eu: a lost to nil" },
      seen("us", "conflict", "%a+"))
    assert.are.same({ "modify equal from us: 1 lost to 1" }, seen("eu", "conflict", "%a+"))
    assert.are.same({ "insert differs from us" }, seen("us", "own", "differs"))
    says(regions.command("us", "list"), "  2 conflicts\n")
    says(regions.command("eu", "list"), "  1 conflict\n")
  end)

  it("show the region and the conflict in TAIL and in dead letters", function()
    local letter = select(2, must("eu", "DEADLETTERS People/failing"))[1]
    says(letter, '"conflict":true')
    says(letter, '"region":"us"')
    local client <close> = line_client.connect(nodes.eu.address)
    local row
    client:send "TAIL People FROM oldest"
    repeat row = assert(client.from:read "l") until row:find '"conflict"'
    says(row, '"region":"us","conflict":true,"keys":{"Name":"equal"}')
  end)

  it("run a job everywhere, unless it has a region", function()
    regions.wait_for("eu", 'GET Seen {"Trigger":"there","What":"ran"}', "there")
    for _, name in ipairs { "us", "eu" } do
      regions.wait_for(name, 'GET Seen {"Trigger":"everywhere","What":"ran"}', "everywhere")
    end
    says(must("us", "STATS"), '"there":{"runs":0,"failures":0,"running":false}')
    must("us", "JOB there")
    says(must("us", 'GET Seen {"Trigger":"there","What":"ran"}'), "there")
  end)

  it("keep their stored retries when they move to another region, and back", function()
    local function move(region)
      write_modules(scripts, { mail = ([[return { table = "Mail", partition_key = "Name:S", stream = "keys_only",
        regions = { "us", "eu" }, triggers = { send = { ordered = false, region = "%s", deliver = function(r, db)
          if not db:get("Seen", { Trigger = "open", What = r.keys.Name }) then return nil, "it is down" end
          db:update("Seen", { Trigger = "send", What = r.keys.Name }, "ADD Times 1")
        end } } }]]):format(region) })
      for _, name in ipairs { "us", "eu" } do must(name, "RELOAD") end
    end
    local function deliver(key)
      must("us", 'PUT Seen {"Trigger":"open","What":"%s"}', key)
      regions.wait_for("us", ('GET Seen {"Trigger":"send","What":"%s"}'):format(key), '"Times":1')
    end
    move "us"
    for _, key in ipairs { "a", "b" } do regions.wait_for("us", ('PUT Mail {"Name":"%s"}'):format(key), "OK") end
    cluster.wait_until("both records are retried", function()
      local stats = must("us", "STATS Mail")
      return tonumber(stats:match '"failures":(%d+)' or 0) >= 4, stats
    end)
    move "eu"
    deliver "a"
    regions.wait_for("us", "STATS Mail", '"lag_records":1,')
    move "us"
    deliver "b"
    assert.is_nil(cluster.logs():find "backlog[^\n]*table Mail")
  end)

  it("keep replicating while the modules differ", function()
    write_modules(scripts, { people = MODULES.people:gsub('"us", "eu"', '"us"'):gsub(', region = "eu"', "") })
    must("us", "RELOAD")
    must("eu", 'PUT People {"Name":"rollout"}')
    regions.wait_for("us", 'GET People {"Name":"rollout"}', "rollout")
    cluster.wait_until("the modules differ", function()
      local said = regions.command("eu", "list")
      return said:find "modules differ", said
    end)
  end)
end)

describe("a module with regions", function()
  local folder
  before_each(function() folder = server.new_folder() end)
  after_each(function() server.remove(folder) end)

  it("defines a local table on a server without regions, which runs all its triggers and jobs", function()
    local scripts = write_modules(folder .. "/tables", { seen = MODULES.seen })
    local running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts))
    finally(function() if not running.stopped then running:stop() end end)
    write_modules(scripts, MODULES)
    local changes = running:shell("-c", "RELOAD CHECK")
    says(changes, '{"action":"create","kind":"region","table":"People","name":"eu"}')
    says(changes, '{"action":"enable","kind":"feature","name":"global-tables"}')
    assert.are.equal(0, select(2, running:shell("-c", "RELOAD", "-c", 'PUT People {"Name":"ada"}')))
    cluster.wait_until("eu's trigger and job have run", function()
      local said = running:shell("-c", "SCAN Seen")
      return said:find '"pinned","What":"insert ada from nil"' and said:find '"there"', said
    end)
    assert.are.equal(0, running:stop())
    says(server.run("check", folder .. "/data"), '"ok":true')
  end)

  it("runs in an embedded database", function()
    local db <close> = assert(perilune.open { memory = true, scripts = write_modules(folder, MODULES) })
    assert(db:put("People", { Name = "ada" }))
    db:run_triggers()
    assert.are.equal(1, db:get("Seen", { Trigger = "pinned", What = "insert ada from nil" }).Times)
  end)

  it("is refused with a message that says what is possible", function()
    local function trigger(stream, fields)
      return ([[table = "Things", partition_key = "P:S", regions = { "us" }, stream = "%s",
        triggers = { t = { run = print, %s } }]]):format(stream, fields)
    end
    for sentence, fields in pairs {
      ['needs stream = "new_and_old_images"'] = trigger("new_image", 'on = { "conflict" }'),
      ['triggers.t.from: expected "here" or "all"'] = trigger("new_image", 'from = "eu"'),
      ["triggers.t.region: expected one of the table's regions"] = trigger("new_image", 'region = "eu"'),
      ["a conflict is reported"] = trigger("new_and_old_images", 'on = { "conflict" }, region = "us"'),
      ["jobs.j.region: expected a region's name"] = 'jobs = { j = { cron = "@daily", run = print, region = "e u" } }',
    } do
      local scripts = write_modules(folder, { m = "return { " .. fields .. " }" })
      says(select(2, perilune.open { memory = true, scripts = scripts }), sentence)
    end
  end)
end)
