--- Both rocks install, and work outside the checkout.
local rig = require "client.rig"
local server = require "server"

local VERSION = require("perilune").version .. "-1"
local ENGINE, CLIENT = "perilune-" .. VERSION .. ".rockspec", "client/perilune-client-" .. VERSION .. ".rockspec"

local function read_rockspec(name)
  local rock = {}
  assert(loadfile("rocks/" .. name, "t", rock))()
  return rock
end

describe("each rockspec", function()
  it("has the program's version, in its name too", function()
    local version = server.run("version"):match "^perilune (.-)\n$" .. "-1"
    assert.are.same({ version, version, version },
      { VERSION, read_rockspec(ENGINE).version, read_rockspec(CLIENT).version })
  end)

  it("fetches from no address that somebody else could own", function()
    for _, name in ipairs { ENGINE, CLIENT } do assert.matches("^git%+file:///", read_rockspec(name).source.url) end
  end)

  it("lists every Lua module", function()
    local modules = {}
    for path in server.execute("find lua -name '*.lua'"):gmatch "%S+" do
      modules[path:match("^lua/(.*)%.lua$"):gsub("/", ".")] = path
    end
    assert.are.same(modules, read_rockspec(CLIENT).build.modules)
    assert.are.same(modules, read_rockspec(ENGINE).build.install.lua)
  end)
end)

describe("LuaRocks #long", function()
  local folder, served

  local function run(line)
    local said, code = server.execute(("cd %s && unset LUA_PATH LUA_CPATH && HOME=$PWD && %s"):format(folder, line))
    assert.are.equal(0, code, line .. ": " .. said)
    return said
  end

  local function luarocks(lua, tree)
    return ("luarocks --lua-version %s --tree %s/%s "):format(lua, folder, tree)
  end

  --- Runs a program that has `perilune` and a connected `db`.
  local function prints(lua, tree, program)
    program = ("local perilune = require 'perilune' local db = assert(perilune.connect { %q, user = %q, secret = %q, "
      .. "timeout_ms = 120000 }) %s"):format(served.address, rig.USER, rig.SECRET, program)
    return run(("eval \"$(%s path)\" && lua%s -e %s"):format(luarocks(lua, tree), lua, server.quote(program)))
  end

  --- Returns what goes before a command, so that it finds only the programs and pkg-config's files of the packages
  -- that the engine's rockspec names, of LuaRocks, of those that every Debian has, and of what they depend on.
  -- GCC and CMake are those on the path. Headers are all there: LuaRocks looks for Lua's beside its programs.
  local function with_named_packages_only()
    local packages = read_rockspec(ENGINE).description.detailed:match "apt%-get install ([%w%.%s-]+)$"
    run(([[mkdir -p usr/bin pkgconfig && ln -s /usr/include usr
      { dpkg-query -W -f '${Essential} ${Package}\n' | sed -n 's/^yes //p'; printf '%%s\n' luarocks lua5.4 %s; } |
        xargs apt-cache depends --recurse --installed --no-recommends --no-suggests --no-enhances --no-conflicts \
          --no-breaks --no-replaces | grep '^[a-z]' | sort -u | xargs dpkg-query -L 2>/dev/null >files
      sed -nE 's,^(/usr)?/bin/,/usr/bin/,p' files | sort -u | xargs ln -st usr/bin
      for tool in cc gcc cmake gcc-ar gcc-ranlib; do command -v $tool; done | xargs ln -sft usr/bin
      grep '\.pc$' files | xargs ln -st pkgconfig]]):format(assert(packages, "it names no packages"):gsub("%s+", " ")))
    return (("env -i PATH=@/usr/bin PKG_CONFIG_LIBDIR=@/pkgconfig HOME=@ LC_ALL=C.UTF-8 "):gsub("@", folder))
  end

  setup(function()
    folder, served = server.new_folder(), rig.serve()
    run(("mkdir client perilune && (cd %s && tests/source-files | tar --files-from=- -c) | tar -x -C perilune")
      :format(rig.checkout))
    run "cd perilune && git init -q && git add . && git -c user.name=test -c user.email=test@localhost commit -qm test"
    for _, name in ipairs { ENGINE, CLIENT } do
      run(([[sed "s|/path/to/perilune|$PWD/perilune|" perilune/rocks/%s >%s]]):format(name, name))
    end
  end)

  teardown(function()
    served.close()
    server.remove(folder)
  end)

  it("installs the client from the checkout", function()
    run("cd perilune && " .. luarocks("5.1", "made") .. "make rocks/" .. CLIENT)
    assert.are.equal("Notes\n", prints("5.1", "made", "print(db:tables()[1])"))
  end)

  it("installs the client from a git URL, and then the engine, with only the packages that it names", function()
    run(luarocks("5.4", "fetched") .. "build " .. CLIENT)
    assert.are.equal("Notes\n", prints("5.4", "fetched", "print(db:tables()[1])"))
    -- Without optimisation, the engine compiles in a fraction of the time.
    run [[printf '#!/bin/sh\nexec "$@" -O0 -g0\n' >quickly && chmod +x quickly]]
    run(luarocks("5.4", "fetched") .. "unpack " .. ENGINE)
    run(("cd perilune-%s/perilune && %s CMAKE_C_COMPILER_LAUNCHER=%s/quickly %s make rocks/%s")
      :format(VERSION, with_named_packages_only(), folder, luarocks("5.4", "fetched"), ENGINE))
    local program = [[
      local embedded = assert(perilune.open "embedded")
      assert(embedded:create_table { table = "Notes", partition_key = "Id:S",
        indexes = { ByText = { text = { "Tags" }, language = "english" } } })
      assert(db:put("Notes", { Id = "a", Tags = perilune.set { "x" }, Nothing = perilune.null }))
      assert(embedded:put("Notes", db:get("Notes", { Id = "a" })))
      print(perilune.json.encode(embedded:search("Notes/ByText", "x")[1].item))]]
    local expected = '{"Id":"a","Nothing":null,"Tags":{"$set":["x"]}}\n'
    assert.are.equal(expected, prints("5.4", "fetched", program))
    run("rm -r embedded && " .. luarocks("5.4", "fetched") .. "remove perilune-client")
    assert.are.equal(expected, prints("5.4", "fetched", program))
    run "test -f fetched/share/lua/5.4/perilune/meta.lua"
  end)
end)
