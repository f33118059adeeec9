--- The server of the build under test, as a process of its own, and the shell that talks to it.
-- Nothing here waits for a time to pass: a server is ready when it has printed its start lines.
local eventually = require "eventually"
local lfs = require "lfs"

local server = {}
server.__index = server

local program = assert(os.getenv("PL_BUILD"), "PL_BUILD must name a build's folder: see tests/README.md") .. "/perilune"

local COMMAND_DEADLINE_S = tostring(60 * (os.getenv "PL_TIME_FACTOR" or 1))

--- The program's own path, for those who write scripts around it.
server.program = program

--- A word as a POSIX shell takes it literally.
function server.quote(word)
  return "'" .. word:gsub("'", "'\\''") .. "'"
end

local function command_line(words)
  local quoted = {}
  for i, word in ipairs(words) do quoted[i] = server.quote(word) end
  return table.concat(quoted, " ")
end

--- Run a command line to its end.
-- @treturn string what it wrote, stdout and stderr as they came
-- @treturn number its exit code; one that a signal ended is told apart by being negative
function server.execute(line)
  local pipe = assert(io.popen("{ " .. line .. "\n} 2>&1 </dev/null"))
  local text = pipe:read("a")
  local _, how, code = pipe:close()
  return text, how == "exit" and code or -code
end

--- Closing a pipe waits for its process. So a server that a failed spec has left would keep the spec from ending.
function server:__gc()
  if io.type(self.pipe) == "file" then server.execute("kill -KILL " .. self.pid) end
end

--- Run `perilune WORD...` to its end. One that should have ended and serves instead is stopped (code 124).
function server.run(...)
  return server.execute(command_line({ "timeout", COMMAND_DEADLINE_S, program, ... }))
end

--- Stop processes with SIGSTOP. `kill` returns before their threads have stopped, and one could still answer a request.
---@param ... integer|string process ids
function server.pause(...)
  local pids = table.concat({ ... }, " ")
  server.execute("kill -STOP " .. pids)
  eventually("these have stopped: " .. pids, function()
    local running = server.execute("grep -sv ') [TZ] '" .. (" " .. pids):gsub("%d+", "/proc/%0/task/*/stat"))
    return running == "", running
  end)
end

--- A fresh folder, to be removed by server.remove().
function server.new_folder()
  local text, code = server.execute("mktemp -d")
  assert(code == 0, text)
  return (text:gsub("\n$", ""))
end

function server.remove(folder)
  assert(#folder > 4, "that is no folder of ours")
  server.execute(command_line { "rm", "-rf", folder })
end

--- Let tests/keep-logs have this file if the test fails. A hard link outlasts the removal of the test's folders.
---@param path string?
function server.keep_log(path)
  local folder, file = os.getenv "PL_NODE_LOGS", path and lfs.attributes(path)
  if not (folder and file and file.mode == "file") then return end
  lfs.link(path, ("%s/%s-%d"):format(folder, path:match("[^/]*/[^/]*$"):gsub("/", "-"), file.ino))
end

--- Start a server by a command line that prints its process id first, and wait for its start lines.
-- @treturn[1] server
-- @treturn[2] nil it ended instead
-- @treturn[2] number its exit code
function server.start_by(line)
  local pipe = assert(io.popen(line))
  local self = setmetatable({ pipe = pipe, pid = tonumber(pipe:read("l")), lines = {} }, server)
  repeat
    local text = pipe:read("l")
    self.lines[#self.lines + 1] = text
  until text == nil or text:match("^  tables ")
  if not self.lines[1] or not self.lines[#self.lines]:match("^  tables ") then
    local _, _, code = pipe:close()
    return nil, code
  end
  server.keep_log(self.pid and lfs.symlinkattributes(("/proc/%d/fd/2"):format(self.pid), "target"))
  local said = table.concat(self.lines, "\n")
  self.address = assert(said:match("line protocol%s+(%S+)"))
  self.http = said:match("DynamoDB API%s+(%S+)")
  return self
end

--- Let a node create its cluster, if it has an empty directory and no other way to get one.
---@param words string[] its command line, which gets the flags
---@return string[] words
function server.allow_creation(words)
  local value = {}
  for i, word in ipairs(words) do value[word] = words[i + 1] or "" end
  local data, peer = value["--data"], value["--peer"] or "off"
  if not data or not peer:find ":" or value["--join"] or value["--bootstrap-expect"] or
    lfs.attributes(data .. "/format") then return words end
  local flags = { "--bootstrap-expect", "1", "--name", value["--name"] or data:match "[^/]*$" }
  return table.move(flags, 1, #flags, #words + 1, words)
end

---@param prefix string what the shell runs the server with
---@param log_path string
---@param ... string
local function start(prefix, log_path, ...)
  local words = command_line(
    server.allow_creation { program, "serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", ... })
  local self, code =
    server.start_by(("%s sh -c 'echo $$; exec \"$@\"' sh %s 2>>%s"):format(prefix, words, server.quote(log_path)))
  if not self then return nil, code end
  self.log_path = log_path
  return self
end

---@param words string[]
---@param word string
---@return integer?
local function index_of(words, word)
  for i = 1, #words do
    if words[i] == word then return i end
  end
end

---@param words string[]
---@param flag string
---@return string? value
local function take_flag(words, flag)
  local at = index_of(words, flag)
  return at and table.remove(words, at) and table.remove(words, at)
end

--- Ask a node that was started with `words`, with its access key if it has one.
---@param node table
---@param words string[]
---@param request string
---@return string
local function ask(node, words, request)
  local at = index_of(words, "--access-keys")
  if not at then return (node:shell("-c", request)) end
  return (server.execute(command_line { "env", "PERILUNE_ACCESS_KEYS=" .. words[at + 1], program, "shell",
    "--connect", node.address, "--user", words[at + 1]:match "[^:]*", "-c", request }))
end

--- Wait until a node knows that n1 leads, and that the other replicas are on n2 and n3.
---@param node table
---@param words string[]
local function wait_for_holders(node, words)
  eventually("the replicas are placed", function()
    local said = ask(node, words, "RING")
    local holders = said:match '"holders":(%b[])' or ""
    return said:find '"leader":"n1"' and holders:find "n2" and holders:find "n3" and not holders:find "n4", said
  end, function() return node:read_log() end)
end

---@param nodes table[] is emptied
---@return integer code the last that is not 0
local function stop_all(nodes)
  local result = 0
  while #nodes > 0 do
    local code = table.remove(nodes):stop()
    if code ~= 0 then result = code end
  end
  return result
end

local holders_of = {} -- by the leader's directory: they outlive a spare that a spec kills

-- A request waits for its link to the leader for about two election timeouts, and a busy machine can take longer than
-- the default. A spare has no other use for this setting.
local PATIENT = { "--election-timeout-ms", "60000" }

--- Start a ring of four nodes, and return the one that holds no data. Its `holders` are the others, and end with it.
-- The first has the directory of `--data`, the log and the only vote, so it leads however slow the machine is.
---@param log_path string
---@param zone "a"|"b" of the spare. In "a" the leader answers its eventual reads, and in "b" a follower does
---@param ... string words for each node, but `--listen` is only for the spare
---@return table? spare
---@return integer? code
function server.start_spare(log_path, zone, ...)
  local words, nodes = { ... }, {}
  local data, listen = take_flag(words, "--data"), take_flag(words, "--listen") or "127.0.0.1:0"
  take_flag(words, "--sync") -- a cluster always syncs
  if index_of(words, "--access-keys") then
    server.run("secret", data .. ".secret")
    table.move({ "--cluster-secret", data .. ".secret" }, 1, 2, #words + 1, words)
  end
  local must_reload = holders_of[data] and index_of(words, "--scripts") -- a restart leaves a cluster's modules alone
  stop_all(holders_of[data] or {})
  holders_of[data] = setmetatable(nodes, { __gc = stop_all })

  local function add(its_zone, ...)
    local name = "n" .. #nodes + 1
    local path, log = data .. "." .. name, ("%s.%s.log"):format(data, name)
    local all = { "--name", name, "--zone", its_zone, "--ring", "--groups", "0", "--voters", "1",
      "--peer", "127.0.0.1:0", ... }
    if #nodes == 0 then path, log = data, log_path else os.remove(log) end
    table.move(words, 1, #words, #all + 1, all)
    local node, code = start("exec", log, "--data", path, table.unpack(all))
    if node then nodes[#nodes + 1] = node else stop_all(nodes) end
    return node, code
  end

  local was_alone = server.execute("grep -L '^cluster ' " .. server.quote(data .. "/format")) == data .. "/format\n"
  local leader, code = add("a", table.unpack(was_alone and { "--found" } or { "--bootstrap-expect", "1" }))
  if not leader then return nil, code end
  local peer = table.concat(leader.lines, "\n"):match "other nodes%s+(%S+)"
  assert(add("b", "--join", peer))
  assert(add("c", "--join", peer))
  if zone == "b" then wait_for_holders(leader, words) end -- or the last node could get that zone's replica
  wait_for_holders(assert(add(zone, "--join", peer, "--listen", listen, table.unpack(PATIENT))), words)
  local spare = table.remove(nodes)
  spare.holders = nodes
  if must_reload then ask(spare, words, "RELOAD") end
  return spare
end

--- Start six nodes whose partitions move, and return the first. See tests/moving-ring.
---@param log_path string
---@param ... string
---@return table? node
---@return integer? code
local function start_moving_ring(log_path, ...)
  local words = command_line { "tests/moving-ring", program, "1", "--http", "127.0.0.1:0", ... }
  local self, code = server.start_by(("exec %s 2>>%s"):format(words, server.quote(log_path)))
  if self then self.log_path, self.is_in_ring = log_path, true end
  return self, code
end

--- Start `perilune cache WORD...` in front of a server, and wait until it has reached that origin.
-- It uses the first key of its own `--access-keys` at the origin.
---@param log_path string
---@param origin table as server.start() returns it
---@param ... string
---@return table? cache
---@return integer? code if it ended instead
function server.start_cache(log_path, origin, ...)
  local at = index_of({ ... }, "--access-keys")
  local id, secret = (at and select(at + 1, ...) or "any:any"):match "^([^:]*):([^,]*)"
  local words = command_line { "env", "AWS_ACCESS_KEY_ID=" .. id, "AWS_SECRET_ACCESS_KEY=" .. secret, program, "cache",
    "--origin", origin.http, "--origin-line", origin.address, "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", ... }
  local pipe = assert(io.popen(("echo $$; exec %s 2>>%s"):format(words, server.quote(log_path))))
  local self = setmetatable({ pipe = pipe, pid = tonumber(pipe:read "l"), log_path = log_path }, server)
  self.lines = { pipe:read("l", "l") }
  server.keep_log(log_path)
  if not self.lines[2] then return nil, select(3, pipe:close()) end
  self.address = assert(self.lines[2]:match "line protocol at ([^%s,]+)")
  self.http = self.lines[2]:match "API at ([^%s,]+)"
  if self.http and not self.http:find "://" then self.http = "http://" .. self.http end
  local flags = { ... }
  return eventually("the cache reaches its origin", function()
    local said = ask(self, flags, "TABLES")
    return not said:find "ServiceUnavailable" and self, said
  end, function() return self:read_log() end)
end

local FOR_CLIENTS = { "--access-keys", "--keys-file", "--line-access", "--region", "--account", "--io-threads",
  "--http-origins", "--idle-timeout", "--max-line-bytes", "--max-in-flight", "--max-connections" }

--- Start a server and its cache, and return the cache. Its only holder is the server.
---@param log_path string
---@param ... string words for the server. The cache also gets those that concern clients, and only it gets `--listen`
---@return table? cache
---@return integer? code
local function start_cached(log_path, ...)
  local words = { ... }
  local own = { "--listen", take_flag(words, "--listen") or "127.0.0.1:0" }
  for _, flag in ipairs(FOR_CLIENTS) do
    local at = index_of(words, flag)
    if at then table.move(words, at, at + 1, #own + 1, own) end
  end
  take_flag(words, "--max-connections") -- the cache needs several
  take_flag(words, "--http")
  local origin, code = start("exec", log_path, table.unpack(words))
  if not origin then return nil, code end
  local cache = assert(server.start_cache(take_flag(words, "--data") .. ".cache.log", origin, table.unpack(own)))
  cache.holders = setmetatable({ origin }, { __gc = stop_all })
  return cache
end

--- Start `perilune serve WORD...` on a free port. Its log goes to `log_path`.
-- With PL_SPARE, a server that would be alone is the spare of a ring, with PL_RING one of six nodes, and with PL_CACHE
-- a cache.
function server.start(log_path, ...)
  local is_alone = index_of({ ... }, "--data") and not index_of({ ... }, "--peer")
  if is_alone and os.getenv "PL_RING" then return start_moving_ring(log_path, ...) end
  if is_alone and os.getenv "PL_CACHE" then return start_cached(log_path, ...) end
  if is_alone and os.getenv "PL_SPARE" then
    return server.start_spare(log_path, "a", ...) -- specs expect to read at once what triggers and expiry have done
  end
  return start("", log_path, ...)
end

--- Start one server with these arguments of `env`.
---@param environment string
---@param log_path string
---@param ... string
function server.start_with(environment, log_path, ...) return start("exec env " .. environment, log_path, ...) end

--- The process that has the directory of `--data`, runs the scripts and counts the writes: this one, or its leader.
---@return table
function server:leader()
  return self.holders and self.holders[1] or self
end

--- The log of this process. The path given to server.start() has that of its leader().
---@return string
function server:read_log()
  local file <close> = assert(io.open(self.log_path, "rb"))
  return file:read "a"
end

--- `perilune shell WORD...`, connected to this server. PL_SHELL names a program that starts more quickly.
function server:shell(...)
  local shell = os.getenv "PL_SHELL" or program
  return server.execute(command_line { "timeout", COMMAND_DEADLINE_S, shell, "shell", "--connect", self.address, ... })
end

--- The names of the tables, from the start lines. Those of a spare have none.
function server:tables()
  local names = {}
  local text = self.lines[#self.lines]:gsub("^  tables", ""):gsub("%b()", "")
  if self.holders or self.is_in_ring then text = self:shell("-c", "TABLES"):gsub('{"table":"(.-)"[^\n]*', "%1") end
  for name in text:gmatch("%S+") do names[#names + 1] = name end
  return names
end

local function lags(text)
  for records in text:gmatch('"lag_records":(%d+)') do
    if records ~= "0" then return true end
  end
  return false
end

--- Wait until the table's triggers have gone through all that was written.
function server:wait_for_triggers(table_name)
  eventually("the triggers have handled all records", function()
    local text, code = (os.getenv "PL_CACHE" and self:leader() or self):shell("-c", "STATS " .. table_name)
    assert(code == 0, text)
    return not lags(text), text
  end)
  if self.is_in_ring or self.holders then -- a follower may lack the triggers' writes
    local text, code = self:shell("-c", "SYNC")
    assert(code == 0, text)
  end
end

--- Ask the server to end, and wait until it has. What it printed after its start lines is in `rest`,
-- without the line for the console.
-- @treturn number its exit code, negative when a signal ended it
function server:stop()
  server.execute("kill -TERM " .. self.pid)
  self.rest = self.pipe:read("a"):gsub("  console [^\n]*\n", "")
  local _, how, code = self.pipe:close()
  self.stopped = true
  local of_holders = stop_all(self.holders or {})
  return code == 0 and of_holders or how == "exit" and code or -code
end

--- `kill -9`, also of a spare's holders, and wait for the end.
function server:kill()
  local pids = { self.pid }
  for i, node in ipairs(self.holders or {}) do pids[i + 1] = node.pid end
  server.execute("kill -KILL " .. table.concat(pids, " "))
  self:stop()
end

return server
