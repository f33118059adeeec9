--- The shell explains the error messages that do not name their cause.
local deployments = require "deployments"

describe("the shell's hint #direct", function()
  local at

  setup(function()
    at = deployments.open("server", {})
    assert(at.db:create_table { table = "Tickets", partition_key = "Board:S", sort_key = "Id:N" })
    assert(at.db:put("Tickets", { Board = "web", Id = 1, Who = 7 }))
    assert(at.db:alter_table("Tickets", { indexes = { ByWho = { partition_key = "Who:S", sort_key = "Id:N" } } }))
  end)
  teardown(function() at:close() end)

  for _, case in ipairs {
    { 'QUERY Tickets WHERE Board = "web" AND Votes = 1', "into FILTER" },
    { 'QUERY Tickets WHERE Board > "web"', "partition key with =" },
    { 'QUERY Tickets WHERE Board = "web" AND Id = 1 AND Votes = 1', "into FILTER" },
    { 'UPDATE Tickets {"Board":"web","Id":1} ADD Votes 1', "ByWho has the key Who:S Id:N" },
    { 'UPDATE Tickets {"Board":"web","Id":1} SET Who = ""', "ByWho has the key Who:S Id:N" },
    { [[EVAL "db:put('Tickets', { Board = 'a', Id = 1 }) db:count 'Tickets'"]], "of a local index sees them" },
  } do
    it("follows " .. case[1], function()
      local said = at.node:shell("-c", case[1], "-c", 'GET Tickets {"Board":"web","Id":1}')
      assert.matches("^ERR [^\n]*\nhint: [^\n]*" .. case[2] .. '[^\n]*\n{"Board":"web","Id":1,"Who":7}\n$', said)
    end)
  end

  it("names every attribute of an index key that has several", function()
    assert(at.db:create_table { table = "Games", partition_key = "Id:N",
      indexes = { ByPlace = { partition_key = { "Land:S", "Town:S" } } } })
    assert(at.db:put("Games", { Id = 1 }))
    assert.matches("\nhint: [^\n]*ByPlace has the key Land:S Town:S\n$",
      (at.node:shell("-c", 'UPDATE Games {"Id":1} SET Land = ""')))
  end)

  it("is absent after other errors", function()
    assert.matches("^ERR [^\n]*\n$", (at.node:shell("-c", "SCAN Nothing")))
  end)
end)
