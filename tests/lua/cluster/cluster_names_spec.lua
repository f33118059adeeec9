--- Host names that are shared, wrong or gone. The nodes run in a network namespace with a hosts file of its own.
local polling = require "polling"
local server = require "server"

local folder, holder, holder_pid, nodes

local function inside(line)
  return ("nsenter --target %d --net --mount --wd=%s env RESOLV_MULTI=on %s"):format(holder_pid, folder, line)
end

local function perilune(words)
  return server.execute(inside(("timeout 100 %s %s"):format(server.quote(server.program), words)))
end

local function set_hosts(...)
  local file <close> = assert(io.open(folder .. "/hosts", "w"))
  file:write(table.concat({ ... }, "\n"), "\n")
end

local function serve(n, flags)
  return ("serve --data n%d --cluster-secret secret --listen 127.0.0.1:700%d --http off %s"):format(n, n, flags)
end

local function start(n, flags)
  local line = inside(server.quote(server.program) .. " " .. serve(n, flags))
  local pipe = assert(io.popen(("echo $$; exec %s >>%s/n%d.log 2>&1"):format(line, folder, n)))
  nodes[n] = setmetatable({ pipe = pipe, pid = pipe:read "l" }, server)
end

local function eventually(try)
  local said, code
  for _ in polling() do
    said, code = try()
    if code == 0 then return end
  end
  error(said .. server.execute(("tail -n 30 %s/*.log"):format(folder)), 2)
end

local function succeeds_at(n, statement)
  eventually(function() return perilune(("shell --connect 127.0.0.1:700%d -c '%s'"):format(n, statement)) end)
end

local function wait_for_log(n, text)
  eventually(function() return server.execute(("grep -F '%s' %s/n%d.log"):format(text, folder, n)) end)
end

local CREATE, PUT = 'CREATE Notes {"partition_key":"Id:N"}', 'PUT Notes {"Id":1}'

local function it_in_network(name, test)
  it(name, function()
    folder, nodes = server.new_folder(), {}
    set_hosts()
    holder = assert(io.popen(("cd %s && exec unshare --net --mount sh -c '%s' 2>&1"):format(folder, [[
      echo "hosts: files" >nsswitch && mount --bind nsswitch /etc/nsswitch.conf && mount --bind hosts /etc/hosts &&
      ip link set lo up && echo $$ && exec sleep 600]])))
    local said = holder:read "l"
    holder_pid = tonumber(said)
    if not holder_pid then pending("this machine gives no network namespace: " .. tostring(said)) end
    perilune "secret secret"
    test()
  end)
end

describe("nodes with host names #long", function()
  after_each(function()
    local codes = {}
    for n, node in pairs(nodes) do codes[n] = node.stopped and 0 or node:stop() end
    if holder_pid then server.execute("kill " .. holder_pid) end
    holder:close()
    server.remove(folder)
    for _, code in pairs(codes) do assert.are.equal(0, code) end
  end)

  it_in_network("join by a name that has their own address, one without a route, and later the cluster's", function()
    start(1, "--peer 127.0.0.11:7891 --bootstrap-expect 1 --name n1")
    succeeds_at(1, CREATE)
    start(2, "--peer 127.0.0.12:7891 --join db.test:7891")
    wait_for_log(2, "the host is not known")
    set_hosts("127.0.0.12 db.test", "192.0.2.1 db.test")
    wait_for_log(2, "192.0.2.1:7891: Network is unreachable")
    set_hosts("127.0.0.12 db.test", "192.0.2.1 db.test", "127.0.0.11 db.test")
    succeeds_at(2, PUT)
  end)

  it_in_network("reconnect and forward writes while their names do not resolve", function()
    set_hosts("127.0.0.11 n1.test", "192.0.2.1 n1.test", "127.0.0.12 n2.test", "192.0.2.2 n2.test")
    start(1, "--peer n1.test:7891 --bootstrap-expect 1 --name n1")
    start(2, "--peer n2.test:7891 --join n1.test:7891")
    succeeds_at(2, CREATE)
    set_hosts()
    assert.are.equal(0, nodes[1]:stop())
    wait_for_log(2, "lost a node")
    start(1, "--peer 127.0.0.11:7891 --advertise-peer n1.test:7891")
    succeeds_at(2, PUT)
  end)

  it_in_network("find each other after swapping addresses, once the names follow", function()
    set_hosts("127.0.0.11 n1.test", "127.0.0.12 n2.test")
    start(1, "--peer n1.test:7891 --bootstrap-expect 1 --name n1")
    start(2, "--peer n2.test:7891 --join n1.test:7891")
    succeeds_at(2, CREATE)
    for n = 1, 2 do assert.are.equal(0, nodes[n]:stop()) end
    for n = 1, 2 do start(n, ("--peer 127.0.0.1%d:7891 --advertise-peer n%d.test:7891"):format(3 - n, n)) end
    succeeds_at(1, PUT)
    succeeds_at(2, "PING")
    server.execute "sleep 1" -- lets each node reach itself under the other's name
    set_hosts("127.0.0.12 n1.test", "127.0.0.11 n2.test")
    succeeds_at(2, PUT)
  end)

  it_in_network("exit with a status that systemd retries until their own name and address exist", function()
    local flags = "--peer n1.test:7891 --bootstrap-expect 1 --name n1"
    assert.are.equal(1, select(2, perilune(serve(1, flags))))
    set_hosts "192.0.2.1 n1.test"
    assert.are.equal(1, select(2, perilune(serve(1, flags))))
    server.execute(inside "ip address add 192.0.2.1/32 dev lo")
    start(1, flags)
    succeeds_at(1, CREATE)
  end)
end)
