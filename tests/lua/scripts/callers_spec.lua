--- Callers, sessions and passwords in an embedded database.
local accounts = require "accounts"
local perilune = require "perilune"
local scratch = require "scratch"

local START = 1800000000
local NO_SESSION = "MissingAuthenticationTokenException"

local function nothing() end

describe("a definition", function()
  after_each(scratch.clean)

  local function refusal(definition)
    local is_defined, why = scratch.open { memory = true }:define(definition)
    assert.is_nil(is_defined)
    return why
  end

  it("makes no procedure public by accident", function()
    for words, procedure in pairs {
      ["callers: a public procedure must declare its args"] = { callers = "anyone" },
      ['callers: expected "anyone" or "signed_in"'] = { callers = true, args = {} },
      ['callers: expected "anyone" or'] = { route = "GET /a" },
      ["remove args and result"] = { callers = "anyone", route = "GET /a", args = {} },
    } do
      procedure.run = nothing
      assert.matches(words, refusal { procedures = { any = procedure } }, 1, true)
    end
  end)

  it("gets its keys and time to live from sessions", function()
    local db = scratch.open { memory = true }
    assert(db:define { table = "Logins", sessions = true })
    local described = db:describe "Logins"
    assert.are.same({ true, "Caller:S", "Session:S", "Ends" },
      { described.sessions, described.partition_key, described.sort_key, described.ttl })
    assert.matches("would hold sessions", select(2, db:define { table = "Others", sessions = true }))
    assert.matches("only a table that a Lua module defines",
      select(2, db:create_table { table = "Third", sessions = true }))
    assert.matches('ttl: with sessions it is "Ends"', refusal { table = "Logins", sessions = true, ttl = "Until" })
  end)
end)

describe("a call", function()
  local db, path, scripts, now

  local function open(at) return scratch.open { path = at, scripts = scripts, clock = function() return now end } end

  --- Who a request with the session is from.
  local function owner_of(session)
    return db:request { path = "/me", headers = { Authorization = "Bearer " .. session } }.body
  end

  before_each(function()
    local modules = accounts.modules()
    modules["pages.lua"] = [[return { procedures = { page = { callers = "anyone", route = "GET /me", run = function(db)
      return { body = db.caller and db.caller.id or "stranger" }
    end } } }]]
    now, scripts = START, scratch.scripts(modules)
    db, path = open()
  end)

  after_each(scratch.clean)

  it("has the caller that its program names, and the next one has none", function()
    assert.are.equal("ann:tea", db:call("note", { text = "tea" }, { caller = "ann" }))
    assert.are.equal("stranger", db:call "me")
    assert.are.equal(NO_SESSION, select(3, db:call "mine"))
    scratch.same({ "ann:tea" }, db:read("mine", {}, { caller = "ann" }))
    scratch.same({ "ann:tea" }, db:subscribe("mine", {}, { caller = "ann" })().result)
    assert.is_nil(db.caller)
    assert.are.equal("ValidationException", select(3, db:call("me", {}, { caller = "" })))
    assert.error_matches(function() db:call("me", {}, { caller = 7 }) end, "caller: expected a string")
  end)

  it("gets no other caller's result for its token", function()
    assert.are.equal("ann", db:call("me", {}, { caller = "ann", token = "t" }))
    assert.are.equal("IdempotentParameterMismatchException",
      select(3, db:call("me", {}, { caller = "bo", token = "t" })))
    assert.are.equal("IdempotentParameterMismatchException", select(3, db:call("me", {}, { token = "t" })))
  end)

  it("stores only the hash of a session's secret", function()
    local session = db:call("admit", { name = "é|x", seconds = 90 })
    local id, secret = session:match "^([%w_-]+)%.([%w_-]+)$"
    local bytes = perilune.unbase64(secret:gsub("[-_]", { ["-"] = "+", _ = "/" }) .. "=")
    assert.are.same({ "w6l8eA", 32 }, { id, #bytes })
    scratch.same({ { Caller = "é|x", Session = perilune.hex(perilune.sha256(bytes)), Ends = START + 90 } },
      scratch.list(db:scan "Sessions"))
  end)

  it("takes a wrong, foreign or ended session for none", function()
    local ann, bob = db:open_session("ann", 60), db:open_session("bob", 600)
    assert.are.same({ "ann", "bob" }, { owner_of(ann), owner_of(bob) })
    for _, wrong in ipairs { "", ".", ann:sub(1, -2), ann .. "=", ann .. "A", ann:match "^.-%." .. bob:match "%.(.*)",
      ann:sub(1, -3) .. "\255A", "_w." .. ann:match "%.(.*)" } do
      assert.are.equal("stranger", owner_of(wrong), wrong)
    end
    now = START + 59.999
    assert.are.equal("ann", owner_of(ann))
    now = START + 60
    assert.are.same({ "stranger", "bob" }, { owner_of(ann), owner_of(bob) })
  end)

  it("finds its session after a restart, a reload and a restore", function()
    local session, backup = db:open_session("ann", 60), scratch.directory() .. "/backup"
    assert(db:backup(backup))
    db:close()
    db = open(path)
    assert.are.equal("ann", owner_of(session))
    assert(db:reload())
    assert.are.equal("ann", owner_of(session))
    local said, code = require("server").run("restore", backup, backup .. ".data")
    assert.are.equal(0, code, said)
    db = open(backup .. ".data")
    assert.are.equal("ann", owner_of(session))
  end)

  it("opens no session without a table, an id or a length", function()
    for _, arguments in ipairs { { "", 60 }, { 5, 60 }, { ("x"):rep(1025), 60 }, { "ann" },
      { "ann", 0 }, { "ann", 1 / 0 } } do
      assert.error_matches(function() db:open_session(table.unpack(arguments)) end, "bad argument")
    end
    assert.error_matches(function() scratch.open { memory = true }:open_session("ann", 60) end,
      "no table holds sessions")
  end)

  it("checks a password, and refuses an unknown name in the same way", function()
    assert(db:call("register", { name = "ann", password = "tea\0pot" }))
    assert.matches("^%$argon2id%$v=19%$m=19456,t=2,p=1%$", db:get("Users", { Name = "ann" }).Hash)
    assert.are.equal("ann", owner_of(db:call("log_in", { name = "ann", password = "tea\0pot" })))
    local wrong = { db:call("log_in", { name = "ann", password = "tea" }) }
    assert.are.equal("wrong_password", wrong[5].code)
    assert.are.same(wrong, { db:call("log_in", { name = "bob", password = "tea" }) })
  end)

  it("takes an unusable hash for a wrong password", function()
    local hash = perilune.hash_password "tea"
    assert.is_true(perilune.check_password(hash, "tea"))
    for _, unusable in ipairs { false, perilune.null, "", "tea", hash:sub(1, 40), (hash:gsub("19456", "4000000")) } do
      assert.are.equal("wrong_password", select(2, pcall(perilune.check_password, unusable, "tea")).code)
    end
  end)

  it("has four errands, which no pcall can skip", function()
    local source = "for i = 1, %d do if not pcall(perilune.hash_password, 'p' .. i) then return 0 end end return 1"
    assert.are.equal(1, db:eval(source:format(4)))
    assert.matches("at most 4 passwords and tokens", select(2, db:eval(source:format(5))))
  end)

  it("lets a job wait for an errand, but no before_write", function()
    assert(db:define { table = "Secrets", partition_key = "Id:S",
      before_write = function(_, new) return { Id = perilune.hash_password(new.Id) } end,
      jobs = { hash = { run = function() db:put("Users", { Name = "job", Hash = perilune.hash_password "p" }) end } } })
    assert.matches("only a procedure, a job or a deliver function", select(2, db:put("Secrets", { Id = "a" })))
    assert(db:run_job "hash")
    assert.is_true(perilune.check_password(db:get("Users", { Name = "job" }).Hash, "p"))
  end)

  it("compares secrets", function()
    assert.are.same({ true, true, false, false }, {
      perilune.equal("", ""), perilune.equal("a\0", perilune.binary "a\0"),
      perilune.equal("ab", "ac"), perilune.equal("ab", "a") })
    assert.error_matches(function() perilune.equal(nil, nil) end, "string expected")
  end)
end)
