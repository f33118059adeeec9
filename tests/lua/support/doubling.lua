--- A model of a migration that doubles a number in each item, while a client adds to those numbers.
-- The migration fails for a few "gate" items. So it is unfinished until the last round deletes the last gate.
local assert = require "luassert"
local line_client = require "line_client"
local polling = require "polling"
local scratch = require "scratch"
local trio = require "trio"

local MODULE = [[
  return { table = "Numbers", partition_key = "Id:N", indexes = { ByN = { partition_key = "N:N" } },
    migrations = { %s },
    procedures = { add = function(db, ids)
      for _, item in ipairs(db:query_page("Numbers", { Id = ids.a }).items) do assert(item.Doubled, "old shape") end
      for _, id in pairs(ids) do
        local item = db:get("Numbers", { Id = id })
        assert(item.Doubled, "the procedure has read the old shape")
        db:put("Numbers", { Id = id, N = item.N + 1, Adds = item.Adds + 1, Doubled = true })
      end
    end } }]]
local MIGRATION = [[{ name = "double", run = function(item)
  assert(not item.Gate, "a gate")
  return { Id = item.Id, N = item.N * 2, Adds = item.Adds, Doubled = true }
end }]]
local ADD = 'UPDATE Numbers {"Id":%d} ADD N 1, Adds 1'
local PART = '{"update":"Numbers","key":{"Id":%d},"set":"ADD N 1, Adds 1"}'

---@class Doubling
---@field scripts string the directory with the module
---@field address fun(): string of a server that is up
---@field items integer those from before the migration, whose number begins as their id
---@field newest integer the last id of an item that was put later
---@field sure table<integer, integer> acknowledged additions, by id
---@field unsure table<integer, integer> those without an answer
---@field deleted table<string, true> the ids of the gates that are gone
local doubling = {}
doubling.__index = doubling

---@param items integer
---@param address fun(): string
---@return Doubling
function doubling.new(items, address)
  return setmetatable({ scripts = scratch.scripts { ["numbers.lua"] = MODULE:format "" }, address = address,
    items = items, newest = items, sure = {}, unsure = {}, deleted = {} }, doubling)
end

--- Repeat a request until its reply matches, while the migration makes progress. Returns the pattern's capture.
---@param request string
---@param pattern string
---@return string
function doubling:await(request, pattern)
  local said, most_done = "", 0
  repeat
    local done_before = most_done
    for _ in polling() do
      local client <close> = line_client.connect(self.address())
      said = client:ask("%s", request) or ""
      if said:find(pattern) then return said:match(pattern) end
      most_done = math.max(most_done, tonumber(said:match '"items_done":(%d+)') or 0)
    end
  until most_done == done_before
  error(("%s never matched %s: %s"):format(request, pattern, said), 2)
end

---@param gates integer
function doubling:begin(gates)
  local client <close> = line_client.connect(self.address())
  for first = 1, self.items, 500 do
    local last = math.min(first + 499, self.items)
    for id = first, last do client:send('#%d PUT Numbers {"Id":%d,"N":%d,"Adds":0}', id, id, id) end
    for _ = first, last do assert.matches("^#%d+ OK", (client:reply())) end
  end
  for gate = 1, gates do self:await(('PUT Numbers {"Id":-%d,"Gate":true}'):format(gate), "^OK") end
  scratch.write_scripts(self.scripts, { ["numbers.lua"] = MODULE:format(MIGRATION) })
  self:await("RELOAD", "^OK")
end

--- A random request, and the ids to which it adds.
---@return string
---@return integer[]
function doubling:choose()
  local a, kind = math.random(self.items - 1), math.random(3)
  local b = math.random(a + 1, self.items)
  if kind == 1 then return ADD:format(a), { a } end
  if kind == 2 then return ('CALL add {"a":%d,"b":%d}'):format(a, b), { a, b } end
  return ("TRANSACT [%s,%s]"):format(PART:format(a), PART:format(b)), { a, b }
end

--- The id of a gate that stops the migration.
-- A partition keeps the error of a deleted gate until the migration returns to it.
---@return string
function doubling:await_gate()
  for _ in polling() do
    local gate = self:await("STATS Numbers", 'fails for the item {\\"Id\\":(%-%d+)}')
    if not self.deleted[gate] then return gate end
  end
  error "the migration still fails for a gate that was deleted"
end

--- Let the migration pass a gate, and call `disturb` while it runs and requests are under way.
---@param requests integer
---@param disturb fun()
function doubling:round(requests, disturb)
  local gate = self:await_gate()
  self.deleted[gate] = true
  self.newest = self.newest + 1
  self:await(('PUT Numbers {"Id":%d,"N":1}'):format(self.newest), "^OK")
  self:await(('DEL Numbers {"Id":%s}'):format(gate), "^OK")
  for _ in polling() do
    if not self:await("STATS Numbers", "^OK.*"):find('item {\\"Id\\":' .. gate .. "}", 1, true) then break end
  end
  local client <close> = line_client.connect(self.address())
  local sent = {}
  for i = 1, requests do
    local request, ids = self:choose()
    sent[i] = ids
    client:send("%s", request)
  end
  for i, ids in ipairs(sent) do
    if i == requests // 2 then disturb() end
    local said = client:reply() or "ERR ServiceUnavailable"
    local counts = said:find "^OK" and self.sure or self.unsure
    assert(said:find "^OK" or said:find "Conflict" or trio.is_interrupted { error = said:sub(5) }, said)
    for _, id in ipairs(ids) do counts[id] = (counts[id] or 0) + 1 end
  end
end

---@param row string
function doubling:check_item(row)
  local function number(name) return tonumber(row:match('"' .. name .. '":(%-?%d+)')) end
  local id, adds = number "Id", number "Adds"
  if id > self.items then return assert.are.equal(('{"Id":%d,"N":1}'):format(id), row) end
  local sure = self.sure[id] or 0
  if number "N" ~= 2 * id + adds or adds < sure or adds > sure + (self.unsure[id] or 0) then
    error(("%s differs from the model, which has %d additions"):format(row, sure))
  end
end

--- Wait for the end, and compare the table with the model.
function doubling:check()
  self:await("DESCRIBE Numbers", '"double":{"state":"finished"}')
  local client <close> = line_client.connect(self.address())
  local count, after = 0, nil
  for _ in polling() do
    local last, rows = client:send("SCAN Numbers CONSISTENT%s", after and " AFTER " .. after or ""):reply()
    while last:find "^END" do
      for _, row in ipairs(rows) do self:check_item(row) end
      count, after = count + #rows, last:match '"next":(%b{})'
      if not after then return assert.are.equal(self.newest, count) end
      last, rows = client:send("SCAN Numbers CONSISTENT AFTER %s", after):reply()
    end
  end
  error "the table could not be scanned"
end

return doubling
