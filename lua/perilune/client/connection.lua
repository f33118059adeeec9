--- Lines and replies over one socket, within a deadline. After a failure, the owner must close the connection.
local failure = require "perilune.client.failure"
local transport = require "perilune.client.transport"

local LINE_BYTES_MAX = 64 * 1024 * 1024 -- more than the longest line of any reply

---@class perilune.connection
---@field socket perilune.socket
---@field address perilune.address
---@field clock perilune.database_clock
---@field deadline_ms number
---@field silence_ms number  the server sends an empty line every second while it works on a request
---@field buffer string
---@field at integer         the first byte of `buffer` that is not read yet
---@field start string[]     the start of a line whose end has not arrived
---@field start_bytes integer
local Connection = {}
Connection.__index = Connection

---@param socket perilune.socket
---@param address perilune.address
---@param deadline_ms number
---@param clock perilune.database_clock
---@return perilune.connection
function Connection.new(socket, address, deadline_ms, clock)
  return setmetatable({
    socket = socket, address = address, clock = clock, deadline_ms = deadline_ms, silence_ms = math.huge,
    buffer = "", at = 1, start = {}, start_bytes = 0,
  }, Connection)
end

---@param address perilune.address
---@param problem string? a socket's error
---@return perilune.failure
function Connection.failure(address, problem)
  if problem == "timeout" then return failure.new("TimeoutException", "%s: timed out", address.text) end
  if problem == "closed" then problem = "connection closed" end
  return failure.new("ConnectionException", "%s: %s", address.text, problem)
end

---@param expectation string
---@return perilune.failure
function Connection:malformed(expectation)
  return failure.new("ProtocolException", "%s: malformed reply: %s", self.address.text, expectation)
end

---@param bytes string
---@return perilune.failure? problem
function Connection:send(bytes)
  local is_sent, problem = self.socket:send(bytes, math.max(0, self.deadline_ms - transport.now_ms()))
  return not is_sent and Connection.failure(self.address, problem) or nil
end

---Replaces the buffer, which has no more line ends, with the next bytes.
---@param until_ms number
---@return perilune.failure? problem
function Connection:fill(until_ms)
  local rest = self.buffer:sub(self.at)
  if rest ~= "" then self.start[#self.start + 1], self.start_bytes = rest, self.start_bytes + #rest end
  self.buffer, self.at = "", 1
  if self.start_bytes > LINE_BYTES_MAX then return self:malformed "expected a shorter line" end
  local left_ms = until_ms - transport.now_ms()
  if left_ms <= 0 then return Connection.failure(self.address, "timeout") end
  local bytes, problem = self.socket:receive(math.min(left_ms, self.silence_ms))
  if not bytes then return Connection.failure(self.address, problem) end
  self.buffer = bytes
end

---The next line that is not empty.
---@param until_ms? number instead of the deadline. After a time-out, the connection can still be read
---@return string? line
---@return perilune.failure? problem
function Connection:line(until_ms)
  while true do
    local line_end = self.buffer:find("\n", self.at, true)
    if line_end then
      local line = self.buffer:sub(self.at, line_end - 1)
      if self.start[1] then line, self.start, self.start_bytes = table.concat(self.start) .. line, {}, 0 end
      self.at = line_end + 1
      if line ~= "" then return line end
    else
      local problem = self:fill(until_ms or self.deadline_ms)
      if problem then return nil, problem end
    end
  end
end

---@param rows? string[] rows of this reply that were read before
---@param line? string a line of it that was read before
---@return perilune.reply?
---@return perilune.failure? problem
function Connection:reply(rows, line)
  rows = rows or {}
  while true do
    local problem
    if not line then line, problem = self:line() end
    if not line then return nil, problem end
    local kind, text = line:match "^(%u+) (.+)$"
    if line == "OK" then return { kind = "OK", rows = rows } end
    if kind == "OK" or kind == "END" or kind == "ERR" then return { kind = kind, text = text, rows = rows } end
    if kind ~= "ROW" then return nil, self:malformed "expected OK, ROW, END or ERR" end
    rows[#rows + 1], line = text, nil
  end
end

---Whether bytes have arrived that belong to no request.
---@return boolean
function Connection:has_surplus()
  return self.buffer:find("[^\n]", self.at) ~= nil
end

return Connection
