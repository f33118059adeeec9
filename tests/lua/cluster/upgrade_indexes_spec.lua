--- What an upgrade from 0.3.0 does to indexes, with its real server in PL_PREVIOUS.
local cluster = require "cluster"
local eventually = require "eventually"
local release = require "release"
local scratch = require "scratch"
local server = require "server"

local PREVIOUS = os.getenv "PL_PREVIOUS"
if not PREVIOUS then return pending "upgrades need PL_PREVIOUS #long" end
local it_from_0_3 = release.version_of(PREVIOUS) == "0.3.0" and it or function() end

local REBUILT, FINDS = "indexes are rebuilt after an upgrade", 'COUNT Films/ByTerm WHERE Term = "wars"'
local MODULES = {
  ["films.lua"] = [[local last = require "lib.last"
    return { table = "Films", partition_key = "Id:N", indexes = { ByTerm = { partition_key = "Term:S", version = 1,
      project = function(film) return { Term = last(film.Title) } end } } }]],
  ["lib/last.lua"] = "return function(text) return table.remove(perilune.terms(text)) end",
  ["others.lua"] = [[return { table = "Others", partition_key = "Id:N",
    indexes = { ByV = { partition_key = "V:S", project = function() end } } }]],
}
local SEATS = 'CREATE Seats {"partition_key":"P:N","sort_key":"K:N","indexes":{"ByV":{"sort_key":"V:N","unique":true}}}'

describe("after an upgrade from 0.3.0 #long", function()
  after_each(scratch.clean)

  it_from_0_3("a server rebuilds the indexes that use perilune.terms once, and can go back", function()
    local scripts, folder, running = scratch.scripts(MODULES), server.new_folder(), nil
    local function start(program)
      if running then running:stop() end
      running = assert(server.start_by(("echo $$; exec %s serve --listen 127.0.0.1:0 --http 127.0.0.1:0 " ..
        "--scripts %s --data %s/data 2>>%s/log"):format(program, scripts, folder, folder)))
    end
    finally(function()
      running:stop()
      server.remove(folder)
    end)
    start(PREVIOUS)
    running:shell("-c", 'PUT Films {"Id":1,"Title":"Star Wars™"}')
    assert.matches('"count":0', running:shell("-c", FINDS))
    for _, program in ipairs { server.program, PREVIOUS, server.program } do
      start(program)
      eventually("the title is found", function() return running:shell("-c", FINDS):find '"count":1' end)
      assert.matches('"ok":true', running:shell("-c", "CHECK"))
    end
    assert.matches("^[^\n]*table Films[^\n]*\n$", (server.execute(("grep '%s' %s/log"):format(REBUILT, folder))))
  end)

  it_from_0_3("a cluster does that, and refills unique indexes, only when its last node is upgraded", function()
    local scripts, upgraded = scratch.scripts(MODULES), {}
    local _, nodes = cluster.open(function(name, line)
      line = line .. " --scripts " .. scripts
      if upgraded[name] then return "exec " .. line end
      return "exec " .. server.quote(PREVIOUS) .. line:sub(#server.quote(server.program) + 1)
    end)
    finally(cluster.close)
    local function upgrade(name)
      cluster.stop(name)
      upgraded[name] = true
      assert(cluster.start(name))
      cluster.wait_for_list(cluster.ALL_VOTE)
    end
    local function call_everywhere()
      for _, node in pairs(nodes) do
        cluster.says(server.execute(("curl -s %s/call/none -H 'Content-Type: application/json' -d {}")
          :format(node.http)), "ResourceNotFoundException")
      end
    end
    cluster.start_three()
    cluster.must 'PUT Films {"Id":1,"Title":"Star Wars™"}'
    cluster.must(SEATS)
    upgrade "n1"
    cluster.lead "n3"
    call_everywhere()
    upgrade "n2"
    cluster.lead "n1"
    cluster.must 'ALTER Seats {"indexes":{"ByV":{"project":"keys_only"}}}'
    cluster.wait_for("n1", "the rule of a unique index pauses")
    assert.is_nil(cluster.logs():find(REBUILT))
    upgrade "n3"
    cluster.wait_until("the title is found", function() return nodes.n3:shell("-c", FINDS):find '"count":1' end)
    assert.is_nil(cluster.logs():find "definitions%-3")
  end)
end)
