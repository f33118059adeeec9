--- The procedures of bench/procedures/workloads.mjs. `allow`, `take` and `transfer` follow docs/build/recipes.md.

---@type table<string, perilune.procedure>
local procedures = {}

function procedures.tpcb(db, args)
  local change = { add = { Cents = args.cents } }
  db:update("Accounts", { Id = args.account }, change)
  local balance = db:get("Accounts", { Id = args.account }).Cents
  db:update("Tellers", { Id = args.teller }, change)
  db:update("Branches", { Id = args.branch }, change)
  db:put("History", { Id = args.id, Account = args.account, Teller = args.teller, Branch = args.branch,
                      Cents = args.cents, Created = os.time() })
  return balance
end

function procedures.new_order(db, args)
  local place = (args.warehouse - 1) * 10 + args.district
  local tax = db:get("Warehouses", { Id = args.warehouse }).Tax
  local district = assert(db:get("Districts", { Id = place }))
  local no, total = district.Orders + 1, 0
  db:update("Districts", { Id = place }, { set = { Orders = no } })
  local discount = db:get("Customers", { Id = (args.customer - 1) * 40 + place }).Discount
  db:put("Orders", { Id = place, No = no, Customer = args.customer, Lines = 10, Created = os.time() })
  db:put("NewOrders", { Id = place, No = no, Pending = 1 })
  for line = 1, 10 do
    local item = (line - 1) * args.stride + args.seed * (2 * line + 1) % 1000003 % args.stride + 1
    local cents = 5 * db:get("Items", { Id = item }).Cents
    local key = { Id = (item - 1) * 4 + args.warehouse }
    local stock = assert(db:get("Stock", key))
    local quantity = stock.Quantity + (stock.Quantity >= 15 and -5 or 86)
    db:update("Stock", key, { set = { Quantity = quantity }, add = { Sold = 5 } })
    db:put("Lines", { Id = place, No = no * 10 + line, Item = item, Quantity = 5, Cents = cents, Info = stock.Info })
    total = total + cents
  end
  return total * (100 + tax + district.Tax - discount)
end

function procedures.allow(db, args)
  local now = os.time()
  local window = db:get("Windows", { Id = args.user })
  if not window or window.Ends <= now then window = { Id = args.user, Ends = now + 3600, Remaining = 100 } end
  if window.Remaining == 0 then return nil, "too many requests" end
  window.Remaining = window.Remaining - 1
  db:put("Windows", window)
  return window.Remaining
end

function procedures.take(db, args)
  local page = assert(db:query_page("Queue/ByDue", { Id = args.topic, Due = perilune.le(os.time()) }, { limit = 1 }))
  local message = page.items[1]
  db:update("Queue", { Id = args.topic, No = message.No }, { set = { Due = message.Due + args.delay } })
  return message.Body
end

function procedures.transfer(db, args)
  local from, to = db:get("Accounts", { Id = args.from }), db:get("Accounts", { Id = args.to })
  if not from or not to then return nil, "no such account" end
  if from.Cents < args.cents then return nil, "not enough money" end
  db:update("Accounts", { Id = args.from }, { add = { Cents = -args.cents, Payments = 1 } })
  db:update("Accounts", { Id = args.to }, { add = { Cents = args.cents } })
end

-- A transfer that reads and writes both accounts whole.
function procedures.move(db, args)
  if args.from == args.to then return end
  local from, to = assert(db:get("Accounts", { Id = args.from })), assert(db:get("Accounts", { Id = args.to }))
  if from.Cents < args.cents then return nil, "not enough money" end
  from.Cents, to.Cents = from.Cents - args.cents, to.Cents + args.cents
  db:put("Accounts", from)
  db:put("Accounts", to)
end

function procedures.sum(db, args)
  local sum, count = 0, 0
  for entry in db:query("Entries", { Id = args.id }) do sum, count = sum + entry.Cents, count + 1 end
  assert(count == 100, "entries are missing")
  return sum
end

-- Nearly all of these floats need 16 or 17 digits.
function procedures.put_floats(db, args)
  local floats = {}
  for i = 1, args.count do floats[i] = (args.seed + i) / 1000003 end
  db:put("Vectors", { Id = args.count, Seed = args.seed, Floats = floats })
end

function procedures.get_floats(db, args)
  local vector = assert(db:get("Vectors", { Id = args.count }))
  local floats, seed = vector.Floats, vector.Seed
  for i = 1, args.count do
    if floats[i] ~= (seed + i) / 1000003 then error "a float has changed" end
  end
end

return { procedures = procedures }
