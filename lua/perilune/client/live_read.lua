--- db:read and db:subscribe. Each poll is an ordinary read, so a subscription holds no connection between its updates.
local clauses = require "perilune.client.clauses"
local contents = require "perilune.client.contents"
local decode = require "perilune.client.decode"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local options = require "perilune.client.options"
local reply = require "perilune.client.reply"
local syntax = require "perilune.client.syntax"
local transport = require "perilune.client.transport"
local values = require "perilune.values"

local live_read = {}

local POLL_MS, PAUSE_MS, RETRY_MS = 25000, 100, 500

-- The errors that a subscription outlasts.
local TRANSIENT = {
  ConnectionException = true, TimeoutException = true, NotLeaderException = true, ServiceUnavailable = true,
  InternalServerError = true, TransactionConflictException = true, RequestLimitExceeded = true,
  ProvisionedThroughputExceededException = true,
}

local subscribe_options = options.accepting "from wait_ms caller"

---@param name string
---@param args table?
---@param given table checked options
---@return string line up to the version
local function begin_line(name, args, given)
  local json = args ~= nil and " " .. encode.item(options.table(args, "args")) or ""
  return "CALL " .. syntax.name(name, "procedure's name") .. json .. clauses.caller(given) .. " SEEN "
end

---@param answer perilune.reply
---@return perilune.results
local function update_results(answer)
  failure.expect(answer.kind == "OK" and answer.text and not answer.rows[1], "OK and an update")
  local update = decode.item(decode.json(answer.text))
  failure.expect(type(update.version) == "string" and type(update.refusal or update) == "table", "an update")
  if update.result == values.null then update.result = nil end
  return reply.results(update)
end

---@param answer perilune.reply
---@return perilune.results
local function read_results(answer)
  local update = update_results(answer)[1]
  local refusal = update.refusal
  if not refusal then return reply.results(update.result) end
  if not refusal.code then return reply.results(nil, refusal.message, "WriteRejectedException") end
  return reply.results(nil, refusal.message, "WriteRejectedException", nil, refusal)
end

---@param name string
---@param args table?
---@param given table?
---@return perilune.request
function live_read.read(name, args, given)
  given = given == nil and {} or contents.inherit(options.table(given, "options"), "on_failure caller")
  for option, value in next, given do
    if option == "caller" then
      subscribe_options { caller = value }
    elseif option ~= "on_failure" or value ~= "RETURN" then
      failure.misuse 'db:read takes only the option on_failure = "RETURN": to wait, use db:subscribe'
    end
  end
  return { line = begin_line(name, args, given) .. '""', results = read_results }
end

---@class perilune.client.subscription
---@field line string     up to the version
---@field seen string     the version, as JSON
---@field wait_ms number  for each update
---@field due_ms number   no poll begins before this time
local Subscription = {}
Subscription.__index = Subscription

---@param name string
---@param args table?
---@param given table?
---@return perilune.client.subscription
function live_read.subscribe(name, args, given)
  given = subscribe_options(given)
  return setmetatable({ line = begin_line(name, args, given), seen = encode.text(given.from or "", "version"),
    wait_ms = given.wait_ms or math.huge, due_ms = 0 }, Subscription)
end

---@param session perilune.session
---@param until_ms number
---@return perilune.results
---@return boolean is_transient whether the subscription outlasts its error
function Subscription:poll(session, until_ms)
  local pause_ms = math.min(self.due_ms, until_ms) - transport.now_ms()
  if pause_ms > 0 then transport.sleep(math.ceil(math.min(pause_ms, RETRY_MS))) end
  local began_ms = transport.now_ms()
  local wait_ms = math.ceil(math.max(0, math.min(POLL_MS, until_ms - began_ms)))
  local request = { line = self.line .. self.seen, results = update_results, wait_ms = wait_ms, sends_wait = true }
  local outcome = session:run(request)
  self.due_ms = began_ms + (outcome[1] and PAUSE_MS or RETRY_MS)
  local has_no_free_connection = request.found_no_node and outcome[3] == "LimitExceededException"
  return outcome, TRANSIENT[outcome[3]] or has_no_free_connection or false
end

---@param session perilune.session
---@return perilune.live_update? update nil after a failure, or if nothing has changed in time
---@return string? message
---@return string? code
function Subscription:next(session)
  local until_ms = transport.now_ms() + self.wait_ms
  while true do
    local outcome, is_transient = self:poll(session, until_ms)
    local update, message, code = outcome[1], outcome[2], outcome[3]
    local version = update and encode.text(update.version, "version")
    if update and version ~= self.seen then
      self.seen = version
      return update
    end
    if (code and not is_transient) or transport.now_ms() >= until_ms or session.is_closed then
      return nil, message, code
    end
  end
end

return live_read
