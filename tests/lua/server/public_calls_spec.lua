--- What a server does with the gateway's lines: keys, waiting subscribers, shared runs, limits and permissions.
local accounts = require "accounts"
local eventually = require "eventually"
local line_client = require "line_client"
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"
local workbench = require "workbench"

local result = accounts.result
local NO_SESSION = "^ERR MissingAuthenticationTokenException"

-- Each run of these writes a line to the log.
local SCREENS = [[
  local function screen(name, extra)
    return { callers = "signed_in", args = {}, run = function(db)
      local count = db:count("Notes", { List = "#hall" })
      log.info(("run of %s at %d"):format(name, count))
      return { count = count, extra = extra(db) }
    end }
  end
  return { procedures = {
    common = screen("common", function() end),
    personal = screen("personal", function(db) return db.caller.id end),
    lucky = screen("lucky", function() perilune.random(1) end),
    constant = { callers = "signed_in", args = {}, run = function() return 1 end },
    online = { callers = "signed_in", args = { Caller = "S", Session = "S" }, run = function(db, key)
      return { db:get("Sessions", key) ~= nil }
    end },
  } }]]

describe("a public call #direct", function()
  local folder, running, client, others

  local function start(...)
    local modules = accounts.modules()
    modules["screens.lua"] = SCREENS
    folder, others = scratch.directory(), {}
    running = assert(server.start(folder .. "/log", "--data", folder .. "/data",
      "--scripts", scratch.scripts(modules), ...))
  end

  local function call(...) return client:ask("%s", accounts.line(...)) end

  local function admit(name, seconds)
    return result(client:ask('CALL admit {"name":"%s","seconds":%d}', name, seconds or 600))
  end

  local function procedures() return result(client:ask "STATS").procedures end

  --- Returns a connection that waits for the next result.
  local function subscribe(name, args, session)
    local waiting = procedures().waiting
    local seen = result(call(name, args, { session = session, seen = "" })).version
    local other = line_client.connect(running.address)
    others[#others + 1] = other:send("%s",
      accounts.line(name, args, { session = session, seen = seen, wait_ms = 600000 }))
    eventually("it waits", function() return procedures().waiting > waiting end)
    return other
  end

  before_each(function()
    start()
    client = line_client.connect(running.address)
  end)

  after_each(function()
    for _, other in ipairs(others) do other:close() end
    client:close()
    assert.are.equal(0, running:stop())
    scratch.clean()
  end)

  it("cannot tell a private procedure from an unknown one", function()
    assert.matches("^ERR ResourceNotFoundException", call("admit", { name = "ann" }))
    assert.are.equal(call("admit", { name = "ann" }), call "unknown")
    assert.matches("^ERR SerializationException", client:ask 'EVAL "return 1" {} PUBLIC "a" 0 ""')
    assert.matches("^ERR SerializationException", client:ask 'CALL me {} PUBLIC "a" 0 "" AS "ann"')
    assert.matches("^ERR SerializationException", client:ask 'CALL me {} TOKEN "t" PUBLIC "a" 0 ""')
    assert.are.equal('OK "ann"', client:ask 'CALL me AS "ann" TOKEN "t"')
    local db <close> = assert(perilune.connect(running.address))
    assert.are.equal("bob:a", db:call("note", { text = "a" }, { caller = "bob" }))
    scratch.same({ "bob:a" }, db:read("mine", {}, { caller = "bob" }))
  end)

  it("has keys that belong to its session, and outlast it", function()
    local ann, again = admit "ann", admit "ann"
    for _ = 1, 2 do
      assert.are.equal('OK "ann:a"', call("note", { text = "a" }, { session = ann, key = "k" }))
      assert.are.equal('OK "ann:b"', call("note", { text = "b" }, { session = again, key = "k" }))
    end
    assert.are.equal('OK ["ann:a","ann:b"]', call("mine", {}, { session = ann }))
    assert.matches("^ERR IdempotentParameterMismatch", call("note", { text = "c" }, { session = ann, key = "k" }))
    assert.are.equal("OK", call("log_out", {}, { session = ann, key = "out" }))
    assert.are.equal('OK "ann:a"', call("note", { text = "a" }, { session = ann, key = "k" }))
    assert.matches(NO_SESSION, call("note", { text = "a" }, { session = ann, key = "new" }))
    assert.matches("^ERR ValidationException .* 32 ", call("me", {}, { key = ("k"):rep(31) }))
  end)

  it("leaves neither its key nor its result on the disk", function()
    local login, key = { name = "ann-the-user", password = "ann-the-password" }, ("key4"):rep(8)
    local session = result(call("register", login, { key = key }))
    assert.are.equal(session, result(call("register", login, { key = key })))
    local function is_stored(text)
      return select(2, server.execute(("grep -rqaF -e %s %s/data"):format(text, folder))) == 0
    end
    assert.are.same({ true, false, false, false },
      { is_stored(login.name), is_stored(login.password), is_stored(key), is_stored(session:match "%.(.*)") })
  end)

  it("stops waiting when its session is deleted or ends", function()
    local ann, bob = admit "ann", admit "bob"
    local hers, his = subscribe("board", { board = "hall" }, ann), subscribe("board", { board = "hall" }, bob)
    assert.are.equal("OK", call("log_out", {}, { session = bob }))
    assert.matches(NO_SESSION, (his:reply()))
    assert.matches("^OK", client:ask 'CALL post {"board":"hall","text":"hi"}')
    scratch.same({ "hi" }, result((hers:reply())).result)
    local brief = admit("cat", 2)
    local seen = call("mine", {}, { session = brief, seen = "" }):match '"version":"(%x+)"'
    assert.matches(NO_SESSION, call("mine", {}, { session = brief, seen = seen or "", wait_ms = 600000 }))
  end)

  it("shares a run only if neither the caller nor chance has a part in it", function()
    local VIEWERS, viewers = 12, {}
    for _, name in ipairs { "common", "personal", "lucky" } do
      for i = 1, VIEWERS do
        viewers[#viewers + 1] = { subscribe(name, {}, admit("u" .. i)), name == "personal" and "u" .. i or nil }
      end
    end
    assert.matches("^OK", client:ask 'CALL post {"board":"hall","text":"hi"}')
    for _, viewer in ipairs(viewers) do
      scratch.same({ count = 1, extra = viewer[2] }, result((viewer[1]:reply())).result)
    end
    assert.are.equal(0, running:stop())
    local log = running:read_log()
    local function runs(name) return select(2, log:gsub(("run of %s at 1"):format(name), "")) end
    assert(runs "common" < VIEWERS / 2 and runs "lucky" >= VIEWERS, log)
    start()
  end)

  it("never gets an outdated result from a shared run", function()
    local session = admit "ann"
    for count = 1, 20 do
      local seen = result(call("board", { board = "b" }, { session = session, seen = "", wait_ms = 1000 })).version
      assert.matches("^OK", client:ask 'CALL post {"board":"b","text":"t"}')
      local update = result(call("board", { board = "b" }, { session = session, seen = seen, wait_ms = 600000 }))
      assert.are.equal(count, #update.result)
    end
  end)

  it("shares a run that reads nothing, or the session of another viewer", function()
    local ann, bob = admit "ann", admit "bob"
    local function ask(name, args, session, seen)
      return result(call(name, args, { session = session, seen = seen, wait_ms = seen ~= "" and 1 or 1000 }))
    end
    local seen = ask("constant", {}, ann, "").version
    for _ = 1, 10 do assert.are.equal(seen, ask("constant", {}, bob, seen).version) end
    local key = result(client:ask [[EVAL "return db:query('Sessions', { Caller = 'ann' })()"]])
    key.Ends = nil
    seen = ask("online", key, ann, "").version
    assert.are.equal("OK", call("log_out", {}, { session = ann }))
    scratch.same({ false }, ask("online", key, bob, seen).result)
  end)

  it("is limited in its guesses, without locking the owner out", function()
    local function try(name, password, address) -- a tenth of the default limits
      return call("log_in", { name = name, password = password }, { address = address, rate = 20 }):match "^%u+ ?%a*"
    end
    assert.matches("^OK", call("register", { name = "ann", password = "right" }))
    for _, name in ipairs { "ann", "nobody" } do
      assert.are.equal("ERR WriteRejectedException", try(name, "wrong", "2001:db8::1"))
      assert.are.equal("ERR RequestLimitExceeded", try(name, "right", "2001:db8::2"))
      assert.are.equal("ERR RequestLimitExceeded", try(name, name, "2001:db8::2"))
    end
    for _ = 1, 2 do assert.are.equal("OK ", try("ann", "right", "2001:db8:0:1::1")) end
  end)

  it("meets the same limits with an unknown name, whatever else its guesses vary", function()
    assert.matches("^OK", call("register", { name = "ann", password = "right" }))
    for _, name in ipairs { "ann", "nobody" } do
      local function try(spelling, device)
        return call("log_in_from", { name = spelling, password = "wrong", device = device }, { rate = 20 })
      end
      assert.matches("^ERR WriteRejectedException", try(name, "phone"))
      assert.matches("^ERR RequestLimitExceeded", try(name:upper(), "laptop"))
    end
  end)

  it("needs admin on all for a client that would write a session", function()
    local keys = scratch.directory() .. "/keys"
    assert.are.equal(0, select(2, server.run("key", "new", "writer", "write=*", "--keys-file", keys)))
    local secret = server.execute("cat " .. keys):match "writer%W+(%S+)"
    assert.are.equal(0, running:stop())
    start("--keys-file", keys)
    local db <close> = assert(perilune.connect { running.address, user = "writer", secret = secret })
    local key = { Caller = "ann", Session = "s" }
    assert(db:put("Users", { Name = "ann" }))
    assert(db:delete("Sessions", key))
    for _, code in ipairs { select(3, db:put("Sessions", key)), select(3, db:update("Sessions", key, "REMOVE Ends")),
      select(3, db:batch_write { Sessions = { put = { key } } }),
      (select(3, db:transact { { put = "Sessions", item = key } })) } do
      assert.are.equal("AccessDeniedException", code)
    end
  end)
end)

describe("data of the previous release #long #upgrade #direct", function()
  it("gets no public procedures and no sessions before perilune upgrade", function()
    if not os.getenv "PL_PREVIOUS" then return pending "PL_PREVIOUS is not set" end
    local at = workbench.open()
    local scripts = scratch.scripts { ["a.lua"] = 'return { table = "Old", partition_key = "Id:N" }' }
    finally(function()
      at:close()
      scratch.clean()
    end)
    at:run(("(echo Id; echo 1) | $PL_PREVIOUS import --data old --scripts %s --format csv Old"):format(scripts))
    at:serve("old", "--scripts", scripts)
    local client <close> = line_client.connect(at.server.address)
    for _, module in ipairs { '{ table = "Sessions", sessions = true }',
      '{ procedures = { me = { callers = "anyone", args = {}, run = function() return 1 end } } }' } do
      scratch.write_scripts(scripts, { ["b.lua"] = "return " .. module })
      assert.matches("^ERR .*perilune upgrade", client:ask "RELOAD")
    end
    assert.matches("^ERR ServiceUnavailable .*perilune upgrade", client:ask("%s", accounts.line "me"))
    at:run "perilune upgrade $AT"
    assert.matches("^OK", client:ask "RELOAD")
    assert.are.equal("OK 1", client:ask("%s", accounts.line "me"))
  end)
end)
