--- `node wait`, `node list`, `ring` and the metric agree about links, disks and clocks.
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"
local surroundings = require "surroundings"

local says = cluster.says
local folder, nodes, wan, control

---@param name string
---@return string path
local function surroundings_of(name) return ("%s/%s.clock"):format(folder, name) end

---@param count integer nodes that get surroundings
---@param ... string words for all nodes
local function open(count, ...)
  folder, nodes = ring.open(...)
  for i = 1, count do surroundings.hang_disk(surroundings_of("n" .. i), false) end
  wan = assert(io.popen "exec node tests/disturbed/wan.mjs")
  control = line_client.connect("127.0.0.1:" .. wan:read "l")
end

local function close()
  control:close()
  wan:close()
  ring.close()
end

--- From now on, what `from` dials goes to `to` through a link of wan.mjs.
---@param from string
---@param to string
---@return fun(state: string) set_state
local function detour(from, to)
  local port, target = assert(control:ask "OPEN"), nodes[to].peer:match "%d+$"
  control:ask("TARGET %s %s", port, target)
  surroundings.set_detour(surroundings_of(from), tonumber(target), tonumber(port))
  return function(state) control:ask("STATE %s %s", port, state) end
end

---@param at string
local function expect_wait_to_fail(at)
  local said, code = server.run("node", "wait", "--timeout", "0", "--connect", nodes[at].address)
  assert.are.equal(1, code, said)
end

--- Wait until every way to ask gives one of these problems.
---@param at string
---@param sentence string
---@param other? string
local function wait_for_problem(at, sentence, other)
  local function has(text) return text:find(sentence) or other and text:find(other) end
  cluster.wait_until("all verdicts have " .. sentence, function()
    local list = server.run("node", "list", "--connect", nodes[at].address)
    local problem = cluster.ask(at, "RING").problem or ""
    return has(list) and has(problem) and cluster.ask(at, "STATS").any_node_may_stop == false, list .. problem
  end)
end

describe("a ring of four #long #direct", function()
  setup(function()
    open(4, "--partitions", "8")
    ring.start_in_zones(4)
    ring.wait_for_balance("n1", 4)
  end)
  teardown(close)
  before_each(function() cluster.wait_until_safe "n2" end)

  it("names a disk that hangs although nobody writes", function()
    surroundings.hang_disk(surroundings_of "n4", true)
    finally(function() surroundings.hang_disk(surroundings_of "n4", false) end)
    -- Its main thread may come to write too, and then falls silent.
    wait_for_problem("n2", "n4 has a disk that hangs", "n4 is missing")
  end)

  -- These two are in one zone, so they share no group.
  it("lets no node stop right after a link is cut that no group uses", function()
    local forth, back = detour("n1", "n4"), detour("n4", "n1")
    local function set_state(state) forth(state) back(state) end
    finally(function() set_state "up" end)
    cluster.stop "n4"
    ring.start "n4"
    cluster.lead "n2"
    cluster.wait_until_safe "n2"
    set_state "mute"
    expect_wait_to_fail "n2"
    cluster.wait_until("the link is named", function()
      local said = server.run("node", "list", "--connect", nodes.n2.address)
      return said:find "n[14] cannot reach n[14]", said
    end)
  end)
end)

describe("a ring with one group #long #direct", function()
  it("names a node that cannot dial another, although that one has dialled it", function()
    open(3, "--groups", "0")
    finally(close)
    ring.start_in_zones(3)
    cluster.wait_until_safe "n1"
    local set_state = detour("n2", "n3")
    set_state "cut"
    expect_wait_to_fail "n1"
    for name in pairs(nodes) do wait_for_problem(name, "n2 cannot reach n3") end
    set_state "up"
    cluster.wait_until_safe "n1"
    assert.is_nil(cluster.logs():find "which forwards requests", "a test of a link is no event")
  end)
end)

describe("a node whose clock is wrong #long #direct", function()
  it("checks signatures against the cluster's time", function()
    local key, secrets = "tester:a-secret-that-is-long-enough", server.new_folder()
    server.run("secret", secrets .. "/cluster")
    open(3, "--access-keys", key, "--cluster-secret", secrets .. "/cluster")
    finally(function()
      close()
      server.remove(secrets)
    end)
    surroundings.set_clock(surroundings_of "n3", 3600)
    ring.start_in_zones(3)
    cluster.wait_for("n3", "the clocks differ: this machine's is off by +3")
    local said = server.execute(("curl -s --noproxy '*' --aws-sigv4 aws:amz:us-east-1:dynamodb --user %s -d {} " ..
      "-H 'Content-Type: application/x-amz-json-1.0' -H 'X-Amz-Target: DynamoDB_20120810.DescribeEndpoints' %s")
      :format(key, nodes.n3.http))
    says(said, '"Endpoints"')
  end)
end)
