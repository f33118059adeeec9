--- What a server may find where it is started: closed standard descriptors, a low limit of open files, a folder that
-- it may not look into, a host with two addresses, clients whose machines are gone.
local mount = require "mount"
local server = require "server"
local wire = require "wire"

local folder, running, place

--- Start a server after `setup`, commands of the shell that starts it. `redirections` are those of its descriptors;
-- `starter`, when there is one, is the program that starts it, with its arguments.
local function start(setup, redirections, starter)
  local line = ("%s; echo $$; exec %s %s serve --data data --listen 127.0.0.1:0 --http off --io-threads 1 %s"):format(
    setup, starter or "", server.quote(server.program), redirections)
  local code
  running, code = server.start_by(("cd %s && exec sh -c %s"):format(folder, server.quote(line)))
  return code
end

local function read_log()
  return (server.execute(("cat %s/log"):format(folder)))
end

describe("a server", function()
  before_each(function() folder = server.new_folder() end)
  after_each(function()
    if running and not running.stopped then running:stop() end
    if place then place:remove() end
    running, place = nil, nil
    server.remove(folder)
  end)

  it("without standard input and standard error keeps its data, and stops in order", function()
    for id = 1, 2 do
      start(":", "<&- 2>&-")
      assert(running, "it did not start")
      -- An error of the client and a refused address make log lines, which must not land in a file of the data.
      running:shell("-c", 'CREATE Logs {"partition_key":"Id:N"}')
      assert.are.equal("OK\n", (running:shell("-c", ('PUT Logs {"Id":%d}'):format(id))))
      assert.are.equal(('{"count":%d,"scanned":%d}\n'):format(id, id), (running:shell("-c", "COUNT Logs")))
      assert.are.equal(0, running:stop())
    end
    local said, code = server.run("check", folder .. "/data")
    assert.are.equal(0, code, said)
  end)

  it("raises its limit of open files, keeps connections below it, and says so", function()
    start("ulimit -Sn 60; ulimit -Hn 400", "2>log")
    assert(running, "it did not start")
    local connections = tonumber(read_log():match(
      "warn  fewer connections than %-%-max%-connections: (%d+) instead of 10000: the limit of open files"))
    assert.is_true(connections ~= nil and connections > 300 and connections < 400, read_log())
  end)

  it("whose limit of open files leaves nothing for clients says what to raise", function()
    assert.are.equal(78, start("ulimit -n 50", "2>log"))
    assert.matches("the limit of open files leaves %d+ for connections and new files, and 33 are needed: raise it",
      read_log())
  end)

  it("says that it refuses clients only when it does, and not for each of them", function()
    start("ulimit -n 90", "2>log")
    assert(running, read_log())
    local held, refused = {}, 0
    local function call()
      local from, to = wire.connect(running.address)
      held[#held + 1], held[#held + 2] = from, to
      to:write "PING\n"
      to:flush()
      return from:read "l"
    end
    for _ = 1, 300 do
      local reply = call()
      if reply == "OK" then
        assert.is_nil(read_log():find("refused", 1, true), "this client was served")
      else
        assert.matches("^ERR LimitExceededException the server has reached its limit of %d+ connections", reply)
        refused = refused + 1
      end
    end
    for _, file in ipairs(held) do file:close() end
    local _, lines = read_log():gsub("refused a connection", "")
    assert.is_true(refused > 200 and lines > 0 and lines <= refused // 10, refused .. " refused, lines: " .. lines)
  end)

  it("needs no look into the folder around its data", function()
    -- Root may look everywhere, unless it gives that up.
    local starter = server.execute("id -u") == "0\n" and "setpriv --bounding-set=-dac_override,-dac_read_search" or ""
    start("mkdir closed && chmod 311 closed && cd closed", "2>../log", starter)
    server.execute(("chmod 700 %s/closed"):format(folder))
    assert(running, read_log())
    assert.are.equal("OK\n", (running:shell("-c", 'CREATE Logs {"partition_key":"Id:N"}')))
    assert.are.equal(0, running:stop())
  end)

  it("listens at every address of its host #long", function()
    local why
    place, why = mount.new("tmpfs", 1)
    if not place then pending(why) end
    running = assert(server.start_by(place:command(([[cd %s
printf '127.0.0.1 twofold\n127.0.0.2 twofold\n' >hosts && mount --bind hosts /etc/hosts
echo $$; exec %s serve --data data --listen twofold:0 --http off 2>log]]):format(folder,
      server.quote(server.program)))))
    local port = running.address:match "%d+$"
    for _, host in ipairs { "127.0.0.1", "127.0.0.2" } do
      assert.are.equal("OK\n", (server.run("shell", "--connect", host .. ":" .. port, "-c", "PING")))
    end
  end)

  it("asks a silent client now and then whether it is still there", function()
    start(":", "2>log")
    local from, to = wire.connect(running.address)
    to:write "PING\n"
    to:flush()
    assert.are.equal("OK", from:read "l")
    -- The system's list of sockets: state 01 is a connection, and timer 02 asks the other side when it has been silent.
    local port, timers = ("%04X"):format(running.address:match "%d+$"), {}
    for line in io.lines "/proc/net/tcp" do
      timers[#timers + 1] = line:match("^ *%d+: %x+:" .. port .. " %x+:%x+ 01 %x+:%x+ (%x+):")
    end
    from:close()
    to:close()
    assert.are.same({ "02" }, timers)
  end)
end)
