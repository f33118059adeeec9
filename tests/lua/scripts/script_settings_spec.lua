--- Scripts read their settings from a file, and the values stay out of everything that operators see.
local markdown = require "markdown"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local SETTINGS = "\u{FEFF}# comment\r\nkey = 'hunter2 \"#\\ hunter3'\r\npin = 2\nempty =\n"
local KEY = 'hunter2 "#\\ hunter3'

local MODULE = [[local key = perilune.setting "key"
local function fail() error("pin " .. perilune.setting "pin" .. " of 123, key " .. key) end
local function write(db) db:put(key, { P = "x" }) end
return { table = "Things", partition_key = "P:S", stream = "new_image",
  before_write = function(old, new)
    print("was", old, key, ("%q"):format(key))
    print(("x"):rep(975) .. key)
    if new.P == "raise" then fail() end
    return { P = new.P, Key = key }
  end,
  triggers = {
    raises = { retries = 0, run = fail },
    refuses = { retries = 0, run = function() return nil, key end },
    repeats = { retries = 0, run = function(_, db) db:put("Things", { P = "x", S = perilune.set { key, key } }) end },
    writes = { retries = 0, run = function(_, db) write(db) end },
    delivers = { retries = 0, deliver = function(_, db) write(db) end },
  },
  procedures = { write = write }, jobs = { write = { cron = "@yearly", run = write } } }]]

describe("script settings", function()
  local folder, file
  before_each(function()
    folder = scratch.scripts { settings = SETTINGS, ["things.lua"] = MODULE }
    file = folder .. "/settings"
    assert(os.execute("chmod 600 " .. file))
  end)
  after_each(scratch.clean)

  local function open() return (scratch.open { scripts = folder, script_settings = file, script_time_ms = 60000 }) end

  it("reach modules, and the program while its database is open", function()
    local db = open()
    assert(db:put("Things", { P = "a" }))
    assert.are.equal(KEY, db:get("Things", { P = "a" }).Key)
    local other = scratch.open { script_settings = scratch.scripts { s = "key = other" } .. "/s" }
    assert.are.same({ "other", "" }, { perilune.setting "key", perilune.setting "empty" })
    other:close()
    assert.are.equal(KEY, perilune.setting "key")
    db:close()
    assert.is_nil(perilune.setting "key")
  end)

  it("are read again by a reload, unless the file is invalid", function()
    local db = open()
    for text, expected in pairs {
      ["key = new\nhunter2"] = ":2: expected name = value",
      ["key = 'hunter2"] = ":1: expected name = value",
      ["key = a\n\nkey = hunter2"] = ":3: this name is already set on line 1",
      [("#"):rep(300000)] = ": the file has more than",
    } do
      scratch.write_scripts(folder, { settings = text })
      local _, why = db:reload()
      assert.matches(file .. expected, why, 1, true)
      assert.does_not.match("hunter", why)
      assert.are.equal(KEY, perilune.setting "key")
    end
    scratch.write_scripts(folder, { settings = "key = new" })
    assert(db:reload())
    assert(db:put("Things", { P = "a" }))
    assert.are.equal("new", db:get("Things", { P = "a" }).Key)
    assert.is_nil(perilune.setting "pin")
  end)

  it("are hidden in the message of every refusal, but not in its data", function()
    scratch.write_scripts(folder, { ["things.lua"] = [[local key = perilune.setting "key"
      local function refuse() perilune.refuse { code = "wrong", message = "not " .. key, data = { key = key } } end
      return { table = "Things", partition_key = "P:S", before_write = refuse,
        procedures = { refuse = refuse, write = function(db) db:put("Things", { P = "a" }) end } }]] })
    local db = open()
    for _, result in ipairs { { db:call "refuse" }, { db:call "write" }, { db:put("Things", { P = "a" }) } } do
      assert.matches("not %*%*%*$", result[2])
      assert.are.equal(KEY, result[5].data.key)
    end
  end)

  it("must exist", function()
    os.remove(file)
    assert.error_matches(open, file .. ": No such file", 1, true)
  end)

  -- A cache refuses DEADLETTERS.
  it("appear in no log, STATS, dead letter, error or printed configuration #uncached", function()
    local flags = { "--data", folder .. "/data", "--scripts", folder, "--script-settings", file,
      "--script-time-ms", "60000" }
    local running = assert(server.start(folder .. "/log", table.unpack(flags)))
    finally(function() running:stop() end)
    local function ask(line) return (running:shell("-c", line)) end
    local function hides(text)
      assert.does_not.match("hunter", text)
      assert.matches("***", text, 1, true)
    end
    ask 'PUT Things {"P":"a"}'
    ask 'PUT Things {"P":"a"}'
    assert.matches("things.lua:2: pin *** of 123, key ***", ask 'PUT Things {"P":"raise"}', 1, true)
    running:wait_for_triggers "Things"
    hides(ask "STATS Things")
    for _, trigger in ipairs { "raises", "refuses", "writes", "delivers" } do
      for _, command in ipairs { "", " REPLAY ALL", "" } do
        hides(ask("DEADLETTERS Things/" .. trigger .. command):match('"error":".-"'))
      end
    end
    hides(ask "CALL write")
    hides(ask "JOB write")
    -- The old module stays in force with a value that the file no longer has.
    scratch.write_scripts(folder, { settings = "pin = hunter 4",
      ["things.lua"] = "return { table = perilune.setting 'pin', partition_key = 'P:S' }" })
    hides(ask "RELOAD")
    hides(ask 'PUT Things {"P":"raise"}')
    hides(markdown.read(folder .. "/log"))
    local printed = server.run("serve", "--print-config", table.unpack(flags))
    assert.matches(file, printed, 1, true)
    assert.does_not.match("hunter", printed)
  end)
end)
