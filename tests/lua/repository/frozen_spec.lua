--- The data that each release has written, in tests/formats/releases. See tests/formats/releases.lua for its contents.
local lfs = require "lfs"
local release = require "release"
local server = require "server"
local stage = require "stage"
local transcript = require "transcript"

local LATER_MS = 1767225600000 + 2 * 60 * 1000
local DIRECTORIES = { "data", "n2/data", "n3/data", "eu/data", "backup" }
local directories_of = dofile "tests/formats/releases.lua"

local folder, on

local function run(line)
  local said, code = server.execute(("cd %s && %s"):format(folder, line))
  assert(code == 0, line .. ": " .. said)
  return said
end

local function check_all()
  for _, name in ipairs(DIRECTORIES) do
    if lfs.attributes(folder .. "/" .. name) then
      assert.matches('"ok":true', run(server.quote(server.program) .. " check " .. name))
    end
  end
end

local function await(question, text)
  local function has_text(answer) return answer[#answer]:find(text, 1, true) end
  local answer = on:await(question, has_text)
  assert(has_text(answer), question .. " was answered " .. answer[#answer])
end

--- What today's release does differently with the same data, so that no transcript can show it.
local function expect_repairs(modules, name)
  if not modules["closed.lua"] then return end
  on:serve(LATER_MS, table.unpack(name == "ring" and { "--groups", "1" } or {}))
  on:ask "connect n1"
  await('PUT Closed {"Id":1}', "closed for good")
  if modules["films.lua"] then await('COUNT Films/ByTerm WHERE Term = "wars"', '"count":1,') end
  on:stop()
end

for _, earlier in ipairs(release.all) do
  for _, directory in ipairs(directories_of(earlier.name)) do
    local path = ("%s/tests/formats/releases/%s/%s"):format(lfs.currentdir(), earlier.name, directory.name)
    local is_long = directory.others and earlier ~= release.all[#release.all]

    describe(("the data of %s (%s)%s"):format(earlier.name, directory.name, is_long and " #long" or ""), function()
      before_each(function()
        folder = server.new_folder()
        on = stage.new(folder)
        run(("tar -xzf %s.tar.gz"):format(server.quote(path)))
      end)

      after_each(function()
        on:kill() -- when an answer was wrong
        server.remove(folder)
      end)

      it("opens with all its contents, and takes writes", function()
        assert.is_true(transcript.replay(path .. ".transcript", on) > 20)
        expect_repairs(directory.modules, directory.name)
        check_all()
      end)

      it("is checked without a change", function()
        local LISTING = "find . -printf '%p %y %m\\n' -type f -exec cksum {} \\; | sort"
        local before = run(LISTING)
        check_all()
        if directory.name == "archive" then
          run(server.quote(server.program) .. " archive verify --restore --unencrypted archive")
        end
        assert.are.equal(before, run(LISTING))
      end)
    end)
  end
end
