--- Copies of directories that no position gives away: of one node, and of a whole cluster.
local check = require "client.check"
local cluster = require "cluster"
local line_client = require "line_client"
local perilune = require "perilune"
local server = require "server"

local start, stop, must, says = cluster.start, cluster.stop, cluster.must, cluster.says
local folder, nodes

before_each(function() folder, nodes = cluster.open() end)
after_each(cluster.close)

---@param name string of a node that runs
local function copy_while_running(name)
  server.pause(nodes[name].pid)
  server.execute(("cd %s && cp -r %s old; kill -CONT %d"):format(folder, name, nodes[name].pid))
end

---@param name string
local function put_back(name) server.execute(("cd %s && rm -r %s && mv old %s"):format(folder, name, name)) end

---@param name string
---@param key string
local function put_at(name, key)
  local client <close> = line_client.connect(nodes[name].address)
  cluster.wait_until("the write is done", function() return client:ask('PUT Things {"P":"%s"}', key) == "OK" end)
end

describe("an old copy of a node", function()
  --- Only n2 has the last write, and the others would stand long before it.
  local function check_that_the_last_write_survives()
    start "n1"
    start "n3"
    cluster.wait_until("n2 answers", function()
      local said, code = nodes.n2:shell("-c", 'GET Things {"P":"last"} CONSISTENT')
      assert.is_true(code ~= 0 or said:find "last" ~= nil, cluster.logs())
      return code == 0, said
    end)
  end

  it("helps to elect no leader without a write that it has just acknowledged as the leader", function()
    cluster.start_three()
    cluster.lead "n1"
    for _, name in ipairs { "n2", "n3" } do stop(name) end
    start("n2", { "--election-timeout-ms", "2000" })
    cluster.lead "n1"
    put_at("n1", "first")
    copy_while_running "n1"
    put_at("n1", "last")
    cluster.kill "n1"
    put_back "n1"
    check_that_the_last_write_survives()
  end)

  it("helps to elect no leader without a write, although its own log is longer", function()
    cluster.start_three()
    cluster.lead "n1"
    put_at("n1", "first")
    local clients = {}
    for i = 1, 12 do clients[i] = line_client.connect(nodes.n1.address) end
    for _, name in ipairs { "n2", "n3" } do cluster.kill(name) end
    for i, client in ipairs(clients) do
      client:send(('PUT Things {"P":"never %d"}'):format(i))
      server.execute "sleep 0.01"
    end
    cluster.kill "n1"
    for _, client in ipairs(clients) do client:close() end
    server.execute(("cd %s && cp -r n1 old"):format(folder))
    start("n2", { "--election-timeout-ms", "2000" })
    start "n3"
    must 'GET Things {"P":"first"} CONSISTENT'
    start "n1"
    cluster.lead "n1"
    cluster.wait_until_safe "n1"
    stop "n3"
    put_at("n1", "last")
    cluster.kill "n1"
    put_back "n1"
    check_that_the_last_write_survives()
  end)

  for what, count in pairs { shorter = 0, longer = 30 } do
    it(("leads on with a %s log when the node returns that has the lost writes"):format(what), function()
      cluster.start_three()
      cluster.lead "n1"
      put_at("n1", "first")
      stop "n3"
      copy_while_running "n1"
      for i = 1, 10 do put_at("n1", "lost " .. i) end
      cluster.wait_until("n2 has applied them", function()
        return cluster.row("n2", "n2").applied >= cluster.row("n1", "n1").applied
      end)
      for _, name in ipairs { "n1", "n2" } do cluster.kill(name) end
      put_back "n1"
      start "n1"
      start "n3"
      for i = 0, count do put_at("n1", "new " .. i) end
      -- Without its marks, as after a power loss.
      server.execute(("sed -i -E 's/^([0-9]+ [^ ]+ [^ ]+) .*/\\1 0 0/' %s/n2/neighbours"):format(folder))
      start "n2"
      assert.are.equal(78, cluster.wait_for_end "n2")
      cluster.wait_for("n2", "n2 has writes that its cluster has lost")
      put_at("n3", "later")
      says(server.run("export", "Things", "--data", folder .. "/n2"), "lost 1")
    end)
  end

  it("is refused if it is the only voter's, and another node has applied more", function()
    start("n1", { "--bootstrap-expect", "1", "--name", "n1", "--voters", "1" })
    must 'CREATE Things {"partition_key":"P:S"}'
    start("n2", { "--join", nodes.n1.peer, "--voters", "1" })
    cluster.wait_for_list("n2 +%S+ +up", false)
    copy_while_running "n1"
    put_at("n2", "last")
    cluster.wait_until("n2 has applied it", function()
      return cluster.row("n2", "n2").applied >= cluster.row("n1", "n1").applied
    end)
    cluster.kill "n1"
    put_back "n1"
    start("n1", { "--voters", "1" })
    assert.are.equal(78, cluster.wait_for_end "n1")
    cluster.wait_for("n1", "n1 lacks what it has answered for")
  end)

  it("takes no write if it is from before the others joined", function()
    start "n1"
    must 'CREATE Things {"partition_key":"P:S"}'
    copy_while_running "n1"
    for _, name in ipairs { "n2", "n3" } do start(name, { "--join", nodes.n1.peer }) end
    cluster.wait_for_list(cluster.ALL_VOTE)
    stop "n1"
    server.execute "sleep 3" -- the others dial ever less often
    put_back "n1"
    start "n1"
    local said, code = nodes.n1:shell("-c", 'PUT Things {"P":"lost"}')
    assert.are_not.equal(0, code, said)
    assert.are.equal(78, cluster.wait_for_end "n1")
    cluster.wait_for("n1", "n1 lacks what it has answered for")
  end)
end)

describe("a client of a cluster", function()
  local names = { "n1", "n2", "n3" }

  ---@param name string
  ---@return string?
  local function instance_of(name) return nodes[name]:shell("-c", "HELLO 1"):match '"instance":"([%x-]+)/%d+' end

  ---@return string
  local function common_instance()
    cluster.wait_until("all have one instance", function()
      return instance_of "n1" and instance_of "n1" == instance_of "n2" and instance_of "n1" == instance_of "n3"
    end)
    return assert(instance_of "n1")
  end

  --- A shell that has connected to n1. The function sends it one more request, and returns all that it has said.
  ---@param ... string addresses
  ---@return fun(request: string): string
  local function open_shell(...)
    local shell = assert(io.popen(("%s shell --connect %s >%s/said 2>&1"):format(server.program,
      table.concat({ ... }, ","), folder), "w"))
    local function said() return (server.execute(("cat %s/said"):format(folder))) end
    shell:write "NODES\n":flush()
    cluster.wait_until("the shell has connected", function() return said():find '"node"' end)
    if said():match '"node":"(%w+)"' ~= "n1" then -- It was too busy for the shell's first, short attempt.
      shell:close()
      return open_shell(...)
    end
    return function(request)
      shell:write(request, "\n"):close()
      return said()
    end
  end

  before_each(cluster.start_three)

  it("sees one instance for as long as any node runs", function()
    local instance = common_instance()
    for _, name in ipairs(names) do
      cluster.wait_until_safe(name)
      stop(name)
      start(name)
      assert.are.equal(instance, common_instance())
    end
    for _, name in ipairs(names) do stop(name) end
    for _, name in ipairs(names) do start(name) end
    assert.are_not.equal(instance, common_instance())
  end)

  for what, age_ms in pairs { files = 0, machines = 2000 } do
    it("does not go on to a copy of its " .. what, function()
      common_instance()
      for _, name in ipairs { "n2", "n3" } do
        cluster.wait_until_safe(name)
        stop(name)
        server.execute(("cd %s && cp -r %s copy_%s"):format(folder, name, name))
        local script = what == "files" and '"/^lineage/!d"' or
          '-e "/^lineage/!d" -e "s/ [^ ]*$/ $(printf %x $(stat -c %i .))/"' -- A clone has the same inodes.
        server.execute(("cd %s/copy_%s && sed -i %s neighbours"):format(folder, name, script))
        start(name)
      end
      start "copy_n2"
      start("copy_n3", { "--join", nodes.copy_n2.peer })
      cluster.wait_until("the copy has run for a while", function()
        return (tonumber(nodes.copy_n2:shell("-c", "HELLO 1"):match '/(%d+)"') or -1) >= age_ms
      end)
      local db <close> = assert(perilune.connect { nodes.n1.address, nodes.copy_n2.address, timeout_ms = 120000,
        silence_ms = 120000 })
      local ask_shell = open_shell(nodes.n1.address, nodes.copy_n2.address)
      cluster.kill "n1"
      check.fails("WrongDatabaseException", "another copy of the database",
        db:get("Things", { P = "a" }, { on_failure = "RETURN" }))
      check.fails("WrongDatabaseException", "another copy of the database", db:put("Things", { P = "a" }))
      says(ask_shell 'PUT Things {"P":"b"}', "serves another copy of the database")
      cluster.wait_for_items("copy_n2", 0)
    end)
  end

  it("goes on after the others have restarted while its node was cut off", function()
    local instance, addresses = common_instance(), { nodes.n1.address, cluster.free_address() }
    local db <close> = assert(perilune.connect { addresses[1], addresses[2], timeout_ms = 120000, silence_ms = 120000 })
    server.pause(nodes.n1.pid)
    for _, name in ipairs { "n2", "n3" } do cluster.kill(name) end
    start("n2", { "--listen", addresses[2] })
    start "n3"
    cluster.wait_until("the second instance has run for a while", function()
      return (tonumber(nodes.n2:shell("-c", "HELLO 1"):match '/(%d+)"') or 0) > 1000
    end)
    server.execute("kill -CONT " .. nodes.n1.pid)
    cluster.wait_until("all know of both", function()
      return nodes.n2:shell("-c", "HELLO 1"):find("/" .. instance:match "%x+$" .. '"', 1, true)
    end)
    cluster.wait_until_safe "n1"
    assert(db:tables())
    cluster.kill "n1"
    put_at("n2", "a")
    assert.are.equal("a", assert(db:get("Things", { P = "a" }, { consistent = true })).P)
  end)

  it("leaves a node that stays cut off for the others, which have restarted", function()
    common_instance()
    local addresses = { nodes.n1.address, cluster.free_address() }
    local db <close> = assert(perilune.connect { addresses[1], addresses[2], timeout_ms = 120000, silence_ms = 120000 })
    for _, name in ipairs { "n2", "n3" } do cluster.kill(name) end
    assert.are.equal(0, select(2, server.run("secret", folder .. "/secret")))
    start("n2", { "--listen", addresses[2], "--cluster-secret", folder .. "/secret" })
    start("n3", { "--cluster-secret", folder .. "/secret" })
    put_at("n2", "a")
    cluster.wait_until("the second instance has run for a while", function()
      return (tonumber(nodes.n2:shell("-c", "HELLO 1"):match '/(%d+)"') or 0) > 1000
    end)
    db:get("Things", { P = "a" }, { on_failure = "RETURN" })
    assert.are.equal("a", assert(db:get("Things", { P = "a" }, { consistent = true })).P)
  end)

  it("goes on after all nodes have restarted, although its own has not", function()
    common_instance()
    local addresses = { nodes.n1.address, cluster.free_address() }
    local db <close> = assert(perilune.connect { addresses[1], addresses[2], timeout_ms = 120000 })
    local ask_shell = open_shell(table.unpack(addresses))
    for _, name in ipairs(names) do stop(name) end
    start("n2", { "--listen", addresses[2] })
    start "n3"
    put_at("n2", "a")
    cluster.wait_until("there is a new instance", function() return instance_of "n2" end)
    assert.are.equal("a", assert(db:get("Things", { P = "a" }, { consistent = true })).P)
    says(ask_shell "COUNT Things CONSISTENT", '"count":1')
  end)
end)
