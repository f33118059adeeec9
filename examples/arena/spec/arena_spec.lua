--- The game's tests. They need no server, and move a clock of their own.
local assert = require "luassert"
local perilune = require "perilune"

local TABLES = debug.getinfo(1, "S").source:match "^@(.-)[^/]*$" .. "../tables"
local PASSWORD, SECRET = "correct horse", "shared with the provider"

describe("the arena", function()
  ---@type any, number, string
  local db, now, ada
  local settings = os.tmpname()

  ---@param handle string
  ---@return string id
  local function sign_up(handle)
    assert(db:call("sign_up", { handle = handle, password = PASSWORD }))
    return db:get("Players/ByHandle", { Handle = perilune.fold(handle) }).Id
  end

  local function call(id, name, args) return db:call(name, args or {}, { caller = id }) end

  local function refused(message, result, got)
    assert.is_nil(result)
    assert.are.equal(message, got)
  end

  local function pass(seconds)
    now = now + seconds
    db:run_due()
  end

  local function pay(event, secret)
    local body = type(event) == "string" and event or perilune.json.encode(event)
    local signature = perilune.hex(perilune.hmac_sha256(secret or SECRET, body))
    local headers = { ["payment-signature"] = signature }
    return db:request { method = "POST", path = "/payments", headers = headers, body = body }.status
  end

  setup(function()
    local file <close> = assert(io.open(settings, "w"))
    file:write(('payment_secret = "%s"\n'):format(SECRET))
  end)

  teardown(function() os.remove(settings) end)

  before_each(function()
    now = 1800000000
    db = assert(perilune.open { memory = true, scripts = TABLES, script_settings = settings,
      clock = function() return now end })
    ada = sign_up "Ada Lovelace"
  end)

  after_each(function() db:close() end)

  it("gives a handle to one player, in any letter case", function()
    refused("that handle is taken", db:call("sign_up", { handle = "ADA LOVELACE", password = PASSWORD }))
    assert.is_string(db:call("sign_in", { handle = "ada lovelace", password = PASSWORD }))
    refused("the password is wrong", db:call("sign_in", { handle = "Ada Lovelace", password = "wrong horse" }))
    refused("the password is wrong", db:call("sign_in", { handle = "Nobody", password = PASSWORD }))
  end)

  it("refuses a handle that is blank, or looks like one that is taken", function()
    for _, handle in ipairs { "Ada  Lovelace", " Ada Lovelace\u{A0}", "A\u{AD}da Lovelace\u{200B}", "Ａｄａ Lovelace" } do
      refused("that handle is taken", db:call("sign_up", { handle = handle, password = PASSWORD }))
    end
    for _, handle in ipairs { "\u{A0}\u{200B}", "!!" } do
      refused("a handle needs a letter or a digit", db:call("sign_up", { handle = handle, password = PASSWORD }))
    end
  end)

  it("finds players while their handle is typed, and shows no hash", function()
    sign_up "Bob"
    assert.are.same({ { Handle = "Ada Lovelace", Floors = 0 } }, call(ada, "find_players", { text = "love" }))
  end)

  it("finishes a floor at the chosen time, and one at a time", function()
    assert(call(ada, "build", { seconds = 60 }))
    refused("the last floor is not finished", call(ada, "build", { seconds = 1 }))
    pass(59)
    assert.are.equal(0, call(ada, "tower").Floors)
    pass(1)
    assert.are.same({ Id = ada, Handle = "Ada Lovelace", Floors = 1, Gold = 80 }, call(ada, "tower"))
  end)

  it("ranks players by their points", function()
    local bob, cat = sign_up "Bob", sign_up "Cat"
    assert(call(ada, "build", { seconds = 5 }))
    assert(call(bob, "build", { seconds = 9 }))
    pass(9)
    assert.are.same({ { Handle = "Bob", Points = 9 }, { Handle = "Ada Lovelace", Points = 5 } }, db:call("leaders", {}))
    assert.are.same({ Points = 5, Rank = 2 }, call(ada, "standing"))
    assert.are.same({ Points = 0, Rank = 3 }, call(cat, "standing"))
  end)

  it("takes a signed payment once, and no other", function()
    local event = { id = "p1", player = ada, gold = 100 }
    assert.are.equal(401, pay(event, "a guess"))
    assert.are.same({ 204, 204 }, { pay(event), pay(event) })
    assert.are.equal(130, call(ada, "tower").Gold)
  end)

  it("refuses a signed event that is no payment", function()
    for _, body in ipairs { "", "{", "[]", "null", "5", "{}" } do assert.are.equal(400, pay(body), body) end
    for _, gold in ipairs { -100, 0, 0.5, 1e40, "5", perilune.null } do
      assert.are.equal(400, pay { id = "p1", player = ada, gold = gold })
    end
    assert.are.equal(400, pay { id = "", player = ada, gold = 5 })
    assert.are.equal(400, pay { id = "p1", player = 7, gold = 5 })
    assert.are.equal(30, call(ada, "tower").Gold)
  end)

  it("deletes an account with all that it has, and frees its handle", function()
    assert(call(ada, "build", { seconds = 1 }))
    pass(1)
    assert(call(ada, "build", { seconds = 60 }))
    refused("the password is wrong", call(ada, "delete_account", { password = "wrong horse" }))
    assert(call(ada, "delete_account", { password = PASSWORD }))
    assert.are.equal(204, pay { id = "p1", player = ada, gold = 100 })
    for _, name in ipairs { "Players", "Scores", "Sessions", "Calls" } do assert.are.equal(0, db:count(name), name) end
    assert.is_false(db:get("Payments", { Id = "p1" }).IsDelivered)
    assert.are_not.equal(ada, sign_up "Ada Lovelace")
  end)
end)
