--- The ways out of a damaged store: dropping the table, and a salvage.
local cluster = require "cluster"
local line_client = require "line_client"
local mount = require "mount"
local problems = require "problems"
local server = require "server"
local store = require "store"

local says = cluster.says
local STORES = { LMDB = { "--runs", "off" }, ["sorted runs"] = { "--runs-after-bytes", "300000" } }
local folder, data, running, client

local function start(path, ...)
  running = assert(server.start(folder .. "/log", "--data", path, "--partitions", "4", ...))
  client = line_client.connect(running.address)
end

local function stop()
  client:close()
  assert.are.equal(0, running:stop())
  running = nil
end

local function kill()
  running:kill()
  running = nil
end

local function put_log(id, word)
  return ('PUT Logs {"Id":%d,"At":1,"Level":1,"Until":9999999999,"Text":"%s-%d-%s"}')
    :format(id, word, id, ("x"):rep(2500))
end

local function fill(flags)
  start(data, table.unpack(flags))
  says(client:ask('CREATE Logs {"partition_key":"Id:N","sort_key":"At:N","ttl":"Until","indexes":{%s,%s}}',
    '"Global":{"partition_key":"Level:N","project":"keys_only"}', '"Local":{"sort_key":"Level:N","project":"keys_only"}'
  ), "OK")
  says(client:ask 'CREATE Users {"partition_key":"Id:N"}', "OK")
  assert.is_nil(store.each(client, 1, 20, function(id) return ('PUT Users {"Id":%d}'):format(id) end))
  assert.is_nil(store.each(client, 1, 200, function(id) return put_log(id, "old") end))
  store.await(client, "the store is at rest", function()
    return store.is_sound(client) and store.stat(client, "unmerged_bytes") == 0 and
      (flags[2] == "off" or store.stat(client, "sorted_runs") == 1)
  end)
end

local function salvage(code)
  local digest = ("find %s -type f | sort | xargs cksum"):format(data)
  local before = server.execute(digest)
  local said, found = server.run("backup", "--salvage", "--data", data, folder .. "/saved")
  assert.are.equal(code, found, said)
  assert.are.equal(before, (server.execute(digest)))
  return said
end

--- Returns the number of items in Logs.
local function serve_restored()
  local said, code = server.run("restore", folder .. "/saved", folder .. "/restored")
  assert.is_true(code == 0 and not said:find "faults", said)
  start(folder .. "/restored")
  local count = store.count(client, "Logs")
  store.await(client, "the indexes are filled", function()
    return store.count(client, "Logs/Global") == count and store.count(client, "Logs/Local") == count
  end)
  assert(store.is_sound(client))
  return count
end

local function row_text(k)
  return ("row-%d-%s"):format(k, ("x"):rep(200))
end

local function fill_rows(fields)
  start(data, "--runs", "off")
  says(client:ask('CREATE Rows {"partition_key":"P:N","sort_key":"K:N"%s}', fields), "OK")
  says(client:ask 'CREATE Users {"partition_key":"Id:N"}', "OK")
  assert.is_nil(store.each(client, 1, 600, function(k)
    return ('PUT Rows {"P":1,"K":%d,"Text":"%s"}'):format(k, row_text(k))
  end))
  stop()
  start(data, "--runs", "off")
end

--- Empty the leaves behind row 300. CHECK asks for their checkpoint.
local function delete_rows(advice)
  assert.are.equal("OK", client:ask 'PUT Users {"Id":1}')
  store.each(client, 300, 399, function(k) return ('DEL Rows {"P":1,"K":%d}'):format(k) end)
  assert.is_false((store.is_sound(client)))
  says(client:ask 'PUT Users {"Id":2}', "stopped taking writes")
  says(client:ask 'GET Users {"Id":1}', '"Id":1')
  store.await(client, "the log has advice", function()
    return server.execute("cat " .. folder .. "/log"):find(advice, 1, true)
  end)
end

local function stop_writes(fields)
  fill_rows(fields)
  store.spoil(data, "row-300-", true)
  delete_rows "drop the table Rows"
end

local function expect_writes_again()
  store.await(client, "writes go on", function() return client:ask 'PUT Users {"Id":2}' == "OK" end)
  assert(store.is_sound(client))
  stop()
  start(data, "--runs", "off")
  assert.are.equal(2, store.count(client, "Users"))
  says(server.run("backup", "--connect", running.address, folder .. "/saved"), "backed up")
end

describe("a damaged store #direct", function()
  before_each(function()
    folder = server.new_folder()
    data = folder .. "/data"
  end)

  after_each(function()
    if running then kill() end
    server.remove(folder)
  end)

  for name, flags in pairs(STORES) do
    it("in " .. name .. " is sound again after the table is dropped #threads", function()
      fill(flags)
      store.spoil(data, "old-77-")
      assert.is_false((store.is_sound(client)))
      assert.are.equal("OK", client:ask "DROP Logs")
      store.await(client, "the damage is gone", function()
        return store.is_sound(client) and server.run("backup", "--connect", running.address, folder .. "/saved")
          :find "backed up 20 items"
      end)
      assert.are.equal(0, select(2, server.run("restore", folder .. "/saved", folder .. "/restored")))
    end)

    it("in " .. name .. " is listed by PROBLEMS", function()
      fill(flags)
      problems.wait_for(running, "")
      store.spoil(data, "old-77-")
      assert.is_false((store.is_sound(client)))
      local row = problems.wait_for(running, "storage server")[1]
      assert.are.same({ "damaged", "has a damaged store or journal" }, { row.state, row.summary })
    end)

    it("in " .. name .. " is salvaged with its journal, and without the older value of a lost item", function()
      fill(flags)
      assert.are.equal("OK", client:ask(put_log(77, "new")))
      stop()
      start(data)
      assert.are.equal("OK", client:ask 'PUT Users {"Id":21}')
      kill()
      store.spoil(data, "new-77-")
      says(salvage(3), "Logs: lost 1 item in partition")
      says(server.execute("cat " .. folder .. "/saved/lost.txt"), name == "LMDB" and ' {"At":1,"Id":' or ", between ")
      assert.are.equal(199, serve_restored())
      assert.are.equal(21, store.count(client, "Users"))
      assert.is_nil(client:ask('GET Logs {"Id":77,"At":1}'):find "Text")
    end)

    it("in " .. name .. " fails CHECK when a file is missing", function()
      fill(flags)
      stop()
      start(data)
      local path = server.execute(("ls %s/data/0.mdb* | grep -v lock | tail -1"):format(data)):match "%S+"
      assert(os.remove(path))
      says(client:ask "CHECK", path .. " is missing")
      says(server.run("backup", "--connect", running.address, folder .. "/saved"), "backed up 220 items")
    end)
  end

  it("is salvaged without a missing piece, and the report adds up", function()
    fill(STORES["sorted runs"])
    stop()
    assert(os.remove(server.execute(("ls -S %s/data/*-piece-*"):format(data)):match "%S+"))
    local lost = 0
    for count in salvage(3):gmatch "Logs: lost (%d+)" do lost = lost + tonumber(count) end
    assert.is_true(lost > 0 and lost < 40)
    assert.are.equal(200 - lost, serve_restored())
  end)

  for who, flags in pairs { server = {}, ["cluster's only node"] = { "--peer", "127.0.0.1:0" } } do
    it("of a " .. who .. " is salvaged without the page that has a partition's counters", function()
      fill { "--runs", "off", table.unpack(flags) }
      stop()
      start(data, table.unpack(flags))
      assert.is_nil(store.each(client, 1, 40, function(id) return ('PUT Users {"Id":%d,"New":1}'):format(id) end))
      kill()
      store.spoil(data, "\7\0\0\2\2\0\0\0\0", true) -- the length and key of the head of partition 2
      salvage(3)
      assert.is_true(serve_restored() >= 140)
    end)
  end

  it("is salvaged after deletes have emptied the neighbour of a destroyed page", function()
    stop_writes("")
    stop()
    assert.is_true(tonumber(salvage(3):match "backed up (%d+) items") > 480)
  end)

  it("takes writes again after the DROP of the table that has stopped them #threads", function()
    stop_writes("")
    says(client:ask 'ALTER Users {"stream":"new_image"}', "stopped taking writes")
    assert.are.equal("OK", client:ask "DROP Rows")
    expect_writes_again()
  end)

  it("takes writes again after the system backup of that table is deleted", function()
    stop_writes(',"recovery_days":1')
    assert.are.equal("OK", client:ask "DROP Rows")
    says(client:ask("RECOVERY DELETE Rows %s", client:ask("RECOVERY LIST Rows"):match '"id":(%d+)'), "OK")
    expect_writes_again()
  end)

  it("takes writes again after the removal of the index that has stopped them", function()
    fill_rows ',"indexes":{"ByText":{"partition_key":"P:N","sort_key":"Text:S"}}'
    store.spoil(data, row_text(300) .. "\0\1", true) -- as it ends in a key
    delete_rows "remove the index Rows/ByText"
    says(client:ask 'ALTER Rows {"indexes":{"ByText":null}}', "OK")
    expect_writes_again()
  end)

  it("names the table of a destroyed page in CHECK, and no other", function()
    fill_rows ',"indexes":{"ByK":{"partition_key":"K:N","project":"keys_only"}}'
    store.spoil(data, "row-300-", true)
    local said = client:ask "CHECK"
    says(said, '"Rows: partition')
    assert.is_nil(said:find "Users")
  end)

  for who, flags in pairs { server = { "--runs", "off" }, ["server with runs"] = STORES["sorted runs"],
    node = { "--runs", "off", "--peer", "127.0.0.1:0" } } do
    it("of a " .. who .. " is salvaged completely without any of its branch pages", function()
      fill(flags)
      says(client:ask 'ALTER Logs {"stream":"new_image"}', "OK") -- which stays in the tree
      assert.is_nil(store.each(client, 1, 200, function(id) return put_log(id, ("new"):rep(id * 10)) end))
      stop()
      local file = assert(io.open(data .. "/data/0.mdb", "r+b"))
      local bytes = file:read "a"
      local page_bytes = string.unpack("<I4", bytes, 41)
      local free_list_roots = {}
      for meta = 0, 1 do free_list_roots[string.unpack("<I8", bytes, meta * page_bytes + 81)] = true end
      for at = 0, #bytes - page_bytes, page_bytes do
        local number, kind = string.unpack("<I8xxI2", bytes, at + 1)
        if number == at // page_bytes and kind == 1 and not free_list_roots[number] then
          file:seek("set", at)
          file:write(("\0"):rep(512))
        end
      end
      file:close()
      says(salvage(0), "Nothing is lost")
      assert.are.equal(200, serve_restored())
      assert.is_nil(store.each(client, 1, 200, function(id)
        return ('DEL Logs {"Id":%d,"At":1} IF begins_with(Text, "new")'):format(id)
      end))
    end)
  end

  for name, flags in pairs(STORES) do
    it(("(%s) keeps its compressed items as uncertain ones, without branches and free list"):format(name), function()
      local function item(id, word)
        return ('{"Id":%d,"Text":"%s %s"}'):format(id, word, ("the order %d is on its way. "):format(id):rep(20))
      end
      local function put(id, word) return "PUT Orders " .. item(id, word) end
      start(data, "--compress", "on", table.unpack(flags))
      says(client:ask 'CREATE Orders {"partition_key":"Id:N"}', "OK")
      for _, word in ipairs { "old", "new" } do
        for first = 1, 6000, 2000 do
          assert.is_nil(store.each(client, first, first + 1999, function(id) return put(id, word) end))
          assert(store.is_sound(client))
        end
      end
      assert.are.equal(name ~= "LMDB", (store.stat(client, "sorted_runs") or 0) > 0)
      stop()
      assert.matches("-dictionary-", (server.execute(("ls %s/data"):format(data))), 1, true)
      local file = assert(io.open(data .. "/data/0.mdb", "r+b"))
      local bytes = file:read "a"
      local page_bytes = string.unpack("<I4", bytes, 41)
      local function destroy(number) file:seek("set", number * page_bytes) file:write(("\0"):rep(512)) end
      for meta = 0, 1 do destroy((string.unpack("<I8", bytes, meta * page_bytes + 81))) end
      for at = 0, #bytes - page_bytes, page_bytes do
        local number, kind = string.unpack("<I8xxI2", bytes, at + 1)
        if number == at // page_bytes and kind == 1 then destroy(number) end
      end
      file:close()

      local path = folder .. "/saved/" .. assert(salvage(3):match "(uncertain%-%d+%.jsonl) has %d+ readable items")
      local lines = {}
      for line in io.lines(path) do
        assert.is_nil(lines[line])
        lines[line] = true
      end
      for id = 1, 6000 do assert(lines[item(id, "new")], id) end
      assert.are.equal(0, select(2, server.run("restore", folder .. "/saved", folder .. "/restored")))
      start(folder .. "/restored")
      says(client:ask 'CREATE Orders {"partition_key":"Id:N"}', "OK")
      local said, code = server.run("import", "--connect", running.address, "--if-absent", "Orders", path)
      assert.are.equal(said:find "an earlier row has the same key" and 1 or 0, code, said) -- an item has two versions
      assert.are.equal(6000, store.count(client, "Orders"))
    end)
  end

  it("is not salvaged without its journal, and says so", function()
    start(data)
    says(client:ask 'CREATE Users {"partition_key":"Id:N"}', "OK")
    stop()
    for _, lost in ipairs { "/journal/*/*", "/journal/*", "/journal" } do
      server.execute("rm -r " .. data .. lost)
      assert.is_truthy(salvage(1):find "journal.* is missing")
    end
  end)

  it("is not salvaged to a disk that is too small, and says so", function()
    local disk, why = mount.new("tmpfs", 1)
    if not disk then return pending(why) end
    finally(function() disk:remove() end)
    fill(STORES.LMDB)
    assert.is_nil(store.each(client, 201, 400, function(id) return put_log(id, "old") end))
    stop()
    says(disk:execute(("%s backup --salvage --data %s %s/saved"):format(server.program, data, disk.path)),
      "the disk is full: the backup's folder needs space")
  end)

  it("is salvaged only when its server has stopped", function()
    fill(STORES.LMDB)
    says(server.run("backup", "--salvage", folder .. "/saved"), "requires --data")
    says(server.run("backup", "--salvage", "--data", data, folder .. "/saved"), "stop it first")
    stop()
    says(salvage(0), "backed up 220 items")
  end)

  it("is salvaged without a table's definition, and its items can be imported", function()
    fill(STORES.LMDB)
    stop()
    store.spoil(data, "Users")
    local file = assert(salvage(3):match "(table%-%d+%.jsonl) has 20 readable items")
    assert.are.equal(200, serve_restored())
    says(client:ask 'CREATE Users {"partition_key":"Id:N"}', "OK")
    says(server.run("import", "--connect", running.address, "Users", folder .. "/saved/" .. file), "20 items")
    assert.are.equal(20, store.count(client, "Users"))
  end)

  it("is salvaged without a table's definition, beside a table with a closed stream", function()
    start(data, "--runs", "off")
    says(client:ask 'CREATE Users {"partition_key":"Id:N"}', "OK")
    says(client:ask 'CREATE Notes {"partition_key":"Id:N","stream":"new_image"}', "OK")
    says(client:ask 'PUT Users {"Id":1}', "OK")
    says(client:ask 'PUT Notes {"Id":2}', "OK")
    says(client:ask 'ALTER Notes {"stream":null}', "OK")
    stop()
    store.spoil(data, "Users")
    local said = salvage(3)
    assert.are.equal(1, select(2, said:gsub("%.jsonl has 1 readable item", "")), said)
    assert.are.equal(0, select(2, server.run("restore", folder .. "/saved", folder .. "/restored")))
    start(folder .. "/restored")
    assert.are.equal(1, store.count(client, "Notes"))
    assert(store.is_sound(client))
  end)

  it("is salvaged without a stream record, and reports that the table's history is lost too", function()
    start(data, "--runs", "off")
    says(client:ask 'CREATE Notes {"partition_key":"Id:N","stream":"new_image","recovery_days":1}', "OK")
    says(client:ask 'PUT Notes {"Id":1,"Text":"first-draft"}', "OK")
    says(client:ask 'PUT Notes {"Id":1,"Text":"final"}', "OK")
    stop()
    store.spoil(data, "first-draft")
    local said = salvage(3)
    says(said, "Notes: may have lost stream records")
    says(said, "Notes: cannot be restored to a time before this backup")
    assert.are.equal(0, select(2, server.run("restore", folder .. "/saved", folder .. "/restored")))
    start(folder .. "/restored")
    says(client:ask 'GET Notes {"Id":1}', '"Text":"final"')
    assert(store.is_sound(client))
  end)

  local function write_module(fields)
    server.execute(("mkdir -p %s/tables"):format(folder))
    local file <close> = assert(io.open(folder .. "/tables/notes.lua", "w"))
    file:write(('return { table = "Notes", partition_key = "Id:N", %s }'):format(fields))
  end

  --- Lose the records that have `text`, and serve what is left.
  local function salvage_without(text, report)
    stop()
    store.spoil(data, text)
    says(salvage(3), report)
    assert.are.equal(0, select(2, server.run("restore", folder .. "/saved", folder .. "/restored")))
    start(folder .. "/restored", "--scripts", folder .. "/tables")
    assert(store.is_sound(client))
  end

  it("is salvaged without a dead letter, and counts the others", function()
    write_module [[stream = "new_image", triggers = {
      fail = { retries = 0, run = function(records) error("refused-" .. records[1].new.Id) end } }]]
    start(data, "--runs", "off", "--partitions", "1", "--scripts", folder .. "/tables")
    for id = 1, 3 do says(client:ask('PUT Notes {"Id":%d}', id), "OK") end
    store.await(client, "the trigger gives up", function() return client:ask "STATS Notes":find '"dead_letters":3' end)
    salvage_without("refused-2", "Notes: may have lost a trigger's progress or dead letters")
    says(client:ask "STATS Notes", '"dead_letters":2')
  end)

  it("is salvaged without a migration's progress, and counts its error only once", function()
    local function has_stopped() return client:ask "DESCRIBE Notes":find "refused%-1" end
    write_module ""
    start(data, "--runs", "off", "--scripts", folder .. "/tables")
    says(client:ask 'PUT Notes {"Id":1}', "OK")
    write_module 'migrations = { { name = "fail", run = function(item) error("refused-" .. item.Id) end } }'
    says(client:ask "RELOAD", "OK")
    store.await(client, "the migration stops", has_stopped)
    salvage_without("refused-1", "Notes: may have lost a migration's progress")
    store.await(client, "the migration stops again", has_stopped)
    says(client:ask "STATS Notes", '"migration_errors":1')
  end)

  it("is salvaged without its whole catalog, and new tables inherit no items", function()
    fill(STORES["sorted runs"])
    stop()
    store.spoil(data, "Logs", true)
    says(salvage(3), "table-1.jsonl has 200 readable items")
    assert.are.equal(0, select(2, server.run("restore", folder .. "/saved", folder .. "/restored")))
    start(folder .. "/restored")
    says(client:ask 'CREATE New {"partition_key":"Id:N"}', "OK")
    assert.are.equal(0, store.count(client, "New"))
    assert(store.is_sound(client))
  end)

  it("of a cluster's node is not salvaged without its catalog", function()
    fill { "--runs", "off", "--peer", "127.0.0.1:0" }
    stop()
    store.spoil(data, "Users")
    says(salvage(1), "use the other nodes' directories")
  end)

  it("is salvaged without the items of its runs if their list is lost", function()
    fill(STORES["sorted runs"])
    stop()
    store.spoil(data, "\0\0\15\132") -- the list begins with the bits of the kinds in runs
    says(salvage(3), "has lost its list of sorted runs")
    assert.matches("%-1%.jsonl [^\n]* Its table is Logs\n", (server.execute("cat " .. folder .. "/saved/*.txt")))
    assert.are.equal(0, serve_restored())
  end)

  -- How their nodes begin in a leaf: the lengths of value and key, the partition, and the kind.
  for what, node in pairs { token = "\33\0\0\0\0\0\19\0..\24", ["token's age"] = "\9\0\0\0\0\0\19\0..\25" } do
    it("is salvaged without a " .. what, function()
      local request = 'TRANSACT TOKEN "once" [{"update":"Users","key":{"Id":1},"set":"ADD Visits 1"}]'
      fill(STORES.LMDB)
      says(client:ask(request), "OK")
      stop()
      local file <close> = assert(io.open(data .. "/data/0.mdb", "rb"))
      local checksum = file:read("a"):match(node .. "\0\0\0\0........once(........)\1")
      store.spoil(data, checksum:match "[^?].*")
      says(salvage(3), "may have lost request tokens")
      assert.are.equal(200, serve_restored())
      says(client:ask(request), "OK")
      says(client:ask 'GET Users {"Id":1}', what == "token" and '"Visits":2' or '"Visits":1')
    end)
  end
end)
