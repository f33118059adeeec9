--- Modules each of which breaks a check at load.
local mistaken = {}

function mistaken.trigger(fields) return "stream = 'new_image', triggers = { t = { " .. fields .. " } }" end

function mistaken.index(fields)
  return "attributes = { Title = 'S?' }, indexes = { ByX = { partition_key = 'X:S', " .. fields .. " } }"
end

function mistaken.procedure(args) return "procedures = { NAME = { args = " .. args .. ", run = print } }" end

local function hook(body) return "before_write = function(_, new) " .. body .. " return true end" end

--- The fields, which are on line 2, and the finding after the file's name. `top` is code on line 1.
mistaken.ROWS = {
  { "ttl = '30d'", '2: ttl names the attribute "30d", because it takes no duration' },
  { "ttl = 'Until:N'", '2: ttl names the attribute "Until:N", so no item would expire: leave out the type' },
  { "ttl = 'Ends', attributes = { Ends = 'S?' }", '2: ttl names the attribute "Ends", so no item would expire' },
  { "ttl = 'P'", '2: ttl names the attribute "P", so no item would expire' },
  { "ttl = 'A', ttl = 'B'", "2: the field ttl is given twice" },
  { "procedures = { NAME = function(db) for _, item in db:query('T', {}) do end end }", "2: a query is an iterator" },
  { "procedures = { NAME = function(db) for _ in ipairs(db:scan 'T') do end end }", "2: a scan is an iterator" },
  { "", "1: before_write is not in the table", top = "local function before_write() end" },
  { "", "1: before_write is not in the table", top = "local before_write = function() end" },
  { "", "1: before_write is not in the table", top = "before_write = function() end" },
  { "before_write = rules.chek", "2: before_write is not in the table", top = "local rules = { check = print }" },
  { "before_write = validate", "2: the variable validate is nil here" },
  { "", "1: the inherited function before_wirte never runs", top = "local Base = { before_wirte = print }" },
  { "", "1: attributes is inherited", top = "local Base = { attributes = { A = 'S' } }" },
  { "sort_key = 'K:N', indexes = { ByA = setmetatable({ sort_key = 'A:S' }, { __index = { unique = true } }) }",
    "2: indexes.ByA.unique is inherited" },
  { hook "local c = perilune.copy(new) c.Password = nil", "2: the changes to the copy c are not stored" },
  { hook "local c = perilune.copy(new) c.V = c.V:lower()", "2: the changes to the copy c are not stored" },
  { hook "if new then new = perilune.copy(new) new.V = 1 end", "2: the changes to the copy new are not stored" },
  { "before_write = function(_, item) local c = perilune.copy(item) c.Password = nil return true end",
    "2: the changes to the copy c are not stored" },
  { "before_write = check", "1: the changes to the copy after are not stored",
    top = "local function check(_, after) after = perilune.copy(after) after.V = 1 return true end" },
  { mistaken.index "project = { 'Name, Mail' }", '2: indexes.ByX.project names one attribute "Name, Mail"' },
  { mistaken.index "project = { 'Titel' }", "2: indexes.ByX.project names Titel, but the table has Title" },
  { mistaken.index "project = function(book) return { X = book.Titel } end", "2: the project of ByX reads Titel" },
  { mistaken.index "project = function(book) return { X = book.p } end", "2: the project of ByX reads p" },
  { mistaken.trigger "filter = function(e) return e.event == 'INSERT' end, run = print", "2: a record's event is" },
  { mistaken.trigger "run = function(all) for _, e in ipairs(all) do print(e.event ~= 'delete') end end",
    "2: a record's event is never 'delete'" },
  { mistaken.trigger "run = function(all) for i = 1, #all do local e = all[i] print(e.event == 'REMOVE') end end",
    "2: a record's event is never 'REMOVE'" },
  { mistaken.trigger "run = function(all) print(all[1].event == 'new') end", "2: a record's event is never 'new'" },
}

--- Those that 0.7.0 loads.
mistaken.NEW_ROWS = {
  { "ttl = ExpiresAt", "2: the variable ExpiresAt is nil here" },
  { "edition = 2027", "2: edition: there is no such field" },
  { mistaken.trigger "atomic = true, run = function() end", "2: triggers.t.atomic: there is no such field" },
  { mistaken.index "unique = True", "2: the variable True is nil here" },
  { "conditions = { owner = owner }", "2: the variable owner is nil here" },
  { "before_write = function(new, old) return old end", "2: parameter 2 is named old" },
  { "before_write = function(item) return not item or item.N > 0 end", "2: parameter 1 is named item" },
  { "before_write = function(doc) return doc or true end", "2: parameter 1 is named doc" },
  { "before_write = function(old, new, db) return db:get() end", "2: parameter 3 is named db" },
  { "before_write = H.check", "1: parameter 2 is named old, but the function is called as before_write(old, new): " ..
    "define it with a dot", top = "local H = {} function H:check(old, new) return not old or new end" },
  { "procedures = { NAME = H.pay }", "1: parameter 3 is named input",
    top = "local H = {} function H:pay(tx, input) return tx, input end" },
  { "procedures = { NAME = function(args) return args.n end }", "2: parameter 1 is named args" },
  { "procedures = { NAME = { args = {}, run = function(args) return args.n end } }", "2: parameter 1 is named args" },
  { "procedures = { NAME = function(db, from, to) return to end }", "2: parameter 3 is named to" },
  { "conditions = { c = function(old, args) return args.ok end }", "2: parameter 2 is named args" },
  { "conditions = { c = function(old) print(old) end }", "2: a condition(old, new, args) has no return statement" },
  { mistaken.index "project = { 'A:S' }", '2: indexes.ByX.project names one attribute "A:S"' },
  { mistaken.index "project = { 'keys_only' }", '2: indexes.ByX.project names one attribute "keys_only"' },
  { mistaken.index "project = function(item) local _ = item end", "2: project(item) has no return statement" },
  { mistaken.trigger "filter = function(r) local _ = r end, run = print", "2: filter(record) has no return statement" },
  { mistaken.trigger "filter = function(old, new) return new end, run = print", "2: parameter 2 is named new" },
  { mistaken.trigger "run = function(db, records) print(db) end", "2: parameter 1 is named db" },
  { mistaken.trigger "deliver = function(record, http) http.get() end", "2: parameter 2 is named http" },
  { mistaken.trigger "run = function(all, db) for _, r in ipairs(all) do count(db, r) end end",
    "1: a record's event is never 'INSERT'", top = "local function count(_, e) print(e.event == 'INSERT') end" },
  { "jobs = { NAME = { run = function(db, due) print(due) end } }", "2: parameter 2 is named due" },
  { "procedures = { NAME = function(_, a) return perilune.decimal(a.n) == 1 end }", "2: a decimal never equals" },
  { "procedures = { NAME = function(_, a) local d = perilune.decimal '0' d = d + a.n return d ~= 0 end }",
    "2: a decimal never equals" },
  { "procedures = { NAME = function(_, a) local rest = a.due[1] - perilune.decimal(a.n) if rest == 0 then end end }",
    "2: a decimal never equals" },
  { "", "1: a decimal never equals",
    top = "local function f(a) local n = perilune.decimal(a) return { Due = n, Paid = n == 0 } end" },
  { "", "1: a decimal never equals",
    top = "local function f(a, b) local n = perilune.decimal(a) local rest = n - b return 0 == rest end" },
  { "", "1: a decimal never equals",
    top = "local function f(a, b) local n = perilune.decimal(a) return n - b ~= 0 end" },
}
table.move(mistaken.NEW_ROWS, 1, #mistaken.NEW_ROWS, #mistaken.ROWS + 1, mistaken.ROWS)

function mistaken.module(name, row)
  local top, fields = row.top or "", row[1]:gsub("NAME", "p" .. name)
  local result = top:find "Base" and "setmetatable(M, { __index = Base })" or "M"
  return ("%s local M = { table = %q, partition_key = 'P:S',\n%s }\nreturn %s\n"):format(top, name, fields, result)
end

--- The file mN.lua of each row, which defines the table ThingsN.
function mistaken.files(rows)
  local files = {}
  for i, row in ipairs(rows or mistaken.ROWS) do files[("m%d.lua"):format(i)] = mistaken.module("Things" .. i, row) end
  return files
end

return mistaken
