--- New modules say what they refuse and what they discard.
local json = require "ways.json"
local markdown = require "markdown"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"

describe("a reload", function()
  after_each(scratch.clean)

  it("names the file and line of a changed key", function()
    local function files(...)
      return { ["a.lua"] = ("return { table = 'Things',\npartition_key = %q,\nsort_key = %q }"):format(...) }
    end
    local scripts = scratch.scripts(files("P:N", "S:N"))
    local db = scratch.open { scripts = scripts }
    scratch.write_scripts(scripts, files("P:S", "S:N"))
    assert.matches("^a%.lua:2: .* was created with other keys", (select(2, db:reload())))
    assert(db:put("Things", { P = 1, S = 1 }))
    scratch.write_scripts(scripts, files("P:N", "T:N"))
    assert.matches("^a%.lua:3: .* has items under other keys", (select(2, db:reload())))
  end)

  it("reports an index whose code changes while its version stays #direct", function()
    local folder = scratch.directory()
    local function write(value, version)
      scratch.write_scripts(folder, { ["a.lua"] = ([[return { table = "Things", partition_key = "P:N", indexes = {
        ByV = { partition_key = "V:S", project = function() return { V = %q } end, version = %d } } }]])
        :format(value, version) })
    end
    write("a", 1)
    local running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder))
    finally(function() running:stop() end)
    local db <close> = assert(require("perilune").connect { running.address, timeout_ms = 60000 })
    local function reload(...)
      write(...)
      local change = db:check_reload().changes[2]
      assert(db:reload())
      local _, warnings = markdown.read(folder .. "/log"):gsub("keeps its entries[^\n]*table Things, index ByV", "")
      return { change and change.action, warnings }
    end
    assert.are.same({ nil, 0 }, reload("a", 1))
    assert.are.same({ "keep", 1 }, reload("b", 1))
    assert.are.same({ "rebuild", 1 }, reload("c", 2))
  end)

  for _, how in ipairs { "RELOAD", "a restart" } do
    it("by " .. how .. " logs how many records and dead letters it discards", function()
      local folder, running = scratch.directory()
      local function define(triggers)
        scratch.write_scripts(folder, { ["a.lua"] = ([[return { table = "Things", partition_key = "P:N",
          stream = "keys_only", triggers = { %s } }]]):format(triggers) })
      end
      local function start()
        running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder))
      end
      define [[waits = { paused = true, parallel = 3, run = error }, fails = { retries = 0, run = error },
        narrows = { paused = true, run = error }, stays = { paused = true, run = error }]]
      start()
      finally(function() running:stop() end)
      for _, line in ipairs { 'PUT Things {"P":1}', 'PUT Things {"P":2}', 'DEL Things {"P":1}' } do
        running:shell("-c", line)
      end
      for _ in polling() do
        if running:shell("-c", "STATS Things"):find('"dead_letters":3') then break end
      end
      define [[narrows = { paused = true, on = { "remove" }, run = error }, waits = "drop", fails = "drop"]]
      if how == "RELOAD" then
        running:shell("-c", "RELOAD")
      else
        running:stop()
        start()
      end
      local sums = {} -- in a ring, each group logs its share
      local pattern = "backlog: table Things, trigger ([^\n]*): (%d+) unhandled records and (%d+) dead letters\n"
      for reason, records, letters in markdown.read(folder .. "/log"):gmatch(pattern) do
        local sum = sums[reason] or { 0, 0 }
        sums[reason] = { sum[1] + records, sum[2] + letters }
      end
      assert.are.same({
        ["fails was dropped"] = { 0, 3 },
        ["narrows listens to fewer events"] = { 2, 0 },
        ["waits was dropped"] = { 3, 0 },
      }, sums)
    end)
  end
end)

describe("RELOAD CHECK", function()
  local folder, running

  local function ask(line) return (running:shell("-c", line)) end

  local function changes()
    local lines = {}
    for i, change in ipairs(json.read(ask "RELOAD CHECK").changes) do
      local words, more = { change.action, change.kind, change.table or "-", change.name }, {}
      change.action, change.kind, change.table, change.name = nil, nil, nil, nil
      for field, value in pairs(change) do
        more[#more + 1] = field .. "=" .. tostring(type(value) == "table" and value[1] or value)
      end
      table.sort(more)
      lines[i] = table.concat(table.move(more, 1, #more, #words + 1, words), " ")
    end
    return lines
  end

  before_each(function()
    folder = scratch.scripts {
      settings = "key = old",
      ["a.lua"] = [[return { table = "Things", partition_key = "P:N", stream = "keys_only", ttl = "Until",
        indexes = { Gone = { partition_key = "G:S" }, Keyed = { partition_key = "K:S" },
          Same = { partition_key = "S:S" }, Computed = { partition_key = "C:S", project = function() end } },
        triggers = { waits = { paused = true, run = error }, narrows = { paused = true, run = error },
          forgotten = { paused = true, run = error } },
        procedures = { old = error, setting = function() return require("perilune").setting "key" end } }]],
      ["b.lua"] = [[return { table = "Guarded", partition_key = "P:N", before_write = error }]],
    }
    assert(os.execute("chmod 600 " .. folder .. "/settings"))
    running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder,
      "--script-settings", folder .. "/settings"))
  end)
  after_each(function()
    running:stop()
    scratch.clean()
  end)

  -- Several groups count only a part of a backlog.
  it("lists what a reload would do, and changes nothing #one_node", function()
    assert.are.equal('{"changes":[]}\n', ask "RELOAD CHECK")
    for _, line in ipairs { 'PUT Things {"P":1}', 'PUT Things {"P":2}', 'DEL Things {"P":1}' } do ask(line) end
    os.remove(folder .. "/b.lua")
    scratch.write_scripts(folder, {
      settings = "key = new",
      ["a.lua"] = [[return { table = "Things", partition_key = "P:N", stream = "keys_only",
        indexes = { New = { partition_key = "N:S" }, Keyed = { partition_key = "K2:S" },
          Same = { partition_key = "S:S" },
          Computed = { partition_key = "C:S", version = 1, project = function() end } },
        triggers = { narrows = { paused = true, on = { "remove" }, run = error }, waits = "drop" },
        procedures = { setting = error }, jobs = { nightly = { cron = "0 3 * * *", run = error } } }]],
      ["c.lua"] = [[assert(require("perilune").setting "key" == "new")
        return { table = "Fresh", partition_key = "P:N", stream = "keys_only", ttl = "Until",
          indexes = { ByA = { partition_key = "A:S" } }, triggers = { t = { run = error } } }]],
    })
    local function state()
      return { ask "TABLES", ask "DESCRIBE Things", ask "CALL setting", markdown.read(folder .. "/data/format") }
    end
    local before = state()
    assert.are.same({
      "create table Fresh", "create index Fresh ByA readable=true", "create ttl Fresh", "create stream Fresh",
      "create trigger Fresh t",
      "discard module Guarded b.lua writable=false",
      "alter table Things", "rebuild index Things Computed readable=true", "rebuild index Things Keyed readable=false",
      "create index Things New readable=false", "discard index Things Gone", "discard ttl Things",
      "pause trigger Things forgotten", "discard backlog Things narrows dead_letters=0 records=2",
      "discard trigger Things waits dead_letters=0 records=3",
      "discard procedure - old", "create job - nightly",
    }, changes())
    assert.are.same(before, state())
    assert.is_nil(markdown.read(folder .. "/log"):find "discarded")
    assert.are.equal("OK\n", ask "RELOAD")
    assert.are.same({}, changes())
  end)

  it("fails as the reload would", function()
    for text, sentence in pairs {
      ["return { table = 'Guarded',\npartition_key = 'Other:S' }"] = "b.lua:2: partition_key",
      ["return {"] = "b.lua:1:",
    } do
      scratch.write_scripts(folder, { ["b.lua"] = text })
      assert.is_truthy(ask("RELOAD CHECK"):find(sentence, 1, true))
      assert.are.equal(ask "RELOAD", ask "RELOAD CHECK")
    end
    assert.matches("CHECK, FORCE or the end of the line", ask "RELOAD CHEKC")
  end)
end)
