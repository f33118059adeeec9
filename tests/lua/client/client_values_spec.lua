--- The values in pure Lua give the same results as the engine's.
local check = require "client.check"
local engine = require "perilune"
local portable = require "perilune.portable.library"
local random_values = require "client.random_values"
local rig = require "client.rig"

local random = random_values(rig.seed)

--- The result as text, or that there is none.
local function outcome(action, library, ...)
  local ok, result = pcall(action, library, ...)
  return ok and (math.type(result) or "") .. tostring(result) or "an error"
end

local function agree(action, ...)
  assert.are.equal(outcome(action, engine, ...), outcome(action, portable, ...), table.concat({ ... }, " "))
end

describe(("the values in pure Lua (seed %d)"):format(rig.seed), function()
  it("have the engine's version and members", function()
    assert.are.equal(engine.version, portable.version)
    for name in pairs(portable) do assert.is_not_nil(engine[name], name) end
  end)

  it("parse the same numbers", function()
    for _, text in ipairs { "0", "-0", ".5", "5.", "+1e+2", "", ".", "e1", "1e", "1 ", "0x10", "1.2.3", "1e126",
      "1e-131", "1e99999999999999999999", "1e9223372036854775807", ("9"):rep(39), "1" .. ("0"):rep(60),
      "9223372036854775808" } do
      agree(function(library) return library.decimal(text) end, text)
      agree(function(library) return library.decimal(text):tonumber() end, text)
    end
  end)

  for name, operation in pairs {
    ["+"] = function(a, b) return a + b end,
    ["-"] = function(a, b) return -a - b end,
    ["*"] = function(a, b) return a * b end,
    ["/"] = function(a, b) return a * b / b .. " " .. a / 8 end,
    ["/ of any two"] = function(a, b) return a / b end,
    ["//"] = function(a, b) return a // b end,
    ["<"] = function(a, b) return ("%s %s %s %s"):format(a < b, a <= a, a == b, a < math.huge) end,
    div = function(a, b) return a:div(b, 3) end,
    round = function(a) return a:round(2) .. " " .. a:round(-1) end,
    tonumber = function(a) return a:tonumber() end,
  } do
    it("agree on " .. name, function()
      for _ = 1, rig.rounds do
        local x, y = random.numeral(random.below(38) + 1, 20), random.numeral(random.below(20) + 1, 20)
        agree(function(library) return operation(library.decimal(x), library.decimal(y)) end, x, y)
      end
    end)
  end

  it("agree on %", function()
    for _ = 1, rig.rounds do
      local x, y = random.numeral(random.below(12) + 1, 6), random.numeral(random.below(12) + 1, 6)
      agree(function(library) return library.decimal(x) % library.decimal(y) end, x, y)
    end
  end)

  it("raise an inexact result at the caller's line", function()
    check.raises("the result needs more than 38 digits", function() print(portable.decimal(1) / 3) end)
    check.raises("attempt to divide by zero", function() print(portable.decimal(1):div(0, 2)) end)
    check.raises("cannot be converted", function() portable.decimal "one" end)
  end)

  it("hash and encode alike", function()
    for _, length in ipairs { 0, 1, 2, 3, 55, 56, 63, 64, 65, 200 } do
      local data = engine.random(length)
      for _, name in ipairs { "sha256", "hex", "base64" } do
        assert.are.equal(engine[name](data), portable[name](data))
      end
      assert.are.equal(engine.hmac_sha256(data, "text"), portable.hmac_sha256(data, "text"))
      assert.are.equal(data, portable.unbase64(engine.base64(data)))
    end
    for _, text in ipairs { "a", "aGk", "a===", "aG=k", "aGk=aGk=", "a Gk" } do
      agree(function(library) return library.unbase64(text) end, text)
    end
  end)

  it("make ids in order", function()
    local last = ""
    for _ = 1, 100 do
      local id = portable.id()
      assert.matches("^%x+%-%x%x%x%x%-7%x%x%x%-[89ab]%x%x%x%-%x+$", id)
      assert.is_true(#id == 36 and id > last)
      last = id
    end
  end)
end)
