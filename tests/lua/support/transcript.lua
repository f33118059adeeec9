--- What a server was asked and what it answered, as text; and the same asked again of a later version.
--
--     > COUNT Things                a question: see stage.lua
--     < OK 3                        what was answered, line by line
--     ~ COUNT Things/ByColour       asked until this is the answer: something goes on in the background
--     < OK 3
--     @ 1767225600000               a server is (re)started with this wall clock, in ms, and the flags that follow
local json = require "ways.json"

local transcript = {}

-- ---- answers that agree ---------------------------------------------------------------------------------

-- What these hold is an item or a part of one.
local ITEMS = { new = true, old = true, keys = true, next = true, record = true,
                Keys = true, NewImage = true, OldImage = true }

-- Good for whoever was given them, and for nobody to look into.
local OPAQUE = { position = true, mark = true, ShardIterator = true, NextShardIterator = true }

-- The start that PROBLEMS reports is computed from the uptime, which grows while the wall clock stands still.
OPAQUE.since = true

--- Is everything that was told told again? An object may have come to tell more; an item, and a list, may not.
local function tells(new, old, is_item)
  if type(old) ~= "table" or getmetatable(new) ~= getmetatable(old) then return new == old end
  for name, value in pairs(old) do
    local opaque = OPAQUE[name] and not is_item
    if not (opaque and new[name] or tells(new[name], value, is_item or ITEMS[name])) then return false end
  end
  if is_item or getmetatable(old) ~= json.object then
    for name in pairs(new) do
      if old[name] == nil then return false end
    end
  end
  return true
end

local ROWS_OF_ITEMS = { GET = true, QUERY = true, SCAN = true, UPDATE = true, PUT = true, DEL = true, TRANSACT = true }

local function line_agrees(new, old, question)
  local refusal = old:match "^ERR %S+ "
  if refusal then return new:sub(1, #refusal) == refusal end -- sentences are for people
  local new_word, new_json = new:match "^(%S+) ([{%[].*)$"
  local old_word, old_json = old:match "^(%S+) ([{%[].*)$"
  if not old_word or new_word ~= old_word then return new == old end
  local is_item = ROWS_OF_ITEMS[question:match "^%S+"] and old_word ~= "END"
  return tells(json.read(new_json), json.read(old_json), is_item)
end

--- Do these lines say all that those said?
function transcript.agree(new, old, question)
  if #new ~= #old then return false end
  for i, line in ipairs(old) do
    if not line_agrees(new[i], line, question) then return false end
  end
  return true
end

-- ---- asking again ---------------------------------------------------------------------------------------

local function read(path)
  local steps = {}
  for line in io.lines(path) do
    local sign, text = line:match "^([@>~<]) (.*)$"
    if sign == "<" then
      table.insert(steps[#steps].answer, (text:gsub(',"atomic":true', ""))) -- 0.7.0 was the last to describe that flag
    else
      steps[#steps + 1] = { sign = sign, text = text, answer = {} }
    end
  end
  return steps
end

local function replay(stage, step)
  if step.sign == "@" then
    local words = {}
    for word in step.text:gmatch "%S+" do words[#words + 1] = word end
    stage:serve(table.unpack(words))
    return {}
  elseif step.sign == "~" then
    return stage:await(step.text, function(answer)
      return transcript.agree(answer, step.answer, step.text)
    end)
  end
  return stage:ask(step.text)
end

--- Ask all that the file at `path` holds. Raises at the first answer that does not agree with the one before.
-- @treturn number of questions
function transcript.replay(path, stage)
  local steps = read(path)
  for _, step in ipairs(steps) do
    local answer = replay(stage, step)
    if not transcript.agree(answer, step.answer, step.text) then
      error(("%s\nwas answered\n  %s\nand now\n  %s"):format(step.text, table.concat(step.answer, "\n  "),
        table.concat(answer, "\n  ")), 0)
    end
  end
  stage:stop()
  return #steps
end

return transcript
