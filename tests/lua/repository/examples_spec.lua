--- The examples run as they are: their seeds load, their sessions answer as written, their READMEs can be pasted.
local lfs = require "lfs"
local markdown = require "markdown"
local server = require "server"

local EXAMPLES = { "chat", "links", "shop" }
local read, session = markdown.read, markdown.session

local function write(path, text)
  local file = assert(io.open(path, "wb"))
  file:write(text)
  file:close()
end

local function modules(example)
  local texts = {}
  for name in lfs.dir("examples/" .. example) do
    if name:match("%.lua$") then texts[name] = read("examples/" .. example .. "/" .. name) end
  end
  return texts
end

-- Everything that is stored, as one text.
local function everything(running)
  local texts = {}
  for _, name in ipairs(running:tables()) do
    local rows, code = running:shell("-c", "SCAN " .. name)
    assert.are.equal(0, code, rows)
    texts[#texts + 1] = name .. "\n" .. rows
  end
  return table.concat(texts)
end

-- The session may show what triggers make of the seed.
local function seed(running, home)
  local said, code = running:shell("--file", home .. "/seed.txt")
  assert.are.equal(0, code, said)
  assert.are.equal("", (said:gsub("OK\n", "")))
  for _, name in ipairs(running:tables()) do running:wait_for_triggers(name) end
end

local folder, log
local begun = {}

local function start(...)
  local running, code = server.start(log, ...)
  assert(running, "the server ended with " .. tostring(code) .. ": " .. read(log))
  begun[#begun + 1] = running
  return running
end

local function stop(running)
  assert.are.equal(0, running:stop(), read(log))
end

local function set_up()
  folder = server.new_folder()
  log = folder .. "/log"
  write(log, "")
end

local function tear_down()
  for i = #begun, 1, -1 do
    if not begun[i].stopped then begun[i]:stop() end
    begun[i] = nil
  end
  server.remove(folder)
end

for _, example in ipairs(EXAMPLES) do
  describe("the example " .. example, function()
    local home = "examples/" .. example
    before_each(set_up)
    after_each(tear_down)

    it("answers as its transcript says, and remembers #threads", function()
      local flags = { "--scripts", home, "--data", folder .. "/data" }
      local running = start(table.unpack(flags))
      seed(running, home)

      local steps = session(read(home .. "/transcript.txt"))
      assert(#steps > 5, "hardly a session")
      for _, step in ipairs(steps) do
        assert.are.equal("> " .. step.command .. "\n" .. step.reply,
          "> " .. step.command .. "\n" .. running:shell("-c", step.command))
      end

      local check, code = running:shell("-c", "CHECK")
      assert.are.equal(0, code, check)
      assert.is_truthy(check:find('"ok":true', 1, true), check)
      for _, name in ipairs(running:tables()) do running:wait_for_triggers(name) end
      local stored = everything(running)
      assert(select(2, stored:gsub("\n{", "")) > 2, "hardly anything is stored: " .. stored)
      stop(running)

      running = start(table.unpack(flags))
      assert.are.equal(stored, everything(running))
      stop(running)
      check, code = server.run("check", folder .. "/data")
      assert.are.equal(0, code, check)
    end)

    -- The same session through a pipe, where all replies come in one stream.
    it("answers a pipe in the order of the commands", function()
      local running = start("--scripts", home, "--data", folder .. "/data")
      local commands, replies = {}, {}
      seed(running, home)
      for i, step in ipairs(session(read(home .. "/transcript.txt"))) do
        commands[i], replies[i] = step.command, step.reply
      end
      write(folder .. "/commands", table.concat(commands, "\n") .. "\n")
      local said = server.execute(("%s shell --connect %s <%s"):format(server.quote(server.program), running.address,
        server.quote(folder .. "/commands")))
      assert.are.equal(table.concat(replies), said)
      stop(running)
    end)

    it("has a README whose commands can be pasted", function()
      local checkout = lfs.currentdir()
      local paste = {}
      for _, block in ipairs(markdown.blocks(read(home .. "/README.md"))) do
        if block.language == "sh" then paste[#paste + 1] = block.text end
      end
      assert(#paste >= 2, "one block starts the server, another uses it")

      -- A checkout in which ./dev serve takes a free port instead of building, and the shell finds it.
      lfs.mkdir(folder .. "/build")
      lfs.mkdir(folder .. "/build/release")
      assert(lfs.link(checkout .. "/examples", folder .. "/examples", true))
      write(folder .. "/dev", ([[
[ "$1" = serve ] || { echo "only serve is known here, not $1" >&2; exit 2; }
shift
echo $$
exec %s serve --listen 127.0.0.1:0 --http off "$@"
]]):format(server.quote(server.program)))
      server.execute("chmod +x " .. server.quote(folder .. "/dev"))
      local running, code = server.start_by(("cd %s && bash -c %s 2>>%s"):format(server.quote(folder),
        server.quote(paste[1]), server.quote(log)))
      assert(running, "the first block ended with " .. tostring(code) .. ": " .. read(log))
      begun[#begun + 1] = running
      write(folder .. "/build/release/perilune", ([[
verb=$1
shift
exec %s "$verb" --connect %s "$@"
]]):format(server.quote(server.program), running.address))
      server.execute("chmod +x " .. server.quote(folder .. "/build/release/perilune"))

      for i = 2, #paste do
        local said
        said, code = server.execute(("cd %s && bash -e -c %s"):format(server.quote(folder), server.quote(paste[i])))
        assert.are.equal(0, code, paste[i] .. said)
      end
      assert(select(2, everything(running):gsub("\n{", "")) > 2, "what was pasted stored hardly anything")
      stop(running)
    end)

    it("has a README that shows what is so", function()
      local replies, texts, shown = {}, modules(example), 0
      for _, step in ipairs(session(read(home .. "/transcript.txt"))) do
        replies[step.command] = replies[step.command] or step.reply
      end
      for _, block in ipairs(markdown.blocks(read(home .. "/README.md"))) do
        if block.text:match("^> ") then
          for _, step in ipairs(session(block.text)) do
            shown = shown + 1
            assert.are.equal(replies[step.command] or "not in transcript.txt", step.reply, step.command)
          end
        elseif block.language == "lua" then
          local found = false
          for _, text in pairs(texts) do found = found or text:find(block.text, 1, true) ~= nil end
          assert(found, "no module has this: " .. block.text)
        end
      end
      assert(shown > 2, "the README shows hardly any session")
    end)
  end)
end

describe("the example regions #direct", function()
  it("prints what its README shows, and the README quotes its module", function()
    local blocks = markdown.blocks(read "examples/regions/README.md")
    local said, code = server.execute("examples/regions/run " .. server.quote(server.program))
    assert.are.equal("examples/regions/run\n", blocks[1].text)
    assert.are.equal(blocks[2].text, said)
    assert.are.equal(0, code)
    assert.is_truthy(modules("regions")["carts.lua"]:find(blocks[3].text, 1, true))
  end)
end)

describe("the example arena #direct", function()
  it("passes its own tests", function()
    local said, code = server.execute "PL_SPEC_TAGS= tests/lua/run examples/arena/spec/arena_spec.lua"
    assert(code == 0 and said:find "\n[1-9]%d* passed, 0 failed", said)
  end)
end)

describe("examples/", function()
  it("holds no example that is not tested here", function()
    local found = {}
    local tested_apart = { blog = "blog_spec", nginx = "client_nginx_spec", ["local-ring"] = "local_ring_spec",
                           compose = "the campaign kubernetes", ["chat-web"] = "browser_chat",
                           regions = "the test above", arena = "the test above" }
    for name in lfs.dir("examples") do
      if not name:match("^%.") and name ~= "README.md" then
        assert(read("examples/README.md"):find("[" .. name .. "](", 1, true), "examples/README.md lacks " .. name)
        if not tested_apart[name] then found[#found + 1] = name end
      end
    end
    table.sort(found)
    assert.are.same(EXAMPLES, found)
  end)
end)

describe("./dev serve", function()
  -- A checkout whose program is built, so that cmake has nothing to do. The ports are free ones.
  before_each(function()
    set_up()
    local said, code = server.execute(([[cp -r dev CMakePresets.json examples %s && cd %s &&
      mkdir -p build/release tools notes && ln -s %s build/release/perilune &&
      echo '[ $1 != --version ] || echo 4.4.0' >tools/cmake && chmod +x tools/cmake]])
      :format(folder, folder, server.quote(server.program)))
    assert.are.equal(0, code, said)
    assert(lfs.mkdir(folder .. "/build/lua-" .. read "dev":match "\nlua_version=(%S+)")) -- so nothing is fetched
    write(folder .. "/notes/notes.lua", 'return { table = "Notes", partition_key = "id:S" }')
    write(folder .. "/notes.conf", "scripts = notes\ndata = notes.data\n")
  end)
  after_each(tear_down)

  local function serve(flags)
    local running, code = server.start_by(([[cd %s && PATH=$PWD/tools:$PATH PERILUNE_LISTEN=127.0.0.1:0 ]] ..
      [[PERILUNE_HTTP=127.0.0.1:0 sh -c 'echo $$; exec ./dev serve %s' 2>>log]]):format(folder, flags))
    assert(running, "it ended with " .. tostring(code) .. ": " .. read(log))
    begun[#begun + 1] = running
    return running
  end

  it("answers as the README's first screen says", function()
    local running, shown = serve "", nil
    for _, block in ipairs(markdown.blocks(read "README.md")) do
      if not shown and block.text:match "^> " then shown = session(block.text) end
    end
    assert(shown and #shown > 2, "hardly a session")
    for _, step in ipairs(shown) do
      assert.are.equal(step.reply, (running:shell("-c", step.command)), step.command)
    end
    stop(running)
    assert(lfs.attributes(folder .. "/chat.data/format", "mode"))
  end)

  it("stops at once and names what is missing, if its tools are old and it cannot fetch others", function()
    local said, code = server.execute(([[cd %s && echo 'echo gcc 12.2.0' >tools/gcc &&
      echo 'echo 3.25.1' >tools/cmake && chmod +x tools/gcc && PATH=$PWD/tools:/usr/bin:/bin ./dev serve]])
      :format(folder))
    assert.matches("^dev: this needs GCC 16 and CMake 4.4 or newer%. [^\n]* micromamba[^\n]*\n$", said)
    assert.are.equal(1, code)
  end)

  it("serves the example with any flags that name nothing else to serve", function()
    local running = serve "--http off --sync=never"
    assert.is_nil(running.http)
    assert.are.same({ "Inbox", "Messages", "Users" }, running:tables())
  end)

  it("serves what its flags name in place of the example", function()
    for _, flags in ipairs { "--scripts notes --data notes.data", "--scripts=notes", "--config notes.conf" } do
      local running = serve(flags)
      assert.are.same({ "Notes" }, running:tables(), flags)
      stop(running)
    end
    local running = serve "--data empty.data"
    assert.is_truthy(running.lines[4]:find("none yet", 1, true), running.lines[4])
    assert.is_nil(lfs.attributes(folder .. "/chat.data"))
  end)
end)
