--- The definition of a text index, the options of its searches, its memory, and migrations.
local line_client = require "line_client"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"
local workbench = require "workbench"

local BY_TEXT = { text = { Title = 3, Body = 1 }, language = "english", partition_key = "Org:S",
  filters = { "State:S", "Year:N" } }

local function open_tickets()
  local db = scratch.open { memory = true }
  assert(db:create_table { table = "Tickets", partition_key = "Org:S", sort_key = "Id:N",
    indexes = { ByText = BY_TEXT } })
  for id = 1, 5 do
    assert(db:put("Tickets", { Org = "a", Id = id, State = "open", Year = 2027, Body = "My printer jams" }))
  end
  return db
end

local function serve(...)
  local bench = workbench.open(...)
  return bench, line_client.connect(bench.server.address)
end

describe("a text index #direct", function()
  after_each(scratch.clean)

  it("is described as it was defined, and is active at once", function()
    local described = open_tickets():describe "Tickets"
    scratch.same(BY_TEXT, described.indexes.ByText)
    assert.equal("active", described.index_state.ByText.state)
  end)

  it("refuses a wrong definition, and names the field", function()
    local db, many, six = scratch.open { memory = true }, {}, {}
    for i = 1, 17 do many[i] = "A" .. i end
    for i = 1, 6 do six["By" .. i] = { text = { "A" } } end
    local function refusal(indexes)
      return select(2, db:create_table { table = "Tries", partition_key = "Id:N", indexes = indexes })
    end
    for sentence, index in pairs {
      ["indexes.Any.text: expected a list of attributes"] = { language = "english" },
      ["indexes.Any.text: expected at most 16"] = { text = many },
      ["indexes.Any.text.A: expected"] = { text = { A = 101 } },
      ['without a type (or a weight, if that is its name), found "A:S"'] = { text = { "A:S" } },
      ['found "A, B"'] = { text = { "A, B" } },
      ["twice"] = { text = { "A", "A" } },
      ["indexes.Any.language: expected one of arabic"] = { text = { "A" }, language = "klingon" },
      ["project"] = { text = { "A" }, project = "all" },
      ["it can have only one"] = { text = { "A" }, filters = { "Id:S" } },
    } do
      assert.matches(sentence, refusal { Any = index }, 1, true)
    end
    assert.matches("at most 5 text indexes", refusal(six))
  end)

  it("is not loaded if it names an attribute that is one slip from a declared one", function()
    local db = scratch.open { memory = true }
    local function define(text)
      return db:define { table = "Books", partition_key = "Id:N", attributes = { Title = "S" },
        indexes = { Any = { text = text } } }
    end
    assert.matches("indexes.Any.text names Titel, but the table has Title", select(2, define { "Titel" }), 1, true)
    assert(define { "Title", "Titles" })
  end)

  it("returns snippets, and a cursor that does not depend on the order of the condition", function()
    local db = open_tickets()
    local hits, cursor = db:search("Tickets/ByText", "printers", { limit = 4, project = { "Id" }, snippets = { "Body" },
      where = { Org = "a", State = "open", Year = 2027 } })
    scratch.same({ Id = 1 }, hits[1].item)
    scratch.same({ Body = { { text = "My " }, { text = "printer", match = true }, { text = " jams" } } },
      hits[1].snippets)
    for _, where in ipairs { 'Year = 2027 AND Org = "a" AND State = "open"',
      'State = "open" AND (Year = 2027 AND Org = "a")' } do
      local rest, next_cursor = db:search("Tickets/ByText", "printers", { where = where, after = cursor })
      assert.same({ 1, 5 }, { #rest, rest[1].item.Id })
      assert.is_nil(next_cursor)
    end
    scratch.invalid("the cursor belongs to another search, or the index has changed: begin with the first page",
      db:search("Tickets/ByText", "printers", { where = { Org = "b", State = "open", Year = 2027 }, after = cursor }))
    scratch.invalid("the cursor is damaged: pass it on as the page before has returned it",
      db:search("Tickets/ByText", "printers", { where = { Org = "a" }, after = cursor:sub(5) }))
  end)

  it("follows the path of a nested attribute, unless an attribute has that very name", function()
    local db = scratch.open { memory = true }
    assert(db:create_table { table = "Books", partition_key = "Id:N",
      indexes = { ByText = { text = { "Author.Name", "Parts[1].Tags" } } } })
    local function found(text)
      local ids = {}
      for i, hit in ipairs(assert(db:search("Books/ByText", text))) do ids[i] = hit.item.Id end
      return ids
    end
    assert(db:put("Books", { Id = 1, Author = { Name = "Morgan" }, Parts = { { Tags = "no" }, { Tags = { "sea" } } } }))
    assert(db:put("Books", { Id = 2, ["Author.Name"] = "Morgan", Author = "Lee", Parts = { "sea" } }))
    assert.same({ { 2, 1 }, { 1 }, {} }, { found "morgan", found "sea", found "no lee" })
    assert(db:put("Books", { Id = 1, Author = { Name = "Lee" } }))
    scratch.same({ ["Author.Name"] = { { text = "Lee", match = true } } },
      db:search("Books/ByText", "lee", { snippets = { "Author.Name" } })[1].snippets)
  end)

  it("gives the columns of an import their types and names, and an export keeps other types", function()
    local bench, client = serve()
    finally(function() bench:close() end)
    client:ask('CREATE Goods {"partition_key":"Id:S","indexes":{"ByText":%s}}',
      '{"text":["Code"],"partition_key":"Shop:S","filters":["Size:S"]}')
    bench:write("in.csv", "Id,SHOP,size,code\na,17,42,4711\n")
    bench:run "perilune import $AT Goods in.csv"
    assert.equal('END {"count":1}', client:ask 'SEARCH Goods/ByText "4711" WHERE Shop = "17" AND Size = "42"')
    client:ask 'PUT Goods {"Id":"a","Shop":17,"Code":4711}'
    bench:run "perilune export $AT Goods out.csv && perilune import $AT Goods out.csv"
    assert.equal('{"Code":4711,"Id":"a","Shop":17}', bench:items "Goods")
  end)

  it("takes any bytes as a text, and explains other mistakes", function()
    local db, own = open_tickets(), { where = { Org = "a" } }
    assert.equal(5, #db:search("Tickets/ByText", "\xff\0jams\xc3", own))
    scratch.invalid("The table does not have the specified index: ByText (it is not a vector index)",
      db:search("Tickets/ByText", { 1 }, own))
    scratch.invalid("ByText is a text index, which only a search can read", db:scan_page "Tickets/ByText")
    scratch.invalid("there are no snippets of State, because it is not in the text of index ByText",
      db:search("Tickets/ByText", "x", { where = own.where, snippets = { "State" } }))
    assert.matches("needs the condition Org = value", select(2, db:search("Tickets/ByText", "x")), 1, true)
    scratch.invalid("a search cannot test Id: add it to the filters of index ByText",
      db:search("Tickets/ByText", "x", { where = { Org = "a", Id = 1 } }))
    assert.error_matches(function() db:search("Tickets/ByText", "x", { match = true }) end, "expected one of any, all")
  end)

  it("leaves the names of its clauses to the attributes of other commands", function()
    local bench, client = serve()
    finally(function() bench:close() end)
    client:ask 'CREATE Notes {"partition_key":"Id:N","indexes":{"ByText":{"text":["A b","C"]}}}'
    assert.equal("OK", client:ask 'UPDATE Notes {"Id":1} SET SNIPPETS = 1, C = "x" IF attribute_not_exists(SNIPPETS)')
    local _, rows = client:send 'SEARCH Notes/ByText "x" SELECT Id SNIPPETS "A b",C MATCH ALL':reply()
    assert.matches('"item":{"Id":1},"snippets":{"A b":[],"C":[{"match":true,"text":"x"}]}}', rows[1], 1, true)
    assert.matches("only with a text", client:ask "SEARCH Notes/ByText [1] MATCH ALL")
  end)

  it("drops the tenants that were searched least recently, and refuses what cannot fit", function()
    local bench, client = serve("--text-memory-mb", "1")
    finally(function() bench:close() end)
    client:ask 'CREATE Notes {"partition_key":"Org:N","indexes":{"Own":{"text":["Body"],"partition_key":"Org:N"}}}'
    for org = 1, 60 do
      local words = {}
      for i = 1, 1000 do words[i] = ("w%dx%d"):format(org, i) end
      assert.equal("OK", client:ask('PUT Notes {"Org":%d,"Body":"%s"}', org, table.concat(words, " ")))
    end
    local function search_each()
      for org = 1, 60 do
        assert.equal('END {"count":1}', client:ask('SEARCH Notes/Own "w%dx7" WHERE Org = %d', org, org))
        assert.is_true(tonumber(client:ask "STATS":match '"text_bytes":(%d+)') <= 1 << 20)
      end
    end
    search_each()

    client:ask 'ALTER Notes {"indexes":{"All":{"text":["Body"]}}}'
    assert.matches("^ERR LimitExceededException .*%-%-text%-memory%-mb", client:ask 'SEARCH Notes/All "w1x7"')
    assert.matches('"name":"All".*"unsearchable".*%-%-text%-memory%-mb.*cannot be searched', bench:ask "PROBLEMS")
    search_each()
    for org = 2, 60 do assert.equal("OK", client:ask('DEL Notes {"Org":%d}', org)) end
    for _ in polling() do
      if client:ask 'SEARCH Notes/All "w1x7"' == 'END {"count":1}' then break end
    end
    assert.not_matches("unsearchable", bench:ask "PROBLEMS")
    client:ask "DROP Notes"
    for _ in polling() do
      if client:ask "STATS":find '"text_bytes":0,' then break end
    end
  end)

  it("is loaded without a search, and any number of searches can wait for that", function()
    local bench, client = serve()
    finally(function() bench:close() end)
    client:ask 'CREATE Notes {"partition_key":"Id:N"}'
    for id = 1, 200 do client:ask('PUT Notes {"Id":%d,"Body":"w%d %s"}', id, id, ("filler "):rep(2000)) end
    client:ask 'ALTER Notes {"indexes":{"ByText":{"text":["Body"]}}}'
    for _ in polling() do
      if tonumber(client:ask "STATS":match '"text_bytes":(%d+)') > 5000 then break end
    end
    client:ask 'ALTER Notes {"indexes":{"ByText":{"text":{"Body":2}}}}'
    for id = 1, 100 do client:send('#%d SEARCH Notes/ByText "w%d " SELECT Id', id, id) end
    for _ = 1, 200 do
      local tag, rest = client:reply():match "^#(%d+) (.*)"
      assert.is_true(rest == 'END {"count":1}' or rest:match '"Id":(%d+)' == tag, rest)
    end
  end)

  it("does not count the wait for its load against the time limit of a procedure", function()
    local bench, client = serve("--trigger-time-ms", "500")
    finally(function() bench:close() end)
    client:ask 'CREATE Notes {"partition_key":"Id:N"}'
    for id = 1, 16 do client:ask('PUT Notes {"Id":%d,"Body":"w%d %s"}', id, id, ("été "):rep(60000)) end
    for i = 1, 5 do client:ask('ALTER Notes {"indexes":{"By%d":{"text":["Body"]}}}', i) end
    for _ in polling() do
      local reply = client:ask [[EVAL "local n = #db:search('Notes/By5', 'w7 ') for _ = 1, 1e5 do end return n"]]
      if reply == "OK 1" then break end
      assert.matches("is still being loaded", reply)
    end
    assert.matches("ran longer than 500 ms", client:ask [[EVAL "while true do db:search('Notes/By5', 'x') end"]])
  end)

  it("can be searched through a cache, and only with the right to read its table", function()
    local folder = scratch.directory()
    local file = assert(io.open(folder .. "/keys", "w"))
    file:write "root the-long-secret-of-root admin=*\nother the-long-secret-of-other read=Other\n"
    file:close()
    server.execute("chmod 600 " .. folder .. "/keys")
    local origin = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--http", "127.0.0.1:0",
      "--keys-file", folder .. "/keys"))
    local cache = assert(server.start_cache(folder .. "/cache.log", origin,
      "--access-keys", "root:the-long-secret-of-root"))
    finally(function() cache:stop() origin:stop() end)
    local function ask(node, id, request)
      return (server.execute(
        ("PERILUNE_ACCESS_KEYS=%s:the-long-secret-of-%s %s shell --connect %s --user %s -c %s 2>&1")
        :format(id, id, server.quote(server.program), node.address, id, server.quote(request))))
    end
    ask(origin, "root", 'CREATE Notes {"partition_key":"Id:N","indexes":{"ByText":{"text":["Body"]}}}')
    for _, body in ipairs { "green tea", "black tea" } do
      ask(cache, "root", ('PUT Notes {"Id":1,"Body":"%s"}'):format(body))
      assert.matches(body, ask(cache, "root", 'GET Notes {"Id":1}'))
      assert.matches(body, ask(cache, "root", 'SEARCH Notes/ByText "tea" MATCH ALL SNIPPETS Body'))
    end
    assert.matches("AccessDeniedException", ask(origin, "other", 'SEARCH Notes/ByText "tea"'))
  end)

  describe("during a migration", function()
    local MODULE = [[return { table = "Notes", partition_key = "Id:N",
      indexes = { ByText = { text = { "Body" } } }, migrations = { %s },
      procedures = { find = function(db, args)
        local hits, cursor = db:search("Notes/ByText", "tea", args)
        return { hits = hits, cursor = cursor }
      end } }]]

    local MIGRATION = [[{ name = "one", run = function(old)
      local item = perilune.copy(old)
      assert(item.Id %% 20 ~= 19, "it stops here")
      %s
      return item
    end }]]

    -- The migration stays unfinished, because it fails for some items that are no hits.
    local function migrating(statement)
      local scripts = scratch.scripts { ["notes.lua"] = MODULE:format "" }
      local db = scratch.open { scripts = scripts }
      for id = 1, 300 do assert(db:put("Notes", { Id = id, Body = "green tea" .. (" leaf"):rep(id % 5) })) end
      local before = assert(db:call("find", { limit = 3 }))
      scratch.write_scripts(scripts, { ["notes.lua"] =
        MODULE:format(MIGRATION:format(statement)) })
      assert(db:reload())
      return db, before
    end

    it("gives a procedure the migrated items, with the same scores and pages", function()
      local db, before = migrating "item.Seen = true"
      for _, hit in ipairs(before.hits) do hit.item.Seen = true end
      scratch.same(before, assert(db:call("find", { limit = 3 })))
      assert.equal(20, assert(db:call("find", { after = before.cursor })).hits[1].item.Id)
      assert.are_not.equal("finished", db:describe "Notes".migration_state.one.state)
    end)

    it("lets a procedure wait if the texts change, unless its search is unvalidated", function()
      local db = migrating 'item.Body = "black " .. item.Body'
      assert.equal("RequestLimitExceeded", (select(3, db:call("find", { limit = 3 }))))
      assert.matches("^black ", assert(db:call("find", { unvalidated = true })).hits[1].item.Body)
    end)
  end)
end)
