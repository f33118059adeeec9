--- A text with an index of its words, which an update of another attribute leaves alone.
local perilune = require "perilune"

return {
  table = "Texts", partition_key = "K:S",
  indexes = {
    ByWord = { partition_key = "Word:S", from = { "Body" }, project = function(item)
      local entries = {}
      for i, word in ipairs(perilune.terms(item.Body)) do entries[i] = { Word = word } end
      return entries
    end },
  },
}
