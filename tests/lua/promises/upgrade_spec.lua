--- The column of the table for an upgrade, with the real server of an earlier release in PL_PREVIOUS.
local cells = require "promises.cells"
local columns = require "promises.columns"
local release = require "release"

local PREVIOUS = os.getenv "PL_PREVIOUS"
if not PREVIOUS then return pending "upgrades need PL_PREVIOUS #long" end
if release.is_before(PREVIOUS, "0.3.0") then return pending "releases before 0.3.0 lack many of the rows" end

describe("every promise is kept:", function()
  for _, column in ipairs(columns) do
    if column.is_upgrade then it(column.name, function() cells.check(column, PREVIOUS) end) end
  end
end)
