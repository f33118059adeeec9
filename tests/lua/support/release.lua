--- The releases in tests/releases, and the version of a server's program.
local server = require "server"

local release = {}

---@type { name: string, commit: string, formats: string }[] oldest first
release.all = {}

for line in io.lines "tests/releases" do
  local name, commit, formats = line:match "^([^#%s]+)%s+(%x+)%s+(%S+)$"
  if name then table.insert(release.all, { name = name, commit = commit, formats = formats }) end
end

---@param program string
---@return string
function release.version_of(program)
  local said = server.execute(server.quote(program) .. " version")
  return (assert(said:match "^perilune (%S+)\n$", said))
end

return release
