--- New modules say what they refuse and what they discard.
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
      define [[narrows = { paused = true, on = { "remove" }, run = error }, stays = { paused = true, run = error }]]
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
        ["fails was removed or renamed"] = { 0, 3 },
        ["narrows listens to fewer events"] = { 2, 0 },
        ["waits was removed or renamed"] = { 3, 0 },
      }, sums)
    end)
  end
end)
