--- A computed index follows a function that another module adds to a standard library.
local cluster = require "cluster"
local deployments = require "deployments"
local regions = require "regions"
local scratch = require "scratch"
local server = require "server"

local WARNING = "an index may have missed an edit of another module"

local function helpers(mark)
  return ([[require "lib.common"
    function string.slug(text) return %q .. text:tidy() end
    return { procedures = {} }]]):format(mark)
end

local function tidy(mark)
  return ([[require "lib.common"
    require "lib.extend"("tidy", function(text) return text .. %q end)
    return { procedures = {} }]]):format(mark)
end

local MODULES = {
  ["lib/common.lua"] = "return {}",
  ["lib/extend.lua"] = "return function(name, value) string[name] = value end",
  ["helpers.lua"] = helpers "a",
  ["tidy.lua"] = tidy "",
  ["unused.lua"] = "require 'lib.common' function string.unused() end return { procedures = {} }",
  ["apart.lua"] = "function string.slug() end return { procedures = {} }",
  ["posts.lua"] = [[require "lib.common" require "lib.extend"
    local function slug(post) return { Slug = post.Title:slug() } end
    return { table = "Posts", partition_key = "Id:N",
      migrations = { { name = "count", run = function(post)
        return { Id = post.Id, Title = post.Title:tidy(), Runs = (post.Runs or 0) + 1 }
      end } },
      indexes = { BySlug = { partition_key = "Slug:S", project = slug },
        Pinned = { partition_key = "Slug:S", version = 1, project = slug } } }]],
}

for _, kind in ipairs { "embedded", "server", "ring" } do
  describe(("an index with another module's addition, %s #direct"):format(kind == "ring" and "ring #long" or kind),
    function()
      local deployment

      local function await_slug(slug)
        deployment:await("the slug is " .. slug, function()
          return deployment.db:count("Posts/BySlug", { Slug = slug }) == 1 and
            deployment.db:describe("Posts").index_state.BySlug.state == "active"
        end)
      end

      local function check_reload(edits)
        scratch.write_scripts(deployment.scripts, edits)
        return assert(deployment.db:check_reload())
      end

      lazy_setup(function()
        deployment = deployments.open(kind, MODULES)
        assert(deployment.db:put("Posts", { Id = 1, Title = "-" }))
        await_slug "a-"
      end)
      lazy_teardown(function() deployment:close() end)

      it("stays as it is after edits of modules whose additions it cannot see, or does not name", function()
        for _, name in ipairs { "unused.lua", "apart.lua" } do
          assert.are.same({}, check_reload { [name] = MODULES[name] .. " -- edited" }.changes)
        end
      end)

      it("is rebuilt after an edit of that module, unless it has a version", function()
        local report = check_reload { ["helpers.lua"] = helpers "b" }
        assert.matches("BySlug", scratch.dump(report.changes))
        assert.matches("index Pinned: change its version", scratch.dump(report.warnings))
        assert(deployment.db:reload())
        await_slug "b-"
        assert.are.equal(1, deployment.db:count("Posts/Pinned", { Slug = "a-" }))
        assert.are.same({}, check_reload {}.changes)
      end)

      it("follows what that addition calls, even if a file of its own has installed it", function()
        deployment:reload { ["tidy.lua"] = tidy "!" }
        await_slug "b-!"
      end)

      if kind == "ring" then return end -- a start does not read a cluster's files
      it("follows an edit that only a start reads", function()
        scratch.write_scripts(deployment.scripts, { ["helpers.lua"] = helpers "c" })
        deployment:crash()
        await_slug "c-!"
      end)
    end)
end

describe("regions with such an index #long", function()
  after_each(function()
    regions.close()
    scratch.clean()
  end)

  it("compare only the files that the table's module requires, as older releases do", function()
    local scripts = scratch.scripts(MODULES)
    local function await_difference(differ)
      for _, name in ipairs { "us", "eu" } do
        cluster.wait_until(("the modules differ in %s: %s"):format(name, differ), function()
          local said = regions.ask(name, "REGION LIST")
          return (said:find "modules_differ" ~= nil) == differ, said
        end)
      end
    end
    local posts = MODULES["posts.lua"]:gsub('table = "Posts",', '%0 regions = { "us", "eu" },')
      :gsub("migrations = .-end } },", "")
    scratch.write_scripts(scripts, { ["posts.lua"] = posts })
    regions.open { us = {}, eu = {} }
    regions.start("--scripts", scripts)
    scratch.write_scripts(scripts, { ["posts.lua"] = posts .. " -- edited" })
    regions.wait_for("us", "RELOAD", "OK")
    await_difference(true)
    scratch.write_scripts(scripts, { ["helpers.lua"] = helpers "b" })
    regions.wait_for("eu", "RELOAD", "OK")
    await_difference(false)
  end)
end)

describe("such an index whose stored hash covers only its own files #direct", function()
  local EMPTY = "return { procedures = {} }"
  local posts = MODULES["posts.lua"]:gsub("post.Title:slug%(%)", 'string.slug and %0 or "a-"')
  local folder, scripts, node

  local function start()
    if node then assert.are.equal(0, node:stop()) end
    node = assert(server.start_by(("echo $$; exec %s serve --listen 127.0.0.1:0 --http 127.0.0.1:0 " ..
      "--scripts %s --data %s/data 2>%s/log"):format(server.program, scripts, folder, folder)))
  end

  local function ask(line) return (node:shell("-c", line)) end
  local function read(name) return (server.execute(("cat %s/%s"):format(folder, name))) end

  local function await_slug(slug)
    cluster.wait_until("the slug is " .. slug, function()
      return ask "SCAN Posts/BySlug":find(('"%s"'):format(slug), 1, true) and not ask "DESCRIBE Posts":find "rebuilding"
    end)
  end

  -- The reply has warnings only if some file has changed.
  local function check_reload()
    scratch.write_scripts(scripts, { ["new.lua"] = EMPTY })
    return ask "RELOAD CHECK"
  end

  local function assert_full_hash_is_stored()
    assert.is_nil(check_reload():find(WARNING))
    scratch.write_scripts(scripts, { ["helpers.lua"] = helpers "d" })
    start()
    await_slug "d-"
    assert.is_nil(read "log":find(WARNING))
  end

  -- The index begins before any module makes an addition, which stores the same hash as releases before 0.6.0 did.
  -- No server reads the last edit before the test begins, so a rebuild would show in the entry.
  before_each(function()
    folder, scripts, node = scratch.directory(), scratch.scripts(MODULES), nil
    scratch.write_scripts(scripts, { ["posts.lua"] = posts })
    scratch.write_scripts(scripts, { ["helpers.lua"] = EMPTY, ["tidy.lua"] = EMPTY })
    start()
    assert.are.equal("OK\n", ask 'PUT Posts {"Id":1,"Title":"-"}')
    scratch.write_scripts(scripts, { ["helpers.lua"] = helpers "b", ["tidy.lua"] = tidy "" })
  end)
  after_each(function()
    node:stop()
    scratch.clean()
  end)

  it("is not rebuilt by a restart, and no migration runs again", function()
    local described = ask "DESCRIBE Posts"
    for _ = 1, 2 do
      start()
      assert.are.equal("OK\n", ask "RELOAD")
      assert.are.equal(described, ask "DESCRIBE Posts")
      assert.matches('"Slug":"a-"', ask "SCAN Posts/BySlug", 1, true)
      assert.is_nil(ask "SCAN Posts":find "Runs")
    end
    local said, code = server.execute(("%s backup --connect %s %s/copy && %s check %s/copy")
      :format(server.program, node.address, folder, server.program, folder))
    assert.are.equal(0, code, said)
  end)

  it("is named in a warning, whose advice rebuilds it", function()
    start()
    assert.matches(WARNING .. "[^\n]*table Posts, index BySlug[^\n]*add a comment to posts.lua", read "log")
    assert.is_nil(read "log":find "index Pinned")
    assert.matches("add a comment to posts.lua", check_reload())
    scratch.write_scripts(scripts, { ["posts.lua"] = posts .. " -- a comment" })
    assert.are.equal("OK\n", ask "RELOAD")
    await_slug "b-"
    assert_full_hash_is_stored()
  end)

  it("follows an edit that a reload sees", function()
    start()
    scratch.write_scripts(scripts, { ["helpers.lua"] = helpers "c" })
    assert.are.equal("OK\n", ask "RELOAD")
    await_slug "c-"
    assert_full_hash_is_stored()
  end)
end)
