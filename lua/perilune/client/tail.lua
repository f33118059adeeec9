--- db:tail. Each group of records is one TAIL request from the current position, which is stopped as soon as the server
-- has reported a position. So a tail holds no connection between calls, and fails over like any other read.
local Position = require "perilune.client.position"
local decode = require "perilune.client.decode"
local failure = require "perilune.client.failure"
local options = require "perilune.client.options"
local reply = require "perilune.client.reply"
local syntax = require "perilune.client.syntax"
local transport = require "perilune.client.transport"

---@class perilune.tail.group
---@field records perilune.record[]
---@field base string        the server's position after them
---@field has_ended boolean  the stream was closed, and has no more records

---@class perilune.client.tail
---@field session perilune.session
---@field table string
---@field wait_ms integer
---@field place perilune.position
---@field group perilune.tail.group
---@field passed perilune.position.mark[]  of the group's records so far; copies, because a program may change a record
---@field is_closed boolean
local Tail = {}
Tail.__index = Tail

local tail_options = options.accepting "from wait_ms"

local RESUME_PAUSE_MS = 20

-- ---- one request ----------------------------------------------------------------------------------------

local function is_position(row)
  return row:find '^{"position":' ~= nil
end

---Reads until a position follows a record, or until there is a position and the wait is over. Then stops the TAIL.
---@param connection perilune.connection
---@param until_ms number
local function receive(connection, until_ms)
  local rows, is_at_position = {}, false
  repeat
    local line, problem = connection:line(is_at_position and until_ms or nil)
    if problem and is_at_position and problem.code == "TimeoutException" then break end
    if not line then return nil, problem end
    local row = line:match "^ROW (.+)$"
    if not row then return connection:reply(rows, line) end
    is_at_position = is_position(row)
    if not is_at_position then rows[#rows + 1] = row end
  until is_at_position and rows[1]
  local problem = connection:send "\n"
  if problem then return nil, problem end
  return connection:reply(rows)
end

---@param row string
---@return perilune.record
local function decode_record(row)
  local record = decode.object(decode.json(row))
  failure.expect(type(record.sequence) == "string" and reply.number(record.shard) % 1 == 0, "a stream record")
  record.at, record.keys = reply.number(record.at) + 0.0, decode.item(record.keys)
  record.new, record.old = record.new and decode.item(record.new), record.old and decode.item(record.old)
  return record
end

---@param answer perilune.reply
local function decode_group(answer)
  local summary, records = reply.summary(answer), {}
  failure.expect(type(summary.position) == "string" and syntax.is_word(summary.position), "a position")
  for _, row in ipairs(answer.rows) do
    if not is_position(row) then records[#records + 1] = decode_record(row) end
  end
  return reply.results { records = records, base = summary.position, has_ended = summary.ended == true }
end

---Replaces the group, which must be used up, with the next one.
---@param wait_ms integer
---@return perilune.results outcome
function Tail:fetch(wait_ms)
  local until_ms = transport.now_ms() + wait_ms
  local outcome = self.session:run {
    line = "TAIL " .. self.table .. " FROM " .. self.place.base,
    wait_ms = wait_ms,
    receive = function(connection) return receive(connection, until_ms) end,
    results = decode_group,
  }
  if outcome[1] then
    self.group, self.passed = outcome[1], {}
    if self.place.base == "latest" then self.group.records = {} end -- they were written while the tail was opened
    if not self.group.records[1] then self.place:pass_group({}, self.group.base) end
  end
  return outcome
end

-- ---- the iterator ---------------------------------------------------------------------------------------

---Throws if an argument is wrong. The first fetch() opens the tail.
---@param session perilune.session
---@return perilune.client.tail
function Tail.new(session, table_name, given)
  given = tail_options(given)
  local place = Position.parse(given.from or "oldest")
  syntax.table(table_name)
  if not place then failure.invalid "expected oldest, latest or a position" end
  return setmetatable({ session = session, table = table_name, wait_ms = given.wait_ms or 0, place = place }, Tail)
end

---@return perilune.record? record the group's next one that was not read before
function Tail:take()
  local records = self.group.records
  while #self.passed < #records do
    local record = records[#self.passed + 1]
    self.passed[#self.passed + 1] = { shard = record.shard, sequence = record.sequence }
    local is_new = self.place:pass(record)
    if #self.passed == #records then self.place:pass_group(self.passed, self.group.base) end
    if is_new then return record end
  end
end

---@return perilune.record?
function Tail:__call()
  if self.is_closed then error("the tail is closed", 2) end
  if self.session.is_closed then error("ServiceUnavailable: the database is closed", 2) end
  local record, until_ms = self:take(), transport.now_ms() + self.wait_ms
  while not record and not self.group.has_ended do
    local outcome = self:fetch(math.max(0, math.ceil(until_ms - transport.now_ms())))
    if not outcome[1] then error(outcome[3] .. ": " .. outcome[2], 2) end
    if not self.group.records[1] then
      if until_ms - transport.now_ms() <= RESUME_PAUSE_MS then break end
      transport.sleep(RESUME_PAUSE_MS) -- a node that stops ends its TAILs before the wait is over
    end
    record = self:take()
  end
  return record
end

---@return string
function Tail:position()
  if self.is_closed then error("the tail is closed", 2) end
  return self.place:format()
end

---@return true
function Tail:close()
  self.is_closed = true
  return true
end

Tail.__close = Tail.close

return Tail
