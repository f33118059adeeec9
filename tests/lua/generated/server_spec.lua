--- Generated programs in one server. See README.md.
local compare_ways = require "generated.comparison"

compare_ways("server", os.getenv "PL_QUICK" and 25 or 150)
