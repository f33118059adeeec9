--- A table with a rule, two global indexes, and the counting trigger of docs/build/recipes.md.

---@param db perilune.database
---@param sale table?
---@param sign integer
local function add(db, sale, sign)
  if sale then db:update("Totals", { Id = sale.Shop }, { add = { Cents = sign * sale.Cents, Sales = sign } }) end
end

return {
  table = "Sales", partition_key = "Id:S", stream = "new_and_old_images",
  indexes = {
    ByCustomer = { partition_key = "Customer:S", sort_key = "Created:N" },
    ByShop = { partition_key = "Shop:N", sort_key = "Created:N", project = "keys_only" },
  },
  before_write = function(_, new)
    if new and (new.Cents < 0 or not new.Mail:find("@", 1, true)) then return nil, "invalid sale" end
    return true
  end,
  triggers = {
    total = { run = function(records, db)
      for _, record in ipairs(records) do
        add(db, record.old, -1)
        add(db, record.new, 1)
      end
    end },
  },
}
