--- Copies of directories that no position gives away: of one node, and of a whole cluster.
local cluster = require "cluster"
local line_client = require "line_client"
local server = require "server"

local start, stop, must = cluster.start, cluster.stop, cluster.must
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
