--- `backup --data` and `export --data` of nodes that were killed: they have every acknowledged write, or say so.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"

local WARNING = "acknowledged writes may be missing"
local folder, nodes

local function run(...)
  local said, code = server.run(...)
  assert.are.equal(said:find(WARNING) and 3 or 0, code, said)
  return said
end

local function put(at, count, value)
  local client <close> = line_client.connect(nodes[at].address)
  for i = 1, count do
    cluster.wait_until("an item is put", function()
      return client:ask('PUT Things {"P":"k%d","V":"%s"}', i, value or ""):find "^OK"
    end)
  end
end

--- Back up these nodes' directories, and restore the backup. Returns the number of items, and whether it warned.
local function back_up(...)
  local backup, data, words = folder .. "/backup", folder .. "/restored", {}
  for i, name in ipairs { ... } do words[i] = ("--data=%s/%s"):format(folder, name) end
  server.remove(backup)
  server.remove(data)
  local said = run("backup", backup, table.unpack(words))
  run("restore", backup, data)
  return { tonumber(run("check", data):match '"items":(%d+)'), said:find(WARNING) ~= nil }
end

describe("the directory of a killed ring node", function()
  after_each(ring.close)

  it("has the last write of each group", function()
    folder, nodes = ring.open("--voters", "1", "--partitions", "8")
    ring.start("n1", "--ring", "--bootstrap-expect", "1")
    ring.wait_for_balance("n1", 1)
    ring.must("n1", 'CREATE Things {"partition_key":"P:S"}')
    ring.must("n1", "RING GROUPS 2")
    cluster.wait_until("two groups are in balance", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == 2, now.step
    end)
    put("n1", 20)
    cluster.kill "n1"
    assert.are.same({ 20, false }, back_up "n1")
  end)
end)

describe("the directory of a killed cluster node", function()
  before_each(function() folder, nodes = cluster.open() end)
  after_each(cluster.close)

  it("has a table that was just created", function()
    cluster.start "n1"
    cluster.must 'CREATE Things {"partition_key":"P:S"}'
    cluster.kill "n1"
    cluster.says(run("export", "--data", folder .. "/n1", "Things", "-"), "exported 0 items")
  end)

  -- The node is killed as its first checkpoint begins.
  it("has more writes than a follower applies between two checkpoints #long", function()
    cluster.start "n1"
    cluster.must 'CREATE Things {"partition_key":"P:S"}'
    put("n1", 228, ("v"):rep(300000))
    cluster.kill "n1"
    assert.are.same({ 228, false }, back_up "n1")
  end)

  it("gives a warning unless half of the voters are named, and the newest log counts", function()
    cluster.start_three()
    cluster.lead "n1"
    cluster.kill "n3"
    put("n1", 20)
    cluster.kill "n1"
    cluster.kill "n2"
    assert.are.same({ 20, true }, back_up "n2")
    assert.are.same({ 0, true }, back_up "n3")
    assert.are.same({ 20, false }, back_up("n3", "n2"))
    assert.are.same({ 20, false }, back_up("n1", "n3"))
    server.execute(("cp -a %s/n3 %s/same"):format(folder, folder))
    assert.are.same({ 0, true }, back_up("n3", "same"))
    cluster.says(run("export", "--data", folder .. "/n3", "Things", "-"), WARNING)
  end)

  it("leaves out the entries that a later leader has replaced, also after a backup that included them", function()
    cluster.start_three()
    cluster.lead "n1"
    local clients = {}
    for i = 1, 5 do clients[i] = line_client.connect(nodes.n1.address) end
    cluster.kill "n2"
    cluster.kill "n3"
    for i, client in ipairs(clients) do client:send('PUT Things {"P":"never%d"}', i) end
    cluster.wait_until("n1 no longer leads", function() return cluster.row("n1", "n1").role ~= "leader" end)
    cluster.kill "n1"
    for _, client in ipairs(clients) do client:close() end
    assert.is_true(back_up("n1")[2])

    cluster.start "n2"
    cluster.start "n3"
    put("n2", 1)
    cluster.kill "n3"
    cluster.stop "n2"
    assert.are.same({ 1, false }, back_up("n1", "n3"))
    cluster.says(run("export", "--data", folder .. "/restored", "Things", "-"), '"k1"')
    cluster.start "n1"
    cluster.start "n2"
    cluster.wait_for_items("n1", 1)
  end)
end)
