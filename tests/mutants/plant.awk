# awk -v out=COPY -f plant.awk PATCH SOURCE: a copy of SOURCE with the patch's fault in it (see ../mutants.md). What the
# patch changes must be in the source exactly once. Of a patch for several sources, only the part for SOURCE counts.
FNR == 1 { file++ }
file == 1 && /^--- [^ ]+$/ { applies = substr("/" ARGV[2], length(ARGV[2]) - length($2) + 1) == "/" $2; next }
file == 1 && applies && /^[- ]|^$/ { old = old substr($0, 2) "\n" }
file == 1 && applies && /^[+ ]|^$/ { new = new substr($0, 2) "\n" }
file == 2 { source = source "\n" $0 }

END {
  source = source "\n"
  old = "\n" old
  at = index(source, old)
  if (at == 0 || index(substr(source, at + 1), old) > 0) {
    print ARGV[1] ": error: " ARGV[2] " should contain this text once, and " (at == 0 ? "does not" : "has it twice") ":" old
    exit 1
  }
  if (ARGV[2] ~ /\.c$/) print "#line 1 \"" ARGV[2] "\"" > out
  print substr(source, 2, at - 1) new substr(source, at + length(old)) > out
}
