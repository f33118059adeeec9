--- The names that programs and operators rely on, as lines of tests/compatibility/released-names: "KIND NAME".
-- They come from the running program. Those that it shows only in rare states come from its sources.
local markdown = require "markdown"
local perilune = require "perilune"
local server = require "server"

---@alias AddNames fun(kind: string, text: string, pattern: string) adds what the pattern captures in the text

---@param add AddNames
local function add_commands(add)
  for command in server.run("help"):gmatch "\n  perilune (%l+)" do
    add("command", command, ".+")
    add("flag " .. command, server.run("help", command), "\n  (%-[%w-]+)")
  end
end

---@param add AddNames
local function add_interfaces(add)
  local folder = server.new_folder()
  local running = assert(server.start(folder .. "/log", "--in-memory"))
  local _ <close> = setmetatable({}, { __close = function()
    running:stop()
    server.remove(folder)
  end })
  add("verb", running:shell("-c", "HELP"), '"verb":"(%u+)"')
  local db <close> = assert(perilune.open(folder .. "/embedded"))
  local client <close> = assert(perilune.connect(running.address))
  for owner, members in pairs { ["perilune."] = perilune, ["perilune.json."] = perilune.json,
    ["db:"] = getmetatable(db).__index, ["client:"] = getmetatable(client).__index } do
    for name in pairs(members) do add("lua", name:find "^_" and "" or owner .. name, ".+") end
  end
end

local OF_NODE = { NODE = true, SUM = true, LARGEST = true, META = true }

--- The name of a Prometheus series follows from a metric's subject, field and kind.
---@param add AddNames
---@param sources string
local function add_metrics(add, sources)
  for field, kind, scope in markdown.read("server/node/metrics.h"):gmatch "X%(([%l_]+), (%u+), (%u+)," do
    add("metric " .. (OF_NODE[scope] and "node" or scope:lower()), field .. " " .. kind:lower(), ".+")
  end
  add("metric cache", sources:match "#define PL_CACHE_METRIC_MAP(.-)\n\n", "X%(([%l_]+),")
  for _, prefix in ipairs { "perilune", "process" } do add("series", sources, '"(' .. prefix .. '_[%l_]*%l)"') end
end

--- The name of an event follows the level. It may be a choice of several.
---@param add AddNames
---@param sources string
local function add_events(add, sources)
  for arguments in sources:gmatch "PL_LOG_%u+,([^;]*)" do
    for before, name in arguments:gmatch '([^"]*)"([^"\n]*)"' do
      if before:find(",", 1, true) then break end
      add("event", name, ".+")
    end
  end
  add("event", sources, '%sfailed%(%l+, "([^"]+)"')
end

---@return table<string, true>
return function()
  local names, sources = {}, server.execute "find server -name '*.[ch]' -exec cat {} +"
  local function add(kind, text, pattern)
    for name in text:gmatch(pattern) do names[kind .. " " .. name] = true end
  end
  add_commands(add)
  add_interfaces(add)
  add_metrics(add, sources)
  add_events(add, sources)
  add("error", markdown.read "server/base/error.h", 'X%(%w+, %-%d+, "(%w+)"')
  add("error", server.execute "cat lua/perilune/client/*.lua", '"(%u%a+Exception)"')
  add("call", sources:match "#define PL_DYNAMO_CALLS(.-)\n\n", "X%(([%l_]+),")
  return names
end
