--- TLS for the transport on LuaSocket. LuaSec verifies the chain, but leaves the check of the host name to its user.
local luasec = {}

local ALTERNATIVE_NAMES = "2.5.29.17"

-- LuaSec cannot ask OpenSSL where the system keeps its authorities.
local SYSTEM_BUNDLES = {
  "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
  "/etc/ssl/cert.pem",
}

---@return string? path
local function find_system_bundle()
  for _, path in ipairs(SYSTEM_BUNDLES) do
    local file = io.open(path)
    if file then
      file:close()
      return path
    end
  end
end

---@param authorities? string a PEM file; by default the system's
---@return userdata? context
---@return string? problem
function luasec.new_context(authorities)
  local has_luasec, ssl = pcall(require, "ssl")
  if not has_luasec then return nil, "TLS needs LuaSec (the rock luasec, or Debian's lua-sec)" end
  authorities = authorities or os.getenv "SSL_CERT_FILE" or find_system_bundle()
  if not authorities then return nil, "the system's certificate authorities were not found: set tls_ca" end
  local file, unreadable = io.open(authorities) -- LuaSec does not report the cause
  if not file then return nil, "cannot read " .. unreadable end
  file:close()
  local context, problem = ssl.newcontext {
    mode = "client", protocol = "any", options = { "no_sslv3", "no_tlsv1", "no_tlsv1_1" },
    verify = "peer", cafile = authorities,
  }
  if not context then return nil, ("%s: %s"):format(authorities, problem) end
  return context
end

---An address as a certificate's is printed: in IPv6, there are several ways to write one.
---@param host string
---@return string? address nil for a name
local function as_address(host)
  if host:find "^%d+%.%d+%.%d+%.%d+$" then return host end
  local found = host:find ":" and require("socket").dns.getaddrinfo(host)
  return found and found[1].addr or nil
end

---Whether a certificate's alternative names cover a host. A wildcard stands for exactly the first label (RFC 9525).
---@param names { dNSName: string[]?, iPAddress: string[]? }
---@param host string
---@return boolean
function luasec.covers(names, host)
  local address, name = as_address(host), host:lower()
  local wildcard = name:match "^[^.]+(%.[^.]+%..+)$"
  for _, each in ipairs(names[address and "iPAddress" or "dNSName"] or {}) do
    each = each:lower()
    if each == (address or name) or not address and wildcard and each == "*" .. wildcard then return true end
  end
  return false
end

---LuaSec reports a time-out as the event that it was waiting for.
---@param problem string?
---@return string?
function luasec.translate(problem)
  return (problem == "wantread" or problem == "wantwrite") and "timeout" or problem
end

---@param secured table
---@param host string
---@return string? problem
local function shake_hands(secured, host)
  if not as_address(host) then secured:sni(host) end
  local is_open, problem = secured:dohandshake()
  if not is_open then
    problem = luasec.translate(problem)
    if problem == "certificate verify failed" then
      problem = problem .. " (check its dates, and set tls_ca for a private authority)"
    end
    return (problem == "timeout" or problem == "closed") and problem or "the TLS handshake failed: " .. problem
  end
  local certificate = secured:getpeercertificate()
  if not luasec.covers(certificate and certificate:extensions()[ALTERNATIVE_NAMES] or {}, host) then
    return "its certificate is not for " .. host
  end
end

---Takes over a connected socket, which is closed after a failure.
---@param tcp table
---@param context userdata
---@param host string a name or an IP address, which the certificate must cover
---@param timeout_ms number
---@return table? secured has the methods of `tcp`, except those for options
---@return string? problem
function luasec.secure(tcp, context, host, timeout_ms)
  local secured, problem = require("ssl").wrap(tcp, context)
  if secured then
    secured:settimeout(timeout_ms / 1000, "t")
    problem = shake_hands(secured, host)
  end
  if not problem then return secured end
  (secured or tcp):close()
  return nil, problem
end

return luasec
