--- `perilune restore --at`, and the verb RECOVERY.
local eventually = require "eventually"
local polling = require "polling"
local workbench = require "workbench"

local RESTORE = "perilune restore $AT --table Things "

describe("recovery", function()
  local at, then_ms
  local FIRST = '{"Id":1,"V":"first"}'

  local function latest_ms() return tonumber(at:ask "DESCRIBE Things":match '"latest_ms":(%d+)') end

  local function refusal(request)
    return at:fails(("perilune shell $AT -c '%s'"):format(request), "ERR ")
  end

  setup(function()
    at = workbench.open()
    at:ask 'CREATE Plain {"partition_key":"Id:N"}'
    at:ask('CREATE Things {"partition_key":"Id:N","recovery_days":1}\nPUT Things ' .. FIRST)
    at:run "sleep 0.05"
    then_ms = tonumber(at:run "date +%s%3N")
    at:run "sleep 0.05"
    at:ask 'PUT Things {"Id":1,"V":"second"}\nPUT Things {"Id":2}'
    eventually("that time can be restored", function() return latest_ms() >= then_ms end)
  end)
  teardown(function() at:close() end)

  local function written(form, offset_s)
    return os.date("!" .. form:format(then_ms % 1000):gsub("#", "%%"), then_ms // 1000 + offset_s)
  end

  it("restores a time in each form", function()
    local utc = written("#FT#T.%03dZ", 0)
    local forms = { utc, written("#F #T.%03d UTC", 0), written("#FT#T.%03d999+05:30", 19800),
      written("#FT#T.%03d-0800", -28800), written("#FT#T.%03d+01", 3600) }
    for i, time in ipairs(forms) do
      local said = at:run(RESTORE .. ("--at '%s' --as Then%d"):format(time, i), "restored 1 item to Then" .. i)
      assert.is_truthy(said:find("Things had at " .. utc, 1, true), said)
      assert.are.equal(FIRST, at:items("Then" .. i))
    end
    at:fails(RESTORE .. "--at 1s --as Then1", "was already restored from Things as of " .. utc)
    at:run(RESTORE .. "--at latest --as Latest", "restored 2 items to Latest")
    assert.are.equal(at:items "Things", at:items "Latest")
  end)

  it("explains what is wrong with the command", function()
    for _, time in ipairs { "yesterday", "2026-01-31T12:00:00", "2026-01-31", "10", "10w",
      "2026-01-31T12:00:00+25:00", "2026-01-31T12:00:00.Z", "2026-01-31T12:00+01:", "2026-01-31T12:00.5Z" } do
      at:expect(2, RESTORE .. "--as New --at " .. time, "expected a time after --at")
    end
    at:expect(2, RESTORE .. "--as New --at 2026-02-30T12:00:00Z", "does not exist")
    at:expect(2, RESTORE .. "--as New --at 999999999d", "before 1970")
    at:fails(RESTORE .. "--as New --at 2001-01-31T12:00Z", "can be restored to times from")
    at:expect(2, RESTORE .. "--at latest", "--at needs --table and --as")
    at:expect(2, RESTORE .. "--at latest --as New folder", "takes no FOLDER")
    at:expect(2, "perilune restore --data data --table Things --at latest --as New", "needs a running server")
    at:fails(RESTORE .. "--at 2h --as New", "the table Things can be restored to times from ")
    at:fails(RESTORE .. "--at latest --as Plain", "the table Plain already exists")
    at:fails("perilune restore $AT --table Plain --at latest --as New", "recovery")
    assert.matches("ResourceNotFoundException", refusal "DESCRIBE New")
  end)

  it("makes, lists, restores and deletes a backup, but only under its table's name", function()
    local id = at:ask "RECOVERY BACKUP Things nightly":match '^OK {"backup":(%d+)}'
    assert.matches('"id":' .. id .. ',"name":"nightly","table":"Things"', at:ask "RECOVERY LIST")
    assert.are.equal('OK {"backups":[]}\n', at:ask "RECOVERY LIST Plain")
    assert.matches("ResourceNotFoundException.*Thigns", refusal "RECOVERY LIST Thigns")
    assert.matches("BackupNotFoundException", refusal("RECOVERY DELETE Plain " .. id))
    assert.matches("BackupNotFoundException", refusal("RECOVERY RESTORE Plain AS Copy BACKUP " .. id))
    at:ask("RECOVERY RESTORE Things AS Copy BACKUP " .. id)
    for _ in polling() do
      if not at:ask "DESCRIBE Copy":find "restoring" then break end
    end
    assert.are.equal(at:items "Things", at:items "Copy")
    at:ask("RECOVERY DELETE Things " .. id)
    assert.are.equal('OK {"backups":[]}\n', at:ask "RECOVERY LIST")
  end)

  it("puts a module's table back into service #direct", function()
    local own = workbench.open()
    finally(function() own:close() end)
    own:run "mkdir tables"
    own:write("tables/kept.lua", 'return { table = "Kept", partition_key = "Id:N", recovery_days = 1 }')
    own:serve("data", "--scripts", own.folder .. "/tables")
    own:ask('PUT Kept ' .. FIRST)
    local time = own:run "sleep 0.05; date +%FT%T.%3N%z; sleep 0.05":match "%S+"
    own:ask 'DEL Kept {"Id":1}'
    own:run "mv tables/kept.lua . && perilune shell $AT -c RELOAD -c 'DROP Kept'"
    own:run("perilune restore $AT --table Kept --as Kept --at " .. time)
    own:run "mv kept.lua tables && perilune shell $AT -c RELOAD"
    assert.are.equal(FIRST, own:items "Kept")
    assert.matches('"recovery_days":1', own:ask "DESCRIBE Kept")
  end)

  it("says what the verb expected", function()
    for request, expected in pairs {
      [""] = "LIST, BACKUP, DELETE or RESTORE", ["BACKUP"] = "a table's name", ["BACKUP Things"] = "a name for the",
      ["DELETE Things 0"] = "a backup's id", ["DELETE Things 4294967296"] = "a backup's id",
      ["RESTORE Things New"] = "AS and", ["RESTORE Things AS New AT noon"] = "a time in milliseconds",
      ["RESTORE Things AS New AT 99999999999999999999"] = "a time in milliseconds",
    } do
      assert.matches("RECOVERY expected " .. expected, refusal("RECOVERY " .. request), 1, true)
    end
  end)
end)
