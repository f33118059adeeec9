--- A client of one server, node or cache, and the waiting of probes.
local json = require "dkjson"
local line_client = require "line_client"

---@class Site
---@field address string
---@field origin? Site of a cache. It gets the requests that the cache refers to it
local site = {}
site.__index = site

site.PATIENCE_S = 60 * (os.getenv "PL_TIME_FACTOR" or 1)

---@type number how long site.soon() waits
site.patience_s = site.PATIENCE_S

--- Wait until `check` raises no error. In a coroutine, the other probes run meanwhile.
---@generic T
---@param check fun(): T
---@return T
function site.soon(check)
  local deadline = os.time() + site.patience_s
  while true do
    local is_so, result = pcall(check)
    if is_so then return result end
    if os.time() > deadline then error(result, 0) end
    if coroutine.isyieldable() then coroutine.yield() else os.execute "exec sleep 0.05" end
  end
end

---@param address string
---@return Site
function site.at(address) return setmetatable({ address = address }, site) end

function site:disconnect()
  if self.client then self.client:close() end
  self.client = nil
end

--- Send a request. Tables among the arguments become JSON.
---@param format string
---@param ... any
---@return string last the last line of the reply
---@return string[] rows
function site:ask(format, ...)
  local arguments = { ... }
  for i, value in ipairs(arguments) do arguments[i] = type(value) == "table" and json.encode(value) or value end
  self.client = self.client or line_client.connect(self.address)
  local last, rows = self.client:send(format, table.unpack(arguments)):reply()
  if not last then self:disconnect() end
  if self.origin and last and last:find "this is a cache: ask" then return self.origin:ask(format, ...) end
  return last or "ERR the connection has ended", rows
end

--- Send a request that must succeed.
---@param format string
---@param ... any
---@return any value of the last line
---@return table[] rows
function site:must(format, ...)
  local last, rows = self:ask(format, ...)
  if last:find "^ERR" then error(("%s: %s"):format(format, last), 2) end
  for i, row in ipairs(rows) do rows[i] = json.decode(row) end
  return json.decode(last:match "^%u+ ?(.*)"), rows
end

---@param format string
---@param ... any
---@return table[]
function site:rows(format, ...) return (select(2, self:must(format, ...))) end

--- Send a request that must fail with an error that contains `words`.
---@param words string
---@param format string
---@param ... any
function site:refuses(words, format, ...)
  local last = self:ask(format, ...)
  if not (last:find "^ERR" and last:find(words, 1, true)) then error(("expected %q, got %s"):format(words, last), 2) end
end

return site
