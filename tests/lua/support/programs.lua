--- Random procedures, and a model of the database that says what they must return and store.
--
-- A program reads the table Rows, which never changes, and writes its own partition of Out. Its file keeps caches of
-- Rows, which each new `args.epoch` fills again. It counts its steps, and lets the server interrupt it at `args.at`.
-- Each program also has one of the TRAITS, which a server that runs it speculatively could get wrong or make costly.
local programs = {}

--- The number of rows in each partition of Rows. An iterator's first page has 128.
programs.SIZES = { 1, 3, 4, 6, 129, 300, 1000 }
local SMALL = 4

function programs.row(p, n) return { P = p, N = n, V = (p * 31 + n * 17) % 10 } end

programs.TABLES = {
  ["rows.lua"] = 'return { table = "Rows", partition_key = "P:N", sort_key = "N:N" }',
  ["out.lua"] = 'return { table = "Out", partition_key = "P:N", sort_key = "N:N" }',
  ["ids.lua"] = 'return { table = "Ids", partition_key = "P:N", sort_key = "Id:S" }',
  ["few.lua"] = 'return { table = "Few", partition_key = "N:N" }', -- a copy of the partition SMALL, for scans
}
programs.FEW = programs.SIZES[SMALL]

local MODULE = [[
local shared = require "lib.shared_$ID"
$LOCALS
local INTERRUPTIONS = {
  scan = function(db) db:count("Few", nil, { unvalidated = true }) end, -- these two end only a direct run
  work = function() for _ = 1, 80000 do end end,
  time = function() -- this also ends a run on the short thread
    local ends = os.clock() + 0.05
    repeat until os.clock() > ends
    for _ = 1, 5000000 do end
  end,
  wait = function(db) db:wait() end,
  failure = function(db) pcall(db.get, db, "Missing", { N = 1 }) end,
}
local function program(db, args)
  if args.warm then return db:delete("Out", { P = $ID, N = 0 }, { returns = "ALL_OLD" }) and 1 end
  if args.on_worker then INTERRUPTIONS.scan(db) end
  local sum, steps, epoch = 0, 0, args.epoch
  local function step()
    steps = steps + 1
    if steps == args.at then INTERRUPTIONS[args.how](db) end
  end
  local function mix(number) sum = (sum * 31 + (number or 1000)) % 1000003 end
  $BODY
  step()
  return sum, args.counts_steps and steps or nil
end
return { procedures = { p$ID = program, other$ID = function() return $OTHER end, typed$ID = {
  args = { epoch = { type = "N", integer = true, min = 0, max = 1 << 50 },
    ending = { type = "S", one_of = { "right", "wrong", "refusal" } },
    on_worker = "BOOL?", warm = "BOOL?", at = "N?", counts_steps = "BOOL?" },
  result = { type = "L", of = { type = "N", min = 0 } },
  run = function(db, args)
    local sum = program(db, args)
    if args.ending == "refusal" then perilune.refuse { code = "sum", data = sum } end
    return { args.ending == "right" and sum or -1 }
  end } } }]]

-- Each puts rows into the table `into`.
local FILLS = {
  'for row in db:query("Rows", { P = $SMALL }) do step() into[row.N] = row.V end',
  'for n = 1, 3 do step() into[n] = db:get("Rows", { P = n + 1, N = n }).V end',
  'step() for row in db:scan("Few", { unvalidated = true }) do into[row.N] = row.V end',
  'for row in db:query("Rows", { P = $ANY }) do if row.N % 128 == 1 then step() end table.insert(into, row.V) end',
}

-- A declaration, and code that sets `into` to the full cache. Each marks the cache as full before it fills it.
local CACHES = {
  { "local $C, $C_at", "if $C_at ~= epoch then $C, $C_at = {}, epoch into = $C $FILL end into = $C" },
  { "local $C = {}", "into = $C[epoch] if not into then into = {} $C[epoch] = into $FILL end" },
  { "$C = { rows = { 7, 8 } }", [[into = $C.rows
    if $C.at ~= epoch then $C.at = epoch for n in pairs(into) do into[n] = nil end $FILL end]] },
  { "", "into = shared['$C' .. epoch] if not into then into = {} shared['$C' .. epoch] = into $FILL end" },
  { "", [[local late = require "lib.late_$ID" into = late['$C' .. epoch]
    if not into then into = {} late['$C' .. epoch] = into $FILL end]] },
  { "local $C = {}", [[if $C.at ~= epoch then
    into = {} setmetatable($C, { __index = { at = epoch, rows = into } }) $FILL end
    into = $C.rows]] },
  { "local $C do local at, t $C = function(e) if at == e then return t end at, t = e, {} return t, true end end",
    "local is_new into, is_new = $C(epoch) if is_new then $FILL end" },
}

local STATEMENTS = {
  'step() mix(db:get("Rows", { P = $ANY, N = 1 }).V)',
  'step() for n = 1, 28 do mix(db:get("Rows", { P = n % 7 + 1, N = 1 }).V) end', -- on a ring, these two are scouted
  'for p = 5, 7 do step() mix(db:get("Rows", { P = p, N = sum % 100 + 1 }).V) end',
  'step() mix(db:count("Rows", { P = $ANY }))',
  'step() mix(#db:batch_get({ Rows = { { P = 2, N = $N }, { P = 3, N = $N }, { P = 5, N = $N } } }).Rows)',
  'step() db:update("Out", { P = $ID, N = $N }, { add = { V = sum } })',
  'step() db:delete("Out", { P = $ID, N = $N })',
  'step() mix((db:get("Out", { P = $ID, N = $N }) or {}).V)',
  'step() for row in db:query("Out", { P = $ID }) do mix(row.V) end',
  'local item = { P = $ID } for n = 1, 2 do step() item.N, item.V = n, sum + n db:put("Out", item) end item.V = -1',
  [[local key = { P = $ANY }
    for row in db:query("Rows", key) do
      key.N = row.N
      if row.N % 128 == 1 then step() mix(db:get("Rows", key).V) end
      mix(row.V)
    end]],
  [[local options = { filter = "V >= :least", values = { least = $N }, project = { "N", "V" } }
    step()
    for row in db:query("Rows", { P = $ANY }, options) do
      options.values.least, options.project[2] = 9, "P"
      mix(row.V)
    end]],
}

local BLOCKS = {
  "pcall(function() $BLOCK end)",
  'pcall(function() $BLOCK error "caught" end)',
  "for _ = 1, 2 do $BLOCK end",
  'local key = { P = 2 } for row in db:query("Rows", key, { page_size = 2 }) do key.P = 1 mix(row.V) $BLOCK end',
}

local LARGE = "{} for n = 1, 100000 do large[n] = n % 7 end"
local NEW_ID = 'for _ = 1, 2 do count = count + 1 db:put("Ids", { P = $ID, Id = prefix .. "-" .. count }) step() end'

-- `locals` are top-level, `code` follows reads that a ring scouts, and `other` is the result of a second procedure.
local TRAITS = {
  { locals = "local prefix, count = perilune.hex(perilune.random(8)), 0", code = NEW_ID },
  { locals = "local large = " .. LARGE, code = "mix(large[sum % 100 + 1])", reaches_much = true },
  { code = 'for p = 5, 7 do step() while db:get("Rows", { P = p, N = 1 }).P ~= p do end end' },
  { locals = "local large", reaches_much = true,
    code = ("if not large then large = %s end mix(large[9])"):format(LARGE) },
  { locals = "local prefix, count = math.random(1 << 62), 0 local large = " .. LARGE, code = NEW_ID, other = "#large" },
  { code = [[while true do
      local row = db:query("Out", { P = $ID })()
      if not row then break end
      db:delete("Out", { P = $ID, N = row.N })
    end
    step() db:put("Out", { P = $ID, N = 1, V = sum })]] },
  { locals = "local large = " .. LARGE, other = "#large" },
  { code = 'for p = 5, 7 do local n = 0 repeat n = n + 1 until db:get("Rows", { P = p, N = n }).N == p end' },
  { locals = "local prefix = perilune.id()", other = "prefix",
    code = "local count = shared.count or 0 shared.count = count + 2 " .. NEW_ID },
  { code = 'for p = 5, 7 do local found = db:get("Rows", { P = p, N = 1 }).P while found ~= p do end end' },
  { locals = "local calls = 0 local large = " .. LARGE, code = "calls = calls + 1 step()", other = "#large" },
  { locals = "local prefix, count, large = perilune.id(), 0", reaches_much = true,
    code = ("if not large then large = %s end %s"):format(LARGE, NEW_ID) },
}
programs.TRAIT_COUNT = #TRAITS

local function trait_of(id) return TRAITS[(id - 1) % #TRAITS + 1] end

--- Whether the program's procedure uses a large table, which the server must compare after an interruption.
function programs.reaches_much(id) return trait_of(id).reaches_much end

local function one_of(list) return list[math.random(#list)] end

--- The files of a random program, by name. Its procedure is "p" .. id.
function programs.generate(id)
  local locals, expand = {}, nil
  local function cache()
    local kind, name = one_of(CACHES), "cache" .. #locals
    locals[#locals + 1] = kind[1]:gsub("%$C", name)
    return "local into " .. kind[2]:gsub("%$C", name) .. " mix(#into) mix(into[#into])"
  end
  local function block(depth)
    local lines = {}
    for i = 1, depth == 0 and 4 or math.random(2) do
      local draw = math.random(10)
      local text = draw <= 3 and cache() or draw <= 5 and depth < 2 and one_of(BLOCKS) or one_of(STATEMENTS)
      lines[i] = "do " .. expand(text, depth + 1) .. " end"
    end
    return table.concat(lines, "\n  ")
  end
  -- Only outer statements read large partitions, so that a run keeps the limits of a transaction.
  function expand(text, depth)
    return (text:gsub("%$(%u+)", function(word)
      if word == "BLOCK" then return block(depth) end
      if word == "FILL" then return expand(one_of(FILLS), depth) end
      if word == "ANY" and depth == 1 then return math.random(SMALL - 1, #programs.SIZES) end
      return word == "ID" and id or math.random(SMALL)
    end))
  end
  local trait = trait_of(id)
  local body = expand(("%s do %s end\n  "):format(STATEMENTS[2], trait.code or ""), 1) .. block(0)
  locals[#locals + 1] = trait.locals
  return {
    [("p%d.lua"):format(id)] = MODULE:gsub("%$(%u+)",
      { ID = id, BODY = body, LOCALS = table.concat(locals, "\n"), OTHER = trait.other or "1" }),
    [("lib/shared_%d.lua"):format(id)] = "return {}",
    [("lib/late_%d.lua"):format(id)] = "return {}",
  }
end

-- The methods of `db` that the programs use. It stores only the values V of one partition of Out, by N,
-- and counts the puts into Ids.
local Model = {}
Model.__index = Model

function Model:get(name, key)
  if name == "Rows" then return key.N <= programs.SIZES[key.P] and programs.row(key.P, key.N) or nil end
  return self.out[key.N] and { P = key.P, N = key.N, V = self.out[key.N] }
end

function Model:query(name, key, options)
  local p, n, least = key.P, 0, options and options.values and options.values.least or -math.huge
  return function()
    while n < (name == "Rows" and programs.SIZES[p] or SMALL) do
      n = n + 1
      local row = self:get(name, { P = p, N = n })
      if row and row.V >= least then return row end
    end
  end
end

function Model:batch_get(keys)
  local rows = {}
  for _, key in ipairs(keys.Rows) do rows[#rows + 1] = self:get("Rows", key) end
  return { Rows = rows }
end

function Model:scan() return self:query("Rows", { P = SMALL }) end
function Model.count(_, _, key) return programs.SIZES[key.P] end
function Model:delete(_, key) self.out[key.N] = nil end
function Model:update(_, key, changes) self.out[key.N] = (self.out[key.N] or 0) + changes.add.V end

function Model:put(name, item)
  if name == "Ids" then self.id_count = self.id_count + 1 else self.out[item.N] = item.V end
end

function programs.model() return setmetatable({ out = {}, id_count = 0 }, Model) end

--- Run a program in plain Lua, with empty caches. Returns its result, and its number of steps.
function programs.run(files, id, model)
  local libraries = {}
  local globals = setmetatable({ perilune = require "perilune", require = function(name)
    libraries[name] = libraries[name] or {}
    return libraries[name]
  end }, { __index = _G })
  local module = assert(load(files[("p%d.lua"):format(id)], "=program", "t", globals))()
  return module.procedures["p" .. id](model, { epoch = 1, counts_steps = true })
end

--- Fill the tables that the programs read.
---@param deployment deployment
function programs.fill(deployment)
  for p, size in ipairs(programs.SIZES) do
    deployment:fill("Rows", size, function(n) return programs.row(p, n) end)
  end
  deployment:fill("Few", programs.FEW, programs.model():scan())
end

--- The files of the programs from 1 to `count`, and of their tables.
function programs.generate_all(seed, count)
  local files = {}
  math.randomseed(seed)
  for id = 0, count do
    for name, text in pairs(id == 0 and programs.TABLES or programs.generate(id)) do files[name] = text end
  end
  return files
end

return programs
