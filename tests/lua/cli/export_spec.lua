--- `perilune export`, and that an import brings back what it wrote.
local chance = require "ways.chance"
local json = require "ways.json"
local workbench = require "workbench"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()
local FORMATS = { "json", "dynamodb-json", "csv", "s3" }
local TEXTS = { "", " ", "a", "007", "12", "1,5", "1.234", "true", "null", "01/02/2026", '"', ",", ";", "\t", "\n",
  "\r\n", "\r", "\0", "\\", "ü€🌙", "\u{FEFF}", "$set", "Item", "x:N", "=1+1", "-5", "+", "@a", "'", "'=", "NA", "\\N",
  "P", "R", "P:S", "x:S:escaped", "x (N)", '[{"S":"a"}]', "[]", "oid", "\u{FF}",
  "Total", "sum:", "2026/01/31", "31 Jan 2026", "2026-01-31", "13-11-0042", "1.10", "--" }
local NUMBERS = { "0", "-1", "1.234", "0.5", "1e125", "-1e-130", ("9"):rep(38), "12345678901234567890.123456789" }

local function text() return chance.one_of(TEXTS) .. (chance.percent(30) and chance.one_of(TEXTS) or "") end
local function binary(bytes) return ('{"$binary":"%s"}'):format(json.base64(bytes)) end

--- Plain JSON of a random value, by type.
---@type table<string, fun(): string>
local random = {}
local TYPES = { "S", "N", "B", "BOOL", "NULL", "L", "M", "SS", "NS", "BS" }
local function any() return random[chance.one_of(TYPES)]() end
function random.S() return json.quote(text()) end
function random.N() return chance.one_of(NUMBERS) end
function random.B() return binary(text():reverse()) end
function random.BOOL() return tostring(chance.percent(50)) end
function random.NULL() return "null" end
function random.L() return chance.percent(20) and "[]" or ("[%s,%s]"):format(any(), any()) end
function random.M() return ('{"$map":{%s:%s}}'):format(json.quote("$" .. text()), any()) end
function random.SS() return ('{"$set":["other",%s]}'):format(random.S()) end
function random.NS() return ('{"$set":[77,%s]}'):format(random.N()) end
function random.BS() return ('{"$set":[%s]}'):format(random.B()) end

-- Long keys differ only at their end, so that they share a record of the store.
local function key(kind, number, length)
  local bytes = (chance.percent(50) and ("k"):rep(length) or text()) .. number
  return kind == "N" and number .. ".125" or kind == "S" and json.quote(bytes) or binary(bytes)
end

local function random_item(p, s, number)
  local members = { P = key(p, number % 5, 2000), R = key(s, number, 1000), [text() .. ":S"] = any(), Item = any() }
  for _, kind in ipairs(TYPES) do members[kind] = chance.percent(70) and random[kind]() or nil end
  -- A column of nothing but one text that looks like something else.
  local which = math.random(#TEXTS)
  members["T" .. which] = json.quote(TEXTS[which])
  return json.members(members, tostring)
end

describe("perilune export", function()
  local at
  setup(function()
    at = workbench.open()
    at:ask 'CREATE Big {"partition_key":"Id:N"}'
    at:write_rows("big", 2000, ("v"):rep(10000))
    at:run "perilune import $AT Big big"
  end)
  teardown(function() at:close() end)

  it("leaves a file alone that another process is writing", function()
    at:write("busy.jsonl.unfinished", "begun")
    at:fails("flock busy.jsonl.unfinished perilune export $AT Big busy.jsonl", "another process is writing busy.jsonl")
    assert.are.equal("begun", at:read "busy.jsonl.unfinished")
    at:run "test ! -e busy.jsonl"
  end)

  for p, s in pairs { S = "B", N = "S", B = "N" } do
    it(("and import keep a random table with keys %s and %s, PL_SEED=%d"):format(p, s, SEED), function()
      local name = "Random" .. p
      local definition = ([[ {"partition_key":"P:%s","sort_key":"R:%s","indexes":{"Local":{"sort_key":"N:N"},
        "Global":{"partition_key":"N:N","project":["S"]}}}]]):format(p, s):gsub("\n", "")
      local function contents(of) return { at:items(of), at:items(of .. "/Local"), at:items(of .. "/Global") } end
      local requests = { "CREATE " .. name .. definition }
      math.randomseed(SEED, p:byte())
      for i = 1, 150 do requests[i + 1] = ("PUT %s %s"):format(name, random_item(p, s, i)) end
      at:ask(table.concat(requests, "\n"))
      local original = contents(name)
      for _, format in ipairs(FORMATS) do
        local copy = name .. "-" .. format
        at:ask("CREATE " .. copy .. definition)
        at:run(("perilune export $AT --format %s %s %s"):format(format, name, copy), "exported 150 items")
        at:run(("perilune import $AT --format %s %s %s"):format(format, copy, copy), "imported 150 items")
        assert.are.same(original, contents(copy))
      end
      for i, command in ipairs {
        "perilune export $AT $T in.tsv.gz && cat in.tsv.gz",
        "cat $T-csv",
        "echo [; paste -sd, $T-json; echo ]",
        "jq -s '{Items: map(.Item)}' $T-dynamodb-json",
        "jq -s '{Old: map({PutRequest: .})}' $T-dynamodb-json",
        [[jq -s '{DataModel: [{TableName: "Old", TableData: map(.Item)}]}' $T-dynamodb-json]],
      } do
        at:ask("CREATE " .. name .. i .. definition)
        at:run(("T=%s; (%s) | perilune import $AT ${T}%d"):format(name, command, i))
        assert.are.equal(original[1], at:items(name .. i), command)
      end
      at:ask("CREATE Dumped" .. p .. definition)
      at:run(([[T=%s; mkdir -p $T/data && touch $T/schema.json &&
        jq -s '{Items: map(.Item)}' $T-dynamodb-json >$T/data/0001.json && perilune import $AT Dumped%s $T]])
        :format(name, p))
      assert.are.equal(original[1], at:items("Dumped" .. p))
      at:run(("perilune backup $AT b%s && perilune restore $AT --table %s --as Back%s b%s"):format(p, name, p, p))
      assert.are.same(original, contents("Back" .. p))
    end)
  end

  -- In a few rows, a column often has only one kind of cell, and any row may be the last.
  it(("and import keep small random tables in each format, PL_SEED=%d"):format(SEED), function()
    local definition = ' {"partition_key":"P:S","indexes":{"ByDay":{"partition_key":"Day:S"}}}'
    local KEYS = { "Total", "sum", "Totals:", "13/01/2026", "2026/01/31", "P", "1", "--", " ", "'Total" }
    math.randomseed(SEED)
    for round = 1, os.getenv "PL_QUICK" and 6 or 40 do
      local name, requests = "Small" .. round, {}
      for i = 1, math.random(3) do
        requests[i] = ("PUT %s %s"):format(name, json.members({ P = json.quote(chance.one_of(KEYS)),
          Day = json.quote(chance.one_of(KEYS)), N = chance.one_of { "1.234", "-20.125", "20", "0.5", "1234.567" },
          S = json.quote(chance.one_of(TEXTS)), V = chance.percent(50) and any() or nil }, tostring))
      end
      at:ask("CREATE " .. name .. definition .. "\n" .. table.concat(requests, "\n"))
      local original = at:items(name)
      for _, file in ipairs { ".jsonl", ".csv", ".tsv", ".typed --format dynamodb-json", ".s3 --format s3" } do
        at:run(("perilune export $AT %s %s%s"):format(name, name, file))
        at:ask("CREATE Again" .. definition)
        at:run(("perilune import $AT Again %s%s"):format(name, file:match "%S+"))
        assert.are.equal(original, at:items "Again", file)
        at:ask "DROP Again"
      end
      at:ask("DROP " .. name)
    end
  end)

  it("writes nothing that an import would find ambiguous", function()
    at:ask 'CREATE Sums {"partition_key":"Id:S"}\nPUT Sums {"Id":"sum","V":1.234}\nPUT Sums {"Id":"total","V":20}'
    assert.are.equal("'sum\t1.2340\n'total\t20\nId:S:escaped\tV\n",
      at:run "perilune export $AT Sums sums.tsv 2>/dev/null && LC_ALL=C sort sums.tsv")
    at:run("perilune import $AT Sums sums.tsv", "2 rows replaced")
  end)

  it("keeps an empty table in each format", function()
    at:ask 'CREATE Empty {"partition_key":"Id:N"}'
    for _, format in ipairs(FORMATS) do
      at:run(("for verb in export import; do perilune $verb $AT --format %s Empty %s || exit; done"):format(format,
        "empty." .. format), "imported 0 items")
    end
  end)

  it("writes only rows to standard output, and declares a column's type only where it must", function()
    at:ask 'CREATE One {"partition_key":"Id:S"}\nPUT One {"Id":"1","A":2.5,"B":"a, b","C":"12","D":[1]}'
    assert.are.equal(at:items "One" .. "\n", at:run "perilune export $AT One 2>/dev/null")
    assert.are.equal('Id,A,B,C:S,D:JSON\n1,2.5,"a, b",12,[1]\n',
      at:run "perilune export $AT One --format=csv one.gz 2>/dev/null && zcat one.gz")
  end)

  it("follows the file's extension, and writes no formula", function()
    at:ask [[CREATE Sheet {"partition_key":"Id:S"}
      PUT Sheet {"Id":"@a","=A":"'x","B":{"$binary":"+A=="},"C":-1,"D":"'x","E":" =1"}]]
    local csv = "Id:S:escaped,'=A:S:escaped,B:B:escaped,C,D,E:S:escaped\n'@a,''x,'+A==,-1,'x,' =1\n"
    at:run "perilune export $AT Sheet sheet.CSV && perilune export $AT Sheet sheet.tsv"
    assert.are.equal(csv, at:read "sheet.CSV")
    assert.are.equal(csv:gsub(",", "\t"), at:read "sheet.tsv")
    at:fails("perilune export $AT Sheet sheet.xlsx", "cannot write .xlsx files")
  end)

  it("escapes control characters on a terminal", function()
    at:ask 'CREATE Screen {"partition_key":"Id:S"}\nPUT Screen {"Id":"\\u001b[H\\u009bü"}'
    at:run("python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' perilune export $AT --format csv Screen </dev/null",
      "\\u001b[H\\u009bü")
  end)

  it("replaces the file behind a symbolic link only when it is complete", function()
    at:run "mkdir links && echo old >target && ln -s ../target links/latest"
    at:fails("ulimit -f 100; perilune export $AT Big links/latest", "File too large")
    assert.are.equal("old\n", at:run "cat target*")
    at:run("perilune export $AT Big links/latest 2>/dev/null && test -L links/latest && wc -l <target", "2000")
  end)

  it("ends at a signal while its reader is stalled", function()
    at:fails("mkfifo stalled; perilune export $AT Big stalled & exec 3<stalled; read -r <&3; kill $!; wait $!",
      "interrupted")
  end)

  it("refuses a table with more attribute names than CSV has columns", function()
    local names = {}
    for i = 1, 16384 do names[i] = ('"a%05d":1'):format(i) end
    at:ask(('CREATE Wide {"partition_key":"Id:N"}\nPUT Wide {"Id":1,%s}'):format(table.concat(names, ",")))
    at:fails("perilune export $AT --format csv Wide wide", "too many columns for CSV: use JSON lines")
    at:run "! ls wide*"
  end)

  it("fails at a broken pipe and a full disk, and leaves the file that was there", function()
    at:fails("perilune export $AT Big | head -c 1", "cannot write to standard output: Broken pipe")
    at:fails("perilune export $AT Big >/dev/full", "No space left on device")
    at:fails("echo old >kept; ulimit -f 100; perilune export $AT Big kept", "cannot write kept: File too large")
    assert.are.equal("old\n", at:run "cat kept*")
    at:fails("ulimit -f 10; perilune export $AT --format s3 Big parts", "File too large")
    at:fails("TMPDIR=none perilune export $AT --format csv Big parts", "TMPDIR names another folder")
    at:run "! ls -d parts*"
  end)

  it("names what is missing or wrong in its arguments", function()
    at:fails("perilune export $AT Nothing", "there is no table Nothing")
    at:fails("perilune export --data none Big", "there is no data directory at none")
    at:fails("perilune export --data data Big", "if it is a server, use --connect")
    for arguments, sentence in pairs {
      [""] = "expected TABLE [FILE]",
      ["Big a b"] = "expected TABLE [FILE]",
      ["Big --format"] = "expected json|dynamodb-json|csv|s3 after --format",
      ["Big --format ion"] = "Amazon Ion is not supported",
      ["Big --format s3"] = "needs a folder",
      ["Big --data data"] = "--data goes with neither --connect nor --user",
      ["Big --dates dmy"] = "there is no flag --dates",
      ["'a b'"] = "a table's name has",
    } do
      at:expect(2, "perilune export $AT " .. arguments, sentence)
    end
  end)

  it("is of one moment, whatever is written before its reader goes on #threads", function()
    at:write_rows("small", 3000, "new")
    at:run [[perilune export $AT Big |
      { read -r first; echo "$first"; perilune import $AT Big small; cat; } | sort | cmp - <(sort big)]]
  end)

  it("and import need no more memory for ten times the rows #long", function()
    local function peak_kb(command)
      return tonumber(at:run("ASAN_OPTIONS=$ASAN_OPTIONS:quarantine_size_mb=1:hard_rss_limit_mb=100 " ..
        "/usr/bin/time -f 'peak %M' perilune " .. command):match "peak (%d+)")
    end
    local usual = {}
    at:ask 'CREATE Many {"partition_key":"Id:N"}'
    for _, count in ipairs { 5000, 50000 } do
      at:write_rows("many", count, ("v"):rep(1000))
      at:run "(echo '['; paste -sd, many; echo ']') >array"
      for i, command in ipairs { "import $AT Many array", "import $AT Many many",
        "export $AT --format csv Many many", "import $AT --format csv Many many", "export $AT Many many" } do
        local peak = peak_kb(command)
        usual[i] = usual[i] or peak
        assert(peak < usual[i] + 20000, ("%s: %d kB, then %d kB"):format(command, usual[i], peak))
      end
    end
  end)

  it("is not closed as stalled while its reader is slow but steady", function()
    local slow = workbench.open("--stall-timeout", "4")
    finally(function() slow:close() end)
    slow:ask 'CREATE Slow {"partition_key":"Id:N"}'
    slow:write_rows("rows", 1500, ("v"):rep(10000))
    slow:run "perilune import $AT Slow rows"
    slow:run [[perilune export $AT Slow | { for _ in $(seq 40); do head -c 8192; sleep 0.25; done; cat; } |
      sort | cmp - <(sort rows)]]
  end)

  it("fails when the server is killed under it", function()
    at:write_rows("more", 6000, ("v"):rep(10000))
    at:run "perilune import $AT Big more"
    at:fails(("perilune export $AT Big | { read -r; kill -KILL %d; wc -l; }"):format(at.server.pid),
      "the server has closed the connection")
    at:kill()
  end)
end)
