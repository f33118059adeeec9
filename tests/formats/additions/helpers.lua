-- luacheck: globals math string
math.pow = math.pow or function(x, y) return x ^ y end
function string.slug(text) return (text:lower():gsub(" ", "-")) end
require "lib.common"
return { procedures = {} }
