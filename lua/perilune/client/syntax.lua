--- Names and expressions are the only text of a program that is not sent as JSON. These functions make sure that such
-- text cannot end its line, add a clause to the request, or swallow the clause after it.
local failure = require "perilune.client.failure"
local unicode = require "perilune.client.unicode"

local syntax = {}

---@param text string
---@return table<string, true>
local function set_of(text)
  local set = {}
  for word in text:gmatch "%S+" do set[word] = true end
  return set
end

local UPDATE_WORDS = set_of "SET REMOVE ADD DELETE"
local CLAUSE_WORDS =
  set_of "IF ELSE RETURN WHERE FILTER SELECT COUNT LIMIT ASC DESC AFTER CONSISTENT SEGMENT NAMES VALUES CAPACITY RAW"
local NOT_PLAIN = "[^ !#-[^-\255%]]" -- a quote, a backslash or a control character
local NESTING = { ["("] = 1, ["["] = 1, ["{"] = 1, [")"] = -1, ["]"] = -1, ["}"] = -1 }

-- ---- names ----------------------------------------------------------------------------------------------

---@param text string
---@return boolean
function syntax.is_word(text)
  return text:find "^[!-~\128-\255]+$" ~= nil and not text:find "[{(]" and unicode.is_valid(text)
end

---The name of a table, procedure or the like. Nothing exists under a name that is not one word.
---@param name any
---@param what string
---@return string
function syntax.name(name, what)
  if type(name) ~= "string" then failure.misuse("expected the %s as a string, got %s", what, type(name)) end
  if not unicode.is_valid(name) then failure.invalid("the %s is not well-formed UTF-8", what) end
  if not syntax.is_word(name) then failure.throw("ResourceNotFoundException", "Requested resource not found") end
  return name
end

---@param name any
---@return string
function syntax.table(name)
  return syntax.name(name, "table's name")
end

---@param source any "table" or "table/index"
---@return string
function syntax.source(source)
  if syntax.table(source):find "^/" or source:find "^[^/]*/$" then failure.misuse "expected table or table/index" end
  return source
end

-- ---- expressions ----------------------------------------------------------------------------------------

---@param text string
---@param at integer the place of the opening quote
---@return integer? after nil if the string is not closed, or has a control character
local function skip_string(text, at)
  local place = text:find(NOT_PLAIN, at + 1)
  while place and text:find("^\\[ -~]", place) do place = text:find(NOT_PLAIN, place + 2) end
  return place and text:sub(place, place) == '"' and place + 1 or nil
end

---Follows the server's way of finding the end of an expression.
---@param text string
---@param is_update boolean
---@return string? token the first one that would make the server see another end than the text's
local function find_escape(text, is_update)
  local at, nesting, previous = text:find "[^ \t\r\n]", 0, ""
  while at do
    local token = text:match("^[A-Za-z0-9_]+", at) or text:sub(at, at)
    local after = token ~= '"' and at + #token or skip_string(text, at)
    local is_clause = CLAUSE_WORDS[token] or (UPDATE_WORDS[token] and not is_update)
    nesting = nesting + (NESTING[token] or 0)
    if not after or nesting < 0 or token:find "^[^!-\255]" then return token end
    if is_clause and nesting == 0 and not previous:find "^[.#:]" then return token end
    at, previous = text:find("[^ \t\r\n]", after), token
  end
  return (nesting > 0 or previous:find "^[.#:]") and "<EOF>" or text:match "^[ \t\r\n]*([@*])"
end

---@param text string
---@param kind string as DynamoDB names it, such as "ConditionExpression"
---@return string
function syntax.expression(text, kind)
  if not unicode.is_valid(text) then failure.invalid("Invalid %s: The expression is not well-formed UTF-8", kind) end
  if not text:find "[^ \t\r\n]" then failure.invalid("Invalid %s: The expression can not be empty;", kind) end
  local token = find_escape(text, kind == "UpdateExpression")
  if CLAUSE_WORDS[token] then
    failure.invalid("Invalid %s: Attribute name is a reserved keyword; reserved keyword: %s", kind, token)
  elseif token then
    failure.invalid('Invalid %s: Syntax error; token: "%s"', kind, token)
  end
  return (text:gsub("[\r\n]", " "))
end

---The first word of an update is also its clause, which must be in upper case.
---@param text string
---@return string
function syntax.update(text)
  local word, rest = syntax.expression(text, "UpdateExpression"):match "^[ \t]*([A-Za-z0-9_]*)(.*)$"
  if not UPDATE_WORDS[word:upper()] then
    failure.invalid('Invalid UpdateExpression: Syntax error; token: "%s"', word)
  end
  return word:upper() .. rest
end

return syntax
