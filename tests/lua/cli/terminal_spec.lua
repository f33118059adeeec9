--- `perilune shell` as a person sees it, at a terminal of its own: terminal.py waits for what is shown, and types.
local json = require "ways.json"
local server = require "server"
local stand_in = require "stand_in"

local folder, running

local CTRL_C, CTRL_D, TAB, PAGE_UP = "\3", "\4", "\t", "\27[5~"
local PROMPT = "\n> "

-- What is shown to somebody who types these lines, one at each prompt; or, for a pair, when its first text is there.
local function look(options, ...)
  local steps = {}
  for i, step in ipairs { ... } do steps[i] = type(step) == "table" and step or { PROMPT, step .. "\n" } end
  if not options.flags then steps[#steps + 1] = { PROMPT, CTRL_D } end
  steps = json.list(steps, function(step) return json.list(step, json.quote) end)
  local line = "HOME=%s TERM=xterm %s timeout 100 python3 tests/lua/support/terminal.py %d %d %s %s \z
    shell --connect %s %s"
  local said, code = server.execute(line:format(folder, options.environment or "", options.columns or 80,
    options.lines or 50, server.quote(steps), server.quote(server.program), options.address or running.address,
    options.flags or ""))
  assert.are.equal(0, code, said)
  return said
end

local function has(text, said)
  assert(said:find(text, 1, true), ("%s\nis not in\n%s"):format(text, said))
end

local function has_not(text, said)
  assert(not said:find(text, 1, true), ("%s\nis in\n%s"):format(text, said))
end

-- Runs statements before the person comes.
local function prepare(...)
  local said, code = running:shell("-c", table.concat({ ... }, "\n"))
  assert.are.equal(0, code, said)
end

local function read(name)
  local file = assert(io.open(folder .. "/" .. name))
  local text = file:read("a")
  file:close()
  return text
end

setup(function()
  folder = server.new_folder()
  running = assert(server.start(folder .. "/log", "--scripts", "examples/chat", "--data", folder .. "/data"))
  local said, code = running:shell("--file", "examples/chat/seed.txt")
  assert.are.equal(0, code, said)
end)

teardown(function()
  assert.are.equal(0, running:stop())
  server.remove(folder)
end)

describe("a person sees", function()
  it("rows as a table that is as wide as its characters", function()
    prepare('CREATE Words {"partition_key":"Id:N"}', 'PUT Words {"Id":1,"Text":"日本語","Zero":0}',
      'PUT Words {"Id":22,"Text":"e\u{301}t\\né","Zero":1.25}')
    has([[
Id  Text    Zero
──  ──────  ────
1   日本語  0
22  e\u{301}t\né   1.25
2 rows
]], (look({}, "SCAN Words"):gsub("\u{301}t", "\\u{301}t")))
  end)

  it("every value whole, however wide the terminal is", function()
    local long, short = ("http://pictures.example/"):rep(4) .. "end", ("s"):rep(18)
    prepare('CREATE Links {"partition_key":"Id:N"}',
      ('PUT Links {"Id":1,"Url":"%s","Zero":"%s","Zone":"%s"}'):format(long, short, short))
    has("Id  Url" .. (" "):rep(#long - 1) .. "Zero" .. (" "):rep(16) .. "Zone\n", look({ columns = 200 }, "SCAN Links"))
    -- The widest column comes last, and the terminal goes on in its next line.
    has(("Id  Zero                Zone                Url\n──  %s  %s  %s\n1   %s  %s  %s\n1 row\n"):format(
      ("─"):rep(18), ("─"):rep(18), ("─"):rep(100 - 44), short, short, long), look({ columns = 100 }, "SCAN Links"))
    has(("── 1 ──\nId    1\nUrl   %s\nZero  %s\nZone  %s\n1 row\n"):format(long, short, short),
      look({ columns = 80 }, "SCAN Links"))
  end)

  it("the keys of tables before what only some of them have", function()
    assert.is_truthy(look({ columns = 200 }, "TABLES"):find "\ntable +partition_key +sort_key ")
  end)

  -- A cache's hit costs no units.
  it("that an item is missing #uncached", function()
    local said = look({}, 'GET Users {"UserID":"nobody"}', 'GET Users {"UserID":"nobody"} CAPACITY TOTAL',
      'TRANSACT [{"get":"Users","key":{"UserID":"nobody"}}]', 'GET Users {"UserID":"u_ada"} SELECT Nothing')
    has('"}\nthere is no such item\n> ', said)
    has('TOTAL\nthere is no such item\ncapacity {"total":0.5}\n', said)
    has("(no such item)\n", said)
    has("Nothing\n{}\n", said)
  end)

  it("stored control characters as escapes, in any reply #uncached", function()
    prepare('CREATE Marks {"partition_key":"Id:S","stream":"new_image"}', [[PUT Marks {"Id":"a\u009b2J"}]])
    for _, said in ipairs { look({}, "TAIL Marks FROM oldest", { "2J", CTRL_C, "running" }),
      look({}, "SCAN Marks LIMIT 1"), look { flags = "-c 'SCAN Marks LIMIT 1'" } } do
      has("a\\u009b2J", said)
      has_not("\u{9B}", said)
    end
    prepare "DROP Marks"
  end)

  -- A cache refuses TAIL.
  it("times that are the same in every language #uncached", function()
    -- One partition: records of several come in any order.
    prepare('CREATE Steps {"partition_key":"Run:S","sort_key":"Step:N","stream":"keys_only"}',
      'PUT Steps {"Run":"a","Step":1}', 'PUT Steps {"Run":"a","Step":2}', 'PUT Steps {"Run":"a","Step":3}')
    -- A language that writes a comma where a number has its point.
    server.execute(("cd %s && mkdir locales && localedef -i de_DE -f UTF-8 locales/de_DE.UTF-8"):format(folder))
    assert(io.open(folder .. "/locales/de_DE.UTF-8/LC_NUMERIC"), "the package locales is missing")
    local function times(environment)
      local said = look({ environment = "TZ=UTC " .. environment }, "TAIL Steps FROM oldest",
        { '"Step":3}', CTRL_C, "running" })
      local found = {}
      for time, id in said:gmatch '(%d%d:%d%d:%d%d%.%d%d%d)  insert  {"Run":"a","Step":(%d)}' do
        found[tonumber(id)] = time
      end
      return found
    end
    local expected = times "LC_ALL=C"
    assert.are.equal(3, #expected)
    assert.are.same(expected, times("LC_ALL=de_DE.UTF-8 LOCPATH=" .. folder .. "/locales"))
  end)
end)

describe("what is longer than the screen", function()
  it("goes through the pager, and what is shorter does not", function()
    local options = { lines = 12, environment = [[PAGER='sed "s/^/page: /"']] }
    has("\npage: STATS ", look(options, "HELP"))
    has_not("page: ", look(options, "SCAN Users"))
    options.environment = "PAGER="
    has_not("page: ", look(options, "HELP"))
  end)

  it("is no longer asked for when the pager is left", function()
    local text = { 'CREATE Heavy {"partition_key":"Id:N"}' }
    for i = 1, 30 do text[#text + 1] = ('PUT Heavy {"Id":%d,"Data":"%s"}'):format(i, ("x"):rep(4000)) end
    prepare(table.unpack(text))
    local said = look({ lines = 12, environment = "PAGER='head -n 1'" }, "SCAN Heavy", "PING")
    has("SCAN Heavy\nId  Data\n> PING\nOK\n", said)
  end)
end)

describe("a file that a person runs", function()
  it("is sent without waiting for replies", function()
    local address, pipe = stand_in "for i in range(1000): requests.readline()\nreplies.write(b'OK\\n' * 1000)"
    local file = assert(io.open(folder .. "/thousand", "w"))
    file:write(("PING\n"):rep(1000))
    file:close()
    local said = look { address = address, flags = "--file " .. folder .. "/thousand" }
    assert.are.equal(1000, select(2, said:gsub("OK\n", "")))
    pipe:close()
  end)
end)

describe("a person", function()
  it("forgets a line with Ctrl-C, and the lines before it that belong to it", function()
    local said = look({}, { PROMPT, "DROP Users" .. CTRL_C }, "PUT Users {", { "\n. ", '"UserID":"u_x"' .. CTRL_C },
      "PING", "COUNT Users")
    has("DROP Users^C\n> ", said)
    has("> PING\nOK\n", said)
    has("3 rows\n", said)
  end)

  it("ends a statement with Ctrl-C, and the shell goes on", function()
    -- The second page never comes.
    local address, pipe = stand_in([[
for request in requests:
    if not request.startswith(b"SCAN"):
        replies.write(b"OK\n")
    elif b"AFTER" not in request:
        replies.write(b'ROW {"Page":"first"}\nEND {"count":1,"scanned":1,"next":{"Id":1}}\n')]], 2)
    local said = look({ address = address, environment = "PAGER=" }, "SCAN Slow",
      { "first\n", CTRL_C, "running" }, "PING")
    pipe:close()
    has("^C\ninterrupted\n> PING\nOK\n", said)
  end)

  it("pastes JSON and further statements as they stand, tabs and all", function()
    prepare 'CREATE Pasted {"partition_key":"Id:N"}'
    local text = 'put Pasted {\r\t"Id":\t1,\r\t"Größe": [\r\t\t1]\r}\rHELP\rGET Pasted {"Id":1}\r'
    -- A terminal marks what is pasted. The pager has the keyboard, and must not get the rest.
    local said = look({ lines = 12, environment = "PAGER='cat; cat /dev/tty & sleep 0.2; kill $!; wait'" },
      { PROMPT, "\27[200~" .. text .. "\27[201~" }, { "Id     1", "", "running" })
    has("Größe  [1]\nId     1\n", said)
  end)

  -- A cache refuses DEADLETTERS.
  it("completes verbs, tables, indexes, clauses and attributes #uncached", function()
    local said = look({}, { PROMPT, "SCA" .. TAB }, { "SCAN ", "Mes" .. TAB }, { "Messages", " FIL" .. TAB },
      { "FILTER ", "Lik" .. TAB }, { "Likes ", "= 5 SELECT Tex" .. TAB .. "\n" },
      { PROMPT, "COUNT Messages/ByU" .. TAB .. "\n" },
      { PROMPT, 'GET Users {"User' .. TAB .. '"u_ada"} SELECT Na' .. TAB .. "\n" },
      { PROMPT, "DEADLETTERS Messages/" .. TAB .. "\n" })
    has("Salad, and whatever is for dessert today", said)
    has("4 rows\n", said)
    has("Name  Ada", said)
    has("0 rows\n", said)
  end)

  it("is shown the names that Tab cannot choose between, in columns that fit", function()
    prepare('CREATE Fruit {"partition_key":"Id:N"}', 'PUT Fruit {"Id":1,"Pear":1,"Peach":2,"Pecan":3}')
    -- The prompt is shown again below the names. A Ctrl-D typed there is lost if it arrives during the statement.
    local said = look({ columns = 18 }, { PROMPT, "SCAN Fruit SELECT Pe" .. TAB .. "c" .. TAB .. "\n" },
      { "1 row", "", "running" })
    assert.matches("\nPeach  Pear\nPecan\n", said)
    has("3\n1 row\n", said)
  end)

  it("completes a statement of several lines, and Tab adds nothing to an unknown name", function()
    has("Name  Ada",
      look({}, "GET Users {", { "\n. ", '"User' .. TAB .. '"u_' .. TAB .. 'ada"} SELECT Na' .. TAB .. "\n" }))
  end)

  it("completes names of any language, whole characters at a time", function()
    prepare('CREATE Sizes {"partition_key":"Id:N"}', 'PUT Sizes {"Id":1,"Größe":7,"Grün":8,"Grad":9}')
    has('> PUT Sizes {"Größe":6,"Id":2}\nOK\n',
      look({}, { PROMPT, 'PUT Sizes {"G' .. TAB .. "ö" .. TAB .. '6,"Id":2}\n' }))
    -- An expression takes the others by NAMES only.
    has("SELECT Grad \nGrad  9\n", look({}, { PROMPT, 'GET Sizes {"Id":1} SELECT G' .. TAB .. "\n" }))
  end)

  it("finds every statement in the history again, but no password", function()
    server.execute("rm -f " .. folder .. "/.perilune_history")
    -- The terminal is closed under the second shell.
    look({}, 'get Users {"UserID":"a b\\\\"}', "AUTH ada secret", "atuh ada secret", "PING")
    assert.are.equal('_HiStOrY_V2_\nget\\040Users\\040{"UserID":"a\\040b\\134\\134"}\nPING\n',
      read ".perilune_history")
    assert.are.equal("600\n", (server.execute("stat -c %a " .. folder .. "/.perilune_history")))
    has('> get Users {"UserID":"a b\\\\"}\nthere is no such item', look({}, { PROMPT, "g" .. PAGE_UP .. "\n" }))
  end)
end)
