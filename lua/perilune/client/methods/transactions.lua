--- db:transact, db:call and db:eval.
local clauses = require "perilune.client.clauses"
local contents = require "perilune.client.contents"
local decode = require "perilune.client.decode"
local encode = require "perilune.client.encode"
local failure = require "perilune.client.failure"
local next = require "perilune.portable.next"
local options = require "perilune.client.options"
local refusal = require "perilune.client.refusal"
local reply = require "perilune.client.reply"
local syntax = require "perilune.client.syntax"
local update = require "perilune.client.update"
local values = require "perilune.values"

---@type table<string, fun(...): perilune.request>
local transactions = {}

local GUARDS = "condition args names values on_failure "
local ACTIONS = {
  put = options.accepting(GUARDS .. "put item"),
  update = options.accepting(GUARDS .. "update key expression"),
  delete = options.accepting(GUARDS .. "delete key"),
  check = options.accepting(GUARDS .. "check key"),
  get = options.accepting "names project get key",
}
local transact_options, eval_options = options.accepting "capacity token", options.accepting "token"
local call_options = options.accepting("token wait_ms on_failure caller", { "DUPLICATE", "RETURN" })

---@return string verb a key of ACTIONS
local function verb_of(action, place)
  if type(action) ~= "table" then
    failure.misuse("transact: item %d: expected a table, got a %s", place, type(action))
  end
  local found
  for verb in next, ACTIONS do
    if contents.field(action, verb) ~= nil then
      if found then failure.invalid "TransactItems can only contain one of Check, Put, Update or Delete" end
      found = verb
    end
  end
  if not found then failure.misuse("transact: item %d: expected one of put, update, delete, check or get", place) end
  return found
end

local function optional_text(text, what)
  return text and encode.text(text, what)
end

local function encode_action(action, verb, place)
  action = ACTIONS[verb](action)
  local subject = verb == "put" and "item" or "key"
  if not action[subject] then failure.misuse("transact: item %d: expected a table as %s, got a nil", place, subject) end
  if verb == "check" and not action.condition then
    failure.invalid("1 validation error detected: Value null at 'conditionCheck.conditionExpression' failed "
      .. "to satisfy constraint: Member must not be null")
  end
  local placeholders = clauses.placeholders(action)
  local projection = clauses.projection(action.project, placeholders)
  local expression = action.expression
  if type(expression) == "table" then expression = update.expression(expression, placeholders) end
  local has_args = action.args ~= nil and (action.condition or ""):find "^@."
  return clauses.object {
    [verb] = encode.text(action[verb], "table's name"),
    [subject] = encode.item(action[subject]),
    set = optional_text(expression, "expression"),
    project = optional_text(projection, "project"),
    ["if"] = optional_text(action.condition, "condition"),
    ["else"] = action.condition and action.on_failure ~= "DUPLICATE" and optional_text(action.on_failure, "on_failure")
      or nil,
    args = has_args and encode.value(action.args, "args") or nil,
    names = clauses.object(placeholders.names),
    values = clauses.object(placeholders.values),
  }
end

---@param row string
---@return perilune.cancellation_reason[]
---@return perilune.refusal? first
local function decode_reasons(row)
  local reasons, first = {}, nil
  for i, reason in ipairs(decode.list(decode.object(decode.json(row)).reasons)) do
    if decode.object(reason).item ~= nil then reason.item = decode.item(reason.item) end
    if reason.duplicate ~= nil then reason.duplicate = decode.item(reason.duplicate) end
    if reason.refusal ~= nil then reason.refusal = refusal.decode(reason.refusal, reason.message) end
    reasons[i], first = reason, first or reason.refusal
  end
  if first then return reasons, first end
  return reasons
end

---@param answer perilune.reply
---@param count integer
local function decode_items(answer, count)
  failure.expect(#answer.rows == count, "a row for each get")
  local items = { n = count }
  for i, row in ipairs(answer.rows) do items[i] = row ~= "null" and reply.item(row) or nil end
  return items
end

function transactions.transact(actions, given)
  if type(actions) == "function" then
    failure.misuse "only an embedding program can pass a function: on a server, use a procedure"
  end
  given = transact_options(given)
  local parts, gets = {}, 0
  for place = 1, options.length(options.table(actions, "actions"), "transact") do
    local verb = verb_of(actions[place], place)
    parts[place], gets = encode_action(actions[place], verb, place), gets + (verb == "get" and 1 or 0)
  end
  if gets > 0 and gets < #parts then failure.invalid "a transaction reads or writes: get stands alone" end
  if gets > 0 and given.token then failure.invalid "a transaction that reads takes no token: it may be asked again" end
  return {
    line = "TRANSACT" .. clauses.token(given) .. " [" .. table.concat(parts, ",") .. "]"
      .. clauses.optional("CAPACITY", given.capacity and "INDEXES"),
    writes = gets == 0,
    token = given.token,
    results = function(answer)
      if gets == 0 then return reply.done(answer, given.capacity) and reply.results(true) end
      reply.summary(answer, given.capacity)
      return reply.results(decode_items(answer, gets))
    end,
    detail = decode_reasons,
  }
end

local function call_results(answer)
  failure.expect(answer.kind == "OK" and not answer.rows[1], "OK")
  if not answer.text then return reply.results(true) end
  local result = decode.value(decode.json(answer.text))
  if result == values.null then return reply.results(nil) end
  return reply.results(result)
end

---@param head string the verb and its first argument
---@param args table?
---@param given table checked options
---@param results function
local function call_request(head, args, given, results)
  local json = args ~= nil and " " .. encode.item(options.table(args, "args")) or ""
  local line = head .. json .. clauses.caller(given) .. clauses.token(given)
  return { line = line, writes = true, token = given.token, results = results }
end

function transactions.call(name, args, given)
  given = call_options(given)
  local request = call_request("CALL " .. syntax.name(name, "procedure's name"), args, given, call_results)
  if given.on_failure then request.line, request.detail = request.line .. " ELSE DUPLICATE", reply.item end
  request.asks_for_refusal = not request.detail
  request.wait_ms, request.sends_wait = given.wait_ms, (given.wait_ms or 0) > 0
  return request
end

function transactions.eval(source, args, given)
  if type(source) ~= "string" then failure.misuse("expected the source as a string, got %s", type(source)) end
  local request = call_request("EVAL " .. encode.text(source, "source"), args, eval_options(given), function(answer)
    for _, row in ipairs(answer.rows) do -- what it has printed
      local warning = tostring(decode.object(decode.json(row)).printed):match "^warning: (EVAL:.*)"
      if warning then failure.warn(warning) end
    end
    return call_results { kind = answer.kind, text = answer.text, rows = {} }
  end)
  request.asks_for_refusal = true
  return request
end

return transactions
