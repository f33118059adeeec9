--- perilune.cjson, with the engine's value types and with those in pure Lua.
local server = require "server"

local PROGRAM = [==[
  local cjson, perilune = require "perilune.cjson", require "perilune"
  assert(rawequal(perilune.null, cjson.null))
  for _, text in ipairs {
    '[null,8.83333333333333333,-12345678901234567890123456789012345678,9007199254740993,0.30000000000000004,1,0.5]',
    '{"a":{"b":[0.10000000000000000001]}}',
    '[]', '{"a":[[],{},"[]",[[]]]}',
    [["12345678901234567890 \" 12345678901234567890 \\"]],
  } do
    local value = cjson.decode(text)
    assert(perilune.json.encode(value) == text, perilune.json.encode(value))
    assert(cjson.encode(value) == text, cjson.encode(value))
    assert(cjson.encode(perilune.json.decode(text)) == text, text)
  end
  assert(cjson.encode(cjson.decode("[" .. (" "):rep(20) .. "[ \n ],1]")) == "[[],1]")
  local item = { Price = perilune.decimal "19.99" }
  assert(cjson.encode(item) == '{"Price":19.99}' and item.Price == perilune.decimal "19.99")
  item.Price = item
  for _, wrong in ipairs { item, '"\2551', { ["\2551"] = 1 }, 0 / 0, print } do
    assert(not pcall(cjson.encode, wrong))
  end
  for _, wrong in ipairs { '"\2551"', '{12345678901234567890:1}', '[1234567890-234567890]', '"open', '"open\\',
    '{[]:1}', '[', '[]]' } do
    assert(not pcall(cjson.decode, wrong), wrong)
  end
  print "done"]==]

describe("perilune.cjson", function()
  for name, case in pairs {
    ["the engine"] = { os.getenv "PL_LUA", "" },
    ["Lua 5.4 alone"] = { "lua5.4", "package.cpath = ''" },
    LuaJIT = { "luajit", "" },
  } do
    it("keeps nulls, empty lists and all digits in both directions, with " .. name, function()
      local function run(program)
        return server.execute(("%s -e %s"):format(case[1], server.quote("require 'cjson' " .. program)))
      end
      if select(2, run "") ~= 0 then return pending "lua-cjson is not installed" end
      assert.are.equal("done\n", (run(case[2] .. PROGRAM)))
    end)
  end
end)
