--- The engine reads a script's table as Lua code would, or says that it cannot. client/contract.lua has the methods of
-- db, and generated_views_spec.lua the views.
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local ROCKS = "lua_modules/share/lua/5.4/"
local HIDDEN = "the table has its contents behind __pairs"
local IGNORED = "inherited fields are ignored, so assign "

-- All on the first line of a module.
local HELPERS = ([[local function inherit(parent, own) return setmetatable(own or {}, { __index = parent }) end
  local function read_only(t)
    return setmetatable({}, { __index = t, __pairs = function() return next, t end, __newindex = error })
  end
  local function refuse() return nil, "refused" end ]]):gsub("\n", " ")

local THINGS = 'return { table = "Things", partition_key = "P:N" }'

local function open(text, files, options)
  files, options = files or { ["things.lua"] = THINGS }, options or {}
  files["main.lua"] = HELPERS .. text
  options.memory, options.log, options.scripts = true, "off", scratch.scripts(files)
  return (scratch.open(options))
end

local function procedure(body)
  return ("return { procedures = { p = function(db) %s end } }"):format(body)
end

--- Runs `code` in a program whose `db` has the module. Returns the warnings.
local function warnings_of(text, code, files)
  files = files or { ["things.lua"] = THINGS }
  files["main.lua"] = HELPERS .. text
  local program = ("%s local db <close> = assert(require('perilune').open { memory = true, scripts = %q }) %s")
    :format(HELPERS, scratch.scripts(files), code or "")
  local output, status = server.execute(os.getenv "PL_LUA" .. " -e " .. server.quote(program))
  assert.are.equal(0, status, output)
  return output
end

local function says(part, text) assert.matches(part, text, 1, true) end

describe("at the boundary between Lua and the engine,", function()
  after_each(scratch.clean)

  it("a refusal, a request and its headers are read through their metatables", function()
    local sent = {}
    local db = open([[return { procedures = { p = function()
        perilune.refuse(inherit({ code = "gone", data = print }, { message = "m" }))
      end }, jobs = {
        inherits = { run = function(_, http) http.request(inherit({ method = "PUT" }, { url = "http://a/" })) end },
        hides = { retries = 0,
          run = function(_, http) http.request { url = "http://a/", headers = read_only { A = 1 } } end },
      } }]], nil, { http = function(request)
      sent[#sent + 1] = request.method
      return { status = 204 }
    end })
    assert.are.same({ code = "gone", message = "m" }, select(5, db:call "p"))
    assert(db:run_job "inherits")
    says(HIDDEN, select(2, db:run_job "hides"))
    assert.are.same({ "PUT" }, sent)
  end)

  for _, body in ipairs {
    "return read_only { 1 }", "return perilune.json.encode { A = read_only { B = 1 } }",
    "perilune.set(read_only { 1 })",
    "db:put('Things', read_only { P = 1 })", "db:update('Things', { P = 1 }, { set = read_only { A = 1 } })",
    "db:update('Things', { P = 1 }, { add = { N = 1 }, remove = read_only { 'A' } })",
    "perilune.refuse { code = 'c', data = read_only { 1 } }",
  } do
    it("hidden contents are refused in: " .. body, function()
      says(HIDDEN, select(2, open(procedure(body)):call "p"))
    end)
  end

  it("an empty object is stored, and causes a warning only if it inherits data", function()
    assert.are.equal("", warnings_of(procedure [[
      return { read_only {}, inherit { _name = "Set", add = print }, setmetatable({}, { __pairs = pairs }) }]],
      "assert(#db:call 'p' == 3)"))
    says("main.lua:1: a table without fields of its own counts as empty",
      warnings_of(procedure "db:put('Things', { P = 1, Plan = inherit { Seats = 3 } })", "assert(db:call 'p')"))
  end)

  it("the warning for a library's empty list recommends perilune.list, which stores a list", function()
    local body = "local t = inherit { default = 1 } return perilune.json.encode { %s }"
    local advice = "perilune.list { table.unpack(t) }"
    says(advice, warnings_of(procedure(body:format "t"), "assert(db:call 'p')"))
    assert.are.equal("", warnings_of(procedure(body:format(advice)), "assert(db:call 'p' == '[[]]')"))
  end)

  for call, warning in pairs {
    ["update('Things', { P = 1 }, { set = inherit({ B = 1 }, { A = 2 }) })"] = "set: " .. IGNORED .. "B ",
    ["update('Things', { P = 1 }, { add = inherit(inherit { B = 1 }, { A = 2 }) })"] = "add: " .. IGNORED .. "B ",
    ["update('Things', { P = 1 }, { remove = inherit({ 'A', 'B' }, { 'A' }) })"] = IGNORED .. "the elements",
    ["count('Things', inherit({ N = 1 }, { P = 1 }))"] = "where: " .. IGNORED .. "N ",
    ["get('Things', inherit({ N = 1 }, { P = 1 }))"] = "key: " .. IGNORED .. "N ",
    ["update('Things', { P = 1 }, { set = inherit({ A = 1, _name = 'C', m = print }, { A = 2 }) })"] = false,
    ["put('Things', inherit({ B = 1 }, { P = 1 }), inherit { filter = 'P = 2', label = 'x' })"] = false,
  } do
    it(("the engine and the client %s of db:%s"):format(warning and "warn" or "do not warn", call), function()
      local folder = scratch.scripts { ["lua/things.lua"] = THINGS }
      local running = assert(server.start(folder .. "/log", "--scripts", folder .. "/lua", "--data", folder .. "/data"))
      finally(function() running:stop() end)
      local connect = ("local db = assert(require('perilune').connect(%q)) "):format(running.address)
      for _, output in ipairs {
        warnings_of(procedure("db:" .. call), "db:call 'p'"), warnings_of(procedure "", connect .. "db:" .. call),
      } do
        if warning then says(warning, output) else assert.are.equal("", output) end
      end
    end)
  end

  for call, meant in pairs {
    ["put('Things', { P = 1 }, inherit { fitler = 'P = 2' })"] = "filter",
    ["count('Things', nil, inherit { limt = 1 })"] = "limit",
    ["update('Things', { P = 1 }, inherit({ ad = { B = 1 } }, { set = { A = 1 } }))"] = "add",
  } do
    it("a misspelt inherited field is an error in db:" .. call, function()
      says(("did you mean '%s'"):format(meant), select(2, open(procedure("db:" .. call)):call "p"))
    end)
  end

  it("inherited options that have no effect on a call are no mistake", function()
    local db = open(procedure "db:put('Things', { P = 1 }, inherit { on_failure = 'RETURN', args = 1, limit = 1 })")
    assert(db:call "p")
  end)

  it("setmetatable passes on the mark of a list only right after getmetatable", function()
    local db = open [[return { procedures = { p = function()
      local function copy(of, into) return setmetatable(into, getmetatable(of)) end
      local list, map = perilune.list(), perilune.map()
      local filled, emptied = copy(perilune.list(), {}), copy(perilune.list { 1 }, { 1 })
      local named = copy(list, { A = 1 })
      filled.A, emptied[1], named.A = 1, nil, nil
      local first = setmetatable({}, nil)
      return perilune.json.encode { first, copy(list, {}), setmetatable({}, nil), copy(copy(list, {}), {}),
        getmetatable(list) or copy(map, {}), filled, emptied, named }, getmetatable(list)
    end } }]]
    for _ = 1, 2 do assert.are.equal('[{},[],{},[],{},{"A":1},[],{}]', db:call "p") end
  end)

  it("a deep copy in Penlight's order keeps sets and lists, of a view and of a plain item", function()
    local db = open([[local function deep_copy(original)
        if type(original) ~= "table" then return original end
        local copy, metatable = {}, getmetatable(original)
        for key, value in pairs(original) do copy[key] = deep_copy(value) end
        return setmetatable(copy, metatable)
      end
      local function describe(item)
        local copy = deep_copy { item, { {} } }
        local plain, tags = copy[2], copy[1].Tags
        copy = copy[1]
        copy.Rows[1][1], copy.Lines[1], copy.Map.L, plain[1] = nil, nil, nil, nil
        tags:add "b"
        return perilune.json.encode { copy.Rows, copy.Lines, copy.Map, plain, perilune.type(tags), #tags,
          perilune.type(copy.Bytes) }
      end
      return { table = "Things", partition_key = "P:N", before_write = function(_, new)
        return { P = new.P, View = describe(new), Plain = describe(perilune.copy(new)) }
      end }]], {})
    assert(db:put("Things", { P = 1, Rows = { { { 1 } } }, Lines = { { A = 1 } }, Map = { L = { 1 } },
      Tags = perilune.set { "a" }, Bytes = perilune.set { perilune.binary "a" } }))
    local expected = '[[[]],[],{},{},"SS",2,"BS"]'
    assert.are.same({ P = 1, View = expected, Plain = expected }, db:get("Things", { P = 1 }))
  end)

  for _, body in ipairs {
    "setmetatable({}, false)", "getmetatable(perilune.set { 1 }) setmetatable({}, getmetatable(math))",
    "setmetatable(math, getmetatable(perilune.set { 1 }))",
    "getmetatable(perilune.set { 1 }) setmetatable({}, getmetatable(''))",
  } do
    it("false is no metatable in: " .. body, function()
      says("nil or table expected", select(2, open(procedure(body)):call "p"))
    end)
  end

  it("a batch whose inherited list changes between two reads is refused", function()
    for second, message in pairs { ["nil"] = "shrank", ["{ { P = 1 } }"] = "shrank",
      ["{ { P = 1 }, { P = 2 }, { P = 3 } }"] = "grew" } do
      local db = open(procedure(([[local lists = { %s, { { P = 1 }, { P = 2 } }, n = 3 }
        db:batch_write { Things = inherit(function(_, name)
          if name == "put" then lists.n = lists.n - 1 return lists[lists.n] end
        end) }]]):format(second)))
      says("the request " .. message, select(2, db:call "p"))
      assert.are.equal(0, db:count "Things")
    end
  end)

  it("the views of a long list are not all kept", function()
    local db, list = open([[return { table = "Lists", partition_key = "P:N", before_write = function(_, new)
      for _, map in ipairs(new.L) do assert(next(map) == nil) end
      return true
    end }]], {}, { script_memory_bytes = 2 << 20, script_time_ms = 60000 }), {}
    for i = 1, 50000 do list[i] = {} end
    assert(db:put("Lists", { P = 1, L = list }))
  end)

  it("# of a map's view is an error in an own file", function()
    local db <close> = assert(perilune.open { memory = true, log = "off", scripts = scratch.scripts { ["main.lua"] =
      "return { table = 'Maps', partition_key = 'P:N', before_write = function(_, new) return #new == 2 end }" } })
    says("main.lua:1: # does not count the attributes of a map", select(2, db:put("Maps", { P = 1, A = 1 })))
  end)

  it("a rock may probe arguments, records, pages, items and db, but an own file may not", function()
    local probe = "return function(t) return t.locale or t.Nmae or t[5] or #t end"
    local text = [[local probe = require "probe"
      return { table = "Things", partition_key = "P:N", stream = "new_image",
        procedures = { p = { args = { M = { type = "M", fields = { Name = "S" } } }, run = function(db, args)
          probe(args) probe(args.M) probe(db:scan_page "Things") require "ask"(db)
        end } },
        triggers = { t = { retries = 0,
          run = function(records) probe(records) probe(records[1]) probe(records[1].new) end },
          d = { retries = 0, deliver = function(record) probe(record) end } } }]]
    assert.are.equal("", warnings_of(text, [[assert(db:call("p", { M = { Name = "n" } }))
      assert(db:put("Things", { P = 1, Name = "n" })) db:run_triggers() db:run_due()
      assert(not db:dead_letters("Things/t").items[1] and not db:dead_letters("Things/d").items[1])]],
      { [ROCKS .. "probe.lua"] = probe, [ROCKS .. "ask.lua"] = "return function(t) return t.locale end" }))
    says("locale is not declared", select(2, open(text, { ["probe.lua"] = probe }):call("p", { M = { Name = "n" } })))
  end)

  it("a comparison of constants causes a warning", function()
    local constant = { "P > 0 AND(1 = 1)", "P > 0 or not true = false", "NOT-1 IN (1, 2)", ":v BETWEEN 1 AND 2" }
    local sound = { '"open" <> State', "P BETWEEN 1 AND 2", "P IN (1, 2)", 'contains("abc", #n)', "2 > size(#n)" }
    local lines = {}
    for _, filter in ipairs(table.move(sound, 1, #sound, #constant + 1, { table.unpack(constant) })) do
      lines[#lines + 1] = ("pcall(db.count, db, 'Things', nil, { filter = %q })"):format(filter)
    end
    local text = "return { procedures = { p = function(db, args) local _ = ({ %s })[args.n]() end } }"
    local output = warnings_of(text:format("function() " .. table.concat(lines, " end,\nfunction() ") .. " end"),
      ("for n = 1, %d do db:call('p', { n = n }) end"):format(#lines))
    for line = 1, #lines do
      local found = output:find(("main.lua:%d: filter: a comparison names no attribute"):format(line), 1, true)
      assert.are.equal(line <= #constant, found ~= nil, lines[line] .. "\n" .. output)
    end
  end)

  it("an inherited option in a surplus table is an error", function()
    local db = open(procedure "db:put('Things', { P = 1 }, nil, inherit { filter = 'P = 2' })")
    says("the option filter would be ignored", select(2, db:call "p"))
  end)
end)

describe("a definition", function()
  after_each(scratch.clean)

  local BASE = "{ before_write = function(_, new) return new.P > 0, 'refused' end, "
    .. "conditions = { no = function() end } }"

  local function check_rules(db)
    assert(db:put("Rules", { P = 1 }))
    assert.are.equal("refused", select(2, db:put("Rules", { P = 0 })))
    assert.are.equal("ConditionalCheckFailedException", select(3, db:put("Rules", { P = 1 }, { condition = "@no" })))
  end

  it("inherits before_write and conditions, without a warning", function()
    local text = ("return inherit(inherit %s, { table = 'Rules', partition_key = 'P:N' })"):format(BASE)
    check_rules(open(text))
    assert.are.equal("", warnings_of(text))
  end)

  it("that is attached inherits them too", function()
    local db = open(("return inherit(%s, { table = 'Rules', attach = true })"):format(BASE))
    assert(db:create_table { table = "Rules", partition_key = "P:N" })
    check_rules(db)
  end)

  it("of db:define inherits them too", function()
    local db = scratch.open { memory = true }
    assert(db:define(setmetatable({ table = "Rules", partition_key = "P:N" }, { __index = load("return " .. BASE)() })))
    check_rules(db)
  end)

  it("keeps its inherited rule after an interrupted run", function()
    local db = open([[local calls = 0
      return inherit({ before_write = function(_, new) calls = calls + 1 while new.P == 2 do end
        return new.P > 0, "refused" end,
        conditions = { no = function() end } }, { table = "Rules", partition_key = "P:N" })]])
    assert.is_nil((db:put("Rules", { P = 2 })))
    check_rules(db)
  end)

  local OWN = "table = 'Rules', partition_key = 'P:N', stream = 'new_image'"

  local function mistakes_of(text)
    return (server.run("check", "--scripts", scratch.scripts { ["main.lua"] = HELPERS .. text }))
  end

  for field, definition in pairs {
    ttl = "inherit({ ttl = 'Until' }, { OWN })",
    triggers = "inherit({ triggers = { t = { run = print } } }, { OWN })",
    before_write = "inherit({ before_write = refuse }, { procedures = {} })",
    conditions = "inherit({ conditions = { no = 1 } }, { OWN })",
    ["triggers.t.filter"] = "{ OWN, triggers = { t = inherit({ filter = refuse }, { run = print }) } }",
    ["indexes.ByA.unique"] = "{ OWN, indexes = { ByA = inherit({ unique = true }, { partition_key = 'A:S' }) } }",
    ["migrations[1].raw"] = "{ OWN, migrations = { inherit({ raw = true }, { name = 'm', run = function(_) end }) } }",
  } do
    it("is refused for its inherited " .. field, function()
      says(("main.lua:1: %s is inherited"):format(field), mistakes_of("return " .. definition:gsub("OWN", OWN)))
    end)
  end

  for field, definition in pairs {
    ["conditions.no"] = "{ OWN, conditions = inherit { no = refuse } }",
    ["procedures.p"] = "{ procedures = inherit(inherit { p = refuse }) }",
  } do
    it("loads without its inherited " .. field .. ", and warns", function()
      says(("main.lua:1: inherited fields are ignored, so assign these in their own table: %s\n"):format(field),
        warnings_of("return " .. definition:gsub("OWN", OWN), "assert(not (db:describe 'Rules' or {}).ttl)"))
    end)
  end

  it("warns of hidden contents, and a program's own tables warn too", function()
    says("main.lua:1: indexes: " .. HIDDEN,
      warnings_of(("return { %s, indexes = read_only { ByA = { partition_key = 'A:S' } } }"):format(OWN)))
    for _, call in ipairs { "db:create_table(inherit(TTL, { OWN }))",
      "db:create_table { OWN } and db:alter_table('Rules', inherit(TTL, { recovery_days = 1 }))" } do
      says(":1: inherited fields are ignored, so assign these in their own table: ttl",
        warnings_of("return { procedures = {} }",
          ("assert(%s)"):format(call:gsub("%u+", { OWN = OWN, TTL = "{ ttl = 'T' }" }))))
    end
  end)

  it("loads whatever its __index does", function()
    local function with(parent)
      return ("return inherit(%s, { %s, triggers = { t = inherit(%s, { run = print }) } })"):format(parent, OWN, parent)
    end
    assert.are.equal("", warnings_of(with "function(_, name) error(name) end"))
    assert.are.equal("", warnings_of(with "{ _name = 'Class', stream = print, ttl = print, batch = print }"))
    assert(open(with "function(t, name) t[name] = {} return t[name] end"):put("Rules", { P = 1 }))
  end)

  it("cannot escape the time limit with a cycle that its __index adds", function()
    local _, why = perilune.open { memory = true, log = "off", scripts = scratch.scripts { ["main.lua"] = HELPERS .. [[
      local cycle = {}
      for i = 1, 20 do cycle[i] = cycle end
      return inherit(function(t) t.cycle = cycle end, { procedures = {} })]] } }
    says("ran longer than", why)
  end)

  it("reports every field that the readers of its parts know", function()
    for _, part in ipairs {
      "indexes = { ByA = inherit(ALL, { %s partition_key = 'A:S' }) }",
      "indexes = { ByA = inherit(ALL, { %s vector = 'V', dimensions = 2, distance = 'cosine' }) }",
      "triggers = { t = inherit(ALL, { %s run = print }) }", "jobs = { j = inherit(ALL, { %s run = print }) }",
      "migrations = { inherit(ALL, { %s name = 'm', run = function(_) end }) }",
      "throughput = inherit(ALL, { %s read = 1, write = 1 })",
      "procedures = { p = inherit(ALL, { %s args = {}, run = print }) }",
      "procedures = { p = { result = inherit(ALL, { %s type = 'N' }), run = print } }",
      "procedures = { p = { result = inherit(ALL, { %s type = 'M' }), run = print } }",
    } do
      local text = ("local function ALL(_, name) return KNOWN:find(' ' .. name .. ',') end return { %s, %s }")
        :format(OWN, part)
      local _, why = perilune.open { memory = true, log = "off",
        scripts = scratch.scripts { ["main.lua"] = HELPERS .. text:format "unknown = 1," } }
      local known = assert(why:match "known here are( .*)", why) .. ","
      local output = mistakes_of(("local KNOWN = %q "):format(known) .. text:format "")
      for name in known:gmatch "[%a_]+" do
        if not part:match "%%s(.-)}%)":find(name .. " =") then
          says("." .. name .. " is inherited", output)
        end
      end
    end
  end)
end)
