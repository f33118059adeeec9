--- Random procedures give the results and the data of a model, however the server runs them.
local deployments = require "deployments"
local programs = require "programs"
local scratch = require "scratch"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()
local COUNT = tonumber(os.getenv "PL_ROUNDS") or os.getenv "PL_QUICK" and 12 or 30

local WAYS = {
  { name = "embedded", kind = "embedded", interruptions = { "failure", "wait" } },
  { name = "on a worker", kind = "server", interruptions = { "failure", "wait" }, on_worker = true },
  { name = "directly", kind = "server", interruptions = { "scan", "failure", "wait", "work" }, is_direct = true },
  { name = "on several groups #long", kind = "ring", interruptions = { "scan", "failure" } },
  { name = "on the workers of several groups #long", kind = "ring", interruptions = { "failure" }, on_worker = true },
}

math.randomseed(SEED)
local files = {}
for id = 0, COUNT do
  for name, text in pairs(id == 0 and programs.TABLES or programs.generate(id)) do files[name] = text end
end

local function fill(deployment)
  for p, size in ipairs(programs.SIZES) do
    deployment:fill("Rows", size, function(n) return programs.row(p, n) end)
  end
  deployment:fill("Few", programs.FEW, programs.model():scan())
end

local function count_fetched(deployment)
  local count = 0
  for _, node in pairs(deployment.nodes) do
    count = count + (tonumber(node:shell("-c", "STATS"):match '"fetched_reads":%s*(%d+)') or 0)
  end
  return count
end

local function check_program(db, way, id, interruptions)
  local name, model, epoch = "p" .. id, programs.model(), 0
  for row in db:query("Out", { P = id }, { consistent = true }) do model:put("Out", row) end
  local function call(how, at)
    if way.is_direct then assert(db:call(name, { warm = true })) end
    local result, why, code = db:call(name, { epoch = epoch, how = how, at = at, on_worker = way.on_worker },
      { wait_ms = how == "wait" and 3 or nil })
    local expected = how == "failure" and "ResourceNotFoundException" or programs.run(files, id, model)
    assert.are.equal(expected, result or code, ("in epoch %d: %s\n%s"):format(epoch, why or "", files[name .. ".lua"]))
  end
  call()
  for _, how in ipairs(interruptions) do
    local steps = select(2, programs.run(files, id, programs.model()))
    -- After a few runs with too much work, the server stops trying direct runs.
    local stride = how == "work" and steps or how == "wait" and 3 or 1
    for at = math.random(stride), steps, stride do
      epoch = epoch + 1
      call(how, at)
      call()
    end
  end
  assert.are.same(scratch.list(model:query("Out", { P = id })),
    scratch.list(db:query("Out", { P = id }, { consistent = true })))
end

for _, way in ipairs(WAYS) do
  describe(("a generated procedure with seed %d that runs %s #direct"):format(SEED, way.name), function()
    local deployment
    lazy_setup(function()
      -- With one worker, the next call meets the Lua state of the interrupted one.
      deployment = deployments.open(way.kind, files, "--trigger-threads", "1")
      fill(deployment)
    end)
    lazy_teardown(function() deployment:close() end)

    it("agrees with the model", function()
      for id = 1, COUNT do check_program(deployment.db, way, id, {}) end
    end)

    it("agrees with the model wherever it is interrupted", function()
      for id = 1, COUNT do check_program(deployment.db, way, id, way.interruptions) end
      if way.kind == "ring" then assert.is_true(count_fetched(deployment) > 0) end
      if way.kind ~= "server" then return end
      local counts = assert(deployment.db:stats()).procedures
      assert.are.equal(way.is_direct or false, counts.direct_runs > 0 and counts.abandoned_runs > 0)
    end)
  end)
end
