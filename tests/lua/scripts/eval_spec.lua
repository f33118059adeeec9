--- EVAL: embedded, through the client and the shell, at a follower, in a ring and through a cache.
local cluster = require "cluster"
local line_client = require "line_client"
local perilune = require "perilune"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"
local trio = require "trio"

local MODULES = {
  ["things.lua"] = [[
    secret = "of the module"
    return { table = "Things", partition_key = "id:S",
      before_write = function(_, new) return not (new and new.bad) or nil, "it is bad" end,
      procedures = { setting = function() return perilune.setting "KEY" ~= nil end } }]],
  ["lib/shared.lua"] = "return {}",
}

--- What must hold wherever a client is connected.
---@param address string
local function check_node(address)
  local client <close> = line_client.connect(address)
  assert.are.equal("OK 5", client:ask [[EVAL "return args.a + 2" {"a":3}]])
  assert.are.equal("#t OK", client:ask [[#t EVAL ""]])

  local add = [[EVAL "for i = 1, 8 do db:update('Things', { id = 'k' .. i }, 'ADD n 1') end ]]
    .. [[return db:get('Things', { id = 'k8' }).n" TOKEN "%s"]]
  assert.are.equal("OK 1", client:ask(add, "first"))
  assert.are.equal("OK 1", client:ask(add, "first"))
  assert.are.equal('OK {"id":"k3","n":1}', client:ask [[GET Things {"id":"k3"}]])
  assert.are.equal("OK 2", client:ask(add, "second"))
  assert.are.equal('OK {"id":"k3","n":2}', client:ask [[GET Things {"id":"k3"}]])
  assert.matches("^ERR IdempotentParameterMismatchException", client:ask [[EVAL "return 1" TOKEN "first"]])

  assert.are.same({ "OK 1", { '{"printed":"a\\t{\\"b\\":1}"}', '{"printed":"c"}', '{"printed":"?"}' } },
    { client:send([[EVAL "print('a', { b = 1 }) log.warn('c\\n\\xff') return 1"]]):reply() })
  assert.are.same({ "ERR ScriptErrorException EVAL:2: boom", { '{"printed":"before"}' } },
    { client:send([[EVAL "print 'before' db:delete('Things', { id = 'k3' })\nerror 'boom'"]]):reply() })
  assert.are.equal('OK {"id":"k3","n":2}', client:ask [[GET Things {"id":"k3"} CONSISTENT]])

  for source, warning in pairs {
    ["local n = 1\\ndb:count 'Things'"] = "EVAL:2: the chunk has no result",
    ["db:delete('Things', args) db:get('Things', args)"] = "EVAL:1: the chunk has no result",
    ["return args.ID"] = "EVAL:1: the field ID is nil, but there is a field id",
    ["db:delete('Things', args, { values = db:get('Things', args) })"] = false,
    ["if not args then return 1 end"] = false,
  } do
    local reply, rows = client:send('EVAL "%s" {"id":"none"}', source):reply()
    assert.matches("^OK", reply)
    assert.are.equal(warning and 1 or 0, #rows, source)
    if warning then assert.matches('{"printed":"warning: ' .. warning, rows[1], 1, true) end
  end

  local db <close> = assert(perilune.connect(address))
  assert.are.same({ 1, "x" }, db:eval("print 'unseen'\nreturn { 1, args.v }", { v = "x" }))
  assert.are.same({ nil, "no", "WriteRejectedException" }, { db:eval("return nil, 'no'", nil, { token = "t" }) })
end

describe("db:eval", function()
  local db

  setup(function()
    local settings = scratch.scripts { settings = "KEY = hidden-value\n" } .. "/settings"
    db = scratch.open { scripts = scratch.scripts(MODULES), script_settings = settings, script_memory_bytes = 8 << 20 }
  end)
  teardown(scratch.clean)

  ---@param source string
  ---@param text string a part of the message
  ---@param code? string
  local function fails(source, text, code)
    local result, message, got = db:eval(source)
    assert.is_nil(result)
    assert.matches(text, message, 1, true)
    assert.are.equal(code or "ScriptErrorException", got)
  end

  it("is one transaction, whose errors name their line", function()
    assert.is_true(db:eval("db:put('Things', args)", { id = "a" }))
    fails("db:delete('Things', { id = 'a' })\nlocal x = = 1", "EVAL:2: unexpected symbol")
    fails("db:delete('Things', { id = 'a' })\n\nerror 'boom'", "EVAL:3: boom")
    fails("db:delete('Things', { id = 'a' })\ndb:put('Things', { id = 'b', bad = true })", "it is bad",
      "WriteRejectedException")
    fails("\ndb:get('Things', { ID = 'a' })", "EVAL:2: ", "ValidationException")
    assert.are.same({ id = "a" }, db:eval "return db:get('Things', { id = 'a' })")
  end)

  it("sees no setting, module or earlier run", function()
    assert.is_true(db:call "setting")
    assert.is_true(db:eval "left = 1 return")
    assert.are.equal("nil nil nil",
      db:eval "return ('%s %s %s'):format(perilune.setting 'KEY', rawget(_G, 'secret'), rawget(_G, 'left'))")
    fails("require 'lib.shared'", "lib.shared")
  end)

  it("says why it cannot require a file, and checks its text like a module's", function()
    fails("require 'lib.shared'", "EVAL has no access to the scripts directory")
    fails("return args" .. (".x"):rep(400000), "more than 1000 fields")
    fails("local _ENV <const> = 1", "may not name _ENV")
  end)

  it("stays in the sandbox", function()
    for _, name in ipairs { "io", "debug", "package", "load", "loadfile", "dofile", "collectgarbage", "coroutine" } do
      assert.are.equal("nil", db:eval("return type(rawget(_G, args.name))", { name = name }), name)
    end
    for _, source in ipairs {
      "os.getenv 'HOME'", "string.dump(print)", "string.rep = nil", "getmetatable('').__index = {}",
      "\27Lua", "local t = {} while true do t[#t + 1] = ('x'):rep(1000) .. #t end", "return ('x'):rep(1e9)",
      "local function f() return 1 + f() end return f()", "return " .. ("("):rep(1000) .. "1" .. (")"):rep(1000),
      "return print", "db:eval 'return 1'",
    } do
      fails(source, "")
    end
    fails(("-"):rep((1 << 20) + 1), "cannot exceed 1 MB", "ValidationException")
    assert.are.equal(1, db:eval "return 1")
  end)
end)

describe("EVAL #direct", function()
  local folder, processes

  ---@param process? table
  ---@return table
  local function keep(process, problem)
    table.insert(processes, 1, (assert(process, problem)))
    return processes[1]
  end

  local function start(...)
    return keep(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scratch.scripts(MODULES), ...))
  end

  before_each(function() folder, processes = server.new_folder(), {} end)
  after_each(function()
    for _, process in ipairs(processes) do assert.are.equal(0, process:stop()) end
    server.remove(folder)
    scratch.clean()
  end)

  it("runs on a server, and limits what it prints", function()
    local process = start()
    check_node(process.address)
    local client <close> = line_client.connect(process.address)
    local reply, rows = client:send([[EVAL "for i = 1, 1000 do print(('x'):rep(999)) end"]]):reply()
    assert.are.same({ "OK", 67, '{"printed":"..."}' }, { reply, #rows, rows[#rows] })
    assert.matches("^ERR SerializationException .*Lua source as a JSON string", client:ask "EVAL return 1")
    assert.does_not.match("boom", process:read_log())
  end)

  -- In a ring, two calls in a row can run in different processes within one millisecond.
  it("makes ids that sort between those of another process", function()
    local db <close> = assert(perilune.connect(start().address))
    for _ = 1, 500 do
      local before, between, after = perilune.id(), assert(db:eval "return perilune.id()"), perilune.id()
      assert(before < between and between < after, ("%s, %s, %s"):format(before, between, after))
    end
  end)

  it("ends at the time limit", function()
    local client <close> = line_client.connect(start("--trigger-time-ms", "50").address)
    assert.matches("^ERR ScriptErrorException EVAL:1: .*50 ms",
      client:ask [[EVAL "while true do pcall(function() while true do end end) end"]])
  end)

  it("invalidates what it writes through a cache", function()
    check_node(keep(server.start_cache(folder .. "/cache.log", start())).address)
  end)

  it("is refused with --eval off, by a server and by a cache", function()
    local origin = start("--eval", "off")
    local cache = keep(server.start_cache(folder .. "/cache.log", origin))
    for _, process in ipairs { origin, cache } do
      local client <close> = line_client.connect(process.address)
      for _, line in ipairs { [[EVAL "return 1"]], [[CALL EVAL "return 1"]] } do
        assert.are.equal("ERR AccessDeniedException EVAL is turned off by --eval off", client:ask(line))
      end
    end
  end)

  it("takes several lines in the shell, and shows what they print", function()
    local process = start()
    ---@param text string
    local function run(text)
      assert(io.open(folder .. "/input", "wb")):write(text):close()
      return (process:shell("--file", folder .. "/input"))
    end
    assert.are.equal('n is 2\n"#"\nOK\n', run 'eval\ncount = 2\n\nprint("n is", count)\nreturn "#"\n.\nPING\n')
    assert.matches("EVAL:3: boom", run 'EVAL\r\nlocal a\r\n\r\nerror "boom"\r\n.\r\n')
    assert.matches("no closing quote", run 'EVAL\ndb:put("Things", { id = "cut" })\n')
    assert.are.equal("0\n", run "EVAL\nreturn db:count 'Things'\n.")
  end)
end)

describe("EVAL at another node #direct", function()
  it("runs at a follower", function()
    finally(cluster.close)
    local nodes = trio.open(MODULES)
    check_node(nodes[trio.followers()].address)
  end)

  it("runs in a ring with several groups", function()
    finally(function()
      ring.close()
      scratch.clean()
    end)
    local _, nodes = ring.open("--partitions", "8", "--scripts", scratch.scripts(MODULES),
      "--voters", "1", "--groups", "4")
    ring.start("n1", "--ring", "--bootstrap-expect", "1")
    cluster.wait_until("4 groups", function()
      local now = cluster.ask("n1", "RING")
      return now.balanced and #now.groups == 4, now.step
    end)
    check_node(nodes.n1.address)
  end)
end)
