--- `perilune shell` as programs and files use it. terminal_spec.lua has what a person sees.
local server = require "server"
local stand_in = require "stand_in"

local folder, running

local function write(name, text)
  local path = folder .. "/" .. name
  local file = assert(io.open(path, "wb"))
  file:write(text)
  file:close()
  return path
end

local function lines(...)
  return table.concat({ ... }, "\n") .. "\n"
end

-- What `perilune shell` prints for a command line that goes on behind its flags: stdout and stderr, its exit code.
local function shell(rest, address)
  local program = ("timeout 60 %s shell --connect %s "):format(server.quote(server.program), address or running.address)
  return server.execute("cd " .. folder .. " && " .. program .. rest)
end

local function says(expected, ...)
  local said, code = running:shell(...)
  assert.are.equal(expected, said)
  assert.are.equal(0, code)
end

-- Runs a file, which fails nowhere.
local function load_file(text)
  local said, code = running:shell("--file", write("load", text))
  assert.are.equal(0, code, said)
  return said
end

setup(function()
  folder = server.new_folder()
  running = assert(server.start(folder .. "/log", "--data", folder .. "/data"))
end)

teardown(function()
  assert.are.equal(0, running:stop())
  server.remove(folder)
end)

describe("a file of statements", function()
  it("is sent without waiting for replies", function()
    -- No reply comes before the last request has.
    local address, pipe = stand_in "for i in range(1000): requests.readline()\nreplies.write(b'OK\\n' * 1000)"
    write("thousand", ("PING\n"):rep(1000))
    local said, code = shell("--file thousand", address)
    pipe:close()
    assert.are.equal(("OK\n"):rep(1000), said)
    assert.are.equal(0, code)
  end)

  it("takes no more memory when it is longer", function()
    local measure = [[
import resource, subprocess, sys
subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, check=True)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)]]
    local function peak_kib(count)
      write("gets", ('GET Longer {"Id":"%s"}\n'):format(("x"):rep(100)):rep(count))
      -- AddressSanitizer would keep the freed memory.
      local line = "cd %s && ASAN_OPTIONS=$ASAN_OPTIONS:quarantine_size_mb=0 " ..
        "timeout 100 python3 -c %s %s shell --connect %s --file gets"
      local said = server.execute(line:format(folder, server.quote(measure), server.quote(server.program),
        running.address))
      return assert(tonumber(said), said)
    end
    load_file 'CREATE Longer {"partition_key":"Id:S"}'
    local short, long = peak_kib(10000), peak_kib(100000)
    assert.is_truthy(long - short < 2000, ("%d KiB, then %d KiB"):format(short, long))
  end)

  it("may be long where its replies are long too", function()
    local text = { 'CREATE Long {"partition_key":"Id:N"}' }
    for i = 1, 200 do
      text[#text + 1] = ('PUT Long {"Id":%d,"Text":"%s"}'):format(i, ("x"):rep(100000))
      text[#text + 1] = ('GET Long {"Id":%d}'):format(i)
    end
    local said = load_file(table.concat(text, "\n"))
    assert.are.equal(201, select(2, said:gsub("OK\n", "")))
    assert.are.equal(200, select(2, said:gsub('"Id":%d+,"Text":"x+"}\n', "")))
  end)

  it("names the line of what fails, and goes on", function()
    write("seed.txt", lines('CREATE Seeds {"partition_key":"Name:S"}', "# comment", 'PUT Seeds {"Name":1}',
      "PUT Seeds {", ' "Name":', " 2", "}", "PING"))
    local type_mismatch = "ERR ValidationException One or more parameter values were invalid: " ..
      "Type mismatch for key Name expected: S actual: N"
    local expected = lines("OK", type_mismatch .. " (seed.txt:3)", type_mismatch .. " (seed.txt:4)", "OK")
    local said, code = shell "--file seed.txt"
    assert.are.equal(expected, said)
    assert.are.equal(1, code)
    shell "-c 'DROP Seeds'"
    assert.are.equal((expected:gsub("seed.txt", "stdin")), (shell "--file - <seed.txt"))
    shell "-c 'DROP Seeds'"
    -- A pipe gets what it always got.
    assert.are.equal((expected:gsub(" %(seed.txt:%d%)", "")), (shell "<seed.txt"))
  end)

  it("ends with the first error when it is told to", function()
    write("stop.txt", lines('CREATE Stops {"partition_key":"Id:N"}', 'PUT Stops {"Id":1}', "PUT Stops {}",
      'PUT Stops {"Id":2}'))
    local said, code = shell "--stop-on-error --file stop.txt"
    assert.is_truthy(said:match "^OK\nOK\nERR ValidationException [^\n]+ %(stop.txt:3%)\n$", said)
    assert.are.equal(1, code)
    says('{"Id":1}\n', "-c", "SCAN Stops")
    said, code = shell "--stop-on-error -c NONSENSE -c 'DROP Stops'"
    assert.is_nil(said:match "OK")
    assert.are.equal(1, code)
  end)

  it("has comments: whatever stands behind a #", function()
    load_file(lines('CREATE Kept {"partition_key":"Id:N"}', "#later: DROP Kept", "  #7 DROP Kept", "#",
      'PUT Kept {"Id":1, "A": [', "# in the middle", "2]}"))
    says('{"A":[2],"Id":1}\n', "-c", "SCAN Kept")
    -- A pipe has them too.
    write("comments", "#7 DROP Kept\n#DROP Kept\nPING\n")
    assert.are.equal("OK\n", (shell "<comments"))
  end)

  it("goes on with the next verb after braces that never close", function()
    write("open.txt", lines('PUT Kept {"Id":2', "ping", 'PUT Kept {"Id":3', "", "# end"))
    local said, code = shell "--file open.txt"
    local unreadable = "ERR SerializationException [^\n]+:%d%%)\n"
    assert.is_truthy(said:match("^" .. unreadable:format(1) .. "OK\n" .. unreadable:format(3) .. "$"), said)
    assert.are.equal(1, code)
    -- A string ends on its line.
    said = shell([[--file - <<'END'
PUT Kept {"Id":4,"Text":"one
two"}
END]])
    assert.is_truthy(said:match("^" .. unreadable:format(1) .. "ERR UnknownOperationException [^\n]+:2%)\n$"), said)
  end)

  it("may come from an editor of another system", function()
    local text = '\u{FEFF}#!/usr/bin/env perilune\r\n' ..
      'CREATE Foreign {"partition_key":"Id:N"}\r\nPUT\u{A0}Foreign {\r\n' ..
      '\u{3000}"Id":\u{202F}1,"Text":"a\u{A0}b"}\r\n\u{A0}\r\nPING'
    assert.are.equal("OK\nOK\nOK\n", load_file(text))
    says('{"Id":1,"Text":"a\u{A0}b"}\n', "-c", "SCAN Foreign")
    for _, ending in ipairs { "\r", "\r\n" } do
      write("ends", "# comment" .. ending:rep(2) .. "PING" .. ending .. "NONSENSE" .. ending .. "PING")
      local said = shell "--file ends"
      assert.is_truthy(said:match "^OK\nERR UnknownOperationException [^\n]+ %(ends:4%)\nOK\n$", said)
    end
    write("old", "PING\nPUT Foreign {\"Id\":2,\"Text\":\"caf\xE9\"}")
    assert.are.equal("OK\nERR SerializationException the line is not well-formed UTF-8 (old:2)\n", (shell "--file old"))
    for _, wide in ipairs { "\xFF\xFEP\0I\0N\0G\0\n\0", "P\0I\0N\0G\0\n\0", "\xFF\xFE\0\0P\0\0\0" } do
      write("wide", wide)
      local said, code = shell "--file wide"
      assert.are.equal("cannot read wide: the file is not UTF-8: please save it as UTF-8\n", said)
      assert.are.equal(1, code)
    end
  end)

  it("fails when it cannot be read", function()
    for path, reason in pairs { ["/"] = "cannot read /: Is a directory\n",
      ["/nowhere"] = "cannot open /nowhere: No such file or directory\n" } do
      local said, code = running:shell("--file", path)
      assert.are.equal(reason, said)
      assert.are.equal(1, code)
    end
  end)

  it("ends where the connection does, and says what was not answered", function()
    local address, pipe = stand_in "for i in range(5): requests.readline()\nreplies.write(b'OK\\nOK\\n')"
    write("five", ("PING\n"):rep(5))
    local said, code = shell("--file five", address)
    pipe:close()
    assert.are.equal("OK\nOK\nthe server has closed the connection: this and 2 more statements were not answered, " ..
      "and the rest was not sent (five:3)\n", said)
    assert.are.equal(1, code)
  end)

  it("goes on at the next of several nodes, and calls the outcome of a lost write unknown", function()
    local address, pipe = stand_in "requests.readline()\nreplies.write(b'OK\\n')\nreplies.flush()\nrequests.readline()"
    write("two", 'PUT Nowhere {"P":"1"}\nPING\n')
    local said, code = shell("--file two", address .. "," .. running.address)
    pipe:close()
    assert.are.equal("the connection to the node was lost: a write may or may not have happened (two:1)\nOK\n", said)
    assert.are.equal(1, code)
  end)
end)

describe("a program that asks through a pipe", function()
  it("has each reply before it asks again", function()
    local said, code = server.execute(([[timeout 60 bash -c '
coproc "$0" shell --connect %s
for i in 1 2 3; do
  echo PING >&${COPROC[1]} && read -r reply <&${COPROC[0]} && echo "$i $reply"
done
exec {COPROC[1]}>&- && wait $COPROC_PID' %s]]):format(running.address, server.quote(server.program)))
    assert.are.equal("1 OK\n2 OK\n3 OK\n", said)
    assert.are.equal(0, code)
  end)

  -- A cache refuses TAIL.
  it("follows no longer than its output is read #uncached", function()
    running:shell("-c", 'CREATE Watched {"partition_key":"Id:N","stream":"keys_only"}', "-c", 'PUT Watched {"Id":1}')
    local follow = "timeout 60 %s shell --connect %s -c 'TAIL Watched FROM oldest' | head -n 1; echo ended"
    local pipe = assert(io.popen(follow:format(server.quote(server.program), running.address)))
    assert.is_truthy(pipe:read("l"):find('"Id":1', 1, true))
    running:shell("-c", 'PUT Watched {"Id":2}', "-c", 'PUT Watched {"Id":3}')
    assert.are.equal("ended", pipe:read("l"))
    local _, how, code = pipe:close()
    assert.are.same({ "exit", 0 }, { how, code })
  end)

  it("is told when its output has no room", function()
    local said, code = shell "-c HELP >/dev/full"
    assert.are.equal("cannot write what was asked for: is the disk full?\n", said)
    assert.are.equal(1, code)
  end)
end)

describe("-c", function()
  it("knows tags, and takes several lines", function()
    says("OK\nOK\nOK\n", "-c", "#7 PING", "-c", '#8 CREATE Lines {\n"partition_key":"Id:N"\n}\nPING')
  end)

  it("takes semicolons at the end, as those of SQL do", function()
    says('OK\nOK\n{"Id":";"}\n{"count":0,"scanned":1}\n', "-c",
      'create Ends {"partition_key":"Id:S"};\nput Ends {"Id":";"\n} ;\n;\nscan Ends;;',
      "-c", 'COUNT Ends FILTER Id <> ";";')
  end)
end)

describe("a literal", function()
  it("may stand beside placeholders", function()
    load_file 'CREATE Accounts {"partition_key":"Id:N"}\nPUT Accounts {"Id":1,"Euros":1}'
    says('{"Euros":1001,"Id":1,"Note 1":"y","Note 2":2}\n', "-c", 'UPDATE Accounts {"Id":1} ' ..
      'SET Euros = Euros + 1000, #1 = "y", #2 = :2 NAMES {"#1":"Note 1","#2":"Note 2"} VALUES {":2":2} RETURN ALL_NEW')
  end)
end)

describe("a read without LIMIT", function()
  local ROWS = 30

  setup(function()
    local text = { 'CREATE Photos {"partition_key":"Album:S","sort_key":"Id:N"}' }
    for i = 1, ROWS do
      text[#text + 1] = ('PUT Photos {"Album":"a","Id":%d,"Data":"%s"}'):format(i, ("d"):rep(100000))
    end
    load_file(table.concat(text, "\n"))
  end)

  local function ids(text)
    local found = {}
    for id in text:gmatch '"Id":(%d+)' do found[#found + 1] = tonumber(id) end
    return found
  end

  local function from(first, last, step)
    local numbers = {}
    for i = first, last, step or 1 do numbers[#numbers + 1] = i end
    return numbers
  end

  it("gives everything", function()
    for command, expected in pairs {
      ["SCAN Photos"] = from(1, ROWS),
      ['QUERY Photos WHERE Album = "a" DESC SELECT Id'] = from(ROWS, 1, -1),
      ['SCAN Photos AFTER {"Album":"a","Id":3} SELECT Id'] = from(4, ROWS),
      ['#9 SCAN Photos FILTER Id <> 2 AND Album <> "LIMIT" SELECT Id'] = { 1, table.unpack(from(3, ROWS)) },
    } do
      local said, code = running:shell("-c", command)
      assert.are.same(expected, ids(said), command)
      assert.are.equal(0, code)
      assert.is_nil(said:find("there is more", 1, true))
    end
  end)

  it("puts nothing into a pipe if there is no row, unless it counts", function()
    for statement, expected in pairs {
      ["SCAN Photos FILTER Id > 99"] = "",
      ["SCAN Photos FILTER Id > 99 COUNT"] = '{"count":0,"scanned":30}\n',
      ["COUNT Photos FILTER Id > 99"] = '{"count":0,"scanned":30}\n',
    } do
      assert.are.equal(expected, (shell(("-c '%s' 2>/dev/null"):format(statement))))
    end
  end)

  it("adds up what its pages say", function()
    says('{"count":30,"scanned":30}\n', "-c", "SCAN Photos COUNT")
    says('{"count":0,"scanned":30}\n', "-c", "SCAN Photos FILTER Id > 99")
    local counted = running:shell("-c", "COUNT Photos CAPACITY INDEXES")
    assert.are.equal(counted, (running:shell("-c", "SCAN Photos COUNT CAPACITY INDEXES")))
  end)

  it("with one gives a page", function()
    local said, code = running:shell("-c", "SCAN Photos LIMIT 3 SELECT Id")
    assert.are.equal('{"Id":1}\n{"Id":2}\n{"Id":3}\nthere is more: AFTER {"Album":"a","Id":3}\n', said)
    assert.are.equal(0, code)
  end)

  it("keeps its place among the replies, and sees nothing of what comes later", function()
    local said = load_file(lines("SCAN Photos SELECT Id", 'GET Photos {"Album":"a","Id":7} SELECT Id',
      "SCAN Photos SELECT Id", 'DEL Photos {"Album":"a","Id":30}', "SCAN Photos COUNT",
      'PUT Photos {"Album":"a","Id":30,"Data":"d"}'))
    local expected = from(1, ROWS)
    expected[#expected + 1] = 7
    for i = 1, ROWS do expected[#expected + 1] = i end
    assert.are.same(expected, ids(said))
    assert.is_truthy(said:find('}\nOK\n{"count":29,"scanned":29}\nOK\n', 1, true))
  end)

  -- In a ring, each node admits a page before it hears what the others have charged.
  it("fails when one of its pages does #one_node", function()
    local text = { 'CREATE Slow {"partition_key":"Id:N"}' }
    for i = 1, ROWS do text[#text + 1] = ('PUT Slow {"Id":%d,"Data":"%s"}'):format(i, ("d"):rep(100000)) end
    text[#text + 1] = 'ALTER Slow {"throughput":{"read":1,"write":1}}'
    load_file(table.concat(text, "\n"))
    local said, code = running:shell("-c", "SCAN Slow SELECT Id CONSISTENT")
    assert.is_truthy(#ids(said) < ROWS)
    assert.is_truthy(said:match "\nERR ProvisionedThroughputExceededException [^\n]+\n$", said)
    assert.are.equal(1, code)
  end)
end)
