--- Checkout turns a cart into an order, in one transaction.
local money = require "lib.money"
local perilune = require "perilune"

---@type perilune.procedure
local function checkout(db, args)
  if not db:get("Customers", { CustomerID = args.customer }) then return nil, "register first" end
  local order = { CustomerID = args.customer, OrderID = args.order or perilune.id(), Status = "open", Lines = {} }
  for wanted in db:query("Carts", { CustomerID = args.customer }) do
    local id, quantity = wanted.ProductID, wanted.Quantity
    local product = db:get("Products", { ProductID = id })
    if not product or product.Stock < quantity then
      return perilune.refuse { code = "out_of_stock", message = id .. " is out of stock", data = { product = id } }
    end
    db:update("Products", { ProductID = id }, "SET Stock = Stock - :n", { values = { n = quantity } })
    db:delete("Carts", { CustomerID = args.customer, ProductID = id })
    table.insert(order.Lines, { ProductID = id, Quantity = quantity, Price = product.Price })
  end
  if #order.Lines == 0 then return nil, "the cart is empty" end
  local stored = db:put("Orders", order, { condition = "attribute_not_exists(OrderID)", on_failure = "RETURN" })
  if not stored then return nil, "this order exists" end
  return { order = order.OrderID, total = money.total(order) }
end

return {
  procedures = { checkout = { args = { customer = "S", order = "S?" }, run = checkout } },
}
