--- All that Lua code can ask of the database, as named lists of words. Most come from the running program, which
-- lists what it knows when it refuses a word. The others come from its sources.
local known_fields = require "known_fields"
local markdown = require "markdown"
local perilune = require "perilune"
local scratch = require "scratch"

local KEY, NOPE = { P = "p" }, { nope = 1 }

local function with_argument(rules) return { procedures = { any = { args = { n = rules }, run = function() end } } } end

--- For each list, a method and arguments with an unknown word.
local PROBES = {
  ["db:put"] = { "put", "Any", KEY, NOPE },
  ["db:get"] = { "get", "Any", KEY, NOPE },
  ["db:update"] = { "update", "Any", KEY, "REMOVE X", NOPE },
  ["db:delete"] = { "delete", "Any", KEY, NOPE },
  ["db:query"] = { "query", "Any", KEY, NOPE },
  ["db:query_page"] = { "query_page", "Any", KEY, NOPE },
  ["db:scan"] = { "scan", "Any", NOPE },
  ["db:scan_page"] = { "scan_page", "Any", NOPE },
  ["db:count"] = { "count", "Any", KEY, NOPE },
  ["db:search"] = { "search", "Any/Near", { 1 }, NOPE },
  ["db:search of a text"] = { "search", "Any/ByText", "tea", NOPE },
  ["db:batch_get"] = { "batch_get", { Any = { KEY } }, NOPE },
  ["db:batch_write"] = { "batch_write", { Any = { put = { KEY } } }, NOPE },
  ["db:transact"] = { "transact", { { put = "Any", item = KEY } }, NOPE },
  ["db:call"] = { "call", "any", {}, NOPE },
  ["rules of N"] = { "define", with_argument { type = "N", nope = 1 } },
  ["rules of M"] = { "define", with_argument { type = "M", nope = 1 } },
  action = { "transact", { NOPE } },
  batch = { "batch_write", { Any = { nope = {} } } },
  clause = { "update", "Any", KEY, NOPE },
  returns = { "update", "Any", KEY, "REMOVE X", { returns = "nope" } },
  on_failure = { "put", "Any", KEY, { on_failure = "nope" } },
  select = { "scan_page", "Any", { select = "nope" } },
}

local function words_in(text, pattern)
  local words = {}
  for word in text:gmatch(pattern) do words[#words + 1] = word ~= "and" and word ~= "or" and word or nil end
  return assert(#words > 0 and words, text)
end

local function listed_by(db, method, ...)
  -- An iterator reads its options when it is called.
  local _, said = pcall(function(...) assert(db[method](db, ...))() end, ...)
  said = tostring(said):gsub("[,;] got .*", ""):gsub("one of ", "")
  return words_in(assert(said:match "here are(.*)" or said:match "expected (.*)", said), "[%w_]+")
end

--- A module's `db` hides its metatable, so it is asked for each method of the embedded database.
local function methods_of_modules(db)
  local methods = {}
  for name in pairs(getmetatable(db).__index) do
    methods[#methods + 1] = db:call("has", { name = name }) == 1 and name or nil
  end
  table.sort(methods)
  return methods
end

--- scratch.clean() removes the files that it makes.
---@return table<string, string[]>
return function()
  local scripts = scratch.scripts {
    ["has.lua"] = [[return { procedures = {
      has = function(db, args) return pcall(function() return db[args.name] end) and 1 or 0 end } }]],
  }
  local db <close> = scratch.open { memory = true, scripts = scripts }
  local lists = known_fields()
  for name, probe in pairs(PROBES) do lists[name] = listed_by(db, table.unpack(probe)) end
  for _, action in ipairs(lists.action) do
    lists["action " .. action] = listed_by(db, "transact", { { [action] = "Any", nope = 1 } })
  end
  -- A count lists `project` among its options, but refuses each request that has it.
  lists["db:count"] = words_in(table.concat(lists["db:count"], " "):gsub("project ", ""), "%S+")
  lists.method = methods_of_modules(db)
  lists["perilune.time"] = {}
  for name in pairs(perilune.time) do table.insert(lists["perilune.time"], name) end
  table.sort(lists["perilune.time"])
  lists["clause in text"] = lists.clause
  lists.range = words_in(markdown.read "server/engine/script/db/call_keys.c", '{ "([%l_]+)",[^\n]* PL_RANGE_')
  lists["function"] = words_in(markdown.read "server/model/expr/check.c", '%[PL_EXPR_FUNCTION_[%u_]+%] = { "([%l_]+)"')
  lists.type = words_in(markdown.read("server/model/item.h"):match "enum pl_type (%b{})", "PL_TYPE_(%u+)")
  return lists
end
