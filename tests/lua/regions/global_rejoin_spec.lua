--- A region that rejoins from a backup: what its triggers see, and which times its history has.
local cluster = require "cluster"
local regions = require "regions"
local server = require "server"

local ask, says, wait_for = regions.ask, cluster.says, regions.wait_for

local MODULES = {
  seen = [[return { table = "Seen", partition_key = "What:S" }]],
  people = [[return { table = "People", partition_key = "Name:S", stream = "keys_only", recovery_days = 1,
    regions = { "us", "eu" }, indexes = { ByAge = { partition_key = "Age:N" } },
    triggers = { note = { from = "all", run = function(records, db)
      for _, r in ipairs(records) do db:update("Seen", { What = r.event .. " " .. r.keys.Name }, "ADD Times 1") end
    end } } }]],
}

describe("a region that rejoins from a backup", function()
  local folder, nodes, before_backup_ms, after_backup_ms, while_joining_ms

  ---@param name string
  ---@param request string
  ---@param ... any
  ---@return string line
  ---@return string[] rows
  local function must(name, request, ...)
    local line, rows = ask(name, request, ...)
    assert(line and not line:find "^ERR", request .. ": " .. tostring(line))
    return line, rows
  end

  --- A time in us that is after all that has happened so far, and before all that follows.
  ---@return integer
  local function time_between()
    local function now_ms() return tonumber(must("us", "DESCRIBE People"):match '"latest_ms":(%d+)') end
    local at_ms = now_ms() + 3
    cluster.wait_until("time passes", function() return now_ms() > at_ms end)
    return at_ms
  end

  setup(function()
    folder, nodes = regions.open { us = { "--partitions", "2" }, eu = { "--partitions", "1" } }
    server.execute(("mkdir %s/tables"):format(folder))
    for name, text in pairs(MODULES) do
      assert(io.open(("%s/tables/%s.lua"):format(folder, name), "w")):write(text):close()
    end
    regions.start("--scripts", folder .. "/tables", "--tombstone-round-ms", "100")
    wait_for("us", "COUNT People", '"count":0')
    for _, name in ipairs { "kept", "changed", "deleted" } do must("eu", 'PUT People {"Name":"%s","Age":1}', name) end
    wait_for("us", "COUNT Seen", '"count":3')

    regions.set_links("cut", "us")
    must("us", 'PUT People {"Name":"unsent","Age":1}')
    wait_for("us", "COUNT Seen", '"count":4')
    before_backup_ms = time_between()
    assert.are.equal(0, select(2, server.run("backup", "--connect", nodes.us.address, folder .. "/backup")))
    after_backup_ms = time_between()
    cluster.stop "us"
    server.remove(folder .. "/us")
    must("eu", 'PUT People {"Name":"changed","Age":2}')
    must("eu", 'DEL People {"Name":"deleted"}')
    must("eu", 'PUT People {"Name":"new","Age":1}')
    assert.are.equal(0, select(2, server.run("restore", folder .. "/backup", folder .. "/us")))
    assert(regions.start_node "us")

    regions.set_links("up", "us")
    regions.set_links("cut", "eu", "us", true)
    wait_for("us", "REGION REJOIN People DISCARD", "OK")
    while_joining_ms = time_between()
    says(ask("us", "RECOVERY BACKUP People early"), "has no complete copy here")
    says(ask("us", "RECOVERY RESTORE People AS Early"), "has no complete copy here")
    regions.set_links("up", "us")
    wait_for("us", "COUNT People", '"count":')
  end)
  teardown(regions.close)

  it("has the items and index entries of the others", function()
    says(regions.command("us", "verify", "People"), "People: 3 items, the same in eu and us")
    says(must("us", "COUNT People/ByAge"), '"count":3')
    says(must("us", "CHECK"), '"ok":true')
  end)

  it("gives its triggers only the differences", function()
    wait_for("us", "COUNT Seen", '"count":8')
    local seen = {}
    for _, row in ipairs((select(2, must("us", "SCAN Seen")))) do
      seen[row:match '"What":"([^"]+)'] = tonumber(row:match '"Times":(%d+)')
    end
    assert.are.same({
      ["insert kept"] = 1, ["insert changed"] = 1, ["insert deleted"] = 1, ["insert unsent"] = 1,
      ["modify changed"] = 1, ["remove deleted"] = 1, ["remove unsent"] = 1, ["insert new"] = 1,
    }, seen)
  end)

  it("restores no time at which it lacked writes, and all others", function()
    for _, at_ms in ipairs { after_backup_ms, while_joining_ms } do
      says(ask("us", "RECOVERY RESTORE People AS Wrong AT %d", at_ms), "InvalidRestoreTimeException")
    end
    must("us", "RECOVERY RESTORE People AS Before AT %d", before_backup_ms)
    wait_for("us", "COUNT Before", '"count":4')
    must("us", "RECOVERY RESTORE People AS After AT %d", time_between())
    wait_for("us", "COUNT After", '"count":3')
  end)
end)

describe("triggers that had run after the backup from which their region rejoins", function()
  local modules = {
    hooks = [[return { table = "Hooks", partition_key = "Name:S" }]],
    mails = [[return { table = "Mails", partition_key = "Name:S", regions = { "us", "eu" } }]],
    copies = [[return { table = "Copies", partition_key = "Name:S" }]],
    counts = [[return { table = "Counts", partition_key = "Name:S" }]],
    users = [[
      local function add_to(name)
        return function(records, db)
          for _, r in ipairs(records) do db:update(name, r.keys, "ADD Times 1") end
        end
      end
      return { table = "Users", partition_key = "Name:S", stream = "keys_only", regions = { "us", "eu" }, triggers = {
        mail = { from = "all", region = "us", run = add_to "Mails" },
        copy = { from = "all", region = "us", run = add_to "Copies" },
        count = { run = add_to "Counts" },
        hook = { from = "all", region = "us", deliver = function(r, db)
          assert(r.keys.Name ~= "pending" or db:get("Hooks", { Name = "ready" }), "not ready")
          add_to "Hooks" ({ r }, db)
        end } } }]],
  }
  local folder, nodes

  local function sign_up(name) wait_for("eu", ('PUT Users {"Name":"%s"}'):format(name), "OK") end
  local function expect(name, count) wait_for("us", "COUNT " .. name, ('"count":%d,'):format(count)) end

  before_each(function()
    folder, nodes = regions.open { us = { "--partitions", "1" }, eu = { "--partitions", "1" } }
    server.execute(("mkdir %s/tables"):format(folder))
    for name, text in pairs(modules) do
      assert(io.open(("%s/tables/%s.lua"):format(folder, name), "w")):write(text):close()
    end
    regions.start("--scripts", folder .. "/tables")
    for _, name in ipairs { "Users", "Mails" } do expect(name, 0) end
  end)
  after_each(regions.close)

  it("run for all differences if the region was only removed", function()
    wait_for("eu", "REGION REMOVE Users us FORCE", "OK")
    wait_for("us", "DESCRIBE Users", '"state":"detached"')
    sign_up "missed"
    wait_for("us", "REGION REJOIN Users DISCARD", "OK")
    for _, name in ipairs { "Mails", "Copies", "Hooks" } do expect(name, 1) end
  end)

  it("keep the region's own writes that come back as dead letters, and no others", function()
    local function letters() return select(2, ask("us", "DEADLETTERS Users/count")) end
    wait_for("us", 'PUT Users {"Name":"saved"}', "OK")
    expect("Counts", 1)
    assert.are.equal(0, select(2, server.run("backup", "--connect", nodes.us.address, folder .. "/backup")))
    for i = 1, 5 do wait_for("us", ('PUT Users {"Name":"own-%d"}'):format(i), "OK") end
    sign_up "foreign"
    wait_for("eu", "COUNT Users", '"count":7')
    cluster.stop "us"
    server.remove(folder .. "/us")
    assert.are.equal(0, select(2, server.run("restore", folder .. "/backup", folder .. "/us")))
    assert(regions.start_node "us")
    wait_for("us", "REGION REJOIN Users DISCARD", "OK")
    assert.are.equal(0, select(2, regions.command("us", "wait", "Users")))
    assert.are.equal("OK", ask("us", 'PUT Users {"Name":"later"}'))

    expect("Counts", 2)
    assert.are.equal(5, #letters())
    for _, letter in ipairs(letters()) do
      says(letter, "the table has rejoined")
      says(letter, "own-")
    end
    says(ask("us", "DEADLETTERS Users/count REPLAY ALL"), "OK")
    expect("Counts", 7)
    expect("Counts FILTER Times > 1", 0)
  end)

  it("do not deliver again what was pending in the backup", function()
    sign_up "pending"
    expect("Users", 1)
    assert.are.equal(0, select(2, server.run("backup", "--connect", nodes.us.address, folder .. "/backup")))
    cluster.stop "us"
    server.remove(folder .. "/us")
    assert.are.equal(0, select(2, server.run("restore", folder .. "/backup", folder .. "/us")))
    assert(regions.start_node "us")
    cluster.wait_until("the record is a dead letter", function()
      local _, letters = ask("us", "DEADLETTERS Users/hook")
      return letters[1] and letters[1]:find "may have handled this change before", letters[1]
    end)
    wait_for("us", 'PUT Hooks {"Name":"ready"}', "OK")
    says(ask("us", "DEADLETTERS Users/hook REPLAY ALL"), "OK")
    expect("Hooks", 2)
  end)

  it("do not deliver again what an unordered webhook was retrying in the backup", function()
    local path = folder .. "/tables/users.lua"
    assert(io.open(path, "w")):write((modules.users:gsub("deliver =", "ordered = false, %0"))):close()
    for _, region in ipairs { "us", "eu" } do says(ask(region, "RELOAD"), "OK") end
    sign_up "pending"
    wait_for("us", "STATS Users", '"waiting":1,')
    assert.are.equal(0, select(2, server.run("backup", "--connect", nodes.us.address, folder .. "/backup")))
    cluster.stop "us"
    server.remove(folder .. "/us")
    assert.are.equal(0, select(2, server.run("restore", folder .. "/backup", folder .. "/us")))
    assert(regions.start_node "us")
    cluster.wait_until("the record is a dead letter", function()
      local _, letters = ask("us", "DEADLETTERS Users/hook")
      return letters[1] and letters[1]:find "may have handled this change before", letters[1]
    end)
    wait_for("us", 'PUT Hooks {"Name":"ready"}', "OK")
    says(ask("us", "DEADLETTERS Users/hook REPLAY ALL"), "OK")
    expect("Hooks", 2)
  end)

  it("fill local tables again, and keep what could happen twice as dead letters", function()
    assert.are.equal(0, select(2, server.run("backup", "--connect", nodes.us.address, folder .. "/backup")))
    sign_up "greeted"
    wait_for("eu", "COUNT Mails", '"count":1')
    cluster.stop "us"
    sign_up "missed"
    server.remove(folder .. "/us")
    assert.are.equal(0, select(2, server.run("restore", folder .. "/backup", folder .. "/us")))
    assert(regions.start_node "us")
    for _, name in ipairs { "Mails", "Users" } do wait_for("us", ("REGION REJOIN %s DISCARD"):format(name), "OK") end
    expect("Users", 2)
    sign_up "later"

    expect("Copies", 3)
    expect("Hooks", 1)
    expect("Mails", 2)
    for _, trigger in ipairs { "mail", "hook" } do
      local _, letters = ask("us", "DEADLETTERS Users/%s", trigger)
      assert.are.equal(2, #letters)
      for _, letter in ipairs(letters) do
        says(letter, "the table has rejoined")
        local verb = letter:find "missed" and "REPLAY" or "PURGE"
        says(ask("us", "DEADLETTERS Users/%s %s %s", trigger, verb, letter:match '"id":"([^"]+)'), "OK")
      end
    end
    expect("Hooks", 2)
    expect("Mails", 3)
    for _, name in ipairs { "Mails", "Copies", "Hooks" } do expect(name .. " FILTER Times > 1", 0) end
  end)
end)
