--- A client in a process of its own: ring_writer.lua ADDRESS NAME FLAG. While the file FLAG exists it puts NAME-1,
-- NAME-2 and so on into Things, and reads each back. It prints each error and tries again. The count comes last.
local line_client = require "line_client"

local address, name, flag = table.unpack(arg)
local client <close> = line_client.connect(address)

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

local count = 0
repeat
  for _ = 1, 10 do
    count = count + 1
    local item = ('{"P":"%s-%d"}'):format(name, count)
    assert(insist("PUT Things " .. item))
    if not assert(insist("GET Things " .. item)):find(item, 1, true) then print("it does not see its own " .. item) end
  end
  os.execute "exec sleep 0.05"
until not os.rename(flag, flag)
print(count)
