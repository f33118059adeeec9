--- Restores and backups inside a database, for specs.
local assert = require "luassert"
local json = require "ways.json"
local line_client = require "line_client"
local eventually = require "eventually"
local server = require "server"
local surroundings = require "surroundings"

---@class Recovery a connection to a server
---@field client table
---@field node table as server.start() returns it
local recovery = {}
recovery.__index = recovery

---@param node table
---@return Recovery
function recovery.connect(node)
  return setmetatable({ node = node, client = line_client.connect(node.address) }, recovery)
end

--- Start a server on FOLDER/NAME, with the surroundings FOLDER/clock.
---@param folder string
---@param name string
---@param flags? string
---@return Recovery
function recovery.serve(folder, name, flags)
  local node = server.start_by(("echo $$; exec env PERILUNE_CLOCK_SETTLE_S=0 %s %s serve " ..
    "--listen 127.0.0.1:0 --http off --data %s/%s %s 2>>%s/log"):format(surroundings.environment(folder .. "/clock"),
    server.quote(server.program), folder, name, flags or "", folder))
  return recovery.connect(node or error(server.execute(("cat %s/log"):format(folder))))
end

function recovery:stop()
  self.client:close()
  if not self.node.stopped then assert.are.equal(0, self.node:stop()) end
end

--- The last line of the reply.
---@param format string
---@param ... any
---@return string
function recovery:ask(format, ...) return (assert(self.client:ask(format, ...))) end

--- The JSON of a reply, which must not be an error.
---@param format string
---@param ... any
---@return string
function recovery:must(format, ...)
  local said = self:ask(format, ...)
  return said:match "^OK ?(.*)" or said:match "^END (.*)" or error(format:format(...):sub(1, 200) .. ": " .. said, 2)
end

--- Repeat a request until its reply matches a pattern.
---@param request string
---@param pattern string
---@return string reply
function recovery:wait_for(request, pattern)
  return eventually(("%s matches %s"):format(request:sub(1, 200), pattern), function()
    local said = self:ask("%s", request)
    return said:find(pattern) and said, said
  end)
end

--- The first number with this name in a reply.
---@param request string
---@param name string
---@return integer
function recovery:number(request, name)
  local said = self:must("%s", request)
  return tonumber(said:match('"' .. name .. '":(%d+)')) or error(("no %s in %s"):format(name, said), 2)
end

--- The first millisecond at which all earlier writes are done. It returns once that has passed, so later ones are not.
---@param name string of a table with recovery
---@return integer ms
function recovery:moment(name)
  local now = self:number("DESCRIBE " .. name, "latest_ms") + 1
  repeat until self:number("DESCRIBE " .. name, "latest_ms") >= now
  return now
end

---@param source string a table
---@param target string
---@param clause? string "AT ms" or "BACKUP id"
---@return string request
function recovery.restore_request(source, target, clause)
  return ("RECOVERY RESTORE %s AS %s %s"):format(source, target, clause or "")
end

---@param name string
function recovery:wait_until_active(name) self:wait_for("DESCRIBE " .. name, '"id":%d+,"state":"active"') end

--- Restore, and wait until the new table is active.
---@param source string
---@param target string
---@param clause? string
function recovery:restore(source, target, clause)
  self:must("%s", recovery.restore_request(source, target, clause))
  self:wait_until_active(target)
end

---@param name string of a table
---@return integer id
function recovery:back_up(name) return self:number(("RECOVERY BACKUP %s nightly"):format(name), "backup") end

--- The id of the first backup of a table.
---@param name string
---@return integer
function recovery:find_backup(name) return self:number("RECOVERY LIST " .. name, "id") end

--- The rows of a table or index, sorted.
---@param source string
---@return string[]
function recovery:rows(source)
  local all, after = {}, nil
  repeat
    local last, rows = self.client:send("SCAN %s%s%s", source, source:find "/" and "" or " CONSISTENT",
      after and " AFTER " .. after or ""):reply()
    assert(last:find "^END", source .. ": " .. last)
    table.move(rows, 1, #rows, #all + 1, all)
    after = last:match '"next":(%b{})'
  until not after
  table.sort(all)
  return all
end

--- An item of strings and integers, as a server writes it.
---@param item table
---@return string
function recovery.row(item) return json.members(item, json.write) end

return recovery
