--- The steps of "Change the secret" in docs/operate/cluster-changes.md and of
-- docs/operate/staging.md, with the commands that those pages show.
local cluster = require "cluster"
local markdown = require "markdown"
local ring = require "ring"
local server = require "server"

local NAMES = { "n1", "n2", "n3" }
local MODULE = [[return { table = "Things", partition_key = "P:S",
  procedures = { answer = function() return 42 end } }]]

describe("an operator who follows the manual", function()
  local folder, nodes

  local function run(command)
    local said, code = server.execute(('cd %s && PATH="$PL_BUILD:$PATH" && { %s; }'):format(folder, command))
    assert.are.equal(0, code, said)
    return said
  end

  local function commands_of(block) return block.text:gmatch "%w+%$ ([^\n]*)" end

  before_each(function()
    folder, nodes = ring.open("--partitions", "4")
    run("perilune secret secret && mkdir lua && echo " .. server.quote(MODULE) .. " >lua/things.lua")
    for i, name in ipairs(NAMES) do
      ring.start(name, "--cluster-secret", folder .. "/secret", "--scripts", folder .. "/lua",
        table.unpack(i == 1 and { "--ring", "--bootstrap-expect", "1" } or {}))
    end
    cluster.wait_until_safe "n1"
  end)
  after_each(ring.close)

  it("changes the cluster secret while writes go on", function()
    run "cp -p secret leaked"
    local section = markdown.read "docs/operate/cluster-changes.md":match "\n## Change the secret\n.-\n## "
    for step, block in ipairs(markdown.blocks(section)) do
      for command in commands_of(block) do run(command) end
      for i, name in ipairs(NAMES) do
        cluster.stop(name)
        ring.must(NAMES[i % 3 + 1], ('PUT Things {"P":"%d %s"}'):format(step, name))
        ring.start(name)
        cluster.wait_until_safe(name)
      end
    end
    cluster.wait_for_items("n1", 9)
    assert.not_matches("another cluster secret", run "cat n?.log")
    cluster.spawn("n4", ("cd %s && exec %s serve --data n4 --listen 127.0.0.1:0 --http off --peer 127.0.0.1:0 " ..
      "--cluster-secret leaked --join %s"):format(folder, server.program, nodes.n1.peer))
    cluster.wait_for("n4", "another cluster secret")
  end)

  it("is told that a reload does not read a changed secret", function()
    local function reload(name)
      run("kill -HUP " .. nodes[name].pid)
      cluster.wait_for(name, "kept the cluster's Lua modules")
      return run(("cat %s.log"):format(name))
    end
    assert.not_matches("kept the old cluster secret", reload "n1")
    run "rm secret"
    assert.matches("kept the old cluster secret: cannot read", reload "n2")
    local secret = run "perilune secret secret >/dev/null && cat secret":match "%x+\n$":sub(1, -2)
    local log = reload "n3"
    assert.matches("kept the old cluster secret: [^\n]*only a restart reads it", log)
    assert.not_matches(secret, log)
  end)

  it("clones production into a separate database", function()
    ring.must("n1", 'PUT Things {"P":"shared"}')
    for command in commands_of(markdown.blocks(markdown.read "docs/operate/staging.md")[1]) do
      if command:find "^perilune serve" then
        nodes.staging = assert(server.start_by(('echo $$; cd %s && exec "$PL_BUILD"/%s --listen 127.0.0.1:0 ' ..
          "--http off 2>staging.log"):format(folder, command)))
      else
        run((command:gsub("10%.0%.0%.1:7890", nodes.n2.address)))
      end
    end
    assert.are_not.equal(cluster.ask("n1", "HELLO").database, cluster.ask("staging", "HELLO").database)
    cluster.says(ring.must("staging", "CALL answer"), "42")
    ring.must("staging", 'PUT Things {"P":"test"}')
    assert.are.equal(2, cluster.ask("staging", "COUNT Things").count)
    assert.are.equal(1, cluster.ask("n1", "COUNT Things CONSISTENT").count)
  end)
end)
