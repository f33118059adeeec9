--- Whatever ends `import --data` into an empty table, that table is empty or whole, and the others are as they were.
local mount = require "mount"
local server = require "server"
local workbench = require "workbench"

local COUNT = 30000
local IMPORT = "perilune import --data data Things rows"

describe("a direct fill #direct", function()
  local at, others
  setup(function()
    at = workbench.open()
    at:ask 'CREATE Things {"partition_key":"Id:N","indexes":{"ByV":{"partition_key":"V:S","project":"keys_only"}}}'
    at:ask 'CREATE Others {"partition_key":"Id:N"}'
    for i = 1, 50 do at:ask(('PUT Others {"Id":%d}'):format(i)) end
    others = at:items "Others"
    at:kill() -- so the journal has records that no checkpoint has
    at:run "mv data before"
    at:write_rows("rows", COUNT, ("v"):rep(600))
  end)
  teardown(function() at:close() end)
  before_each(function()
    at:stop()
    at:run "rm -rf data rows.* && cp -a before data"
  end)

  local function count_things()
    at:serve "data"
    assert.matches('"ok":true', at:ask "CHECK")
    assert.are.equal(others, at:items "Others")
    local count = tonumber(at:ask "DESCRIBE Things":match '"items":(%d+)')
    at:stop()
    return count
  end

  it("stores the items and their entries without the journal", function()
    at:run(IMPORT, "imported 30000 items")
    assert.are.equal("", at:run "grep -rl vvvvvvvvvv data | grep journal || true")
    assert.are.equal(COUNT, count_things())
  end)

  for _, signal in ipairs { "KILL", "INT" } do
    it("leaves nothing after a SIG" .. signal, function()
      local said = at:execute(([[set -m; size() { du -sb data/data | cut -f1; }; before=$(size); %s &
        until [ $(size) -gt $((before + 1000000)) ]; do :; done; kill -%s $!; wait]]):format(IMPORT, signal))
      local count = count_things()
      assert.is_true(count == 0 or count == COUNT, count)
      if signal == "INT" then assert.are.equal(count == 0, said:find "nothing was imported" ~= nil, said) end
      assert.are.equal("", at:run "ls rows.progress 2>/dev/null || true")
      at:run(IMPORT)
      assert.are.equal(COUNT, count_things())
    end)
  end

  it("leaves all or nothing after a power loss #long", function()
    local tools = os.getenv "PL_BUILD" .. "/tests/crash"
    at:run(([[ASAN_OPTIONS=verify_asan_link_order=0 LD_PRELOAD=%s/recorder.so PL_RECORD_DIR=$PWD/data \
      PL_RECORD_TRACE=$PWD/trace perilune import --data $PWD/data Things rows]]):format(tools))
    at:write("judge", [[set -e
      rm -rf copy restored; perilune backup --data "$PL_IMAGE" copy 2>/dev/null
      jq -c '[.tables[].items] | sort' copy/manifest.json >>counts
      ! perilune restore copy restored 2>&1 | grep faults]])
    at:run(tools .. [[/powerloss --trace trace --root $PWD/data --initial before --image $PWD/image \
      --images 60 --at-each-sync on -- bash judge]])
    assert.are.equal(("[0,50]\n[50,%d]\n"):format(COUNT), at:run "sort -u counts")
  end)

  it("says that the disk is full, and leaves it usable #long", function()
    local disk, why_not = mount.new("tmpfs", 160)
    if not disk then return pending(why_not) end
    finally(function() disk:remove() end)
    at:write_rows("many", 200000, ("v"):rep(600))
    local said, code = disk:execute(("cd %s && cp -a before %s/data && %s import --data %s/data Things many")
      :format(at.folder, disk.path, server.quote(server.program), disk.path))
    assert.are.equal(1, code)
    assert.matches("nothing was imported\n.*the disk of the data directory is full", said)
    local node = assert(disk:serve())
    assert.matches('"items":0,', (node:shell("-c", "DESCRIBE Things")))
    assert.are.equal(0, select(2, node:shell("-c", 'PUT Others {"Id":0}')))
    node:stop()
  end)
end)
