--- What the client's specs share: a server for the contract, and programs in other interpreters.
local lfs = require "lfs"
local server = require "server"

local rig = {
  checkout = lfs.currentdir(),
  seed = tonumber(os.getenv "PL_SEED") or os.time(),
  rounds = os.getenv "PL_QUICK" and 40 or 150,
  is_cached = os.getenv "PL_CACHE" ~= nil,
  TABLES = "tests/lua/client/tables",
  USER = "app",
  SECRET = "correct-horse",
}

--- A server with the contract's module and an access key, which stops when it is closed.
---@param ... string more flags
function rig.serve(...)
  local folder = server.new_folder()
  local running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", rig.TABLES,
    "--sync", "never", "--access-keys", rig.USER .. ":" .. rig.SECRET, ...))
  local served = { address = running.address, pid = running.pid }
  served.options = { running.address, user = rig.USER, secret = rig.SECRET, timeout_ms = 120000 }
  function served.close()
    local code = running:stop()
    server.remove(folder)
    assert(code == 0, "the server ended with " .. code)
  end
  return setmetatable(served, { __close = served.close })
end

--- A Lua expression that runs the contract against a server, and gives its report.
---@param sleep string an expression for a function that sleeps
function rig.contract(served, sleep)
  local options = ("{ %q, user = %q, secret = %q, timeout_ms = 120000 }"):format(served.address, rig.USER, rig.SECRET)
  return ("require 'client.run'(%s, { seed = %d, rounds = %d, sleep = %s, is_cached = %s })"):format(options,
    rig.seed, rig.rounds, sleep, rig.is_cached)
end

--- Runs a program that finds the client but not the engine, and returns what it prints.
function rig.without_engine(interpreter, program)
  -- The engine may be installed on this machine, so it is not enough to leave out LUA_CPATH.
  program = "require 'socket' package.cpath = '' " .. program
  return (server.execute(("env -u LUA_CPATH %s -e %s"):format(interpreter, server.quote(program))))
end

return rig
