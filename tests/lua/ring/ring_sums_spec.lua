--- An update travels between groups without its text, and must add in another group as it does in its own.
local deployments = require "deployments"

describe("a procedure that adds floats to items of several groups", function()
  it("keeps the first 38 digits of each sum", function()
    local at = deployments.open("ring", { ["sums.lua"] = [[return { table = "Sums", partition_key = "Id:N",
      procedures = { add = function(db, args)
        for id = 1, 16 do db:update("Sums", { Id = id }, { add = { Sum = args.step } }) end
      end } }]] })
    finally(function() at:close() end)
    for _, step in ipairs { 1e10, 1e-30 / 3, 9e10 } do
      assert.is_nil((select(2, at.db:call("add", { step = step }))))
    end
    for id = 1, 16 do assert.is_true(at.db:get("Sums", { Id = id }, { consistent = true }).Sum == 1e11) end
  end)
end)
