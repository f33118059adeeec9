--- The links between regions: their settings, TLS and keys, requests at any node, and metrics.
local admin = require "admin"
local cluster = require "cluster"
local regions = require "regions"
local server = require "server"

local says, ask, wait_for = cluster.says, regions.ask, regions.wait_for
local CREATE = 'CREATE Things {"partition_key":"P:S"}'

describe("the settings of regions #direct", function()
  local folder

  before_each(function() folder = server.new_folder() end)
  after_each(function() server.remove(folder) end)

  it("are refused with exit code 78, before a directory is made", function()
    for sentence, words in pairs {
      ["expected NAME=HOST:PORT"] = { "--regions", "eu" },
      ["found 'eu=127.0.0.1'"] = { "--regions", "ap=127.0.0.1:1,eu=127.0.0.1" },
      ["this server's own --region"] = { "--regions", "us-east-1=127.0.0.1:1" },
      ["need --sync always"] = { "--regions", "eu=127.0.0.1:1", "--sync", "never" },
      ["eu.invalid is another machine, so the link needs TLS"] = { "--regions", "eu=eu.invalid:7890" },
      ["expected the ID of a key"] = { "--regions", "eu=127.0.0.1:1", "--region-user", "sync" },
      ["no.pem"] = { "--regions", "eu=127.0.0.1:1", "--region-ca", folder .. "/no.pem" },
    } do
      local said, code = cluster.words_of("--data", folder .. "/data", table.unpack(words))
      assert.are.equal(78, code, said)
      says(said, sentence)
    end
    assert.are.equal("", (server.execute("ls " .. folder)))
  end)

  it("start no thread unless they name a region", function()
    local running = assert(server.start(folder .. "/log", "--data", folder .. "/data"))
    local said = running:shell("-c", "REGION LIST")
    local threads = server.execute(("cat /proc/%d/task/*/comm"):format(running.pid))
    assert.are.equal(0, running:stop())
    says(said, "start it with --regions")
    says(threads, "pl-io")
    assert.is_nil(threads:find "pl%-regions")
  end)
end)

describe("linked regions #direct #threads", function()
  local folder, nodes

  after_each(regions.close)

  local function share_things(at)
    wait_for(at, CREATE, "OK")
    assert.are.equal("OK", ask(at, 'PUT Things {"P":"first"}'))
    cluster.wait_until("eu is added", function()
      local line = ask(at, "REGION ADD Things eu")
      assert.is_nil(line:find "^ERR ResourceNotFound", line)
      return line == "OK {}" or line:find "already exists", line
    end)
    wait_for("eu", 'GET Things {"P":"first"}', 'OK {"P":"first"}')
  end

  it("show lag and conflicts, and keep a region's name and --sync", function()
    folder, nodes = regions.open { us = { "--admin", "127.0.0.1:0" }, eu = {} }
    regions.start()
    share_things "us"
    regions.set_links("cut", "us")
    ask("us", 'PUT Things {"P":"both","By":"us"}')
    ask("us", 'DEL Things {"P":"first"}')
    ask("eu", 'PUT Things {"P":"both","By":"eu"}')
    local labels = '{table="Things",from="eu"}'
    cluster.wait_until("the lag grows", function()
      return admin.scrape(nodes.us)["perilune_region_lag_seconds" .. labels] > 0.2
    end)
    regions.set_links("up", "us")
    cluster.wait_until("the conflict is counted", function()
      local eu = cluster.ask("us", "STATS Things").regions.eu
      return eu.state == "active" and eu.conflicts == 1 and eu.received == 1 and eu.lag_ms == 0
    end)
    local samples = admin.scrape(nodes.us)
    assert.are.equal(1, samples["perilune_region_conflicts_total" .. labels])
    assert.are.equal(1, admin.sum(samples, "perilune_table_tombstones"))

    cluster.stop "us"
    for sentence, words in pairs {
      ["start it with --region us"] = {},
      ["need --sync always"] = { "--region", "us", "--sync", "never" },
    } do
      local said, code = cluster.words_of("--data", folder .. "/us", table.unpack(words))
      assert.are.equal(78, code, said)
      says(said, sentence)
    end
  end)

  it("take requests at a follower, pause on all nodes, and go on after the leader is killed #long", function()
    -- Each partition has a pull. Under ThreadSanitizer, 1,024 of them time out on a busy machine.
    local partitions = os.getenv "PL_QUICK" and "64" or "1024"
    folder, nodes = regions.open { us = { nodes = 3, "--partitions", "4" }, eu = { "--partitions", partitions } }
    regions.start()
    cluster.wait_until_safe "us"
    cluster.lead "us"
    share_things "us2"
    assert.are.equal("OK {}", ask("us3", "REGION PAUSE eu"))
    for _, name in ipairs { "us", "us2" } do says(ask(name, "REGION LIST"), '"paused":true') end
    assert.are.equal("OK {}", ask("us2", "REGION RESUME eu"))
    cluster.kill "us"
    assert.are.equal("OK", ask("eu", 'PUT Things {"P":"from eu"}'))
    wait_for("us2", 'PUT Things {"P":"from us"}', "OK")
    wait_for("us3", 'GET Things {"P":"from eu"}', "from eu")
    wait_for("eu", 'GET Things {"P":"from us"}', "from us")
  end)

  it("are reached through a spare, and a node with open pulls stops cleanly #long", function()
    folder, nodes = regions.open { us = { nodes = 4, "--ring", "--groups", "0" }, eu = {} }
    regions.start()
    local spare
    cluster.wait_until("one node has no replica", function()
      local now = cluster.ask("us", "RING")
      for _, name in ipairs { "us2", "us3", "us4" } do
        if #now.holders == 3 and not table.concat(now.holders, " "):find(name) then spare = name end
      end
      return spare and #now.nodes == 4 and not now.step, now.step
    end)
    for _, name in ipairs { "us", "us2", "us3", "us4" } do regions.redirect(name, nodes[spare].address) end
    regions.set_links("cut", "us")
    regions.set_links("up", "us")
    share_things(spare)
    assert.are.equal("OK", ask(spare, 'PUT Things {"P":"second"}'))
    wait_for("eu", "REGION VERIFY Things", '"items":2,"different":0')
    wait_for(spare, "REGION WAIT Things", '],"done":true')
    cluster.stop(spare)
  end)

  it("store nothing from a server with another name", function()
    folder, nodes = regions.open { us = {}, eu = {}, ap = {} }
    regions.start()
    regions.set_links("cut", "eu")
    regions.redirect("eu", nodes.ap.address)
    regions.set_links("up", "eu")
    wait_for("us", CREATE, "OK")
    wait_for("us", "REGION ADD Things eu", "is in the region ap")
    says(ask("ap", "DESCRIBE Things"), "ResourceNotFoundException")
  end)

  it("advise --region-ca for a certificate of an unknown authority", function()
    folder, nodes = regions.open { us = {}, eu = {} }
    assert.are.equal(0, select(2, server.execute("tests/certificates " .. folder)))
    regions.start("--tls-cert", folder .. "/server.pem", "--tls-key", folder .. "/server.key")
    cluster.wait_for("us", "pass its certificate with --region-ca")
  end)

  it("use TLS and a key that may only replicate, and report a wrong key or certificate", function()
    folder, nodes = regions.open { us = {}, eu = {} }
    assert.are.equal(0, select(2, server.execute("tests/certificates " .. folder)))
    local function write_keys(name, secret, permissions)
      assert(io.open(("%s/%s.keys"):format(folder, name), "w"))
        :write(("sync %s %s\n"):format(secret:rep(40), permissions)):close()
      server.execute(("chmod 600 %s/%s.keys"):format(folder, name))
      if nodes[name] then server.execute("kill -HUP " .. nodes[name].pid) end
    end
    local function start(name, certificate)
      local path = folder .. "/" .. certificate
      assert(regions.start_node(name, "--keys-file", ("%s/%s.keys"):format(folder, name), "--access-keys", "root:pw",
        "--region-user", "sync", "--region-ca", folder .. "/ca.pem",
        "--tls-cert", path .. ".pem", "--tls-key", path .. ".key"))
    end
    local function insist(name, request, text)
      local shell = "PERILUNE_ACCESS_KEYS=root:pw %s shell --connect %s --user root --tls-ca %s/ca.pem -c %s"
      cluster.wait_until(("%s answers %s with %s"):format(name, request, text), function()
        local said = server.execute(shell:format(server.program, nodes[name].address, folder, server.quote(request)))
        return said:find(text, 1, true), said
      end)
    end
    write_keys("us", "a", "replicate=Things")
    write_keys("eu", "a", "replicate=Other")
    start("us", "server")
    start("eu", "elsewhere")
    insist("us", CREATE, "OK")
    insist("us", 'PUT Things {"P":"first"}', "OK")
    insist("us", "REGION ADD Things eu", "its certificate is not trusted")
    cluster.stop "eu"
    nodes.eu = nil
    write_keys("eu", "b", "replicate=Other")
    start("eu", "server")
    insist("us", "REGION ADD Things eu", "it refuses the access key sync")
    write_keys("eu", "a", "replicate=Other")
    insist("us", "REGION ADD Things eu", "needs replicate on Things for this REGION request")
    write_keys("eu", "a", "replicate=Things")
    insist("us", "REGION ADD Things eu", "{}")
    insist("eu", 'GET Things {"P":"first"}', '{"P":"first"}')
    says(nodes.us:read_log(), "ADD Things eu")
    if os.getenv "PL_QUICK" then return end -- wrong proofs are answered with a growing delay

    write_keys("us", "c", "replicate=Things")
    insist("eu", "REGION LIST", "it refuses the access key sync")
    cluster.wait_for("eu", "it refuses the access key sync")
  end)
end)
