--- Requests wait while a unique global index is filled, and other parts of the server keep its rule.
local cluster = require "cluster"
local json = require("perilune").json
local line_client = require "line_client"
local recovery = require "recovery"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local store = require "store"

local USERS = [[return { table = "Users", partition_key = "Id:N", %s
    procedures = {
      find = function(db, args) return db:get("Users/ByMail", { Mail = args.mail }).Id end,
      join = function(db, args) db:put("Users", { Id = args.id, Mail = args.mail }) end,
      rename = function(db, args)
        db:update("Users", { Id = args.id }, { set = { Mail = args.mail } })
        return db:get("Users", { Id = args.id }).Mail
      end } }]]
local ORDERS = [[return { table = "Orders", partition_key = "Id:N", stream = "new_image",
    triggers = { join = { batch = 1, retries = 0, run = function(records, db)
      db:put("Users", { Id = records[1].new.Id, Mail = "ordered" .. records[1].new.Id })
    end } } }]]
local INDEX = [[indexes = { ByMail = { partition_key = "Mail:S", unique = %s, version = 1, project = function(user)
  for _ = 1, user.Work or 0 do end
  return user.Mail and { Mail = user.Mail }
end } },]]
local ITEMS = 40

for _, where in ipairs { "one server", "a follower", "two groups" } do
  describe(("a unique global index, asked at %s #direct"):format(where), function()
    local scripts, db, address, clients

    local function load(fields)
      scratch.write_scripts(scripts, { ["users.lua"] = USERS:format(fields) })
      db:must "RELOAD"
    end
    local function state() return json.decode(db:must "DESCRIBE Users").index_state.ByMail.state end
    local function await(expected) cluster.wait_until(expected, function() return state() == expected end) end
    --- Their `work` makes the fill slow. The first four have none, so that a write of them is never too slow.
    local function put_users(count, work)
      assert.is_nil(store.each(db.client, 1, count, function(i)
        return ('PUT Users {"Id":%d,"Mail":"m%d","Work":%d}'):format(i, i, i > 4 and work or 0)
      end))
    end
    --- Each request gets its own connection, and a list of them is pipelined.
    local function send(requests)
      local client = line_client.connect(address)
      clients[#clients + 1] = client
      for _, request in ipairs(type(requests) == "table" and requests or { requests }) do client:send("%s", request) end
      return client
    end

    lazy_setup(function()
      scripts = scratch.scripts { ["users.lua"] = USERS:format "", ["orders.lua"] = ORDERS }
      local flags = { "--scripts", scripts, "--script-time-ms", "10000" } -- a function that is too slow stops the fill
      local folder, nodes = ring.open("--partitions", "8", table.unpack(flags))
      if where == "one server" then
        nodes.n1 = assert(server.start(folder .. "/n1.log", "--data", folder .. "/n1", table.unpack(flags)))
      else
        local groups = where == "two groups" and 2 or 1
        ring.start("n1", "--ring", "--bootstrap-expect", "1", "--voters", "1", "--groups", tostring(groups))
        cluster.wait_until("the groups are in balance", function()
          local now = json.decode(ring.must("n1", "RING"):match "{.*")
          return now.balanced and #now.groups == groups
        end)
      end
      if where == "a follower" then
        ring.must("n1", "RING PAUSE")
        ring.start "n2"
        ring.must("n2", "DESCRIBE Users")
      end
      db, address = recovery.connect(nodes.n1), (nodes.n2 or nodes.n1).address
    end)

    lazy_teardown(function()
      ring.close()
      scratch.clean()
    end)

    before_each(function() clients = {} end)
    after_each(function()
      for _, client in ipairs(clients) do client:close() end
      assert.matches('"ok":true', db:must "CHECK")
      load ""
      local _, rows = db.client:send "SCAN Users CONSISTENT":reply()
      assert.is_nil(store.each(db.client, 1, #rows, function(i)
        return ('DEL Users {"Id":%d}'):format(json.decode(rows[i]).Id)
      end))
    end)

    it("lets each kind of request wait for the fill", function()
      put_users(ITEMS, 300000)
      load(INDEX:format "true")
      local expected = {
        [send { 'GET Users/ByMail {"Mail":"m4"} SELECT Id', 'DEL Users {"Id":4}' }] = { '^OK {"Id":4}', "^OK" },
        [send 'CALL find {"mail":"m5"}'] = { "^OK 5$" },
        [send 'CALL join {"id":102,"mail":"called"}'] = { "^OK" },
        [send 'CALL join {"id":103,"mail":"m6"}'] = { "^ERR WriteRejectedException" },
        [send 'CALL rename {"id":7,"mail":"renamed"}'] = { '^OK "renamed"' },
        [send 'PUT Users {"Id":107,"Mail":"new"}'] = { "^OK" },
      }
      if where ~= "a follower" then
        expected[send { 'PUT Users {"Id":100,"Mail":"m1"}', 'DEL Users {"Id":1}', 'PUT Users {"Id":101,"Mail":"m1"}',
          'UPDATE Users {"Id":101} SET Work = 0 IF Mail = "m1"' }] = { "^ERR WriteRejected", "^OK", "^OK", "^OK" }
        expected[send 'BATCH WRITE {"Users":{"put":[{"Id":104,"Mail":"b1"},{"Id":105,"Mail":"b2"}]}}'] = { "^OK" }
        for id = 11, 17, 2 do
          local swap = 'TRANSACT [{"put":"Users","item":{"Id":%d,"Mail":"m%d"}},' ..
            '{"put":"Users","item":{"Id":%d,"Mail":"m%d"}}]'
          expected[send(swap:format(id, id + 1, id + 1, id))] = { "^OK" }
        end
      end
      for client, replies in pairs(expected) do
        for _, reply in ipairs(replies) do assert.matches(reply, (client:reply())) end
      end
      assert.are.equal("active", state())
    end)

    it("refuses them after 3 s, without an effect, and lets other writes go on", function()
      put_users(3000, 2000000)
      load(INDEX:format "true")
      local began = os.time()
      local waiting = { send 'PUT Users {"Id":1,"Mail":"new"}', send 'GET Users/ByMail {"Mail":"m1"}',
        send 'CALL join {"id":2,"mail":"new"}', send 'CALL find {"mail":"m1"}' }
      db:must 'UPDATE Users {"Id":1} SET Name = "Ada"'
      db:must 'DEL Users {"Id":3}'
      db:must 'PUT Orders {"Id":9000}'
      for _, client in ipairs(waiting) do
        assert.matches("^ERR RequestLimitExceeded .*ByMail is being filled", (client:reply()))
        assert.is_true(os.time() - began >= 3)
      end
      assert.matches('"Mail":"m1"', db:must 'GET Users {"Id":1} CONSISTENT')
      if where == "a follower" then -- its clients share one link, which must neither be blocked nor lose its order
        local client = send { 'PUT Users {"Id":4,"Mail":"new"}', 'DEL Users {"Id":4}' }
        assert.matches("^ERR RequestLimitExceeded", (client:reply()))
        assert.are.equal("OK", (client:reply()))
      end
      local last = send 'PUT Users {"Id":1,"Mail":"new"}'
      load ""
      assert.are.equal("OK", (last:reply()))
      db:wait_for('GET Users {"Id":9000}', "ordered9000") -- the trigger has waited too
    end)

    it("forgets its owners when it is no longer unique", function()
      put_users(ITEMS, 0)
      load(INDEX:format "true")
      await "active"
      load(INDEX:format "false")
      assert.are.equal("active", state())
      db:must 'PUT Users {"Id":1,"Mail":"m2"}'
      db:must 'DEL Users {"Id":3}'
      assert.matches('"ok":true', db:must "CHECK")
      load(INDEX:format "true")
      await "duplicates"
      for id, mail in pairs { [100] = "m1", [101] = "m3" } do db:must('PUT Users {"Id":%d,"Mail":"%s"}', id, mail) end
    end)
  end)
end
