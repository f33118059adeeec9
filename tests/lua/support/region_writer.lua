--- A client in a process of its own: region_writer.lua ADDRESS NAME FLAG. While the file FLAG exists it adds users,
-- and changes items of Things that all writers share. It prints each user that was acknowledged.
local line_client = require "line_client"

local address, name, flag = table.unpack(arg)
local client <close> = line_client.connect(address)
local KEYS = 60

local function key() return ('{"P":"%d"}'):format(math.random(KEYS)) end

local changes = {
  function() return ('PUT Things {"P":"%d","G":"%d","By":"%s"}'):format(math.random(KEYS), math.random(5), name) end,
  function() return ("UPDATE Things %s ADD N 1"):format(key()) end,
  function() return "DEL Things " .. key() end,
  function()
    return ('TRANSACT [{"update":"Things","key":%s,"set":"ADD N 1"},{"delete":"Things","key":%s}]'):format(key(), key())
  end,
}

io.stdout:setvbuf "line"
for count = 1, math.maxinteger do
  for _ = 1, 4 do client:send("%s", changes[math.random(#changes)]()) end
  client:send('PUT Users {"Name":"%s-%d"}', name, count)
  local reply
  for _ = 1, 5 do reply = client:reply() end
  if reply == "OK" then print(name .. "-" .. count) end
  if not reply or not os.rename(flag, flag) then break end
  os.execute "exec sleep 0.02"
end
