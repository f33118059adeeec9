--- examples/blog, embedded and on a server. ring/ring_blog_spec.lua has six nodes.
local blog = require "blog"
local markdown = require "markdown"
local scratch = require "scratch"
local server = require "server"

describe("the example blog", function()
  local running, scripts

  setup(function()
    local folder = scratch.directory()
    local flags
    scripts, flags = blog.scripts()
    running = assert(server.start(folder .. "/log", "--data", folder .. "/data", table.unpack(flags)))
  end)

  teardown(function()
    assert.are.equal(0, running:stop())
    scratch.clean()
  end)

  it("answers as its README says", function()
    local count = 0
    for request, reply in markdown.read("examples/blog/README.md"):gmatch "\n> ([^\n]*)\n([^\n]*)" do
      local pattern = reply:gsub("%p", "%%%0"):gsub("%%%.%%%.%%%.", "[%%x-]+")
      assert.matches(pattern .. "\n$", (running:shell("-c", request)))
      count = count + 1
    end
    assert.is_true(count > 0)
  end)

  it("passes its tests embedded", function() blog.run_tests() end)

  it("passes its tests on a server", function() blog.run_tests(running.address) end)

  it("fails no call while its articles are migrated", function()
    blog.call_during_migration(running.address, scripts)
  end)
end)
