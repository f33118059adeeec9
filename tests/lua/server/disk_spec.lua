--- Disks as they are met: full to the last byte, and mounted read-only. Each is a file system of the test's own.
local mount = require "mount"
local polling = require "polling"
local server = require "server"

local disk, running

local function ask(...)
  local words = {}
  for _, command in ipairs { ... } do
    words[#words + 1] = "-c"
    words[#words + 1] = command
  end
  return running:shell(table.unpack(words))
end

local function start()
  local code
  running, code = disk:serve()
  assert(running, "the server ended with " .. tostring(code) .. ": " .. disk:log())
end

local function put(id, bytes)
  return (ask(('PUT Logs {"Id":%d,"Text":"%s"}'):format(id, ("x"):rep(bytes))))
end

-- Asks until the answer is this one. btrfs reports a deleted file's space as free only after its next commit, which
-- can take 30 s.
local function becomes(expected, question)
  local said
  for _ in polling() do
    said = question()
    if said:find(expected, 1, true) then return end
  end
  error(("never became %q: %s\n%s"):format(expected, said, disk:log()), 2)
end

local function outlives_a_full_disk()
  start()
  ask('CREATE Logs {"partition_key":"Id:N"}')
  for id = 1, 20 do assert.are.equal("OK\n", put(id, 2000)) end
  disk:fill()
  local id = 100
  becomes("ERR StorageFullException", function()
    id = id + 1
    return put(id, 30000)
  end)
  assert.are.equal("OK\n", ask 'DEL Logs {"Id":1}')
  assert.are.equal('{"Id":2}\n', ask 'GET Logs {"Id":2} SELECT Id')
  assert.are.equal(0, running:stop())

  start()
  assert.are.equal('{"Id":3}\n', ask 'GET Logs {"Id":3} SELECT Id')
  assert.are.equal("OK\n", ask 'DEL Logs {"Id":4}')
  disk:execute("rm " .. disk.path .. "/filling")
  becomes("OK\n", function() return put(5000, 30000) end)
  assert.are.equal(0, running:stop())

  local said, code = disk:execute(("%s check %s/data"):format(server.quote(server.program), disk.path))
  assert.are.equal(0, code, said)
  assert.is_truthy(said:find('"ok":true', 1, true), said)
end

describe("a disk #long", function()
  local function with(kind, megabytes, body)
    local why
    disk, why = mount.new(kind, megabytes)
    if not disk then pending(why) end
    body()
  end

  after_each(function()
    if running and not running.stopped then running:stop() end
    if disk then disk:remove() end
    disk, running = nil, nil
  end)

  for kind, megabytes in pairs { tmpfs = 150, ext4 = 150, btrfs = 300 } do
    it("of " .. kind .. " that is full costs puts and nothing else, and when there is room they go on", function()
      with(kind, megabytes, outlives_a_full_disk)
    end)
  end

  it("that is full lets a server start on a copy without LMDB's lock file, which is no data", function()
    with("ext4", 150, function()
      start()
      ask('CREATE Logs {"partition_key":"Id:N"}', 'PUT Logs {"Id":1}')
      assert.are.equal(0, running:stop())
      disk:execute(("rm -f %s/data/data/*-lock"):format(disk.path))
      disk:fill()
      start()
      assert.are.equal('{"Id":1}\n', ask 'GET Logs {"Id":1}')
    end)
  end)

  it("of btrfs changes the files of a new data directory in place", function()
    with("btrfs", 300, function()
      start()
      for _, made in ipairs { "", "/*/" } do -- itself, and the directories in it
        local said = disk:execute(("lsattr -d %s/data%s"):format(disk.path, made))
        assert.is_truthy(said:find("^%S*C%S* "), said)
      end
    end)
  end)

  it("that is mounted read-only can be checked", function()
    with("ext4", 60, function()
      start()
      ask('CREATE Logs {"partition_key":"Id:N"}')
      put(1, 100)
      -- One that was killed has more in its journal than in its store.
      server.execute("kill -KILL " .. running.pid)
      running:stop()
      local check = ("mount -o remount,ro %s && %s check %s/data"):format(disk.path, server.quote(server.program),
        disk.path)
      local said, code = disk:execute(check)
      assert.are.equal(0, code, said)
      assert.is_truthy(said:find('"items":1,', 1, true), said)
    end)
  end)
end)
