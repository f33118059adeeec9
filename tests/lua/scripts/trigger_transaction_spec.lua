--- A trigger's run commits once, whatever it reads, repeats or fails at.
local line_client = require "line_client"
local scratch = require "scratch"
local server = require "server"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()
local CELLS = 'return { table = "Cells", partition_key = "id:S" }'
local EVENTS = [[return { table = "Events", partition_key = "id:N", stream = "new_image", triggers = { t = { %s,
  run = function(records, db) for _, r in ipairs(records) do %s end end } } }]]

-- Each step as the trigger does it, and as the model does it on a plain table. `v` is the record's number.
local STEPS = {
  { 'db:update("Cells", A, "ADD n :v", { values = { v = v } })', "c[A] = (c[A] or 0) + v" },
  { "put(A, (get(A) * 3 + get(B) + v) % 1009)", "c[A] = ((c[A] or 0) * 3 + (c[B] or 0) + v) % 1009" },
  { 'if v % 5 == 0 then db:delete("Cells", A) end', "if v % 5 == 0 then c[A] = nil end" },
  { 'if not db:update("Cells", A, "ADD n -9", { condition = "n > 200", on_failure = "RETURN" }) then put(B, v) end',
    "if (c[A] or 0) > 200 then c[A] = c[A] - 9 else c[B] = v end" },
  { 'put(B, db:update("Cells", A, "ADD n 1", { returns = "ALL_NEW" }).n)', "c[A] = (c[A] or 0) + 1 c[B] = c[A]" },
  { 'db:transact { { check = "Cells", key = A, condition = "n < 500", on_failure = "RETURN" },' ..
    ' { delete = "Cells", key = B } }',
    "if c[A] and c[A] < 500 then c[B] = nil end" },
  { 'if #records > 1 and math.random(20) == 1 then error "by chance" end', "" },
}

-- A record takes the next turn, which gives the model its order, and stores what it has left in the cells.
local RANDOM_BODY = [[
  local function get(key) return (db:get("Cells", key) or { n = 0 }).n end
  local function put(key, n) db:put("Cells", { id = key.id, n = n }) end
  local v, turn = r.new.id, get { id = "turn" } + 1
  put({ id = "turn" }, turn)
  %s
  put({ id = "turn" .. turn }, v)
  put({ id = "sum" .. turn }, get { id = "1" } + get { id = "2" } + get { id = "3" })
  if v %% 17 == 0 then error "a bad record" end
  if v %% 19 == 0 then return { failed = { r.sequence } } end]]

local function random_trigger()
  local real, model = {}, {}
  for i = 1, 10 do
    local step, a = STEPS[i == 10 and #STEPS or math.random(#STEPS)], math.random(3)
    local cells = { A = a, B = a % 3 + 1 }
    real[i] = step[1]:gsub("%f[%w][AB]%f[%W]", function(name) return ('{ id = "%d" }'):format(cells[name]) end)
    model[i] = step[2]:gsub("%f[%w][AB]%f[%W]", cells)
  end
  return RANDOM_BODY:format(table.concat(real, "\n")), assert(load("local c, v = ... " .. table.concat(model, "\n")))
end

describe("a trigger's transaction", function()
  after_each(scratch.clean)

  for seed = SEED, SEED + (os.getenv "PL_QUICK" and 2 or 11) do
    it("gives the result of a serial model, with seed " .. seed .. " #threads", function()
      math.randomseed(seed)
      local body, apply = random_trigger()
      local fields = ("retries = 0, batch = %d, parallel = %d"):format(math.random(40), math.random(2))
      local scripts = scratch.scripts { ["cells.lua"] = CELLS, ["events.lua"] = EVENTS:format(fields, body) }
      local folder, records = scratch.directory(), 120
      local running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts,
        "--partitions", "2", "--trigger-time-ms", "120000"))
      finally(function() if not running.stopped then running:stop() end end)
      local client <close> = line_client.connect(running.address)
      for v = 1, records do client:send('PUT Events {"id":%d}', v) end
      for _ = 1, records do
        local reply = client:reply()
        if reply ~= "OK" then error(("%s\n%s"):format(reply, running:read_log())) end
      end
      running:wait_for_triggers "Events"

      local stored, cells, seen = {}, {}, {}
      for _, row in ipairs(select(2, client:send("SCAN Cells"):reply())) do
        stored[row:match '"id":"(.-)"'] = tonumber(row:match '"n":(-?%d+)')
      end
      assert.are.equal(records - records // 17 - records // 19, stored.turn)
      for turn = 1, stored.turn do
        local v = stored["turn" .. turn]
        assert.is_true(not seen[v] and v % 17 ~= 0 and v % 19 ~= 0)
        seen[v] = true
        apply(cells, v)
        assert.are.equal((cells[1] or 0) + (cells[2] or 0) + (cells[3] or 0), stored["sum" .. turn])
      end
      assert.are.same(cells, { stored["1"], stored["2"], stored["3"] })
      assert.are.equal(0, running:stop())
    end)
  end
end)
