--- A unique global index: gets by its value, its fill, existing duplicates, migrations and restores.
local cluster = require "cluster"
local json = require("perilune").json
local line_client = require "line_client"
local perilune = require "perilune"
local recovery = require "recovery"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local store = require "store"

local MODULE = [[return { table = "Users", partition_key = "Id:N", recovery_days = 1, %s
  jobs = { greet = { run = function(db)
    for i = 1, 8 do
      db:update("Users", { Id = db:get("Users/ByMail", { Mail = "m" .. i }).Id }, { set = { Name = "greeted" } })
    end
  end } },
  procedures = {
    find = function(db, args) return db:get("Users/ByMail", { Mail = args.mail }) or "nobody" end,
    own = function(db)
      local found = {}
      local function look(mail) found[#found + 1] = (db:get("Users/ByMail", { Mail = mail }) or { Id = 0 }).Id end
      look "m1"
      db:update("Users", { Id = 1 }, { set = { Mail = "moved" } })
      look "m1" look "moved"
      db:put("Users", { Id = 900, Mail = "m1" })
      db:delete("Users", { Id = 2 })
      look "m1" look "m2" look "m3"
      return found
    end } }]]
local INDEXES = {
  plain = 'indexes = { ByMail = { partition_key = "Mail:S", unique = true, project = "keys_only" } },',
  computed = [[indexes = { ByMail = { partition_key = "Mail:S", unique = true, version = 1,
    project = function(user) return user.Mail and { Mail = perilune.fold(user.Mail) } end } },]],
}
local MIGRATION = 'migrations = { { name = "named", run = function(user) return %s end } },'
local ITEMS = 40

for _, where in ipairs { "one server", "two groups" } do
  describe(("a unique global index in %s #direct"):format(where), function()
    local scripts, db, address

    local function write(fields)
      local all = not fields:find "migrations" and json.decode(db:must "DESCRIBE Users").migrations
      if all then fields = ("%s migrations = { { name = %q } },"):format(fields, all[#all].name) end
      scratch.write_scripts(scripts, { ["users.lua"] = MODULE:format(fields) })
    end
    local function index_state(name)
      local state
      cluster.wait_until("the fill ends", function()
        state = json.decode(db:must("DESCRIBE %s", name or "Users")).index_state.ByMail
        return state.state ~= "backfilling"
      end)
      return state
    end
    local function load(fields)
      write(fields)
      db:must "RELOAD"
      return fields ~= "" and index_state()
    end
    local function owner(mail, name)
      return tonumber(db:must('GET %s/ByMail {"Mail":"%s"}', name or "Users", mail):match '"Id":(%d+)')
    end
    local function duplicates()
      local ids, after = {}, ""
      repeat
        local last, rows = db.client:send("SCAN Users/ByMail DUPLICATES LIMIT 7%s", after):reply()
        for _, row in ipairs(rows) do ids[#ids + 1] = json.decode(row).Id end
        after = json.decode(last:match "^END (.*)").next
        after = after and " AFTER " .. json.encode(after)
      until not after
      table.sort(ids)
      return ids
    end

    lazy_setup(function()
      scripts = scratch.scripts { ["users.lua"] = MODULE:format "" }
      local folder, nodes = ring.open("--partitions", "8", "--scripts", scripts)
      if where == "one server" then
        nodes.n1 = assert(server.start(folder .. "/n1.log", "--data", folder .. "/n1", "--scripts", scripts))
      else
        ring.start("n1", "--ring", "--bootstrap-expect", "1", "--voters", "1", "--groups", "2")
        cluster.wait_until("there are two groups", function()
          local now = json.decode(ring.must("n1", "RING"):match "{.*")
          return now.balanced and #now.groups == 2
        end)
      end
      db, address = recovery.connect(nodes.n1), nodes.n1.address
    end)

    lazy_teardown(function()
      ring.close()
      scratch.clean()
    end)

    before_each(function()
      write ""
      db:wait_for("RELOAD", "^OK") -- an earlier test's migration must finish first
      for _, id in ipairs { 900, 901 } do db:must('DEL Users {"Id":%d}', id) end
      assert.is_nil(store.each(db.client, 1, ITEMS, function(i)
        return ('PUT Users {"Id":%d,"Mail":"m%d","Name":"n%d"}'):format(i, i, i)
      end))
    end)
    after_each(function() assert.matches('"ok":true', db:must "CHECK") end)

    for kind, index in pairs(INDEXES) do
      it(("finds the whole item by a %s value, also after a procedure's own writes"):format(kind), function()
        assert.are.equal("active", load(index).state)
        for i = 1, ITEMS do assert.are.equal(i, owner("m" .. i)) end
        for i = 1, 8 do assert.matches(('"Name":"n%d"'):format(i), db:must('CALL find {"mail":"m%d"}', i)) end
        assert.are.equal('{"Name":"n5"}', db:must 'GET Users/ByMail {"Mail":"m5"} SELECT Name')
        assert.are.equal("[1,0,1,900,0,3]", db:must "CALL own")
        assert.are.same({ 900, 1 }, { owner "m1", owner "moved", owner "m2" })
        local remote <close> = assert(perilune.connect(address))
        assert.are.equal("n3", remote:get("Users/ByMail", { Mail = "m3" }).Name)
      end)

      it(("lists the duplicates of a %s value until they are corrected"):format(kind), function()
        for id, mail in pairs { [11] = "m1", [12] = "m1", [13] = "m3" } do
          db:must('PUT Users {"Id":%d,"Mail":"%s"}', id, mail)
        end
        local state = load(index)
        assert.are.same({ "duplicates", 2 }, { state.state, state.duplicate_values })
        assert.are.same({ 1, 3, 11, 12, 13 }, duplicates())
        assert.matches('"ok":true', db:must "CHECK")
        db:wait_for("STATS Users", '"has_duplicates":true')
        assert.matches("^ERR ValidationException .*has duplicates", db:ask 'GET Users/ByMail {"Mail":"m1"}')
        assert.matches("^ERR WriteRejectedException", db:ask 'PUT Users {"Id":900,"Mail":"m3"}')
        for _, id in ipairs { 1, 12, 3 } do db:must('UPDATE Users {"Id":%d} SET Mail = "new%d"', id, id) end
        assert.are.same({ "active", {}, 11, 13 }, { index_state().state, duplicates(), owner "m1", owner "m3" })
      end)

      it(("admits no %s duplicate during its fill, while other writes go on"):format(kind), function()
        write(index)
        assert.matches('"writes_wait":true', db:must "RELOAD CHECK")
        db:must "RELOAD"
        for i = 1, ITEMS // 2 do
          local reply = db:ask('PUT Users {"Id":900,"Mail":"m%d"}', 2 * i)
          assert(reply:find "^ERR RequestLimitExceeded" or reply:find "^ERR WriteRejectedException", reply)
          db:must('UPDATE Users {"Id":%d} SET Name = "x"', 2 * i)
          db:must('DEL Users {"Id":%d}', 2 * i - 1)
        end
        assert.are.equal("active", index_state().state)
        for i = 1, ITEMS do assert.are.equal(i % 2 == 0 and i or nil, owner("m" .. i)) end
      end)
    end

    it("fills again for a new version, which may find duplicates", function()
      load(INDEXES.computed)
      local state = load((INDEXES.computed:gsub("version = 1", "version = 2"):gsub("fold%(user.Mail", "%0:sub(1, 2)")))
      assert.are.same({ "duplicates", 4, 9 }, { state.state, state.duplicate_values, owner "m9" })
    end)

    if where == "two groups" then
      it("keeps its claims and its number of shared values when partitions move", function()
        for id = 21, ITEMS do db:must('PUT Users {"Id":%d,"Mail":"m%d"}', id, id - 20) end
        assert.are.equal(20, load(INDEXES.plain).duplicate_values)
        local function groups() return json.decode(db:must "RING").groups end
        local before = groups()
        local partition = before[2].partitions[1]
        db:must "RING PAUSE"
        db:must("RING MOVE %d g0", partition)
        cluster.wait_until("it has moved", function() return #groups()[1].partitions > #before[1].partitions end)
        assert.are.same({ 20, ITEMS }, { index_state().duplicate_values, #duplicates() })
      end)
    end

    it("says what is wrong with a request", function()
      load((INDEXES.plain:gsub("ByMail", 'ByName = { partition_key = "Name:S" }, %0')))
      for request, message in pairs {
        ['GET Users/ByName {"Name":"n1"}'] = "needs a global index with unique = true",
        ['GET Users/None {"Mail":"m1"}'] = "does not have the specified index",
        ['GET Users/ByMail {"Id":1}'] = "index ByMail has the key Mail:S",
        ['GET Users/ByMail {"Mail":"m1","Id":1}'] = "index ByMail has the key Mail:S",
        ["SCAN Users DUPLICATES"] = "DUPLICATES needs an index with unique = true",
      } do
        assert.matches("^ERR ValidationException .*" .. message, db:ask(request))
      end
    end)

    it("is read by a job, and is not changed by a migration", function()
      load(INDEXES.plain)
      db:must "JOB greet"
      db:wait_for('COUNT Users FILTER Name = "greeted"', '"count":8,')
      write(INDEXES.plain .. MIGRATION:format '{ Id = user.Id, Mail = "other" .. user.Mail }')
      assert.matches("unique index ByMail", db:ask "RELOAD CHECK")
    end)

    it("wakes a live read when a value gets an owner", function()
      load(INDEXES.plain)
      local reader = line_client.connect(address)
      local seen = json.decode(reader:ask 'CALL find {"mail":"later"} SEEN ""':match "{.*").version
      reader:send('CALL find {"mail":"later"} SEEN "%s" WAIT 20000', seen)
      db:must 'PUT Users {"Id":901,"Mail":"later"}'
      assert.matches('"Id":901', (reader:reply()))
      reader:close()
    end)

    it("keeps the rule in a restored table, also from before the index", function()
      db:must 'PUT Users {"Id":2,"Mail":"m1"}'
      local earlier = db:moment "Users"
      db:must 'DEL Users {"Id":2}'
      load(INDEXES.plain)
      db:restore("Users", "Earlier", "AT " .. earlier)
      db:restore("Users", "Latest", "AT " .. db:moment "Users")
      assert.are.same({ 1, "active" }, { index_state("Earlier").duplicate_values, index_state("Latest").state })
      assert.are.equal(7, owner("m7", "Latest"))
      assert.matches("^ERR WriteRejectedException", db:ask 'PUT Latest {"Id":900,"Mail":"m7"}')
    end)

    it("is not filled beside a migration, and shows procedures the migrated item", function()
      local migration = MIGRATION:format '{ Id = user.Id, Mail = user.Mail, Name = "migrated" }'
      write(INDEXES.plain .. migration)
      assert.matches("^ERR ValidationException .*cannot be filled while the migration named", db:ask "RELOAD")
      load(INDEXES.plain)
      load(INDEXES.plain .. migration)
      for i = 1, ITEMS do assert.matches("migrated", db:must('CALL find {"mail":"m%d"}', i)) end
    end)

    it("lets a put with a new value replace each item at which a migration stops", function()
      load(INDEXES.plain)
      for i = 1, 8 do db:must('UPDATE Users {"Id":%d} SET Name = "stuck"', i) end
      local run = 'user.Name == "stuck" and { Id = user.Id, Mail = "other" .. user.Mail } or user'
      write(INDEXES.plain .. MIGRATION:gsub('"named"', '%0 }, { name = "moved"'):format(run))
      db:must "RELOAD"
      for i = 1, 8 do
        db:must('PUT Users {"Id":%d,"Mail":"new%d","Name":"stuck"}', i, i) -- it must not be migrated again
        assert.are.same({ i }, { owner("new" .. i), owner("m" .. i) })
      end
      for i = 1, 8 do assert.matches('"Id":' .. i, db:must('CALL find {"mail":"new%d"}', i)) end
    end)
  end)
end

describe("a unique global index in an embedded database", function()
  after_each(scratch.clean)

  it("can be added, and is then read and written at once", function()
    local db = scratch.open { memory = true }
    local definition = { table = "Users", partition_key = "Id:B", sort_key = "No:N" }
    local key = { Id = perilune.binary "\0\0", No = -1.5 }
    assert(db:define(definition))
    for i = 1, 2000 do assert(db:put("Users", { Id = key.Id, No = i, Org = "o", Seat = i })) end
    definition.indexes = { BySeat = { partition_key = "Org:S", sort_key = "Seat:N", unique = true } }
    assert(db:define(definition))
    assert(db:put("Users", { Id = key.Id, No = key.No, Org = "o", Seat = 0 }))
    assert.are.equal(key.No, db:get("Users/BySeat", { Org = "o", Seat = 0 }).No)
    assert.are.equal(2000, db:get("Users/BySeat", { Org = "o", Seat = 2000 }).No)
    assert.is_nil(db:get("Users/BySeat", { Org = "p", Seat = 0 }))
  end)
end)

describe("a unique global index with a list of entries", function()
  after_each(scratch.clean)

  it("refuses a new value that is too long for a key, and keeps the other values of a stored item", function()
    local USERS = "return { table = 'Users', partition_key = 'Id:N', %s }"
    local scripts, data = scratch.scripts { ["users.lua"] = USERS:format "" }, scratch.directory()
    local long = ("z"):rep(3000)
    do
      local db <close> = assert(perilune.open { path = data, scripts = scripts })
      assert(db:put("Users", { Id = 1, Names = { long, "ada" } }))
    end
    scratch.write_scripts(scripts, { ["users.lua"] = USERS:format [[indexes = { ByName = {
      partition_key = "Name:S", unique = true, version = 1, project = function(user)
        local entries = {}
        for i, name in ipairs(user.Names) do entries[i] = { Name = name } end
        return entries
      end } }]] })
    local db <close> = assert(perilune.open { path = data, scripts = scripts })
    local function refusal(name) return tostring(select(2, db:put("Users", { Id = 2, Names = { name } }))) end
    assert.matches("beyond the key limits", refusal(long))
    assert.matches("already has an item", refusal "ada")
  end)
end)
