--- The embedded engine and SQLite's FTS5 for bench/search.mjs: `lua5.4 search.lua DIRECTORY`.
--- The directory has the texts and the queries. Each line of the input names a contender and a row of queries, `write`
--- or `size`. The answer is a line of numbers.
local DBI = require "DBI"
local perilune = require "perilune"

local directory = assert(arg[1], "expected a directory")
local BATCH, HITS = 1000, 10

---@param name string
---@return string[][] rows
local function read_table(name)
  local rows = {}
  for line in io.lines(directory .. "/" .. name) do
    local cells = {}
    for cell in line:gmatch "[^\t]+" do cells[#cells + 1] = cell end
    rows[#rows + 1] = cells
  end
  return rows
end

local texts = read_table "texts.tsv" -- number, headword, text

---@class bench.searcher
---@field fill fun(name: string, is_indexed: boolean)  makes a table of all texts, a batch at a time
---@field search fun(query: string[]): integer         returns the number of hits in the table Texts
---@field size? fun(): integer                         the bytes of that table's index

---@return bench.searcher
local function open_perilune()
  local db = assert(perilune.open(directory .. "/perilune"))
  local by_text = { text = { Word = 3, Text = 1 }, language = "english" }
  local by_kind = { text = by_text.text, language = "english", filters = { "Kind:N", "Id:N" } }
  local options = { any = { project = "Id" }, all = { project = "Id", match = "all" } }
  local filtered = { project = "Id", where = { Kind = 1 } }
  return {
    fill = function(name, is_indexed)
      local indexes = is_indexed and { ByText = by_text, ByKind = name == "Texts" and by_kind or nil } or nil
      assert(db:create_table { table = name, partition_key = "Id:N", indexes = indexes })
      for first = 1, #texts, BATCH do
        local items = {}
        for i = first, math.min(first + BATCH - 1, #texts) do
          items[#items + 1] = { Id = i, Kind = i % 2, Word = texts[i][2], Text = texts[i][3] }
        end
        assert(db:load(name, items))
        -- A search makes the index take in all writes so far.
        if is_indexed then assert(db:search(name .. "/ByText", "zzzz ")) end
      end
    end,
    search = function(query)
      if query[5] == "true" then return #assert(db:search("Texts/ByKind", query[2], filtered)) end
      return #assert(db:search("Texts/ByText", query[2], options[query[3]]))
    end,
  }
end

---@return bench.searcher
local function open_sqlite()
  local db = assert(DBI.Connect("SQLite3", directory .. "/sqlite.db"))
  local best, best_of_kind
  local function run(sql)
    local statement = assert(db:prepare(sql))
    assert(statement:execute())
    local row = statement:fetch()
    statement:close()
    return row and row[1]
  end
  db:autocommit(true)
  run "PRAGMA journal_mode = WAL"
  run "PRAGMA cache_size = -500000"
  return {
    fill = function(name, is_indexed)
      run(("CREATE TABLE %s (Id INTEGER PRIMARY KEY, Kind, Word, Text)"):format(name))
      run(("CREATE VIRTUAL TABLE %sIndex USING fts5(Word, Text, content = %s, tokenize = porter)"):format(name, name))
      local put = assert(db:prepare(("INSERT INTO %s VALUES (?, ?, ?, ?)"):format(name)))
      local index = "INSERT INTO %sIndex (rowid, Word, Text) SELECT Id, Word, Text FROM %s WHERE Id >= %d"
      for first = 1, #texts, BATCH do
        run "BEGIN"
        for i = first, math.min(first + BATCH - 1, #texts) do
          assert(put:execute(i, i % 2, texts[i][2], texts[i][3]))
        end
        if is_indexed then run(index:format(name, name, first)) end
        run "COMMIT"
      end
      put:close()
      if name ~= "Texts" then return end
      run "INSERT INTO TextsIndex (TextsIndex) VALUES ('optimize')"
      best = assert(db:prepare(
        "SELECT rowid FROM TextsIndex WHERE TextsIndex MATCH ? ORDER BY bm25(TextsIndex, 3, 1) LIMIT " .. HITS))
      best_of_kind = assert(db:prepare("SELECT Id FROM TextsIndex JOIN Texts ON Id = TextsIndex.rowid " ..
        "WHERE TextsIndex MATCH ? AND Kind = 1 ORDER BY bm25(TextsIndex, 3, 1) LIMIT " .. HITS))
    end,
    search = function(query)
      local count, statement = 0, query[5] == "true" and best_of_kind or best
      assert(statement:execute(query[4]))
      for _ in statement:rows(true) do count = count + 1 end
      return count
    end,
    size = function() return run "SELECT sum(pgsize) FROM dbstat WHERE name LIKE 'TextsIndex%'" end,
  }
end

local contenders, table_count = { perilune = open_perilune(), sqlite = open_sqlite() }, 0
local queries = read_table "queries.tsv" -- row, Perilune's text and `match`, FTS5's query, is it filtered?

---@param searcher bench.searcher
---@param is_indexed boolean
---@return number microseconds of CPU time for each text
local function write(searcher, is_indexed)
  table_count = table_count + 1
  local begun = os.clock()
  searcher.fill("Written" .. table_count, is_indexed)
  return (os.clock() - begun) * 1e6 / #texts
end

---@param searcher bench.searcher
---@param row string
---@return number microseconds of CPU time for each query
---@return number hits for each query
local function search(searcher, row)
  local chosen, hits = {}, 0
  for _, query in ipairs(queries) do chosen[#chosen + 1] = query[1] == row and query or nil end
  local begun = os.clock()
  for _, query in ipairs(chosen) do hits = hits + searcher.search(query) end
  return (os.clock() - begun) * 1e6 / #chosen, hits / #chosen
end

-- The collector would otherwise walk the texts again and again.
collectgarbage "generational"
for _, searcher in pairs(contenders) do searcher.fill("Texts", true) end
io.stdout:setvbuf "line"
for line in io.lines() do
  local name, row = line:match "^(%S+) (.*)$"
  if row == "write" then
    print(write(contenders[name], true) - write(contenders[name], false))
  elseif row == "size" then
    print(contenders[name].size())
  else
    print(search(contenders[name], row))
  end
end
