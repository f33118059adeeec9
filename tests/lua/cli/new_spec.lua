--- `perilune new`: the project works as it is generated, and nothing is overwritten.
local json = require "ways.json"
local markdown = require "markdown"
local server = require "server"

describe("perilune new", function()
  local folder

  local function run(line, expected_code)
    local said, code = server.execute(("cd %s && PATH=%s/bin:$PATH && %s"):format(folder, folder, line))
    assert.are.equal(expected_code or 0, code, said)
    return said
  end

  before_each(function()
    folder = server.new_folder()
    run(("mkdir bin && ln -s %s bin/perilune && ln -s $PL_LUA bin/lua5.4"):format(server.program))
  end)
  after_each(function() server.remove(folder) end)

  it("writes a project whose spec passes, and fails when a module is wrong", function()
    assert.matches("tables/tasks.lua", run "perilune new 'my project'")
    assert.matches("4 successes / 0 failures / 0 errors", run "cd 'my project' && busted -o plainTerminal")
    assert.matches("2 successes / 2 failures", run("cd 'my project' && " ..
      "sed -i 's/Created 1/Created 2/; s/= 7 /= 9 /' tables/tasks.lua && busted -o plainTerminal", 1))
  end)

  it("writes a project that is served as its README says #direct", function()
    run "perilune new p"
    local running = assert(server.start_by(("echo $$; cd %s/p && exec %s serve --listen 127.0.0.1:0 " ..
      "--http 127.0.0.1:0 2>../log"):format(folder, server.program)))
    finally(function() running:stop() end)
    local said
    for line in markdown.read(folder .. "/p/README.md"):gmatch "\n(%u+ %a+ {[^\n]*)" do
      running:wait_for_triggers "Tasks"
      said = running:shell("-c", line)
      assert.is_nil(said:find "ERR", said)
    end
    assert.are.equal('{"Created":1,"ProjectId":"web"}\n', said)
    assert.is_nil(run("cd p && git init -q && git status --short"):find "perilune.data")
  end)

  it("gives an editor the types of this release", function()
    run "perilune new p"
    assert.are.equal("types", json.read(markdown.read(folder .. "/p/.luarc.json"))["workspace.library"][1])
    assert.are.equal(markdown.read "lua/perilune/meta.lua", markdown.read(folder .. "/p/types/perilune.lua"))
  end)

  it("fills a folder that has other files", function()
    run "mkdir -p p/tables && echo mine >p/tables/own.lua && cd p && perilune new ."
    assert.are.equal("mine\n", run "test -f p/tables/tasks.lua && cat p/tables/own.lua")
  end)

  it("changes nothing when a name is taken", function()
    for setup, sentence in pairs {
      ["perilune new p && echo mine >p/README.md"] = "p/README.md exists already",
      ["mkdir -p p/types && echo mine >p/types/perilune.lua"] = "p/types/perilune.lua exists already",
      ["mkdir p && ln -s elsewhere p/.busted"] = "p/.busted exists already",
      ["mkdir p && echo mine >p/spec"] = "cannot create p/spec/tasks_spec.lua",
      ["echo mine >p"] = "cannot create p/README.md",
    } do
      local list = "find p | sort && find p -type f | sort | xargs -r cksum"
      run("rm -rf p && " .. setup)
      local before = run(list)
      assert.is_truthy(run("perilune new p", 1):find(sentence, 1, true), setup)
      assert.are.equal(before, run(list))
    end
  end)

  it("leaves nothing when it cannot write", function()
    assert.matches("cannot write p/", run("ulimit -f 8 && perilune new p", 1))
    assert.matches("cannot create the folder a/b", run("perilune new a/b", 1))
    assert.are.equal("bin\n", run "ls")
  end)

  it("takes --web before or after the folder", function()
    assert.matches("public/chat.js", run "perilune new --web a && perilune new b --web && diff -r a b")
    for _, words in ipairs { "--web", "--web --web", "--web c d" } do run("perilune new " .. words, 2) end
  end)

  it("takes exactly one folder", function()
    for _, words in ipairs { "", "''", "a b", "--force" } do
      assert.matches("perilune new DIR", run("perilune new " .. words, 2))
    end
  end)
end)
