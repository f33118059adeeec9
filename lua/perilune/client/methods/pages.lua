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
local unicode = require "perilune.client.unicode"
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

local SEARCHING = "names values project where limit unvalidated"
local vector_options = options.accepting(SEARCHING)
local text_options = options.accepting(SEARCHING .. " after match snippets", nil, { after = "cursor" })

---Each row is decoded in parts, because its item may already nest as deeply as items can.
---@param row string
---@param has_snippets boolean
---@return perilune.hit
local function hit_of(row, has_snippets)
  local score, item, snippets = row:match(has_snippets and '^{"score":([-.%d]+),"item":(.*),"snippets":({.*})}$'
    or '^{"score":([-.%d]+),"item":(.*)}$')
  failure.expect(score ~= nil, "a score and an item")
  return { score = reply.number(decode.json(score)), item = reply.item(item),
    snippets = snippets and reply.item(snippets) }
end

---@param answer perilune.reply
---@param has_snippets boolean
---@return perilune.results
local function hits_of(answer, has_snippets)
  local summary = reply.summary(answer)
  failure.expect(#answer.rows == summary.count, "as many rows as counted")
  local hits = answer.rows[1] and {} or values.list()
  for i, row in ipairs(answer.rows) do hits[i] = hit_of(row, has_snippets) end
  if summary.next == nil then return reply.results(hits) end
  failure.expect(type(summary.next) == "string", "a cursor")
  return reply.results(hits, summary.next)
end

---@param wanted string|table
---@return string json
local function encode_wanted(wanted)
  if type(wanted) == "string" then return encode.text(unicode.blank_invalid(wanted), "text") end
  local json = encode.value(wanted, "vector")
  if not json:find "^%[" then
    failure.invalid("Search vector contains invalid values. All values in the search vector must be a 32-bit "
      .. "floating-point number attribute")
  end
  return json
end

---@param names string[]?
---@return string? argument
local function snippet_names(names)
  local quoted = {}
  for _, name in next, names or quoted do quoted[#quoted + 1] = encode.text(name, "attribute's name in snippets") end
  return quoted[1] and table.concat(quoted, ",")
end

function pages.search(source, wanted, given)
  local line, is_text = "SEARCH " .. syntax.source(source), type(wanted) == "string"
  if not is_text and type(wanted) ~= "table" then
    failure.misuse("text or vector: expected a string or list of numbers, got %s", type(wanted))
  end
  given = (is_text and text_options or vector_options)(given)
  local placeholders, where = clauses.placeholders(given), key_condition.inherit(given.where)
  contents.check(where, "where")
  if type(where) == "table" and next(where) == nil then
    failure.misuse "where is empty: check whether its value is nil. To search all items, leave out where"
  end
  local condition = where and key_condition.expression(where, placeholders, "SearchConditionExpression")
  local snippets = snippet_names(given.snippets)
  line = line .. " " .. encode_wanted(wanted) .. clauses.optional("WHERE", condition)
    .. clauses.optional("MATCH", given.match and given.match:upper())
    .. clauses.optional("LIMIT", given.limit and ("%d"):format(given.limit))
    .. clauses.optional("AFTER", given.after and encode.text(given.after, "cursor in after"))
    .. clauses.optional("SELECT", clauses.projection(given.project, placeholders))
    .. clauses.optional("SNIPPETS", snippets)
  return {
    line = line .. clauses.closing(given, placeholders),
    results = function(answer) return hits_of(answer, snippets ~= nil) end,
  }
end

return pages
