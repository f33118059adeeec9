--- In each mode, a flag has an effect, is refused, or is named in the log.
local cluster = require "cluster"
local server = require "server"

-- A single server refuses the other flags of clusters and rings.
local OF_CLUSTERS = { "--voters", "3", "--copy-bytes-per-second", "99999", "--election-timeout-ms", "400" }
local OF_RINGS = { "--replace-after-s", "9", "--balance-window-s", "9", "--balance-min-writes", "9" }
local OF_DISKS = { "--scrub-every-s", "9", "--sync", "always", "--runs", "off", "--runs-after-bytes", "99999" }
local OF_TESTS = { "--seed-var", "A=1" }
local OF_SERVERS = { "--compress", "on", "--ttl-sweep-ms", "99", "--slow-ms", "9999" }
local folder

local function join(...)
  local words = {}
  for _, list in ipairs { ... } do table.move(list, 1, #list, #words + 1, words) end
  return words
end

local function flags_in(text)
  local flags = {}
  for flag in text:gmatch "%-%-[a-z-]+" do flags[flag] = true end
  return flags
end

local function expect_unused(name, mode, ...)
  local sentence = mode .. " does not use"
  cluster.wait_for(name, sentence)
  local lines = server.execute(("grep 'settings have no effect' %s/%s.log"):format(folder, name))
  assert.are.same(flags_in(table.concat(join(...), " ")), flags_in(lines))
  assert.are.equal(1, select(2, lines:gsub(sentence, "")))
end

local function start(name, ...)
  return assert(server.start(("%s/%s.log"):format(folder, name), table.unpack(join(...))))
end

local ALL = join(OF_CLUSTERS, OF_RINGS, OF_DISKS, OF_TESTS, OF_SERVERS)

describe("the log names the flags that have no effect #direct", function()
  before_each(function() folder = cluster.open() end)
  after_each(cluster.close)

  it("in a single server", function()
    start("single", { "--data", folder .. "/single" }, ALL):stop()
    expect_unused("single", "a single server", OF_CLUSTERS, OF_RINGS, OF_TESTS)
  end)

  it("in a server in memory", function()
    start("memory", { "--in-memory" }, ALL):stop()
    expect_unused("memory", "a server in memory", OF_CLUSTERS, OF_RINGS, OF_DISKS)
  end)

  it("in a ring, also at a node that learns of the ring when it joins", function()
    local first = cluster.start("n1", join({ "--bootstrap-expect", "1", "--name", "n1", "--ring" }, ALL))
    cluster.start("n2", join({ "--join", first.peer, "--zone", "b" }, ALL))
    expect_unused("n1", "a ring", OF_TESTS)
    expect_unused("n2", "a ring", OF_TESTS)
  end)

  it("in a cache, which refuses a server's flags but not its environment", function()
    local origin = start("origin", { "--in-memory" })
    local line = ("env AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b PERILUNE_SCRUB_EVERY_S=9 %s cache --origin %s " ..
      "--listen 127.0.0.1:0 --http off --slow-ms 9999"):format(server.program, origin.http)
    assert.matches("there is no flag %-%-runs", server.execute(line .. " --runs off 2>&1"))
    cluster.spawn("cache", "exec " .. line)
    expect_unused("cache", "a cache", { "--scrub-every-s" })
    origin:stop()
  end)

  it("but not the defaults in a file from --print-config", function()
    server.execute(("%s serve --print-config >%s/all.conf"):format(server.program, folder))
    local single = start("single", { "--data", folder .. "/single", "--config", folder .. "/all.conf" })
    single:stop()
    assert.is_nil(single:read_log():find "no effect")
  end)
end)
