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
end)
