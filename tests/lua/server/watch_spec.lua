--- WATCH and fills at a real origin: one server, and a ring.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"

local says = cluster.says
local CREATE = [[CREATE Users {"partition_key":"Id:S","indexes":{"ByCity":{"partition_key":"City:S"}}}]]

--- Follow one group as a cache does. The result asks once more, and returns the number of scopes and the reply.
local function follow(client, group)
  local position, catalog = "", ""
  local function again(waits)
    local said = client:ask('WATCH {"group":%d,"after":"%s","catalog":"%s","wait":%s,"tables":["Users"]}',
      group, position, catalog, waits or false)
    position, catalog = assert(said:match '^OK .*"position":"(%x+)"', said), said:match '"catalog":"(%x+)"'
    return #said:match '"invalidations":"([^"=]*)' * 6 // 8 // 16, said
  end
  says(select(2, again()), '"gap":true')
  return again
end

local function must(client, ...)
  local said = client:ask(...)
  assert(said:find "^OK", said)
  return said
end

describe("WATCH at one server", function()
  local folder, running, watcher, writer

  setup(function()
    folder = server.new_folder()
    running = assert(server.start(folder .. "/log", "--data", folder .. "/data"))
    watcher, writer = line_client.connect(running.address), line_client.connect(running.address)
    must(writer, CREATE)
    must(writer, 'CREATE Other {"partition_key":"Id:S"}')
  end)

  teardown(function()
    watcher:close()
    writer:close()
    assert.are.equal(0, running:stop())
    server.remove(folder)
  end)

  it("reports items and the old and new entries of global indexes, of the named tables only", function()
    local again = follow(watcher, 0)
    must(writer, 'PUT Users {"Id":"a","City":"Oslo"}')
    must(writer, 'PUT Other {"Id":"a"}')
    assert.are.equal(2, (again(true)))
    must(writer, 'PUT Users {"Id":"a","City":"Rome"}')
    assert.are.equal(3, (again()))
    must(writer, 'PUT Other {"Id":"b"}')
    local count, said = again(true)
    assert.are.equal(0, count)
    says(said, '"leads":[[0,63,1]]')
    says(said, '"more":false,"gap":false')
    says(said, writer:ask "HELLO":match '"database":"%x+"')
    assert.is_nil(said:find '"tables"')
  end)

  it("lists the ids of DESCRIBE, and again when a table changes", function()
    local id, index = must(writer, "DESCRIBE Users"):match '"id":(%d+).*"ByCity":{"id":(%d+)'
    local again = follow(watcher, 0)
    says(must(watcher, 'WATCH {"tables":["Users","Missing"]}'), ('"ids":[%d,%d]}},'):format(id, index))
    must(writer, 'ALTER Users {"ttl":"Until"}')
    says(select(2, again(true)), '"tables":{"Users"')
    must(writer, "DROP Users")
    says(select(2, again(true)), '"tables":{}')
  end)

  it("refuses what it does not understand, and groups that it does not lead", function()
    for request, sentence in pairs {
      ['{"after":"abc"}'] = "come from a reply to WATCH",
      ['{"group":-1}'] = "the number of a group",
      ['{"group":65536}'] = "the number of a group",
      ['{"wait":1}'] = "true or false",
      ['{"tables":[5]}'] = "expected",
      ['{"until":1}'] = "WATCH takes only",
      ['{"group":3}'] = "ERR ServiceUnavailable this node does not lead g3",
    } do
      says(watcher:ask("WATCH %s", request), sentence)
    end
  end)
end)

describe("a ring as the origin", function()
  local nodes, clients, groups

  setup(function()
    nodes = select(2, ring.open("--partitions", "4", "--groups", "1"))
    ring.start_in_zones(3)
    cluster.wait_until("three groups", function()
      local now = cluster.ask("n1", "RING")
      groups = now.groups
      return now.balanced and #groups == 3, now.step
    end)
    clients = {}
    for name, node in pairs(nodes) do clients[name] = line_client.connect(node.address) end
    must(clients.n1, CREATE)
  end)

  teardown(function()
    for _, client in pairs(clients) do client:close() end
    ring.close()
  end)

  it("answers WATCH only at each group's leader, which also reports locks", function()
    local follows, puts, count = {}, {}, 0
    for i, group in ipairs(groups) do
      local id = tonumber(group.group:sub(2))
      follows[i] = follow(clients[group.leader], id)
      says(clients[group.followers[1]]:ask('WATCH {"group":%d}', id), "does not lead " .. group.group)
    end
    for i = 1, 10 do puts[i] = ('{"put":"Users","item":{"Id":"u%d"}}'):format(i) end
    must(clients.n1, "TRANSACT [%s]", table.concat(puts, ","))
    for _, again in ipairs(follows) do count = count + again() end
    assert.is_true(count > 10, count)
  end)

  it("answers fills of all kinds at any node with the newest state", function()
    for name, client in pairs(clients) do
      must(clients.n1, 'PUT Users {"Id":"a","City":"%s"}', name)
      says(client:ask 'GET Users {"Id":"a"} FILL', name)
      says(client:ask('QUERY Users/ByCity FILL WHERE City = "%s"', name), '"count":1')
      says(client:ask 'BATCH GET {"Users":[{"Id":"a"}]} FILL', '"count":1')
      says(client:ask "SCAN Users FILL", "END")
    end
  end)

  it("answers a fill only under a leader's lease", function()
    local last = groups[1].followers[1]
    for name in pairs(clients) do
      if name ~= last then cluster.kill(name) end
    end
    cluster.wait_until("fills fail", function()
      return clients[last]:ask 'GET Users {"Id":"a"} FILL':find "^ERR ServiceUnavailable"
    end)
  end)
end)
