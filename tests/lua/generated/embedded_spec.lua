--- Generated programs in an embedded database. See README.md.
local compare_ways = require "generated.comparison"

compare_ways("embedded", os.getenv "PL_QUICK" and 25 or 150)
