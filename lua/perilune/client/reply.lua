--- What the replies of several verbs have in common. These functions throw if a reply is malformed.
local decode = require "perilune.client.decode"
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local values = require "perilune.values"

local reply = {}

---@class perilune.reply
---@field kind "OK"|"END"|"ERR"  of its last line
---@field text? string           the rest of that line
---@field rows string[]

---What a method returns. `n` counts the values, because some may be nil.
---@alias perilune.results { n: integer, [integer]: any }

---@param ... any
---@return perilune.results
function reply.results(...)
  return { n = select("#", ...), ... }
end

---@param problem perilune.failure
---@return perilune.results
function reply.failed(problem)
  return reply.results(nil, problem.message, problem.code)
end

---@param text string
---@return perilune.item
function reply.item(text)
  return decode.item(decode.json(text))
end

---@param answer perilune.reply
---@return perilune.item[]
function reply.items(answer)
  local items = answer.rows[1] and {} or values.list()
  for i, row in ipairs(answer.rows) do items[i] = reply.item(row) end
  return items
end

---@param number any
---@return number
function reply.number(number)
  failure.expect(type(number) == "number", "a number")
  return number
end

local function add_units(sums, name, units)
  sums[name] = (type(sums[name]) == "number" and sums[name] or 0.0) + reply.number(units)
end

---A transaction reports each table separately.
local function add_capacity(capacity, consumed)
  add_units(capacity, "total", decode.object(consumed).total)
  for _, part in next, decode.object(consumed.tables or { only = consumed }) do
    add_units(capacity, "table", decode.object(part).table)
    for index, units in next, decode.object(part.indexes) do
      if type(capacity.indexes) ~= "table" then capacity.indexes = {} end
      add_units(capacity.indexes, index, units)
    end
  end
end

---The object after END.
---@param answer perilune.reply
---@param capacity perilune.capacity? the consumed units are added to it
---@return table
function reply.summary(answer, capacity)
  failure.expect(answer.kind == "END", "END")
  local summary = decode.object(decode.json(answer.text or ""))
  if capacity then add_capacity(capacity, summary.capacity) end
  return summary
end

---The end of a write that returns nothing.
---@param answer perilune.reply
---@param capacity perilune.capacity?
---@return table summary
function reply.done(answer, capacity)
  failure.expect(not answer.rows[1], "no rows")
  if answer.kind == "OK" and not answer.text and not capacity then return {} end
  return reply.summary(answer, capacity)
end

---The item of a request for one key. It follows OK, or is a row if the reply also reports capacity.
---@param answer perilune.reply
---@param capacity perilune.capacity?
---@return perilune.item?
function reply.single(answer, capacity)
  local text = answer.text
  if capacity then
    reply.summary(answer, capacity)
    text = answer.rows[1]
  end
  failure.expect(capacity and #answer.rows <= 1 or answer.kind == "OK" and #answer.rows == 0, "at most one item")
  return text and reply.item(text)
end

return reply
