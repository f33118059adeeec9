--- `perilune secret`: the file by which the nodes of a cluster know each other.
local server = require "server"

local folder, path

local function read()
  local file = assert(io.open(path))
  local text = file:read("a")
  file:close()
  return text
end

describe("perilune secret", function()
  before_each(function()
    folder = server.new_folder()
    path = folder .. "/secret"
  end)

  after_each(function() server.remove(folder) end)

  it("makes a file for its owner alone, and says nothing", function()
    local said, code = server.run("secret", path)
    assert.are.same({ "", 0 }, { said, code })
    assert.are.equal("600\n", server.execute("stat -c %a " .. path))
    assert.is_truthy(read():match("^%x+\n$"))
    assert.are.equal(65, #read())
  end)

  it("never overwrites", function()
    assert.are.equal(0, select(2, server.run("secret", path)))
    local before = read()
    local said, code = server.run("secret", path)
    assert.are.equal(1, code)
    assert.is_truthy(said:find(path .. " is there already", 1, true), said)
    assert.are.equal(before, read())
  end)

  it("takes one name, and no flag for one", function()
    for _, words in ipairs { { "secret" }, { "secret", path, path }, { "secret", "--file" } } do
      local said, code = server.run(table.unpack(words))
      assert.are.equal(2, code, said)
      assert.is_truthy(said:find("perilune secret FILE", 1, true), said)
    end
    assert.are.equal("", server.execute("ls " .. folder))
  end)
end)
