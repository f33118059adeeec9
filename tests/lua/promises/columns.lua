--- The columns of the table: what can happen to a database.
local assert = require "luassert"
local cluster = require "cluster"
local definitions = require "promises.definitions"
local server = require "server"
local site = require "promises.site"
local store = require "store"

--- An exception lists patterns for the labels of cells, such as "AttachedOrders triggers.hook.deliver: the backlog".
--- It has one of these fields. A report is a pattern for a line of a log, a reply or a command's output.
---@class Exception
---@field kept? true the probe passes. All cells say this that no exception matches
---@field refused? string the operation is refused with this report, and the probe passes
---@field reported? string|fun(db: Database, name: string, owner: string) the promise ends. A function finds the report
---@field does_not_apply? string the reason

---@class Column a list of exceptions, of which the first that matches counts
---@field name string
---@field uses string the commands and verbs that it stands for
---@field run fun(db: Database, probe_guards: fun()) does the operation. It calls `probe_guards` while that is under way
---@field begins? fun(db: Database) changes the deployment before the rows leave their work pending
---@field is_upgrade? boolean the database begins with the server of an earlier release

---@type Column[]
local columns = {}

local function add(column) columns[#columns + 1] = column end

local code = definitions.code

--- Run a command, and probe until it has ended.
local function run_probing(db, probe_guards, format, ...)
  local line = db:command_line(format:format(...))
  local pipe = assert(io.popen(line .. " >said 2>&1 </dev/null; code=$?; touch ended; exit $code"))
  repeat probe_guards() until os.remove(db.folder .. "/ended")
  local has_succeeded = pipe:close()
  db.said[#db.said + 1] = server.execute(("cat %s/said"):format(db.folder))
  assert(has_succeeded, db.said[#db.said])
end

-- ---- restarts ----

add { name = "a restart #long", uses = "serve", run = function(db)
  db:stop "us"
  db:start "us"
end }

add { name = "a restart after a kill", uses = "serve", run = function(db)
  db:stop("us", "kill")
  db:start "us"
end }

add { name = "a restart after three days #long", uses = "serve", run = function(db)
  db:stop "us"
  db:advance_clock(3 * 86400)
  db:start "us"
end }

add { name = "checking the store #long", uses = "check CHECK", run = function(db)
  assert.is_true(db.here:must "CHECK".ok)
  db:stop "us"
  db:run "check us"
  db:start "us"
end }

-- ---- changes of definitions ----

--- Give the unique indexes enough items that filling them takes a while.
local function add_staff(db)
  for _, name in ipairs { "Staff", "AttachedStaff" } do
    for batch = 1, 120 do
      local items = {}
      for i = 1, 25 do items[i] = { Org = "crowd" .. batch, Id = "id" .. i, Mail = "mail" .. i } end
      items[1].Login = "crowd" .. batch
      db.here:must("BATCH WRITE %s", { [name] = { put = items } })
    end
  end
end

--- Change a field of each table, index, trigger and job, in a way that no probe depends on.
---@param definition table
local function change_other_fields(definition)
  definition.attributes = definition.attributes or {}
  definition.attributes.Extra = "S?"
  for name, index in pairs(definition.indexes or {}) do
    if name == "ByShelf" then
      index.project = definitions.versioned_projection(3)
    elseif index.from then
      table.insert(index.from, "Extra")
    elseif index.vector or index.text then
      table.insert(index.filters, "Extra:S")
    else
      index.project = { "Total", "Text", "Extra" }
    end
  end
  for _, trigger in pairs(definition.triggers or {}) do trigger.parallel = (trigger.parallel or 1) + 1 end
  for _, job in pairs(definition.jobs or {}) do
    if job.retries then job.region = "us" else job.retries = 9 end
  end
end

local function change_all(db)
  for _, subject in ipairs(db.subjects) do change_other_fields(subject.definition) end
end

add { name = "RELOAD of other fields", uses = "RELOAD", run = function(db, probe_guards)
  add_staff(db)
  change_all(db)
  db:write_modules()
  db.here:must "RELOAD"
  probe_guards()
  db.there:must "RELOAD"
  db:wait_for_tables()
end }

add { name = "RELOAD CHECK of the same changes #long", uses = "RELOAD", run = function(db)
  change_all(db)
  db:write_modules()
  assert.is_true(#db.here:must "RELOAD CHECK".changes > 0)
  for _, subject in ipairs(db.subjects) do
    assert.is_nil((db.here:must("DESCRIBE %s", subject.name).attributes or {}).Extra)
  end
end }

add { name = "ALTER of other fields", uses = "ALTER",
  { "^Attached", "^%-%-", kept = true },
  { "", refused = "TABLE: ERR .*is defined by" },
  run = function(db, probe_guards)
    add_staff(db)
    change_all(db)
    for _, subject in ipairs(db.subjects) do
      local changes = subject.form == "attached" and definitions.json(subject) or '{"attributes":{"Extra":"S?"}}'
      assert.are.equal(subject.form == "attached", db:try(subject, "ALTER %s %s", subject.name, changes))
      probe_guards()
    end
    db:wait_for_tables()
  end }

add { name = "pausing triggers, jobs and a region #long", uses = "RELOAD REGION", run = function(db, probe_guards)
  local paused = {}
  for _, subject in ipairs(db.subjects) do
    for _, kind in ipairs { "triggers", "jobs" } do
      for _, each in pairs(subject.definition[kind] or {}) do
        if not each.paused then each.paused, paused[#paused + 1] = true, each end
      end
    end
  end
  db:reload()
  db.here:must "REGION PAUSE eu"
  probe_guards()
  db.here:must "REGION RESUME eu"
  for _, each in ipairs(paused) do each.paused = nil end
  db:reload()
end }

add { name = "a start with --hold #long", uses = "serve", run = function(db, probe_guards)
  db:stop "us"
  db:start("us", "--hold")
  probe_guards()
  db:stop "us"
  db:start "us"
end }

add { name = "a migration", uses = "RELOAD",
  { "^Global", refused = "TABLE: ERR .*is a global table" },
  { "^Attached", "^Calls", refused = "TABLE: ERR .*migrations" },
  run = function(db, probe_guards)
    add_staff(db)
    -- It leaves the item alone whose index entry shows `version`, because a changed item gets a new entry.
    local run = code [[function(item)
      if item.Shelf or item.Price then return end
      local marked = perilune.copy(item)
      marked.Marked = true
      return marked
    end]]
    for _, subject in ipairs(db.subjects) do
      local before, migration = subject.definition.migrations, { name = "mark", run = run }
      subject.definition.migrations = { before and before[1] or migration, before and migration }
      db:write_modules()
      if not db:try(subject, "RELOAD") then subject.definition.migrations = before end
      probe_guards()
    end
    db:write_modules()
    db:wait_for_tables()
  end }

-- ---- replacing tables ----

--- Drop all tables in both regions, as the manual says. DROP must respect `deletion_protection`.
local function drop_tables(db)
  -- Without its module, the other region could not take the last writes, and the table would never finish leaving.
  db:run("region wait GlobalOrders --connect %s", db.here.address)
  db:reload {}
  for _, name in ipairs { "Staff", "AttachedStaff" } do db.here:refuses("protect", "DROP %s", name) end
  db.here:must 'ALTER AttachedStaff {"deletion_protection":false}'
  db.subjects.Staff.definition.deletion_protection = false
  db:reload { db.subjects.Staff }
  db.subjects.Staff.definition.deletion_protection = true
  db:reload {}
  for _, subject in ipairs(db.subjects) do db.here:must("DROP %s", subject.name) end
  site.soon(function() db.here:refuses("ResourceNotFound", "DESCRIBE GlobalOrders") end)
  db.there:must "DROP GlobalOrders"
  site.soon(function() db.there:refuses("ResourceNotFound", "DESCRIBE GlobalOrders") end)
end

local LOST_BACKLOG = { ": the backlog$", ": a dead letter$",
  reported = "discarded a trigger's backlog: table TABLE, trigger OWNER " }
local NEW_STREAM = { "stream: an earlier", "recovery_days: an earlier",
  does_not_apply = "the stream and the history belong to the dropped table" }
local NEW_INDEX = { "%.version$", does_not_apply = "a new index is filled by the present function" }

add { name = "dropping and creating again", uses = "DROP CREATE",
  LOST_BACKLOG, NEW_STREAM,
  { "ttl: an earlier", ": a pending call$", ": an open session$", does_not_apply = "the item was dropped" },
  run = function(db)
    drop_tables(db)
    db.subjects = definitions.subjects()
    db:create_tables()
    db:fill_tables()
  end }

--- Export all tables, and replace them by empty ones.
local function export_and_replace(db, where)
  for _, subject in ipairs(db.subjects) do db:run("export %s %s %s.jsonl", where, subject.name, subject.name) end
  if db.nodes.us.down then db:start "us" end
  drop_tables(db)
  db:create_tables()
  db:reload() -- lists the migration while its table is empty
  db:wait_for_tables()
end

add { name = "export and import #long", uses = "export import",
  LOST_BACKLOG, NEW_STREAM, NEW_INDEX,
  run = function(db, probe_guards)
    local where = "--connect " .. db.here.address
    export_and_replace(db, where)
    for _, subject in ipairs(db.subjects) do
      db:run("import --raw %s %s %s.jsonl", where, subject.name, subject.name)
    end
    probe_guards()
  end }

add { name = "export and import with --data #long", uses = "export import",
  LOST_BACKLOG, NEW_STREAM, NEW_INDEX,
  run = function(db)
    db:stop "us"
    export_and_replace(db, "--data us")
    db:stop "us"
    for _, subject in ipairs(db.subjects) do
      db:run("import --raw --data us --scripts us.tables %s %s.jsonl", subject.name, subject.name)
    end
    db:start "us"
  end }

--- Replace each table by its restore, and load the modules again.
---@param restore fun(name: string)
local function replace_by_restores(db, restore)
  drop_tables(db)
  for _, subject in ipairs(db.subjects) do
    restore(subject.name)
    db:wait_for_table(subject.name)
  end
  db:write_modules()
  db.here:must "RELOAD"
  db.there:must "RELOAD"
  db:wait_for_tables()
end

add { name = "restoring tables from a backup", uses = "backup restore BACKUP",
  LOST_BACKLOG, NEW_STREAM, NEW_INDEX,
  { "^Attached%a+ ttl", reported = "TABLE .*left out, so that expired items stay: ttl" },
  run = function(db, probe_guards)
    run_probing(db, probe_guards, "backup --connect %s backup", db.here.address)
    replace_by_restores(db, function(name) db:run("restore --connect %s --table %s backup", db.here.address, name) end)
  end }

-- A module sets all fields again. A table without one keeps only its keys, types, indexes and throughput.
local NO_STREAM = { "^Attached%a+ triggers", reported = "an attached module waits: table TABLE: its triggers need" }
local NO_SETTINGS = { "^Attached%a+ ttl", "^Attached%a+ stream", "^Attached%a+ recovery_days", "^Attached%a+ dynamodb",
  "^Attached%a+ deletion_protection",
  reported = "a restore is complete: table TABLE,.* no ttl, stream, recovery_days, deletion_protection or tags" }

add { name = "restoring table backups #long", uses = "RECOVERY",
  LOST_BACKLOG, NEW_STREAM, NEW_INDEX, NO_STREAM, NO_SETTINGS,
  run = function(db, probe_guards)
    local ids = {}
    for _, subject in ipairs(db.subjects) do
      ids[subject.name] = db.here:must("RECOVERY BACKUP %s saved", subject.name).backup
      probe_guards()
    end
    site.soon(function()
      for _, backup in ipairs(db.here:must "RECOVERY LIST".backups) do assert.are.equal("available", backup.state) end
    end)
    replace_by_restores(db, function(name)
      db.here:must("RECOVERY RESTORE %s AS %s BACKUP %d", name, name, ids[name])
    end)
  end }

add { name = "restoring tables to a time #long", uses = "restore RECOVERY",
  LOST_BACKLOG, NEW_STREAM, NEW_INDEX, NO_STREAM, NO_SETTINGS,
  run = function(db)
    for _, subject in ipairs(db.subjects) do
      subject.definition.recovery_days = 7
      if subject.form == "attached" then db.here:must('ALTER %s {"recovery_days":7}', subject.name) end
    end
    db:reload()
    replace_by_restores(db, function(name)
      db:run("restore --connect %s --table %s --at latest --as %s", db.here.address, name, name)
    end)
  end }

-- ---- copies of tables ----

local OF_SOURCE = { " jobs", " procedures", " attach$", ": the backlog$", ": a dead letter$", "stream: an earlier",
  "recovery_days: an earlier", ": a pending call$", ": an open session$",
  does_not_apply = "it stays with the source table" }

--- Copy each table, and let the probes use the copies.
local function copy_tables(db, copy)
  for _, subject in ipairs(db.subjects) do
    db.renamed[subject.name] = subject.name .. "Copy"
    copy(subject.name, subject.name .. "Copy")
    db:wait_for_table(subject.name .. "Copy")
  end
end

add { name = "restoring tables under other names #long", uses = "restore", OF_SOURCE,
  { " before_write", " conditions", " schedule$", " sessions$",
    reported = "TABLE .*left out, because only a Lua module can define it: OWNER$" },
  { " triggers", reported = "TABLE .*left out, because only a Lua module can define it: triggers$" },
  { "ByWord", "ByShelf", reported = "TABLE .*left out, because only a Lua module can define it: the index OWNER$" },
  { " ttl", reported = "TABLE .*left out, so that expired items stay: ttl" },
  { " regions", reported = "TABLE .*left out, so that old items reach no other region: regions$" },
  run = function(db)
    db:run("backup --connect %s backup", db.here.address)
    copy_tables(db, function(from, to)
      db:run("restore --connect %s --table %s --as %s backup", db.here.address, from, to)
    end)
  end }

add { name = "copy #long", uses = "copy", OF_SOURCE,
  { " attributes", " before_write", " conditions", " schedule$", " sessions$",
    reported = "TABLE: warning: the target lacks the source's OWNER," },
  { " triggers", reported = "TABLE: warning: the target lacks the source's triggers," },
  { "%.unique", reported = "TABLE: warning: the index OWNER is unique only in the source" },
  { "%.ranked", reported = "TABLE: warning: the index OWNER is ranked only in the source" },
  { "ByText", reported = "TABLE: warning: the target lacks the source's text indexes," },
  { "ByWord", "ByShelf", reported = "TABLE: warning: the index OWNER is computed only in the source" },
  { " regions", reported = "TABLE: warning: the target lacks the source's regions" },
  { " stream", " recovery_days", " deletion_protection", " dynamodb", "throughput",
    reported = "TABLECopy: the new table has no stream, throughput, recovery, deletion protection or tags" },
  run = function(db, probe_guards)
    local url = db.nodes.us.http
    copy_tables(db, function(from, to)
      run_probing(db, probe_guards, "copy --from %s --to %s %s=%s", url, url, from, to)
    end)
  end }

-- ---- restoring the database ----

--- Replace the directory of `us` by a restore, and let its global table rejoin.
---@param source string the arguments of `perilune restore`
local function restore_region(db, source)
  if not db.nodes.us.down then db:stop("us", "kill") end
  server.remove(db.folder .. "/us")
  db:run("restore %s us", source)
  db:start "us"
  db:run("region rejoin GlobalOrders --discard --connect %s", db.here.address)
  db:run("region wait GlobalOrders --connect %s", db.here.address)
  db:wait_for_tables()
end

local NEW_IDS = { "deliver: the backlog", "ordered: the backlog",
  reported = "warning: the webhook TABLE/OWNER gets new record ids" }

local HELD_BACK = { "^Global.*deliver: the backlog", "^Global.*ordered: the backlog", "^Global.*lambda: the backlog",
  "^Global.*handler: the backlog", reported = function(db, name, trigger)
    for _, letter in ipairs(db.here:rows("DEADLETTERS %s/%s", name, trigger)) do
      if letter.keys.Org == trigger and letter.keys.Id == "earlier" then return end
    end
    error "it is no dead letter"
  end }

add { name = "restoring a backup #long", uses = "backup restore region BACKUP", HELD_BACK, NEW_IDS,
  run = function(db, probe_guards)
    run_probing(db, probe_guards, "backup --connect %s backup", db.here.address)
    restore_region(db, "backup")
  end }

add { name = "restoring a backup of a stopped server #long", uses = "backup restore", HELD_BACK, NEW_IDS,
  run = function(db)
    db:stop "us"
    db:run "backup --data us --scripts us.tables backup"
    restore_region(db, "backup")
  end }

-- Each table but the throttled ones loses an item that no probe needs, so its indexes are filled again.
add { name = "restoring a salvage #long", uses = "backup restore", HELD_BACK, NEW_IDS,
  { "recovery_days: an earlier", reported = "TABLE: cannot be restored to a time before this backup" },
  NEW_INDEX,
  run = function(db)
    for _, subject in ipairs(db.subjects) do
      if not subject.definition.throughput then
        db.here:must("PUT %s %s RAW", subject.name, { Org = "victim", Id = "x", Text = "to-be-damaged",
          Call = "victim/x", At = subject.definition.schedule and 9e10 or nil, Caller = "victim", Session = "x" })
      end
    end
    db:stop "us"
    store.spoil(db.folder .. "/us", "to-be-damaged")
    local said, exit_code = server.execute(db:command_line "backup --salvage --data us --scripts us.tables backup")
    assert.are.equal(3, exit_code, said)
    db.said[#db.said + 1] = said
    restore_region(db, "backup")
  end }

add { name = "restoring the archive #long", uses = "archive restore ARCHIVE", HELD_BACK, NEW_IDS,
  run = function(db, probe_guards)
    run_probing(db, probe_guards, "archive run archive --unencrypted --once --connect %s", db.here.address)
    restore_region(db, "--unencrypted --at latest archive")
  end }

-- ---- regions ----

add { name = "restoring a region that has since handled its backlog", uses = "restore region REGION",
  { "^Global.*deliver: the backlog", "^Global.*ordered: the backlog", kept = true }, NEW_IDS,
  run = function(db)
    db:run("backup --connect %s backup", db.here.address)
    db:open_gates()
    site.soon(function()
      local triggers = db.here:must "STATS GlobalOrders".triggers
      for _, name in ipairs { "gated", "hook", "unordered", "handler", "waiting" } do
        assert.are.equal(0, triggers[name].lag_records)
      end
    end)
    restore_region(db, "backup")
  end }

add { name = "adding a region #long", uses = "region REGION",
  run = function(db, probe_guards)
    for _, subject in ipairs(db.subjects) do
      if subject.form == "attached" then
        subject.is_in_eu = true
        db:reload()
        if subject.definition.triggers then db.there:must("CREATE %s %s", subject.name, definitions.json(subject)) end
        db:try(subject, "REGION ADD %s eu", subject.name)
      elseif subject.form == "module" then
        subject.definition.regions = { "us", "eu" }
        db:write_modules()
        if db:try(subject, "RELOAD") then subject.is_in_eu = true else subject.definition.regions = nil end
        db:reload()
      end
      db:wait_for_table(subject.name)
      probe_guards()
    end
    for _, name in ipairs { "Orders", "AttachedOrders", "Metered", "AttachedMetered" } do
      db:run("region wait %s --connect %s", name, db.here.address)
    end
  end,
  { "^%a*Staff", refused = "TABLE: ERR .*unique" },
  { "^Prices", refused = "TABLE: ERR .*migration" },
  { "^Calls", refused = "TABLE: ERR .*cannot have regions" } }

add { name = "removing a region #long", uses = "region REGION",
  { " regions$", "everywhere%.from", "triggers%.abroad", does_not_apply = "the table has no other region" },
  run = function(db, probe_guards)
    run_probing(db, probe_guards, "region remove GlobalOrders eu --connect %s", db.here.address)
  end }

-- ---- clusters ----

--- Make `us` the first node of a cluster.
---@param count integer of nodes
---@param ... string more flags for each
local function found_cluster(db, count, ...)
  db:stop "us"
  db.peers.us = cluster.free_address()
  db:start("us", "--found", "--election-timeout-ms", "2000", ...)
  for i = 2, count do
    db.peers["n" .. i] = cluster.free_address()
    db:start("n" .. i, "--join", db.peers.us, "--election-timeout-ms", "2000", ...)
  end
  db:run("node wait --connect %s", db.here.address)
end

local FOUNDED = { "deliver: the backlog", "ordered: the backlog",
  reported = "a webhook gets new record ids: trigger TABLE/OWNER:" }

add { name = "becoming a cluster #long", uses = "serve", FOUNDED, run = function(db) found_cluster(db, 3) end }

add { name = "a failover #long", uses = "node NODE", begins = function(db) found_cluster(db, 3) end,
  run = function(db, probe_guards)
    site.soon(function() db.here:must "NODE LEAD n2" end)
    probe_guards()
    db:stop("n2", "kill")
    site.soon(function() db.here:must 'PUT Seen {"Who":"failover","What":"done"}' end)
    probe_guards()
    db:start("n2", "--election-timeout-ms", "2000")
    site.soon(function() db.here:must "NODE LEAD us" end)
  end }

add { name = "moving all partitions #long", uses = "ring RING",
  begins = function(db)
    found_cluster(db, 4, "--ring", "--groups", "1")
    db:run("ring wait --nodes 4 --connect %s", db.here.address)
  end,
  run = function(db, probe_guards)
    local function owner_of(partition)
      local groups = db.here:must "RING".groups
      for i, group in ipairs(groups) do
        for _, owned in ipairs(group.partitions) do
          if owned == partition then return group.group, groups[i % #groups + 1].group end
        end
      end
    end
    for partition = 1, 7 do -- partition 0 cannot move
      local _, target = owner_of(partition)
      site.soon(function() db.here:must("RING MOVE %d %s", partition, target) end)
      local deadline = os.time() + site.PATIENCE_S
      repeat probe_guards() until owner_of(partition) == target or os.time() > deadline
      assert.are.equal(target, (owner_of(partition)))
    end
  end }

-- ---- others ----

add { name = "a cache in front #long", uses = "cache INVALIDATE WATCH", run = function(db)
  db.nodes.cache = assert(server.start_cache(db.folder .. "/cache.log", db.nodes.us))
  local origin = db.here
  db.here = site.at(db.nodes.cache.address)
  db.here.origin = origin
  db.here:must "INVALIDATE"
end }

add { name = "an upgrade #long", uses = "serve", is_upgrade = true,
  run = function(db, probe_guards)
    db.program = server.program
    for _, name in ipairs { "us", "eu" } do
      db:stop(name)
      db:start(name)
      probe_guards()
    end
  end }

return columns
