--- The scripts that run the tests: a skip is counted, a failure is never retried, and tests cannot disturb each other.
local server = require "server"

describe("tests/run", function()
  local folder

  before_each(function() folder = server.new_folder() end)
  after_each(function() server.remove(folder) end)

  --- Runs a build whose only test is a line of shell.
  local function run(name, script, variables, options)
    local file = assert(io.open(folder .. "/CTestTestfile.cmake", "w"))
    file:write(("add_test(%s@sanitize sh -c [=[%s]=])\n"):format(name, script))
    file:close()
    return server.execute(("PL_STRICT= %s PL_BUILD=%s PL_LOGS=%s/logs tests/run %s spec tests/%s.lua")
      :format(variables, folder, folder, options or "", name))
  end

  it("counts a skip in its last line", function()
    local said, code = run("a", "echo skipped: no disk; echo 2 passed, 0 failed", "")
    assert.matches("\n2 passed, 0 failed, 1 skipped\n$", said)
    assert.are.equal(0, code)
  end)

  it("fails a skip in CI, unless the list allows it for that test", function()
    local script = "echo skipped: line 1: not run, because it builds"
    local said, code = run("a", script, "PL_STRICT=1")
    assert.matches("does not allow this skip: a@sanitize: line 1", said)
    assert.are.equal(1, code)
    said, code = run("lua/repository/docs_spec", script, "PL_STRICT=1")
    assert.are.equal(0, code, said)
  end)

  it("repeats a test until it fails", function()
    local script = "echo >>rounds; test $(wc -l <rounds) != 3"
    local said, code = run("a", script, "PL_JOBS=1", "--repeat 5 --load")
    assert.matches("\n2 passed, 1 failed, 0 skipped\n$", said)
    assert.are.equal(1, code)
  end)

  it("tries other seeds, and names the one that fails", function()
    local said, code = run("a", "test $PL_SEED != 13", "PL_SEED=10", "--seeds 5")
    assert.matches("round 3 of 5, with PL_SEED=13\n.*\n2 passed, 1 failed, 0 skipped\n$", said)
    assert.are.equal(1, code)
  end)

  it("refuses options that it does not understand", function()
    for _, options in ipairs { "--repeat often", "--repeat 0", "--group lost", "--fast" } do
      assert.are.equal(2, select(2, run("a", "true", "", options)), options)
    end
  end)
end)

describe("tests/isolate", function()
  it("passes the exit status on, and removes the temporary directory", function()
    local said, code = server.execute [[PL_KEEP= tests/isolate sh -c 'touch $TMPDIR/a && printf $TMPDIR; exit 7']]
    assert.are.equal(7, code)
    assert.matches("^/.*/pl%.%w+$", said)
    assert.is_nil(io.open(said))
  end)

  it("gives a test its own network, and ends what it leaves running", function()
    if select(2, server.execute "unshare --map-root-user --net --pid --fork --mount-proc true") ~= 0 then
      return pending "this machine allows no namespaces"
    end
    local said = server.execute [[PL_KEEP= tests/isolate sh -c '(sleep 60; echo alive) & readlink /proc/self/ns/net']]
    assert.matches("^net:%[%d+%]\n$", said)
    assert.are_not.equal(server.execute "readlink /proc/self/ns/net", said)
  end)
end)

describe("tests/mutants/must-fail", function()
  local function status_of(name, script)
    return select(2, server.execute(("tests/mutants/must-fail %s sh -c %s"):format(name, server.quote(script))))
  end

  it("accepts only the expected failure", function()
    assert.are.equal(0, status_of("cluster_early_ack", "echo lost: 1; exit 1"))
    assert.are.equal(1, status_of("cluster_early_ack", "echo lost: 1"))
    assert.are.equal(1, status_of("cluster_early_ack", "echo no such file; exit 1"))
    assert.are.equal(1, status_of("unlisted", "echo lost: 1; exit 1"))
  end)
end)

describe("tests/keep-logs", function()
  it("keeps the log of a server only if its test fails, though the test has removed it", function()
    local folder = server.new_folder()
    finally(function() server.remove(folder) end)
    local test = [[
      local server = require "server"
      local folder = server.new_folder()
      assert(server.start_with("", folder .. "/log", "--in-memory")):stop()
      server.remove(folder)
      os.exit(%d)]]
    for _, status in ipairs { 0, 3 } do
      local said, code = server.execute(('PL_LOGS=%s tests/keep-logs "$PL_LUA" -e %s -v')
        :format(folder, server.quote(test:format(status))))
      assert.are.equal(status, code, said)
      assert.are.equal(status ~= 0, server.execute(("grep -rs stop %s/nodes"):format(folder)) ~= "")
    end
  end)
end)
