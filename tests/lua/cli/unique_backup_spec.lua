--- Backups, restores, salvages and caches keep the rule of a unique global index.
local eventually = require "eventually"
local server = require "server"
local workbench = require "workbench"

describe("a table with a unique global index #direct", function()
  local at

  local function wait_for(name, pattern)
    eventually(pattern, function() return at:ask("DESCRIBE " .. name):find(pattern) end)
  end

  local function expect_rule(name)
    wait_for(name, '"ByMail":{"id"[^}]*"state":"active"')
    assert.matches('"Id":1,', at:ask(('GET %s/ByMail {"Mail":"m1"}'):format(name)))
    local said = at.server:shell("-c", ('PUT %s {"Id":0,"Mail":"m1"}'):format(name))
    assert.matches("the unique index ByMail already", said)
    assert.matches('"ok":true', at:ask "CHECK")
  end

  before_each(function()
    at = workbench.open("--partitions", "2")
    at:ask('CREATE Users {"partition_key":"Id:N","indexes":' ..
      '{"ByMail":{"partition_key":"Mail:S","unique":true,"project":"keys_only"}}}')
    for id = 1, 3 do at:ask(('PUT Users {"Id":%d,"Mail":"m%d"}'):format(id, id)) end
  end)
  after_each(function() at:close() end)

  it("keeps it in a restored table and in a restored database", function()
    at:run "perilune backup $AT saved"
    at:run "perilune restore $AT saved --table Users --as Again"
    expect_rule "Again"
    at:run "perilune restore saved restored"
    at:serve "restored"
    expect_rule "Users"
  end)

  it("keeps its duplicates through a restart, a backup and both kinds of restore", function()
    at:ask 'ALTER Users {"indexes":{"ByMail":null}}'
    at:ask 'PUT Users {"Id":4,"Mail":"m2"}'
    at:ask 'ALTER Users {"indexes":{"ByMail":{"partition_key":"Mail:S","unique":true}}}'
    wait_for("Users", '"duplicate_values":1')
    at:serve "data"
    at:run "perilune backup $AT saved && perilune restore saved restored"
    at:serve "restored"
    at:run("perilune restore $AT saved --table Users --as Again", "a unique index has duplicates")
    for _, name in ipairs { "Users", "Again" } do
      assert.matches('"duplicate_values":1', at:ask("DESCRIBE " .. name))
      at:ask(('DEL %s {"Id":4}'):format(name))
      expect_rule(name)
    end
  end)

  it("frees the value of an item that a salvage has lost", function()
    at:ask(('PUT Users {"Id":4,"Mail":"lost","V":"%s"}'):format(("needle"):rep(1000)))
    at:stop()
    at:run "sed -i s/needle/noodle/g data/data/0.mdb"
    at:expect(3, "perilune backup --salvage --data data saved")
    at:run "perilune restore saved restored"
    at:serve "restored"
    expect_rule "Users"
    at:ask 'PUT Users {"Id":5,"Mail":"lost"}'
  end)

  it("is looked up past a cache", function()
    local cache = assert(server.start_cache(at.folder .. "/cache.log", at.server))
    finally(function() cache:stop() end)
    local function look_up() return (cache:shell("-c", 'GET Users/ByMail {"Mail":"m1"}')) end
    assert.matches('"Id":1,', look_up())
    at:ask 'DEL Users {"Id":1}'
    at:ask 'UPDATE Users {"Id":2} SET Mail = "m1"'
    assert.matches('"Id":2,', look_up())
  end)
end)
