--- The examples of docs/build/testing.md that start their own server, taken from the page.
local lfs = require "lfs"
local markdown = require "markdown"
local server = require "server"

-- Calls the fixtures as pytest would for two tests. The tests do not depend on pytest itself.
local TWO_TESTS = [[
import sys, time, types
sys.modules["pytest"] = types.SimpleNamespace(fixture=lambda f=None, scope=None: f or (lambda f: f))
import conftest
for endpoint in conftest.endpoint():
    for test in range(2):
        users = conftest.dynamodb(endpoint).Table("Users")
        users.put_item(Item={"id": f"test{test}"})
        print(*sorted(item["id"] for item in users.scan()["Items"]))
        assert 3000 < conftest.advance(endpoint, None)(3600) - time.time() < 4000
]]

-- The same for Jest's hooks.
local TWO_JEST_TESTS = [[
const hooks = {};
for (const name of ["beforeAll", "beforeEach", "afterAll"]) globalThis[name] = (hook) => (hooks[name] = hook);
await import("perilune/jest");
const { dynamodb } = await import("./example.mjs");
await hooks.beforeAll();
for (const id of ["test0", "test1"]) {
  await hooks.beforeEach();
  await dynamodb.putItem({ TableName: "Users", Item: { id: { S: id } } });
  console.log(...(await dynamodb.scan({ TableName: "Users" })).Items.map((item) => item.id.S).sort());
}
await hooks.afterAll();
]]

describe("docs/build/testing.md", function()
  local folder

  ---@param start string
  ---@return string text of the block that begins so
  local function example(start)
    for _, block in ipairs(markdown.blocks(markdown.read "docs/build/testing.md")) do
      if block.text:sub(1, #start) == start then return block.text end
    end
    error("no example begins with " .. start)
  end

  ---@param line string
  ---@return string output
  local function run(line)
    local said, code = server.execute(("cd %s && PATH=$PWD/bin:$PATH && %s"):format(folder, line))
    assert.are.equal(0, code, said)
    return said
  end

  ---@param name string
  ---@param text string
  local function save(name, text) run(("printf %%s %s >%s"):format(server.quote(text), name)) end

  before_each(function()
    folder = server.new_folder()
    run(("mkdir bin seed && ln -s %s bin/perilune"):format(server.program))
    save("seed/Users.jsonl", '{"id":"seeded"}')
    save("seed/tables.json", example '{"TableName"')
  end)
  after_each(function() server.remove(folder) end)

  it("starts with the command line of DynamoDB Local", function()
    local line = example("perilune local "):gsub("8000\n", "0")
    local pipe <close> = assert(io.popen(("cd %s && echo $$ && exec bin/%s 2>log"):format(folder, line)))
    local pid = pipe:read "l"
    local said
    repeat said = pipe:read "l" until not said or said:find "^CorsParams:"
    server.execute("kill " .. pid)
    pipe:read "a"
    assert(said, markdown.read(folder .. "/log"))
  end)

  it("has fixtures for pytest that give each test the seed", function()
    save("conftest.py", example "import subprocess")
    assert.matches("seeded test0\n.*seeded test1\n", run("timeout 120 python3 -c " .. server.quote(TWO_TESTS)))
  end)

  it("has a setup for Jest that gives each test the seed", function()
    local checkout = server.quote(lfs.currentdir())
    run(([[mkdir node_modules && ln -s %s/tests/dynamo/node_modules/@aws-sdk node_modules &&
      cp -r %s/packaging/npm node_modules/perilune && cp -r bin node_modules/perilune &&
      mv node_modules/perilune/package.json.in node_modules/perilune/package.json]]):format(checkout, checkout))
    save("package.json", '{ "perilune": { "seed": "seed" } }')
    save("example.mjs", example "import { DynamoDB }" .. "export { dynamodb };")
    save("tests.mjs", TWO_JEST_TESTS)
    assert.matches("seeded test0\n.*seeded test1\n", run "timeout 120 node tests.mjs")
  end)
end)
