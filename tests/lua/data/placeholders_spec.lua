--- The placeholders that Lua gives with a request.
local scratch = require "scratch"

describe("the values of a request", function()
  local db

  ---@param values table
  ---@return any ...
  local function put(values)
    return db:put("Things", { P = "a" }, { condition = "P <> :v1", values = values })
  end

  before_each(function() db = scratch.with_table { table = "Things", partition_key = "P:S" } end)
  after_each(scratch.clean)

  it("are refused if they are too large together, though Lua has one copy", function()
    local text, values = ("x"):rep(300000), {}
    for n = 1, 10000 do values["v" .. n] = text end
    scratch.invalid("ExpressionAttributeValues has exceeded the maximum allowed size of 2097152 bytes", put(values))
  end)

  it("cannot have a name with and without its sign", function()
    assert.error_matches(function() put { v1 = 1, [":v1"] = 2 } end, "'v1' is given with and without its sign")
  end)
end)
