--- Directories that were killed between two stages of a flush, as `stages_powerloss_test sample` leaves them. Their
-- stores have a part of the second round of writes, and their journals all of it. The samples `ring_g*` are of a
-- server with `--ring --groups 2` and larger items, which was stopped while that group was flushing.
local archive = require "archive"
local eventually = require "eventually"
local lfs = require "lfs"
local workbench = require "workbench"

describe("a directory with an unfinished flush #direct", function()
  local bench

  before_each(function() bench = workbench.open() end)
  after_each(function() bench:close() end)

  local function unpack(name)
    bench:run(("mkdir killed && tar -C killed --strip-components=1 -xzf %s/tests/formats/unfinished_flush/%s.tar.gz")
      :format(lfs.currentdir(), name))
  end

  local function count(text, pattern) return (select(2, text:gsub(pattern, ""))) end

  local function expect_backup(pattern)
    bench:run "perilune restore saved restored"
    bench:serve "restored"
    eventually("the index is filled", function() return not bench:ask "DESCRIBE Things":find "backfilling" end)
    assert.are.equal(200, count(bench:items "Things", pattern))
    assert.are.equal(200, count(bench:items "Things/ByRound", pattern))
    assert.matches('"ok":true', bench:ask "CHECK")
  end

  local function damage_journal(text, group)
    local path = bench:run(("grep -la '%s' killed/journal/%d/* | head -1"):format(text, group or 0)):match "%S+"
    bench:write(path, (bench:read(path):gsub(text, text:upper(), 1)))
  end

  for _, name in ipairs { "server", "member" } do
    it("gives a complete backup of a stopped " .. name, function()
      unpack(name)
      bench:run "perilune backup --data killed saved && perilune check killed"
      expect_backup "round 2"
    end)
  end

  it("gives a complete backup and a complete base of an archive after a start #long", function()
    unpack "server"
    bench:serve "killed"
    local archived = archive.open(bench.folder)
    finally(function() archived:close() end)
    local archiver = archived:start(bench.server.address)
    bench:run "perilune backup $AT saved"
    archived:wait_for_time(0)
    archived:stop(archiver)
    assert.are.equal(200, count(archived:restored "Things", "round 2"))
    expect_backup "round 2"
  end)

  for _, name in ipairs { "server", "member" } do
    it("cannot have its journal cut within that flush, but can be salvaged: " .. name, function()
      unpack(name)
      damage_journal "round 2"
      bench:run "cp -r killed/journal before"
      bench:fails("perilune check --cut-journal killed", "perilune backup --salvage")
      bench:expect(3, "perilune backup --salvage --data killed saved", "later transactions may be incomplete")
      bench:run "diff -r killed/journal before"
      expect_backup "round [12]"
    end)

    it("keeps the writes from before the damage in a salvage: " .. name .. " #long", function()
      unpack(name)
      local path = bench:run("ls killed/journal/0/*.journal"):match "%S+"
      bench:write(path, (bench:read(path):gsub("^(.*)round 2", "%1ROUND 2")))
      bench:expect(3, "perilune backup --salvage --data killed saved", "later transactions may be incomplete")
      expect_backup "round [12]"
      for item = 0, 99 do assert.matches("round 2", bench:ask(('GET Things {"P":"%d"}'):format(item))) end
    end)
  end

  for group = 0, 1 do
    it("of a ring's only node can be salvaged after damage in g" .. group .. " #long", function()
      unpack("ring_g" .. group)
      damage_journal("round 2", group)
      bench:fails("perilune check --cut-journal killed", "perilune backup --salvage")
      bench:expect(3, "perilune backup --salvage --data killed saved", "later transactions may be incomplete")
      expect_backup "round [12]"
    end)
  end

  it("loses its mark with a clean stop, and gives backups without it", function()
    unpack "marked"
    assert.matches("feature unfinished-flush:0", bench:read "killed/format", 1, true)
    bench:run "cp -r killed copy && perilune backup --data copy saved && ! grep -r unfinished saved"
    bench:serve "killed"
    assert.are.equal(200, count(bench:items "Things", "round 2"))
    bench:stop()
    assert.not_matches("unfinished", bench:read "killed/format")
  end)

  it("can have its journal cut again after a clean stop", function()
    unpack "server"
    bench:serve "killed"
    bench:stop()
    damage_journal "round 2"
    bench:run "perilune check --cut-journal killed && perilune backup --data killed saved"
    expect_backup "round 2"
  end)
end)
