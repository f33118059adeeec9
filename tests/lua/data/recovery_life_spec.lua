--- The history of one server through kills, drops, the end of its period, `perilune backup` and a full disk.
local admin = require "admin"
local mount = require "mount"
local polling = require "polling"
local recovery = require "recovery"
local server = require "server"
local surroundings = require "surroundings"

local DAY_S = 86400
local folder, db, disk

local function serve(name) db = recovery.serve(folder, name or "data", "--admin 127.0.0.1:0 --ttl-sweep-ms 20") end

local function set_clock(ahead_s) surroundings.set_clock(folder .. "/clock", ahead_s) end

local function create(name, days)
  db:must('CREATE %s {"partition_key":"Id:N","recovery_days":%d,"indexes":{"ByV":{"partition_key":"V:S",' ..
    '"project":"keys_only"}}}', name, days)
end

--- Put the items 1 to `count` into Things.
local function fill(count, value, padding)
  for first = 1, count, 500 do
    local last = math.min(first + 499, count)
    for id = first, last do db.client:send('PUT Things {"Id":%d,"V":"%s","W":"%s"}', id, value, padding or "") end
    for _ = first, last do assert.are.equal("OK", (db.client:reply())) end
  end
end

--- The table, and its index, must have exactly `count` items, all with this value.
local function expect(name, count, value)
  for _, source in ipairs { name, name .. "/ByV" } do
    assert.are.equal(('{"count":%d,"scanned":%d}'):format(count, count),
      db:must('COUNT %s FILTER V = "%s"', source, value))
  end
end

local function metric(name) return admin.sum(admin.scrape(db.node), "perilune_" .. name) end

describe("recovery", function()
  before_each(function()
    folder = server.new_folder()
    set_clock(0)
  end)

  after_each(function()
    if db then db:stop() end
    if disk then disk:remove() end
    db, disk = nil, nil
    server.remove(folder)
  end)

  it("resumes a restore after each kill, and shows its progress until the table is complete", function()
    local count = os.getenv "PL_QUICK" and 10000 or 40000
    serve()
    create("Things", 1)
    fill(count, "old")
    local time = db:moment "Things"
    fill(count + 100, "new")
    surroundings.delay_syncs(folder .. "/clock", 100)
    db:must(recovery.restore_request("Things", "Then", "AT " .. time))
    local progress = 0
    for _ = 1, 2 do
      local before = progress
      for _ in polling() do
        progress = db:number("DESCRIBE Then", "items")
        assert.is_true(progress >= before, "the restore began again")
        if progress > before then break end
      end
      assert.is_true(progress > before)
      assert.matches('"state":"restoring"', db:must "DESCRIBE Then")
      assert.matches("^ERR ResourceNotFound", db:ask 'GET Then {"Id":1}')
      assert.are.equal(1, db:number("STATS", "restores"))
      db.node:kill()
      db:stop()
      serve()
    end
    surroundings.delay_syncs(folder .. "/clock", 0)
    fill(1000, "newer")
    db:wait_until_active "Then"
    expect("Then", count, "old")
    assert.matches('"ok":true', db:must "CHECK")
  end)

  it("keeps a backup, and a dropped table, while a restore reads them", function()
    serve()
    db:must 'CREATE Things {"partition_key":"Id:N","indexes":{"ByV":{"partition_key":"V:S"}}}'
    fill(10000, "old")
    surroundings.delay_syncs(folder .. "/clock", 50)
    local backup = db:back_up "Things"
    db.client:send("%s\nRECOVERY DELETE Things %d\nDROP Things",
      recovery.restore_request("Things", "Saved", "BACKUP " .. backup), backup)
    for _, pattern in ipairs { "^OK", "^ERR BackupInUse", "^OK" } do assert.matches(pattern, (db.client:reply())) end
    surroundings.delay_syncs(folder .. "/clock", 0)
    db:wait_until_active "Saved"
    expect("Saved", 10000, "old")
    db:must("RECOVERY DELETE Things %d", backup)
    db:wait_for("STATS", '"backup_bytes":0')
  end)

  it("keeps a dropped table restorable for its period, and then frees its space", function()
    serve()
    create("Things", 2)
    fill(50, "old")
    local time = db:moment "Things"
    fill(60, "new")
    db:must "DROP Things"
    db.node:kill()
    db:stop()
    set_clock(DAY_S)
    serve()
    db:restore("Things", "Then", "AT " .. time)
    expect("Then", 50, "old")
    db:restore("Things", "Things", "BACKUP " .. db:find_backup "Things")
    expect("Things", 60, "new")
    local bytes = db:number("STATS", "backup_bytes")
    assert.is_true(bytes > 0)
    assert.are.equal(bytes, metric "backup_bytes")

    set_clock(2 * DAY_S + 3600)
    for _, name in ipairs { "backups", "backup_bytes", "history_bytes" } do
      db:wait_for("STATS", '"' .. name .. '":0')
    end
    expect("Things", 60, "new")
    assert.matches('"ok":true', db:must "CHECK")
  end)

  it("trims the history after its period and no sooner, and reports its size", function()
    serve()
    create("Things", 2)
    fill(100, "first", ("w"):rep(1000))
    local too_old = db:moment "Things"
    fill(100, "second", ("w"):rep(1000))
    set_clock(DAY_S)
    fill(100, "third")
    assert.are.equal(300, db:number("STATS Things", "history_records"))
    local bytes = db:number("STATS Things", "history_bytes")
    assert.is_true(bytes > 200000)
    assert.are.same({ bytes, bytes }, { db:number("STATS", "history_bytes"), metric "history_bytes" })

    set_clock(3 * DAY_S - 600)
    db:wait_for("STATS Things", '"history_records":100%D')
    assert.matches("^ERR InvalidRestoreTime", db:ask(recovery.restore_request("Things", "Then", "AT " .. too_old)))
    db:restore("Things", "Then", "AT " .. db:number("DESCRIBE Things", "earliest_ms") + 10000)
    expect("Then", 100, "second")

    set_clock(3 * DAY_S + 3600)
    db:wait_for("STATS", '"history_bytes":0')
    assert.are.equal(0, metric "history_bytes")
    expect("Things", 100, "third")
  end)

  it("keeps history and backups in `perilune backup` and `restore`", function()
    serve()
    create("Things", 1)
    fill(50, "old")
    local time = db:moment "Things"
    fill(60, "saved")
    local backup = db:back_up "Things"
    fill(70, "new")
    for _, words in ipairs {
      { "backup", folder .. "/backup", "--connect", db.node.address },
      { "restore", folder .. "/backup", folder .. "/restored" },
    } do
      local said, code = server.run(table.unpack(words))
      assert.are.equal(0, code, said)
    end
    db:stop()
    serve "restored"
    fill(80, "newer")
    db:restore("Things", "Then", "AT " .. time)
    expect("Then", 50, "old")
    db:restore("Things", "Saved", "BACKUP " .. backup)
    expect("Saved", 60, "saved")
  end)

  describe("on a full disk #long", function()
    local PADDING = ("w"):rep(30000)

    --- Each test calls this, because before_each cannot skip a test.
    local function serve_with_history()
      local why
      disk, why = mount.new("tmpfs", 640)
      if not disk then pending(why) end
      db = recovery.connect(assert(disk:serve()))
      create("Things", 1)
      db:must 'CREATE Other {"partition_key":"Id:N"}'
      for round = 1, 40 do fill(100, "old", PADDING .. round) end
      db:stop() -- Everything is now in the store, and nothing only in the journal.
      db = recovery.connect(assert(disk:serve()))
    end

    --- The first puts are still in memory when the disk is full. They need room before any delete frees some.
    local function fill_disk()
      for id = 1, 300 do db:must('PUT Other {"Id":%d,"W":"%s"}', -id, PADDING) end
      disk:fill()
      for id = 1, 20000 do
        if db:ask('PUT Other {"Id":%d,"W":"%s"}', id, PADDING):find "^ERR StorageFull" then return end
      end
      error "the disk never became full"
    end

    --- Free pages count half, and a reserve stays free. So this writes a quarter of what the history took.
    local function expect_space()
      for _, name in ipairs { "history_bytes", "backup_bytes" } do db:wait_for("STATS", '"' .. name .. '":0') end
      for id = 1, 1000 do db:wait_for(('PUT Other {"Id":%d,"W":"%s"}'):format(id, PADDING), "^OK") end
      assert.matches('"ok":true', db:must "CHECK")
    end

    it("refuses deletes that need history, until recovery is switched off", function()
      serve_with_history()
      local earliest = db:number("DESCRIBE Things", "earliest_ms")
      fill_disk()
      for _, request in ipairs { 'DEL Things {"Id":1}', 'BATCH WRITE {"Things":{"delete":[{"Id":1}]}}',
        'TRANSACT [{"delete":"Things","key":{"Id":1}}]' } do
        assert.matches("^ERR StorageFullException .*recovery", db:ask(request))
      end
      db:must 'DEL Other {"Id":1}'
      assert.are.equal(earliest, db:number("DESCRIBE Things", "earliest_ms"))
      expect("Things", 100, "old")

      db:must 'ALTER Things {"recovery_days":null}'
      db:must 'DEL Things {"Id":1}'
      expect_space()
    end)

    it("pauses a restore that does not fit, which says so, and keeps taking writes", function()
      serve_with_history()
      for id = 1, 1000 do db:must('PUT Things {"Id":%d,"V":"new","W":"%s"}', id, PADDING) end
      for copy = 1, 20 do db:must("RECOVERY RESTORE Things AS Copy%d", copy) end
      db:wait_for("DESCRIBE Copy20", '"waits_for":"disk space"')
      for id = 1, 20 do db:must('PUT Other {"Id":%d,"W":"%s"}', id, PADDING) end
      for copy = 1, 19 do db:must("DROP Copy%d", copy) end
      db:wait_for("COUNT Copy20", '"count":1000')
    end)

    it("frees the space of a dropped table when its system backup is deleted", function()
      serve_with_history()
      fill_disk()
      db:must "DROP Things"
      db:must("RECOVERY DELETE Things %d", db:find_backup "Things")
      expect_space()
    end)
  end)
end)
