--- A client in a process of its own: archive_writer.lua ADDRESS NAME ACCOUNTS. Until its connection ends, it
-- transfers money in transactions that also put an item into Transfers, and prints each Id that is acknowledged.
local line_client = require "line_client"

local address, name, count = arg[1], arg[2], tonumber(arg[3])
local client = line_client.connect(address)

local TRANSFER = 'TRANSACT [{"update":"Accounts","key":{"Id":%d},"set":"ADD Balance %d"},' ..
  '{"update":"Accounts","key":{"Id":%d},"set":"ADD Balance %d"},' ..
  '{"put":"Transfers","item":{"Id":"%s","From":%d,"To":%d,"Amount":%d}}]'

io.stdout:setvbuf "line"
for serial = 1, 100000 do
  local id, from, amount = name .. "-" .. serial, math.random(count), math.random(50)
  local to = (from + math.random(count - 1) - 1) % count + 1
  local reply = client:ask(TRANSFER, from, -amount, to, amount, id, from, to, amount)
  if not reply then break end
  if reply:find "^OK" then print(id) end
  if serial % 10 == 0 then os.execute "exec sleep 0.02" end -- leaves the CPU to other tests
end
