--- A client of the admin port, and of other servers of plain HTTP.
local assert = require "luassert"
local wire = require "wire"

local admin = {}

--- The address of a node's admin port, from its start lines.
---@param node table
---@return string
function admin.address(node)
  return table.concat(node.lines, "\n"):match " metrics[ at]+http://(%S+)/metrics"
end

--- Send bytes, and read until the server closes.
---@param address string
---@param request string
---@return integer? status nil: nobody listens, or the answer is no HTTP
---@return string? body
---@return string? head
function admin.send(address, request)
  local is_open, from, to = pcall(wire.connect, address)
  if not is_open or not from then return nil end
  to:write(request)
  to:flush()
  local head, body = (from:read "a" or ""):match "^(.-\r\n)\r\n(.*)$"
  to:close()
  from:close()
  return head and tonumber(head:match "^HTTP/1%.%d (%d+)"), body, head
end

---@param address string
---@param path string
---@return integer? status
---@return string? body
function admin.get(address, path)
  return admin.send(address, ("GET %s HTTP/1.0\r\nHost: %s\r\n\r\n"):format(path, address))
end

--- The samples of /metrics, by their names with labels.
---@param node table
---@return table<string, number> samples
---@return string text
function admin.scrape(node)
  local status, text = admin.get(admin.address(node), "/metrics")
  assert.are.equal(200, status)
  local samples = {}
  for series, value in ("\n" .. text):gmatch "\n([^#\n][^\n]*) (%S+)" do
    assert.is_nil(samples[series], series .. " is there twice")
    samples[series] = value == "+Inf" and math.huge or assert(tonumber(value))
  end
  return samples, text
end

--- The sum of the samples of one metric whose labels contain `label`; nil if there is none.
---@param samples table<string, number>
---@param name string
---@param label? string
---@return number?
function admin.sum(samples, name, label)
  local sum
  for series, value in pairs(samples) do
    if series:match "^[%w_]+" == name and series:find(label or "", 1, true) then sum = (sum or 0) + value end
  end
  return sum
end

return admin
