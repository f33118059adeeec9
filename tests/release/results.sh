# shellcheck shell=bash
# Sourced by ./run: what has passed so far, and the table that says so.
#
# A step consists of checks: its tests, or its campaign. Each attempt at a step has a folder $results/STEP/NUMBER with these files:
#
#   about      the name of the commit
#   keys       the hash of each check's sources, from tests/source-keys
#   times.tsv  a line for each finished check, as tests/progress.awk writes it. The fifth field is ok, failed, omitted or forgotten
#   skips.log  a line "CHECK: REASON" for each skip
#   output     what the attempt printed
#
# Lines are only ever added, so a run can be stopped at any moment.
# shellcheck disable=SC2154 # ./run sets $results, $keys and $commit

# begin_attempt STEP: sets $attempt.
begin_attempt() {
  local earlier=("$results/$1"/*)
  printf -v attempt '%s/%s/%03d' "$results" "$1" $((${#earlier[@]} + 1))
  mkdir -p "$attempt" && touch "$attempt"/{times.tsv,skips.log,output} && echo "$keys" >"$attempt/keys" &&
    echo "$commit" >"$attempt/about" || exit 2
}

# record RESULT: notes it for the checks on standard input.
record() {
  sed "s/\$/\t\t\t\t$1/" >>"$attempt/times.tsv"
}

unlisted_skips() {
  grep -hvEf <(grep '^[^#]' tests/allowed-skips) "$@"
}

# history_of STEP: prints "CHECK RESULT KEY COMMIT ATTEMPT", oldest first. A skip is a failure until tests/allowed-skips lists it.
history_of() {
  local about folder
  for about in "$results/$1"/*/about; do
    folder=${about%/about}
    { cut -f 1,5 "$folder/times.tsv" && unlisted_skips "$folder/skips.log" | sed 's/: .*/ failed/'; } |
      awk -v rest="$(<"$about") $folder" 'NR == FNR { key[$1] = $2; next }
        { sub(/@.*/, "", $1); print $1, $2, key[$1 in key ? $1 : "*"], rest }' "$folder/keys" -
  done
}

# states_of STEP: prints "CHECK STATE COMMIT ATTEMPT FAILED_AT" for the checks on standard input. FAILED_AT is the commit of the latest failure.
# STATE is ok, omitted, waiting (it has no result for its sources), changed (it has failed, but with other sources) or failed (with these
# sources, so it must not run again).
states_of() {
  awk 'FILENAME == ARGV[1] { key[$1] = $2; next }
    FILENAME == ARGV[2] {
      if ($1 in is_final) next
      is_current = $3 == key[$1 in key ? $1 : "*"]
      if ($2 == "failed") failed_at[$1] = $4
      else if (!is_current && state[$1] != "changed") next
      state[$1] = $2 == "failed" ? (is_current ? "failed" : "changed") : is_current && $2 != "forgotten" ? $2 : "waiting"
      place[$1] = state[$1] == "waiting" ? "- -" : $4 " " $5
      if (state[$1] == "failed") is_final[$1]
      next
    }
    { print $1, (state[$1] != "" ? state[$1] " " place[$1] : "waiting - -"), ($1 in failed_at ? failed_at[$1] : "-") }' \
    <(echo "$keys") <(history_of "$1") -
}

# --- the table ----------------------------------------------------------------------------------------------------

# An attempt has lasted from its first file until its last output.
seconds_of() {
  local about seconds=0
  for about in "$results/$1"/*/about; do
    seconds=$((seconds + $(stat -c %Y "${about%about}output") - $(stat -c %Y "$about")))
  done
  echo $((seconds > 0 ? seconds : 0))
}

# The functions below read the lines of states_of, each of which begins with its step and the seconds of that step.
print_rows() {
  awk 'BEGIN { format = "%-26s %-11s %9s %8s  %s\n"; printf format, "step", "result", "passed", "minutes", "commits" }
    !($1 in checks) { order[++steps] = $1; seconds[$1] = $2; total_s += $2 }
    { checks[$1]++; count[$1, $4]++ }
    $5 != "-" && !seen[$1, $5]++ { commits[$1] = commits[$1] $5 " " }
    END {
      for (i = 1; i <= steps; i++) {
        step = order[i]
        result = count[step, "waiting"] == checks[step] ? "not run" : count[step, "waiting"] ? "unfinished" : "passed"
        if (count[step, "failed"] + count[step, "changed"]) result = "FAILED"
        printf format, step, result, count[step, "ok"] + 0 "/" checks[step], sprintf("%.1f", seconds[step] / 60), commits[step]
      }
      printf format, "all steps", "", "", sprintf("%.1f", total_s / 60), ""
    }' | sed 's/ *$//'
}

# Only the skips of each check's latest attempt.
print_skips() {
  awk '$6 != "-" {
    file = $6 "/skips.log"
    while ((getline skip <file) > 0) if (index(skip, $3 "@") == 1 || index(skip, $3 ": ") == 1) print skip "  (" $1 ")"
    close(file)
  }
  $4 == "omitted" { print $3 ": the budget of time was used up  (" $1 ")" }'
}

# section TITLE: prints it above the lines on standard input, if there are any.
section() {
  awk -v title="$1" 'NR == 1 { print ""; print title } { print "  " $0 }'
}

# print_table STATES: the argument is the text of such lines.
print_table() {
  local skips
  skips=$(print_skips <<<"$1")
  printf %s "$skips" | section "Skipped:"
  tests_without_sanitizers | section "Run only without sanitizers, for the reasons in tests/schedule.cmake:"
  awk '$4 == "ok" && $7 != "-" { print $3 " failed at " $7 ", and passed at " $5 "  (" $1 ")" }' <<<"$1" | section "Passed after a change:"
  awk '$4 == "failed" || $4 == "changed" { print $3 " at " $5 ": see " $6 }' <<<"$1" | section "Failed, and not retried without a change:"
  awk '$4 != "omitted"' <<<"$1" | print_skips | unlisted_skips | section "These skips are failures, because tests/allowed-skips does not list them:"
  grep -s . "$kept_seeds" | section "Seeds that have failed, and belong in tests/release/seeds:"
  echo
  print_rows <<<"$1"
  awk -v skipped="$(grep -c . <<<"$skips")" '{ count[$4]++ } END {
    printf "%d passed, %d failed, %d not run, %d skipped\n", count["ok"], count["failed"] + count["changed"], count["waiting"], skipped }' <<<"$1"
}
