--- A cluster on machines whose clocks are wrong, or whose disks are full.
local cluster = require "cluster"
local mount = require "mount"
local server = require "server"
local socket = require "socket"
local surroundings = require "surroundings"

local must, says = cluster.must, cluster.says
local folder, nodes

local DAY_S = 24 * 3600

describe("a cluster with a wrong clock", function()
  --- Move a node's wall clock, whether it runs or not: see tests/cluster/surroundings.h.
  ---@param name string
  ---@param ahead_s integer
  local function set_clock(name, ahead_s)
    local path = folder .. "/" .. name .. ".clock"
    local file <close> = io.open(path, "r+b") or assert(io.open(path, "wb"))
    file:write(("i8"):pack(ahead_s * 1000))
  end

  --- Sends the transaction that counts once for each token, and returns the count.
  ---@param token string
  ---@return integer
  local function count(token)
    must(('TRANSACT TOKEN "%s" [{"update":"Timed","key":{"P":"count"},"set":"ADD N 1"}]'):format(token))
    return tonumber(select(2, must 'GET Timed {"P":"count"} CONSISTENT'):match '"N":(%d+)')
  end

  ---@param key string
  ---@return boolean
  local function has(key)
    return select(2, must(('GET Timed {"P":"%s"} CONSISTENT'):format(key))):find(key, 1, true) ~= nil
  end

  local function fill()
    must 'CREATE Timed {"partition_key":"P:S","ttl":"Until","stream":"new_image"}'
    must(('PUT Timed {"P":"later","Until":%d}'):format(os.time() + 3600))
    assert.are.equal(1, count "first")
  end

  local function expires_what_is_due_and_no_more()
    must(('PUT Timed {"P":"due","Until":%d}'):format(os.time() - 60))
    cluster.wait_until("it expires", function() return not has "due" end)
    assert.is_true(has "later")
  end

  before_each(function()
    folder, nodes = cluster.open(function(name, line)
      -- The preloaded library takes no memory, so that it may come before the sanitizer's.
      return ('exec env ASAN_OPTIONS="$ASAN_OPTIONS:verify_asan_link_order=0" PL_SURROUNDINGS=%s/%s.clock ' ..
        'LD_PRELOAD="$PL_BUILD/tests/cluster/surroundings.so" %s --ttl-sweep-ms 10'):format(folder, name, line)
    end)
    for i = 1, 3 do set_clock("n" .. i, 0) end
  end)
  after_each(cluster.close)

  it("deletes nothing early and repeats no transaction, whether it is ahead or behind, or jumps", function()
    set_clock("n2", 2 * DAY_S)
    cluster.start_three()
    fill()
    cluster.lead "n2"
    assert.are.equal(1, count "first")
    cluster.wait_for("n2", "the clocks differ: this machine's is off by +172")
    assert.is_true(cluster.ask("n2", "STATS").clock_in_doubt)
    assert.is_near(2 * DAY_S * 1000, cluster.row("n1", "n2").clock_ahead_ms, 60000)
    set_clock("n2", 0)
    cluster.wait_for("n2", "the clocks agree again")
    expires_what_is_due_and_no_more()
    set_clock("n2", 3 * DAY_S)
    assert.are.equal(1, count "first")
    cluster.wait_for("n2", "this machine's is off by +259")
    set_clock("n2", -2 * DAY_S)
    assert.are.equal(2, count "second")
    cluster.lead "n1"
    expires_what_is_due_and_no_more()
    assert.are.equal(2, count "second")
    assert.are.equal(7, cluster.ask("n1", "CHECK").stream_records) -- three puts, two expiries, two counts
  end)

  it("lets timed work rest from a start on, and while two nodes disagree", function()
    cluster.start "n1"
    cluster.start("n2", { "--join", nodes.n1.peer })
    cluster.wait_for_list("n2 +follower +up", false)
    fill()
    cluster.stop "n1"
    set_clock("n1", 2 * DAY_S)
    cluster.start "n1"
    assert.are.equal(1, count "first")
    for name in pairs(nodes) do cluster.wait_for(name, "the clocks differ: no time has a majority") end
    assert.are.equal(1, count "first")
    assert.are.equal(2, cluster.ask("n1", "CHECK").stream_records)
    set_clock("n1", 0)
    expires_what_is_due_and_no_more()
  end)
end)

describe("a cluster with full disks", function()
  local disks = {}

  after_each(function()
    cluster.close()
    for _, disk in pairs(disks) do disk:remove() end
  end)

  it("is led by a node that has room, and refuses puts only while no majority has #long", function()
    folder, nodes = cluster.open(function(name, line)
      local disk = disks[name]
      return "exec " .. (disk and disk:command(("exec %s --data %s/%s"):format(line, disk.path, name)) or line)
    end)
    for _, name in ipairs { "n1", "n2" } do
      local disk, why = mount.new("tmpfs", 256)
      if not disk then pending(why) end
      disks[name] = disk
    end
    ---@param key integer
    ---@param reply string
    local function put_until(key, reply)
      cluster.wait_until("a put gets " .. reply, function()
        local said = nodes.n3:shell("-c", ('PUT Things {"P":"%d"}'):format(key))
        return said:find(reply), said
      end)
    end

    cluster.start_three()
    cluster.lead "n1"
    disks.n1:fill()
    cluster.wait_for_list("n1 +follower +up [^\n]*disk full", false)
    put_until(1, "^OK")
    says(server.run("node", "lead", "n1", "--connect", nodes.n3.address), "because it has no room on its disk")
    cluster.lead "n3"
    disks.n2:fill()
    put_until(1, "^ERR StorageFullException")
    must 'DEL Things {"P":"1"}'
    for _, disk in pairs(disks) do disk:execute("rm " .. disk.path .. "/filling") end
    for key = 2, 3 do put_until(key, "^OK") end
    for name in pairs(nodes) do cluster.wait_for_items(name, 2) end
  end)
end)

describe("a node whose peer port the system chooses #direct", function()
  after_each(cluster.close)

  it("takes another one if that is lost while it makes its directory", function()
    folder, nodes = cluster.open()
    cluster.start "n1"
    local disk, taker = folder .. "/n2.disk", assert(socket.tcp4())
    surroundings.hang_disk(disk, true)
    local line = "exec env %s %s serve --listen 127.0.0.1:0 --http off --peer 127.0.0.1:0 --data %s/n2 --join %s"
    cluster.spawn("n2", line:format(surroundings.environment(disk), server.program, folder, nodes.n1.peer))
    finally(function() cluster.kill "n2" end)
    cluster.wait_until("its first port is free", function()
      local port = server.execute("cat " .. folder .. "/n1.log"):match "connected to a node: n2 at 127.0.0.1:(%d+)"
      return port and taker:setoption("reuseaddr", true) and taker:bind("127.0.0.1", port) and taker:listen()
    end)
    surroundings.hang_disk(disk, false)
    cluster.wait_for("n2", "ready in")
    taker:close()
  end)
end)
