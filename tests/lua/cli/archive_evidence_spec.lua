--- An archive counts as protection only while it can be read, whichever error its storage gives.
local archive = require "archive"
local bucket = require "bucket"
local cluster = require "cluster"
local eventually = require "eventually"
local server = require "server"
local surroundings = require "surroundings"
local workbench = require "workbench"

local YEAR_MS = 365 * 86400 * 1000
local KEY = bucket.clean_environment .. "AWS_ACCESS_KEY_ID=fixed AWS_SECRET_ACCESS_KEY=secret AWS_ENDPOINT_URL=http://"
local FAST = "--interval 10ms" -- so a commit counts as lost after 1.2 s

describe("an archive whose storage fails #direct", function()
  local at, mock, store, item_count

  local function rule(expression) at:write("rule", expression) end

  local function put()
    item_count = item_count + 1
    at:ask(('PUT Things {"Id":%d}'):format(item_count))
  end

  local function once_flags(more) return ("--once --connect %s %s %s"):format(at.server.address, FAST, more or "") end

  local function once(more) return store:run("archive run", once_flags(more)) end

  local function lag_ms() return tonumber(at:ask "STATS":match '"archive_lag_ms":(%d+)') end

  local function wait_until(what, holds) eventually(what, holds, function() return store:log() end) end

  local function wait_for_protection()
    store:wait_for_log "archived a base"
    local uptime_ms = tonumber(at:ask "STATS":match '"uptime_ms":(%d+)')
    wait_until("the lag is renewed, and small", function() -- that happens a few times a second
      return tonumber(at:ask "STATS":match '"uptime_ms":(%d+)') > uptime_ms + 600 and lag_ms() < YEAR_MS
    end)
  end

  local function last_commit() return tonumber(at:ask "ARCHIVE INFO":match '"number":(%d+)') end

  local function count_restored(more)
    local said, code = store:execute("restore", "restored --s3-retry 1ms " .. (more or ""))
    server.remove(at.folder .. "/restored")
    return code == 0 and tonumber(said:match "restored (%d+) item") or said
  end

  local function mark_time()
    local ms = archive.now_ms() + 3
    repeat until archive.now_ms() > ms + 2
    return archive.format_time(ms)
  end

  before_each(function()
    at, item_count = workbench.open(), 0
    rule ""
    mock = bucket.spawn(("node tests/lua/support/s3_mock.mjs %s 1000"):format(at.folder))
    store = archive.open(at.folder, "s3://bucket/archive", KEY .. "127.0.0.1:" .. mock.pipe:read "n")
    at:ask 'CREATE Things {"partition_key":"Id:N"}'
    put()
  end)

  after_each(function()
    store:close()
    bucket.kill(mock)
    at:close()
  end)

  it("gets a new base for a commit that stays unreadable, and lists the gap #threads", function()
    for _ = 1, 3 do once() end
    rule(('commit == %d && error(400, "SomethingNew")'):format(last_commit() - 1))
    store:start(at.server.address, FAST)
    store:wait_for_log "is unreadable, so a new base follows"
    put()
    wait_until("all is protected", function() return count_restored() == 2 and lag_ms() < YEAR_MS end)
    store:run("archive list", "", "  gap ")
    store:fails("archive verify", "--restore", "restores and passes the check")
  end)

  it("shows the lag of an overdue verification, however briefly its archiver runs", function()
    for _ = 1, 3 do once() end
    rule 'commit == 1 && error(400, "SomethingNew")'
    local due_ms = archive.now_ms() + 3700
    wait_until("the verification is overdue", function() return archive.now_ms() > due_ms end)
    store:start(at.server.address, "--interval 30ms --verify-interval 100ms")
    wait_until("the lag shows", function() return lag_ms() > YEAR_MS end)
    assert.not_matches("a new base follows", store:log())
    rule ""
    wait_until("the lag ends", function() return lag_ms() < YEAR_MS end)
  end)

  it("does not trust a verification in the future, even when that time has come", function()
    local clock = at.folder .. "/clock"
    surroundings.set_clock(clock, 600)
    store.environment = store.environment .. " " .. surroundings.environment(clock)
    for _ = 1, 3 do once() end
    rule 'commit == 1 && error(400, "SomethingNew")'
    for _, ahead_s in ipairs { 0, 600 } do
      surroundings.set_clock(clock, ahead_s)
      local archiver = store:start(at.server.address, "--interval 500ms")
      for _ = 1, 3 do
        local before = last_commit()
        put()
        wait_until("a commit follows", function() return last_commit() > before end)
      end
      wait_until("the lag shows", function() return lag_ms() > YEAR_MS end)
      assert.not_matches("a new base follows", store:log())
      store:stop(archiver, "KILL")
    end
    rule ""
    store:start(at.server.address)
    wait_until("the lag ends", function() return lag_ms() < YEAR_MS end)
  end)

  it("keeps its base if a failure passes", function()
    for _ = 1, 2 do once() end
    rule 'commit == 1 && tries == 1 && error(403, "AccessDenied")'
    local said = once "--interval 100ms"
    assert.matches("did not verify the archive", said)
    assert.not_matches("archived a base", said)
  end)

  it("keeps showing the lag, and doubles the pause, while no base can be read #threads", function()
    store:start(at.server.address, FAST)
    wait_for_protection()
    rule 'kind == "GET" && error(403, "InvalidObjectState")'
    wait_until("the lag shows", function() return lag_ms() > YEAR_MS end)
    wait_until("the third base is lost", function()
      assert.is_true(lag_ms() > YEAR_MS)
      return store:log():find "waits for 1 s.*waits for 2 s"
    end)
    rule ""
    put()
    wait_until("all is protected", function() return lag_ms() < YEAR_MS and count_restored() == 2 end)
  end)

  it("shows the lag, but gets no base, while it cannot be listed", function()
    store:start(at.server.address, FAST .. " --verify-interval 100ms")
    wait_for_protection()
    rule 'kind == "LIST" && error(403, "AccessDenied")'
    wait_until("the lag shows", function() return lag_ms() > YEAR_MS end)
    rule ""
    wait_until("the lag ends", function() return lag_ms() < YEAR_MS end)
    assert.are.equal(1, store:timelines()[1].bases)
  end)

  it("is healed by --once, which fails if the new base is unreadable too", function()
    for _ = 1, 2 do once() end
    rule 'commit == 1 && error(403, "InvalidObjectState")'
    assert.matches("archived a base", once())
    assert.are.equal(1, count_restored())
    once()
    rule(('kind == "GET" && commit != %d && error(403, "InvalidObjectState")'):format(last_commit()))
    store:fails("archive run", once_flags(), "no write is protected")
    wait_until("the lag shows", function() return lag_ms() > YEAR_MS end)
  end)

  it("restores and lists the times before many unreadable commits", function()
    once()
    put()
    local early = mark_time()
    once()
    local good = last_commit()
    for _ = 1, 20 do
      put()
      once()
    end
    rule(('commit > %d && error(400, "KMS.DisabledException")'):format(good))
    assert.are.equal(2, count_restored("--at " .. early))
    assert.matches("KMS.DisabledException", count_restored())
    store:fails("archive list", "", "cannot be read after commit " .. good)
  end)

  it("gets a new timeline for an unreadable newest commit, but not if all are unreadable", function()
    for _ = 1, 2 do once() end
    rule 'kind == "GET" && error(403, "AccessDenied")'
    store:fails("archive run", "--connect " .. at.server.address, "403 AccessDenied")
    rule(('commit == %d && error(403, "AccessDenied")'):format(last_commit()))
    store:start(at.server.address, FAST)
    store:wait_for_log "began a new timeline"
  end)

  it("starts the lag before it is first reached, and changes nothing else", function()
    local info, environment = at:ask "ARCHIVE INFO", store.environment
    rule 'error(403, "AccessDenied")'
    store:fails("archive run", once_flags(), "403")
    local uptime_ms = tonumber(at:ask "STATS":match '"uptime_ms":(%d+)')
    wait_until("a lag would show", function()
      return tonumber(at:ask "STATS":match '"uptime_ms":(%d+)') > uptime_ms + 800
    end)
    assert.are.equal(0, lag_ms())

    store.environment = KEY .. cluster.free_address()
    store:start(at.server.address)
    wait_until("the lag grows", function() return lag_ms() > 0 end)
    assert.are.equal(info, at:ask "ARCHIVE INFO")
    assert.matches('"archive_kept_bytes":0', at:ask "STATS")
    store:close()
    at:ask "ARCHIVE OFF"
    wait_until("the lag ends", function() return lag_ms() == 0 end)

    at:ask "ARCHIVE ANNOUNCE"
    store.environment = environment
    rule ""
    once()
    assert.are.equal(1, count_restored())
  end)

  it("is pruned while it is full", function()
    for _ = 1, 4 do once "--new-base" end
    rule 'kind == "PUT" && error(403, "QuotaExceeded")'
    store:fails("archive prune", "--keep-days 0", "count as missing until a prune can upload")
    assert.are.equal(1, count_restored())
    rule 'kind == "PUT" && tries == 1 && error(400, "XMinioAdminBucketQuotaExceeded")'
    store:run("archive prune", "--keep-days 0")
    store:run "archive verify"
    assert.are.equal(2, store:timelines()[1].bases)
  end)

  it("is pruned by its archiver while no upload succeeds #long", function()
    for _ = 1, 4 do once "--new-base" end
    rule 'kind == "PUT" && commit && error(507, "XMinioStorageFull")'
    store:start(at.server.address, FAST .. " --keep-days 0")
    store:wait_for_log "count as missing until a prune can upload"
    at:run "test ! -e archive/*/00000000000000000001"
  end)

  it("has a warning for a lifecycle rule, once", function()
    assert.not_matches("lifecycle", once())
    rule [[kind == "PUT" && commit &&
      { headers: { ...normal().headers, "x-amz-expiration": 'expiry-date="Friday", rule-id="tidy-up"' } }]]
    local archiver = store:start(at.server.address)
    store:wait_for_log 'rule-id="tidy-up"'
    put()
    store:stop(archiver)
    assert.are.equal(1, select(2, store:log():gsub("a lifecycle rule will delete the archive", "")))
  end)
end)
