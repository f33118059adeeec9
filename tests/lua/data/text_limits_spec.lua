--- Text indexes at their limits: of memory, throughput, time, threads and the disk.
local line_client = require "line_client"
local mount = require "mount"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"
local store = require "store"
local workbench = require "workbench"

local CREATE_TENANTS = 'CREATE Notes {"partition_key":"Org:N","sort_key":"Id:N",' ..
  '"indexes":{"Own":{"text":["Body"],"partition_key":"Org:N"}}}'
local WARNING = "text indexes are short of memory"

--- A text with `count` words that no other `name` has.
local function words_of(name, count)
  local words = {}
  for i = 1, count do words[i] = ("w%sx%d"):format(name, i) end
  return table.concat(words, " ")
end

describe("a text index #direct", function()
  local bench, client, disk

  local function serve(...)
    bench = workbench.open(...)
    client = line_client.connect(bench.server.address)
  end

  after_each(function()
    if bench then bench:close() end
    if disk then disk:remove() end
    bench, disk = nil, nil
    scratch.clean()
  end)

  it("names the range of a search's limit", function()
    serve()
    client:ask(CREATE_TENANTS)
    for _, limit in ipairs { "0", "101", "9999999999" } do
      assert.matches("between 1 and 100%f[%D]", client:ask('SEARCH Notes/Own "x" WHERE Org = 1 LIMIT %s', limit))
      assert.matches(" 1 %a+ 100%f[%D]",
        client:ask([[EVAL "assert(db:search('Notes/Own', 'x', { where = { Org = 1 }, limit = %s }))"]], limit))
    end
  end)

  it("stems Turkish capitals, in its texts, queries and snippets", function()
    local db = scratch.open { memory = true }
    assert(db:create_table { table = "Notes", partition_key = "Id:N",
      indexes = { ByText = { text = { "Body" }, language = "turkish" } } })
    assert(db:put("Notes", { Id = 1, Body = "KİTAPLARI" }))
    for _, text in ipairs { "kitap ", "KİTABI " } do
      local hits = assert(db:search("Notes/ByText", text, { snippets = { "Body" } }))
      scratch.same({ Body = { { text = "KİTAPLARI", match = true } } }, hits[1].snippets)
    end
  end)

  it("charges a search to the throughput of its table", function()
    serve("--provisioned-throughput", "enforced")
    client:ask 'CREATE Notes {"partition_key":"Id:N","throughput":{"read":1,"write":1000}}'
    client:ask 'ALTER Notes {"indexes":{"ByText":{"text":["Body"]}}}'
    assert.equal("OK", client:ask('PUT Notes {"Id":1,"Body":"tea","Pad":"%s"}', ("x"):rep(399000)))
    local admitted = 0
    while admitted < 100 and client:ask 'SEARCH Notes/ByText "tea" SELECT Id' == 'END {"count":1}' do
      admitted = admitted + 1
    end
    assert.equal(7, admitted) -- each costs 49 of the 300 units that the table begins with
    assert.matches("^ERR ProvisionedThroughputExceeded", client:ask 'SEARCH Notes/ByText "tea"')
  end)

  it("warns of its memory only if evicting idle tenants is not enough", function()
    serve("--text-memory-mb", "1")
    client:ask(CREATE_TENANTS)
    local function needed()
      local stats = client:ask "STATS"
      return stats:match '"text_bytes":(%d+)' - stats:match '"text_evictable_bytes":(%d+)'
    end
    local function add(org, id)
      assert.equal("OK", client:ask('PUT Notes {"Org":%d,"Id":%d,"Body":"%s"}', org, id, words_of(id, 400)))
      assert.equal('END {"count":1}', client:ask('SEARCH Notes/Own "w%dx7" WHERE Org = %d SELECT Id', id, org))
    end
    for org = 1, 60 do add(org, 1) end
    assert.is_true(store.stat(client, "text_bytes") > 0.8 * (1 << 20))
    assert.equal(0, needed())
    os.execute "sleep 0.3"
    assert.is_nil(bench.server:read_log():find(WARNING))

    for id = 2, 100 do
      if needed() > 0.81 * (1 << 20) then break end
      add(1, id)
    end
    for _ in polling() do
      if bench.server:read_log():find(WARNING) then break end
    end
    client:ask "DROP Notes"
    for _ in polling() do
      if client:ask "STATS":find '"text_bytes":0,"text_evictable_bytes":0,' then break end
    end
  end)

  it("never fails while its live texts fit, whichever index has the replaced ones", function()
    serve("--text-memory-mb", "1", "--sync", "never")
    for _, name in ipairs { "Edited", "Growing" } do
      client:ask('CREATE %s {"partition_key":"Id:N","indexes":{"ByText":{"text":["Body"]}}}', name)
    end
    local function put(name, id, round)
      local word = ("%dr%d"):format(id, round)
      assert.equal("OK", client:ask('PUT %s {"Id":%d,"Body":"%s"}', name, id, words_of(word, 200)))
      assert.equal('END {"count":1}', client:ask('SEARCH %s/ByText "w%sx7 " SELECT Id', name, word))
    end
    local count = 0
    while store.stat(client, "text_bytes") < 0.55 * (1 << 20) do
      count = count + 1
      put("Edited", count, 1)
    end
    for id = 1, count * 2 // 5 do put("Edited", id, 2) end
    for id = 1, count * 2 // 5 do put("Growing", id, 1) end
    for id = 1, count do put("Edited", id, 3) end
    assert.is_nil(bench.server:read_log():find "cannot be searched")
  end)

  it("is searched beside writes, loads, compactions, evictions and drops #threads", function()
    local ORGS, ROUNDS = 24, tonumber(os.getenv "PL_ROUNDS") or 6
    serve("--text-memory-mb", "1")
    local writer, searchers = line_client.connect(bench.server.address), {}
    for i = 1, 4 do searchers[i] = line_client.connect(bench.server.address) end
    client:ask(CREATE_TENANTS)
    local function send_puts(id, round)
      for org = 1, ORGS do
        writer:send('PUT Notes {"Org":%d,"Id":%d,"Title":"round%d","Body":"org%d %s"}', org, id, round, org,
          words_of(round, 300))
      end
    end
    local function expect_puts()
      for _ = 1, ORGS do assert.equal("OK", (writer:reply())) end
    end
    send_puts(1, 0)
    expect_puts()
    for round = 1, ROUNDS do
      assert.matches("^OK", client:ask('ALTER Notes {"indexes":{"All":{"text":{"Title":%d}}}}', round))
      client:ask 'CREATE Brief {"partition_key":"Id:N","indexes":{"ByText":{"text":["Body"]}}}'
      client:ask 'PUT Brief {"Id":1,"Body":"tea"}'
      send_puts(2, round)
      for _, searcher in ipairs(searchers) do
        for org = 1, ORGS do
          searcher:send('SEARCH Notes/Own "org%d w0x7" WHERE Org = %d MATCH ALL SELECT Org', org, org)
          searcher:send 'SEARCH Notes/All "round0 " LIMIT 100 SELECT Org'
          searcher:send 'SEARCH Brief/ByText "tea"'
        end
      end
      assert.matches("^OK", client:ask "DROP Brief")
      for _, searcher in ipairs(searchers) do
        for org = 1, ORGS do
          local last, rows = searcher:reply()
          assert.same({ 'END {"count":1}', tostring(org) }, { last, (rows[1] or ""):match '"Org":(%d+)' })
          assert.equal(('END {"count":%d}'):format(ORGS), (searcher:reply()))
          last = searcher:reply()
          assert(last == 'END {"count":1}' or last:find "ResourceNotFound" or last:find "has changed", last)
        end
      end
      expect_puts()
      assert.equal(('END {"count":%d}'):format(ORGS), client:ask('SEARCH Notes/All "round%d " LIMIT 100', round))
    end
  end)

  it("fails a search whose load outlasts the deadline, and then goes on loading #long", function()
    serve()
    client:ask 'CREATE Notes {"partition_key":"Id:N"}'
    for id = 1, 60 do client:ask('PUT Notes {"Id":%d,"Body":"w%d %s"}', id, id, ("été "):rep(60000)) end
    client:ask 'ALTER Notes {"indexes":{"ByText":{"text":["Body"]}}}'
    client:send '#1 SEARCH Notes/ByText "w7 " SELECT Id\n#2 GET Notes {"Id":7} SELECT Id'
    assert.equal('#2 OK {"Id":7}', (client:reply()))
    server.execute(("kill -STOP %s; sleep 10.1; kill -CONT %s"):format(bench.server.pid, bench.server.pid))
    assert.matches("^#1 ERR RequestLimitExceeded .*is still being loaded", (client:reply()))
    for _ in polling() do
      if client:ask 'SEARCH Notes/ByText "w7 " SELECT Id' == 'END {"count":1}' then break end
    end
  end)

  it("is loaded and follows deletes on a full disk, and never has a refused write #long", function()
    local why
    disk, why = mount.new("tmpfs", 150)
    if not disk then pending(why) end
    local running = assert(disk:serve())
    finally(function() running:stop() end)
    client = line_client.connect(running.address)
    client:ask 'CREATE Notes {"partition_key":"Id:N","indexes":{"ByText":{"text":["Body"]}}}'
    local function put(id) return client:ask('PUT Notes {"Id":%d,"Body":"w%d %s"}', id, id, ("x "):rep(15000)) end
    local function count(id) return client:ask('SEARCH Notes/ByText "w%d "', id):match '^END {"count":(%d+)}' end
    for id = 1, 3 do assert.equal("OK", put(id)) end
    disk:fill()
    local refused = 4
    for _ in polling() do
      if put(refused):find "^ERR StorageFull" then break end
      refused = refused + 1
    end
    assert.equal("OK", client:ask 'DEL Notes {"Id":1}')
    for _ = 1, 2 do
      assert.same({ "0", "1", "0" }, { count(1), count(refused - 1), count(refused) })
      assert.equal(0, running:stop())
      running = assert(disk:serve())
      client = line_client.connect(running.address)
    end
  end)
end)
