--- A server of the line protocol that does what no real one does on purpose.
local server = require "server"

local program = [[
import os, socket
listening = socket.create_server(("127.0.0.1", 0))
print(listening.getsockname()[1], flush=True)
os.dup2(os.open(os.devnull, os.O_WRONLY), 1)  # whoever asked for the port waits for no more
for _ in range(%d):
    connection = listening.accept()[0]
    with connection, connection.makefile("rb") as requests:
        replies = connection.makefile("wb", buffering=0)
        %s
]]

--- Start it.
-- @tparam string answer Python for each connection, which has the files `requests` and `replies`
-- @tparam[opt=1] number connections after so many it ends
-- @treturn string its address
-- @treturn file to be closed: waits for its end
return function(answer, connections)
  local text = program:format(connections or 1, (answer:gsub("\n", "\n        ")))
  local pipe = assert(io.popen("timeout 100 python3 -c " .. server.quote(text) .. " & echo; wait"))
  assert(pipe:read("l"))
  return "127.0.0.1:" .. assert(pipe:read("l")), pipe
end
