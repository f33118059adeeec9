# Plans the group `sanitized` for ctest. Reads tests/times.tsv, and then the groups.tsv of the build.
# The weights of tests/schedule.cmake are too low for full sizes with sanitizers. So each test reserves at least the CPU time that it has used.
# Until that has been recorded, it is estimated from the test's other times.
BEGIN { slowdown = 2.5; weight_min = 3; weight_max = 10 }
function max(a, b) { return a > b ? a : b }

NR == FNR { elapsed[$1, $2] = $3; cpu[$1, $2] = $4; next }
{
  sanitized = $1 "@sanitize"
  optimized = $1 "@release" SUBSEP (($1 "@release", "full") in cpu ? "full" : "quick")
  if ((sanitized, "full") in cpu) {
    used = cpu[sanitized, "full"]
    seconds = elapsed[sanitized, "full"]
  } else {
    used = max(slowdown * cpu[optimized], cpu[sanitized, "quick"])
    seconds = max(elapsed[optimized] + used - cpu[optimized], elapsed[sanitized, "quick"])
  }
  if (seconds <= 0) next
  weight = int(10 * used / seconds) + 1
  weight = max(max($2 + 0, weight_min), weight > weight_max ? weight_max : weight)
  print "set_tests_properties(" sanitized " PROPERTIES COST " seconds " PROCESSORS " weight ")"
}
