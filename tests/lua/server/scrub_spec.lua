--- A single server finds damage in data that nobody reads.
local line_client = require "line_client"
local store = require "store"
local workbench = require "workbench"

local at, client

local function serve(...)
  at:serve("data", ...)
  client = line_client.connect(at.server.address)
end

local function is_damaged() return client:ask("STATS"):match '"damaged":(%a+)' == "true" end

local function has_scrubbed()
  local stats = client:ask "STATS"
  return tonumber(stats:match '"scrub_age_ms":(%d+)') < tonumber(stats:match '"uptime_ms":(%d+)') - 900
end

describe("the scrub of a single server #direct", function()
  before_each(function()
    at = workbench.open()
    serve()
    at:ask 'CREATE Notes {"partition_key":"K:N"}'
    assert.is_nil(store.each(client, 1, 50, function(k) return ('PUT Notes {"K":%d,"T":"note %d."}'):format(k, k) end))
    serve("--scrub-every-s", "1")
  end)

  after_each(function() at:close() end)

  it("reports a damaged item, and leaves writes and the next start alone", function()
    store.await(client, "a scrub has ended", has_scrubbed)
    assert.is_false(is_damaged())
    store.spoil(at.folder .. "/data", "note 25.")
    store.await(client, "the damage is logged", function() return at:read("log"):find "the store is damaged" end)
    assert.is_true(is_damaged())
    assert.are.equal("OK", client:ask 'PUT Notes {"K":51}')

    -- As after a passing read error: with the right bytes back, nothing remembers the finding.
    at:run [[at=$(grep -abo '?ote 25[.]' data/data/0.mdb | cut -d: -f1)
      for each in $at; do printf n | dd of=data/data/0.mdb bs=1 seek=$each conv=notrunc; done]]
    serve()
    assert.is_false(is_damaged())
    assert.are.equal(51, store.count(client, "Notes"))
  end)

  local function expect_lasting_damage()
    local since_ms = store.stat(client, "uptime_ms")
    store.await(client, "further scrubs have ended", function()
      assert.is_true(is_damaged())
      return store.stat(client, "uptime_ms") - store.stat(client, "scrub_age_ms") > since_ms + 1500
    end)
  end

  it("goes on after a finding, clears it when the table is dropped, and reports the next one", function()
    store.spoil(at.folder .. "/data", "note 25.")
    store.await(client, "the damage is found", is_damaged)
    expect_lasting_damage()
    assert.are.equal("OK", client:ask "DROP Notes")
    store.await(client, "the end is logged", function() return at:read("log"):find "found no more damage" end)
    assert.is_false(is_damaged())

    at:ask 'CREATE Others {"partition_key":"K:N"}'
    at:ask 'PUT Others {"K":1,"T":"the next one"}'
    assert(store.is_sound(client))
    store.spoil(at.folder .. "/data", "the next one")
    store.await(client, "it is logged", function() return at:read("log"):find "no more damage.*store is damaged" end)
    assert.is_true(is_damaged())
  end)

  it("keeps a finding in a sorted run until the bytes are right again #long", function()
    serve("--scrub-every-s", "1", "--runs-after-bytes", "4096")
    store.await(client, "the store has a run", function()
      at:ask 'PUT Notes {"K":0}'
      return store.is_sound(client) and (store.stat(client, "sorted_runs") or 0) > 0 and
        store.stat(client, "unmerged_bytes") == 0
    end)
    local file <close> = assert(io.open(at.folder .. "/" .. at:run("ls -S data/data/*-piece-*"):match "%S+", "r+b"))
    local function flip_last_byte()
      file:seek("end", -1)
      local byte = file:read(1):byte()
      file:seek("end", -1)
      file:write(string.char(byte ~ 1)):flush()
    end
    flip_last_byte()
    assert.is_false((store.is_sound(client)))
    expect_lasting_damage()
    flip_last_byte()
    store.await(client, "the finding is cleared", function() return not is_damaged() end)
  end)
end)
