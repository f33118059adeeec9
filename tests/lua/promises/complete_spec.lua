--- The table has a row for each field and storage setting, and a place for each command and verb.
local cells = require "promises.cells"
local columns = require "promises.columns"
local definitions = require "promises.definitions"
local known_fields = require "known_fields"
local rows = require "promises.rows"
local server = require "server"

local WITHOUT_ROW = {
  ["it only bounds memory or disk space, or sets a pace, and each start reads it again"] =
    "--archive-keep-mb --text-memory-mb --vector-memory-mb --ttl-sweep-ms",
  ["only a power loss shows it, as in tests/crash. A database with regions refuses all but the default"] = "--sync",
  ["it only matters while a clock is in doubt, and each start reads it again"] = "--clock-settle-s",
  ["the rows of backlogs depend on it, because their records are still retried after a day"] = "--stream-retention-ms",
  ["it is a column"] = "--hold",
}

local WITHOUT_COLUMN = {
  ["it reads or writes items, as the probes do"] = "shell PUT GET UPDATE DEL QUERY SCAN COUNT SEARCH BATCH TRANSACT " ..
    "CALL EVAL TAIL",
  ["probes use it, and it changes no definition"] = "DEADLETTERS JOB",
  ["it only reports"] = "version help top TABLES DESCRIBE NODES STATS HEALTH METRICS PROBLEMS HELP",
  ["it concerns only one connection"] = "PING HELLO AUTH WHOAMI ORDER SYNC QUIT CLIENTS",
  ["it changes only what is logged"] = "CONFIG",
  ["it only records a feature, and changes no definition or item"] = "upgrade UPGRADE",
  ["it touches no existing database"] = "new local key secret openapi",
}

local function set_of(text, pattern, prefix, set)
  set = set or {}
  for word in text:gmatch(pattern) do set[(prefix or "") .. word] = true end
  return set
end

local function excused(reasons)
  local set = {}
  for _, words in pairs(reasons) do set_of(words, "%S+", "", set) end
  return set
end

--- Both sets must have the same members.
local function expect_places(known, placed)
  local wrong = {}
  for name in pairs(known) do wrong[#wrong + 1] = not placed[name] and name .. " has no place in the table" or nil end
  for name in pairs(placed) do wrong[#wrong + 1] = not known[name] and name .. " is not in the program" or nil end
  assert.are.same({}, wrong)
end

--- For each kind of object: the paths of its fields.
local KINDS = {
  { "vector index", "^indexes%.Near%.([%w_]+)$" },
  { "text index", "^indexes%.ByText%.([%w_]+)$" },
  { "index", "^indexes%.%w+%.([%w_]+)$" },
  { "trigger", "^triggers%.[%w_]+%.([%w_]+)$" },
  { "job", "^jobs%.%w+%.([%w_]+)$" },
  { "procedure", "^procedures%.%w+%.([%w_]+)$" },
  { "migration", "^migrations%.1%.([%w_]+)$" },
  { "throughput", "^throughput%.([%w_]+)$" },
  { "table", "^([%w_]+)$" },
}

local function known_fields_and_settings()
  local known = {}
  for kind, fields in pairs(known_fields()) do set_of(table.concat(fields, " "), "%S+", kind .. " ", known) end
  return set_of(assert(server.run("help", "serve"):match "\nStorage:(.-)\n\n"), "\n  (%-%-[%w-]+)", "", known)
end

local function field_of(row)
  for _, kind in ipairs(KINDS) do
    local field = row.path:match(kind[2])
    if field then return kind[1] .. " " .. field end
  end
  return row.path
end

describe("the table of promises", function()
  local all = cells.all(definitions.subjects())

  it("has a row for each field and storage setting", function()
    local placed = {}
    for word in pairs(excused(WITHOUT_ROW)) do placed[word] = true end
    for _, cell in ipairs(all) do placed[field_of(cell.row)] = true end
    expect_places(known_fields_and_settings(), placed)
  end)

  it("probes each row at some table", function()
    local unused = {}
    for _, row in ipairs(rows) do unused[row.name] = true end
    for _, cell in ipairs(all) do unused[cell.row.name] = nil end
    assert.are.same({}, unused)
  end)

  it("has a column for each command and verb that can affect a promise", function()
    local folder = server.new_folder()
    local running = assert(server.start(folder .. "/log", "--in-memory"))
    local known = set_of(running:shell("-c", "HELP"), '"verb":"(%u+)"')
    running:stop()
    server.remove(folder)
    local placed = excused(WITHOUT_COLUMN)
    for _, column in ipairs(columns) do set_of(column.uses, "%S+", "", placed) end
    expect_places(set_of(server.run "help", "\n  perilune (%l+)", "", known), placed)
  end)

  it("has one verdict in each cell, and no exception that applies to none", function()
    for _, column in ipairs(columns) do
      local used = {}
      for _, cell in ipairs(all) do used[cells.verdict(column, cell)] = true end
      for i, exception in ipairs(column) do
        local where, verdicts = ("%s, exception %d"):format(column.name, i), 0
        for _, kind in ipairs { "kept", "refused", "reported", "does_not_apply" } do
          verdicts = verdicts + (exception[kind] and exception[kind] ~= "" and 1 or 0)
        end
        assert.are.equal(1, verdicts, where)
        assert.is_true(used[exception], where)
      end
    end
  end)
end)
