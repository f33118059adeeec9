--- Draws words from the lists of a vocabulary, turns them into Lua source, and remembers which words it has used.
-- README.md describes generators.
local draw = {}

local lists, used

function draw.begin(vocabulary, seed)
  lists, used = vocabulary, {}
  for list in pairs(lists) do used[list] = {} end
  math.randomseed(seed)
end

function draw.pick(choices) return choices[math.random(#choices)] end

function draw.one_in(n) return math.random(n) == 1 end

--- Marks the generator of a field that is required, or that follows from other fields.
function draw.always(generator) return { always = generator } end

local function generate(generator, ...)
  if type(generator) == "function" then return generator(...) end
  if type(generator) ~= "table" then return generator end
  return generate(generator.always or draw.pick(generator), ...)
end

local function words_of(list, generators, given)
  for _, word in ipairs(assert(lists[list], "the vocabulary has no list " .. list)) do
    if generators[word] == nil and given[word] == nil then
      error(("%s: %s has no generator. See tests/lua/generated/README.md"):format(list, word), 0)
    end
  end
  return lists[list]
end

--- The source for one word of a list, and that word. The generators get the further arguments.
function draw.one(list, generators, ...)
  local words = words_of(list, generators, {})
  for try = 1, 1000 do
    local word = draw.pick(words)
    local source = (try > #words or not used[list][word]) and generate(generators[word], ...) -- new words come first
    if source then
      used[list][word] = true
      return source, word
    end
  end
  error(list .. ": no word applies")
end

--- The source of a table with some words of a list as its fields, and the sources of these fields by name.
-- `given` has fields that are decided already, or `false` for absent ones, and anything else that the generators need.
function draw.fields(list, generators, given)
  local words, is_listed, sources = words_of(list, generators, given), {}, {}
  for _, word in ipairs(words) do is_listed[word] = true end
  -- An unused field may need others beside it. Most shortcuts are for requests and tables with few fields.
  local chance = #draw.unused { list } > 0 and 0.8 or draw.pick { 0.5, 0.5, 0.1 }
  -- A field is drawn when it is first read, so one generator can depend on another.
  local fields = setmetatable({}, { __index = function(self, word)
    local source, generator = given[word], generators[word]
    if source == nil and is_listed[word] then
      local is_due = type(generator) == "table" and generator.always or not used[list][word]
      source = (is_due or math.random() < chance) and generate(generator, self)
    end
    self[word] = source or false
    return source or false
  end })
  for _, word in ipairs(words) do
    if fields[word] then sources[#sources + 1], used[list][word] = word .. " = " .. fields[word], true end
  end
  return "{ " .. table.concat(sources, ", ") .. " }", fields
end

--- The words of these lists, or of all, that no source has yet.
function draw.unused(names)
  local unused = {}
  for key, value in pairs(names or lists) do
    local list = names and value or key
    for _, word in ipairs(lists[list]) do unused[#unused + 1] = not used[list][word] and list .. ": " .. word or nil end
  end
  return unused
end

--- A list of at least `count` results of `make(i)`, which has used every word of these lists, or of all.
function draw.until_used(names, count, make)
  local made = {}
  while #made < count or #draw.unused(names) > 0 do
    assert(#made < count + 500, "nothing uses " .. table.concat(draw.unused(names), ", "))
    made[#made + 1] = make(#made + 1)
  end
  return made
end

return draw
