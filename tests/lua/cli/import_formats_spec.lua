--- `perilune import` of files that other programs write. Each file is imported without --format.
local workbench = require "workbench"

describe("perilune import", function()
  local at
  setup(function() at = workbench.open() end)
  teardown(function() at:close() end)
  before_each(function() at:ask 'CREATE Birds {"partition_key":"Id:S"}' end)
  after_each(function() at:ask "DROP Birds" end)

  local IMPORT = "perilune import $AT Birds in "
  local A, B = '{"Id":"a","V":1.5}', '{"Id":"b"}'
  local BOTH = A .. "\n" .. B

  --- Write the input. <a> and <b> stand for the two items in plain JSON, <A> and <B> in typed JSON.
  local function write(text, name)
    at:write(name or "in",
      (text:gsub("<(%a)>", { a = A, b = B, A = '{"Id":{"S":"a"},"V":{"N":"1.5"}}', B = '{"Id":{"S":"b"}}' })))
  end

  --- A case has the file, and optionally `items`, what the import `says`, its exit `code`, a `flag` that it must
  -- ask for, and other `flags`.
  local function reads(cases)
    for what, case in pairs(cases) do
      it("reads " .. what, function()
        write(case[1])
        if case.flag then
          at:fails(IMPORT, case.flag:match "%S+")
          assert.are.equal("", at:items "Birds")
        end
        at:expect(case.code or 0, (case.through and case.through .. " <in | perilune import $AT Birds " or IMPORT) ..
          (case.flag or case.flags or ""), case.says)
        assert.are.equal(case.items or BOTH, at:items "Birds")
      end)
    end
  end

  local MODEL = [[{"ModelName":"m","DataModel":[{"TableName":"Trees","TableData":[{"Id":{"S":"oak"}}]},
    {"TableData":[<A>],"TableName":"%s","TableFacets":[{"FacetName":"f","TableData":[<B>]},{}]}]}]]

  reads {
    ["an array"] = { "[<a>,<b>]" },
    ["an empty array"] = { " [\n]", items = "" },
    ["an indented array in UTF-16 with CR LF"] = { "[<A>,<B>]",
      through = [[(jq . | sed 's/$/\r/' | iconv -t UTF-16 | gzip)]], flags = "--encoding UTF-16" },
    ["pretty-printed objects"] = { "<a><b>", through = "jq ." },
    ["objects without a separator"] = { "<a><b>" },
    ["typed lines"] = { '{"Item":<A>}\n<B>' },
    ["pages of a Scan"] = { '{"Count":1,"Items":[<A>],"LastEvaluatedKey":<B>}\n{"Items":[]}\n{"Items":[<B>]}' },
    ["an incomplete Query"] = { '{"Items":[<a>,<b>],"LastEvaluatedKey":<b>}', says = "may have more items", code = 3 },
    ["an array beside other members"] = { '{"total":2,"tags":["]"],"data":[<a>,<b>]}', says = "skipped tags" },
    ["an item that has a list named Items"] = { '{"Items":[<b>],"Id":"a"}',
      items = '{"Id":"a","Items":[{"Id":"b"}]}' },
    ["a batch with a deletion"] = { [[{"Old":[{"PutRequest":{"Item":<A>}},{"PutRequest":{"Item":<B>}},
      {"DeleteRequest":{"Key":<B>}}]}]], items = A, says = "and deleted 1" },
    ["its own table of a batch"] = { [[{"RequestItems":{"Trees":[{"PutRequest":{"Item":<B>}}],
      "birds":[{"PutRequest":{"Item":<A>}}]},"ReturnConsumedCapacity":"NONE"}]], items = A, says = "skipped Trees" },
    ["a Workbench model"] = { MODEL:format "Birds", says = "skipped Trees" },
    ["the chosen table of a model"] = { MODEL:format "Owls", flag = "--source Owls" },
    ["mongoexport"] = { '{"Id":{"$oid":"0a"},"V":[{"$date":{"$numberLong":"-1"}},{"$date":86400000},' ..
      '{"$date":"2026-01-02T00:00:00Z"},{"$numberLong":"9007199254740993"},{"$numberDouble":"NaN"},' ..
      '{"$binary":{"base64":"AQ==","subType":"00"}},{"$set":[1]}]}',
      items = '{"Id":"0a","V":["1969-12-31T23:59:59.999Z","1970-01-02T00:00:00Z","2026-01-02T00:00:00Z",' ..
        '9007199254740993,{"$map":{"$numberDouble":"NaN"}},{"$binary":"AQ=="},{"$set":[1]}]}' },
  }

  reads {
    ["CSV of pandas"] = { ",Id,V\n0,a,1.5\n1,b,\n", says = "skipped the row numbers" },
    ["CSV of R"] = { '"","Id","V"\n"1","a",1.5\n"2","b",NA\n', says = "NA is read as a missing value" },
    ["row names"] = { ",Id\nwren,a\n", items = '{"Id":"a","RowName":"wren"}' },
    ["IDs in a column without a name"] = { ",Id\n1,a\n3,b\n",
      items = '{"Id":"a","RowName":1}\n{"Id":"b","RowName":3}' },
    ["totals"] = { ",Id,V\n0,a,1.5\nSubtotal,,1.5\n1,b,\nTotal:,,n/a\n", flag = "--totals skip",
      says = "2 rows of totals" },
    ["several rows of totals"] = { "Id,V\na,1.5\nb,\nTotal,1.5\nAverage,0.75\n", flag = "--totals skip",
      says = "2 rows of totals" },
    ["an item that looks like totals"] = { "Id,V\na,1.5\nSum,\n", flag = "--totals keep",
      items = '{"Id":"Sum"}\n' .. A },
    ["such an item before others"] = { "Id,V\na,1.5\nSum,\nb,\n", items = '{"Id":"Sum"}\n' .. BOTH },
    ["such an item alone"] = { "Id\nTotal\n", items = '{"Id":"Total"}' },
    ["an SQL dump"] = { "Id\tV\na\t1.5\nb\t\\N\n" .. ("b\tNULL\n"):rep(20) },
    ["NA among text"] = { "Id,V\na,NA\n", items = '{"Id":"a","V":"NA"}', says = "--null 'NA'" },
    ["another word for nothing"] = { "Id,V\na,1.5\nb,?\n", flag = "--null '?'" },
    ["the older console's CSV"] = { 'Id (S),V (N),V (S),L (L),T (SS),U (NS),W (BS),X (NULL)\n' ..
      'a,1,"","[ { ""N"" : ""2"" } ]","{ ""x"", ""y"" } ","{ 3 }","[""AQ==""]",true\n',
      items = '{"Id":"a","L":[2],"T":{"$set":["x","y"]},"U":{"$set":[3]},"V":1,' ..
        '"W":{"$set":[{"$binary":"AQ=="}]},"X":null}' },
    ["the console's header in another case and with spaces"] = { '" id (s) ",V (n)\na,1.5\n', items = A },
    ["the newer console's CSV"] = { '"Id","V"\n"a","{""k"":{""BOOL"":true}}"\n"b","{}"\n',
      items = '{"Id":"a","V":{"k":true}}\n{"Id":"b","V":{}}' },
    ["typed JSON among text"] = { '"Id","V"\na,"[{""S"":""x""}]"\nb,x\n', flag = "--type V:S",
      items = '{"Id":"a","V":"[{\\"S\\":\\"x\\"}]"}\n{"Id":"b","V":"x"}' },
    ["an export of an earlier release"] = { 'Id,F (N),MM:SS,V:S\na,1,"[{""S"":""x""}]",\'=1\n',
      items = [[{"F (N)":1,"Id":"a","MM:SS":"[{\"S\":\"x\"}]","V":"'=1"}]] },
    ["rare numbers among NULL in an earlier export"] = { "Id,U,V\n" .. ("b,,NULL\n"):rep(10) .. "a,,1.5\n",
      items = '{"Id":"a","V":"1.5"}\n{"Id":"b","V":"NULL"}', says = "--null 'NULL'" },
    ["rare numbers among NULL in other files"] = { "Id,W,V\n" .. ("b,,NULL\n"):rep(10) .. "a,,1.5\n" },
    ["an underlined header"] = { "Id,V\n--,-\na,1.5\nb,NULL\n", says = "skipped the dashes" },
    ["dashes that are values"] = { "Id,V\n-,-\n", items = '{"Id":"-","V":"-"}' },
    ["a title in brackets"] = { "[draft]\nId,V\na,1.5\nb,\n" },
    ["a title that names the key"] = { "Order,Id\n\nId,V\na,1.5\nb,\n" },
    ["a title that is the key"] = { "Id\nMay\nId;V\na;1.5\nb;\n" },
    ["a title directly above the header"] = { "Order,Id\nId,V\na,1.5\nb,\n", flag = "--header 2" },
    ["a value that is the key's name"] = { "Id,State\na,ID\n", items = '{"Id":"a","State":"ID"}' },
    ["joined files"] = { '"Id",V\na,1.5\n\u{FEFF}"Id",V\nID,v\nb,\n', says = "skipped 2 repetitions" },
    ["stray quotes"] = { 'Id\tV\na\t"x\nb\ty"\n', flag = "--quotes none",
      items = '{"Id":"a","V":"\\"x"}\n{"Id":"b","V":"y\\""}' },
    ["intended quotes"] = { 'Id|V\na|"x\nb|y"\n', flag = "--quotes csv", items = '{"Id":"a","V":"x\\nb|y"}' },
    ["one comma between digits"] = { 'Id,V\na,3\nb,"1,5"\n', flag = "--type V:S",
      items = '{"Id":"a","V":"3"}\n{"Id":"b","V":"1,5"}' },
    ["a column of decimal commas"] = { 'Id,V\nb,"2,25"\na,"1,5"\n', items = A .. '\n{"Id":"b","V":2.25}' },
    ["coordinates beside prices"] = { "Id;Lat;V\na;52.518;1,5\n", flag = "--decimal Lat:point",
      items = '{"Id":"a","Lat":52.518,"V":1.5}' },
    ["more CSV from a pipe than one buffer holds"] = { "Id,V\na,1.5\n" .. (" "):rep(200000) .. "\nb,",
      through = "iconv -t UTF-16", flags = "--encoding UTF-16" },
  }

  describe("reads the same items, or names the cause, however a file is saved:", function()
    local TYPED = '{"Id":{"S":"Zoë"},"V":{"N":"1.5"}}'
    local PLAIN = '{"Id":"Zoë","V":1.5}'
    -- A command that rewrites the file, the flags that it needs, and the error if a JSON file then has to fail.
    local SAVED = {
      { [[sed '1s/^/\xEF\xBB\xBF/; s/$/\r/']] },
      { [[tr '\n' '\r' | iconv -f UTF-8 -t UTF-16]], flags = "--encoding UTF-16" },
      { "iconv -f UTF-8 -t CP1252", flags = "--encoding windows-1252" },
      { "sed s/Id/ID/", json = "the row has ID, but the table's key is spelled Id" },
      { "sed '1i Seen in May'", json = "does not begin with a JSON object" },
      { "tr , ';'", csv_only = true },
      { [[tr , '\t']], csv_only = true },
    }
    for name, text in pairs {
      ["array.json"] = "[\n" .. PLAIN .. "\n]",
      ["pretty.json"] = '{\n"Id": "Zoë",\n"V": 1.5\n}',
      ["scan.json"] = '{"Items":[\n' .. TYPED .. '\n],"Count":1}',
      ["batch.json"] = '{"Birds":[\n{"PutRequest":{"Item":' .. TYPED .. "}}]}",
      ["model.json"] = '{"DataModel":[{"TableName":"Birds",\n"TableData":[' .. TYPED .. "]}]}",
      ["mongo.json"] = '{"Id":"Zoë","V":{"$numberDouble":"1.5"}}',
      ["older-console.csv"] = '"Id (S)","V (N)"\n"Zoë","1.5"',
      ["newer-console.csv"] = '"Id","V"\n"Zoë","1.5"',
      ["pandas.csv"] = ",Id,V\n0,Zoë,1.5",
      ["r.csv"] = '"","Id","V"\n"1","Zoë",1.5\n"2","b",NA',
      ["sql.csv"] = "Id,V\nZoë,1.5\nb,\\N",
    } do
      it(name, function()
        local is_json = name:find "json$"
        at:write("in", text .. "\n")
        for _, way in ipairs(SAVED) do
          local line = ("(%s) <in >%s; perilune import $AT --dry-run Birds %s %s"):format(way[1], name, name,
            way.flags or "")
          if is_json and way.json then
            at:fails(line, way.json)
          elseif not (is_json and way.csv_only) then
            assert.are.equal(PLAIN .. (text:find 'b"?,' and "\n" .. B or "") .. "\n", at:run(line .. " 2>said"), line)
          end
        end
      end)
    end
  end)

  it("names the cause when it cannot read a file, and does not promise to resume", function()
    for _, case in ipairs {
      { "[<a>,\n<b>", "in:2: invalid JSON: the file is cut short" },
      { '[<a>,\r{"Id":1', "in:2: invalid JSON: a bracket is not closed" },
      { '[<a>,\r\n{"Id":"b\n}]', "in:2: invalid JSON: a string is not closed" },
      { "[<a> <b>]", "expected ','" },
      { "[<a>,,<b>]", "expected an item" },
      { "[<a>] x", "expected an object or an array" },
      { '{"Items":[<a>],Count:1}', "expected a name in double quotes" },
      { '{"X":[<a>]}', "has no table or array named Y", "--source Y" },
      { '{"X":[<a>,"' .. ("x"):rep(17 << 20) .. '"],"Birds":[]}', "has X, and possibly more tables" },
      { "Id,V\na,x\nV,Id\ny,b\n", "lines 1 and 3 both look like a header" },
      { "INSERT INTO t (U,Id,V) VALUES\n(1,'a',2);\n", "is an SQL script" },
      { '"Id"\t"V"\n"1"\t"a"\t1\n"2"\t"b"\tNA\n', "put a delimiter before the header" },
      { "Id,V\n", "has no header", "--header 99999999999999" },
      { "Id,V\n", "--decimal W:point: expected a column", "--decimal W:point" },
    } do
      write(case[1])
      assert.does_not.match("goes on", at:fails(IMPORT .. (case[3] or ""), case[2]))
    end
  end)

  it("rejects the lines before JSON lines, and names those before another document", function()
    for name, text in pairs {
      ["in"] = "\n# May\r\n\r\nId,by\r\n<a>\r\n<b>",
      ["in.jsonl"] = '\n/*\n\n*/\n{"Item":<A>}\n<B>',
    } do
      write(text, name)
      assert.matches(":2: the line does not begin.*:4: the line does not begin.*imported 2 items",
        at:fails("perilune import $AT Birds " .. name, "2 rows were rejected"))
      assert.are.equal(BOTH, at:items "Birds")
    end
    write("// May\n\n[<a>]", "in.json")
    at:fails("perilune import $AT Birds in.json", "remove the text from line 1 up to the JSON in line 3")
    write("Id,V\na,1\n", "in.json")
    at:fails("perilune import $AT Birds in.json", "for CSV, add --format csv")
  end)

  it("rejects a bad element or a damaged first line, and imports the rest", function()
    for _, text in ipairs { '[<a>,\n{"Id":NaN},<b>]', '\n{"Id":\n<a>\n<b>', '\n{"Id":"x\n<a>\n<b>',
      '\n{"No":1,"Parts":[{"Id":"c"}]}\n<a>\n<b>' } do
      write(text)
      assert.matches("in:2: .*imported 2 items", at:fails(IMPORT, "1 row was rejected"))
    end
    assert.are.equal(BOTH, at:items "Birds")
  end)

  it("keeps the row names of rejected rows that are fed back", function()
    write ",Id\n7,a\n1,\n"
    at:fails(IMPORT, "1 row was rejected")
    at:run "jq -rs '.[0].header, .[].row' in.rejected | sed 2s/$/b/ | perilune import $AT Birds"
    assert.are.equal('{"Id":"a","RowName":7}\n{"Id":"b","RowName":1}', at:items "Birds")
  end)

  it("gives rejected rows the types of the whole file when they are fed back", function()
    for _, text in ipairs { 'Id;Zip;V"\na;01067;1\n;80331;NA\n', '"Id", "Zip", "V"""\na, 01067, 1\n, 80331, NA\n' } do
      write(text)
      at:fails(IMPORT, "1 row was rejected")
      at:run "jq -rs '.[0].header, .[].row' in.rejected | sed 2s/^/b/ | perilune import $AT Birds"
      assert.are.equal('{"Id":"a","V\\"":1,"Zip":"01067"}\n{"Id":"b","Zip":"80331"}', at:items "Birds")
    end
  end)

  -- A cache refuses BACKUP.
  it("points to restore when it is given a backup #uncached", function()
    at:run "perilune backup $AT saved"
    at:fails("perilune import $AT --raw Birds saved", "saved is a backup: use perilune restore --table Birds")
  end)

  it("reads the folders of dynamodump, and notices a missing page", function()
    at:run "mkdir -p dump/{Owls,Trees}/data && touch dump/{Owls,Trees}/schema.json"
    write('{"Items":[<B>]}', "dump/Owls/data/0002.json")
    at:fails("perilune import $AT Birds dump", "--source")
    at:fails("perilune import $AT Birds dump/Owls", "0001.json is missing")
    write('{"Items":[<A>],"LastEvaluatedKey":<B>}', "dump/Owls/data/0001.json")
    assert.does_not.match("warning", at:run "perilune import $AT Birds dump --source Owls")
    assert.are.equal(BOTH, at:items "Birds")
  end)

  it("stores a row without a null or empty key of an index, and says so", function()
    at:ask('DROP Birds\nCREATE Birds {"partition_key":"Id:S","indexes":{' ..
      '"ByAge":{"partition_key":"Age:N","sort_key":"Id:S"},"ByRing":{"partition_key":"Ring:S"}}}')
    write('{"Id":"a","Age":null,"Note":null,"Ring":"","V":""}\n{"Id":{"S":"b"},"Age":{"N":"1"},"Ring":{"NULL":true}}')
    at:run(IMPORT, "null or empty key of an index in 2 rows, such as Age in in:1")
    assert.are.equal('{"Age":1,"Id":"b"}\n{"Id":"a","Note":null,"V":""}', at:items "Birds")
    write '{"Id":null}\n{"Ring":null}\n{"Id":"c","Ring":1}'
    at:fails(IMPORT, "3 rows were rejected")
  end)

  it("refuses the flags of CSV for other formats, and values that they cannot have", function()
    write "Id\na\n"
    for flags, sentence in pairs {
      ["--format json --delimiter ';'"] = "--delimiter, --decimal, --dates and --type apply only to CSV",
      ["--format json --quotes none"] = "--null, --header and --quotes apply only to CSV",
      ["--format json --totals skip"] = "--totals applies only to CSV",
      ["--format csv --header 0"] = "expected a line number after --header",
      ["--format csv --delimiter ab"] = "expected one ASCII character, or tab, after --delimiter",
    } do
      at:expect(2, IMPORT .. flags, sentence)
    end
    assert.are.equal("", at:items "Birds")
  end)

  it("takes what follows -- as a file's name", function()
    write("<a>\n<b>", "--in")
    at:run "perilune import $AT Birds -- --in"
    assert.are.equal(BOTH, at:items "Birds")
  end)

  it("rejects a cell that is not of its column's type, and says what it expected", function()
    write "Id,Seen:BOOL,Song:B\na,perhaps,\nb,,!!\nc,true,\n"
    local said = at:fails(IMPORT, "2 rows were rejected")
    assert.matches("in:2: [^\n]*true or false", said)
    assert.matches("in:3: [^\n]*base64", said)
    assert.are.equal('{"Id":"c","Seen":true}', at:items "Birds")
  end)

  it("suggests --quotes none for a stray quote in a file with tabs", function()
    write 'Id\tV\na\t"big" bird\nb\tsmall\n'
    at:fails(IMPORT, "add --quotes none")
    at:run(IMPORT .. "--quotes none")
    assert.are.equal('{"Id":"a","V":"\\"big\\" bird"}\n{"Id":"b","V":"small"}', at:items "Birds")
  end)

  it("finds an item that is too large in a dry run", function()
    write(('<a>\n{"Id":"b","V":"%s"}'):format(("x"):rep(400 * 1024)))
    at:fails(IMPORT .. "--dry-run", "in:2: the item is larger than 400 KB")
    assert.are.equal("", at:items "Birds")
  end)

  it("names a sort key that JSON spells in another letter case", function()
    at:ask 'DROP Birds\nCREATE Birds {"partition_key":"Id:S","sort_key":"Ring:N"}'
    write '{"Id":"a","ring":1}\n{"Id":"b","ring":1,"Ring":2}'
    at:fails(IMPORT, "in:1: the row has ring, but the table's key is spelled Ring")
    assert.are.equal('{"Id":"b","Ring":2,"ring":1}', at:items "Birds")
  end)

  -- A cache refuses BACKUP, which export uses.
  it("respells the names of the definition in CSV, and rejects them in plain JSON #uncached", function()
    at:ask('DROP Birds\nCREATE Birds {"partition_key":"Id:S","ttl":"Until","attributes":{"Zip":"S?"},' ..
      '"indexes":{"ByRing":{"partition_key":"Ring:S"}}}')
    write "id,RING,until,zip\na,7,4000000000,12345\n"
    for _, flags in ipairs { "", "--type until:N", "--type Until:N" } do
      at:run(IMPORT .. flags, "column RING is stored as Ring")
      assert.are.equal('{"Id":"a","Ring":"7","Until":4000000000,"Zip":"12345"}', at:items "Birds/ByRing")
    end
    write '{"Id":"a","ring":"x","until":1}\n{"Id":"b","UNTIL":1}\n{"Id":"c","zip":1}\n{"Id":"d","Zip":"1","zip":1}'
    assert.matches("in:1: the row has ring, [^\n]* spells it Ring.*in:2: .*Until.*in:3: .*Zip",
      at:fails(IMPORT, "3 rows were rejected"))
    at:run(IMPORT .. "--raw")
    local items = at:items "Birds"
    assert.matches('^{"Id":"a","ring":"x","until":1}', items)
    for _, format in ipairs { "csv", "dynamodb-json" } do
      at:run(("perilune export $AT --format %s Birds out && perilune import $AT Birds out"):format(format))
      assert.are.equal(items, at:items "Birds")
    end
  end)

  it("stores text as a ttl only on request, because it never expires #uncached", function()
    at:ask 'DROP Birds\nCREATE Birds {"partition_key":"Id:S","ttl":"Until"}'
    for _, text in ipairs { "31/01/2090", "soon", "2090-01-31" } do
      write("Id,until\na," .. text)
      at:fails(IMPORT, "it is the ttl, and text never expires")
      assert.are.equal("", at:items "Birds")
    end
    at:run(IMPORT .. "--raw --type Until:S")
    at:run "perilune export $AT Birds out.csv && perilune import $AT Birds out.csv"
    assert.are.equal('{"Id":"a","Until":"2090-01-31"}', at:items "Birds")
    write "Id,Until\na,\n"
    at:run(IMPORT)
    assert.are.equal('{"Id":"a"}', at:items "Birds")
  end)
end)
