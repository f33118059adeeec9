--- Modules that the previous release has accepted keep loading, although they break the checks at load.
local cluster = require "cluster"
local eventually = require "eventually"
local line_client = require "line_client"
local mistaken = require "mistaken_modules"
local perilune = require "perilune"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local NAMES = { "n1", "n2", "n3" }
local NOTES = "return { table = 'Notes', partition_key = 'P:S', ttl = require 'lib.ttl' }"

local function has(part, text) assert.matches(part, text, 1, true) end

local function files()
  local all = mistaken.files(mistaken.NEW_ROWS)
  all["nulls.lua"] = [[return { edition = 2027, procedures = { has_v = function(db)
    return { db:get("Things1", { P = "n" }).V ~= perilune.null } end } }]]
  return all
end

local function ask(node, request)
  return eventually("an answer to " .. request, function()
    local client <close> = line_client.connect(node.address)
    local reply, rows = client:send("%s", request):reply()
    local is_final = reply and (not reply:find "^ERR" or reply:find "%.lua:") and not reply:find '"incomplete"'
    return is_final and table.concat(rows or {}, "\n") .. reply, reply
  end)
end

local function describe_all(node)
  local all = {}
  for i in ipairs(mistaken.NEW_ROWS) do
    all[i] = ask(node, "DESCRIBE Things" .. i):gsub('"items?_?%w*":%d+', ""):gsub(',"atomic":true', "")
  end
  return all
end

local function lists_findings(node)
  local problems = ask(node, "PROBLEMS")
  assert.are.equal(#mistaken.NEW_ROWS + 1, select(2, problems:gsub('"kind":"module"', "")), problems)
end

--- It ends with the same files for the tables of `mistaken`.
local function refuses_only_changed_code(node, scripts)
  local m1 = files()["m1.lua"]
  scratch.write_scripts(scripts, { ["notes.lua"] = NOTES, ["lib/ttl.lua"] = "return 'Until'" })
  assert.are.equal("OK", ask(node, "RELOAD"))
  scratch.write_scripts(scripts, { ["lib/ttl.lua"] = "return '30d'" })
  has("notes.lua:1: ttl names", ask(node, "RELOAD"))
  scratch.write_scripts(scripts, { ["lib/ttl.lua"] = "return 'Until'", ["m1.lua"] = m1 .. "-- edited" })
  has("m1.lua:2: the variable ExpiresAt", ask(node, "RELOAD CHECK"))
  has("m1.lua:2: the variable ExpiresAt", ask(node, "RELOAD"))
  scratch.write_scripts(scripts, { ["m1.lua"] = m1 })
end

describe("accepted code #upgrade #direct", function()
  after_each(scratch.clean)

  it("loads on a single server, in a program and after a restore, and can go back", function()
    if not PREVIOUS then return pending "PL_PREVIOUS names no older server" end
    local scripts, folder, node = scratch.scripts(files()), scratch.directory(), nil
    local function start(program, data)
      if node then assert.are.equal(0, node:stop()) end
      node = server.start_by(("echo $$; exec %s serve --listen 127.0.0.1:0 --http 127.0.0.1:0 --partitions 1 " ..
        "--scripts %s --data %s/%s 2>%s/log"):format(program, scripts, folder, data or "data", folder))
      return node
    end
    local function log() return (server.execute("cat " .. folder .. "/log")) end
    finally(function() return node and node:stop() end)

    assert(start(PREVIOUS))
    assert.are.equal("OK", ask(node, 'PUT Things1 {"P":"a"}'))
    local described = describe_all(node)
    for _, program in ipairs { server.program, server.program, PREVIOUS, server.program } do
      assert(start(program), log())
      assert.are.same(described, describe_all(node))
      assert.are.equal('OK {"P":"a"}', ask(node, 'GET Things1 {"P":"a"}'))
      if program ~= PREVIOUS then
        assert.matches("a module must be corrected with its next edit[^\n]*m1.lua:2", log())
        lists_findings(node)
        refuses_only_changed_code(node, scripts)
      end
    end

    for _, words in ipairs { { server.program, "backup --connect", node.address, folder .. "/copy" },
      { server.program, "restore", folder .. "/copy", folder .. "/restored" },
      { PREVIOUS, "check", folder .. "/copy" } } do
      local said, code = server.execute(table.concat(words, " "))
      assert.are.equal(0, code, said)
    end
    assert(start(server.program, "restored"), log())
    lists_findings(node)
    assert(perilune.open { path = folder .. "/data", scripts = scripts, log = "off" }):close()
    local said, code = server.execute(("%s check %s/data"):format(PREVIOUS, folder))
    assert.are.equal(0, code, said)

    assert(start(server.program), log())
    assert.are.equal("OK", ask(node, 'PUT Things1 {"P":"n","V":null}'))
    said, code = server.execute(("%s upgrade --connect %s </dev/null"):format(server.program, node.address))
    assert.matches("nulls.lua:2: after perilune upgrade.*%-%-yes", said)
    assert.are.same({ 1, "OK [false]" }, { code, ask(node, "CALL has_v") })
    assert.are.equal(0, select(2, server.run("upgrade", "--connect", node.address, "--yes")))
    assert.are.equal("OK [true]", ask(node, "CALL has_v"))
    assert.does_not.match('"upgrade"', ask(node, "PROBLEMS"))
    assert(start(server.program), log())

    scratch.write_scripts(scripts, { ["m2.lua"] = files()["m2.lua"] .. "-- edited" })
    assert.is_nil(start(server.program))
    has("m2.lua:2: edition: there is no such field", log())
  end)

  it("loads in a ring that is upgraded one node at a time, and can go back", function()
    if not PREVIOUS then return pending "PL_PREVIOUS names no older server" end
    local scripts = scratch.scripts(files())
    local _, nodes = ring.open("--voters", "3", "--partitions", "4", "--scripts", scripts)
    finally(ring.close)
    for _, name in ipairs(NAMES) do ring.programs[name] = PREVIOUS end
    ring.start_in_zones(#NAMES)
    ring.wait_for_balance("n1", #NAMES)
    local described, count = describe_all(nodes.n1), 0

    local function restart_all(program)
      for _, name in ipairs(NAMES) do
        cluster.wait_until_safe(name)
        assert.are.equal(0, nodes[name]:stop())
        ring.programs[name] = program
        ring.start(name)
        ring.wait_for_balance(name, #NAMES)
        count = count + 1
        assert.are.equal("OK", ask(nodes[name], ('PUT Things1 {"P":"%d"}'):format(count)))
      end
    end
    restart_all(server.program)
    lists_findings(nodes.n2)
    refuses_only_changed_code(nodes.n3, scripts)
    restart_all(PREVIOUS)
    for i = 2, #described do assert.are.equal(described[i], describe_all(nodes.n1)[i]) end
    has(('"count":%d'):format(count), ask(nodes.n1, "COUNT Things1 CONSISTENT"))
  end)
end)
