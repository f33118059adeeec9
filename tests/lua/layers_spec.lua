--- A file includes only what its folder may see, and no two folders see each other, by whatever way round. The
-- libraries link likewise, and every source is part of one.
local lfs = require "lfs"

-- What the files of each folder under server/ may include, besides their own folder.
local SEES = {
  base = {},
  model = { "base" },

  -- The engine.
  script = { "base", "model" },
  store = { "base" },
  replica = { "base", "store" },
  ring = { "base", "store", "replica" },
  partition = { "base", "model", "script", "store" },
  catalog = { "base", "model", "script", "store", "partition" },
  maintenance = { "base", "model", "script", "store", "partition", "catalog" },
  rebalance = { "base", "model", "store", "replica", "ring", "partition", "catalog" },
  outbox = { "base", "model", "store", "ring", "partition", "catalog" },
  transaction = { "base", "model", "store", "ring", "partition", "catalog", "outbox" },
  shard = { "base", "model", "script", "store", "replica", "ring", "partition", "catalog", "maintenance", "rebalance",
    "outbox", "transaction" },
  multiraft = { "base", "model", "store", "replica", "ring", "shard", "route" },
  route = { "base", "model", "store", "replica", "partition" },
  procedure = { "base", "model", "script", "partition" },
  task = { "base", "model", "script", "partition", "procedure" },
  stream = { "base", "model", "script", "partition", "procedure", "task" },
  node = { "base", "model", "script", "store", "ring", "partition", "maintenance", "shard", "multiraft", "route",
    "procedure", "task", "stream" },
  embed = { "base", "model", "script", "store", "partition", "procedure", "node" },
  region = { "base", "model", "catalog" },

  -- The wire. `front` hands requests to the engine, through a node's attachment and its router.
  net = { "base" },
  peers = { "base", "replica", "net" },
  cluster = { "base", "model", "replica", "node", "net", "peers" },
  codec = { "base", "model" },
  front = { "base", "model", "partition", "multiraft", "route", "node", "net", "codec", "region" },
  cache = { "base", "model" },
  proxy = { "base", "model", "partition", "route", "net", "codec", "front", "cache" },
  admin = { "base", "node", "net", "codec", "front", "cache" },
  shell = { "base", "model", "net", "codec" },

  -- Files. `transfer` is a client, which also serves a directory at rest to itself and makes one from a backup.
  format = { "base", "model" },
  transfer = { "base", "model", "store", "script", "replica", "catalog", "shard", "node", "front", "shell",
    "format" },
}

-- The top: server/*.c joins all parts.
local TOP = "."

-- A longer file usually has a second job, which belongs in a file of its own.
local LINES_MAX = 900

--- May a file in folder `from` use what is in folder `to`?
local function may_use(from, to)
  if from == to or from == TOP then
    return true
  end
  for _, seen in ipairs(SEES[from]) do
    if seen == to then
      return true
    end
  end
  return false
end

--- A way from a folder back to itself through what `sees` allows, as a sentence; nil when there is none.
local function cycle(sees)
  local done = {}
  local function walk(folder, path)
    for i, visited in ipairs(path) do
      if visited == folder then
        return table.concat(path, " sees ", i) .. " sees " .. folder
      end
    end
    if not done[folder] then
      path[#path + 1] = folder
      for _, to in ipairs(sees[folder] or {}) do
        local found = walk(to, path)
        if found then
          return found
        end
      end
      path[#path] = nil
      done[folder] = true
    end
  end
  for folder in pairs(sees) do
    local found = walk(folder, {})
    if found then
      return found
    end
  end
end

local function folder_of(path)
  return path:match("^([^/]+)/") or TOP
end

--- What is wrong with the includes of `text`, the file at `path` (below server/): a list of sentences.
local function wrong_includes(path, text)
  local from, wrong, line_number = folder_of(path), {}, 0
  for line in (text .. "\n"):gmatch("(.-)\n") do
    line_number = line_number + 1
    local included = line:match('^%s*#%s*include%s+"([^"]+)"')
    if included then
      local to = folder_of(included)
      if to ~= TOP and not SEES[to] then
        wrong[#wrong + 1] = ("%s:%d: %s is in no folder that layers_spec.lua knows"):format(path, line_number, included)
      elseif not may_use(from, to) then
        wrong[#wrong + 1] = ("%s:%d: %s may not see %s"):format(path, line_number, from, included)
      end
    end
  end
  return wrong
end

--- What is wrong with the links of the library of folder `from`, read from its CMakeLists.txt.
local function wrong_links(from, text)
  local wrong = {}
  text = text:gsub("#[^\n]*", "")
  for target, libraries in text:gmatch("target_link_libraries%s*%(%s*([%w_]+)([^)]*)%)") do
    if target == "pl_" .. from then
      for to in libraries:gmatch("pl_([%w_]+)") do
        if not SEES[to] then
          wrong[#wrong + 1] = ("%s links to pl_%s, which is no folder"):format(target, to)
        elseif to == from or not may_use(from, to) then
          wrong[#wrong + 1] = ("%s links to pl_%s, which it may not see"):format(target, to)
        end
      end
    end
  end
  return wrong
end

--- Does the text of a CMakeLists.txt name this source?
local function names(text, source)
  for word in text:gsub("#[^\n]*", ""):gmatch("[%w_/.]+") do
    if word == source then
      return true
    end
  end
  return false
end

local function read(path)
  local file = assert(io.open(path, "rb"))
  local text = file:read("a")
  file:close()
  return text
end

--- The C files and headers under server/, as paths below it, and its folders.
local function sources()
  local paths, folders = {}, {}
  local function walk(below)
    for name in lfs.dir("server/" .. below) do
      local path = below .. name
      if name:match("^%.") then -- luacheck: ignore
      elseif lfs.attributes("server/" .. path, "mode") == "directory" then
        -- A folder within a folder is a part of it, and its sources are named where the other's are.
        if below == "" then
          folders[#folders + 1] = path
        end
        walk(path .. "/")
      elseif name:match("%.[ch]$") then
        paths[#paths + 1] = path
      end
    end
  end
  walk("")
  return paths, folders
end

--- How many lines a text has.
local function count_lines(text)
  return select(2, text:gsub("[^\n]*\n", ""))
end

--- Sentences about those of `paths` (below server/) that are too long. `read_file` gives the text of one.
local function long_files(paths, read_file)
  local long = {}
  for _, path in ipairs(paths) do
    local lines = count_lines(read_file(path))
    if lines > LINES_MAX then
      long[#long + 1] = ("%s has %d lines, more than %d: split it"):format(path, lines, LINES_MAX)
    end
  end
  return long
end

describe("the folders of server/", function()
  it("are all named here", function()
    local _, folders = sources()
    for _, folder in ipairs(folders) do
      assert(SEES[folder], "layers_spec.lua does not say what server/" .. folder .. " may see")
    end
  end)

  it("never see each other both ways", function()
    assert.is_nil(cycle(SEES))
  end)

  it("hold the program's own files, and no others, at the top", function()
    local loose = {}
    for _, path in ipairs((sources())) do
      if folder_of(path) == TOP then
        loose[#loose + 1] = path:match("^(.-)%.[ch]$")
      end
    end
    table.sort(loose)
    assert.are.equal("banner banner cache_server cache_server check check config config frontend frontend main \z
      project project regions regions server server", table.concat(loose, " "))
  end)

  it("include only what they may see", function()
    local paths = sources()
    local wrong = {}
    for _, path in ipairs(paths) do
      table.move(wrong_includes(path, read("server/" .. path)), 1, 99, #wrong + 1, wrong)
    end
    assert(#paths > 10, "server/ has hardly any sources")
    assert.are.equal("", table.concat(wrong, "\n"))
  end)

  -- A source that no build knows is neither compiled nor tested, and nobody sees it.
  it("build every source", function()
    local paths = sources()
    local forgotten = {}
    for _, path in ipairs(paths) do
      local folder, name = path:match("^([^/]+/)(.+%.c)$")
      if not folder then
        folder, name = "", path:match("^[^/]+%.c$")
      end
      local list = "server/" .. folder .. "CMakeLists.txt"
      if name and not (lfs.attributes(list) and names(read(list), name)) then
        forgotten[#forgotten + 1] = list .. " does not name " .. name
      end
    end
    assert.are.equal("", table.concat(forgotten, "\n"))
  end)

  it("have no file of more than 900 lines", function()
    local paths = sources()
    assert(#paths > 10, "server/ has hardly any sources")
    assert.are.equal("", table.concat(long_files(paths, function(path) return read("server/" .. path) end), "\n"))
  end)

  it("link only to what they may see", function()
    local _, folders = sources()
    local wrong, seen = {}, 0
    for _, folder in ipairs(folders) do
      local path = "server/" .. folder .. "/CMakeLists.txt"
      if lfs.attributes(path) then
        seen = seen + 1
        table.move(wrong_links(folder, read(path)), 1, 99, #wrong + 1, wrong)
      end
    end
    assert(seen > 1, "hardly any folder has a CMakeLists.txt")
    assert.are.equal("", table.concat(wrong, "\n"))
  end)
end)

describe("the check of folders", function()
  local function complaint(path, include)
    return wrong_includes(path, '#include <stdio.h>\n#include "' .. include .. '"\n')[1]
  end

  it("allows the own folder and what it may see", function()
    assert.is_nil(complaint("store/journal.c", "store/journal.h"))
    assert.is_nil(complaint("shard/turn.c", "replica/group.h"))
    assert.is_nil(complaint("shard/shard.c", "store/journal.h"))
    assert.is_nil(complaint("main.c", "front/connection.h"))
    assert.is_nil(complaint("main.c", "shell/shell.h"))
  end)

  it("refuses everything else", function()
    assert.are.equal("model/item.c:2: model may not see store/store.h", complaint("model/item.c", "store/store.h"))
    assert.is_string(complaint("base/bytes.h", "model/item.h"))
    assert.is_string(complaint("partition/evaluate.c", "shard/shard.h"))
    assert.is_string(complaint("front/connection.c", "shard/shard.h"))
    assert.is_string(complaint("front/connection.c", "server.h"))
    assert.is_string(complaint("net/link.c", "store/store.h"))
    assert.is_string(complaint("stream/feed.c", "front/connection.h"))
  end)

  it("keeps the shell a client", function()
    assert.is_nil(complaint("shell/shell.c", "net/link.h"))
    assert.is_string(complaint("shell/shell.c", "store/store.h"))
    assert.is_string(complaint("front/admin.c", "shell/shell.h"))
  end)

  it("sees an include with spaces, and one of an unknown folder", function()
    assert.are.equal(1, #wrong_includes("base/a.c", '  #  include   "model/item.h"'))
    assert.are.equal("base/a.c:1: util/x.h is in no folder that layers_spec.lua knows",
      wrong_includes("base/a.c", '#include "util/x.h"')[1])
  end)

  it("finds a file that is too long", function()
    local texts = { ["a.c"] = ("x\n"):rep(900), ["b.c"] = ("\n"):rep(901) }
    assert.are.same({ "b.c has 901 lines, more than 900: split it" },
      long_files({ "a.c", "b.c" }, function(path) return texts[path] end))
  end)

  it("refuses a library that links to what it may not see", function()
    assert.are.equal(0, #wrong_links("replica", "target_link_libraries(pl_replica PUBLIC pl_store PkgConfig::LMDB)"))
    assert.are.equal(1, #wrong_links("replica", "target_link_libraries(pl_replica PUBLIC\n  pl_store pl_net)"))
    assert.are.equal(1, #wrong_links("model", "target_link_libraries(pl_model PUBLIC pl_base pl_codec)"))
    assert.are.equal(0, #wrong_links("store", "# target_link_libraries(pl_store pl_front)"))
  end)

  it("finds folders that see each other, by whatever way round", function()
    assert.is_nil(cycle { a = { "b", "c" }, b = { "c" }, c = {} })
    assert.is_string(cycle { a = { "b" }, b = { "a" } })
    assert.is_string(cycle { a = { "b" }, b = { "c" }, c = { "d", "b" }, d = {} })
  end)
end)
