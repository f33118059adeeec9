--- Lua before 5.4.8 compiles `upvalue[a < b]` wrongly. What the log says about the repair, and what an upgrade does.
local eventually = require "eventually"
local scratch = require "scratch"
local server = require "server"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local IS_FAULTY = tonumber(server.run("version", "--lua"):match "^Lua 5%.4%.(%d+)") < 8
local REPAIRED, INDEX = "repaired code that Lua compiles wrongly", "an index may have entries from miscompiled code"

local MODULES = {
  ["entries.lua"] = [[local steps = { [true] = 10, [false] = 1 }
    return { table = "Entries", partition_key = "Id:N", indexes = {
      ByKind = { partition_key = "Kind:S", project = function(e) return { Kind = require "lib.kind"(e.Amount) } end },
      ByAmount = { partition_key = "Amount:N" } }, migrations = { MIGRATION } }]],
  ["lib/kind.lua"] = "local words = { [true] = 'credit', [false] = 'debit' }" .. ("\n"):rep(300) ..
    "return function(amount) return words[amount > 0] end",
  ["pinned.lua"] = [[local kind = require "lib.kind"
    return { table = "Pinned", partition_key = "Id:N", indexes = {
      Same = { partition_key = "Kind:S", version = 1, project = function(e) return { Kind = kind(e.Id) } end } } }]],
  ["others.lua"] = [[return { table = "Others", partition_key = "Id:N",
    indexes = { ByV = { partition_key = "V:S", project = function() end } } }]],
}

-- Its last assignments compile to the same instructions as repaired code.
local MIGRATION = [[{ name = "step", run = function(old)
  local entry, unused, is_large = perilune.copy(old)
  entry.Amount = entry.Amount + steps[entry.Amount > 0]
  is_large = entry.Id > 5; unused = steps
  return entry
end }]]

describe("code that Lua compiles wrongly", function()
  local folder, running

  local function write(migration)
    scratch.write_scripts(folder .. "/lua", { ["entries.lua"] = MODULES["entries.lua"]:gsub("MIGRATION", migration) })
  end

  local function start(program)
    if running then running:stop() end
    running = assert(server.start_by(("echo $$; exec %s serve --listen 127.0.0.1:0 --http 127.0.0.1:0 " ..
      "--scripts %s/lua --data %s/data 2>%s/log"):format(server.quote(program), folder, folder, folder)))
    running.log_path = folder .. "/log"
  end

  local function ask(statement)
    local said, code = running:shell("-c", statement)
    assert(code == 0, said)
    return said
  end

  local function logged(event)
    local found = {}
    for line in running:read_log():gmatch(event .. ": ([^\n]*)") do found[#found + 1] = line end
    return table.concat(found, "\n")
  end

  before_each(function()
    local files = {}
    for name, text in pairs(MODULES) do files["lua/" .. name] = text end
    folder, running = scratch.scripts(files), nil
  end)

  after_each(function()
    running:stop()
    scratch.clean()
  end)

  it("is named in the log, with the computed indexes that may use it", function()
    write(MIGRATION)
    start(server.program)
    if not IS_FAULTY then return assert.are.equal("", logged(REPAIRED) .. logged(INDEX)) end
    assert.matches("^entries.lua: [^\n]* lines: 6\nlib/kind.lua: [^\n]* lines: 301$", logged(REPAIRED))
    assert.are.equal("", logged(INDEX), "this load has created the indexes")
    start(server.program)
    assert.matches("^table Entries, index ByKind: [^\n]*add a comment to entries.lua, and reload\n" ..
      "table Pinned, index Same: [^\n]* lib/kind.lua [^\n]*raise its version in pinned.lua, and reload$", logged(INDEX))

    write(MIGRATION .. " --[[ rebuilds ByKind ]]")
    ask "RELOAD"
    assert.are.equal(1, select(2, logged(INDEX):gsub("index ByKind", "")))
    assert.are.equal(2, select(2, logged(INDEX):gsub("index Same", "")))
  end)

  if not PREVIOUS then return end

  it("makes an upgrade rebuild no index and repeat no migration #long #upgrade", function()
    write ""
    start(PREVIOUS)
    ask 'PUT Entries {"Id":1,"Amount":-5}'
    write(MIGRATION)
    ask "RELOAD"
    eventually("the migration and the rebuild are finished", function()
      local said = ask "DESCRIBE Entries"
      return not said:find "items_done" and ask "SCAN Entries/ByAmount":find '"Amount":%-4', said
    end)
    running:shell("-c", 'PUT Pinned {"Id":1}')
    local function state() return ask "SCAN Entries" .. ask "SCAN Entries/ByKind" .. ask "SCAN Pinned/Same" end
    local before = state()

    for _, program in ipairs { server.program, PREVIOUS, server.program } do
      start(program)
      local plan = ask "RELOAD CHECK"
      assert.is_nil(plan:find '"rebuild"', plan)
      assert.is_nil((plan .. running:read_log()):find "was edited")
      assert.is_nil((ask "DESCRIBE Entries" .. ask "DESCRIBE Pinned"):find "backfilling")
      assert.are.equal(before, state())
    end
    assert.are.equal(IS_FAULTY, logged(INDEX):find "index ByKind" ~= nil)

    write((MIGRATION:gsub('"step"', '"renamed"')))
    assert.matches("has the function of the finished migration step", (running:shell("-c", "RELOAD")))
  end)
end)
