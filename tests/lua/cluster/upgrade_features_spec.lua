--- Features above bit 31, against the last release that knows only 32. PL_PREVIOUS_RING is the path of its server.
local archive = require "archive"
local cluster = require "cluster"
local release = require "release"
local ring = require "ring"
local server = require "server"
local workbench = require "workbench"

local PREVIOUS = os.getenv "PL_PREVIOUS_RING"
if not PREVIOUS or release.version_of(PREVIOUS) ~= "0.3.0" then
  return pending "it needs 0.3.0 in PL_PREVIOUS_RING #long"
end

--- Save a module in the folder. With `uses_feature`, it has a field of definitions-3.
local function write_module(folder, uses_feature)
  local file <close> = assert(io.open(folder .. "/hooked.lua", "w"))
  file:write(([[return { table = "Hooked", partition_key = "P:S", stream = "new_image",
    triggers = { mail = { lambda = "http://127.0.0.1:1/", paused = true, %s } } }]])
    :format(uses_feature and "wait_for_handler = true" or ""))
end

describe("0.3.0 #long #direct", function()
  local at, store, scripts

  before_each(function()
    scripts = server.new_folder()
    write_module(scripts, false)
    at = workbench.open("--scripts", scripts)
    store = archive.open(at.folder)
    at:ask 'CREATE Things {"partition_key":"Id:N"}'
    at:ask 'PUT Things {"Id":1}'
  end)

  after_each(function()
    store:close()
    at:close()
    server.remove(scripts)
  end)

  local function previous(words) return server.quote(PREVIOUS) .. " " .. words end

  --- The command must fail with the message, and change no file of the folder but `lock`, which has its pid.
  local function refuses(words, message, folder)
    local function contents()
      return at:run(("find %s -type f ! -name lock | sort | xargs sha256sum"):format(folder))
    end
    local before = contents()
    at:fails(previous(words), message)
    assert.are.equal(before, contents())
  end

  it("opens a directory and a backup until they have definitions-3, and then leaves them untouched", function()
    at:run("perilune backup $AT before && " .. previous "restore before old", "restored 1 item")
    at:kill()
    at:run(previous "check data")
    write_module(scripts, true)
    at:serve("data", "--scripts", scripts)
    at:run "perilune backup $AT after"
    at:kill()

    local in_directory = "lists the feature definitions-3, which this version of Perilune does not have"
    refuses("check data", in_directory, "data")
    refuses("serve --listen 127.0.0.1:0 --http off --data data", in_directory, "data")
    refuses("restore after by-old", "the backup uses the feature definitions-3, which this version does not", "after")
    at:run "test ! -e by-old && perilune restore after new"
    refuses("check new", in_directory, "new")
    at:serve("new", "--scripts", scripts)
    assert.matches('"wait_for_handler":true', at:ask "DESCRIBE Hooked")
  end)

  it("takes a catalog with definitions-3 for newer, not for damaged, if the file `format` lacks the feature", function()
    at:run "cp data/format old.format"
    for _, uses_feature in ipairs { true, false } do -- Afterwards only the records of the features are new to 0.3.0.
      write_module(scripts, uses_feature)
      at:ask "RELOAD"
    end
    at:stop()
    at:run "cp old.format data/format" -- as on a follower that has crashed before it recorded the feature
    at:fails(previous "serve --listen 127.0.0.1:0 --http off --data data", "has a format this version cannot read")
    at:serve("data", "--scripts", scripts)
    at:run("cat data/format", "feature definitions-3")
  end)

  it("archives beyond definitions-3, and restores only the times before it", function()
    store.archiver = PREVIOUS
    local archiver = store:start(at.server.address)
    store:wait_for_log "archived a base"
    at:ask 'PUT Things {"Id":2}'
    local before_ms = archive.now_ms() + 2
    at:run "sleep 0.01"
    at:ask 'PUT Things {"Id":3}'
    store:wait_for_time(before_ms) -- So the commit that has this time does not have the feature.
    write_module(scripts, true)
    at:ask "RELOAD"
    at:ask 'PUT Things {"Id":4}'
    store:stop(archiver)
    assert.are.same({ 1, 1 }, { #store:timelines(), store:timelines()[1].bases })

    local restore = "restore " .. store.words
    at:run(previous(("%s early --at %s"):format(restore, archive.format_time(before_ms))), "restored 2 items")
    refuses(restore .. " late", "a newer release has made this archive", "archive")
    at:run "test ! -e late"
    store:run("restore", "late", "restored 4 items")
    at:run("cat late/format", "feature definitions-3")
  end)
end)

describe("a ring of 0.3.0 with two groups #long #direct", function()
  after_each(ring.close)

  it("upgrades and goes back under load, and enables definitions-3 only when all nodes have it", function()
    local scripts, old_pid = server.new_folder(), nil
    finally(function()
      if old_pid then server.execute("kill -KILL " .. old_pid) end
      server.remove(scripts)
    end)
    local folder, nodes = ring.open("--partitions", "8", "--scripts", scripts)
    local names = { "n1", "n2", "n3", "n4" }

    --- Every second node is killed instead of stopped.
    local function restart(i, program)
      local name = names[i]
      ring.start_writers(names[i % #names + 1])
      if i % 2 == 0 then cluster.kill(name) else cluster.stop(name) end
      ring.programs[name] = program
      ring.start(name)
      cluster.wait_until_safe(name)
      ring.stop_writers(true)
    end

    local function has_feature(name)
      return server.execute(("cat %s/%s/format"):format(folder, name)):find("\nfeature definitions-3\n", 1, true)
    end

    for _, name in ipairs(names) do ring.programs[name] = PREVIOUS end
    ring.start("n1", "--ring", "--bootstrap-expect", "1", "--groups", "1")
    for i = 2, #names do ring.start(names[i]) end
    assert.is_true(#ring.wait_for_balance("n1", #names).groups > 1)
    ring.must("n1", 'CREATE Things {"partition_key":"P:S"}')

    for i = 1, #names do restart(i) end
    for i = 1, #names do restart(i, PREVIOUS) end
    for i = 1, #names - 1 do restart(i) end
    write_module(scripts, true)
    cluster.wait_until("the feature is refused", function()
      local said, code = nodes.n1:shell("-c", "RELOAD")
      assert(code ~= 0, "the feature was enabled")
      return said:find "the feature definitions%-3 cannot be enabled while node n4 runs an older release", said
    end)
    for _, name in ipairs(names) do assert.is_nil(has_feature(name)) end

    restart(#names)
    ring.must("n1", "RELOAD")
    for _, name in ipairs(names) do
      cluster.wait_until(name .. " records the feature", function() return has_feature(name) end)
    end
    ring.expect_items(function(request) return ring.must("n1", request) end)
    cluster.says(ring.must("n1", "CHECK"), '"ok":true')

    old_pid = server.execute(("cd %s && { %s serve --listen 127.0.0.1:0 --http off --peer 127.0.0.1:0 --data old " ..
      "--join %s >old.log 2>&1 & echo $!; }"):format(folder, server.quote(PREVIOUS), nodes.n2.peer))
    cluster.wait_for("old", "the cluster uses the feature definitions-3, which node old does not have")
  end)
end)
