--- Calls that write in one group and read in others: what tells their author, and what `unvalidated` changes.
local cluster = require "cluster"
local json = require("perilune").json
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local MODULES = {
  ["prices.lua"] = 'return { table = "Prices", partition_key = "Id:N" }',
  ["orders.lua"] = [[
    local LOOSE = { unvalidated = true }
    local function total(db, options)
      local cents = 0
      for id = 1, 20 do cents = cents + db:get("Prices", { Id = id }, options).Cents end
      return cents
    end
    local function order(db, args, cents) db:put("Orders", { Shop = args.shop, Cents = cents }) end
    return { table = "Orders", partition_key = "Shop:N", procedures = {
      set_prices = function(db, args)
        for id = 1, 20 do db:put("Prices", { Id = id, Cents = (db:get("Prices", { Id = id }) and args.cents) or 1 }) end
      end,
      exact = function(db, args)
        local ends = os.clock() + 0.002
        repeat until os.clock() > ends
        order(db, args, total(db))
      end,
      loose = function(db, args) order(db, args, total(db, LOOSE)) end,
      both = function(db, args) order(db, args, total(db, LOOSE) + total(db)) end,
      own_write = function(db)
        for id = 1, 20 do db:update("Prices", { Id = id }, { add = { Cents = 1 } }) end
        return nil, tostring(total(db, LOOSE))
      end,
      show = function(db) return total(db, LOOSE) end,
      await = function(db, args)
        if total(db, LOOSE) ~= args.total then db:wait() end
        return total(db, LOOSE)
      end,
    } }]],
}

describe("a call that reads other groups #direct", function()
  local nodes, client

  setup(function()
    nodes = select(2, ring.open("--voters", "1", "--groups", "3", "--partitions", "8", "--slow-ms", "1",
      "--scripts", scratch.scripts(MODULES)))
    ring.start_in_zones(3)
    ring.wait_for_balance("n1", 3)
    ring.must("n1", "CALL set_prices {}")
    client = line_client.connect(nodes.n2.address)
  end)

  teardown(function()
    client:close()
    ring.close()
    scratch.clean()
  end)

  it("is named with the table by STATS, top and the slow log, unless it is unvalidated or writes there", function()
    for shop = 1, 8 do
      for _, name in ipairs { "exact", "loose", "both" } do
        assert.are.equal("OK", client:ask('CALL %s {"shop":%d}', name, shop))
      end
    end
    assert.are.equal("OK", client:ask 'CALL set_prices {"cents":1}')
    local seen = {}
    for name, each in pairs(cluster.ask("n2", "STATS").procedure_requests) do
      seen[name] = each.remote_reads and each.remote_reads .. " " .. math.tointeger(each.remote_read_calls)
    end
    assert.are.same({ exact = "Prices 8", both = "Prices 8" }, seen)
    assert.matches("procedure=exact [^\n]* remote_reads=Prices", cluster.logs())
    local said = server.run("top", "--connect", nodes.n1.address, "--interval", "0.2")
    assert.matches("\nPROCEDURE [^\n]* CROSSES GROUPS TO READ\n.*exact [^\n]* Prices\n", said)
  end)

  it("sees its own writes in unvalidated gets, which no other call does", function()
    assert.matches("WriteRejectedException 40$", client:ask "CALL own_write {}")
    assert.are.equal("OK 20", client:ask "CALL show {}")
  end)

  it("notices changes of unvalidated items while it waits or is followed", function()
    local waiter <close> = line_client.connect(nodes.n2.address)
    local seen = json.decode(client:ask 'CALL show {} SEEN ""':sub(4)).version
    client:send('CALL show {} SEEN "%s" WAIT 600000', seen)
    waiter:send 'CALL await {"total":60} WAIT 600000'
    cluster.wait_until("both wait", function()
      local waiting = 0
      for name in pairs(nodes) do
        waiting = waiting + (cluster.ask(name, "STATS").procedures or { waiting = 0 }).waiting
      end
      return waiting == 2
    end)
    ring.must("n1", 'CALL set_prices {"cents":3}')
    assert.are.equal("OK 60", (waiter:reply()))
    assert.is_true(json.decode(client:reply():sub(4)).result > 20)
  end)
end)
