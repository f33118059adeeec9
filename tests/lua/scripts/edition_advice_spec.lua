--- The log names what the edition would refuse in a module without it, and the fields that a result does not declare.
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local ADVICE, UNDECLARED = "the edition would refuse this", "a result has an undeclared field"

local function filter(text) return ("db:count('Items', nil, { filter = %q, unvalidated = true })"):format(text) end

-- A line, and a part of its warning. Without one, it gets none.
local LINES = {
  { filter "Sold < Seats", "filter: Seats is the name of an attribute" },
  { filter "Sold < Seats", "filter: Seats is the name of an attribute" },
  { filter "Closed <> null", "<> null also holds" },
  { filter "Sold < 5" },
  { "db:update('Items', key, { set = { A = 1 }, add = {} })", "nothing is added" },
  { "db:update('Items', key, { set = { A = 1 }, add = {} }, { returns = 'ALL_NEW' })", "nothing is added" },
  { "db:put('Items', key, { on_failure = 'RETURN' })", "nothing checks" },
  { "db:transact { { put = 'Items', item = key, on_failure = 'RETURN' } }", "nothing checks" },
  { "local _ = #db:query_page('Items', key)", "a page is not a list" },
  { "assert(not args.other and not args.third)", "the argument other is not", "the argument third is not" },
  { "assert(not args.guest.Age)", "the field Age of an argument" },
  { "assert(not args.note and not args.guest.Name and not getmetatable(args.guest))" },
  { "assert(LIMTI == nil)", "the variable LIMTI is not defined" },
  { "assert(LIMIT == 5 and require('lib.shared')() == nil)" },
}

local files = {
  ["items.lua"] = 'return { table = "Items", partition_key = "Id:N" }',
  ["lib/shared.lua"] = "return function() return undefined end",
  ["timed.lua"] = [[return { table = "Timed", partition_key = "Id:N", indexes = {
    ByDay = { partition_key = "Day:N", project = function() return { Day = os.time() // 86400 } end } } }]],
  ["results.lua"] = [[local USER = { type = "M", fields = { Name = "S" } }
    local function echo(result) return { result = result, run = function(_, args) return args.value end } end
    return { edition = 2027, procedures = { one = echo(USER), open = echo "M",
      many = echo { type = "M", of = { type = "L", of = USER } } } }]],
}
for i, case in ipairs(LINES) do
  files["line" .. i .. ".lua"] = ([[LIMIT = 5 local key = { Id = 1 }
    return { procedures = { line%d = { args = { note = "S?", guest = { type = "M", fields = { Name = "S?" } } },
      run = function(db, args)
        %s
      end } } }]]):format(i, case[1])
end

describe("the log #direct", function()
  local node, db
  lazy_setup(function()
    local folder = scratch.directory()
    node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scratch.scripts(files)))
    db = assert(perilune.connect { node.address })
  end)
  lazy_teardown(function()
    db:close()
    node:stop()
    scratch.clean()
  end)

  --- The messages of `event` that three runs of `work` add to the log.
  local function warnings(event, work)
    local from, found = #node:read_log() + 1, {}
    for _ = 1, 3 do assert(work()) end
    for message in node:read_log():sub(from):gmatch(event .. ": Lua, times=1: ([^\n]*)") do
      found[#found + 1] = message
    end
    return found
  end

  for i, case in ipairs(LINES) do
    it(("has %d warnings for line %d: %s"):format(#case - 1, i, case[1]:gsub("#", "")), function()
      local found = warnings(ADVICE, function() return db:call("line" .. i, { guest = { Name = nil } }) end)
      assert.are.equal(#case - 1, #found, table.concat(found, "\n"))
      for at, message in ipairs(found) do
        assert.matches("^line" .. i .. "%.lua:4: ", message)
        assert.matches(case[at + 1], message, 1, true)
      end
    end)
  end

  it("names the arguments that only a caller sends, but not without end", function()
    local found = warnings(ADVICE, function() return db:call("line4", { extra = 1, guest = { Age = 7 } }) end)
    assert.are.equal(2, #found)
    assert.matches("a caller of line4 passes the argument guest.Age, ", found[1])
    assert.matches("a caller of line4 passes the argument extra, ", found[2])
    local args = { guest = {} }
    for i = 1, 1000 do args["name" .. i] = i end
    assert.is_true(#warnings(ADVICE, function() return db:call("line4", args) end) < 100)
  end)

  it("names a project function that reads the clock", function()
    assert.matches("^timed.lua:2: project cannot use the clock",
      warnings(ADVICE, function() return db:put("Timed", { Id = 1 }) end)[1])
  end)

  it("says nothing about an EVAL", function()
    assert.are.same({}, warnings(ADVICE, function() return db:eval("local _ = absent return " .. filter "A < B") end))
  end)

  it("names each undeclared field of a result once, without any data", function()
    local user = { Name = "Ada", Hash = "c0ffee", Salt = "c0ffee" }
    local function paths(name, value)
      local found = warnings(UNDECLARED, function()
        assert.are.same(value, db:call(name, { value = value }))
        return true
      end)
      for i, message in ipairs(found) do found[i] = message:match(name .. " returns the field (%S+), ") end
      return found
    end
    assert.are.same({ "Hash", "Salt" }, paths("one", user))
    assert.are.same({ "*[].Hash", "*[].Salt" }, paths("many", { c0ffee = { user, user }, other = { user } }))
    assert.are.same({}, paths("open", user))
    assert.is_nil(node:read_log():find "c0ffee")
  end)
end)
