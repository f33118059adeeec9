--- A folder with a server, in which specs run command lines. There `perilune` is the program under test, and `$AT`
-- the flag that connects to the server.
local assert = require "luassert"
local server = require "server"
local wire = require "wire"

---@class Workbench
---@field folder string
---@field server table as server.start() returns it
local workbench = {}
workbench.__index = workbench

---@param ... string further flags of the server
---@return Workbench
function workbench.open(...)
  local self = setmetatable({ folder = server.new_folder() }, workbench)
  self:serve("data", ...)
  return self
end

--- Stop the server, and start one on the directory `name`.
---@param name string
---@param ... string
function workbench:serve(name, ...)
  self:stop()
  self.server = assert(server.start(self.folder .. "/log", "--data", self.folder .. "/" .. name, ...))
end

function workbench:stop()
  if self.server and not self.server.stopped then assert.are.equal(0, self.server:stop(), self:read "log") end
end

function workbench:kill() self.server:kill() end

function workbench:close()
  self:stop()
  server.remove(self.folder)
end

---@param line string for bash
---@return string said, integer code
function workbench:execute(line)
  local said, code = server.execute(("cd %s && PATH=%s:$PATH AT=--connect=%s timeout -k 5 300 bash -o pipefail -c %s")
    :format(self.folder, server.quote(os.getenv "PL_BUILD"), self.server.address, server.quote(line)))
  assert(not said:find "Sanitizer" and not said:find "runtime error", said)
  return said, code
end

--- The line must end with `code`, and say `sentence`.
---@param code integer
---@param line string
---@param sentence? string
---@return string said
function workbench:expect(code, line, sentence)
  local said, got = self:execute(line)
  assert(got == code and said:find(sentence or "", 1, true),
    ("%s\nexpected %d and %q, got %d: %s"):format(line, code, sentence or "", got, said))
  return said
end

---@param line string
---@param sentence? string
function workbench:run(line, sentence) return self:expect(0, line, sentence) end

---@param line string
---@param sentence string
function workbench:fails(line, sentence) return self:expect(1, line, sentence) end

--- The reply to a request of the line protocol, which must not fail.
---@param request string
---@return string
function workbench:ask(request)
  local from, to = wire.connect(self.server.address)
  to:write(request, "\n")
  to:close()
  local reply = from:read "a"
  from:close()
  assert(not ("\n" .. reply):find "\nERR ", reply)
  return reply
end

--- All items of a table or index as SCAN gives them, sorted, a line each.
---@param source string
---@return string
function workbench:items(source)
  local rows, after = {}, nil
  repeat
    local reply = self:ask("SCAN " .. source .. (after and " AFTER " .. after or ""))
    for row in ("\n" .. reply):gmatch "\nROW ([^\n]*)" do rows[#rows + 1] = row end
    after = reply:match '\nEND {"count":%d+,"scanned":%d+,"next":(.*)}\n$'
  until not after
  table.sort(rows)
  return table.concat(rows, "\n")
end

---@param name string
---@param text string
function workbench:write(name, text)
  local file <close> = assert(io.open(self.folder .. "/" .. name, "wb"))
  file:write(text)
end

---@param name string
---@return string
function workbench:read(name)
  local file <close> = assert(io.open(self.folder .. "/" .. name, "rb"))
  return file:read "a"
end

--- Write JSON lines with the numbers up to `count` as Id, and `value` as V.
---@param name string
---@param count integer
---@param value string
function workbench:write_rows(name, count, value)
  local file <close> = assert(io.open(self.folder .. "/" .. name, "wb"))
  for i = 1, count do file:write('{"Id":', i, ',"V":"', value, '"}\n') end
end

return workbench
