--- 64 clients race for the values of a unique index, on one server and on six nodes.
local cluster = require "cluster"
local json = require("perilune").json
local line_client = require "line_client"
local recovery = require "recovery"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local store = require "store"

local CLIENTS, ORGS, IDS, VALUES = 64, 6, 24, 24
local ROUNDS, RESTING = os.getenv "PL_QUICK" and 5 or 30, os.getenv "PL_QUICK" and 300 or 3000

local MODULE = [[return { table = "Users", partition_key = "Org:N", sort_key = "Id:N", recovery_days = 1, %s
  procedures = { swap = function(db, args)
    for _, org in ipairs(args.orgs) do
      local a, b = db:get("Users", { Org = org, Id = args.a }), db:get("Users", { Org = org, Id = args.b })
      if a and b then
        a.Seat, b.Seat = b.Seat, a.Seat
        db:put("Users", a)
        db:put("Users", b)
      end
    end
  end,
  take = function(db, args)
    for org = 6, 1, -1 do db:put("Users", { Org = org, Id = 2, Seat = args.seat }) end
  end } }]]
local INDEX = 'indexes = { BySeat = { sort_key = "Seat:N", unique = true } },'
local MIGRATION = [[migrations = { { name = "seat", run = function(user)
  return { Org = user.Org, Id = user.Id, Seat = user.Id > 100 and user.Seat or user.Id }
end } },]]

local random = math.random
local function item(org, id, seat)
  return ('{"Org":%d,"Id":%d,"Seat":%d}'):format(org, id or random(IDS), seat or random(VALUES))
end
local function transaction(...)
  return ('TRANSACT [{"put":"Users","item":%s}]'):format(table.concat({ ... }, '},{"put":"Users","item":'))
end

local REQUESTS = {
  function(a) return "PUT Users " .. item(a) end,
  function(a) return "PUT Users " .. item(a) .. " RAW" end,
  function(a) return ('UPDATE Users {"Org":%d,"Id":%d} SET Seat = %d'):format(a, random(IDS), random(VALUES)) end,
  function(a) return ('DEL Users {"Org":%d,"Id":%d}'):format(a, random(IDS)) end,
  function(a, b) return ('BATCH WRITE {"Users":{"put":[%s,%s]}}'):format(item(a), item(b)) end,
  function(a, b) return transaction(item(a), item(b)) end,
  function(a, b) return transaction(item(a, 1), item(a, random(2, IDS)), item(b)) end,
  function(a, b) return ('CALL swap {"orgs":[%d,%d],"a":%d,"b":%d}'):format(a, b, random(IDS), random(IDS)) end,
}

for _, node_count in ipairs { 1, 6 } do
  describe(("a unique index on %d nodes #direct"):format(node_count), function()
    local scripts, folder, nodes, db, clients

    local function load(fields)
      scratch.write_scripts(scripts, { ["users.lua"] = MODULE:format(fields) })
      db:must "RELOAD"
    end

    local function state(name)
      return db:must("DESCRIBE %s", name or "Users"):match '"BySeat":{"id".-"state":"(%a+)"'
    end

    local function final_state(name)
      cluster.wait_until("the backfill ends", function() return state(name) ~= "backfilling" end)
      return state(name)
    end

    --- The items whose value an earlier item has.
    local function duplicates()
      local seen, found = {}, {}
      for org = 1, ORGS do
        local last, rows = db.client:send("QUERY Users WHERE Org = %d CONSISTENT", org):reply()
        assert.matches("^END", last)
        for _, row in ipairs(rows) do
          local user = json.decode(row)
          if seen[org .. " " .. user.Seat] then found[#found + 1] = user end
          seen[org .. " " .. user.Seat] = true
        end
      end
      return found
    end

    --- Each client sends one request. Returns how many were accepted, and how many were refused as duplicates.
    local function race(request)
      local accepted, refused = 0, 0
      for i, client in ipairs(clients) do
        local org = random(ORGS)
        client:send("%s", request and request(i) or REQUESTS[random(#REQUESTS)](org, (org + random(3)) % ORGS + 1))
      end
      for _, client in ipairs(clients) do
        local reply, reasons = client:reply()
        if reply:find "^OK" then
          accepted = accepted + 1
        elseif (reasons[1] or reply):find "the unique index BySeat" then
          refused = refused + 1
        else
          assert(reply:find "Conflict" or reply:find "RequestLimit" or reply:find "ServiceUnavailable", reply)
        end
      end
      return accepted, refused
    end

    lazy_setup(function()
      math.randomseed(tonumber(os.getenv "PL_SEED") or 1)
      scripts = scratch.scripts { ["users.lua"] = MODULE:format "" }
      folder, nodes = ring.open("--groups", "1", "--partitions", "8", "--trigger-threads", "1", "--scripts", scripts)
      if node_count == 1 then
        nodes.n1 = assert(server.start(folder .. "/n1.log", "--data", folder .. "/n1", "--scripts", scripts))
      else
        ring.start_in_zones(node_count)
        assert.is_true(#ring.wait_for_balance("n1", node_count).groups > 1)
      end
      db, clients = recovery.connect(nodes.n1), {}
      for i = 1, CLIENTS do clients[i] = line_client.connect(nodes["n" .. i % node_count + 1].address) end
    end)

    lazy_teardown(function()
      for _, client in ipairs(clients or {}) do client:close() end
      ring.close()
      scratch.clean()
    end)

    local function empty_orgs()
      assert.is_nil(store.each(db.client, 0, ORGS * CLIENTS - 1, function(i)
        return ('DEL Users {"Org":%d,"Id":%d}'):format(i % ORGS + 1, i // ORGS + 1)
      end))
    end

    before_each(function()
      empty_orgs()
      load ""
    end)
    after_each(function() assert.matches('"ok":true', db:must "CHECK") end)

    it("lists a duplicate in any group, also in a restored table, and holds up no other index", function()
      local with_duplicate
      for org = 1, ORGS do
        load ""
        db:must("%s", transaction(item(org, 1, 1), item(org, 2, 1)))
        with_duplicate = db:moment "Users"
        load((INDEX:gsub("BySeat", 'ById = { partition_key = "Id:N" }, %0')))
        assert.are.equal("duplicates", final_state())
        db:wait_for("SCAN Users/BySeat DUPLICATES COUNT", '"count":2')
        db:wait_for("STATS Users", '"has_duplicates":true')
        db:wait_for("COUNT Users/ById", "^END")
        db:must("PUT Users %s", item(org, 2, 2))
      end
      assert.are.equal("active", final_state())
      db:restore("Users", "Earlier", "AT " .. with_duplicate)
      db:restore("Users", "Latest", "AT " .. db:moment "Users")
      assert.are.same({ "duplicates", "active" }, { final_state "Earlier", final_state "Latest" })
      assert.matches("unique index", db:ask("PUT Latest %s", item(1, 3, 1)))
    end)

    it("gives a value to one client, and lets transactions swap", function()
      load(INDEX)
      assert.are.equal("active", final_state())
      local swaps, refusals = { {}, {} }, 0
      for i = 0, 2 * ORGS - 1 do
        for j, swap in ipairs(swaps) do swap[i + 1] = item(i // 2 + 1, i % 2 + 1, (i + j) % 2) end
      end
      for _, swap in ipairs(swaps) do db:must("%s", transaction(table.unpack(swap))) end
      for round = 1, ROUNDS do
        assert.are.equal(1, (race(function(id)
          local wanted = item(round % ORGS + 1, id, 100 + round)
          if id > 48 then return "PUT Users " .. wanted end
          return transaction(wanted, item(100 + id, 101, round))
        end)))
        local accepted, refused = race()
        assert.is_true(accepted > 0)
        refusals = refusals + refused
        assert.are.same({}, duplicates())
      end
      assert.is_true(refusals > 0)
    end)

    it("never becomes active with a duplicate that was written during its backfill", function()
      assert.is_nil(store.each(db.client, 1, RESTING, function(i) return "PUT Users " .. item(-i, 101, i) end))
      for trial = 1, 4 do
        load ""
        empty_orgs()
        for org = 1, trial % 2 * ORGS do db:must("PUT Users %s", item(org, CLIENTS, 1)) end
        load(INDEX)
        cluster.wait_until("the backfill ends", function() return race() and state() ~= "backfilling" end)
        if trial % 2 == 0 then assert.are.equal("active", state()) end
        if state() == "active" then assert.are.same({}, duplicates()) end
      end
    end)

    it("accepts no duplicate while its projection changes, also twice in a row", function()
      local function project(text) load((INDEX:gsub("unique = true", "%0, project = " .. text))) end
      load(INDEX)
      assert.are.equal("active", final_state())
      assert.is_nil(store.each(db.client, 1, RESTING, function(i) return "PUT Users " .. item(-i, 101, i) end))
      for _, projections in ipairs { { '"keys_only"' }, { "function() return { A = 1 } end", '{ "Name" }' },
        { '"all"', "function() return { B = 1 } end" } } do
        for _, text in ipairs(projections) do
          project(text)
          assert.are.equal(0, (race(function(i) return "PUT Users " .. item(-i, 102, i) end)))
          assert.is_true(race() > 0)
        end
        cluster.wait_until("the refill ends", function() return race() and state() ~= "backfilling" end)
        assert.are.same({ "active", {} }, { state(), duplicates() })
        assert.matches('"ok":true', db:must "CHECK")
      end
    end)

    it("gives the refused value at every node, to those who ask for it", function()
      local DUPLICATE = '{"index":"BySeat","key":{"Org":1,"Seat":7},"table":"Users"}'
      load(INDEX)
      assert.are.equal("active", final_state())
      db:must("PUT Users %s", item(1, 1, 7))
      for i = 1, node_count do
        local function rows(...) return select(2, clients[i]:send(...):reply()) end
        assert.are.same({}, rows("PUT Users %s", item(1, 2, 7)))
        assert.are.same({ DUPLICATE }, rows("PUT Users %s ELSE DUPLICATE", item(1, 2, 7)))
        assert.are.same({}, rows 'CALL take {"seat":7}')
        assert.are.same({ DUPLICATE }, rows 'CALL take {"seat":7} ELSE DUPLICATE')
        assert.matches(DUPLICATE, rows("%s", transaction(item(2, 1, 7), item(3, 1, 7), item(1, 2, 7)))[1], 1, true)
        local url = nodes["n" .. i].http
        assert.matches('"duplicate":' .. DUPLICATE, server.execute(
          ("curl -s %s/call/take -H 'Content-Type: application/json' -d '{\"seat\":7}'"):format(url)), 1, true)
        local put = [[curl -s %s --aws-sigv4 aws:amz:us-east-1:dynamodb -u a:b \
          -H 'X-Amz-Target: DynamoDB_20120810.PutItem' -H 'Content-Type: application/x-amz-json-1.0' \
          -d '{"TableName":"Users","Item":{"Org":{"N":"1"},"Id":{"N":"2"},"Seat":{"N":"7"}}}']]
        cluster.says(server.execute(put:format(url)),
          '"Duplicate":{"TableName":"Users","IndexName":"BySeat","Key":{"Org":{"N":"1"},"Seat":{"N":"7"}}}')
        local remote <close> = assert(require("perilune").connect(nodes["n" .. i].address))
        local ASKS = { on_failure = "DUPLICATE" }
        assert.are.same(json.decode(DUPLICATE), select(4, remote:put("Users", { Org = 1, Id = 2, Seat = 7 }, ASKS)))
        assert.are.same(json.decode(DUPLICATE), select(4, remote:call("take", { seat = 7 }, ASKS)))
      end
    end)

    it("gets no duplicate from a migration that races for the same values", function()
      load(INDEX)
      assert.are.equal("active", final_state())
      assert.is_nil(store.each(db.client, 0, ORGS * IDS - 1, function(i)
        return "PUT Users " .. item(i % ORGS + 1, i // ORGS + 1, 100 + i)
      end))
      load(INDEX .. MIGRATION)
      for _ = 1, ROUNDS do
        race()
        assert.are.same({}, duplicates())
      end
      empty_orgs() -- the items whose values were taken first have stopped it
      db:wait_for("DESCRIBE Users", '"seat":{"state":"finished"')
    end)
  end)
end
