--- Real nodes of a ring, and clients that write while it changes. It builds on the module `cluster`.
local assert = require "luassert"
local cluster = require "cluster"
local line_client = require "line_client"
local server = require "server"
local surroundings = require "surroundings"
local trio = require "trio"

local ring = {}
local folder, nodes, common, words_of, sets_groups, writers, written

---@type table<string, string> another server than this build's, by the node's name
ring.programs = {}

---@type table<string, table> a node's own file system (`mount`), by the node's name. ring.close() removes it
ring.disks = {}

---@type table<string, boolean> the nodes that ring.start() gives no `--groups`, by name. ring.open() resets it
ring.keeps_default = {}

---@type string the client that ring.start_writers() starts. ring.open() resets it
ring.writer = nil

---@type string further arguments of `env` for all nodes. ring.open() resets it
ring.environment = ""

--- Begin anew. A node has the `surroundings` of the file NAME.clock in the folder, if that exists.
---@param ... string words for all nodes
---@return string folder
---@return table nodes
function ring.open(...)
  common, words_of, writers, written, ring.programs = { "--io-threads", "1", ... }, {}, {}, {}, {}
  ring.writer, ring.keeps_default, sets_groups = "ring_writer", {}, {}
  ring.environment = ""
  folder, nodes = cluster.open(function(name, line)
    local flags = line:sub(#server.quote(server.program) + 1)
    local environment, disk = surroundings.environment(("%s/%s.clock"):format(folder, name)), ring.disks[name]
    environment = environment .. " " .. ring.environment
    local command = ("exec env %s %s%s"):format(environment, server.quote(ring.programs[name] or server.program), flags)
    return disk and "exec " .. disk:command(("%s --data %s/%s"):format(command, disk.path, name)) or command
  end)
  return folder, nodes
end

function ring.close()
  for _, writer in ipairs(writers) do
    server.execute("kill " .. writer.pid)
    writer.pipe:close()
  end
  local is_clean, reports = pcall(cluster.close)
  for _, disk in pairs(ring.disks) do disk:remove() end
  ring.disks = {}
  if not is_clean then error(reports, 0) end
end

--- Start the first node of a cluster without a ring, which only the previous release can create.
---@param name string
---@param previous string its program
---@param ... string the node's own words
function ring.start_without_ring(name, previous, ...)
  ring.programs[name] = previous
  ring.start(name, "--bootstrap-expect", "1", ...)
  cluster.must "TABLES"
  cluster.stop(name)
  ring.programs[name] = nil
  ring.start(name)
end

---@param name string of a node that starts for the first time
---@param words string[]
---@return boolean
local function needs_groups(name, words)
  local count = 0
  for _ in pairs(nodes) do count = count + 1 end
  return count >= 3 and not ring.programs[name] and not ring.keeps_default[name] and
    not table.concat(words, " "):find "%-%-groups"
end

--- Start a node. A new one joins any that is up. The fourth and later ones get `--groups 1`, so that a few nodes have
--- several groups.
---@param name string
---@param ... string its own words, which later starts repeat
function ring.start(name, ...)
  words_of[name] = ... and { ... } or words_of[name] or {}
  local words = { "--name", name, table.unpack(common) }
  table.move(words_of[name], 1, #words_of[name], #words + 1, words)
  if not nodes[name] then sets_groups[name] = needs_groups(name, words) end
  if sets_groups[name] then table.move({ "--groups", "1" }, 1, 2, #words + 1, words) end
  for _, other in pairs(nodes[name] and {} or nodes) do
    if not other.down then
      table.move({ "--join", other.peer }, 1, 2, #words + 1, words)
      break
    end
  end
  cluster.start(name, words)
end

--- Start those of n1 to nCOUNT that are new, in the zones a, b and c by turns. n1 founds the ring.
---@param count integer
function ring.start_in_zones(count)
  if not nodes.n1 then ring.start("n1", "--zone", "a", "--ring", "--bootstrap-expect", "1") end
  for i = 2, count do
    if not nodes["n" .. i] then ring.start("n" .. i, "--zone", ({ "a", "b", "c" })[(i - 1) % 3 + 1]) end
  end
end

--- Wait until a node sees a ring at rest, with `count` nodes that are all up and three voters.
---@param at string
---@param count integer
---@return table ring the reply to RING
function ring.wait_for_rest(at, count)
  local now
  cluster.wait_until(("%s sees %d nodes at rest"):format(at, count), function()
    local said, up = nodes[at]:shell("-c", "RING"), 0
    for _, row in ipairs(cluster.ask(at, "NODES")) do up = up + (row.state == "up" and 1 or 0) end
    now = cluster.ask(at, "RING")
    return now.version and not now.step and up == count and #now.nodes == count and #now.holders == 3 and
      #now.voters == 3, said
  end)
  return now
end

--- Wait until a node sees a balanced ring of `count` nodes.
---@param at string
---@param count integer
---@param look? fun(now: table) gets each reply to RING
---@return table ring the last one
function ring.wait_for_balance(at, count, look)
  local now
  cluster.wait_until(("%s sees %d nodes in balance"):format(at, count), function()
    now = cluster.ask(at, "RING")
    if look and now.groups then look(now) end
    return now.balanced and #now.nodes == count, now.step
  end)
  return now
end

--- Wait until a node sees a balanced ring in which each of three nodes leads one group.
---@param at string
---@return string ... the leaders of the three groups
function ring.wait_for_spread_leaders(at)
  local a, b, c
  cluster.wait_until("each node leads a group", function()
    local now = cluster.ask(at, "RING")
    if not now.balanced or #now.groups < 3 then return false, now.step end
    a, b, c = now.groups[1].leader, now.groups[2].leader, now.groups[3].leader
    return a and b and c and a ~= b and b ~= c and a ~= c
  end)
  return a, b, c
end

--- Send a request that may be repeated, until no failover interrupts it. It must not fail.
---@param at string
---@param request string
---@return string said
function ring.must(at, request)
  local said, code
  cluster.wait_until(request, function()
    said, code = nodes[at]:shell("-c", request)
    return code == 0 or not trio.is_interrupted { error = said:match "ERR (.*)" }, said
  end)
  assert(code == 0 or request:find "^CREATE" and said:find "already exists", said)
  return said
end

--- Run `perilune WORDS --connect` at a node until it says the sentence: what it knows of others is a moment old.
---@param at string
---@param words string
---@param sentence string
---@return integer code
function ring.wait_for_answer(at, words, sentence)
  local said, code
  cluster.wait_until(("%s says %q"):format(words, sentence), function()
    said, code = server.execute(("%s %s --connect %s"):format(server.program, words, nodes[at].address))
    return said:find(sentence, 1, true), said
  end)
  return code
end

--- Let a client write at each of these nodes, and wait until all do.
---@param ... string
function ring.start_writers(...)
  assert(io.open(folder .. "/writing", "w")):close()
  for _, at in ipairs { ... } do
    local name = ("%s.%d"):format(at, #written + #writers)
    local pipe = assert(io.popen(('echo $$; exec "$PL_LUA" tests/lua/support/%s.lua %s %s %s/writing >%s/%s.said 2>&1')
      :format(ring.writer, nodes[at].address, name, folder, folder, name)))
    writers[#writers + 1] = { name = name, pipe = pipe, pid = pipe:read "l" }
    cluster.wait_until(name .. " writes", function()
      return nodes[at]:shell("-c", ('GET Things {"P":"%s-1"}'):format(name)):find(name .. "-1", 1, true)
    end)
  end
end

---@param after_kills? boolean errors that a failover may cause are allowed; otherwise none is
function ring.stop_writers(after_kills)
  os.remove(folder .. "/writing")
  while #writers > 0 do
    local writer = table.remove(writers)
    writer.pipe:close()
    local said = server.execute(("cat %s/%s.said"):format(folder, writer.name))
    local errors, count = said:match "^(.-)(%d+)\n$"
    assert(count, said)
    for line in errors:gmatch "[^\n]+" do
      assert(after_kills and trio.is_interrupted { error = line:match "^ERR (.*)" },
        ("%s: %s\n%s"):format(writer.name, line, cluster.logs()))
    end
    for i = 1, tonumber(count) do written[#written + 1] = writer.name .. "-" .. i end
  end
end

--- The table must have exactly the items that the writers were told it has.
---@param ask fun(request: string): string
function ring.expect_items(ask)
  local found, after = {}, nil
  repeat
    local said = ask("SCAN Things CONSISTENT" .. (after and " AFTER " .. after or ""))
    after = said:match '"next":(%b{})'
    for key in said:gsub('"next":%b{}', ""):gmatch '"P":"(.-)"' do found[#found + 1] = key end
  until not after
  table.sort(found)
  table.sort(written)
  assert.are.same(written, found)
end

--- Begin a TAIL of Things. The returned function expects one record for each write, and no other.
-- After kills, a busy machine may have had no leader for so long that the TAIL must go on from its last position.
---@param at string
---@return fun(after_kills?: boolean)
function ring.tail(at)
  local position, before_position, found = "oldest", 0, {}
  local function begin() return line_client.connect(nodes[at].address):send("TAIL Things FROM %s", position) end
  local client = begin()
  return function(after_kills)
    while #found < #written do
      local line = client.from:read "l" or "nothing"
      if after_kills and trio.is_interrupted { error = line:match "^ERR (.*)" } then
        client:close()
        client, found = begin(), table.move(found, 1, before_position, 1, {})
      elseif line:find '^ROW {"position"' then
        position, before_position = line:match '"position":"(.-)"', #found
      else
        found[#found + 1] = line:match '^ROW .*"keys":{"P":"(.-)"}' or
          error(("the TAIL at %s said %s\n%s"):format(at, line, cluster.logs()))
      end
    end
    client:close()
    table.sort(found)
    table.sort(written)
    assert.are.same(written, found)
  end
end

return ring
