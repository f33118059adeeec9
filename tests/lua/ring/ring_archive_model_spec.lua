--- A ring is archived under faults, and then restored to PL_RESTORES random times. One client writes, so each
-- restore must equal the model after one of its writes, and that write must fit the time.
local archive = require "archive"
local cluster = require "cluster"
local line_client = require "line_client"
local ring = require "ring"
local server = require "server"
local surroundings = require "surroundings"
local trio = require "trio"

local RESTORES = tonumber(os.getenv "PL_RESTORES") or 10
local NODES, KEYS, PARTITIONS, GROUPS, SKEW_MS = 3, 12, 4, 2, 200
local THINGS = [[return { table = "Things", partition_key = "Id:N", %s }]]
local MIGRATION = [[migrations = { { name = "mark", run = function(item)
  return { Id = item.Id, N = item.N, Marked = true }
end } }]]
local folder, nodes, scripts, client, store, archivers, addresses
local writes -- { keys, deletes, from_ms, until_ms }, with true times. The value of a write is its place here
local events, slack_ms

local function note(format, ...) events[#events + 1] = archive.now_ms() .. " " .. format:format(...) end

local function write_module(more) assert(io.open(scripts .. "/things.lua", "w")):write(THINGS:format(more)):close() end

local function set_clock(name, ahead_ms)
  surroundings.set_clock(("%s/%s.clock"):format(folder, name), ahead_ms / 1000)
  note("the clock of %s is %d ms ahead", name, ahead_ms)
end

--- Repeat a request until no failover or conflict interrupts it.
local function ask(request)
  return cluster.wait_until(request, function()
    local said = assert(client:ask("%s", request))
    return not trio.is_interrupted { error = said:match "^ERR (.*)" } and not said:find "Conflict" and said, said
  end)
end

local function write_some()
  for _ = 1, 6 do
    local key, kind = math.random(KEYS), math.random(4)
    local keys = kind <= 2 and { key, key % KEYS + 1 } or { key }
    local write = { keys = keys, deletes = kind == 3, from_ms = archive.now_ms() }
    local function item(i) return ('{"Id":%d,"N":%d}'):format(write.keys[i], #writes + 1) end
    cluster.says(ask(kind == 3 and ('DEL Things {"Id":%d}'):format(key) or kind == 4 and "PUT Things " .. item(1) or
      ('TRANSACT [{"put":"Things","item":%s},{"put":"Things","item":%s}]'):format(item(1), item(2))), "OK")
    write.until_ms = archive.now_ms()
    writes[#writes + 1] = write
  end
end

local function start_archiver() return store:start(addresses, "--base-interval 5s") end

local function connect(name)
  if client then client:close() end
  client = line_client.connect(nodes[name].address)
end

local function wait_for_groups(count, meanwhile)
  cluster.wait_until("the groups are in balance", function()
    meanwhile()
    local now = cluster.ask("n1", "RING")
    return now.balanced and #now.groups == count, now.step
  end)
end

local FAULTS = {
  function()
    local name = "n" .. math.random(NODES)
    note("%s is killed", name)
    cluster.kill(name)
    ring.start(name)
    connect(name)
  end,
  function()
    local i = math.random(2)
    note("archiver %d is killed", i)
    store:stop(archivers[i], "KILL")
    archivers[i] = start_archiver()
  end,
  function()
    local request = ("RING MOVE %d g%d"):format(math.random(PARTITIONS - 1), math.random(0, GROUPS - 1))
    note("%s: %s", request, ask(request))
  end,
  function()
    local function count_failures() return select(2, store:log():gsub("cannot archive[^\n]*Not a directory", "")) end
    store:wait_for_time(writes[#writes].from_ms - slack_ms)
    local before = count_failures()
    note "the folder is away"
    server.execute(("cd %s && ln -sfT key archive"):format(folder))
    cluster.wait_until("an archiver fails", function()
      write_some()
      return count_failures() > before
    end)
    server.execute(("cd %s && ln -sfT storage archive"):format(folder))
  end,
}

--- For each key, the values that it has after the writes from `first` to `last`.
local function possible_values(first, last)
  local values, states = {}, {}
  for i = 0, last do
    for _, key in ipairs(i > 0 and writes[i].keys or {}) do values[key] = not writes[i].deletes and i or nil end
    if i >= first then states[#states + 1] = table.move(values, 1, KEYS, 1, {}) end
  end
  return states
end

--- Without skew all keys are of one state. With it, writes to different groups may swap, but transactions stay whole.
local function fits(found, at_ms)
  local first, last, matched = 0, 0, {}
  for i, write in ipairs(writes) do
    if write.until_ms + slack_ms < at_ms then first = i end
    if write.from_ms - slack_ms <= at_ms then last = i end
  end
  for _, state in ipairs(possible_values(first, last)) do
    local count = 0
    for key = 1, KEYS do
      if state[key] == found[key] then matched[key], count = true, count + 1 end
    end
    if count == KEYS then return true end
  end
  for key = 1, KEYS do
    if slack_ms < SKEW_MS or not matched[key] then return false end
    for _, other in ipairs(found[key] and writes[found[key]].keys or {}) do
      if (found[other] or math.huge) < found[key] then return false end
    end
  end
  return true
end

---@return boolean restored false if the time was refused because of a clock
local function restore(at_ms)
  local said, code = store:execute("restore", "restored --at " .. archive.format_time(at_ms))
  if code == 1 and said:find "was in doubt" then return false end
  local function explain() return ("at %d: %s\n%s\n%s"):format(at_ms, said, table.concat(events, "\n"), store:log()) end
  if code ~= 0 or said:find "had faults" then error(explain()) end
  local found = {}
  said = store:export("restored", "Things", true)
  for row in said:gmatch "[^\n]+" do found[tonumber(row:match '"Id":(%d+)')] = tonumber(row:match '"N":(%d+)') end
  if not fits(found, at_ms) then error(explain()) end
  server.remove(folder .. "/restored")
  return true
end

---@param step fun()
---@return integer refused
local function compare(step)
  local rounds, refused = #FAULTS + RESTORES // 10, 0
  for round = 1, rounds do
    write_some()
    FAULTS[round <= #FAULTS and round or math.random(#FAULTS)]()
    step()
    write_some()
    if round == rounds // 2 then
      write_module(MIGRATION)
      cluster.says(ask "RELOAD", "OK")
    end
  end
  for _, count in ipairs { GROUPS + 1, GROUPS } do
    note("RING GROUPS %d: %s", count, ask("RING GROUPS " .. count))
    wait_for_groups(count, write_some)
  end
  store:close()
  store:run("archive run", "--once --new-base --connect " .. addresses)
  write_some()
  store:run("archive run", "--once --connect " .. addresses)
  local windows = store:timelines()[1].windows
  assert.are.equal(1, #windows)
  for _ = 1, RESTORES do
    local at_ms
    repeat
      at_ms = writes[math.random(#writes)].until_ms + math.random(-5, 3)
    until archive.format_time(at_ms) >= windows[1][1] and archive.format_time(at_ms) <= windows[1][2]
    refused = refused + (restore(at_ms) and 0 or 1)
  end
  store:run "archive verify"
  if os.getenv "PL_RESTORES" then print(("%d restores, %d refused"):format(RESTORES, refused)) end
  return refused
end

local seed = tonumber(os.getenv "PL_SEED") or os.time()

describe("the archive of a ring #long (PL_SEED=" .. seed .. ")", function()
  before_each(function()
    math.randomseed(seed)
    scripts, client, writes, events, slack_ms = server.new_folder(), nil, {}, {}, 2
    write_module ""
    folder, nodes = ring.open("--voters", "3", "--partitions", tostring(PARTITIONS), "--scripts", scripts)
    local listed = {}
    for i = 1, NODES do
      listed[i] = cluster.free_address()
      set_clock("n" .. i, 0)
      ring.start("n" .. i, "--zone", "z" .. i, "--listen", listed[i],
        table.unpack(i == 1 and { "--ring", "--bootstrap-expect", "1" } or {}))
    end
    ring.wait_for_balance("n1", NODES)
    ring.must("n1", "RING GROUPS " .. GROUPS)
    wait_for_groups(GROUPS, function() end)
    server.execute(("cd %s && mkdir storage && ln -s storage archive"):format(folder))
    store, addresses = archive.open(folder), table.concat(listed, ",")
    archivers = { start_archiver(), start_archiver() }
    store:wait_for_log "archived a base"
    connect "n1"
  end)

  after_each(function()
    client:close()
    store:close()
    ring.close()
    server.remove(scripts)
  end)

  it("equals a model after kills, moves, new groups, a migration and outages, with two archivers", function()
    assert.are.equal(0, compare(function() end))
  end)

  it("equals a model, or refuses the time, if the clocks are skewed too", function()
    slack_ms = SKEW_MS + 2
    local refused = compare(function() set_clock("n" .. math.random(NODES), math.random(-SKEW_MS, SKEW_MS)) end)
    assert.is_true(refused < RESTORES)
  end)
end)
