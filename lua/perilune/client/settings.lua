--- The argument of perilune.connect, checked and with its defaults.
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local options = require "perilune.client.options"

local settings = {}

---@class perilune.tls
---@field ca? string    the file with the trusted authorities
---@field name? string  what certificates must be for, instead of each address's host

---@class perilune.settings
---@field addresses perilune.address[]
---@field user? string
---@field secret? string
---@field database? string
---@field tls? perilune.tls
---@field route boolean
---@field timeout_ms integer
---@field silence_ms integer
---@field pool_size integer
---@field pool_idle_ms integer

local DEFAULT_PORT = 7890
local DEFAULTS = { timeout_ms = 10000, silence_ms = 3000, pool_size = 30, pool_idle_ms = 60000 }
local check =
  options.accepting "user secret database timeout_ms silence_ms pool_size pool_idle_ms tls tls_ca tls_name route"

---@param text any
---@return perilune.address
local function parse_address(text)
  if type(text) ~= "string" then failure.misuse("connect: expected an address as a string, got %s", type(text)) end
  local host, digits = text:match "^(.*):(%d+)$"
  local port = tonumber(digits or DEFAULT_PORT)
  host = host or text
  if not (host:find "^[%w_.-]+$" or host:find "^%[[%x:.]+%]$") or port < 1 or port > 65535 then
    failure.misuse("connect: expected an address such as db1:7890 or [::1]:7890, got '%s'", text)
  end
  return { host = host, port = port, text = ("%s:%d"):format(host, port) }
end

---@param checked table
---@return perilune.tls?
local function read_tls(checked)
  local ca, name = checked.tls_ca, checked.tls_name
  if checked.tls == false and (ca or name) then failure.misuse "tls = false contradicts tls_ca and tls_name" end
  if name and not name:find "^[%w_.:-]+$" then failure.misuse("tls_name: expected a host name, got '%s'", name) end
  if ca and package.loaded.ngx then
    failure.misuse "tls_ca: in nginx, use tls = true and the directive lua_ssl_trusted_certificate"
  end
  return (checked.tls or ca or name) and { ca = ca, name = name } or nil
end

---The workers of nginx are one program, whose reads should see its writes. But each knows only its own.
---@return boolean
local function has_several_workers()
  local worker = package.loaded.ngx and package.loaded.ngx.worker
  return worker ~= nil and worker.count() > 1
end

---@param given any
---@return perilune.settings
function settings.read(given)
  if type(given) == "string" then given = { given } end
  local addresses, named = {}, {}
  for key, value in next, options.table(given, "connect") do named[key] = value end
  for i, text in ipairs(given) do addresses[i], named[i] = parse_address(text), nil end
  local checked = check(debug.getmetatable(given) and setmetatable(named, { __index = given }) or named)
  if not addresses[1] then failure.misuse "connect: expected at least one address" end
  if (checked.user == nil) ~= (checked.secret == nil) then failure.misuse "connect: user and secret go together" end
  if checked.user and not checked.user:find "^[!-~\128-\255]+$" then failure.misuse "user: expected one word" end
  for name, default in next, DEFAULTS do checked[name] = checked[name] or default end
  checked.addresses, checked.tls = addresses, read_tls(checked)
  if checked.route == nil then checked.route = not has_several_workers() end
  return checked
end

return settings
