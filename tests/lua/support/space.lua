--- Fills tables, and compares what STATS says of the disk space with the files.
local eventually = require "eventually"
local json = require "ways.json"
local server = require "server"

local space = {}

--- Send requests, none of which may fail.
---@param node table
---@param requests string[]
function space.run(node, requests)
  local path = os.tmpname()
  assert(io.open(path, "w")):write(table.concat(requests, "\n"), "\n"):close()
  local said, code = node:shell("--file", path)
  os.remove(path)
  assert(code == 0, said:sub(-500))
end

local function with_numbers(value)
  if getmetatable(value) == json.number then return tonumber(value[1]) end
  for key, member in pairs(type(value) == "table" and value or {}) do value[key] = with_numbers(member) end
  return value
end

---@param node table
---@param request string
---@return table reply
function space.ask(node, request)
  local said, code = node:shell("-c", request)
  assert(code == 0, said)
  return with_numbers(json.read(said))
end

local function random_text(bytes)
  local letters = {}
  for i = 1, bytes do letters[i] = string.char(math.random(97, 122)) end
  return table.concat(letters)
end

--- Put `count` items with a text of `bytes`. With `ids`, they overwrite so many items.
---@param node table
---@param name string of a table with the key Id:N
---@param items { count: integer, bytes: integer, ids?: integer, more?: string, is_repetitive?: boolean }
function space.put(node, name, items)
  local text = items.is_repetitive and ("abc"):rep(items.bytes // 3) or random_text(items.bytes)
  local requests = {}
  for i = 0, items.count - 1 do
    local id = i % (items.ids or items.count)
    requests[i + 1] = ('PUT %s {"Id":%d,"Group":%d,"Text":"%s"%s}'):format(name, id, i, text, items.more or "")
  end
  space.run(node, requests)
end

--- Wait until the parts add up to the size of the data directory, within a tenth.
---@param node table
---@param path string
---@param without_journal? string compare only the stores. That needs a server without recent writes
---@return table parts
function space.expect_explained(node, path, without_journal)
  return eventually("the parts explain the directory", function()
    local parts, sum = space.ask(node, "STATS").space_bytes or {}, 0
    for part, bytes in pairs(parts) do sum = sum + (without_journal and part == "journal_bytes" and 0 or bytes) end
    local size = tonumber(server.execute("du -sB1 " .. path .. (without_journal and "/data" or "")):match "^%d+") or 0
    return math.abs(sum - size) < size / 10 and parts, ("%d bytes of %d"):format(sum, size)
  end)
end

return space
