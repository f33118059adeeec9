--- Sockets and time: nginx's cosockets inside nginx, and LuaSocket elsewhere.

---@class perilune.socket
---@field send fun(self, bytes: string, timeout_ms: number): any, string?       the error "timeout" is a time-out
---@field receive fun(self, timeout_ms: number): string?, string?               at least one byte
---@field close fun(self)

---Idle connections, by a key that says where they lead. open() returns a socket or an error, and whether it is reused.
---@class perilune.pool
---@field open fun(self, address: perilune.address, key: string, ms: number): perilune.socket?, string?, boolean?
---@field keep fun(self, socket: perilune.socket, key: string)
---@field close fun(self)

local sockets = require(package.loaded.ngx and "perilune.client.cosocket" or "perilune.client.luasocket")

---@class perilune.transport
---@field time_of_day_ms fun(): number
---@field sleep fun(ms: number)
---@field can_wait? fun(): boolean   false where no socket may be used; absent if one always may
---@field new_pool fun(size: integer, idle_ms: integer, tls: perilune.tls?): perilune.pool
local transport =
  { time_of_day_ms = sockets.now_ms, sleep = sockets.sleep, can_wait = sockets.can_wait, new_pool = sockets.new_pool }

local STEP_MS = 1000 -- some containers show their uptime in whole seconds

---@return number? ms nil outside Linux
local function read_uptime()
  local file = io and io.open "/proc/uptime"
  if not file then return nil end
  local seconds, hundredths = (file:read "*l" or ""):match "^(%d+)%.(%d%d)"
  file:close()
  return seconds and tonumber(seconds) * 1000 + tonumber(hundredths) * 10
end

local first_ms, first_uptime_ms, last_ms, steps_ms = nil, nil, 0, 0

---The time for measuring durations. Both transports have only the time of day. After a gap in that, the machine's
---uptime shows whether the clock was set, and such a step is left out.
---@return number
function transport.now_ms()
  local now_ms = sockets.now_ms()
  if now_ms < last_ms or now_ms > last_ms + STEP_MS then
    local uptime_ms = read_uptime()
    if not first_uptime_ms then first_ms, first_uptime_ms = now_ms, uptime_ms end
    if uptime_ms and uptime_ms > first_uptime_ms then
      local found_ms = (now_ms - first_ms) - (uptime_ms - first_uptime_ms)
      if math.abs(found_ms - steps_ms) > STEP_MS then steps_ms = found_ms end
    end
  end
  last_ms = now_ms
  return now_ms - steps_ms
end

return transport
