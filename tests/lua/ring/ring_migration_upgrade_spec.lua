--- A migration that is under way goes on while a ring is upgraded, and migrates each item once.
-- Procedures read whole partition keys meanwhile, so nodes of both releases ask each other to migrate them.
local cluster = require "cluster"
local eventually = require "eventually"
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local NAMES, KEYS, ITEMS = { "n1", "n2", "n3" }, 16, 80
-- The migration fails for the first item of each partition key until the test deletes it. So the walk waits there.
local MODULE = [[
  return { table = "Numbers", partition_key = "P:N", sort_key = "N:N", migrations = { %s },
    procedures = { sum = function(db, keys)
      local sum = 0
      for _, key in pairs(keys) do
        local rows = db:query_page("Numbers", { P = key, N = perilune.gt(0) }, { limit = 1000 }).items
        for _, row in ipairs(rows) do sum = sum + row.V end
      end
      return sum
    end } }]]
local MIGRATION = [[{ name = "double", run = function(item)
  assert(item.N > 0, "a gate")
  local ends = os.clock() + 0.0005
  repeat until os.clock() > ends
  return { P = item.P, N = item.N, V = item.V * 2 }
end }]]

describe("a migration during a rolling upgrade #direct", function()
  it("migrates each item once", function()
    if not PREVIOUS then return pending "PL_PREVIOUS names no older server" end
    local scripts = scratch.scripts { ["numbers.lua"] = MODULE:format "" }
    local _, nodes = ring.open("--voters", "3", "--partitions", "8", "--scripts", scripts)
    finally(function() ring.close() scratch.clean() end)
    for _, name in ipairs(NAMES) do ring.programs[name] = PREVIOUS end
    ring.start_in_zones(#NAMES)
    ring.wait_for_balance("n1", #NAMES)
    ring.must("n1", "RING GROUPS 3")
    cluster.wait_until("the groups are in balance", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == 3, now.step
    end)

    local function ask(name, ...)
      local words = table.pack(...)
      return eventually("an answer to " .. words[1], function()
        local client <close> = line_client.connect(nodes[name].address)
        local reply = client:ask(table.unpack(words)) or ""
        assert(not reply:find "^ERR ScriptError" and not reply:find "^ERR Validation", reply)
        return reply:match "^OK ?(.*)", reply
      end)
    end
    for key = 1, KEYS do
      local puts = {}
      for n = 0, ITEMS do puts[n + 1] = ('{"put":"Numbers","item":{"P":%d,"N":%d,"V":1}}'):format(key, n) end
      ask("n1", "TRANSACT [%s]", table.concat(puts, ","))
    end
    scratch.write_scripts(scripts, { ["numbers.lua"] = MODULE:format(MIGRATION) })
    ask("n1", "RELOAD")

    local unread = 1
    local function read_new_keys()
      for _, name in ipairs { "n1", "n3" } do
        assert.are.equal(tostring(4 * ITEMS), ask(name, 'CALL sum {"a":%d,"b":%d}', unread, unread + 1))
        unread = unread + 2
      end
    end
    for _, name in ipairs(NAMES) do
      assert.is_nil(ask(name, "DESCRIBE Numbers"):find '"finished"')
      cluster.wait_until_safe(name)
      assert.are.equal(0, nodes[name]:stop())
      ring.programs[name] = server.program
      ring.start(name)
      ring.wait_for_balance(name, #NAMES)
      read_new_keys()
      for key = unread - 4, unread - 1 do ask(name, 'DEL Numbers {"P":%d,"N":0}', key) end
    end
    for key = unread, KEYS do ask("n1", 'DEL Numbers {"P":%d,"N":0}', key) end
    eventually("the migration is finished", function() return ask("n1", "DESCRIBE Numbers"):find '"finished"' end)
    for key = 1, KEYS do assert.are.equal(tostring(2 * ITEMS), ask("n2", 'CALL sum {"a":%d}', key)) end
  end)
end)
