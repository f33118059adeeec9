--- Each attempt of a request with a token has a deadline, after which the database will not commit it. Deadlines are
-- in the database's time, so this machine's time of day does not matter. docs/internals/deadlines.md has the argument.
local next = require "perilune.portable.next"
local transport = require "perilune.client.transport"

local deadlines = {}

deadlines.MISSED = "DeadlineExceededException"

local EXPIRED = 1           -- a deadline that is always over. The reply to it has the database's time
local SHARE = 0.9           -- the rest of an attempt's time is for the reply
local AHEAD_MS_MAX = 840000 -- the server allows 15 minutes
local SPAN_MS = 540000      -- a token outlives its deadline by ten minutes
local CLOCK_RATE = 0.999    -- the database's clock may be slower than ours
local READING_LIFE_MS, DOUBT_LIFE_MS, MARGIN_MS = 600000, 600000, 30
local DOUBTS_MAX = 10000

---The database's time, as a reply has last shown it. Empty: none has.
---@class perilune.database_clock
---@field time_ms? number
---@field read_at_ms? number

---The first and the latest deadline of the attempts with one token that may have committed, or may still commit.
---@class perilune.doubt
---@field first_ms number
---@field latest_ms number
---@field noted_at_ms number

---By token. All db objects share them, because a repeat may use another. The older generation is dropped as a whole.
---@type table<string, perilune.doubt>, table<string, perilune.doubt>, integer
local doubts, older_doubts, doubt_count = {}, {}, 0

---An estimate that is rather early than late.
---@param clock perilune.database_clock
---@return number? now_ms
---@return boolean? is_recent
local function estimate(clock)
  if not clock.time_ms then return nil end
  local age_ms = transport.now_ms() - clock.read_at_ms
  return clock.time_ms + age_ms * CLOCK_RATE, age_ms >= 0 and age_ms < READING_LIFE_MS
end

---Whether the next request with a token must first learn the database's time. No request may be sent behind that one.
---@param clock perilune.database_clock
---@return boolean
function deadlines.need_reading(clock)
  return not select(2, estimate(clock))
end

---Gives a request the doubt that an earlier one with its token has left.
---@param request perilune.request
function deadlines.inherit_doubt(request)
  local doubt = doubts[request.token] or older_doubts[request.token]
  if doubt and transport.now_ms() - doubt.noted_at_ms < DOUBT_LIFE_MS then
    request.doubt, request.is_in_doubt = doubt, true
  end
end

---@param request perilune.request
local function add_doubt(request)
  local latest_ms = assert(request.deadline_ms)
  local first_ms = request.doubt and request.doubt.first_ms or latest_ms
  request.doubt = { first_ms = first_ms, latest_ms = latest_ms, noted_at_ms = transport.now_ms() }
  if doubt_count == DOUBTS_MAX then doubts, older_doubts, doubt_count = {}, doubts, 0 end
  doubts[request.token], doubt_count = request.doubt, doubt_count + 1
end

---@param request perilune.request
local function resolve_doubt(request)
  for _, generation in next, { doubts, older_doubts } do
    if generation[request.token] == request.doubt then generation[request.token] = nil end
  end
  request.doubt, request.is_in_doubt = nil, nil
end

---A new deadline stays close to those in doubt, so a stored token is remembered until all of them have expired.
---@param request perilune.request
---@param now_ms number the database's
---@param limit_ms number the time for the attempt
---@return number
local function choose(request, now_ms, limit_ms)
  local wait_ms = request.sends_wait and math.max(0, request.wait_until_ms - transport.now_ms()) or 0
  local deadline_ms = now_ms + math.min(limit_ms - math.max(0, limit_ms - wait_ms) * (1 - SHARE), AHEAD_MS_MAX)
  local doubt = request.doubt
  return math.floor(doubt and math.min(math.max(deadline_ms, doubt.latest_ms), doubt.first_ms + SPAN_MS) or deadline_ms)
end

---Chooses the deadline of the request's next attempt.
---@param connection perilune.connection
---@param request perilune.request
---@param is_last boolean of the requests that are sent together. Only that one can be repeated in any case
---@return string clause which is empty without a token
function deadlines.clause(connection, request, is_last)
  request.deadline_ms = nil
  if not request.token then return "" end
  local now_ms, is_recent = estimate(connection.clock)
  if request.only_asks or (is_last and not is_recent) then
    request.deadline_ms = EXPIRED
  elseif now_ms then
    request.deadline_ms = choose(request, now_ms, connection.deadline_ms - transport.now_ms())
  end
  return request.deadline_ms and (" DEADLINE %.0f"):format(request.deadline_ms) or ""
end

---Learns from the outcome of an attempt that had the clause.
---@param connection perilune.connection
---@param request perilune.request
---@param may_have_run boolean
function deadlines.note_outcome(connection, request, may_have_run)
  local clock = connection.clock
  local message, code, doubt = request.outcome[2], request.outcome[3], request.doubt
  local time_ms = code == deadlines.MISSED and tonumber(message:match "the database's time is (%d+)$")
  if may_have_run and request.deadline_ms ~= EXPIRED then
    add_doubt(request)
  elseif time_ms then
    clock.time_ms, clock.read_at_ms = time_ms, transport.now_ms()
    if not doubt or (time_ms > doubt.latest_ms and time_ms <= doubt.first_ms + SPAN_MS) then resolve_doubt(request) end
  elseif doubt and not code then
    resolve_doubt(request)
  end
end

---The time until no attempt of a request in doubt can commit any more.
---@param clock perilune.database_clock
---@param doubt perilune.doubt
---@return number
function deadlines.until_expired_ms(clock, doubt)
  local now_ms = estimate(clock)
  return now_ms and (doubt.latest_ms - now_ms) / CLOCK_RATE + MARGIN_MS or 0
end

return deadlines
