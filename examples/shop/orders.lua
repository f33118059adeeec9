--- Orders: one partition for each customer; what was bought stands in the order itself, at the price of that day.
local money = require "lib.money"
local webhook = require "lib.webhook"

local function is_line(line)
  return perilune.type(line) == "M" and math.type(line.Quantity) == "integer" and perilune.type(line.Price) == "N"
end

-- The first thing that is wrong with an order's lines, or nil.
local function line_problem(lines)
  if perilune.type(lines) ~= "L" or #lines == 0 then return "an order needs Lines" end
  for i, line in ipairs(lines) do
    if not is_line(line) then return "Lines[" .. i .. "] needs a whole Quantity and a Price" end
  end
  return nil
end

-- What may follow what. An order that is new may begin as "open" only.
local follows = {
  open      = { open = true, paid = true, cancelled = true },
  paid      = { paid = true, shipped = true },
  shipped   = {},
  cancelled = {},
}

local function became_paid(record)
  return record.new.Status == "paid" and record.old.Status ~= "paid"
end

return {
  table         = "Orders",
  partition_key = "CustomerID:S",
  sort_key      = "OrderID:S",
  stream        = "new_and_old_images",

  indexes = {
    -- Total is stored nowhere but here: the function computes it, and the index sorts by it.
    ByStatus = {
      partition_key = "Status:S", sort_key = "Total:N",
      project = function(order)
        if order.Status == "cancelled" then return nil end     -- no entry
        return { Status = order.Status, Total = money.total(order), Lines = #order.Lines }
      end,
    },
  },

  before_write = function(old, new)
    if new == nil then return nil, "an order is never removed: cancel it" end
    local problem = line_problem(new.Lines)
    if problem then return nil, problem end
    if old == nil and new.Status ~= "open" then return nil, "an order begins as open" end
    if old ~= nil and not follows[old.Status][new.Status] then
      return nil, "an order that is " .. old.Status .. " cannot become " .. tostring(new.Status)
    end
    return new
  end,

  -- IF @total {"total":33.49}: the shop charges what the customer saw.
  conditions = {
    total = function(old, new, args) return money.total(new) == perilune.decimal(args.total) end,
  },

  triggers = {
    totals = { on = { "modify" }, filter = became_paid, run = function(records, db)
      for _, record in ipairs(records) do
        for _, line in ipairs(record.new.Lines) do
          db:update("Sales", { ProductID = line.ProductID }, "ADD Sold :n, Revenue :amount",
            { values = { n = line.Quantity, amount = line.Quantity * perilune.decimal(line.Price) } })
        end
      end
    end },

    warehouse = { on = { "modify" }, filter = became_paid, deliver = function(record, db, http)
      if webhook.is_configured() then webhook.send(http, { id = record.id, order = record.new }) end
    end },
  },
}
