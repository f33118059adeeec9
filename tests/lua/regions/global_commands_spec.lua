--- `perilune region`, and the bad input that it meets, with two real regions.
local cluster = require "cluster"
local regions = require "regions"
local server = require "server"
local stand_in = require "stand_in"

local ask, says = regions.ask, cluster.says
local KEY = '{"partition_key":"P:S"}'

local function must(name, request, ...)
  local line, rows = ask(name, request, ...)
  assert(line and not line:find "^ERR", request .. ": " .. tostring(line))
  return line, rows
end

local function expect(code, text, name, ...)
  local said, got = regions.command(name, ...)
  assert.are.equal(code, got, said)
  says(said, text)
  return said
end

local function wait_for_list(name, pattern, ...)
  local words = { ... }
  cluster.wait_until("the list matches " .. pattern, function()
    local said = regions.command(name, "list", table.unpack(words))
    return said:find(pattern), said
  end)
end

describe("perilune region", function()
  it("refuses wrong arguments before it connects", function()
    for sentence, words in pairs {
      ["expected: perilune region add | list"] = {},
      ["expected: perilune region add TABLE REGION"] = { "add", "Things" },
      ["expected: perilune region keep TABLE"] = { "keep", "Things", "eu" },
      ["expected a table's name, found a\\nb\\u001b"] = { "wait", "a\nb\27" },
      ["expected a region's name, found eu FORCE"] = { "remove", "Things", "eu FORCE" },
      ["add has no flag --force"] = { "add", "Things", "eu", "--force" },
      ["a value is missing after --user"] = { "list", "--user" },
      ["expected a number of seconds"] = { "wait", "Things", "--timeout=soon" },
      ["export what you need, then add --discard"] = { "rejoin", "Things" },
    } do
      local said, code = server.run("region", table.unpack(words))
      assert.are.equal(2, code, said)
      says(said, sentence)
    end
  end)

  it("adds up the pages of verify, and prints keys exactly, but without control characters", function()
    local address, pipe = stand_in([[
first = r'{"items":3,"different":2,"next":"c1",' \
    '"differences":[{"key":{"N":12345678901234567890123},"problem":"missing in eu"}]}'
last = '{"regions":["eu","us"],"items":4,"different":1,' \
    '"differences":[{"key":{"S":"\u00e9\u009b"},"problem":"\\u001b[2J"}]}'
for line in requests:
    page = {b"REGION VERIFY Things": first, b"REGION VERIFY Things c1": last}.get(line.strip(), "{}")
    replies.write(("OK " + page + "\n").encode())]], 3)
    local said, code = server.run("region", "verify", "Things", "--timeout", "10", "--connect", address)
    pipe:close()
    assert.are.equal('{"N":12345678901234567890123}: missing in eu\n{"S":"é\\u009b"}: \\u001b[2J\n' ..
      "Things: 7 items, 3 different in eu and us (2 are shown)\n", said)
    assert.are.equal(1, code)
  end)
end)

describe("perilune region with two regions", function()
  setup(function()
    regions.open { ["us-east-1"] = { "--partitions", "4" }, ["eu-west-1"] = { "--partitions", "2" } }
    regions.start("--ttl-sweep-ms", "50")
  end)
  teardown(regions.close)
  local US, EU = "us-east-1", "eu-west-1"

  it("adds a region to a table with items, and verifies it", function()
    expect(0, "  no global tables\n", US, "list")
    must(US, [[CREATE Things {"partition_key":"P:S","ttl":"Until","indexes":{"ByG":{"partition_key":"G:S"}}}]])
    for i = 1, 20 do must(US, 'PUT Things {"P":"%d","G":"g%d"}', i, i % 2) end
    assert.are.equal("OK\n", expect(0, "", US, "add", "Things", EU))
    assert.are.equal("eu-west-1 has all that was written here\n", expect(0, "", US, "wait", "Things"))
    wait_for_list(US, "^  Things  eu%-west%-1  active   %d+ ms behind\n$")
    expect(0, '{"region":"eu-west-1","tables":[{"table":"Things"', EU, "list", "Things", "--json")
    assert.are.equal("Things: 20 items, the same in eu-west-1 and us-east-1\n", expect(0, "", EU, "verify", "Things"))
    assert.are.equal(10, #select(2, must(EU, 'QUERY Things/ByG WHERE G = "g1"')))
  end)

  it("says what is wrong with a request, and changes nothing", function()
    assert.are.equal("perilune region: there is no region eu-wset-1 in --regions: did you mean eu-west-1?\n",
      expect(1, "", US, "add", "Things", "eu-wset-1"))
    expect(1, "there is no region mars", US, "pause", "mars")
    expect(1, "this region", US, "add", "Things", US)
    expect(1, "already", US, "add", "Things", EU)
    expect(1, "Nothing", US, "verify", "Nothing")
    expect(1, "not detached", US, "keep", "Things")
    expect(1, "not detached", US, "rejoin", "Things", "--discard")

    for _, name in ipairs { US, EU } do
      must(name, "CREATE Both " .. KEY)
      must(name, 'PUT Both {"P":"%s"}', name)
    end
    expect(1, "Both in eu-west-1 has items of its own", US, "add", "Both", EU)
    expect(1, "Both", US, "remove", "Both", EU)
    for _, name in ipairs { US, EU } do
      assert.are.same({ ('{"P":"%s"}'):format(name) }, (select(2, must(name, "SCAN Both"))))
      must(name, 'PUT Both {"P":"still writable"}')
    end

    must(US, "CREATE Keys " .. KEY)
    must(EU, 'CREATE Keys {"partition_key":"P:N"}')
    expect(1, "Keys in eu-west-1 has other keys", US, "add", "Keys", EU)
    says(ask(US, 'CREATE Nine {"partition_key":"P:S","regions":["a","b","c","d","e","f","g","h","i"]}'), "1 to 8")
  end)

  it("keeps a new table that would wait for another region, which joins later", function()
    local definition = ('{"partition_key":"P:S","regions":["%s","%s"]}'):format(US, EU)
    must(US, "CREATE Early " .. definition)
    assert.matches("^ERR ServiceUnavailable .*joining", (ask(US, 'PUT Early {"P":"a"}')))
    expect(0, "  Early  eu-west-1         absent", US, "list", "Early")
    expect(0, "OK\n", US, "keep", "Early")
    must(US, 'PUT Early {"P":"a"}')
    must(EU, "CREATE Early " .. definition)
    regions.wait_for(EU, 'GET Early {"P":"a"}', '{"P":"a"}')
  end)

  it("shares a new index, and deletes expired items in both regions", function()
    must(EU, 'ALTER Things {"indexes":{"ByH":{"partition_key":"H:S"}}}')
    must(US, 'PUT Things {"P":"h","H":"x"}')
    for _, name in ipairs { US, EU } do regions.wait_for(name, 'QUERY Things/ByH WHERE H = "x"', '"count":1') end
    must(US, 'UPDATE Things {"P":"h"} SET Until = %d', os.time() - 1)
    for _, name in ipairs { US, EU } do regions.wait_for(name, 'QUERY Things/ByH WHERE H = "x"', '"count":0') end
  end)

  it("pauses a link, and keeps an item that was extended in one region while it expired in the other", function()
    must(US, 'PUT Things {"P":"session","Until":%d}', os.time() + 1000)
    expect(0, "has all", US, "wait", "Things")
    expect(0, "OK\n", US, "pause", EU)
    expect(0, "  paused", US, "list")
    must(US, 'UPDATE Things {"P":"session"} SET Until = %d', os.time() - 1)
    server.execute "sleep 0.01" -- within one millisecond, either write may win
    must(EU, 'UPDATE Things {"P":"session"} SET Until = 4102444800')
    regions.wait_for(US, 'COUNT Things WHERE P = "session"', '"count":0')
    expect(0, "OK\n", US, "resume", EU)
    regions.wait_for(US, 'GET Things {"P":"session"}', "4102444800")
    expect(0, "Things: 21 items, the same", US, "verify", "Things")
  end)

  it("keeps writing while a region is away, which then catches up #long", function()
    cluster.stop(EU)
    must(US, 'DEL Things {"P":"1"}')
    must(US, 'PUT Things {"P":"meanwhile"}')
    wait_for_list(US, "missing for %d+ m?s", "Things")
    expect(1, "timed out after 0 s: eu-west-1", US, "wait", "Things", "--timeout", "0")
    expect(1, "what only it has would be lost: add --force", US, "remove", "Things", EU)
    says(ask(US, "REGION ADD Both " .. EU), "ERR ServiceUnavailable")
    assert(regions.start_node(EU))
    expect(0, "has all", US, "wait", "Things")
    expect(0, "Things: 21 items, the same", US, "verify", "Things")
    says(must(EU, 'COUNT Things WHERE P = "1"'), '"count":0')
  end)

  it("removes a region, whose table is detached until it is kept", function()
    must(EU, 'PUT Things {"P":"last"}')
    expect(0, "OK\n", US, "remove", "Things", EU)
    says(must(US, 'GET Things {"P":"last"}'), "last")
    wait_for_list(EU, "Things  eu%-west%-1 %(here%)  detached", "Things")
    says(must(EU, 'GET Things {"P":"last"}'), "last")
    assert.matches("^ERR ServiceUnavailable .*detached", (ask(EU, 'PUT Things {"P":"late"}')))
    for _, action in ipairs { "wait", "verify" } do
      expect(1, "perilune region: Things in eu-west-1 is detached", EU, action, "Things")
    end
    expect(1, "keeping it here would split it", EU, "keep", "Things")
    expect(0, "OK\n", EU, "keep", "Things", "--force")
    must(EU, 'PUT Things {"P":"late"}')
    expect(1, "has items of its own", US, "add", "Things", EU)
  end)
end)

describe("perilune region with three regions, one of them a ring #long", function()
  local folder, nodes
  setup(function()
    folder, nodes = regions.open {
      us = { "--partitions", "2" },
      eu = { "--partitions", "8", "--ring", "--groups", "1", nodes = 3 },
      ap = { "--partitions", "4" },
    }
    regions.start()
    cluster.wait_until_safe "eu"
    local said, code = server.run("ring", "wait", "--nodes", "3", "--connect", nodes.eu.address)
    assert.are.equal(0, code, said)
    must("eu2", "CREATE Things " .. KEY)
    for i = 1, 50 do must("eu3", 'PUT Things {"P":"%d"}', i) end
  end)
  teardown(regions.close)

  it("adds no region while another is missing", function()
    expect(0, "OK", "eu2", "add", "Things", "us")
    expect(0, "us has all", "eu3", "wait", "Things")
    regions.set_links("cut", "us")
    local refusal = ask("eu", "REGION ADD Things ap")
    regions.set_links("up", "us")
    assert.matches("^ERR ServiceUnavailable .*%f[%w]us%f[%W]", refusal)
    says(ask("ap", "DESCRIBE Things"), "ERR ResourceNotFoundException")
    cluster.wait_until("ap is added", function()
      local said, code = regions.command("eu", "add", "Things", "ap")
      return code == 0, said
    end)
    expect(0, "ap has all", "eu", "wait", "Things")
    expect(0, "Things: 50 items, the same in ap, eu and us\n", "ap", "verify", "Things")
  end)

  it("takes a region that was rebuilt empty only after its predecessor was removed by force", function()
    cluster.stop "ap"
    server.remove(folder .. "/ap")
    assert(regions.start_node "ap")
    wait_for_list("us", "Things in ap was lost or replaced")
    expect(1, "run perilune region remove Things ap --force here", "us", "add", "Things", "ap")
    expect(1, "add --force", "us", "remove", "Things", "ap")
    expect(0, "OK", "us", "remove", "Things", "ap", "--force")
    expect(0, "OK", "us", "add", "Things", "ap")
    expect(0, "ap has all", "us", "wait", "Things")
    expect(0, "Things: 50 items, the same in ap, eu and us\n", "eu2", "verify", "Things")
  end)

  it("does not merge two tables that were created separately", function()
    for _, name in ipairs { "us", "ap" } do must(name, "CREATE Twice " .. KEY) end
    expect(0, "OK", "us", "add", "Twice", "eu")
    expect(0, "eu has all", "us", "wait", "Twice")
    expect(1, "Twice in eu is a global table already: add ap from there", "ap", "add", "Twice", "eu")
  end)

  it("restores the ring's backup as a detached table, and lets the ring leave and rejoin", function()
    for _, words in ipairs {
      { "backup", "--connect", nodes.eu2.address, folder .. "/backup" },
      { "restore", folder .. "/backup", folder .. "/restored" },
    } do
      local said, code = server.run(table.unpack(words))
      assert.are.equal(0, code, said)
      assert.is_nil(said:find "warning", said)
    end
    local restored = assert(server.start(folder .. "/restored.log", "--data", folder .. "/restored", "--region", "eu"))
    local said = restored:shell("-c", 'PUT Things {"P":"x"}')
    local kept = server.run("region", "keep", "Things", "--connect", restored.address)
    assert.are.equal(0, restored:stop())
    says(said, "detached")
    assert.are.equal("OK\n", kept)

    expect(0, "OK", "eu3", "remove", "Things", "eu")
    must("us", 'DEL Things {"P":"1"}')
    expect(0, "OK", "eu2", "rejoin", "Things", "--discard")
    expect(0, "us has all", "eu3", "wait", "Things")
    expect(0, "Things: 49 items, the same in ap, eu and us\n", "us", "verify", "Things")
  end)
end)
