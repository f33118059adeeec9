--- db:query_page, db:scan_page and db:search.
local clauses = require "perilune.client.clauses"
local contents = require "perilune.client.contents"
local decode = require "perilune.client.decode"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local key_condition = require "perilune.client.key_condition"
local next = require "perilune.portable.next"
local options = require "perilune.client.options"
local reply = require "perilune.client.reply"
local syntax = require "perilune.client.syntax"
local values = require "perilune.values"
local walk = require "perilune.client.walk"

---@type table<string, fun(...): perilune.request>
local pages = {}

function pages.query_page(source, where, given)
  return walk.query(source, where, given, "page"):request()
end

function pages.scan_page(source, given)
  return walk.scan(source, given, "page"):request()
end

local search_options = options.accepting "names values project where limit unvalidated"

---Each row is decoded in two parts, because its item may already nest as deeply as items can.
---@param answer perilune.reply
---@return perilune.results
local function hits_of(answer)
  failure.expect(#answer.rows == reply.summary(answer).count, "as many rows as counted")
  local hits = answer.rows[1] and {} or values.list()
  for i, row in ipairs(answer.rows) do
    local score, item = row:match '^{"score":([-.%d]+),"item":(.*)}$'
    failure.expect(score ~= nil, "a score and an item")
    hits[i] = { score = reply.number(decode.json(score)), item = reply.item(item) }
  end
  return reply.results(hits)
end

function pages.search(source, vector, given)
  local line = "SEARCH " .. syntax.source(source)
  if type(vector) ~= "table" then failure.misuse("vector: expected a list of numbers, got %s", type(vector)) end
  given = search_options(given)
  local placeholders, where = clauses.placeholders(given), key_condition.inherit(given.where)
  contents.check(where, "where")
  if type(where) == "table" and next(where) == nil then
    failure.misuse "where is empty: check whether its value is nil. To search all items, leave out where"
  end
  local condition = where and key_condition.expression(where, placeholders, "SearchConditionExpression")
  local json = encode.value(vector, "vector")
  if not json:find "^%[" then
    failure.invalid("Search vector contains invalid values. All values in the search vector must be a 32-bit "
      .. "floating-point number attribute")
  end
  line = line .. " " .. json .. clauses.optional("WHERE", condition)
    .. clauses.optional("LIMIT", given.limit and ("%d"):format(given.limit))
    .. clauses.optional("SELECT", clauses.projection(given.project, placeholders))
  return { line = line .. clauses.closing(given, placeholders), results = hits_of }
end

return pages
