--- The methods for tables, dead letters, jobs and the server as a whole.
local clauses = require "perilune.client.clauses"
local contents = require "perilune.client.contents"
local decode = require "perilune.client.decode"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local options = require "perilune.client.options"
local reply = require "perilune.client.reply"
local syntax = require "perilune.client.syntax"

---@type table<string, fun(...): perilune.request>
local administration = {}

---@param answer perilune.reply
local function report(answer)
  failure.expect(answer.kind == "OK", "OK")
  return reply.results(decode.report(answer.text))
end

---@param answer perilune.reply
local function report_or_true(answer)
  return answer.kind == "OK" and not answer.text and reply.results(true) or report(answer)
end

---@param answer perilune.reply
local function just_true(answer)
  return report_or_true(answer) and reply.results(true)
end

-- ---- tables ---------------------------------------------------------------------------------------------

function administration.create_table(definition)
  local json = encode.item(options.table(definition, "definition"))
  contents.warn_of_inherited(definition)
  return { line = "CREATE " .. json, writes = true, results = just_true }
end

function administration.alter_table(table_name, changes)
  local json = encode.item(options.table(changes, "changes"))
  contents.warn_of_inherited(changes)
  if json == "{}" then
    failure.warn "alter_table has no changes: to remove a field, set it to perilune.null instead of nil"
  end
  return { line = "ALTER " .. syntax.table(table_name) .. " " .. json, writes = true, results = report_or_true }
end

function administration.drop_table(table_name)
  return { line = "DROP " .. syntax.table(table_name), writes = true, results = just_true }
end

function administration.describe(table_name)
  return { line = "DESCRIBE " .. syntax.table(table_name), results = report }
end

function administration.tables()
  return {
    line = "TABLES",
    results = function(answer)
      local names = {}
      failure.expect(reply.summary(answer).count == #answer.rows, "as many rows as counted")
      for i, row in ipairs(answer.rows) do names[i] = decode.report(row).table end
      return reply.results(names)
    end,
  }
end

-- ---- dead letters and jobs ------------------------------------------------------------------------------

local listing_options = options.accepting "limit after"
local replay_options = options.accepting "force"

local function dead_letters_of(source)
  if not syntax.source(source):find("/", 1, true) then failure.misuse "expected table/trigger" end
  return "DEADLETTERS " .. source
end

---An id that reads ALL must not select all dead letters.
local function selection(id)
  if id == "ALL" then failure.throw("ResourceNotFoundException", "there is no such dead letter") end
  return id == nil and "ALL" or syntax.name(id, "dead letter's id")
end

function administration.dead_letters(source, given)
  given = listing_options(given)
  return {
    line = dead_letters_of(source) .. clauses.optional("LIMIT", given.limit and ("%d"):format(given.limit))
      .. clauses.optional("AFTER", given.after and encode.item(given.after, "after")),
    results = function(answer)
      local last_key = reply.summary(answer).next
      return reply.results { items = reply.items(answer), last_key = last_key and decode.item(last_key) }
    end,
  }
end

function administration.replay_dead_letters(source, id, given)
  local force = replay_options(given).force and " FORCE" or ""
  return { line = dead_letters_of(source) .. " REPLAY " .. selection(id) .. force, writes = true, results = report }
end

function administration.purge_dead_letters(source, id)
  return { line = dead_letters_of(source) .. " PURGE " .. selection(id), writes = true, results = report }
end

function administration.run_job(name)
  return { line = "JOB " .. syntax.name(name, "job's name"), writes = true, results = just_true }
end

function administration.stop_job(name)
  return { line = "JOB " .. syntax.name(name, "job's name") .. " STOP", writes = true, results = report }
end

-- ---- the server -----------------------------------------------------------------------------------------

function administration.check()
  return { line = "CHECK", results = report }
end

function administration.stats(table_name)
  return { line = table_name == nil and "STATS" or "STATS " .. syntax.table(table_name), results = report }
end

function administration.reload()
  return { line = "RELOAD", writes = true, results = just_true }
end

function administration.check_reload()
  return { line = "RELOAD CHECK", results = report }
end

function administration.upgrade()
  return { line = "UPGRADE", writes = true, results = report }
end

return administration
