--- perilune.check_jwt, with tokens that Node.js has signed, and a provider and a clock that the test controls.
local perilune = require "perilune"
local scratch = require "scratch"
local server = require "server"

local START, ISSUER = 1800000000, "https://id.example.org"
local PROVIDER = { issuer = ISSUER, audience = "app" }

local function claims(changes)
  local all = { iss = ISSUER, aud = "app", sub = "u1", exp = START + 200000 }
  for name, value in pairs(changes or {}) do all[name] = value ~= perilune.null and value or nil end
  return perilune.json.encode(all)
end

local GOOD = {
  rsa = { key = "rsa1" }, ec = { key = "ec1" }, ed = { key = "ed1" },
  ["without kid"] = { key = "ec2", header = { kid = perilune.null } },
  ["among audiences"] = { claims = claims { aud = { "other", "app" }, extra = { ["$ref"] = 1 } } },
  ["just expired"] = { claims = claims { exp = START - 59.5 } },
  ["almost valid"] = { claims = claims { nbf = START + 60 } },
}
local BAD = {
  expired = { claims = claims { exp = START - 60 } },
  early = { claims = claims { nbf = START + 61 } },
  ["without exp"] = { claims = claims { exp = perilune.null } },
  ["exp as text"] = { claims = claims { exp = "9999999999" } },
  ["without sub"] = { claims = claims { sub = perilune.null } },
  ["sub as a number"] = { claims = claims { sub = 1 } },
  ["another issuer"] = { claims = claims { iss = ISSUER .. "/" } },
  ["another audience"] = { claims = claims { aud = { "apple" } } },
  ["sub twice"] = { claims = claims():gsub("}$", ',"sub":"u2"}') },
  ["no object"] = { claims = "[]" },
  unsigned = { header = { alg = "none" } },
  ["public key as a secret"] = { key = "rsa1", header = { alg = "HS256" } },
  ["another algorithm"] = { key = "rsa1", header = { alg = "ES256" } },
  ["another key"] = { key = "ec2", header = { kid = "ec1" } },
  ["a short key"] = { key = "weak1" },
  logout = { header = { typ = "application/Logout+JWT" } },
  event = { claims = claims { events = { ["http://schemas.openid.net/event/backchannel-logout"] = {} } } },
  critical = { header = { crit = { "exp" } } },
}

describe("a provider's token", function()
  local keys, tokens, db, now, requests, published

  lazy_setup(function()
    local path, names = scratch.directory() .. "/wanted", {}
    local file = assert(io.open(path, "w"))
    for _, cases in ipairs { GOOD, BAD } do
      for name, case in pairs(cases) do
        names[#names + 1] = name
        file:write(perilune.json.encode { key = case.key or "ed1", header = case.header,
          claims = case.claims or claims() }, "\n")
      end
    end
    file:close()
    local said, code = server.execute("node tests/lua/support/sign_tokens.mjs rsa1 weak1 ec1 ec2 ed1 <" .. path)
    assert.are.equal(0, code, said)
    local lines = said:gmatch "[^\n]+"
    keys, tokens = perilune.json.decode(lines()).keys, {}
    for _, name in ipairs(names) do tokens[name] = lines() end
  end)

  local function answer(request)
    requests[#requests + 1] = request.url
    if not published then return { status = 503 } end
    return { status = 200, body = perilune.json.encode(request.url:find "/keys$" and { keys = published }
      or { issuer = ISSUER, jwks_uri = ISSUER .. "/keys" }) }
  end

  before_each(function()
    now, requests, published = START, {}, { { kty = "future", kid = "ed1" }, table.unpack(keys) }
    db = scratch.open { memory = true, clock = function() return now end, http = answer, scripts = scratch.scripts {
      ["enter.lua"] = [[return { procedures = {
        enter = function(_, args) return (perilune.check_jwt(args.jwt, args.provider)) end } }]] } }
  end)

  after_each(scratch.clean)

  local function verdict(token, provider)
    local id, _, code, _, refusal = db:call("enter", { jwt = token, provider = provider or PROVIDER })
    return id or refusal and refusal.code or code
  end

  it("names its user, and the keys are fetched once", function()
    for name in pairs(GOOD) do assert.are.equal(ISSUER .. "|u1", verdict(tokens[name]), name) end
    assert.are.same({ ISSUER .. "/.well-known/openid-configuration", ISSUER .. "/keys" }, requests)
    assert.are.equal("app", select(2, perilune.check_jwt(tokens.rsa, PROVIDER)).aud)
  end)

  it("is refused for each flaw", function()
    for name in pairs(BAD) do assert.are.equal("bad_token", verdict(tokens[name]), name) end
    for _, name in ipairs { "rsa", "ec", "ed" } do
      local text, signature = tokens[name]:match "^(.*)%.(.*)$"
      for _, token in ipairs { text, text .. ".", tokens[name] .. ".", tokens[name] .. "=", tokens[name] .. "AAAA",
        text .. "." .. ("A"):rep(#signature), text .. "." .. signature:sub(2, -2):reverse() .. "AA" } do
        assert.are.equal("bad_token", verdict(token), token)
      end
    end
    assert.are.equal("bad_token", verdict(nil))
  end)

  it("finds a new key, but asks at most every five seconds", function()
    published = { keys[1] }
    assert.are.equal("bad_token", verdict(tokens.ed))
    published, now = keys, START + 4
    assert.are.same({ "bad_token", 2 }, { verdict(tokens.ed), #requests })
    now = START + 5
    assert.are.same({ ISSUER .. "|u1", 4 }, { verdict(tokens.ed), #requests })
  end)

  it("loses a withdrawn key after ten minutes", function()
    assert.are.equal(ISSUER .. "|u1", verdict(tokens.ed))
    published, now = { keys[1] }, START + 599
    assert.are.equal(ISSUER .. "|u1", verdict(tokens.ed))
    now = START + 600
    assert.are.equal("bad_token", verdict(tokens.ed))
  end)

  it("outlasts its provider by a day", function()
    assert.are.equal(ISSUER .. "|u1", verdict(tokens.ed))
    published, now = nil, START + 86400
    assert.are.equal(ISSUER .. "|u1", verdict(tokens.ed))
    now = START + 87000
    assert.are.equal("ServiceUnavailable", verdict(tokens.ed))
  end)

  it("gets its keys by HTTPS, except on loopback", function()
    local function from(url) return verdict(tokens.ed, { issuer = ISSUER, audience = "app", keys_url = url }) end
    assert.are.equal("ServiceUnavailable", from "http://127.0.0.1.example.org/keys")
    assert.are.same({}, requests)
    assert.are.equal(ISSUER .. "|u1", from "http://127.0.0.1:1/keys")
    assert.are.equal("ScriptErrorException", verdict(tokens.ed, { issuer = ISSUER }))
  end)
end)
