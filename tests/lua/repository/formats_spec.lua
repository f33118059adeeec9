--- Data directories that older versions wrote, in every format that this one reads: tests/formats.
local lfs = require "lfs"
local perilune = require "perilune"
local server = require "server"
local stage = require "stage"
local transcript = require "transcript"

local HOME = "tests/formats/"
local LONG = { cluster = true, ring = true, shared_locks = true, token_pointers = true }

local folder, on

local function unpack_archive(name)
  local said, code = server.execute(("tar -C %s -xzf %s%s.tar.gz"):format(folder, HOME, name))
  assert(code == 0, said)
end

local function names_of(format)
  local names = {}
  for file in lfs.dir(HOME .. format) do
    names[#names + 1] = file:match "^(.*)%.transcript$"
  end
  table.sort(names)
  return names
end

describe("a data directory of format", function()
  before_each(function()
    folder = server.new_folder()
    on = stage.new(folder)
  end)

  after_each(function()
    on:kill() -- when an answer was wrong
    server.remove(folder)
  end)

  for format in lfs.dir(HOME) do
    for _, name in ipairs(format:match "^%d+$" and names_of(format) or {}) do
      it(format .. " answers as it did: " .. name .. (LONG[name] and " #long" or ""), function()
        unpack_archive(format .. "/" .. name)
        assert.is_true(transcript.replay(HOME .. format .. "/" .. name .. ".transcript", on) > 3)
      end)
    end
  end

  it("2 is recovered by a check only if the server was killed during a checkpoint", function()
    unpack_archive "2/in_a_checkpoint"
    local format = server.execute(("cat %s/data/format"):format(folder))
    assert.matches('"recovered":true.*"ok":true', (server.run("check", folder .. "/data")))
    assert.are.equal(format, (server.execute(("cat %s/data/format"):format(folder))))
    assert.does_not.match("recovered", (server.run("check", folder .. "/data")))
  end)

  it("2 is damaged if its journal ends before the position in the file `durable`", function()
    unpack_archive "2/durable_file"
    on:cut_journal "the last write"
    assert.matches("is damaged at offset", (select(2, perilune.open(folder .. "/data"))))
  end)

  it("3 belongs to a cluster, and is served by nothing else", function()
    unpack_archive "2/clean_stop"
    local path = folder .. "/data"
    local file <close> = assert(io.open(path .. "/format", "w"))
    file:write("perilune data directory\nformat 3\nshards 1\npartitions 64\nid 00112233445566778899aabbccddeeff\n",
      "cluster ffeeddccbbaa99887766554433221100\nnode 2\nname left\nsum d1d73127217c141b\n")
    file:close()
    local sentence = path .. " belongs to node left of a cluster, and is no database by itself: a server " ..
      "that is started with --peer opens it as that node, and programs connect to the cluster's servers"
    local said, code = server.run("serve", "--listen", "127.0.0.1:0", "--http", "off", "--data", path)
    assert.are.equal(1, code, said)
    assert.is_truthy(said:find(sentence, 1, true), said)
    local db, why = perilune.open(path)
    assert.is_nil(db)
    assert.is_truthy(why:find(sentence, 1, true), why)
  end)

  it("4 is refused if it lists an unknown feature, or if the list is damaged", function()
    unpack_archive "2/clean_stop"
    on:serve(0)
    assert.are.same({ "OK" }, on:ask 'PUT Things {"P":"raw","K":1} RAW')
    on:stop()
    for _, case in ipairs {
      { "s/raw-writes/time-travel/", "lists the feature time-travel, which this version of Perilune does not have" },
      { "s/time-travel/tasks/", "is damaged" },
      { "/^feature/d", "is damaged" },
    } do
      server.execute(("sed -i '%s' %s/data/format"):format(case[1], folder))
      assert.matches(case[2], select(2, perilune.open(folder .. "/data")), 1, true)
    end
  end)

  it("5 is refused, for a newer version wrote it", function()
    unpack_archive "2/clean_stop"
    local path = folder .. "/data"
    server.execute(("sed -i 's/^format 2$/format 5/' %s/format"):format(path))
    local serve = { "serve", "--listen", "127.0.0.1:0", "--http", "off", "--data", path }
    for _, words in ipairs { { "check", path }, serve } do
      local said, code = server.run(table.unpack(words))
      assert.are.equal(1, code, said)
      assert.is_truthy(said:find(path .. "/format says format 5, written by a newer version of Perilune; this one " ..
        "reads up to format 4. Start the newer version, or restore a backup", 1, true), said)
    end
  end)
end)

describe("an answer agrees with an older one", function()
  local function agrees(question, old, new) return transcript.agree({ new }, { old }, question) end

  it("when it says as much of a table, or more", function()
    assert.is_true(agrees("DESCRIBE T", 'OK {"table":"T","items":1}', 'OK {"new":[],"items":1,"table":"T"}'))
    assert.is_false(agrees("DESCRIBE T", 'OK {"table":"T","items":1}', 'OK {"table":"T"}'))
    assert.is_false(agrees("DESCRIBE T", 'OK {"items":1}', 'OK {"items":2}'))
    assert.is_false(agrees("DESCRIBE T", 'OK {"items":[1]}', 'OK {"items":[1,2]}'))
    assert.is_false(agrees("DESCRIBE T", 'OK {"table":"T"}', "ERR ResourceNotFoundException none"))
  end)

  it("when it shows the same item", function()
    assert.is_true(agrees("GET T {}", 'OK {"P":1,"V":{"a":null}}', 'OK {"V":{"a":null},"P":1}'))
    assert.is_false(agrees("GET T {}", 'OK {"P":1}', 'OK {"P":1,"V":1}'))
    assert.is_false(agrees("GET T {}", 'OK {"P":1,"position":"a"}', 'OK {"P":1,"position":"b"}'))
    assert.is_false(agrees("TAIL T", 'ROW {"at":1,"new":{"P":1}}', 'ROW {"at":1,"new":{"P":1,"V":1}}'))
    assert.is_false(transcript.agree({ "END {}" }, { 'ROW {"P":1}', "END {}" }, "SCAN T"))
  end)

  it("when it is refused by the same code", function()
    assert.is_true(agrees("PUT T {}", "ERR ValidationException no", "ERR ValidationException not at all"))
    assert.is_false(agrees("PUT T {}", "ERR ValidationException no", "ERR WriteRejectedException no"))
    assert.is_false(agrees("PUT T {}", "ERR ValidationException no", "OK"))
  end)

  it("whatever position it gives for later", function()
    assert.is_true(agrees("TAIL T", 'END {"count":1,"position":"a"}', 'END {"count":1,"position":"b"}'))
    assert.is_false(agrees("TAIL T", 'END {"count":1,"position":"a"}', 'END {"count":1}'))
  end)
end)
