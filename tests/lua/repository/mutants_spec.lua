--- tests/mutants.md lists every planted fault, and says where it is planted.
local lfs = require "lfs"
local markdown = require "markdown"

-- The lists stand above the first heading within the page.
local page = markdown.read("tests/mutants.md"):match("^(.-)\n## ")

--- The rows of the page by patch or flag. A flag may have several: each is planted for tests of its own.
local function listed()
  local rows = {}
  for _, row in ipairs(markdown.rows(page)) do
    local name = markdown.words(row[1])[1]
    if #row == 4 then rows[name] = (rows[name] or "") .. row[3] end
  end
  return rows
end

--- The source that a patch names, and the function there that it changes.
local function place_of(patch)
  local path, lines = patch:match("^%-%-%- (%S+)\n(.*)$")
  local old = ("\n" .. lines):gsub("\n%+[^\n]*", ""):gsub("\n[ -]", "\n")
  local source, name = markdown.read(path), nil
  local _, last = source:find(old, 1, true)
  for start, found in source:gmatch("\n()%l[^\n;{]-([%w_]+)%([^;{]*\n{") do
    if last and start < last then name = found end
  end
  return path, name
end

describe("the list of mutants", function()
  it("says which function each patch changes", function()
    local rows, count = listed(), 0
    for file in lfs.dir("tests/mutants") do
      local name = file:match("^(.*)%.patch$")
      if name and not markdown.read("tests/mutants/" .. file):find "\n# must fail: " then
        assert.are.equal(("`%s`, `%s`"):format(place_of(markdown.read("tests/mutants/" .. file))), rows[name], name)
        rows[name], count = nil, count + 1
      end
    end
    assert(count > 20, "hardly any patch")
    for name in pairs(rows) do assert(name:match("^PL_MUTANT_"), "there is no patch " .. name) end
  end)

  it("has only patches that fit the sources", function()
    for file in lfs.dir("tests/mutants") do
      if file:match("%.patch$") then
        local patch = "tests/mutants/" .. file
        assert(markdown.read(patch):find "^%-%-%- %S+\n", patch .. " names no source")
        for source in markdown.read(patch):gmatch("%f[^\n\0]%-%-%- (%S+)\n") do
          assert(os.execute(("awk -v out=/dev/null -f tests/mutants/plant.awk %s %s"):format(patch, source)), patch)
        end
      end
    end
  end)

  it("has each flag by which the linker plants a fault", function()
    local rows, used = listed(), {}
    for _, folder in ipairs { "consistency", "crash", "fault", "simulator", "unit/engine" } do
      for flag in markdown.read("tests/" .. folder .. "/CMakeLists.txt"):gmatch("PL_MUTANT_[%u_]+") do
        assert(rows[flag], "tests/mutants.md lacks " .. flag)
        used[flag] = true
      end
    end
    for name in pairs(rows) do assert(used[name] or not name:match("^PL_MUTANT_"), "nothing plants " .. name) end
  end)
end)
