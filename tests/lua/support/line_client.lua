--- A blocking connection of the line protocol, whose replies are left as text.
local wire = require "wire"

local client = {}
client.__index = client

function client.connect(address)
  local from, to = wire.connect(address)
  return setmetatable({ from = from, to = to }, client)
end

function client:send(format, ...)
  self.to:write(format:format(...), "\n")
  self.to:flush()
  return self
end

--- The last line of the next reply, or nil if the connection broke; and the rows before it.
function client:reply()
  local rows = {}
  while true do
    local line = (self.from:read "L" or ""):match "^(.*)\n$"
    if not (line and line:find "^ROW ") then return line, rows end
    rows[#rows + 1] = line:sub(5)
  end
end

function client:ask(format, ...)
  return (self:send(format, ...):reply())
end

function client:close()
  self.to:close()
  self.from:close()
end
client.__close = client.close

return client
