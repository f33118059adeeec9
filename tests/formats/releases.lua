--- The frozen data of a release: the same writes in each kind of directory that the release has. The entries have the
-- form of those in directories.lua. `modules` has more scripts, `others` the folders of further servers, and `kept`
-- what is stored.
local release = require "release"

local BEGIN_MS = 1767225600000 -- 2026-01-01
local MINUTE_MS = 60 * 1000

-- ---- the contents ---------------------------------------------------------------------------------------

local TRANSACTION = 'TRANSACT TOKEN "once" [{"update":"Things","key":{"P":"p1","K":1},"set":"SET Size = Size + 100"},'
  .. '{"put":"Things","item":{"P":"p0","K":-1.5}},{"delete":"Things","key":{"P":"p2","K":2}}]'

local CALL = 'CALL note {} TOKEN "first"'

local function thing(k)
  return ('PUT Things {"P":"p%d","K":%d,"Colour":"%s","Size":%d}'):format(k % 4, k, k % 2 == 0 and "red" or "blue", k)
end

local function order(number, flaw)
  return ('PUT Orders {"Shop":"s","Number":%d,"Customer":"c","Price":2,"Count":3,"Flaw":"%s"}'):format(number, flaw)
end

-- Each part has the first release that can store it. `early` is written before a checkpoint or an archive's base, and
-- `late` after it. `reads` must show all that these have stored. A pair is a question and what its answer must match.
local PARTS = {
  {
    since = "0.1-single",
    early = {
      'CREATE Things {"partition_key":"P:S","sort_key":"K:N","stream":"new_and_old_images","ttl":"Until",'
        .. '"indexes":{"ByColour":{"partition_key":"Colour:S","sort_key":"K:N","project":["Size"]},'
        .. '"Near":{"sort_key":"Size:N","project":"keys_only"}}}',
      'CREATE Dropped {"partition_key":"Id:N"}', 'PUT Dropped {"Id":1}',
      'PutItem {"TableName":"Things","Item":{"P":{"S":"ü"},"K":{"N":"1e-100"},"B":{"B":"AP8="},"No":{"NULL":true},'
        .. '"M":{"M":{"L":{"L":[{"BOOL":true},{"S":""},{"M":{}}]}}},"SS":{"SS":["a","b"]},"BS":{"BS":["AA=="]},'
        .. '"NS":{"NS":["12345678901234567890123456789012345678"]},"Until":{"N":"4000000000"}}}',
      thing(1), thing(2), thing(3), thing(4), order(1, "hasty"),
    },
    late = {
      "DROP Dropped", thing(5), thing(6), TRANSACTION, 'UPDATE Things {"P":"p3","K":3} REMOVE Colour',
      'DEL Things {"P":"p0","K":4}', order(2, "patient"),
      { "COUNT Things/ByColour", '"count":3,' }, { "COUNT Told", '"count":2,' },
      { "DEADLETTERS Orders/hasty", '"count":1' },
    },
    reads = {
      { "SCAN Things CONSISTENT", '"count":6,' }, { "SCAN Things/ByColour", '"count":3,' },
      { "SCAN Things/Near", '"count":4,' }, { "SCAN Orders", '"count":2,' }, { "SCAN Orders/ByCustomer", '"count":2,' },
      { "SCAN Told", '"count":2,' }, { "SCAN Dropped", "^ERR ResourceNotFound" }, "DEADLETTERS Orders/hasty",
      "DESCRIBE Things", "DESCRIBE Orders", "TAIL Things FROM oldest", "TAIL Orders FROM oldest",
    },
  },
  {
    since = "0.1-console",
    modules = {
      ["notes.lua"] = [[return { table = "Notes", partition_key = "Id:N",
  procedures = { note = function(db)
    local id = db:get("Notes", { Id = 1 }) and 2 or 1
    db:put("Notes", { Id = id })
    return id
  end },
  jobs = { leap = { cron = "0 0 29 2 *", run = function(db) db:put("Notes", { Id = 29 }) end } } }]],
      -- Releases before 0.6.0 ignore this rule, so the transcripts do not show it.
      ["closed.lua"] = [[local rules = { before_write = function() return nil, "closed for good" end }
return setmetatable({ table = "Closed", partition_key = "Id:N" }, { __index = rules })]],
    },
    early = { 'CREATE Kept {"partition_key":"Id:N","recovery_days":7}', 'PUT Kept {"Id":1}' },
    late = { 'PUT Kept {"Id":2} RAW', CALL, "JOB leap", { "COUNT Notes CONSISTENT", '"count":2,' } },
    reads = { { "SCAN Kept", '"count":2,' }, CALL, { "SCAN Notes CONSISTENT", '"count":2,' } },
  },
  {
    since = "0.2.0",
    early = {
      'CREATE Docs {"partition_key":"Id:N","attributes":{"Title":"S"},'
        .. '"indexes":{"Like":{"vector":"V","dimensions":2,"distance":"euclidean"}}}',
      'PUT Docs {"Id":1,"Title":"a","V":[1,0]}',
    },
    late = { 'PUT Docs {"Id":2,"Title":"b","V":[4,4]}' },
    reads = {
      { "SCAN Docs", '"count":2,' }, { "SEARCH Docs/Like [1,0]", '"count":2' }, { 'PUT Docs {"Id":3}', "^ERR Valid" },
    },
  },
  {
    since = "0.3.0",
    modules = { -- 0.3.0 finds another term than later releases, so the transcripts do not show this index.
      ["films.lua"] = [[return { table = "Films", partition_key = "Id:N", indexes = { ByTerm = {
  partition_key = "Term:S", version = 1,
  project = function(film) return { Term = table.remove(perilune.terms(film.Title)) } end } } }]],
    },
    early = {
      'CREATE Seats {"partition_key":"Show:S","sort_key":"Id:N",'
        .. '"indexes":{"BySeat":{"sort_key":"Seat:N","unique":true}}}',
      'PUT Films {"Id":1,"Title":"Star Wars™"}',
    },
    late = { 'PUT Seats {"Show":"s","Id":1,"Seat":7}' },
    reads = { { "SCAN Seats/BySeat", '"count":1,' }, { 'PUT Seats {"Show":"s","Id":2,"Seat":7}', "^ERR Write" } },
  },
  {
    since = "0.7.0",
    modules = { -- 0.7.0 is the last release that knows the fields `edition` and `atomic`.
      ["people.lua"] = [[return { table = "People", partition_key = "Id:N", edition = 2027, stream = "keys_only",
  indexes = { ByMail = { partition_key = "Mail:S", unique = true },
    ByBio = { text = { "Bio" }, language = "english" } },
  triggers = { greet = { atomic = true, run = function(records, db)
    for _, record in ipairs(records) do db:update("Greetings", record.keys, "ADD Times 1") end
  end } } }]],
      ["greetings.lua"] = 'return { table = "Greetings", partition_key = "Id:N" }',
    },
    early = { 'PUT People {"Id":1,"Mail":"ann@example.org","Bio":"runs"}' },
    late = { 'PUT People {"Id":2,"Mail":"bob@example.org","Bio":"swims"}', { "COUNT Greetings", '"count":2,' } },
    reads = {
      { 'GET People/ByMail {"Mail":"bob@example.org"}', '"Id":2' }, { "SCAN Greetings FILTER Times = 1", '"count":2,' },
      { 'PUT People {"Id":3,"Mail":"ann@example.org"}', "^ERR Write" }, { "SCAN People", '"count":2,' },
    },
  },
}

-- The token is still known, the trigger that waited goes on, and no record is handled twice.
local GOES_ON = {
  TRANSACTION, thing(7), 'PUT Cures {"Flaw":"patient"}', order(3, "none"),
  { "SCAN Things CONSISTENT", '"count":7,' }, { "SCAN Things/ByColour", '"count":4,' },
  { "SCAN Told FILTER Times = 1", '"count":5,' },
}

-- ---- asking ---------------------------------------------------------------------------------------------

local function check(question, answer)
  assert(not answer[#answer]:match "^ERR" and not answer[#answer]:match "^[45]", question .. "\n" .. answer[#answer])
end

local function tell(stage, steps)
  for _, step in ipairs(steps) do
    if type(step) == "string" then
      check(step, stage:ask(step))
    else
      local function is_it(answer) return answer[#answer]:match(step[2]) end
      local answer = stage:await(step[1], is_it)
      assert(is_it(answer), step[1] .. "\n" .. answer[#answer])
    end
  end
end

local function record(say, steps)
  for _, step in ipairs(steps) do
    if type(step) == "string" then check(step, say(step)) else say.await(step[1], step[2]) end
  end
end

---@param name string
---@return table[] directories
return function(name)
  local function has(since)
    for _, each in ipairs(release.all) do
      if each.name == since or each.name == name then return each.name == since end
    end
  end

  local function steps(kind)
    local all = {}
    for _, part in ipairs(PARTS) do
      if has(part.since) then table.move(part[kind], 1, #part[kind], #all + 1, all) end
    end
    return all
  end

  --- Returns the items that the release has acknowledged.
  local function fill(stage, between)
    tell(stage, steps "early")
    if between then between() end
    tell(stage, steps "late")
    return stage:ask "SCAN Things CONSISTENT"
  end

  local function look(say, items, ...)
    say.at(BEGIN_MS + MINUTE_MS, ...)
    assert(table.concat(say.await("SCAN Things CONSISTENT", "^END")) == table.concat(items), "the release lost items")
    record(say, steps "reads")
    record(say, GOES_ON)
  end

  local function look_at_restored(say, items)
    say "restore"
    look(say, items)
  end

  local function fill_single(stage, between)
    stage:serve(BEGIN_MS, "--partitions", "4")
    return fill(stage, between)
  end

  -- Only a voter that has the whole log can lead.
  local function lead_in_turn(stage)
    for _, node in ipairs { "n2", "n3", "n1" } do tell(stage, { { "NODE LEAD " .. node, "^OK" } }) end
  end

  local NODES = "data n2/data n2/scripts n3/data n3/scripts"
  local DIRECTORIES = {
    {
      name = "stopped", since = "0.1-single", ask = look,
      make = function(stage)
        local items = fill_single(stage)
        stage:stop()
        return items
      end,
    },
    {
      name = "crashed", since = "0.1-single", ask = look, -- the late writes are only in the journal
      make = function(stage)
        local items = fill_single(stage, function() stage:serve(BEGIN_MS) end)
        stage:kill()
        return items
      end,
    },
    {
      name = "backup", since = "0.1-clusters", ask = look_at_restored,
      make = function(stage)
        local items = fill_single(stage)
        stage:ask "backup"
        return items
      end,
    },
    {
      name = "cluster", since = "0.1-clusters", others = { "n2", "n3" }, kept = NODES, ask = look,
      make = function(stage)
        stage:serve(BEGIN_MS, "--name", "n1", "--partitions", "4")
        lead_in_turn(stage)
        local items = fill(stage, function() lead_in_turn(stage) end)
        stage:stop()
        return items
      end,
    },
    {
      name = "ring", since = "0.1-rings", others = { "n2", "n3" }, kept = NODES,
      make = function(stage)
        stage:serve(BEGIN_MS, "--name", "n1", "--partitions", "4", "--ring", "--groups", "1")
        tell(stage, { { "RING", '"g1".*"balanced":true' } })
        lead_in_turn(stage)
        local items = fill(stage)
        stage:stop()
        return items
      end,
      ask = function(say, items) look(say, items, "--groups", "1") end,
    },
    {
      name = "regions", since = "0.1-console", others = { "eu" }, kept = "data eu/data eu/scripts",
      make = function(stage) -- each region is stopped with a write that the other lacks
        local items = fill_single(stage, function() tell(stage, { { "REGION ADD Things eu", "^OK" } }) end)
        tell(stage, {
          'CREATE Shared {"partition_key":"Id:S"}', "REGION ADD Shared eu", { "REGION WAIT Shared", "^OK" },
          { "REGION WAIT Things", "^OK" }, "REGION PAUSE eu", 'PUT Shared {"Id":"us"}',
          "connect eu", 'PUT Shared {"Id":"eu"}', "connect us",
        })
        stage:stop()
        return items
      end,
      ask = function(say, items)
        look(say, items)
        record(say, {
          "REGION RESUME eu", { "SCAN Shared", '"count":2,' }, "connect eu", { "SCAN Shared", '"count":2,' },
          { "SCAN Things", '"count":7,' }, { "SCAN Things/ByColour", '"count":4,' },
        })
      end,
    },
    {
      name = "archive", since = "0.2.0", kept = "archive", ask = look_at_restored, -- a base, and commits after it
      make = function(stage)
        local items = fill_single(stage, function() stage:ask "archive" end)
        stage:ask "archive"
        return items
      end,
    },
  }

  local directories, modules = {}, {}
  for _, part in ipairs(PARTS) do
    for file, text in pairs(has(part.since) and part.modules or {}) do modules[file] = text end
  end
  for _, directory in ipairs(DIRECTORIES) do
    directory.modules = modules
    if has(directory.since) then directories[#directories + 1] = directory end
  end
  return directories
end
