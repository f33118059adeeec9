--- A file includes only what its folder may see, and no two folders see each other, by whatever way round. The
-- libraries link likewise, and every source is part of one.
local lfs = require "lfs"

-- The parts of server/, and the other parts that each may include.
local PARTS = {
  base = {},
  model = { "base" },
  storage = { "base" },
  engine = { "base", "model", "storage" },
  node = { "base", "model", "storage", "engine" },
  protocol = { "base", "model" },
  daemon = { "base", "model", "storage", "engine", "node", "protocol" },
  cli = { "base", "model", "storage", "engine", "node", "protocol", "daemon" },
}

-- Each folder, and then what its files may include: only folders that are listed above it. `base` and `model` are not
-- repeated, because a folder may include them if its part may. The folders within `model` and `engine/script`
-- belong to them.
local FOLDERS = {
  { "base" },
  { "model" },

  { "storage/disk" },
  { "storage/journal", "storage/disk" },
  { "storage/store", "storage/disk", "storage/journal" },
  { "storage/raft", "storage/journal", "storage/store" },
  { "storage/ring", "storage/disk", "storage/raft" },

  { "engine/script" },
  { "engine/records", "storage/store" },
  { "engine/archive", "engine/records" },
  { "engine/execute", "storage/journal", "storage/store", "engine/script", "engine/records" },
  { "engine/vector", "storage/store", "engine/records", "engine/execute" },
  { "engine/text", "storage/store", "engine/records", "engine/execute" },
  { "engine/catalog", "storage/store", "engine/script", "engine/records", "engine/execute" },
  { "engine/upgrade", "engine/script", "engine/catalog" },
  { "engine/verify", "engine/records", "engine/execute", "engine/catalog" },
  { "engine/maintenance", "storage/store", "engine/records", "engine/execute", "engine/catalog" },
  { "engine/move", "storage/raft", "storage/ring", "engine/records", "engine/execute", "engine/catalog" },
  { "engine/outbox", "storage/ring", "engine/records", "engine/execute", "engine/catalog" },
  { "engine/two_phase", "storage/ring", "engine/records", "engine/execute", "engine/catalog", "engine/outbox" },
  { "engine/region", "engine/catalog" },
  { "engine/shard", "storage/disk", "storage/store", "storage/raft", "storage/ring", "engine/script",
    "engine/records", "engine/execute", "engine/catalog", "engine/verify", "engine/maintenance",
    "engine/move", "engine/outbox", "engine/two_phase", "engine/archive", "engine/text", "engine/vector",
    "engine/upgrade" },

  { "node/router", "storage/disk", "storage/store", "storage/raft", "engine/records", "engine/execute" },
  { "node/procedure", "engine/script", "engine/records", "engine/execute" },
  { "node/task", "engine/script", "engine/records", "engine/execute", "node/procedure" },
  { "node/stream", "engine/script", "engine/records", "engine/execute", "node/procedure", "node/task" },
  { "node/replica", "storage/store", "storage/raft", "storage/ring", "engine/archive", "engine/text", "engine/vector",
    "engine/shard", "node/router", "node/stream" },
  { "node/worker", "engine/script", "engine/records", "engine/execute", "engine/archive", "node/procedure", "node/task",
    "node/stream", "node/replica", "node/router" },
  { "node", "storage/disk", "storage/store", "storage/ring", "engine/script", "engine/records", "engine/execute",
    "engine/shard", "node/router", "node/procedure", "node/task", "node/stream", "node/replica", "node/worker" },
  { "node/backup", "storage/disk", "storage/store", "engine/verify", "engine/shard", "node/replica", "node" },
  { "node/archive", "storage/disk", "engine/archive", "engine/shard", "node/replica", "node", "node/backup" },
  { "node/embed", "storage/disk", "engine/script", "engine/records", "node/procedure", "node/task", "node",
    "node/backup" },

  { "protocol/net" },
  { "protocol/peer", "protocol/net" },
  { "protocol/access" },
  { "protocol/line", "protocol/net", "protocol/access" },
  { "protocol/http", "protocol/access" },
  { "protocol/dynamo", "protocol/access" },
  { "protocol/dax", "protocol/access" },

  { "daemon/peers", "storage/raft", "protocol/net", "protocol/peer" },
  { "daemon/membership", "storage/disk", "storage/raft", "engine/script", "node", "protocol/net", "protocol/peer",
    "protocol/line", "daemon/peers" },
  { "daemon/local", "storage/disk", "node", "protocol/dynamo" },
  { "daemon/loop", "node", "protocol/net", "protocol/peer", "protocol/access", "protocol/line",
    "protocol/dynamo" },
  { "daemon/rpc", "node/procedure", "node/replica", "node", "protocol/net", "protocol/peer", "daemon/loop" },
  { "daemon/forward", "engine/execute", "engine/archive", "node/router", "node/worker", "node", "daemon/loop",
    "daemon/rpc" },
  { "daemon/backup", "node/backup", "daemon/loop", "daemon/rpc" },
  { "daemon/archive", "node/archive", "daemon/loop", "daemon/rpc", "daemon/backup" },
  { "daemon/region", "engine/region", "protocol/net", "protocol/line", "daemon/loop", "daemon/rpc",
    "daemon/forward" },
  { "daemon/line", "storage/raft", "engine/records", "engine/execute", "node", "node/backup", "protocol/access",
    "node/procedure", "protocol/line", "daemon/loop", "daemon/rpc", "daemon/forward", "daemon/backup", "daemon/region",
    "daemon/archive" },
  { "daemon/http", "node", "protocol/net", "protocol/access", "protocol/http", "protocol/dynamo", "protocol/dax",
    "protocol/line", "daemon/local", "daemon/loop", "daemon/rpc", "daemon/forward", "daemon/region", "daemon/line" },
  { "daemon/gateway", "protocol/http", "protocol/line", "daemon/loop", "daemon/line", "daemon/http" },
  { "daemon/cache" },
  { "daemon/proxy", "engine/execute", "node/router", "protocol/net", "protocol/line", "protocol/http",
    "protocol/access", "protocol/dynamo", "daemon/loop", "daemon/line", "daemon/http", "daemon/cache" },
  { "daemon/admin", "node", "protocol/net", "protocol/http", "daemon/loop", "daemon/http", "daemon/cache",
    "daemon/membership", "daemon/gateway" },
  { "daemon", "storage/disk", "engine/execute", "node", "node/backup", "protocol/net", "protocol/access",
    "daemon/membership", "daemon/loop", "daemon/rpc", "daemon/forward", "daemon/backup", "daemon/region",
    "daemon/line", "daemon/http", "daemon/proxy", "daemon/admin", "daemon/local", "daemon/archive",
    "daemon/gateway" },

  { "cli/format" },
  { "cli/client", "protocol/net", "protocol/access", "protocol/line" },
  { "cli/shell", "protocol/line", "cli/client" },
  { "cli/cluster", "protocol/line", "cli/client", "cli/shell" },
  { "cli/top", "cli/client", "cli/shell" },
  { "cli/transfer", "storage/disk", "storage/store", "storage/raft", "engine/script", "engine/catalog",
    "engine/execute", "engine/verify", "engine/shard", "node", "node/backup", "protocol/line", "daemon/backup",
    "daemon/line", "daemon", "cli/format", "cli/client" },
  { "cli/aws", "node/task", "protocol/http", "cli/format" },
  { "cli/repository", "node/task", "protocol/net", "protocol/http", "cli/format", "cli/aws" },
  { "cli/archive", "storage/disk", "engine/records", "engine/move", "engine/archive", "node/archive",
    "cli/format", "cli/client", "cli/transfer", "cli/repository" },
  { "cli/copy", "node/task", "protocol/http", "cli/format", "cli/client", "cli/transfer", "cli/aws" },
  { "cli/local", "storage/disk", "protocol/dynamo", "daemon/local", "daemon", "cli/format", "cli/client" },
  { "cli", "storage/disk", "storage/journal", "storage/store", "storage/ring", "node", "protocol/net",
    "protocol/access", "daemon/membership", "daemon", "cli/format", "cli/client", "cli/shell",
    "cli/cluster", "cli/top", "cli/transfer", "cli/archive", "cli/copy", "cli/local", "engine/script", "node/replica" },
}

local function part_of(folder)
  return folder:match("^[^/]+")
end

local SEES = {}
for _, row in ipairs(FOLDERS) do
  SEES[row[1]] = table.move(row, 2, #row, 1, {})
  for _, part in ipairs(PARTS[part_of(row[1])]) do
    if part == "base" or part == "model" then
      table.insert(SEES[row[1]], part)
    end
  end
end

-- A longer file usually has a second job, which belongs in a file of its own.
local LINES_MAX = 900

--- May a file in folder `from` use what is in folder `to`?
local function may_use(from, to)
  if from == to then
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
  return path:match("^(model)/") or path:match("^(engine/script)/") or path:match("^(engine/shard)/") or
    path:match("^(.+)/") or "."
end

local function library_of(folder)
  return "pl_" .. folder:gsub("/", "_")
end

local FOLDER_OF_LIBRARY = {}
for folder in pairs(SEES) do
  FOLDER_OF_LIBRARY[library_of(folder)] = folder
end

--- What is wrong with a list like FOLDERS: a list of sentences.
local function wrong_rows(rows)
  local wrong, above = {}, {}
  for _, row in ipairs(rows) do
    local from = row[1]
    local parts = " " .. part_of(from) .. " " .. table.concat(PARTS[part_of(from)], " ") .. " "
    for i = 2, #row do
      if not above[row[i]] or not parts:find(" " .. part_of(row[i]) .. " ", 1, true) then
        wrong[#wrong + 1] = ("%s is not below %s"):format(row[i], from)
      end
    end
    above[from] = true
  end
  return wrong
end

--- What is wrong with the includes of `text`, the file at `path` (below server/): a list of sentences.
local function wrong_includes(path, text)
  local from, wrong, line_number = folder_of(path), {}, 0
  for line in (text .. "\n"):gmatch("(.-)\n") do
    line_number = line_number + 1
    local included = line:match('^%s*#%s*include%s+"([^"]+)"')
    if included then
      local to = folder_of(included)
      if not SEES[to] then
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
    if target == library_of(from) then
      for library in libraries:gmatch("pl_[%w_]+") do
        local to = FOLDER_OF_LIBRARY[library]
        if not to then
          wrong[#wrong + 1] = ("%s links to %s, which is no folder"):format(target, library)
        elseif to == from or not may_use(from, to) then
          wrong[#wrong + 1] = ("%s links to %s, which it may not see"):format(target, library)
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

--- The C files and headers under server/, as paths below it, and the folders that hold them.
local function sources()
  local paths, folders, known = {}, {}, {}
  local function walk(below)
    for name in lfs.dir("server/" .. below) do
      local path = below .. name
      if name:match("^%.") then -- luacheck: ignore
      elseif lfs.attributes("server/" .. path, "mode") == "directory" then
        walk(path .. "/")
      elseif name:match("%.[ch]$") then
        paths[#paths + 1] = path
        if not known[folder_of(path)] then
          known[folder_of(path)] = true
          folders[#folders + 1] = folder_of(path)
        end
      end
    end
  end
  walk("")
  return paths, folders
end

--- Patterns of C code that puts a set of features into at most 32 bits. INT stands for such a type.
local NARROWINGS = {
  "INT [%w_, *]*features?%f[^%w_]", -- a variable, a field or a parameter
  "INT [%w_]*features_of[%w_]*%(",
  "INT [%w_]+ = [%w_.>%-~( ]*features%f[^%w_(]",
  "INT [%w_]+ = [%w_.>%-~(| ]*PL_FEATURE_",
  "%(INT%)[%w_.>%-(]*features%f[^%w_]",
  "%(INT%)%(?PL_FEATURE_",
}

--- A message for each line of `text` that has one of NARROWINGS, or writes a set as four bytes.
local function narrowed_features(path, text)
  local wrong, number = {}, 0
  for line in text:gmatch "[^\n]*" do
    number = number + 1
    if line:lower():find("feature", 1, true) and not line:find "_half" and not line:find "%) [=!]= 0 %?" then
      local code = line:gsub("/%*.*", ""):gsub("u?int32_t", "INT"):gsub("%f[%w_]unsigned%f[^%w_]", "INT")
        :gsub("atomic_u?int", "INT"):gsub("%f[%w_]int ([%w_]+ ?[,;=)])", "INT %1"):gsub(", pl_feature_set ", "; ")
      local is_wrong = code:find "features, 4%)" or code:find "pl_put_le32%(.*features%)"
      for _, pattern in ipairs(NARROWINGS) do is_wrong = is_wrong or code:find(pattern) end
      if is_wrong then wrong[#wrong + 1] = ("%s:%d: use pl_feature_set"):format(path, number) end
    end
  end
  return wrong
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

  it("see only parts and folders that are below them", function()
    assert.are.equal("", table.concat(wrong_rows(FOLDERS), "\n"))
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
      local folder = folder_of(path) .. "/"
      local name = path:sub(#folder + 1):match("^.+%.c$")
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

  it("keep sets of features only in pl_feature_set, because a narrower type drops features silently", function()
    local wrong = {}
    for _, path in ipairs((sources())) do
      if path ~= "base/feature_set.h" then
        table.move(narrowed_features(path, read("server/" .. path)), 1, 99, #wrong + 1, wrong)
      end
    end
    assert.are.equal("", table.concat(wrong, "\n"))
  end)

  it("define no struct twice, except for two known pairs", function()
    local first_in, twice = {}, {}
    for _, path in ipairs((sources())) do
      for name in read("server/" .. path):gmatch "struct (pl_[%w_]+) {" do
        twice[name] = first_in[name] and first_in[name] .. " and " .. path
        first_in[name] = path
      end
    end
    for _, known in ipairs { "pl_lag", "pl_loader" } do
      assert(twice[known], known .. " is no pair any more")
      twice[known] = nil
    end
    assert.are.same({}, twice)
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
    assert.is_nil(complaint("storage/journal/journal.c", "storage/journal/journal.h"))
    assert.is_nil(complaint("engine/shard/turn.c", "storage/raft/group.h"))
    assert.is_nil(complaint("engine/shard/shard.c", "storage/store/state.h"))
    assert.is_nil(complaint("cli/main.c", "daemon/server.h"))
    assert.is_nil(complaint("cli/main.c", "cli/shell/shell.h"))
  end)

  it("refuses everything else", function()
    assert.are.equal("model/item.c:2: model may not see storage/store/store.h",
      complaint("model/item.c", "storage/store/store.h"))
    assert.is_string(complaint("base/bytes.h", "model/item.h"))
    assert.is_string(complaint("engine/execute/evaluate.c", "engine/shard/shard.h"))
    assert.is_string(complaint("daemon/line/connection.c", "engine/shard/shard.h"))
    assert.is_string(complaint("daemon/line/connection.c", "daemon/server.h"))
    assert.is_string(complaint("protocol/net/link.c", "storage/store/store.h"))
    assert.is_string(complaint("node/stream/feed.c", "daemon/line/connection.h"))
  end)

  it("keeps the shell a client", function()
    assert.is_nil(complaint("cli/client/client.c", "protocol/net/link.h"))
    assert.is_string(complaint("cli/shell/shell.c", "storage/store/store.h"))
    assert.is_string(complaint("daemon/line/request.c", "cli/shell/shell.h"))
  end)

  it("sees an include with spaces, and one of an unknown folder", function()
    assert.are.equal(1, #wrong_includes("base/a.c", '  #  include   "model/item.h"'))
    assert.are.equal("base/a.c:1: util/x.h is in no folder that layers_spec.lua knows",
      wrong_includes("base/a.c", '#include "util/x.h"')[1])
  end)

  it("finds a set of features in a narrow type", function()
    for _, line in ipairs { "uint32_t count, features;", "void f(unsigned *features)", "uint32_t pl_x_features(void)",
      "uint32_t added = next->features & x;", "int old = PL_FEATURE_RUNS;", "x &= ~(uint32_t)PL_FEATURE_RUNS;",
      "pl_fields_put(out, chunk->features, 4);", "static uint32_t features_of_tokens(void)" } do
      assert.are.same({ "a.c:2: use pl_feature_set" }, narrowed_features("a.c", "\n" .. line), line)
    end
    assert.are.same({}, narrowed_features("a.c", "int rc = check_features(uint32_t count, pl_feature_set features);"))
  end)

  it("finds a file that is too long", function()
    local texts = { ["a.c"] = ("x\n"):rep(900), ["b.c"] = ("\n"):rep(901) }
    assert.are.same({ "b.c has 901 lines, more than 900: split it" },
      long_files({ "a.c", "b.c" }, function(path) return texts[path] end))
  end)

  it("refuses a library that links to what it may not see", function()
    assert.are.equal(0, #wrong_links("storage/raft", "target_link_libraries(pl_storage_raft PUBLIC pl_storage_store)"))
    assert.are.equal(1, #wrong_links("storage/raft", "target_link_libraries(pl_storage_raft PUBLIC\n  pl_model)"))
    assert.are.equal(1, #wrong_links("model", "target_link_libraries(pl_model PUBLIC pl_base pl_protocol_line)"))
    assert.are.equal(0, #wrong_links("storage/store", "# target_link_libraries(pl_storage_store pl_daemon)"))
  end)

  it("finds folders that see each other, by whatever way round", function()
    assert.is_nil(cycle { a = { "b", "c" }, b = { "c" }, c = {} })
    assert.is_string(cycle { a = { "b" }, b = { "a" } })
    assert.are.same({ "node is not below engine/shard" }, wrong_rows { { "engine/shard", "node" }, { "node" } })
    assert.are.same({ "node is not below protocol/net" }, wrong_rows { { "node" }, { "protocol/net", "node" } })
    assert.is_string(cycle { a = { "b" }, b = { "c" }, c = { "d", "b" }, d = {} })
  end)
end)
