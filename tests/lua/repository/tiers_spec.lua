--- No test file is forgotten: each belongs to a tier. cmake/tests.cmake writes the list that `./dev test --list` shows.
local server = require "server"

local build = os.getenv "PL_BUILD"

local function output_of(line)
  local said, code = server.execute(line)
  assert.are.equal(0, code, said)
  return said
end

--- The test files that none of these tiers runs. Ninja knows which C files a test's programs are made of.
local function files_outside(tiers)
  local scripts, targets, outside = {}, {}, {}
  for line in io.lines(build .. "/tests.tsv") do
    local tier, script, its_targets = line:match "^.-\t(%a+).-\t(.-)\t(.*)$"
    if tiers[tier] then scripts["tests/" .. script], targets[#targets + 1] = true, its_targets end
  end
  local sources = output_of(("ninja -C %s -t inputs %s"):format(server.quote(build), table.concat(targets, " ")))
  for path in output_of [[tests/source-files | grep -E '^(tests|bench)/.*(_spec\.lua|\.test\.js|_(test|fuzz)\.c)$']]
    :gmatch "%S+" do
    if not scripts[path] and not sources:find("/" .. path:gsub("%p", "%%%0") .. "'?\n") then outside[path] = true end
  end
  return outside
end

describe("the tiers", function()
  it("run every test file", function()
    assert.are.same({}, files_outside { core = true, ci = true, long = true })
  end)

  it("begin with one that has the data model, but no SDK and no simulator", function()
    local outside = files_outside { core = true }
    assert.is_nil(outside["tests/lua/data/put_spec.lua"])
    assert.is_nil(outside["tests/unit/model/key_test.c"])
    assert.is_true(outside["tests/dynamo/tables/tables.test.js"])
    assert.is_true(outside["tests/simulator/consensus_test.c"])
  end)
end)

describe("tests/submitted-files", function()
  local folder

  local function run(line) return output_of(("cd %s && unset PL_BASE && %s"):format(folder, line)) end

  before_each(function()
    folder = server.new_folder()
    output_of("cp --parents tests/submitted-files " .. folder)
    run [[git init -q && git config user.name a && git config user.email a@example.org &&
      echo "1.0 released" >tests/releases &&
      for name in released a b c; do touch $name.c && git add . && git commit -qm $name && git tag $name; done]]
  end)
  after_each(function() server.remove(folder) end)

  it("prints what origin/main or PL_BASE lacks, newest first, without deleted files", function()
    assert.are.equal("c.c\nb.c\n", run "git update-ref refs/remotes/origin/main a && tests/submitted-files")
    assert.are.equal("c.c\n", run "PL_BASE=b tests/submitted-files")
    assert.are.equal("d.c\nb.c\n", run "mv c.c d.c && tests/submitted-files")
  end)

  it("goes back to the newest release in a fresh clone", function()
    run "git update-ref refs/remotes/origin/main HEAD"
    assert.are.equal("c.c\nb.c\na.c\n", run "PL_BASE=0000000 tests/submitted-files")
  end)

  it("prints nothing in a tarball", function()
    assert.are.equal("", run "rm -rf .git && tests/submitted-files")
  end)
end)
