--- `perilune archive` and `perilune restore`, with one server and a folder.
local archive = require "archive"
local eventually = require "eventually"
local lfs = require "lfs"
local line_client = require "line_client"
local server = require "server"
local surroundings = require "surroundings"
local workbench = require "workbench"

local at, store

local function put(id) at:ask(('PUT Things {"Id":%d,"V":"confidential"}'):format(id)) end

local function once(more)
  return store:run("archive run", ("--once --interval 100ms --connect %s %s"):format(at.server.address, more or ""))
end

local function object(number, timeline)
  return ("archive/%s/%020d"):format(timeline or store:timelines()[1].name, number)
end

local function expect_latest(more) assert.are.equal(at:items "Things", store:restored("Things", more)) end

--- Write an item, and wait until a running archiver has it.
local function put_and_wait(id)
  local before_ms = archive.now_ms()
  put(id)
  eventually("the write is restorable", function()
    store:wait_for_time(before_ms)
    return store:restored "Things" == at:items "Things"
  end)
end

local function refuses_restore(more, sentence)
  store:fails("restore", "new " .. more, sentence)
  assert.is_nil(lfs.attributes(at.folder .. "/new"))
end

--- A time that is later than all earlier writes and earlier than all later ones.
local function mark_time()
  local ms = archive.now_ms() + 3
  repeat until archive.now_ms() > ms + 2
  return archive.format_time(ms)
end

--- Restart the server with a clock and a disk that the test controls, and return the file for that.
local function restart_in_surroundings()
  local clock = at.folder .. "/clock"
  local line = "echo $$; exec env %s %s serve --listen 127.0.0.1:0 --http off --data %s/data 2>%s/log"
  surroundings.set_clock(clock, 0)
  at:stop()
  at.server = assert(server.start_by(
    line:format(surroundings.environment(clock), server.quote(server.program), at.folder, at.folder)))
  return clock
end

describe("an archive in a folder #direct", function()
  before_each(function()
    at = workbench.open()
    store = archive.open(at.folder)
    at:ask 'CREATE Things {"partition_key":"Id:N"}'
    put(1)
  end)

  after_each(function()
    store:close()
    at:close()
  end)

  it("restores each moment, each commit and one table", function()
    local too_early = mark_time()
    local commit, first = once():match "in commit (%d+)", at:items "Things"
    put(2)
    local time, second = mark_time(), at:items "Things"
    at:ask 'DEL Things {"Id":1}'
    once()
    expect_latest()
    assert.are.equal(first, store:restored("Things", "--commit " .. commit))
    assert.are.equal(second, store:restored("Things", "--at " .. time))
    store:run("restore", ("--at %s --table Things --as Old --connect %s"):format(time, at.server.address))
    assert.are.equal(second, at:items "Old")
    store:fails("restore", "--table Absent --connect " .. at.server.address, "there was no table Absent")
    refuses_restore("--at " .. too_early, "the archive reaches from")
    refuses_restore("--at 2999-01-01T00:00Z", "Use --at latest")
    store:fails("restore", "data", "is not empty")
  end)

  it("continues after the archiver or the server is killed, and prunes meanwhile #threads", function()
    local address = at.server.address
    store:start(address)
    put_and_wait(2)
    store:close()
    put(3)
    local archiver = store:start(address, "--base-interval 300ms --keep-days 0")
    store:wait_for_log "pruned the archive"
    at:kill()
    store:wait_for_log "cannot archive, and will try again"
    at:serve("data", "--listen", address)
    put(4)
    store:wait_for_log "archiving works again"
    store:stop(archiver)
    once()
    expect_latest()
    assert.are.equal(1, #store:timelines())
    assert.is_true(store:timelines()[1].first > 1)
    store:run "archive verify"
  end)

  it("has one of two archivers stand by, which takes over when the other dies", function()
    local first, second = store:start(at.server.address), store:start(at.server.address)
    local id = 1
    eventually("an archiver stands by", function()
      id = id + 1
      put(id)
      return store:log():find "standing by"
    end)
    for _, archiver in ipairs { first, second } do
      server.pause(archiver.pid)
      id = id + 1
      put_and_wait(id)
      server.execute("kill -CONT " .. archiver.pid)
    end
    assert.are.equal(1, #store:timelines())
    store:run "archive verify"
  end)

  it("writes nothing into an empty mount point, and goes on when the disk is back", function()
    at:run "mkdir disk empty && ln -s disk archive"
    local archiver = store:start(at.server.address)
    store:wait_for_log "archived a base"
    at:run "ln -sfT empty archive"
    put(2)
    store:wait_for_failure "its disk is not mounted"
    at:run "ln -sfT disk archive && rmdir empty"
    store:wait_for_log "archiving works again"
    store:stop(archiver)
    once()
    expect_latest()
    store:run "archive verify"
  end)

  it("refuses a second destination until ARCHIVE OFF", function()
    once()
    local other = archive.open(at.folder, "other")
    other:fails("archive run", "--connect " .. at.server.address, ("is archived to %s/archive/"):format(at.folder))
    at:ask "ARCHIVE OFF"
    other:run("archive run", "--once --connect " .. at.server.address)
    assert.are.equal(at:items "Things", other:restored "Things")
  end)

  describe("begins a new timeline, and keeps the old one, for", function()
    local function expect_new_timeline(cause, old_items)
      local old = store:timelines()[1].name
      assert.is_truthy(once():find("began a new timeline.*" .. cause))
      local timelines = store:timelines()
      assert.are.equal(2, #timelines)
      refuses_restore("", "choose one with --timeline")
      store:fails("archive prune", "--keep-days 14", "choose one with --timeline")
      expect_latest("--timeline " .. timelines[timelines[1].name == old and 2 or 1].name)
      assert.are.equal(old_items, store:restored("Things", "--timeline " .. old))
    end

    it("a server that has lost its disk", function()
      once()
      local items = at:items "Things"
      at:serve "empty"
      at:ask 'CREATE Things {"partition_key":"Id:N"}'
      expect_new_timeline("is new", items)
    end)

    it("a restored server", function()
      once()
      store:run("restore", "new.data")
      at:serve "new.data"
      expect_new_timeline("restored", at:items "Things")
    end)

    it("an old snapshot", function()
      once()
      at:stop()
      at:run "cp -a data snapshot"
      at:serve "data"
      put(2)
      once()
      local items = at:items "Things"
      at:serve "snapshot"
      for id = 3, 9 do put(id) end
      expect_new_timeline("earlier state", items)
    end)

    it("a server that has founded a cluster", function()
      once()
      at:serve("data", "--found", "--peer", "127.0.0.1:0", "--name", "n1")
      expect_new_timeline("", at:items "Things")
    end)

    it("an archive whose newest commit was deleted", function()
      local kept, items = tonumber(once():match "in commit (%d+)"), at:items "Things"
      put(2)
      for number = kept + 1, tonumber(once():match "in commit (%d+)") do at:run("rm " .. object(number)) end
      expect_new_timeline("are missing", items)
    end)

    it("an archive whose newest commit is damaged", function()
      local good, items = once():match "in commit (%d+)", at:items "Things"
      local old = store:timelines()[1].name
      put(2)
      at:run("truncate -s -1 " .. object(tonumber(once():match "in commit (%d+)")))
      assert.matches("began a new timeline.*is damaged", once())
      local new = store:timelines()[1].name
      assert.are_not.equal(old, new)
      for _, command in ipairs { "archive list", "archive verify" } do
        local said = store:fails(command, "", "1 of 2 timelines failed")
        assert.is_truthy(said:find(("timeline %s: "):format(old), 1, true), said)
        store:run(command, "--timeline " .. new, "timeline " .. new)
        store:fails(command, "--timeline " .. old, "is damaged")
        store:fails(command, "--timeline absent", "has no timeline absent")
      end
      expect_latest("--timeline " .. new)
      assert.are.equal(items, store:restored("Things", ("--timeline %s --commit %s"):format(old, good)))
    end)
  end)

  it("records a gap if the journal was trimmed while the folder was away #long", function()
    at:serve("data", "--archive-keep-mb", "1", "--memory-mb", "8")
    once()
    local before, items = store:timelines()[1].windows[1][2], at:items "Things"
    put(2)
    local during, cursor = mark_time(), at:ask "ARCHIVE PAGE 0":match '"cursor":"(.-)"'
    at:run "mv archive away && touch archive"
    local archiver = store:start(at.server.address)
    store:wait_for_log "cannot archive, and will try again"
    at:write_rows("rows", 20, ("v"):rep(300000))
    eventually("the journal is trimmed", function()
      at:run "perilune import $AT Things rows"
      return at:ask("ARCHIVE LOG 0 " .. cursor):find '"state":"trimmed"'
    end)
    at:run "ln -sfT away archive" -- in one step, or the archiver could create the folder anew
    store:wait_for_log "the archive has a gap"
    store:wait_for_log "archived a base"
    store:stop(archiver)
    expect_latest()
    refuses_restore("--at " .. during, "the archive has a gap from")
    assert.are.equal(items, store:restored("Things", "--at " .. before))
  end)

  it("refuses a wrong key and a missing, changed or moved object, and restores nothing", function()
    local good, items = tonumber(once():match "in commit (%d+)"), at:items "Things"
    for id = 2, 4 do
      put(id)
      once()
    end
    local victim, next_one = object(good + 1), object(good + 2)
    local function refuses(sentence)
      refuses_restore("", sentence)
      store:fails("archive verify", "", sentence)
      assert.are.equal(items, store:restored("Things", "--commit " .. good))
    end
    at:run("mv " .. victim .. " saved")
    refuses(victim .. " is missing")
    at:run(("cp %s %s"):format(next_one, victim))
    refuses "is damaged, or was changed or renamed"
    at:write(victim, at:read "saved":sub(1, -2))
    refuses "is damaged, or was changed or renamed"
    once "--new-base"
    expect_latest()

    at:run "mv key right && perilune secret key"
    refuses_restore("", "wrong key")
    store:fails("archive run", "--connect " .. at.server.address, "wrong key")
    at:fails("perilune restore archive new --unencrypted", "is encrypted: use --key-file")
    assert.are.equal(1, #at:run "ls -d archive/*/":gsub("[^\n]", ""))
  end)

  it("makes a new base if a commit since the last one is missing", function()
    local function lose_commit(id)
      put(id)
      local victim = object(tonumber(once():match "in commit (%d+)"))
      put(id + 1)
      once()
      at:run("rm " .. victim)
      refuses_restore("", "is missing")
    end
    once()
    lose_commit(2)
    assert.is_truthy(once():find "the archive lacks a commit")
    expect_latest()

    lose_commit(4)
    store:start(at.server.address)
    store:wait_for_log "the archive lacks a commit"
    store:wait_for_log "archived a base"
    expect_latest()
  end)

  it("lists no time that a missing commit makes unrestorable", function()
    local commits = {}
    for id = 2, 6 do
      put(id)
      commits[id] = tonumber(once(id == 5 and "--new-base" or ""):match "in commit (%d+)")
    end
    local whole = store:timelines()[1].windows
    assert.are.equal(1, #whole)
    local function expect_windows(count)
      local windows = store:timelines()[1].windows
      assert.are.equal(count, #windows)
      for _, window in ipairs(windows) do
        for _, time in ipairs(window) do store:restored("Things", "--at " .. time) end
      end
      return windows
    end

    at:run(("mv %s saved"):format(object(commits[3])))
    store:run("archive list", "", ("missing commits %d to %d"):format(commits[3], commits[3]))
    local windows = expect_windows(2)
    assert.are.same(whole[1], { windows[1][1], windows[2][2] })
    at:run(("mv saved %s && rm %s"):format(object(commits[3]), object(commits[5])))
    expect_windows(1)
    at:run("rm " .. object(1))
    expect_windows(0)
  end)

  it("refuses a commit from a copy of the archive that went another way", function()
    once()
    at:stop()
    at:run "cp -a data snapshot && cp -a archive before"
    at:serve "data"
    put(2)
    local victim = object(tonumber(once():match "in commit (%d+)"))
    at:run(("mv %s foreign && rm -r archive && mv before archive"):format(victim))
    at:stop()
    at:run "rm -r data/* && cp -a snapshot/. data" -- in another directory it would get its own timeline
    at:serve "data"
    for id = 3, 6 do
      put(id)
      once()
    end
    store:run "archive verify"
    at:run("mv foreign " .. victim)
    store:fails("archive verify", "", "does not follow the commit before it")
    refuses_restore("", "does not follow the commit before it")
  end)

  it("restores nothing from a base that lacks its last commits", function()
    at:write_rows("rows", 50, ("v"):rep(300000))
    at:run "perilune import $AT Things rows"
    local last = tonumber(once():match "in commit (%d+)")
    refuses_restore("--commit 1", "the first base is not complete at commit 1")
    store:run("restore", "whole", "restored 50 items")
    for number = last, 2, -1 do at:run("rm " .. object(number)) end
    assert.matches("restorable +nothing, until a base is complete.*base +unfinished", store:run "archive list")
    store:fails("archive verify", "", "no timeline has a complete base")
    local unfinished = store:timelines()[1].name
    once()
    store:run("archive verify", "", "which has no complete base")
    store:fails("archive verify", "--timeline " .. unfinished, "this timeline has no complete base")
  end)

  it("removes a file that an upload left unfinished a day ago, and no newer one", function()
    once()
    local prefix = ("archive/%s/.unfinished-"):format(store:timelines()[1].name)
    at:run(("touch -d '25 hours ago' %sold && touch -d '23 hours ago' %snew"):format(prefix, prefix))
    once()
    at:run(("test ! -e %sold && test -e %snew"):format(prefix, prefix))
    expect_latest()
  end)

  it("changes its key, and shows neither keys nor items", function()
    local said = once()
    at:run "mv key old && perilune secret new && cat new old >key && chmod 600 key"
    put(2)
    said = said .. once() .. store:run "archive list" .. store:run "archive verify"
    expect_latest()
    for line in at:read "key":gmatch "%S+" do assert.is_nil(said:find(line, 1, true)) end
    at:expect(1, "grep -r -e confidential -e Things archive")
    at:run "cp new key"
    store:fails("archive verify", "", "wrong key")
    once "--new-base"
    expect_latest()
  end)

  it("works without a key only if asked to", function()
    at:expect(2, "perilune archive run plain $AT", "either --key-file FILE or --unencrypted")
    at:run "perilune archive run plain $AT --unencrypted --once"
    at:expect(2, "perilune restore plain new", "either --key-file FILE or --unencrypted")
    at:fails("perilune restore plain new --key-file key", "is not encrypted")
    at:run "perilune restore plain new --unencrypted"
    assert.are.equal(at:items "Things", store:export("new", "Things"))
  end)

  it("prunes only what is old by both clocks, and never the last two good bases", function()
    local times = {}
    for id = 1, 4 do
      put(id)
      once "--new-base"
      times[id] = store:timelines()[1].windows[1][2]
    end
    store:run("archive prune", "--keep-days 14", "deleted 0 commits")
    local last = object(store:timelines()[1].last)
    at:run("touch -d '1 year ago' archive/*/* && touch " .. last)
    store:run("archive prune", "--keep-days 14", "deleted 0 commits")
    at:run("touch archive/*/* && touch -d '1 hour ago' " .. last)
    store:run("archive prune", "--keep-days 0", "deleted 0 commits")

    local victim = object(store:timelines()[1].last - 1)
    at:run(("touch %s && mv %s saved"):format(last, victim))
    store:fails("archive prune", "--keep-days 0", "nothing was deleted")
    at:run(("test -e %s && mv saved %s && cp %s stale"):format(object(1), victim, object(1)))
    for _ = 1, 2 do store:run("archive prune", "--keep-days 0") end
    assert.are.equal(2, store:timelines()[1].bases)
    at:run(("test ! -e %s && cp stale %s"):format(object(1), object(1))) -- as a stalled archiver could
    refuses_restore("--at " .. times[2], "the archive reaches from")
    assert.are.equal(3, select(2, store:restored("Things", "--at " .. times[3]):gsub("Id", "")))
    put(5)
    once()
    expect_latest()
    store:run "archive verify"
  end)

  it("makes a write restorable that the server syncs together with the archiver's request", function()
    local clock = restart_in_surroundings()
    store:start(at.server.address)
    store:wait_for_log "archived a base"
    surroundings.delay_syncs(clock, 300)
    local client <close> = line_client.connect(at.server.address)
    -- Each burst ends at another moment of the archiver's round, and nothing is written after it.
    for count = 4, 9 do
      for i = 1, count do
        client:send('#%d PUT Things {"Id":%d}', i, count * 100 + i)
        os.execute "exec sleep 0.06"
      end
      for _ = 1, count do assert.matches("OK$", (client:reply())) end
      eventually("the burst is restorable", function() return store:restored "Things" == at:items "Things" end)
    end
  end)

  it("keeps its window if the one clock of the database and the folder jumps forward", function()
    local clock, year_s = restart_in_surroundings(), 365 * 86400
    for _ = 1, 3 do once "--new-base" end
    at:run "touch -d '365 days ago' archive/*/*"
    surroundings.set_clock(clock, year_s)
    put(2)
    at:ask "NODE CONFIRM CLOCK"
    put(3)
    once()
    assert.matches("kept older commits: .*deleted 0 commits", store:run("archive prune", "--keep-days 14"))
    assert.not_matches("kept older", store:run("archive prune", "--keep-days 1"))
    assert.are.equal(2, store:timelines()[1].bases)
  end)

  it("refuses a time at which the clock was in doubt, but restores the latest state", function()
    local clock = restart_in_surroundings()
    local commit, items = once():match "in commit (%d+)", at:items "Things"
    surroundings.set_clock(clock, 3600)
    eventually("the clock is in doubt", function() return at:ask "STATS":find '"clock_in_doubt":true' end)
    put(2)
    local during = mark_time()
    for id = 3, 4 do
      put(id)
      once()
    end
    local _, ranges = store:run "archive list":gsub("clock in doubt", "")
    assert.are.equal(1, ranges)
    refuses_restore("--at " .. during, "a clock of the database was in doubt")
    expect_latest()
    assert.are.equal(items, store:restored("Things", "--commit " .. commit))
  end)

  it("needs admin=*, and keeps the Lua modules", function()
    local keys = "boss:0123456789abcdef0123,clerk:0123456789abcdef4567"
    at:run "perilune key new reader 'read=*' --keys-file keys"
    at:serve("chat", "--scripts", lfs.currentdir() .. "/examples/chat", "--access-keys", keys,
      "--keys-file", at.folder .. "/keys")
    local connect = "--once --connect " .. at.server.address
    store:fails("archive run", connect, "add --user ID")
    store.environment = "PERILUNE_KEYS_FILE=keys PERILUNE_ACCESS_KEYS=" .. keys
    store:fails("archive run", connect .. " --user reader", "admin")
    store:run("archive run", connect .. " --user boss")
    store:run("restore", "new", "the Lua modules are in new/scripts")
    at:run(("diff new/scripts/users.lua %s/examples/chat/users.lua"):format(lfs.currentdir()))
  end)

  it("restores an archive that the first version with archives has written", function()
    at:write("key", "this-key-only-protects-a-sample-for-the-tests\n")
    at:run(("cp -r %s/tests/formats/archive_commits archive"):format(lfs.currentdir()))
    assert.are.equal('{"Id":1,"In":"base"}\n{"Id":3,"In":"log"}', store:restored "Things")
  end)

  it("restores an archive whose chunks have a feature above bit 31", function()
    at:write("key", "this-key-only-protects-a-sample-for-the-tests\n")
    at:run(("cp -r %s/tests/formats/archive_upper_features archive"):format(lfs.currentdir()))
    assert.are.equal('{"Id":"base"}\n{"Id":"log"}', store:restored "Orders")
  end)

  it("explains a wrong table, commit or S3 setting", function()
    for flags, sentence in pairs {
      ["--table x"] = "a table's name has 3 to 255",
      ["--table Things --as a/b"] = "a table's name has 3 to 255",
      ["new --commit 0"] = "expected the number of a commit",
      ["new --commit 1st"] = "expected the number of a commit",
    } do
      store:expect(2, "restore", flags, sentence)
    end
    at:fails("perilune archive list --unencrypted -- --once", "there is no archive in --once")

    at:write("credentials", "[default]\naws_access_key_id = id\naws_secret_access_key = secret\n")
    local line = "env -i $(which perilune) archive list --unencrypted --s3-credentials credentials --s3-endpoint "
    for words, sentence in pairs {
      ["http://%s folder"] = "the --s3 flags need a destination such as s3://",
      ["http://%s s3:///p"] = "expected s3://BUCKET/PREFIX",
      ["http://%s s3://b/p+q"] = "expected s3://BUCKET/PREFIX",
      ["http://%s s3://b//p"] = "expected s3://BUCKET/PREFIX",
      ["http://%s s3://b/../p"] = "expected s3://BUCKET/PREFIX",
      ["%s s3://b/p"] = "expected an S3 endpoint such as",
      ["http://%s/b s3://b/p"] = "an S3 endpoint has no path",
      ["http://%s s3://b/p --s3-ca absent"] = "cannot read absent",
    } do
      at:fails(line .. words:format(at.server.address), sentence)
    end
    at:run "rm credentials"
    at:fails(("%s http://%s s3://b/p"):format(line, at.server.address), "cannot read credentials")
  end)

  it("explains wrong arguments", function()
    for line, sentence in pairs {
      ["archive"] = "expected run, list, verify or prune",
      ["archive list a b --unencrypted"] = "expected run, list, verify or prune",
      ["archive list a --unencrypted --once"] = "list has no flag --once",
      ["archive run a --unencrypted --interval 5"] = "expected a duration",
      ["archive prune a --unencrypted"] = "give it the same --keep-days",
      ["archive prune a --unencrypted --keep-days -1"] = "expected a number of days",
      ["restore a --unencrypted"] = "expected ARCHIVE DATA",
      ["restore a b --unencrypted --at 5m --commit 1"] = "either --at or --commit",
      ["restore a b --unencrypted --at yesterday"] = "expected a time after --at",
      ["restore a b --unencrypted --as B"] = "need --table",
    } do
      at:expect(2, "perilune " .. line, sentence)
    end
    store:fails("archive list", "", "there is no archive in archive")
    once()
    local timeline = ("archive/%s/ --key-file key"):format(store:timelines()[1].name)
    for _, line in ipairs { "archive list %s", "restore %s new", "archive run %s --once $AT" } do
      at:fails("perilune " .. line:format(timeline), "one timeline of an archive: name the folder above it, archive/")
    end
    at:fails("perilune archive list ftp://a --unencrypted", "must be a folder or s3://")
    at:fails("perilune archive list a --key-file absent", "cannot read the key file absent")
    at:fails("env -i $(which perilune) archive list s3://b/p --unencrypted", "add --s3-endpoint URL")
    at:fails("env -i $(which perilune) archive list s3://b/p --unencrypted --s3-endpoint http://" .. at.server.address,
      "S3 needs credentials")
  end)
end)
