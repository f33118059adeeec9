--- `perilune import`: files as people save them, DynamoDB's exports, rejected rows, and imports that break off.
local json = require "ways.json"
local lfs = require "lfs"
local workbench = require "workbench"

describe("perilune import", function()
  local at
  setup(function() at = workbench.open() end)
  teardown(function() at:close() end)
  before_each(function() at:ask 'CREATE Things {"partition_key":"Id:N"}' end)
  after_each(function()
    at:ask "DROP Things"
    at:run "rm -rf in in.* Things.*"
  end)

  local IMPORT, CSV = "perilune import $AT Things in ", "perilune import $AT --format csv Things in "

  --- "line: reason" of each rejected row.
  local function rejected()
    return at:run [[jq -r '"\(.line): \(.reason)"' in.rejected]]
  end

  describe("reads the same from CSV", function()
    local PLAIN = 'Id,Name,Price\n1,"Zoë, ""Z""",1234.5\n2,5" disk,\n'
    for what, case in pairs {
      ["as it is"] = { PLAIN },
      ["with a byte-order mark and CR LF"] = { "\u{FEFF}" .. PLAIN:gsub("\n", "\r\n") },
      ["with CR, and none at the end"] = { PLAIN:gsub("\n", "\r"):sub(1, -2) },
      ["in UTF-16"] = { PLAIN, "iconv -f UTF-8 -t UTF-16", "--encoding UTF-16" },
      ["in UTF-16 without a mark"] = { PLAIN, "iconv -f UTF-8 -t UTF-16BE", "--encoding UTF-16BE" },
      ["in UTF-32"] = { PLAIN, "iconv -f UTF-8 -t UTF-32", "--encoding UTF-32" },
      ["in a named encoding"] = { PLAIN, "iconv -f UTF-8 -t CP1252", "--encoding windows-1252" },
      ["with the key in capitals"] = { PLAIN, "sed s/Id/ID/" },
      ["in gzip"] = { PLAIN, "gzip" },
      ["in two members of gzip, and zeros"] = { PLAIN, "(head -1 in | gzip; sed 1d in | gzip; head -c 9 /dev/zero)" },
      ["with a title and empty rows"] = { 'Stock; "May",,\n\n' .. PLAIN:gsub("\n", "\n,,\n \n") },
      ["with semicolons and decimal commas"] = { 'sep=;\nId;Name;Price\n1;Zoë, "Z";1.234,50\n2;5" disk;\n' },
      ["with tabs, also at the ends"] = { 'Id\tName\tPrice\t\n1\tZoë, "Z"\t1,234.5\t\n2\t5" disk\t\t\n' },
      ["with a named delimiter"] = { 'Id~Name~Price\n1~Zoë, "Z"~1234.5\n2~5" disk~\n', "cat", "--delimiter '~'" },
      ["with padding"] = { 'Id, Name, Price\n1, "Zoë, ""Z""", 1234.5\n2, 5" disk, \n' },
      ["with all cells quoted"] = { '"Id","Name","Price"\n"1","Zoë, ""Z""","1234.5"\n"2","5"" disk",""' },
    } do
      it(what, function()
        at:write("in", case[1])
        at:run(("%s <in | perilune import $AT --format csv Things %s"):format(case[2] or "cat", case[3] or ""))
        assert.are.equal('{"Id":1,"Name":"Zoë, \\"Z\\"","Price":1234.5}\n{"Id":2,"Name":"5\\" disk"}',
          at:items "Things")
      end)
    end
  end)

  -- Two cells; the values that they become; and if they are ambiguous, the flag that is named and settles it.
  for _, case in ipairs {
    { "01234", "99999", '"01234" "99999"' },
    { "+4930123", "5", '"+4930123" "5"' },
    { ("1"):rep(39), "5", '"' .. ("1"):rep(39) .. '" "5"' },
    { "12345678901234567891", "-5e2", "12345678901234567891 -500" },
    { "1\u{A0}234,567", "\u{2212}5'000", "1234.567 -5000" },
    { "TRUE", "false", "true false" },
    { " a ", '"b\r\nc"', '" a " "b\\r\\nc"' },
    { "1.234", "0,5", "1234 0.5" },
    { "01/02/2026", "29/2/2024", '"2026-02-01" "2024-02-29"' },
    { "01/02/2026", "12/31/2026", '"2026-01-02" "2026-12-31"' },
    { "01/02/2026", "03/04/2026", '"2026-02-01" "2026-04-03"', "--dates dmy" },
    { "01/02/2026", "03/04/2026", '"2026-01-02" "2026-03-04"', "--dates mdy" },
    { "31/01/2026", "01/31/2026", '"31/01/2026" "01/31/2026"', "--dates text" },
    { "2026/01/31", "2026.02.03", '"2026-01-31" "2026-02-03"' },
    { "31 Jan 2026", "3-FEB-2026", '"2026-01-31" "2026-02-03"' },
    { "September 30, 2199", "1. Sept. 1900", '"2199-09-30" "1900-09-01"' },
    { "2026-01-31", "2026-2-3", '"2026-01-31" "2026-02-03"' },
    { "2026-01-31", "02/03/2026", '"2026-01-31" "2026-02-03"', "--dates mdy" },
    { "2026-01-31", "soon", '"2026-01-31" "soon"' },
    { "2026.1.3", "2025.2.1", '"2026.1.3" "2025.2.1"' },
    { "30 Feb 2026", "1 Ma 2026", '"30 Feb 2026" "1 Ma 2026"' },
    { "13-12-2200", "13-11-1899", '"13-12-2200" "13-11-1899"' },
    { "1.234", "5", "1.234 5", "--decimal point" },
    { "1,234", "1.234", "1.234 1234", "--decimal comma" },
    { "1.200.300.400", "5", "1200300400 5" },
    { "192.168.100.200", "10.100.100.101", '"192.168.100.200" "10.100.100.101"', "--type 'V:S'" },
    { "1.200.300.400", "10.100.100.101", '"1.200.300.400" "10.100.100.101"', "--type 'V:S'" },
    { "5", "12E3", '"5" "12E3"', "--type 'V:S'" },
    { "1e+05", "1.2E4", "100000 12000" },
    { "1e3", "0.5", "1000 0.5" },
    { "1.10", "1.1", '"1.10" "1.1"', "--type 'V:S'" },
    { "3.9", "3.10", '"3.9" "3.10"', "--type 'V:S'" },
    { "12.5", "12.50", "12.5 12.5" },
    { "2.9", "3.10", "2.9 3.1" },
    { "100,200,300", "5", '"100,200,300" "5"', "--type 'V:S'" },
    { "100,200,300", "100,200", "100200300 100200", "--decimal point" },
    { "100,200,300", "1,200", "100200300 1200" },
    { "100,000,000", "5", "100000000 5" },
    { "12", "n/a", '"12" "n/a"', "--type 'V:S'" },
  } do
    local first, second, values, flag = table.unpack(case)
    it(("reads a column of %q and %q %s"):format(first, second, flag or ""), function()
      at:write("in", ("Id;V\n1;%s\n2;%s\n"):format(first, second))
      if flag then
        assert.matches('column V has ".-" %(line %d%)', at:fails(CSV, flag))
        assert.are.equal("", at:items "Things")
      end
      at:run(CSV .. (flag or ""))
      assert.are.equal(values, (at:items "Things":gsub('{"Id":%d,"V":(.-)}', "%1"):gsub("\n", " ")))
    end)
  end

  it("takes 1.1 and 1.10 for numbers beside 1.05, or if their type is declared", function()
    at:write("in", "Id,V\n1,1.1\n2,1.10\n3,1.05\n")
    at:run(CSV, "V:N")
    at:write("in", "Id,V\n1.1,a\n1.10,b\n")
    at:fails(CSV, "Add --type 'Id:N', or use a table in which this key is a string")
    at:fails(CSV .. "--type Id:N", "in:3: an earlier row has the same key")
  end)

  it("converts dates of any year if their order is given", function()
    at:write("in", "Id,V\n1,31/01/2026\n2,01/02/2026\n3,31/12/9999\n")
    at:fails(CSV, "dates or text?")
    at:run(CSV .. "--dates dmy")
    assert.matches('"2026%-01%-31".*"2026%-02%-01".*"9999%-12%-31"', at:items "Things")
  end)

  it("rewrites the dates in a key of a table or index only if a flag names the column", function()
    at:ask 'DROP Things\nCREATE Things {"partition_key":"Id:S","indexes":{"ByDay":{"partition_key":"Day:S"}}}'
    at:write("in", "Id,Day,V\n13/01/2026,2026/01/14,15/01/2026\n")
    for _, flags in ipairs { "", "--dates dmy" } do
      assert.matches("column Id has.*column Day has", at:fails(CSV .. flags, "--dates 'Id:dmy'"))
    end
    at:fails(CSV .. "--dates Id:ymd", "expected a column of the file, a colon, and dmy, mdy or text")
    assert.are.equal("", at:items "Things")
    at:run(CSV .. "--type Id:S --dates Day:dmy")
    at:run(CSV .. "--dates Id:dmy --dates Day:text")
    at:run "printf 'Id,Day\\n2026-02-01,10-12-3456\\n' | perilune import $AT Things"
    assert.are.equal('{"Day":"10-12-3456","Id":"2026-02-01"}\n' ..
      '{"Day":"2026-01-14","Id":"13/01/2026","V":"2026-01-15"}\n' ..
      '{"Day":"2026/01/14","Id":"2026-01-13","V":"2026-01-15"}', at:items "Things")
  end)

  describe("of rows with the same key", function()
    it("rejects a later one that differs, also in a dry run", function()
      at:write("in", '{"Id":1,"V":1}\n{"Id":2}\n{"Id":1.0,"V":2}\n{"V":{"N":"1"},"Id":{"N":"1"}}')
      at:fails(IMPORT .. "--dry-run", "1 row would be rejected")
      at:fails(IMPORT, "1 row was rejected")
      assert.matches("^3: an earlier row has the same key[^\n]*%-%-duplicates last[^\n]*\n$", rejected())
      assert.are.equal('{"Id":1,"V":1}\n{"Id":2}', at:items "Things")
      at:run "head -3 in | perilune import $AT --duplicates last Things"
      assert.are.equal('{"Id":1,"V":2}\n{"Id":2}', at:items "Things")
      at:expect(2, IMPORT .. "--duplicates last --if-absent", "keeps the first row")
    end)

    it("takes changes in their order, and any row after a delete", function()
      local change = '{"Metadata":{"WriteTimestampMicros":{"N":"1"}},"Keys":{"Id":{"N":"1"}},' ..
        '"NewImage":{"Id":{"N":"1"},"V":{"N":"%d"}}}\n'
      at:write("in", change:format(1) .. change:format(2) ..
        '{"Id":2,"V":1}\n{"DeleteRequest":{"Key":{"Id":2}}}\n{"Id":2,"V":2}')
      at:run(IMPORT)
      assert.are.equal('{"Id":1,"V":2}\n{"Id":2,"V":2}', at:items "Things")
    end)

    it("tells apart keys whose parts are split differently", function()
      at:ask 'DROP Things\nCREATE Things {"partition_key":"Id:S","sort_key":"No:S"}'
      at:write("in", "Id,No\nab,c\na,bc\nab,d\n")
      at:run(IMPORT, "imported 3 items")
    end)

    -- So many keys are kept in a temporary file, if there is a folder for one.
    for count, tag in pairs { [5000] = "", [1600000] = " #long" } do
      it(("remembers %d keys%s"):format(count, tag), function()
        at:write_rows("in", count, "v")
        at:run [[head -3 in | tr v w >in.more; cat in.more >>in]]
        for _, folder in ipairs { ".", "none" } do
          at:fails(("TMPDIR=%s %s --dry-run"):format(folder, IMPORT), "3 rows would be rejected")
        end
      end)
    end
  end)

  it("refuses a file that it cannot read as a whole, and imports nothing", function()
    for _, case in ipairs {
      { CSV, "No,V\n1,2\n", "has no header that names the table's key, Id" },
      { CSV, "1,no header\r\n", "The file begins with: 1,no header\n" },
      { CSV, "Id,V,V\n1,2,3\n", "in:1: the header has the column V twice" },
      { CSV, 'Id,V\n1,a\n2,"b\n3,c\n', "in:3: a quote is opened and never closed" },
      { CSV, "Id,V\n1,a\n2,\xE9\n", "in:3: the file is not UTF-8" },
      { CSV, "Id;V\n1;1.5\n2;1,5\n", "which is the decimal mark?" },
      { CSV, "Id,V\n1,31.1.2026\n2,1.2.2026\n3,soon\n", "dates or text?" },
      { CSV, 'Id,V,W\n1,1.234,"1,2"\n', "which is the decimal mark?" },
      { CSV, "PK\3\4", "save it as CSV" },
      { CSV, "\xFF\xFEI\0d\0\n\0", "such as --encoding UTF-16 or --encoding windows-1252" },
      { IMPORT, '{\0"\0I\0d\0"\0:\0001\0}\0', "in:1: the file is not UTF-8" },
      { CSV .. "--encoding UTF-16", "\xFF\xFEI\0d", "is not valid UTF-16" },
      { CSV .. "--type W:N", "Id,V\n1,2\n", "--type W:N: expected a column of the file" },
      { CSV .. "--encoding none", "Id\n1\n", "there is no encoding none" },
      { IMPORT .. "--format json", "Id,V\n1,2\n", "add --format csv" },
      { IMPORT .. "--format json", '{"Item":{"Id":{"N":"1"}}}', "add --format dynamodb-json" },
      { IMPORT, "$ion_1_0 {Item:{Id:1.}}", "Amazon Ion" },
      { IMPORT, ("x"):rep(17 << 20), "in:1: the line is longer than 16 MiB" },
      { IMPORT .. "--rejected in", '{"Id":1}', "names the file that is imported" },
      { IMPORT .. "--progress in", '{"Id":1}', "in is not the progress of an import" },
      { IMPORT .. "--rejected /dev/full", "{}", "cannot write rejected rows to /dev/full" },
      { "gzip <in | head -c -3 | perilune import $AT Things", '{"Id":1}', "damaged or cut short" },
      { "gzip <in | cat - in | perilune import $AT Things", '{"Id":1}', "damaged or cut short" },
      { "perilune import $AT Things none", "", "cannot read none: No such file" },
      { "perilune import $AT Nothing in", "", "there is no table Nothing: make it first" },
    } do
      at:write("in", case[2])
      at:fails(case[1], case[3])
      assert.are.equal("", at:items "Things")
    end
  end)

  it("writes rejected rows of CSV to a file, and imports the others", function()
    at:write("in", 'Id,V\n1,"two\nlines"\nx,a\n3\n4,a,b\n5,"a"b\n6,fine\n')
    at:fails(CSV, "4 rows were rejected: see in.rejected")
    assert.are.equal([[
4: column Id: expected a number of up to 38 digits, found "x"
5: the header has 2 columns, and the row has 1
6: the header has 2 columns, and the row has 3
7: a quoted cell goes on after its closing quote: a quote within it must be doubled
]], rejected())
    assert.are.equal('x,a\n3\n4,a,b\n5,"a"b\n', at:run "jq -r .row in.rejected")
    assert.are.equal('{"Id":1,"V":"two\\nlines"}\n{"Id":6,"V":"fine"}', at:items "Things")
  end)

  it("rejects JSON lines in their order, whoever refuses them; the last row of a key wins", function()
    at:write("in", '{"Id":1,"V":1}\n\n{"V":2}\n{"Id":3} RETURN ALL_OLD\n{"Id":4,"V":"\xFF"}\n{"Id":1,"V":5}')
    at:fails(IMPORT .. "--duplicates last", "3 rows were rejected")
    assert.matches("^3: [^\n]*key[^\n]*\n4: [^\n]*expected[^\n]*\n5: the file is not UTF%-8[^\n]*\n$", rejected())
    assert.are.equal('{"Id":1,"V":5}', at:items "Things")
  end)

  it("keeps rejected rows private, with their header, and intact while they are fed back", function()
    at:write("in", "Id;V\nx1;a\ny2;b\n")
    at:fails("umask 0; cat in | perilune import $AT Things", "2 rows were rejected")
    local first = at:read "Things.rejected"
    at:fails("jq -rs '.[0].header, .[].row' Things.rejected | tr -d x | perilune import $AT Things",
      "are now in Things.rejected.1")
    assert.are.equal(first, at:read "Things.rejected.1")
    assert.are.equal("600\ny2;b\n", at:run "stat -c %a Things.rejected; jq -r .row Things.rejected")
    assert.are.equal('{"Id":1,"V":"a"}', at:items "Things")
    at:fails(IMPORT .. "--rejected Things.rejected", "are now in Things.rejected.2")
  end)

  it("notices rejected rows that are fed back as they are, and saves them in UTF-8", function()
    at:write("in", "Id;V\nx1;Zo\xEB\n")
    assert.does_not.match("warning", at:fails(IMPORT .. "--encoding latin1", "1 row was rejected"))
    at:fails("perilune import $AT Things in.rejected", "in.rejected is a list of rejected rows")
    local again = "jq -rs '.[0].header // empty, .[].row' in.rejected | tr -d x | perilune import $AT Things "
    at:run(again)
    assert.are.equal('{"Id":1,"V":"Zoë"}', at:items "Things")
  end)

  it("counts the rows that replace an item, also when it is throttled", function()
    at:ask 'ALTER Things {"throughput":{"read":1,"write":200}}'
    at:write_rows("in", 300, "v")
    at:run("head -7 in | cat in - | perilune import $AT Things",
      "\n7 rows replaced an item with the same key")
  end)

  it("relies on PUT ... COUNT to tell whether an item was replaced", function()
    assert.are.equal('OK 0\nOK 1\nEND {"count":1,"capacity":{"total":1}}\n',
      at:ask 'PUT Things {"Id":1} COUNT\nPUT Things {"Id":1} COUNT\nPUT Things {"Id":1} COUNT CAPACITY TOTAL')
    assert.matches("not both", (at.server:shell("-c", 'PUT Things {"Id":1} COUNT RETURN ALL_OLD')))
  end)

  it("finds wrong vectors in a dry run", function()
    at:ask 'ALTER Things {"indexes":{"Near":{"vector":"At","dimensions":2}}}'
    at:write("in", '[{"Id":1,"At":[1,2]},{"Id":2,"At":[1,2,3]},{"Id":3,"At":[1,"2"]},{"Id":4}]')
    assert.matches("Expected: 2, Actual: 3.*parameter At%[1%].*2 to put.*2 rows would be rejected",
      at:fails(IMPORT .. "--dry-run", ""))
  end)

  it("shows types, items and bad rows in a dry run, and writes nothing", function()
    at:write("in", '[{"Id":1,"V":2},{"Id":2,"V":"x"},{"Id":"3"}]')
    assert.are.equal([[
in:1: the key Id needs a value of type N
{"Id":1,"V":2}
{"Id":2,"V":"x"}
types: Id:N, V:S or N
dry run: 2 to put, 0 to delete; nothing was written
perilune import: 1 row would be rejected
]], at:fails(IMPORT .. "--dry-run", ""))
    at:expect(2, IMPORT .. "--dry-run=no", "takes no value")
    assert.are.equal("", at:items "Things")
    at:run "! ls in.*"
  end)

  it("escapes the control characters that it quotes", function()
    at:write("in", "Id\n\27[H\u{9B}\n")
    at:fails(IMPORT, [["\u001b[H\u009b"]])
  end)

  it("rejects an overlong JSON row and goes on, and refuses endless CSV", function()
    for _, form in ipairs { '{"Id":1,"V":"%s"}\n{"Id":2}', '[{"Id":1,"V":"%s"},{"Id":3}]' } do
      at:write("in", form:format(("x"):rep(17 << 20)))
      at:fails(IMPORT, "in:1: the row is longer than 16 MiB")
      at:run "jq -e .truncated in.rejected"
    end
    assert.are.equal('{"Id":2}\n{"Id":3}', at:items "Things")
    at:fails("ulimit -f 40000; echo Id,V | cat - /dev/zero | perilune import $AT Things", ":2: the line is longer")
  end)

  -- After the pause, a node of a ring takes the others for missing until it hears from them.
  it("ends at a signal while it waits for input, inspects CSV or waits for the server #one_node", function()
    -- Opening the FIFO returns once the import has opened it too.
    local start = "rm -f in; mkfifo in; " .. IMPORT .. "& import=$!; exec 3>in; "
    local stop = "kill -TERM $import; wait $import"
    at:fails(start .. stop, "interrupted")
    at:fails(start .. "(echo Id; seq 50000) >&3; yes 1 >&3 & " .. stop, "interrupted")
    finally(function() at:run("kill -CONT " .. at.server.pid) end)
    at:write_rows("in.rows", 1, "v")
    at:fails(start .. ("kill -STOP %d; (cat in.rows; printf %%300000s) >&3; "):format(at.server.pid) .. stop,
      "interrupted")
  end)

  describe("of DynamoDB's export to S3", function()
    -- The folders, members and rows are those of "DynamoDB table export output format" in AWS's developer guide.
    local function write_export(id, kind, parts)
      local home, list, total = "in/AWSDynamoDB/" .. id, {}, 0
      local data = kind == "FULL_EXPORT" and home .. "/data" or "in/AWSDynamoDB/data"
      at:run(("mkdir -p %s %s && touch %s/_started"):format(home, data, home))
      for i, rows in ipairs(parts) do
        local path = ("%s/part%d.json"):format(data, i)
        at:write(path, table.concat(rows, "\n"))
        local hex = at:run(("gzip -f %s && md5sum <%s.gz"):format(path, path)):match "%x+"
        local md5 = json.base64((hex:gsub("..", function(byte) return string.char(tonumber(byte, 16)) end)))
        list[i] = ('{"itemCount":%d,"md5Checksum":"%s","etag":"%s-1","dataFileS3Key":"%s.gz"}\n'):format(#rows, md5,
          hex, path)
        total = total + #rows
      end
      at:write(home .. "/manifest-files.json", table.concat(list))
      at:write(home .. "/manifest-summary.json", ([[{
        "version": "2020-06-30", "tableArn": "arn:aws:dynamodb:us-east-1:000000000000:table/Things",
        "s3Bucket": "bucket", "s3Prefix": "in", "s3SseKmsKeyId": null, "manifestFilesS3Key": "%s/manifest-files.json",
        "billedSizeBytes": 0, "itemCount": %d, "outputFormat": "DYNAMODB_JSON", "exportType": "%s"
      }]]):format(home, total, kind))
    end

    local FULL = { { '{"Item":{"Id":{"N":"1"},"V":{"SS":["b","a"]}}}', '{"Item":{"Id":{"N":"2"}}}' }, {},
      { '{"Item":{"Id":{"N":"3"}}}' } }

    it("takes a full one, and then an incremental one", function()
      local change = '{"Metadata":{"WriteTimestampMicros":{"N":"1767225600000000"}},"Keys":{"Id":{"N":"%d"}}%s}'
      write_export("01-a", "FULL_EXPORT", FULL)
      at:run(IMPORT, "imported 3 items")
      assert.are.equal('{"Id":1,"V":{"$set":["a","b"]}}\n{"Id":2}\n{"Id":3}', at:items "Things")
      write_export("02-b", "INCREMENTAL_EXPORT", { {
        change:format(1, ',"OldImage":{"Id":{"N":"1"}},"NewImage":{"Id":{"N":"1"},"V":{"NULL":true}}'),
        change:format(2, ',"OldImage":{"Id":{"N":"2"}}'),
        change:format(3, ""),
        change:format(4, ',"NewImage":{"Id":{"N":"4"}}'),
      } })
      at:fails(IMPORT, "holds 2 exports")
      local changes = "perilune import $AT --format s3 Things in/*/02-b/manifest-summary.json"
      at:fails(changes, "cannot check the order")
      at:run(changes .. " --any-order", "and deleted 2")
      assert.are.equal('{"Id":1,"V":null}\n{"Id":4}', at:items "Things")
    end)

    it("refuses an incremental one that is skipped or out of order", function()
      local function import(day)
        return ("XDG_STATE_HOME=$PWD/in.state perilune import $AT Things in/*/%d "):format(day)
      end
      for day = 1, 3 do
        local times = day == 1 and '"exportTime":"2026-03-01T00:00:00.5Z",' or
          ('"exportFromTime":"2026-03-0%dT00:00:00.500Z","exportToTime":"2026-03-0%dT00:00:00.500Z",')
            :format(day - 1, day)
        write_export(day, day == 1 and "FULL_EXPORT" or "INCREMENTAL_EXPORT", {})
        at:run(("sed -i '1a %s' in/*/%d/manifest-summary.json"):format(times, day))
      end
      at:run(import(2))
      at:ask 'PUT Things {"Id":1}'
      at:fails(import(1), "may be older")
      at:run(import(1) .. "--any-order")
      at:fails(import(3), "from 2026-03-01T00:00:00.500Z to 2026-03-02T00:00:00.500Z are missing")
      for _, day in ipairs { 2, 3, 3 } do assert.does_not.match("warning", at:run(import(day))) end
      at:fails(import(2), "out of order")
      at:run(import(2) .. "--any-order")
      at:run("rm -r in.state; touch in.state; " .. import(1), "later incremental exports cannot be checked")
      at:fails(import(2), "no earlier import into this table is recorded on this machine")
    end)

    it("notices the changes of another table, and a second full export", function()
      local function import(kind, day, id)
        write_export(day, kind, kind == "FULL_EXPORT" and FULL or {})
        at:run(([[sed -i '1a "tableId":"%s","exportFromTime":"2026-03-01T00:00:00Z","%s":"2026-03-0%dT00:00:00Z",' ]] ..
          "in/*/%d/manifest-summary.json")
          :format(id, kind == "FULL_EXPORT" and "exportTime" or "exportToTime", day, day))
        return ("XDG_STATE_HOME=$PWD/in.state perilune import $AT Things in/*/%d "):format(day)
      end
      assert.does_not.match("warning", at:run(import("FULL_EXPORT", 1, "a")))
      at:fails(import("INCREMENTAL_EXPORT", 2, "b"), "is of arn:aws:dynamodb:us-east-1:000000000000:table/Things with")
      assert.does_not.match("warning", at:run(import("INCREMENTAL_EXPORT", 2, "a")))
      at:fails(import("FULL_EXPORT", 3, "a"), "cannot remove the items that were deleted since")
      at:run(import("FULL_EXPORT", 3, "a") .. "--any-order")
      at:run(import("FULL_EXPORT", 3, "a"))
      at:run(import("INCREMENTAL_EXPORT", 4, "b") .. "--any-order")
      at:fails(import("FULL_EXPORT", 5, "c"), "is of another table")
    end)

    it("goes on within the same export, and starts over with another in its place", function()
      write_export("01-a", "FULL_EXPORT", { FULL[1], { "{}" } })
      at:fails(IMPORT .. "--rejected /dev/full", "stopped after row 2")
      at:fails(IMPORT .. "--rejected /dev/full", "going on after row 2")
      write_export("01-a", "FULL_EXPORT", FULL)
      at:run(IMPORT, "starting over")
    end)

    it("ends at a signal while it verifies the checksums", function()
      write_export("01-a", "FULL_EXPORT", FULL)
      at:fails("ln -sf /dev/zero in/*/01-a/data/part1.json.gz; " .. IMPORT .. [[&
        until (ls -l /proc/$!/fd; true) | grep /dev/zero; do sleep 0.05; done; kill $!; wait $!]], "interrupted")
    end)

    it("imports nothing of one that is incomplete, damaged or in Ion", function()
      for damage, sentence in pairs {
        ["rm data/part3*"] = "part3.json.gz: No such file",
        ["echo >>data/part3.json.gz"] = "part3.json.gz does not have the checksum",
        ["sed -i 3d manifest-files.json"] = "lists 2 items, and manifest-summary.json 3",
        ["echo {} >>manifest-files.json"] = "expected dataFileS3Key",
        ["sed -i s/DYNAMODB_JSON/ION/ manifest-summary.json"] = "Amazon Ion",
        ["rm manifest-summary.json"] = "there is no manifest-summary.json",
      } do
        write_export("01-a", "FULL_EXPORT", FULL)
        at:fails(("(cd in/*/01-a && %s) && %s"):format(damage, IMPORT), sentence)
        assert.are.equal("", at:items "Things")
      end
    end)
  end)

  describe("that breaks off", function()
    -- The table's throughput holds the import up until the test lifts it.
    local function break_off(how)
      at:ask 'ALTER Things {"throughput":{"read":1,"write":5}}'
      at:write_rows("in", 6000, "v")
      return at:execute([[sed -i '2s/Id/No/; 5999s/.*/{"Id":1}/' in; ]] .. IMPORT .. [[&
        until grep -qs 'rejected 1' in.progress; do sleep 0.05; done; ]] .. how .. "; wait $!")
    end

    local function go_on(sentence)
      at:ask 'ALTER Things {"throughput":null}\nPUT Things {"Id":1,"V":"newer"}'
      assert.matches("imported 5998 items", at:fails(IMPORT, sentence))
      assert.matches('"count":5998', at:ask "COUNT Things")
      assert.matches("^2: [^\n]*\n5999: [^\n]*\n$", rejected())
      at:run "! ls in.progress"
      return at:ask 'GET Things {"Id":1}':match '"V":"(.-)"'
    end

    it("goes on after kill -9 without repeating what was done", function()
      assert.are.equal(137, select(2, break_off "kill -KILL $!"))
      assert.are.equal("newer", go_on "going on after row")
    end)

    it("says where it stopped when the server is killed, and goes on there", function()
      assert.matches("the same command goes on from there", (break_off("kill -KILL " .. at.server.pid)))
      at:kill()
      at:serve "data"
      assert.are.equal("newer", go_on "going on after row")
    end)

    it("starts over when the file has changed", function()
      assert.matches("interrupted", (break_off "kill -TERM $!; touch -d yesterday in"))
      assert.are.equal("v", go_on "starting over")
    end)
  end)

  it("applies the rules of a directory at rest, and asks for its modules #threads", function()
    at:write("in", '{"UserID":"a","Name":"Ada"}\n{"UserID":"b"}\n')
    at:fails(("perilune import --data in.data --scripts '%s/examples/chat' Users in"):format(lfs.currentdir()),
      "in:2: a user needs a Name")
    at:fails("perilune import --data in.data Users in", "--scripts must name its folder")
    assert.are.equal('{"Name":"Ada","UserID":"a"}\n', at:run "perilune export --data in.data Users 2>/dev/null")
    at:run(("perilune import --raw --data in.data --scripts '%s/examples/chat' Users in"):format(lfs.currentdir()),
      "imported 2 items")
  end)
end)
