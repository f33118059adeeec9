--- Secrets and items stay away from the other users of a machine.
local workbench = require "workbench"

describe("other users #direct", function()
  local bench
  lazy_setup(function() bench = workbench.open() end)
  lazy_teardown(function() bench:close() end)

  it("may not read a secret of the server", function()
    bench:write("keys.conf", "access-keys = app:correct-horse-battery\n")
    bench:write("secret", "key = value\n")
    bench:run "chmod 644 keys.conf secret"
    for flags, file in pairs {
      ["serve --in-memory --config keys.conf --access-keys other:battery-staple"] = "keys.conf",
      ["serve --in-memory --script-settings secret"] = "secret",
      ["serve --in-memory --tls-cert secret --tls-key secret"] = "secret",
      ["cache --origin http://127.0.0.1:1 --config keys.conf"] = "keys.conf",
    } do
      bench:expect(78, "perilune " .. flags .. " --listen 127.0.0.1:0 --http 127.0.0.1:0", "run chmod o-rw " .. file)
    end
  end)

  it("cannot read a new export, while an existing file keeps its mode", function()
    bench:ask 'CREATE Users {"partition_key":"Id:N"}'
    bench:run("umask 022; perilune export $AT Users new.jsonl && stat -c mode=%a new.jsonl", "mode=600")
    bench:run("umask 022; chmod 640 new.jsonl; perilune export $AT Users new.jsonl && stat -c mode=%a new.jsonl",
      "mode=640")
  end)

  it("find only the source of an EVAL in the log", function()
    bench:stop()
    bench:serve("audited", "--access-keys", "ops:correct-horse-battery")
    for _, verb in ipairs { "EVAL", "CALL EVAL" } do
      bench:run("PERILUNE_ACCESS_KEYS=ops:correct-horse-battery perilune shell $AT --user ops -c '" ..
        verb .. [[ "return #args.p" {"p":"hunter2"}']], "7")
    end
    local log = bench.server:read_log()
    assert.are.equal(2, select(2, log:gsub('id=ops [^\n]* EVAL "return #args.p"\n', "")), log)
    assert.is_nil(log:find "hunter2")
  end)
end)
