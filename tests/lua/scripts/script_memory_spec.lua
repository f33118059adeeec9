--- The copies of a script's values that a request holds count as the script's memory.
local admin = require "admin"
local client = require "line_client"
local server = require "server"

local MODULE = [[
local function times(count, each)
  local list = {}
  for i = 1, count do list[i] = each(i) end
  return list
end
local kept
local function long() return ("x"):rep(300000) end

return { table = "Notes", partition_key = "Id:N", procedures = {
  items = function(db)
    local text = long()
    return pcall(db.batch_get, db, { Notes = times(100, function(i) return { Id = i, Text = text } end) })
  end,
  names = function(db)
    local text = long()
    return pcall(db.get, db, "Notes", { Id = 1 }, { project = times(1000, function() return text end) })
  end,
  empty_names = function(db)
    return pcall(db.get, db, "Notes", { Id = 1 }, { project = times(60000, function() return "" end) })
  end,
  values = function(db)
    local values = { [":v"] = long() }
    return pcall(db.transact, db, times(100, function(i)
      return { check = "Notes", key = { Id = i }, condition = "a = :v", values = values }
    end))
  end,
  one_after_another = function(db)
    local options = { filter = "a = :v", values = { [":v"] = long() } }
    for _ = 1, 50 do
      assert(db:query_page("Notes", "Id = 1", options))
      assert(not pcall(db.put, db, "Notes", 1, options))
    end
    return "done"
  end,
  raise = function(db)
    local text = ("x"):rep(60000)
    return db:get("Notes", { Id = 1 }, { project = times(28, function(i) return i < 28 and text or {} end) })
  end,
  fill = function()
    return #times(3, function() return ("x"):rep(800000) end)
  end,
  keep = function()
    kept = long():rep(3)
  end,
} }]]

describe("a script with 4 MB #direct", function()
  local folder, node, connection

  setup(function()
    folder = server.new_folder()
    server.execute(("cd %s && mkdir tables && printf %%s %s >tables/notes.lua"):format(folder, server.quote(MODULE)))
    node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder .. "/tables",
      "--script-memory-mb", "4", "--trigger-time-ms", "60000", "--admin", "127.0.0.1:0"))
    connection = client.connect(node.address)
  end)

  teardown(function()
    connection:close()
    assert.are.equal(0, node:stop())
    server.remove(folder)
  end)

  for _, name in ipairs { "items", "names", "empty_names", "values" } do
    it("is stopped by the copies of its " .. name, function()
      assert.matches("^ERR ScriptErrorException .*memory", connection:ask("CALL %s", name))
    end)
  end

  it("gets the memory back when a request ends", function()
    assert.are.equal('OK "done"', connection:ask "CALL one_after_another")
  end)

  it("gets the memory back when a request raises an error", function()
    for _ = 1, 4 do assert.matches("expected attributes' names", connection:ask "CALL raise") end
    for _ = 1, 4 do assert.are.equal("OK 3", connection:ask "CALL fill") end
  end)

  it("shows its memory in a metric", function()
    assert.matches("^OK", connection:ask "CALL keep")
    local bytes = admin.scrape(node).perilune_lua_memory_bytes
    assert.is_true(bytes > 900000 and bytes < 64 << 20, bytes)
  end)
end)
