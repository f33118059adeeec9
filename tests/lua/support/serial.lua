--- Checks that concurrent calls are serializable. Each call returns the number of calls that have written before it,
--- and what its reads have found. Replayed on a model in that order, all of them must find the same again.
local assert = require "luassert"
local line_client = require "line_client"

local KEY_COUNT = 10

local serial = {}
serial.__index = serial

-- The last keys are so long that they share a record in the store. A scan can only run on a worker.
serial.SCRIPTS = {
  ["counts.lua"] = 'return { table = "Counts", partition_key = "id:S" }',
  ["rows.lua"] = [[
  local function key(i) return i <= 7 and "k" .. i or ("x"):rep(600) .. string.char(96 + i) end
  local function read(db, a)
    local where = a.by_rank and { id = "all" } or { id = "all", k = perilune.ge(key(a.from)) }
    local options = { limit = a.limit, descending = a.descending }
    local seen = { (db:get("Rows", { id = "all", k = key(a.from) }) or { n = 0 }).n }
    for _, row in ipairs(assert(db:query_page(a.by_rank and "Rows/ByRank" or "Rows", where, options)).items) do
      seen[#seen + 1] = row.n
    end
    return table.concat(seen, " ")
  end
  local function step(db, a)
    local n = (db:get("Counts", { id = "all" }) or { n = 0 }).n
    local seen = not a.writes_first and read(db, a)
    if a.kind == "refuse" then return nil, n .. ":" .. seen end
    if a.kind == "look" then return n .. ":" .. seen end
    db:put("Counts", { id = "all", n = n + 1 })
    if a.kind == "put" then db:put("Rows", { id = "all", k = key(a.row), n = n + 1, r = (n + 1) * 7919 % 100003 }) end
    if a.kind == "delete" then db:delete("Rows", { id = "all", k = key(a.row) }) end
    if a.elsewhere then db:update("Counts", { id = a.elsewhere }, "ADD n 1") end
    return n .. ":" .. (seen or read(db, a))
  end
  return { table = "Rows", partition_key = "id:S", sort_key = "k:S", indexes = { ByRank = { sort_key = "r:N" } },
    procedures = { step = step, step_on_worker = function(db, a)
      db:scan("Counts", { unvalidated = true, limit = 1 })()
      return step(db, a)
    end } }]],
}

function serial.new()
  return setmetatable({ calls = {} }, serial)
end

local function one_in(count) return math.random(count) == 1 end

--- With `has_tokens`, every call that writes has one, and can be sent again. Otherwise only some have.
function serial:new_calls(count, has_tokens)
  local calls = {}
  for i = 1, count do
    local kind = ({ "put", "put", "put", "delete", "delete", "look", "refuse" })[math.random(7)]
    local writes = kind == "put" or kind == "delete"
    local call = { kind = kind, writes = writes, row = math.random(KEY_COUNT), from = math.random(KEY_COUNT),
      limit = math.random(KEY_COUNT), by_rank = one_in(2), descending = one_in(2), writes_first = writes and one_in(3) }
    calls[i], self.calls[#self.calls + 1] = call, call
    call.line = ('CALL %s {"kind":"%s","row":%d,"from":%d,"limit":%d,"by_rank":%s,"descending":%s,' ..
      '"writes_first":%s%s}%s'):format(one_in(12) and "step_on_worker" or "step", kind, call.row, call.from, call.limit,
      call.by_rank, call.descending, call.writes_first, one_in(8) and (',"elsewhere":"e%d"'):format(i) or "",
      writes and (has_tokens or one_in(4)) and (' TOKEN "%d"'):format(#self.calls) or "")
  end
  return calls
end

--- Send the calls at once. Returns those that were answered, in the order of their replies, and then the others.
-- `fault` is called among the replies, and may break the connection.
function serial.send(address, calls, fault)
  local client <close> = line_client.connect(address)
  local lines, answered, open, fault_at = {}, {}, {}, math.random(#calls // 4 + 1)
  for i, call in ipairs(calls) do lines[i] = "#" .. i .. " " .. call.line end
  client:send("%s", table.concat(lines, "\n"))
  for i = 1, #calls do
    if fault and i == fault_at then fault() end
    local reply = client:reply()
    if not reply then break end
    local tag, n, seen = reply:match '^#(%d+) %u+ %D*(%d+):([%d ]+)"?$'
    assert(tag or reply:find "TransactionConflictException", reply)
    if tag then
      local call = calls[tonumber(tag)]
      call.n, call.seen, answered[#answered + 1] = tonumber(n), seen, call
    end
  end
  for _, call in ipairs(calls) do open[#open + 1] = not call.n and call or nil end
  return answered, open
end

local function read(rows, call)
  local found, seen = {}, { rows[call.from] or 0 }
  for i = call.by_rank and 1 or call.from, KEY_COUNT do found[#found + 1] = rows[i] end
  if call.by_rank then table.sort(found, function(a, b) return a * 7919 % 100003 < b * 7919 % 100003 end) end
  for i = 1, math.min(call.limit, #found) do seen[i + 1] = found[call.descending and #found + 1 - i or i] end
  return table.concat(seen, " ")
end

--- All calls must have been answered. `client` reads how many writes were stored.
function serial:check(client)
  local rows, count = {}, 0
  table.sort(self.calls, function(a, b) return a.n < b.n or a.n == b.n and b.writes and not a.writes end)
  for _, call in ipairs(self.calls) do
    local before = read(rows, call)
    assert.are.equal(count, call.n, "a write is lost or doubled before " .. call.line)
    if call.writes then
      count = count + 1
      rows[call.row] = call.kind == "put" and count or nil
    end
    assert.are.equal(call.writes_first and read(rows, call) or before, call.seen, call.line)
  end
  assert.are.equal(('OK {"id":"all","n":%d}'):format(count), client:ask 'GET Counts {"id":"all"} CONSISTENT')
end

return serial
