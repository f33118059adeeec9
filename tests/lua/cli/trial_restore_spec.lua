local archive = require "archive"
local workbench = require "workbench"

describe("perilune archive verify --restore #direct", function()
  local at, store

  local function once(more)
    store:run("archive run", ("--once --connect %s %s"):format(at.server.address, more or ""))
  end

  local function verify(code, sentence, more)
    local said = store:expect(code, "archive verify", "--restore " .. (more or ""), sentence)
    assert.are.equal("", at:run "ls -A scratch")
    return said
  end

  local function damage_first_commit()
    at:run(("truncate -s -1 archive/%s/%020d"):format(store:timelines()[1].name, 1))
  end

  before_each(function()
    at = workbench.open()
    at:run "mkdir scratch tables"
    at:write("tables/things.lua", [[return { table = "Things", partition_key = "Id:N", ttl = "Until",
      stream = "new_image", triggers = { tell = { run = function() print "the trigger has run" end } } }]])
    at:serve("data", "--scripts", at.folder .. "/tables", "--hold", "yes")
    at:ask 'PUT Things {"Id":1}'
    at:ask(('PUT Things {"Id":2,"Until":%d}'):format(os.time() - 60))
    store = archive.open(at.folder, nil, "TMPDIR=scratch")
    once()
  end)

  after_each(function() at:close() end)

  it("restores, checks and cleans up, and runs no trigger", function()
    local said = verify(0, "restores and passes the check")
    assert.is_truthy(said:find "restored 2 items", said)
    assert.is_nil(said:find "the trigger has run")
    assert.is_nil(said:find("--hold", 1, true), said)
    store.environment = "TMPDIR=absent"
    verify(1, "absent")
  end)

  it("fails after damage, and says whether the newest state restores", function()
    once()
    damage_first_commit()
    assert.is_nil(verify(1, "is damaged"):find "passes the check")
    once "--new-base"
    assert.is_truthy(store:execute("archive verify", "--restore"):find "passes the check")
  end)

  it("tries every timeline, or the one that is named", function()
    local damaged = store:timelines()[1].name
    damage_first_commit()
    at:ask "ARCHIVE OFF"
    once()
    local intact = verify(1, "1 of 2 timelines do not restore"):match "the timeline (%S+) restores"
    verify(0, "passes the check", "--timeline " .. intact)
    verify(1, "is damaged", "--timeline " .. damaged)
  end)
end)
