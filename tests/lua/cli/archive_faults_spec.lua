--- An archive must restore whenever it looks healthy: it heals itself, and copies and mirrors cannot harm it.
local archive = require "archive"
local bucket = require "bucket"
local eventually = require "eventually"
local server = require "server"
local surroundings = require "surroundings"
local workbench = require "workbench"

local MONTH_S = 30 * 86400
local at, store, other, written_ms -- the true time after each write, by its Id

local function put()
  at:ask(('PUT Things {"Id":%d,"V":"value-%d-"}'):format(#written_ms + 1, #written_ms + 1))
  written_ms[#written_ms + 1] = archive.now_ms()
end

local function flags_of_once(bench) return "--once --interval 100ms --connect " .. (bench or at).server.address end

local function once(more) return store:run("archive run", flags_of_once() .. " " .. (more or "")) end

local function timeline() return at:ask "ARCHIVE INFO":match '"destination":"[^"]*/([^"/]*)"' end

local function last_commit() return tonumber(at:ask "ARCHIVE INFO":match '"number":(%d+)') end

local function object(number) return ("archive/%s/%020d"):format(timeline(), number) end

local function lag_ms() return tonumber(at:ask "STATS":match '"archive_lag_ms":(%d+)') end

local function flip(path, offset)
  local file <close> = assert(io.open(at.folder .. "/" .. path, "r+b"))
  file:seek("set", offset)
  local byte = file:read(1):byte()
  file:seek("set", offset)
  file:write(string.char(byte ~ 1))
end

--- The number of items in a restore of the database's own timeline. 0 if that fails.
local function count_restored(more)
  local said, code = store:execute("restore", ("restored --timeline %s %s"):format(timeline(), more or ""))
  server.remove(at.folder .. "/restored")
  return code == 0 and tonumber(said:match "restored (%d+) item") or 0, said
end

local function wait_until_protected()
  eventually("all writes are restorable", function()
    local count, said = count_restored()
    return count == #written_ms, said
  end, function() return store:log() end)
end

local function mark_time()
  local ms = archive.now_ms() + 3
  repeat until archive.now_ms() > ms + 2
  return archive.format_time(ms)
end

local function restart(ahead_s, program)
  local clock = at.folder .. "/clock"
  at:stop()
  surroundings.set_clock(clock, ahead_s)
  at.server = assert(server.start_by(("echo $$; exec env %s %s serve --listen %s --http off --data %s/data 2>%s/log")
    :format(surroundings.environment(clock), program or server.program, at.server.address, at.folder, at.folder)))
end

--- Serve a snapshot of the running server as `other`, and delete an item there.
local function start_copy()
  if other then other:stop() end
  server.pause(at.server.pid)
  at:run("rm -rf copy && mkdir copy && cp -a data copy/; kill -CONT " .. at.server.pid)
  other = setmetatable({ folder = at.folder .. "/copy" }, workbench)
  other:serve "data"
  other:ask 'DEL Things {"Id":1}'
end

--- Change the first letter of a text in the journal, if that still has it.
local function flip_in_journal(text)
  local path, offset = at:execute(("grep -raboH %s data/journal"):format(text)):match "^(.-):(%d+)"
  if path then flip(path, tonumber(offset)) end
end

--- Returns a function that undoes it, because a server does not start with a damaged journal.
local function damage_journal()
  put()
  local id = #written_ms
  flip_in_journal(("value-%d-"):format(id))
  return function() flip_in_journal(("walue-%d-"):format(id)) end
end

local function exit_code_of(archiver)
  store.running[archiver] = nil
  at:run("kill -TERM " .. archiver.pid)
  return select(3, archiver.pipe:close())
end

describe("an archive #direct", function()
  before_each(function()
    at, other, written_ms = workbench.open(), nil, {}
    store = archive.open(at.folder)
    at:ask 'CREATE Things {"partition_key":"Id:N"}'
    put()
  end)

  after_each(function()
    store:close()
    if other then other:stop() end
    at:close()
  end)

  it("gets a new base after damage in any part of a commit, and lists the gap until that is repaired", function()
    once()
    for _, offset in ipairs { 4, 20, 100 } do -- the version, the salt, the content
      put()
      once()
      local victim = object(last_commit())
      once()
      flip(victim, offset)
      assert.matches("the archive has a gap.*archived a base", once())
      assert.are.equal(#written_ms, (count_restored()))
      store:run("archive list", "", "  gap ")
      flip(victim, offset)
      assert.are.equal(1, #store:timelines()[1].windows)
    end
  end)

  it("has a lag that covers every write until its first base is complete", function()
    at:ask("ARCHIVE START 0 " .. at.folder .. "/elsewhere")
    eventually("the lag covers all writes", function() return lag_ms() > MONTH_S * 1000 end)
    at:ask "ARCHIVE OFF"
    store:start(at.server.address)
    wait_until_protected()
    eventually("the lag is small", function() return lag_ms() < 60000 end)
  end)

  it("notices that it was emptied while the database is idle #threads", function()
    store:start(at.server.address)
    wait_until_protected()
    at:run "rm archive/*/*"
    store:wait_for_log "the archive has a gap"
    wait_until_protected()
    store:close()
    at:run "rm archive/*/*"
    assert.matches("the archive has a gap", once())
    assert.are.equal(at:items "Things", store:restored "Things") -- the empty folder is no timeline
  end)

  it("keeps its timeline and reports a gap if the journal is damaged", function()
    once()
    damage_journal()
    assert.matches("the archive has a gap", once())
    assert.are.equal(at:items "Things", store:restored "Things")
    store:run("archive verify", "", "  gap ")
  end)

  it("restores the times before damaged newest commits, but never calls them the latest", function()
    once()
    local early = mark_time()
    once()
    local good = last_commit()
    put()
    local late = mark_time()
    for _ = 1, 2 do once() end
    for number = good + 1, last_commit() do flip(object(number), 100) end
    assert.are.equal(1, (count_restored("--at " .. early)))
    for _, time in ipairs { late, "latest" } do store:fails("restore", "new --at " .. time, "is damaged") end
    assert.matches("still restorable 2.*  host .*  commit +" .. good .. " stored at 2",
      store:fails("archive list", "--commits", "is damaged"))
  end)

  it("gives a copy of the database its own timeline, and keeps the original's after a restart", function()
    once()
    local name = timeline()
    start_copy()
    store:run("archive run", flags_of_once(other), "this database is a copy")
    restart(0)
    once()
    assert.are.same({ name, 1 }, { timeline(), (count_restored()) })
  end)

  it("takes --once through another path while its archiver runs", function()
    local archiver = store:start(at.server.address, "--interval 1h")
    store:wait_for_log "archived a base"
    at:run(("mkdir mount && ln -s ../archive/%s mount/"):format(timeline()))
    for count = 2, 3 do
      put()
      archive.open(at.folder, "mount"):run("archive run", flags_of_once(), "another path")
      assert.are.equal(count, (count_restored()))
    end
    put()
    store:stop(archiver)
    assert.are.same({ 1, 4 }, { #store:timelines(), (count_restored()) })
  end)

  it("begins a timeline if the newest header is damaged, but not for a wrong key", function()
    once()
    for _, offset in ipairs { 4, 5, 20, 45 } do -- the version, the encryption flag, the salt, the key check
      flip(object(last_commit()), offset)
      assert.matches("the newest commit of the last one is damaged", once())
      assert.are.equal(1, (count_restored()))
    end
    at:run "mv key old && perilune secret key && cat old >>key"
    once()
    at:run "mv old key"
    store:fails("archive run", flags_of_once(), "wrong key")
  end)

  it("keeps the original restorable after a clone with the same inode has taken its timeline", function()
    once()
    local name, before = timeline(), last_commit()
    at:stop()
    at:run "cp -a data original"
    restart(0)
    at:ask 'DEL Things {"Id":1}'
    once()
    at:stop()
    at:run "rm -r data/* && cp -a original/. data"
    restart(0)
    put()
    assert.matches("began a new timeline", once())
    assert.are.equal(2, (count_restored()))
    store:run("restore", ("early --timeline %s --commit %d"):format(name, before), "restored 1 item")
  end)

  it("refuses a mirror, but continues after it was moved", function()
    local archiver, mirror = store:start(at.server.address, "--interval 2s"), archive.open(at.folder, "mirror")
    store:wait_for_log "archived a base"
    at:run "cp -a archive mirror"
    at:run "cp -a archive current"
    archive.open(at.folder, "current"):run("archive run", flags_of_once(), "may be a mirror")
    at:run("test -e " .. object(last_commit()))
    put()
    store:stop(archiver)
    mirror:fails("archive run", flags_of_once(), "without its newest commit")
    once()
    at:run "rm -r mirror && mv archive mirror"
    put()
    mirror:run("archive run", flags_of_once())
    assert.are.equal(at:items "Things", mirror:restored "Things")
  end)

  it("uploads the last writes when it is stopped, and says so if it cannot", function()
    local archiver = store:start(at.server.address, "--interval 1h")
    store:wait_for_log "archived a base"
    put()
    store:stop(archiver)
    assert.are.equal(2, (count_restored()))
    at:run "rm archiver.log"
    archiver = store:start(at.server.address)
    store:wait_for_log "archiving"
    at:stop()
    assert.are.equal(1, exit_code_of(archiver))
    assert.matches("stopped without the last writes", store:log())
  end)

  it("ends its last upload at a time limit #long", function()
    local archiver = store:start(at.server.address)
    store:wait_for_log "archived a base"
    at:run "mv archive away"
    put()
    assert.are.equal(1, exit_code_of(archiver))
    assert.matches("stopped without the last writes", store:log())
  end)

  it("follows its key file, unless that is unreadable #threads", function()
    store:start(at.server.address)
    wait_until_protected()
    at:run "mv key old"
    store:wait_for_log "kept the old keys"
    at:run "perilune secret new && mv new key"
    wait_until_protected() -- by a base that needs only the new key
  end)

  it("gets a new base after many commits", function()
    once()
    for _ = 1, 3 do assert.not_matches("archived a base", once()) end
    assert.matches("archived a base", once "--base-commits 3")
  end)

  it("refuses only the times of a start with an old clock", function()
    once()
    local early = mark_time()
    put()
    restart(-MONTH_S)
    local during = mark_time()
    put()
    once()
    restart(0)
    once()
    local count, said = count_restored("--at " .. early)
    assert.are.equal(1, count, said)
    assert.matches("warning: a clock of the database was later set back", said)
    store:fails("restore", "new --at " .. during, "was in doubt")
    assert.are.equal(3, (count_restored()))
  end)

  it("is missed by a restored database, unless it was turned off", function()
    once()
    store:run("restore", "new")
    at:serve "new"
    eventually("the lag grows", function() return lag_ms() > 0 end)
    at:ask "ARCHIVE OFF"
    eventually("the lag ends", function() return lag_ms() == 0 end)
    at:run "perilune backup $AT saved && perilune restore saved newer"
    at:serve "newer"
    eventually("a lag would show", function() return tonumber(at:ask "STATS":match '"uptime_ms":(%d+)') > 1500 end)
    assert.are.equal(0, lag_ms())
    once()
    assert.are.equal(1, (count_restored()))
  end)

  local previous = os.getenv "PL_PREVIOUS"
  if previous then
    local function old_once() at:run(("%s archive run %s %s"):format(previous, store.words, flags_of_once())) end

    it("continues a timeline of the previous release, which can still read it #long #upgrade", function()
      at:stop()
      at:run "rm -r data"
      restart(0, previous)
      at:ask 'CREATE Things {"partition_key":"Id:N"}'
      written_ms = {}
      put()
      old_once()
      local early = mark_time()
      for _, step in ipairs { old_once, once, function() restart(0) end, old_once, once } do
        put()
        step()
      end
      assert.are.same({ 1, 1 }, { #store:timelines(), store:timelines()[1].bases })
      assert.are.same({ 1, 6 }, { count_restored("--at " .. early), (count_restored()) })
      at:run(("%s restore %s back"):format(previous, store.words), "restored 6 items")
    end)

    it("runs against a server of the previous release #long #upgrade", function()
      at:stop()
      at:run "rm -r data"
      restart(0, previous)
      at:ask 'CREATE Things {"partition_key":"Id:N"}'
      written_ms = {}
      local archiver = store:start(at.server.address)
      store:wait_for_log "archived a base"
      put()
      wait_until_protected()
      assert.not_matches(" error ", store:log())
      restart(0)
      put()
      store:stop(archiver)
      assert.are.same({ 1, 2 }, { #store:timelines(), (count_restored()) })
    end)

    it("stays complete if the previous release archives compressed items and a unique index #long #upgrade", function()
      local address, member = at.server.address, 'PUT Staff {"Org":"acme","Id":%d,"Mail":"ada@example.org"}'
      store.archiver = previous
      local archiver = store:start(address)
      store:wait_for_log "archived a base"
      at:serve("data", "--listen", address, "--compress", "on")
      at:ask('CREATE Staff {"partition_key":"Org:S","sort_key":"Id:N",' ..
        '"indexes":{"ByMail":{"sort_key":"Mail:S","unique":true}}}')
      at:ask(member:format(1))
      at:write_rows("rows.jsonl", 5000, ("much the same "):rep(20))
      at:run "perilune import $AT Things rows.jsonl"
      at:ask "CHECK" -- It makes a checkpoint, which compresses the items.
      assert.is_true(tonumber(at:ask "STATS":match '"compression_ratio":([%d.]+)') > 2)
      store:stop(archiver)
      old_once()
      local items = at:items "Things"

      local function expect_everything(directory)
        store:run("restore", directory)
        other = setmetatable({ folder = at.folder }, workbench)
        other:serve(directory)
        assert(other:items "Things" == items, "the items differ")
        other:fails("perilune shell $AT -c " .. server.quote(member:format(2)), "the unique index ByMail")
        other:stop()
      end
      assert.are.equal(1, store:timelines()[1].bases)
      expect_everything "from-changes"

      local last_change = last_commit()
      archiver = store:start(address, "--base-interval 300ms --keep-days 0")
      eventually("the changes are pruned", function()
        local listed = store:timelines()[1]
        return listed and listed.first and listed.first > last_change
      end, function() return store:log() end)
      store:stop(archiver)
      expect_everything "from-a-base"
    end)
  end

  local seed = tonumber(os.getenv "PL_SEED") or os.time()

  --- A reply of the mock bucket that is not the object, with a random status, body and headers.
  local function random_reply()
    local function any(list) return list[math.random(#list)] end
    local function word()
      local letters = {}
      for i = 1, math.random(12) do letters[i] = string.char(math.random(97, 122)) end
      return table.concat(letters)
    end
    local code = any { word(), word(), "AccessDenied", "InvalidObjectState", "SlowDownRead", "KMS.DisabledException" }
    local body = any { "", word(), "<html>" .. word(), ("<Error><Code>%s</Code></Error>"):format(code), "{}" }
    local status = any { math.random(200, 599), math.random(400, 416), math.random(500, 511) }
    return ('({ status: %d, body: %q, headers: { %s } })'):format(status, body, any { "", '"x-amz-request-id": "1"' })
  end

  --- `root` comes before the names of the archive and its mirror. Each of `refusals` is a reply of the mock bucket.
  local function mix_faults(root, refusals)
    local archiver, history = nil, {}
    local function start() archiver = archiver or store:start(at.server.address, "--verify-interval 500ms") end
    local function kill()
      store:close()
      archiver = nil
    end
    local function heal()
      start()
      put()
      wait_until_protected()
    end
    local function count_gaps() return select(2, store:log():gsub("the archive has a gap", "")) end

    --- Damage in the storage counts from when the archiver has had its time to notice it.
    local function in_storage(damage)
      return function()
        heal()
        local count, before = count_gaps(), last_commit()
        for _ = 1, 2 do heal() end
        damage(object(before + 1))
        eventually("the damage is noticed", function() return count_gaps() > count or count_restored() > 0 end)
        -- The archiver reports within a round. It dies then, whether its new base is complete or not.
        eventually("it is reported", function() return lag_ms() > MONTH_S * 1000 or count_restored() > 0 end)
        kill()
      end
    end

    local faults = {
      { "a dead archiver", kill },
      { "an orderly stop", function()
        heal()
        put()
        store:stop(archiver)
        archiver = nil
        assert.are.equal(#written_ms, (count_restored()))
      end },
      { "a clock that was ahead", function()
        restart(MONTH_S)
        heal()
        restart(0)
        heal()
        kill()
      end },
      { "a clock that is behind", function() restart(-MONTH_S) end },
      { "a damaged journal", function()
        heal()
        kill()
        local undo = damage_journal()
        start()
        return function()
          heal()
          undo()
        end
      end },
      { "a damaged commit", in_storage(function(path) flip(path, math.random(0, 100)) end) },
      { "a missing commit", in_storage(function(path) at:run("rm " .. path) end) },
      { "an emptied storage", in_storage(function() at:run "rm archive/*/*" end) },
      { "a copy of the server", function()
        heal()
        start_copy()
        store:run("archive run", flags_of_once(other), "began a new timeline")
      end },
      { "a stale mirror", function()
        heal()
        at:run "rm -rf mirror && mkdir mirror && cd archive && cp --parents */* ../mirror"
        for _ = 1, 2 do heal() end
        archive.open(at.folder, root .. "mirror", store.environment)
          :fails("archive run", flags_of_once(), "the database is archived to")
      end },
      { "a new key", function() at:run "perilune secret new && cat key >>new && mv new key" end },
    }
    if root == "" then
      table.insert(faults, { "a folder that was away", function()
        heal()
        at:run "mv archive away && : >archiver.log"
        put()
        store:wait_for_log "cannot archive"
        kill()
        at:run "mv -T away archive"
      end })
    end
    for _, refusal in ipairs(refusals) do
      table.insert(faults, { "uploads that get " .. refusal, function()
        heal()
        at:write("rule", 'kind == "PUT" && commit && ' .. refusal)
        put()
        return function() at:write("rule", "") end
      end })
    end

    math.randomseed(seed)
    for _, requests in ipairs(root == "" and {} or { "commit == %d", "commit == %d", "commit", 'kind == "LIST"' }) do
      local reply = random_reply()
      table.insert(faults, { ("reads of `%s` that get %s"):format(requests, reply), function()
        kill()
        archiver = store:start(at.server.address, "--verify-interval 500ms --interval 20ms")
        heal()
        -- The newest base needs both its own last commit and all later ones.
        local victim = last_commit()
        heal()
        at:write("rule", ('kind != "PUT" && %s && %s'):format(requests:format(victim), reply))
        put()
        eventually("an alert fires, or all is restorable, after " .. reply, function()
          local count, said = count_restored "--s3-retry 1ms"
          return count == #written_ms or lag_ms() > MONTH_S * 1000, said
        end, function() return store:log() end)
        return function()
          at:write("rule", "")
          heal()
          eventually("the alert ends", function() return lag_ms() < 60000 end, function() return store:log() end)
          kill()
        end
      end })
    end
    heal()
    while #faults > 0 do
      local name, fault = table.unpack(table.remove(faults, math.random(#faults)))
      history[#history + 1] = name
      local undo = fault()
      put()
      -- The metric is renewed a few times a second, so wait for a value that was computed after `asked_ms`.
      os.execute "exec sleep 0.3"
      local asked_ms, lag = archive.now_ms(), lag_ms()
      for _ = 1, 2 do
        lag = eventually("the lag is renewed after " .. name, function()
          local now = lag_ms()
          -- After a gap it counts from 1970 to the newest stamp, which stands still while the clock is behind.
          return (now ~= lag or now > asked_ms / 2) and now, now
        end)
      end
      local count, said = count_restored "--s3-retry 1ms"
      assert(count == #written_ms or written_ms[count + 1] >= asked_ms - lag,
        ("%d of %d writes, with a lag of %d ms, after %s\n%s%s")
          :format(count, #written_ms, lag, table.concat(history, ", "), said, store:log()))
      if undo then undo() end
    end
    heal()
    assert.are.equal(at:items "Things", store:restored("Things", "--timeline " .. timeline()))
  end

  describe("has every write that is older than its lag, after random faults #long (PL_SEED=" .. seed .. ")", function()
    it("in a folder", function() mix_faults("", {}) end)

    it("in a bucket", function()
      at:write("rule", "")
      local mock = bucket.spawn(("node tests/lua/support/s3_mock.mjs %s 1000"):format(at.folder))
      finally(function() bucket.kill(mock) end)
      store = archive.open(at.folder, "s3://bucket/archive", bucket.clean_environment ..
        "AWS_ACCESS_KEY_ID=fixed AWS_SECRET_ACCESS_KEY=secret AWS_ENDPOINT_URL=http://127.0.0.1:" .. mock.pipe:read "n")
      mix_faults("s3://bucket/", { "page(200)", "({ status: 202 })", 'error(503, "SlowDown")', '"drop"' })
    end)
  end)
end)
