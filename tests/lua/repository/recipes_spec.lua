--- The recipes of docs/build/recipes.md keep their promises with concurrent clients. Their code is taken from the page.
local json = require("perilune").json
local markdown = require "markdown"
local polling = require "polling"
local server = require "server"
local wire = require "wire"

local CLIENTS = 8

describe("docs/build/recipes.md", function()
  local folder, running
  local page, modules = markdown.read "docs/build/recipes.md", {}

  ---@param name string
  ---@param text string
  local function save(name, text)
    local file <close> = assert(io.open(("%s/tables/%s"):format(folder, name), "w"))
    assert(file:write(text))
  end

  --- Run a statement that must succeed.
  ---@param statement string
  ---@return table[] rows
  local function rows(statement)
    local said, code = running:shell("-c", statement)
    assert.are.equal(0, code, said)
    local found = {}
    for line in said:gmatch "{[^\n]*" do found[#found + 1] = json.decode(line) end
    return found
  end

  ---@param name string of a table
  ---@return table[] items
  local function scan(name) return rows(("SCAN %s CONSISTENT"):format(name)) end

  --- Run `work` once for each client. Each has its own connection, and all have a request in flight together.
  ---@param work fun(ask: (fun(format: string, ...): string), client: integer) `ask` returns a reply of one line
  local function together(work)
    local clients = {}
    for client = 1, CLIENTS do
      clients[client] = coroutine.wrap(function()
        local from, to = wire.connect(running.address)
        work(function(format, ...)
          assert(to:write(format:format(...), "\n"))
          assert(to:flush())
          coroutine.yield(true)
          return assert(from:read "l")
        end, client)
        from:close()
        to:close()
      end)
    end
    while next(clients) do
      for client, resume in pairs(clients) do
        if not resume() then clients[client] = nil end
      end
    end
  end

  --- Whether a call succeeded. The only failure allowed is the given refusal.
  ---@param reply string
  ---@param refusal string?
  ---@return boolean
  local function accepted(reply, refusal)
    if reply:match "^OK" then return true end
    assert.are.equal(refusal and "ERR WriteRejectedException " .. refusal or "OK", reply)
    return false
  end

  ---@param items table[]
  ---@param key string
  ---@param value string
  ---@return table sums of the attribute `value`, by the attribute `key`
  local function sums(items, key, value)
    local found = {}
    for _, item in ipairs(items) do found[item[key]] = (found[item[key]] or 0) + item[value] end
    return found
  end

  setup(function()
    folder = server.new_folder()
    server.execute("mkdir " .. server.quote(folder .. "/tables"))
    for _, block in ipairs(markdown.blocks(page)) do
      local name = block.text:match "^%-%- tables/(%S+)\n"
      if name then
        modules[name] = block.text
        save(name, block.text)
      end
    end
    save("sales.lua", 'return { table = "Sales", partition_key = "Id:N" }') -- as it is before the recipe
    running = assert(server.start(folder .. "/log", "--scripts", folder .. "/tables", "--data", folder .. "/data"))
    for statement in page:gmatch "\n> (CREATE [^\n]*)" do rows(statement) end
  end)

  teardown(function()
    assert.are.equal(0, running:stop())
    server.remove(folder)
  end)

  it("gives a mail address to exactly one member, and frees the previous one", function()
    local winners = 0
    together(function(ask, client)
      for round = 1, 10 do
        local reply = ask('CALL set_mail {"id":"m%d-%d","mail":"%d@example.org"}', client, round, round)
        if accepted(reply, "that address is taken") then winners = winners + 1 end
      end
    end)
    assert.are.equal(10, winners)
    together(function(ask, client) -- two members keep changing their addresses
      for i = 1, 10 do
        local reply = ask('CALL set_mail {"id":"m%d","mail":"%d@EXAMPLE.net"}', client % 2, (client + i) % 5)
        accepted(reply, "that address is taken")
      end
    end)
    for _, member in ipairs(scan "Members") do
      assert.are.same({ member }, rows(('GET Members/ByMail {"Mail":"%s"}'):format(member.Mail:lower())))
    end
    assert.are.equal(12, #rows "SCAN Members/ByMail")
  end)

  it("numbers invoices without gaps or duplicates", function()
    local given, stored = {}, {}
    together(function(ask, client)
      for _ = 1, 10 do
        local reply = ask('CALL new_invoice {"customer":"c%d"}', client)
        given[tonumber(reply:match "^OK (%d+)$") or error(reply)] = "c" .. client
      end
    end)
    for no = 1, CLIENTS * 10 do assert.is_not_nil(given[no]) end
    for _, invoice in ipairs(scan "Invoices") do stored[invoice.No] = invoice.Customer end
    assert.are.same(given, stored)
  end)

  it("loses no points of a leaderboard", function()
    local update = assert(page:match "\n> (UPDATE Scores [^\n]* ADD Points 7)\n")
    together(function(ask)
      for _ = 1, 10 do accepted(ask(update)) end
    end)
    local found
    for _ in polling() do -- in a ring, a global index follows its table with a delay
      found = sums(rows 'QUERY Scores/ByPoints WHERE Game = "go"', "Player", "Points")
      if found.ada == CLIENTS * 70 then break end
    end
    assert.are.same({ ada = CLIENTS * 70 }, found)
  end)

  it("gives each message of a queue to one worker, and again if it is not deleted", function()
    local taken, count = {}, 0
    together(function(ask, client)
      for i = 1, 10 do accepted(ask('CALL push {"topic":"t","id":"%d-%d","body":"b"}', client, i)) end
      while true do
        local reply = ask 'CALL take {"topic":"t"}'
        if reply == "OK null" then break end
        local id = assert(reply:match '^OK .*"Id":"(.-)"', reply)
        assert.is_nil(taken[id])
        taken[id], count = true, count + 1
        if client > 1 then accepted(ask('DEL Queue {"Topic":"t","Id":"%s"}', id)) end -- the first never finishes
      end
    end)
    assert.are.equal(CLIENTS * 10, count)
    rows 'CALL push {"topic":"u","id":"m","body":"b"}'
    assert.are.equal("m", rows('CALL take {"topic":"u"}')[1].Id)
    rows 'UPDATE Queue {"Topic":"u","Id":"m"} ADD Due -301' -- as if its five minutes had passed
    assert.are.equal("m", rows('CALL take {"topic":"u"}')[1].Id)
  end)

  it("allows exactly as many calls as the rate limit says, and more in the next window", function()
    local allowed = 0
    together(function(ask)
      for _ = 1, 15 do
        if accepted(ask 'CALL allow {"user":"ada"}', "too many requests") then allowed = allowed + 1 end
      end
    end)
    assert.are.equal(100, allowed)
    rows(('UPDATE Windows {"User":"ada"} SET Ends = %d'):format(os.time() - 1))
    assert.are.equal("99\n", (running:shell("-c", 'CALL allow {"user":"ada"}')))
  end)

  -- A cache refuses JOB.
  it("deletes more items than a transaction could #uncached", function()
    together(function(ask, client)
      for i = 1, 16 do accepted(ask('PUT Events {"Id":%d,"Year":%d}', client * 100 + i, 2004 + i)) end
    end)
    rows "JOB purge"
    assert.are.same({ [2020] = CLIENTS * 2020 }, sums(scan "Events", "Year", "Year"))
  end)

  it("keeps an item that changes between the scan and its delete, and deletes the others #uncached", function()
    local change = 'if event.Id %% 2 == 0 then db:put("Events", { Id = event.Id, Year = 2030 }) end %0'
    save("events.lua", (modules["events.lua"]:gsub("db:delete", change)))
    rows "RELOAD"
    for id = 1, 6 do rows(('PUT Events {"Id":%d,"Year":2019}'):format(id)) end
    rows "JOB purge"
    local ids = sums(scan "Events", "Year", "Id")
    assert.are.same({ 2 + 4 + 6 }, { ids[2030], ids[2019] })
  end)

  -- A cache refuses RELOAD.
  it("counts each existing sale once while clients add, change and delete sales #uncached", function()
    local put = 'PUT Sales {"Id":%d,"Shop":"s%d","Cents":%d}'
    together(function(ask, client)
      for i = 1, 40 do accepted(ask(put, client * 100 + i, i % 3, i)) end
    end)
    save("sales.lua", modules["sales.lua"])
    together(function(ask, client)
      for i = 1, 10 do
        if client == 1 and i == 3 then accepted(ask "RELOAD") end
        accepted(ask('UPDATE Sales {"Id":%d} ADD Cents 5', client * 100 + i))
        accepted(ask('DEL Sales {"Id":%d}', client * 100 + 10 + i))
        accepted(ask(put, client * 100 + 35 + i, client % 3, 1000 + i)) -- five replace a sale, and five are new
      end
    end)
    local deadline = os.time() + 120
    while rows("DESCRIBE Sales")[1].migration_state.totals.state ~= "finished" do
      assert(os.time() < deadline, "the migration does not finish")
    end
    running:wait_for_triggers "Sales"
    assert.are.same(sums(scan "Sales", "Shop", "Cents"), sums(scan "Totals", "Shop", "Cents"))
  end)

  it("neither overdraws an account nor pays twice for one token", function()
    local expected = { a0 = 100, a1 = 100, a2 = 100, payer = 100, payee = 0 }
    for id, cents in pairs(expected) do rows(('PUT Accounts {"Id":"%s","Cents":%d}'):format(id, cents)) end
    local transfer = 'CALL transfer {"from":"%s","to":"%s","cents":%d} TOKEN "%s"'
    together(function(ask, client)
      for i = 1, 10 do
        local from, to, cents = "a" .. (client + i) % 3, "a" .. client * i % 3, 10 * client
        if accepted(ask(transfer, from, to, cents, client .. "-" .. i), "not enough money") then
          expected[from] = expected[from] - cents
          expected[to] = expected[to] + cents
        end
      end
      accepted(ask(transfer, "payer", "payee", 10, "shared"))
      accepted(ask(transfer, "payer", "payee", 40, "own-" .. client), "not enough money")
    end)
    expected.payer, expected.payee = 10, 90 -- 10 once, and 40 twice
    assert.are.same(expected, sums(scan "Accounts", "Id", "Cents"))
    for _, cents in pairs(expected) do assert.is_true(cents >= 0) end
  end)
end)
