--- Running clients of a single server that is restarted with --found.
local cluster = require "cluster"
local mock = require "client.mock"
local perilune = require "perilune"
local server = require "server"

describe("a client of a server that founds a cluster", function()
  local folder, address, node

  local function serve(name, ...)
    if node then assert.are.equal(0, node:stop()) end
    node = assert(server.start(folder .. "/server.log", "--data", folder .. "/" .. name, "--listen", address, ...))
  end

  local function found(name)
    serve(name, "--found", "--ring", "--peer", "127.0.0.1:0")
    cluster.wait_until("it leads", function() return node:shell("-c", "HELLO 1"):find '"instance":"[%x-]+/%d' end)
  end

  before_each(function()
    folder, address, node = cluster.open(), cluster.free_address(), nil
    serve "data"
    node:shell("-c", 'CREATE Notes {"partition_key":"Id:N"}', "-c", 'PUT Notes {"Id":1}')
  end)

  after_each(function()
    if node then node:stop() end
    cluster.close()
  end)

  it("goes on, with each db object, and also if it has named the database", function()
    local all = { assert(perilune.connect(address)), assert(perilune.connect(address)) }
    all[3] = assert(perilune.connect { address, database = all[1]:identity() })
    for _, db in ipairs(all) do assert(db:get("Notes", { Id = 1 })) end
    found "data"
    table.insert(all, 1, (assert(perilune.connect(address))))
    for _, db in ipairs(all) do
      assert(db:get("Notes", { Id = 1 }))
      db:close()
    end
  end)

  it("goes on if it is a shell", function()
    local shell <close> = assert(io.popen(("exec %s shell --connect %s >%s/shell.log 2>&1")
      :format(server.quote(server.program), address, folder), "w"))
    local function put(id)
      shell:write(('PUT Notes {"Id":%d}\n'):format(id)):flush()
      cluster.wait_until("the shell has written", function()
        return node:shell("-c", ('GET Notes {"Id":%d}'):format(id)):find "Id"
      end)
    end
    put(2)
    found "data"
    put(3)
  end)

  it("does not take a founder that has no instance yet for another database", function()
    local identity = node:shell("-c", "HELLO"):match '"database":"(%x+)"'
    local founder <close> = mock { identity = 'new","founded_from":"' .. identity }
    local shell = assert(io.popen(("exec %s shell --connect %s,%s >%s/shell.log 2>&1")
      :format(server.quote(server.program), address, founder.address, folder), "w"))
    shell:write('PUT Notes {"Id":2}\n'):flush()
    cluster.wait_until("the shell has its reply", function()
      return server.execute(("cat %s/shell.log"):format(folder)):find "OK"
    end)
    node:stop()
    node = nil
    shell:write("PING\n"):close()
    assert.matches("still founding", (server.execute(("cat %s/shell.log"):format(folder))))
  end)

  for kind, command in pairs {
    copied = "cp -r data other",
    restored = "$P backup --data data saved && $P restore saved other",
  } do
    it(("refuses a %s directory at the same address"):format(kind), function()
      local db <close> = assert(perilune.connect(address))
      assert(db:get("Notes", { Id = 1 }))
      node:stop()
      node = nil
      local said, status = server.execute(("cd %s && P=%s && %s"):format(folder, server.quote(server.program), command))
      assert.are.equal(0, status, said)
      found "other"
      assert.matches("serves another database", (select(2, db:get("Notes", { Id = 1 }, { on_failure = "RETURN" }))))
    end)
  end
end)
