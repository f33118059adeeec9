--- A loopback network of one test's own, in which the links of nodes can be cut. While it is open, every command of
-- server.execute() runs inside it. Node nI has the address 127.0.0.1I, and its group ID marks what it dials.
-- The name all.test has the addresses of n1 to n5.
local assert = require "luassert"
local server = require "server"

local network = {}
local execute = server.execute
local holder, pid, hosts

local function group_of(name) return 61000 + tonumber(name:sub(2)) end

local function nft(rules)
  local said, code = server.execute("nft " .. server.quote(rules))
  assert.are.equal(0, code, said)
end

function network.host(name) return "127.0.0.1" .. name:sub(2) end

--- Returns nil and the reason if this machine cannot provide one.
function network.open()
  local said, code = execute "unshare --net --uts --mount nft add table ip nodes"
  if code ~= 0 then return nil, "no network namespace with nftables: " .. said end
  holder = assert(io.popen "exec unshare --net sh -c 'ip link set lo up && echo $$ && exec sleep 3600'")
  pid = assert(holder:read "l")
  hosts = os.tmpname()
  local file <close> = assert(io.open(hosts, "w"))
  for i = 1, 5 do file:write(("%s n%d\n%s all.test\n"):format(network.host("n" .. i), i, network.host("n" .. i))) end
  function server.execute(line)
    return execute(("nsenter --target %s --net sh -c %s"):format(pid, server.quote(line)))
  end
  nft [[table ip nodes { chain callers { type filter hook output priority 0; }
    chain cuts { type filter hook input priority 0; }; }]]
  return true
end

--- From now on `host` resolves to the address of a node, also for nodes that are running.
function network.add_name(host, name)
  local file <close> = assert(io.open(hosts, "a"))
  file:write(("%s %s\n"):format(network.host(name), host))
end

--- From now on `host` does not resolve. The file is rewritten in place, because the nodes have mounted it.
function network.remove_name(host)
  local text = execute(("grep -vwF %s %s"):format(host, hosts))
  local file <close> = assert(io.open(hosts, "w"))
  file:write(text)
end

function network.close()
  if not holder then return end
  server.execute = execute
  execute("kill " .. pid)
  holder:close()
  holder = nil
  os.remove(hosts)
end

--- A command that becomes `line` on the machine with this host name.
function network.command(name, line)
  nft(("add rule ip nodes callers ct state new meta skgid %d ct mark set %d"):format(group_of(name), group_of(name)))
  line = ("hostname %s && mount --bind %s /etc/hosts && RESOLV_MULTI=on exec %s"):format(name, hosts, line)
  return ("exec nsenter --target %s --net unshare --uts --mount setpriv --regid %d --keep-groups sh -c %s"):format(pid,
    group_of(name), server.quote(line))
end

--- Silently drop all packets between two nodes. Clients still reach both.
function network.cut(a, b)
  for from, to in pairs { [a] = b, [b] = a } do
    nft(("add rule ip nodes cuts ct mark %d ct original ip daddr %s drop"):format(group_of(from), network.host(to)))
  end
end

function network.heal() nft "flush chain ip nodes cuts" end

return network
