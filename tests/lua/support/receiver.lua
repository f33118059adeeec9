--- A webhook receiver in its own process. receiver.py lists its paths.
local assert = require "luassert"
local json = require "dkjson"
local eventually = require "eventually"
local server = require "server"

local receiver = {}
receiver.__index = receiver

--- The result has `url`, `host` (with the port) and, for "https", `ca`: the file of its self-signed certificate.
function receiver.start(scheme)
  local self = setmetatable({ folder = server.new_folder() }, receiver)
  if scheme == "https" then
    self.ca = self.folder .. "/ca.pem"
    local said, code = server.execute(([[openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
      -subj /CN=receiver -addext subjectAltName=IP:127.0.0.1 -keyout %s/key.pem -out %s]]):format(self.folder, self.ca))
    assert(code == 0, said)
  end
  self.pipe = io.popen(("exec python3 tests/lua/support/receiver.py %s %s"):format(self.folder, scheme))
  self.pid, self.port = self.pipe:read("n", "n")
  self.host = "127.0.0.1:" .. self.port
  self.url = scheme .. "://" .. self.host
  return self
end

function receiver:stop()
  server.execute("kill " .. self.pid)
  self.pipe:close()
  server.remove(self.folder)
end
receiver.__close = receiver.stop

local function recorded(self, name)
  local file <close>, values = io.open(self.folder .. "/" .. name), {}
  for line in (file and file:read "a" or ""):gmatch "(.-)\n" do values[#values + 1] = json.decode(line) end
  return values
end

function receiver:connection_count()
  return #recorded(self, "connections")
end

--- The requests to `path` so far, in order: { method, headers, body, json, action }.
function receiver:requests(path)
  local found = {}
  for _, request in ipairs(recorded(self, "requests")) do
    request.json = json.decode(request.body)
    if request.path == path then found[#found + 1] = request end
  end
  return found
end

--- The same, once there are at least `count`.
function receiver:await(path, count)
  return eventually(("%d requests have come to %s"):format(count, path), function()
    local requests = self:requests(path)
    return #requests >= count and requests, #requests
  end)
end

--- Answer the requests to /hold/NAME, now and in future. Those to /gate/NAME/... no longer get status 503.
function receiver:release(name)
  io.open(("%s/released-%s"):format(self.folder, name), "w"):close()
end

return receiver
