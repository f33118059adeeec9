--- 64 clients on six nodes take, swap and free the 100 values of a unique global index, while nodes are killed.
local cluster = require "cluster"
local json = require("perilune").json
local line_client = require "line_client"
local ring = require "ring"
local scratch = require "scratch"

local NODES, CLIENTS, USERS, VALUES = 6, 64, 150, 100
local KILLS, ROUNDS = os.getenv "PL_QUICK" and 2 or 12, os.getenv "PL_QUICK" and 3 or 15

-- After `take` has found a value free, its commit must not meet a duplicate.
local MODULE = [[return { table = "Users", partition_key = "Id:N",
  indexes = { BySeat = { partition_key = "Seat:N", unique = true } },
  procedures = {
    take = function(db, args)
      if db:get("Users/BySeat", { Seat = args.seat }) then return "taken" end
      db:put("Users", { Id = args.id, Seat = args.seat })
    end,
    seats = function(db)
      local all = {}
      for id = 1, 150 do all[id] = (db:get("Users", { Id = id }) or {}).Seat or 0 end
      return all
    end,
    swap = function(db, args)
      local a, b = db:get("Users/BySeat", { Seat = args.a }), db:get("Users/BySeat", { Seat = args.b })
      if not (a and b) or a.Id == b.Id then return end
      db:put("Users", { Id = a.Id, Seat = args.b })
      db:put("Users", { Id = b.Id, Seat = args.a })
    end } }]]

local random = math.random
local function item(id) return ('{"Id":%d,"Seat":%d}'):format(id or random(USERS), random(VALUES)) end

local REQUESTS = {
  function() return "PUT Users " .. item() end,
  function() return ('TRANSACT [{"put":"Users","item":%s},{"put":"Users","item":%s}]'):format(item(random(70)),
    item(random(71, USERS))) end,
  function() return ('CALL take {"id":%d,"seat":%d}'):format(random(USERS), random(VALUES)) end,
  function() return ('CALL swap {"a":%d,"b":%d}'):format(random(VALUES), random(VALUES)) end,
  function() return ('DEL Users {"Id":%d}'):format(random(USERS)) end,
  function() return ('UPDATE Users {"Id":%d} REMOVE Seat'):format(random(USERS)) end,
  function() return ('GET Users/BySeat {"Seat":%d}'):format(random(VALUES)) end,
}
local PASSING = { "Conflict", "RequestLimit", "ServiceUnavailable", "InternalServerError" }

---@return "accepted"|"refused"|"failed"
local function judge(request, reply, reasons)
  if reply:find "^OK" then
    local seat = request:find "^GET" and reply:match '"Seat":%d+'
    assert(not request:find "^GET" or reply == "OK" or seat == request:match '"Seat":%d+', request .. ": " .. reply)
    return "accepted"
  end
  local text = reply .. table.concat(reasons)
  if text:find "the unique index BySeat already" and not request:find "^CALL" then return "refused" end
  for _, word in ipairs(PASSING) do
    if text:find(word) then return "failed" end
  end
  error(request .. ": " .. text)
end

describe("a unique global index on six nodes #direct", function()
  after_each(function()
    ring.close()
    scratch.clean()
  end)

  it("never gives a value two owners, and leaves none taken without one, while nodes are killed", function()
    math.randomseed(tonumber(os.getenv "PL_SEED") or 1)
    local scripts = scratch.scripts { ["users.lua"] = MODULE }
    local _, nodes = ring.open("--groups", "1", "--partitions", "8", "--scripts", scripts)
    local counts = { accepted = 0, refused = 0, failed = 0 }
    ring.start_in_zones(NODES)
    assert.is_true(#ring.wait_for_balance("n1", NODES).groups > 1)

    --- All items are read at one moment.
    local function owners()
      local found = {}
      for id, seat in ipairs(json.decode(ring.must("n1", "CALL seats"):match "%[.*%]")) do
        assert(seat == 0 or not found[seat], ("the value %d has two owners"):format(seat))
        found[seat] = id
      end
      return found
    end

    --- The clients use the other nodes, and the victim dies while they have requests under way.
    local function race(victim)
      local clients, requests = {}, {}
      for i = 1, CLIENTS do
        clients[i] = line_client.connect(nodes["n" .. (victim + i % (NODES - 1)) % NODES + 1].address)
      end
      for round = 1, ROUNDS do
        for i, client in ipairs(clients) do
          requests[i] = REQUESTS[random(#REQUESTS)]()
          client:send("%s", requests[i])
        end
        if round == ROUNDS - 1 then cluster.kill("n" .. victim) end
        for i, client in ipairs(clients) do
          local outcome = judge(requests[i], client:reply())
          counts[outcome] = counts[outcome] + 1
        end
      end
      for _, client in ipairs(clients) do client:close() end
    end

    for kill = 1, KILLS do
      local victim = kill % NODES + 1
      race(victim)
      ring.start("n" .. victim)
      cluster.wait_until_safe "n1"
      owners()
    end

    local owner = owners()
    for seat = 1, VALUES do
      local said = ring.must("n2", ('GET Users/BySeat {"Seat":%d}'):format(seat))
      assert.are.equal(owner[seat], tonumber(said:match '"Id":(%d+)'))
      if not owner[seat] then ring.must("n3", ('PUT Users {"Id":%d,"Seat":%d}'):format(USERS + seat, seat)) end
    end
    assert.matches('"ok":true', ring.must("n1", "CHECK"))
    assert.is_true(counts.accepted > CLIENTS and counts.refused > 0, json.encode(counts))
  end)
end)
