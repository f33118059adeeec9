--- A place in a stream. The server reports its position only after a group of records. Within a group, the place is the
-- position before the group, and for each shard the sequence number of the last record that was read since:
--
--     AQAAAAEAQAAB~3.17~41.2
local natural = require "perilune.portable.natural"
local next = require "perilune.portable.next"

---@alias perilune.position.mark { shard: integer, sequence: string }

---@class perilune.position
---@field base string                    "oldest", "latest" or a position of the server
---@field read table<integer, string>    sequence numbers by shard
local Position = {}
Position.__index = Position

---@param text string
---@return perilune.position?
function Position.parse(text)
  local base, rest = text:match "^([A-Za-z0-9+/=]+)(.*)$"
  local read = {}
  local function note(shard, sequence)
    read[tonumber(shard)] = sequence
    return ""
  end
  if not base or rest:gsub("~(%d%d?%d?%d?%d?)%.([1-9]%d*)", note) ~= "" then return nil end
  return setmetatable({ base = base, read = read }, Position)
end

---@return string
function Position:format()
  local parts = {}
  for shard, sequence in next, self.read do parts[#parts + 1] = ("~%d.%s"):format(shard, sequence) end
  table.sort(parts)
  return self.base .. table.concat(parts)
end

---Moves past a record.
---@param record perilune.record
---@return boolean is_new false if the place was past it already
function Position:pass(record)
  local last = self.read[record.shard]
  if last and not natural.less(last, record.sequence) then return false end
  self.read[record.shard] = record.sequence
  return true
end

---Moves past a whole group. The new base may still be before records that an earlier tail has read.
---@param records perilune.position.mark[]
---@param base string the server's position after them
function Position:pass_group(records, base)
  self.base = base
  for _, record in ipairs(records) do
    local last = self.read[record.shard]
    if last and not natural.less(record.sequence, last) then self.read[record.shard] = nil end
  end
end

return Position
