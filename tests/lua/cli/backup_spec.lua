--- `perilune backup` and `perilune restore`, and plain copies. Backups under writers: consistency/backup_test.c.
local cluster = require "cluster"
local lfs = require "lfs"
local mount = require "mount"
local polling = require "polling"
local server = require "server"
local wire = require "wire"
local workbench = require "workbench"

local CHAT = require("lfs").currentdir() .. "/examples/chat"
local at

local function fill(count, value)
  at:write_rows("rows", count, value)
  at:run "perilune import $AT Things rows"
end

local function open()
  at = workbench.open("--scripts", CHAT, "--partitions", "16")
  at:ask 'CREATE Things {"partition_key":"Id:N"}'
  fill(300, ("v"):rep(3000))
  assert.are.equal(0, select(2, at.server:shell("--file", CHAT .. "/seed.txt")))
  at.server:wait_for_triggers "Messages"
end

describe("a backup", function()
  before_each(open)
  after_each(function() at:close() end)

  local function everything()
    for _ in polling() do -- a backup of a ring's directories marks its global indexes for rebuilding
      if at:ask "DESCRIBE Messages":find '"ByUser":{"id"[^}]*"state":"active"' then break end
    end
    local report
    for _ in polling() do -- after a restore, the other replicas of a cluster are still being copied
      report = at:ask "DESCRIBE Messages\nCHECK"
      if not report:find "not_compared" then break end
    end
    local all = { report, at:ask "TAIL Messages FROM oldest":match "END.*" }
    if at.server.is_in_ring then
      all[1] = all[1]:gsub('"ByUser":{"id":%d+', '"ByUser":{') -- a rebuilt index has a new id
      all[2] = all[2]:match '"count":%d+' -- a restore raises a ring's positions
    end
    for _, name in ipairs { "Things", "Users", "Inbox", "Messages", "Messages/ByUser" } do
      all[name] = at:items(name)
    end
    return all
  end

  it("restores items, indexes, streams and triggers, from a server or a killed one's directory #threads", function()
    local before = everything()
    at:run "perilune backup $AT live"
    -- The directories of a killed ring do not prove that each group's last entry was committed.
    if at.server.is_in_ring then at:stop() else at:kill() end
    local directories = at.server.is_in_ring and "--data=data{,.n{2..6}}" or "--data data"
    at:run(("perilune backup %s rest && mkdir rest.data"):format(directories))
    for _, name in ipairs { "live", "rest" } do
      at:run(("perilune restore %s %s.data && perilune check %s.data"):format(name, name, name), "with --scripts")
      at:serve(name .. ".data", "--scripts", CHAT)
      at.server:wait_for_triggers "Messages"
      assert.are.same(before, everything())
      at:ask 'PUT Messages {"ChatID":"chat#lunch","MsgID":"9","UserID":"u_ada","Text":"more"}'
      at.server:wait_for_triggers "Messages" -- in a cluster, only a later entry proves that this one is committed
      assert.matches('"stream_records":5', at:ask "CHECK")
      at:kill()
      -- A node of a ring holds only some of the records.
      at:run(("perilune check %s.data"):format(name), at.server.is_in_ring and "" or '"stream_records":5')
    end
  end)

  it("restores one table with its settings, and says what only a module can define", function()
    at:ask('ALTER Things {"ttl":"T","stream":"keys_only","deletion_protection":true,' ..
      '"throughput":{"read":1000,"write":1},' ..
      '"indexes":{"ByW":{"partition_key":"W:S","throughput":{"read":1,"write":1}}}}')
    at:run "perilune backup $AT b"
    at:fails("perilune restore $AT --table Things b", "another name with --as")
    at:fails("perilune restore $AT --table Nothing b", "the backup has no table Nothing")
    at:expect(2, "perilune restore $AT b new", "expected FOLDER DATA without flags")
    at:run("perilune restore $AT --table Things --as Again b", "restored 300 items")
    local function settings(name) return assert(at:ask("DESCRIBE " .. name):match '"partition_key".-"id"') end
    assert.are.equal((settings "Things":gsub('"ttl":"T",', "")), settings "Again")
    assert.are.equal(at:items "Things", at:items "Again")
    at:run("perilune restore $AT --table Messages --as Old b", "only a Lua module can define it: the index ByUser")
    assert.are.equal(at:items "Messages", at:items "Old")
  end)

  it("drops a table that it could not restore completely", function()
    at:run "perilune backup $AT b"
    at:serve("other", "--max-line-bytes", "1024")
    at:fails("perilune restore $AT --table Things b", "an item was refused")
    assert.is_nil(at:ask "TABLES":find "Things")
  end)

  it("leaves no table under its name when the restore is killed, and cleans up at the next one", function()
    at:run "perilune backup $AT b && mkdir slow && cp b/manifest.json slow && mkfifo slow/blocks"
    -- The pipe delivers the blocks once, for the verification. The restore then waits for its items for ever.
    at:run [[perilune restore $AT --table Things --as Again slow &
      exec 3>slow/blocks && cat b/blocks >&3
      until perilune shell $AT -c TABLES | grep Again || ((SECONDS > 120)); do sleep 0.05; done
      kill -KILL $!]]
    local left = assert(at:ask "TABLES":match '"(Again%.incomplete%-restore%-%x+)"')
    assert.is_nil(at:ask "TABLES":find '"Again"')
    at:fails(([[perilune shell $AT -c 'ALTER %s {"table":"Things"}']]):format(left), "ResourceInUseException")
    at:run("perilune restore $AT --table Things --as Again b", "dropped the incomplete table " .. left)
    at:fails([[perilune shell $AT -c 'ALTER Again {"table":"Other"}']], "a table cannot be renamed")
    at:run("perilune restore $AT --table Users b --as " .. ("n"):rep(255))
    at:kill()
    at:serve "data"
    assert.is_nil(at:ask "TABLES":find "incomplete")
    assert.matches('"items":300', at:ask "DESCRIBE Again")
  end)

  it("leaves no directory and no table when a signal ends the restore", function()
    at:run "perilune backup $AT b && mkdir slow && cp b/manifest.json slow && mkfifo slow/blocks"
    -- More blocks follow the signal, in case it arrives just before the restore waits for them.
    local stop = "restore=$!; kill $restore; cat b/blocks >&3; exec 3>&-; wait $restore"
    at:fails("perilune restore slow new & exec 3>slow/blocks; " .. stop, "nterrupted")
    at:run "! ls new"
    at:fails([[perilune restore $AT --table Things --as Again slow &
      exec 3>slow/blocks && cat b/blocks >&3
      until perilune shell $AT -c TABLES | grep Again; do sleep 0.05; done; ]] .. stop, "nterrupted")
    assert.is_nil(at:ask "TABLES":find "Again")
  end)

  -- Unlike that of a single server, the directory of a cluster's node has the modules.
  it("includes the modules that the server has loaded, or those of --scripts #direct", function()
    at:run(("mkdir mine && cp '%s'/*.lua mine"):format(CHAT))
    at:serve("data", "--scripts", at.folder .. "/mine")
    at:run "echo '-- reloaded' >>mine/users.lua && cp -r mine loaded"
    at:ask "RELOAD"
    at:run "echo '-- not reloaded' >>mine/users.lua && perilune backup $AT live"
    at:stop()
    at:run("perilune backup --data data without", "the backup lacks the Lua modules of its tables")
    at:run("perilune check without", '"modules":false')
    at:fails("perilune backup --data data --scripts nowhere rest", "the scripts directory nowhere")
    at:run "perilune backup --data data --scripts loaded rest"
    for _, name in ipairs { "live", "rest" } do
      at:run("perilune check " .. name, '"modules":true')
      at:run(("rm -rf new && perilune restore %s new"):format(name), "the Lua modules are in new/scripts")
      at:run "diff -r loaded new/scripts"
    end
  end)

  it("carries the enabled features into a restored directory", function()
    at:ask 'ALTER Things {"recovery_days":1}'
    at:run "perilune backup $AT b"
    assert.matches('"format":4,"features":%[.*"recovery".*"release%-7"', at:run "perilune check b")
    at:run("perilune restore b new && cat new/format", "feature recovery")
  end)

  it("fails the check when one of its files is missing", function()
    at:run "perilune backup $AT a && mkdir b && mv a/blocks b"
    at:fails("perilune check a", "cannot read a/blocks")
    at:fails("perilune check b", "b holds no complete backup")
  end)

  it("takes only a folder that is empty, but for what a killed backup has left", function()
    at:run "mkdir -p b/perilune.unfinished mine && touch b/perilune.unfinished/blocks mine/file"
    at:fails("perilune restore b new", "b holds no complete backup")
    at:fails("flock b perilune backup $AT b", "another process is writing to b")
    at:fails("perilune backup $AT mine", "mine is not empty")
    at:run "perilune backup $AT b"
    at:fails("perilune restore b mine", "mine is not empty")
    assert.are.equal("b/blocks b/manifest.json mine/file\n", at:run "echo b/* mine/*")
  end)

  it("is refused with a flipped bit, a part missing, or a newer format, and nothing is made", function()
    at:run "perilune backup $AT b"
    local blocks, manifest = at:read "b/blocks", at:read "b/manifest.json"
    local function flip(text, i) return text:sub(1, i - 1) .. string.char(text:byte(i) ~ 1) .. text:sub(i + 1) end
    local second = 13 + string.unpack("<I4", blocks)
    local cases = {
      { blocks:sub(1, -13), manifest }, { blocks:sub(second), manifest }, { blocks, flip(manifest, 1) },
      { blocks, flip(manifest, manifest:find "Inbox") },
      { blocks, (manifest:gsub('"format":4', '"format":2')), "has format 2, and this version reads format 1" },
      { blocks, (manifest:gsub('"raw%-writes"', '"time-travel"')), "the feature time-travel" },
      { blocks, (manifest:gsub('"features":%b[],', "")) },
    }
    for _, i in ipairs { 1, 4, second + 5, #blocks // 2, #blocks } do
      cases[#cases + 1] = { flip(blocks, i), manifest }
    end
    for _, case in ipairs(cases) do
      at:write("b/blocks", case[1])
      at:write("b/manifest.json", case[2])
      at:fails("perilune check b", case[3] or '"ok":false')
      at:fails("perilune restore b new", case[3] or "the backup in b is damaged")
      at:fails("perilune restore $AT --table Users --as New b", case[3] or "the backup in b is damaged")
    end
    at:run "! ls new"
    assert.is_nil(at:ask "TABLES":find '"New"')
  end)

  it("leaves nothing on a full disk, and reads a directory on a read-only one #long", function()
    local disk, why = mount.new("tmpfs", 16)
    if not disk then return pending(why) end
    finally(function() disk:remove() end)
    local function there(line) return disk:command(("cd %s && B=%s && %s"):format(disk.path, at.folder, line)) end
    at:run "perilune backup $AT small"
    fill(200, ("v"):rep(100000))
    at:run "perilune backup $AT large"
    at:fails(there "perilune backup $AT b", "No space left on device")
    at:fails(there "perilune restore $B/large new", "cannot write to new: the disk is full")
    assert.are.equal("", at:run(there "ls -A"))
    at:run(there 'perilune restore $B/small new && mount -o remount,ro "$PWD" && perilune backup --data new $B/again')
  end)

  -- It starts one process on a small disk.
  it("gives up a snapshot that fills the server's disk, and can be made when that is full #long #direct", function()
    local disk, why = mount.new("tmpfs", 400)
    if not disk then return pending(why) end
    finally(function() disk:remove() end)
    at:stop()
    at.server = assert(disk:serve())
    at:ask 'CREATE Things {"partition_key":"Id:N"}'
    fill(400, ("v"):rep(100000))
    local from, to = wire.connect(at.server.address)
    to:write "BACKUP\n":close()
    assert(from:read("l", "l"))
    fill(20, ("w"):rep(100000))
    at:ask "CHECK"
    disk:fill()
    assert.matches("\nERR StorageFullException the server's disk has no room", from:read "a":sub(-300))
    from:close()
    at:run("while perilune import $AT Things rows; do :; done", "perilune import: the disk is full")
    at:run("perilune backup $AT b", "backed up 400 items")
    at:kill()
  end)

  it("needs the server's access key", function()
    at:serve("data", "--access-keys", "app:correct-horse")
    at:fails("perilune backup $AT b", "add --user ID")
    at:fails("PERILUNE_ACCESS_KEYS=app:wrong perilune backup $AT --user app b", "UnrecognizedClientException")
    at:run "PERILUNE_ACCESS_KEYS=app:correct-horse perilune backup $AT --user app b"
  end)

  it("keeps its place among a connection's replies #threads", function()
    local reply = at:ask 'PUT Users {"UserID":"x","Name":"X"}\nBACKUP Users\n#1 PING'
    local rest, blocks = reply:gsub('ROW "%S+"\n', "")
    assert.matches(('^OK\nROW {[^\n]*"items":4[^\n]*\nEND {"count":%d}\n#1 OK\n$'):format(1 + blocks), rest)
    assert.is_true(blocks == 2 or at.server.is_in_ring and blocks > 2) -- there each group sends its own
  end)

  -- In a ring, the limit counts the groups of each backup that a node leads.
  it("is one of eight at most #threads #one_node", function()
    fill(400, ("v"):rep(100000))
    local files = {}
    for i = 1, 9 do
      local from, to = wire.connect(at.server.address)
      to:write "BACKUP\n":flush()
      assert.matches(i <= 8 and "^ROW" or "^ERR RequestLimitExceeded", from:read "l")
      table.move({ from, to }, 1, 2, #files + 1, files)
    end
    for _, file in ipairs(files) do file:close() end
    at:run "perilune export $AT Users"
  end)

  it("is made every night with the modules, and only complete ones replace older ones", function()
    local nightly = ("KEEP=2 FLAGS=$AT '%s/packaging/nightly-backup' perilune all '%s'"):format(lfs.currentdir(), CHAT)
    at:run "mkdir -p all/{mine,2020-01-0{1,2,3}T000000Z} && touch all/2020-01-0{1,2}T000000Z/manifest.json"
    at:fails("AT=--data=none; " .. nightly, "there is no data directory")
    at:run("ls all", "2020-01-01")
    at:run(nightly)
    local newest = assert(at:run "ls all":match "^2020%-01%-02T000000Z\n(%S+)\nmine\n$")
    at:run(("perilune restore all/%s new && ls all/%s/tables/users.lua"):format(newest, newest))
  end)
end)

-- These copy the files of one process.
describe("a plain copy of a live directory #direct", function()
  before_each(open)
  after_each(function() at:close() end)

  -- CHECK makes a checkpoint.
  for _, early in ipairs { "data", "journal" } do
    it("starts whole or is refused with advice, when its " .. early .. " was copied first", function()
      local moments, refusals = {}, 0
      for round = 1, 5 do
        fill(300 // round, tostring(round):rep(3000))
        at:ask "CHECK"
        moments[at:run "perilune export $AT Things 2>/dev/null | md5sum"] = true
        server.pause(at.server.pid)
        at:run(("cp -r data copy%d; kill -CONT %d"):format(round, at.server.pid))
        if round > 1 then at:run(("rm -r copy%d/%s && cp -r copy1/%s copy%d"):format(round, early, early, round)) end
      end
      for round = 1, 5 do
        local said, code = at:execute(("perilune export --data copy%d Things 2>said | md5sum"):format(round))
        if code == 0 then
          assert.is_true(moments[said])
          at:run("perilune check copy" .. round)
        else
          refusals = refusals + 1
          at:fails("perilune serve --listen 127.0.0.1:0 --http off --data copy" .. round, "use perilune backup instead")
        end
      end
      assert(refusals > 0 and refusals < 5, refusals)
    end)
  end

  it("is recognized without the lock, which holds the server's process id alone", function()
    assert.are.equal(at.server.pid .. "\n", at:read "data/lock")
  end)

  it("has all of its pages verified, however large it is #long", function()
    fill(20000, ("v"):rep(1000))
    at:stop()
    at:run "cp -r data copy"
    local last = at:run "perilune export --data data Things 2>/dev/null | tail -n 1":match "%d+"
    at:write("rows", ('{"Id":%d,"V":"needle"}'):format(last))
    at:run "perilune import --data copy Things rows && cp -r copy second && sed -i s/needle/noodle/g */data/0.mdb"
    at:run "perilune export --data copy Users"
    at:fails("perilune backup --data copy b", "stored data failed its checksum")
    at:fails("perilune backup --data copy b", "backup --salvage saves what is readable")
    at:fails("perilune export --data second Users", "This directory is a copy")
  end)
end)

describe("a cluster #direct", function()
  local folder, nodes
  before_each(function()
    folder, nodes = cluster.open()
    at = workbench.open()
    cluster.start("n1", { "--scripts", CHAT })
    for _, name in ipairs { "n2", "n3" } do cluster.start(name, { "--join", nodes.n1.peer, "--scripts", CHAT }) end
    cluster.wait_for_list "any one node may fail"
    cluster.must 'CREATE Things {"partition_key":"Id:N"}'
  end)
  after_each(function()
    cluster.close()
    at:close()
  end)

  it("takes an import across a failover, and gives backups through any node that restore to one node", function()
    local LEADS = "(n%d)[^\n]* leader"
    local leader = cluster.wait_for_list(LEADS, false):match(LEADS)
    local follower = leader == "n2" and "n3" or "n2"
    at:write_rows("old", 10000, ("o"):rep(100))
    at:write_rows("rows", 10000, "new")
    at:run(("{ cat old; kill -KILL %d; cat rows; } | perilune import --duplicates last --connect %s Things")
      :format(nodes[leader].pid, nodes[follower].address), "imported 20000 items")
    cluster.kill(leader)
    local SAME = " Things | sort | cmp - <(sort rows)"
    for name, node in pairs(nodes) do
      if not node.down then
        at:run("perilune export --connect " .. node.address .. SAME)
        at:run(("perilune backup --connect %s,%s %s"):format(nodes[leader].address, node.address, name))
      end
    end
    at:run(("perilune restore --connect %s --table Users --as Again %s"):format(nodes[follower].address, follower))
    cluster.stop(follower)
    local member = server.quote(folder .. "/" .. follower)
    at:fails("perilune import Things rows --data " .. member, "write through a running node")
    at:expect(3, "perilune backup rest --data " .. member, "writes may be missing")
    for _, backup in ipairs { follower, "rest" } do
      at:run(("rm -rf new && perilune restore %s new && perilune check new"):format(backup), '"format":4')
      at:run("perilune export --data new" .. SAME)
      at:run(("cmp new/scripts/users.lua '%s/users.lua' && ! grep -rq 'needs a Name' new/data"):format(CHAT))
    end
    at:run(("mv new %s/anew"):format(folder))
    cluster.start("anew", { "--found", "--scripts", folder .. "/anew/scripts" })
    at:run([[echo '{"UserID":"a","Name":"A"}' | perilune import Users --connect ]] .. nodes.anew.address)
    at:run("perilune export --connect " .. nodes.anew.address .. SAME)
  end)
end)
