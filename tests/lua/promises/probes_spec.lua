--- Every probe of the table can fail.
local cells = require "promises.cells"
local rows = require "promises.rows"

describe("a probe fails where its promise is not made #long :", function()
  for _, row in ipairs(rows) do
    it(row.name, function() cells.check_control(row) end)
  end
end)
