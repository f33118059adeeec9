--- Runs requests, and decides which may be sent again after a failure:
--
--     a read                                 always
--     a write with a token                   always, because the database applies it once
--     any other write                        only after NotLeaderException, which guarantees that it had no effect
--
-- A write that may have been applied, and whose outcome no later attempt has shown, fails with UnknownOutcomeException.
-- An error shows the outcome only if no earlier attempt can still commit (deadlines.lua).
-- An outage never shows the outcome of a write with a token, because another process may have used that token.
local Connector = require "perilune.client.connector"
local Scout = require "perilune.client.scout"
local deadlines = require "perilune.client.deadlines"
local decode = require "perilune.client.decode"
local failure = require "perilune.client.failure"
local refusal = require "perilune.client.refusal"
local reply = require "perilune.client.reply"
local transport = require "perilune.client.transport"

---@class perilune.request
---@field line string
---@field writes? boolean
---@field table_name? string  with `key`, if it concerns one partition key
---@field key? table          has that attribute. It may be the program's own table, so it is good only during the call
---@field token? string
---@field results fun(answer: perilune.reply): perilune.results  for a reply that is not ERR
---@field detail? fun(row: string): any, any  makes the fourth and fifth results from a row before ERR
---@field detail_code? string  the only error that has such a result
---@field asks_for_refusal? boolean  the session adds the clause for that
---@field receive? fun(connection: perilune.connection): perilune.reply?, perilune.failure?  for TAIL
---@field wait_ms? integer  is added to the time-out
---@field sends_wait? boolean    each attempt gets a WAIT with what is left of `wait_ms`
---@field wait_until_ms? number  set by the session
---@field outcome? perilune.results  of the latest attempt; set by the session
---@field is_in_doubt? boolean       an attempt may have been applied; set by the session
---@field found_no_node? boolean     it has ended because no node gave it a connection; set by the session
---@field only_asks? boolean         its next attempt only looks the token up; set by the session
---@field deadline_ms? number        of the latest attempt; set by deadlines.lua
---@field doubt? perilune.doubt      set by deadlines.lua

---@class perilune.session
---@field connector perilune.connector
---@field scout? perilune.scout  absent if requests are not routed
---@field timeout_ms integer
---@field is_closed boolean
local Session = {}
Session.__index = Session

-- A server does not read while its replies are not read. So no more is sent at once than the kernel's buffers take.
local WINDOW_BYTES, WINDOW_REQUESTS = 32 * 1024, 1000
local WINDOW_WAIT_MS = 600000 -- with longer waits, a deadline would be too far ahead
local PAUSE_MS_STEP, PAUSE_MS_MAX = 20, 250
local REPEAT_MS_MAX = 540000 -- a long wait must not be repeated once the server has forgotten its token
local IN_DOUBT = "the write may or may not have happened"
local TIMED_OUT = "the request has timed out"

-- The codes after which a connection is out of step with the server.
local BROKEN = { ConnectionException = true, TimeoutException = true, ProtocolException = true }
-- The codes for which another node may do better.
local NODE_FAILED = { NotLeaderException = true, ServiceUnavailable = true }
-- The codes that say nothing against the node.
local CONTENDED = {
  TransactionInProgressException = true, TransactionConflictException = true,
  ProvisionedThroughputExceededException = true, [deadlines.MISSED] = true,
}
-- The codes that do not say what became of an earlier attempt with the same token.
local INCONCLUSIVE = {
  InternalServerError = true, TransactionInProgressException = true, TransactionConflictException = true,
  RequestLimitExceeded = true, ProvisionedThroughputExceededException = true, StorageFullException = true,
  AccessDeniedException = true, MissingAuthenticationTokenException = true,
}

---@param settings perilune.settings
---@return perilune.session
function Session.new(settings)
  local connector = Connector.new(settings)
  local scout = settings.route and settings.addresses[2] and Scout.new(connector) or nil
  return setmetatable({ connector = connector, scout = scout, timeout_ms = settings.timeout_ms, is_closed = false },
    Session)
end

-- ---- one attempt ----------------------------------------------------------------------------------------

---@param request perilune.request
---@param answer perilune.reply
---@return perilune.results
local function interpret(request, answer)
  if answer.kind ~= "ERR" then return request.results(answer) end
  local code, message = answer.text:match "^(%a+) (.*)$"
  failure.expect(code, "a code and a message after ERR")
  local row = answer.rows[#answer.rows] -- after what an EVAL has printed
  if row and code == "WriteRejectedException" and row:find '^{"refusal":' then
    return reply.results(nil, message, code, nil, refusal.decode(decode.json(row).refusal, message))
  end
  if row and request.detail and code == (request.detail_code or code) then
    return reply.results(nil, message, code, request.detail(row))
  end
  return reply.results(nil, message, code)
end

---@param connection perilune.connection
---@param request perilune.request
---@return perilune.results? outcome
---@return perilune.failure? problem
local function receive(connection, request)
  local answer, problem = (request.receive or connection.reply)(connection)
  if not answer then return nil, problem end
  local outcome, flaw = failure.catch(interpret, request, answer)
  return outcome, flaw and connection:malformed(flaw.message)
end

---@param request perilune.request
---@return string
local function wait_clause(request)
  if not request.sends_wait then return "" end
  local left_ms = math.ceil(request.wait_until_ms - transport.now_ms())
  return (" WAIT %d"):format(math.max(0, math.min(left_ms, request.wait_ms)))
end

---Sends the requests together, and gives each its outcome.
---@param connection perilune.connection
---@param requests perilune.request[]
local function exchange(connection, requests)
  local lines = {}
  for i, request in ipairs(requests) do
    lines[i] = request.line .. (request.asks_for_refusal and " ELSE DUPLICATE" or "") .. wait_clause(request)
      .. deadlines.clause(connection, request, i == #requests) .. "\n"
  end
  local problem = connection:send(table.concat(lines))
  for _, request in ipairs(requests) do
    if not problem then request.outcome, problem = receive(connection, request) end
    if problem then request.outcome = reply.failed(problem) end
    local says_so = request.outcome[3] == "InternalServerError" and request.outcome[2]:find(IN_DOUBT, 1, true)
    local may_have_run = request.writes and (problem or says_so) and true or false
    if may_have_run then request.is_in_doubt = true end
    if request.deadline_ms then deadlines.note_outcome(connection, request, may_have_run) end
  end
end

-- ---- one attempt among several nodes --------------------------------------------------------------------

local function synced()
  return reply.results(true)
end

---Sends SYNC and the requests. Reads travel with it, and writes only after it has succeeded.
---@param connection perilune.connection
---@param requests perilune.request[]
---@param has_writes boolean
---@return string? code of its failure
local function exchange_after_sync(connection, requests, has_writes)
  local sync = { line = "SYNC", results = synced } ---@type perilune.request
  local together = { sync }
  for i, request in ipairs(has_writes and {} or requests) do together[i + 1] = request end
  exchange(connection, together)
  local message, code = sync.outcome[2], sync.outcome[3]
  if not code and has_writes then exchange(connection, requests) end
  if not code then return nil end
  for _, request in ipairs(requests) do
    -- NotLeaderException says that nothing was done, so that even a write is repeated at another node.
    request.outcome = reply.results(nil, message, not has_writes and BROKEN[code] and code or "NotLeaderException")
  end
  return code
end

---As exchange(), but reads see the writes that this process has made at other nodes.
---@param scout perilune.scout
---@param connection perilune.connection
---@param requests perilune.request[]
---@param ticket perilune.routes.ticket?
local function exchange_routed(scout, connection, requests, ticket)
  local routes, address, has_reads, has_writes = scout.shared.routes, connection.address, false, false
  for _, request in ipairs(requests) do
    has_reads, has_writes = has_reads or not request.writes, has_writes or request.writes == true
  end
  local writes = has_reads and routes:needs_sync(address, ticket)
  local code = writes and exchange_after_sync(connection, requests, has_writes)
  if not writes then
    exchange(connection, requests)
  elseif not code then
    routes:note_sync(address, writes)
  elseif not (BROKEN[code] or NODE_FAILED[code]) and address.text == scout:home().text then
    -- The client has moved to a cache, which has no SYNC. After a move, reads may miss writes.
    routes:note_sync(address, writes)
  end
  if has_writes then routes:note_write(address, ticket) end
end

-- ---- attempts until the deadline ------------------------------------------------------------------------

---@param request perilune.request
local function is_unsettled(request)
  local code = request.outcome[3]
  return BROKEN[code] or NODE_FAILED[code] or code == deadlines.MISSED or (request.is_in_doubt and INCONCLUSIVE[code])
end

---@param request perilune.request
local function may_repeat(request)
  local code = request.outcome[3]
  if code == "ProtocolException" then return false end
  return not request.writes or code == "NotLeaderException" or (request.token and is_unsettled(request))
end

---Requests must take effect in order. So all from the first unsettled one on are repeated, or none.
---@param requests perilune.request[]
---@return perilune.request[] rest
---@return boolean is_repeatable
local function unsettled_rest(requests)
  local rest, is_repeatable, has_missed = {}, true, false
  for _, request in ipairs(requests) do
    if rest[1] or is_unsettled(request) then
      rest[#rest + 1], is_repeatable = request, is_repeatable and may_repeat(request)
      if has_missed and request.writes and not request.outcome[3] then is_repeatable = false end
      has_missed = has_missed or request.outcome[3] == deadlines.MISSED
    end
  end
  return rest, is_repeatable
end

---Whether the requests wait for a node after none has given them a connection.
---@param requests perilune.request[]
---@param problem perilune.failure
---@return boolean
local function may_wait_for_node(requests, problem)
  if requests[1].doubt then return true end -- it would have to wait for its deadline anyway
  for _, request in ipairs(requests) do
    if request.writes and not request.token then return false end
  end
  return problem.was_accepted == true
end

---@param request perilune.request
local function report_doubt(request)
  local cause = request.outcome[2]
  if request.outcome[3] == deadlines.MISSED then cause = "an attempt got no answer, and " .. TIMED_OUT end
  local message = cause:find(IN_DOUBT, 1, true) and cause or IN_DOUBT .. ": " .. cause
  request.outcome = reply.results(nil, message, "UnknownOutcomeException")
end

---Whether its error only says that the database was not available.
---@param request perilune.request
local function has_met_outage(request)
  local code = request.outcome[3]
  return BROKEN[code] or NODE_FAILED[code] or code == "WrongDatabaseException"
    or request.found_no_node and code == "LimitExceededException"
end

---Gives their final outcome to requests that will not be tried again.
---@param requests perilune.request[]
---@param problem perilune.failure? why those that have no outcome yet were not sent
---@param has_timed_out boolean
local function give_up(requests, problem, has_timed_out)
  for _, request in ipairs(requests) do
    request.found_no_node = problem ~= nil
    request.outcome = request.outcome or reply.failed(assert(problem))
    if request.is_in_doubt and (is_unsettled(request) or problem and request.outcome[3] and request.doubt) then
      report_doubt(request)
    elseif problem and is_unsettled(request) then
      request.outcome = reply.failed(problem)
    end
    if request.token and has_met_outage(request) then
      report_doubt(request)
    elseif has_timed_out and request.outcome[3] == deadlines.MISSED then
      request.outcome = reply.results(nil, TIMED_OUT, "TimeoutException")
    end
  end
end

---The requests of a pipeline wait one after the other.
---@param requests perilune.request[]
---@return number until_ms
local function plan_waits(requests)
  local until_ms = transport.now_ms()
  for _, request in ipairs(requests) do
    until_ms = until_ms + (request.wait_ms or 0)
    if request.sends_wait then request.wait_until_ms = until_ms end
  end
  return until_ms
end

---@param connection perilune.connection
---@param requests perilune.request[]
---@param ticket? perilune.routes.ticket
function Session:attempt(connection, requests, ticket)
  if self.scout then exchange_routed(self.scout, connection, requests, ticket) else exchange(connection, requests) end
end

---Closes or keeps the connection of an attempt after which requests are unsettled.
---@param connection perilune.connection
---@param rest perilune.request[]
function Session:end_failed_attempt(connection, rest)
  local blames_node, has_only_missed = false, true
  for _, request in ipairs(rest) do
    local code = request.outcome[3]
    blames_node = blames_node or (is_unsettled(request) and not CONTENDED[code])
    has_only_missed = has_only_missed and (code == deadlines.MISSED or not is_unsettled(request))
  end
  if has_only_missed then return self.connector:release(connection) end
  if not blames_node then return connection.socket:close() end
  self.connector:abandon(connection)
  if self.scout then self.scout:avoid(connection.address) end
end

---@param requests perilune.request[]
---@param ticket? perilune.routes.ticket for the first attempt
---@param deadline_ms number
---@return boolean are_settled
function Session:repeat_until(requests, ticket, deadline_ms)
  local pause_ms = 0
  while true do
    local connection = ticket and ticket.address and self.scout:open(ticket.address, deadline_ms)
    local problem, is_repeatable
    if not connection then connection, problem = self.connector:open(deadline_ms) end
    if connection then
      self:attempt(connection, requests, ticket)
      requests, is_repeatable = unsettled_rest(requests)
      if not requests[1] then
        self.connector:release(connection)
        return true
      end
      self:end_failed_attempt(connection, requests)
      if requests[1].sends_wait and requests[1].is_in_doubt then
        deadline_ms = math.min(deadline_ms, transport.now_ms() + REPEAT_MS_MAX)
      end
    else
      is_repeatable = may_wait_for_node(requests, assert(problem))
    end
    if not is_repeatable or transport.now_ms() + pause_ms + PAUSE_MS_STEP >= deadline_ms then
      give_up(requests, problem, is_repeatable)
      return false
    end
    if pause_ms > 0 then transport.sleep(pause_ms) end
    ticket, pause_ms = nil, math.min(2 * pause_ms + PAUSE_MS_STEP, PAUSE_MS_MAX)
  end
end

---@param doubt perilune.doubt
---@param deadline_ms number
function Session:outwait(doubt, deadline_ms)
  local until_expired_ms = deadlines.until_expired_ms(self.connector.shared.clock, doubt)
  local pause_ms = math.min(until_expired_ms, deadline_ms - transport.now_ms())
  if pause_ms > 0 then transport.sleep(math.ceil(pause_ms)) end
end

---Makes an attempt that only looks the token up.
---@param request perilune.request
---@param deadline_ms number
---@return boolean may_ask_again
function Session:ask_for_token(request, deadline_ms)
  local connection, problem = self.connector:open(deadline_ms)
  if not connection then
    request.outcome = reply.failed(assert(problem))
    return true
  end
  request.only_asks = true
  self:attempt(connection, { request })
  self:end_failed_attempt(connection, { request })
  return request.doubt and is_unsettled(request) and may_repeat(request) or false
end

---Waits until no attempt of a failed request can commit, so that any process may repeat it. Its error stands if the
---database then confirms that none has committed.
---@param request perilune.request
---@param deadline_ms number
function Session:settle(request, deadline_ms)
  local refused, pause_ms = assert(request.outcome), 0
  self:outwait(request.doubt, deadline_ms)
  if refused[3] == "UnknownOutcomeException" then return end
  request.outcome = reply.results(nil, TIMED_OUT, deadlines.MISSED) -- stands if there is no time to ask
  while transport.now_ms() < deadline_ms and self:ask_for_token(request, deadline_ms) do
    pause_ms = math.min(2 * pause_ms + PAUSE_MS_STEP, PAUSE_MS_MAX)
    if transport.now_ms() + pause_ms + PAUSE_MS_STEP >= deadline_ms then break end
    transport.sleep(pause_ms)
    self:outwait(request.doubt, deadline_ms)
  end
  if not request.outcome[3] then return end
  if request.doubt then report_doubt(request) else request.outcome = refused end
end

---@param requests perilune.request[] no more than a window, unless their replies are known to be small
---@param ticket? perilune.routes.ticket for the first attempt
---@return boolean are_settled
function Session:deliver(requests, ticket)
  local deadline_ms = plan_waits(requests) + self.timeout_ms
  for _, request in ipairs(requests) do
    if request.token then deadlines.inherit_doubt(request) end
  end
  local are_settled = self:repeat_until(requests, ticket, deadline_ms)
  for _, request in ipairs(requests) do
    if request.doubt and request.outcome[3] then
      self:settle(request, deadline_ms)
      are_settled = are_settled and request.outcome[3] ~= "UnknownOutcomeException"
    end
  end
  return are_settled
end

---@param request perilune.request
---@return perilune.results
function Session:run(request)
  local scout = request.key and self.scout
  if not scout then
    self:deliver { request }
  elseif self:deliver({ request }, scout:find(request)) then
    scout:look_around(request.table_name)
  end
  return request.outcome
end

---Gives each request its outcome, with few round trips. After a request that stays unsettled, no more are sent.
---@param requests perilune.request[]
function Session:run_all(requests)
  local window, bytes, wait_ms, shared = {}, 0, 0, self.connector.shared
  for i, request in ipairs(requests) do
    window[#window + 1], bytes, wait_ms = request, bytes + #request.line, wait_ms + (request.wait_ms or 0)
    local following = requests[i + 1]
    if not following or #window == WINDOW_REQUESTS or bytes + #following.line > WINDOW_BYTES
      or wait_ms + (following.wait_ms or 0) > WINDOW_WAIT_MS
      or request.token and deadlines.need_reading(shared.clock) then
      if not self:deliver(window) then break end
      window, bytes, wait_ms = {}, 0, 0
    end
  end
  for _, request in ipairs(requests) do
    if not request.outcome then
      request.outcome =
        reply.results(nil, "not sent, because an earlier request of the pipeline failed", "ConnectionException")
      if request.token then report_doubt(request) end
    end
  end
end

---Checks that a node can be reached.
---@return perilune.failure? problem
function Session:open()
  local connection, problem = self.connector:open(transport.now_ms() + self.timeout_ms)
  if connection then self.connector:release(connection) end
  return problem
end

function Session:close()
  self.is_closed = true
  self.connector:close()
end

return Session
