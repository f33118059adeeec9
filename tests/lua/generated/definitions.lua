--- Generators of the fields of definitions. Their sources can use `site`, which says what the deployment has:
-- its `region`, the URL of a Lambda `handler`, and whether it `migrates` yet.
local draw = require "generated.draw"

local always = draw.always
local definitions = {}

--- The lists that definitions.table() can use up.
definitions.LISTS_OF_TABLES = { "table", "index", "vector index", "text index", "throughput", "migration", "trigger" }

local function throughput()
  return draw.fields("throughput", { read = always "1000000000", write = always "1000000000" }, {})
end

-- Indexes

local COMPUTED = "function(item) return item.%s and { Text = item.Text, Bytes = #(item.Text or '') } end"

local function is_computed(index) return index.project and index.project:find "^function" end

local INDEX = {
  project = { { '"keys_only"', '{ "Text", "X" }' }, function(index) return COMPUTED:format(index.by) end },
  from = function(index) return is_computed(index) and '{ "Text" }' end,
  version = function(index) return is_computed(index) and "1" end,
  unique = function(index) return index.by == "U" and not index.owner.regions and "true" end,
  ranked = function(index) return index.by == "V" and not is_computed(index) and "true" end,
  throughput = always(function(index) return index.partition_key and index.owner.throughput and throughput() end),
  partition_key = always(function(index) return index.by == "G" and '"G:S"' end),
  sort_key = always(function(index) return ({ G = '{ "P:S", "N:N" }', U = '"U:S"', V = '"V:N"' })[index.by] end),
}

local VECTOR_INDEX = {
  vector = always '"At"',
  dimensions = always "2",
  distance = { '"cosine"', '"euclidean"', '"dot_product"' },
  partition_key = '"G:S"',
  filters = '{ "V:N" }',
  project = { '"keys_only"', '{ "Text" }' },
}

local TEXT_INDEX = {
  text = always { '{ "Text" }', "{ Text = 1, Tags = 3 }" },
  language = '"english"',
  partition_key = { '"G:S"', '"P:S"' },
  filters = '{ "V:N" }',
}

local function indexes(owner)
  local sources = {}
  for _, by in ipairs { "U", owner.id % 3 == 0 and "G" or draw.pick { "V", "G" } } do
    sources[#sources + 1] = ("By%s = %s"):format(by, (draw.fields("index", INDEX, { owner = owner, by = by })))
    if by ~= "G" then table.insert(owner.local_indexes, by) end
  end
  if owner.id % 6 == 1 then
    sources[#sources + 1] = "Near = " .. draw.fields("vector index", VECTOR_INDEX, {})
  end
  if owner.id % 3 == 2 then
    sources[#sources + 1] = "ByText = " .. draw.fields("text index", TEXT_INDEX, {})
  end
  return "{\n" .. table.concat(sources, ",\n") .. " }"
end

-- Functions

local function with(field, source) return function(fields) return fields[field] and source end end

local function without(field, source) return function(fields) return not fields[field] and source end end

local TRIGGER = {
  run = false, deliver = false, lambda = false, -- one of them is given
  on = { '{ "insert" }', '{ "insert", "modify", "remove" }' },
  filter = "function(record) return record.keys.N ~= 2 end",
  paused = { "false", "false", "true" },
  batch = { without("deliver", "1"), without("deliver", "7") },
  batch_window_ms = without("deliver", "5"),
  retries = "20",
  max_age_s = without("deliver", "86400"),
  max_age = without("max_age_s", "86400"),
  ordered = with("deliver", "false"),
  parallel = { "2", "10" },
  from = { '"here"', '"all"' },
  region = "site.region",
  partial = with("lambda", "true"),
  concurrency = with("lambda", "2"),
  wait_for_handler = with("lambda", "true"),
}

function definitions.trigger(given) return (draw.fields("trigger", TRIGGER, given)) end

local JOB = {
  cron = '"0 0 29 2 *"',
  zone = with("cron", '"Europe/Berlin"'),
  paused = with("cron", "true"),
  region = with("cron", "site.region"),
  retries = "0",
}

function definitions.job(run) return (draw.fields("job", JOB, { run = run })) end

--- The argument `sample` is { n = 1 }.
local RULES = { min = "1", max = "9", one_of = "{ 1, 2 }",
  integer = function(rules) return rules.min and rules.max and "true" end }

local function typed(kind) return (draw.fields("rules of " .. kind, RULES, { type = ('"%s?"'):format(kind) })) end

function RULES.of() return typed "N" end

function RULES.fields() return ("{ n = %s }"):format(typed "N") end

local OTHER_ARGS = [[id = "N?", is_transaction = "BOOL?", on_worker = "BOOL?", may_call = "BOOL?", may_wait = "BOOL?",
  has_token = "BOOL?", only_returns = "BOOL?", repeats = "BOOL?"]]

local PROCEDURE = {
  args = function() return ('{ key = "S?", sample = %s, %s }'):format(typed "M", OTHER_ARGS) end,
  result = '"S?"',
  callers = with("args", '"anyone"'),
  route = false, -- no call reaches one, so only definitions.route() has it
}

function definitions.procedure(run)
  local source, fields = draw.fields("procedure", PROCEDURE, { run = run })
  return (fields.args or fields.result) and source or run
end

function definitions.route()
  return (draw.fields("procedure", PROCEDURE,
    { run = "function() end", callers = '"signed_in"', route = '"GET /any/:id"', args = false, result = false }))
end

--- These triggers only read, so that they change no result.
local function observers(owner)
  local read = ('db:get(%s, record.keys, { project = { "Text" } })'):format(owner.table)
  return ("{\nreader = %s,\nhook = %s,\nhandler = site.handler and %s }"):format(
    definitions.trigger { run = ("function(records, db) for _, record in ipairs(records) do %s end end"):format(read) },
    definitions.trigger { deliver = ("function(record, db) %s end"):format(read), on = '{ "remove" }' },
    definitions.trigger { lambda = "site.handler", on = '{ "remove" }' })
end

local MIGRATION = {
  name = always '"mark"',
  run = always "function(old) local item = perilune.copy(old) item.Migrated = true return item end",
  raw = "true",
}

-- Tables

--- For a field that a module with `attach` cannot have.
local function own(generator)
  return function(t) return not t.attach and (type(generator) == "string" and generator or generator(t)) end
end

local TABLE = {
  sessions = own "false", -- it would fix the keys, so only the module of suite.lua has it
  schedule = own "false", -- the same goes for this one
  attach = function(t) return t.id == 2 and "true" end,
  partition_key = always(own '"P:S"'),
  sort_key = always(own '"N:N"'),
  attributes = own '{ V = "N?", Text = "S?", Tags = "SS?" }',
  indexes = always(own(function(t) return t.id % 5 ~= 0 and indexes(t) end)),
  before_write = [[function(_, new)
    if not new then return true end
    local item = perilune.copy(new)
    item.Bytes = #(new.Text or "")
    return item
  end]],
  conditions = always "{ differs = function(old, _, args) return old ~= nil and old.Text ~= args.text end }",
  ttl = own '"Expires"',
  throughput = own(function(t) return t.id % 3 == 0 and throughput() end), -- it rules out direct runs
  stream = { own '"keys_only"', own '"new_image"', own '"old_image"', own '"new_and_old_images"' },
  triggers = function(t) return (t.stream or t.attach) and observers(t) end,
  migrations = own(function(t)
    return not t.regions and ("site.migrates and { %s }"):format((draw.fields("migration", MIGRATION, {})))
  end),
  deletion_protection = own "true",
  recovery_days = own "1",
  regions = own(function(t) return t.id % 4 == 0 and "site.region and { site.region }" end),
  dynamodb = own '{ tags = { team = "tests" } }',
  procedures = function(t) return ("{ of_table_%d = %s }"):format(t.id, definitions.procedure "function() end") end,
  jobs = function(t) return ("{ job_of_table_%d = %s }"):format(t.id, definitions.job "function() end") end,
}

--- The fields of a table, with its `name`, its `source`, and the sort keys of its `local_indexes`.
function definitions.table(id)
  local name = "Table" .. id
  local given = { id = id, name = name, table = ("%q"):format(name), local_indexes = {} }
  local source, fields = draw.fields("table", TABLE, given)
  fields.source = source
  return fields
end

return definitions
