--- The Lua client sends requests for an item to a node that holds it, and still reads its own writes.
local cluster = require "cluster"
local line_client = require "line_client"
local rig = require "client.rig"
local ring = require "ring"
local routed = require "client.routed"
local server = require "server"
local socket = require "socket"
local surroundings = require "surroundings"

local LAG_MS, ROUNDS = 30, 42
local folder, nodes

---@param count integer n3 has a disk that the test can slow down
local function start(count)
  folder, nodes = ring.open()
  surroundings.set_clock(folder .. "/n3.clock", 0)
  surroundings.hang_disk(folder .. "/n3.clock", false)
  ring.start_in_zones(count)
end

describe("a client of a ring with several groups", function()
  local names, groups = {}, {}

  setup(function()
    start(4)
    for i, group in ipairs(ring.wait_for_balance("n1", 4).groups) do groups[i] = group.group end
    assert.is_true(#groups > 1)
    ring.must("n1", routed.CREATE)
    ring.must("n1", "RING PAUSE")
    for name, node in pairs(nodes) do names[node.address] = name end
    surroundings.delay_syncs(folder .. "/n3.clock", LAG_MS)
  end)
  teardown(ring.close)

  ---@param ... string the nodes' names, or other addresses
  local function addresses(...)
    local all = {}
    for i, name in ipairs { ... } do all[i] = nodes[name] and nodes[name].address or name end
    return all
  end

  it("reads at a lagging member what it has written elsewhere", function()
    local db <close> = routed.connect(addresses("n1", "n2", "n3", "n4"), names, nodes.n3.address)
    routed.read_own_writes(db, "member", ROUNDS)
  end)

  it("reads at a lagging first node what it has written at members", function()
    local db <close> = routed.connect(addresses("n3", "n1", "n2", "n4"), names, nodes.n1.address)
    routed.read_own_writes(db, "home", ROUNDS)
  end)

  it("leaves out addresses that are dead, silent or a cache's", function()
    local silent = assert(socket.bind("127.0.0.1", 0))
    local cache = assert(server.start_cache(folder .. "/cache.log", nodes.n1))
    finally(function() return silent:close(), cache:stop() end)
    local given = addresses("n1", cluster.free_address(), "127.0.0.1:" .. select(2, silent:getsockname()),
      cache.address, "n2", "n3", "n4")
    local db <close> = routed.connect(given, names)
    routed.read_own_writes(db, "others", 7)
  end)

  it("stays with one node if it is told to, or has one address", function()
    for _, given in ipairs { { nodes.n1.address }, { nodes.n1.address, nodes.n2.address, route = false } } do
      local db <close> = assert(require("perilune").connect(given))
      assert.is_nil(db.session.scout)
    end
  end)

  for _, interpreter in ipairs { "lua5.1", "lua5.2", "lua5.3", "lua5.4", "luajit" } do
    it("routes without the engine in " .. interpreter .. " #long", function()
      local list, by_address = {}, {}
      for i, address in ipairs(addresses("n1", "n2", "n3", "n4")) do
        list[i], by_address[i] = ("%q"):format(address), ("[%q] = 'n%d'"):format(address, i)
      end
      assert.are.equal("ok\n", rig.without_engine(interpreter, ([[local routed = require "client.routed"
        print(routed.read_own_writes(routed.connect({ %s }, { %s }, %s), %q, 7))]])
        :format(table.concat(list, ", "), table.concat(by_address, ", "), list[3], interpreter)))
    end)
  end

  it("reads its own writes while partitions move", function()
    local db <close> = routed.connect(addresses("n2", "n1", "n3", "n4"), names, nodes.n3.address)
    local before = cluster.ask("n1", "RING").version
    routed.read_own_writes(db, "moving", ROUNDS, groups)
    assert.is_true(cluster.ask("n1", "RING").version > before)
  end)

  it("reads on when a member is gone", function()
    local db <close> = routed.connect(addresses("n2", "n3", "n1", "n4"), names, nodes.n3.address)
    for i = 1, 20 do assert(db:put("Things", { P = "gone" .. i, S = 0 })) end
    cluster.kill "n3"
    for i = 1, 20 do assert(db:get("Things", { P = "gone" .. i, S = 0 })) end
  end)
end)

describe("SYNC with one group", function()
  after_each(ring.close)

  it("lets a lagging node read what another has acknowledged", function()
    start(3)
    ring.wait_for_rest("n1", 3)
    ring.must("n1", routed.CREATE)
    surroundings.delay_syncs(folder .. "/n3.clock", LAG_MS)
    local reader <close> = line_client.connect(nodes.n3.address)
    local writer <close> = line_client.connect(nodes.n1.address)
    for i = 1, 10 do
      assert.are.equal("OK", writer:ask('PUT Things {"P":"a","S":%d}', i))
      assert.are.equal('OK {"node":"n3"}', reader:ask "SYNC")
      assert.are.equal(('OK {"P":"a","S":%d}'):format(i), reader:ask('GET Things {"P":"a","S":%d}', i))
    end
  end)
end)
