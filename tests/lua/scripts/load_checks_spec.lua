--- The checks that keep a changed module from loading, and `perilune check --scripts`, which lists what they find.
local markdown = require "markdown"
local mistaken = require "mistaken_modules"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local function has(part, text) assert.matches(part, text, 1, true) end

local function open(scripts, path)
  return perilune.open { memory = not path or nil, path = path, partitions = 1, log = "off", scripts = scripts }
end

local function check(scripts) return server.run("check", "--scripts", scripts) end

-- Much like the mistakes, but correct.
local CORRECT = {
  { "ttl = 'Until:N', attributes = { ['Until:N'] = 'N' }" },
  { "before_write = STRICT and allow or nil", top = "local STRICT, allow = false, print" },
  { "", top = "local M = {} if false then M.before_write = print end" },
  { "conditions = { c = before_write }", top = "local function before_write() return true end" },
  { "", top = "local function with(options) return { before_write = options.before_write } end" },
  { "before_write = function(_, new) local c = perilune.copy(new) c.V = c.A + c.B return c.V < 5 end" },
  { "before_write = function(_, new) local c = perilune.copy(new) c.V = 1 return { P = c.P, V = c.V } end" },
  { mistaken.index "project = function(item) return { X = item.Title or item.Titel } end" },
  { mistaken.index "project = function(item) return { X = item.Xs, Tag = item.Note } end" },
  { mistaken.index "project = function(item) for _, item in ipairs(item.L) do return { X = item.Titel } end end" },
  { "indexes = { ByTag = { partition_key = 'Label:S', project = function(i) return { Label = i.Labels[1] } end } }" },
  { mistaken.trigger "filter = function(r) return r.new.event == 'INSERT' end, run = print" },
  { mistaken.trigger "run = function(_, db) for _, r in ipairs(db:get().L) do print(r.event == 'start') end end" },
  { "before_write = function(old) return not old end" },
  { "before_write = function(row) return not (row and row.Locked) end" },
  { "before_write = function(stored) return stored or true end" },
  { "before_write = function(item, new) return new or item.Free end" },
  { "before_write = H.check", top = "local H = {} function H:check(new) return new or true end" },
  { "procedures = { p = H.p }", top = "local H = {} function H:p(args) return self:get('T', args) end" },
  { "procedures = { p = walk }", top = "local function walk(db, args, depth) return depth or walk(db, args, 1) end" },
  { "procedures = { p = function(args) return 1 end }" },
  { mistaken.index "project = function(item) error(item.P) end" },
  { "", top = "local compat = { unpack = unpack, jit }" },
  { "", top = "local function f(a) local sign = perilune.decimal(a) > 0 and 1 or 0 return sign == 1 end" },
  { "", top = "local function f(a, n) if a then n = perilune.decimal(a) else return n == 0 end end" },
  { "", top = "local function f(t, n) t.n = perilune.decimal(t.a) return n == 0 end" },
  { "", top = "local function f(a) local n = perilune.decimal(a) for _, n in ipairs(a) do print(n == 0) end end" },
  { "", top = "local function f(a) local n = perilune.decimal(a) return n == 2 * n or n:tonumber() == 0 end" },
  { mistaken.trigger "run = function(all) print(is_gone(all[1].new)) end",
    top = "local function is_gone(record) return record.event == 'delete' end" },
  { mistaken.procedure "{ n = { type = 'N', integer = true } }" },
  { mistaken.procedure "{ n = { type = 'N', integer = true, one_of = { 1, 2 } } }" },
  { mistaken.procedure "{}, result = { type = 'N', integer = true }" },
  { "jobs = { j = setmetatable({ run = print }, { __index = { name = 'Job', paused = false } }) }" },
}

describe("a check at load #direct", function()
  after_each(scratch.clean)

  for _, row in ipairs(mistaken.ROWS) do
    it(("refuses %s %s"):format(row.top or "", row[1]), function()
      has("a.lua:" .. row[2], select(2, open(scratch.scripts { ["a.lua"] = mistaken.module("Things", row) })))
    end)
  end

  for _, row in ipairs(CORRECT) do
    it(("accepts %s %s"):format(row.top or "", row[1]), function()
      assert(open(scratch.scripts { ["a.lua"] = mistaken.module("Things", row) })):close()
    end)
  end

  it("reads a function in the file that has it", function()
    has("lib/p.lua:2: the project of ByX reads Titel", select(2, open(scratch.scripts {
      ["lib/p.lua"] = "return function(book)\nreturn { X = book.Titel } end",
      ["a.lua"] = mistaken.module("Things", { mistaken.index "project = require 'lib.p'" }),
    })))
  end)

  it("refuses each db:define with a mistake", function()
    local db <close> = assert(open())
    local function refusal(definition, parent)
      definition.table, definition.partition_key = "Things", "P:S"
      return (select(2, db:define(setmetatable(definition, { __index = parent }))))
    end
    has("takes no duration", refusal { ttl = "30d" })
    has("attributes is inherited", refusal({}, { attributes = { A = "S" } }))
    has("parameter 1 is named args", refusal { procedures = { p = function(args) return args end } })
    has("edition: there is no such field", refusal { edition = 2027 })
    assert.is_nil(db:describe "Things")
  end)

  it("refuses again at the next start, and in a new database that has begun without modules", function()
    local scripts, path = scratch.scripts(mistaken.files()), scratch.directory() .. "/db"
    for _ = 1, 2 do has("m1.lua:", select(2, open(scripts, path))) end
    local db = assert(open(nil, path))
    assert(db:create_table { table = "Other", partition_key = "P:S" })
    db:close()
    has("m1.lua:", select(2, open(scripts, path)))
  end)
end)

describe("a table's first module", function()
  after_each(scratch.clean)

  for field, value in pairs { stream = "keys_only", ttl = "Until", deletion_protection = true,
    throughput = { read = 5, write = 5 }, attributes = { A = "S" }, indexes = { ByA = { partition_key = "A:S" } } } do
    it("must repeat its " .. field, function()
      local db <close> = assert(open())
      assert(db:create_table { table = "Things", partition_key = "P:S", [field] = value })
      local definition = { table = "Things", partition_key = "P:S", before_write = function() return true end }
      has("lacks or changes its " .. (field == "indexes" and "index ByA" or field), select(2, db:define(definition)))
      definition[field] = value
      assert(db:define(definition))
    end)
  end

  it("loads once ALTER has removed the setting, and may remove others later", function()
    local db <close> = assert(open())
    assert(db:create_table { table = "Things", partition_key = "P:S", ttl = "Until", stream = "keys_only" })
    assert(db:alter_table("Things", { stream = false }))
    assert(db:define { table = "Things", partition_key = "P:S", ttl = "Until", before_write = next })
    assert(db:define { table = "Things", partition_key = "P:S", before_write = next })
  end)
end)

describe("a new migration", function()
  local cents = { name = "cents", run = function(item) return { P = item.P, V = item.V * 100 } end }
  local more = { name = "more", run = function(item) return { P = item.P, V = item.V + 1 } end }
  local db

  local function define(...)
    local defined, why = db:define { table = "Things", partition_key = "P:S", before_write = function() return true end,
      migrations = { ... } }
    db:run_due()
    return defined and db:get("Things", { P = "p" }).V or why
  end

  before_each(function()
    db = assert(open())
    assert(db:create_table { table = "Things", partition_key = "P:S" })
    assert(db:put("Things", { P = "p", V = 5 }))
    assert.are.equal(500, define(cents))
  end)
  after_each(function() db:close() end)

  it("cannot replace the newest finished one, even in two steps", function()
    has("takes the place of the finished migration cents", define(more))
    assert.are.equal(500, define())
    has("takes the place of the finished migration cents", define(more))
  end)

  it("must be last", function()
    has("list it last", define(more, cents))
  end)

  it("may follow the name of a finished one, but needs its own function", function()
    has("more needs the function run", define(cents, { name = "more" }))
    assert.are.equal(501, define({ name = "cents" }, more))
    assert.are.equal(501, define { name = "more" })
  end)
end)

describe("perilune check --scripts", function()
  after_each(scratch.clean)

  it("lists every mistake", function()
    local said, code = check(scratch.scripts(mistaken.files()))
    assert.are.equal(1, code)
    for i, row in ipairs(mistaken.ROWS) do has(("m%d.lua:%s"):format(i, row[2]), said) end
    has("Only your tests can find", said)
  end)

  it("reads literal conditions, also in shared files", function()
    local said, code = check(scratch.scripts { ["a.lua"] = "require 'lib.b' return { procedures = {} }",
      ["lib/b.lua"] = [=[return {
        { filter = "Sold < Seats" },
        { filter = "\"Status\" <> :s" },
        { filter = [[Closed <> nil]] },
        { filter = "Sold < #seats" }, { filter = "Sold < " .. 5 },
        { condition = "owner", on_failure = "RETURN" } }]=] })
    assert.are.same({ 1, "2 3 4 " }, { code, (said:gsub("lib/b.lua:(%d)[^\n]*\n", "%1 "):match "^[%d ]*") })
  end)

  it("fails for a folder without modules, such as the one above them", function()
    local said, code = check(scratch.scripts { ["tables/a.lua"] = "return { procedures = {} }" })
    assert.are.equal(1, code)
    has("has no .lua file", said)
  end)

  it("fails for modules that cannot be loaded", function()
    local said, code = check(scratch.scripts { ["a.lua"] = "return {" })
    assert.are.equal(1, code)
    has("a.lua:1:", said)
  end)

  local function finds_nothing(scripts)
    local said, code = check(scripts)
    assert.are.equal(0, code, said)
  end

  for _, folder in ipairs { "examples/blog/tables", "examples/chat", "examples/chat-web/tables", "examples/links",
    "examples/regions", "examples/arena/tables", "examples/shop", "packaging/project/tables",
    "tests/everything/tables" } do
    it("finds nothing in " .. folder, function() finds_nothing(folder) end)
  end

  it("finds nothing in the modules of the manual", function()
    local count = 0
    for page in server.execute("find docs README.md -name '*.md'"):gmatch "%S+" do
      local files = {}
      for _, block in ipairs(markdown.blocks(markdown.read(page))) do
        local name = block.text:match "^%-%- tables/([%w_/-]+%.lua)\n"
        if name then files[name], count = block.text, count + 1 end
      end
      if next(files) then finds_nothing(scratch.scripts(files)) end
    end
    assert.is_true(count > 30)
  end)
end)
