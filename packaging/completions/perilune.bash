# Completion of perilune for bash. Commands, flags and their values are those that the program's own help names.
_perilune() {
  local program=${COMP_WORDS[0]} command=${COMP_WORDS[1]} word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]}
  local words='' argument=''

  if ((COMP_CWORD == 1)) || [[ $command == help && $COMP_CWORD == 2 ]]; then
    words=$("$program" help 2>/dev/null | sed -n 's/^  perilune \([a-z]*\) .*/\1/p')
  elif ((COMP_CWORD == 2)) && [[ $word != -* ]]; then
    words=$("$program" help "$command" 2>/dev/null | sed -n 's/^  \([a-z][a-z]*\) .*/\1/p')
  elif [[ $before == -* ]]; then
    argument=$("$program" help "$command" 2>/dev/null | sed -n "s/^  $before \([^ ][^ ]*\) .*/\1/p")
  fi
  case $argument in
    DIR | FILE)
      mapfile -t COMPREPLY < <(if [[ $argument == DIR ]]; then compgen -d -- "$word"; else compgen -f -- "$word"; fi)
      compopt -o filenames
      return
      ;;
    *'|'*) words=${argument//|/ } ;;
    '') [[ $words ]] || words=$("$program" help "$command" 2>/dev/null | sed -n 's/^  \(-[a-zA-Z0-9-]*\) .*/\1/p') ;;
  esac
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -o bashdefault -o default -F _perilune perilune
