--- The releases in tests/releases, and their servers.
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

--- The path of a release's server, which is built first if it is missing.
---@param name string
---@return string
function release.build(name)
  local said, code = server.execute("tests/compatibility/build-release " .. name)
  assert(code == 0, said)
  return said:match "(%S+)\n$"
end

--- Replace a data directory by an empty one of that program. A database that this release creates cannot go back.
---@param program string
---@param path string
function release.create_directory(program, path)
  server.remove(path)
  local running = assert(server.start_by(("echo $$; exec %s serve --listen 127.0.0.1:0 --http off --data %s 2>%s")
    :format(server.quote(program), server.quote(path), server.quote(path .. ".created.log"))))
  assert(running:stop() == 0)
end

return release
