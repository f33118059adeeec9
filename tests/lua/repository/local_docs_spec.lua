--- The examples of docs/local.md that start their own server, taken from the page.
local markdown = require "markdown"
local server = require "server"

-- Calls the fixtures as pytest would for two tests. The tests do not depend on pytest itself.
local TWO_TESTS = [[
import sys, types
sys.modules["pytest"] = types.SimpleNamespace(fixture=lambda f=None, scope=None: f or (lambda f: f))
import conftest
for endpoint in conftest.endpoint():
    for test in range(2):
        users = conftest.dynamodb(endpoint).Table("Users")
        users.put_item(Item={"id": f"test{test}"})
        print(*sorted(item["id"] for item in users.scan()["Items"]))
]]

describe("docs/local.md", function()
  local folder

  ---@param start string
  ---@return string text of the block that begins so
  local function example(start)
    for _, block in ipairs(markdown.blocks(markdown.read "docs/local.md")) do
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

  before_each(function()
    folder = server.new_folder()
    run(("mkdir bin seed && ln -s %s bin/perilune"):format(server.program))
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
    for name, text in pairs {
      ["conftest.py"] = example "import subprocess",
      ["seed/Users.jsonl"] = '{"id":"seeded"}',
      ["seed/tables.json"] = [[{"TableName":"Users","BillingMode":"PAY_PER_REQUEST",
        "KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
        "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}]}]],
    } do
      run(("printf %%s %s >%s"):format(server.quote(text), name))
    end
    assert.matches("seeded test0\n.*seeded test1\n", run("timeout 120 python3 -c " .. server.quote(TWO_TESTS)))
  end)
end)
