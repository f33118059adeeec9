--- Every promise with every operation: each column of the table against a real database. See README.md here.
-- Most columns have #long in their names. upgrade_spec.lua runs the one that needs an earlier release.
local cells = require "promises.cells"
local columns = require "promises.columns"

describe("every promise is kept, refused or reported:", function()
  for _, column in ipairs(columns) do
    if not column.is_upgrade then it(column.name, function() cells.check(column) end) end
  end
end)
