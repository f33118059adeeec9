--- perilune.lower and perilune.words.
local perilune = require "perilune"
local scratch = require "scratch"

local function words(text) return table.concat(perilune.words(text), "|") end

describe("Unicode text", function()
  after_each(scratch.clean)

  it("is lowered and composed, wherever a character stands in a long text", function()
    local text = "Straße ÄA\u{308} ПРИВЕТ ΣΟΦΌΣ \u{1112}\u{1161}\u{11AB} \0\u{10400}"
    local lowered = "straße ää привет σοφός \u{D55C} \0\u{10428}"
    for length = 0, 520 do
      assert.are.equal(("x"):rep(length) .. lowered, perilune.lower(("X"):rep(length) .. text))
    end
    assert.are.equal("", perilune.lower "")
  end)

  it("is split at everything but letters, digits and their marks", function()
    assert.are.equal("it|s|the|café|the|2nd|one", words "It’s the CAFE\u{301}—the 2nd_one! 🙂")
    assert.are.equal("हिन्दी|भाषा", words "हिन्दी भाषा")
    assert.are.equal("lua|月|球|の|データ", words "Lua月球のデータ")
    scratch.same(perilune.list(), perilune.words " \u{301}…")
  end)

  it("gives the results of Unicode 15.0 with any version of utf8proc", function()
    assert.are.equal("\u{A7CB}\u{10D50}", perilune.fold "\u{A7CB}\u{10D50}") -- capitals of Unicode 16
    assert.are.equal("a|b", words "a\u{A7CB}b")
    local checksum = 0
    for first = 0, 0x333FF, 256 do
      local texts = {}
      for c = first, first >> 11 == 0xD800 >> 11 and 0 or first + 255 do
        texts[#texts + 1] = ("a%s\u{323}\u{301}Σ%s "):format(utf8.char(c), utf8.char(c))
      end
      local text = table.concat(texts)
      local all = perilune.lower(text) .. perilune.fold(text) .. words(text) .. table.concat(perilune.terms(text), "|")
      for at = 1, #all, 8 do
        checksum = checksum * 31 + string.unpack("<i8", all:sub(at, at + 7) .. "\0\0\0\0\0\0\0")
      end
    end
    assert.are.equal(3982570423051024180, checksum)
  end)

  it("must be UTF-8", function()
    for _, text in ipairs { "\xff", "a\xc3", "\xed\xa0\x80", "\xc0\x80", "\xf4\x90\x80\x80" } do
      assert.error_matches(function() perilune.words(text) end, "not UTF%-8")
    end
  end)

  it("may have long runs of marks, and of characters that decompose", function()
    for _, text in ipairs { ("\u{301}\u{316}"):rep(5000), ("\u{390}"):rep(5000), ("\u{1F82}"):rep(5000) } do
      assert.are.equal(#text, #perilune.lower(text))
    end
  end)

  it("counts toward a function's time limit", function()
    local db = scratch.open { memory = true, script_time_ms = 5, scripts = scratch.scripts { ["texts.lua"] = [[
      local text = ("Ä"):rep(2000000)
      return { table = "Texts", partition_key = "Id:N",
        before_write = function() return perilune.lower(text) end }]] } }
    assert.matches("ran longer than 5 ms", (select(2, db:put("Texts", { Id = 1 }))))
  end)
end)
