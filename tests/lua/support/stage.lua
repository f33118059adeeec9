--- A server whose wall clock stands still at a time of ours, and what it is asked. Of any version: PL_BUILD says which.
-- A question is one line, so that it can be written down with its answer (transcript.lua):
--
--     QUERY Things WHERE P = "a"               of the line protocol
--     DescribeTable {"TableName":"Things"}     of DynamoDB's API; $Name is that member of the answer before
--     check                                    `perilune check` of a copy of the directory; stops the server
--     backup                                   writes a backup into the folder
--     archive                                  brings the archive in the folder up to date
--     restore                                  replaces all data with that backup or archive, and the modules too
--     connect n2                               further questions go to that node of a cluster, or to that region
--     serve 1767225600000                      not a question: a server at that time, in ms; one that runs is stopped
local cluster = require "cluster"
local http = require "ways.http"
local lfs = require "lfs"
local line_client = require "line_client"
local polling = require "polling"
local server = require "server"
local wire = require "wire"

local stage = {}
stage.__index = stage

local PRELOAD = assert(package.searchpath("preload", package.cpath))

--- @tparam string folder with the folder `scripts`, and `data` when it is not to be made. If it also has `n2`
-- and `n3`, they are such folders too, and this server is node n1 of their cluster. With `eu`, it is the region us.
function stage.new(folder)
  return setmetatable({ folder = folder, others = {} }, stage)
end

-- The ports in an archive may be in use today, so the nodes get new ones.
local function place_nodes(self)
  self.others = { n2 = stage.new(self.folder .. "/n2"), n3 = stage.new(self.folder .. "/n3") }
  for _, name in ipairs { "n1", "n2", "n3" } do
    local node = self.others[name] or self
    node.peer = cluster.free_address()
    server.execute(("find %s -name neighbours -exec sed -i 's/ %s [^ ]*/ %s %s/' {} +")
      :format(self.folder, name, name, node.peer))
  end
end

local function place_regions(self)
  local us, eu = cluster.free_address(), cluster.free_address()
  self.others = { eu = stage.new(self.folder .. "/eu") }
  self.region_flags = { "--listen", us, "--region", "us", "--regions", "eu=" .. eu }
  self.others.eu.region_flags = { "--listen", eu, "--region", "eu", "--regions", "us=" .. us }
end

--- Start a server at that time. What more there is are its flags, in which NOWHERE stands for an unused address.
function stage:serve(wall_ms, ...)
  self:stop()
  self.wall_ms = wall_ms
  if lfs.attributes(self.folder .. "/n2") then place_nodes(self) end
  if lfs.attributes(self.folder .. "/eu") then place_regions(self) end
  local joins = self.peer and not lfs.attributes(self.folder .. "/data")
  local words = {
    "env", "PL_WALL_MS=" .. wall_ms, "PL_KILL_ORDER=" .. self.folder .. "/kill-order", "LD_PRELOAD=" .. PRELOAD,
    "PL_HANG_ORDER=" .. self.folder .. "/hang-order",
    -- The preloaded library takes no memory, so that it may come before the sanitizer's.
    "ASAN_OPTIONS=" .. (os.getenv "ASAN_OPTIONS" or "") .. ":verify_asan_link_order=0",
    server.program, "serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--io-threads", "1",
    "--data", self.folder .. "/data", "--scripts", self.folder .. "/scripts", ...,
  }
  for _, word in ipairs(self.region_flags or {}) do words[#words + 1] = word end
  if self.peer or server.execute("cat " .. self.folder .. "/data/format"):find "\ncluster " then
    table.move({ "--peer", self.peer or "127.0.0.1:0" }, 1, 2, #words + 1, words)
  end
  for i, word in ipairs(server.allow_creation(words)) do
    words[i] = server.quote((tostring(word):gsub("NOWHERE", function() return cluster.free_address() end)))
  end
  self.running = assert(server.start_by(("sh -c 'echo $$; exec \"$@\"' sh %s 2>>%s"):format(
    table.concat(words, " "), server.quote(self.folder .. "/log"))), "the server did not start: see its log")
  self.from, self.to = wire.connect(self.running.address)
  self.http = http.connect(self.running.http:match "[^/]+$")
  for name, other in pairs(self.others) do
    other:serve(wall_ms, table.unpack(joins and { "--join", self.peer, "--name", name } or {}))
  end
end

local function hang_up(self)
  self.from:close()
  self.to:close()
  self.http:close()
end

--- End the server in good order, if there is one.
function stage:stop()
  if not self.running then return end
  hang_up(self)
  local code = self.running:stop()
  self.running = nil
  for _, other in pairs(self.others) do other:stop() end
  assert(code == 0, "the server ended with code " .. code)
end

--- `kill -9`, if there is a server. With a question, that is what it dies of: see kill_at_sync().
function stage:kill(question)
  for _, other in pairs(self.others) do other:kill() end
  if not self.running then return end
  if question then
    self.to:write(question, "\n")
    self.to:flush()
  else
    server.execute("kill -9 " .. self.running.pid)
  end
  self.running.pipe:read "a"
  self.running.pipe:close()
  self.running = nil
  hang_up(self)
  os.remove(self.folder .. "/kill-order")
  os.remove(self.folder .. "/hang-order")
end

local function write_order(name, suffix, count)
  local file = assert(io.open(name .. ".new", "w"))
  file:write(suffix, " ", count)
  file:close()
  assert(os.rename(name .. ".new", name))
end

--- Have the server killed as it is about to sync a file whose name ends in `suffix` for the `count`th time from now.
function stage:kill_at_sync(suffix, count)
  write_order(self.folder .. "/kill-order", suffix, count)
end

--- Make the `count`th sync of a group's journal from now hang. What that sync is for has been written.
function stage:hang_at_sync(group, count)
  write_order(self.folder .. "/hang-order", "journal/" .. group, count)
end

--- Ask on a connection of its own, without waiting for the answer. The caller closes what is returned.
function stage:begin(question)
  return line_client.connect(self.running.address):send("%s", question)
end

--- Turn all of the journal behind the first half of `text` into what a write that was cut off leaves: zeros.
function stage:cut_journal(text)
  local name = server.execute("ls " .. self.folder .. "/data/journal/0/*.journal"):match "(%S+)\n$"
  local file = assert(io.open(name, "r+b"))
  local bytes = file:read "a"
  local kept = assert(bytes:find(text, 1, true)) + #text // 2
  file:seek("set", kept)
  file:write(("\0"):rep(#bytes - kept))
  file:close()
end

--- Ask until `is_it(answer)`: nobody is told when work in the background is through.
-- @treturn table the last answer, whether it is or not
function stage:await(question, is_it)
  local answer
  for _ in polling() do
    answer = self:ask(question)
    if is_it(answer) then return answer end
  end
  return answer
end

-- ---- questions ------------------------------------------------------------------------------------------

local function read_answer(from)
  local lines = {}
  repeat
    lines[#lines + 1] = assert(from:read "l", "the server closed the connection")
  until lines[#lines]:sub(1, 4) ~= "ROW "
  return lines
end

local function place_of(row)
  return tonumber(row:match '"shard":(%d+)'), tonumber(row:match '"sequence":"(%d+)"')
end

-- Told to the end, in an order of partitions that nothing promises, with positions wherever the server took a breath.
local function tail(self, question)
  local from, to = wire.connect(self.running.address)
  to:write(question, "\n")
  to:close()
  local lines = read_answer(from)
  from:close()
  local last = table.remove(lines)
  for i = #lines, 1, -1 do
    if lines[i]:match '^ROW {"position"' then table.remove(lines, i) end
  end
  table.sort(lines, function(a, b)
    local shard_a, sequence_a = place_of(a)
    local shard_b, sequence_b = place_of(b)
    return shard_a < shard_b or shard_a == shard_b and sequence_a < sequence_b
  end)
  lines[#lines + 1] = last
  return lines
end

local STREAMS = { ListStreams = true, DescribeStream = true, GetShardIterator = true, GetRecords = true }

local function post(self, call, body)
  body = body:gsub("%$(%u%a+)", function(name)
    return self.last:match('"' .. name .. '":"(.-)"')
  end)
  local version = STREAMS[call] and "DynamoDBStreams_20120810." or "DynamoDB_20120810."
  local status, text = self.http:post(version .. call, body)
  self.last = text
  return { status .. " " .. text }
end

local function check(self)
  self:stop()
  local copy = self.folder .. "/checked"
  server.execute(("rm -rf %s && cp -r %s %s"):format(copy, self.folder .. "/data", copy))
  local said, code = server.run("check", copy)
  return { code .. " " .. (said:match '"contents":(%b{})' or said) }
end

local function run(self, line, environment)
  local said, code =
    server.execute(("cd %s && %s %s %s"):format(self.folder, environment or "", server.quote(server.program), line))
  assert(code == 0, said)
  return { "OK" }
end

-- The archiver needs the server's clock, or it would take the base for too old.
local function archive(self)
  return run(self, "archive run --once --unencrypted archive --connect " .. self.running.address,
    ("PL_WALL_MS=%d LD_PRELOAD=%s"):format(self.wall_ms, PRELOAD))
end

local function restore(self)
  self:stop()
  self.others, self.peer = {}, nil
  for _, name in ipairs { "data", "n2", "n3" } do server.remove(self.folder .. "/" .. name) end
  local source = lfs.attributes(self.folder .. "/archive") and "archive --unencrypted" or "backup"
  return run(self, "restore " .. source .. " data && if [ -d data/scripts ]; then rm -r scripts; mv data/scripts .; fi")
end

--- The lines of its answer; of the protocols' first word, or status, and JSON each.
function stage:ask(question)
  local call, body = question:match "^(%u%l%a+) (.*)$"
  if question:match "^connect " then
    self.connected = self.others[question:match "%S+$"]
    return { "OK" }
  elseif self.connected then
    return self.connected:ask(question)
  elseif question == "check" then
    return check(self)
  elseif question == "backup" then
    return run(self, "backup backup --connect " .. self.running.address)
  elseif question == "archive" then
    return archive(self)
  elseif question == "restore" then
    return restore(self)
  elseif call then
    return post(self, call, body)
  elseif question:match "^TAIL " then
    return tail(self, question)
  end
  self.to:write(question, "\n")
  self.to:flush()
  return read_answer(self.from)
end

return stage
