--- Seeded writes on a small disk: the store follows its live data, and a DROP frees a full disk.
local cluster = require "cluster"
local line_client = require "line_client"
local mount = require "mount"
local ring = require "ring"
local store = require "store"

local SEED, ROUNDS = tonumber(os.getenv "PL_SEED") or 1, tonumber(os.getenv "PL_ROUNDS") or 14
local MEMORY_MB, PIECE_BYTES, CARTS, RECORD_BYTES = 2, 125000, 600, 60
local CONSTANT_BYTES = 4 * (MEMORY_MB << 20) + 32 * PIECE_BYTES -- as the manual states it
local STORES = { LMDB = "--runs=off", ["sorted runs"] = "--runs-after-bytes=" .. 8 * PIECE_BYTES }
local client, watched, sizes, first_job, disk, running

local function must(from, to, request)
  assert.is_nil(store.each(client, from, to, request), "PL_SEED=" .. SEED)
end

local function create(name, more)
  cluster.says(client:ask('CREATE %s {"partition_key":"P:N","sort_key":"K:N"%s}', name, more or ""), "OK")
end

local function put(name, p, k, bytes)
  return ('PUT %s {"P":%d,"K":%d,"Until":%d,"Text":"%s"}'):format(name, p, k, os.time(), ("x"):rep(bytes))
end

local function resize_carts(count, least, most)
  must(1, count, function()
    local p = math.random(CARTS)
    sizes[p] = math.random(least, most)
    return put("Carts", p, 0, sizes[p])
  end)
end

local function overwrite() resize_carts(500, 2000, 14000) end

local ACTIONS = {
  overwrite, overwrite, overwrite,
  function() resize_carts(300, 0, 50) end,
  function()
    must(first_job, first_job + 299, function(k) return put("Jobs", k % 4, k, 1000) end)
    must(first_job, first_job + 299, function(k) return ('DEL Jobs {"P":%d,"K":%d}'):format(k % 4, k) end)
    first_job = first_job + 300
  end,
  function() must(1, 200, function() return put("Sessions", math.random(1e9), 0, 3000) end) end,
  function()
    create "Scratch"
    must(1, 1500, function(p) return put("Scratch", p, 0, 500) end)
    assert.are.equal("OK", client:ask "DROP Scratch")
  end,
}

local function live_bytes()
  local bytes = 0
  for _, size in pairs(sizes) do bytes = bytes + size + RECORD_BYTES end
  return bytes
end

local function largest_store()
  local bytes = 0
  for _, node in ipairs(watched) do bytes = math.max(bytes, store.stat(node, "store_bytes")) end
  return bytes
end

--- Space returns after a merge. So while the writes go on, the bound is that of the most live data so far.
local function write_at_random(has_runs)
  math.randomseed(SEED)
  sizes, first_job = {}, 1
  create "Carts"
  create "Jobs"
  create("Sessions", ',"ttl":"Until"')
  local most = 0
  for round = 1, ROUNDS do
    ACTIONS[round <= #ACTIONS and round or math.random(#ACTIONS)]()
    most = math.max(most, live_bytes())
    local bytes = largest_store()
    assert(not has_runs or bytes <= 2.5 * most + CONSTANT_BYTES,
      ("PL_SEED=%d, round %d: %d bytes for %d"):format(SEED, round, bytes, most))
  end
  assert.are.equal(has_runs, store.stat(client, "run_bytes_written") > 0)
  store.await(client, "the store has shrunk", function()
    return not has_runs or largest_store() <= 2.5 * live_bytes() + (MEMORY_MB << 20)
  end)
end

--- Another file takes most of the disk, and the table Bulk takes the rest.
local function fill_and_drop(disks)
  create "Bulk"
  must(1, 3000, function(p) return put("Bulk", p, 0, 4000) end)
  for _, each in pairs(disks) do
    local size, free = each:execute("df -B1 --output=size,avail " .. each.path):match "(%d+)%s+(%d+)"
    each:execute(("fallocate -l %d %s/filling"):format(free - size // 16 - 6000000, each.path))
  end
  cluster.says(store.each(client, 3001, 20000, function(p) return put("Bulk", p, 0, 20000) end), "StorageFullException")
  assert.are.equal("OK", client:ask "DROP Bulk")
  store.await(client, "puts go on", function()
    return not store.each(client, 1, 100, function(p) return put("Jobs", p, 0, 20000) end)
  end)
end

local function compare_carts()
  for p, size in pairs(sizes) do
    assert.are.equal(size, #client:ask('GET Carts {"P":%d,"K":0}', p):match '"Text":"(x*)"')
  end
  store.await(client, "CHECK finds no fault", function() return store.is_sound(client) end)
end

local function new_disk(megabytes)
  local made, why = mount.new("tmpfs", megabytes)
  return made or pending(why)
end

describe("a checkpoint that lacks space #long #direct", function()
  local function serve(flags)
    running = assert(disk:serve(flags))
    client = line_client.connect(running.address)
  end

  it("lets merges remove dropped tables, and loses nothing in a kill meanwhile", function()
    disk = new_disk(400)
    serve "--runs-after-bytes 2000000"
    finally(function()
      running:kill()
      disk:remove()
    end)
    for name, bytes in pairs { Small = 500, Large = 4000 } do
      create(name)
      must(1, 4000, function(p) return put(name, p, 0, bytes) end)
    end
    assert(store.is_sound(client))
    -- Items that are still in the tree would free its pages later, which could be enough for the checkpoint.
    -- Compaction gives way to the checkpoint of each CHECK, so this loop sends none.
    store.await(client, "all items are in runs", function()
      local pieces = disk:execute(("du -cb %s/data/data/*piece*"):format(disk.path)):match "(%d+)%s+total"
      return tonumber(pieces) > 18000000 and
        store.stat(client, "unmerged_bytes") < 9000000 and store.stat(client, "store_bytes") < 20000000
    end)
    assert(store.is_sound(client))
    running:kill()
    serve "--memory-mb 256"
    create "Kept"
    must(1, 100, function(p) return put("Kept", p, 0, 100000) end)
    running:kill()
    disk:execute(("truncate -s +0 %s/data/data/0.mdb"):format(disk.path)) -- this releases the headroom
    disk:fill()
    disk:execute(("truncate -s -3M %s/filling"):format(disk.path))
    for _, name in ipairs { "Small", "Large" } do
      if name == "Large" then running:kill() end
      serve "--runs-after-bytes 2000000"
      cluster.says(client:ask "CHECK", "StorageFullException")
      local before = store.stat(client, "store_bytes")
      assert.are.equal("OK", client:ask("DROP %s", name))
      store.await(client, "the store has shrunk", function()
        return store.stat(client, "store_bytes") < before - 1000000
      end)
    end
    store.await(client, "the checkpoint is made", function() return store.is_sound(client) end)
    assert.are.equal(100, store.count(client, "Kept"))
  end)
end)

describe("a disk that fast puts have filled, with LMDB and the default memory #long #direct", function()
  for _, bytes in ipairs { 400, 1800 } do
    it(("recovers after a DROP of items with %d bytes"):format(bytes), function()
      disk = new_disk(tonumber(os.getenv "PL_DISK_MB") or 240)
      running = assert(disk:serve "")
      finally(function()
        running:kill()
        disk:remove()
      end)
      client = line_client.connect(running.address)
      create "Bulk"
      create "Kept"
      local first = 1
      for _ = 1, 3 do -- a checkpoint can make room for more puts
        local refusal
        repeat
          refusal = store.each(client, first, first + 999, function(p) return put("Bulk", p, 0, bytes) end)
          first = first + 1000
        until refusal
        cluster.says(refusal, "StorageFullException")
        store.await(client, "the checkpoint fits", function() return store.stat(client, "unflushed_bytes") == 0 end)
      end
      assert.are.equal("OK", client:ask "DROP Bulk")
      store.await(client, "puts go on", function()
        return not store.each(client, 1, 100, function(p) return put("Kept", p, 0, 20000) end)
      end)
      store.await(client, "CHECK finds no fault", function() return store.is_sound(client) end)
    end)
  end
end)

for name, flag in pairs(STORES) do
  describe("a small disk with " .. name .. " #long #direct", function()
    it("is enough for a server, and recovers from being full", function()
      disk = new_disk(400)
      running = assert(disk:serve(("%s --memory-mb %d --partitions 8"):format(flag, MEMORY_MB)))
      finally(function()
        running:kill()
        disk:remove()
      end)
      client = line_client.connect(running.address)
      watched = { client }
      write_at_random(name ~= "LMDB")
      fill_and_drop { disk }
      compare_carts()
    end)

    it("is enough for each node of a ring, and recovers from being full", function()
      local _, nodes = ring.open(flag, "--memory-mb", tostring(MEMORY_MB), "--partitions", "16")
      finally(ring.close)
      for i = 1, 4 do ring.disks["n" .. i] = new_disk(1000) end
      ring.start("n1", "--ring", "--bootstrap-expect", "1")
      for i = 2, 4 do ring.start("n" .. i) end
      ring.wait_for_balance("n1", 4)
      watched = {}
      for i = 1, 4 do watched[i] = line_client.connect(nodes["n" .. i].address) end
      client = watched[2]
      cluster.says(client:ask "ORDER ITEM", "OK")
      write_at_random(name ~= "LMDB")
      fill_and_drop(ring.disks)
      compare_carts()
    end)
  end)
end
