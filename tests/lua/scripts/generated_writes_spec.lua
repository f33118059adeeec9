--- Random procedures that write give the same replies, items, indexes and stream records, however the server runs them.
local deployments = require "deployments"
local eventually = require "eventually"
local line_client = require "line_client"
local write_programs = require "write_programs"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()
local COUNT = tonumber(os.getenv "PL_ROUNDS") or os.getenv "PL_QUICK" and 100 or 400
local CALLS = 4

local function add(lists, id, text)
  lists[id] = lists[id] or {}
  table.insert(lists[id], text)
end

local function id_in(row) return tonumber(row:match '"P":(%d+)') end

--- A new ring's nodes are still loading the modules. On a busy machine, that outlasts a transaction's deadline.
local function wait_for_modules(client)
  eventually("the nodes have loaded the modules", function()
    local said = client:ask 'CALL w1 {"warm":true}'
    return not said:find "3 s, and nothing was done", said
  end)
end

local function call_all(client, is_direct, results)
  if is_direct then wait_for_modules(client) end
  for id = 1, COUNT do
    for i = 1, CALLS do
      if is_direct then assert.are.equal("OK 1", client:ask('CALL w%d {"warm":true}', id)) end
      add(results, id, client:ask('CALL w%d {"i":%d,"on_worker":%s}%s', id, i, not is_direct,
        i == 3 and (' TOKEN "%d"'):format(id) or ""))
    end
  end
end

local function read_items(client, source, results)
  local rows, after = {}, nil
  repeat
    local last, page = client:send("SCAN %s%s", source, after and " AFTER " .. after or ""):reply()
    assert.matches("^END", last)
    table.move(page, 1, #page, #rows + 1, rows)
    after = last:match '"next":(%b{})'
  until not after
  table.sort(rows)
  for _, row in ipairs(rows) do add(results, id_in(row), source .. " " .. row) end
end

--- A last item of each program shows where its records end.
local function read_stream(client, address, name, results)
  for id = 1, COUNT do client:send('PUT %s {"P":%d,"N":-1}', name, id) end
  for _ = 1, COUNT do assert.are.equal("OK", (client:reply())) end
  local tail <close> = line_client.connect(address):send("TAIL %s FROM oldest", name)
  local left = COUNT
  while left > 0 do
    local row = assert(tail.from:read "l")
    assert.matches("^ROW", row)
    if id_in(row) then add(results, id_in(row), name .. " " .. row:match '"event":"%a+"' .. row:match '"keys".*') end
    if row:find '"keys":{"N":%-1,' then left = left - 1 end
  end
end

--- By program: a list of all that it has answered and stored.
local function run(address, is_direct)
  local client <close> = line_client.connect(address)
  local results = {}
  call_all(client, is_direct, results)
  assert.matches("^OK", client:ask "SYNC")
  for _, index in ipairs(write_programs.INDEXES) do read_items(client, index, results) end
  for _, name in ipairs { "Plain", "Indexed", "Hooked", "Typed", "Unique", "Computed" } do
    read_items(client, name, results)
    read_stream(client, address, name, results)
  end
  return results
end

local function count(deployment, metric)
  local sum = 0
  for _, node in pairs(deployment.nodes or { deployment.node }) do
    sum = sum + (tonumber(node:shell("-c", "STATS"):match('"' .. metric .. '":%s*(%d+)')) or 0)
  end
  return sum
end

local function run_in(files, kind, is_direct)
  local deployment = deployments.open(kind, files)
  local _ <close> = setmetatable({}, { __close = function() deployment:close() end })
  return run(deployment.node.address, is_direct), count(deployment, "eager_runs")
end

describe(("generated writes with seed %d #direct"):format(SEED), function()
  local files = write_programs.generate(SEED, COUNT)
  local expected

  local function compare(results)
    for id = 1, COUNT do
      for n = 1, math.max(#expected[id], #results[id]) do
        assert.are.equal(expected[id][n], results[id][n], ("result %d of\n%s"):format(n, files["w" .. id .. ".lua"]))
      end
    end
  end

  lazy_setup(function()
    local eager_runs
    expected, eager_runs = run_in(files, "server", false)
    assert.are.equal(0, eager_runs)
  end)

  it("mostly succeed on a worker, and also fail", function()
    local successes = 0
    for id = 1, COUNT do successes = successes + (expected[id][1]:find "^OK" and 1 or 0) end
    assert(successes > COUNT / 5 and successes < COUNT, successes)
  end)

  -- The calls that warm a procedure up write a table with a unique index, so they do not count as eager runs.
  for name, kind in pairs { ["a server"] = "server", ["a cluster #long"] = "cluster" } do
    it("have the same results in the eager runs of " .. name, function()
      local results, eager_runs = run_in(files, kind, true)
      compare(results)
      assert(eager_runs > COUNT / 10, eager_runs)
    end)
  end

  it("have the same results in a ring, where some runs are eager #long", function()
    local results, eager_runs = run_in(files, "ring", true)
    compare(results)
    assert(eager_runs > 0, eager_runs)
  end)

  it("have written nothing if they fail", function()
    for id = 1, COUNT do
      local stored = table.concat(expected[id], "\n", CALLS + 1)
      for i = 1, CALLS do
        assert.are.equal(expected[id][i]:find "^OK" ~= nil, stored:find(('"N":%d,'):format(-100 - i), 1, true) ~= nil,
          ("call %d of\n%s"):format(i, files["w" .. id .. ".lua"]))
      end
    end
  end)
end)
