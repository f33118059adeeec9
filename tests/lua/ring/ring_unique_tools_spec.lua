--- Imports, salvages and expiry on a full disk keep the rule of a unique global index across groups.
local cluster = require "cluster"
local json = require("perilune").json
local line_client = require "line_client"
local mount = require "mount"
local ring = require "ring"
local server = require "server"
local store = require "store"

local ITEMS = 40
local CREATE = 'CREATE Users {"partition_key":"Id:N","ttl":"Ends","indexes":' ..
  '{"BySeat":{"partition_key":"Seat:N","unique":true,"project":"keys_only"}}}'

describe("a unique global index in two groups #direct", function()
  local folder, nodes, client

  local function run(expected_code, ...)
    local said, code = server.run(...)
    assert.are.equal(expected_code, code, said)
    return said
  end
  local function import(expected_code, seat_of)
    local file <close> = assert(io.open(folder .. "/rows.jsonl", "w"))
    for id = 1, ITEMS do file:write(('{"Id":%d,"Seat":%d}\n'):format(id, seat_of(id))) end
    file:flush()
    return run(expected_code, "import", "--connect", nodes.n1.address, "Users", folder .. "/rows.jsonl")
  end
  local function owner(seat, at)
    return tonumber((at or client):ask('GET Users/BySeat {"Seat":%d}', seat):match '"Id":(%d+)')
  end

  local function start(disk)
    folder, nodes = ring.open("--partitions", "8", "--ttl-sweep-ms", "50", "--memory-mb", "4")
    ring.disks.n1 = disk
    ring.start("n1", "--ring", "--bootstrap-expect", "1", "--voters", "1", "--groups", "2")
    cluster.wait_until("there are two groups", function()
      local now = json.decode(ring.must("n1", "RING"):match "{.*")
      return now.balanced and #now.groups == 2
    end)
    ring.must("n1", CREATE)
    client = line_client.connect(nodes.n1.address)
  end

  after_each(function()
    if client then
      client:close()
      ring.close()
    end
    client = nil
  end)

  it("imports one row of each value, and lists exactly the others", function()
    start()
    cluster.says(import(1, function(id) return (id + 1) // 2 end), ITEMS // 2 .. " rows were rejected")
    local rejected = server.execute(("cat %s/rows.jsonl.rejected"):format(folder))
    for id = 1, ITEMS do
      assert.are.equal(owner((id + 1) // 2) ~= id, rejected:find(('"line":%d,'):format(id)) ~= nil, rejected)
    end
    assert.are.equal(ITEMS // 2, store.count(client, "Users"))
  end)

  it("imports items that have changed places", function()
    start()
    import(0, function(id) return id end)
    local function seat_of(id) return id <= 10 and 11 - id or id < 20 and id + 1 or id == 20 and 11 or id + 1 end
    cluster.says(import(0, seat_of), ITEMS .. " rows replaced an item")
    for id = 1, ITEMS do assert.are.equal(id, owner(seat_of(id))) end
    assert(store.is_sound(client))
  end)

  it("frees only the value of an item that a salvage has lost", function()
    start()
    assert.is_nil(store.each(client, 1, ITEMS, function(id)
      return ('PUT Users {"Id":%d,"Seat":%d,"Text":"text-%d-"}'):format(id, id, id)
    end))
    cluster.stop "n1"
    store.spoil(folder .. "/n1", "text-7-")
    cluster.says(run(3, "backup", "--salvage", folder .. "/saved", "--data", folder .. "/n1"), "lost 1 item")
    run(0, "restore", folder .. "/saved", folder .. "/restored")
    local running = assert(server.start(folder .. "/log", "--data", folder .. "/restored"))
    finally(function() running:kill() end)
    local restored <close> = line_client.connect(running.address)
    for seat = 1, ITEMS do
      assert.are.equal(seat ~= 7 and seat or nil, owner(seat, restored))
      assert.matches(seat == 7 and "^OK" or "^ERR WriteRejected", restored:ask('PUT Users {"Id":0,"Seat":%d}', seat))
    end
    assert(store.is_sound(restored))
  end)

  it("deletes its claims, and keeps its entries, when it is no longer unique", function()
    local function is_in_backup(text)
      server.remove(folder .. "/saved")
      run(0, "backup", "--connect", nodes.n1.address, folder .. "/saved")
      return server.execute(("grep -rla %s %s/saved"):format(text, folder)) ~= ""
    end
    local alter = 'ALTER Users {"indexes":{"ByMail":{"partition_key":"Mail:S","unique":%s}}}'
    start()
    ring.must("n1", alter:format(true))
    for id = 1, 9 do cluster.says(client:ask('PUT Users {"Id":%d,"Mail":"needle%d"}', id, id), "OK") end
    ring.must("n1", alter:format(false))
    assert.is_true(is_in_backup "needle")
    for id = 1, 9 do cluster.says(client:ask('UPDATE Users {"Id":%d} SET Mail = "other"', id), "OK") end
    cluster.wait_until("the claims are deleted", function() return not is_in_backup "needle" end)
    assert.are.equal(9, store.count(client, "Users/ByMail"))
    assert(store.is_sound(client))
  end)

  it("frees the values of items that expire on a full disk", function()
    local disk, why = mount.new("tmpfs", 400)
    if not disk then return pending(why) end
    start(disk)
    local ends = os.time() + 4
    assert.is_nil(store.each(client, 1, ITEMS, function(id)
      return ('PUT Users {"Id":%d,"Seat":%d,"Ends":%d}'):format(id, id, ends)
    end))
    disk:fill()
    disk:execute(("truncate -s -3M %s/filling"):format(disk.path))
    cluster.wait_until("the disk is full", function()
      local reply = client:ask 'PUT Users {"Id":0}'
      return reply:find "StorageFullException", reply
    end)
    for seat = 1, ITEMS do cluster.wait_until("the value is free", function() return not owner(seat) end) end
    cluster.says(client:ask 'PUT Users {"Id":0}', "StorageFullException")
    assert(store.is_sound(client))
  end)
end)
