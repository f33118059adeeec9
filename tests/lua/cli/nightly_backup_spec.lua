--- Backups that nobody watches: which ones packaging/nightly-backup keeps, and the metric of their age.
local admin = require "admin"
local lfs = require "lfs"
local workbench = require "workbench"

describe("an unattended backup #direct", function()
  local at
  before_each(function()
    at = workbench.open("--admin", "127.0.0.1:0")
    at:ask 'CREATE Orders {"partition_key":"Id:N"}'
    at:run "mkdir all"
  end)
  after_each(function() at:close() end)

  local function night(day)
    return at:run(("KEEP=2 FLAGS=$AT '%s/packaging/nightly-backup' perilune all tables && " ..
      "mv all/2* all/1999-01-0%dT000000Z"):format(lfs.currentdir(), day))
  end

  local function days() return (at:run "ls all":gsub("1999%-01%-0(%d)%S+\n", "%1")) end

  it("never displaces the last one of a lost database", function()
    for day = 1, 3 do assert.not_matches("warning", night(day)) end
    assert.are.equal("23", days())
    at:serve "empty"
    for day = 4, 6 do assert.matches("keeping all/1999%-01%-03", night(day)) end
    assert.are.equal("356", days())
    at:run "perilune restore all/1999-01-03* restored"
    at:serve "restored"
    at:ask "DESCRIBE Orders"
  end)

  it("keeps the last one of an older release, which does not name its database", function()
    for day = 1, 2 do night(day) end
    at:run [[sed -i 's/"database":"[0-9a-f]*",//' all/*/manifest.json]]
    for day = 3, 5 do night(day) end
    assert.are.equal("245", days())
  end)

  it("shows in the metrics, and an export does not", function()
    local function last() return admin.scrape(at.server).perilune_last_backup_timestamp_seconds end
    local before = os.time()
    at:run "perilune export $AT Orders"
    assert.are.equal(0, last())
    night(1)
    assert.is_true(last() >= before and last() <= os.time())
  end)
end)
