--- A procedure that scans, counts or reads a global index sees one state of the database.
local eventually = require "eventually"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local ACCOUNTS = 12
local ROUNDS = os.getenv "PL_QUICK" and 3 or 40

-- Transfers keep the sum of the accounts and the till. They close and open accounts, and keep their number.
local MODULE = [[
local ACCOUNTS = %d
local function sum(rows)
  local cents = 0
  for account in rows do cents = cents + account.Cents end
  return cents
end
local function till(db) return db:get("Tills", { Id = 1 }).Cents end
local SMALL = { page_size = 2 }
local totals = {
  scan = function(db) return sum(db:scan("Accounts", SMALL)) + till(db) end,
  get_first = function(db) return till(db) + sum(db:scan("Accounts", SMALL)) end,
  segments = function(db)
    local cents = till(db)
    for i = 0, 2 do cents = cents + sum(db:scan("Accounts", { segment = i, segments = 3 })) end
    return cents
  end,
  count = function(db) return db:count("Accounts", nil, SMALL) * 100 end,
  index = function(db) return till(db) + sum(db:query("Accounts/ByBank", { Bank = "b" }, SMALL)) end,
}
return { table = "Accounts", partition_key = "Id:N", indexes = { ByBank = { partition_key = "Bank:S" } }, %s
  procedures = {
    open = function(db)
      for id = 1, ACCOUNTS do db:put("Accounts", { Id = id, Bank = "b", Cents = 100 }) end
      db:put("Tills", { Id = 1, Cents = 0 })
    end,
    transfer = function(db, args)
      local old = db:get("Accounts", { Id = args.id }) or db:get("Accounts", { Id = -args.id })
      db:delete("Accounts", { Id = old.Id })
      db:put("Accounts", { Id = -old.Id, Bank = "b", Cents = old.Cents - 1 })
      db:update("Tills", { Id = 1 }, { add = { Cents = 1 } })
    end,
    total = function(db, args) return totals[args.way](db) end,
    outlast = function(db)
      local function beats() return db:scan("Accounts", { filter = "Id = 99", unvalidated = true })().Beats end
      db:count "Accounts"
      local seen = beats()
      repeat until beats() ~= seen
    end,
    many = function(db)
      local count = db:count "Accounts"
      for id = 1000, 11100 do count = count + (db:get("Accounts", { Id = id }) and 1 or 0) end
      return count
    end,
    pause = function(db)
      local before = sum(db:scan "Accounts")
      print "has scanned"
      local resumes = os.clock() + 1
      while os.clock() < resumes do end
      return before - sum(db:scan "Accounts")
    end,
    note = function(db, args) db:put("Tills", { Id = args.id }) end,
  } }]]

local TOTAL = "OK " .. ACCOUNTS * 100

local function files(more)
  return { ["a.lua"] = MODULE:format(ACCOUNTS, more or ""),
    ["t.lua"] = "return { table = 'Tills', partition_key = 'Id:N' }" }
end

--- Asks for each total while transfers are under way, and returns the replies.
local function totals_during_transfers(address, ways, rounds)
  local writer <close>, replies = line_client.connect(address), {}
  local reader <close> = line_client.connect(address)
  for _ = 1, rounds do
    for _, way in ipairs(ways) do
      for id = 1, 4 do writer:send('#%d CALL transfer {"id":%d}', id, math.random(ACCOUNTS)) end
      replies[#replies + 1] = reader:ask('CALL total {"way":"%s"}', way)
      for _ = 1, 4 do writer:reply() end
    end
  end
  return replies
end

describe("with one group, a procedure that only reads #direct", function()
  local running, client, scripts

  setup(function()
    scripts = scratch.scripts(files())
    running = assert(server.start(scripts .. "/log", "--data", scratch.directory() .. "/db", "--scripts", scripts))
    client = line_client.connect(running.address)
    assert.are.equal("OK", client:ask "CALL open {}")
  end)
  teardown(function()
    client:close()
    running:stop()
    scratch.clean()
  end)

  it("sees one state in scans, counts, global indexes and gets", function()
    local ways = { "scan", "get_first", "segments", "count", "index" }
    for _, reply in ipairs(totals_during_transfers(running.address, ways, 10 * ROUNDS)) do
      assert.are.equal(TOTAL, reply)
    end
  end)

  it("holds up no write, and does not see it", function()
    local reader <close> = line_client.connect(running.address)
    reader:send "CALL pause {}"
    eventually("the first scan", function() return running:read_log():find "has scanned" end)
    assert.are.equal("OK", client:ask 'CALL transfer {"id":1}')
    assert.are.equal("OK 0", reader:reply())
  end)

  it("may get any number of items after a scan", function()
    assert.are.equal("OK " .. ACCOUNTS, client:ask "CALL many {}")
  end)

  it("sees one state of a table that is being migrated, in its new shape", function()
    for id = 100, 1500 do client:send('PUT Accounts {"Id":%d,"Bank":"b","Cents":-7}', id) end
    for _ = 100, 1500 do client:reply() end
    scratch.write_scripts(scripts, files [[migrations = { { name = "zero", run = function(account)
      if account.Id >= 100 then return { Id = account.Id, Bank = "b", Cents = 0 } end
    end } },]])
    assert.are.equal("OK", client:ask "RELOAD")
    for _, way in ipairs { "segments", "scan", "index" } do
      client:send('#1 CALL transfer {"id":2}')
      local reader <close> = line_client.connect(running.address)
      eventually("a total", function()
        local reply = reader:ask('CALL total {"way":"%s"}', way)
        assert.is_true(reply == TOTAL or reply:find "RequestLimitExceeded" ~= nil, reply)
        return reply == TOTAL
      end)
      client:reply()
    end
  end)
end)

describe("with several groups, a procedure that scans #direct", function()
  local nodes, client

  setup(function()
    nodes = select(2, ring.open("--voters", "1", "--groups", "3", "--partitions", "8",
      "--scripts", scratch.scripts(files())))
    ring.start_in_zones(3)
    ring.wait_for_balance("n1", 3)
    client = line_client.connect(nodes.n1.address)
    ring.must("n1", "CALL open {}")
    assert.is_true(select(2, client:ask "RING":gsub('"leader"', "")) > 1, "one group has all the data")
  end)
  teardown(function()
    client:close()
    ring.close()
    scratch.clean()
  end)

  it("gives a total that has existed, or a conflict", function()
    local ways = { "scan", "get_first", "segments", "count" }
    for _, reply in ipairs(totals_during_transfers(nodes.n2.address, ways, ROUNDS)) do
      if reply ~= TOTAL then assert.matches("^ERR TransactionConflictException", reply) end
    end
  end)

  it("is not disturbed by writes to another table", function()
    local writer <close> = line_client.connect(nodes.n1.address)
    for id = 2, 200 do writer:send('#%d CALL note {"id":%d}', id, id) end
    assert.are.equal(TOTAL, client:ask 'CALL total {"way":"count"}')
    for _ = 2, 200 do writer:reply() end
  end)

  it("is told of unvalidated if its table keeps changing", function()
    local writer <close> = line_client.connect(nodes.n1.address)
    writer:ask 'PUT Accounts {"Id":99,"Cents":0}'
    local path = scratch.directory() .. "/reply"
    local _ <close> = io.popen(("%s shell --connect %s -c 'CALL outlast {}' >%s.new 2>&1; mv %s.new %s")
      :format(server.quote(server.program), nodes.n1.address, path, path, path))
    local reply <close> = eventually("the end of the call", function()
      assert.are.equal("OK", writer:ask 'UPDATE Accounts {"Id":99} ADD Beats 1')
      return io.open(path)
    end)
    assert.matches("TransactionConflictException.*unvalidated = true", reply:read "a")
  end)
end)
