--- `perilune top` for one server: printed once, and live at a terminal. ring_top_spec.lua has a ring.
local eventually = require "eventually"
local json = require "ways.json"
local server = require "server"

local MODULE = [[
return {
  table = "Orders", partition_key = "Id:N", stream = "new_image",
  triggers = { asleep = { paused = true, run = function() end } },
  procedures = {
    report = function() local sum = 0 for i = 1, 3e6 do sum = sum + i end return sum end,
    quick = function() return 1 end,
    broken = function() error "no" end,
  },
}]]
local KEYS = "root:root-secret-0123456789,shop:shop-secret-0123456789"
local LONG_NAME = ("Long"):rep(50)

describe("perilune top #direct", function()
  local folder, node

  local function command(verb, user, launcher)
    return ("TERM=xterm PERILUNE_ACCESS_KEYS=%s timeout 200 %s %s %s --connect %s --user %s ")
      :format(KEYS, launcher or "", server.program, verb, node.address, user)
  end
  local function top(flags) return server.execute(command("top", "root") .. "--interval 0.2 " .. (flags or "")) end
  local function send(user, request) return server.execute(command("shell", user) .. "-c " .. server.quote(request)) end

  --- What a terminal of that size was sent, while somebody waits for texts and types keys.
  local function watch(columns, lines, steps)
    for _, step in ipairs(steps) do step[3] = "running" end
    steps = server.quote(json.list(steps, function(step) return json.list(step, json.quote) end))
    local terminal = ("python3 tests/lua/support/terminal.py %d %d %s"):format(columns, lines, steps)
    local said, code = server.execute(command("top", "root", terminal))
    assert.are.equal(0, code, said)
    return said
  end

  setup(function()
    folder = server.new_folder()
    assert(io.open(folder .. "/orders.lua", "w")):write(MODULE):close()
    node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder, "--sync", "never",
      "--access-keys", KEYS))
    send("root", ('CREATE %s {"partition_key":"Id:N"}'):format(LONG_NAME))
    send("root", ('PUT %s {"Id":1}'):format(LONG_NAME))
    send("shop", ('PUT Orders {"Id":1,"Text":"%s"}'):format(("x"):rep(50000)))
    for _, name in ipairs { "quick", "report", "quick", "broken" } do send("shop", "CALL " .. name) end
  end)

  teardown(function()
    assert.are.equal(0, node:stop())
    server.remove(folder)
  end)

  it("prints each section once without a terminal, with the most time first, and no control character", function()
    local said = eventually("the backlog is measured", function()
      local text, code = top()
      assert.are.equal(0, code, text)
      return text:find "\nOrders +10%d kB +5%d kB +0 +0 +5%d kB +0 +0\n" and text, text
    end)
    assert.matches("^PROBLEM .*\nprocedures.broken +script +a procedure failed +orders.lua:7: no\n", said)
    assert.matches("\nNODE +REQUESTS/S +CPU +MEMORY +CLIENTS +DATA +DISK FREE\n127%.0%.0%.1:%d+ +%d", said)
    assert.matches("\nPROCEDURE +CALLS/S [^\n]* LONGEST\nreport +0 +0 +[%d.]+ m?s +0 +1 +0 ", said)
    assert.matches("\nbroken +0 +0 +[%d.]+ m?s +0 +1 +1 ", said)
    assert.matches("\nTABLE [^\n]*\n.*" .. LONG_NAME .. " ", said)
    assert.matches("\nACCESS KEY [^\n]*\n.*shop +0 +0 +[%d.]+ m?s +0 +5 +1 ", said)
    assert.matches("\nSLOW REQUEST +the slow log is off: CONFIG SET slow%-ms 100 turns it on\n", said)
    assert.matches("\n%(journal%) +%d", said)
    assert.is_nil(said:find "[^\n%g ]")
    assert.matches("\nPROCEDURE %(%+2%) [^\n]*\nreport [^\n]*\n\n", (top "--rows 1"))
  end)

  it("shows a slow request with its key, and puts a flooding client first", function()
    send("root", "CONFIG SET slow-ms 1")
    send("shop", "CALL report")
    assert.matches("\nCALL report +[%d.]+ m?s +[%d.]+ m?s +ok +shop +127%.0%.0%.1", (top "--rows 40"))
    send("root", "CONFIG SET slow-ms 0")
    local gets = [[while [ ! -e %s/enough ]; do yes 'GET Orders {"Id":2}' | head -100; sleep 0.05; done | %s]]
    local flood = assert(io.popen(gets:format(folder, command("shell", "shop") .. ">/dev/null")))
    finally(function()
      assert(io.open(folder .. "/enough", "w")):close()
      flood:close()
    end)
    eventually("the client has a rate", function()
      local said = top()
      return said:find "\nCONNECTION [^\n]*\n127%.0%.0%.1:%d+ +%d+ +shop +[1-9]"
        and said:find "\nOrders +[1-9][%d.]*k? ", said
    end)
  end)

  it("is live at a terminal, cuts long names, shows one section, and ends with q or Ctrl-C", function()
    local said = watch(80, 24, { { "DISK SPACE", "" }, { "q quit", "3" }, { "LongLong", "q" } })
    assert.matches("Long[Long]*…", said)
    watch(80, 24, { { "procedures.broken", "3" }, { "LongLong", "8" }, { "procedures.broken", "q" } })
    watch(7, 2, { { "NODE", "\3" } })
  end)

  it("keeps what tells long names apart, wherever that is", function()
    local filler = ("-shared"):rep(8)
    for _, parts in ipairs { { "A", "X" }, { "A", "Y" }, { "B", "X" }, { "B", "Y" } } do
      local name = "app" .. filler .. parts[1] .. filler .. parts[2] .. filler
      send("root", ('CREATE %s {"partition_key":"Id:N"}'):format(name))
      send("root", ('GET %s {"Id":1}'):format(name))
    end
    local said = watch(80, 60, { { "report", "" }, { "q quit", "q" } })
    for _, pattern in ipairs { "A%S+X", "A%S+Y", "B%S+X", "B%S+Y" } do assert.matches("app%S*…%S*" .. pattern, said) end
  end)

  it("says what is wrong with its arguments, its key or its address", function()
    for flags, message in pairs {
      ["--interval 0"] = "expected a number from 0.1 to 3600 after --interval, found 0",
      ["--rows many"] = "expected a number from 1 to 1000000 after --rows, found many",
      ["Orders"] = "unexpected argument Orders: see perilune help top",
    } do
      assert.are.same({ "perilune top: " .. message .. "\n", 2 }, { top(flags) })
    end
    local said, code = server.run("top", "--connect", node.address)
    assert.are.equal(1, code)
    assert.matches("^perilune top: [^\n]*AUTH[^\n]*\n$", said)
  end)

  it("shows what a server sends as text, whatever characters it has", function()
    local script = [[
import socket, sys
listener = socket.create_server(("127.0.0.1", 0))
listener.settimeout(60)
print(listener.getsockname()[1], flush=True)
for _ in range(2):
    for line in (link := listener.accept()[0].makefile("rw")):
        stats = '{"key_requests":{"a\\u001b[2J\\n\\u009b\\u65e5":{"calls":1,"total_ms":1},'
        stats += '"waiter":{"calls":7,"untimed":7,"total_ms":0,"max_ms":0}}}'
        replies = {"STATS": "OK " + stats, "METRICS": "OK {}", "CLIENTS": "END {}", "CONFIG": "OK {}"}
        print(replies.get(line.strip(), "ERR ValidationException unknown"), file=link, flush=True)]]
    local stand_in = assert(io.popen("python3 -c " .. server.quote(script)))
    finally(function() stand_in:close() end)
    local said, code = server.run("top", "--interval", "0.1", "--connect", "127.0.0.1:" .. stand_in:read "l")
    assert.are.equal(0, code, said)
    assert.matches("\na\\u001b%[2J\\n\\u009b日 +0 ", said)
    assert.matches("\nwaiter +0 +0 +7\n", said) -- two rates and the calls, but no times
    assert.matches("\nTABLE +none\n.*\nDISK SPACE +not measured\n", said)
  end)
end)
