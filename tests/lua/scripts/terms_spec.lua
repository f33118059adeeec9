--- perilune.terms, and the field `from` of a computed index.
local perilune = require "perilune"
local scratch = require "scratch"

local function terms(text) return table.concat(perilune.terms(text), " ") end

describe("perilune.terms", function()
  it("finds a word however it is typed", function()
    for expected, texts in pairs {
      ["οδοσ"] = { "οδός", "ΟΔΟΣ", "ὁδός" },
      ["isik izmir"] = { "ışık İzmir", "IŞIK İZMİR" },
      ["strasse"] = { "Straße", "STRAẞE", "Stra\u{AD}sse", "Straße, STRASSE" },
      ["prilis lodz"] = { "Příliš Łódź" },
      ["viet office 5"] = { "Việt oﬃce ５", "Vie\u{323}\u{302}t ＯＦＦＩＣＥ ⑤" },
      ["iphone15 アプリ 東 京"] = { "iPhone15アプリ東京", "IPHONE15 ｱﾌﾟﾘ 東京" },
      ["мой мои हिन्दी 한국어 tv"] = { "МОЙ мои हिन्दी 한국어TV" },
      [""] = { "", "\u{AD}", "\0 \u{301}!" },
    } do
      for _, text in ipairs(texts) do assert.are.equal(expected, terms(text)) end
    end
  end)

  it("adds no letters of a sign to the word beside it", function()
    for text, expected in pairs {
      ["Star Wars™ LEGO® Fast℠food™\u{FE0F}x"] = "star wars lego fast food x",
      ["Chanel№5 3㎏ AcmeⓇ ⓗⓔⓨ"] = "chanel no 5 3 kg acme r hey",
    } do
      assert.are.equal(expected, terms(text))
    end
    for len = 250, 260 do -- across the end of a slice
      assert.are.equal("a no b", terms((" "):rep(len) .. "a№b"))
      assert.are.equal("a b", terms((" "):rep(len) .. "a™b"))
    end
    assert.are.equal("rad s2", terms(("㎯"):rep(1000)))
  end)

  it("gives at most 1,000 terms of 60 bytes, and refuses other bytes than UTF-8", function()
    local numbers = {}
    for i = 1, 1200 do numbers[i] = i end
    assert.are.equal(table.concat(numbers, " ", 1, 1000), terms(table.concat(numbers, " ")))
    assert.are.equal(("я"):rep(30), terms(("Я"):rep(40) .. " " .. ("я"):rep(400)))
    assert.are.equal(5, #perilune.terms(("\u{FDFA}"):rep(500)))
    assert.are.equal("ab", terms("a" .. ("\u{344}"):rep(2000) .. "b"))
    assert.error_matches(function() terms "\xff" end, "not UTF%-8")
  end)
end)

describe("from", function()
  after_each(scratch.clean)

  local function define(db, index)
    return db:define { table = "Notes", partition_key = "P:S", sort_key = "Id:N", indexes = { ByKind = index } }
  end

  for _, key in ipairs { "partition_key", "sort_key" } do
    it("shows the function its inputs, and calls it only when they change, with a " .. key, function()
      local db, calls = scratch.open { memory = true }, 0
      local index = { [key] = "Kind:S", from = { "Body", "Title" }, version = 1, project = function(note)
        calls = calls + 1
        return perilune.copy(note)
      end }
      local function calls_for(update)
        calls = 0
        assert(db:update("Notes", { P = "p", Id = 1 }, update))
        return calls
      end
      assert(define(db, index))
      for _, update in ipairs { 'SET Kind = "a", Views = 1', "SET Body = 1", "SET Title = 1", "REMOVE Title",
        "ADD Body 1", 'SET Kind = "b"' } do
        assert.are.equal(1, calls_for(update), update)
        assert.are.equal(0, calls_for "ADD Views 1")
      end
      assert.are.same({ { P = "p", Id = 1, Kind = "b", Body = 2 } }, scratch.list(db:scan "Notes/ByKind"))
      index.from = { "Views" }
      assert(define(db, index))
      db:run_due()
      assert.are.same({ { P = "p", Id = 1, Kind = "b", Views = 7 } }, scratch.list(db:scan "Notes/ByKind"))
      assert.are.equal(0, db:check().fault_count)
    end)
  end

  it("still counts an unchanged local entry toward the size of its item", function()
    local db, text = scratch.open { memory = true }, ("x"):rep(150000)
    assert(define(db, { sort_key = "Kind:S", from = { "Body" }, project = function(n) return { Body = n.Body } end }))
    assert(db:put("Notes", { P = "p", Id = 1, Kind = "a", Body = text }))
    assert.matches("size", select(2, db:update("Notes", { P = "p", Id = 1 }, { set = { More = text } })))
  end)

  it("needs a function and a list of names", function()
    local db = scratch.open { memory = true }
    for _, from in ipairs { "Body", {}, { 1 }, { "A", "A" } } do
      local index = { sort_key = "Kind:S", from = from, project = function() end }
      assert.matches("indexes.ByKind.from", select(2, define(db, index)))
    end
    assert.matches("is a function", select(2, define(db, { sort_key = "Kind:S", from = { "Body" } })))
  end)
end)
