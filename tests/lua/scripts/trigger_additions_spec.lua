--- Generated triggers store no addition twice, whatever their conditions, their failures and other writers do.
-- Each addition of each record has a counter of its own, so a repeat shows as a 2. PL_SEED repeats a run's programs.
local deployments = require "deployments"
local release = require "release"
local ring = require "ring"
local server = require "server"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()
local ROUNDS = os.getenv "PL_QUICK" and 2 or 8 -- each has one record for each trigger
local GATES = 2 -- a record fails at each of them, until the test opens it
local RETRIES = { -1, -1, -1, 0, -1, 1 } -- of the triggers. Those with a limit go on as dead letters

-- ---- programs -------------------------------------------------------------------------------------------

-- In these texts, KEY is an item's key and NAME a counter. Each text is an expression that is true if it has added.
local function update(expression, condition)
  return ('db:update("Out", KEY, %q, { condition = %q })'):format(expression, condition)
end

local function transact(other, options)
  return ('db:transact({ { update = "Out", key = KEY, expression = "ADD NAME 1" }, %s }, { %s })')
    :format(other, options)
end

-- Nothing makes these guards hold again.
local LASTING = {
  update("ADD NAME 1", "attribute_not_exists(NAME)"),
  update("SET NAME = list_append(if_not_exists(NAME, []), [1])", "NOT contains(NAME, 1)"),
  update("ADD NAME 1 SET Seen_NAME = true", "attribute_not_exists(Seen_NAME)"),
  transact('{ put = "Out", item = { Id = "receipt NAME" }, condition = "attribute_not_exists(Id)" }', ""),
  transact("", 'token = "NAME"'),
}

-- These look like guards. But they hold again after another writer, or even without one.
local WEAK = {
  update('ADD NAME 1 SET Last = "NAME"', 'Last <> "NAME"'),
  update('ADD NAME 1 SET Phase = "active"', 'Phase <> "banned"'),
  update("SET NAME = if_not_exists(NAME, 0) + 1, Busy = true", "attribute_not_exists(Busy)"),
  update("SET NAME = list_append(if_not_exists(NAME, []), [1]), Busy = true", "attribute_not_exists(Busy)"),
  'db:update("Out", KEY, "ADD NAME 1 SET Last = :id", { condition = "Last <> :id", returns = "ALL_NEW",'
    .. " values = { id = tostring(math.random(1 << 60)) } })",
  transact('{ put = "Out", item = { Id = "lock" }, condition = "attribute_not_exists(Id)" }', ""),
  transact("", "token = tostring(math.random(1 << 60))"),
}

local UNGUARDED = {
  'db:update("Out", KEY, "ADD NAME 1")',
  update("ADD NAME 1", "attribute_not_exists(NAME) OR NAME < 9"),
  update("ADD NAME 1", "@always"),
  transact("", ""),
}

local PADDING = 'for i = 1, 101 do db:delete("Out", { Id = "none" .. i }) end' -- too much for a transaction

local function pick(list) return list[math.random(#list)] end

--- The function for one record. `counters` has each counter's item. The first trigger gets only lasting guards, and the
--- second begins with a weak one.
local function generate(round, trigger)
  local is_lasting = trigger == 1 or trigger > 2 and math.random(4) == 1
  local program = { id = round, counters = {}, is_lasting = is_lasting }
  local lines, count = {}, 0

  local function addition(kinds)
    count = count + 1
    local name = ("C%d_%d_%d"):format(round, trigger, count)
    local item = ("%d %s %d"):format(round, is_lasting and trigger or "shared", math.random(2))
    kinds = kinds or is_lasting and LASTING or pick { LASTING, LASTING, WEAK, WEAK, WEAK, WEAK, WEAK, UNGUARDED }
    program.counters[name] = item
    return (pick(kinds):gsub("NAME", name):gsub("KEY", ("{ Id = %q }"):format(item)))
  end

  -- A branch changes which additions a retry makes.
  local function statement()
    if is_lasting or math.random(4) > 1 then return "local _ = " .. addition() end
    return ("if %s%s then\n  local _ = %s\nend"):format(pick { "", "not " }, addition(), addition())
  end

  if trigger == 2 then lines[1] = "local _ = " .. addition { WEAK[2] } end
  for gate = 1, GATES + 1 do
    for _ = 1, trigger == 2 and gate == 1 and 0 or math.random(3) do lines[#lines + 1] = statement() end
    local is_open = ("level(db) >= %d"):format(round * 10 + gate)
    if gate == 1 then -- with the second form, a retry can fit into a transaction
      local padding = pick { PADDING, ("if not (%s) then %s end"):format(is_open, PADDING) }
      table.insert(lines, math.random(#lines + 1), padding)
    end
    if gate <= GATES then lines[#lines + 1] = ('assert(%s, "closed")'):format(is_open) end
  end
  program.text = ("function(db)\n%s\nend"):format(table.concat(lines, "\n"))
  return program
end

local function module_of(trigger, programs, parallel)
  local texts = {}
  for round, program in ipairs(programs) do texts[round] = program.text end
  return ([[
    local function level(db) return db:get("Out", { Id = "gate" }, { consistent = true }).Level end
    local programs = { %s }
    return { table = "Orders%d", partition_key = "Id:N", stream = "keys_only", triggers = { t = {
      retries = %d, parallel = %d, run = function(records, db)
        for _, record in ipairs(records) do programs[record.keys.Id](db) end
      end } } }]]):format(table.concat(texts, ",\n"), trigger, RETRIES[trigger], parallel)
end

local OUT = [[return { table = "Out", partition_key = "Id:S", conditions = { always = function() return true end } }]]

-- ---- running them ---------------------------------------------------------------------------------------

local at, programs

local function modules(parallel)
  local texts = { ["out.lua"] = OUT }
  for trigger in ipairs(RETRIES) do
    texts[("orders%d.lua"):format(trigger)] = module_of(trigger, programs[trigger], parallel)
  end
  return texts
end

--- Call a method of `db` until no failover interrupts it.
local function ask(method, ...)
  local args = table.pack(...)
  return table.unpack(at:await(method, function()
    local result, why = at.db[method](at.db, table.unpack(args, 1, args.n))
    return why == nil and { result }
  end))
end

local function stats(trigger) return ask("stats", "Orders" .. trigger).triggers.t end

local function wait_for_attempts()
  for trigger in ipairs(RETRIES) do
    at:await("an attempt has ended", function()
      local now = stats(trigger)
      return now.lag_records == 0 or now.waiting > 0
    end)
  end
end

-- A lane that waits may not have seen the open gate yet.
local function wait_for_retries()
  local failures = {}
  for trigger in ipairs(RETRIES) do failures[trigger] = stats(trigger).failures end
  for trigger in ipairs(RETRIES) do
    at:await("a retry has ended", function()
      local now = stats(trigger)
      return now.lag_records == 0 or now.failures ~= failures[trigger]
    end)
    ask("replay_dead_letters", ("Orders%d/t"):format(trigger))
  end
end

local function interfere(round)
  for item = 1, 2 do
    if math.random(4) > 1 then
      ask("update", "Out", { Id = ("%d shared %d"):format(round, item) }, 'SET Last = "other" REMOVE Busy')
    end
  end
  if math.random(4) > 1 then ask("delete", "Out", { Id = "lock" }) end
end

local function disturb(round, gate)
  if gate == 1 then
    at:crash()
  elseif at.kind == "ring" then
    ring.must("n1", "RING GROUPS " .. (round % 4 == 0 and 3 or 2)) -- partitions move during the retries
  else
    at:reload(modules(math.random(5)))
  end
end

local function play(round, has_faults)
  ask("put", "Out", { Id = "gate", Level = round * 10 })
  for trigger in ipairs(RETRIES) do ask("put", "Orders" .. trigger, { Id = round }) end
  if has_faults and round > 2 then at:crash() end -- in the middle of the first runs
  wait_for_attempts()
  for gate = 1, GATES do
    interfere(round)
    if has_faults then disturb(round, gate) end
    ask("put", "Out", { Id = "gate", Level = round * 10 + gate })
    wait_for_retries()
  end
  for trigger in ipairs(RETRIES) do
    at:await("the record is passed", function() return stats(trigger).lag_records == 0 end)
    ask("replay_dead_letters", ("Orders%d/t"):format(trigger))
  end
end

--- Returns the error of the record's dead letter, if it has one.
local function check(trigger, program, keeps_retries)
  local failure
  for _, letter in ipairs(ask("dead_letters", ("Orders%d/t"):format(trigger)).items) do
    if letter.keys.Id == program.id then failure = letter.error end
  end
  local context = ("\n%s\n%s"):format(failure or "it is no dead letter", program.text)
  for name, item in pairs(program.counters) do
    local value = (ask("get", "Out", { Id = item }, { consistent = true }) or {})[name] or 0
    local times = type(value) == "number" and value or #value
    assert(times <= 1, ("%s was stored %d times%s"):format(name, times, context))
    assert(times == 1 or failure or not program.is_lasting, name .. " is missing" .. context)
  end
  assert(not failure or failure:find "^partly applied" and not keeps_retries, "a needless dead letter" .. context)
  return failure
end

for _, kind in ipairs { "embedded", "server", "cluster", "ring" } do
  describe(("generated triggers (%s) #direct"):format(kind), function()
    it("store no addition twice, and keep their retries with lasting guards, with seed " .. SEED, function()
      math.randomseed(SEED)
      programs = {}
      for trigger in ipairs(RETRIES) do
        programs[trigger] = {}
        for round = 1, ROUNDS do programs[trigger][round] = generate(round, trigger) end
      end
      at = deployments.open(kind, modules(1))
      finally(function() at:close() end)
      for round = 1, ROUNDS do
        local has_faults = round % 2 == 0
        -- Across groups, a fault can come between a mark and its addition.
        local is_exact = kind ~= "ring" or not has_faults
        play(round, has_faults)
        for trigger in ipairs(RETRIES) do
          local program = programs[trigger][round]
          local failure = check(trigger, program, program.is_lasting and is_exact)
          if trigger == 2 then assert.matches("an earlier attempt has stored this addition", failure) end
        end
      end
    end)
  end)
end

-- ---- retries that take another path ---------------------------------------------------------------------

-- All additions of a shape come from one line, and go to one item. Its `run` fails unless `open` is true. Before the
-- retry another writer changes `Last`.
local SHAPE = [[
  return { table = "OrdersNUMBER", partition_key = "Id:N", stream = "keys_only", triggers = { t = {
    retries = -1, run = function(_, db)
      local open = db:get("Out", { Id = "gate" }, { consistent = true })
      local function random() return tostring(math.random(1 << 60)) end
      local function receipt(line) return { Id = "receipt NUMBER " .. line } end
      local function add(name, condition, id)
        return db:update("Out", { Id = "NUMBER" }, "ADD " .. name .. " 1 SET Last = :id",
          { condition = condition, values = { id = id or "o1" } })
      end
      local function book(line, key)
        local item = { Id = (key or receipt(line)).Id, Nonce = random() }
        return db:transact { { update = "Out", key = { Id = "NUMBER" }, expression = "ADD N 1" },
          { put = "Out", item = item, condition = "attribute_not_exists(Id)" } }
      end
      local function each_line(handle)
        for line = 1, 3 do
          assert(line < 3 or open, "closed")
          handle(line)
        end
      end
      %s
      %s
      assert(open, "closed")
    end } } }]]

local SHAPES = {
  { "skips a refused addition", total = 1, is_stopped = true, run = [[
    if not open then add("Bonus", "attribute_exists(Vip) AND Last <> :id") end
    add("N", "Last <> :id")]] },
  { "begins with a further refused addition", total = 1, is_stopped = true, run = [[
    if open then add("N", "attribute_exists(Vip) AND Last <> :id") end
    add("N", "Last <> :id")]] },
  { "does so, and changes the values of its guard", total = 1, is_stopped = true, run = [[
    if open then add("N", "Last <> :id", "other") end
    add("N", "Last <> :id", random())]] },
  { "skips the lines whose receipts it gets", total = 3, run = [[
    each_line(function(line)
      if not db:get("Out", receipt(line), { consistent = true }) then book(line) end
    end)]] },
  { "skips the lines whose receipts it gets in a batch", total = 3, run = [[
    local found = {}
    for _, item in ipairs(db:batch_get({ Out = { receipt(1), receipt(2), receipt(3) } }, { consistent = true }).Out) do
      found[item.Id] = true
    end
    each_line(function(line) if not found[receipt(line).Id] then book(line) end end)]] },
  { "lets its receipts refuse the earlier lines", total = 3, run = "each_line(book)" },
  { "lets other guards refuse them", total = 3, run = [[
    each_line(function(line) add("N", "attribute_not_exists(Last) OR Last < :id", "p" .. line) end)]],
    is_left_alone = true },
  { "makes up new keys for its receipts", total = 2, is_stopped = true, run = [[
    each_line(function(line) book(line, receipt(random())) end)]] },
  { "finds only one of those receipts", total = 2, is_stopped = true, run = [[
    if not db:get("Out", receipt(1), { consistent = true }) then book(1) end
    book(2, receipt(random()))]] },
  { "finds a receipt, and deletes it", total = 1, is_stopped = true, run = [[
    if db:get("Out", receipt(1), { consistent = true }) then db:delete("Out", receipt(1)) end
    book(1)]] },
}

for _, kind in ipairs { "embedded", "ring" } do
  describe(("a retry (%s) #direct"):format(kind), function()
    lazy_setup(function()
      local texts = { ["out.lua"] = OUT }
      for i, shape in ipairs(SHAPES) do
        texts[("orders%d.lua"):format(i)] = SHAPE:format(PADDING, shape.run):gsub("NUMBER", i)
      end
      at = deployments.open(kind, texts)
      for i in ipairs(SHAPES) do ask("put", "Orders" .. i, { Id = 1 }) end
      for i, shape in ipairs(SHAPES) do
        at:await("it has failed", function() return stats(i).failures > 0 end)
        if not shape.is_left_alone then ask("update", "Out", { Id = tostring(i) }, 'SET Last = "other"') end
      end
      ask("put", "Out", { Id = "gate" })
    end)
    lazy_teardown(function() at:close() end)

    for i, shape in ipairs(SHAPES) do
      it(("%s if it %s"):format(shape.is_stopped and "adds nothing twice" or "succeeds", shape[1]), function()
        at:await("the record is passed", function() return stats(i).lag_records == 0 end)
        local letter = ask("dead_letters", ("Orders%d/t"):format(i)).items[1]
        assert.are.equal(shape.total, ask("get", "Out", { Id = tostring(i) }, { consistent = true }).N)
        assert.matches(shape.is_stopped and "^partly applied" or "^none$", letter and letter.error or "none")
      end)
    end
  end)
end

describe("a retry that makes a further addition to an item #direct", function()
  local SEARCH = "for line = 1, 9 do if book(line) then break end end"

  it("gets a warning, and one that only meets its stored addition gets none", function()
    local texts = { ["out.lua"] = OUT }
    for i, run in ipairs { SEARCH, "book(1)" } do
      texts[("orders%d.lua"):format(i)] = SHAPE:format(PADDING, run):gsub("NUMBER", i)
    end
    at = deployments.open("server", texts)
    finally(function() at:close() end)
    for i = 1, 2 do
      ask("put", "Orders" .. i, { Id = 1 })
      at:await("it has failed", function() return stats(i).failures > 0 end)
    end
    ask("put", "Out", { Id = "gate" })
    for i = 1, 2 do at:await("the record is passed", function() return stats(i).lag_records == 0 end) end
    local log = at.node:read_log()
    assert.matches("has added to the same item again[^\n]*Orders1", log)
    assert.does_not.match("has added to the same item again[^\n]*Orders2", log)
  end)
end)

-- ---- other releases -------------------------------------------------------------------------------------

describe("a data directory with marks of additions #direct", function()
  local ORDERS = ([[return { table = "Orders", partition_key = "Id:N", stream = "keys_only", triggers = { t = {
    run = function(_, db)
      db:update("Out", { Id = "sum" }, "ADD N 1", { condition = "attribute_not_exists(N)" })
      %s
      assert(db:get("Out", { Id = "open" }), "closed")
    end } } }]]):format(PADDING)
  local data

  before_each(function()
    at = deployments.open("server", { ["out.lua"] = OUT, ["orders.lua"] = ORDERS })
    data = at.folder .. "/data"
    ask("put", "Orders", { Id = 1 })
    at:await("it has failed", function() return stats("").failures > 0 end)
  end)
  after_each(function() at:close() end)

  it("has enabled no feature", function()
    assert.are.equal(1, ask("get", "Out", { Id = "sum" }).N)
    assert.are.equal("", (server.execute(("grep ^feature %s/format"):format(data))))
  end)

  it("can go back to the previous release #long #upgrade", function()
    local previous = os.getenv "PL_PREVIOUS"
    if not previous then return pending "it needs PL_PREVIOUS" end
    if release.is_before(previous, "0.1-rings") then return pending "the Lua client needs 0.1-rings or later" end
    assert.are.equal(0, at.node:stop())
    local said, code = server.execute(("%s check %s"):format(server.quote(previous), data))
    at.node = assert(server.start_by(("echo $$; exec %s serve --listen %s --http off --data %s --scripts %s 2>>%s/log")
      :format(server.quote(previous), at.node.address, data, at.scripts, at.folder)))
    assert.are.equal(0, code, said)
    ask("put", "Out", { Id = "open" })
    at:await("it is passed", function() return stats("").lag_records == 0 end)
    assert.are.equal(1, ask("get", "Out", { Id = "sum" }).N)
  end)
end)
