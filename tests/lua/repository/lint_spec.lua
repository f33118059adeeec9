--- Each checker for new files finds a planted mistake, and leaves older files alone. Runs in a copy of the repository.
local server = require "server"

-- The checker, a new file, its text, what makes the text right and wrong, and the expected complaint.
local CASES = {
  { "clang-tidy", "server/base/planted.c", "#include <stdlib.h>\nvoid f(void) { void *p = malloc(1); free(p); %s }\n",
    "", "free(p);", "clang-analyzer-unix.Malloc" },
  { "shellcheck", "bench/planted", "#!/bin/sh\nls %s\n", '"$1"', "$1", "SC2086" },
  { "tsc", "bench/planted.mjs", 'import "./support/nodes.mjs";\n/** @type {number} */\nexport const count = %s;\n',
    "1", '"one"', "TS2322" },
  { "tsc", "console/planted.js", "export const title = %s.title;\n", "document", "process", "Cannot find name" },
  { "flake8", "clients/python/planted.py", "count = %s\n", "1", "one", "F821" },
  { "mypy", "clients/python/planted.py", "count: int = %s\n", "1", '"one"', "Incompatible types" },
  { "lua-language-server", "lua/planted.lua", "---@type integer\nlocal count = %s\nreturn count\n",
    "1", '"one"', "Cannot assign" },
}

describe("tests/lint #long", function()
  local folder

  local function execute(line)
    return server.execute(("cd %s && %s"):format(folder, line))
  end

  setup(function()
    folder = server.new_folder()
    server.execute((([[tests/source-files | tar --files-from=- -c | tar -x -C DIR; mkdir DIR/build
      ln -s "$PWD/build/tools" DIR/build; ln -s "$PWD/tests/dynamo/node_modules" DIR/tests/dynamo]])
      :gsub("DIR", folder)))
  end)

  teardown(function() server.remove(folder) end)

  for _, case in ipairs(CASES) do
    local checker, path, text, right, wrong, complaint = table.unpack(case)

    local function lint(part)
      return execute(("mkdir -p $(dirname %s) && printf %%s %s >%s && tests/lint %s %s")
        :format(path, server.quote(text:format(part)), path, checker, path))
    end

    it("fails when " .. checker .. " finds a mistake in the new " .. path, function()
      local output, code = lint(right)
      if code == 0 and output:find "^skipped" then pending(output) end
      assert.are.equal("1 passed, 0 failed\n", output)
      output, code = lint(wrong)
      assert.are.equal(1, code, output)
      assert.is_truthy(output:find(complaint, 1, true), output)
    end)
  end

  it("treats the listed files as old, and finds them all", function()
    assert.are.equal("0 passed, 0 failed\n", (execute "tests/lint shellcheck tests/fuzz/run"))
    assert.are.equal("", (server.execute "grep -v '^#' tests/old-files | xargs ls -d 2>&1 >/dev/null"))
  end)
end)
