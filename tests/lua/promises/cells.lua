--- Reads the cells of a column, and checks them against a real database.
local database = require "promises.database"
local definitions = require "promises.definitions"
local rows = require "promises.rows"
local site = require "promises.site"

local cells = {}

---@class Cell a row at one table. A storage setting has no table
---@field row Row
---@field name? string of the table
---@field label string such as "Orders indexes.ByCity.project"

---@param subjects Subject[]
---@return Cell[]
function cells.all(subjects)
  local all = {}
  for _, row in ipairs(rows) do
    if row.path:find "^%-%-" then all[#all + 1] = { row = row, label = row.name } end
    for _, subject in ipairs(subjects) do
      if definitions.find(subject.definition, row.path) then
        all[#all + 1] = { row = row, name = subject.name, label = subject.name .. " " .. row.name }
      end
    end
  end
  return all
end

--- The first exception of a column that has a pattern for the cell's label. Without one, the cell says `kept`.
---@param column Column
---@param cell Cell
---@return Exception
function cells.verdict(column, cell)
  for _, exception in ipairs(column) do
    for _, pattern in ipairs(exception) do
      if cell.label:find(pattern) then return exception end
    end
  end
  return { kept = true }
end

--- Run `work` for all cells at once, as coroutines.
---@param list Cell[]
---@param work fun(cell: Cell)
---@return string[] failures
local function for_all(list, work)
  local running, failures = {}, {}
  for i, cell in ipairs(list) do running[i] = { cell = cell, thread = coroutine.create(work) } end
  while #running > 0 do
    local waiting = {}
    for _, each in ipairs(running) do
      local is_well, why = coroutine.resume(each.thread, each.cell)
      if not is_well then
        why = tostring(type(why) == "table" and why.message or why):gsub("%s+", " ")
        failures[#failures + 1] = ("%s: %s"):format(each.cell.label, why:sub(1, 300))
      elseif coroutine.status(each.thread) ~= "dead" then
        waiting[#waiting + 1] = each
      end
    end
    running = waiting
    if #running > 0 then os.execute "exec sleep 0.1" end
  end
  return failures
end

local function expect_none(failures, what)
  if #failures > 0 then error(("%s:\n  %s"):format(what, table.concat(failures, "\n  ")), 0) end
end

local function prepare(db, list)
  expect_none(for_all(list, function(cell)
    if cell.row.prepare then cell.row.prepare(db, cell.name) end
  end), "these cells could not be prepared")
end

local function probe(db, cell) cell.row.probe(db, db.renamed[cell.name] or cell.name) end

--- Probes need a time that is over a day later, and early in a minute.
---@param db Database
local function let_time_pass(db)
  db:advance_clock(25 * 3600 - db:now() % 60 + 2)
  db:open_gates()
end

---@param db Database
---@param cell Cell
---@param pattern string|function TABLE and OWNER stand for these parts of a label: "TABLE triggers.OWNER.run"
local function expect_report(db, cell, pattern)
  local owner = cell.row.path:match "%.([^.]+)%." or cell.row.path
  if type(pattern) == "function" then return site.soon(function() pattern(db, cell.name, owner) end) end
  pattern = pattern:gsub("%u%u%u%u%u", { TABLE = "%f[%w]" .. (cell.name or ""), OWNER = owner })
  site.soon(function()
    if db.has_reported[pattern] then return end
    for line in db:reports():gmatch "[^\n]+" do
      db.has_reported[pattern] = line:find(pattern)
      if db.has_reported[pattern] then return end
    end
    error("nothing has reported " .. pattern, 0)
  end)
end

--- An older server lacks the fields that were added since.
---@param db Database
local function leave_out_later_fields(db)
  if db.program == require("server").program then return end
  for i = #db.subjects, 1, -1 do
    local definition = db.subjects[i].definition
    local procedures, indexes = definition.procedures or {}, definition.indexes or {}
    procedures.who, procedures.page, indexes.ByRank = nil, nil, nil
    if definition.schedule or definition.sessions then table.remove(db.subjects, i) end
  end
end

--- Set up a database, do the column's operation, and check each of its cells.
---@param column Column
---@param program? string the server with which the database begins
function cells.check(column, program)
  local db <close> = database.new(program)
  leave_out_later_fields(db)
  local list, guards = cells.all(db.subjects), {}
  for _, cell in ipairs(list) do
    local verdict = cells.verdict(column, cell)
    if cell.row.is_guard and (verdict.kept or verdict.refused) then guards[#guards + 1] = cell end
  end
  db:set_up()
  if column.begins then column.begins(db) end
  prepare(db, list)
  column.run(db, function()
    expect_none(for_all(guards, function(cell) cell.row.probe(db, cell.name) end), "broken during the operation")
  end)
  let_time_pass(db)
  expect_none(for_all(list, function(cell)
    local verdict = cells.verdict(column, cell)
    if verdict.reported or verdict.refused then expect_report(db, cell, verdict.reported or verdict.refused) end
    if verdict.kept or verdict.refused then probe(db, cell) end
  end), "these cells are wrong")
end

--- Show that a row's probe fails in a database that does not make its promise.
---@param row Row
function cells.check_control(row)
  local db <close> = database.new()
  local cell
  for _, each in ipairs(cells.all(db.subjects)) do
    if each.row == row and (row.control or each.name) == each.name then cell = cell or each end
  end
  if not cell.name then
    db.settings[row.path:sub(3)] = row.instead
  elseif not row.spoil then
    local owner, key = definitions.find(db.subjects[cell.name].definition, row.path)
    owner[key] = row.instead
    if row.path == "sort_key" then owner.indexes.ByRank = nil end -- a local index needs one
  end
  db:set_up()
  prepare(db, { cell })
  if row.spoil then row.spoil(db, cell.name) end
  let_time_pass(db)
  site.patience_s = 2 -- on a slow machine this only makes the failure more certain
  local failures = for_all({ cell }, function() probe(db, cell) end)
  site.patience_s = site.PATIENCE_S
  assert(#failures == 1, "the probe has passed")
end

return cells
