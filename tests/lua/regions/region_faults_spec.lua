--- Three real regions, one of them a ring, under random writes with cut links, killed nodes and wrong clocks.
local cluster = require "cluster"
local regions = require "regions"
local server = require "server"

local QUICK = os.getenv "PL_QUICK"
local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or QUICK and 4 or 24
local REGIONS = { "us", "eu", "ap" }
local MODULES = {
  things = [[return { table = "Things", partition_key = "P:S", regions = { "us", "eu", "ap" },
    indexes = { ByG = { partition_key = "G:S" } } }]],
  users = [[return { table = "Users", partition_key = "Name:S", regions = { "us", "eu", "ap" }, stream = "new_image",
    triggers = { welcome = { on = { "insert" }, run = function(records, db)
      for _, r in ipairs(records) do db:update("Letters", { Name = r.keys.Name }, "ADD Sent 1") end
    end } } }]],
  letters = [[return { table = "Letters", partition_key = "Name:S" }]],
}

describe("three regions #direct #threads", function()
  local seed = tonumber(os.getenv "PL_SEED") or os.time()
  local folder, nodes, names, writers

  local function start_writer(name)
    local id = name .. "." .. #writers
    writers[#writers + 1] = assert(io.popen(
      ('exec "$PL_LUA" tests/lua/support/region_writer.lua %s %s %s/writing >%s/%s.users')
      :format(nodes[name].address, id, folder, folder, id)))
  end

  local function stop_writers()
    os.remove(folder .. "/writing")
    while #writers > 0 do table.remove(writers):close() end
  end

  --- Repeat a command that elections and reconnections may interrupt.
  local function insist(name, text, ...)
    local words = { ... }
    cluster.wait_until(("region %s at %s says %q"):format(table.concat(words, " "), name, text), function()
      local said = regions.command(name, table.unpack(words))
      return said:find(text, 1, true), said
    end)
  end

  local function rows_of(name, table_name)
    local line, rows
    cluster.wait_until(("%s reads %s"):format(name, table_name), function()
      line, rows = regions.ask(name, "SCAN %s CONSISTENT", table_name)
      return line:find "^END", line
    end)
    assert.is_nil(line:find '"next"')
    return rows
  end

  local function pick(list) return list[math.random(#list)] end

  local faults = {
    function()
      local name = pick(names)
      cluster.kill(name)
      assert(regions.start_node(name))
      start_writer(name)
    end,
    function() regions.set_links(pick { "cut", "mute" }, pick(REGIONS), pick { false, pick(REGIONS) } or nil) end,
    function() regions.set_clock(pick { "eu", "ap" }, pick { -3600, -2, 0, 2, 3600 }) end,
    function()
      for _, region in ipairs(REGIONS) do regions.set_links("up", region) end
      regions.delay(math.random(0, 75))
      regions.ask("us", "RING MOVE %d g%d", math.random(0, 7), math.random(0, 2))
    end,
  }

  setup(function()
    math.randomseed(seed)
    folder, nodes = regions.open {
      us = { nodes = QUICK and 3 or 4, "--ring", "--groups", "0", "--partitions", "8" },
      eu = { "--partitions", "1" },
      ap = { nodes = not QUICK and 3 or nil, "--partitions", "16" },
    }
    names, writers = {}, {}
    server.execute(("mkdir %s/tables"):format(folder))
    for name, text in pairs(MODULES) do
      assert(io.open(("%s/tables/%s.lua"):format(folder, name), "w")):write(text):close()
    end
    regions.set_clock("eu", 0)
    regions.set_clock("ap", 0)
    regions.start("--scripts", folder .. "/tables", "--tombstone-round-ms", "500")
    for name in pairs(nodes) do names[#names + 1] = name end
    table.sort(names)
    regions.wait_for("us", "RING GROUPS 3", "OK")
    cluster.wait_until("us has three groups", function()
      local now = cluster.ask("us", "RING")
      return now.balanced and #now.groups == 3, now.step
    end)
    for _, region in ipairs(REGIONS) do
      regions.wait_for(region, 'GET Things {"P":"1"} CONSISTENT', "OK")
      regions.wait_for(region, 'GET Users {"Name":"1"} CONSISTENT', "OK")
    end
  end)

  teardown(function()
    stop_writers()
    regions.close()
  end)

  it("agree after faults, and welcome each new user in exactly one region (PL_SEED=" .. seed .. ")", function()
    assert(io.open(folder .. "/writing", "w")):close()
    regions.delay(20)
    for _, name in ipairs(names) do start_writer(name) end
    for round = 1, ROUNDS do
      os.execute "exec sleep 0.6"
      faults[round <= #faults and #faults + 1 - round or math.random(#faults)]()
    end
    os.execute "exec sleep 0.6"
    stop_writers()
    regions.delay(0)
    for _, region in ipairs(REGIONS) do regions.set_links("up", region) end
    for _, table_name in ipairs { "Things", "Users" } do
      for _, region in ipairs(REGIONS) do insist(region, "has all that was written here", "wait", table_name) end
      insist("us", "the same in", "verify", table_name)
      local rows = rows_of("us", table_name)
      assert.are.same(rows, rows_of("eu", table_name))
      assert.are.same(rows, rows_of("ap", table_name))
    end

    local expected, letters, acknowledged = {}, {}, 0
    for _, row in ipairs(rows_of("eu", "Users")) do
      local name, region = row:match '"Name":"((%l+).-)"'
      expected[name] = region .. ":1"
    end
    for name in server.execute(("cat %s/*.users"):format(folder)):gmatch "%S+" do
      assert.is_truthy(expected[name], name .. " is lost")
      acknowledged = acknowledged + 1
    end
    assert.is_true(acknowledged >= #names)
    for _, region in ipairs(REGIONS) do
      cluster.wait_until(region .. " has run its triggers", function()
        local line = regions.ask(region, "STATS Users")
        return line:find '"lag_records":0' and not line:find "counts_incomplete", line
      end)
      for _, row in ipairs(rows_of(region, "Letters")) do
        local name = row:match '"Name":"(.-)"'
        letters[name] = (letters[name] or "") .. region .. ":" .. row:match '"Sent":(%d+)'
      end
    end
    assert.are.same(expected, letters)
    for _, region in ipairs(REGIONS) do regions.wait_for(region, "CHECK", "OK") end
  end)

  it("notice that one of them has lost an item, and agree again after its rejoin", function()
    local function restart_eu(command)
      cluster.stop "eu"
      assert.are.same({ "", 0 }, { server.execute(("cd %s && %s"):format(folder, command)) })
      assert(regions.start_node "eu")
    end
    regions.set_links("cut", "us", "ap") -- or one would have the item from the other, and pass it back to eu
    regions.set_links("cut", "eu", nil, true)
    restart_eu "cp -a eu eu.old"
    assert.are.equal("OK", regions.ask("eu", 'PUT Things {"P":"lost"}'))
    for _, region in ipairs { "us", "ap" } do regions.wait_for(region, 'GET Things {"P":"lost"} CONSISTENT', "lost") end
    regions.set_links("cut", "eu")
    restart_eu "rm -r eu && mv eu.old eu"
    for i = 1, 3 do assert.are.equal("OK", regions.ask("eu", 'PUT Things {"P":"later","N":%d}', i)) end
    for _, region in ipairs(REGIONS) do regions.set_links("up", region) end

    insist("ap", "Things in eu is detached", "verify", "Things")
    local said, code = regions.command("us", "verify", "Things")
    assert.are.equal(1, code, said)
    insist("eu", "OK", "rejoin", "Things", "--discard")
    regions.wait_for("eu", 'GET Things {"P":"lost"} CONSISTENT', "lost")
    insist("eu", "the same in", "verify", "Things")
  end)
end)
