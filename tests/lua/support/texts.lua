--- Generated texts, writes and queries, and a scan that scores every item as the manual says.
local scratch = require "scratch"

local texts = {}
texts.__index = texts

local MODULE = [[
return { table = "Docs", partition_key = "Org:S", sort_key = "No:S", %s
  indexes = {
    All = { text = { Title = %d, Body = 1 }, filters = { "State:S", "Year:N", "At:N" } },
    Own = { text = { Title = %d, Body = 1 }, partition_key = "Org:S" },
    Team = { text = { Title = %d, Body = 1 }, partition_key = "Team:S", filters = { "State:S" } },
  },
  procedures = {
    find = function(db, args)
      local hits, cursor = db:search(args.source, args.text, args.options)
      return { hits = hits, cursor = cursor }
    end,
  },
}]]

-- The last of each are so long that their store keys are shortened, and shared.
local ORGS = { "o1", "o2", "o3", "o4", "o5", "o6", "o7", ("o"):rep(200) }
local LONG = ("n"):rep(600)
local STATES = { "open", "closed", 7 }

local function pick(list) return list[math.random(#list)] end

local function word()
  local number, letters = math.floor(300 ^ math.random()), ""
  for digit in tostring(number):gmatch "." do letters = letters .. string.char(97 + tonumber(digit)) end
  return letters
end

local function sentence(most)
  local words = {}
  for i = 1, math.random(0, most) do
    words[i] = word() .. (math.random(5) == 1 and pick { "-", "/" } .. word() or "")
  end
  return table.concat(words, " ")
end

---@param fields string? more fields of the module
function texts.new(fields)
  local self = setmetatable({ scripts = scratch.directory(), items = {}, fields = fields or "", size = 0 }, texts)
  self:define(3)
  return self
end

--- Write the module. Another weight makes new copies.
function texts:define(weight)
  self.weight = weight
  scratch.write_scripts(self.scripts, { ["docs.lua"] = MODULE:format(self.fields, weight, weight, weight) })
end

-- ---- writes ------------------------------------------------------------------------------------------------

function texts.item(org, no)
  return { Org = org, No = no, Title = math.random(9) > 1 and sentence(3) or 5,
    Body = math.random(4) > 1 and sentence(12) or { sentence(4), 1, sentence(4) },
    Team = pick { "red", "blue", "blue", 1 }, State = pick(STATES), Year = math.random(2020, 2024),
    At = math.random(10000) }
end

local function key_of(number)
  return ORGS[number % #ORGS + 1], (number % 11 == 0 and LONG or "") .. number
end

local function store(self, db, numbers, may_delete)
  local put, delete = {}, {}
  for _, number in ipairs(numbers) do
    local org, no = key_of(number)
    local item, old = texts.item(org, no), self.items[org .. "/" .. no]
    if old and math.random(4) == 1 then item.Title, item.Body = old.Title, old.Body end
    if may_delete and math.random(4) == 1 then item = nil end
    self.items[org .. "/" .. no] = item
    table.insert(item and put or delete, item or { Org = org, No = no })
  end
  for _ = 1, 100 do -- a group may be without a leader for a moment
    local left = db:batch_write { Docs = { put = put[1] and put, delete = delete[1] and delete } }
    if left == true or (left and next(left) == nil) then return end
    os.execute "sleep 0.1"
  end
  error "a batch was not written"
end

function texts:fill(db, count)
  for first = self.size + 1, self.size + count, 25 do
    local numbers = {}
    for number = first, first + 24 do numbers[#numbers + 1] = number end
    store(self, db, numbers)
  end
  self.size = self.size + count
end

--- Replace or delete about `count` items.
function texts:write(db, count)
  for _ = 1, count, 10 do
    local numbers, first = {}, math.random(self.size - 10)
    for i = 1, 10 do numbers[i] = first + i end
    store(self, db, numbers, true)
  end
end

-- ---- the scan ----------------------------------------------------------------------------------------------

local function strings_of(item, weight)
  local strings = {}
  for name, each in pairs { Title = weight, Body = 1 } do
    for _, value in ipairs(type(item[name]) == "table" and item[name] or { item[name] }) do
      if type(value) == "string" then strings[#strings + 1] = { text = value, weight = each } end
    end
  end
  return strings
end

local function frequency_of(spellings, wanted, is_prefix)
  local frequency = 0
  for _, each in ipairs(spellings) do
    local share = each.text == wanted and 1 or is_prefix and each.text:sub(1, #wanted) == wanted and 0.5 or 0
    frequency = frequency + share * each.weight
  end
  return frequency
end

local function measure(item, weight, query)
  local found = { length = 0, frequencies = {}, shares = {}, has_phrase = not query.phrase, has_run = false }
  local parts, joined, pair = {}, {}, (" %s %s "):format(query.words[1], query.words[2])
  for _, string in ipairs(strings_of(item, weight)) do
    if (" " .. string.text:gsub("%A", " ") .. " "):find(pair, 1, true) then
      found.has_phrase, found.has_run = true, query.sign ~= nil
    end
    for text in string.text:gmatch "%a+" do
      parts[#parts + 1], found.length = { text = text, weight = string.weight }, found.length + string.weight
    end
    for a, b in string.text:gmatch "(%a+)%-(%a+)" do joined[#joined + 1] = { text = a .. b, weight = string.weight } end
  end
  for i, wanted in ipairs(query.words) do
    local is_prefix = query.has_prefix and i == #query.words
    local frequency, share = frequency_of(parts, wanted, is_prefix), 1
    if frequency == 0 and not (query.phrase and i <= 2) then
      frequency, share = frequency_of(joined, wanted, is_prefix), 127 / 128
      for _, spellings in ipairs(query.sign == "-" and i <= 2 and { parts, joined } or {}) do
        frequency = frequency +
          frequency_of(spellings, query.words[1] .. query.words[2], query.has_prefix and #query.words == 2)
      end
    end
    found.frequencies[i], found.shares[i] = frequency, share
  end
  return found
end

local function score(found, query, statistics)
  local sum, bonus, matched = 0, 0, 0
  for i, frequency in ipairs(found.frequencies) do
    local n = statistics.matches[i]
    local most = (i == 1 and query.repeats or 1) * math.log(1 + (statistics.count - n + 0.5) / (n + 0.5)) * 3
    local norm = 2 * (0.25 + 0.75 * found.length * statistics.count / statistics.length)
    sum, bonus = sum + found.shares[i] * most * frequency / (frequency + norm), bonus + most
    if found.has_run and i <= 2 then sum = sum + most / 3 * (query.sign == "-" and 1 / 8 or 1 / 2) end
    matched = matched + (frequency > 0 and 1 or 0)
  end
  if not found.has_phrase or matched < (query.match == "all" and #query.words or 1) then return nil end
  return matched == #query.words and sum + bonus or sum
end

--- The hits of a query by their keys. Those with the same `shape` have exactly the same score.
function texts:scan(query)
  local statistics, measured, hits = { count = 0, length = 0, matches = {} }, {}, {}
  for i = 1, #query.words do statistics.matches[i] = 0 end
  for key, item in pairs(self.items) do
    local found = query.accepts(item) and measure(item, self.weight, query)
    if found and found.length > 0 then
      measured[key] = found
      statistics.count, statistics.length = statistics.count + 1, statistics.length + found.length
      for i, frequency in ipairs(found.frequencies) do
        statistics.matches[i] = statistics.matches[i] + (frequency > 0 and 1 or 0)
      end
    end
  end
  for key, found in pairs(measured) do
    local value = score(found, query, statistics)
    hits[key] = value and { score = value, shape = ("%d %s %s %s"):format(found.length,
      table.concat(found.frequencies, " "), table.concat(found.shares, " "), found.has_run) }
  end
  return hits
end

-- ---- queries -----------------------------------------------------------------------------------------------

local SOURCES = {
  function() return "All", nil, function() return true end end,
  function()
    return "All", 'State <> "open" AND Year > 2021',
      function(item) return item.State ~= "open" and item.Year > 2021 end
  end,
  function() return "All", "At < 5000", function(item) return item.At < 5000 end end,
  function() return "All", "attribute_not_exists(State)", function(item) return item.State == 7 end end,
  function()
    local org = pick(ORGS)
    return "Own", ('Org = "%s"'):format(org), function(item) return item.Org == org end
  end,
  function() return "Team", 'Team = "red"', function(item) return item.Team == "red" end end,
  function()
    return "Team", 'Team = "blue" AND State = "open"',
      function(item) return item.Team == "blue" and item.State == "open" end
  end,
}

function texts.query()
  local query, seen = { words = {}, repeats = 1, match = pick { "any", "any", "all" } }, {}
  query.index, query.where, query.accepts = pick(SOURCES)()
  for _ = 1, math.random(3) do
    local new = word()
    if not seen[new] then table.insert(query.words, new) end
    seen[new] = true
  end
  query.text = table.concat(query.words, " ")
  if #query.words > 1 and math.random(4) == 1 then
    query.phrase = query.words[1] .. " " .. query.words[2]
    query.text = ('"%s" %s'):format(query.phrase, query.words[3] or "")
  elseif #query.words > 1 and math.random(4) == 1 then
    query.text, query.repeats = query.words[1] .. " " .. query.text, 2
  elseif #query.words > 1 and math.random(2) == 1 then
    query.sign = pick { "-", "/" }
    query.text = query.text:gsub(" ", query.sign, 1)
  end
  query.has_prefix = query.text:find "%a$" and math.random(2) == 1
  query.text = query.text .. (query.has_prefix and "" or " ")
  query.limit = pick { 7, 40, 100 }
  return query
end

local function options_of(query, cursor)
  return { where = query.where, match = query.match, limit = query.limit, after = cursor, project = { "Org", "No" } }
end

--- Each of these makes a function that returns one page and its cursor.
function texts.by_method(db)
  return function(query, cursor)
    return assert(db:search("Docs/" .. query.index, query.text, options_of(query, cursor)))
  end
end

function texts.by_procedure(db)
  return function(query, cursor)
    local page = assert(db:call("find",
      { source = "Docs/" .. query.index, text = query.text, options = options_of(query, cursor) }))
    return page.hits, page.cursor
  end
end

function texts.by_line(client)
  return function(query, cursor)
    local last, rows = client:send("SEARCH Docs/%s %q %s MATCH %s LIMIT %d SELECT Org, #n NAMES {\"#n\":\"No\"} %s",
      query.index, query.text, query.where and "WHERE " .. query.where or "", query.match:upper(), query.limit,
      cursor and ("AFTER %q"):format(cursor) or ""):reply()
    assert(last:find "^END", last)
    for i, row in ipairs(rows) do
      rows[i] = { score = tonumber(row:match '"score":([^,]+)'),
        item = { Org = row:match '"Org":"(%w+)"', No = row:match '"No":"(%w+)"' } }
    end
    return rows, last:match '"next":"(.-)"'
  end
end

local function check_order(before, hit)
  if not before then return true end
  if before.shape ~= hit.shape then return before.score >= hit.score * (1 - 1e-9) end
  return before.Org < hit.Org or before.Org == hit.Org and before.No < hit.No
end

--- All pages of the query must have the hits of the scan, in its order.
function texts:check_query(search, query)
  local wanted, said = self:scan(query), ("%s [%s] %s %s"):format(query.index, query.text, query.match, query.where)
  local hits, cursor, before
  repeat
    hits, cursor = search(query, cursor)
    assert(#hits == query.limit or not cursor, said .. ": a short page has a cursor")
    assert(#hits > 0 or not before, said .. ": the last page had a cursor")
    for _, hit in ipairs(hits) do
      local key = hit.item.Org .. "/" .. hit.item.No
      local expected = assert(wanted[key], said .. ": found too often: " .. key)
      assert(math.abs(hit.score / expected.score - 1) < 1e-5,
        ("%s: %s has the score %s instead of %s"):format(said, key, hit.score, expected.score))
      expected.Org, expected.No = hit.item.Org, hit.item.No
      assert(check_order(before, expected), said .. ": out of order: " .. key)
      wanted[key], before = nil, expected
    end
  until not cursor
  assert(next(wanted) == nil, ("%s: not found: %s"):format(said, next(wanted)))
end

function texts:check(search, count)
  for _ = 1, count do self:check_query(search, texts.query()) end
end

return texts
