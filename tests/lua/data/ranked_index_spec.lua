--- Indexes with `ranked`: their counts agree with a walk, also in functions and while the index changes.
local line_client = require "line_client"
local perilune = require "perilune"
local polling = require "polling"
local scratch = require "scratch"
local workbench = require "workbench"

local ROUNDS = tonumber(os.getenv "PL_ROUNDS") or 3
local seed = tonumber(os.getenv "PL_SEED") or os.time()

-- The last one is shortened in the store's keys, and so are the players with long names.
local BOARDS = { "a", "b", ("long"):rep(100) }

local MODULE = [[return { table = "Scores", partition_key = "Board:S", sort_key = "Player:S",
  indexes = { ByPoints = { sort_key = "Points:N", %s } }, %s
  procedures = {
    play = function(db, args)
      for _, write in ipairs(args.writes) do
        local key = { Board = write.Board, Player = write.Player }
        if write.Points and write.adds then db:update("Scores", key, { add = { Points = write.Points } })
        elseif write.adds then db:delete("Scores", key)
        else db:put("Scores", { Board = key.Board, Player = key.Player, Points = write.Points }) end
      end
      return db:count("Scores/ByPoints", args.where)
    end,
    above = function(db, args)
      return db:count("Scores/ByPoints", { Board = "a", Points = perilune.gt(args.points) })
    end,
  } }]]

local function pick(list) return list[math.random(#list)] end

local function digits(count)
  local text = tostring(math.random(9))
  for _ = 2, count do text = text .. pick { "0", "0", "1", "9" } end
  return text
end

--- Many of them begin with the digits of others.
local function number()
  return pick { "", "-" } .. pick { "0", digits(1), digits(3), digits(2) .. "." .. digits(3), "0.00" .. digits(2),
    digits(38), "1" .. ("0"):rep(37) .. "E" .. pick { -167, 88 } }
end

local function where()
  local low, high = perilune.decimal(number()), perilune.decimal(number())
  if high < low then low, high = high, low end
  return ('Board = "%s"'):format(pick(BOARDS)) .. pick { "", (" AND Points BETWEEN %s AND %s"):format(low, high),
    (" AND Points %s %s"):format(pick { "<", "<=", "=", ">=", ">" }, low),
    (" AND Points %s %s"):format(pick { "<", ">" }, high) }
end

local function write()
  local adds = math.random(3) == 1
  return { Board = pick(BOARDS), Player = pick { "", "", ("p"):rep(600) } .. math.random(30), adds = adds,
    Points = math.random(6) > 1 and (adds and pick { 0, 1, -1, 100 } or perilune.decimal(number())) or nil }
end

local function key_of(item) return { Board = item.Board, Player = item.Player } end

--- A sum may need more than 38 digits, and then the write fails as a whole.
local WAYS = {
  function(db, w) db:put("Scores", { Board = w.Board, Player = w.Player, Points = w.Points }) end,
  function(db, w)
    db:update("Scores", key_of(w), w.Points and { set = { Points = w.Points } } or { remove = { "Points" } })
  end,
  function(db, w) db:update("Scores", key_of(w), { add = { Points = 1 } }) end,
  function(db, w) db:delete("Scores", key_of(w)) end,
  function(db, w)
    assert(db:load("Scores", { { Board = w.Board, Player = w.Player, Points = w.Points },
      { Board = w.Board, Player = "loaded", Points = w.Points } }))
  end,
  function(db, w)
    assert(db:batch_write { Scores = { put = { { Board = w.Board, Player = "batched", Points = w.Points } },
      delete = { key_of(w) } } })
  end,
}

local function walked(db, condition) return #scratch.list(db:query("Scores/ByPoints", condition), "Player") end

local function compare(db, count)
  for _ = 1, count do
    local condition = where()
    assert.equal(walked(db, condition), db:count("Scores/ByPoints", condition), condition)
  end
  assert.same({}, { table.unpack(db:check().faults) })
end

local function define(scripts, fields, more)
  scratch.write_scripts(scripts, { ["scores.lua"] = MODULE:format(fields, more or "") })
  return scripts
end

describe("a ranked index (PL_SEED=" .. seed .. ") #direct", function()
  before_each(function() math.randomseed(seed) end)
  after_each(scratch.clean)

  it("counts what a walk finds, after any writes and within a function that makes them", function()
    local db = scratch.open { scripts = define(scratch.directory(), "ranked = true"), script_time_ms = 10000 }
    for _ = 1, ROUNDS do
      for _ = 1, 200 do pick(WAYS)(db, write()) end
      compare(db, 100)
      for _ = 1, 60 do
        local args = { where = where(), writes = { write(), write(), write(), write() } }
        args.writes[4].Board, args.writes[4].Player = args.writes[1].Board, args.writes[1].Player
        local count, why = db:call("play", args)
        assert(count or why:find "38 significant digits" or why:find "overflow", why)
        assert.equal(count or walked(db, args.where), walked(db, args.where), args.where)
      end
      compare(db, 20)
    end
  end)

  it("counts more entries than a function may read", function()
    local db = scratch.open { scripts = define(scratch.directory(), "ranked = true"), memory = true }
    local items = {}
    for i = 1, 10100 do items[i] = { Board = "a", Player = "p" .. i, Points = i } end
    assert(db:load("Scores", items))
    assert.equal(10096, assert(db:call("play",
      { where = 'Board = "a" AND Points > 5', writes = { { Board = "a", Player = "p1", Points = 6 } } })))
  end)

  it("needs a local index of numbers without a function", function()
    local db = scratch.open { memory = true }
    for sentence, index in pairs {
      ["only a local index"] = { partition_key = "Board:S", sort_key = "Points:N" },
      ["needs a number"] = { sort_key = "Points:S" },
      ["`project` function"] = { sort_key = "Points:N", project = function(item) return item end },
    } do
      index.ranked = true
      assert.matches("indexes.Any.ranked: .*" .. sentence, (select(2,
        db:define { table = "Scores", partition_key = "Board:S", sort_key = "Player:S", indexes = { Any = index } })))
    end
  end)

  it("counts the migrated items in a function", function()
    local scripts = define(scratch.directory(), "ranked = true")
    local db = scratch.open { scripts = scripts }
    for i = 1, 40 do assert(db:put("Scores", { Board = BOARDS[1 + i % 2], Player = "p" .. i, Points = i })) end
    define(scripts, "ranked = true", [[migrations = { { name = "tenfold", run = function(old)
      assert(old.Board == "a", "it stops here")
      return { Board = old.Board, Player = old.Player, Points = 10 * old.Points }
    end } },]])
    assert(db:reload())
    assert.equal(15, assert(db:call("above", { points = 100 })))
  end)

  describe("at a server", function()
    local bench, client, scripts

    local function serve(fields)
      scripts = define(scratch.directory(), fields)
      bench = workbench.open("--scripts", scripts)
      client = line_client.connect(bench.server.address)
    end

    local function put(player, points)
      return client:ask('PUT Scores {"Board":"a","Player":"p%d","Points":%d}', player, points)
    end

    after_each(function() bench:close() end)

    it("is added to a unique index without a pause of its writes or its rule, and removed again", function()
      local PLAYERS = 3000
      serve "unique = true"
      for player = 1, PLAYERS do
        client:send('PUT Scores {"Board":"a","Player":"p%d","Points":%d}', player, 2 * player)
      end
      for _ = 1, PLAYERS do assert.equal("OK", (client:reply())) end
      for step, fields in ipairs { "ranked = true", 'ranked = true, project = "keys_only"', "", "ranked = true" } do
        define(scripts, "unique = true, " .. fields)
        assert.matches("^OK", client:ask "RELOAD")
        for round in polling() do
          if fields ~= "" then
            local player = math.random(2, PLAYERS)
            assert.equal("OK", put(player, 2 * player + round % 2))
            assert.matches("^ERR WriteRejected", put(player, 2))
          end
          if not client:ask "DESCRIBE Scores":find "backfilling" then break end
        end
        assert.matches(('"count":%d[,}]'):format(PLAYERS - step),
          client:ask('COUNT Scores/ByPoints WHERE Board = "a" AND Points > %d', 2 * step + 1))
        assert.matches('"ok":true', client:ask "CHECK")
      end
    end)

    it("is kept by a restore, and rebuilt by a salvage", function()
      serve "ranked = true"
      for player = 1, 3 do assert.equal("OK", put(player, player)) end
      client:ask('PUT Scores {"Board":"a","Player":"lost","Points":9,"V":"%s"}', ("needle"):rep(1000))
      bench:run "perilune backup $AT saved && perilune restore $AT saved --table Scores --as Again"
      assert.matches('"count":3,', bench:ask 'COUNT Again/ByPoints WHERE Board = "a" AND Points > 1')
      bench:stop()
      bench:run "sed -i s/needle/noodle/g data/data/0.mdb"
      bench:expect(3, "perilune backup --salvage --data data salvaged")
      bench:run "perilune restore salvaged restored"
      bench:serve("restored", "--scripts", scripts)
      for _ in polling() do
        if not bench:ask "DESCRIBE Scores":find "backfilling" then break end
      end
      assert.matches('"count":2,', bench:ask 'COUNT Scores/ByPoints WHERE Board = "a" AND Points > 1')
      assert.matches('"ok":true', bench:ask "CHECK")
    end)

    it("wakes a waiting call only when its count changes", function()
      serve "ranked = true"
      local waiter <close> = line_client.connect(bench.server.address)
      for player = 1, 3 do assert.equal("OK", put(player, 10 * player)) end
      local version = waiter:ask 'CALL above {"points":15} SEEN ""':match '"version":(".-")'
      waiter:send('CALL above {"points":15} SEEN %s WAIT 60000', version)
      assert.same({ "OK", "OK", "OK" }, { put(3, 99), put(1, 11), put(1, 16) })
      assert.matches('"result":3', (waiter:reply()))
    end)

    it("lets concurrent functions rely on a count for their writes", function()
      serve "ranked = true"
      local clients, places = {}, {}
      for i = 1, 8 do clients[i] = line_client.connect(bench.server.address) end
      for round = 1, 10 do
        for i, each in ipairs(clients) do
          each:send('CALL play {"where":"Board = \\"a\\"","writes":[{"Board":"a","Player":"%d.%d","Points":1}]}',
            round, i)
        end
        for _, each in ipairs(clients) do places[tonumber(assert(each:reply():match "^OK (%d+)"))] = true end
      end
      assert.equal(80, #places)
      for place = 1, 80 do assert.is_true(places[place]) end
    end)
  end)
end)
