--- Copies of a region's data directory: one that is put back, and one that runs beside its original.
local cluster = require "cluster"
local regions = require "regions"
local server = require "server"

local ask, says, wait_for = regions.ask, cluster.says, regions.wait_for

describe("a copy of a region", function()
  local folder, nodes, spare

  ---@param name string
  ---@param request string
  ---@param ... any
  ---@return string
  local function must(name, request, ...)
    local line = ask(name, request, ...)
    assert(line and not line:find "^ERR", request .. ": " .. tostring(line))
    return line
  end

  ---@param format string with the folder in place of each @
  local function run(format) assert.are.equal(0, select(2, server.execute((format:gsub("@", folder))))) end

  local function start_spare()
    spare = assert(server.start(folder .. "/spare.log", "--data", folder .. "/copy", "--region", "us",
      "--regions", regions.flag "us"))
  end

  local function check_original()
    must("us", 'PUT Things {"K":"later"}')
    wait_for("eu", 'GET Things {"K":"later"}', '{"K":"later"}')
    must("eu", 'PUT Things {"K":"back"}')
    wait_for("us", 'GET Things {"K":"back"}', '{"K":"back"}')
  end

  before_each(function()
    folder, nodes = regions.open {
      us = { "--partitions", "1" }, eu = { "--partitions", "2" }, ap = { "--partitions", "1" },
    }
    for _, name in ipairs { "us", "eu" } do assert(regions.start_node(name)) end
    must("us", 'CREATE Things {"partition_key":"K:S"}')
    must("us", 'PUT Things {"K":"first"}')
    wait_for("us", "REGION ADD Things eu", "OK")
    wait_for("eu", 'GET Things {"K":"first"}', '{"K":"first"}')
  end)

  after_each(function()
    if spare then assert.are.equal(0, spare:stop()) end
    spare = nil
    regions.close()
  end)

  it("is detached although it has written past the original's position, and restarted", function()
    cluster.stop "us"
    run "cp -a @/us @/copy"
    assert(regions.start_node "us")
    must("us", 'PUT Things {"K":"lost"}')
    wait_for("eu", 'GET Things {"K":"lost"}', '{"K":"lost"}')
    cluster.stop "us"
    regions.set_links("cut", "us")
    run "rm -r @/us && mv @/copy @/us"
    assert(regions.start_node "us")
    for i = 1, 5 do must("us", 'PUT Things {"K":"%d"}', i) end
    cluster.stop "us"
    assert(regions.start_node "us")
    regions.set_links("up", "us")
    assert.are.equal(1, select(2, regions.command("us", "wait", "Things", "--timeout", "60")))
    wait_for("us", "DESCRIBE Things", '"state":"detached"')
    says(must("us", "COUNT Things"), '"count":6')
  end)

  it("gives all its histories a gap when it learns that it is old", function()
    local function time_between()
      local function now_ms() return tonumber(must("us", "DESCRIBE Local"):match '"latest_ms":(%d+)') end
      local at_ms = now_ms() + 3
      cluster.wait_until("time passes", function() return now_ms() > at_ms end)
      return at_ms
    end
    local function incarnation(name, other)
      return must(name, 'REGION SYNC Kept {"from":"%s","to":"%s"}', other, name):match '"incarnation":(%d+)'
    end
    for _, name in ipairs { "Local", "Kept" } do
      must("us", 'CREATE %s {"partition_key":"K:S","recovery_days":1}', name)
      must("us", 'PUT %s {"K":"first"}', name)
    end
    local early_ms = time_between()
    must("us", "REGION ADD Kept eu")
    wait_for("eu", "COUNT Kept", '"count":1')
    for arc = 0, 1 do
      cluster.wait_until("eu has acknowledged the item", function()
        local said = must("us", 'REGION PULL Kept {"from":"eu","to":"us","incarnation":%s,"source":%s,"arc":%d,'
          .. '"arcs":2,"after":0,"bytes":1000}', incarnation("eu", "us"), incarnation("us", "eu"), arc)
        return said:find '"acknowledged":[1-9]', said
      end)
    end
    cluster.stop "us"
    run "cp -a @/us @/copy"
    assert(regions.start_node "us")
    for _, name in ipairs { "Local", "Kept" } do must("us", 'PUT %s {"K":"lost"}', name) end
    wait_for("eu", "COUNT Kept", '"count":2')
    local lost_ms = time_between()
    cluster.stop "us"
    run "rm -r @/us && mv @/copy @/us"
    assert(regions.start_node "us")
    for _, name in ipairs { "Local", "Kept" } do
      cluster.wait_for("us", ("an old copy, so the table %s cannot be restored"):format(name))
      says(ask("us", "RECOVERY RESTORE %s AS Wrong AT %d", name, lost_ms), "InvalidRestoreTimeException")
      must("us", "RECOVERY RESTORE %s AS Early%s AT %d", name, name, early_ms)
      wait_for("us", "COUNT Early" .. name, '"count":1')
    end
  end)

  it("cannot add a region to a table without others while nobody can confirm it", function()
    must("us", "REGION REMOVE Things eu FORCE")
    cluster.stop "us"
    run "cp -a @/us @/copy"
    for _, name in ipairs { "us", "ap" } do assert(regions.start_node(name)) end
    regions.set_links("cut", "ap", "us", true)
    start_spare()
    cluster.wait_until("the copy is refused", function()
      local said, code = spare:shell("-c", "REGION ADD Things ap")
      assert(code ~= 0, said)
      return said:find "ap cannot confirm the request", said
    end)
    says(ask("ap", "DESCRIBE Things"), "ResourceNotFoundException")
    regions.set_links("up", "ap", "us", true)
    wait_for("us", "REGION ADD Things ap", "OK")
  end)

  it("gets no items into a region that it adds unconfirmed, and its original is told what to do", function()
    must("us", 'CREATE Alone {"partition_key":"K:S"}')
    cluster.stop "us"
    run "cp -a @/us @/copy"
    for _, name in ipairs { "us", "ap" } do assert(regions.start_node(name)) end
    regions.set_links("cut", "ap", "us", true)
    start_spare()
    cluster.wait_until("the copy is believed", function()
      local said, code = spare:shell("-c", "REGION ADD Alone ap")
      return code == 0 or said:find "already exists", said
    end)
    regions.set_links("up", "ap", "us", true)
    wait_for("us", "REGION ADD Alone ap", "drop it there")
    says(must("ap", "DESCRIBE Alone"), '"state":"joining"')
    must("ap", "DROP Alone")
    must("us", 'PUT Alone {"K":"first"}')
    wait_for("us", "REGION ADD Alone ap", "OK")
    wait_for("ap", 'GET Alone {"K":"first"}', '{"K":"first"}')
  end)

  it("cannot make another region leave, and is detached while its original goes on", function()
    cluster.stop "us"
    run "cp -a @/us @/copy"
    assert(regions.start_node "us")
    start_spare()
    spare:shell("-c", 'PUT Things {"K":"stray"}')
    says(spare:shell("-c", "REGION REMOVE Things eu DROP"), "ERR")
    cluster.wait_until("the copy is detached", function()
      local log = spare:read_log()
      return log:find "another copy of this data directory", log
    end)
    check_original()
  end)

  it("gets a token of its own when it connects again, as a copy of its memory must", function()
    local function token() return must("us", 'REGION SYNC Things {"from":"eu","to":"us"}'):match '"token":"?(%d+)' end
    check_original()
    local before = assert(token())
    regions.set_links("cut", "us")
    regions.set_links("up", "us")
    cluster.wait_until("the token is new", function() return token() ~= before end)
    check_original()
  end)

  it("cannot add a region, which its original still can", function()
    must("us", 'CREATE Alone {"partition_key":"K:S"}')
    cluster.stop "us"
    run "cp -a @/us @/copy"
    for _, name in ipairs { "us", "ap" } do assert(regions.start_node(name)) end
    start_spare()
    for _, name in ipairs { "Things", "Alone" } do
      regions.set_links(name == "Things" and "cut" or "up", "ap", "us", true) -- so eu must notice it, and then ap
      cluster.wait_until("the copy is refused", function()
        local said, code = spare:shell("-c", ("REGION ADD %s ap"):format(name))
        assert(code ~= 0, said)
        return said:find "finds another copy" or said:find "is detached", said
      end)
      says(ask("ap", "DESCRIBE %s", name), "ResourceNotFoundException")
    end
    wait_for("us", "REGION ADD Things ap", "OK")
    wait_for("ap", 'GET Things {"K":"first"}', '{"K":"first"}')
  end)

  it("neither removes nor replaces its original after a restore", function()
    run(server.program .. " backup @/backup --connect " .. nodes.us.address)
    run(server.program .. " restore @/backup @/copy")
    start_spare()
    says(spare:shell("-c", "REGION REMOVE Things us"), "removed")
    cluster.wait_until("the copy tries to join", function()
      spare:shell("-c", "REGION REJOIN Things DISCARD")
      local said = spare:shell("-c", "REGION LIST Things")
      return said:find "finds another server at its address", said
    end)
    check_original()
  end)
end)
