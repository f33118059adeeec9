--- The embedded engine beside SQLite, both from this Lua program: `lua5.4 sqlite.lua DIR [ROWS [PAIRS]]`.
--- The two alternate in short runs, so that whatever slows the machine down affects both. Time is the wall clock's.
local DBI = require "DBI"
local perilune = require "perilune"
local now = require("socket").gettime

local directory = assert(arg[1], "expected a directory")
local row_count, pair_count = assert(math.tointeger(arg[2] or 100000)), assert(math.tointeger(arg[3] or 9))
local CHAT_ROWS, READ_SECONDS = 100, 0.2

local function quoted(path)
  return "'" .. path:gsub("'", [['\'']]) .. "'"
end

local function remove(path)
  assert(os.execute("rm -rf " .. quoted(path)))
end

---@return number megabytes
local function size_of(path)
  local du <close> = assert(io.popen("du -sb " .. quoted(path)))
  return du:read "n" / 1e6
end

-- ---- the contenders: each read returns rows as tables with named fields ---------------------------------

---@class bench.store
---@field load fun(rows: table[])             returns when the rows are durable
---@field get fun(chat: string, id: integer): table
---@field query fun(chat: string): integer    reads all rows of the chat, and returns how many
---@field close fun()

local MESSAGES = { table = "Messages", partition_key = "Chat:S", sort_key = "Id:N" }

---@return bench.store
local function open_perilune(path)
  local db = assert(perilune.open(path))
  assert(db:define(MESSAGES))
  return {
    load = function(rows) assert(db:load("Messages", rows)) end,
    get = function(chat, id) return assert(db:get("Messages", { Chat = chat, Id = id })) end,
    query = function(chat)
      local count = 0
      for _ in db:query("Messages", { Chat = chat }) do count = count + 1 end
      return count
    end,
    close = function() db:close() end,
  }
end

---@return bench.store
local function open_sqlite(path)
  assert(os.execute("mkdir -p " .. quoted(path)))
  local db = assert(DBI.Connect("SQLite3", path .. "/db"))
  local function run(sql)
    local statement = assert(db:prepare(sql))
    assert(statement:execute())
    statement:close()
  end
  db:autocommit(true)
  run "PRAGMA journal_mode = WAL"
  run "PRAGMA synchronous = FULL"
  run "PRAGMA cache_size = -262144"
  run [[CREATE TABLE IF NOT EXISTS Messages (Chat TEXT, Id INTEGER, User TEXT, Text TEXT, At INTEGER,
    PRIMARY KEY (Chat, Id)) WITHOUT ROWID]]
  local insert = assert(db:prepare "INSERT OR REPLACE INTO Messages VALUES (?, ?, ?, ?, ?)")
  local get = assert(db:prepare "SELECT * FROM Messages WHERE Chat = ? AND Id = ?")
  local query = assert(db:prepare "SELECT * FROM Messages WHERE Chat = ? ORDER BY Id")
  return {
    load = function(rows)
      run "BEGIN"
      for _, row in ipairs(rows) do assert(insert:execute(row.Chat, row.Id, row.User, row.Text, row.At)) end
      run "COMMIT"
    end,
    get = function(chat, id)
      assert(get:execute(chat, id))
      return assert(get:fetch(true))
    end,
    query = function(chat)
      local count = 0
      assert(query:execute(chat))
      for _ in query:rows(true) do count = count + 1 end
      return count
    end,
    close = function()
      for _, statement in ipairs { insert, get, query } do statement:close() end
      db:close()
    end,
  }
end

local OPEN = { open_perilune, open_sqlite }
local PATHS = { directory .. "/perilune", directory .. "/sqlite" }

-- ---- measuring ------------------------------------------------------------------------------------------

---@param numbers number[]
---@param format string of one number
---@param unit string
---@return string text the median, and the middle half in parentheses
local function spread(numbers, format, unit)
  table.sort(numbers)
  local function quartile(which)
    return (format:format(numbers[#numbers * which // 4 + 1]):gsub("(%d)(%d%d%d)$", "%1,%2"))
  end
  return ("%s%s (%s to %s)"):format(quartile(2), unit, quartile(1), quartile(3))
end

---Each pair runs in the opposite order of the one before.
---@param name string
---@param measure fun(which: integer): number the rate of contender 1 or 2
---@param target number? for the ratio
local function compare(name, measure, target)
  local rates, ratios = { {}, {} }, {}
  for pair = 1, pair_count do
    for _, which in ipairs(pair % 2 == 1 and { 1, 2 } or { 2, 1 }) do
      collectgarbage()
      rates[which][pair] = measure(which)
    end
    ratios[pair] = rates[1][pair] / rates[2][pair]
  end
  table.sort(ratios)
  local verdict = target and (ratios[#ratios // 2 + 1] >= target and "reached: " or "NOT REACHED: ") .. target or ""
  print(("| %s | %s | %s | %s | %s |"):format(name, spread(rates[1], "%.0f", "/s"), spread(rates[2], "%.0f", "/s"),
    spread(ratios, "%.2f", ""), verdict))
end

---@param rows table[]
---@param includes_close boolean closing moves what is left in the journal or the WAL into the database's file
local function loading(rows, includes_close)
  return function(which)
    remove(PATHS[which])
    local store = OPEN[which](PATHS[which])
    local start = now()
    store.load(rows)
    local loaded = now()
    store.close()
    return #rows / ((includes_close and now() or loaded) - start)
  end
end

local chats = {}
for i = 0, (row_count - 1) // CHAT_ROWS do chats[i] = ("chat#%06d"):format(i) end

---@param stores bench.store[]
---@param method "get"|"query"
local function reading(stores, method)
  return function(which)
    local read, start, count = stores[which][method], now(), 0
    repeat
      for _ = 1, 100 do
        local id = math.random(row_count)
        read(chats[(id - 1) // CHAT_ROWS], id)
      end
      count = count + 100
    until now() - start >= READ_SECONDS
    return count / (now() - start)
  end
end

---@param count integer
---@return table[] rows in the order of their keys
local function make_rows(count)
  local rows = {}
  for id = 1, count do
    rows[id] = { Chat = chats[(id - 1) // CHAT_ROWS], Id = id, User = ("user#%04d"):format(math.random(5000)),
      Text = ("message %d "):format(id):rep(10):sub(1, 80), At = 1700000000 + id }
  end
  return rows
end

---Leaves both databases loaded. The rows are garbage afterwards, as in a program that only reads.
local function compare_loads()
  local sorted, shuffled = make_rows(row_count), {}
  for i, row in ipairs(sorted) do
    local place = math.random(i)
    shuffled[i] = shuffled[place]
    shuffled[place] = row
  end
  compare("load in key order", loading(sorted, false), 0.95)
  compare("load in random order", loading(shuffled, false), 0.95)
  compare("load in key order, and close", loading(sorted, true), 0.85)
end

math.randomseed(1)
assert(os.execute("mkdir -p " .. quoted(directory)))
print(("\n%d rows, %d pairs\n"):format(row_count, pair_count))
print "| operation | Perilune | SQLite | ratio | target |\n|---|---|---|---|---|"
compare_loads()
local sizes = { size_of(PATHS[1]), size_of(PATHS[2]) }

local stores = { open_perilune(PATHS[1]), open_sqlite(PATHS[2]) }
for _, store in ipairs(stores) do
  assert(store.get(chats[0], 7).At == 1700000007 and store.query(chats[0]) == CHAT_ROWS)
end
compare("get", reading(stores, "get"))
compare(("query of %d rows"):format(CHAT_ROWS), reading(stores, "query"))
for which, store in ipairs(stores) do
  store.close()
  remove(PATHS[which])
end

local open_ms = {}
for i = 1, 101 do
  local start = now()
  local db = assert(perilune.open { memory = true })
  open_ms[i] = (now() - start) * 1000
  db:close()
end

local small = open_perilune(PATHS[1])
small.load(make_rows(100))
small.close()
print(("\nClosed: Perilune %.1f MB, SQLite %.1f MB. Perilune with 100 rows: %.1f MB."):format(sizes[1], sizes[2],
  size_of(PATHS[1])))
print(("A database in memory opens in %s."):format(spread(open_ms, "%.2f", " ms")))
remove(PATHS[1])
