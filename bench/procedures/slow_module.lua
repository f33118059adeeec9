--- A module that takes about 100 ms to load, and keeps 100,000 strings.
---@type string[][]
local towns = {}
for region = 1, 250 do
  towns[region] = {}
  for number = 1, 400 do towns[region][number] = ("town %d of region %d"):format(number, region) end
end

return { procedures = {
  town = function(_, args) return towns[args.region][args.number] end,
} }
