--- What a client of a ring with several groups must do. It runs in every interpreter, and in nginx.
local Connection = require "perilune.client.connection"
local perilune = require "perilune"
local transport = require "perilune.client.transport"

local routed = {
  CREATE = 'CREATE Things {"partition_key":"P:S","sort_key":"S:N","indexes":{"ByV":{"partition_key":"V:S"}}}',
}

local DEADLINE_MS, KEYS = 120000, 24

local function must(result, message, code)
  if code then error(code .. ": " .. message, 2) end
  return result
end

---@return table? report
local function ask(db, line)
  local function results(answer) return { answer.text and require("perilune.client.decode").report(answer.text) } end
  return db.session:run({ line = line, writes = true, results = results })[1]
end

local last_address
local send = Connection.send
function Connection.send(connection, bytes)
  if bytes:find "Things {" or bytes:find "QUERY " then last_address = connection.address.text end
  return send(connection, bytes)
end

local function holds(place, name)
  for _, follower in ipairs(place.followers) do
    if follower == name then return true end
  end
  return place.leader == name
end

--- Connects, and reads until every key goes to a node that holds it.
---@param addresses string[]
---@param names table<string, string> of the nodes, by their addresses
---@param preferred? string the address that is used for each group that it holds
function routed.connect(addresses, names, preferred)
  addresses.timeout_ms = DEADLINE_MS
  local db, deadline_ms = must(perilune.connect(addresses)), transport.now_ms() + DEADLINE_MS
  if preferred then db.session.scout.shared.routes.nodes[preferred].rank = -1 end
  repeat
    local direct = 0
    for i = 1, KEYS do
      local place = ask(db, ('RING WHERE Things {"P":"k%d","S":0}'):format(i))
      for _ = 1, 4 do must(db:get("Things", { P = "k" .. i, S = 0 })) end
      local of_get = last_address
      must(db:query_page("Things", { P = "k" .. i, S = perilune.gt(0) }))
      local is_preferred = of_get == preferred or not (preferred and place and holds(place, names[preferred]))
      if place and holds(place, names[of_get]) and last_address == of_get and is_preferred then direct = direct + 1 end
    end
    -- On a busy machine, a question may miss its short deadline many times.
    for _, question in pairs(db.session.scout.shared.questions) do question.pause_ms = 1000 end
    assert(transport.now_ms() < deadline_ms, "only " .. direct .. " keys go to a node that holds them")
  until direct == KEYS
  return db
end

local function key_of(item) return { P = item.P, S = item.S } end

local function count(next_item)
  local found = 0
  for _ in next_item do found = found + 1 end
  return found
end

local WRITES = {
  function(db, item) return db:put("Things", item) end,
  function(db, item) return db:transact { { put = "Things", item = item } } end,
  function(db, item) return db:update("Things", key_of(item), { set = { V = item.V } }) end,
  function(db, item) return db:batch_write { Things = { put = { item } } } end,
  function(db, item) return db:eval("db:put('Things', args)", item) end,
  function(db, item)
    local outcome = db:pipeline(function(pipeline) pipeline:put("Things", item) end)[1]
    return outcome[1], outcome[2], outcome[3]
  end,
  function(db, item) return db:load("Things", { item }) end,
}

---A busy machine may cause an election now and then, which fails a write or leaves it unprocessed.
local function write_until_done(write, db, item)
  local problem, code
  for _ = 1, 4 do
    problem, code = select(2, write(db, item))
    if not problem then return end
    assert(not code or code == "ServiceUnavailable" or code == "UnknownOutcomeException", problem)
  end
  error(tostring(problem))
end

local READS = {
  function(db, item) return must(db:get("Things", key_of(item))) end,
  function(db, item) return count(db:query("Things/ByV", { V = item.V })) == 1 end,
  function(db, item) return count(db:query("Things", key_of(item))) == 1 end,
  function(db, item) return count(db:scan("Things", { filter = "V = :v", values = { [":v"] = item.V } })) == 1 end,
  function(db, item) return must(db:batch_get { Things = { key_of(item) } }).Things[1] end,
  function(db, item)
    return db:pipeline(function(pipeline)
      pipeline:get("Things", key_of(item))
      pipeline:delete("Things", { P = "none", S = 0 })
    end)[1][1]
  end,
}

--- Reads each new item at once. 42 rounds pair every way to write with every way to read.
---@param label string makes the items differ from those of other calls
---@param rounds integer
---@param groups? string[] partitions are moved among them meanwhile, so the client's map is stale
function routed.read_own_writes(db, label, rounds, groups)
  for round = 1, rounds do
    local item = { P = label .. round, S = round, V = label .. round }
    local place = groups and round % 3 == 0 and ask(db, ('RING WHERE Things {"P":"%s","S":0}'):format(item.P))
    if place then ask(db, ("RING MOVE %d %s"):format(place.partition, groups[round % #groups + 1])) end
    local write, read = round % #WRITES + 1, round % #READS + 1
    write_until_done(WRITES[write], db, item)
    assert(READS[read](db, item), ("%s: read %d misses write %d"):format(item.P, read, write))
  end
  return "ok"
end

return routed
