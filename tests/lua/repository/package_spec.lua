--- The Debian package, installed on a copy of this machine, of which nothing stays.
local mount = require "mount"
local server = require "server"

local build = server.program:match("^(.*)/")

local folder, machine, running

--- What the command line prints; it must succeed.
local function run(line)
  local said, code = server.execute(("cd %s && %s"):format(server.quote(folder), line))
  assert.are.equal(0, code, line .. ": " .. said)
  return said
end

local function on_machine(line)
  return run(machine:command(("chroot %s sh -c %s"):format(machine.path, server.quote(line))))
end

-- Triggers, such as the index of all manuals, are other packages' work.
local function dpkg(words)
  return on_machine(("cd %s && dpkg --no-triggers --force-unsafe-io %s"):format(folder, words))
end

local function unit_line(name)
  return on_machine("cat /usr/lib/systemd/system/perilune.service"):match("\n" .. name .. "=([^\n]+)\n")
end

--- The service, started as its unit says, but on a free port.
local function start()
  local line = "echo $$; exec chroot --userspec=%s: %s %s --listen 127.0.0.1:0 --http off 2>>%s/log"
  running = server.start_by(machine:command(line:format(unit_line "User", machine.path, unit_line "ExecStart", folder)))
  assert(running, "the service does not start: " .. run "cat log")
end

local function ask(...)
  start()
  local said = running:shell(...)
  assert.are.equal(0, running:stop())
  return said
end

local function it_on_machine(name, test)
  it(name, function()
    local why
    machine, why = mount.new("machine", 1000)
    if not machine then pending(why) end
    test()
  end)
end

-- Host number $N, with its own name, /etc/perilune and /var/lib. The hosts share a loopback interface.
local HOST = [[
echo db$N >/proc/sys/kernel/hostname
mkdir lib$N && cp -a /var/lib/perilune lib$N && mount --bind lib$N /var/lib
cp -a /etc/perilune etc$N && mount --bind etc$N /etc/perilune
systemctl() {
  [ $1 = start ] || return 0
  install -d -o perilune -g perilune /var/lib/perilune # as StateDirectory= does
  $SERVICE --peer 127.0.0.$N:7891 --listen 127.0.0.$N:7890 --http off &
}
eval "$RECIPE"]]

local THREE_HOSTS = [[
ip link set lo up
printf '127.0.0.%d db%d\n' 1 1 2 2 3 3 >/etc/hosts
for n in 3 1 2; do N=$n unshare --uts --mount sh -ec "$HOST"; done
perilune node wait --timeout 200
until perilune node list | grep -B 3 'any one node may fail'; do sleep 0.2; done]]

describe("the Debian package #long", function()
  setup(function()
    folder = server.new_folder()
    run(("cpack --config %s/CPackConfig.cmake -B packed && mv packed/*.deb new.deb"):format(build))
    run "dpkg-deb -R new.deb old && sed -i 's/^Version:.*/Version: 0.0.1/' old/DEBIAN/control && dpkg-deb -Znone -b old"
  end)

  teardown(function() server.remove(folder) end)

  after_each(function()
    if running and not running.stopped then running:stop() end
    if machine then machine:remove() end
    machine, running = nil, nil
  end)

  it("names the libraries that it needs", function()
    local needs = run "dpkg-deb -f new.deb Depends"
    for _, library in ipairs { "libuv1", "liburing2", "liblmdb0", "liblua5.4-0", "libnettle8", "libssl3" } do
      assert.is_truthy(needs:find(library, 1, true), needs)
    end
  end)

  it("has hardened programs, which look for no library in the compiler's folder", function()
    for _, path in ipairs { "old/usr/bin/perilune", "$(find old -name perilune.so)" } do
      local said = run("readelf --wide --dynamic --dyn-syms " .. path)
      for _, sign in ipairs { "BIND_NOW", "__stack_chk_fail", "__snprintf_chk" } do assert.matches(sign, said) end
      assert.is_nil(said:match "%(R%a*PATH%)[^\n]*")
    end
  end)

  -- As into the image of the Containerfile.
  it("brings no build tools to a system that has nothing", function()
    if run "apt-cache madison libuv1" == "" then pending("apt has no lists of packages: apt-get update") end
    local said = run "apt-get install --simulate --no-install-recommends -o Dir::State::status=/dev/null ./new.deb"
    local brought = {}
    for name in said:gmatch "\nInst (%S+)" do brought[name] = true end
    assert.is_true(brought["perilune"] and brought["libc6"], said)
    for _, tool in ipairs { "gcc", "binutils", "cmake", "make", "ninja-build", "pkg-config", "pkgconf", "libc6-dev" } do
      assert.is_nil(brought[tool], tool)
    end
  end)

  it_on_machine("makes a user, a data directory, and settings that others cannot read", function()
    dpkg "--install new.deb"
    assert.are.equal("perilune:perilune 750\nroot:perilune 640\n",
      on_machine "stat -c '%U:%G %a' /var/lib/perilune /etc/perilune/perilune.conf")
    assert.are.equal('{"count":0}\n', ask("-c", "TABLES"))
  end)

  it_on_machine("finds a word by its stem", function()
    dpkg "--install new.deb"
    assert.is_truthy(run("dpkg-deb -f new.deb Depends"):find("libstemmer0d", 1, true))
    local found = ask(
      "-c", 'CREATE Notes {"partition_key":"Id:N","indexes":{"ByText":{"text":["Body"],"language":"english"}}}',
      "-c", 'PUT Notes {"Id":1,"Body":"running"}', "-c", 'SEARCH Notes/ByText "runs"')
    assert.is_truthy(found:find('"Body":"running"', 1, true), found)
  end)

  it_on_machine("reloads its modules as the unit says, with the programs that every Debian has", function()
    dpkg "--install new.deb"
    on_machine "rm -f /bin/kill /usr/bin/kill"
    start()
    on_machine "cp /usr/share/doc/perilune/examples/chat/users.lua /etc/perilune/tables"
    -- env looks for a program, as systemd does.
    on_machine(("export MAINPID=%d; env %s"):format(running.pid, unit_line "ExecReload"))
    run "timeout 60 sh -c 'until grep -q \"loaded the Lua modules anew\" log; do sleep 0.1; done'"
    assert.is_truthy(running:shell("-c", "TABLES"):find('"table":"Users"', 1, true))
  end)

  it_on_machine("is found by man, pkg-config, Lua, fish and zsh", function()
    dpkg "--install new.deb"
    assert.are.equal("/usr/share/man/man1/perilune.1\n", on_machine "man -w perilune")
    assert.are.equal("perilune " .. on_machine "pkg-config --modversion perilune", on_machine "perilune version")
    assert.are.equal("function\n", on_machine("unset LUA_PATH LUA_CPATH; " .. os.getenv "PL_LUA" ..
      [[ -e 'print(type(require("perilune").open))']]))
    assert.are.equal("json\ntext\n", on_machine "fish -c 'complete -C \"perilune serve --log-format \"' | sort")
    assert.are.equal("_perilune\n",
      on_machine "zsh -fc 'autoload -U compinit && compinit -u -D && echo $_comps[perilune]'")
  end)

  it_on_machine("makes a cluster of three machines by the recipe in its own manual", function()
    if select(2, server.execute "unshare --net --uts --pid --fork true") ~= 0 then pending "there are no namespaces" end
    dpkg "--install new.deb"
    on_machine(("perilune secret %s/secret"):format(folder))
    ask("-c", "PING") -- the package starts the service, so its directory has been used
    local manual = on_machine "cat /usr/share/doc/perilune/docs/operate/cluster.md"
    local recipe = assert(manual:match "### A cluster from the package.-```sh\n(.-)```")
    local service = ("setpriv --reuid=%s --regid=%s --init-groups %s"):format(unit_line "User", unit_line "User",
      unit_line "ExecStart")
    local said = on_machine(("cd %s && RECIPE=%s SERVICE=%s HOST=%s timeout -s KILL 300 %s sh -ec %s"):format(folder,
      server.quote(recipe), server.quote(service), server.quote(HOST), "unshare --net --pid --kill-child --mount-proc",
      server.quote(THREE_HOSTS)))
    for n = 1, 3 do assert.is_truthy(said:find("db" .. n .. " +%l+ +up"), said) end
    assert.is_truthy(said:find("any one node may fail", 1, true), said)
  end)

  it_on_machine("keeps data and settings when it is upgraded and removed, and the data when it is purged", function()
    local settings = "cat /etc/perilune/perilune.conf; stat -c '%U:%G %a' /etc/perilune/perilune.conf"
    dpkg "--install old.deb"
    on_machine "echo 'partitions = 4' >>/etc/perilune/perilune.conf"
    ask("-c", 'CREATE Notes {"partition_key":"Id:S"}', "-c", 'PUT Notes {"Id":"kept"}')
    local before = on_machine(settings)

    dpkg "--install new.deb"
    assert.are.equal(before, on_machine(settings))
    assert.are.equal('{"Id":"kept"}\n', ask("-c", 'GET Notes {"Id":"kept"}'))
    assert.is_truthy(running.lines[1]:find("  4 partitions  data /var/lib/perilune ", 1, true), running.lines[1])

    dpkg "--remove perilune"
    assert.are.equal("", on_machine "command -v perilune || true")
    assert.are.equal(before, on_machine(settings))
    dpkg "--purge perilune"
    assert.are.equal("/var/lib/perilune/format\n",
      on_machine "ls -d /etc/perilune /var/lib/perilune/format 2>/dev/null || true")

    dpkg "--install new.deb"
    assert.are.equal('{"Id":"kept"}\n', ask("-c", 'GET Notes {"Id":"kept"}'))
  end)
end)
