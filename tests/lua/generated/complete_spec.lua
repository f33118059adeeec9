--- Each word that the program knows has a generator, and is used.
local generate = require "generated.suite"
local read_vocabulary = require "generated.vocabulary"
local scratch = require "scratch"

local SEED = tonumber(os.getenv "PL_SEED") or os.time()

describe("the generator of programs", function()
  after_each(scratch.clean)

  it("uses the whole vocabulary, and values from a few bytes to 100 KB", function()
    local least, most = math.huge, 0
    for _, program in ipairs(generate(read_vocabulary(), SEED, 25).programs) do
      for bytes in (program.seeds .. program.statements):gmatch "text%(%d, (%d+)%)" do
        least, most = math.min(least, tonumber(bytes) or 0), math.max(most, tonumber(bytes) or 0)
      end
    end
    assert(least < 5 and most > 85000, least .. " to " .. most)
  end)

  it("fails when any list has a word without a generator", function()
    local vocabulary = read_vocabulary()
    for _, words in pairs(vocabulary) do
      table.insert(words, "novelty")
      assert.error_matches(function() generate(vocabulary, SEED, 1) end, "novelty has no generator")
      table.remove(words)
    end
  end)

  it("fails when no program draws from a list", function()
    local vocabulary = read_vocabulary()
    vocabulary.novelties = { "first" }
    assert.error_matches(function() generate(vocabulary, SEED, 1) end, "nothing uses novelties: first")
  end)

  it("repeats its programs for a seed", function()
    assert.are.same(generate(read_vocabulary(), SEED, 1).files, generate(read_vocabulary(), SEED, 1).files)
  end)
end)
