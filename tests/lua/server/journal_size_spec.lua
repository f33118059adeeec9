local line_client = require "line_client"
local workbench = require "workbench"

describe("the journal of a server with little memory #direct", function()
  it("has small files, which keep all writes across a kill", function()
    local bench = workbench.open("--memory-mb", "12")
    finally(function() bench:close() end)
    local client <close> = line_client.connect(bench.server.address)
    client:ask 'CREATE Things {"partition_key":"P:N"}'
    for p = 1, 50 do assert.are.equal("OK", client:ask('PUT Things {"P":%d,"V":"%s"}', p, ("v"):rep(300000))) end
    bench:kill()
    assert.are.equal("", bench:run "find data/journal -size +8M")
    bench:serve "data"
    assert.matches('"items":50', bench:ask "DESCRIBE Things")
  end)
end)
