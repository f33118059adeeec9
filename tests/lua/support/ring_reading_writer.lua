--- As ring_writer.lua, but it also reads each item consistently at all other nodes that are up. Their
-- addresses are the lines of the file FLAG.nodes. A read may fail there, but it must not miss the item.
local line_client = require "line_client"

local address, name, flag = table.unpack(arg)
local client <close> = line_client.connect(address)
local others, checked = {}, 0

---@param request string
---@return string? reply nil after a minute of errors
local function insist(request)
  for _ = 1, 600 do
    local reply = assert(client:ask("%s", request), "the connection broke")
    if not reply:find "^ERR" then return reply end
    print(reply)
    os.execute "exec sleep 0.1"
  end
end

---@param at string
---@param item string
local function read_at(at, item)
  local is_up, reply = pcall(function()
    others[at] = others[at] or line_client.connect(at)
    return assert(others[at]:ask("GET Things %s CONSISTENT", item))
  end)
  if not is_up then
    others[at] = nil
  elseif reply:find "^OK" then
    checked = checked + 1
    if not reply:find(item, 1, true) then print(("a consistent read at %s misses %s"):format(at, item)) end
  end
end

local count = 0
repeat
  for _ = 1, 10 do
    count = count + 1
    local item = ('{"P":"%s-%d"}'):format(name, count)
    assert(insist("PUT Things " .. item))
    for at in io.lines(flag .. ".nodes") do read_at(at, item) end
    if not assert(insist("GET Things " .. item)):find(item, 1, true) then print("it does not see its own " .. item) end
  end
  os.execute "exec sleep 0.05"
until not os.rename(flag, flag)
assert(checked > 0, "no consistent read has succeeded")
print(count)
