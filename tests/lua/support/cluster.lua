--- Servers of a cluster: processes of their own, on loopback, in one folder. For specs.
local assert = require "luassert"
local eventually = require "eventually"
local json = require "ways.json"
local polling = require "polling"
local server = require "server"
local settled = require "settled"

local cluster = {}
local folder, nodes, launch

cluster.ALL_VOTE = "3 nodes: a write is on two disks when it is acknowledged, and any one node may fail."

--- Begin anew.
-- @treturn string the folder: data in it are named like their node, and its log NAME.log
-- @treturn table the nodes by name, as server.start() returns them; `peer` is where other nodes reach one
---@param launcher? fun(name: string, line: string): string what becomes a node's server, given its command line
function cluster.open(launcher)
  launch = launcher or function(_, line) return "exec " .. line end
  folder, nodes = server.new_folder(), {}
  return folder, nodes
end

--- End what is still up, and remove all. It fails if a log has a sanitizer's report or a failed assertion, which the
-- other nodes may have hidden from the spec.
function cluster.close()
  for name, node in pairs(nodes) do
    local code = io.type(node.pipe) == "file" and not node.down and node:stop() or 0
    if code ~= 0 then
      print(("%s ended with %d:\n%s"):format(name, code, server.execute(("tail %s/%s.log"):format(folder, name))))
    end
  end
  local reports = server.execute(("grep -ahsE -m 1 -A 90 '(ERROR|WARNING|FATAL): [A-Za-z]+Sanitizer|%s' %s/*.log")
    :format("^perilune: assertion failed", folder))
  for name in pairs(nodes) do server.keep_log(("%s/%s.log"):format(folder, name)) end
  server.remove(folder)
  if reports ~= "" then error(reports, 0) end
end

local was_given = {} -- ports on which a node may not listen yet

-- A port below those that the kernel hands out, so that no other test is given it while its node is down.
-- math.random() would give the same ports to specs that have the same seed.
local function free_address()
  local random <close> = assert(io.open("/dev/urandom", "rb"))
  local sockets <close> = assert(io.open "/proc/net/tcp")
  local port = 12000 + string.unpack("I4", random:read(4)) % 20000
  if was_given[port] or sockets:read("a"):find((":%04X "):format(port)) then return free_address() end
  was_given[port] = true
  return "127.0.0.1:" .. port
end
cluster.free_address = free_address

--- Start a node, or start it again where it was. `words` are for its first start.
function cluster.start(name, words)
  local old = nodes[name]
  local line = { server.program, "serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--data",
    folder .. "/" .. name, "--peer", old and old.peer or free_address(), table.unpack(words or {}) }
  if not old then server.allow_creation(line) end
  for i, word in ipairs(line) do line[i] = server.quote(word) end
  local command = ("echo $$; %s 2>>%s/%s.log"):format(launch(name, table.concat(line, " ")), folder, name)
  local node = server.start_by(command) or error(name .. " does not start:\n" .. cluster.logs())
  node.peer = table.concat(node.lines, "\n"):match "other nodes%s+(%S+)"
  nodes[name] = node
  return node
end

--- Start a node without waiting for it. `command` must exec the server, and all that it prints goes to its log.
function cluster.spawn(name, command, address)
  local pipe = assert(io.popen(("echo $$; %s >>%s/%s.log 2>&1"):format(command, folder, name)))
  nodes[name] = setmetatable({ pipe = pipe, pid = tonumber(pipe:read "l"), address = address }, server)
end

function cluster.kill(name)
  server.execute("kill -KILL " .. nodes[name].pid)
  nodes[name].pipe:close()
  nodes[name].down = true
end

function cluster.stop(name)
  nodes[name].down = true
  local code = nodes[name]:stop()
  if code ~= 0 then
    error(("%s exited with %d:\n%s"):format(name, code, server.execute(("cat %s/%s.log"):format(folder, name))), 2)
  end
end

--- The ends of all logs, to be shown when something fails.
function cluster.logs()
  return (server.execute(("tail -n 40 %s/*.log"):format(folder)))
end

--- Ask until a node does it: its name, and its answer.
function cluster.must(command)
  for _ in polling() do
    for name, node in pairs(nodes) do
      if not node.down then
        local said, code = node:shell("-c", command)
        if code == 0 then return name, said end
        if not said:find "NotLeaderException" then error(("%s: %s%s"):format(command, said, cluster.logs()), 2) end
      end
    end
  end
  error(command .. " was never done:\n" .. cluster.logs())
end

--- Wait until a node says so in its log.
function cluster.wait_for(name, sentence)
  cluster.wait_until(("%s says %q"):format(name, sentence), function()
    return server.execute(("grep -sF -e %s %s/%s.log"):format(server.quote(sentence), folder, name)) ~= ""
  end)
end

--- Wait until `perilune node list` says so: who leads may change meanwhile, on a busy machine.
function cluster.wait_for_list(sentence, plain)
  local addresses = {}
  for _, node in pairs(nodes) do
    if not node.down then addresses[#addresses + 1] = node.address end
  end
  return cluster.wait_until(("the list says %q"):format(sentence), function()
    local said = server.run("node", "list", "--connect", table.concat(addresses, ","))
    return said:find(sentence, 1, plain ~= false) and said, said
  end)
end

--- `perilune node wait` at a node.
function cluster.wait_until_safe(name)
  local said, code =
    server.execute(("%s node wait --timeout 120 --connect %s"):format(server.program, nodes[name].address))
  if code ~= 0 then error(said .. cluster.logs(), 2) end
end

--- Wait until a node that need not lead has so many items.
function cluster.wait_for_items(name, count)
  cluster.wait_until(("%s has %d items"):format(name, count), function()
    local said = nodes[name]:shell("-c", "COUNT Things")
    return said:match '"count":(%d+)' == tostring(count), said
  end)
end

--- What a server says that never gets ready: it ends by itself, or is stopped once it reports that it waits.
function cluster.words_of(...)
  local words = { "timeout", "60", server.program, "serve", "--listen", "127.0.0.1:0", "--http", "off", ... }
  for i, word in ipairs(words) do words[i] = server.quote(word) end
  local pipe = assert(io.popen("echo $$; exec " .. table.concat(words, " ") .. " 2>&1 </dev/null"))
  local pid, said = pipe:read "l", ""
  for line in pipe:lines "L" do
    said = said .. line
    if line:find "^waits for " then server.execute("kill " .. pid) end
  end
  local _, _, code = pipe:close()
  assert.is_nil(said:find "ready in %d", said)
  return said, code
end

--- Fail unless `said` has the sentence in it.
function cluster.says(said, sentence)
  assert.is_truthy(said:find(sentence, 1, true), ("expected %q in: %s"):format(sentence, said))
end

--- Wait until `is_so` returns true. Its second result is shown when it never does.
---@param what string
---@param is_so fun(): any, string?
function cluster.wait_until(what, is_so)
  return eventually(what, is_so, cluster.logs)
end

--- Wait until the nodes that are up have settled: see the module `settled`.
function cluster.settled()
  settled(nodes, cluster.logs)
end

--- Wait until a node has ended by itself.
---@param name string
---@return integer code
function cluster.wait_for_end(name)
  local node = nodes[name]
  cluster.wait_until(name .. " ends", function()
    return not server.execute(("cat /proc/%d/stat"):format(node.pid)):find "%) [^Z] "
  end)
  node.down = true
  return (select(3, node.pipe:close()))
end

--- What a node says that must not start again.
---@param name string
---@return string
function cluster.refusal_of(name)
  local said, code = server.run("serve", "--listen", "127.0.0.1:0", "--http", "off", "--peer", "127.0.0.1:0", "--data",
    folder .. "/" .. name)
  assert.are.equal(78, code, said)
  return said
end

--- n1, n2 and n3, which all vote, and the empty table Things.
function cluster.start_three()
  cluster.start "n1"
  cluster.must 'CREATE Things {"partition_key":"P:S"}'
  for _, name in ipairs { "n2", "n3" } do cluster.start(name, { "--join", nodes.n1.peer }) end
  cluster.wait_for_list(cluster.ALL_VOTE)
  cluster.settled()
end

--- Start one of three anew with an empty directory, and wait until it votes.
---@param name string
---@param other string the node that it joins
function cluster.replace(name, other)
  server.remove(folder .. "/" .. name)
  nodes[name] = nil
  cluster.start(name, { "--join", nodes[other].peer, "--name", name })
  cluster.wait_for_list(cluster.ALL_VOTE)
end

--- Hand the lead to a node, as soon as it can take it.
---@param name string
function cluster.lead(name)
  cluster.wait_until(name .. " leads", function()
    local said, code = nodes[name]:shell("-c", "NODE LEAD " .. name)
    return code == 0, said
  end)
end

---@param value any as json.read() gives it
---@return any
local function with_numbers(value)
  if getmetatable(value) == json.number then return tonumber(value[1]) end
  for key, member in pairs(type(value) == "table" and value or {}) do value[key] = with_numbers(member) end
  return value
end

---@param name string
---@param command string
---@return table reply
function cluster.ask(name, command)
  local said, code = nodes[name]:shell("-c", command)
  assert.are.equal(0, code, said)
  return with_numbers(json.read(said))
end

--- What NODES says of a node; empty: nothing.
---@param at string
---@param name string
---@return table
function cluster.row(at, name)
  for _, row in ipairs(cluster.ask(at, "NODES")) do
    if row.node == name then return row end
  end
  return {}
end

return cluster
