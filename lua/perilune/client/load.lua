--- db:load. Items are sent as pipelined puts, a batch at a time, so the server writes them with shared syncs.
local administration = require "perilune.client.methods.administration"
local contents = require "perilune.client.contents"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local options = require "perilune.client.options"
local reply = require "perilune.client.reply"
local syntax = require "perilune.client.syntax"

---@class perilune.load
---@field table_name string
---@field head string       of each request
---@field clauses string    after the item
---@field next_item fun(): any, any
---@field stored integer
local Load = {}
Load.__index = Load

-- A batch is sent at once, before any reply is read. That cannot deadlock: a put's reply is OK or an error of about
-- 1 KB at most, and a server keeps reading until it holds 1 MiB of replies.
local BATCH_ITEMS_MAX, BATCH_BYTES_MAX = 900, 1024 * 1024

local load_options = options.accepting "raw"

---@param items any
---@return fun(): any
local function iterator_of(items)
  local metatable = debug.getmetatable(items)
  if type(items) == "function" or (metatable and metatable.__call) then return items end
  if type(items) ~= "table" then failure.misuse("load: expected a list or iterator, got %s", type(items)) end
  contents.check(items, "load")
  local count, place = 0, 0
  for _ in next, items do
    count = count + 1
    if rawget(items, count) == nil then failure.misuse "load: expected a list without holes or names" end
  end
  return function()
    place = place + 1
    return rawget(items, place)
  end
end

---@return perilune.load
function Load.new(table_name, items, given, ...)
  if select("#", ...) > 0 and type(items) == "function" and type(given) == "table" then
    failure.misuse "load: pass the list itself, without pairs or ipairs"
  end
  local load = { next_item = iterator_of(items), clauses = load_options(given).raw and " RAW" or "", stored = 0 }
  load.table_name, load.head = table_name, "PUT " .. syntax.table(table_name) .. " "
  return setmetatable(load, Load)
end

---@param answer perilune.reply
local function put_results(answer)
  failure.expect(not reply.single(answer), "no item")
  return reply.results(true)
end

local function encode_item(item, place)
  if type(item) ~= "table" then failure.misuse("load: item %d: expected a table, got a %s", place, type(item)) end
  return encode.item(item)
end

---What has ended a load. It has no fields at the end of the items.
---@class perilune.load.ending
---@field problem? perilune.failure  of the item after those that are stored
---@field raised? { [1]: any }       the iterator's error

---@return perilune.request[] requests
---@return perilune.load.ending? ending nil if more items may follow
function Load:gather()
  local requests, bytes = {}, 0
  while #requests < BATCH_ITEMS_MAX and bytes < BATCH_BYTES_MAX do
    local ok, item, message = pcall(self.next_item)
    if not ok then return requests, { raised = { item } } end
    if item == nil then
      return requests, { problem = message and { message = tostring(message), code = "ScriptErrorException" } or nil }
    end
    local json, problem = failure.catch(encode_item, item, self.stored + #requests + 1)
    if problem then return requests, { problem = problem } end
    requests[#requests + 1] = { line = self.head .. json .. self.clauses, writes = true, results = put_results }
    bytes = bytes + #json
  end
  return requests
end

---Whatever ends a load, the items before that are written first.
---@param session perilune.session
---@return perilune.load.ending
function Load:run(session)
  while true do
    local requests, ending = self:gather()
    if session.is_closed then return { problem = { message = "the database is closed" } } end
    if requests[1] then session:deliver(requests) end
    for _, request in ipairs(requests) do
      local ok, message, code = request.outcome[1], request.outcome[2], request.outcome[3]
      if not ok then return { problem = { message = message, code = code }, raised = ending and ending.raised } end
      self.stored = self.stored + 1
    end
    if ending then return ending end
  end
end

---No put of an empty load has shown that the table exists.
---@param session perilune.session
---@return integer? count
---@return string? message
---@return string? code
---@return integer? stored
function Load:finish_empty(session)
  local outcome = session:run(administration.describe(self.table_name))
  if outcome[1] then return 0 end
  return nil, outcome[2], outcome[3], 0
end

return Load
