--- perilune upgrade, on data of the previous release. PL_PREVIOUS is the path of its program.
local cluster = require "cluster"
local perilune = require "perilune"
local ring = require "ring"
local server = require "server"
local workbench = require "workbench"

local PREVIOUS = os.getenv "PL_PREVIOUS"
local CLOSED, ALREADY, REFUSED = "The way back is closed", "already has all", "release-8"
local says = cluster.says

if not PREVIOUS then return pending "upgrades need PL_PREVIOUS #long" end

describe("one server's directory #long #direct", function()
  local at
  before_each(function()
    at = workbench.open()
    at:run [[mkdir tables && echo 'return { table = "Things", partition_key = "Id:N" }' >tables/things.lua]]
    at:run "(echo Id; seq 5) | $PL_PREVIOUS import --data old --scripts tables --format csv Things"
  end)
  after_each(function() at:close() end)

  it("can go back, with its backups, until the command has run", function()
    at:serve "old"
    says(at:read "log", "the upgrade is not finished")
    at:ask 'PUT Things {"Id":6}'
    at:run "perilune backup $AT before && $PL_PREVIOUS restore before back && $PL_PREVIOUS check back"
    at:stop()
    at:run("$PL_PREVIOUS export --data old Things", '{"Id":6}')
    at:serve "old"
    at:run("perilune upgrade $AT", CLOSED)
    at:run("perilune upgrade $AT", ALREADY)
    at:run "perilune backup $AT after"
    at:fails("$PL_PREVIOUS restore after refused", REFUSED)
    at:kill()
    at:fails("$PL_PREVIOUS check old", REFUSED)
    at:run("perilune export --data old Things | wc -l", "6\n")
  end)

  it("is upgraded while it is closed, and not while a server has it", function()
    at:run("perilune upgrade --data old", CLOSED)
    at:fails("$PL_PREVIOUS check old", REFUSED)
    at:serve "old"
    at:fails("perilune upgrade --data old", "use --connect")
    at:run("perilune upgrade $AT", ALREADY)
    at:fails("perilune upgrade --data nowhere", "there is no data directory at nowhere")
    at:expect(2, "perilune upgrade --data old $AT", "either --data or")
    at:expect(2, "perilune upgrade old", "found old")
  end)

  it("is upgraded by a program that embeds the engine", function()
    local function with_database(use)
      local db <close> = assert(perilune.open(at.folder .. "/old"))
      return use(db)
    end
    assert(with_database(function(db) return db:get("Things", { Id = 5 }) end))
    at:run "$PL_PREVIOUS check old"
    assert.are.same({ "release-8" }, with_database(function(db) return assert(db:upgrade()).enabled end))
    assert.are.same({}, with_database(function(db) return assert(db:upgrade()).enabled end))
    at:fails("$PL_PREVIOUS check old", REFUSED)
  end)

  it("keeps its format under commands that only read, and a restored one keeps the way back", function()
    at:run "cp old/format format && perilune export --data old Things && perilune backup --data old copy"
    at:run "cmp old/format format && perilune restore copy restored"
    at:serve "restored"
    at:stop()
    at:run "$PL_PREVIOUS check restored"
  end)

  it("needs no upgrade if this release has made it", function()
    at:run("perilune upgrade $AT", ALREADY)
    assert.is_nil(at:read("log"):find "the upgrade is not finished")
    at:stop()
    at:fails("$PL_PREVIOUS check data", REFUSED)
  end)
end)

for what, count in pairs { ["a ring of three"] = 3, ["a ring of six"] = 6 } do
  describe(what .. " #long #direct", function()
    local folder, nodes
    before_each(function() folder, nodes = ring.open() end)
    after_each(ring.close)

    local function upgrade_at(name) return server.run("upgrade", "--connect", nodes[name].address) end

    local function restart(name, program)
      if not nodes[name].down then cluster.stop(name) end
      ring.programs[name] = program
      ring.start(name)
      cluster.wait_until_safe(name)
    end

    it("is upgraded only when all its nodes are there, and have this release", function()
      local last = "n" .. count
      for i = 1, count do ring.programs["n" .. i] = PREVIOUS end
      if count == 3 then
        ring.start("n1", "--ring", "--bootstrap-expect", "1")
        ring.start "n2"
        ring.start "n3"
        cluster.wait_for_list(cluster.ALL_VOTE)
      else
        ring.start_in_zones(count)
        ring.wait_for_balance("n1", count)
      end
      ring.must("n1", 'CREATE Things {"partition_key":"P:S"}')
      ring.must("n1", 'PUT Things {"P":"old"}')
      for i = 1, count - 1 do restart("n" .. i) end
      for _, name in ipairs { "n1", last } do
        local said, code = upgrade_at(name)
        assert.are.equal(1, code, said)
        says(said, "runs an older release")
      end
      cluster.stop(last)
      cluster.wait_until("the command names the missing node", function()
        local said, code = upgrade_at "n1"
        assert.are.equal(1, code, said)
        return said:find("node " .. last .. " is missing"), said
      end)
      says(server.run("upgrade", "--data", folder .. "/" .. last), "with --connect")

      restart(last)
      says(upgrade_at(last), CLOSED)
      for name in pairs(nodes) do
        cluster.wait_until(name .. " has recorded the feature", function()
          return server.execute(("cat %s/%s/format"):format(folder, name)):find(REFUSED, 1, true)
        end)
        says(upgrade_at(name), ALREADY)
      end
      assert.are.equal("old", cluster.ask("n2", 'GET Things {"P":"old"} CONSISTENT').P)
    end)
  end)
end
