--- A server of the line protocol that misbehaves as it is told. It runs in a process of its own.
--
--     local node <close> = mock { { "ERR NotLeaderException -\n" }, { "OK\n", mock.CLOSE } }
--
-- Each list is for one connection, and has the bytes to send for each request after HELLO. A request beyond the list
-- gets no reply. `node:requests()` ends the server, and returns the requests of each connection.
-- With `closes_at_once = true` in its list, a connection is closed instead of answering HELLO.
local server = require "server"

local PROGRAM = [[
local socket = require "socket"
local scripts, identity, unanswered = %s, %q, %s
local listener = assert(socket.bind("127.0.0.1", 0))
local sockets, states, log = { listener }, {}, {}
print((select(2, listener:getsockname()))) io.stdout:flush()

local function serve(client, state)
  local line = client:receive "*l"
  if line == "report" then
    for _, requests in ipairs(log) do print(table.concat(requests, "\t")) end
    os.exit(0)
  elseif line == "HELLO 2" then
    log[#log + 1] = {}
    state.number = #log
    if unanswered[#log] then return false end
    return client:send('OK {"database":"' .. identity .. '"}\n')
  elseif line then
    table.insert(log[state.number], line)
    local bytes = (scripts[state.number] or {})[#log[state.number] ] or ""
    client:send((bytes:gsub("<close>$", "")))
    return not bytes:find "<close>$"
  end
end

while true do
  local readable = socket.select(sockets, nil, 300)
  if not readable[1] then os.exit(1) end
  local ready
  for _, each in ipairs(sockets) do ready = ready or readable[each] and each end -- older connections come first
  if ready == listener then
    local client = listener:accept()
    sockets[#sockets + 1], states[client] = client, {}
  elseif not serve(ready, states[ready]) then
    ready:close()
    for i, each in ipairs(sockets) do if each == ready then table.remove(sockets, i) end end
  end
end
]]

local Mock = {}
Mock.__index = Mock

function Mock:requests()
  if not self.log then
    local control = assert(require("socket").connect("127.0.0.1", self.port))
    control:send "report\n"
    self.log = {}
    for line in self.pipe:lines() do
      local requests = {}
      for request in line:gmatch "[^\t]+" do requests[#requests + 1] = request end
      self.log[#self.log + 1] = requests
    end
    self.pipe:close()
    control:close()
  end
  return self.log
end

Mock.__close = Mock.requests

local function start(_, scripts)
  local lists, unanswered = {}, {}
  for i, script in ipairs(scripts) do
    lists[i] = "{" .. ("%q,"):rep(#script):format(table.unpack(script)) .. "}"
    unanswered[i] = tostring(script.closes_at_once)
  end
  local program = PROGRAM:format("{" .. table.concat(lists, ",") .. "}", scripts.identity or "one",
    "{" .. table.concat(unanswered, ",") .. "}")
  local pipe = assert(io.popen("exec lua5.4 -e " .. server.quote(program)))
  local port = assert(pipe:read "l", "the mock did not start")
  return setmetatable({ pipe = pipe, port = port, address = "127.0.0.1:" .. port }, Mock)
end

--- CLOSE at the end of a reply closes the connection.
return setmetatable({ CLOSE = "<close>" }, { __call = start })
