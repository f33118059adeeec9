--- Keys that share a record of the store.
local deployments = require "deployments"

describe("long keys that begin alike #direct", function()
  it("are reported once for each table and index, also when an index is filled", function()
    local at = deployments.open("server", { ["none.lua"] = "return { procedures = { none = function() end } }" })
    finally(function() at:close() end)
    local folder = ("folder/"):rep(85)
    local function ask(line) assert.are.equal(0, select(2, at.node:shell("-c", line))) end
    local function reported()
      local names = {}
      for name in at.node:read_log():gmatch "long keys that begin alike slow writes down: (%S+):" do
        names[#names + 1] = name
      end
      return table.concat(names, " ")
    end

    ask 'CREATE Files {"partition_key":"Drive:S","sort_key":"Path:S","indexes":{"Local":{"sort_key":"Old:S"}}}'
    at:fill("Files", 80, function(n) return { Drive = "a", Path = n .. folder, Link = folder .. n } end)
    at:fill("Files", 80, function(n) return { Drive = folder .. n, Path = "short" } end)
    assert.are.equal("", reported())
    at:fill("Files", 80, function(n) return { Drive = "b", Path = folder .. n } end)
    at:fill("Files", 80, function(n) return { Drive = "c", Path = "p" .. n, Old = folder .. n } end)
    ask 'ALTER Files {"indexes":{"Global":{"partition_key":"Drive:S","sort_key":"Link:S"}}}'
    at:await("the index is filled", function() return at.db:count("Files/Global", { Drive = "a" }) == 80 end)
    assert.are.equal("Files Files/Local Files/Global", reported())
  end)
end)
