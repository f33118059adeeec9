--- The tables that make the promises. Their definitions are data, so that a column can change them.
-- A definition is used in up to three forms: "module" (Orders), "attached" (AttachedOrders, which CREATE defines, with
-- its functions in an attached module) and "global" (GlobalOrders, a module in two regions).
local json = require "dkjson"

local definitions = {}

---@class Subject a table under test
---@field name string
---@field form "module"|"attached"|"global"
---@field definition table
---@field items table[] what it has before the operation, apart from backlogs

local CODE = {}

--- A Lua expression in a module. It can use NAME, URL, note() and gate() of the PRELUDE.
---@param source string
---@return table
function definitions.code(source) return setmetatable({ source }, CODE) end

local code = definitions.code

local PRELUDE = [[
local NAME, URL = %q, %q
local function note(db, who, what)
  assert(db:update("Seen", { Who = NAME .. "/" .. who, What = tostring(what) }, "ADD Times :one",
    { values = { [":one"] = 1 } }))
end
local function gate(db) assert(db:get("Seen", { Who = "gate", What = "open" }), "the gate is closed") end
return ]]

--- A trigger gets the inserts whose Org is its name, or begins with its name and a dot.
---@param triggers table<string, table>
---@return table<string, table>
local function with_defaults(triggers)
  for name, trigger in pairs(triggers) do
    trigger.on = trigger.on or { "insert" }
    trigger.filter = code(("function(record) return record.keys.Org:match '^[^.]*' == %q end"):format(name))
    if not (trigger.deliver or trigger.lambda) then
      trigger.run = code(("function(records, db) for _, record in ipairs(records) do %s note(db, %q, %s) end end")
        :format(trigger.first or "", name, trigger.notes or "record.keys.Id"))
    end
    trigger.first, trigger.notes = nil, nil
  end
  return triggers
end

---@param name string
---@return table
local function webhook(name)
  return code(([[function(record, _, http)
    local path = record.keys.Id == "failing" and "/fail/" or "/gate/all/"
    assert(http.request { url = URL .. path .. NAME .. "/%s", json = { id = record.id, item = record.keys.Id } })
  end]]):format(name))
end

local function handler(action, name) return code(("URL .. '/%s/' .. NAME .. '/%s'"):format(action, name)) end

local FAIL = "assert(false, 'it always fails')"

---@param form string
---@return table<string, table>
local function triggers(form)
  return with_defaults {
    plain = {},
    gated = { first = "gate(db)" },
    removals = { on = { "remove" }, notes = "record.event" },
    resting = { paused = true },
    pairs = { batch = 2, notes = "#records" },
    patient = { batch_window_ms = 500, notes = "perilune.now() - record.at > 0.45" },
    once = { retries = 1, first = FAIL },
    aging = { max_age_s = 3600, first = FAIL },
    aging_too = { max_age = 3600, first = FAIL },
    slots = { parallel = 4, first = FAIL },
    large = { retries = 0,
      first = "for i = 1, 10001 do db:put('Seen', { Who = 'large', What = NAME .. i }) end" },
    hook = { deliver = webhook "hook" },
    unordered = { deliver = webhook "unordered", ordered = false },
    overtaking = { deliver = webhook "overtaking", ordered = false },
    handler = { lambda = handler("gate/all", "handler") },
    waiting = { lambda = handler("gate/all", "waiting"), retries = 0, wait_for_handler = true },
    choosy = { lambda = handler("fail-first-record", "choosy"), retries = 0, partial = true },
    crowd = { lambda = handler("linger", "crowd"), batch = 1, concurrency = 4 },
    everywhere = form == "global" and { from = "all" } or nil,
    abroad = form == "global" and { region = "eu" } or nil,
  }
end

-- Of a zone that is 12 hours ahead. In UTC, these hours do not come during a test.
local COMING_HOURS = ("11,12,13,14,15"):gsub("%d+", function(ahead) return (os.time() // 3600 + ahead) % 24 end)

---@return table<string, table>
local function jobs()
  local all = {
    tick = { cron = "* * * * * *" },
    asked = { cron = "0 0 29 2 *" },
    resting = { cron = "* * * * * *", paused = true },
    abroad = { cron = "* * * * * *", region = "eu" },
    zoned = { cron = ("* * %s * * *"):format(COMING_HOURS), zone = "Etc/GMT-12" },
    failing = { cron = "* * * * *", retries = 0 },
  }
  for name, job in pairs(all) do
    job.run = code(("function(db, _, due) note(db, 'job %s', %s) %s end")
      :format(name, name == "failing" and "due" or "'runs'", name == "failing" and FAIL or ""))
  end
  return all
end

---@param edition integer
---@return table
function definitions.versioned_projection(edition)
  return code(("function(item) return item.Shelf and { Shelf = item.Shelf, Edition = %d } end"):format(edition))
end

---@return table
local function doubling()
  return { args = { n = "N" }, run = code "function(_, args) return { twice = args.n * 2 } end" }
end

--- What only a module can define is left out of the form "attached".
local MAKERS = {}

function MAKERS.Orders(form)
  local has_module = form ~= "attached"
  return {
    sort_key = "Id:S", attributes = { Total = "N?" }, ttl = "Expires", stream = "new_and_old_images", recovery_days = 7,
    dynamodb = { tags = { team = "shop" } },
    before_write = code "function(_, new) return not (new and new.Forbidden) end",
    conditions = { agreed = code "function(_, _, args) return args.agreed end" },
    indexes = {
      ByCity = { partition_key = "City:S", sort_key = "Rank:N", project = { "Total" } },
      ByRank = { sort_key = "Rank:N", ranked = true, project = "keys_only" },
      Near = { vector = "At", dimensions = 2, distance = "euclidean", partition_key = "City:S", filters = { "Rank:N" },
        project = { "Total" } },
      ByText = { text = { Title = 3, Note = 1 }, language = "english", partition_key = "City:S",
        filters = { "Rank:N" } },
      ByWord = has_module and { partition_key = "Word:S", from = { "Title" }, project = code
        [[function(item)
          for name in pairs(item) do if name == "Secret" then return { Word = "leaked" } end end
          return item.Title and { Word = item.Title:lower() }
        end]] } or nil,
      ByShelf = has_module and { partition_key = "Shelf:S", version = 1,
        project = definitions.versioned_projection(1) } or nil,
    },
    procedures = { double = doubling(),
      typed = { args = { n = { type = "N", max = 5 } }, result = "L",
        run = code "function(_, args) return args.n > 0 and {} or perilune.refuse { code = 'low', data = 1 } end" } },
    triggers = triggers(form), jobs = jobs(), regions = form == "global" and { "us", "eu" } or nil,
  }, {
    { Org = "shop", Id = "a", City = "Oslo", Rank = 2, Total = 5, At = { 3, 4 }, Title = "TEA", Secret = "s" },
    { Org = "shop", Id = "b", City = "Oslo", Rank = 1, Total = 6, At = { 30, 40 }, Secret = "s", Note = "tea" },
    { Org = "shop", Id = "c", City = "Rome", Rank = 3, Total = 7, At = { 0, 1 }, Note = "tea" },
    { Org = "shelf", Id = "d", Shelf = "top" },
  }
end

-- A global table can have neither a unique index nor migrations, and a table with a vector index no throughput.
function MAKERS.Staff(form)
  local items = {}
  for i = 1, 8 do items[i] = { Org = "firm" .. i, Id = "ada", Mail = "ada@example.org", Login = "ada" .. i } end
  return { sort_key = "Id:S", deletion_protection = true,
    procedures = { double = doubling(),
      who = { callers = "signed_in", args = {}, run = code "function(db) return db.caller.id end" },
      page = { callers = "anyone", route = ("GET /staff/%s"):format(form), run = code "function() return {} end" },
    },
    indexes = { ByMail = { sort_key = "Mail:S", unique = true, project = "keys_only" },
      ByLogin = { partition_key = "Login:S", unique = true, project = "keys_only" } } }, items
end

function MAKERS.Prices()
  return {
    before_write = code [[function(_, new)
      if perilune.writer() ~= "migration" then return not (new and new.Forbidden) end
      local checked = perilune.copy(new)
      checked.Checked = true
      return checked
    end]],
    migrations = { { name = "cents", raw = true,
      run = code "function(item) return { Org = item.Org, Id = item.Id, Price = item.Price * 100 } end" } },
  }, { { Org = "tea", Id = "a", Price = 3 } }
end

function MAKERS.Metered()
  return { throughput = { read = 1, write = 1 },
    indexes = { ByKind = { partition_key = "Kind:S", throughput = { read = 1, write = 1000 } } },
  }, { { Org = "large", Id = "a", Kind = "large", Text = ("x"):rep(40000) } }
end

function MAKERS.Calls()
  return { schedule = true, procedures = {
    double = doubling(),
    plan = code [[function(db, args)
      db:schedule(NAME .. "_ring", args, { owner = "shop", key = args.what, at = perilune.now() + args.seconds })
    end]],
    ring = code "function(db, args) note(db, 'call', args.what) end",
  } }, {}
end

function MAKERS.Sessions()
  return { sessions = true, procedures = {
    double = doubling(),
    admit = code "function(db) return db:open_session('ada', 30 * 86400) end",
    me = { callers = "signed_in", args = {}, run = code "function(db) return db.caller.id end" },
  } }, {}
end

local FORMS = {
  { "Orders", "module", "attached", "global" }, { "Staff", "module", "attached" }, { "Prices", "module" },
  { "Metered", "module", "attached" }, { "Calls", "module" }, { "Sessions", "module" },
}
local PREFIXES = { module = "", attached = "Attached", global = "Global" }

--- New copies of all tables, as a list and by name.
---@return Subject[]
function definitions.subjects()
  local subjects = {}
  for _, forms in ipairs(FORMS) do
    for i = 2, #forms do
      local name, definition, items = PREFIXES[forms[i]] .. forms[1], MAKERS[forms[1]](forms[i])
      definition.table, definition.attach = name, forms[i] == "attached" or nil
      definition.partition_key = not definition.sessions and "Org:S" or nil
      subjects[name] = { name = name, form = forms[i], definition = definition, items = items }
      subjects[#subjects + 1] = subjects[name]
    end
  end
  return subjects
end

--- Find a field by a path such as "indexes.ByMail.unique".
---@param definition table
---@param path string
---@return table? owner nil if the definition lacks the field
---@return string|integer? key
function definitions.find(definition, path)
  local owner, key, value = nil, nil, definition
  for word in path:gmatch "[^.]+" do
    owner, key = value, math.tointeger(tonumber(word)) or word
    value = owner[key]
    if value == nil then return nil end
  end
  return owner, key
end

---@param value any
---@return string
local function to_lua(value)
  if type(value) ~= "table" then return ("%q"):format(value) end
  if getmetatable(value) == CODE then return value[1] end
  local fields = {}
  for key, member in pairs(value) do fields[#fields + 1] = ("[%q] = %s,\n"):format(key, to_lua(member)) end
  table.sort(fields)
  return "{\n" .. table.concat(fields) .. "}"
end

local ATTACHED = { attach = true, before_write = true, conditions = true, triggers = true, jobs = true,
  procedures = true, migrations = true }

--- The source of a table's module. Jobs and procedures get the prefix TABLE_, because all modules share their names.
---@param subject Subject
---@param url string of the receiver
---@return string
function definitions.module(subject, url)
  local module = { table = subject.name }
  for field, value in pairs(subject.definition) do
    if subject.form ~= "attached" or ATTACHED[field] then module[field] = value end
  end
  for _, kind in ipairs { "jobs", "procedures" } do
    module[kind] = module[kind] and {}
    for name, each in pairs(subject.definition[kind] or {}) do module[kind][subject.name .. "_" .. name] = each end
  end
  return PRELUDE:format(subject.name, url) .. to_lua(module)
end

--- The JSON for CREATE or ALTER of an attached table.
---@param subject Subject
---@return string
function definitions.json(subject)
  local fields = {}
  for field, value in pairs(subject.definition) do
    if not ATTACHED[field] and field ~= "table" then fields[field] = value end
  end
  return json.encode(fields)
end

return definitions
