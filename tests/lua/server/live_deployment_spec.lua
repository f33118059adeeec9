--- No deployment ends a subscription, unless it removes the procedure or breaks it.
local cluster = require "cluster"
local deployments = require "deployments"
local eventually = require "eventually"
local line_client = require "line_client"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"
local socket = require "socket"
local surroundings = require "surroundings"

local CARDS = 40
local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or os.getenv "PL_QUICK" and 2 or 10

-- All three clients go on after these.
local TRANSIENT = {
  NotLeaderException = true, ServiceUnavailable = true, TransactionConflictException = true,
  RequestLimitExceeded = true,
}

local function module(name, fields, body)
  return { [name .. ".lua"] = ([[return { table = %q, partition_key = "Team:S", sort_key = "No:N", %s
    procedures = { %s = function(db, args) %s end } }]]):format(name, fields, name, body) }
end

local function card(no) return { Team = "t" .. no % 8, No = no, Days0 = 1, Owner = "ada" } end

for _, way in ipairs { "server", "cache", "ring #long" } do
  local kind = way:match "%a+"
  describe("a subscription #direct, " .. way, function()
    local deployment, cache, fronts
    lazy_setup(function()
      deployment = deployments.open(kind == "cache" and "server" or kind, module("First", "", "return 1"))
      cache = kind == "cache" and server.start_cache(deployment.folder .. "/cache.log", deployment.node)
      local nodes = deployment.nodes
      fronts = nodes and { nodes.n1, nodes.n2, nodes.n3 } or { cache or deployment.node }
    end)
    lazy_teardown(function()
      if cache then cache:stop() end
      deployment:close()
    end)

    local function create(name, fields, body)
      deployment:reload(module(name, fields, body))
      for no = 1, CARDS do assert(deployment.db:put(name, card(no))) end
    end

    local function ask(line)
      local client <close> = line_client.connect(fronts[#fronts].address)
      return client:ask(line)
    end

    --- The result in the reply of a live read, or nil after an error that a subscription outlasts.
    local function result_of(line)
      if line:find "^OK " then return perilune.json.decode(line:sub(4)).result end
      assert(TRANSIENT[line:match "^ERR (%a+)"], line)
    end

    local function await_result(name, expected)
      eventually(name .. " has its result", function()
        local line = ask("CALL " .. name .. ' SEEN ""')
        return result_of(line) == expected, line
      end)
    end

    it("outlasts an index that is being filled, while a plain call gets its usual error", function()
      local QUERY = 'return db:count("Filled/ByOwner", { Team = "t0" })'
      create("Filled", "", "return 0")
      -- The fill stays at the card without an owner, which lies behind the reload's sample.
      deployment:fill("Filled", 300, function(n) return { Team = "big", No = n, Owner = n < 300 and "ada" or nil } end)
      deployment:reload(module("Filled", [[indexes = { ByOwner = { sort_key = "Name:S",
        project = function(card) return { Name = card.Owner:lower() } end } },]], QUERY))
      assert.matches("^ERR RequestLimitExceeded .*backfilling", ask 'CALL Filled SEEN "" WAIT 50')
      assert.matches("^ERR ValidationException .*backfilling", ask "CALL Filled")
      deployment:reload(module("Filled", 'indexes = { ByOwner = { sort_key = "Owner:S" } },', QUERY))
      await_result("Filled", CARDS // 8)
    end)

    for name, read in pairs {
      Get = 'db:get(T, { Team = "t1", No = 1 })',
      Batch = 'db:batch_get { [T] = { { Team = "t1", No = 1 } } }[T][1]',
      Transact = 'db:transact { { get = T, key = { Team = "t1", No = 1 } } }[1]',
      Query = 'db:query(T, { Team = "t1" })()',
      Scan = "db:scan(T)()",
    } do
      it("outlasts a migration that has stopped, with a " .. name:lower(), function()
        local function migration(days)
          return ('migrations = { { name = "hours", run = function(old) return { Team = old.Team, No = old.No, '
            .. "Hours = old.%s * 8 } end } },"):format(days)
        end
        local body = ("local T = %q return (%s).Hours"):format(name, read)
        create(name, "", "return 0")
        deployment:reload(module(name, migration "Absent", body))
        assert.matches("^ERR RequestLimitExceeded .*the migration hours", ask("CALL " .. name .. ' SEEN ""'))
        assert.matches("^ERR ScriptErrorException .*the migration hours", ask("CALL " .. name))
        deployment:reload(module(name, migration "Days0", body))
        await_result(name, 8)
      end)
    end

    it("runs again if a reload drops an index under its run, and so does a plain call", function()
      local OLD = [[log.warn("begun " .. args.id)
        while db:count("First", nil, { unvalidated = true }) < args.id do for _ = 1, 1e5 do end end
        return db:count("Dropped/ByOwner", { Owner = "ada" })]]
      create("Dropped", "", "return 0")
      for id, clause in ipairs { 'SEEN ""', "" } do
        local client <close> = line_client.connect(fronts[1].address)
        deployment:reload(module("Dropped", 'indexes = { ByOwner = { partition_key = "Owner:S" } },', OLD))
        client:send('CALL Dropped {"id":%d} %s', id, clause)
        eventually("the run has begun", function()
          return (deployment.nodes and cluster.logs() or deployment.node:read_log()):find("begun " .. id)
        end)
        deployment:reload(module("Dropped", "", 'return "new"'))
        assert(deployment.db:put("First", card(id)))
        assert.matches('^OK .*"new"', client:reply())
      end
    end)

    it("outlasts reloads that rename its attribute and its index", function()
      local migrations = {}
      local function release(n)
        migrations[n] = n > 0 and ('{ name = "m%d", run = function(old) return { Team = old.Team, No = old.No, '
          .. "Owner = old.Owner, Days%d = old.Days%d + 1 } end }"):format(n, n, n - 1) or nil
        return ('indexes = { By%02d = { partition_key = "Owner:S" } }, migrations = { %s },')
          :format(n, table.concat(migrations, ",")), ([[local days = 0
          if args.counts then db:count("Renamed/By%02d", { Owner = "ada" }) end
          for card in db:scan("Renamed") do days = days + card.Days%d end
          return days]]):format(n, n)
      end
      create("Renamed", release(0))
      local clients = {}
      for i = 1, 6 do clients[i] = line_client.connect(fronts[i % #fronts + 1].address) end
      for n = 1, ROUNDS do
        local admin <close> = line_client.connect(deployment.node.address)
        scratch.write_scripts(deployment.scripts, module("Renamed", release(n)))
        admin:send "RELOAD"
        eventually("all have the new result", function()
          local have = 0
          for _ = 1, 5 do
            for i, client in ipairs(clients) do client:send('CALL Renamed {"counts":%s} SEEN ""', i > 3) end
            for _, client in ipairs(clients) do
              if result_of(client:reply()) == CARDS * (n + 1) then have = have + 1 end
            end
          end
          return have == 5 * #clients
        end)
        assert.matches("^OK", admin:reply())
        deployment:await_migration("Renamed", "m" .. n, "finished")
      end
      for _, client in ipairs(clients) do client:close() end
    end)

    it("ends if its procedure is broken or removed", function()
      for body, expected in pairs {
        ['db:count("Broken") error "no"'] = "ScriptErrorException",
        ['return db:count("Broken/Absent", { Team = "t0" })'] = "ValidationException",
        ['return db:get("Absent", { Id = 1 })'] = "ResourceNotFoundException",
      } do
        deployment:reload(module("Broken", "", body))
        assert.matches("^ERR " .. expected, ask 'CALL Broken SEEN ""')
      end
      assert.matches("^ERR ResourceNotFoundException", ask 'CALL absent SEEN ""')
    end)

    it("counts as a success when its viewer leaves", function()
      local function stats(node) return perilune.json.decode(node:shell("-c", "STATS"):match "{.*}") end
      local function waiting()
        local count = 0
        for _, node in pairs(deployment.nodes or { deployment.node }) do
          count = count + (stats(node).procedures or { waiting = 0 }).waiting
        end
        return count
      end
      local viewer = line_client.connect(fronts[1].address)
      local version = viewer:ask 'CALL First SEEN ""':match '"version":"(%x+)"'
      viewer:send('CALL First SEEN "%s" WAIT 600000', version)
      eventually("the viewer waits", function() return waiting() == 1 end)
      viewer:close()
      eventually("the viewer is gone", function() return waiting() == 0 end)
      local browser = assert(socket.connect(fronts[1].http:match "//(.*):(%d+)"))
      browser:send(("POST /read/First HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
        .. "Prefer: wait=600\r\nPerilune-Seen: %s\r\nContent-Length: 0\r\n\r\n"):format(version))
      eventually("the browser waits", function() return waiting() == 1 end)
      browser:close()
      for _, node in ipairs { fronts[1], deployment.node } do
        eventually("all requests are counted", function() return stats(node).procedure_requests.First.calls == 3 end)
        assert.are.equal(0, stats(node).procedure_requests.First.errors)
      end
    end)
  end)
end

describe("a live read that runs out of time #direct", function()
  after_each(scratch.clean)

  it("may be repeated if it has mostly waited", function()
    local folder = scratch.directory()
    local node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--trigger-time-ms", "2000",
      "--scripts", scratch.scripts(module("Slow", "", 'db:count("Slow") log.warn("begun") while true do end'))))
    finally(function() node:stop() end)
    local client <close> = line_client.connect(node.address)
    client:send 'CALL Slow SEEN ""'
    eventually("the run has begun", function() return node:read_log():find "begun" end)
    server.pause(node.pid)
    server.execute("sleep 2; kill -CONT " .. node.pid)
    assert.matches("^ERR RequestLimitExceeded .*ran longer than", client:reply())
  end)
end)

describe("a live read whose migration has no disk space #direct", function()
  after_each(scratch.clean)

  it("may be repeated, and has its result when there is space again", function()
    local folder, READ = scratch.directory(), 'return db:get("Full", { Team = "t1", No = 1 }).Hours'
    local function migration(days)
      return ('migrations = { { name = "hours", run = function(old) return { Team = old.Team, No = old.No, '
        .. "Hours = old.%s * 8 } end } },"):format(days)
    end
    local scripts = scratch.scripts(module("Full", "", "return 0"))
    surroundings.fill_disk(folder .. "/around", false)
    local node = assert(server.start_with(surroundings.environment(folder .. "/around"), folder .. "/log",
      "--data", folder .. "/data", "--scripts", scripts))
    finally(function() node:stop() end)
    local client <close> = line_client.connect(node.address)
    assert.are.equal("OK", client:ask("PUT Full %s", perilune.json.encode(card(1))))
    scratch.write_scripts(scripts, module("Full", migration "Absent", READ)) -- so that the item stays unmigrated
    assert.matches("^OK", client:ask "RELOAD")

    surroundings.fill_disk(folder .. "/around", true)
    eventually("a plain call is refused", function() return client:ask("CALL Full"):find "^ERR StorageFull" end)
    assert.matches("^ERR RequestLimitExceeded .*disk is full", client:ask 'CALL Full SEEN ""')

    surroundings.fill_disk(folder .. "/around", false)
    scratch.write_scripts(scripts, module("Full", migration "Days0", READ))
    eventually("the migration is corrected", function() return client:ask("RELOAD"):find "^OK" end)
    eventually("the read has its result", function() return client:ask 'CALL Full SEEN ""':find '"result":8' end)
  end)
end)
