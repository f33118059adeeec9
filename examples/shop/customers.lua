--- Customers. Each has an e-mail address that no other customer has.

---@type perilune.procedure
local function register(db, args)
  local mail = args.mail:lower()
  if db:get("Customers", { CustomerID = args.customer }) then return nil, "this customer exists" end
  if db:get("Addresses", { Mail = mail }) then return nil, "this address is taken" end
  db:put("Addresses", { Mail = mail, CustomerID = args.customer })
  db:put("Customers", { CustomerID = args.customer, Mail = mail })
end

return {
  table         = "Customers",
  partition_key = "CustomerID:S",
  procedures    = { register = { args = { customer = "S", mail = "S" }, run = register } },
}
