--- `./dev campaign all` reports every campaign, whatever happens in one. A script stands in for the hours of work.
local server = require "server"

local DEV = [[#!/bin/sh
echo "$2" >>ran
[ "$1" = campaign ] || echo "$*"
case $2 in
  shards) echo "seed $PL_SEED is wrong"; exit 1 ;;
  ring) sleep 600 & echo $! >hung; wait ;;
esac
]]

describe("tests/campaigns", function()
  local folder, said, code

  local function output_of(line)
    return (server.execute(("cd %s && %s"):format(folder, line)))
  end

  setup(function()
    folder = server.new_folder()
    server.execute(("cp --parents tests/campaigns %s"):format(folder))
    output_of(("printf %%s %s >dev && chmod +x dev"):format(server.quote(DEV)))
    said, code = server.execute(("PL_DEADLINE_S=5 %s/tests/campaigns all 0"):format(folder))
  end)

  teardown(function() server.remove(folder) end)

  it("goes on after a failure and after a deadline, and fails", function()
    assert.are.equal(1, code, said)
    assert.matches("\nconsensus +passed +1 .*\nshards +FAILED +1 .*\nring +TIMED OUT +1 .*\nmutants +passed", said)
    assert.matches("\n%d+ passed, 2 failed\n$", said)
  end)

  it("leaves nothing of a campaign that it has stopped", function()
    assert.are.equal("", output_of "grep -s '^State:.[RS]' /proc/$(cat hung)/status")
  end)

  it("prints the command that repeats a failure, with its seed", function()
    local command = assert(said:match "\n(PL_SEED=%d+ ./dev campaign shards %d+)", said)
    assert.are.equal(output_of "cat build/logs/campaigns/shards.log", output_of(command))
  end)

  it("knows every campaign of ./dev", function()
    local ran, count = "\n" .. output_of "cat ran", 0
    local cases = server.execute "./dev campaign"
    for name in cases:gmatch "\n  . ([%w-]+)" do
      assert(ran:find("\n" .. name .. "\n", 1, true), name .. " is missing")
      count = count + 1
    end
    assert.is_true(count > 10, cases)
  end)

  it("refuses a time that is no number", function()
    assert.are.equal(2, select(2, server.execute "tests/campaigns all soon"))
  end)
end)
