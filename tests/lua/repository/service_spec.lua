--- What a server needs as a service with a user of its own: usable files, mounted secrets and nightly backups.
local lfs = require "lfs"
local server = require "server"
local workbench = require "workbench"

local AS_SERVICE = "setpriv --reuid=65534 --regid=65534 --groups=2000 ./program "

describe("a service", function()
  local at

  local function it_as_root(name, test)
    it(name, function()
      if server.execute "id -u" ~= "0\n" then pending "only root can act as another user" end
      at:run 'chmod 755 . && install "$(command -v perilune)" program && install -d -o 65534 -g 65534 home home/data'
      test()
    end)
  end

  before_each(function() at = workbench.open() end)
  after_each(function() at:close() end)

  it_as_root("owns all that root's commands create in its directories", function()
    at:serve("home/data", "--scripts", lfs.currentdir() .. "/examples/chat")
    at:ask 'CREATE Notes {"partition_key":"Id:N"}'
    at:run "perilune backup $AT home/saved"
    at:kill()
    at:write_rows("rows", 10, "v")
    at:run "perilune import --data home/data Notes rows && perilune check home/data"
    at:run "install -d -o 65534 empty && perilune restore home/saved empty && perilune restore home/saved home/new"
    assert.are.equal("", at:run "find home empty ! -type l ! -uid 65534")
    at:run(AS_SERVICE .. "export --data home/data Notes", "exported 10 items")
  end)

  it_as_root("accepts a secret of root that only its group can read", function()
    local serve = AS_SERVICE ..
      "serve --data home/data --listen 127.0.0.1:0 --http off --peer 127.0.0.1:0 --cluster-secret secret " ..
      "--bootstrap-expect 1"
    at:run "perilune secret secret && chown 0:2000 secret && chmod 640 secret"
    assert.are.equal(0, assert(server.start_by(("cd %s; echo $$; exec %s 2>>log"):format(at.folder, serve))):stop())
    for _, change in ipairs { "chmod 660", "chmod 644", "chmod 640 secret; chown 1" } do
      at:expect(78, change .. " secret; " .. serve, "chmod 600")
    end
  end)

  for _, signal in ipairs { "TERM", "INT" } do
    it("ignores SIGHUP while it waits for its cluster, and stops cleanly on SIG" .. signal, function()
      at:run(([[
        perilune serve --data new --listen 127.0.0.1:0 --http off --peer 127.0.0.1:0 --join %s >out &
        until grep -qs 'waits for' out; do kill -0 $! && sleep 0.1 || exit; done
        kill -HUP $! && kill -%s $! && wait $!]]):format(at.server.http:match "//(.*)", signal))
    end)
  end

  it("keeps the number of nightly backups, and is not run again, if a module cannot be copied", function()
    at:run "mkdir -p tables all/2020-01-0{1,2}T000000Z && touch tables/a.lua all/2020-01-0{1,2}T000000Z/manifest.json"
    at:run "ln -s nowhere tables/b.lua"
    at:run(("KEEP=2 FLAGS=$AT '%s/packaging/nightly-backup' perilune all tables"):format(lfs.currentdir()), "warning")
    assert.is_truthy(at:run "ls all":find "^2020%-01%-02T000000Z\n%S+\n$")
    at:run "ls all/*/tables/a.lua"
  end)
end)
