--- `perilune serve --watch` follows the files, however an editor saves them.
local perilune = require "perilune"
local polling = require "polling"
local scratch = require "scratch"
local server = require "server"

describe("--watch #direct #threads", function()
  local folder, running, db

  ---@param result string Lua code
  ---@return string module whose procedure `p` returns that
  local function module(result)
    return ("return { procedures = { p = function() return %s end } }"):format(result)
  end

  ---@param files table<string, string>
  local function write(files)
    scratch.write_scripts(folder .. "/tables", files)
  end

  ---@param command string for a shell in the scripts directory
  local function execute(command)
    assert(os.execute(("cd %s/tables && %s"):format(server.quote(folder), command)))
  end

  ---@param expected any the result of `p`
  local function await(expected)
    for _ in polling() do
      if db:call "p" == expected then return end
    end
    error(("p does not return %s\n%s"):format(expected, running:read_log()), 2)
  end

  ---@param pattern string
  local function await_log(pattern)
    for _ in polling() do
      if running:read_log():find(pattern) then break end
    end
    assert.matches(pattern, running:read_log())
  end

  local function start()
    assert(os.execute(("mkdir %s/tables"):format(server.quote(folder))))
    write { ["a.lua"] = module "1", settings = "KEY = first-value\n" }
    assert(os.execute("chmod 600 " .. folder .. "/tables/settings"))
    running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", folder .. "/tables",
      "--script-settings", folder .. "/tables/settings", "--watch"))
    db = assert(perilune.connect { running.address, timeout_ms = 60000 })
  end

  before_each(function() folder, running = scratch.directory(), nil end)
  after_each(function()
    local code = running and db:close() and running:stop()
    scratch.clean()
    assert.are.equal(0, code or 0)
  end)

  it("reloads after a save in place, by rename, in a burst, into a new folder, and of the settings", function()
    start()
    write { ["a.lua"] = module "2" }
    await(2)
    write { ["a.tmp"] = module "3" }
    execute "mv a.lua a.lua~ && mv a.tmp a.lua"
    await(3)
    for i = 4, 50 do write { ["a.lua"] = module(tostring(i)) } end
    await(50)
    write { ["lib/deep/b.lua"] = "return 51", ["a.lua"] = module "require 'lib.deep.b'" }
    await(51)
    write { ["lib/deep/b.lua"] = "return 52" }
    await(52)
    write { ["a.lua"] = module "#perilune.setting 'KEY'" }
    await(#"first-value")
    write { settings = "KEY = the-second-value\n" }
    await(#"the-second-value")
    execute "rm a.lua"
    await(nil)
  end)

  it("keeps the old modules while the new ones fail or the directory is away", function()
    start()
    write { ["a.lua"] = "\nreturn {{" }
    await_log "kept the old Lua modules[^\n]*a%.lua:2:"
    assert.are.equal(1, db:call "p")
    write { ["a.lua"] = module "2" }
    await(2)
    assert(os.rename(folder .. "/tables", folder .. "/away"))
    await_log "kept the old Lua modules[^\n]*No such file"
    assert.are.equal(2, db:call "p")
    scratch.write_scripts(folder .. "/away", { ["a.lua"] = module "3" })
    assert(os.rename(folder .. "/away", folder .. "/tables"))
    await(3)
  end)

  it("is refused without modules", function()
    local function refusal(...)
      local said, code = server.run("serve", "--data", folder .. "/data", "--listen", "127.0.0.1:0", "--http", "off",
        "--watch", ...)
      assert.are_not.equal(0, code)
      return said
    end
    assert.matches("--watch needs --scripts", refusal(), 1, true)
  end)
end)
