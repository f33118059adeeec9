--- A node whose files are damaged hands over the lead, and is rebuilt from the others.
local cluster = require "cluster"
local lfs = require "lfs"
local line_client = require "line_client"
local markdown = require "markdown"
local server = require "server"

local GET = 'GET Things {"P":"a"} CONSISTENT'

describe("a node with damaged files", function()
  local folder, nodes, programs

  local function number_of(name)
    return assert(markdown.read(("%s/%s/format"):format(folder, name)):match "\nnode (%d+)")
  end

  local function has_damaged_files(name)
    return lfs.attributes(("%s/%s/damaged/data/0.mdb"):format(folder, name)) ~= nil
  end

  -- Changes one bit of the item in all files under `part`.
  local function damage(part)
    local found = server.execute(("LC_ALL=C grep -rboaF precious %s/%s"):format(folder, part))
    assert.matches(":precious", found)
    for path, offset in found:gmatch "([^\n:]+):(%d+):" do
      local file <close> = assert(io.open(path, "r+b"))
      file:seek("set", tonumber(offset))
      file:write "q"
    end
  end

  local function put(filler)
    cluster.must(('PUT Things {"P":"a","V":"precious","F":"%s"}'):format(filler or ""))
  end

  -- After a clean stop the item is in the store, and its log entry is read from the journal.
  local function stop_with_item(name)
    cluster.wait_until(name .. " has applied the item", function()
      return cluster.ask(name, "CHECK").items == 1
    end)
    cluster.stop(name)
  end

  local function restart_as_leader(name)
    stop_with_item(name)
    cluster.start(name)
    cluster.lead(name)
  end

  local function wait_for_item(name)
    cluster.wait_until("the item is read through " .. name, function()
      local said = nodes[name]:shell("-c", GET)
      return said:find "precious", said
    end)
  end

  local function wait_for_rebuild(name, former)
    cluster.wait_for(name, "rebuilt this replica")
    cluster.wait_for_list(cluster.ALL_VOTE)
    assert.are_not.equal(former, number_of(name))
    assert.is_false(has_damaged_files(name))
    local report = cluster.ask(name, "CHECK")
    assert.are.same({ true, 1 }, { report.ok, report.items })
  end

  -- The places of the item's record in a node's store: its checksum, and the value up to the end of the text.
  local function records_of(name, text)
    local bytes, found, at = markdown.read(("%s/%s/data/0.mdb"):format(folder, name)), {}, 1
    while true do
      local _, last = bytes:find(text, at, true)
      if not last then return found, bytes end
      local window = bytes:sub(last - 63, last)
      found[#found + 1], at = last - 64 + window:match ".*()a%z\1", last
    end
  end

  -- As if the disk had lost a write: the node gets an earlier version of the item back, whose checksum is right.
  local function lose_write(name)
    local function store(text)
      cluster.must(('PUT Things {"P":"a","V":"%s"}'):format(text))
      cluster.wait_until_safe(name) -- until it is admitted, it stores nothing and forwards its reads
      cluster.wait_until(name .. " has the item", function()
        return nodes[name]:shell("-c", 'GET Things {"P":"a"}'):find(text)
      end)
      cluster.stop(name)
      return records_of(name, text)
    end
    local places, bytes = store "outdated"
    local record = bytes:sub(places[1], (select(2, bytes:find("outdated", places[1], true))))
    cluster.start(name)
    places = store "precious"
    assert.is_not_nil(places[1])
    local file = assert(io.open(("%s/%s/data/0.mdb"):format(folder, name), "r+b"))
    for _, place in ipairs(places) do
      file:seek("set", place - 1)
      file:write(record)
    end
    file:close()
    cluster.start(name)
  end

  local function found(program)
    programs = { n1 = program, n2 = program, n3 = program }
    folder, nodes = cluster.open(function(name, line)
      return "exec " .. server.quote(programs[name] or server.program) .. line:sub(#server.quote(server.program) + 1)
    end)
    cluster.start_three()
  end

  before_each(function() found() end)
  after_each(cluster.close)

  it("finds that in the background, although nobody reads the item #long", function()
    put()
    stop_with_item "n3"
    local former = number_of "n3"
    cluster.start("n3", { "--scrub-every-s", "1" })
    cluster.wait_for_list(cluster.ALL_VOTE)
    cluster.wait_until("n3 has scrubbed its replica, and calls the cluster sound", function()
      local stats = cluster.ask("n3", "STATS")
      return stats.uptime_ms > 3000 and stats.scrub_age_ms < stats.uptime_ms - 1000 and stats.any_node_may_stop
    end)
    cluster.stop "n2"
    cluster.wait_until("no node may stop", function() return cluster.ask("n3", "STATS").any_node_may_stop == false end)
    cluster.start "n2"
    damage "n3/data"
    wait_for_rebuild("n3", former)
    wait_for_item "n3"
  end)

  it("is reported if it only differs from one, and rebuilt by its own scrub once two agree #long", function()
    lose_write "n1"
    cluster.stop "n3"
    local report
    cluster.wait_until("two replicas are compared", function()
      report = cluster.ask("n2", "CHECK")
      return not report.ok and report.not_compared and report.not_compared[1] == "g0: n3 is missing"
    end)
    assert.matches("^g0: the replicas on n., n. differ, and no majority shows which is right$", report.faults[1])
    assert.is_false(cluster.ask("n1", "STATS").damaged or cluster.ask("n2", "STATS").damaged)

    cluster.start "n3"
    cluster.stop "n1"
    cluster.start("n1", { "--scrub-every-s", "1" })
    cluster.wait_until("n1 has scrubbed as the leader", function()
      nodes.n1:shell("-c", "NODE LEAD n1")
      return markdown.read(folder .. "/n1.log"):find "replicas differ: g0: the replica on n1 differs from two that"
    end)
    wait_for_rebuild("n1", "1")
    wait_for_item "n1"
  end)

  -- A slow machine only makes the scrub longer.
  it("scrubs large items no faster than small ones #long", function()
    local client <close> = line_client.connect(nodes.n1.address)
    local filler = ("x"):rep(400000)
    put()
    for n = 1, 50 do
      cluster.wait_until("the item is stored", function()
        return client:send('PUT Things {"P":"%d","F":"%s"}', n, filler):reply():find "^OK"
      end)
    end
    cluster.wait_until("n3 has all items", function() return cluster.ask("n3", "CHECK").items == 51 end)
    cluster.stop "n3"
    cluster.start("n3", { "--scrub-every-s", "1" })
    cluster.wait_until("20 MB take over 2 s, after a pause of 1 s", function()
      local stats = cluster.ask("n3", "STATS")
      return stats.scrub_age_ms > 2800 and stats.scrub_age_ms < stats.uptime_ms - 1000
    end)
  end)

  it("hands over, keeps its vote while that is needed, and is then rebuilt", function()
    put()
    restart_as_leader "n1"
    cluster.stop "n3"
    damage "n1/data"
    assert.is_false(cluster.ask("n1", "CHECK").ok)
    cluster.wait_for("n1", "this node is unhealthy")
    wait_for_item "n2"
    wait_for_item "n1"
    cluster.wait_for("n1", "the rebuild has to wait")
    put "again"
    assert.is_false(has_damaged_files "n1")
    cluster.start "n3"
    wait_for_rebuild("n1", "1")
  end)

  it("lets another leader send the entries that its journal has lost #long", function()
    cluster.stop "n3"
    put()
    restart_as_leader "n1"
    damage "n1/journal"
    cluster.start "n3"
    wait_for_rebuild("n1", "1")
    assert.are.equal(1, cluster.ask("n3", "CHECK").items)
  end)

  it("notices that its directory is deleted, and refuses clients if it cannot rejoin #long", function()
    for _, name in ipairs { "n2", "n3" } do
      server.remove(folder .. "/" .. name)
      cluster.wait_for(name, "were deleted or moved")
    end
    cluster.wait_until("puts stop", function()
      local said = nodes.n1:shell("-c", 'PUT Things {"P":"a"}')
      return said:find "StorageFull", said
    end)
    assert.are.equal(1, (select(2, nodes.n1:shell("-c", "NODE CHECK"))))
    cluster.kill "n2"
    cluster.kill "n3"
    cluster.wait_until("n1 steps down", function() return not cluster.ask("n1", "STATS").has_leader end)
    local http = cluster.free_address()
    local pipe = assert(io.popen(("echo $$; exec %s serve --data %s/n2 --name n2 --listen 127.0.0.1:0 --http %s " ..
      "--peer %s --bootstrap-expect 3 --join %s >>%s/n2.log 2>&1"):format(
      server.quote(server.program), folder, http, nodes.n2.peer, nodes.n1.peer, folder)))
    local pid = pipe:read "l"
    finally(function()
      server.execute("kill " .. pid)
      pipe:close()
    end)
    cluster.wait_for("n2", "waits to be taken in; n2, n3 are missing")
    cluster.says(server.execute(("curl -si --noproxy '*' --max-time 60 http://%s/"):format(http)), "HTTP/1.1 503")
  end)

  it("is rebuilt from nodes of the previous release #long #upgrade", function()
    local previous = os.getenv "PL_PREVIOUS"
    if not previous then return pending "PL_PREVIOUS is not set" end
    cluster.close()
    found(previous)
    programs.n1 = nil
    put()
    restart_as_leader "n1"
    damage "n1/data"
    assert.is_false(cluster.ask("n1", "CHECK").ok)
    wait_for_rebuild("n1", "1")
  end)

  it("is rebuilt at its start only if the others answer, and keeps its files through a kill #long", function()
    local former = number_of "n2"
    put()
    stop_with_item "n2"
    damage "n2/journal"
    cluster.stop "n3"
    local said, code = cluster.words_of("--data", folder .. "/n2", "--peer", nodes.n2.peer)
    assert.are.equal(1, code, said)
    cluster.says(said, "n3 is missing. Keep this directory")
    assert.are.equal(former, number_of "n2")

    cluster.start "n3"
    cluster.must 'CREATE Bulk {"partition_key":"N:N"}'
    for n = 1, 24 do cluster.must(('PUT Bulk {"N":%d,"F":"%s"}'):format(n, ("x"):rep(100000))) end
    cluster.start("n2", { "--copy-bytes-per-second", "65536" })
    cluster.says(nodes.n2:shell("-c", "COUNT Bulk"), '"count":24,') -- another node answers
    cluster.kill "n2"
    assert.is_true(has_damaged_files "n2")
    cluster.must "DROP Bulk"
    cluster.start "n2"
    wait_for_rebuild("n2", former)
  end)
end)
