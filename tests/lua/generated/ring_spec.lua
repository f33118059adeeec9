--- Generated programs in a ring, where their items lie in different groups. See README.md.
local compare_ways = require "generated.comparison"

compare_ways("ring", os.getenv "PL_QUICK" and 15 or 60)
