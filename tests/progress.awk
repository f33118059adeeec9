# Reads the output of `ctest --verbose`. Prints a line for each finished test, what it skipped, and its last lines if it failed.
# A shorter report of each failure is appended to the file `failures`, if that is set.
# The file `skips` gets a line for each skip, and `times` each test's name, its `size`, its elapsed and CPU seconds, and whether it passed.
# Several tests run at once, so ctest starts each line of output with the test's number.
BEGIN { most = 60; brief = 25 }
/^[0-9]+: / && !/^[0-9]+: (Working Directory|Test timeout)/ {
  id = $1 + 0
  sub(/^[0-9]+: /, "")
  if (/^skipped: /) skipped[id, skip_count[id]++] = substr($0, 10)
  if (/^[0-9]+ passed, [1-9][0-9]* failed$/) has_failures[id] = 1
  if (/^used: [0-9.]+ [0-9.]+$/) cpu[id] = $2 + $3
  else if (/^(skipped|note): / || /: not true: |ERROR: .*Sanitizer|runtime error|WARNING: Thread/) notes[id] = notes[id] "           " $0 "\n"
  else lines[id, count[id]++ % most] = substr($0, 1, 300)
  next
}
/^ *[0-9]+\/[0-9]+ Test +#[0-9]+: / {
  id = substr($3, 2) + 0
  ok = / Passed +[0-9.]+ sec/
  printf "   %7s %-60s %-7s %4.0f s\n%s", $1, $4, ok ? "ok" : /Timeout/ ? "TIMEOUT" : "FAILED", $(NF - 1), notes[id]
  for (i = count[id] > most ? count[id] - most : 0; !ok && i < count[id]; i++) print "   | " lines[id, i % most]
  if (!ok && failures != "") {
    printf "   %s\n%s", $4, notes[id] >>failures
    for (i = count[id] > brief ? count[id] - brief : 0; i < count[id]; i++) print "   | " lines[id, i % most] >>failures
  }
  for (i = 0; skips != "" && i < skip_count[id]; i++) print $4 ": " skipped[id, i] >>skips
  if (times != "") printf "%s\t%s\t%.1f\t%.1f\t%s\n", $4, size, $(NF - 1), cpu[id], ok && !has_failures[id] ? "ok" : "failed" >>times
  close(skips); close(times) # an interrupted run keeps its results
  fflush()
}
