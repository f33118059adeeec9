--- The client computes the same partition for a key as the server.
local line_client = require "line_client"
local rig = require "client.rig"
local server = require "server"

-- Prints a table's name, a key and its partition on each line.
local PROGRAM = [[
  local encode, partition = require "perilune.client.encode", require "perilune.client.partition"
  local values = require "perilune.values"
  local function show(name, value) print(name, encode.item { P = value }, partition.of(value, 4096)) end
  for length = 1, 126 do
    local text, bytes = {}, {}
    for i = 1, length do
      text[i], bytes[i] = string.char(35 + i * length % 90), string.char(i * length * 37 % 256)
    end
    show("OfS", table.concat(text))
    if length < 60 then show("OfB", values.binary(table.concat(bytes))) end
  end
  show("OfS", "\0é\0")
  for _, number in ipairs { 0, 1, 10, 99, 100, 12345, 0.1, 0.025, 1.5e20, 1e-130, 2 ^ 40, 2 ^ 53 } do
    show("OfN", number)
    show("OfN", -number)
  end
  for digits = 1, 38 do show("OfN", values.decimal(("9"):rep(digits))) end
  assert(not partition.of(("x"):rep(127), 4096) and not partition.of(true, 4096) and not partition.of(nil, 4096))
]]

describe("the partition of a key #direct", function()
  local folder, running, client

  setup(function()
    folder = server.new_folder()
    running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--partitions", "4096"))
    client = line_client.connect(running.address)
    for kind in ("SNB"):gmatch "." do
      assert(client:ask('CREATE Of%s {"partition_key":"P:%s"}', kind, kind):find "^OK")
    end
  end)

  teardown(function()
    client:close()
    running:stop()
    server.remove(folder)
  end)

  ---@param printed string
  local function compare(printed)
    local count = 0
    for line in printed:gmatch "[^\n]+" do
      local name, key, number = line:match "^(Of%u)\t(.*)\t(%d+)$"
      assert(name, printed)
      assert.are.equal(number, client:ask("RING WHERE %s %s", name, key):match '"partition":(%d+)', line)
      count = count + 1
    end
    assert.are.equal(248, count)
  end

  it("is the server's with the engine", function()
    compare((server.execute('"$PL_LUA" -e ' .. server.quote(PROGRAM))))
  end)

  for _, interpreter in ipairs { "lua5.1", "lua5.2", "lua5.3", "lua5.4", "luajit" } do
    it("is the server's in " .. interpreter, function() compare(rig.without_engine(interpreter, PROGRAM)) end)
  end
end)
