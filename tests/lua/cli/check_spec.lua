--- `perilune check`: what an operator has when a data directory is damaged.
local polling = require "polling"
local server = require "server"
local stage = require "stage"

local folder, data, log

-- A server with five items, each made durable by itself, and killed before any checkpoint.
local function leave_five_items(...)
  local running = assert(server.start(log, "--data", data, ...))
  assert.are.equal(0, select(2, running:shell("-c", 'CREATE Notes {"partition_key":"Name:S"}')))
  for i = 1, 5 do
    assert.are.equal(0, select(2, running:shell("-c", ('PUT Notes {"Name":"note-%d"}'):format(i))))
  end
  server.execute("kill -9 " .. running.pid)
  running.pipe:close()
end

local function flip_a_bit(needle)
  local name = server.execute(("grep -lF %s %s/journal/0/*.journal"):format(needle, data)):match("(%S+)\n$")
  local file = assert(io.open(name, "r+b"))
  local at = assert(file:read("a"):find(needle, 1, true))
  file:seek("set", at - 1)
  file:write(string.char(needle:byte(1) ~ 1))
  file:close()
end

local function erase_from(needle)
  stage.new(folder):cut_journal(needle)
end

describe("perilune check", function()
  before_each(function()
    folder = server.new_folder()
    data, log = folder .. "/data", folder .. "/log"
  end)

  after_each(function() server.remove(folder) end)

  it("finds a killed server's directory sound, and says what is in it", function()
    leave_five_items()
    local said, code = server.run("check", data)
    assert.are.equal(0, code, said)
    assert.is_truthy(said:find('"ok":true', 1, true))
    assert.is_truthy(said:find('"items":5', 1, true))
  end)

  it("names a later format of LMDB, and leaves the store as it is", function()
    assert.are.equal(0, assert(server.start(log, "--data", data)):stop())
    local file <close> = assert(io.open(data .. "/data/0.mdb", "r+b"))
    local page_bytes = string.unpack("<I4", file:read(44), 41)
    for page = 0, 1 do
      file:seek("set", page * page_bytes + 20)
      file:write(string.pack("<I4", 2)):flush()
    end
    local before = server.execute("cksum " .. data .. "/data/0.mdb")
    local said, code = server.run("check", data)
    assert.are_not.equal(0, code)
    assert.matches("has version 2 of LMDB's file format", said, 1, true)
    assert.are.equal(before, (server.execute("cksum " .. data .. "/data/0.mdb")))
  end)

  it("names the place of a damage in the journal, and the server does not start on it", function()
    leave_five_items()
    flip_a_bit("note-3")
    local serve = { "serve", "--listen", "127.0.0.1:0", "--http", "off", "--data", data }
    for _, words in ipairs { { "check", data }, serve } do
      local said, code = server.run(table.unpack(words))
      assert.are.equal(1, code, said)
      assert.is_truthy(said:find("is damaged at offset %d+"), said)
      assert.is_truthy(said:find("perilune check --cut-journal", 1, true), said)
    end
  end)

  it("gives up what follows the damage when told to, and keeps what stands before it", function()
    leave_five_items()
    flip_a_bit("note-3")
    local said, code = server.run("check", "--cut-journal", data)
    assert.are.equal(0, code, said)
    said, code = server.run("check", data)
    assert.are.equal(0, code, said)
    assert.is_truthy(said:find('"items":2', 1, true), said)
    local running = assert(server.start(log, "--data", data))
    assert.are.equal('{"Name":"note-2"}\n', (running:shell("-c", 'GET Notes {"Name":"note-2"}')))
    assert.are.equal(0, running:stop())
  end)

  it("finds damage in the last write before a kill, and the server does not start without that write", function()
    leave_five_items()
    erase_from("note-5")
    local serve = { "serve", "--listen", "127.0.0.1:0", "--http", "off", "--data", data }
    for _, words in ipairs { { "check", data }, serve } do
      local said, code = server.run(table.unpack(words))
      assert.are.equal(1, code, said)
      assert.matches("is damaged at offset %d+", said)
    end
    assert.are.equal(0, select(2, server.run("check", "--cut-journal", data)))
    assert.matches('"items":4', (server.run("check", data)))
  end)

  it("does not take a directory that has lost its only journal segment for a new one", function()
    leave_five_items()
    server.execute(("rm %s/journal/0/*.journal"):format(data))
    local said, code = server.run("check", data)
    assert.are.equal(1, code, said)
    assert.matches("journal .* missing", said)
  end)

  it("counts the bytes of a write that was not synced, and the server logs that it drops them", function()
    leave_five_items("--sync", "never")
    erase_from("note-5")
    assert(os.remove(data .. "/journal/0/durable")) -- a checkpoint may have synced the write
    server.execute(("cp -a %s %s/copy"):format(data, folder))
    assert.matches('"torn_bytes":[1-9]', (server.run("check", folder .. "/copy")))
    assert.are.equal(0, assert(server.start(log, "--data", data)):stop())
    assert.matches("dropped an incomplete write", (server.execute("cat " .. log)))
  end)

  for fault, command in pairs { missing = "rm", damaged = "echo 'more bytes than the file should have' >" } do
    it("and the server say once that the journal's end is unverified if the file `durable` is " .. fault, function()
      leave_five_items()
      server.execute(("%s %s/journal/0/durable"):format(command, data))
      assert.matches('"end_unverified":true', (server.run("check", data)))
      for start, count in ipairs { "1\n", "0\n" } do
        assert.are.equal(0, assert(server.start(log .. start, "--data", data)):stop())
        assert.are.equal(count, (server.execute("grep -c 'cannot verify the end of the journal' " .. log .. start)))
      end
      assert.is_nil(server.run("check", data):find "end_unverified")
    end)
  end

  it("leaves a sound journal as it is", function()
    leave_five_items()
    local said, code = server.run("check", "--cut-journal", data)
    assert.are.equal(0, code, said)
    assert.is_truthy(server.run("check", data):find('"items":5', 1, true))
  end)

  it("looks at what a member of a cluster knows to be committed, and leaves its log as it is", function()
    leave_five_items("--peer", "127.0.0.1:0")
    local said, code = server.run("check", data)
    assert.are.equal(0, code, said)
    assert.is_truthy(said:find('"member":{"node":"data","whole":true,"applied":', 1, true), said)
    assert.is_truthy(said:find '"items":[45]', said) -- only a later entry or a checkpoint says that of the last
    assert.are.equal(said, (server.run("check", data)))
    local running = assert(server.start(log, "--data", data, "--peer", "127.0.0.1:0"))
    assert.are.equal("OK\n", (running:shell("-c", 'PUT Notes {"Name":"note-6"}')))
    assert.are.equal(0, running:stop())
    assert.is_truthy(server.run("check", data):find('"items":6', 1, true))
  end)

  it("lets a member start again after a cut only when it is its cluster's only node", function()
    local sentence = "data may lack what it has answered for, because the journal was cut in its directory: " ..
      "start it with an empty one, --join and --name data"
    local member = { "--data", data, "--peer", "127.0.0.1:0" }
    leave_five_items("--peer", "127.0.0.1:0")
    flip_a_bit("note-3")
    assert.is_truthy(server.run("check", data):find "is damaged at offset %d+")
    assert.is_nil(server.run("check", data):find "do not cut")
    assert.is_truthy(server.run("check", "--cut-journal", data):find "^the journal [^\n]* now\n$")
    local running = assert(server.start(log, table.unpack(member)))
    local other = assert(server.start(log, "--data", folder .. "/other", "--peer", "127.0.0.1:0", "--join",
      table.concat(running.lines):match "other nodes%s+(%S+)"))
    for _ in polling() do
      if server.execute(("cat %s/neighbours"):format(data)):find " other " then break end
    end
    for i = 6, 8 do running:shell("-c", ('PUT Notes {"Name":"note-%d"}'):format(i)) end
    assert.are.same({ 0, 0 }, { running:stop(), other:stop() })
    assert.is_truthy(server.run("check", data):find('"items":5', 1, true))
    assert.is_nil(server.run("check", "--cut-journal", data):find(sentence, 1, true)) -- it is sound
    flip_a_bit("note-6")
    local advice = server.run("check", data)
    assert.matches('"advice":"This is a node of a cluster, so do not cut its journal', advice, 1, true)
    assert.matches("\nThis is a node of a cluster[^\n]* %-%-join and %-%-name data\n", advice)
    assert.is_truthy(server.run("check", "--cut-journal", data):find(sentence, 1, true))
    local said, code = server.run("serve", "--listen", "127.0.0.1:0", "--http", "off", table.unpack(member))
    assert.is_truthy(said:find(sentence, 1, true), said)
    assert.are.equal(78, code)
  end)

  it("asks to repeat a cut that was interrupted", function()
    leave_five_items()
    server.execute(("touch %s/journal/0/kept-checkpoint"):format(data))
    local said, code = server.run("check", data)
    assert.are.equal(1, code)
    assert.is_truthy(said:find("was interrupted: run perilune check --cut-journal again", 1, true), said)
  end)

  it("does not touch a directory that a server has open", function()
    local running = assert(server.start(log, "--data", data))
    local said, code = server.run("check", data)
    assert.are.equal(1, code)
    assert.is_truthy(said:find("CHECK", 1, true), said)
    said, code = server.run("check", "--cut-journal", data)
    assert.are.equal(1, code)
    assert.is_truthy(said:find(tostring(running.pid), 1, true), said)
    assert.are.equal(0, running:stop())
  end)

  it("says that there is nothing where there is nothing", function()
    local said, code = server.run("check", folder .. "/nowhere")
    assert.are.equal(1, code)
    assert.is_truthy(said:find("no data directory", 1, true), said)
  end)
end)
