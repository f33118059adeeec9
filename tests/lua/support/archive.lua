--- An archive with its key, and its archivers as processes of their own. Their log is archiver.log in the folder.
local assert = require "luassert"
local eventually = require "eventually"
local server = require "server"

---@class Archive
---@field folder string in which its commands run
---@field words string the destination and the flags that all its commands need
---@field environment string arguments of `env` for them
---@field archiver? string another program than this build's, for archive:start()
local archive = {}
archive.__index = archive

--- The true time.
---@return integer
function archive.now_ms() return math.tointeger(tonumber((server.execute "date +%s%3N"))) end

---@param ms integer
---@return string
function archive.format_time(ms) return ("%s.%03dZ"):format(os.date("!%Y-%m-%dT%H:%M:%S", ms // 1000), ms % 1000) end

---@param folder string
---@param destination? string
---@param environment? string
---@return Archive
function archive.open(folder, destination, environment)
  server.run("secret", folder .. "/key")
  return setmetatable({ folder = folder, words = (destination or "archive") .. " --key-file key", running = {},
    environment = environment or "" }, archive)
end

--- Run `perilune COMMAND`, with the archive's words and then `more`.
---@param command string
---@param more? string
---@return string said, integer code
function archive:execute(command, more)
  local said, code = server.execute(("cd %s && env %s timeout -k 5 300 %s %s %s %s")
    :format(self.folder, self.environment, server.program, command, self.words, more or ""))
  assert(not said:find "Sanitizer" and not said:find "runtime error", said)
  return said, code
end

--- It must end with `code`, and say `sentence`.
---@return string said
function archive:expect(code, command, more, sentence)
  local said, got = self:execute(command, more)
  assert(got == code and said:find(sentence or "", 1, true),
    ("%s %s\nexpected %d and %q, got %d: %s\n%s"):format(command, more, code, sentence or "", got, said, self:log()))
  return said
end

function archive:run(command, more, sentence) return self:expect(0, command, more, sentence) end

function archive:fails(command, more, sentence) return self:expect(1, command, more, sentence) end

---@return string
function archive:log() return (server.execute(("cat %s/archiver.log"):format(self.folder))) end

---@param addresses string
---@param more? string
---@return table archiver with its `pid`
function archive:start(addresses, more)
  local pipe = assert(io.popen(("cd %s; echo $$; exec env %s %s archive run %s --connect %s --interval 100ms %s 2>>%s")
    :format(self.folder, self.environment, self.archiver or server.program, self.words, addresses, more or "",
      "archiver.log")))
  local archiver = { pipe = pipe, pid = pipe:read "l" }
  self.running[archiver] = true
  return archiver
end

--- Without `signal` it must end cleanly. Only one that has begun its work handles SIGTERM.
---@param archiver table
---@param signal? "KILL"
function archive:stop(archiver, signal)
  self.running[archiver] = nil
  server.execute(("kill -%s %s"):format(signal or "TERM", archiver.pid))
  local _, how, code = archiver.pipe:close()
  assert(signal and how == "signal" or how == "exit" and code == 0, ("%s %d\n%s"):format(how, code, self:log()))
end

--- Kill all archivers. None may have ended by itself.
function archive:close()
  for archiver in pairs(self.running) do server.execute("kill -KILL " .. archiver.pid) end -- in case a check fails
  for archiver in pairs(self.running) do self:stop(archiver, "KILL") end
end

---@param sentence string
function archive:wait_for_log(sentence)
  eventually(("an archiver says %q"):format(sentence), function() return self:log():find(sentence, 1, true) end,
    function() return self:log() end)
end

--- Wait until archiving fails for this reason. The pruner can log the same reason first, while archiving still works.
---@param reason string
function archive:wait_for_failure(reason)
  eventually(("an archiver fails with %q"):format(reason), function()
    return self:log():find("cannot archive, and will try again[^\n]*" .. reason:gsub("%p", "%%%0"))
  end, function() return self:log() end)
end

--- The timelines in order, each with its `name`, `windows` of two times, `bases`, `first` and `last`.
---@return table[]
function archive:timelines()
  local timelines = {}
  for line in self:execute "archive list":gmatch "[^\n]+" do
    local name, current = line:match "^timeline (%S+) of", timelines[#timelines]
    local from, to = line:match "^  restorable +(%S+Z) to (%S+)"
    local first, last = line:match "^  commits +(%d+) to (%d+)"
    if name then timelines[#timelines + 1] = { name = name, windows = {}, bases = 0 } end
    if from then table.insert(current.windows, { from, to }) end
    if first then current.first, current.last = tonumber(first), tonumber(last) end
    if line:find "^  base +%d" then current.bases = current.bases + 1 end
  end
  return timelines
end

--- Wait until the archive reaches a time. Something must be written after that time, or its end stands still.
---@param ms integer
function archive:wait_for_time(ms)
  eventually("the archive reaches " .. archive.format_time(ms), function()
    for _, timeline in ipairs(self:timelines()) do
      local window = timeline.windows[#timeline.windows]
      if window and window[2] >= archive.format_time(ms) then return true end
    end
  end, function() return self:execute "archive list" .. self:log() end)
end

--- The items of a table in a directory at rest, sorted, a line each.
---@param directory string
---@param name string
---@param may_be_migrating? boolean accept the exit code of an export during a migration
---@return string
function archive:export(directory, name, may_be_migrating)
  local said, code = server.execute(("cd %s && %s export --data %s %s exported")
    :format(self.folder, server.program, directory, name))
  assert(code == (may_be_migrating and said:find "the migration %S+ is unfinished" and 3 or 0), said)
  said, code = server.execute(("LC_ALL=C sort %s/exported"):format(self.folder))
  assert(code == 0, said)
  return (said:gsub("\n$", ""))
end

--- Restore, and return the items of a table as archive:export() does. The directory is removed again.
---@param name string
---@param more? string
---@return string
function archive:restored(name, more)
  self:run("restore", "restored " .. (more or ""), "the data is as of")
  local items = self:export("restored", name)
  server.remove(self.folder .. "/restored")
  return items
end

return archive
