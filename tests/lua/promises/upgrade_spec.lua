--- The column of the table for an upgrade, with the real server of an earlier release in PL_PREVIOUS.
local cells = require "promises.cells"
local columns = require "promises.columns"

local PREVIOUS = os.getenv "PL_PREVIOUS"
if not PREVIOUS then return pending "upgrades need PL_PREVIOUS #long" end

describe("every promise is kept:", function()
  for _, column in ipairs(columns) do
    if column.is_upgrade then it(column.name, function() cells.check(column, PREVIOUS) end) end
  end
end)
