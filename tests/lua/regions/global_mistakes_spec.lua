--- What operators get wrong with global tables, and that each message names a way out that works.
local cluster = require "cluster"
local line_client = require "line_client"
local regions = require "regions"
local server = require "server"
local stand_in = require "stand_in"

local ask, says, wait_for = regions.ask, cluster.says, regions.wait_for
local KEY, IN_BOTH = '{"partition_key":"P:S"}', '{"partition_key":"P:S","regions":["us","eu"]}'
local folder, nodes

local function must(name, request, ...)
  local line = ask(name, request, ...)
  assert(line and not line:find "^ERR", request .. ": " .. tostring(line))
  return line
end

local function expect(code, text, name, ...)
  local said, got = regions.command(name, ...)
  assert.are.equal(code, got, said)
  says(said, text)
  return said
end

local function write_file(path, text)
  assert(io.open(folder .. "/new", "w")):write(text):close()
  assert(os.rename(folder .. "/new", folder .. "/" .. path))
end

local function share(name)
  must("us", "CREATE %s %s", name, KEY)
  must("us", 'PUT %s {"P":"first"}', name)
  cluster.wait_until("eu is added", function()
    local said, code = regions.command("us", "add", name, "eu")
    return code == 0, said
  end)
  wait_for("eu", ('GET %s {"P":"first"}'):format(name), '{"P":"first"}')
  wait_for("us", "REGION LIST " .. name, '"region":"eu","state":"active"')
end

describe("mistakes with global tables", function()
  setup(function()
    folder, nodes = regions.open { us = { "--partitions", "2" }, eu = { "--partitions", "2" } }
    for _, name in ipairs { "us", "eu" } do
      server.execute(("mkdir %s/%s.tables"):format(folder, name))
      assert(regions.start_node(name, "--scripts", ("%s/%s.tables"):format(folder, name)))
    end
    share "Things"
  end)
  teardown(regions.close)

  local function fill_both(name)
    for _, region in ipairs { "us", "eu" } do
      must(region, "CREATE %s %s", name, KEY)
      must(region, 'PUT %s {"P":"%s"}', name, region)
    end
  end

  local function assert_gives_way(name, loser, winner)
    wait_for(loser, "REGION LIST " .. name, "it has items of its own, and another region has made it global")
    wait_for(winner, "REGION LIST " .. name, '"state":"active"')
    says(ask(loser, 'PUT %s {"P":"late"}', name), "detached")
    says(must(loser, 'GET %s {"P":"%s"}', name, loser), loser)
    says(select(2, ask(loser, "PROBLEMS"))[1], "is detached, and refuses writes")
    says(server.run("export", name, "--connect", nodes[loser].address), ('"%s"'):format(loser))
    expect(0, "OK", loser, "rejoin", name, "--discard")
    wait_for(loser, ('PUT %s {"P":"%s"}'):format(name, loser), "OK")
    expect(0, winner .. " has all", loser, "wait", name)
    says(must(loser, 'GET %s {"P":"%s"}', name, winner), winner)
    expect(0, "the same in eu and us", winner, "verify", name)
  end

  it("the second region with items keeps them, and refuses writes until it rejoins", function()
    fill_both "Second"
    must("us", 'ALTER Second {"regions":["us","eu"]}')
    wait_for("us", "REGION LIST Second", '"state":"active"')
    must("eu", 'ALTER Second {"regions":["us","eu"]}')
    assert_gives_way("Second", "eu", "us")
  end)

  it("regions with items that cannot reach each other stay local, and then the first by name wins", function()
    fill_both "Apart"
    regions.set_links("cut", "us", "eu")
    finally(function() regions.set_links("up", "us", "eu") end)
    for _, name in ipairs { "us", "eu" } do
      must(name, 'ALTER Apart {"regions":["us","eu"]}')
      wait_for(name, "REGION LIST Apart", '"state":"local","problem":"Apart is not replicated until all its regions')
      must(name, 'PUT Apart {"P":"meanwhile"}')
      says(select(2, ask(name, "PROBLEMS"))[1], '"kind":"global_table"')
    end
    regions.set_links("up", "us", "eu")
    assert_gives_way("Apart", "us", "eu")
  end)

  it("a table that was split by force fails verify and wait, until one side rejoins", function()
    fill_both "Split"
    for _, step in ipairs { { "us", "active" }, { "eu", "detached" } } do
      local name, state = table.unpack(step)
      must(name, 'ALTER Split {"regions":["us","eu"]}')
      wait_for(name, "REGION LIST Split", ('"state":"%s"'):format(state))
    end
    expect(0, "OK", "eu", "keep", "Split", "--force")
    for _, name in ipairs { "us", "eu" } do wait_for(name, "REGION LIST Split", "made global separately") end
    local said = expect(1, "eu was not compared: Split in eu was made global separately", "us", "verify", "Split")
    says(said, "1 item, only in us")
    expect(1, "eu has not joined", "us", "wait", "Split", "--timeout", "0")
    expect(1, "rejoin Split --discard", "us", "add", "Split", "eu")
    expect(0, "OK", "eu", "rejoin", "Split", "--discard")
    wait_for("eu", 'GET Split {"P":"us"}', '{"P":"us"}')
    expect(0, "eu has all", "us", "wait", "Split")
    expect(0, "1 item, the same in eu and us", "us", "verify", "Split")
  end)

  it("a refused add leaves the table as it was", function()
    local INDEXED = '{"partition_key":"P:S","sort_key":"K:N","indexes":{"ByV":{"sort_key":"V:N","unique":%s}}}'
    must("us", "CREATE Refused " .. INDEXED, false)
    must("eu", "CREATE Refused " .. INDEXED, true)
    local before = must("us", "DESCRIBE Refused")
    says(ask("us", "REGION ADD Refused eu STREAM"), "cannot have both a unique index and regions")
    assert.are.equal(before, must("us", "DESCRIBE Refused"))
  end)

  it("an unknown name in regions is refused", function()
    write_file("us.tables/typo.lua", 'return { table = "Typo", partition_key = "P:S", regions = { "us", "eu1" } }')
    for _, request in ipairs { "RELOAD CHECK", "RELOAD" } do
      says(ask("us", request), "typo.lua: there is no region eu1 in --regions: did you mean eu?")
    end
    os.remove(folder .. "/us.tables/typo.lua")
    says(ask("us", 'ALTER Things {"regions":["us","mars-1"]}'), "Things: there is no region mars-1 in --regions")
    says(ask("us", "DESCRIBE Typo"), "ResourceNotFoundException")
  end)

  it("a table whose regions lack this one is local from the start, and listed as that", function()
    must("us", 'CREATE Abroad {"partition_key":"P:S","regions":["eu"]}')
    must("us", 'PUT Abroad {"P":"a"}')
    assert.matches("Abroad +us %(here%) +local +its regions do not include us", expect(0, "", "us", "list"))
    cluster.wait_for("us", "Abroad: its regions do not include us")
    assert.is_nil(nodes.us:read_log():find "Abroad is joining")
  end)

  it("a table with rules is added only where its module is, and received writes skip them", function()
    local module = [[return { table = "Ruled", partition_key = "P:S",
      before_write = function(_, new) return { P = new.P, By = (new.By or "") .. "%s" } end }]]
    write_file("us.tables/ruled.lua", module:format "us")
    must("us", "RELOAD")
    must("us", 'PUT Ruled {"P":"a"}')
    expect(1, "clients in eu would bypass: load ruled.lua there first", "us", "add", "Ruled", "eu")
    says(ask("eu", "DESCRIBE Ruled"), "ResourceNotFoundException")
    write_file("eu.tables/ruled.lua", module:format "eu")
    must("eu", "RELOAD")
    expect(0, "OK", "us", "add", "Ruled", "eu")
    wait_for("eu", 'GET Ruled {"P":"a"}', '"By":"us"')
  end)

  it("DROP waits for a link that is down, unless the region is removed by force #long", function()
    for _, name in ipairs { "Patient", "Hasty" } do share(name) end
    expect(0, "OK", "us", "pause", "eu")
    for _, name in ipairs { "Patient", "Hasty" } do must("us", "DROP " .. name) end
    says(ask("us", 'PUT Patient {"P":"late"}'), "is leaving")
    expect(0, "OK", "us", "remove", "Hasty", "us", "--force")
    must("us", "DROP Hasty")
    says(ask("us", "DESCRIBE Hasty"), "ResourceNotFoundException")
    expect(0, "OK", "us", "resume", "eu")
    wait_for("us", "DESCRIBE Patient", "ResourceNotFoundException")
    wait_for("eu", "REGION LIST Hasty", "run perilune region remove Hasty us --force here")
    expect(0, "OK", "eu", "remove", "Hasty", "us", "--force")
    for _, name in ipairs { "Patient", "Hasty" } do
      must("eu", "DROP " .. name)
      wait_for("eu", "DESCRIBE " .. name, "ResourceNotFoundException")
    end
  end)

  it("a region leaves while clients keep writing in the other", function()
    share "Busy"
    local client <close> = line_client.connect(nodes.eu.address)
    local count, deadline = 0, os.time() + 20
    local function write() count = count + 1; assert.are.equal("OK", client:ask('PUT Busy {"P":"%d"}', count)) end
    repeat write() until ask("us", 'GET Busy {"P":"10"}'):find "10"
    must("us", "REGION REMOVE Busy us")
    repeat
      write()
      assert(os.time() < deadline, "us is still leaving")
    until must("us", "REGION LIST Busy"):find "detached"
  end)

  it("a table that is dropped during its first copy becomes active in the new region", function()
    local names = { "Moved1", "Moved2", "Moved3", "Moved4", "Moved5", "Moved6" }
    regions.set_links("cut", "eu", "us", true)
    finally(function() regions.set_links("up", "eu") end)
    for _, name in ipairs(names) do
      must("us", "CREATE %s %s", name, KEY)
      must("us", 'PUT %s {"P":"first"}', name)
      must("us", "REGION ADD %s eu", name)
      must("us", "DROP " .. name)
    end
    regions.set_links("up", "eu")
    for _, name in ipairs(names) do
      wait_for("us", "DESCRIBE " .. name, "ResourceNotFoundException")
      wait_for("eu", ('GET %s {"P":"first"}'):format(name), '{"P":"first"}')
    end
  end)

  it("a region that was removed by force cannot make the other leave and drop the table", function()
    share "Shared"
    local source = must("us", 'REGION SYNC Shared {"from":"eu","to":"us"}'):match '"incarnation":(%d+)'
    local own = must("eu", 'REGION SYNC Shared {"from":"us","to":"eu"}'):match '"incarnation":(%d+)'
    expect(0, "OK", "us", "remove", "Shared", "eu", "--force")
    says(ask("us", 'REGION LEAVE Shared {"from":"eu","to":"us","source":%s,"incarnation":%s,"token":1,"drop":true}',
      source, own), "Shared in us does not count eu among its regions")
    must("us", 'PUT Shared {"P":"second"}')
  end)

  it("a request to join or leave is refused without a token or an incarnation", function()
    share "Named"
    local source = must("us", 'REGION SYNC Named {"from":"eu","to":"us"}'):match '"incarnation":(%d+)'
    local own = must("eu", 'REGION SYNC Named {"from":"us","to":"eu"}'):match '"incarnation":(%d+)'
    local view = ('"keys":"P:S","state":"active","founder":%s,"incarnation":%s,"incarnations":'):format(own, own)
      .. ('[{"id":%s,"region":"eu","partitions":4,"state":"active"}]'):format(own)
    for _, word in ipairs { "JOIN", "LEAVE" } do
      for _, half in ipairs { '"token":1', view } do
        says(ask("us", 'REGION %s Named {"from":"eu","to":"us","source":%s,%s,"drop":true}', word, source, half),
          "the request of eu has no token or no incarnation: upgrade that region to 0.7.0 first")
      end
    end
    must("us", 'PUT Named {"P":"second"}')
    wait_for("eu", 'GET Named {"P":"second"}', "second")
    says(must("us", 'REGION HELLO {"from":"eu","to":"us"}'), ('"release":"%s"'):format(require("perilune").version))
  end)

  it("regions that have removed each other by force report the split, until one rejoins", function()
    must("eu", "CREATE Mutual " .. IN_BOTH)
    must("us", "CREATE Mutual " .. IN_BOTH)
    wait_for("eu", "REGION LIST Mutual", '"region":"us","state":"active"')
    expect(0, "OK", "us", "pause", "eu")
    expect(0, "OK", "us", "remove", "Mutual", "eu", "--force")
    expect(0, "OK", "eu", "remove", "Mutual", "us", "--force")
    expect(0, "OK", "us", "resume", "eu")
    must("us", 'PUT Mutual {"P":"kept"}')
    for _, name in ipairs { "us", "eu" } do wait_for(name, "REGION LIST Mutual", "have removed each other") end
    expect(0, "OK", "eu", "remove", "Mutual", "eu")
    wait_for("eu", "REGION REJOIN Mutual DISCARD", "OK")
    wait_for("eu", 'GET Mutual {"P":"kept"}', '{"P":"kept"}')
  end)

  it("a restart without the other region, or without a link to it, shows no small lag", function()
    local function lag_ms(said) return tonumber(said:match '"eu":{"state":"active","lag_ms":(%d+)') end
    server.execute "sleep 0.3"
    cluster.stop "us"
    local alone = assert(server.start(folder .. "/alone.log", "--data", folder .. "/us", "--region", "us",
      "--scripts", folder .. "/us.tables"))
    local list = server.run("region", "list", "Things", "--connect", alone.address)
    local stats, log = alone:shell("-c", "STATS Things"), alone:read_log()
    assert.are.equal(0, alone:stop())
    says(log, "Things: nothing is replicated with eu: restart this server with it in --regions")
    says(list, "lag unknown")
    assert.is_true(lag_ms(stats) >= 300, stats)

    regions.set_links("cut", "us")
    assert(regions.start_node "us")
    expect(0, "missing for at least", "us", "list", "Things")
    assert.is_nil(must("us", "REGION LIST Things"):find "lag_ms")
    assert.is_true(lag_ms(must("us", "STATS Things")) >= 300)
    regions.set_links("up", "us")
    wait_for("us", "REGION LIST Things", '"lag_ms":0')
  end)

  it("a directory from before a rejoin is detached with a reason, and can rejoin #long", function()
    cluster.stop "eu"
    server.execute(("cp -a %s/eu %s/old"):format(folder, folder))
    assert(regions.start_node "eu")
    wait_for("eu", "REGION LIST Things", '"lag_ms":0')
    expect(1, "first run perilune region remove Things eu here, with --force", "eu", "rejoin", "Things", "--discard")
    expect(0, "OK", "eu", "remove", "Things", "eu")
    expect(0, "OK", "eu", "rejoin", "Things", "--discard")
    wait_for("eu", 'PUT Things {"P":"second"}', "OK")
    expect(0, "us has all", "eu", "wait", "Things")
    assert.is_nil(nodes.eu:read_log():find "a global table is detached: Things")
    cluster.stop "eu"
    server.execute(("rm -r %s/eu && mv %s/old %s/eu"):format(folder, folder, folder))
    assert(regions.start_node "eu")
    cluster.wait_for("eu", "a global table is detached: Things")
    wait_for("eu", "REGION LIST Things", "this region was removed: perilune region rejoin Things --discard")
    wait_for("us", "REGION LIST Things", "run perilune region remove Things eu --force here, then rejoin there")
    expect(1, "remove Things eu --force in another region", "eu", "rejoin", "Things", "--discard")
    expect(0, "OK", "us", "remove", "Things", "eu", "--force")
    expect(0, "OK", "eu", "rejoin", "Things", "--discard")
    wait_for("eu", 'GET Things {"P":"second"}', '{"P":"second"}')
  end)

  it("a rebuilt region is not kept while another has the table, or may have it", function()
    cluster.stop "eu"
    server.remove(folder .. "/eu")
    assert(regions.start_node "eu")
    must("eu", "CREATE Things " .. IN_BOTH)
    wait_for("eu", "REGION KEEP Things", "Things is active in us, so keeping it here would split it")
    expect(1, "rejoin Things --discard. To split it, add --force", "eu", "keep", "Things")
    expect(0, "OK", "eu", "pause", "us")
    expect(1, "us does not answer", "eu", "keep", "Things")
    expect(0, "OK", "eu", "resume", "us")
    says(ask("eu", "REGION KEEP Things PLEASE"), "expected FORCE")
    wait_for("us", "REGION ADD Things eu", "run perilune region remove Things eu --force here")
    expect(0, "OK", "us", "remove", "Things", "eu", "--force")
    wait_for("eu", 'GET Things {"P":"first"}', '{"P":"first"}')
  end)
end)

-- It passes requests on to a region, and damages the replies in the way that the file names.
-- HELLO has its own connection, so each is served by its own process.
local DAMAGING = [[
if os.fork():
    continue
import re, threading
region = socket.create_connection(("127.0.0.1", %s))
def pass_requests():
    for line in requests:
        region.sendall(line)
    region.shutdown(socket.SHUT_RDWR)
def shorten_rows(line): # the page still takes all of the attachment
    json, _, attachment = line[:-1].partition(b"\t")
    last = 0
    while last + attachment[last] - 31 < len(attachment):
        last += attachment[last] - 31
    shorter = bytes([attachment[last] - 1]) + attachment[last + 1:-1] if attachment[last] > 32 else b""
    json = re.sub(rb'(?<="attached":)[1-9]\d*', lambda m: str(int(m[0]) - 1).encode(), json, 1)
    return json + b"\t" + attachment[:last] + shorter + b"\n"
threading.Thread(target=pass_requests, daemon=True).start()
for line in region.makefile("rb"):
    damage = open("%s").read()
    if re.search(rb'"attached":[1-9]', line):
        line = {"syntax": line.replace(b'"pages":[', b'"pages":'), "position": line.replace(b'"to":', b'"from":'),
                "row": shorten_rows(line),
                "key": line.replace(b"second", b"dnoces"),
                "none": line}.get(damage, line.replace(b'"to":', b'"from":'))
    replies.write(line.replace(b'"partitions":16', b'"partitions":3') if damage == "list" else line)
break]]

describe("malformed input from another region", function()
  setup(function()
    folder, nodes = regions.open { us = { "--partitions", "16" }, eu = { "--partitions", "16" } }
    regions.start()
    share "Things"
  end)
  teardown(regions.close)

  it("is refused in a request, and changes nothing", function()
    local before = must("eu", "DESCRIBE Things")
    local view = '"keys":"P:S","state":"active","incarnation":1,"founder":1,"incarnations":'
    for request, sentence in pairs {
      ['SYNC Things {"from":"us","to":"eu"'] = "ERR ",
      ['SYNC Things {"from":"mars","to":"eu"}'] = "there is no region mars",
      ['KNOW Things {"from":"us","to":"eu",' .. view .. "[]}"] = "is malformed",
      ['JOIN New {"from":"us","to":"eu",' .. view .. '[{"id":1,"region":"us","partitions":3,"state":"active"}]}'] =
        "is malformed",
      ['JOIN New {"from":"us","to":"eu","definition":"{","token":1,' .. view ..
        '[{"id":1,"region":"us","partitions":4,"state":"active"}]}'] = "ERR ",
      ['LEAVE Things {"from":"us","to":"eu","source":"all"}'] = "was dropped or replaced",
    } do
      says(ask("eu", "REGION %s", request), sentence)
    end
    assert.are.equal(before, must("eu", "DESCRIBE Things"))
    says(ask("eu", "DESCRIBE New"), "ResourceNotFoundException")
  end)

  it("is reported in a reply, and stores nothing #long", function()
    local address, pipe = stand_in(DAMAGING:format(nodes.us.address:match "%d+$", folder .. "/damage"), 2)
    write_file("damage", "syntax")
    regions.set_links("cut", "eu", "us", true)
    regions.redirect("us", address)
    regions.set_links("up", "eu", "us", true)
    finally(function()
      regions.set_links("cut", "eu")
      pipe:close()
    end)
    must("us", 'PUT Things {"P":"second"}')
    for _, case in ipairs {
      { "syntax", "a reply is malformed" },
      { "position", "a page is malformed" },
      { "row", "a row cannot be read" },
      { "key", "a key is outside the arc" },
      { "list", "what us says about Things is malformed" },
    } do
      write_file("damage", case[1])
      wait_for("eu", "REGION LIST", case[2])
      cluster.wait_for("eu", case[2])
      says(must("eu", "COUNT Things"), '"count":1')
    end
    write_file("damage", "none")
    wait_for("eu", 'GET Things {"P":"second"}', '{"P":"second"}')
    says(must("eu", "COUNT Things"), '"count":2')
  end)
end)
