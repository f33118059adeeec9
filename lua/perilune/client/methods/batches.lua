--- db:batch_get and db:batch_write.
local clauses = require "perilune.client.clauses"
local contents = require "perilune.client.contents"
local decode = require "perilune.client.decode"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local options = require "perilune.client.options"
local reply = require "perilune.client.reply"
local values = require "perilune.values"

---@type table<string, fun(...): perilune.request>
local batches = {}

local get_options = options.accepting "names project consistent unvalidated capacity"
local write_options = options.accepting "capacity"

---@class perilune.batch.tally
---@field count integer of the items and keys that are encoded so far

---@param tally perilune.batch.tally
---@return string? json nil for an empty list
local function encode_list(list, table_name, tally)
  if type(list) ~= "table" then failure.misuse("batch: expected a list for %s, got a %s", table_name, type(list)) end
  local parts = {}
  for i = 1, options.length(list, "batch") do
    if type(list[i]) ~= "table" then
      failure.misuse("batch: expected tables in the list of %s, got a %s", table_name, type(list[i]))
    end
    parts[i] = encode.item(list[i])
  end
  tally.count = tally.count + #parts
  return parts[1] and "[" .. table.concat(parts, ",") .. "]"
end

local function encode_writes(writes, table_name, tally)
  if type(writes) ~= "table" then
    failure.misuse("batch_write: expected { put = {..}, delete = {..} } for %s, got a %s", table_name, type(writes))
  end
  local members = {}
  for action, list in next, (contents.inherit(writes, "put delete")) do
    if action ~= "put" and action ~= "delete" then
      failure.misuse("batch_write: expected put and delete, got %s", tostring(action))
    end
    members[action] = encode_list(list, table_name, tally)
  end
  return clauses.object(members)
end

---@param operation string DynamoDB's name for it
---@param count_max integer
---@return string json
---@return table<string, string> members
local function encode_batch(batch, encode_table, operation, count_max)
  local members, tally = {}, { count = 0 }
  contents.check(batch, "batch")
  for table_name, entries in next, options.table(batch, "batch") do
    if type(table_name) ~= "string" then failure.misuse "batch: expected tables' names as keys" end
    members[table_name] = encode_table(entries, table_name, tally)
  end
  if tally.count == 0 then failure.invalid("The requestItems parameter is required for %s", operation) end
  if tally.count > count_max then
    failure.invalid("Too many items requested for the %s call (limit: %d)", operation, count_max)
  end
  return assert(clauses.object(members)), members
end

local function decode_list(parsed)
  local items = {}
  for i, item in ipairs(decode.list(parsed)) do items[i] = decode.item(item) end
  return items
end

local function decode_each(parsed, decode_member)
  for name, member in next, decode.object(parsed) do parsed[name] = decode_member(member) end
  return parsed
end

local function decode_writes(parsed)
  return decode_each(parsed, decode_list)
end

local function with_unprocessed(result, summary, decode_table)
  if summary.unprocessed == nil then return reply.results(result) end
  return reply.results(result, decode_each(summary.unprocessed, decode_table))
end

function batches.batch_get(keys, given)
  given = get_options(given)
  local json, tables = encode_batch(keys, encode_list, "BatchGetItem", 100)
  return {
    line = "BATCH GET " .. json .. clauses.reading(given),
    results = function(answer)
      local found = {}
      for table_name in next, tables do found[table_name] = values.list() end
      for _, text in ipairs(answer.rows) do
        local row = decode.object(decode.json(text))
        failure.expect(found[row.table], "a table of the request")
        table.insert(found[row.table], decode.item(row.item))
      end
      return with_unprocessed(found, reply.summary(answer, given.capacity), decode_list)
    end,
  }
end

function batches.batch_write(writes, given)
  given = write_options(given)
  return {
    line = "BATCH WRITE " .. encode_batch(writes, encode_writes, "BatchWriteItem", 25)
      .. clauses.optional("CAPACITY", given.capacity and "INDEXES"),
    writes = true,
    asks_for_refusal = true,
    results = function(answer) return with_unprocessed(true, reply.done(answer, given.capacity), decode_writes) end,
  }
end

return batches
