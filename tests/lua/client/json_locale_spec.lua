--- The client's JSON in a program that has called os.setlocale, which changes how Lua compares strings.
local server = require "server"

local PROGRAM = [[
  package.cpath = ""
  assert(os.setlocale "de_DE.UTF-8" and "a" < "Z")
  local perilune = require "perilune"
  io.write(perilune.json.encode { a = 0.5, Z = perilune.set { "a", "Z" } })]]

describe("perilune.json.encode in the client", function()
  it("gives the server's text in another locale", function()
    local folder = server.new_folder()
    finally(function() server.remove(folder) end)
    server.execute(("localedef -i de_DE -f UTF-8 %s/de_DE.UTF-8"):format(folder))
    local text = server.execute(("LOCPATH=%s lua5.4 -e %s"):format(folder, server.quote(PROGRAM)))
    assert.are.equal('{"Z":{"$set":["Z","a"]},"a":0.5}', text)
  end)
end)
