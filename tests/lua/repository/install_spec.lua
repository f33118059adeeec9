--- What `cmake --install` leaves under a prefix, used from outside the checkout.
local lfs = require "lfs"
local server = require "server"

local build = server.program:match("^(.*)/")

local folder, prefix, program

local function read(path)
  local file = assert(io.open(path, "rb"))
  local text = file:read("a")
  file:close()
  return text
end

--- What the command line prints; it must succeed.
local function run(line)
  local said, code = server.execute(("cd %s && %s"):format(server.quote(folder), line))
  assert.are.equal(0, code, line .. ": " .. said)
  return said
end

local function has(tool)
  local _, code = server.execute("command -v " .. tool)
  return code == 0
end

--- Declare a test that needs a tool, which a machine may do without.
local function it_with(tool, name, test)
  if has(tool) then it(name, test) else pending(name .. ": there is no " .. tool) end
end

local function all(text, pattern)
  local found = {}
  for word in text:gmatch(pattern) do found[#found + 1] = word end
  table.sort(found)
  return found
end

--- A program that opens a database with the module that lies under `place`.
local function opens_a_database(place, interpreter)
  assert.are.equal("Sweep\n", run(([[LUA_CPATH='%s/lib/lua/5.4/?.so' %s -e '
    local perilune = require "perilune"
    local db = assert(perilune.open { path = "embedded" })
    assert(db:create_table { table = "Tasks", partition_key = "Id:S",
      indexes = { ByText = { text = { "Title" }, language = "english" } } })
    assert(db:put("Tasks", { Id = "a", Title = "Sweep" }))
    print(db:search("Tasks/ByText", "sweeping")[1].item.Title)
    db:close()']]):format(place, interpreter)))
  assert(lfs.attributes(place .. "/share/lua/5.4/perilune/meta.lua", "mode"))
end

local function commands()
  local found = all(run(program .. " help"), "\n  perilune (%l+)")
  assert(#found >= 5, "hardly any command")
  return found
end

--- The flags that a command's help names, in byte order.
local function flags(command)
  return all(run(program .. " help " .. command), "\n  (%-[%w-]+)")
end

--- The installed program, serving until the test ends it.
local function serve(...)
  local words = {}
  for i, word in ipairs { program, "serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--data",
    folder .. "/data", ... } do
    words[i] = server.quote(word)
  end
  local log = folder .. "/log"
  local running = server.start_by(("cd %s && sh -c 'echo $$; exec \"$@\"' sh %s 2>>%s"):format(server.quote(folder),
    table.concat(words, " "), log))
  return assert(running, "the installed program does not start: " .. read(log))
end

describe("cmake --install #long", function()
  setup(function()
    folder = server.new_folder()
    prefix = folder .. "/usr"
    program = prefix .. "/bin/perilune"
    run(("cmake --install %s --prefix %s"):format(build, prefix))
  end)

  teardown(function() server.remove(folder) end)

  it("leaves a program that serves the chat example from any folder", function()
    local chat = prefix .. "/share/doc/perilune/examples/chat"
    local running = serve("--scripts", chat)
    local shell = ("%s shell --connect %s "):format(program, running.address)
    run(shell .. "--file " .. chat .. "/seed.txt")
    local said = run(shell .. [[-c 'GET Messages {"ChatID":"chat#lunch","MsgID":"003"}']])
    assert.is_truthy(said:find('"UserID":"u_cat"', 1, true), said)
    assert.are.equal(0, running:stop())
  end)

  it("leaves the alert rules and the dashboard", function()
    for _, name in ipairs { "alerts.yml", "dashboard.json" } do
      assert.are.equal(read("packaging/monitoring/" .. name), read(prefix .. "/share/perilune/monitoring/" .. name))
    end
  end)

  it("leaves a configuration to start with, which another installation keeps", function()
    local file = prefix .. "/etc/perilune/perilune.conf"
    assert.is_truthy(read(file):find("scripts = " .. prefix .. "/etc/perilune/tables", 1, true))
    assert.are.equal(0, serve("--config", file):stop())
    run("echo 'io-threads = 3' >>" .. file)
    run(("cmake --install %s --prefix %s"):format(build, prefix))
    assert.is_truthy(run(("%s serve --config %s --print-config"):format(program, file)):find("io-threads = 3", 1, true))
  end)

  it("leaves a configuration for the cache, which lacks only the origin", function()
    local cache = ("%s cache --config %s/etc/perilune/cache.conf"):format(program, prefix)
    assert.is_truthy(read(prefix .. "/lib/systemd/system/perilune-cache.service"):find(cache, 1, true))
    assert.are.equal(78, select(2, server.execute(cache)))
    assert.is_truthy(run(cache .. " --origin http://127.0.0.1:1 --print-config"):find("memory-mb = 256", 1, true))
  end)

  it("leaves a module that Lua programs find", function()
    opens_a_database(prefix, os.getenv("PL_LUA"))
  end)

  it("tells pkg-config where the module and the program are", function()
    local function ask(flag)
      return (run(("PKG_CONFIG_PATH=%s/lib/pkgconfig pkg-config perilune %s"):format(prefix, flag)):gsub("%s+$", ""))
    end
    assert.are.equal(run(program .. " version"), "perilune " .. ask "--modversion" .. "\n")
    assert.are.equal(run(program .. " version"), run(ask "--variable=program" .. " version"))
    assert(lfs.attributes(ask "--variable=INSTALL_CMOD" .. "/perilune.so", "mode"))
  end)

  it_with("systemd-analyze", "leaves units that systemd accepts", function()
    for _, unit in ipairs { "perilune.service", "perilune-cache.service", "perilune-backup.service",
      "perilune-backup.timer", "perilune-archive.service", "perilune-archive-verify.service",
      "perilune-archive-verify.timer" } do
      local said = run(("systemd-analyze verify --man=no %s/lib/systemd/system/%s"):format(prefix, unit))
      assert.is_nil(said:find(unit, 1, true), said)
    end
  end)

  it_with("systemd-analyze", "leaves a unit that allows the system calls which the program imports", function()
    local function add_calls(words, set)
      for word in words:gmatch "%S+" do
        set[word] = true
        if word:find "^@" then
          add_calls(run("systemd-analyze syscall-filter " .. word):gsub("#[^\n]*", ""):match "\n(.*)", set)
        end
      end
      return set
    end
    local unit = read(prefix .. "/lib/systemd/system/perilune.service")
    local known, allowed = add_calls("@known", {}), add_calls(unit:match "\nSystemCallFilter=([^~\n]+)", {})
    -- Sanitizers import these functions, which do not make the system calls of the same names.
    known.getpagesize, known.syslog = nil, nil
    allowed.gethostname = allowed.uname -- the system call that the C library makes for it
    local imports = all(run("nm -Du " .. program), " U ([%w_]+)")
    assert(known.madvise and #imports > 50)
    for _, name in ipairs(imports) do assert(allowed[name] or not known[name], "the unit forbids " .. name) end
  end)

  describe("leaves a manual that", function()
    local manual
    setup(function() manual = read(prefix .. "/share/man/man1/perilune.1"):gsub("\\%-", "-") end)

    it("has the commands and flags of the program's help, and no others", function()
      for _, command in ipairs(commands()) do
        local section = manual:match("\n%.SH PERILUNE " .. command:upper() .. "\n(.-)\n%.SH ")
        assert(section, "it has no section for " .. command)
        assert.are.same(flags(command), all(section, "\n\\fB(%-[%w-]+)\\fR"))
      end
      assert(#flags("serve") > 20, "hardly any flag")
      assert.are.equal(#commands(), #all(manual, "\n%.SH PERILUNE (%u+)"))
    end)

    it("says what each flag does, and its default", function()
      for line in run(program .. " help serve"):gmatch("\n  %-%-[^\n]-  +([^\n]+)") do
        assert(manual:find("\n" .. line .. "\n", 1, true), "it lacks: " .. line)
      end
    end)

    it_with("man", "opens without a warning", function()
      assert.are.equal("", run(("LC_ALL=C.UTF-8 MANWIDTH=80 man --warnings -E UTF-8 -l -Tutf8 -Z " ..
        "%s/share/man/man1/perilune.1 2>&1 >/dev/null"):format(prefix)))
    end)
  end)

  -- Each shell is asked what it offers for the last of some words. Of zsh, what its own functions would be given.
  local offers = {
    bash = [[--norc -c '. "$0/bash-completion/completions/perilune"; compopt() { :; }
      COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); _perilune; printf "%%s\n" "${COMPREPLY[@]}"' %s %s]],
    fish = [[--no-config -c 'source $argv[1]/fish/vendor_completions.d/perilune.fish
      complete -C (string join " " -- $argv[2..])' %s %s]],
    zsh = [[-fc '_describe() { print -rl -- ${${(P)2}%%%%:*} }; compadd() { shift; print -rl -- $@ }
      _files() { print -rl -- *(/N) }; words=("${@}"); CURRENT=$#; . $0/zsh/site-functions/_perilune' %s %s]],
  }

  for shell, call in pairs(offers) do
    describe("leaves a completion that in " .. shell, function()
      local function offered(words)
        local said = run(("PATH=%s/bin:$PATH; %s " .. call):format(prefix, shell, prefix .. "/share", words))
        return all("\n" .. said, "\n([^\t\n]+)")
      end

      it_with(shell, "offers the commands of the program's help", function()
        assert.are.same(commands(), offered "perilune ''")
        assert.are.same(commands(), offered "perilune help ''")
      end)

      it_with(shell, "offers the flags of each command", function()
        assert.are.same(flags("serve"), offered "perilune serve --")
        assert.are.same(flags("serve"), offered "perilune serve --print-config --")
        assert.are.same(flags("shell"), offered "perilune shell -")
        assert.are.same(flags("restore"), offered "perilune restore -")
        assert.are.same({ "--cut-journal", "--script-settings", "--scripts" }, offered "perilune check -")
      end)

      it_with(shell, "offers the actions of perilune region", function()
        assert.are.same({ "add", "keep", "list", "pause", "rejoin", "remove", "resume", "verify", "wait" },
          offered "perilune region ''")
      end)

      it_with(shell, "offers what may stand after a flag", function()
        assert.are.same({ "debug", "error", "info", "warn" }, offered "perilune serve --log-level ''")
        assert.is_truthy(table.concat(offered "perilune serve --data ''", " "):find("usr", 1, true))
      end)
    end)
  end
end)
