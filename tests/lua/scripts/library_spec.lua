--- The library gives the same results in a module and in an embedding program, within the sandbox's limits.
local perilune = require "perilune"
local scratch = require "scratch"

local decimal, json = perilune.decimal, perilune.json
local SEED = tonumber(os.getenv "PL_SEED") or 1

local PROLOGUE = "local P = require 'perilune' local D, json = P.decimal, P.json "
local MODULE = PROLOGUE .. [[local function f(item) %s end
return { table = "Things", partition_key = "P:N",
  before_write = function(_, new) return { P = 1, Result = tostring((f(new))) } end }]]

-- A function that runs Lua code in a module, and returns the result as text, or nil and the error.
local function sandbox(options)
  options.scripts, options.partitions = scratch.scripts {}, 1
  local db = scratch.open(options)
  return function(code, item)
    scratch.write_scripts(options.scripts, { ["things.lua"] = MODULE:format(code) })
    assert(db:reload())
    local stored, why = db:put("Things", item or { P = 1 })
    return stored and db:get("Things", { P = 1 }).Result, why
  end
end

local function in_program(code)
  return pcall(assert(load(PROLOGUE .. code, "@things.lua")))
end

local function output_of(command)
  local pipe <close> = assert(io.popen(command))
  return pipe:read "a"
end

describe("the library", function()
  local in_module
  setup(function() in_module = sandbox { script_time_ms = 60000 } end)
  teardown(scratch.clean)

  for _, case in ipairs {
    { [[P.hex(P.sha256 "abc")]], "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad" },
    { [[P.hex(P.binary "\0\255") .. P.hex ""]], "00ff" },
    { [[P.base64 "a" .. P.base64 "" .. P.base64 "\255\254"]], "YQ==//4=" },
    { [[P.unbase64 "YQ==" .. P.unbase64 ""]], "a" },
    { [[#P.random(0) + #P.random(100000)]], "100000" },
    { [[P.random(16) == P.random(16)]], "false" },
    { [[os.time() <= P.now() and P.now() < os.time() + 2]], "true" },
    { [[P.setting "none"]], "nil" },
    { [[D("19.99"):div("1.19", 2)]], "16.8" },
    { [[D(-2):div(3, 38)]], "-0." .. ("6"):rep(37) .. "7" },
    { [[D("1e125"):div("1e100", 200)]], "1" .. ("0"):rep(25) },
    { [[D("1e-130"):div("9e125", -200)]], "0" },
    { [[D(("9"):rep(38)):round(-1)]], "1" .. ("0"):rep(38) },
    { [[D("-2.5"):round() .. " " .. D("-0.4"):round()]], "-3 0" },
    { [[D("2.675"):format "%.2f"]], "2.68" },
    { [[D("12345678901234567890123"):format "%+d"]], "+12345678901234567890123" },
    { [[#D("-9.9e125"):format "%99.99f"]], "227" },
    { [[json.encode { b = { 1, 0.1, true }, a = {}, c = P.list() }]], '{"a":{},"b":[1,0.1,true],"c":[]}' },
    { [[json.encode(nil) .. json.encode(P.null)]], "nullnull" },
    { [[json.encode { ["$set"] = { 1 } }]], '{"$map":{"$set":[1]}}' },
    { [[json.decode '{"$number":"12"}']], "12" },
    { [[#json.decode(json.encode(("ä\n"):rep(400000)))]], "1200000" },
  } do
    it("computes " .. case[1], function()
      assert.are.same({ case[2] }, { in_module("return " .. case[1]) })
      assert.are.equal(case[2], tostring((select(2, in_program("return " .. case[1])))))
    end)
  end

  for _, case in ipairs {
    { [[P.random(-1)]], "out of range" },
    { [[P.hmac_sha256(nil, "x")]], "string expected" },
    { [[P.unbase64 "YQ"]], "expected base64" },
    { [[P.unbase64(("A"):rep(48 * 1024 - 2) .. "==AAAA")]], "expected base64" },
    { [[D(1):div(0, 2)]], "divide by zero" },
    { [[D(1):div(3)]], "number of places expected" },
    { [[D(1):div(3, 39)]], "more than 38 digits" },
    { [[D("9e125"):div("1." .. ("1"):rep(37) .. "e-130", 200)]], "more than 38 digits" },
    { [[D("9.9e125"):round(-125)]], "overflow" },
    { [[D(1):round(1000)]], "out of range" },
    { [[D(1):format "%100f"]], "invalid conversion" },
    { [[json.decode(("["):rep(100000))]], "json.decode: nested deeper than 100 levels" },
    { [[json.decode(('{"$set":['):rep(200) .. ("]}"):rep(200))]], "nested deeper than 100 levels" },
    { [[json.decode '{"a":1} x']], "at byte 8" },
    { [[json.decode ""]], "expected a value" },
    { [[json.decode "1e200"]], "overflow" },
    { [[json.decode '{"$set":[1,"a"]}']], "all of one kind" },
    { [[json.decode '{"$binary":"?"}']], "expected base64" },
    { [[local t = {} t.t = t json.encode(t)]], "contains itself" },
    { [[json.encode { a = { 1, { b = print } } }]], "a[2].b: a function cannot be encoded" },
    { [[json.encode { 1, nil, 3 }]], "holes" },
    { [[json.encode { 1, a = 2 }]], "keys must be" },
    { [[json.encode { 0 / 0 }]], "NaN" },
    { [[json.encode "\255"]], "not UTF-8" },
  } do
    it("refuses " .. case[1], function()
      for _, run in ipairs { in_module, in_program } do
        local done, why = run(case[1])
        assert.is_falsy(done)
        assert.matches("^things%.lua:1: ", why)
        assert.matches(case[2], why, 1, true)
      end
    end)
  end

  it("keeps JSON text through decode and encode", function()
    for _, text in ipairs {
      '[[],{},null,false,"\\u0000\\"",-9223372036854775808,0.12345678901234567890123456789012345678]',
      '{"":1,"a":{"$ref":"#/x"},"b":{"$set":{"c":1}},"c":{"$set":[1],"d":2}}',
      '[{"$set":["a","b"]},{"$set":[1,2.5]},{"$set":[{"$binary":"AA=="}]},{"$binary":""}]',
      '[{"$map":{"$binary":"x"}},{"$map":{"$map":{"$set":[1]}}}]',
      ("["):rep(100) .. ("]"):rep(100),
    } do
      assert.are.equal(text, json.encode(json.decode(text)))
    end
  end)

  it("hashes and encodes long data as OpenSSL does", function()
    local data = ("0123456789\0"):rep(20000)
    local path = scratch.scripts { data = data } .. "/data"
    for _, key in ipairs { "k", ("k"):rep(64), ("k"):rep(65) } do
      assert.are.equal(output_of(("openssl dgst -sha256 -binary -hmac %s %s"):format(key, path)),
        perilune.hmac_sha256(key, data))
    end
    assert.are.equal(output_of("openssl dgst -sha256 -binary " .. path), perilune.sha256(data))
    assert.is_true(output_of("base64 -w0 " .. path) == perilune.base64(data))
    assert.is_true(data == perilune.unbase64(perilune.base64(data)))
    assert.is_true(("3031323334353637383900"):rep(20000) == perilune.hex(data))
  end)

  it("makes version 7 UUIDs that hold the time and increase", function()
    local before, last = os.time(), in_module "return P.id()"
    local seconds = tonumber(last:sub(1, 8) .. last:sub(10, 13), 16) / 1000
    assert.is_true(before <= seconds and seconds < os.time() + 2)
    for _ = 1, 10000 do
      local id = perilune.id()
      assert(id > last and #id == 36 and id:find "^%x+%-%x%x%x%x%-7%x%x%x%-[89ab]%x%x%x%-%x+$", id)
      last = id
    end
  end)

  it("divides as integer arithmetic does", function()
    math.randomseed(SEED)
    for _ = 1, 3000 do
      local a, b, places = math.random(0, 99999), math.random(200), math.random(-3, 8)
      local top, bottom = a * (10 ^ math.max(places, 0) // 1 | 0), b * (10 ^ math.max(-places, 0) // 1 | 0)
      local expected = decimal(("%de%d"):format((2 * top + bottom) // (2 * bottom), -places))
      assert(decimal(a):div(b, places) == expected and decimal(a):div(-b, places) == -expected,
        ("%d / %d to %d places"):format(a, b, places))
    end
  end)

  it("formats a decimal as printf formats a float, where that has enough digits and is no tie", function()
    math.randomseed(SEED)
    local function any(list) return list[math.random(#list)] end
    for _ = 1, 3000 do
      local text = any { "0", "99999", "-7", "1", math.random(-999, 999) .. "3" } .. "e" .. math.random(-9, 3)
      local conversion = "%" .. any { "", "-", "+", " ", "0", "+0" } .. any { "", "12" }
        .. any { "", ".0", ".1", ".4" } .. any { "f", "e", "E", "g", "G" }
      assert(conversion:format(tonumber(text)) == decimal(text):format(conversion), conversion .. " of " .. text)
    end
  end)

  it("formats decimals exactly in a module's string.format", function()
    assert.are.equal("a 2.68% 1.01e+00 ff 0.1 7",
      in_module [[return ("%s %.2f%% %.2e %x %s %d"):format("a", D "2.675", D "1.005", D(255), D "0.1", 7)]])
    assert.matches("no integer", select(2, in_module [[return ("%d"):format(D "9007199254740993.5")]]))
    assert.matches("lose digits", select(2, in_module [[return ("%x"):format(D "9007199254740993.5")]]))
  end)

  it("lets a module treat items as tables", function()
    local item = { P = 1, E = {}, L = { false, { x = 2 } }, N = perilune.list(), S = perilune.set { "a" } }
    assert.are.equal("{E={}L={1=false2={x=2}}N={}P=1S={1=a}}", in_module([[
      local function show(v)
        if type(v) ~= "table" then return tostring(v) end
        local text = ""
        for k, inner in next, v do next(v) text = text .. k .. "=" .. show(inner) end
        return "{" .. text .. "}"
      end
      return show(item)]], item))
    assert.are.equal("2", in_module([[return rawlen(rawget(item, "L"))]], item))
    assert.are.equal(json.encode(item), in_module("return json.encode(item)", item))
    assert.matches("invalid key to 'next'", select(2, in_module [[next(item, "absent")]]))
  end)

  it("seeds math.random differently at each reload", function()
    local seen = {}
    for _ = 1, 20 do
      local number = assert(in_module "return math.random(0)")
      assert.is_nil(seen[number])
      seen[number] = true
    end
  end)

  it("seeds math.random differently at each open", function()
    local seen = {}
    local scripts = scratch.scripts {
      ["p.lua"] = "return { procedures = { p = function() return math.random(0) end } }" }
    for _ = 1, 5 do
      local db <close> = scratch.open { scripts = scripts, partitions = 1 }
      local number = assert(db:call "p")
      assert.is_nil(seen[number])
      seen[number] = true
    end
  end)

  it("is read-only in modules", function()
    assert.matches("cannot be changed", select(2, in_module "json.encode = nil"))
  end)

  it("stops at the time limit, whatever pcall does", function()
    local run = sandbox { script_time_ms = 10, script_memory_bytes = 1 << 34 }
    for _, code in ipairs {
      "local t = {} for _ = 1, 60 do t = { t, t } end pcall(json.encode, t)",
      "local s = ('x'):rep(1 << 20) while true do pcall(P.hmac_sha256, s, s) end",
      "local s = '[' .. ('1,'):rep(1 << 18) while true do pcall(json.decode, s) end",
    } do
      assert.matches("ran longer than 10 ms", select(2, run(code)))
    end
  end)

  it("stops at the memory limit", function()
    local run = sandbox { script_time_ms = 60000, script_memory_bytes = 1 << 20 }
    for _, code in ipairs {
      "local t = ('x'):rep(9999) for _ = 1, 60 do t = { t, t } end json.encode(t)",
      "pcall(json.decode, '[' .. ('[],'):rep(50000) .. '1]')",
      "P.random(1 << 30)",
      "local s = 'x' while true do s = P.hex(P.base64(s)) end",
    } do
      assert.matches("memory", select(2, run(code)))
    end
    assert.are.equal("1", run "return 1")
  end)
end)
