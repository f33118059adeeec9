--- `./dev release` leaves nothing out, goes on where it has stopped, and retries no failure without a change.
local eventually = require "eventually"
local server = require "server"

local function lines_of(text)
  local lines = {}
  for line in text:gmatch "[^\n]+" do lines[#lines + 1] = line end
  return lines
end

describe("the plan of a release", function()
  local plan = "\n" .. server.execute "grep '^[^#]' tests/release/plan"

  it("runs every test, except those that another step contains, and clang-tidy on unchanged files", function()
    local left_out = {}
    for line in io.lines(os.getenv "PL_BUILD" .. "/groups.tsv") do
      local name, groups = line:match "^(.-)\t.-\t(.*)$"
      local is_planned = false
      for group in groups:gmatch "%S+" do
        is_planned = is_planned or (group == "sanitized" or group == "optimized" or group == "planted")
          and plan:find("\n" .. group .. " ")
      end
      if not is_planned then left_out[#left_out + 1] = name end
    end
    table.sort(left_out)
    assert.are.same({ "compatibility/cluster", "compatibility/server", "lint/clang-tidy",
      "lint/clang-tidy-submitted" }, left_out)
  end)

  it("names only campaigns that exist", function()
    local campaigns, count = server.execute "./dev campaign", 0
    for name in plan:gmatch "\n%S+ +%d+ +%a+ +%d+ +(%S+)" do
      assert(campaigns:find("\n    " .. name .. " ", 1, true), name)
      count = count + 1
    end
    assert.is_true(count > 10, plan)
  end)
end)

-- The real runner and ctest, in a small repository whose tests and campaigns are lines of shell.
describe("./dev release", function()
  local PLAN = [[
sanitized  2  group     0
planted    1  sample    60
search     1  search    0  seeds 10
once       1  campaign  0  once
]]
  local GROUPS = { a = "sanitized", b = "sanitized upgrades quick", c = "optimized", bug = "planted" }
  -- Whatever runs notes its name, and then does what the file does/NAME says.
  local CHECK = '#!/bin/sh\necho "$1" >>build/ran\n[ ! -f "does/$1" ] || . "./does/$1"\n'
  local DEV = [[#!/bin/sh
case $1 in
  release) shift; exec tests/release/run "$@" ;;
  campaign) exec ./check "$2" ;;
  *) [ ! -f "does/$1" ] || . "./does/$1" ;;
esac
]]
  local folder

  local function shell(line)
    return server.execute(("cd %s && unset PL_BUILD PL_LOGS PL_SEED && %s"):format(folder, line))
  end

  local function write(path, text)
    shell(("mkdir -p $(dirname %s) && printf %%s %s >%s && chmod +x %s"):format(path, server.quote(text), path, path))
  end

  local function change() shell "echo >>source && git commit -qam change" end

  local function name_of_head() return shell "git rev-parse --short=8 HEAD":match "%x+" end

  --- Returns the names of what has run, in alphabetical order, then the output and the status.
  local function run(words)
    local said, code = shell(": >build/ran; ./dev release --here " .. (words or ""))
    return table.concat(lines_of(shell "sort build/ran"), " "), said, code
  end

  local function register_tests(build)
    local tests, listing, scripts = {}, {}, {}
    for name, groups in pairs(GROUPS) do
      tests[#tests + 1] = ("add_test(%s@%s %s/check %s)\n"):format(name, build, folder, name)
        .. ('set_tests_properties(%s@%s PROPERTIES WORKING_DIRECTORY %s PROCESSORS 10 LABELS "%s")\n')
          :format(name, build, folder, groups:gsub("upgrades", "upgrades previous"):gsub(" ", ";"))
      scripts[#scripts + 1] = ("%s\tlong\tlua/data/%s_spec.lua\n"):format(name, name)
      listing[#listing + 1] = ("%s\t10\t%s\n"):format(name, groups)
    end
    write(("build/%s/CTestTestfile.cmake"):format(build), table.concat(tests))
    write(("build/%s/tests.tsv"):format(build), table.concat(scripts))
    write(("build/%s/groups.tsv"):format(build), table.concat(listing))
  end

  before_each(function()
    folder = server.new_folder()
    server.execute("cp -r --parents tests/release tests/run tests/*.awk tests/sanitizers tests/source-keys " .. folder)
    for path, text in pairs {
      dev = DEV, check = CHECK, source = "", ["CMakeLists.txt"] = "project(perilune VERSION 1.0.0 LANGUAGES C)\n",
      [".gitignore"] = "build\ndoes\n", ["tests/lua/data/a_spec.lua"] = "", ["tests/lua/data/b_spec.lua"] = "",
      ["tests/release/plan"] = PLAN, ["tests/release/seeds"] = "",
      ["tests/times.tsv"] = "a@sanitize\tfull\t9\t1\nb@sanitize\tfull\t1\t1\n",
      ["tests/allowed-skips"] = "^a@.*: no disk\n", ["tests/compatibility/build-release"] = "#!/bin/sh\necho $1\n",
    } do write(path, text) end
    shell "git init -q && git config user.name a && git config user.email a@b.org && git add . && git commit -qm first"
    register_tests "release"
    register_tests "sanitize"
  end)

  after_each(function() server.remove(folder) end)

  it("lists its steps and their tests, and runs nothing", function()
    local ran, said = run "--list"
    assert.matches("\nsanitized +2 +2 .*\nplanted +1 +1 .*\nabout 5 minutes", said)
    assert.are.equal("", ran)
    assert.matches("\n  bug\n", (select(2, run "--list planted")))
  end)

  it("runs each check once, and ends with a table that has every skip", function()
    write("does/a", "echo skipped: no disk")
    write("does/b", "echo $(env | grep -E '^PL_(PREV|UPGR)' | LC_ALL=C sort | cut -d = -f 2) >>build/from")
    local ran, said, code = run()
    assert.are.equal("a b bug once seeds", ran, said)
    assert.are.equal("newest\n", (shell "cat build/from"))
    assert.matches("\nSkipped:\n  a@sanitize: no disk  %(sanitized%)\n\nRun only without [^\n]*\n  c\n", said)
    assert.matches("\nsanitized +passed +2/2 .*\nonce +passed +1/1 ", said)
    assert.matches("\n5 passed, 0 failed, 0 not run, 1 skipped\n$", said)
    assert.are.equal(0, code)
    ran, said, code = run()
    assert.are.same({ "", 0 }, { ran, code })
    assert.matches("a@sanitize: no disk", said)
  end)

  it("runs only the chosen steps and tests, and repeats them on request", function()
    local ran, said, code = run "sanitized -- b"
    assert.are.same({ "b", 0 }, { ran, code }, said)
    assert.matches("\nsanitized +unfinished +1/2 .*\nonce +not run .*4 not run", said)
    assert.are.equal(1, select(3, run "--table"))
    assert.are.equal("b once", (run "--again sanitized once -- b once"))
    for _, words in ipairs { "sanitize", "--fast", "sanitized -- z" } do
      assert.are.equal(2, select(3, run(words)), words)
    end
  end)

  it("retries a failure only after a change, and then names both commits", function()
    write("does/a", "exit 1")
    write("does/once", "exit 1")
    local first = name_of_head()
    assert.are.equal("a b once", (run "sanitized once"))
    shell "rm does/* && git commit -q --allow-empty -m nothing"
    local ran, said, code = run "--again sanitized once"
    assert.are.same({ "b", 1 }, { ran, code })
    assert.matches("\nsanitized +FAILED +1/2 ", said)
    change()
    ran, said, code = run "sanitized once"
    assert.are.same({ "a b once", 0 }, { ran, code })
    assert.matches(("a failed at %s/here, and passed at %s"):format(first, name_of_head()), said)
  end)

  it("fails a test that reports a failure but exits with 0, and a skip until it is listed", function()
    write("does/a", "echo 1 passed, 1 failed")
    write("does/b", "echo skipped: no tool")
    local _, said = run "sanitized"
    assert.matches("does not list them:\n  b@sanitize: no tool.*\nsanitized +FAILED +0/2 ", said)
    write("tests/allowed-skips", "no tool\n")
    assert.matches("\nsanitized +FAILED +1/2 ", (select(2, run "--table")))
  end)

  it("counts a pass only for the sources that it was obtained with", function()
    assert.are.equal("a b once", (run "sanitized once"))
    write("tests/lua/data/b_spec.lua", "-- changed")
    assert.matches("\nsanitized +unfinished +1/2 .*\nonce +not run ", (select(2, run "--table")))
    assert.are.equal("b once", (run "sanitized once"))
    write("tests/lua/data/a_spec.lua", "-- it reads b_spec.lua")
    assert.are.equal("a", (run "sanitized"))
    write("tests/lua/data/b_spec.lua", "-- changed again")
    assert.are.equal("a b", (run "sanitized"))
    write("untracked.c", "")
    assert.are.equal("a b", (run "sanitized"))
  end)

  it("takes the passes of a tier, unless their size or their sources differ, or they have also failed", function()
    write("tests/release/plan", "sanitized 1 group 0\nshortened 1 group 0\n")
    shell "sed -i 's/quick/& shortened/' build/*/groups.tsv && sed -i 's/;quick/&;shortened/' build/sanitize/CTest*"
    shell "sed -i 's/;quick//' build/release/CTest*"
    write("tests/submitted-files", "#!/bin/sh\n")
    local function run_tier() return select(2, shell "tests/run --ci") end
    assert.are.equal(0, run_tier())
    local ran, said = run "shortened"
    assert.are.equal("", ran)
    assert.matches("\nshortened +passed +1/1 [^\n]*/tier\n", said)
    assert.are.equal("a b", (run "sanitized"))
    change()
    assert.are.equal("b", (run "shortened"))
    change()
    write("does/b", "rm does/b; exit 1")
    assert.are.same({ 1, 0 }, { run_tier(), run_tier() })
    assert.are.equal("b", (run "shortened"))
  end)

  it("tries an install or a build again without a change", function()
    write("does/install", "rm does/install; exit 1")
    write("does/once", "rm does/once; exit 75")
    assert.are.equal(1, select(3, run "once"))
    assert.are.equal(0, select(3, run "once"))
    write("does/install", "exit 1")
    local ran, _, code = run "sanitized"
    assert.are.same({ "", 2 }, { ran, code })
    shell "rm does/install"
    write("does/build", "[ $2 != sanitize ]")
    assert.are.equal(1, select(3, run "sanitized"))
    shell "rm does/build"
    assert.are.equal("a b", (run "sanitized"))
  end)

  it("keeps a seed that has failed, and runs it before the fresh ones", function()
    write("does/seeds", "echo $PL_SEED >>build/seeds; [ -s source ]")
    local _, said = run "search"
    change()
    assert.are.equal(0, select(3, run "search"))
    local seeds = lines_of(shell "cat build/seeds")
    assert.matches("\n  search " .. seeds[1] .. "\n", said)
    assert.are.same({ 3, seeds[1] }, { #seeds, seeds[2] })
    assert.are_not.equal(seeds[1], seeds[3])
  end)

  it("searches until its budget is used up, and lists the planted bugs that a budget omits", function()
    write("tests/release/plan", "search 1 search 3 seeds\nplanted 1 sample 0\n")
    write("does/install", "date +%s >build/begun")
    write("does/seeds", "sleep 0.1; date +%s >>build/ends")
    shell [[for i in $(seq 44); do
      printf 'bug%s\t1\tplanted\n' $i >>build/release/groups.tsv
      printf 'add_test(bug%s@release true)\nset_tests_properties(bug%s@release PROPERTIES LABELS planted)\n' $i $i
    done >>build/release/CTestTestfile.cmake]]
    local _, said, code = run()
    assert.matches("\nplanted +passed +40/45 .* 5 skipped\n$", said)
    assert.matches("\n  bug%d*: the budget of time was used up", said)
    assert.are.equal(0, code)
    assert.is_true(tonumber((shell "expr $(tail -n 1 build/ends) - $(cat build/begun)")) >= 2)
  end)

  for step, name in pairs { sanitized = "b", once = "once" } do
    it(("goes on after an interruption of the step %s"):format(step), function()
      write("does/" .. name, "echo $$ >build/hung; exec sleep 600")
      local group = shell(("PL_JOBS=1 setsid ./dev release --here %s >/dev/null 2>&1 & echo $!"):format(step))
      eventually("it has begun", function() return shell "cat build/hung":find "^%d+\n" end)
      eventually("the test before it has passed", function()
        return step == "once" or shell "cat build/logs/release/*/sanitized/001/times.tsv":find "ok"
      end)
      assert.matches("another ./dev release", (select(2, run(step))))
      shell("kill -TERM -" .. group)
      eventually("it has ended", function()
        return select(2, shell "flock -n build/logs/release/lock true") == 0
          and shell "grep -s '^State:.[RS]' /proc/$(cat build/hung)/status" == ""
      end)
      shell "rm does/*"
      local ran, said, code = run(step)
      assert.are.same({ name, 0 }, { ran, code }, said)
    end)
  end
end)
