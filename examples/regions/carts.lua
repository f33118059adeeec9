--- Carts: one item for each customer, in two regions. If both change a cart at the same time, the changes are merged.

--- Add the products of a cart that has lost a conflict to the cart as it is now.
---@param db table
---@param record table `old` has lost to `new`
local function merge(db, record)
  local cart = db:get("Carts", record.keys)
  if cart == nil then return end -- it was ordered or deleted later, so it stays gone

  local products = {}
  for name, count in pairs(cart.Products) do products[name] = count end
  for name, count in pairs(record.old.Products) do products[name] = math.max(count, products[name] or 0) end
  db:put("Carts", { Customer = cart.Customer, Products = products })
end

return {
  table         = "Carts",
  partition_key = "Customer:S",
  stream        = "new_and_old_images",
  regions       = { "us", "eu" },

  triggers = {
    merge = { on = { "conflict" }, run = function(records, db)
      for _, record in ipairs(records) do merge(db, record) end
    end },
  },
}
