--- The procedures of bench/trips/trips.mjs.
---@type table<string, fun(db: table, args: table): any, string?>
local procedures = {}

function procedures.count(db, args)
  local n = (db:get("Counters", { Id = args.id }) or { N = 0 }).N + 1
  db:put("Counters", { Id = args.id, N = n })
  return n
end

function procedures.comment(db, args)
  if not db:get("Items", { Id = args.user }) or not db:get("Items", { Id = args.article }) then
    return nil, "unknown"
  end
  db:put("Comments", { Id = args.article, No = args.no, N = 1 })
end

function procedures.feed(db, args)
  local sum = 0
  for friend in db:query("Friends", { Id = args.user }) do
    for post in db:query("Posts/ByOwner", { Owner = friend.No }, { limit = 3 }) do sum = sum + post.N end
  end
  return sum
end

-- Each size is a procedure, because the server chooses by a procedure's recent calls where it runs.
for _, count in ipairs { 10, 100, 1000, 6000 } do
  procedures["gets_" .. count] = function(db, args)
    local sum = 0
    for id = args.first, args.first + count - 1 do sum = sum + db:get("Items", { Id = id }).N end
    return sum
  end
end

--- TPC-C's new-order.
---@param key fun(args: table, no: integer): table the key of a row in any table but Items
---@return function
local function new_order(key)
  return function(db, args)
    local tax = db:get("Warehouses", key(args, args.warehouse)).N
    local district = key(args, args.district)
    local no, total = db:get("Districts", district).N + 1, 0
    db:update("Districts", district, { set = { N = no } })
    local discount = db:get("Customers", key(args, args.customer)).N
    no = (no * 1000 + args.district) * 100
    db:put("Orders", { Id = district.Id, No = no, N = 1 })
    db:put("NewOrders", { Id = district.Id, No = no, N = 1 })
    for line, item in ipairs(args.items) do
      local cents, row = db:get("Items", { Id = item }).N, key(args, item * 8 + args.warehouse % 8)
      db:update("Stock", row, { set = { N = (db:get("Stock", row) or { N = 0 }).N + 1 } })
      db:put("Lines", { Id = district.Id, No = no + line, Item = item, Cents = cents, N = 1 })
      total = total + cents
    end
    return total * tax * discount
  end
end

procedures.new_order = new_order(function(_, no) return { Id = no, No = 0 } end)
procedures.warehouse_order = new_order(function(args, no) return { Id = args.home, No = no } end)

return { procedures = procedures }
