--- A salvage of a cluster whose nodes are damaged in different places.
local cluster = require "cluster"
local line_client = require "line_client"
local server = require "server"
local store = require "store"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()
local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or os.getenv "PL_QUICK" and 3 or 25
local NAMES, PARTITIONS, ITEMS = { "n1", "n2", "n3" }, 8, 48
local folder, nodes
local ids_of -- by partition

local function run(format, ...) return server.execute(("cd %s && "):format(folder) .. format:format(...)) end

--- Each text has a page of its own, so damage to it reaches no other item.
local function put_all(word)
  local client <close> = line_client.connect(nodes.n1.address)
  store.await(client, "the items are put", function()
    return not store.each(client, 1, ITEMS, function(id)
      return ('PUT Notes {"Id":%d,"Text":"%s-%d-%s"}'):format(id, word, id, ("x"):rep(3000))
    end)
  end)
end

local function wait_until_level()
  cluster.wait_until("the nodes are level", function()
    local rows = cluster.ask("n1", "NODES")
    return rows[1].applied == rows[2].applied and rows[2].applied == rows[3].applied
  end)
end

local function restart_all(while_stopped)
  wait_until_level()
  for i = #NAMES, 1, -1 do cluster.stop(NAMES[i]) end
  if while_stopped then while_stopped() end
  for _, name in ipairs(NAMES) do assert(cluster.start(name)) end
  cluster.wait_for_list(cluster.ALL_VOTE)
end

--- Leaves three equally new directories with all items in their stores, and the intact directory `older`.
local function make_directories()
  folder, nodes = cluster.open(function(_, line)
    return ("exec %s --runs off --partitions %d"):format(line, PARTITIONS)
  end)
  cluster.start_three()
  cluster.must 'CREATE Notes {"partition_key":"Id:N","indexes":{"ById":{"partition_key":"Id:N","project":"keys_only"}}}'
  put_all "old"
  restart_all(function() run "cp -a n3 older" end)
  put_all "new"
  restart_all()
  ids_of = {}
  for p = 1, PARTITIONS do
    ids_of[p] = {}
    local _, said = cluster.must(("SCAN Notes SEGMENT %d OF %d"):format(p - 1, PARTITIONS))
    for id in said:gmatch '"Id":(%d+)' do table.insert(ids_of[p], tonumber(id)) end
  end
  cluster.settled()
  wait_until_level()
  run("kill -STOP %s %s %s", nodes.n1.pid, nodes.n2.pid, nodes.n3.pid)
  for _, name in ipairs(NAMES) do cluster.kill(name) end
end

local function copy_directories() run "rm -rf work && mkdir work && cp -a n1 n2 n3 work" end

--- Damage random items of one copy of a partition, and return their number.
local function damage(name, ids)
  local count = 0
  for _, id in ipairs(ids) do
    if math.random(3) == 1 then
      store.spoil(folder .. "/work/" .. name, ("new-%d-"):format(id))
      count = count + 1
    end
  end
  return count
end

--- Damage a definition, or the record of the place in the log, whose key follows its flags and length.
local function damage_metadata(name)
  local path = ("%s/work/%s/data/0.mdb"):format(folder, name)
  local file <close> = assert(io.open(path, "r+b"))
  local bytes, count = file:read("a"):gsub(math.random(2) == 1 and "(ById)...." or "(\0\0\3\0\0\0\3)....", "%1????")
  assert(count > 0)
  file:seek "set"
  file:write(bytes)
end

--- Salvage, and compare the report and the restored items with the number that must be lost.
local function expect_loss(count, directories)
  local said, code = run("%s backup --salvage --data %s work/saved", server.program,
    table.concat(directories or { "work/n1", "work/n2", "work/n3" }, " --data "))
  local reported = 0
  for lost in said:gmatch "Notes: lost (%d+)" do reported = reported + tonumber(lost) end
  assert.are.same({ count, count > 0 and 3 or 0 }, { reported, code }, said)
  assert.is_nil(said:find "not of one moment" or said:find "uncertain" or said:find "may be missing", said)
  said, code = run("%s restore work/saved work/back", server.program)
  assert.is_true(code == 0 and not said:find "faults", said)
  local items = run("%s export --data work/back Notes", server.program)
  assert.are.equal(ITEMS - count, select(2, items:gsub('"new%-', "")))
  assert.is_nil(items:find '"old%-')
end

describe("the salvage of a cluster #direct", function()
  lazy_setup(make_directories)
  lazy_teardown(cluster.close)

  it(("loses no partition of which an intact, newest copy exists (PL_SEED=%d)"):format(SEED), function()
    math.randomseed(SEED)
    for round = 1, ROUNDS do
      copy_directories()
      local lost = 0
      for p, ids in ipairs(ids_of) do
        local spared, least = NAMES[math.random(round % 3 == 0 and p > 1 and 6 or 3)], #ids
        for _, name in ipairs(NAMES) do least = math.min(least, name == spared and 0 or damage(name, ids)) end
        lost = lost + least
        for _, name in ipairs(p == 1 and NAMES or {}) do -- the metadata lies in the first partition
          if name ~= spared and math.random(3) > 1 then damage_metadata(name) end
        end
      end
      expect_loss(lost)
    end
  end)

  it("does not take damage to the first items for a loss of the definitions", function()
    copy_directories()
    for _, id in ipairs(ids_of[1]) do store.spoil(folder .. "/work/n?", ("new-%d-"):format(id)) end
    expect_loss(#ids_of[1])
  end)

  it("uses the partitions of a directory whose first page is destroyed", function()
    copy_directories()
    store.spoil(folder .. "/work/n1", "\0\0\3\0\0\0\3", true)
    for _, id in ipairs(ids_of[PARTITIONS]) do store.spoil(folder .. "/work/n[23]", ("new-%d-"):format(id)) end
    expect_loss(0)
  end)

  it("fails if no directory has the definitions", function()
    copy_directories()
    store.spoil(folder .. "/work/n?", "ById")
    local said, code = run("%s backup --salvage --data work/n1 --data work/n2 work/saved", server.program)
    cluster.says(said, "may have lost the definitions")
    assert.are.equal(1, code)
  end)

  it("brings an older directory up to date with the log of a damaged one", function()
    copy_directories()
    store.spoil(folder .. "/work/n1", "new-")
    damage_metadata "n1"
    expect_loss(0, { "work/n1", "older" })
  end)

  it("offers no uncertain items of a directory that it does not use", function()
    copy_directories()
    local file = assert(io.open(folder .. "/work/n1/data/0.mdb", "r+b"))
    local bytes = file:read "a"
    local page_bytes = string.unpack("<I4", bytes, 41)
    local function number(format, at) return (string.unpack(format, bytes, at + 1)) end
    for meta = 0, page_bytes, page_bytes do
      file:seek("set", page_bytes * number("<I8", meta + 80)) -- the list of free pages
      file:write(("\0"):rep(512))
      local root = page_bytes * number("<I8", meta + 128)
      for slot = 18, number("<I2", root + 12) - 2, 2 do -- the links to all leaves but the first
        file:seek("set", root + number("<I2", root + slot))
        file:write "\255\255\255"
      end
    end
    file:close()
    cluster.says(run("%s backup --salvage --data work/n1 work/alone", server.program), "Its table is Notes")
    expect_loss(0)
  end)
end)
