--- perilune.fold.
local perilune = require "perilune"

describe("perilune.fold", function()
  it("gives texts that differ only in case or in their normal form the same result", function()
    for folded, texts in pairs {
      ["νικοσπ"] = { "νικοςπ", "ΝΙΚΟΣΠ" },
      ["strasse"] = { "Straße", "STRASSE", "STRA\u{1E9E}E" },
      ["office"] = { "O\u{FB03}ce", "OFFICE" },
      ["é"] = { "É", "E\u{301}" },
      ["\u{3AC}\u{3B9}"] = { "\u{1FB4}", "\u{3B1}\u{345}\u{301}", "\u{391}\u{301}\u{345}" },
      [""] = { "" },
    } do
      for _, text in ipairs(texts) do assert.are.equal(folded, perilune.fold(text)) end
    end
  end)

  it("keeps accents, widths and invisible characters", function()
    local text = "é ı ａ ① a\u{AD}b \0"
    assert.are.equal(text, perilune.fold(text))
  end)

  it("gives the same result wherever a character stands in a long text", function()
    for length = 0, 520 do
      assert.are.equal(("x"):rep(length) .. "ssäσ", perilune.fold(("X"):rep(length) .. "ßA\u{308}ς"))
    end
    assert.are.equal(("\u{1F02}\u{3B9}"):rep(5000), perilune.fold(("\u{1F82}"):rep(5000)))
  end)

  it("refuses bytes that are not UTF-8", function()
    assert.error_matches(function() perilune.fold "a\xc3" end, "not UTF%-8")
  end)
end)
