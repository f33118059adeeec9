--- Orders of ten lines, which write only under their warehouse's key. They differ in where their prices come from.
local PRODUCTS, LINES, KEPT_ORDERS = 1000, 10, 100

---@alias Order { warehouse: integer, district: integer, seed: integer }

---@param get_price fun(db: perilune.database, warehouse: integer, product: integer): any
---@return fun(db: perilune.database, args: Order): integer
local function ordering(get_price)
  return function(db, args)
    local warehouse, total = args.warehouse, 0
    local district = { Id = warehouse, No = args.district }
    local count = 1 + (db:get("Districts", district) or { Count = 0 }).Count
    local order = args.district * KEPT_ORDERS + count % KEPT_ORDERS -- so that the tables keep their size
    db:update("Districts", district, { set = { Count = count } })
    db:put("Orders", { Id = warehouse, No = order, Lines = LINES })
    for line = 0, LINES - 1 do
      local product = 1 + line + LINES * ((args.seed // (line + 1)) % (PRODUCTS // LINES))
      local stock, cents = { Id = warehouse, No = product }, get_price(db, warehouse, product).Cents
      local left = (db:get("Stock", stock) or { Left = 0 }).Left
      db:update("Stock", stock, { set = { Left = left > 0 and left - 1 or 100 }, add = { Sold = 1 } })
      db:put("Lines", { Id = warehouse, No = order * LINES + line, Product = product, Cents = cents })
      total = total + cents
    end
    return total
  end
end

return { procedures = {
  validated = ordering(function(db, _, product) return db:get("Products", { Id = product, No = 0 }) end),
  unvalidated = ordering(function(db, _, product)
    return db:get("Products", { Id = product, No = 0 }, { unvalidated = true })
  end),
  copied = ordering(function(db, warehouse, product) return db:get("Prices", { Id = warehouse, No = product }) end),

  set_prices = function(db, args)
    for product = 1, PRODUCTS do
      if args.warehouse then
        db:put("Prices", { Id = args.warehouse, No = product, Cents = 99 + product })
      else
        db:put("Products", { Id = product, No = 0, Cents = 99 + product })
      end
    end
  end,
} }
