--- As ring_writer.lua, with pipelines, ORDER KEY, batches and scans. It reads everything back with eventual reads, and
-- repeats nothing: any error is printed.
local line_client = require "line_client"

local address, name, flag = table.unpack(arg)
local in_order <close> = line_client.connect(address)
local by_key <close> = line_client.connect(address)
local ITEMS, SCAN_EVERY, PAGE = 20, 8, 1500
local count = 0

---@return string[] items that were never written
local function next_items()
  local items = {}
  for i = 1, ITEMS do items[i] = ('{"P":"%s-%d"}'):format(name, count + i) end
  count = count + ITEMS
  return items
end

---@param client table
---@param pattern string that the reply's last line must match
---@param what string
---@return string last
---@return string[] rows
local function expect(client, pattern, what)
  local last, rows = client:reply()
  assert(last, "the connection broke")
  if not last:find(pattern) then print(("%s, for %s"):format(last, what)) end
  return last, rows
end

---@param client table
local function pipeline(client)
  local items, lines = next_items(), {}
  for i, item in ipairs(items) do lines[i], lines[#items + i] = "PUT Things " .. item, "GET Things " .. item end
  client:send("%s", table.concat(lines, "\n"))
  for i, line in ipairs(lines) do expect(client, i <= #items and "^OK$" or '^OK {"P"', line) end
end

local function batch()
  local items = table.concat(next_items(), ",")
  expect(in_order:send('BATCH WRITE {"Things":{"put":[%s]}}', items), "^OK$", "BATCH WRITE")
  expect(by_key:send('BATCH GET {"Things":[%s]}', items), ('^END {"count":%d}'):format(ITEMS), "BATCH GET")
end

local function scan()
  local seen, found, after = {}, 0, nil
  repeat
    in_order:send('SCAN Things FILTER begins_with(P, "%s-") LIMIT %d%s', name, PAGE, after and " AFTER " .. after or "")
    local last, rows = expect(in_order, "^END", "SCAN")
    for _, row in ipairs(rows) do
      if seen[row] then print("a scan returns twice: " .. row) end
      seen[row], found = true, found + 1
    end
    after = last:match '"next":(%b{})'
  until not after
  if found ~= count then print(("a scan returns %d of %d items"):format(found, count)) end
end

expect(by_key:send "ORDER KEY", "^OK", "ORDER KEY")
for round = 1, math.maxinteger do
  pipeline(in_order)
  pipeline(by_key)
  batch()
  if round % SCAN_EVERY == 0 then scan() end
  if not os.rename(flag, flag) then break end
  os.execute "exec sleep 0.1"
end
scan()
print(count)
