--- A cluster has one set of Lua modules, whatever files its nodes have.
local cluster = require "cluster"
local server = require "server"
local trio = require "trio"

local must, says = trio.must, cluster.says

--- Modules whose before_write and trigger both sign with `version`.
---@param version string
---@param prologue string?
---@return table<string, string>
local function modules(version, prologue)
  return {
    seen = 'return { table = "Seen", partition_key = "P:N" }',
    things = ([[%s
      local version = %q
      return {
        table = "Things", partition_key = "P:N", stream = "keys_only",
        before_write = function(_, new) return { P = new.P, By = version } end,
        triggers = { see = { run = function(records, db)
          for _, r in ipairs(records) do db:put("Seen", { P = r.keys.P, By = version }) end
        end } },
      }]]):format(prologue or "", version),
  }
end

local HUNGRY = 'local _ = ("x"):rep(4 << 20)' -- more than SMALL allows
local SMALL = { "--script-memory-mb", "2" }
local written = 0

---@param version string
local function is_in_force(version)
  written = written + 1
  local key = ('{"P":%d}'):format(written)
  must("PUT Things " .. key)
  assert.are.equal(version, must("GET Things " .. key .. " CONSISTENT").By)
  assert.are.equal(version, trio.await("the trigger", function() return (must("GET Seen " .. key)) end).By)
end

---@param name string
---@param words string[]?
local function restart(name, words)
  cluster.stop(name)
  trio.start(name, words)
end

describe("the Lua modules of a cluster", function()
  after_each(cluster.close)

  it("are the founder's, until RELOAD on a follower brings others #threads", function()
    trio.open(modules "first")
    cluster.stop "n1"
    is_in_force "first"
    trio.start "n1"
    trio.write_modules("n1", modules "second")
    must("RELOAD", "n1")
    is_in_force "second"
    trio.fail_over "stop"
    is_in_force "second"
  end)

  it("do not go back to a node's outdated files, unless that is forced or the files have changed", function()
    trio.open(modules "first")
    local function start_with(name, version)
      restart(name, { "--scripts", trio.write_modules(name, modules(version)) })
    end
    start_with("n2", "first")
    trio.write_modules("n1", modules "second")
    must("RELOAD", "n1")
    for _, leader in ipairs { "n1", "n2" } do
      cluster.lead(leader)
      for _, request in ipairs { "RELOAD", "RELOAD CHECK" } do
        says(trio.ask(request, "n2").error, "send RELOAD FORCE")
      end
      restart "n2"
    end
    is_in_force "second"
    must("RELOAD FORCE", "n2")
    is_in_force "first"
    says(trio.ask("RELOAD", "n1").error, "send RELOAD FORCE")
    start_with("n3", "third")
    must("RELOAD", "n3")
    trio.write_modules("n1", modules "first")
    must("RELOAD", "n1")
    is_in_force "first"
  end)

  it("do not go back to the outdated files of a spare", function()
    local nodes = trio.open(modules "first")
    trio.start("n4", { "--join", nodes.n1.peer, "--scripts", trio.write_modules("n4", modules "first") })
    must("TABLES", "n4")
    trio.write_modules("n1", modules "second")
    must("RELOAD", "n1")
    says(trio.ask("RELOAD", "n4").error, "send RELOAD FORCE")
    is_in_force "second"
    must("RELOAD FORCE", "n4")
    is_in_force "first"
  end)

  it("stay when a node starts with other files or with wrong ones, and at SIGHUP", function()
    local nodes = trio.open(modules "first")
    for _, name in ipairs(trio.names) do cluster.kill(name) end
    for name, files in pairs { n1 = modules "other", n2 = modules "other", n3 = { things = "return {" } } do
      trio.start(name, { "--scripts", trio.write_modules(name, files) })
    end
    cluster.wait_for("n1", "its files differ from them; RELOAD on this node makes these files the cluster's")
    cluster.wait_for("n3", "n3-scripts: things.lua:1:")
    for name, node in pairs(nodes) do
      server.execute("kill -HUP " .. node.pid)
      cluster.wait_for(name, "kept the cluster's Lua modules: SIGHUP does not change them")
    end
    is_in_force "first"
  end)

  it("stay when RELOAD is refused, and the node that was asked says why", function()
    trio.open(modules "first")
    says(trio.ask("RELOAD", "n2").error, "ask a node that was started with --scripts")
    for _ = 1, 2 do -- as the leader, then as a follower
      trio.write_modules("n1", modules("wrong", "error 'not today'"))
      says(trio.ask("RELOAD", "n1").error, "things.lua:1: not today")
      trio.write_modules("n1", { things = (modules("wrong").things:gsub("P:N", "Other:S")) })
      says(trio.ask("RELOAD", "n1").error, "other keys; drop it first")
      is_in_force "first"
      restart "n1"
    end
  end)

  it("include the files that they require, and stay when a node with an empty directory is reloaded", function()
    local files = modules "any"
    files.things, files["lib/version"] = files.things:gsub('"any"', 'require "lib.version"'), 'return "first"'
    trio.open(files)
    restart("n2", { "--scripts", trio.write_modules("n2", {}) })
    cluster.stop "n1"
    is_in_force "first"
    says(trio.ask("RELOAD", "n2").error, "this node's scripts directory is empty")
    trio.start "n1"
    trio.write_modules("n1", { ["lib/version"] = 'return "second"' })
    must("RELOAD", "n1")
    is_in_force "second"
    trio.write_modules("n2", { none = "return { procedures = {} }" })
    must("RELOAD", "n2")
    says(trio.ask('PUT Things {"P":0}', "n2").error, "is not loaded")
  end)

  it("get one second in a transaction, which would else hold the leader until it is taken for dead", function()
    trio.open({
      things = [[return { table = "Things", partition_key = "P:N", before_write = function(_, new)
        while new.Endless do end
        return new
      end }]],
    }, "--script-time-ms", "500")
    local function transaction(count, endless)
      local puts = {}
      for i = 1, count do puts[i] = ('{"put":"Things","item":{"P":%d,"Endless":%s}}'):format(i, endless) end
      return "TRANSACT [" .. table.concat(puts, ",") .. "]"
    end
    local reasons = trio.ask(transaction(20, true)).rows[1].reasons
    says(reasons[1].message, "the function ran longer than 500 ms")
    says(reasons[3].message, "ran longer than 1000 ms together: write fewer items at once")
    must(transaction(2, false))
    assert.are.equal(2, must("COUNT Things CONSISTENT").count)
  end)

  it("may have 8 MiB, in a copy and in a RELOAD", function()
    local function large(version, count)
      local files = modules(version)
      for i = 1, count do
        files["t" .. i] = ('return { table = "Table%d", partition_key = "P:S" } -- '):format(i) .. ("x"):rep(260000)
      end
      return files
    end
    trio.open(large("first", 32))
    restart "n1"
    is_in_force "first"
    trio.write_modules("n1", large("second", 32))
    must("RELOAD", "n1")
    trio.write_modules("n1", large("third", 33))
    says(trio.ask("RELOAD", "n1").error, "a cluster takes at most 8388608")
    is_in_force "second"
  end)

  it("are replaced from a node without a vote, though no voter can load them #long", function()
    local nodes = trio.open(modules("hungry", HUNGRY))
    cluster.start("n4", { "--join", nodes.n1.peer, "--scripts", trio.write_modules("n4", modules "modest") })
    cluster.wait_for_list "4 nodes: a write is on two disks when it is acknowledged, and any one node may fail"
    for _, name in ipairs(trio.names) do restart(name, SMALL) end
    cluster.wait_until("no voter has the modules", function()
      return select(2, nodes.n4:shell("-c", "NODES"):gsub("lacks_modules", "")) == 3
    end)
    cluster.wait_until("a voter checks the new ones", function()
      local said, code = nodes.n4:shell("-c", "RELOAD CHECK")
      return code == 0 and said:find "Things", said
    end)
    must("RELOAD", "n4")
    is_in_force "modest"
  end)

  it("keep a node that cannot load them from leading, and are replaced though no node can", function()
    trio.open(modules("hungry", HUNGRY))
    restart("n3", SMALL)
    cluster.wait_for("n3", "this node does not lead: it cannot load the cluster's Lua modules: things.lua")
    cluster.wait_for_list("n3[^\n]*cannot load the Lua modules", false)
    for _, how in ipairs { "kill", "stop", "stop" } do
      trio.fail_over(how)
      is_in_force "hungry"
    end
    trio.await("n3 to follow", function() return (must(('GET Things {"P":%d}'):format(written), "n3")) end)
    restart("n2", SMALL)
    restart("n1", { "--scripts", trio.write_modules("n1", modules "modest"), table.unpack(SMALL) })
    must("RELOAD", "n1")
    cluster.stop "n1"
    is_in_force "modest"
  end)
end)
