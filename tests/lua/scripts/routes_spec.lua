--- Routes, as db:request shows them.
local perilune = require "perilune"
local scratch = require "scratch"

local MODULE = [[
  local function route(path, run) return { callers = "anyone", route = path, run = run } end
  local function says(text) return function() return { body = text } end end
  return { table = "Hits", partition_key = "Id:S", indexes = { ByTag = { partition_key = "Tag:S", unique = true } },
    before_write = function(_, new)
      if new.Id == "coded" then perilune.refuse { code = "odd", message = "not this one" } end
      if new.Id == "plain" then return nil, "no plain ones" end
      return new
    end,
    procedures = {
      echo = route("POST /echo/:one/:two", function(_, request)
        request.body = perilune.hex(request.body)
        return { json = request }
      end),
      by_name = route("GET /a/:name/c", says "name"),
      by_last = route("GET /a/b/:last", says "last"),
      root = route("GET /", says "root"),
      any = route("GET /:first/:second", says "any"),
      own = { callers = "signed_in", route = "GET /own", run = says "own" },
      hit = route("PUT /hits/:id/:status", function(db, request)
        db:put("Hits", { Id = request.params.id, Tag = request.query.tag })
        return { status = tonumber(request.params.status) }
      end),
      checked = route("PUT /checked/:id", function(db, request)
        db:put("Hits", { Id = request.params.id, Tag = request.query.tag }, { returns = "ALL_OLD" })
      end),
      given = route("POST /given", function(db, request)
        db:put("Hits", { Id = "given" })
        return perilune.json.decode(request.body)
      end),
      declines = route("GET /declines", function() return false end),
      stumbles = route("GET /stumbles", function(db) return db:get("Payroll", { Id = "a" }) end),
    } }]]

describe("a route", function()
  local db

  before_each(function() db = scratch.open { memory = true, scripts = scratch.scripts { ["hits.lua"] = MODULE } } end)

  after_each(scratch.clean)

  local function respond(response)
    return db:request { method = "POST", path = "/given", body = perilune.json.encode(response) }
  end

  it("is left out of the OpenAPI document, which describes calls", function()
    local folder = scratch.scripts { ["hits.lua"] = MODULE }
    scratch.same({}, perilune.json.decode((require("server").run("openapi", "--scripts", folder))).paths)
  end)

  it("gets decoded parameters, and the raw body", function()
    local response = db:request { method = "POST", path = "/echo/a%2Fb+/%C3%A9%?x=1+2&flag&x=%263&&y=a=b",
      headers = { ["X-Name"] = "Ann" }, body = "\0\255", address = "192.0.2.9" }
    scratch.same({ method = "POST", path = "/echo/a%2Fb+/%C3%A9%", params = { one = "a/b+", two = "é%" },
      query = { x = "&3", flag = "", y = "a=b" }, headers = { ["x-name"] = "Ann" }, body = "00ff",
      address = "192.0.2.9" },
      perilune.json.decode(response.body))
    assert.are.same({ ["content-type"] = "application/json", ["cache-control"] = "no-store",
      ["x-content-type-options"] = "nosniff" }, response.headers)
    assert.are.equal(400, db:request { method = "POST", path = "/echo/%FF/b" }.status)
    assert.are.equal(400, db:request { method = "POST", path = "/echo/a/b?q=%FF" }.status)
  end)

  it("is chosen by its first literal segment", function()
    for path, expected in pairs { ["/a/b/c"] = "last", ["/a/%62/c"] = "last", ["/a/x/c"] = "name", ["/?a"] = "root",
      ["/x/y"] = "any", ["/a//c"] = 404, ["/a/b/c/"] = 404, ["/perilune/x"] = 404, ["/given"] = 404, ["/own"] = 401 } do
      local response = db:request { path = path }
      assert.are.equal(expected, response.status == 200 and response.body or response.status, path)
    end
    local head = db:request { method = "HEAD", path = "/own", caller = "ann" }
    assert.are.same({ 200, "" }, { head.status, head.body })
    assert.matches("is a route", select(2, db:call "root"))
  end)

  it("writes nothing from status 400 on", function()
    assert.are.equal(399, db:request { method = "PUT", path = "/hits/a/399" }.status)
    assert.are.equal(400, db:request { method = "PUT", path = "/hits/b/400" }.status)
    assert.are.same({ "a" }, scratch.list(db:scan "Hits", "Id"))
  end)

  it("can replace the default headers, and repeat others", function()
    local response = respond { status = 201, body = "<p>", headers = { ["Content-Type"] = "text/html", ["max-age"] = 5,
      ["set-cookie"] = { "a=1", "b=2", "c=3" }, vary = {} } }
    assert.are.same({ status = 201, body = "<p>", headers = { ["content-type"] = "text/html", ["max-age"] = "5",
      ["set-cookie"] = { "a=1", "b=2", "c=3" }, ["cache-control"] = "no-store",
      ["x-content-type-options"] = "nosniff" } },
      response)
    assert.are.equal("", respond { status = 204, body = "lost" }.body)
  end)

  it("fails for a response that HTTP cannot carry", function()
    for _, wrong in ipairs { "text", { status = 101 }, { status = 600 }, { status = 200.5 }, { status = "200" },
      { body = 1 }, { body = "a", json = 1 }, { Id = "an item" }, { headers = "a" }, { headers = { "a" } },
      { headers = { location = "/\r\nset-cookie: a" } }, { headers = { a = { "b", "\0" } } },
      { headers = { ["a b"] = "c" } },
      { headers = { a = true } }, { headers = { a = { b = "c" } } }, { headers = { ["Content-Length"] = "0" } },
      { headers = { ["transfer-encoding"] = "chunked" } }, { headers = { a = ("x"):rep(40000) } },
      { body = ("x"):rep(410000) } } do
      assert.are.equal(500, respond(wrong).status, perilune.json.encode(wrong):sub(1, 80))
    end
    assert.are.equal(0, db:count "Hits")
  end)

  it("shows only a module's own refusals", function()
    local function failure(method, path)
      local response = db:request { method = method, path = path }
      return response.status .. " " .. perilune.json.decode(response.body).message
    end
    assert(db:put("Hits", { Id = "first", Tag = "t" }))
    for _, path in ipairs { "/hits/%s/200?tag=t", "/checked/%s?tag=t" } do
      assert.are.equal("422 no plain ones", failure("PUT", path:format "plain"))
      assert.are.equal("422 not this one", failure("PUT", path:format "coded"))
      assert.are.equal("422 the call was refused", failure("PUT", path:format "second"))
    end
    assert.are.equal("422 the call was refused", failure("GET", "/declines"))
    assert.are.equal("500 the call has failed", failure("GET", "/stumbles"))
  end)

  it("does not load if it is malformed, reserved or taken", function()
    for _, route in ipairs { "/a", "get /a", "HEAD /a", "GET a", "GET /a b", "GET /a?b", "GET /a/*", "GET /:",
      "GET /:a-b",
      "GET /:a/x/:a", "GET /a//b", "GET /../a", "GET /perilune/call", "GET /a/:other/c", 5 } do
      local procedure = { callers = "anyone", route = route, run = function() end }
      assert.matches("procedures.new.route: ", select(2, db:define { procedures = { new = procedure } }), 1, true)
    end
  end)
end)
