--- Live reads, at every kind of node. ring/ring_live_read_spec has them under faults.
local cluster = require "cluster"
local deployments = require "deployments"
local eventually = require "eventually"
local line_client = require "line_client"
local perilune = require "perilune"
local ring = require "ring"
local scratch = require "scratch"
local server = require "server"

local FILES = { ["rooms.lua"] = [[
return { table = "Rooms", partition_key = "Id:S", ttl = "Ends", procedures = {
  topic = function(db, args)
    local room = db:get("Rooms", { Id = args.id })
    if room and room.Closed then perilune.refuse { code = "closed", message = "no entry", data = room.Closed } end
    return room and room.Topic
  end,
  echo = function(_, args) return args end,
  refuses = function() return nil, "no" end,
  declines = function() return false end,
  garbled = function() return nil, "a\255\n" .. ("é"):rep(900) end,
  typed = { result = { type = "M", fields = { a = "L" } }, run = function() return { a = {} } end },
  large = function() return ("x"):rep(409600) end,
  nested = function(_, args)
    local value = 1
    for _ = 2, args.levels or 31 do value = { value } end
    return value
  end,
  fails = function() error "broken" end,
  writes = function(db, args) pcall(db[args.method], db, table.unpack(args.with)) end,
  is_due = function(db, args)
    db:wait()
    db:wait(args.time)
    db:wait(args.time + 3600)
    return { perilune.now() >= args.time }
  end,
  random = function(db) return { math.random(1 << 40), db:get("Rooms", { Id = "none" }) } end,
} }]] }

local RETURN = { on_failure = "RETURN" }
local LONG, ITEM = { wait_ms = 600000 }, { Id = "written" }
local WRITES = {
  put = { "Rooms", ITEM }, update = { "Rooms", ITEM, "ADD N 1", { returns = "ALL_NEW" } }, delete = { "Rooms", ITEM },
  batch_write = { { Rooms = { put = { ITEM } } } }, transact = { { { put = "Rooms", item = ITEM } } },
}

local function post(node, name, body, header)
  return (server.execute(("curl -s --noproxy '*' -w ' %%{http_code}' -H 'Content-Type: application/json' "
    .. "-H 'Prefer: wait=1' -H '%s' -d '%s' %s/read/%s"):format(header or "A: b", body, node.http, name)))
end

local function check_http(node)
  local first = post(node, "echo", '{"a":1}')
  local version = assert(first:match '^{"result":{"a":1},"version":"(%x+)"} 200$', first)
  assert.are.equal(first, post(node, "echo", '{"a":1}', "Perilune-Seen;"))
  assert.are.equal(first, post(node, "echo", '{"a":1}', 'Perilune-Seen: a" TOKEN "b'))
  assert.are.equal(('{"version":"%s"} 200'):format(version),
    post(node, "echo", '{"a":1}', "Perilune-Seen: " .. version))
  assert.matches('^{"refusal":{"message":"no"},"version":"%x+"} 200$', post(node, "refuses", ""))
  assert.matches('^{"result":{"a":%[%]},', post(node, "typed", ""))
  assert.matches("takes no token.* 400$", post(node, "echo", "", "Idempotency-Key: k"))
  assert.matches("earlier reply.* 400$", post(node, "echo", "", "Perilune-Seen: " .. ("a"):rep(65)))
  assert.matches("must be /read/NAME.* 404$", post(node, "a-b", ""))
end

for _, way in ipairs { "embedded", "server #threads", "cache", "cluster #long", "ring #long" } do
  local kind = way:match "%a+"
  describe("a live read #direct, " .. way, function()
    local deployment, cache, front, db
    lazy_setup(function()
      deployment = deployments.open(kind == "cache" and "server" or kind, FILES)
      cache = kind == "cache" and server.start_cache(deployment.folder .. "/cache.log", deployment.node)
      front = cache or deployment.nodes and deployment.nodes.n2 or deployment.node
      db = front and assert(perilune.connect { front.address, timeout_ms = 120000 }) or deployment.db
    end)
    lazy_teardown(function()
      if front then db:close() end
      if cache then cache:stop() end
      deployment:close()
    end)

    it("returns what a call returns", function()
      assert(db:put("Rooms", { Id = "shut", Closed = 5 }))
      for name in ("topic echo refuses declines garbled typed large nested fails missing"):gmatch "%S+" do
        for _, args in ipairs { { id = "shut" }, { id = "none", n = perilune.number(("7"):rep(38)) } } do
          assert.are.same(table.pack(db:call(name, args)), table.pack(db:read(name, args, RETURN)))
        end
      end
      assert.matches("Nesting", (select(2, db:read("nested", { levels = 32 }, RETURN))))
      assert.are.same({ a = 1 }, db:pipeline(function(p) p:read("echo", { a = 1 }) end)[1][1])
    end)

    it("cannot write, even inside pcall", function()
      for method, with in pairs(WRITES) do
        assert.matches("a live read cannot write",
          (select(2, db:read("writes", { method = method, with = with }, RETURN))))
      end
      assert.is_nil(db:get("Rooms", ITEM, { consistent = true }))
    end)

    it("gives each new result or refusal once", function()
      local args = { id = "a" }
      local next_update = db:subscribe("topic", args, { wait_ms = 20 })
      local function after(change) return assert(db:update("Rooms", { Id = "a" }, change)) and next_update() end
      args.id = "changed later"
      local first = next_update()
      assert.are.same({ version = first.version }, first)
      assert.is_nil(db:subscribe("topic", { id = "a" }, { from = first.version, wait_ms = 0 })())
      assert.are.equal(1, after("SET Topic = 1").result)
      assert.is_nil(after "SET Unused = 1")
      assert.are.same({ code = "closed", message = "no entry", data = 1 }, after("SET Closed = 1").refusal)
      assert.is_nil(after "SET Topic = 2")
      assert.are.equal(2, after("SET Closed = 2").refusal.data)
      assert.are.same(first, after "REMOVE Closed, Topic")
    end)

    it("runs again at the earliest time of db:wait", function()
      local now = require("socket").gettime()
      for update in db:subscribe("is_due", { time = now + 0.3 }, LONG) do
        if update.result[1] then break end
      end
      assert.is_true(os.time() < now + 20) -- a poll takes longer
    end)

    it("raises a subscription's errors", function()
      assert.error_matches(function() db:subscribe("fails")() end, "%a+Exception: .*broken")
      assert.error_matches(function() db:subscribe("echo", {}, { token = "t" }) end, "no option 'token'")
      assert.error_matches(function() db:subscribe("echo", {}, { from = 1 }) end, "from: expected a string")
      assert.error_matches(function() db:subscribe("echo", {}, { wait_ms = -1 }) end, "wait_ms: expected an integer")
      assert.error_matches(function() db:read("echo", {}, LONG) end, "takes only the option")
    end)

    if kind == "embedded" then return end

    it("wakes all that wait, and only for a new result", function()
      local client <close> = line_client.connect(front.address)
      local seen = db:subscribe("topic", { id = "b" })().version
      for _ = 1, 20 do client:send('#t CALL topic {"id":"b"} SEEN "%s" WAIT 600000', seen) end
      eventually("they wait", function()
        local count = 0
        for _, node in pairs(deployment.nodes or { deployment.node }) do
          count = count + (node:shell("-c", "STATS"):match '"procedures":{[^}]-"waiting":(%d+)' or 0)
        end
        return count == 20, count
      end)
      assert(db:put("Rooms", { Id = "b" }))
      assert(db:put("Rooms", { Id = "b", Topic = 7 }))
      for _ = 1, 20 do assert.matches('^#t OK {"result":7,', client:reply()) end
    end)

    it("answers over HTTP", function() check_http(front) end)

    if kind ~= "server" then return end

    it("refuses wrong lines", function()
      local client <close> = line_client.connect(front.address)
      assert.matches("takes no token", client:ask 'CALL echo SEEN "" WAIT 5 TOKEN "t"')
      assert.matches("a JSON string after SEEN", client:ask "CALL echo SEEN 5")
      assert.matches("^ERR SerializationException", client:ask 'EVAL "return 1" {} SEEN ""')
    end)

    it("warns of a result that changes although its data does not", function()
      for i = 1, 100 do
        assert(db:put("Rooms", { Id = "busy", Topic = i }))
        db:subscribe("topic", { id = "busy" })()
        db:subscribe "random"()
      end
      eventually("the warning", function() return front:read_log():find "result of random keeps changing" end)
      assert.is_nil(front:read_log():find "result of topic")
    end)
  end)
end

describe("a live read #direct", function()
  after_each(scratch.clean)

  it("works in perilune local", function()
    local node = assert(server.start_by(("echo $$; exec %s local -inMemory -sharedDb --http 127.0.0.1:0 "
      .. "--listen 127.0.0.1:0 --scripts %s 2>/dev/null"):format(server.program, scratch.scripts(FILES))))
    finally(function() node:stop() end)
    check_http(node)
  end)

  for _, kind in ipairs { "server", "cache" } do
    it("needs exactly the permission to call, also while it waits at a " .. kind, function()
      local folder = scratch.scripts { keys = "viewer pw call=topic\nreader pw read=* write=* call=echo\n" }
      server.execute("chmod 600 " .. folder .. "/keys")
      local keys = { "--keys-file", folder .. "/keys", "--access-keys", "root:pw" }
      local node = assert(server.start(folder .. "/log", "--data", folder .. "/data",
        "--scripts", scratch.scripts(FILES), table.unpack(keys)))
      local front = kind == "server" and node
        or assert(server.start_cache(folder .. "/cache.log", node, table.unpack(keys)))
      finally(function()
        if front ~= node then front:stop() end
        node:stop()
      end)
      local function curl(user, seen)
        return assert(io.popen(("curl -s -m 60 --noproxy '*' -w ' %%{http_code} %%{exitcode}' --user %s:pw "
          .. "--aws-sigv4 aws:amz:us-east-1:dynamodb -H 'Prefer: wait=600' -H 'Perilune-Seen: %s' "
          .. "--json '%s' %s/read/topic"):format(user, seen, '{"id":"a"}', front.http)))
      end
      local root <close> = assert(perilune.connect { node.address, user = "root", secret = "pw" })
      local viewer <close> = assert(perilune.connect { front.address, user = "viewer", secret = "pw" })
      local reader <close> = assert(perilune.connect { front.address, user = "reader", secret = "pw" })
      local next_update = viewer:subscribe("topic", { id = "a" }, { wait_ms = 60000 })
      local seen = next_update().version
      assert.error_matches(reader:subscribe("topic", { id = "a" }), "AccessDeniedException")
      assert.matches("needs call on topic.* 403 0$", curl("reader", seen):read "a")
      assert.matches(" 401$", post(front, "topic", '{"id":"a"}'))

      local poll = curl("viewer", seen)
      eventually("it waits", function() return root:stats().procedures.waiting == 1 end)
      scratch.write_scripts(folder, { keys = "viewer pw call=echo\n" })
      server.execute("kill -HUP " .. front.pid)
      assert.matches("^ 000 5[26]$", poll:read "a") -- the connection is closed without a reply
      assert.error_matches(next_update, "AccessDeniedException")
    end)
  end

  it("outlasts an outage, and reports one that is longer than wait_ms", function()
    local folder, scripts = scratch.directory(), scratch.scripts(FILES)
    local node = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts))
    finally(function() node:stop() end)
    local db <close> = assert(perilune.connect { node.address, timeout_ms = 1000 })
    local patient = db:subscribe("topic", { id = "a" }, { wait_ms = 60000 })
    local hasty = db:subscribe("topic", { id = "a" }, { wait_ms = 50, from = patient().version })
    assert(db:put("Rooms", { Id = "a", Topic = 1 }))
    node:kill()
    local _, outage = pcall(hasty)
    local pipe = assert(io.popen(("echo $$; sleep 1.5; exec %s serve --data %s/data --scripts %s --listen %s "
      .. "--http 127.0.0.1:0 2>/dev/null"):format(server.program, folder, scripts, node.address)))
    node = setmetatable({ pipe = pipe, pid = tonumber(pipe:read "l") }, server)
    assert.are.equal(1, patient().result)
    assert.matches("ConnectionException", outage)
    assert.are.equal(1, hasty().result)
  end)

  it("never runs as a plain call on a node of the previous release #long #upgrade", function()
    local previous = os.getenv "PL_PREVIOUS"
    if not previous then return pending "PL_PREVIOUS is not set" end
    local _, nodes = ring.open("--voters", "1", "--partitions", "8", "--scripts", scratch.scripts { ["rooms.lua"] = [[
      return { table = "Rooms", partition_key = "Id:S",
        procedures = { writes = function(db, key)
          db:put("Rooms", db:get("Rooms", key) or { Id = "written" })
        end } }]] })
    finally(ring.close)
    ring.programs = { n1 = previous, n2 = previous, n3 = previous }
    ring.keeps_default.n4 = true
    ring.start_in_zones(3)
    ring.wait_for_balance("n1", 3)
    ring.start_in_zones(4)
    local client <close> = line_client.connect(nodes.n4.address)
    for _, groups in ipairs { 1, 2 } do -- the first gets a line, and the others an operation
      ring.must("n1", "RING GROUPS " .. groups)
      cluster.wait_until("the groups are in balance", function()
        local now = cluster.ask("n4", "RING")
        return now.balanced and #now.groups == groups, now.step
      end)
      for id = 1, 30 do
        assert.matches("cannot write", client:ask('CALL writes {"Id":"%d"} SEEN "" WAIT %d', id, id % 2))
      end
    end
    assert.are.equal("OK", client:ask 'GET Rooms {"Id":"written"} CONSISTENT')
  end)
end)
