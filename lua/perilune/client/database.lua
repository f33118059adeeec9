--- The db object of perilune.connect. A call goes this way:
--
--     methods/*, walk     its arguments become a request: a line, and a function that interprets the reply
--     session             sends the request, and repeats it if that is safe
--     routes, scout       in a ring, choose a node that holds the item
--     connector           provides a connection to a node of the right database
--     connection          reads and writes lines, on a socket of the transport
local Load = require "perilune.client.load"
local Session = require "perilune.client.session"
local Tail = require "perilune.client.tail"
local contents = require "perilune.client.contents"
local failure = require "perilune.client.failure"
local live_read = require "perilune.client.live_read"
local next = require "perilune.portable.next"
local reply = require "perilune.client.reply"
local settings = require "perilune.client.settings"
local transport = require "perilune.client.transport"
local walk = require "perilune.client.walk"

local database = {}

local unpack = rawget(table, "unpack") or rawget(_G, "unpack")

---@class perilune.client.database
---@field session perilune.session
local Database = {}
local metatable = { __index = Database }

---@class perilune.client.pipeline
---@field entries? perilune.request[]  nil once the pipeline's function has returned
local Pipeline = {}
Pipeline.__index = Pipeline

-- The next four functions raise errors at level 3, so a method must call them directly, and not as a tail call.

---@return perilune.session
local function session_of(db)
  if getmetatable(db) ~= metatable then error("expected a database: call its methods with a colon", 3) end
  if db.session.is_closed then error("the database is closed", 3) end
  return db.session
end

---Calls a function that checks a method's arguments. A mistake is raised, and a refusal is returned.
---@return any result
---@return perilune.failure? refusal
local function prepare(build, ...)
  local result, problem = failure.catch(build, ...)
  if problem and not problem.code then error(problem.message, 3) end
  return result, problem
end

-- Of the methods that take options, or could be thought to.
local ARGUMENT_COUNTS = {
  put = 3, get = 3, delete = 3, update = 4, query = 3, query_page = 3, scan = 2, scan_page = 2, count = 3,
  batch_get = 2, batch_write = 2, transact = 2, call = 3, eval = 3, create_table = 1, alter_table = 2, drop_table = 1,
  describe = 1, dead_letters = 2, replay_dead_letters = 3, purge_dead_letters = 2, run_job = 1, stop_job = 1,
  search = 3,
}

-- In the order of server/engine/script/db/call_options.h.
local OPTIONS = "condition args names values returns on_failure project select filter where limit page_size "
  .. "descending consistent unvalidated after segment segments capacity token wait_ms"

---@param surplus table
---@return string? option the first one that it has
local function find_option(surplus)
  for name in OPTIONS:gmatch "%S+" do
    local ok, value = pcall(contents.field, surplus, name)
    if ok and value ~= nil and type(value) ~= "function" then return name end
  end
end

---A table after the last argument is likely meant as the options. It may also be a further result of a call.
---@param name string of the method
local function check_surplus(name, ...)
  local count = ARGUMENT_COUNTS[name]
  if not count then return end
  local index = name == "drop_table" and select(2, ...)
  if type(index) == "string" and #index >= 3 and not index:find "[^A-Za-z0-9_.-]" then
    error("too many arguments: drop_table deletes a whole table, and alter_table removes an index", 3)
  end
  for i = count + 1, select("#", ...) do
    local value = select(i, ...)
    local option = type(value) == "table" and find_option(value)
    if option then
      error(("too many arguments: the option %s would be ignored, so check the place of the options"):format(option), 3)
    elseif type(value) == "table" and next(value) ~= nil then
      failure.warn "too many arguments: a table is ignored, so check the place of the options"
    end
  end
end

---Iterators cannot return a failure.
---@param message string?
---@param code string?
local function raise(message, code)
  error(code .. ": " .. message, 3)
end

---The nil of a failed get or read could pass for an answer. A procedure's refusal is one.
---@param name string of the method
---@param code string
---@param given table? its options
local function must_raise(name, code, given)
  return (name == "get" or name == "read" and code ~= "WriteRejectedException")
    and not (given and contents.field(given, "on_failure"))
end

-- ---- methods that are one request -----------------------------------------------------------------------

for _, builders in ipairs {
  (require "perilune.client.methods.administration"),
  (require "perilune.client.methods.batches"),
  (require "perilune.client.methods.items"),
  (require "perilune.client.methods.pages"),
  (require "perilune.client.methods.transactions"),
  { read = live_read.read },
} do
  for name, build in next, builders do
    Database[name] = function(db, ...)
      local session = session_of(db)
      check_surplus(name, ...)
      local request, refusal = prepare(build, ...)
      local outcome = refusal and reply.failed(refusal) or session:run(request)
      if outcome[3] and must_raise(name, outcome[3], (select(3, ...))) then raise(outcome[2], outcome[3]) end
      return unpack(outcome, 1, outcome.n)
    end

    Pipeline[name] = function(pipeline, ...)
      if getmetatable(pipeline) ~= Pipeline or not pipeline.entries then
        error("expected a pipeline: call its methods with a colon, inside the function of db:pipeline", 2)
      end
      check_surplus(name, ...)
      local request, refusal = prepare(build, ...)
      table.insert(pipeline.entries, refusal and { outcome = reply.failed(refusal) } or request)
    end
  end
end

---@param fill fun(pipeline: table)
---@return perilune.results[]
function Database:pipeline(fill)
  session_of(self)
  if type(fill) ~= "function" then error("pipeline: expected a function, got " .. type(fill), 2) end
  local entries, requests, outcomes = {}, {}, {}
  local pipeline = setmetatable({ entries = entries }, Pipeline)
  fill(pipeline)
  pipeline.entries = nil
  for _, entry in ipairs(entries) do
    if not entry.outcome then requests[#requests + 1] = entry end
  end
  session_of(self):run_all(requests) -- `fill` may have closed it
  for i, entry in ipairs(entries) do outcomes[i] = entry.outcome end
  return outcomes
end

-- ---- methods that read several pages --------------------------------------------------------------------

---@param name string
---@param start fun(...): perilune.walk
local function iterating(name, start)
  return function(db, ...)
    local session = session_of(db)
    check_surplus(name, ...)
    local walking, refusal = prepare(start, ...)
    if refusal then raise(refusal.message, refusal.code) end
    local page, message, code = unpack(session:run(walking:request()), 1, 3)
    if not page then raise(message, code) end
    local items, count, place = page.items, math.min(walking:advance(page), #page.items), 0
    return function()
      while place == count do
        if walking.is_done then return nil end
        page, message, code = unpack(session_of(db):run(walking:request()), 1, 3)
        if not page then raise(message, code) end
        items, count, place = page.items, math.min(walking:advance(page), #page.items), 0
      end
      place = place + 1
      return items[place]
    end
  end
end

Database.query = iterating("query", function(source, where, given)
  return walk.query(source, where, given, "items")
end)
Database.scan = iterating("scan", function(source, given) return walk.scan(source, given, "items") end)

local function start_count(source, where, given)
  return where == nil and walk.scan(source, given, "count") or walk.query(source, where, given, "count")
end

function Database:count(source, where, given, ...)
  local session, sum = session_of(self), 0
  check_surplus("count", source, where, given, ...)
  local walking, refusal = prepare(start_count, source, where, given)
  if refusal then return nil, refusal.message, refusal.code end
  repeat
    local page, message, code = unpack(session:run(walking:request()), 1, 3)
    if not page then return nil, message, code end
    sum = sum + walking:advance(page)
  until walking.is_done
  return sum
end

function Database:tail(table_name, given)
  local tail, refusal = prepare(Tail.new, session_of(self), table_name, given)
  if refusal then return nil, refusal.message, refusal.code end
  local group, message, code = unpack(tail:fetch(0), 1, 3)
  if not group then return nil, message, code end
  return tail
end

function Database:subscribe(name, args, given)
  session_of(self)
  local subscription, refusal = prepare(live_read.subscribe, name, args, given)
  if refusal then raise(refusal.message, refusal.code) end
  return function()
    local update, message, code = subscription:next(session_of(self))
    if code then raise(message, code) end
    return update
  end
end

function Database:load(table_name, items, ...)
  local session = session_of(self)
  local load, refusal = prepare(Load.new, table_name, items, ...)
  if refusal then return nil, refusal.message, refusal.code end
  local ending = load:run(session)
  if ending.raised then error(ending.raised[1], 0) end
  local problem = ending.problem
  if not problem and load.stored == 0 then return load:finish_empty(session) end
  if not problem then return load.stored end
  if not problem.code then error(problem.message, 2) end
  return nil, ("item %d: %s"):format(load.stored + 1, problem.message), problem.code, load.stored
end

-- ---- the object -----------------------------------------------------------------------------------------

---A server runs its triggers by itself, so none is ever pending here.
function Database:run_triggers()
  session_of(self)
  return nil
end

Database.run_due = Database.run_triggers

function Database.wait() error("db:wait is only allowed in a procedure", 2) end

for name, instead in next, {
  backup = "run perilune backup",
  define = "put a module into its scripts directory",
  open_session = "call a procedure that opens the session",
  request = "send the request to its gateway",
  schedule = "call a procedure that schedules the call",
  unschedule = "call a procedure that cancels the call",
} do
  Database[name] = function()
    error(("%s: only an embedded database has this method: for a server, %s"):format(name, instead), 2)
  end
end

---@return string
function Database:identity()
  local session = session_of(self)
  local problem = not session.connector.identity and session:open()
  if problem then raise(problem.message, problem.code) end
  return (assert(session.connector.identity))
end

---@return true
function Database:close()
  if getmetatable(self) ~= metatable or not self.session.is_closed then session_of(self):close() end
  return true
end

metatable.__close = Database.close

function metatable.__tostring(db)
  local state = db.session.is_closed and "closed" or db.session.connector.identity or "not yet connected"
  return ("perilune database (%s)"):format(state)
end

---@param given any
---@return perilune.client.database? db
---@return string? message
---@return string? code absent for a mistake in the program, which the caller raises
function database.connect(given)
  local checked, mistake = failure.catch(settings.read, given)
  if mistake then return nil, mistake.message end
  local session = Session.new(checked)
  local is_deferred = transport.can_wait and not transport.can_wait() -- then the first request connects
  local problem = not is_deferred and session:open()
  if problem then return nil, problem.message, problem.code end
  local db = setmetatable({ session = session }, metatable)
  return db
end

return database
