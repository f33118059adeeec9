--- A client in a process of its own: ring_transfer_writer.lua ADDRESS FLAG COUNT. While the file FLAG exists and the
-- connection lasts, it transfers money among the first COUNT items of Accounts, several transactions at a time.
local line_client = require "line_client"

local address, flag, count = table.unpack(arg)
local client <close> = line_client.connect(address)

local TRANSFER = '#%d TRANSACT [{"update":"Accounts","key":{"Id":"a%d"},"set":"ADD Balance %d"},' ..
  '{"update":"Accounts","key":{"Id":"a%d"},"set":"ADD Balance %d"}]'

local function transfer(tag)
  local from, amount = math.random(count), math.random(50)
  client:send(TRANSFER, tag, from, -amount, (from + math.random(count - 1) - 1) % count + 1, amount)
end

count = tonumber(count)
for tag = 1, 4 do transfer(tag) end
while os.rename(flag, flag) do
  local reply = client:reply()
  if not reply then break end
  local tag, word = reply:match "^#(%d+) (%u+)"
  if word ~= "ROW" then transfer(tonumber(tag)) end
end
