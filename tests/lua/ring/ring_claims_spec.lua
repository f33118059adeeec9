--- Every kind of write obeys a unique global index, with the same replies on one server and across groups.
local cluster = require "cluster"
local json = require("perilune").json
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local PAIRS = 8 -- so that some items and values are in different groups, and some in the same
local STEPS = os.getenv "PL_QUICK" and 150 or 1500

local MODULES = {
  ["users.lua"] = [[return { table = "Users", partition_key = "Id:N", ttl = "Ends",
    indexes = {
      BySeat = { partition_key = "Seat:N", unique = true },
      ByPlace = { partition_key = { "Room:S", "Floor:N" }, sort_key = "Desk:S", unique = true, project = "keys_only" },
      ByAlias = { partition_key = "Alias:S", unique = true, version = 1, project = function(user)
        local entries = {}
        for i, alias in ipairs(user.Aliases or {}) do entries[i] = { Alias = alias } end
        return entries
      end } },
    procedures = { seat = function(db, args)
      for _, user in ipairs(args.users) do db:put("Users", user) end
    end,
    sit = function(db, args)
      local owner = db:get("Users/BySeat", { Seat = args.seat })
      if not owner then db:put("Users", { Id = args.id, Seat = args.seat }) end
      return owner and owner.Id or args.id
    end } }]],
  ["codes.lua"] = [[return { table = "Codes", partition_key = "Id:N",
    indexes = { ByCode = { partition_key = "Code:N", unique = true } },
    before_write = function(_, new)
      return new and { Id = new.Id, Code = new.Code or math.random(1 << 40) } or true
    end }]],
  ["orders.lua"] = [[return { table = "Orders", partition_key = "Id:N", stream = "new_image",
    triggers = { seat = { batch = 1, retries = 0, run = function(records, db)
      for _, record in ipairs(records) do db:put("Users", { Id = record.new.Id, Seat = record.new.Seat }) end
    end } } }]],
}

local TAKEN = "^ERR WriteRejectedException .*the unique index %s already has an item with this %s$"

for _, groups in ipairs { 0, 3 } do
  describe(("a unique global index %s #direct"):format(groups == 0 and "on one server" or "across groups"), function()
    local address, client

    local function ask(...) return client:ask(...) end
    local function ask_for_rows(...) return client:send(...):reply() end
    local function must(...) assert.matches("^OK", ask(...)) end

    lazy_setup(function()
      local flags = { "--partitions", "16", "--ttl-sweep-ms", "50", "--scripts", scratch.scripts(MODULES) }
      local folder, nodes = ring.open(table.unpack(flags))
      if groups == 0 then
        nodes.n1 = assert(server.start(folder .. "/n1.log", "--data", folder .. "/n1", table.unpack(flags)))
      else
        ring.start("n1", "--ring", "--bootstrap-expect", "1", "--voters", "1", "--groups", tostring(groups))
        cluster.wait_until("the groups are in balance", function()
          local said = nodes.n1:shell("-c", "RING")
          return said:find '"balanced":true' and #cluster.ask("n1", "RING").groups == groups, said
        end)
      end
      address = nodes.n1.address
      client = line_client.connect(address)
    end)

    lazy_teardown(function()
      if client then client:close() end
      ring.close()
      scratch.clean()
    end)

    after_each(function() assert.matches('"ok":true', ask "CHECK") end)

    it("accepts exactly the writes that leave no duplicate", function()
      math.randomseed(tonumber(os.getenv "PL_SEED") or 1)
      local seats = {}

      --- Returns the request, and the seats by id that it leaves; false for a delete.
      local function draw()
        local a, seat, other = math.random(10), math.random(10), math.random(10)
        local b = (a + math.random(9) - 1) % 10 + 1
        if math.random(2) == 1 then seat, other = seats[b] or seat, seats[a] or other end
        local one, two = ('{"Id":%d,"Seat":%d}'):format(a, seat), ('{"Id":%d,"Seat":%d}'):format(b, other)
        return table.unpack(({
          { "PUT Users " .. one, { [a] = seat } },
          { ('UPDATE Users {"Id":%d} SET Seat = %d'):format(a, seat), { [a] = seat } },
          { ('DEL Users {"Id":%d}'):format(a), { [a] = false } },
          { ('BATCH WRITE {"Users":{"put":[%s]}}'):format(one), { [a] = seat } },
          { ('TRANSACT [{"put":"Users","item":%s},{"put":"Users","item":%s}]'):format(one, two),
            { [a] = seat, [b] = other } },
          { ('TRANSACT [{"put":"Users","item":%s},{"delete":"Users","key":{"Id":%d}}]'):format(one, b),
            { [a] = seat, [b] = false } },
          { ('CALL seat {"users":[%s,%s]}'):format(one, two), { [a] = seat, [b] = other } },
        })[math.random(7)])
      end

      for _ = 1, STEPS do
        local request, writes = draw()
        local after, owners, is_valid = {}, {}, true
        for id = 1, 10 do
          if writes[id] == nil then after[id] = seats[id] else after[id] = writes[id] or nil end
          is_valid = is_valid and not owners[after[id]]
          if after[id] then owners[after[id]] = id end
        end
        local reply, reasons = ask_for_rows("%s", request)
        assert.matches(is_valid and "^OK" or "the unique index BySeat", reply .. table.concat(reasons), request)
        seats = is_valid and after or seats
      end
      for id = 1, 10 do
        local item = ask('GET Users {"Id":%d} CONSISTENT', id):match "^OK (.+)"
        assert.are.equal(seats[id], item and json.decode(item).Seat)
      end
    end)

    it("gives a single write its own reply and cost", function()
      for k = 101, 100 + PAIRS do
        must('PUT Users {"Id":%d,"Seat":%d}', k, k)
        local reply, old =
          ask_for_rows('UPDATE Users {"Id":%d} SET Seat = %d RETURN UPDATED_OLD CAPACITY INDEXES', k, k + 50)
        assert.are.same({ Seat = k }, json.decode(old[1]))
        assert.matches('"table":1[,}]', reply)
        assert.matches("^ERR ConditionalCheckFailed", ask('PUT Users {"Id":%d,"Seat":%d} IF Seat = 0', k, k))
        local refusal, rows = ask_for_rows('PUT Users {"Id":100,"Seat":%d} ELSE DUPLICATE RETURN ALL_OLD', k + 50)
        assert.matches(TAKEN:format("BySeat", "Seat"), refusal)
        assert.are.same({ table = "Users", index = "BySeat", key = { Seat = k + 50 } }, json.decode(rows[1]))
      end
    end)

    it("blames the write of a transaction that has the duplicate", function()
      must 'PUT Users {"Id":200,"Seat":200}'
      for k = 201, 200 + PAIRS do
        assert.matches("[None, WriteRejected, None]", ask('TRANSACT [{"put":"Users","item":{"Id":%d,"Seat":%d}},' ..
          '{"put":"Users","item":{"Id":%d,"Seat":200}},{"delete":"Users","key":{"Id":299}}]', k, k, k + 50), 1, true)
        must('PUT Users {"Id":%d,"Seat":%d}', k + 50, k)
      end
    end)

    it("names the duplicate of a batch", function()
      must 'PUT Users {"Id":9001,"Seat":9001}'
      local puts = '[{"Id":9002},{"Id":9003,"Seat":9001}]'
      local last, rows = ask_for_rows('BATCH WRITE {"Users":{"put":%s}} ELSE DUPLICATE', puts)
      assert.matches("^ERR WriteRejectedException", last)
      assert.are.same({ '{"index":"BySeat","key":{"Seat":9001},"table":"Users"}' }, rows)
    end)

    it("compares whole keys of several long attributes", function()
      local room, desk = ("r"):rep(1000), ("d"):rep(1000)
      local function put(id, floor, suffix)
        return ask('PUT Users {"Id":%d,"Room":"%s","Floor":%d,"Desk":"%s%s"}', id, room, floor, desk, suffix)
      end
      assert.matches("^OK", put(301, 1, "a"))
      assert.matches("^OK", put(302, 1, "b"))
      assert.matches("^OK", put(303, 2, "a"))
      assert.matches(TAKEN:format("ByPlace", "Room and Floor and Desk"), put(304, 1, "b"))
      must 'DEL Users {"Id":302}'
      assert.matches("^OK", put(304, 1, "b"))
    end)

    it("claims each entry of a list, and none for a write that is refused", function()
      must 'PUT Users {"Id":401,"Aliases":["a","b","c","a"]}'
      assert.matches(TAKEN:format("ByAlias", "Alias, which it computes from the item"),
        ask 'PUT Users {"Id":402,"Aliases":["x","y","c"]}')
      must 'PUT Users {"Id":403,"Aliases":["x","y"]}'
      must 'PUT Users {"Id":401,"Aliases":["a","d"]}'
      must 'PUT Users {"Id":402,"Aliases":["b","c"]}'
    end)

    it("claims the value that before_write has generated last", function()
      for k = 1, PAIRS do
        must('PUT Codes {"Id":%d}', k)
        local code = ask('GET Codes {"Id":%d} CONSISTENT', k):match '"Code":(%d+)'
        assert.matches(TAKEN:format("ByCode", "Code"), ask('PUT Codes {"Id":0,"Code":%s}', code))
      end
    end)

    it("lets one of several procedures take a value that all have looked up", function()
      local callers = {}
      for i = 1, 4 do callers[i] = line_client.connect(address) end
      finally(function() for _, caller in ipairs(callers) do caller:close() end end)
      for seat = 701, 700 + PAIRS do
        for i, caller in ipairs(callers) do caller:send('CALL sit {"id":%d,"seat":%d}', 10 * seat + i, seat) end
        local owner = callers[1]:reply()
        assert.matches("^OK " .. seat .. "%d$", owner)
        for i = 2, #callers do assert.are.equal(owner, (callers[i]:reply())) end
      end
    end)

    it("refuses the duplicates of a trigger", function()
      for k = 501, 500 + PAIRS do must('PUT Orders {"Id":%d,"Seat":%d}', k, 500 + k % 2) end
      local function count_seated()
        local _, rows = ask_for_rows "SCAN Users FILTER Id BETWEEN 501 AND 599 CONSISTENT"
        return #rows
      end
      cluster.wait_until("the other orders are dead letters", function()
        local reply, letters = ask_for_rows "DEADLETTERS Orders/seat"
        return #letters == PAIRS - 2 and count_seated() == 2, reply
      end)
    end)

    it("frees the value of an item that expires", function()
      for k = 601, 600 + PAIRS do must('PUT Users {"Id":%d,"Seat":%d,"Ends":%d}', k, k, os.time() - 1) end
      for k = 601, 600 + PAIRS do
        cluster.wait_until("the item expires", function() return ask('GET Users {"Id":%d} CONSISTENT', k) == "OK" end)
        must('PUT Users {"Id":%d,"Seat":%d}', k + 50, k)
      end
    end)

    it("cannot be in a global table", function()
      assert.matches("Far cannot have both a unique index and regions", ask('CREATE Far {"partition_key":"Id:N",' ..
        '"regions":["us","eu"],"indexes":{"BySeat":{"partition_key":"Seat:N","unique":true}}}'), 1, true)
    end)
  end)
end
