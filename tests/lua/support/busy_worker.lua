--- Keeps the only ordinary worker of a server with `--trigger-threads 1` busy, so that calls run on the short thread.
local assert = require "luassert"
local eventually = require "eventually"
local line_client = require "line_client"

local busy_worker = {}
busy_worker.__index = busy_worker

--- The server needs this module. A scan keeps a call from running directly.
busy_worker.MODULE = [[
  return { table = "Released", partition_key = "N:N", procedures = {
    occupy = function(db, args)
      db:count("Released", nil, { unvalidated = true })
      repeat until db:count("Released", { N = args.n }, { unvalidated = true }) > 0
    end,
    probe = function(db) db:count("Released", nil, { unvalidated = true }) end } }]]

--- Lua that exceeds the short thread's budget, whose last part is CPU time.
busy_worker.OVERRUN = "local ends = os.clock() + 0.05 repeat until os.clock() > ends for _ = 1, 5000000 do end"

local count = 0

---@param name string a field of `procedures` in STATS
---@return integer
function busy_worker:metric(name)
  return tonumber(self.control:ask("STATS"):match('"procedures":{[^}]-"' .. name .. '":(%d+)')) or 0
end

---@param address string
function busy_worker.connect(address)
  return setmetatable({ control = line_client.connect(address), caller = line_client.connect(address) }, busy_worker)
end

--- Returns when the worker is busy. Two probes must see that, because the call itself may have tried the short thread.
--- Such a try counts in `limited_runs` and `long_calls`, so read those afterwards.
function busy_worker:occupy()
  count = count + 1
  self.caller:send('CALL occupy {"n":%d}', count)
  local seen = 0
  eventually("the worker is busy", function()
    local before = self:metric "limited_runs"
    assert.matches("^OK", self.control:ask "CALL probe")
    seen = self:metric "limited_runs" > before and seen + 1 or 0
    return seen == 2
  end)
end

--- Send a request on `client`, and return when its run has been abandoned.
function busy_worker:send_long(client, ...)
  local before = self:metric "long_calls"
  client:send(...)
  eventually("the run is abandoned", function() return self:metric "long_calls" > before end)
end

function busy_worker:release()
  assert.are.equal("OK", self.control:ask('PUT Released {"N":%d}', count))
  assert.matches("^OK", (self.caller:reply()))
end

function busy_worker:close()
  self.control:close()
  self.caller:close()
end

return busy_worker
