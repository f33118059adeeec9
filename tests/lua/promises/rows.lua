--- The rows of the table: what a user can ask for, each with a probe that shows the promise to hold.
local assert = require "luassert"
local definitions = require "promises.definitions"
local json = require "dkjson"
local line_client = require "line_client"
local soon = require "promises.site".soon

---@class Row
---@field name string a path in a definition, or a flag. A remark can follow after a colon
---@field path string the name without the remark. The row is probed at each table whose definition has that path
---@field probe fun(db: Database, name: string) raises an error if the promise is broken. It gets the table's name
---@field prepare? fun(db: Database, name: string) runs before the operation, to leave work pending
---@field is_guard? boolean the probe never waits and changes nothing, so it also runs during operations
---@field instead? any a value of the field with which the probe must fail. By default, the field is removed
---@field control? string the table at which that is tried. By default it is the first one that has the field
---@field spoil? fun(db: Database, name: string) breaks the promise, where no value of the field does

---@type Row[]
local rows = {}

---@param name string
---@param probe fun(db: Database, name: string)
---@param row? table its other fields
local function add(name, probe, row)
  row = row or {}
  row.name, row.path, row.probe = name, name:match "^[^:]*", probe
  rows[#rows + 1] = row
end

local same = assert.are.same

local function soon_same(expected, look) soon(function() same(expected, (look())) end) end

local function put(db, name, org, id) db.here:must("PUT %s %s", name, { Org = org, Id = id }) end

local function subject_of(db, name) return db.subjects[name] or db.subjects[name:gsub("Copy$", "")] end

local function key_of(db, name, item)
  return { Org = item.Org, Id = subject_of(db, name).definition.sort_key and item.Id or nil }
end

--- A `spoil` for a field that no longer has an effect. It replaces a text in the function at `path` instead.
local function rewritten(path, pattern, replacement)
  return function(db, name)
    local owner, key = definitions.find(db.subjects[name].definition, path)
    owner[key] = definitions.code((owner[key][1]:gsub(pattern, replacement)))
    db:reload()
  end
end

local function each(field, list)
  for i, element in ipairs(list) do list[i] = element[field] end
  return list
end

-- ---- tables ----

add("table", function(db, name)
  for _, item in ipairs(subject_of(db, name).items) do
    same(item.Id, db.here:must("GET %s %s CONSISTENT", name, key_of(db, name, item)).Id)
  end
end, { spoil = function(db, name) db.here:must('DEL %s {"Org":"shop","Id":"a"}', name) end })

add("partition_key", function(db, name)
  db.here:refuses("Org", 'PUT %s {"Id":"a"}', name)
end, { instead = "Id:S", control = "Prices" })

add("sort_key", function(db, name) db.here:refuses("Id", 'PUT %s {"Org":"a"}', name) end)

add("attributes", function(db, name)
  db.here:refuses("must be a number", 'PUT %s {"Org":"a","Id":"a","Total":"much"}', name)
end, { is_guard = true })

add("before_write", function(db, name)
  db.here:refuses("WriteRejected", 'PUT %s {"Org":"a","Id":"a","Forbidden":true}', name)
end, { is_guard = true })

add("conditions", function(db, name)
  db.here:refuses("ConditionalCheckFailed", 'PUT %s {"Org":"a","Id":"a"} IF @agreed {"agreed":false}', name)
end, { is_guard = true })

add("attach", function(db, name) db.here:must("ALTER %s {}", name) end, { spoil = function(db, name)
  db.subjects[name].form, db.subjects[name].definition.attach = "module", nil
  db:reload()
end })

add("ttl", function(db, name)
  db.here:must("PUT %s %s", name, { Org = "ttl", Id = "past", Expires = db:now() - 10 })
  soon_same(nil, function() return db.here:must('GET %s {"Org":"ttl","Id":"past"} CONSISTENT', name) end)
end)

add("ttl: an earlier item", function(db, name)
  soon_same(nil, function() return db.here:must('GET %s {"Org":"ttl","Id":"earlier"} CONSISTENT', name) end)
end, { prepare = function(db, name)
  db.here:must("PUT %s %s", name, { Org = "ttl", Id = "earlier", Expires = db:now() + 20 * 3600 })
end })

--- The stream's record of the write that replaced an item with this Id.
local function find_record(db, name, id)
  local client <close> = line_client.connect((db.here.origin or db.here).address)
  client:send("TAIL %s FROM oldest", name)
  for line in client.from:lines() do
    assert(line:find "^ROW", line)
    if line:find '"event":"modify"' and line:find(id, 1, true) then return line end
    if line:find '^ROW {"position"' then error("the stream lacks " .. id) end
  end
end

local function replace_item(db, name, id)
  for edition = 1, 2 do db.here:must("PUT %s %s", name, { Org = "stream", Id = id, Edition = edition }) end
end

add("stream", function(db, name)
  replace_item(db, name, "streamed-now")
  assert.matches('"old":{"Edition":1', soon(function() return find_record(db, name, "streamed-now") end))
end, { instead = "new_image" })

add("stream: an earlier record", function(db, name)
  assert.matches('"old":{"Edition":1', soon(function() return find_record(db, name, "streamed-earlier") end))
end, { instead = "new_image", prepare = function(db, name) replace_item(db, name, "streamed-earlier") end })

--- The item with this Id, as it was at a time.
local function item_at(db, name, id, ms)
  db.here:must("RECOVERY RESTORE %s AS %s.%s AT %d", name, name, id, ms)
  return soon(function() return db.here:must("GET %s.%s %s CONSISTENT", name, id, { Org = "history", Id = id }) end)
end

--- Write an item and delete it. The result is a time at which it existed.
local function write_history(db, name, id)
  local function latest_ms() return db.here:must("DESCRIBE %s", name).recovery.latest_ms end
  put(db, name, "history", id)
  local ms = latest_ms() + 50 -- the groups of a ring agree on the time only roughly
  soon(function() assert(latest_ms() > ms + 50) end)
  db.here:must("DEL %s %s", name, { Org = "history", Id = id })
  return ms
end

--- If the clock jumps just after a rejoin, the history's gap lasts until the server next looks at its clock. It does
--- so twice a second, and the test has just moved the clock.
add("recovery_days", function(db, name)
  local looked_at = db:now() + 2
  soon(function() assert(db:now() >= looked_at) end)
  same({ Org = "history", Id = "now" }, item_at(db, name, "now", write_history(db, name, "now")))
end)

add("recovery_days: an earlier time", function(db, name)
  same({ Org = "history", Id = "earlier" }, item_at(db, name, "earlier", subject_of(db, name).earlier_ms))
end, { prepare = function(db, name) db.subjects[name].earlier_ms = write_history(db, name, "earlier") end,
  spoil = function(db, name)
    db.subjects[name].definition.recovery_days = false
    db:reload()
  end })

add("deletion_protection", function(db, name)
  if db.subjects[name] and db.subjects[name].form == "module" then -- its module prevents a DROP anyway
    return same(true, db.here:must("DESCRIBE %s", name).deletion_protection)
  end
  db.here:refuses("protect", "DROP %s", name)
end)

add("dynamodb", function(db, name) same({ team = "shop" }, db.here:must("DESCRIBE %s", name).dynamodb.tags) end)

add("regions", function(db, name)
  put(db, name, "regions", "sent")
  soon(function() assert(db.there:must('GET %s {"Org":"regions","Id":"sent"}', name), "it has not arrived") end)
end, { spoil = function(db, name) db.here:must("REGION REMOVE %s eu FORCE", name) end })

--- A rate of 1 has a reserve of 300 units, and each request takes at least 5. The row `table` has read before this.
local function is_throttled(db, format, name)
  for _ = 1, 200 do
    local last = db.here:ask(format, name)
    if last:find "^ERR" then return assert.matches("ProvisionedThroughputExceeded", last) end
  end
  error "nothing was throttled"
end

local function reads_are_throttled(db, name) is_throttled(db, 'GET %s {"Org":"large"} CONSISTENT SELECT Id', name) end

add("throughput", reads_are_throttled, { spoil = function(db, name)
  local definition = db.subjects[name].definition
  definition.throughput, definition.indexes.ByKind.throughput = nil, nil
  db:reload()
end })
add("throughput.read", reads_are_throttled, { instead = 100000 })
add("throughput.write", function(db, name)
  is_throttled(db, 'UPDATE %s {"Org":"large"} ADD Writes 1', name)
end, { instead = 100000 })

-- ---- migrations ----

local function tea(db, name) return db.here:must('GET %s {"Org":"tea"} CONSISTENT', name) end

local function is_migrated_once(db, name) same(300, tea(db, name).Price) end

add("migrations", is_migrated_once)
add("migrations.1.run", is_migrated_once, { instead = definitions.code "function() end" })
add("migrations.1.raw", function(db, name) same({ Org = "tea", Id = "a", Price = 300 }, tea(db, name)) end)
add("migrations.1.name", function(db, name)
  same("finished", db.here:must("DESCRIBE %s", name).migration_state.cents.state)
end, { instead = "other" })

-- ---- indexes ----

local function in_oslo(db, name) return db.here:rows('QUERY %s/ByCity WHERE City = "Oslo"', name) end

add("indexes", function(db, name)
  for index in pairs(subject_of(db, name).definition.indexes or { ByCity = true }) do
    if not (index == "ByWord" or index == "ByShelf" or index == "ByText") then -- these have their own rows
      soon(function() assert(db.here:must("DESCRIBE %s", name).index_state[index].items > 0, index .. " is empty") end)
    end
  end
end)

add("indexes.ByCity.partition_key", function(db, name)
  db.here:must('PUT %s {"Org":"index","Id":"new","City":"Bern","Rank":1}', name)
  soon_same({ "new" }, function() return each("Id", db.here:rows('QUERY %s/ByCity WHERE City = "Bern"', name)) end)
end, { instead = "Title:S" })

add("indexes.ByCity.sort_key", function(db, name)
  soon_same({ "b", "a" }, function() return each("Id", in_oslo(db, name)) end)
end, { instead = "Total:N" })

add("indexes.ByCity.project", function(db, name)
  soon_same({ Org = "shop", Id = "b", City = "Oslo", Rank = 1, Total = 6 }, function() return in_oslo(db, name)[1] end)
end)

add("indexes.ByRank.ranked", function(db, name)
  same(true, db.here:must("DESCRIBE %s", name).indexes.ByRank.ranked)
  soon_same(2, function() return db.here:must('COUNT %s/ByRank WHERE Org = "shop" AND Rank > 1', name).count end)
end)

local function tea_entries(db, name) return db.here:rows('QUERY %s/ByWord WHERE Word = "tea"', name) end

add("indexes.ByWord.project: a function", function(db, name)
  soon_same({ "a" }, function() return each("Id", tea_entries(db, name)) end)
end, { instead = definitions.code "function() end" })

add("indexes.ByWord.from", function(db, name)
  soon_same({ { Org = "shop", Id = "a", Word = "tea" } }, function() return tea_entries(db, name) end)
end)

add("indexes.ByShelf.version", function(db, name)
  soon_same({ 1 }, function() return each("Edition", db.here:rows('QUERY %s/ByShelf WHERE Shelf = "top"', name)) end)
end)

add("indexes.ByMail.unique", function(db, name)
  for _, item in ipairs(subject_of(db, name).items) do
    db.here:refuses("unique index", "PUT %s %s", name, { Org = item.Org, Id = "twin", Mail = item.Mail })
  end
end, { is_guard = true })

add("indexes.ByLogin.unique", function(db, name)
  for _, item in ipairs(subject_of(db, name).items) do
    db.here:refuses("unique index", "PUT %s %s", name, { Org = "rival", Id = "twin", Login = item.Login })
  end
end, { is_guard = true })

add("indexes.ByKind.throughput", function(db, name)
  is_throttled(db, 'QUERY %s/ByKind WHERE Kind = "large" SELECT Kind', name)
end, { instead = { read = 100000, write = 1000 } })

local function search(db, name, more)
  return db.here:rows('SEARCH %s/Near [0,0] WHERE City = "Oslo" %s', name, more or "")
end

local function found(db, name, more) return each("Id", each("item", search(db, name, more))) end

add("indexes.Near.vector", function(db, name)
  soon_same({ "a", "b" }, function() return found(db, name) end)
end, { instead = "Other" })

add("indexes.Near.dimensions", function(db, name)
  db.here:refuses("ValidationException", 'PUT %s {"Org":"a","Id":"a","City":"Pisa","At":[1,2,3]}', name)
end, { spoil = function(db, name)
  db.subjects[name].definition.indexes.Near.dimensions = 3
  db:reload()
end })

add("indexes.Near.distance", function(db, name)
  soon_same({ 5, 50 }, function() return each("score", search(db, name)) end)
end)

add("indexes.Near.partition_key", function(db, name)
  soon(function() db.here:refuses("City", "SEARCH %s/Near [0,0]", name) end)
end)

add("indexes.Near.filters", function(db, name)
  soon_same({ "b" }, function() return found(db, name, "AND Rank = 1") end)
end)

add("indexes.Near.project", function(db, name)
  soon_same({ Org = "shop", Id = "a", City = "Oslo", Rank = 2, Total = 5 }, function()
    return search(db, name)[1].item
  end)
end)

local function with_text(db, name, text, more)
  return each("Id", each("item", db.here:rows('SEARCH %s/ByText "%s" WHERE City = "Oslo" %s', name, text, more or "")))
end

add("indexes.ByText.text", function(db, name)
  soon_same({ "a", "b" }, function() return with_text(db, name, "tea") end)
end, { instead = { Title = 1, Note = 3 } })

add("indexes.ByText.language", function(db, name)
  soon_same({ "a", "b" }, function() return with_text(db, name, "teas") end)
end)

add("indexes.ByText.partition_key", function(db, name)
  soon(function() db.here:refuses("City", 'SEARCH %s/ByText "tea"', name) end)
end)

add("indexes.ByText.filters", function(db, name)
  soon_same({ "b" }, function() return with_text(db, name, "tea", "AND Rank = 1") end)
end)

-- ---- triggers ----

local function stats(db, name, trigger) return db.here:must("STATS %s", name).triggers[trigger] end

--- Wait until a trigger has handled all records, and return what it has noted.
local function handled(db, name, trigger)
  soon_same(0, function() return stats(db, name, trigger).lag_records end)
  return db:seen(name, trigger)
end

--- Write an item for a trigger, and wait until it has noted that.
local function pass(db, name, trigger, id)
  put(db, name, trigger, id)
  soon(function() assert(db:seen(name, trigger)[id], "the trigger has not run") end)
end

local function backlog(trigger)
  return function(db, name)
    put(db, name, trigger, "earlier")
    soon(function()
      local now = stats(db, name, trigger)
      assert(now.failures > 0 or now.waiting > 0, "it has not failed")
    end)
  end
end

local function dead_letter(db, name, trigger, id)
  return soon(function()
    for _, letter in ipairs(db.here:rows("DEADLETTERS %s/%s", name, trigger)) do
      if letter.keys.Id == id then return letter end
    end
    error "there is no dead letter"
  end)
end

local function without(trigger)
  return function(db, name)
    db.subjects[name].definition.triggers[trigger] = nil
    db:reload()
  end
end

local function arrives_once(db, name, trigger, id)
  soon(function() assert(db:seen(name, trigger)[id], "the trigger has not run") end)
  same(1, handled(db, name, trigger)[id])
end

add("triggers", function(db, name) pass(db, name, "plain", "any") end)

add("triggers.plain.run", function(db, name)
  put(db, name, "plain", "new")
  arrives_once(db, name, "plain", "new")
end, { instead = definitions.code "function() end" })

add("triggers.gated.run: the backlog", function(db, name) arrives_once(db, name, "gated", "earlier") end,
  { prepare = backlog "gated", spoil = without "gated" })

add("triggers.plain.filter", function(db, name)
  put(db, name, "other", "filtered")
  same(nil, handled(db, name, "plain").filtered)
end)

add("triggers.removals.on", function(db, name)
  put(db, name, "removals", "a")
  db.here:must('DEL %s {"Org":"removals","Id":"a"}', name)
  soon_same({ remove = 1 }, function() return db:seen(name, "removals") end)
end)

add("triggers.resting.paused", function(db, name)
  put(db, name, "resting", "a")
  for i = 1, 3 do pass(db, name, "plain", "after" .. i) end
  same({}, db:seen(name, "resting"))
  assert(stats(db, name, "resting").lag_records > 0, "it has no backlog")
end)

add("triggers.pairs.batch", function(db, name)
  local puts = {}
  for i = 1, 6 do puts[i] = { put = name, item = { Org = "pairs", Id = "item" .. i } } end
  db.here:must("TRANSACT %s", puts)
  soon_same(6, function()
    local by_size = db:seen(name, "pairs")
    return (by_size["1"] or 0) + (by_size["2"] or 0)
  end)
end)

-- A window can begin with another probe's record, so not every record waits.
add("triggers.patient.batch_window_ms", function(db, name)
  local count = 0
  soon(function()
    local times = db:seen(name, "patient")
    if times["true"] then return end
    if (times["false"] or 0) == count then
      count = count + 1
      put(db, name, "patient", "item" .. count)
    end
    error "no record has waited"
  end)
end)

add("triggers.once.retries", function(db, name)
  put(db, name, "once", "new")
  same(2, dead_letter(db, name, "once", "new").attempts)
end)

add("triggers.once.retries: a dead letter", function(db, name) dead_letter(db, name, "once", "earlier") end, {
  prepare = function(db, name)
    put(db, name, "once", "earlier")
    dead_letter(db, name, "once", "earlier")
  end,
  spoil = function(db, name) db.here:must("DEADLETTERS %s/once PURGE ALL", name) end,
})

for trigger, field in pairs { aging = "max_age_s", aging_too = "max_age" } do
  add(("triggers.%s.%s: the backlog"):format(trigger, field), function(db, name)
    dead_letter(db, name, trigger, "earlier")
  end, { prepare = backlog(trigger) })
end

add("triggers.slots.parallel", function(db, name)
  for i = 1, 40 do put(db, name, "slots." .. i, "a") end
  soon(function() assert(stats(db, name, "slots").waiting > 8, "no more slots wait than there are shards") end)
end)

add("triggers.large.run", function(db, name)
  put(db, name, "large", "new")
  dead_letter(db, name, "large", "new")
end, { spoil = rewritten("triggers.large.run", "10001", "1") })

add("triggers.everywhere.from", function(db, name)
  db.there:must('PUT %s {"Org":"everywhere","Id":"new"}', name)
  arrives_once(db, name, "everywhere", "new")
end)

add("triggers.abroad.region", function(db, name)
  put(db, name, "abroad", "new")
  same({}, handled(db, name, "abroad"))
  db.there:must('PUT %s {"Org":"abroad","Id":"there"}', name)
  soon(function() assert(db.there:must("GET Seen %s", { Who = name .. "/abroad", What = "there" })) end)
end)

-- ---- webhooks and Lambda handlers ----

--- Wait until the receiver has accepted a request about an item. The result has all requests about it.
local function received(db, name, trigger, id)
  return soon(function()
    local about, is_accepted = {}, false
    for _, request in ipairs(db:requests("/gate/all/%s/%s", name, trigger)) do
      if request.body:find(('"%s"'):format(id)) then
        about[#about + 1], is_accepted = request, is_accepted or request.action == "handle"
      end
    end
    return assert(is_accepted and about, "the receiver has not got it")
  end)
end

local function is_delivered(trigger)
  return function(db, name)
    put(db, name, trigger, "new")
    received(db, name, trigger, "new")
  end
end

local function keeps_its_id(trigger)
  return function(db, name)
    received(db, name, trigger, "earlier")
    handled(db, name, trigger)
    local requests = received(db, name, trigger, "earlier")
    local first_id = json.decode(requests[1].body).id
    for _, request in ipairs(requests) do same(first_id, json.decode(request.body).id) end
  end
end

add("triggers.hook.deliver", is_delivered "hook", { instead = definitions.code "function() end" })
add("triggers.hook.deliver: the backlog", keeps_its_id "hook", { prepare = backlog "hook", spoil = without "hook" })

add("triggers.overtaking.ordered", function(db, name)
  put(db, name, "overtaking", "failing")
  is_delivered "overtaking" (db, name)
end)

add("triggers.unordered.ordered: the backlog", keeps_its_id "unordered",
  { prepare = backlog "unordered", spoil = without "unordered" })

add("triggers.handler.lambda", is_delivered "handler", { instead = definitions.code "URL .. '/handle'" })
add("triggers.handler.lambda: the backlog", function(db, name) received(db, name, "handler", "earlier") end,
  { prepare = backlog "handler", spoil = without "handler" })
add("triggers.waiting.wait_for_handler: the backlog", function(db, name) received(db, name, "waiting", "earlier") end, {
  prepare = function(db, name)
    put(db, name, "waiting", "earlier")
    soon(function() assert(db:requests("/gate/all/%s/waiting", name)[1], "it has not tried") end)
  end,
})

add("triggers.choosy.partial", function(db, name)
  put(db, name, "choosy", "new")
  dead_letter(db, name, "choosy", "new")
end)

-- A busy server may spread the calls of a burst so far that none overlap. Then another burst follows.
add("triggers.crowd.concurrency", function(db, name)
  local burst, written = 12, 0
  soon(function()
    local actions = table.concat(each("action", db:requests("/linger/%s/crowd", name)), " ")
    if not actions:find "together" and select(2, actions:gsub("handle", "")) >= written then
      for i = 1, burst do put(db, name, "crowd." .. written + i, "a") end
      written = written + burst
    end
    assert.matches("together", actions)
  end)
end)

-- ---- jobs ----

local function runs(db, name, job) return db:seen(name, "job " .. job).runs or 0 end

local function wait_for_ticks(db, name, count)
  local before = runs(db, name, "tick")
  soon(function() assert(runs(db, name, "tick") >= before + count, "the job does not run") end)
end

local function never_runs(job)
  return function(db, name)
    wait_for_ticks(db, name, 2)
    same(0, runs(db, name, job))
  end
end

add("jobs", function(db, name) wait_for_ticks(db, name, 1) end)
add("jobs.tick.cron", function(db, name) wait_for_ticks(db, name, 2) end, { instead = "0 0 29 2 *" })
-- The clock has just jumped by a day. So even without its zone, the job runs once for the times that it has missed.
add("jobs.zoned.zone", function(db, name)
  local before = runs(db, name, "zoned")
  soon(function() assert(runs(db, name, "zoned") > before + 1, "the job does not run") end)
end)
add("jobs.resting.paused", never_runs "resting")
add("jobs.abroad.region", never_runs "abroad")

add("jobs.asked.run", function(db, name)
  db.here:must("JOB %s_asked", name)
  same(1, runs(db, name, "asked"))
end, { instead = definitions.code "function() end" })

-- The clock has just been moved to the beginning of a minute. A retry would follow after a second.
add("jobs.failing.retries", function(db, name)
  local due = soon(function()
    for time in pairs(db:seen(name, "job failing")) do
      if tonumber(time) > db:now() - 3600 then return time end
    end
    error "the job has not run"
  end)
  wait_for_ticks(db, name, 3)
  same(1, db:seen(name, "job failing")[due])
end)

-- ---- procedures ----

local function doubles(db, name) same({ twice = 4 }, (db.here:must('CALL %s_double {"n":2}', name))) end

add("procedures", doubles)
add("procedures.double.run", doubles, { instead = definitions.code "function() end" })
add("procedures.double.args", function(db, name)
  db.here:refuses("must be a number", 'CALL %s_double {"n":"2"}', name)
end, { instead = { n = "S" } })
add("procedures.typed.args: a range", function(db, name)
  db.here:refuses("must be at most 5", 'CALL %s_typed {"n":6}', name)
end, { instead = { n = "N" } })
add("procedures.typed.result", function(db, name) same("OK []", (db.here:ask('CALL %s_typed {"n":1}', name))) end)
add("procedures.typed.run: a refusal with a code", function(db, name)
  same({ '{"refusal":{"code":"low","data":1}}' }, (select(2, db.here:ask('CALL %s_typed {"n":0} ELSE REFUSAL', name))))
end, { instead = definitions.code "function() perilune.refuse 'low' end" })
add("procedures.who.callers", function(db, name)
  same('OK "ada"', (db.here:ask('CALL %s_who AS "ada"', name)))
  db.here:refuses("MissingAuthenticationToken", 'CALL %s_who {} PUBLIC "192.0.2.1" 0 ""', name)
end)
add("procedures.page.route", function(db, name)
  local request = ("<s4s4s4"):pack("GET", "/staff/" .. (name:find "^Attached" and "attached" or "module"), "")
  db.here:must('CALL /ROUTE {"request":{"$binary":"%s"}} PUBLIC "192.0.2.1" 0 ""', require("perilune").base64(request))
end, { instead = "GET /elsewhere" })

-- ---- scheduled calls and sessions ----

local function plan(db, name, what, seconds)
  db.here:must("CALL %s_plan %s", name, { what = what, seconds = seconds })
end

local function rings_once(db, name, what)
  soon_same(nil, function() return db.here:must("GET %s %s CONSISTENT", name,
    { Org = "shop", Call = name .. "_ring/" .. what }) end)
  same(1, db:seen(name, "call")[what])
end

add("schedule", function(db, name)
  plan(db, name, "new", 0)
  rings_once(db, name, "new")
end)

add("schedule: a pending call", function(db, name) rings_once(db, name, "earlier") end, {
  prepare = function(db, name) plan(db, name, "earlier", 86400) end,
  spoil = function(db, name) db.here:must('DEL %s {"Org":"shop","Call":"%s_ring/earlier"}', name, name) end,
})

local function is_signed_in(db, name, session)
  same('OK "ada"', (db.here:ask('CALL %s_me {} PUBLIC "192.0.2.1" 0 "%s"', name, session)))
end

add("sessions", function(db, name) is_signed_in(db, name, (db.here:must("CALL %s_admit", name))) end,
  { spoil = rewritten("procedures.admit", "30 %* 86400", "-1") })

add("sessions: an open session", function(db, name) is_signed_in(db, name, db.session) end, {
  prepare = function(db, name) db.session = db.here:must("CALL %s_admit", name) end,
  spoil = function(db, name)
    local session = db.here:rows("SCAN %s", name)[1]
    db.here:must("DEL %s %s", name, { Caller = session.Caller, Session = session.Session })
  end,
})

-- ---- storage settings ----

local function server_stats(db) return (db.here.origin or db.here):must "STATS" end

--- Write more than fits between two checkpoints.
local function fill_store(db)
  local text = ("%07d"):format(math.random(1e6)):rep(40000)
  for i = 1, 8 do db.here:must('PUT Seen {"Who":"filler%d","What":"a","Text":"%s"}', i, text) end
end

add("--partitions", function(db) same(8, server_stats(db).partitions) end)
add("--memory-mb", function(db) assert(server_stats(db).memory_budget_bytes <= 2 << 20, "the budget is larger") end)

add("--compress", function(db)
  fill_store(db)
  soon(function() assert(server_stats(db).compression_ratio > 1.5, "nothing is compressed") end)
end)

local function has_sorted_runs(db)
  soon(function()
    if server_stats(db).sorted_runs > 0 then return end
    fill_store(db)
    error "there are no sorted runs"
  end)
end

add("--runs", has_sorted_runs, { instead = "off" })
add("--runs-after-bytes", has_sorted_runs)

add("--scrub-every-s", function(db)
  soon(function()
    local now = server_stats(db)
    assert(now.scrub_age_ms and now.scrub_age_ms < now.uptime_ms - 900, "no scrub has ended")
  end)
end, { instead = "0" })

return rows
