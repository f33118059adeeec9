--- A model of a table with three vector indexes, random writes to both, and searches compared with brute force.
local assert = require "luassert"
local polling = require "polling"
local scratch = require "scratch"

local DIMENSIONS = 6
local ITEMS = tonumber(os.getenv "PL_ITEMS") or 60
local LONG = ("x"):rep(600) -- long keys are shortened in the store, so several entries share a record
local TENANTS, OWNERS = { "acme", "acm", LONG .. 1, LONG .. 2 }, { "a", "b", "c", "d", "e", "f", "g", LONG }

local MODULE = [[
local VERSION, TURNS = %d, %d
local migrations = {}
for turn = 1, TURNS do
  migrations[turn] = { name = "turn" .. turn, run = function(old)
    local doc = perilune.copy(old)
    if doc.V then table.insert(doc.V, table.remove(doc.V, 1)) end
    return doc
  end }
end
local function index(distance, partition_key)
  return VERSION > 0 and { vector = "V", dimensions = 6, distance = distance, partition_key = partition_key,
    filters = { "Year:N", VERSION %% 2 == 0 and "Kind:S" or nil } } or nil
end
return { table = "Docs", partition_key = "Owner:S", sort_key = "Id:S", ttl = "Until", %s
  migrations = TURNS > 0 and migrations or nil,
  indexes = { All = index "cosine", OfTenant = index("euclidean", "Tenant:S"),
    OfOwner = index("dot_product", "Owner:S") },
  procedures = {
    put_all = function(db, args) for _, doc in ipairs(args.docs) do db:put("Docs", doc) end end,
    search = function(db, args) return db:search(args.source, args.vector, args.options) end,
  },
}]]

local embeddings = {}
embeddings.__index = embeddings

--- `fields` are added to the table's definition. Its module is in `scripts`, at first without the indexes.
function embeddings.new(fields)
  local self = setmetatable({ docs = {}, turns = 0, scripts = scratch.directory(), fields = fields or "" }, embeddings)
  self:define(0)
  return self
end

--- Version 0 has no indexes. Each later one has other filters than the one before.
function embeddings:define(version)
  self.version = version
  scratch.write_scripts(self.scripts, { ["docs.lua"] = MODULE:format(version, self.turns, self.fields) })
end

--- Add a migration that changes every vector. Returns its name.
function embeddings:add_migration()
  self.turns = self.turns + 1
  for _, doc in pairs(self.docs) do
    if doc.V then table.insert(doc.V, table.remove(doc.V, 1)) end
  end
  self:define(self.version)
  return "turn" .. self.turns
end

local function pick(list) return list[math.random(#list)] end
local function often(value) return math.random(8) > 1 and value or nil end

-- Eighths are exact as floats.
local function random_vector()
  local vector = {}
  for i = 1, DIMENSIONS do vector[i] = math.random(-40, 40) / 8 end
  return vector
end

local function key_of(number)
  return { Owner = OWNERS[number % #OWNERS + 1], Id = (number % 5 == 0 and LONG or "d") .. number }
end

local function random_doc(number)
  local doc = key_of(number)
  doc.Number, doc.V, doc.Kind = number, often(random_vector()), often(pick { "p", "q" })
  doc.Tenant, doc.Year = often(pick(TENANTS)), often(math.random(2020, 2025))
  return doc
end

-- Each changes the model, and returns a request that may be repeated.
local WRITES = {
  function(docs, number)
    docs[number] = random_doc(number)
    return "put", "Docs", docs[number]
  end,
  function(docs, number)
    local doc, name = docs[number] or random_doc(number), pick { "V", "Tenant", "Year", "Kind" }
    local changes = { set = { Number = number }, remove = { "Until" } }
    docs[number], doc[name] = doc, random_doc(number)[name]
    for _, each in ipairs { "V", "Tenant", "Year", "Kind" } do
      changes.set[each] = doc[each]
      if not doc[each] then table.insert(changes.remove, each) end
    end
    return "update", "Docs", key_of(number), changes
  end,
  function(docs, number)
    local expired = random_doc(number)
    docs[number], expired.Until = nil, os.time() - 60
    return "put", "Docs", expired
  end,
  function(docs, number, other)
    docs[number], docs[other] = random_doc(number), nil
    return "transact", { { put = "Docs", item = docs[number] }, { delete = "Docs", key = key_of(other) } }
  end,
  function(docs, number, other)
    docs[number], docs[other] = random_doc(number), random_doc(other)
    return "call", "put_all", { docs = { random_doc(number), docs[other], docs[number] } }
  end,
}

local function send(db, has_faults, method, ...)
  local done, why, code
  for _ in polling() do
    done, why, code = db[method](db, ...)
    if done or not has_faults or code == "ValidationException" or why:find "checksum" then break end
  end
  assert(done, why)
end

--- Put every item.
function embeddings:fill(db)
  for number = 1, ITEMS do send(db, false, WRITES[1](self.docs, number)) end
end

--- With `has_faults`, a write that a failover has interrupted is repeated.
function embeddings:write(db, count, has_faults)
  for _ = 1, count do
    local first = math.random(ITEMS)
    send(db, has_faults, pick(WRITES)(self.docs, first, (first + math.random(ITEMS - 1) - 1) % ITEMS + 1))
  end
end

local function product(a, b)
  local sum = 0
  for i = 1, DIMENSIONS do sum = sum + a[i] * b[i] end
  return sum
end

local INDEXES = {
  { name = "All", score = function(a, b) return 1 - product(a, b) / math.sqrt(product(a, a) * product(b, b)) end },
  { name = "OfTenant", key = "Tenant", values = TENANTS,
    score = function(a, b) return math.sqrt(product(a, a) + product(b, b) - 2 * product(a, b)) end },
  { name = "OfOwner", key = "Owner", values = OWNERS, score = product, is_descending = true },
}

local function random_search(index)
  local year, value = math.random(2) == 1 and math.random(2020, 2025), index.key and pick(index.values)
  local terms = { value and "#key = :key" }
  if year then table.insert(terms, "#year >= :year") end
  local function matches(doc)
    return doc.V and (not value or doc[index.key] == value) and (not year or (doc.Year or 0) >= year)
  end
  return { source = "Docs/" .. index.name, vector = random_vector(), options = { limit = pick { 1, 3, 10, 100 },
    where = terms[1] and table.concat(terms, " AND "),
    names = terms[1] and { ["#key"] = index.key, ["#year"] = year and "Year" or nil },
    values = terms[1] and { [":key"] = value, [":year"] = year or nil } } }, matches
end

local function is_close(a, b) return math.abs(a - b) <= 1e-6 * math.max(1, math.abs(a)) end

-- Everything but the choice of neighbours must be exact. Returns how many of the nearest ones are missing.
local function count_missed(self, index, search, matches, hits)
  local scores, seen, missed, sign = {}, {}, 0, index.is_descending and -1 or 1
  for _, doc in pairs(self.docs) do
    if matches(doc) then scores[#scores + 1] = sign * index.score(search.vector, doc.V) end
  end
  table.sort(scores)
  assert.are.equal(math.min(#scores, search.options.limit), #hits)
  for place, hit in ipairs(hits) do
    local doc = assert(self.docs[hit.item.Number], "a hit was deleted")
    assert(matches(doc) and not seen[doc] and is_close(index.score(search.vector, doc.V), hit.score))
    assert(hit.item.Id == doc.Id and hit.item.Year == doc.Year and hit.item.Kind == doc.Kind and not hit.item.V)
    assert(place == 1 or sign * hits[place - 1].score <= sign * hit.score, "the hits are not in order")
    seen[doc] = true
    if sign * hit.score > scores[#hits] and not is_close(sign * hit.score, scores[#hits]) then missed = missed + 1 end
  end
  return missed
end

local function compare(self, db)
  local states, missed = assert(db:describe "Docs").index_state, 0
  for _, index in ipairs(INDEXES) do
    local count = 0
    for _, doc in pairs(self.docs) do count = count + (doc.V and doc[index.key or "V"] and 1 or 0) end
    assert.are.same({ "active", count }, { states[index.name].state, states[index.name].items })
    for round = 1, 3 do
      local search, matches = random_search(index)
      local hits = round == 1 and assert(db:call("search", search))
        or assert(db:search(search.source, search.vector, search.options))
      missed = missed + count_missed(self, index, search, matches, hits)
    end
  end
  assert(missed == 0, "a neighbour was missed") -- which is allowed rarely, and then await() tries other searches
end

--- Wait for expiry, fills and other regions, until searches agree with the model.
function embeddings:await(db)
  for _ in polling() do
    if pcall(compare, self, db) then return end
  end
  compare(self, db)
end

function embeddings:check(db)
  self:await(db)
  local report = assert(db:check())
  assert(report.ok, scratch.dump(report))
end

return embeddings
