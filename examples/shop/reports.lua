--- Reports: the revenue so far, recorded every night.
local money = require "lib.money"
local perilune = require "perilune"

--- A repeated run has the same `due`, so it replaces its own report.
---@param db perilune.database
---@param due integer seconds since 1970
local function report(db, _, due)
  local gross = perilune.decimal(0)
  for product in db:scan("Sales") do gross = gross + product.Revenue end
  db:put("Reports", { Day = perilune.time.format(due, "UTC", "%F"), Gross = gross, Net = money.net(gross) })
end

return {
  table         = "Reports",
  partition_key = "Day:S",
  jobs          = { report = { cron = "0 3 * * *", run = report } },
}
