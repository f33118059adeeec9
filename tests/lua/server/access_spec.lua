--- `perilune shell --user`: where it finds the secret of an access key, and that each of its connections authenticates.
local server = require "server"

local KEYS = "reports:battery-staple,app:correct-horse"
local SECRET = "correct-horse"

local folder, running

local function write(name, text)
  local path = folder .. "/" .. name
  local file = assert(io.open(path, "wb"))
  file:write(text)
  file:close()
  return path
end

-- The shell in the scratch folder, without a terminal to ask at; `environment` goes before its name.
local function shell(environment, ...)
  local words = {}
  for i, word in ipairs { "shell", "--connect", running.address, ... } do words[i] = server.quote(word) end
  return server.execute(("cd %s && %s timeout 60 setsid -w %s %s"):format(folder, environment,
    server.quote(server.program), table.concat(words, " ")))
end

local function gets_in(environment)
  local said, code = shell(environment, "--user", "app", "-c", "TABLES")
  assert.are.equal('{"count":0}\n', said)
  assert.are.equal(0, code)
end

setup(function()
  folder = server.new_folder()
  running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--access-keys", KEYS))
end)

teardown(function()
  assert.are.equal(0, running:stop())
  server.remove(folder)
end)

before_each(function() os.remove(folder .. "/perilune.conf") end)

describe("perilune shell --user", function()
  it("takes the secret from the environment, whatever the configuration is", function()
    gets_in("PERILUNE_ACCESS_KEYS=" .. KEYS)
    write("perilune.conf", "nonsense\n")
    gets_in("PERILUNE_ACCESS_KEYS=" .. KEYS)
  end)

  it("takes it from perilune.conf, or from the file that PERILUNE_CONFIG names", function()
    write("perilune.conf", "access-keys = " .. KEYS .. "\n")
    gets_in("")
    os.rename(folder .. "/perilune.conf", folder .. "/other.conf")
    gets_in("PERILUNE_CONFIG=other.conf")
  end)

  it("asks for it at the terminal, which does not show it", function()
    local program = write("ask.py", ([[
import os, pty, sys
child, terminal = pty.fork()
if child == 0:
    os.execv(sys.argv[1], sys.argv[1:])
said = b""
def read():
    try:
        return os.read(terminal, 4096)
    except OSError: # the end of a terminal whose program has gone
        return b""
while b"secret of app: " not in said:
    more = read()
    if not more: sys.exit(said.decode())
    said += more
os.write(terminal, b"%s\n")
while more := read():
    said += more
print(said.decode().replace("\r", ""), end="")
sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
]]):format(SECRET))
    local said, code = server.execute(("cd %s && timeout 60 python3 %s %s shell --connect %s --user app -c PING")
      :format(folder, program, server.quote(server.program), running.address))
    assert.are.equal("secret of app: \nOK\n", said)
    assert.are.equal(0, code)
  end)

  it("says so when there is no secret and no terminal", function()
    local said, code = shell("", "--user", "app", "-c", "PING")
    assert.are.equal("the secret of app is neither in PERILUNE_ACCESS_KEYS nor in the configuration, and there is " ..
      "no terminal to ask at\n", said)
    assert.are.equal(1, code)
    write("perilune.conf", "nonsense\n")
    said = shell("", "--user", "app", "-c", "PING")
    assert.is_truthy(said:find("no terminal to ask at: perilune.conf:1: ", 1, true), said)
  end)

  it("refuses ID:SECRET without repeating it", function()
    local said, code = shell("", "--user", "app:hidden", "-c", "PING")
    assert.are.equal("--user takes only the ID of an access key: put ID:SECRET in PERILUNE_ACCESS_KEYS\n", said)
    assert.are.equal(1, code)
  end)

  it("runs nothing when the secret is wrong", function()
    local said, code = shell("PERILUNE_ACCESS_KEYS=app:wrong", "--user", "app", "-c", "PING")
    assert.is_truthy(said:find("^ERR UnrecognizedClientException [^\n]*\n$"), said)
    assert.are.equal(1, code)
    assert.is_truthy(running:read_log():find("refused an access key: id=app address=127.0.0.1", 1, true))
  end)

  it("authenticates again after the server was restarted", function()
    local replies = folder .. "/replies"
    server.execute("mkfifo " .. replies)
    local statements = assert(io.popen(("PERILUNE_ACCESS_KEYS=%s %s shell --connect %s --user app >%s 2>&1"):format(
      KEYS, server.quote(server.program), running.address, replies), "w"))
    local from = assert(io.open(replies))
    local function ask(statement)
      statements:write(statement, "\n")
      statements:flush()
      return from:read("l")
    end
    assert.are.equal('{"count":0}', ask "TABLES")
    assert.are.equal(0, running:stop())
    running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--access-keys", KEYS,
      "--listen", running.address))
    assert.are.equal('{"count":0}', ask "TABLES")
    assert.is_true(statements:close())
    from:close()
  end)

  it("authenticates the second connection on which it reads further pages", function()
    local text = { 'CREATE Long {"partition_key":"Id:N"}' }
    for i = 1, 20 do text[#text + 1] = ('PUT Long {"Id":%d,"Text":"%s"}'):format(i, ("x"):rep(100000)) end
    text[#text + 1] = "SCAN Long SELECT Id\nSCAN Long SELECT Id\nCOUNT Long"
    write("long", table.concat(text, "\n"))
    local said, code = shell("PERILUNE_ACCESS_KEYS=" .. KEYS, "--user", "app", "--file", "long")
    assert.are.equal(0, code, said)
    assert.are.equal(40, select(2, said:gsub('{"Id":%d+}\n', "")))
    shell("PERILUNE_ACCESS_KEYS=" .. KEYS, "--user", "app", "-c", "DROP Long")
  end)

  it("works on a server that asks for no key", function()
    local open = assert(server.start(folder .. "/open.log", "--data", folder .. "/open"))
    local said, code = server.execute(("PERILUNE_ACCESS_KEYS=%s %s shell --connect %s --user app -c PING"):format(KEYS,
      server.quote(server.program), open.address))
    assert.are.equal(0, open:stop())
    assert.are.equal("OK\n", said)
    assert.are.equal(0, code)
  end)
end)

describe("the load generator", function()
  it("authenticates, too", function()
    local environment = "PERILUNE_ACCESS_KEYS=" .. KEYS
    shell(environment, "--user", "app", "-c", 'CREATE Bench {"partition_key":"K:S"}')
    local load = ("%s %s/bench/load --protocol line --operation put --port %s --connections 2 --requests 20 --user ")
      :format(environment, server.quote(os.getenv("PL_BUILD")), running.address:match("%d+$"))
    local said, code = server.execute(load .. "app")
    assert.are.equal(0, code, said)
    assert.is_truthy(said:find('"requests":20,"errors":0', 1, true), said)
    said, code = server.execute(load .. "nobody")
    assert.are.equal("load: --user nobody: PERILUNE_ACCESS_KEYS has no secret of it\n", said)
    assert.are.equal(1, code)
    shell(environment, "--user", "app", "-c", "DROP Bench")
  end)
end)

describe("a command that waits #direct", function()
  it("gives up at once if its key lacks the permission", function()
    local own = server.new_folder()
    assert.are.equal(0, select(2, server.run("key", "new", "app", "read=*", "--keys-file", own .. "/keys")))
    assert.are.equal(0, select(2, server.run("secret", own .. "/secret")))
    local nodes = {}
    finally(function()
      for _, node in ipairs(nodes) do node:stop() end
      server.remove(own)
    end)
    for i = 1, 3 do
      local peer = nodes[1] and table.concat(nodes[1].lines, "\n"):match "other nodes%s+(%S+)"
      nodes[i] = assert(server.start(own .. "/log" .. i, "--data", own .. "/data" .. i, "--keys-file", own .. "/keys",
        "--peer", "127.0.0.1:0", "--cluster-secret", own .. "/secret", peer and "--join" or "--bootstrap-expect",
        peer or "1"))
    end
    for _, command in ipairs { "node", "ring" } do
      local said, code = server.execute(("PERILUNE_KEYS_FILE=%s/keys %s %s wait --timeout 120 --user app --connect %s")
        :format(own, server.quote(server.program), command, nodes[1].address))
      assert.is_truthy(said:find("perilune " .. command .. ": AccessDeniedException", 1, true), said)
      assert.are.equal(1, code)
    end
  end)
end)

describe("perilune shell without --user", function()
  it("is told how to get in", function()
    local said, code = running:shell("-c", "PING", "-c", "TABLES")
    assert.are.equal("OK\nERR MissingAuthenticationTokenException this server asks for an access key: send AUTH " ..
      "first (perilune shell --user ID does)\n", said)
    assert.are.equal(1, code)
  end)
end)
