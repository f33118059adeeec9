--- What systemd and container runtimes expect of a server and a cache.
local cluster = require "cluster"
local eventually = require "eventually"
local server = require "server"
local unix = require "socket.unix"

describe("under a platform #long #direct", function()
  local folder, nodes
  local SERVE = server.program .. " serve --data data --listen 127.0.0.1:0 --http off "

  before_each(function() folder, nodes = cluster.open() end)
  after_each(cluster.close)

  local function sh(line)
    local said, code = server.execute(("cd %s && P=%s && %s"):format(folder, server.program, line))
    assert.are.equal(0, code, said)
    return said
  end

  local function spawn(name, line) cluster.spawn(name, ("cd %s; exec %s"):format(folder, line)) end

  local function needs_namespaces()
    if select(2, server.execute "unshare --pid --mount --fork true") ~= 0 then pending "no namespaces" end
  end

  it("settings take true and false", function()
    nodes.one = assert(server.start(folder .. "/one.log", "--in-memory", "true", "--watch", "false", "--peer", "false",
      "--eval", "false"))
    assert.are.equal(1, select(2, nodes.one:shell("-c", 'EVAL "return 1"')))
    cluster.says(cluster.words_of("--rejoin=true", "--peer", "127.0.0.1:0"), "rejoin: give the addresses")
    cluster.says(cluster.words_of "--voters=true", "expected 1|3")
  end)

  it("a server, a waiting node and a cache notify systemd, and a failed start does not", function()
    local socket = assert(unix.dgram())
    finally(function() socket:close() end)
    assert(socket:bind(folder .. "/notify"))
    local env, nobody = ("env NOTIFY_SOCKET=%s/notify "):format(folder), cluster.free_address()
    sh("! " .. env .. SERVE .. "--scripts missing")
    socket:settimeout(0)
    assert.is_nil((socket:receive()))
    socket:settimeout(60)
    spawn("one", env .. SERVE)
    assert.are.equal("READY=1\nSTATUS=running", socket:receive())
    spawn("cache", env .. server.program .. " cache --listen 127.0.0.1:0 --http off --origin http://" .. nobody)
    assert.are.equal("READY=1\nSTATUS=running", socket:receive())
    spawn("node", env .. SERVE .. "--data node --peer 127.0.0.1:0 --join " .. nobody)
    cluster.says(socket:receive(), "READY=1\nSTATUS=waits for " .. nobody)
  end)

  it("SIGTERM ends process 1 during its start", function()
    needs_namespaces()
    sh "mkfifo config"
    spawn("one", "unshare --pid --fork --kill-child " .. SERVE .. "--config config")
    sh(("timeout 60 sh -c 'exec 3>config; kill $(cat /proc/%d/task/*/children)'"):format(nodes.one.pid))
    assert.are.equal(143, cluster.wait_for_end "one")
  end)

  it("the I/O threads follow the CPU limit", function()
    needs_namespaces()
    spawn("one", "unshare --mount sh -c 'mount -t tmpfs none /sys/fs/cgroup && mkdir /sys/fs/cgroup/cpu && \z
      echo 100000 100000 | tee /sys/fs/cgroup/cpu/cpu.max >/sys/fs/cgroup/cpu.max && exec " .. SERVE .. "'")
    cluster.wait_for("one", "ready in")
    eventually("there is one I/O thread", function()
      return server.execute(("cat /proc/%d/task/*/comm | grep -c pl-io"):format(nodes.one.pid)) == "1\n"
    end)
  end)

  it("root reads its own secret if only another group can too", function()
    if sh "id -u" ~= "0\n" then pending "this is about root" end
    local serve = SERVE .. "--peer 127.0.0.1:0 --cluster-secret secret --bootstrap-expect 1"
    cluster.says(sh("$P secret secret && chown 0:2000 secret && chmod 660 secret && ! " .. serve), "chmod 600")
    sh "chmod 640 secret"
    spawn("one", serve)
    cluster.wait_for("one", "ready in")
  end)

  for _, command in ipairs { "serve --data data", "cache --origin http://" .. cluster.free_address() } do
    it(command:match "%a+" .. " --watch-secrets follows its files, and survives bad ones", function()
      local address = cluster.free_address()
      local function issue(name)
        sh(("mkdir %s && cd %s && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=%s \z
          -addext subjectAltName=IP:127.0.0.1 -keyout key -out chain && $P key new %s 'read=*' --keys-file keys")
          :format(name, name, name, name))
      end
      local function mount(name) sh(("ln -s %s next && mv -T next now"):format(name)) end
      local function connects(authority, user)
        local said, code = server.execute(("cd %s && PERILUNE_KEYS_FILE=%s/keys %s shell --connect %s --user %s \z
          --tls-ca %s/chain -c PING"):format(folder, user, server.program, address, user, authority))
        return code == 0, said
      end
      issue "old"
      issue "new"
      mount "old"
      spawn("one", ("%s %s --listen %s --http off --tls-cert now/chain --tls-key now/key --keys-file now/keys \z
        --watch-secrets"):format(server.program, command, address))
      cluster.wait_until("the old files work", function() return connects("old", "old") end)
      mount "missing"
      cluster.wait_for("one", "kept the old TLS certificate")
      cluster.wait_for("one", "kept the old access keys")
      assert(connects("old", "old"))
      mount "new"
      cluster.wait_until("the new files work", function() return connects("new", "new") end)
      assert.is_false((connects("new", "old")))
    end)
  end
end)
