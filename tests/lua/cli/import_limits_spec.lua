--- `perilune import` of files that exceed a limit.
local workbench = require "workbench"

describe("perilune import", function()
  it("names the limit when the header of a CSV file has too many columns", function()
    local at = workbench.open()
    finally(function() at:close() end)
    at:ask 'CREATE Birds {"partition_key":"Id:S"}'
    at:write("in.csv", "Id" .. (",c"):rep(16384) .. "\na\n")
    at:fails("perilune import $AT Birds in.csv", "line 1 has more than 16384 columns")
  end)
end)
