--- Requests and damage for the tests of stores. Each `client` is of the module `line_client`.
local polling = require "polling"
local server = require "server"

local store = {}

--- Send one request for each number, some at a time. Returns the first reply that is not OK, if there is one.
function store.each(client, from, to, request)
  for first = from, to, 100 do
    local last, refusal = math.min(first + 99, to), nil
    for k = first, last do client:send("%s", request(k)) end
    for _ = first, last do
      local line = assert(client:reply(), "the connection broke")
      if line ~= "OK" then refusal = refusal or line end
    end
    if refusal then return refusal end
  end
  return nil
end

function store.stat(client, name)
  return tonumber(client:ask("STATS"):match('"' .. name .. '":(%d+)'))
end

function store.count(client, name)
  return tonumber(client:ask("COUNT %s", name):match '"count":(%d+)')
end

function store.await(client, what, is_so)
  for _ in polling() do
    if is_so() then return end
  end
  error(("it never came true: %s\n%s"):format(what, client:ask "STATS"), 2)
end

--- CHECK makes a checkpoint first.
function store.is_sound(client)
  local said = client:ask "CHECK"
  return said:find '"ok":true' ~= nil, said
end

--- Change the first byte of each `text` in the store's files, in place. With `sector`, zero the 4 KiB around it.
function store.spoil(data, text, sector)
  local count = 0
  for path in server.execute(("ls %s/data/*.mdb*"):format(data)):gmatch "%S+" do
    local file <close> = io.open(path, "r+b") -- a merge may have removed it
    local bytes = file and file:read "a" or ""
    local at = bytes:find(text, 1, true)
    while at do
      file:seek("set", sector and (at - 1) // 4096 * 4096 or at - 1)
      file:write(sector and ("\0"):rep(4096) or "?")
      count, at = count + 1, bytes:find(text, at + 1, true)
    end
  end
  assert(count > 0, "no file has " .. text)
end

return store
