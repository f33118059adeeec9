--- Random procedures give the results and the data of a model, however the server runs them.
local busy_worker = require "busy_worker"
local deployments = require "deployments"
local instruction_count = require "instruction_count"
local line_client = require "line_client"
local programs = require "programs"
local scratch = require "scratch"
local server = require "server"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()
local COUNT = tonumber(os.getenv "PL_ROUNDS") or programs.TRAIT_COUNT * (os.getenv "PL_QUICK" and 1 or 3)

-- No way may take more instructions than so many times those of the embedded run, plus this constant. That is
-- what the three scouting runs of a call may spend in loops that read nothing.
local COST_FACTOR, COST_CONSTANT = 10, 60000

local WAYS = {
  { name = "embedded", kind = "embedded", interruptions = { "failure", "wait" } },
  { name = "on a worker", kind = "server", interruptions = { "failure", "wait" }, on_worker = true },
  { name = "directly", kind = "server", interruptions = { "scan", "failure", "wait", "work" }, is_direct = true },
  { name = "on several groups #long", kind = "ring", interruptions = { "scan", "failure" } },
  { name = "on the workers of several groups #long", kind = "ring", interruptions = { "failure" }, on_worker = true },
}

local files = programs.generate_all(SEED, COUNT)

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
  model.id_count = db:count("Ids", { P = id }, { consistent = true })
  local function call(how, at)
    if way.is_direct then assert(db:call(name, { warm = true })) end
    local result, why, code = db:call(name, { epoch = epoch, how = how, at = at, on_worker = way.on_worker },
      { wait_ms = how == "wait" and 3 or nil })
    local expected = how == "failure" and "ResourceNotFoundException" or programs.run(files, id, model)
    assert.are.equal(expected, result or code, ("in epoch %d: %s\n%s"):format(epoch, why or "", files[name .. ".lua"]))
  end
  local function call_typed(ending)
    return db:call("typed" .. id, { epoch = epoch, ending = ending, on_worker = way.on_worker })
  end
  call()
  -- Neither a refusal nor a wrong result writes anything, so the model runs only once.
  local sum = programs.run(files, id, model)
  assert.are.same({ code = "sum", message = "sum", data = sum }, (select(5, call_typed "refusal")))
  assert.matches("must be at least 0", (select(2, call_typed "wrong")))
  assert.are.same({ sum }, (call_typed "right"))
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
  assert.are.equal(model.id_count, db:count("Ids", { P = id }, { consistent = true }),
    "ids have repeated in\n" .. files[name .. ".lua"])
end

local embedded_costs

--- By program: the instructions of its first embedded call, and of a later one.
local function measure_embedded()
  local said, code = server.execute(("env %s $PL_LUA tests/lua/support/embedded_costs.lua %d %d")
    :format(instruction_count.environment(scratch.directory() .. "/count"), SEED, COUNT))
  assert(code == 0, said)
  local costs = {}
  for first, later in said:gmatch "(%d+)\t(%d+)\n" do
    costs[#costs + 1] = { first = tonumber(first), later = tonumber(later) }
    assert(tonumber(later) > 0, "no instructions were counted")
  end
  return costs
end

--- The ways of running the program that take too many instructions. A wait may empty its caches.
local function find_costly(db, way, id, count_path)
  local name, costly = "p" .. id, {}
  local function check(what, embedded, args, options)
    local _, cost = instruction_count.of(count_path, function()
      if way.is_direct then assert(db:call(name, { warm = true })) end
      assert(db:call("other" .. id))
      assert(db:call(name, args, options))
    end)
    if cost <= COST_FACTOR * embedded + COST_CONSTANT then return end
    costly[#costly + 1] = ("%s takes %d instructions, and embedded %d:\n%s")
      :format(what, cost, embedded, files[name .. ".lua"])
  end
  check("a call", embedded_costs[id].later, { epoch = 0, on_worker = way.on_worker })
  if not programs.reaches_much(id) then
    check("a call that waits", embedded_costs[id].first,
      { epoch = 0, how = "wait", at = select(2, programs.run(files, id, programs.model())), on_worker = way.on_worker },
      { wait_ms = 3 })
  end
  return table.concat(costly, "\n")
end

for _, way in ipairs(WAYS) do
  describe(("a generated procedure with seed %d that runs %s #direct"):format(SEED, way.name), function()
    local deployment, count_path
    lazy_setup(function()
      -- With one worker, the next call meets the Lua state of the interrupted one.
      count_path = scratch.directory() .. "/count"
      deployments.environment = instruction_count.environment(count_path)
      deployment = deployments.open(way.kind, files, "--trigger-threads", "1")
      programs.fill(deployment)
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

    if way.kind == "embedded" then return end
    it("takes at most ten times the instructions of the embedded run", function()
      embedded_costs = embedded_costs or measure_embedded()
      local costly = ""
      for id = 1, COUNT do costly = costly .. find_costly(deployment.db, way, id, count_path) end
      assert(costly == "", costly)
    end)
  end)
end

describe(("a generated procedure with seed %d that runs on the short thread #direct"):format(SEED), function()
  it("agrees with the model if it is abandoned at a random step", function()
    local modules = { ["released.lua"] = busy_worker.MODULE }
    for name, text in pairs(files) do modules[name] = text end
    deployments.environment = nil
    local deployment = deployments.open("server", modules, "--trigger-threads", "1")
    local db, worker = deployment.db, busy_worker.connect(deployment.node.address)
    local client = line_client.connect(deployment.node.address)
    finally(function() client:close() worker:close() deployment:close() end)
    programs.fill(deployment)
    for id = 1, COUNT do
      local name, model = "p" .. id, programs.model()
      local steps = select(2, programs.run(files, id, programs.model()))
      for epoch = 1, os.getenv "PL_QUICK" and 1 or 3 do
        local at = math.random(steps)
        local where = ("at step %d of\n%s"):format(at, files[name .. ".lua"])
        worker:occupy()
        worker:send_long(client, 'CALL %s {"epoch":%d,"how":"time","at":%d,"on_worker":true}', name, epoch, at)
        -- This call meets the Lua state of the abandoned run, unless it is too long for the short thread itself.
        local long_calls, done = worker:metric "long_calls", worker:metric "limited_runs"
        local next_client <close> = line_client.connect(deployment.node.address)
        next_client:send('CALL %s {"epoch":%d,"on_worker":true}', name, epoch)
        deployment:await("the next run", function() return worker:metric "limited_runs" > done end)
        assert.matches("^OK", worker.control:ask "CALL probe")
        local fits = worker:metric "long_calls" == long_calls
        if fits then assert.are.equal("OK " .. programs.run(files, id, model), next_client:reply(), where) end
        worker:release()
        assert.are.equal("OK " .. programs.run(files, id, model), client:reply(), where)
        if not fits then assert.are.equal("OK " .. programs.run(files, id, model), next_client:reply(), where) end
      end
      assert.are.same(scratch.list(model:query("Out", { P = id })), scratch.list(db:query("Out", { P = id })))
      assert.are.equal(model.id_count, db:count("Ids", { P = id }), "ids have repeated in " .. name)
    end
  end)
end)
