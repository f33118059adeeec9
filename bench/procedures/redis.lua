#!lua name=bench
--- The procedures of tables/ for Redis. An item is a hash, and a sorted set takes the place of the queue's index.
---@diagnostic disable: undefined-global, deprecated

---@param name string
---@param body fun(call: function, ...: any): any
local function define(name, body)
  redis.register_function(name, function(_, args) return body(redis.call, unpack(args)) end)
end

define("fill", function(call, json)
  for _, definition in ipairs(cjson.decode(json)) do
    for _, row in ipairs(definition.rows) do
      local key = definition.name .. ":" .. table.concat(row, ":", 1, definition.keys)
      for i = definition.keys + 1, #row do
        local column = definition.columns[i]
        if column == "Due" then call("ZADD", "ByDue:" .. row[1], row[i], key) else call("HSET", key, column, row[i]) end
      end
    end
  end
end)

define("total", function(call, name, column)
  local sum = 0
  for _, key in ipairs(call("KEYS", name .. ":*")) do
    sum = sum + (column == "Due" and call("ZSCORE", "ByDue:" .. key:match "%d+", key) or call("HGET", key, column))
  end
  return sum
end)

define("tpcb", function(call, account, teller, branch, cents, id)
  call("HINCRBY", "Accounts:" .. account, "Cents", cents)
  local balance = call("HGET", "Accounts:" .. account, "Cents")
  call("HINCRBY", "Tellers:" .. teller, "Cents", cents)
  call("HINCRBY", "Branches:" .. branch, "Cents", cents)
  call("HSET", "History:" .. id, "Account", account, "Teller", teller, "Branch", branch, "Cents", cents,
       "Created", call("TIME")[1])
  return balance
end)

define("new_order", function(call, warehouse, district, customer, seed, stride)
  local place = (warehouse - 1) * 10 + district
  local tax = call("HGET", "Warehouses:" .. warehouse, "Tax") + call("HGET", "Districts:" .. place, "Tax")
  local no, total = call("HINCRBY", "Districts:" .. place, "Orders", 1), 0
  local discount = call("HGET", "Customers:" .. (customer - 1) * 40 + place, "Discount")
  call("HSET", "Orders:" .. place .. ":" .. no, "Customer", customer, "Lines", 10, "Created", call("TIME")[1])
  call("HSET", "NewOrders:" .. place .. ":" .. no, "Pending", 1)
  for line = 1, 10 do
    local item = (line - 1) * stride + seed * (2 * line + 1) % 1000003 % stride + 1
    local cents = 5 * call("HGET", "Items:" .. item, "Cents")
    local key = "Stock:" .. (item - 1) * 4 + warehouse
    local quantity, sold, info = unpack(call("HMGET", key, "Quantity", "Sold", "Info"))
    call("HSET", key, "Quantity", quantity + (tonumber(quantity) >= 15 and -5 or 86), "Sold", sold + 5)
    call("HSET", "Lines:" .. place .. ":" .. no * 10 + line, "Item", item, "Quantity", 5, "Cents", cents, "Info", info)
    total = total + cents
  end
  return total * (100 + tax - discount)
end)

define("allow", function(call, user)
  local now = tonumber(call("TIME")[1])
  local ends, remaining = unpack(call("HMGET", "Windows:" .. user, "Ends", "Remaining"))
  if not ends or tonumber(ends) <= now then ends, remaining = now + 3600, 100 end
  if tonumber(remaining) == 0 then return redis.error_reply("too many requests") end
  call("HSET", "Windows:" .. user, "Ends", ends, "Remaining", remaining - 1)
  return remaining - 1
end)

define("take", function(call, topic, delay)
  local key = call("ZRANGE", "ByDue:" .. topic, "-inf", call("TIME")[1], "BYSCORE", "LIMIT", "0", "1")[1]
  call("ZINCRBY", "ByDue:" .. topic, delay, key)
  return call("HGET", key, "Body")
end)

define("transfer", function(call, from, to, cents)
  local balance = call("HGET", "Accounts:" .. from, "Cents")
  if not balance or call("EXISTS", "Accounts:" .. to) == 0 then return redis.error_reply("no such account") end
  if balance - cents < 0 then return redis.error_reply("not enough money") end
  call("HINCRBY", "Accounts:" .. from, "Cents", -cents)
  call("HINCRBY", "Accounts:" .. from, "Payments", 1)
  call("HINCRBY", "Accounts:" .. to, "Cents", cents)
end)

define("move", function(call, from, to, cents)
  if from == to then return end
  local debited, credited = call("HGET", "Accounts:" .. from, "Cents"), call("HGET", "Accounts:" .. to, "Cents")
  if debited - cents < 0 then return redis.error_reply("not enough money") end
  call("HSET", "Accounts:" .. from, "Cents", debited - cents)
  call("HSET", "Accounts:" .. to, "Cents", credited + cents)
end)
