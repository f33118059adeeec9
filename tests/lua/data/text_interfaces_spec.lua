--- A text search through the Lua client and the shell. The embedded engine shows what the client must return.
local deployments = require "deployments"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local MODULES = { ["notes.lua"] = [[
return { table = "Notes", partition_key = "Id:N",
  indexes = { ByText = { text = { Body = 1, ["Sub title"] = 2 }, language = "english", filters = { "Kind:S" } } },
}]] }

local NOTES = {
  { Id = 1, Kind = "a", Body = 'Green "tea"', snippets = { Body = "an attribute of the item" } },
  { Id = 2, Kind = "a", Body = "Black teas and more" },
  { Id = 3, Kind = "b", Body = "Milk", ["Sub title"] = "Tea" },
}

local function ids(hits)
  local found = {}
  for i, hit in ipairs(hits) do found[i] = hit.item.Id end
  return table.concat(found, " ")
end

for _, kind in ipairs { "embedded", "server" } do
  describe(("db:search with a text, %s #direct"):format(kind), function()
    local at, db
    lazy_setup(function()
      at = deployments.open(kind, MODULES)
      db = at.db
      for _, note in ipairs(NOTES) do assert(db:put("Notes", note)) end
    end)
    lazy_teardown(function() at:close() end)

    it("passes on its options, and returns a cursor only if there is more", function()
      assert.are.equal("1", ids(assert(db:search("Notes/ByText", "green tea", { match = "all" }))))
      assert.are.equal("3", ids(assert(db:search("Notes/ByText", "tea", { where = { Kind = "b" } }))))
      local first, cursor = db:search("Notes/ByText", "tea", { limit = 2, project = { "Id" } })
      assert.are.same({ "3 1", { Id = 3 } }, { ids(first), first[1].item })
      local rest = table.pack(db:search("Notes/ByText", "tea", { limit = 2, project = { "Id" }, after = cursor }))
      assert.are.same({ "2", 1 }, { ids(rest[1]), rest.n })
      assert.are.equal("ValidationException", select(3, db:search("Notes/ByText", "milk", { after = cursor })))
    end)

    it("keeps snippets apart from an attribute of that name", function()
      local hit = assert(db:search("Notes/ByText", "green", { snippets = { "Body", "Sub title" } }))[1]
      assert.are.same(NOTES[1], hit.item)
      assert.are.equal([[{"Body":[{"match":true,"text":"Green"},{"text":" \"tea\""}],"Sub title":[]}]],
        perilune.json.encode(hit.snippets))
      assert.is_nil(assert(db:search("Notes/ByText", "green", { snippets = {} }))[1].snippets)
    end)

    it("takes any bytes as a text", function()
      assert.are.equal("3", ids(assert(db:search("Notes/ByText", "\255milk\0\n\" LIMIT \230"))))
      assert.are.equal("[]", perilune.json.encode(assert(db:search("Notes/ByText", ""))))
    end)

    it("raises an error for a wrong option", function()
      for message, options in pairs {
        ["match: expected one of any, all; got ALL"] = { match = "ALL" },
        ["after: expected the cursor of the page before, got a table"] = { after = { Id = 1 } },
        ["snippets: expected a list of attributes' names, got a string"] = { snippets = "Body" },
        ['snippets: expected a list of attributes\' names, such as { "Body" }'] = { snippets = { Body = true } },
        ["there are: names values project where limit unvalidated after match snippets"] = { filter = "x" },
      } do
        local _, problem = pcall(db.search, db, "Notes/ByText", "tea", options)
        assert.is_truthy(problem:find(message, 1, true), problem)
      end
    end)
  end)
end

describe("the shell", function()
  it("shows one page of hits, and snippets as text", function()
    local folder = scratch.directory()
    local running = assert(server.start(folder .. "/log", "--data", folder .. "/data"))
    finally(function()
      running:stop()
      server.remove(folder)
    end)
    local lines = { 'CREATE Notes {"partition_key":"Id:N","indexes":{"ByText":{"text":["Body"]}}}' }
    for id = 1, 12 do lines[#lines + 1] = ('PUT Notes {"Id":%d,"Body":"Green tea"}'):format(id) end
    assert.are.equal(0, select(2, running:shell("-c", table.concat(lines, "\n"))))
    local steps = perilune.json.encode {
      { "\n> ", 'search Notes/ByText "tea" match all select Id snippets Body\n' }, { "\n> ", "\4" },
    }
    local said = server.execute(("HOME=%s TERM=xterm timeout 100 python3 tests/lua/support/terminal.py 120 50 %s %s \z
      shell --connect %s"):format(folder, server.quote(steps), server.quote(server.program), running.address))
    assert.is_truthy(said:find '{"Id":10} +Green %[tea%]\n10 rows\nthere is more: add  AFTER "', said)
  end)
end)
