# shellcheck shell=bash
# Sourced in the repository's root: looks up the rows of tests/releases.

# find_release NAME|COMMIT|newest: sets $release and $commit. Exits with 2 if there is no such row.
find_release() {
  read -r release commit _ < <(
    awk -v word="$1" '/^[^#]/ && (word == "newest" || word == $1 || (word != "" && index($2, word) == 1))' tests/releases | tail -n 1
  )
  [ -n "$release" ] || { echo "tests/releases has no release '$1'" >&2 && exit 2; }
}

# False in a tarball or a shallow clone.
has_history() {
  [ -e .git ] && git cat-file -e "$commit^{commit}" 2>/dev/null
}
