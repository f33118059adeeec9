--- The version, the table of releases, and what they have promised. See tests/compatibility/README.md.
local lfs = require "lfs"
local markdown = require "markdown"
local public_names = require "public_names"
local release = require "release"
local server = require "server"

local VERSION = release.version_of(server.program)
local UPGRADING = markdown.read "docs/operate/upgrading.md"

describe("the program's version", function()
  it("is that of the Lua module and the Lua client", function()
    assert.are.equal(VERSION, require("perilune").version)
    assert.are.equal(VERSION, require("perilune.portable.library").version)
  end)

  it("is that of every rock", function()
    local paths = assert(server.execute("find rocks -name '*.rockspec'"):match ".+")
    for path in paths:gmatch "%S+" do
      local rock = {}
      assert(loadfile(path, "t", rock))()
      assert.are.same({ VERSION, VERSION }, { rock.version:match "^[^-]+", path:match "([%d.]+)%-%d+%.rockspec$" })
    end
  end)

  -- packaging/archive asks the program for the version of the archive and of the npm package.
  it("is that of the packages", function()
    local debian = markdown.read(os.getenv "PL_BUILD" .. "/CPackConfig.cmake")
    assert.are.equal(VERSION, debian:match 'CPACK_PACKAGE_VERSION "(.-)"')
    assert.are.equal("@VERSION@", markdown.read("packaging/npm/package.json.in"):match '"version": "(.-)"')
  end)

  it("is not that of an earlier release", function()
    assert.are_not.equal("0.1.0", VERSION)
    for _, earlier in ipairs(release.all) do assert.are_not.equal(earlier.name, VERSION) end
  end)
end)

describe("each release", function()
  it("has samples of its formats", function()
    assert.is_true(#release.all >= 4)
    for _, earlier in ipairs(release.all) do
      for format in earlier.formats:gmatch "%d+" do assert(lfs.attributes("tests/formats/" .. format)) end
    end
  end)
end)

describe("the previous release", function()
  it("has steps in the manual, and is the oldest peer", function()
    local name = release.all[#release.all].name
    assert.is_string(markdown.section(UPGRADING, "From " .. name))
    assert.are.equal(name, markdown.read("server/base/oldest_peer.h"):match 'PL_OLDEST_PEER_RELEASE "(.-)"')
  end)
end)

describe("the released names", function()
  local PATH = "tests/compatibility/released-names"
  local released = {}
  for line in io.lines(PATH) do released[line] = line:find "^%l" end

  local function missing(names, from)
    local found = {}
    for name in pairs(names) do found[#found + 1] = not from[name] and name or nil end
    table.sort(found)
    return found
  end

  it("are all in the program", function()
    local today, program = public_names(), markdown.read(server.program)
    for name in pairs(released) do -- an event may reach the log through any function
      local event = name:match "^event (.*)"
      if event and not today[name] then today[name] = program:find(event .. "\0", 1, true) end
    end
    assert.is_truthy(released["verb PUT"])
    assert.are.same({}, missing(released, today))
    if not os.getenv "PL_RELEASE_NAMES" then return end
    local list <close> = assert(io.open(PATH, "a"))
    list:write("\n# ", VERSION, "\n", table.concat(missing(today, released), "\n"), "\n")
  end)

  local previous = release.all[#release.all]
  -- Nobody commits to a tarball or a shallow clone.
  if select(2, server.execute("git cat-file -e " .. previous.commit)) ~= 0 then return end

  it("include those of the previous release, unless the upgrade has a step for the name", function()
    local offered = {}
    local history = server.execute(("git show %s:%s && git log -p --no-color --format= %s.. -- %s | sed -n 's/^+//p'")
      :format(previous.commit, PATH, previous.commit, PATH))
    for name in history:gmatch "\n(%l[^\n]*)" do offered[name] = true end
    assert.is_true(offered["verb PUT"])

    local steps = markdown.read("CHANGELOG.md"):match "\n## (.-)\n## "
      .. UPGRADING:match "\n## From (.-)\n## "
    for _, name in ipairs(missing(offered, released)) do
      local word = name:match "^flag %S+ (.*)" or name:match "^metric %S+ (%S+)" or name:match "^%S+ (.*)"
      assert(steps:gsub("%s+", " "):find(word, 1, true), "neither the changelog nor the upgrade's steps name " .. name)
    end
  end)
end)

describe("each correction of an old test", function()
  it("has a successor, and its reason is in the manual", function()
    local list = ("\n" .. markdown.read "tests/compatibility/corrections"):gsub("\n#[^\n]*", "")
    local page = (UPGRADING .. markdown.read "CHANGELOG.md"):gsub("%s+", " ")
    local rest = list:gsub("\nfile: +%S+\ntest: [^\n]+\nreason: +([^\n]+)\nsuccessor: +(%S+): ([^\n]+)",
      function(reason, path, name)
        assert(reason:find "^Only the test" or page:find(reason, 1, true), "the manual lacks: " .. reason)
        assert(markdown.read(path):find(name, 1, true), ("%s has no test %q"):format(path, name))
        return ""
      end)
    assert.are.equal("", rest:match "^%s*(.-)%s*$", "this is no complete entry")
  end)
end)
