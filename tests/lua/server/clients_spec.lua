--- The shell and the transfer commands, when a server is silent, slow, a follower, or another database.
local check = require "client.check"
local cluster = require "cluster"
local perilune = require "perilune"
local polling = require "polling"
local server = require "server"
local stand_in = require "stand_in"
local wire = require "wire"
local workbench = require "workbench"

local CREATE = 'CREATE Notes {"partition_key":"Id:N","stream":"keys_only"}'

-- `job NAME COMMAND...` runs in the background, with NAME.pid, and its output and exit status in the file NAME.
local JOBS = [[
await() { until grep -qs -e "$1" "$2"; do sleep 0.1; done; }
pause() { kill -STOP $1; while grep -qv ') T ' /proc/$1/task/*/stat; do sleep 0.1; done; }
job() { { sh -c 'echo $$ >$0.pid; exec "$@"' "$@"; echo "status $?"; } <&0 >"$1" 2>&1 & }
]]

local at

local function job_says(name, status, text)
  cluster.says(at:read(name), text)
  cluster.says(at:read(name), "status " .. status .. "\n")
end

describe("a client", function()
  local other

  before_each(function()
    at = workbench.open()
    at:ask(CREATE)
  end)

  after_each(function()
    server.execute("kill -CONT " .. at.server.pid)
    if other then other:close() end
    other = nil
    at:close()
  end)

  it("learns an identity that survives a restart", function()
    local hello = at:ask "HELLO"
    assert.are.equal(32, #hello:match '"protocol":1,"database":"(%x+)"')
    at:serve "data"
    assert.are.equal(hello, at:ask "HELLO")
  end)

  it("gets heartbeats only after HELLO 2", function()
    local function follow(version)
      local from, to = wire.connect(at.server.address)
      to:write("HELLO ", version, "\nTAIL Notes\n"):flush()
      repeat until from:read "l":find "^ROW"
      return from, to
    end
    local from_1, to_1 = follow(1)
    local from_2, to_2 = follow(2)
    assert.are.same({ "", "" }, { from_2:read("l", "l") })
    to_1:close()
    cluster.says(from_1:read "l", "END ")
    for _, file in ipairs { from_1, from_2, to_2 } do file:close() end
  end)

  it("does not go on to another database", function()
    other = workbench.open()
    other:ask(CREATE)
    at:write_rows("rows", 3000, ("v"):rep(100))
    at:run(JOBS .. ([[
      both=%s,%s
      job shell perilune shell --connect $both < <(echo PING; await . gone; echo 'PUT Notes {"Id":0}')
      job tail perilune shell --connect $both -c 'TAIL Notes FROM oldest'
      job import perilune import --connect $both Notes < <(cat rows; await . gone; cat rows)
      await OK shell; await insert tail
      kill -KILL %d; await status tail; echo yes >gone; wait
    ]]):format(at.server.address, other.server.address, at.server.pid))
    at:kill()
    for _, name in ipairs { "shell", "tail", "import" } do job_says(name, 1, "serves another database") end
    assert.are.equal("", other:items "Notes")
  end)

  it("does not go on to a copy of its server #direct", function()
    other = workbench.open()
    at:stop()
    at:run(("cp -r data %s/copy"):format(other.folder))
    at:serve "data"
    other:serve "copy"
    local db <close> = assert(perilune.connect { at.server.address, other.server.address, timeout_ms = 120000,
      silence_ms = 120000 })
    at:run(JOBS .. ([[
      job shell perilune shell --connect %s,%s < <(echo PING; await . gone; echo 'PUT Notes {"Id":0}')
      await OK shell
      kill -KILL %d; while perilune shell $AT -c PING; do sleep 0.1; done; echo yes >gone; wait
    ]]):format(at.server.address, other.server.address, at.server.pid))
    at:kill()
    job_says("shell", 1, "serves another copy of the database")
    check.fails("WrongDatabaseException", "another copy of the database",
      db:get("Notes", { Id = 1 }, { on_failure = "RETURN" }))
    check.fails("WrongDatabaseException", "another copy of the database", db:put("Notes", { Id = 1 }))
    assert.are.equal("", other:items "Notes")
  end)

  it("does not take an operator's refused request to another database", function()
    local commands = { "ring pause", "ring wait", "node list", "node wait", "region pause eu", "region wait Notes" }
    local address, pipe = stand_in([[
for request in requests:
    replies.write(b'OK {"database":"00"}\n' if request.startswith(b"HELLO") else b"ERR ServiceUnavailable no\n")]],
      #commands)
    for _, command in ipairs(commands) do
      assert.matches("^perilune %l+: %S+ serves another database %(%x+%) than this command began with %(00%)\n$",
        at:expect(1, ("perilune %s --connect %s,%s"):format(command, address, at.server.address)))
    end
    pipe:close()
  end)

  for kind, hello in pairs { new = 'OK {"database":"00"}', older = "ERR ValidationException only version 1" } do
    it("does not follow a redirect to another database, from a node that is " .. kind, function()
      at:ask 'PUT Notes {"Id":1}'
      local address, pipe = stand_in(([[
listening.close()
for request in requests:
    replies.write({b"HELLO": b'%s', b"NODES": b'OK [{"node":"n2"},{"node":"n1"}]',
                   b"BACKUP": b"ERR NotLeaderException %s leads"}[request.split()[0] ] + b"\n")]])
        :format(hello, at.server.address))
      at:fails("perilune export Notes >rows --connect " .. address, "leads")
      pipe:close()
      assert.are.equal("", at:read "rows")
    end)
  end

  it("says in a plain sentence that nobody leads", function()
    local address, pipe = stand_in [[
listening.close()
for request in requests:
    replies.write(b"OK {}\n" if request.startswith(b"HELLO") else b"ERR NotLeaderException - nobody leads\n")]]
    assert.are.equal("perilune backup: nobody leads\n", at:expect(1, "perilune backup saved --connect " .. address))
    pipe:close()
  end)

  it("does not repeat a secret that was given in the wrong place", function()
    local secret = ("a1b2"):rep(10)
    for _, command in ipairs { "", "shell --user ops", "node wait", "ring", "ring wait" } do
      local said = at:expect(2, ("perilune %s %s"):format(command, secret))
      assert.is_nil(said:find(secret, 1, true), said)
    end
    at:fails("setsid perilune shell $AT -c PING --user " .. secret, "the secret of *** is")
  end)

  it("takes a flag's value after an equals sign", function()
    at:run("perilune shell $AT --file=<(echo TABLES) -c 'SCAN Notes FILTER Id=1'", '"table":"Notes"')
    at:fails("perilune node lead nobody $AT", "ERR ")
    at:run("perilune ring $AT --json", '"partitions"')
    at:expect(2, "perilune node wait $AT --timeout=soon", "seconds after --timeout, found soon")
    at:expect(2, "perilune shell $AT --stop-on-error=no", "found --stop-on-error=no")
    at:expect(2, "perilune shell --connected=yes", "found --connected=yes")
    at:expect(2, "perilune shell --connect", "a value is missing after --connect")
  end)

  -- After the pause, a node of a ring takes the others for missing until it hears from them.
  it("gives up on a paused server, ends on a signal, and keeps waiting for a live one #long #one_node", function()
    other = workbench.open()
    other:ask(CREATE)
    -- A file is sent without a greeting, so that shell depends on PINGs, as with an older server.
    at:write("statements", "TAIL Notes\n")
    at:run(JOBS .. ([[
      paused=%s live=%s
      job heartbeats perilune shell --connect $live -c 'TAIL Notes'
      job pings perilune shell --connect $live --file statements
      job tail perilune shell --connect $paused -c 'TAIL Notes'
      job file perilune shell --connect $paused --file statements
      job ctrl-c perilune shell --connect $paused -c 'TAIL Notes'
      job put perilune shell --connect $paused < <(echo PING; await . gone; echo 'PUT Notes {"Id":1}')
      for name in heartbeats pings tail file ctrl-c put; do await . $name; done
      pause %d; echo yes >gone
      job backup perilune backup $AT saved
      job export perilune export $AT Notes
      job import perilune import $AT Notes <<<'{"Id":2}'
      job wait perilune node wait --timeout 1 --connect $paused
      job term perilune backup $AT unsaved
      await . term.pid; until ls -l /proc/$(<term.pid)/fd | grep -q socket; do sleep 0.1; done
      kill -TERM $(<term.pid); kill -INT $(<ctrl-c.pid)
      for name in tail file put backup export import; do await status $name; done
      perilune shell --connect $live -c 'PUT Notes {"Id":3}'
      for name in heartbeats pings; do await 'insert\|status' $name; kill -INT $(<$name.pid); done; wait
    ]]):format(at.server.address, other.server.address, at.server.pid))
    for _, name in ipairs { "tail", "file", "backup", "export", "import" } do job_says(name, 1, "does not answer") end
    for _, name in ipairs { "term", "ctrl-c" } do job_says(name, 1, "interrupted") end
    for _, name in ipairs { "heartbeats", "pings" } do job_says(name, 0, '"Id":3') end
    job_says("wait", 1, "timed out after 1 s: no answer from " .. at.server.address)
    job_says("put", 1, "may or may not have happened")
    server.execute("kill -CONT " .. at.server.pid)
    for _ in polling() do -- a spare must hear from its leader again
      if select(2, at.server:shell("-c", "COUNT Notes CONSISTENT")) == 0 then break end
    end
    at:ask 'PUT Notes {"Id":4}'
    assert.are.equal('{"Id":4}', at:items "Notes") -- the abandoned PUT does not run late
  end)
end)

describe("a client of a cluster #long #direct", function()
  local nodes

  before_each(function()
    nodes = select(2, cluster.open())
    at = workbench.open()
    cluster.start_three()
    cluster.must(CREATE)
    cluster.lead "n1"
  end)

  after_each(function()
    server.execute("kill -CONT " .. nodes.n3.pid)
    cluster.close()
    at:close()
  end)

  it("gets a backup with all acknowledged writes from a follower that was behind, and none without a leader", function()
    local from, to = wire.connect(nodes.n3.address)
    local function manifest()
      local first = from:read "l"
      local line = first
      while line:find "^ROW" do line = from:read "l" end
      return first
    end
    at:write_rows("rows", 3000, ("v"):rep(1000))
    at:run(JOBS .. ("pause %d; perilune import --connect %s Notes rows"):format(nodes.n3.pid, nodes.n1.address))
    local said
    cluster.wait_until("the follower catches up", function()
      to:write "BACKUP Notes\n":flush()
      server.execute("kill -CONT " .. nodes.n3.pid)
      said = manifest()
      return not said:find "^ERR NotLeaderException", said
    end)
    cluster.says(said, '"items":3000,')
    at:run(("perilune backup --connect %s saved && perilune restore saved new"):format(nodes.n3.address), "3000 items")
    for _, name in ipairs { "n2", "n1" } do cluster.kill(name) end
    to:write "BACKUP\n":close()
    cluster.says(manifest(), "ERR NotLeaderException")
    from:close()
  end)

  it("keeps a TAIL through an election, and moves or fails it at a node that stays cut off", function()
    local function put(id) cluster.must(('PUT Notes {"Id":%d}'):format(id)) end
    at:write("statements", "TAIL Notes\n")
    at:run(JOBS .. ([[
      n3=%s
      job alone perilune shell --connect $n3 -c 'TAIL Notes'
      job file perilune shell --connect $n3 --file statements
      job nowhere perilune shell --connect $n3,$n3 -c 'TAIL Notes'
      job moves perilune shell --connect $n3,%s -c 'TAIL Notes'
      for name in alone file nowhere moves; do await . $name; done
    ]]):format(nodes.n3.address, nodes.n2.address))
    cluster.kill "n1"
    cluster.lead "n2"
    put(1)
    at:run(JOBS .. [[for name in alone file nowhere moves; do await 'insert\|status' $name; done]])
    -- n1 and n2 come back with a secret that n3 lacks. Until they have, one shell is held.
    at:run "kill -STOP $(<moves.pid); umask 077; printf %064d 1 >secret"
    local _ <close> = setmetatable({}, { __close = function() at:run "kill -CONT $(<moves.pid) || true" end })
    cluster.kill "n2"
    for _, name in ipairs { "n1", "n2" } do
      cluster.start(name, { "--listen", nodes[name].address, "--cluster-secret", at.folder .. "/secret" })
    end
    put(2)
    at:run(JOBS .. [[
      kill -CONT $(<moves.pid); await '"Id":2}\|status' moves; kill -INT $(<moves.pid)
      for name in alone file nowhere moves; do await status $name; done
    ]])
    for _, name in ipairs { "alone", "file", "nowhere" } do
      job_says(name, 1, '"Id":1}')
      job_says(name, 1, "ServiceUnavailable this node is cut off from its cluster")
    end
    job_says("moves", 0, '"Id":2}')
    assert.are.equal("2\n", at:run "grep -c insert moves")
  end)

  it("leaves a paused node, and a TAIL has every record once", function()
    at:write_rows("rows", 4000, ("v"):rep(100))
    at:run(JOBS .. ([[
      all=%s,%s,%s
      job tail perilune shell --connect $all -c 'TAIL Notes FROM oldest'
      job shell perilune shell --connect $all < <(echo PING; await . gone; echo PING; echo TABLES)
      job import perilune import --connect $all Notes < <(head -n 3000 rows; await . gone; tail -n 1000 rows)
      await OK shell; await insert tail
      pause %d; echo yes >gone
      job backup perilune backup --connect $all saved
      for name in shell import backup; do await status $name; done
      kill -TERM %d; kill -CONT %d
      until grep -q status tail || [ $(grep -c insert tail) -ge 4000 ]; do sleep 0.1; done
    ]]):format(nodes.n3.address, nodes.n2.address, nodes.n1.address, nodes.n3.pid, nodes.n2.pid, nodes.n3.pid))
    cluster.wait_for_end "n2"
    cluster.must 'PUT Notes {"Id":0}'
    at:run(JOBS .. [[await '"Id":0}\|status' tail; kill -INT $(<tail.pid); await status tail]])
    job_says("shell", 1, '"table":"Notes"')
    job_says("import", 0, "imported 4000 items")
    job_says("backup", 0, "backed up")
    job_says("tail", 0, '"Id":0}')
    assert.are.equal("4001\n4001\n", at:run "grep -c insert tail; grep insert tail | sort -u | wc -l")
  end)
end)

describe("a cluster that is partly upgraded #long #direct #upgrade", function()
  local previous = os.getenv "PL_PREVIOUS"
  if os.getenv "PERILUNE_IO_URING" then return end -- the previous release refuses that setting
  if not previous then return pending "needs the previous release in PL_PREVIOUS" end
  local nodes

  before_each(function()
    nodes = select(2, cluster.open(function(name, line)
      return "exec " .. (name == "n3" and line or line:gsub("^%b''", server.quote(previous)))
    end))
    at = workbench.open()
  end)

  after_each(function()
    cluster.close()
    at:close()
  end)

  it("exports through every node to old and new clients, whichever release leads", function()
    cluster.start_three()
    cluster.must 'PUT Things {"P":"kept"}'
    for _, leader in ipairs { "n1", "n3" } do
      cluster.lead(leader)
      for _, node in pairs(nodes) do
        for _, program in ipairs { server.program, previous } do
          at:run(("%s export --connect %s Things"):format(server.quote(program), node.address), '{"P":"kept"}')
        end
      end
    end
  end)
end)
