--- Global tables and data from the past: an older release's directory, backups, and a disk that was put back.
local cluster = require "cluster"
local regions = require "regions"
local server = require "server"
local store = require "store"

local ask, says = regions.ask, cluster.says

describe("a global table", function()
  local folder, nodes

  local function must(name, request, ...)
    local line, rows = ask(name, request, ...)
    assert(line and not line:find "^ERR", request .. ": " .. tostring(line))
    return line, rows
  end

  local function succeeds(said, code)
    assert.are.equal(0, code, said)
    return said
  end

  local function region(...) return succeeds(regions.command(...)) end
  local function count(name) return tonumber(must(name, "COUNT Things"):match '"count":(%d+)') end

  -- An acknowledgement travels with the next pull. Writes to the same partition end the long polls, and so hasten it.
  local function wait_for_purge()
    cluster.wait_until("the tombstones are purged", function()
      local said = ""
      for _, name in ipairs { "us", "eu" } do
        must(name, 'PUT Things {"P":"p2","K":%d}', name == "us" and 12 or 17)
        said = said .. must(name, "STATS Things")
      end
      return not said:find '"tombstones":[1-9]', said
    end)
  end

  local function restore(name)
    if not nodes[name].down then cluster.stop(name) end
    server.remove(folder .. "/" .. name)
    says(succeeds(server.run("restore", folder .. "/backup", folder .. "/" .. name)), "global tables are detached")
    assert(regions.start_node(name))
  end

  setup(function()
    folder, nodes = regions.open { us = {}, eu = { "--partitions", "2" } }
    succeeds(server.execute(("tar -C %s -xzf tests/formats/2/clean_stop.tar.gz"):format(folder)))
    assert(os.rename(folder .. "/data", folder .. "/us"))
    regions.start("--tombstone-round-ms", "100")
  end)
  teardown(regions.close)

  it("is made from a table that the baseline release wrote", function()
    region("us", "add", "Things", "eu")
    region("us", "wait", "Things")
    says(region("eu", "verify", "Things"), "Things: 30 items, the same in eu and us")
    for _, request in ipairs { "SCAN Things", "SCAN Things/ByColour", 'QUERY Things/Near WHERE P = "p2"' } do
      assert.are.same({ must("us", request) }, { must("eu", request) })
    end
    must("eu", 'UPDATE Things {"P":"p2","K":2} SET Size = 99')
    regions.wait_for("us", 'GET Things {"P":"p2","K":2}', '"Size":99')
    for _, name in ipairs { "us", "eu" } do says(must(name, "CHECK"), '"ok":true') end
  end)

  it("becomes a local table with restore --table, and only items with export", function()
    local at = "--connect=" .. nodes.eu.address
    succeeds(server.run("backup", at, folder .. "/backup"))
    succeeds(server.run("restore", at, "--table", "Things", "--as", "Copy", folder .. "/backup"))
    local description = must("eu", "DESCRIBE Copy")
    says(description, '"items":30')
    assert.is_nil(description:find "region")
    succeeds(server.run("export", at, "Things", folder .. "/things.jsonl"))
    succeeds(server.run("export", at, "Copy", folder .. "/copy.jsonl"))
    succeeds(server.execute(("cmp %s/things.jsonl %s/copy.jsonl"):format(folder, folder)))
  end)

  it("does not get deleted items back from a region that was restored", function()
    must("us", 'DEL Things {"P":"p2","K":2}')
    region("us", "wait", "Things")
    wait_for_purge()
    restore "eu"
    assert.are.equal(30, count "eu")
    assert.matches("^ERR ServiceUnavailable .*detached", (ask("eu", 'PUT Things {"P":"new","K":1}')))
    says(region("eu", "list"), "Things  eu (here)  detached")

    regions.set_links("cut", "eu")
    assert.are.equal(1, select(2, regions.command("eu", "rejoin", "Things", "--discard")))
    assert.are.equal(30, count "eu")
    regions.set_links("up", "eu")
    cluster.wait_until("eu rejoins", function()
      local said, code = regions.command("eu", "rejoin", "Things", "--discard")
      return code == 0, said
    end)
    region("eu", "wait", "Things")
    says(region("us", "verify", "Things"), "Things: 29 items, the same in eu and us")
  end)

  it("detaches itself when an old copy of its directory is started #long", function()
    cluster.stop "eu"
    succeeds(server.execute(("cp -a %s/eu %s/old"):format(folder, folder)))
    assert(regions.start_node "eu")
    must("eu", 'DEL Things {"P":"p2","K":7}')
    region("eu", "wait", "Things")
    wait_for_purge()
    cluster.stop "eu"
    succeeds(server.execute(("rm -r %s/eu && mv %s/old %s/eu"):format(folder, folder, folder)))
    assert(regions.start_node "eu")
    regions.wait_for("eu", "DESCRIBE Things", '"state":"detached"')
    assert.are.equal(28, count "us")
  end)

  it("starts again from a backup when all regions are lost", function()
    cluster.stop "us"
    server.remove(folder .. "/us")
    assert(regions.start_node "us")
    restore "eu"
    regions.wait_for("eu", "REGION KEEP Things", "OK")
    must("eu", 'PUT Things {"P":"new","K":1}')
    region("eu", "add", "Things", "us")
    region("eu", "wait", "Things")
    says(region("us", "verify", "Things"), "Things: 31 items, the same in eu and us")
  end)

  local function salvage(name)
    must(name, 'PUT Things {"P":"lost","K":1,"Note":"to-be-damaged"}')
    region(name, "wait", "Things")
    cluster.stop(name)
    store.spoil(folder .. "/" .. name, "to-be-damaged")
    server.remove(folder .. "/backup")
    says(server.run("backup", "--salvage", "--data", folder .. "/" .. name, folder .. "/backup"), "lost 1 item")
    restore(name)
  end

  it("gets back what a salvage has lost when it rejoins", function()
    salvage "eu"
    regions.wait_for("eu", "REGION REJOIN Things DISCARD", "OK")
    region("eu", "wait", "Things")
    says(region("us", "verify", "Things"), "Things: 32 items, the same in eu and us")
    says(must("eu", "CHECK"), '"ok":true')
  end)

  it("starts again from a salvage when all regions are lost", function()
    salvage "eu"
    cluster.stop "us"
    server.remove(folder .. "/us")
    assert(regions.start_node "us")
    regions.wait_for("eu", "REGION KEEP Things", "OK")
    region("eu", "add", "Things", "us")
    region("eu", "wait", "Things")
    says(region("us", "verify", "Things"), "Things: 31 items, the same in eu and us")
    for _, name in ipairs { "us", "eu" } do says(must(name, "CHECK"), '"ok":true') end
  end)
end)
