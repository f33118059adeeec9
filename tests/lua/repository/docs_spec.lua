--- The pages are true: their examples do what they show, their tables agree with the program, their links lead
-- somewhere. docs/internals/developing.md says how a block of code is marked.
local eventually = require "eventually"
local lfs = require "lfs"
local markdown = require "markdown"
local server = require "server"
local wire = require "wire"

-- Examples that are not run: their first line, and why.
local NOT_RUN = {
  ["./dev serve"] = "it builds, and serves until it is stopped",
  ["./dev build sanitize"] = "this test is part of that",
  ["examples/regions/run"] = "it builds, and examples_spec runs it",
  ["cmake -S . -B build/plain -DCMAKE_INSTALL_PREFIX=/usr/local"] = "it changes the machine",
  ["./dev bench"] = "it takes minutes",
  ["useradd --system --home-dir /var/lib/perilune --shell /usr/sbin/nologin perilune"] = "it changes the machine",
  ["./dev package"] = "it builds, and changes the machine",
  ['perilune check "$BACKUP"'] = "it changes the machine",
  ["systemctl enable --now perilune-backup.timer"] = "it changes the machine",
  ["set -a && . ./archive.env && set +a"] = "it changes the machine",
  ["systemctl stop perilune"] = "package_spec runs it on a copy of the machine",
  ["perilune backup --data n1 --data n3 --data n6 rescued"] = "ring_bank_backup_spec runs it on a stopped ring",
  ['aws dynamodb export-table-to-point-in-time --table-arn "$ARN" --s3-bucket "$BUCKET" --s3-prefix users'] =
    "it needs an account at AWS",
  ["podman run -p 127.0.0.1:8000:8000 -e PERILUNE_ACCESS=open -v perilune:/var/lib/perilune perilune"] =
    "it needs a container engine",
  ["services:"] = "it needs Compose and a container engine",
  ["ASAN_OPTIONS=detect_leaks=0 gdb build/sanitize/tests/unit/model/key_test"] = "a debugger waits for a person",
}

local RUN_ELSEWHERE = { cluster = "cluster_docs_spec.lua", kubernetes = "the campaign of that name" }

local checkout = lfs.currentdir()

local pages = { "README.md" }
for path in server.execute("find docs -name '*.md'"):gmatch "%S+" do pages[#pages + 1] = path end
table.sort(pages)

local function write(path, text)
  local file = assert(io.open(path, "wb"))
  file:write(text)
  file:close()
end

-- ---- what a page shows ---------------------------------------------------------------------------------

local function first_line(block)
  return block.text:match("^(.-)%s*\n"):gsub("%s+#.*", "")
end

-- The path under tables/ that a block names in its first line, or nil if the block is a program.
local function module_name(block)
  if block.language ~= "lua" then return nil end
  local name = block.text:match("^%-%- tables/([%w_/-]+%.lua)\n")
  assert(name or not ("\n" .. block.text):match("\nreturn {"), "a module begins with its name: -- tables/NAME.lua")
  return name
end

local function kind_of(block)
  if module_name(block) then return "module" end
  if block.language ~= "" then return block.language end
  return block.text:match("^> ") and "session" or block.text:match("^%$ ") and "commands" or "output"
end

--- Must be what the page shows, in which `...` stands for anything.
local function shows(expected, got, what)
  local pattern = expected:gsub("%p", "%%%0"):gsub("%%%.%%%.%%%.", ".-")
  if not got:match("^" .. pattern .. "$") then
    error(("%s\nthe page shows: %s\nbut it is:      %s"):format(what, expected, got), 0)
  end
end

-- ---- a page's server, and a folder that looks like a checkout ------------------------------------------------

local workspace = {}
workspace.__index = workspace

function workspace:save_module(block)
  local path = self.folder .. "/tables/" .. module_name(block)
  server.execute("mkdir -p " .. server.quote(path:match("^.*/")))
  write(path, block.text)
end

-- The tutorial works in a new project, and its modules appear only when the page shows them.
local function open_project()
  local self = setmetatable({ folder = server.new_folder() }, workspace)
  self.log = self.folder .. "/log"
  local said, code = server.execute(([[
cd %s && mkdir -p build/release && ln -s %s build/release/perilune && ln -s "$PL_LUA" build/release/lua5.4 &&
build/release/perilune new .]]):format(self.folder, server.program))
  assert(code == 0, said)
  self.server = assert(server.start(self.log, "--scripts", self.folder .. "/tables", "--data", self.folder .. "/data",
    "--dax", "127.0.0.1:0"))
  return self
end

local function open_workspace(blocks)
  local self = setmetatable({ folder = server.new_folder() }, workspace)
  self.log = self.folder .. "/log"
  server.execute(([[
cd %s && mkdir -p build/release tables && cp %s/examples/chat/*.lua tables && ln -s %s/examples . &&
ln -s %s build/release/perilune]]):format(self.folder, checkout, checkout, server.program))
  for i = #blocks, 1, -1 do -- backwards, so that the server starts with the first version of each file
    if module_name(blocks[i]) then self:save_module(blocks[i]) end
  end
  self.server = server.start(self.log, "--scripts", self.folder .. "/tables", "--data", self.folder .. "/data",
    "--dax", "127.0.0.1:0")
  assert(self.server, "the page's modules cannot be served: " .. markdown.read(self.log))
  local said, code = self.server:shell("--file", "examples/chat/seed.txt")
  assert(code == 0, said)
  return self
end

function workspace:close()
  if self.server then assert(self.server:stop() == 0, markdown.read(self.log)) end
  server.remove(self.folder)
end

-- The page's server listens where it found room, and nobody else's is talked to.
function workspace:localize(text)
  local ports = { ["7890"] = self.server.address:match("%d+$"), ["8000"] = self.server.http:match("%d+$"),
    ["8111"] = assert(table.concat(self.server.lines):match("dax://127%.0%.0%.1:(%d+)")) }
  text = text:gsub("perilune shell ", "perilune shell --connect 127.0.0.1:7890 ")
  for _, command in ipairs { "export", "import", "backup" } do
    text = text:gsub("perilune " .. command .. " ", "%0--connect 127.0.0.1:7890 ")
  end
  text = text:gsub("perilune upgrade%f[%z\n]", "%0 --connect 127.0.0.1:7890")
  text = text:gsub("redis%-cli ", "%0-s redis.socket ")
  return (text:gsub("127%.0%.0%.1([: ])(%d+)", function(between, port)
    return "127.0.0.1" .. between .. (ports[port] or port)
  end))
end

function workspace:execute(command)
  local line = "cd %s && PATH=$PWD/build/release:$PATH bash -e -o pipefail -c %s"
  return server.execute(line:format(self.folder, server.quote(self:localize(command))))
end

-- A program, and what it prints: that stands behind `mark`, as often as it comes.
function workspace:program(block, name, mark, command)
  local expected = {}
  for text in block.text:gmatch(mark .. " ([^\n]*)") do expected[#expected + 1] = text .. "\n" end
  write(self.folder .. "/" .. name, self:localize(block.text))
  local said, code = self:execute(command .. " " .. name)
  assert.are.equal(0, code, said)
  shows(table.concat(expected), (said:gsub("[ \t]+", " ")), name)
end

-- What triggers make of a write is there before the next command.
function workspace:wait_for_triggers(command)
  local writes = { PUT = true, UPDATE = true, DEL = true, BATCH = true, TRANSACT = true, CALL = true }
  if not writes[command:match("^%u*")] then return end
  for row in self.server:shell("-c", "TABLES"):gmatch("[^\n]+") do
    if row:find('"triggers":["', 1, true) then self.server:wait_for_triggers(row:match('"table":"(.-)"')) end
  end
end

-- An index that a RELOAD adds cannot be read until it is backfilled.
function workspace:wait_for_indexes()
  local deadline = os.time() + 120
  for name in self.server:shell("-c", "TABLES"):gmatch('"table":"(.-)"') do
    while self.server:shell("-c", "DESCRIBE " .. name):find('"backfilling"', 1, true) do
      assert(os.time() < deadline, "an index of " .. name .. " is still being backfilled")
    end
  end
end

-- ---- how each kind of example is run ------------------------------------------------------------------------

local run = {}

function run.output() end
run.module = workspace.save_module -- a later version of a file takes effect when the page sends RELOAD

function run.sh(at, block)
  local said, code = at:execute(block.text)
  assert.are.equal(0, code, said)
end

-- A Redis of the block's own, without a port.
local function start_redis(at)
  local pipe = assert(io.popen(("cd %s && echo $$ && exec redis-server --port 0 --unixsocket redis.socket --save ''")
    :format(at.folder)))
  local pid = pipe:read "l"
  repeat until assert(pipe:read "l", "Redis did not start"):lower():find "ready to accept"
  return setmetatable({}, { __close = function()
    server.execute("kill -KILL " .. pid)
    pipe:close()
  end })
end

function run.commands(at, block)
  local _ <close> = block.text:find("redis-cli", 1, true) and start_redis(at)
  for _, step in ipairs(markdown.session(block.text, "$")) do
    shows(step.reply, (at:execute(step.command)), step.command)
  end
end

-- The first command starts a cache in front of the page's server.
function run.cache(at, block)
  local steps = markdown.session(block.text, "$")
  local start = table.remove(steps, 1)
  local cache = assert(server.start_cache(at.log, at.server))
  local _ <close> = setmetatable({}, { __close = function() assert.are.equal(0, cache:stop()) end })
  local ports = { ["7892"] = cache.address:match("%d+$"), ["8001"] = cache.http:match("%d+$") }
  assert.are.equal(("perilune cache --origin %s --origin-line %s"):format(at.server.http, at.server.address),
    at:localize(start.command))
  shows(at:localize(start.reply:gsub("%d+", ports)), table.concat(cache.lines, "\n") .. "\n", start.command)
  for _, step in ipairs(steps) do
    local command = server.quote(server.program) .. step.command:gsub("%d+", ports):match("^perilune( .*)")
    shows(step.reply, (server.execute(command)), step.command)
  end
end

function run.session(at, block)
  for _, step in ipairs(markdown.session(block.text)) do
    shows(step.reply, (at.server:shell("-c", step.command)), step.command)
    at:wait_for_triggers(step.command)
    if step.command == "RELOAD" then at:wait_for_indexes() end
  end
end

function run.tcp(at, block)
  local from, to = wire.connect(at.server.address)
  for _, step in ipairs(markdown.session(block.text)) do
    to:write(step.command, "\n")
    to:flush()
    for line in step.reply:gmatch("[^\n]*\n") do shows(line, from:read("L") or "nothing", step.command) end
  end
  to:write("PING\n")
  to:flush()
  shows("OK\n", from:read("L") or "nothing", "after the last reply") -- there was no more than the page shows
  from:close()
  to:close()
end

function run.lua(at, block)
  local spec = block.text:match("^%-%- (spec/[%w_]+%.lua)\n")
  if spec then return write(at.folder .. "/" .. spec, block.text) end -- the page runs busted
  if at.opening then block = { text = at.opening .. block.text } end
  at.opening = at.opening or block.text:match("^%-%- Each example below begins with these lines%.\n.*")
  at:program(block, "program.lua", "%-%->", server.quote(os.getenv("PL_LUA")))
end

function run.python(at, block)
  at:program(block, "program.py", "#>", ("PYTHONPATH=%s/clients/python /usr/bin/python3 -B"):format(checkout))
end

function run.js(at, block)
  at:execute(([[[ -d node_modules ] || { mkdir node_modules && ln -s %s/tests/dynamo/node_modules/* node_modules &&
    ln -s %s/clients/javascript node_modules/perilune-client; }]]):format(checkout, checkout))
  at:program(block, "program.mjs", "//>", "node")
end

function run.ini(at, block)
  write(at.folder .. "/example.conf", block.text)
  local said, code = at:execute("build/release/perilune serve --config example.conf --print-config")
  assert.are.equal(0, code, said)
end

-- Each grammar begins a line, and what is set in under it belongs to it.
function run.grammar(at, block)
  for grammar in ("\n" .. block.text):gsub("\n(%S)", "\0%1"):gmatch("%z([^%z]+)") do
    local verb = grammar:match("^%u+")
    local help = at.server:shell("-c", "HELP " .. verb)
    assert.are.equal(help:match('"grammar":"(.*)","example"'):gsub("\\", ""), (grammar:gsub("%s+", " "):gsub(" $", "")))
  end
end

-- ---- the tests ----------------------------------------------------------------------------------------------

local function check_links(path, text)
  it("links only to what is there", function()
    for _, link in ipairs(markdown.links(text)) do
      local file, anchor = link:match("^([^#]*)#?(.*)$")
      if not link:match("^%a+:") then
        local target = file == "" and path or (path:match("^.*/") or "") .. file
        assert(lfs.attributes(target, "mode"), link .. " leads nowhere")
        assert(anchor == "" or markdown.anchors(markdown.read(target))[anchor], link .. " leads to no heading")
      end
    end
  end)
end

local function check_references(path, text)
  check_links(path, text)

  -- Where a row of a table names files of the program and functions, these are in those.
  it("names only functions that are there", function()
    for _, row in ipairs(markdown.rows(text)) do
      local sources, functions = {}, {}
      for _, word in ipairs(markdown.words(table.concat(row, " "))) do
        if word:match("^server/.*%.c$") then sources[#sources + 1] = markdown.read(word) end
        functions[#functions + 1] = word:match("^([%l_][%l%d_]*)%(%)$")
      end
      for _, name in ipairs(sources[1] and functions or {}) do
        assert(("\n" .. table.concat(sources, "\n")):find("\n%l[^\n;]*%f[%w_]" .. name .. "%([^;{]*\n{"),
          ("%s() is in none of the files beside it: %s"):format(name, row[2]))
      end
    end
  end)

  it("names only files that are there", function()
    for _, word in ipairs(markdown.words(markdown.prose(text))) do
      local folder = word:match("^(%l+)/[%w_/.-]*$")
      for _, root in ipairs { "", "server/" } do
        if folder and folder ~= "build" and lfs.attributes(root .. folder, "mode") == "directory" then
          assert(lfs.attributes(root .. word, "mode"), "there is no " .. root .. word)
        end
      end
    end
  end)
end

--- Is `word` a path in `folder`, or in one of the folders within it?
local function is_within(folder, word)
  for name in lfs.dir(folder) do
    if name ~= ".." and lfs.attributes(("%s/%s/%s"):format(folder, name, word), "mode") then return true end
  end
  return false
end

local explained = { "server/daemon/proxy", "server/engine/shard", "server/storage/raft" }
for part in lfs.dir("server") do
  if not part:find("%.") then explained[#explained + 1] = "server/" .. part end
end

for _, folder in ipairs(explained) do
  describe(folder .. "/README.md", function()
    local text = markdown.read(folder .. "/README.md")
    check_references(folder .. "/README.md", text)

    it("names its own files and folders as they are", function()
      for _, word in ipairs(markdown.words(markdown.prose(text))) do
        if word:match("^[%l%d_/]+%.[ch]$") or word:match("^[%l%d_/]+/$") then
          assert(is_within(folder, word) or lfs.attributes(word, "mode") or lfs.attributes("server/" .. word, "mode"),
            ("there is no %s in %s"):format(word, folder))
        end
      end
    end)
  end)
end

local OTHER_PAGES = "C*.md SECURITY.md bench/*.md bench/*/README.md examples/README.md " ..
  "examples/*/*.md tests/*.md tests/*/README.md"
for path in server.execute("ls " .. OTHER_PAGES):gmatch "%S+" do
  describe(path, function() check_links(path, markdown.read(path)) end)
end

local left_out = {}

for _, path in ipairs(pages) do
  describe(path, function()
    local text = markdown.read(path)
    local blocks = markdown.blocks(text)
    local at
    setup(function() at = path == "docs/start/tutorial.md" and open_project() or open_workspace(blocks) end)
    teardown(function() at:close() end)

    for _, block in ipairs(blocks) do
      local name = ("line %d: %s"):format(block.line, first_line(block))
      local reason = NOT_RUN[first_line(block)]
      if reason then
        left_out[first_line(block)] = true
        pending(name .. ": not run, because " .. reason)
      elseif kind_of(block) ~= "output" and not RUN_ELSEWHERE[block.language] then
        it(name, function()
          assert(run[kind_of(block)], "nobody knows how to run " .. kind_of(block))(at, block)
        end)
      end
    end

    check_references(path, text)
  end)
end

describe("what is not run", function()
  it("is on a page", function()
    for line in pairs(NOT_RUN) do assert(left_out[line], "no page shows " .. line) end
  end)
end)

-- ---- tables against the program -----------------------------------------------------------------------------

local function missing(from, words)
  local known, found = {}, {}
  for _, word in ipairs(from) do known[word] = true end
  for _, word in ipairs(words) do
    if not known[word] then found[#found + 1] = word end
  end
  return found
end

--- `listed` has only names that the program has, and `documented` (by default the same list) has all of them.
local function agree(listed, program, documented)
  assert(#program > 0, "the program said nothing")
  assert.are.same({}, missing(documented or listed, program), "the manual lacks these")
  assert.are.same({}, missing(program, listed), "the program does not have these")
end

local manual = ""
for _, path in ipairs(pages) do manual = manual .. markdown.read(path) end

--- The names in the tables under every such heading in `text`. By default, a row's names are in its first cell.
local function names(text, heading, names_in_row)
  local found = {}
  for section in markdown.prose(text):gsub("\n#+ ", "\0"):gmatch("[^\0]+") do
    for _, row in ipairs(section:match("^[^\n]*") == heading and markdown.rows(section) or {}) do
      for _, name in ipairs(names_in_row and names_in_row(row) or markdown.words(row[1])) do
        found[#found + 1] = name
      end
    end
  end
  return found
end

--- Compare a reference table with the program. Any other page can add rows to it under the same heading.
local function table_agrees(path, heading, program, names_in_row)
  agree(names(markdown.read(path), heading, names_in_row), program, names(manual, heading, names_in_row))
end

local function all(text, pattern)
  local found = {}
  for word in text:gmatch(pattern) do found[#found + 1] = word end
  return found
end

describe("the program and its pages agree about", function()
  local at
  setup(function() at = open_workspace {} end)
  teardown(function() at:close() end)

  local function ask(command)
    return (at.server:shell("-c", command))
  end

  local function flags_of(command)
    local flags = {}
    for line in server.run("help", command):gmatch("\n  (%-%-[^\n]+)") do
      flags[#flags + 1] = line:match("^(.-)  ") .. " " .. (line:match(" %[(.-)%]$") or "")
    end
    return flags
  end

  local function flag_in(row)
    local flag = markdown.words(row[1])[1]
    return { flag and flag .. " " .. (row[2]:match("^`(.-)`") or row[2]:match("^%d+") or "") }
  end

  it("flags and their defaults", function()
    local listed = {}
    for i, row in ipairs(markdown.rows(markdown.read("docs/reference/flags.md"))) do
      listed[i] = assert(flag_in(row)[1])
    end
    agree(listed, flags_of "serve")
  end)

  it("the flags of a cache, as far as they are not those of a server", function()
    local listed = names(markdown.read("docs/reference/cache.md"), "Flags of the cache", flag_in)
    agree(listed, flags_of "cache", table.move(listed, 1, #listed, #flags_of "serve" + 1, flags_of "serve"))
  end)

  it("commands", function()
    table_agrees("docs/reference/commands.md", "Commands", all(server.run("help"), "\n  perilune (%l+)"),
      function(row) return all(row[1], "`perilune (%l+)") end)
  end)

  -- Each flag appears, in any form, on one of the pages that mention its command.
  for command in ("local shell node ring region check export import copy backup restore"):gmatch "%l+" do
    it("the flags of perilune " .. command, function()
      local text, flags = "", all(server.run("help", command), "\n  (%-[%w-]+)")
      assert(#flags > 0, "no flag")
      for _, path in ipairs(pages) do
        local page = markdown.read(path)
        if page:find("perilune " .. command, 1, true) then text = text .. page end
      end
      for _, flag in ipairs(flags) do
        assert(text:find("`[^`\n]*%f[%w-]" .. flag:gsub("%p", "%%%0") .. "%f[^%w-]"), "the manual lacks " .. flag)
      end
    end)
  end

  -- Code that begins with another word is a command of another program.
  it("the existence of each flag that a page for users names", function()
    local help, named = "", {}
    for _, command in ipairs(all(server.run("help"), "\n  perilune (%l+)")) do
      help = help .. server.run("help", command)
    end
    for _, path in ipairs(pages) do
      local is_exempt = path:find "internals" or path:find "upgrading" -- which names the flags that are gone
      for _, code in ipairs(is_exempt and {} or markdown.words(markdown.prose(markdown.read(path)))) do
        if code:find "^%-%-" or code:find "^perilune " then
          for flag in code:gmatch "%-%-%l[%l-]*" do named[#named + 1] = flag end
        end
      end
    end
    assert(#named > 100, "hardly any flag")
    assert.are.same({}, missing(all(help, "%-%-%l[%l-]*"), named), "the program does not have these")
  end)

  it("the options of perilune.open", function()
    local known = select(2, pcall(require("perilune").open, { nope = 1 })):match("there are (.*)$")
    table_agrees("docs/reference/embedding.md", "Options of perilune.open",
      all(known:gsub(" and ", ", "), "[%w_]+"))
  end)

  it("the methods of db, each of which has a heading", function()
    local db <close> = assert(require("perilune").open(at.folder .. "/methods"))
    local methods = {}
    for name in pairs(getmetatable(db).__index) do methods[#methods + 1] = name end
    agree(all(manual, "\n#+ db:([%w_]+)"), methods)
  end)

  it("the methods of db, each of which has an example", function()
    local sections = 0
    for section in markdown.read("docs/reference/db.md"):gsub("\n#+ ", "\n\0"):gmatch("[^\0]+") do
      local method, example = section:match "^db:([%w_]+)", markdown.blocks(section)[1]
      if method then
        assert(example and example.text:find("db:" .. method .. "%f[^%w_]"), "no example calls db:" .. method)
        sections = sections + 1
      end
    end
    assert(sections > 30, "hardly any method")
  end)

  it("the members of the perilune module", function()
    local members = {}
    for name in pairs(require "perilune") do members[#members + 1] = name end
    agree({}, members, all(manual, "perilune%.([%w_]+)"))
  end)

  it("verbs", function()
    local shown = {}
    for _, block in ipairs(markdown.blocks(manual)) do
      if block.language == "grammar" then
        for verb in ("\n" .. block.text):gmatch("\n(%u+)") do shown[#shown + 1] = verb end
      end
    end
    agree(shown, all(ask "HELP", '"verb":"(%u+)"'))
  end)

  -- A verb that is given a clause that does not exist says which do.
  it("the clauses of each verb", function()
    local known = {}
    for _, verb in ipairs(all(ask "HELP", '"verb":"(%u+)"')) do
      local example = ask("HELP " .. verb):match('"example":"(.*)"}'):gsub("\\", "") .. " "
      local bare = example:match("^%u+ [^{[]*[{[].-[]}] ") or example:match("^%u+ %S+ ") or example
      local clauses = ask(bare .. "NOPE"):match("expected one of ([%u ]+),") or ""
      for clause in clauses:gmatch("%u+") do known[#known + 1] = verb .. " " .. clause end
    end
    assert(#known > 50, "hardly any clause")
    table_agrees("docs/reference/line-protocol.md", "Clauses", known, function(row)
      local shown = {}
      for verb in row[2]:gmatch("%u+") do shown[#shown + 1] = verb .. " " .. row[1]:match("%u+") end
      return shown
    end)
  end)

  -- A definition with a field that does not exist is told which do.
  for what, definition in pairs {
    ["a table"] = '{"partition_key":"Id:S","nope":1}',
    ["an index"] = '{"partition_key":"Id:S","indexes":{"ByX":{"nope":1}}}',
    ["throughput"] = '{"partition_key":"Id:S","throughput":{"nope":1}}',
    ["a trigger"] = '{"partition_key":"Id:S","stream":"new_image","triggers":{"t":{"nope":1}}}',
  } do
    it("the fields of " .. what, function()
      local known = assert(ask("CREATE Tries " .. definition):match("known here are ([^\n]+)"))
      local page = ({ ["an index"] = "indexes", ["a trigger"] = "triggers" })[what] or "definitions"
      table_agrees("docs/reference/" .. page .. ".md", "Fields of " .. what, all(known, "[%w_]+"))
    end)
  end

  it("error codes", function()
    local codes, seen = {}, {}
    local map = markdown.read("server/base/error.h"):match("#define PL_ERROR_MAP(.-)\n\n")
    for code in map:gmatch('X%(%w+, %-%d+, "(%w+)"') do
      if not seen[code] then codes[#codes + 1], seen[code] = code, true end
    end
    assert(#codes > 15, "hardly any code")
    table_agrees("docs/reference/errors.md", "Error codes", codes)

    local of_client = missing(codes, all(server.execute "cat lua/perilune/client/*.lua", '"(%u%a+Exception)"'))
    local section = markdown.section(markdown.read "docs/reference/errors.md", "Codes of the Lua client")
    agree(all(section, "`(%a+)`"), of_client)
  end)

  it("the operations of DynamoDB's API", function()
    local shown, calls = {}, {}
    for _, row in ipairs(markdown.rows(markdown.section(markdown.read("docs/reference/dynamodb.md"), "Operations"))) do
      for name in row[2]:gmatch("%u%w+") do shown[#shown + 1] = name end
    end
    local map = markdown.read("server/protocol/dynamo/call.h"):match("#define PL_DYNAMO_CALLS(.-)\n\n")
    for name in map:gmatch("X%((%l[%l_]+),") do
      calls[#calls + 1] = ("_" .. name):gsub("_(%l)", string.upper)
    end
    assert(#calls > 30, "hardly any call")
    agree(shown, calls)
  end)

  it("the events of the log", function()
    local sources = server.execute("find server -name '*.c' -exec cat {} +")
    local shown, events = names(manual, "Log"), {}
    for _, name in ipairs(shown) do
      assert(sources:find('"' .. name .. '"', 1, true), "the program never logs " .. name)
    end
    -- Behind the level stands the name of an event, or a choice of several.
    for choice in sources:gmatch("PL_LOG_%u+,([^;]*)") do
      for before, name in choice:gmatch('([^"]*)"([^"\n]*)"') do
        if before:find(",", 1, true) then break end
        events[#events + 1] = name
      end
    end
    for name in sources:gmatch('failed%(server, "([^"]+)"') do events[#events + 1] = name end
    assert(#events > 20, "hardly any event")
    assert.are.same({}, missing(all(manual, "%f[`]`(%l[^`\n]*)`"), events), "the manual lacks these")
  end)

  it("the metrics of STATS", function()
    local stats = eventually("the tables' disk space is measured", function()
      return ask "STATS":match '^{(.*"table_space_bytes".*)'
    end)
    table_agrees("docs/reference/metrics.md", "Metrics", all((stats:gsub("%b{}", "")), '"([%w_]+)":'))
  end)
end)
