--- The limit on the memory that all clients use together.
local admin = require "admin"
local client = require "line_client"
local cluster = require "cluster"
local server = require "server"

local MB = 1 << 20
local LIMIT = 8 * MB

describe("the memory for clients #direct", function()
  local folder, node, clients

  ---@return table
  local function connect()
    clients[#clients + 1] = client.connect(node.address)
    return clients[#clients]
  end

  ---@param part? string
  ---@return number?
  local function used(part)
    return admin.sum(admin.scrape(node), "perilune_client_memory_bytes", part)
  end

  before_each(function()
    folder, clients = server.new_folder(), {}
    node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--sync", "never", "--io-threads", "1",
      "--client-memory-mb", tostring(LIMIT // MB), "--admin", "127.0.0.1:0"))
    assert.matches("^OK", connect():ask 'CREATE Files {"partition_key":"Id:N"}')
  end)

  after_each(function()
    for _, each in ipairs(clients) do each:close() end
    cluster.wait_until("all memory is given back", function() return used() == 0 end)
    assert.are.equal(0, node:stop())
    server.remove(folder)
  end)

  it("refuses the largest unfinished request, and keeps the others", function()
    local large, small = connect(), connect()
    large.to:write("PING", (" "):rep(6 * MB)):flush()
    cluster.wait_until("the large one is read", function() return used "unfinished" > 6 * MB end)
    small.to:write("PING", (" "):rep(3 * MB)):flush()
    assert.matches("^ERR RequestLimitExceeded .*%-%-client%-memory%-mb", large:reply())
    assert.is_nil((large:reply()))
    assert.are.equal("OK", small:ask "")
    assert.are.equal(LIMIT, admin.scrape(node).perilune_client_memory_limit_bytes)
  end)

  it("serves a single client that needs more than all of it", function()
    assert.are.equal("OK", connect():ask("PING%s", (" "):rep(LIMIT + MB)))
  end)

  it("closes clients that do not read their replies, and serves the others", function()
    local reader, keys = connect(), {}
    for id = 1, 40 do
      assert.are.equal("OK", reader:ask('PUT Files {"Id":%d,"Text":"%s"}', id, ("x"):rep(350000)))
      keys[id] = ('{"Id":%d}'):format(id)
    end
    for _ = 1, 4 do
      connect():send('BATCH GET {"Files":[%s]}', table.concat(keys, ","))
    end
    cluster.wait_until("one reply is left", function()
      return select(2, node:read_log():gsub("over %-%-client%-memory%-mb", "")) == 3
    end)
    assert.is_true(used "unsent" > LIMIT and used() < 2 * LIMIT)
    assert.are.equal("OK", reader:ask 'PUT Files {"Id":0}')
    assert.are.equal('OK {"Id":0}', reader:ask 'GET Files {"Id":0}')
  end)
end)
