--- A query or scan, which takes one request for each page. The walk remembers where the next page starts.
local clauses = require "perilune.client.clauses"
local decode = require "perilune.client.decode"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local key_condition = require "perilune.client.key_condition"
local next = require "perilune.portable.next"
local options = require "perilune.client.options"
local reply = require "perilune.client.reply"
local syntax = require "perilune.client.syntax"

local walk = {}

---@alias perilune.walk.purpose "page"|"items"|"count"

---@class perilune.walk
---@field line string     the request without LIMIT and AFTER
---@field table_name? string  of a query of a table by its key attributes
---@field key? table          a copy of those
---@field options table
---@field after? string   the key after which the next page starts, as JSON
---@field left number     how many more results are wanted
---@field is_done boolean
---@field is_one_page boolean
local Walk = {}
Walk.__index = Walk

---@param paging string
local function options_by_verb(paging)
  local common = "names values project select filter limit" .. paging
  return {
    QUERY = options.accepting(common .. " descending consistent unvalidated after capacity"),
    SCAN = options.accepting(common .. " consistent unvalidated after segment segments capacity"),
  }
end

local PAGE_OPTIONS, WALK_OPTIONS = options_by_verb "", options_by_verb " page_size"

---The protocol has no words for combinations of `select` and `project` that are wrong, so they are refused here.
---@param source string
---@param given table
---@param placeholders perilune.placeholders
local function select_clause(source, given, placeholders)
  local choice = given.select or given.project and "SPECIFIC_ATTRIBUTES"
  if given.project and choice ~= "SPECIFIC_ATTRIBUTES" then
    failure.invalid("Cannot specify the ProjectionExpression when choosing to get anything other than "
      .. "SPECIFIC_ATTRIBUTES")
  elseif choice == "SPECIFIC_ATTRIBUTES" and not given.project then
    failure.invalid "Must specify the ProjectionExpression or AttributesToGet when choosing to get SPECIFIC_ATTRIBUTES"
  elseif choice == "ALL_PROJECTED_ATTRIBUTES" and not source:find("/", 1, true) then
    failure.invalid "ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName"
  end
  if choice == "COUNT" then return " COUNT" end
  if choice == "ALL_ATTRIBUTES" then return " SELECT *" end
  return clauses.optional("SELECT", clauses.projection(given.project, placeholders))
end

local function segment_clause(given)
  if given.segment and not given.segments then
    failure.invalid("The TotalSegments parameter is required but was not present in the request when "
      .. "Segment parameter is present")
  elseif given.segments and not given.segment then
    failure.invalid("The Segment parameter is required but was not present in the request when "
      .. "parameter TotalSegments is present")
  end
  return given.segment and (" SEGMENT %d OF %d"):format(given.segment, given.segments) or ""
end

---@param verb "QUERY"|"SCAN"
---@param purpose perilune.walk.purpose
---@return perilune.walk
local function new(verb, source, where, given, purpose)
  given = (purpose == "page" and PAGE_OPTIONS or WALK_OPTIONS)[verb](given)
  if purpose == "count" then given.select = "COUNT" end
  local placeholders = clauses.placeholders(given)
  local line = verb .. " " .. syntax.source(source)
    .. clauses.optional("WHERE", verb == "QUERY" and key_condition.expression(where, placeholders))
    .. clauses.optional("FILTER", given.filter and syntax.expression(given.filter, "FilterExpression"))
    .. select_clause(source, given, placeholders) .. segment_clause(given) .. (given.descending and " DESC" or "")
  return setmetatable({
    line = line .. clauses.closing(given, placeholders),
    options = given,
    after = given.after and encode.item(given.after, "after"),
    left = given.limit or math.huge,
    is_done = false,
    is_one_page = purpose == "page",
  }, Walk)
end

---@param purpose perilune.walk.purpose
---@return perilune.walk
function walk.query(source, where, given, purpose)
  local query = new("QUERY", source, where, given, purpose)
  if type(where) == "table" and type(where.where) ~= "string" and not source:find("/", 1, true) then
    query.table_name, query.key = source, {}
    for name, value in next, where do query.key[name] = value end
  end
  return query
end

---@param purpose perilune.walk.purpose
---@return perilune.walk
function walk.scan(source, given, purpose)
  return new("SCAN", source, nil, given, purpose)
end

---A page reads no more items than are still wanted. With a filter, that number is not known.
---@return number
function Walk:page_limit()
  if self.is_one_page then return self.left end
  return math.min(self.options.page_size or math.huge, self.options.filter and math.huge or self.left)
end

---The request for the next page. Its result is a perilune.page.
---@return perilune.request
function Walk:request()
  local limit = self:page_limit()
  return {
    line = self.line .. clauses.optional("LIMIT", limit < math.huge and ("%d"):format(limit))
      .. clauses.optional("AFTER", self.after),
    table_name = self.table_name,
    key = self.key,
    results = function(answer)
      local summary = reply.summary(answer, self.options.capacity)
      failure.expect(#answer.rows == (self.options.select == "COUNT" and 0 or summary.count), "as many rows as counted")
      return reply.results {
        items = reply.items(answer),
        count = reply.number(summary.count),
        scanned = reply.number(summary.scanned),
        last_key = summary.next ~= nil and decode.item(summary.next) or nil,
      }
    end,
  }
end

---Moves past a page.
---@param page perilune.page
---@return integer count how many of its results are wanted
function Walk:advance(page)
  local count = math.min(page.count, self.left)
  self.left = self.left - count
  self.after = page.last_key and encode.item(page.last_key)
  self.is_done = not self.after or self.left == 0
  return math.floor(count)
end

return walk
