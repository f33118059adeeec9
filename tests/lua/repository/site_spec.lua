--- The manual builds as a site, and a broken link fails that build. It runs on a copy of the checkout.
local markdown = require "markdown"
local server = require "server"

describe("the manual's site #long", function()
  local folder

  local function run(line)
    local said, code = server.execute(line)
    assert.are.equal(0, code, said)
  end

  local function build() return server.execute(folder .. "/dev docs") end

  before_each(function()
    folder = server.new_folder()
    run("tests/source-files | xargs cp --parents -t " .. folder)
  end)
  after_each(function() server.remove(folder) end)

  it("has the pages, the files that they link to, and an index for the search", function()
    local said, code = build()
    assert.are.equal(0, code, said)
    local site = folder .. "/build/site/"
    assert.matches('href="start/concepts.html"', markdown.read(site .. "index.html"), 1, true)
    assert.matches('href="../repository/examples/nginx/index.html"', markdown.read(site .. "reference/lua-client.html"),
      1, true)
    assert.matches("nginx", markdown.read(site .. "repository/examples/nginx/index.html"))
    assert.matches('"reference/db.html#dbput"', markdown.read(site .. "search/search_index.json"), 1, true)
  end)

  it("fails for each broken link, and for a page that the contents do not list", function()
    run(("cd %s/docs && echo '[a](nope.md) [b](../../examples/nope.lua) [c](concepts.md#nope)' >start/new.md")
      :format(folder))
    local said, code = build()
    assert.are_not.equal(0, code)
    for _, problem in ipairs { "nope.md", "nope.lua", "concepts.md#nope", "does not list start/new.md" } do
      assert.matches(problem, said, 1, true)
    end
  end)
end)
