--- The procedures of tables/ for Tarantool: `tarantool tarantool.lua DIRECTORY`, which holds tables.json.
---@diagnostic disable: undefined-global
box.cfg { listen = "127.0.0.1:0", work_dir = arg[1], wal_mode = "fsync", memtx_memory = 2 ^ 31, checkpoint_interval = 0,
          log_level = 1, feedback_enabled = false }
local spaces = box.space
local JSON = "json" -- the type checker would take `require "json"` for a module of this project

for _, definition in ipairs(require(JSON).decode(assert(io.open "tables.json"):read "*a")) do
  local format = {}
  for i, column in ipairs(definition.columns) do
    format[i] = { column, definition.types[i] == "text" and "string" or "integer" }
  end
  local space = box.schema.space.create(definition.name, { format = format })
  space:create_index("primary", { parts = definition.keys == 2 and { "Id", "No" } or { "Id" } })
  if definition.name == "Queue" then space:create_index("ByDue", { parts = { "Id", "Due" }, unique = false }) end
  box.atomic(function()
    for _, row in ipairs(definition.rows) do space:insert(row) end
  end)
end

---@type table<string, function>
local procedures = {}

function procedures.total(name, column)
  return spaces[name]:pairs():reduce(function(sum, row) return sum + row[column] end, 0)
end

function procedures.tpcb(account, teller, branch, cents, id)
  local change = { { "+", "Cents", cents } }
  spaces.Accounts:update(account, change)
  local balance = spaces.Accounts:get(account).Cents
  spaces.Tellers:update(teller, change)
  spaces.Branches:update(branch, change)
  spaces.History:insert { id, account, teller, branch, cents, os.time() }
  return balance
end

function procedures.new_order(warehouse, district_no, customer, seed, stride)
  local place = (warehouse - 1) * 10 + district_no
  local tax = spaces.Warehouses:get(warehouse).Tax
  local district = spaces.Districts:update(place, { { "+", "Orders", 1 } })
  local no, total = district.Orders, 0
  local discount = spaces.Customers:get((customer - 1) * 40 + place).Discount
  spaces.Orders:insert { place, no, customer, 10, os.time() }
  spaces.NewOrders:insert { place, no, 1 }
  for line = 1, 10 do
    local item = (line - 1) * stride + seed * (2 * line + 1) % 1000003 % stride + 1
    local cents = 5 * spaces.Items:get(item).Cents
    local stock = spaces.Stock:get((item - 1) * 4 + warehouse)
    spaces.Stock:update(stock.Id, { { "+", "Quantity", stock.Quantity >= 15 and -5 or 86 }, { "+", "Sold", 5 } })
    spaces.Lines:insert { place, no * 10 + line, item, 5, cents, stock.Info }
    total = total + cents
  end
  return total * (100 + tax + district.Tax - discount)
end

function procedures.allow(user)
  local now, window = os.time(), spaces.Windows:get(user)
  if not window or window.Ends <= now then window = { Ends = now + 3600, Remaining = 100 } end
  assert(window.Remaining > 0, "too many requests")
  return spaces.Windows:replace { user, window.Ends, window.Remaining - 1 }.Remaining
end

function procedures.take(topic, delay)
  local message = spaces.Queue.index.ByDue:min(topic)
  assert(message.Due <= os.time())
  return spaces.Queue:update({ topic, message.No }, { { "+", "Due", delay } }).Body
end

function procedures.transfer(from, to, cents)
  local payer = spaces.Accounts:get(from)
  assert(payer and spaces.Accounts:get(to), "no such account")
  assert(payer.Cents >= cents, "not enough money")
  spaces.Accounts:update(from, { { "-", "Cents", cents }, { "+", "Payments", 1 } })
  spaces.Accounts:update(to, { { "+", "Cents", cents } })
end

for name, body in pairs(procedures) do
  rawset(_G, name, function(...) return box.atomic(body, ...) end)
  box.schema.func.create(name, { setuid = true })
  box.schema.user.grant("guest", "execute", "function", name)
end
print(box.info.listen)
io.stdout:flush()
