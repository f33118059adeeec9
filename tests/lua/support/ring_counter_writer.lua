--- A client in a process of its own: ring_counter_writer.lua ADDRESS FLAG COUNT. While the file FLAG exists it writes
-- 1, 2, 3 and so on to COUNT items of Things in turn. So at any moment they hold consecutive numbers.
local line_client = require "line_client"

local address, flag, count = table.unpack(arg)
local client <close> = line_client.connect(address)

local number = tonumber(count)
repeat
  local reply = assert(client:ask('PUT Things {"P":"k%d","N":%d}', number % count, number), "the connection broke")
  if reply:find "^OK" then number = number + 1 end
until not os.rename(flag, flag)
