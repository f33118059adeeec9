--- The releases in tests/releases, and which of them a server's program is. Tests of upgrades run with several.
local server = require "server"

local release = {}

---@type { name: string, commit: string, formats: string }[] oldest first
release.all = {}

local rank_of = {}
for line in io.lines "tests/releases" do
  local name, commit, formats = line:match "^([^#%s]+)%s+(%x+)%s+(%S+)$"
  if name then
    table.insert(release.all, { name = name, commit = commit, formats = formats })
    rank_of[name] = #release.all
  end
end

-- Four releases have the version 0.1.0. Each of the later three has added a command.
local FIRST_WITH = { { "local", "0.1-console" }, { "ring", "0.1-rings" }, { "node", "0.1-clusters" } }

---@param program string
---@return string
function release.version_of(program)
  local said = server.execute(server.quote(program) .. " version")
  return (assert(said:match "^perilune (%S+)\n$", said))
end

---@param program string
---@return string
local function name_of(program)
  local version = release.version_of(program)
  if version ~= "0.1.0" then return version end
  local help = server.execute(server.quote(program) .. " help")
  for _, first in ipairs(FIRST_WITH) do
    if help:find("\n  perilune " .. first[1] .. " ", 1, true) then return first[2] end
  end
  return "0.1-single"
end

--- Is the program older than the named release?
---@param program string
---@param name string
---@return boolean
function release.is_before(program, name)
  return (rank_of[name_of(program)] or math.huge) < assert(rank_of[name], "there is no release " .. name)
end

return release
